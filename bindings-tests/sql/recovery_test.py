"""A task fails at each point of a step and of a snapshot, or finds that its topics have changed."""

import contextlib
import re
import threading
import time

import ottla
import pytest
import suite
from harness.waiting import eventually
from ottla.sql.runtime import feed, snapshot, task
from ottla.sql.runtime.pipeline import Pipeline
from ottla.sql.runtime.worker import LocalWorker
from shop import SECONDS, Shop, definition_of, state_keys, stream, table

pytestmark = pytest.mark.thorough


def failure():
    return ottla.Error(ottla.ErrorCode.TRANSPORT, "the test has cut this short", retriable=True)


class Faults:
    """Makes the next call of a method by one query's task fail."""

    def __init__(self, monkeypatch):
        self.monkeypatch = monkeypatch
        self.armed = set()

    def at(self, owner, method, is_done):
        real = getattr(owner, method)

        def call(*args, **kwargs):
            key = (threading.current_thread().name.removeprefix("ottla-sql-"), method)
            if key not in self.armed:
                return real(*args, **kwargs)
            if is_done:
                real(*args, **kwargs)
            self.armed.discard(key)
            raise failure()

        self.monkeypatch.setattr(owner, method, call)

    def strike(self, shop, *methods):
        self.armed.update((name, method) for name in shop.queries for method in methods)
        shop.send()
        shop.wait()
        assert not self.armed


def snapshot_each_step(monkeypatch):
    monkeypatch.setattr(task, "_SNAPSHOT_AGE_SECONDS_MAX", 0)


def never_snapshot(monkeypatch):
    monkeypatch.setattr(task, "_SNAPSHOT_AGE_SECONDS_MAX", 3600)
    monkeypatch.setattr(task, "_REPLAY_SECONDS_MIN", 3600)


def delete_records(kafka, topic, offset):
    topics = [{"name": topic, "partitions": [{"partitionIndex": 0, "offset": offset}]}]
    response = kafka.admin.send_request(
        "DeleteRecords", {"topics": topics, "timeoutMs": 10_000}, to=f"partition 0 of {topic}"
    )
    assert response["topics"][0]["partitions"][0]["errorCode"] == 0


def add_partitions(kafka, topic, count):
    response = kafka.admin.send_request(
        "CreatePartitions", {"topics": [{"name": topic, "count": count, "assignments": None}]}
    )
    assert response["results"][0]["errorCode"] == 0
    eventually(lambda: len(kafka.topic(topic).partitions()) == count, "the partitions exist")


def numbers(kafka, partitions=1):
    kafka.create_topic("numbers", partitions)
    kafka.sql("CREATE STREAM numbers (n BIGINT)")
    return kafka.topic("numbers", value="json")


def test_a_failure_at_each_point_loses_and_doubles_nothing(kafka, monkeypatch):
    faults = Faults(monkeypatch)
    faults.at(snapshot.StateLog, "write_step", is_done=True)  # all is sent, and nothing is committed
    faults.at(task._Attempt, "_commit", is_done=True)  # it is committed, and the task does not know
    faults.at(task._Attempt, "_replay", is_done=True)
    faults.at(snapshot.StateLog, "cut", is_done=False)  # the snapshot is whole, and the older records are there
    never_snapshot(monkeypatch)
    shop = Shop(kafka, ["big", "seconds", "countries"])
    shop.send()
    shop.wait()
    faults.strike(shop, "write_step")
    faults.strike(shop, "_commit", "_replay")
    snapshot_each_step(monkeypatch)
    faults.armed.update((name, "cut") for name in shop.queries)
    eventually(lambda: not faults.armed, "each query has a snapshot")
    never_snapshot(monkeypatch)
    shop.send()
    shop.wait()
    faults.strike(shop, "_commit")
    shop.check()


def test_a_snapshot_that_is_not_whole_is_ignored(kafka, monkeypatch):
    monkeypatch.setattr(snapshot, "_PIECE_SIZE", 200)
    monkeypatch.setattr(snapshot, "_TRANSACTION_PIECES_MAX", 1)
    pieces, failed = snapshot._pieces, threading.Event()

    def some_pieces(directory):
        for at, piece in enumerate(pieces(directory)):
            if at == 2 and directory.name == "snapshot" and not failed.is_set():
                never_snapshot(monkeypatch)
                failed.set()
                raise failure()
            yield piece

    monkeypatch.setattr(snapshot, "_pieces", some_pieces)
    never_snapshot(monkeypatch)
    shop = Shop(kafka, ["seconds"])
    shop.send()
    shop.wait()
    snapshot_each_step(monkeypatch)
    assert failed.wait(SECONDS)
    shop.send()
    shop.wait()
    assert sum(key.startswith("file/") for key in state_keys(kafka, "seconds")) == 2
    monkeypatch.setattr(snapshot, "_TRANSACTION_PIECES_MAX", 100)
    snapshot_each_step(monkeypatch)
    eventually(lambda: "step" not in state_keys(kafka, "seconds"), "a snapshot is whole")
    never_snapshot(monkeypatch)
    kafka.sql("PAUSE seconds")
    kafka.sql("RESUME seconds")
    shop.send()
    shop.check()


def test_a_zombie_writes_nothing_after_another_process_has_taken_over(kafka, other, monkeypatch):
    source = numbers(kafka)
    statement = "CREATE OR REPLACE STREAM copied AS SELECT n FROM numbers"
    kafka.sql(statement).wait()
    run, is_asleep, may_wake = Pipeline.run, threading.Event(), threading.Event()
    zombies = []

    def sleep_once(*args, **kwargs):
        if not zombies:
            zombies.append(threading.current_thread())
            is_asleep.set()
            assert may_wake.wait(SECONDS)
        return run(*args, **kwargs)

    monkeypatch.setattr(Pipeline, "run", sleep_once)
    source.send_many([{"n": 1}])
    assert is_asleep.wait(SECONDS)
    query = other.sql(statement, run=False)
    with contextlib.closing(LocalWorker(other)) as successor:
        successor.start(definition_of(other, "copied"))
        query.wait()
        may_wake.set()
        zombies[0].join(SECONDS)
        source.send_many([{"n": 2}])
        query.wait()
    assert stream(kafka, "copied") == [{"n": 1}, {"n": 2}]
    assert state_keys(kafka, "copied").count("claim") <= 4  # they do not fence each other for ever


def test_replay_repeats_lookups_skipped_records_and_new_partitions(kafka, other, monkeypatch):
    faults = Faults(monkeypatch)
    faults.at(task._Attempt, "_commit", is_done=True)
    never_snapshot(monkeypatch)
    source = numbers(kafka)
    kafka.create_topic("names", settings={"cleanup.policy": "compact"})
    kafka.sql("CREATE TABLE names (id VARCHAR PRIMARY KEY, name VARCHAR)")
    names = kafka.topic("names", value="json")
    source.send_many([{"n": 1}])
    names.send_many(({"id": "1", "name": f"version {at}"} for at in range(60_000)), key="id")  # more than one step
    query = kafka.sql(
        "CREATE TABLE sums AS SELECT name, sum(n::TINYINT) AS total "
        "FROM numbers JOIN names ON id = (n % 2)::VARCHAR GROUP BY name"
    )
    query.wait()
    names.send({"name": "last"}, key="1")
    query.wait()
    source.send_many([{"n": 3}, {"n": 1001}, {"n": 5}])
    query.wait()
    add_partitions(kafka, "numbers", 2)
    source = other.topic("numbers", value="json")  # this producer knows the new partition
    source.send({"n": 7}, partition=1).result()
    query.wait()
    faults.armed.add(("sums", "_commit"))
    source.send({"n": 9}, partition=1).result()
    query.wait()
    source.send({"n": 11}, partition=0).result()
    query.wait()
    assert not faults.armed
    assert {row["name"]: row["total"] for row in table(kafka, "sums")} == {"version 59999": 1, "last": 35}
    assert stream(kafka, "sums_dead_letters") == [{"n": 1001}]
    assert (query.status().records_in, query.status().bad) == (60_008, 1)


def test_the_state_topic_of_a_query_without_state_does_not_grow(kafka, monkeypatch):
    snapshot_each_step(monkeypatch)
    source = numbers(kafka)
    query = kafka.sql("CREATE STREAM copied AS SELECT n FROM numbers")
    for n in range(5):
        source.send({"n": n})
        query.wait()
    eventually(lambda: state_keys(kafka, "copied") == ["snapshot"], "the older records are deleted")
    assert kafka.group("_ottla_sql_copied").offsets() == {("numbers", 0): 5}


def test_a_truncated_source_pauses_a_query():
    with ottla.Cluster(nodes=3, broker_session_timeout_ms=20_000, replica_lag_time_max_ms=1000) as kafka:
        source = numbers(kafka)
        kafka.move_leader(source, to=1)
        source.send_many([{"n": 1}])
        query = kafka.sql("CREATE TABLE total AS SELECT sum(n) AS total FROM numbers")
        query.wait()
        # The query meets the new leader only when that log has grown past its position.
        with kafka.inject("Fetch", error="NOT_LEADER_OR_FOLLOWER", topic="numbers", node=3) as fault:
            with kafka.slow_follower(3, 600):
                source.send_many([{"n": 2}])
                query.wait()
                kafka.unclean_election(source, to=3)
            with ottla.connect(kafka.bootstrap_servers) as other:
                other.topic("numbers", value="json").send_many([{"n": 3}, {"n": 4}])
            eventually(lambda: fault.hits, "the query has found the new leader")
        with pytest.raises(ottla.Error, match="query total is paused: .*truncated to offset 1"):
            query.wait()


@pytest.mark.parametrize("loss", ["unread", "replayed", "created again", "state"])
def test_lost_records_pause_a_query(kafka, monkeypatch, loss):
    never_snapshot(monkeypatch)
    monkeypatch.setattr(task._Attempt, "finish", lambda self: None)
    source = numbers(kafka)
    source.send_many([{"n": 1}, {"n": 2}])
    query = kafka.sql("CREATE TABLE total AS SELECT sum(n) AS total FROM numbers")
    query.wait()
    if loss == "unread":
        snapshot_each_step(monkeypatch)
        eventually(lambda: "step" not in state_keys(kafka, "total"), "it has a snapshot")
    kafka.sql("PAUSE total")
    if loss == "created again":
        kafka.delete_topic("numbers")
        kafka.create_topic("numbers")
    source.send_many([{"n": 3}, {"n": 4}])
    if loss == "state":
        delete_records(kafka, snapshot.topic_of(definition_of(kafka, "total")), 1)
    elif loss != "created again":
        delete_records(kafka, "numbers", 3 if loss == "unread" else 1)
    kafka.sql("RESUME total")
    reason = {
        "unread": "needs offset 2 of partition 0 of topic numbers",
        "replayed": "needs offset 0 of partition 0 of topic numbers",
        "created again": "topic numbers was deleted and created again",
        "state": "with them the state of this query",
    }[loss]
    with pytest.raises(ottla.Error, match=f"query total is paused: .*{reason}"):
        query.wait()
    assert query.status().state == "paused"
    assert reason in query.status().reason
    assert table(kafka, "total") == [{"total": 3}]


def test_an_output_that_is_too_large_pauses_until_the_topic_takes_it(kafka):
    source = numbers(kafka)
    kafka.create_topic("texts", settings={"max.message.bytes": 2000})
    query = kafka.sql("CREATE STREAM texts AS SELECT repeat('x', n) AS text FROM numbers")
    source.send_many([{"n": 500}] * 20)  # only together they are too large
    query.wait()
    source.send_many([{"n": 1}, {"n": 1_500_000}])
    with pytest.raises(ottla.Error, match=r"paused.*increase max\.message\.bytes of topic texts"):
        query.wait()
    change = {"name": "max.message.bytes", "configOperation": 0, "value": "2000000"}
    kafka.admin.send_request(
        "IncrementalAlterConfigs", {"resources": [{"resourceType": 2, "resourceName": "texts", "configs": [change]}]}
    )
    eventually(lambda: feed.topic_settings(kafka, "texts")["max.message.bytes"] == "2000000", "the limit is raised")
    kafka.sql("RESUME texts")
    query.wait()
    assert [len(row["text"]) for row in stream(kafka, "texts")] == [500] * 20 + [1, 1_500_000]


def test_steps_are_replayed_with_the_revision_that_ran_them(kafka, monkeypatch):
    never_snapshot(monkeypatch)
    monkeypatch.setattr(task._Attempt, "finish", lambda self: None)
    faults = Faults(monkeypatch)
    faults.at(task._Attempt, "_commit", is_done=True)
    source = numbers(kafka, 2)
    source.send_many({"n": n} for n in range(6))
    text = "CREATE OR REPLACE TABLE sums AS SELECT n % 2 AS odd, sum(n) * {} AS total"
    text += " FROM numbers WHERE n > {} GROUP BY odd"
    kafka.sql(text.format(1, 0)).wait()
    kafka.sql(text.format(10, 9), run=False)
    faults.armed.add(("sums", "_commit"))
    query = kafka.sql(text.format(100, 3))
    source.send_many([{"n": 1}, {"n": 5}])
    query.wait()
    assert {row["odd"]: row["total"] for row in table(kafka, "sums")} == {0: 600, 1: 1400}, "another revision replays"
    assert not faults.armed


def test_a_program_replays_no_steps_with_the_revision_of_another(kafka, other, monkeypatch):
    never_snapshot(monkeypatch)
    monkeypatch.setattr(task._Attempt, "finish", lambda self: None)
    numbers(kafka).send_many([{"n": 1}, {"n": 2}])
    text = "CREATE OR REPLACE TABLE total AS SELECT sum(n) AS total FROM numbers WHERE n > {}".format
    other.sql(text(0)).wait()
    with pytest.raises(ottla.Error, match=f"which this program has not defined.*{re.escape(text(0))}"):
        kafka.sql(text(1)).wait()
    kafka.sql(text(0)).wait()
    kafka.sql(f"{text(1)}; INSERT INTO numbers VALUES (1), (4); RESUME total").wait()
    assert table(kafka, "total") == [{"total": 7}]


def test_a_replay_finds_the_same_records_late(kafka, monkeypatch):
    never_snapshot(monkeypatch)
    faults = Faults(monkeypatch)
    faults.at(task._Attempt, "_commit", is_done=True)
    source = numbers(kafka)
    query = kafka.sql(
        "CREATE TABLE total WITH (grace = '1s') AS SELECT sum(n) AS total FROM "
        "(SELECT sum(n) AS n FROM tumble(numbers, rowtime, INTERVAL 1 SECOND) GROUP BY window_end)"
    )
    start = int(time.time() - 60) * 1000
    with pytest.warns(RuntimeWarning, match="1 late record"):
        for n, second in ((1, 10), (2, 20), (4, 15), (8, 20), (16, 20)):
            if n == 8:
                faults.armed.add(("total", "_commit"))
            source.send({"n": n}, timestamp=start + 1000 * second)
            query.wait()
    assert table(kafka, "total") == [{"total": 27}], "the replay counts a late record"


def test_wait_follows_all_queries_that_lead_to_a_topic(kafka, other):
    source = numbers(kafka, 2)
    other.sql("CREATE STREAM small WITH (tasks = 2) AS SELECT n FROM numbers WHERE n < 2")
    other.sql("INSERT INTO small SELECT n - 100 AS n FROM numbers WHERE n >= 100")
    query = kafka.sql("CREATE TABLE total AS SELECT count(*) AS count, sum(n) AS total FROM small")
    add_partitions(kafka, "numbers", 3)
    for partition, n in enumerate([1, 50, 107]):
        source.send({"n": n}, partition=partition)
    query.wait()
    assert table(kafka, "total") == [{"count": 2, "total": 8}]
    kafka.sql("PAUSE small")
    with pytest.raises(ottla.Error, match="query small is paused"):
        query.wait()


def test_a_query_without_a_worker_says_so(kafka):
    numbers(kafka).send_many([{"n": 1}])
    query = kafka.sql("CREATE STREAM copied AS SELECT n FROM numbers", run=False)
    with pytest.raises(ottla.TimedOutError, match="no worker is running it"):
        query.wait(timeout=0.1)
    assert (query.status().state, query.status().lag) == ("stopped", 1)


def test_each_bad_record_gives_one_dead_letter(kafka):
    count = suite.stress(10_000, 1_000_000)
    kinds = [b"not JSON", b'{"n": "text"}', b"\xff\xfe", b"[1]"]
    bad = {at: kinds[at // (count // 100) % len(kinds)] for at in range(7, count, count // 100)}
    bad[7] = b'{"n": -3000000000}'  # the expression raises
    numbers(kafka)
    kafka.topic("numbers").send_many(bad.get(at) or b'{"n":%d}' % at for at in range(count))
    query = kafka.sql("CREATE TABLE total AS SELECT count(*) AS count, sum(n::INTEGER) AS total FROM numbers")
    query.wait()
    assert len(bad) == 100
    assert sorted(record.value for record in kafka.topic("total_dead_letters").read()) == sorted(bad.values())
    assert table(kafka, "total") == [{"count": count - 100, "total": sum(range(count)) - sum(bad)}]
    assert (query.status().bad, query.status().records_in) == (100, count)


def test_a_silent_partition_delays_a_window_only_briefly(kafka):
    source = numbers(kafka, 2)
    query = kafka.sql(
        "CREATE STREAM counts AS SELECT count(*) AS count FROM tumble(numbers, rowtime, INTERVAL 1 SECOND) "
        "GROUP BY window_start EMIT FINAL"
    )
    query.wait()
    started = time.time()
    for ago in (60, 0):
        source.send({"n": ago}, partition=0, timestamp=int(started - ago) * 1000)
    query.wait()
    assert stream(kafka, "counts") == [{"count": 1}]
    print(f"the window is delayed by {time.time() - started:.2f} s")
    assert time.time() - started < suite.stress(20, 2)
    assert "waits for" in query.status().waits_for


def test_a_query_outlasts_an_outage_and_does_not_delay_the_close():
    with ottla.Cluster() as cluster, ottla.connect(cluster.bootstrap_servers) as kafka:
        source, node = numbers(kafka), cluster.nodes[0]
        query = kafka.sql("CREATE TABLE total AS SELECT sum(n) AS total FROM numbers")
        source.send_many([{"n": 1}])
        node.kill()
        node.restart()
        source.send_many([{"n": 2}])
        query.wait()
        assert table(kafka, "total") == [{"total": 3}]
        node.kill()
        started = time.monotonic()
        kafka.close()
        assert time.monotonic() - started < 15  # less than any timeout of a transaction
        node.restart()
        eventually(
            lambda: not any(thread.name.startswith("ottla-sql") for thread in threading.enumerate()), "all threads end"
        )


def test_a_zombie_does_not_create_the_topics_of_a_dropped_query_again(kafka, other, monkeypatch):
    source = numbers(kafka)
    kafka.sql("CREATE STREAM copied AS FROM numbers")
    other.sql("RESUME copied").wait()  # so DROP knows of the task, and waits for it
    [thread] = [thread for thread in threading.enumerate() if thread.name == "ottla-sql-copied"]
    run = Pipeline.run

    def overtaken(*arguments):
        other.sql("DROP STREAM copied DELETE TOPIC")
        return run(*arguments)

    monkeypatch.setattr(Pipeline, "run", overtaken)
    source.send({"n": 1})
    thread.join(SECONDS)
    assert not thread.is_alive() and [topic for topic in kafka.topics() if "copied" in topic] == []
