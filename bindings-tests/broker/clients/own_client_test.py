"""Our own client beside confluent-kafka, on one cluster."""

import threading
import time

import pytest


@pytest.fixture(scope="module")
def cluster():
    ottla = pytest.importorskip(
        "ottla", reason="the Python package is not installed: the package registry does not answer"
    )
    with ottla.Cluster() as cluster:
        yield cluster


def transaction(confluent, cluster, topic, values, commits):
    producer = confluent.Producer({"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": "t"})
    producer.init_transactions(30)
    producer.begin_transaction()
    for value in values:
        producer.produce(topic, value, partition=0)
    producer.flush(30)
    if commits is not None:
        (producer.commit_transaction if commits else producer.abort_transaction)(30)
    return producer


def test_only_committed_records_are_read(confluent, cluster):
    cluster.create_topic("t", partitions=1)
    transaction(confluent, cluster, "t", ["1", "2"], True)
    transaction(confluent, cluster, "t", ["3"], False)
    some = cluster.topic("t", value="str")
    assert [record.value for record in some.read()] == ["1", "2"], "it ends although the last offsets are no records"
    assert [record.value for record in some.read(last=1)] == ["2"]
    open_one = transaction(confluent, cluster, "t", ["4"], None)
    some.send("5").result()
    assert [record.value for record in some.read()] == ["1", "2"], (
        "what lies behind an open transaction is not committed yet"
    )
    open_one.commit_transaction(30)
    assert [record.value for record in some.read()] == ["1", "2", "4", "5"]
    with some.consume("g", follow=False) as records:
        assert [record.value for record in records] == ["1", "2", "4", "5"]


def test_keys_go_where_javas_client_sends_them(confluent, cluster):
    """librdkafka has Java's partitioner under the name murmur2."""
    cluster.create_topic("keys", partitions=7)
    producer = confluent.Producer({"bootstrap.servers": cluster.bootstrap_servers, "partitioner": "murmur2"})
    keys = [f"key {number}" for number in range(50)]
    for key in keys:
        producer.produce("keys", "theirs", key)
    producer.flush(30)
    ours = cluster.topic("keys", value="str")
    for key in keys:
        ours.send("ours", key=key)
    places = {}
    for record in ours.read():
        places.setdefault(record.key, set()).add(record.partition)
    assert len(places) == 50 and all(len(partitions) == 1 for partitions in places.values())


@pytest.mark.parametrize("protocol", ["consumer", "classic"])
def test_one_group_has_members_of_both_clients(confluent, cluster, protocol):
    topic = f"shared-{protocol}"
    cluster.create_topic(topic, partitions=4)
    theirs = confluent.Consumer(
        {
            "bootstrap.servers": cluster.bootstrap_servers,
            "group.id": topic,
            "auto.offset.reset": "earliest",
            "heartbeat.interval.ms": 100,
        }
    )
    theirs.subscribe([topic])
    seen = {"ours": {}, "theirs": {}}
    end = time.monotonic() + 60
    ottla = pytest.importorskip("ottla")
    heartbeats = {"heartbeat_interval_ms": 100} if protocol == "classic" else {}
    with ottla.connect(
        cluster.bootstrap_servers, group_protocol=protocol, auto_commit_interval_ms=100, **heartbeats
    ) as kafka:
        with kafka.topic(topic, value="int").consume(topic) as records:
            reader = threading.Thread(
                target=lambda: [seen["ours"].setdefault(record.partition, record.value) for record in records]
            )
            reader.start()
            while not (len(seen["ours"]) == len(seen["theirs"]) == 2):
                assert time.monotonic() < end, seen
                seen = {"ours": {}, "theirs": {}}  # who reads what now
                for partition in range(4):
                    kafka.topic(topic, value="int").send(partition, partition=partition)
                kafka.flush()
                deadline = time.monotonic() + 0.5
                while time.monotonic() < deadline:
                    message = theirs.poll(0.05)
                    if message is not None and message.error() is None:
                        seen["theirs"][message.partition()] = message.value()
            records.stop()
            reader.join(60)
    theirs.close()
    assert not set(seen["ours"]) & set(seen["theirs"])
