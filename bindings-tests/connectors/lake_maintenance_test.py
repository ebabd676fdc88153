"""Which Delta and Iceberg tables a sink maintains, what a change costs, and which files are deleted."""

import datetime
import os

import deltalake
import pyarrow
import pytest
import readers
from lakes_test import LAKES, Task, each, folder_of, ids, on_disk
from ottla.connectors.endpoint import Unavailable
from ottla.sql.runtime.pipeline import Paused

pytestmark = pytest.mark.thorough

DELTA_RETENTION = ("delta.deletedFileRetentionDuration", "delta.logRetentionDuration")
ICEBERG_RETENTION = "history.expire.max-snapshot-age-ms"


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
    (zombie := Task(url, "SELECT 1 AS id", key=("id",))).write("SELECT 1 AS id, 2 AS v, 3 AS gone, false AS _deleted")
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
