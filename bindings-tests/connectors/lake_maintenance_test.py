"""Which Delta and Iceberg tables a sink maintains, what a change costs, and which files are deleted."""

import datetime
import itertools
import json
import os
import pathlib
import random
import re
import shutil
import time

import deltalake
import ottla
import pyarrow.fs
import pytest
import readers
from lakes_test import ALL_TYPES, LAKES, Task, each, folder_of, ids, on_disk
from ottla.connectors.endpoint import Unavailable
from ottla.connectors.lake import delta_files, layout, parquet, upkeep
from ottla.sql.runtime.pipeline import Paused
from pyiceberg.table import Transaction

pytestmark = pytest.mark.thorough

DELTA_RETENTION = ("delta.deletedFileRetentionDuration", "delta.logRetentionDuration")
ICEBERG_RETENTION = "history.expire.max-snapshot-age-ms"


@pytest.fixture(autouse=True)
def whole_turns(monkeypatch):
    """One call finishes the maintenance, however slow the machine is."""
    monkeypatch.setattr(upkeep, "_TURN_SECONDS", 600)


def table_of(url):
    return Task(url, "SELECT 1 AS any_column").target._load()


def properties(url):
    table = table_of(url)
    return table.metadata().configuration if url.startswith("delta") else table.properties


def alter(url, settings):
    if url.startswith("delta"):
        hooks = deltalake.PostCommitHookProperties(cleanup_expired_logs=False)
        table_of(url).alter.set_table_properties(settings, False, post_commithook_properties=hooks)
    else:
        table_of(url).transaction().set_properties(settings).commit_transaction()


def keep_nothing(url):
    is_delta = url.startswith("delta")
    alter(url, dict.fromkeys(DELTA_RETENTION, "interval 0 seconds") if is_delta else {ICEBERG_RETENTION: "0"})


def files(url, pattern="*"):
    return {path for path in folder_of(url).rglob(pattern) if path.is_file() and path.name != "_ottla_vacuumed"}


def age(url, days):
    for path in folder_of(url).rglob("*"):
        os.utime(path, (path.stat().st_mtime - days * 86_400,) * 2)


def live_count(url):
    table = table_of(url)
    return len(table.file_uris() if url.startswith("delta") else list(table.scan().plan_files()))


def maintain(url, **options):
    """As a new run does it. Returns the warning."""
    return Task(url, "SELECT 1 AS any_column", number=1, **options).target.maintain()


def create_foreign(url, settings):
    data = pyarrow.table({"id": pyarrow.array([0], "int32")})
    if url.startswith("delta"):
        deltalake.write_deltalake(folder_of(url), data, configuration={"delta.checkpointInterval": "2", **settings})
    else:
        Task(url).target._catalog.create_table("orders", data.schema, properties=settings).append(data)


def change(id, value=0, *, deleted=False):
    return f"SELECT {id} AS id, {value} AS v, {deleted} AS _deleted"


# --- Whose table it is


@on_disk(*LAKES)
def test_the_table_of_somebody_else_only_gets_rows(url):
    create_foreign(url, {})
    keep_nothing(url)
    age(url, 30)
    settings, task, seen = properties(url), Task(url, number=90), files(url)
    for id in range(1, 18):
        task.write(f"SELECT {id} AS id")
        assert seen <= (seen := files(url))
    assert live_count(url) == 18
    assert url.startswith("delta") or len(table_of(url).snapshots()) == 18
    assert "neither compacted nor vacuumed" in task.target.maintain()
    assert files(url) == seen
    assert {name: it for name, it in properties(url).items() if name != "ottla.offsets"} == settings
    assert maintain(url, maintain=False) is None and files(url) == seen

    assert maintain(url, maintain=True) is None
    assert settings.items() < properties(url).items() and properties(url)["ottla.maintain"] == "true"
    assert (live_count(url), maintain(url), ids(url)) == (1, None, list(range(18)))


@on_disk(*LAKES)
def test_a_new_table_is_marked_and_keeps_seven_days(url):
    Task(url).write("SELECT 1 AS id")
    week = dict.fromkeys(DELTA_RETENTION, "interval 7 days") if "delta+" in url else {ICEBERG_RETENTION: "604800000"}
    assert properties(url).items() >= {"ottla.maintain": "true", **week}.items()
    Task(f"{url}2", maintain=False).write("SELECT 1 AS id")
    assert "ottla.maintain" not in properties(f"{url}2")


@on_disk("iceberg")
def test_an_older_table_of_a_sink_gets_the_present_retention_when_it_opts_in(url):
    create_foreign(url, {"history.expire.min-snapshots-to-keep": "100", ICEBERG_RETENTION: "60000"})
    Task(url).write("SELECT 1 AS id")
    assert maintain(url, maintain=True) is None
    assert properties(url)[ICEBERG_RETENTION] == "604800000"
    assert "history.expire.min-snapshots-to-keep" not in properties(url)


@on_disk("delta")
def test_a_sink_continues_a_delta_table_from_before_the_marks(url):
    shutil.copytree(pathlib.Path(__file__).with_name("testdata") / "unmarked_delta", folder_of(url))
    for number, option in enumerate((None, True), 1):
        task = Task(url, "SELECT 'a' AS id", key=("id",), number=number, maintain=option)
        assert task.stored == {"orders/T/0": 10 * number}
        assert (task.target.maintain() is None) == bool(option)
        task.write(change("'b'", number))
        assert readers.read_table(url, ["id"]) == [{"id": "a", "v": 0}, {"id": "b", "v": number}]


@pytest.mark.parametrize("select", [f"SELECT {2**40} AS id", "SELECT 2 AS id, 'infinity'::DATE AS t"])
@on_disk("delta")
def test_a_step_neither_rewrites_nor_configures_the_table_of_somebody_else(url, select):
    create_foreign(url, {})
    Task(url).write("SELECT 1 AS id")
    settings = properties(url)
    with pytest.raises(Paused, match="but the sink does not maintain .* --maintain"):
        Task(url, number=1).write(select)
    assert properties(url) == settings
    Task(url, number=1, maintain=True).write(select)
    assert len(ids(url)) == 3


@pytest.mark.parametrize("topic_id", ["T", "U"])
@each(*LAKES)
def test_a_reset_replaces_rows_columns_and_offsets(url, topic_id):
    (zombie := Task(url, "SELECT 1 AS id", key=("id",))).write(
        "SELECT 1 AS id, 2 AS v, 3 AS gone, 'infinity'::DATE AS t, false AS _deleted"
    )
    new = "SELECT 5 AS id, DATE '2020-01-01' AS v"
    for _ in range(2):
        task = Task(url, new, key=("id",), topic_id=topic_id, number=1, resets=True)
    assert (task.stored, readers.read(url), task.target.maintain()) == ({}, [], None)
    with pytest.raises(Unavailable):
        zombie.write(change(9))
    task.write(f"{new}, false AS _deleted")
    assert readers.read_table(url, ["id"]) == [{"id": 5, "v": datetime.date(2020, 1, 1)}]
    assert Task(url, new, topic_id=topic_id).stored == {f"orders/{topic_id}/0": 10}


@on_disk(*LAKES)
def test_the_table_of_somebody_else_is_not_reset(url):
    create_foreign(url, {})
    with pytest.raises(Paused, match="does not maintain"):
        Task(url, resets=True)
    assert ids(url) == [0]


# --- What a change costs

KEYS = {
    "integer": "n",
    "text": "'https://example.com/' || repeat('é', 80) || n",
    "uuid": "md5(n::VARCHAR)::UUID",
    "decimal": f"({10**36} + n)::DECIMAL(38,0)",
    "time": "TIMESTAMPTZ '2020-01-01' + to_microseconds(n * 7)",
}


def rows_with(key, numbers, value=0):
    columns = ", ".join(f"{it} AS k{at}" for at, it in enumerate(key))
    return f"SELECT {columns}, n, hash(n) >> 1 AS noise, {value} AS v, false AS _deleted FROM {numbers} AS t(n)"


@pytest.mark.parametrize("key", [*([it] for it in KEYS.values()), ["n % 3", "n"]], ids=[*KEYS, "composite"])
@on_disk("delta")
def test_a_change_reads_and_rewrites_only_the_files_near_its_keys(url, key, monkeypatch):
    monkeypatch.setattr(layout, "FILE_SIZE", 14 << 10)
    task = Task(url, key=tuple(f"k{at}" for at in range(len(key))), select="SELECT 1::BIGINT AS n")
    task.write(rows_with(key, "range(30000)"))
    before, reads, read = files(url, "part-*"), [], parquet.read
    monkeypatch.setattr(parquet, "read", lambda *arguments: (reads.append(1), read(*arguments))[1])
    task.write(rows_with(key, "(VALUES (1::BIGINT), (29998))", 1))
    new = files(url, "part-*") - before
    assert len(before) > 20 and len(reads) <= 8
    assert len(new) <= 4 and sum(path.stat().st_size for path in new) < 50_000
    assert readers.read(url, "count(*) AS n, sum(v) AS v") == [{"n": 30000, "v": 2}]


@pytest.mark.parametrize(
    "key",
    [
        [KEYS["uuid"]],
        ["if(n < 50, NULL, n % 3)", "nullif(if(n < 50, n, n // 3), 20)"],
        ["n % 2 = 0", "encode(n::VARCHAR)"],
        ["if(n % 50 = 0, 'infinity', DATE '2020-01-01' + n::INT)", "n"],
        ["n % 2", "[n // 2 % 3, NULL]", "if(n < 6, 'NaN'::DOUBLE, n // 6)"],
    ],
    ids=["uuid", "null", "no bounds", "extreme", "nested"],
)
@on_disk("delta")
def test_random_changes_and_compactions_keep_each_key_once(url, key, monkeypatch):
    monkeypatch.setattr(layout, "FILE_SIZE", 1)
    monkeypatch.setattr(delta_files, "_COLUMN_SIZE", 1000)
    draw, expected = random.Random(1), {}
    task = Task(url, key=tuple(f"k{at}" for at in range(len(key))), select="SELECT 1::BIGINT AS n")
    for value in range(17):
        numbers = draw.sample(range(1500), 3 if value % 4 else 400)
        select = rows_with(key, f"(SELECT unnest({numbers}::BIGINT[]))", value)
        task.write(select.replace("false AS", f"(n + {value}) % 4 = 0 AS"))
        expected |= {n: value if (n + value) % 4 else None for n in numbers}
        assert task.target.maintain() is None
    found = [(row["n"], row["v"]) for row in readers.read(url, "n, v", "ORDER BY n")]
    assert found == sorted(it for it in expected.items() if it[1] is not None)
    assert any("-p1-" in path.name for path in files(url)), "nothing was compacted"


@pytest.mark.parametrize("order", ["random", "rising", "rising by tenant"])
def test_compaction_ends_and_leaves_few_files_to_search(order):
    """A row is a byte here, and a file should have fifty."""
    draw, tables, numbers, written = random.Random(1), {}, itertools.count(), 0

    def add(keys, passes):
        keys, count = sorted(keys), max(1, round(len(keys) / 50))
        for part in (keys[len(keys) * at // count : len(keys) * (at + 1) // count] for at in range(count)):
            low, high = (tuple(map(bound, zip(*part))) for bound in (min, max))
            tables[layout.File(str(next(numbers)), len(part), len(part), low, high, passes)] = part

    def new_key():
        number = draw.random() if order == "random" else next(numbers)
        return (draw.randrange(20), number) if "tenant" in order else (number,)

    for step in range(1, 2001):
        add([new_key() for _ in range(10)], 0)
        while step % 8 == 0 and (groups := list(layout.groups(list(tables), 50, len(new_key())))):
            for group in groups:
                written += sum(it.size for it in group)
                add([key for it in group for key in tables.pop(it)], min(it.passes for it in group) + 1)
    keys = [key for part in tables.values() for key in part][::100]
    assert max(sum(it.low <= key <= it.high for it in tables) for key in keys) <= 20
    assert len(tables) < 2 * 20_000 / 50 and written < 10 * 20_000
    assert max(it.passes for it in tables) < 15


@on_disk("delta")
def test_the_bounds_of_its_files_hide_no_row_from_a_reader(url):
    values = {
        "i": str(2**62 + 1),
        "d": f"{10**30}.01::DECIMAL(38,2)",
        "s": f"'{'z' * 70}'",
        "t": "TIMESTAMP '1969-12-31 23:59:59.999001'",
        "z": "TIMESTAMPTZ '0001-01-02 00:00:00.000999'",
        "day": "DATE '9999-12-31'",
    }
    items = ", ".join(f"{value} AS {name}" for name, value in values.items())
    Task(url, key=("id",)).write(f"SELECT 1 AS id, {items}, false AS _deleted")
    table = table_of(url)
    [row], [bounds] = (
        table.to_pyarrow_table(engine="datafusion").to_pylist(),
        pyarrow.table(table.get_add_actions()).to_pylist(),
    )
    assert delta_files.version_of(bounds["path"]) == 1
    for name in values:
        assert bounds["min"][name] <= row[name] <= bounds["max"][name]


@on_disk("delta")
def test_a_bound_has_no_escaped_character(url):
    """DuckDB 1.5 would misread it, and find no row with this key."""
    Task(url, "SELECT 1 AS v", key=("id",)).write(change("'𠮷田'"))
    assert (folder_of(url) / f"_delta_log/{1:020}.json").read_text("utf-8").count("𠮷田") == 2


@pytest.mark.parametrize("size, count", [("100mb", 1), ("65536", 4), ("64 KB", 4)])
@on_disk("delta")
def test_the_size_of_the_files_may_have_a_unit(url, size, count):
    (task := Task(url, key=("id",))).write(change(1, "0::BIGINT", deleted=True))
    alter(url, {"delta.targetFileSize": size})
    task.write("SELECT n::INT AS id, (hash(n) >> 1)::BIGINT AS v, false AS _deleted FROM range(25000) AS t(n)")
    assert live_count(url) == count


@on_disk("delta")
def test_a_file_that_is_read_in_several_parts_gets_the_right_changes(url, monkeypatch):
    monkeypatch.setattr(parquet, "_BATCH_ROWS", 2)
    (task := Task(url, key=("id",))).write("SELECT n::INT AS id, 0 AS v, false AS _deleted FROM range(7) AS t(n)")
    task.write(f"{change(2, deleted=True)} UNION ALL {change(5, 1)}")
    assert [tuple(it.values()) for it in readers.read_table(url, ["id"])] == [
        (it, it == 5) for it in (0, 1, 3, 4, 5, 6)
    ]


@on_disk("delta")
def test_an_update_keeps_the_columns_that_the_topic_lacks(url):
    (task := Task(url, key=("id",))).write("SELECT unnest([1, 2]) AS id, 0 AS v, 'n' || id AS note, false AS _deleted")
    task.write(f"{change(2, 5)} UNION ALL {change(3, 6)}")
    assert [tuple(it.values()) for it in readers.read_table(url, ["id"])] == [(1, 0, "n1"), (2, 5, "n2"), (3, 6, None)]


@on_disk("delta")
def test_an_older_table_is_cut_into_small_files_when_it_opts_in(url):
    task = Task(url, "SELECT 1::BIGINT AS n", key=("k0",), maintain=False)
    task.write(rows_with([KEYS["uuid"]], "range(30000)"))
    assert live_count(url) == 1
    task = Task(url, "SELECT 1::BIGINT AS n", key=("k0",), number=1, maintain=True)
    task.write(rows_with([KEYS["uuid"]], "range(29999, 30001)", 1))
    assert task.target.maintain() is None
    assert max(pyarrow.table(table_of(url).get_add_actions())["size_bytes"].to_pylist()) < 2 * layout.FILE_SIZE
    assert readers.read(url, "count(*) AS n, sum(v) AS v") == [{"n": 30001, "v": 2}]


@on_disk("delta")
def test_a_table_with_a_constraint_is_merged_by_the_library(url):
    (task := Task(url, key=("id",))).write(change(1))
    table_of(url).alter.add_constraint({"small": "v < 5"})
    with pytest.raises(Exception, match="(?i)valid"):
        task.write(change(1, 5))
    assert "so a change may read and rewrite large files" in task.target.maintain()


# --- Compaction and vacuum


@pytest.mark.parametrize("key", [(), ("id",)])
@each(*LAKES)
def test_compaction_keeps_rows_and_offsets(url, key):
    task, rest = Task(url, key=key), ", false AS _deleted" if key else ""
    task.write(f"SELECT 0 AS id{rest}")
    task.write(f"SELECT unnest([1, 2]) AS id, 1 AS n, if(id = 1, [{{a: 1}}], NULL) AS s{rest}")
    for id in range(3, 19):
        task.write(f"SELECT {id} AS id, {2**40} AS n, [{{a: 1, b: 2}}] AS s{rest}")
    rows = readers.read(url, rest="ORDER BY id")
    assert task.target.maintain() is None
    assert live_count(url) <= 2
    assert readers.read(url, rest="ORDER BY id") == rows
    assert Task(url, key=key, number=18).stored == {"orders/T/0": 180}
    task.write(f"SELECT 19 AS id{rest}")
    assert ids(url) == list(range(20))


@on_disk("iceberg")
def test_an_iceberg_compaction_is_a_replacement_with_exact_values(url, monkeypatch):
    monkeypatch.setattr(upkeep, "_SMALL_COUNT", 2)
    task = Task(url, ALL_TYPES)
    task.write(ALL_TYPES)
    task.write(ALL_TYPES)
    with task.target._load().update_schema() as update:
        update.rename_column("int", "renamed")
    rows = readers.read(url, "COLUMNS(*)::VARCHAR", "ORDER BY id")
    assert task.target.maintain() is None
    assert readers.read(url, "COLUMNS(*)::VARCHAR", "ORDER BY id") == rows
    summary = task.target._load().current_snapshot().summary
    assert (summary.operation.value, summary["total-data-files"], summary["total-records"]) == ("replace", "1", "6")


def write_versions(url, count=3):
    task = Task(url, key=("id",))
    for value in range(count):
        task.write(change(1, value))
    return task


@each(*LAKES)
def test_files_are_deleted_only_after_the_retention(url):
    def count(pattern):
        system, root = pyarrow.fs.LocalFileSystem(), url.partition("+")[2]
        if "s3:" in url or "catalog:" in url:
            system = pyarrow.fs.S3FileSystem(endpoint_override=os.environ["AWS_ENDPOINT_URL"], region="us-east-1")
            root = (root if "s3:" in url else table_of(url).location()).removeprefix("s3://")
        return sum(
            bool(re.search(pattern, it.base_name))
            for it in system.get_file_info(pyarrow.fs.FileSelector(root, recursive=True))
        )

    data, history = r"(?<!checkpoint)\.parquet$", r"^(\d+\.json|snap-.*)$"
    write_versions(url, 21)
    assert maintain(url, key=("id",)) is None
    assert count(data) >= 21 and count(history) >= 22
    keep_nothing(url)
    assert maintain(url, key=("id",)) is None
    assert count(data) == 1 and count(history) <= 5
    assert readers.read_table(url, ["id"]) == [{"id": 1, "v": 20}]
    assert Task(url, number=21).stored == {"orders/T/0": 210}


@on_disk("delta")
def test_the_retention_of_a_file_begins_when_it_is_replaced(url):
    task = write_versions(url, 1)
    age(url, 30)
    task.write(change(1, 1))
    table_of(url).create_checkpoint()
    assert maintain(url, key=("id",)) is None
    assert len(files(url, "part-*")) == 2


def orphans(url):
    names = ["part-00000-1-c000.parquet"] if url.startswith("delta") else ["data/1.parquet", "metadata/1-m0.avro"]
    return {folder_of(url) / name for name in names}


@pytest.mark.parametrize("days, retention, is_deleted", [(0, 0, False), (1, 0, True), (6, 7, False), (8, 7, True)])
@on_disk(*LAKES)
def test_a_file_that_no_commit_names_is_deleted_when_no_writer_can_need_it(url, days, retention, is_deleted):
    write_versions(url, 1)
    foreign = {folder_of(url) / it for it in ("notes.txt", "inner/part-1-c000.parquet", "day=1/part-1-c000.parquet")}
    for path in orphans(url) | foreign:
        path.parent.mkdir(exist_ok=True)
        path.write_text("PAR1")
    if not retention:
        keep_nothing(url)
    age(url, days)
    assert maintain(url) is None
    assert (orphans(url) | foreign) - files(url) == (orphans(url) if is_deleted else set())
    assert ids(url) == [1]


@on_disk(*LAKES)
def test_the_vacuum_of_a_zombie_spares_the_step_of_its_successor(url, monkeypatch):
    task = write_versions(url, 1)
    keep_nothing(url)
    owner, name = (
        (deltalake.DeltaTable, "create_write_transaction") if "delta+" in url else (Transaction, "commit_transaction")
    )

    real = getattr(owner, name)

    def commit(*arguments, **options):
        monkeypatch.undo()
        time.sleep(0.01)
        assert maintain(url, key=("id",)) is None
        return real(*arguments, **options)

    monkeypatch.setattr(owner, name, commit)
    task.write(change(1, 7))
    assert readers.read_table(url, ["id"]) == [{"id": 1, "v": 7}]


@on_disk(*LAKES)
def test_the_compaction_of_a_zombie_cannot_undo_a_step(url, monkeypatch):
    monkeypatch.setattr(upkeep, "_SMALL_COUNT", 4)
    task, chunks = Task(url, key=("id",)), parquet.chunks
    for id in range(4):
        task.write(change(id))

    def overtake(tables):
        monkeypatch.setattr(parquet, "chunks", chunks)
        task.write(change(1, 7))
        return chunks(tables)

    monkeypatch.setattr(parquet, "chunks", overtake)
    assert maintain(url, key=("id",)) is None
    assert [it["v"] for it in readers.read_table(url, ["id"])] == [0, 7, 0, 0]
    assert Task(url).stored == {"orders/T/0": 50}


@on_disk("delta")
def test_a_step_whose_file_another_writer_has_replaced_and_deleted_is_tried_again(url, monkeypatch):
    task, chunks = write_versions(url, 1), parquet.chunks
    keep_nothing(url)

    def overtake(tables):
        monkeypatch.setattr(parquet, "chunks", chunks)
        write_versions(url, 1)
        time.sleep(0.01)
        maintain(url)
        return chunks(tables)

    monkeypatch.setattr(parquet, "chunks", overtake)
    with pytest.raises(Unavailable, match="another writer"):
        task.write(change(1, 7))


@on_disk("delta")
def test_a_vacuum_is_bounded_and_the_next_run_continues_it(url, monkeypatch):
    monkeypatch.setattr(upkeep, "_DELETES_MAX", 2)
    monkeypatch.setattr(upkeep, "_TURN_SECONDS", 0)
    write_versions(url, 6)
    keep_nothing(url)
    assert [(maintain(url), len(files(url, "part-*")))[1] for _ in range(3)] == [4, 2, 1]


def test_the_vacuum_of_a_large_folder_needs_few_listings(tmp_path):
    folder, paths = upkeep.Files(pyarrow.fs.LocalFileSystem(), str(tmp_path)), [str(it) for it in range(2001)]
    assert [folder.vacuum(paths, count) for count in (10_000, 60_000)] == [True, False]


@on_disk("delta")
def test_a_restore_is_not_forgotten_when_the_log_is_cleaned(url):
    write_versions(url)
    table_of(url).restore(1)
    keep_nothing(url)
    table_of(url).create_checkpoint()
    assert maintain(url, key=("id",)) is None
    assert not files(url, f"{4:020}.json")
    assert Task(url, number=3).stored == {"orders/T/0": 10}


@on_disk("iceberg")
def test_iceberg_keeps_recent_snapshots_a_few_older_ones_and_tags(url):
    def edit(change_snapshot):
        path = pathlib.Path(table_of(url).metadata_location)
        metadata = json.loads(path.read_text())
        for snapshot in metadata["snapshots"]:
            change_snapshot(snapshot)
        path.write_text(json.dumps(metadata))

    write_versions(url, 9)
    alter(url, {"ottla.recent-snapshots": "2"})
    table = table_of(url)
    table.manage_snapshots().create_tag(table.snapshots()[0].snapshot_id, "first").commit()
    midnight, days = time.time() // 86_400 * 86_400, [20, 19, 9, 3, 3, 3, 1, 1, 1]
    edit(lambda it: it.update({"timestamp-ms": int(midnight - days[it["sequence-number"] - 1] * 86_400) * 1000}))
    age(url, 8)
    assert maintain(url) is None
    table = table_of(url)
    assert [it.sequence_number for it in table.snapshots()] == [1, 3, 6, 8, 9]
    assert [len(table.scan(snapshot_id=it.snapshot_id).to_arrow()) for it in table.snapshots()] == [1, 3, 6, 8, 9]
    assert len(files(url, "snap-*")) == 5
    table.manage_snapshots().set_current_snapshot(table.snapshots()[2].snapshot_id).commit()
    assert (task := Task(url, key=("id",), number=9)).stored == {"orders/T/0": 60}
    task.write(change(1, 6))
    assert (len(ids(url)), len(table_of(url).snapshots())) == (7, 6)


@on_disk("iceberg")
def test_the_offsets_of_a_rollback_outlast_the_snapshots_of_others(url):
    (task := Task(url)).write("SELECT unnest([1, 2]) AS id")
    task.write("SELECT 3 AS id")
    table = table_of(url)
    table.manage_snapshots().rollback_to_snapshot(table.snapshots()[0].snapshot_id).commit()
    table.delete("id = 1")
    keep_nothing(url)
    assert maintain(url) is None
    assert (ids(url), Task(url, number=2).stored) == ([2], {"orders/T/0": 10})


@on_disk("iceberg")
def test_the_offsets_outlast_an_expiry_by_another_program(url):
    Task(url).write("SELECT unnest([1, 2]) AS id")
    (table := table_of(url)).delete("id = 1")
    table.maintenance.expire_snapshots().older_than(datetime.datetime.now(datetime.UTC)).commit()
    assert len(table.snapshots()) == 1 and Task(url).stored == {"orders/T/0": 10}


@on_disk("iceberg+catalog")
def test_an_iceberg_table_that_shares_its_folder_is_not_vacuumed(url, tmp_path):
    write_versions(url, 1).target._catalog.rename_table("sales.orders", "sales.old")
    write_versions(url, 1)
    keep_nothing(url)
    age(f"+{tmp_path}", 8)
    before = files(f"+{tmp_path}")
    assert "of another table, such as a renamed one" in maintain(url)
    assert files(f"+{tmp_path}") == before


@on_disk("iceberg")
def test_a_copy_of_an_iceberg_folder_does_not_write_into_the_original(url):
    write_versions(url, 1)
    shutil.copytree(folder_of(url), folder_of(f"{url}2"))
    with pytest.raises(Paused, match="was copied or moved from"):
        Task(f"{url}2", key=("id",), number=1)


@on_disk("iceberg")
def test_an_iceberg_folder_may_have_the_location_that_spark_gives_it(url):
    Task(url).write("SELECT 1 AS id")
    path = pathlib.Path(table_of(url).metadata_location)
    path.write_text(path.read_text().replace('"location":"', '"location":"file:'))
    Task(url, number=1).write("SELECT 2 AS id")
    assert (maintain(url), table_of(url).scan().count()) == (None, 2)


# --- In a sink


@on_disk("delta")
def test_a_failure_of_the_maintenance_is_a_warning_until_it_works_again(url):
    task = write_versions(url, 1)
    alter(url, {DELTA_RETENTION[0]: "30 days"})
    assert "has failed, and will be tried again: its property delta.deletedFile" in task.target.maintain()
    alter(url, {DELTA_RETENTION[0]: "interval 30 days"})
    for value in range(8):
        assert task.target.maintain()
        task.write(change(1, value))
    assert task.target.maintain() is None


@on_disk(*LAKES)
def test_the_status_names_a_table_that_is_not_maintained_and_a_table_at_rest_is_vacuumed(kafka, url):
    create_foreign(url, {})
    kafka.sql("CREATE STREAM orders (id INTEGER); INSERT INTO orders VALUES (1)")
    (sink := kafka.sink("orders", url)).wait()
    assert "maintain = true" in sink.status().warning
    (sink := kafka.sink("orders", url, maintain=True)).wait()
    assert sink.status().warning is None and properties(url)["ottla.maintain"] == "true"

    sink.pause()
    for path in orphans(url):
        path.write_text("PAR1")
    age(url, 8)
    kafka.sink("orders", url).resume()
    deadline = time.monotonic() + 60
    while any(path.exists() for path in orphans(url)):
        assert time.monotonic() < deadline, "the table was not vacuumed"
        time.sleep(0.05)
    assert ids(url) == [0, 1]
    with pytest.raises(ottla.SqlError, match="the option maintain has no meaning for parquet"):
        kafka.sink("orders", f"parquet+{folder_of(url)}2", maintain=True)
