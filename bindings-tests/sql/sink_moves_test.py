"""A sink of a table whose keys have moved, because partitions were added to its topic."""

import datetime

import ottla
import pytest
from ottla.connectors import function, sink_moves
from ottla.connectors import sink as sink_module

pytestmark = pytest.mark.thorough

NOW = datetime.datetime.now(datetime.UTC).replace(microsecond=0)


class Applied:
    """Applies the changes in the order in which they come. `fail` runs after each step, and may raise."""

    def __init__(self, fail=lambda step: None):
        self.rows, self.stored, self.fail = {}, {}, fail

    def offsets(self):
        return self.stored

    def commit(self, rows, step):
        step.check(self.stored)
        for id, n, is_deleted, _ in rows:
            self.rows.pop(id, None) if is_deleted else self.rows.update({id: n})
        self.stored = {**self.stored, **step.ends}
        self.fail(step)


def send(kafka, rows, minutes_ago):
    time = NOW - datetime.timedelta(minutes=minutes_ago)
    for id, n in rows.items():
        kafka.topic("t", key="json", value="json").send(n and {"n": n}, key=id, timestamp=time).result()


@pytest.fixture
def grown(kafka, other):
    """The rows 0 to 59 are in the first of four partitions. It returns a connection that knows all four."""
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT) WITH (key_format = 'json', partitions = 1)")
    send(kafka, dict.fromkeys(range(60), 1), 10)
    kafka.alter_topic("t", partitions=4)
    return other


@pytest.fixture
def slow(servers, monkeypatch):
    """A connection whose sinks fetch one record of each partition at a time, and take small steps."""
    monkeypatch.setattr(sink_module, "_STEP_RECORDS_MAX", 10)
    monkeypatch.setattr(sink_module, "_POLL_RECORDS_MAX", 10)
    with ottla.connect(servers, max_partition_fetch_bytes=100) as connection:
        yield connection


@pytest.mark.parametrize("merges", [True, False])
def test_a_new_sink_brings_back_no_deleted_row_and_no_older_version(grown, slow, monkeypatch, merges):
    def fail(step):
        if step.number == 2:
            raise ConnectionError("the line is down")

    monkeypatch.setattr(function, "MERGES", merges)
    send(grown, dict.fromkeys(range(30, 50)) | dict.fromkeys(range(50, 60), 2), 5)
    target = Applied(fail)
    sink = slow.sink("t", target)
    sink.wait()
    assert target.rows == dict.fromkeys(range(30), 1) | dict.fromkeys(range(50, 60), 2), "a row has come back"
    sink.pause()
    sink.resume()
    sink.wait()
    assert sink.status().warning is None if merges else "_offset does not order" in sink.status().warning


def test_a_change_during_the_first_copy_comes_after_the_rows_in_the_old_partition(grown, slow, monkeypatch):
    def find_then_delete(*arguments):
        moves = find_moves(*arguments)
        send(grown, dict.fromkeys(range(30, 60)), 5)
        return moves

    find_moves, target = sink_moves.find_moves, Applied()
    monkeypatch.setattr(sink_moves, "find_moves", find_then_delete)
    sink = slow.sink("t", target)
    sink.wait()
    sink.wait()
    assert target.rows == dict.fromkeys(range(30), 1), "a row has come back"


def test_the_status_says_what_the_records_cannot_settle(kafka, grown, monkeypatch):
    monkeypatch.setattr(function, "MERGES", True)
    send(grown, dict.fromkeys(range(100, 120), 1), 5)
    kafka.admin.change_settings("topic", "t", {"delete.retention.ms": 60_000})
    sink = kafka.sink("t", Applied(), name="old")
    sink.wait()
    assert "Compaction may have removed their deletes" in sink.status().warning
    kafka.admin.change_settings("topic", "t", {"delete.retention.ms": 3_600_000})
    send(grown, dict.fromkeys(range(20)), 10)
    sink = kafka.sink("t", Applied(), name="tied")
    sink.wait()
    assert "records with the same timestamp" in sink.status().warning


def test_an_old_topic_whose_keys_have_not_moved_causes_no_warning(kafka):
    kafka.create_topic("t", 4, settings={"cleanup.policy": "compact", "delete.retention.ms": 60_000})
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT) WITH (key_format = 'json')")
    send(kafka, dict.fromkeys(range(60), 1), 10)
    kafka.alter_topic("t", partitions=5)
    target = Applied()
    sink = kafka.sink("t", target)
    sink.wait()
    assert sink.status().warning is None and len(target.rows) == 60
