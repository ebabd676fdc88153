"""The targets for files, Delta and Iceberg. Most tests play the sink, so that they can choose each step."""

import contextlib
import datetime
import os
import pathlib
import shutil

import deltalake
import ottla
import pyarrow
import pytest
import readers
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.target import Destination, Refused, Step
from ottla.connectors.task import explained
from ottla.sql.model import Column, ConnectorOptions
from ottla.sql.rows import Rows, Store
from ottla.sql.runtime.catalog import Connector
from ottla.sql.runtime.pipeline import Paused

pytestmark = pytest.mark.thorough

FILES, LAKES = ["parquet", "jsonl"], ["delta", "iceberg"]


def each(*systems):
    """On a disk, and in a bucket. Iceberg in a bucket has a catalog."""
    buckets = [pytest.param(f"{it}+s3", marks=pytest.mark.long) for it in systems]
    return pytest.mark.parametrize("url", [*systems, *buckets], indirect=True)


def on_disk(*systems):
    return pytest.mark.parametrize("url", systems, indirect=True)


def folder_of(url):
    return pathlib.Path(url.partition("+")[2])


class Task:
    """Calls a target as a sink's task does. Each step moves the offset of one partition by ten."""

    rows_store = Store(is_locked=True)

    def __init__(
        self, url, select="SELECT 1 AS id", *, key=(), id="a1", topic_id="T", number=0, task=0, resets=False, **options
    ):
        self.key, self.id, self.number, self.name = key, id, number, f"orders/{topic_id}/0"
        rows, endpoint = self.rows(select), Endpoint.of("sink", url)
        columns = tuple(map(Column, rows.columns, rows.types))
        sink = Connector("lake", "sink", None, id=id, options=ConnectorOptions(**options))
        destination = Destination(endpoint, sink, "orders", columns, key, (self.name,), task, number)
        if resets:
            endpoint.driver("sink").reset_target(destination)
        self.stack = contextlib.ExitStack()
        self.target = self.stack.enter_context(endpoint.driver("sink").open_target(destination))
        self.stored = dict(self.target.offsets() or {})

    def rows(self, select):
        with self.rows_store.cursor() as db:
            return self.rows_store.rows(db, select)

    def write(self, select):
        ends = {self.name: self.stored.get(self.name, 0) + 10}
        if self.key:
            select = f"SELECT *, {self.number}::BIGINT AS _offset FROM ({select})"
        step = Step(f"{self.id}-0-{self.number + 1:010}", self.number + 1, self.key, self.stored, ends)
        self.target.commit(self.rows(select), step)
        self.stored, self.number = ends, self.number + 1


def ids(url):
    return sorted(row["id"] for row in readers.read(url))


@each(*FILES, *LAKES)
def test_a_sink_copies_a_stream_and_a_table(kafka, url):
    kafka.sql(
        """CREATE STREAM orders (id BIGINT, item VARCHAR); INSERT INTO orders VALUES (1, 'tea'), (2, 'jam'), (3, NULL);
        CREATE TABLE few AS SELECT item, count(*) AS n FROM orders GROUP BY item HAVING n < 2"""
    )
    sinks = [kafka.sink("orders", url), kafka.sink("few", f"{url}_few")]
    for sink in sinks:
        sink.wait()
    kafka.sql("INSERT INTO orders VALUES (4, 'tea'), (5, 'milk')")
    for sink in sinks:
        sink.wait()
    assert ids(url) == [1, 2, 3, 4, 5]
    assert readers.read_table(f"{url}_few", ["item"]) == [{"item": it, "n": 1} for it in ("jam", "milk", None)]


@on_disk(*LAKES)
def test_a_sink_that_is_created_again_continues_and_a_restored_table_catches_up(kafka, url):
    def copy(values):
        kafka.sql(f"INSERT INTO orders VALUES {values}")
        sink.resume()
        sink.wait()
        sink.pause()

    kafka.sql("CREATE STREAM orders (id BIGINT)")
    sink = kafka.sink("orders", url)
    copy("(1)")
    shutil.copytree(folder_of(url), backup := folder_of(url).with_name("backup"))
    sink.drop()
    sink = kafka.sink("orders", url)
    copy("(2)")
    assert ids(url) == [1, 2]
    shutil.rmtree(folder_of(url))
    backup.rename(folder_of(url))
    copy("(3)")
    assert ids(url) == [1, 2, 3]


@on_disk("parquet", *LAKES)
def test_a_value_that_the_target_cannot_hold_is_a_dead_letter(kafka, url):
    kafka.sql(f"CREATE STREAM orders (id HUGEINT); INSERT INTO orders VALUES (1), ({10**38}), ({10**38 - 1})")
    with pytest.warns(RuntimeWarning, match="dead_letters"):
        kafka.sink("orders", url, name="lake").wait()
    assert ids(url) == [1, 10**38 - 1]
    assert [it.value_bytes for it in kafka.topic("lake_dead_letters").read()] == [b'{"id":%d}' % 10**38]


@on_disk("parquet")
def test_a_bad_row_is_found_although_a_column_is_named_rowid(url):
    with pytest.raises(Refused) as raised:
        Task(url).write(f"SELECT unnest([1, 0]) AS rowid, unnest([{10**38}, 1]) AS n")
    assert list(raised.value.reasons) == [0]


@on_disk(*LAKES)
def test_a_lake_sink_has_one_task(kafka, url):
    kafka.sql("CREATE STREAM orders (id BIGINT) WITH (partitions = 2)")
    with pytest.raises(ottla.SqlError, match="sink has one task"):
        kafka.sink("orders", url, tasks=2)


# --- Exactly once


@each(*FILES)
def test_a_repeat_replaces_its_file(url):
    zombie, successor = Task(url), Task(url)
    successor.write("SELECT 1 AS id")
    successor.write("SELECT 2 AS id")
    zombie.write("SELECT 1 AS id")
    assert ids(url) == [1, 2]


@on_disk("parquet")
def test_a_repeat_removes_the_part_that_a_killed_task_has_left(url):
    folder_of(url).mkdir(parents=True)
    (folder_of(url) / ".a1-0-0000000001.parquet.0123.tmp").write_text("PAR1")
    Task(url).write("SELECT 1 AS id")
    assert os.listdir(folder_of(url)) == ["a1-0-0000000001.parquet"]


@on_disk("parquet")
def test_files_of_steps_that_the_cluster_has_lost_pause_the_sink(url):
    task = Task(url)
    task.write("SELECT 1 AS id")
    task.write("SELECT 2 AS id")
    Task(url, number=2)
    with pytest.raises(Paused, match="has a1-0-0000000002.parquet.*delete this task's files after a1-0-0000000001"):
        Task(url, number=1)


@each("parquet")
def test_a_new_sink_refuses_a_folder_with_files(url):
    Task(url).write("SELECT 1 AS id")
    Task(url, task=1)
    with pytest.raises(Paused, match="already has files, such as a1-0-0000000001.parquet"):
        Task(url, id="b2")
    for system in LAKES[: 1 if "s3:" in url else 2]:
        with pytest.raises(Paused, match="They are not an? (Delta|Iceberg) table"):
            Task(url.replace("parquet", system, 1))


@pytest.mark.parametrize("moment", ["before its check", "after its check"])
@pytest.mark.parametrize("steps", [0, 1])
@pytest.mark.parametrize("key", [(), ("id",)])
@each(*LAKES)
def test_a_zombie_cannot_commit(url, key, steps, moment, monkeypatch):
    def select(id):
        return f"SELECT {id} AS id" + (", false AS _deleted" if key else "")

    def overtake():
        successor = Task(url, key=key, number=steps)
        successor.write(select(1))
        successor.write(select(2))

    def check(step, offsets):
        monkeypatch.setattr(Step, "check", real)
        real(step, offsets)
        overtake()

    zombie, real = Task(url, key=key), Step.check
    for _ in range(steps):
        zombie.write(select(0))
    overtake() if moment == "before its check" else monkeypatch.setattr(Step, "check", check)
    with pytest.raises(Unavailable, match="another writer"):
        zombie.write(select(9))
    assert ids(url) == [0] * steps + [1, 2]
    assert Task(url, key=key).stored == {"orders/T/0": 10 * (steps + 2)}


@on_disk("iceberg+catalog")
def test_a_zombie_cannot_commit_to_a_table_that_asks_for_retries(url, monkeypatch):
    (zombie := Task(url)).write("SELECT 0 AS id")
    zombie.target._load().transaction().set_properties({"commit.retry.num-retries": "5"}).commit_transaction()
    real = Step.check
    monkeypatch.setattr(
        Step, "check", lambda *_: (monkeypatch.setattr(Step, "check", real), Task(url).write("SELECT 1 id"))
    )
    with pytest.raises(Unavailable):
        zombie.write("SELECT 1 AS id")
    assert ids(url) == [0, 1]
    assert readers.iceberg_metadata(url.partition("+")[2])["properties"]["commit.retry.num-retries"] == "5"


@on_disk(*LAKES)
def test_the_offsets_tell_of_an_earlier_topic_with_the_same_name(url):
    Task(url).write("SELECT 1 AS id")
    [name] = Task(url, topic_id="U").stored
    assert name.startswith("orders/") and name.split("/")[1] != "U"


@on_disk(*LAKES)
def test_a_table_that_was_deleted_under_a_sink_is_noticed(url):
    (task := Task(url)).write("SELECT 1 AS id")
    shutil.rmtree(folder_of(url))
    with pytest.raises(Unavailable):
        task.write("SELECT 2 AS id")
    assert Task(url, number=2).stored == {}


@pytest.mark.parametrize("way", ["delta by version", "delta by time", "iceberg"])
def test_going_back_to_an_older_version_takes_the_offsets_back(tmp_path, way):
    (task := Task(url := f"{way.split()[0]}+{tmp_path}")).write("SELECT 1 AS id")
    for path in tmp_path.glob("_delta_log/*.json"):
        os.utime(path, (1e9 + int(path.stem),) * 2)
    task.write("SELECT 2 AS id")
    if way == "iceberg":
        table = task.target._load()
        table.manage_snapshots().rollback_to_snapshot(table.snapshots()[0].snapshot_id).commit()
    else:
        deltalake.DeltaTable(tmp_path).restore(
            1 if "version" in way else datetime.datetime.fromtimestamp(1.1e9, datetime.UTC)
        )
    with pytest.raises(Unavailable):
        task.write("SELECT 3 AS id")
    assert (task := Task(url, number=3)).stored == {"orders/T/0": 10}
    task.write("SELECT 2 AS id")
    assert (ids(url), Task(url).stored) == ([1, 2], {"orders/T/0": 20})


@on_disk("iceberg")
def test_a_rollback_past_all_offsets_pauses_the_sink(url):
    data, task = pyarrow.table({"id": pyarrow.array([0], "int32")}), Task(url)
    task.target._catalog.create_table("orders", data.schema, properties={}).append(data)
    task.write("SELECT 1 AS id")
    table = task.target._load()
    table.manage_snapshots().rollback_to_snapshot(table.snapshots()[0].snapshot_id).commit()
    with pytest.raises(Paused, match="rolled back"):
        Task(url, number=1)


@on_disk("iceberg")
def test_a_hint_that_a_crash_has_left_behind_is_repaired(url):
    Task(url).write("SELECT 1 AS id")
    (folder_of(url) / "metadata/version-hint.text").write_text("1")
    Task(url, number=1)
    assert ids(url) == [1]


# --- Merging


@pytest.mark.parametrize(
    "first, second",
    [
        ("1", "NULL"),
        ("'a'", "NULL"),
        ("'nan'::DOUBLE", "1"),
        ("'infinity'::DATE", "'2020-01-01'"),
        ("TIMESTAMP '2020-01-01 00:00:00.000001'", "'2020-01-01 00:00:00.000002'"),
        (f"{10**30}::HUGEINT", f"{10**30 + 1}"),
        ("{a: 1, b: NULL::INT}", "{a: 1, b: 2}"),
    ],
)
@pytest.mark.parametrize("obstacle", [None, "constraints"], ids=["in sorted files", "by deltalake"])
@on_disk("delta")
def test_a_merge_finds_each_key(url, first, second, obstacle, monkeypatch):
    monkeypatch.setattr("ottla.connectors.lake.delta_files.obstacle", lambda table: obstacle)

    def select(*rows):
        values = f"(VALUES {', '.join(map(str, rows))}) AS t(n, v, _deleted)"
        return f'SELECT [{first}, {second}][n] AS "the.Key`", 7 AS k, v, _deleted FROM {values}'

    task = Task(url, "SELECT 7 AS k", key=("the.Key`", "k"))
    task.write(select((1, 1, False), (2, 2, False)))
    for n in (1, 2):
        task.write(select((n, n * 10, False)))
    assert readers.read(url, "v", "ORDER BY v") == [{"v": 10}, {"v": 20}]
    task.write(select((2, 0, True)))
    assert readers.read(url, "v") == [{"v": 10}]
    task.write(select((2, 0, True)))  # changes no row
    assert Task(url, "SELECT 7 AS k").stored == {"orders/T/0": 50}


# --- Columns and types


@pytest.mark.parametrize("key", [(), ("id",)])
@each("parquet", *LAKES)
def test_columns_are_added_and_widened(url, key):
    rest = ", false AS _deleted" if key else ""
    first = "SELECT 1 AS id, 1.5::DECIMAL(3,1) AS d, 0.5::FLOAT AS f, [{a: 1}] AS s, 'x' AS old"
    Task(url, first, key=key).write(first + rest)
    second = "SELECT 2 AS id, 1.5::DECIMAL(3,1) AS d, 0.5::FLOAT AS f, [{b: 'b', a: 2}] AS s, DATE '2020-01-01' AS t"
    Task(url, second, key=key, number=1).write(second + rest)
    third = f"SELECT {2**40} AS ID, 1234.5::DECIMAL(20,1) d, 0.1::DOUBLE f, [{{a: {2**40}, c: true}}] AS s, 1 AS n"
    Task(url, third, key=key, number=2).write(third + rest)
    found = readers.read(url, "id, d::VARCHAR, f, s[1].a, s[1].b, s[1].c, old, t::VARCHAR, n", "ORDER BY id")
    assert [tuple(row.values()) for row in found] == [
        (1, "1.5", 0.5, 1, None, None, "x", None, None),
        (2, "1.5", 0.5, 2, "b", None, None, "2020-01-01", None),
        (2**40, "1234.5", 0.1, 2**40, None, True, None, None, 1),
    ]


@on_disk(*LAKES)
def test_a_change_of_the_scale_rewrites_the_table(url):
    (task := Task(url)).write("SELECT 1 AS id")
    task.write("SELECT 2.25::DECIMAL(12,2) AS id")
    assert ids(url) == [1, 2.25]


@on_disk(*LAKES)
def test_an_existing_table_must_hold_the_columns(url):
    schema = pyarrow.schema([pyarrow.field("Id", "int32", nullable=False), ("note", "string")])
    if url.startswith("delta"):
        deltalake.DeltaTable.create(folder_of(url), schema)
    else:
        Task(url).target._catalog.create_table("orders", schema, properties={})
    with pytest.raises(Paused, match="column Id of the table is INTEGER, which cannot hold BIGINT"):
        Task(url, "SELECT 1::BIGINT AS id")
    with pytest.raises(Paused, match="column note of the table is VARCHAR, which cannot hold DATE"):
        Task(url, "SELECT DATE '2020-01-01' AS note")
    (task := Task(url)).write("SELECT 5::TINYINT AS id")
    with pytest.raises(Exception, match="(?i)null") as raised:
        task.write("SELECT NULL::INTEGER AS id")
    assert not Endpoint.of("sink", url).driver("sink").is_transient(raised.value)
    assert readers.read(url) == [{"Id": 5, "note": None}]


ALL_TYPES = """SELECT * EXCLUDE ("union", geometry, hugeint, uhugeint, medium_enum, large_enum),
    row_number() OVER () AS id, ['nan', 'inf', '-0.0'][id]::DOUBLE AS odd,
    if(id = 1, MAP {1: {a: 1}}, NULL) AS structs, ['infinity', '-infinity']::TIMESTAMP[] AS ends,
    'infinity'::DATE AS never, {t: '-infinity'::TIMESTAMPTZ} AS ever, (10 ** 37)::HUGEINT + 1 AS total,
    '{"a":\n 1.0}'::JSON AS document, MAP {'a': TIMESTAMPTZ '2020-01-01 00:00:00.000001+02'} AS times,
    [{n: 18446744073709551615::UBIGINT, t: '2020-01-01 00:00:00.000000001'::TIMESTAMP_NS}] AS "a b,c"
    FROM test_all_types()"""


@pytest.mark.parametrize("key", [(), ("id",)])
@on_disk("parquet", *LAKES)
def test_every_type_arrives_exactly(url, key):
    task = Task(url, ALL_TYPES, key=key)
    for _ in range(2 if url.startswith("delta") and key else 1):  # a merge reads and writes the values again
        task.write(f"SELECT *{', false AS _deleted' if key else ''} FROM ({ALL_TYPES})")
    rows = task.rows(ALL_TYPES)
    quoted = [f'"{name}"' for name in rows.columns]
    back = {"empty_struct": "VARCHAR", "tuple": "STRUCT(element1 INTEGER, element2 VARCHAR)"}
    items = ", ".join(
        f"{it}::{back.get(name, type)}::VARCHAR AS {it}" for it, name, type in zip(quoted, rows.columns, rows.types)
    )
    expected = task.rows(f"SELECT {items} FROM ({ALL_TYPES}) ORDER BY id")
    assert readers.read(url, items, "ORDER BY id") == list(map(dict, Rows(expected)))


@on_disk("jsonl")
def test_json_lines_are_valid_and_exact(url):
    Task(url).write(ALL_TYPES)
    first, *_ = rows = readers.json_lines(folder_of(url))
    assert [row["odd"] for row in rows] == ["NaN", "Infinity", -0.0]
    assert first["a b,c"] == [{"n": 2**64 - 1, "t": "2020-01-01T00:00:00.000000001"}]
    assert (first["document"], first["never"], first["varchar"]) == ({"a": 1.0}, "infinity", "🦆" * 6)
    assert rows[1]["varchar"] == "goo\0se"
    with pytest.raises(Refused) as raised:
        Task(url, number=1).write("SELECT unnest(['1', '[NaN]', '2'])::JSON AS document")
    assert list(raised.value.reasons) == [1]


# --- Upkeep


@on_disk("delta")
def test_a_delta_table_that_would_forget_the_offsets_is_refused(url):
    setting = {"delta.setTransactionRetentionDuration": "interval 1 days"}
    deltalake.write_deltalake(folder_of(url), pyarrow.table({"id": [1]}), configuration=setting)
    with pytest.raises(Paused, match="would delete the sink's offsets"):
        Task(url)


# --- URLs and failures


@pytest.mark.parametrize(
    "wrong, message",
    [
        ("iceberg+s3://lake/orders", "A table in a bucket needs a catalog"),
        ("iceberg+catalog://prod/orders", "CATALOG/NAMESPACE/TABLE"),
        ("iceberg+catalog://none/sales/orders", "set PYICEBERG_CATALOG__NONE__URI"),
        ("delta+http://lake/orders", "must be a folder, or a bucket"),
        ("parquet+s3://lake/orders?region=x", "cannot have parameters"),
        ("delta+s3://me:hidden@lake/orders", "cannot have parameters or credentials"),
    ],
)
def test_a_wrong_url_is_explained(wrong, message):
    with pytest.raises(Paused, match=message) as raised:
        Task(wrong)
    assert "hidden" not in str(raised.value)


@on_disk(*FILES, *LAKES)
def test_opening_a_target_changes_nothing(url, tmp_path):
    Task(url)
    assert not os.listdir(tmp_path)


@pytest.mark.long
@pytest.mark.parametrize("url", ["parquet+s3", "delta+s3", "iceberg+s3"], indirect=True)
def test_an_outage_is_retried_and_a_denial_pauses(url, monkeypatch):
    def failure(action):
        with pytest.raises(Exception) as raised:  # noqa: B017
            action()
        endpoint = Endpoint.of("sink", url)
        return explained(raised.value, endpoint, endpoint.driver("sink"))

    (task := Task(url)).write("SELECT 1 AS id")
    if "s3://" in url:
        assert "there is no bucket pond" in str(failure(lambda: Task(url.replace("//lake", "//pond"))))
    with monkeypatch.context() as patch:
        patch.setenv("AWS_SECRET_ACCESS_KEY", "another-secret")
        assert isinstance(failure(lambda: Task(url, number=1).write("SELECT 2 AS id")), Paused)
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1")
    assert isinstance(failure(lambda: Task(url, number=1).write("SELECT 2 AS id")), Unavailable)
    if url.startswith("delta"):  # its own client fails in other words than Arrow's
        task.target._options["AWS_ENDPOINT_URL"] = "http://127.0.0.1:1"
        assert isinstance(failure(lambda: task.write("SELECT 2 AS id")), Unavailable)
