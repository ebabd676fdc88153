"""Slow disks, full disks and power cuts, as librdkafka and Ottla's own client see them."""

import contextlib
import os
import random
import threading
import time

import confluent_kafka
import ottla
import pytest
import suite
from helpers import SECONDS, eventually

PERSISTED = {"ottla.durability": "persisted"}
FOR_EVER = 3600
# No checkpoint syncs the logs, and a node that a busy machine holds up keeps its partitions.
STEADY = {
    "log.flush.offset.checkpoint.interval.ms": FOR_EVER * 1000,
    "broker.session.timeout.ms": 20_000,
    "ottla.replica.stall.timeout.ms": 20_000,
    "offsets.topic.num.partitions": 1,
}
POWER_CUTS = suite.count(4, 100)


@pytest.fixture
def one():
    with ottla.Cluster(settings=STEADY) as cluster:
        cluster.create_topic("t")
        yield cluster


@pytest.fixture
def three():
    with ottla.Cluster(nodes=3, settings=STEADY) as cluster:
        cluster.create_topic("t")
        cluster.move_leader("t", to=1)
        yield cluster


def write(cluster, topic="t", value=b"x", acks="all"):
    """Writes one record with librdkafka, without a retry. Returns the name of the error, or None."""
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap_servers, "acks": acks, "retries": 0})
    errors = []
    producer.list_topics(topic, SECONDS)
    producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(SECONDS) == 0
    return errors[0] and errors[0].name()


def commit(cluster, offset):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap_servers, "group.id": "g"})
    with contextlib.closing(consumer):
        [done] = consumer.commit(offsets=[confluent_kafka.TopicPartition("t", 0, offset)], asynchronous=False)
    assert done.error is None


def values(cluster, topic="t"):
    return [record.value for record in cluster.topic(topic).read()]


def partition_of(cluster, topic="t"):
    return cluster.admin.send_request("DescribeTopicPartitions", {"topics": [{"name": topic}]})["topics"][0][
        "partitions"
    ][0]


def directory_of(cluster, node):
    return cluster.admin.send_request("DescribeLogDirs", {"topics": None}, to=f"broker {node}")["results"][0]


@contextlib.contextmanager
def takes_at_least(seconds):
    began = time.monotonic()
    yield
    assert time.monotonic() - began >= seconds


# --- Slow disks


def test_a_slow_disk_delays_writes_commits_and_syncs(one):
    one.create_topic("kept", settings=PERSISTED)
    commit(one, 0)
    with one.slow_disk(1, 0.15):
        with takes_at_least(0.15):
            assert write(one, acks=1) is None
        with takes_at_least(0.15):
            commit(one, 1)
        with takes_at_least(0.3):
            one.topic("kept").send(b"x").result()


def test_the_slow_disk_of_a_follower_delays_only_acks_all_until_it_is_healed(three):
    with ottla.connect(three.bootstrap_servers) as other, three.slow_disk(3, FOR_EVER):
        waiting = other.topic("t").send(b"all")
        assert write(three, acks=1) is None
        three.create_topic("other")
        assert not waiting.done()
    waiting.result(SECONDS)
    assert sorted(partition_of(three)["isrNodes"]) == [1, 2, 3]


@pytest.fixture
def held_sync(one):
    """The delivery of a record that is written to the topic "kept", and the fault that holds its sync."""
    one.create_topic("kept", settings=PERSISTED)
    one.topic("kept").send(b"synced").result()
    before = directory_of(one, 1)["topics"]
    with ottla.connect(one.bootstrap_servers) as other:
        with one.inject("Produce", delay=FOR_EVER) as held:
            waiting = other.topic("kept").send(b"written")
            eventually(lambda: held.hits)
            slow = one.slow_disk(1, FOR_EVER)
        with slow:
            eventually(lambda: directory_of(one, 1)["topics"] != before)
            yield waiting, slow


def test_a_held_sync_ends_with_its_fault(one, held_sync):
    waiting, slow = held_sync
    assert values(one, "kept") == [b"synced"] and not waiting.done()
    slow.heal()
    assert waiting.result(SECONDS).offset == 1


# --- Full disks


@pytest.mark.parametrize("keeps_data", [False, True])
def test_a_full_disk_refuses_only_records_from_the_call_until_it_is_healed(keeps_data, tmp_path):
    with ottla.Cluster(path=tmp_path if keeps_data else None, settings=STEADY) as cluster:
        cluster.create_topic("t")
        assert write(cluster, value=b"before") is None
        with cluster.full_disk(1):
            assert write(cluster) == "KAFKA_STORAGE_ERROR"
            assert directory_of(cluster, 1)["usableBytes"] == 0
            assert values(cluster) == [b"before"]
            commit(cluster, 1)
            cluster.nodes[0].kill()
            cluster.nodes[0].restart()
            assert write(cluster) == "KAFKA_STORAGE_ERROR"
        assert write(cluster, value=b"after") is None
        assert values(cluster) == [b"before", b"after"]


def test_a_full_leader_hands_over_if_enough_replicas_have_space(three):
    three.create_topic("strict", settings={"min.insync.replicas": 3})
    with three.full_disk(1):
        assert sorted(partition_of(three)["isrNodes"]) == [2, 3]
        assert write(three) is None
        assert write(three, "strict") == "KAFKA_STORAGE_ERROR"
    assert write(three, "strict") is None
    three.heal()
    assert sorted(partition_of(three)["isrNodes"]) == [1, 2, 3]


def test_a_full_disk_heals_while_its_node_is_paused_or_most_are_down(three):
    three.create_topic("strict", settings={"min.insync.replicas": 3})
    three.full_disk(1)
    three.full_disk(2)
    three.nodes[0].pause()
    three.nodes[1].kill()
    three.heal()
    assert write(three, "strict") is None


# --- Power cuts


def test_a_power_cut_loses_what_the_settings_do_not_keep(one):
    one.create_topic("kept", settings=PERSISTED)
    one.create_topic("flushed", settings={"flush.messages": 1})
    for topic in ("t", "kept", "flushed"):
        assert write(one, topic) is None
    assert one.power_cut() == [ottla.LostRecords(node=1, topic="t", partition=0, start=0, end=1)]
    assert [values(one, topic) for topic in ("t", "kept", "flushed")] == [[], [b"x"], [b"x"]]
    assert one.power_cut() == [] == one.faults()


def test_a_persisted_topic_loses_only_what_was_not_acknowledged(one, held_sync):
    waiting, slow = held_sync
    assert one.power_cut() == [ottla.LostRecords(1, "kept", 0, 1, 2)]
    assert values(one, "kept") == [b"synced"] and not waiting.done()
    slow.heal()
    assert waiting.result(SECONDS).offset == 1


def test_the_other_replicas_keep_what_one_node_has_lost(three):
    assert write(three) is None
    assert three.power_cut(three.nodes[0]) == [ottla.LostRecords(1, "t", 0, 0, 1)]
    three.move_leader("t", to=1)
    assert values(three) == [b"x"]


def test_a_node_that_has_lost_power_is_not_elected_before_one_that_was_killed(three):
    assert write(three) is None
    for node in three.nodes[::-1]:
        node.kill()
    assert [lost.node for lost in three.power_cut(1, 3)] == [1, 3]
    assert [node.state for node in three.nodes] == ["killed"] * 3
    three.heal()
    assert values(three) == [b"x"]


def test_a_directory_opens_again_with_its_synced_records(tmp_path):
    records = [bytes([number]) * 400_000 for number in range(6)]
    with ottla.Cluster(path=tmp_path, settings=STEADY) as cluster:
        cluster.create_topic("t", settings={"segment.bytes": 1 << 20})
        cluster.topic("t").send(records[0]).result()
    with ottla.Cluster(path=tmp_path, settings=STEADY) as cluster:
        for record in records[1:]:
            cluster.topic("t").send(record).result()
        assert len(list(tmp_path.rglob("t-0/*.log"))) == 3
        assert cluster.power_cut(restart=False) == [ottla.LostRecords(1, "t", 0, 1, 6)]
    with ottla.Cluster(path=tmp_path, settings=STEADY) as cluster:
        assert write(cluster) is None
        assert values(cluster) == [records[0], b"x"]


@pytest.mark.thorough
def test_power_cuts_under_load_keep_every_acknowledged_record_of_a_persisted_topic():
    choices, acknowledged, stop = random.Random(1), [], threading.Event()
    with ottla.Cluster(nodes=3, min_insync_replicas=2, log_flush_offset_checkpoint_interval_ms=200) as cluster:
        cluster.create_topic("kept", partitions=3, settings=PERSISTED)
        cluster.create_topic("lazy", partitions=3, settings={"segment.ms": 50, "cleanup.policy": "compact"})
        quick = {"reconnect.backoff.max.ms": 100, "retry.backoff.max.ms": 100, "log_level": 0}
        producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap_servers, **quick})

        def load():
            while not stop.wait(0.005):
                value = os.urandom(8)
                producer.produce("kept", value, on_delivery=lambda error, m: error or acknowledged.append(m.value()))
                producer.produce("lazy", value, key=value[:1])
                producer.poll(0)

        thread = threading.Thread(target=load)
        thread.start()
        try:
            for _ in range(POWER_CUTS):
                eventually(lambda count=len(acknowledged): len(acknowledged) > count + 20)  # noqa: B008
                cluster.power_cut(*choices.sample(cluster.nodes, choices.choice([1, 2, 3, 3])))
        finally:
            stop.set()
            thread.join()
        assert producer.flush(SECONDS) == 0
        assert set(acknowledged) <= set(values(cluster, "kept"))
        assert write(cluster, "kept") is None and values(cluster, "lazy")


def test_bad_arguments_change_nothing(one):
    with pytest.raises(ottla.Error, match="power_cut: there is no node 2"):
        one.power_cut(1, 2)
    with pytest.raises(ottla.Error, match="slow_disk: delayMs: expects a number from 1"):
        one.slow_disk(1, 0)
    assert one.faults() == []
    with one.full_disk(1), pytest.raises(ottla.Error, match="node 1 has a full disk"):
        one.full_disk(1)
