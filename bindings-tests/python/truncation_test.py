"""Ottla's own consumers after an unclean election has replaced records that they had read."""

import contextlib
import subprocess
import sys

import confluent_kafka
import ottla
import pytest
from helpers import SECONDS, eventually

OLD = [b"kept", b"lost", b"too"]
NEW = [b"new 1", b"new 2", b"new 3"]


@pytest.fixture(scope="module")
def three():
    # A node that a busy machine holds up must keep its partitions.
    with ottla.Cluster(nodes=3, broker_session_timeout_ms=20_000, replica_lag_time_max_ms=1000) as cluster:
        yield cluster


@contextlib.contextmanager
def truncated(cluster, name):
    """In the block the topic has OLD. Afterwards it has the first of those, and NEW."""
    cluster.create_topic(name)
    cluster.move_leader(name, to=1)
    topic = cluster.topic(name)
    topic.send_many(OLD[:1])
    with cluster.slow_follower(3, 600):
        topic.send_many(OLD[1:])
        yield topic
        assert cluster.unclean_election(topic, to=3) == 2
    with ottla.connect(cluster.bootstrap_servers) as kafka:  # the old producer's sequence has a gap now
        kafka.topic(name).send_many(NEW)


def poll(consumer, count):
    values = []
    eventually(lambda: values.extend(record.value for record in consumer.poll(0.1)) or len(values) >= count)
    return values


def consume(topic):
    with topic.consume(topic.name, follow=False) as records:
        return [record.value for record in records]


def test_a_consumer_moves_back_and_warns(three, name, caplog):
    with three.consumer() as consumer:
        with truncated(three, name):
            consumer.assign([(name, 0)])
            assert poll(consumer, 3) == OLD
            consumer.pause((name, 0))
        consumer.resume((name, 0))
        assert poll(consumer, 3) == NEW
        eventually(lambda: f"topic={name} partition=0 from=3 to=1" in caplog.text)


def test_without_auto_offset_reset_a_consumer_is_told_where_to_seek(three, name):
    with ottla.connect(three.bootstrap_servers, auto_offset_reset="none") as kafka, kafka.consumer() as consumer:
        with truncated(three, name):
            consumer.assign([(name, 0)])
            consumer.seek((name, 0), 0)
            assert poll(consumer, 3) == OLD
        for read in (consumer.poll, consumer.poll_arrow):
            with pytest.raises(ottla.Error, match="offset 3: the log was truncated to offset 1") as raised:
                read(SECONDS)
            assert raised.value.name == "OFFSET_OUT_OF_RANGE"
        consumer.seek((name, 0), 1)
        assert poll(consumer, 3) == NEW


def test_a_read_without_a_group_fails(three, name):
    with truncated(three, name) as topic:
        records = iter(topic.read(follow=True))
        assert [next(records).value for _ in OLD] == OLD
    with pytest.raises(ottla.Error, match="the log was truncated to offset 1"):
        next(records)


def test_a_transaction_commits_the_leader_epoch(three, name):
    with (
        three.transactional(name) as producer,
        truncated(three, name) as topic,
        topic.consume(name, follow=False) as records,
    ):
        for _ in records:
            with producer.transaction(records):
                pass
    assert three.group(name).offsets() == {(name, 0): 3}
    assert consume(topic) == NEW


def test_librdkafka_finds_the_leader_epoch_in_our_commit(three, name):
    with truncated(three, name) as topic:
        assert consume(topic) == OLD
    settings = {"bootstrap.servers": three.bootstrap_servers, "group.id": name}
    with contextlib.closing(confluent_kafka.Consumer(settings)) as consumer:
        [committed] = consumer.committed([confluent_kafka.TopicPartition(name, 0)], SECONDS)
        consumer.assign([confluent_kafka.TopicPartition(name, 0, 0)])
        old, new = (consumer.poll(SECONDS).leader_epoch() for _ in range(2))
        assert committed.leader_epoch == old < new


@pytest.mark.thorough
def test_the_command_moves_back_and_warns(three, name):
    with truncated(three, name) as topic:
        assert consume(topic) == OLD
    command = ["consume", name, "--group", name, "--bootstrap-server", three.bootstrap_servers]
    done = subprocess.run([sys.executable, "-m", "ottla", *command], capture_output=True, timeout=SECONDS, check=True)
    assert done.stdout.splitlines() == NEW
    assert b"the log was truncated" in done.stderr
