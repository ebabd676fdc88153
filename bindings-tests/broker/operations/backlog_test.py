"""What piles up in a cluster: dirty logs, finished groups, transactional ids and producers.

With --stress they have the sizes of a real cluster, and compaction is compared with Apache Kafka's.
"""

import contextlib
import itertools
import signal
import time

import suite
from harness.apache import ApacheKafka
from harness.fleet import Fleet
from harness.protocol import ERRORS, Connection, encode, send_from_new_producers
from harness.waiting import eventually
from harness.writers import TIMEOUT_SECONDS

MIB = 1 << 20
GROUP, TRANSACTION = 0, 1


@contextlib.contextmanager
def running(folder, settings, count=1):
    with contextlib.closing(Fleet(folder, settings, count)) as nodes:
        yield nodes.start()


def diagnosis(nodes):
    return " ".join(nodes.run("cluster", check=False).stdout.split())


# --- Compaction


def write_duplicates(confluent, address, count):
    """Each partition gets a closed segment in which one key has ten values. Returns when the last one is closed."""
    admin = confluent.admin.AdminClient({"bootstrap.servers": address})
    topic = confluent.admin.NewTopic("t", count, config={"cleanup.policy": "compact", "segment.ms": "1000"})
    admin.create_topics([topic])["t"].result(TIMEOUT_SECONDS)
    producer = confluent.Producer({"bootstrap.servers": address, "enable.idempotence": True})
    now_ms = int(time.time() * 1000)
    for key, values, timestamp in (("key", 10, now_ms - 60_000), ("last", 1, now_ms)):
        for partition, _ in itertools.product(range(count), range(values)):
            producer.produce("t", "x" * 1000, key, partition, timestamp=timestamp)
        assert producer.flush(TIMEOUT_SECONDS) == 0


def seconds_until_clean(data, count):
    began, dirty = time.monotonic(), [data / f"t-{index}/{0:020}.log" for index in range(count)]

    def is_dirty(segment):
        with contextlib.suppress(FileNotFoundError):  # Kafka renames it twice
            return segment.stat().st_size > 5000
        return True

    def are_clean():
        dirty[:] = filter(is_dirty, dirty)
        return not dirty

    eventually(are_clean, lambda: f"{len(dirty)} partitions are not compacted", suite.stress(60, 600))
    return time.monotonic() - began


def test_many_small_partitions_are_compacted_and_stay_clean_after_a_kill(confluent, request, tmp_path):
    count, settings = suite.stress(100, 2000), {"log.initial.task.delay.ms": 0}
    with running(tmp_path, settings | suite.stress({"log.cleaner.backoff.ms": 2000}, {})) as nodes:
        write_duplicates(confluent, nodes.address, count)
        seconds = seconds_until_clean(nodes[1].data, count)
        eventually(lambda: nodes.total("ottla_cleaner_backlog_logs") == 0, "the cleaner ends")
        nodes.run("produce", "t", "--key-separator", ":", input="synced:journal")
        nodes[1].stop(signal.SIGKILL)
        nodes[1].start().await_ready()
        time.sleep(suite.stress(3, 20))
        assert nodes[1].metrics()["ottla_cleaner_passes_total"] <= 1
    if suite.options.stress:
        with ApacheKafka(request.getfixturevalue("jars"), tmp_path / "kafka", settings) as address:
            write_duplicates(confluent, address, count)
            of_kafka = seconds_until_clean(tmp_path / "kafka/data", count)
        print(f"{count} partitions are clean after {seconds:.1f} s, and on Apache Kafka after {of_kafka:.1f} s")
        assert seconds <= of_kafka


def test_thousands_of_segments_delay_neither_the_cleaner_nor_retention_nor_a_stop(confluent, tmp_path):
    count, seconds = suite.stress(500, 12_000), {}
    settings = {"log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 0}
    settings |= {"log.retention.check.interval.ms": 1000, "log.cleaner.backoff.ms": 1000}

    def segments(topic):
        return len(list(nodes[1].data.glob(f"{topic}-0/*.log")))

    @contextlib.contextmanager
    def timed(name):
        began = time.monotonic()
        yield
        seconds[name] = round(time.monotonic() - began, 1)

    with running(tmp_path, settings) as nodes:
        producer = confluent.Producer({"bootstrap.servers": nodes.address, "batch.num.messages": 1, "max.in.flight": 1})
        first_ms = int(time.time() * 1000) - 10 * count - 60_000
        for topic in ("compacted", "expired"):
            nodes.run("topic", "create", topic, "--partitions", "1", "--set", "segment.ms=1")
            for number in range(count):
                producer.produce(topic, "value", "key", timestamp=first_ms + 10 * number)
            assert producer.flush(TIMEOUT_SECONDS) == 0 and segments(topic) == count
        with timed("stop"):
            assert nodes[1].stop() == 0
        nodes[1].start().await_ready()
        for topic, setting in (("compacted", "cleanup.policy=compact"), ("expired", "retention.ms=1000")):
            with timed(topic):
                nodes.run("config", "set", "topic", topic, setting)
                eventually(lambda: segments(topic) < 10, f"the segments are {topic}")
        with timed("next stop"):
            assert nodes[1].stop() == 0
        print(f"seconds for {count} segments: {seconds}")
        assert max(seconds.values()) < 30


# --- Memory


def at_coordinators(nodes, kind, names, api, version, body_of):
    """Sends a request for each name to its coordinator. Returns name -> response."""

    def find():
        with contextlib.closing(Connection(nodes.running()[0].address)) as connection:
            found = connection.call("FindCoordinator", 4, key_type=kind, coordinator_keys=names)["coordinators"]
        return all(each["error_code"] == 0 and nodes[each["node_id"]] in nodes.running() for each in found) and found

    responses, coordinators = {}, eventually(find, "all have coordinators")
    for id in {each["node_id"] for each in coordinators}:
        own = [each["key"] for each in coordinators if each["node_id"] == id]
        with contextlib.closing(Connection(nodes[id].address)) as connection:
            frames = (encode(api, version, body_of(name)) for name in own)
            responses.update(zip(own, connection.call_all(api, version, frames)))
    return responses


def commit(nodes, groups, count):
    """Commits offsets of so many partitions from outside each group. Returns the names of the errors."""
    topics = [{"name": "t", "partitions": [{"partition_index": index} for index in range(count)]}]
    responses = at_coordinators(
        nodes, GROUP, groups, "OffsetCommit", 5, lambda name: {"group_id": name, "topics": topics}
    )
    return {ERRORS[each["topics"][0]["partitions"][0]["error_code"]] for each in responses.values()}


def init_transactions(nodes, ids):
    def body_of(id):
        return {"transactional_id": id, "transaction_timeout_ms": 60_000}

    return {
        ERRORS[each["error_code"]]
        for each in at_coordinators(nodes, TRANSACTION, ids, "InitProducerId", 1, body_of).values()
    }


def names(prefix, round, count):
    return [f"{prefix}-{round}-{number}" for number in range(count)]


def test_existing_groups_take_members_after_a_failover_of_full_coordinators(tmp_path):
    with running(tmp_path, {"ottla.memory.budget.bytes": suite.stress(128, 1024) * MIB}, 3) as nodes:
        nodes.run("topic", "create", "t", "--partitions", "50")
        eventually(lambda: commit(nodes, names("old", 0, 200), 50) == {"NONE"}, "the coordinators load")
        rounds = next(round for round in itertools.count(1) if commit(nodes, names("old", round, 200), 50) != {"NONE"})
        print(f"new groups are refused after {200 * rounds}")
        nodes[1].stop()

        def join(name):
            protocols = [{"name": "range", "metadata": b""}]
            timeouts = {"session_timeout_ms": 30_000, "rebalance_timeout_ms": 30_000}
            return {"group_id": name, "protocol_type": "other", "protocols": protocols, **timeouts}

        def join_errors():
            responses = at_coordinators(nodes, GROUP, names("old", 0, 100), "JoinGroup", 3, join).values()
            return {ERRORS[each["error_code"]] for each in responses}

        eventually(lambda: commit(nodes, names("old", 0, 200), 50) == {"NONE"}, "the coordinators load")
        assert join_errors() == {"NONE"}
        assert "The groups of anonymous clients use the most" in diagnosis(nodes)


def test_a_flood_of_transactional_ids_leaves_room_for_groups(tmp_path):
    with running(tmp_path, {"ottla.memory.budget.bytes": suite.stress(128, 1024) * MIB}) as nodes:
        nodes.run("topic", "create", "t", "--partitions", "1")
        eventually(lambda: init_transactions(nodes, names("id", 0, 2000)) == {"NONE"}, "the coordinators load")
        rounds = next(
            round for round in itertools.count(1) if init_transactions(nodes, names("id", round, 2000)) != {"NONE"}
        )
        print(f"new transactional ids are refused after {2000 * rounds}")
        assert init_transactions(nodes, names("id", 0, 100)) == {"NONE"}
        eventually(lambda: commit(nodes, names("new", 0, 100), 1) == {"NONE"}, "new groups commit")
        assert "The transactional ids of anonymous clients use the most" in diagnosis(nodes)


def test_a_follower_that_catches_up_forgets_old_producers_at_once(tmp_path):
    settings = {"ottla.memory.budget.bytes": 128 * MIB, "ottla.producer.retry.window.ms": 1000}
    with running(tmp_path, settings, 3) as nodes:
        nodes.run("topic", "create", "t", "--partitions", "50", "--replication-factor", "3")
        nodes[2].stop()
        for node in nodes.running():  # each takes the records of the partitions that it leads
            send_from_new_producers(node.address, "t", range(50), 0, 2500)
        half = nodes[1].metrics()["ottla_memory_producers_max"] / 2
        eventually(lambda: nodes[1].metrics()["ottla_memory_producers"] < 1.1 * half, "the leader forgets some")
        nodes[2].settings["ottla.producer.retry.window.ms"] = 3_600_000
        nodes[2].start().await_ready()
        eventually(lambda: nodes.total("ottla_partitions_under_replicated") == 0, "it catches up")
        eventually(lambda: 0.5 * half < nodes[2].metrics()["ottla_memory_producers"] < 1.1 * half, "it forgets them")


def test_short_lived_producers_stay_within_the_budget(tmp_path):
    budget, count, partitions = 128 * MIB, suite.stress(4000, 30_000), range(50)
    with running(tmp_path, {"ottla.memory.budget.bytes": budget}) as nodes:
        nodes.run("topic", "create", "t", "--partitions", "50")
        eventually(lambda: send_from_new_producers(nodes.address, "t", partitions, 0, 1) == {0: 50}, "t has leaders")
        errors = send_from_new_producers(nodes.address, "t", partitions, 1, count)
        metrics = nodes[1].metrics()
        print(f"{metrics['process_resident_memory_bytes'] / MIB:.0f} MiB after {count} producers: {dict(errors)}")
        assert {ERRORS[code] for code in errors} == {"NONE", "NOT_ENOUGH_REPLICAS"}
        assert metrics["process_resident_memory_bytes"] < budget
        assert "new producers have to wait" in diagnosis(nodes)
        # A producer that is remembered may repeat its batch, also after a restart.
        nodes[1].stop()
        nodes[1].start().await_ready()
        assert send_from_new_producers(nodes.address, "t", partitions, 1, 1) == {0: 50}
        assert len(nodes.run("consume", "t").splitlines()) == 50 + errors[0]

        nodes[1].stop()
        nodes[1].settings["ottla.producer.retry.window.ms"] = 1000
        nodes[1].start().await_ready()
        nodes.run("consume", "t")  # loads the logs
        for first in range(count + 1, 2 * count, 1000):
            eventually(
                lambda: nodes.total("ottla_memory_producers") < 0.6 * metrics["ottla_memory_producers_max"],
                "old producers are forgotten",
            )
            assert send_from_new_producers(nodes.address, "t", partitions, first, 1000) == {0: 50_000}
