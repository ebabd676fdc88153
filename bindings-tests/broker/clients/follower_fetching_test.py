"""A consumer that reads from the replica in its rack (KIP-392), and what happens when that replica fails."""

import contextlib
import time

import pytest
from harness.fleet import StaticFleet
from harness.waiting import eventually

TIMEOUT_SECONDS = 60
SELECTOR = "org.apache.kafka.common.replica.RackAwareReplicaSelector"


@pytest.fixture
def nodes(tmp_path):
    nodes = StaticFleet(tmp_path, {"replica.selector.class": SELECTOR})
    for node in nodes:
        node.settings["broker.rack"] = f"rack-{node.id}"
    with nodes:
        yield nodes


@pytest.fixture
def admin(confluent, nodes):
    return confluent.admin.AdminClient({"bootstrap.servers": nodes.address, "log_level": 0})


def partition(admin):
    return admin.list_topics("near", timeout=TIMEOUT_SECONDS).topics["near"].partitions[0]


def await_isr(admin, ids):
    eventually(lambda: sorted(partition(admin).isrs) == sorted(ids), lambda: partition(admin).isrs, TIMEOUT_SECONDS)


def produce(confluent, nodes, first, end):
    producer = confluent.Producer({"bootstrap.servers": nodes.address, "acks": "all", "log_level": 0})
    for i in range(first, end):
        producer.produce("near", str(i))
    assert producer.flush(TIMEOUT_SECONDS) == 0


@contextlib.contextmanager
def consumer(confluent, nodes, rack):
    """It reads from offset 0 on."""
    settings = {
        "bootstrap.servers": nodes.address,
        "group.id": "unused",
        "client.rack": f"rack-{rack}",
        "fetch.wait.max.ms": 100,
        "log_level": 0,
    }
    reader = confluent.Consumer(settings)
    reader.assign([confluent.TopicPartition("near", 0, 0)])
    yield reader
    reader.close()


def read(reader, count):
    found = []
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while len(found) < count and time.monotonic() < deadline:
        found += [
            int(record.value()) for record in reader.consume(count - len(found), timeout=0.5) if record.error() is None
        ]
    return found


def bytes_from(node):
    return node.metrics().get('ottla_topic_bytes_out_total{topic="near"}', 0)


def test_a_consumer_reads_from_its_rack_and_loses_nothing_when_that_replica_fails(confluent, nodes, admin):
    for future in admin.create_topics([confluent.admin.NewTopic("near", 1, 3)]).values():
        future.result(TIMEOUT_SECONDS)
    await_isr(admin, [1, 2, 3])
    leader = partition(admin).leader
    near, far = [id for id in (1, 2, 3) if id != leader]
    produce(confluent, nodes, 0, 1000)
    with consumer(confluent, nodes, near) as reader:
        assert read(reader, 1000) == list(range(1000))
        assert bytes_from(nodes[near]) > 0 and bytes_from(nodes[leader]) == bytes_from(nodes[far]) == 0

        nodes.kill(near)
        produce(confluent, nodes, 1000, 2000)
        assert read(reader, 1000) == list(range(1000, 2000))
        assert bytes_from(nodes[leader]) > 0

    # While the replica is outside the ISR, it is no preferred read replica. When it has come back and caught up, its
    # rack is served again.
    await_isr(admin, [leader, far])
    with consumer(confluent, nodes, near) as reader:
        assert read(reader, 2000) == list(range(2000))
    nodes.start(near)
    await_isr(admin, [1, 2, 3])
    with consumer(confluent, nodes, near) as reader:
        assert read(reader, 2000) == list(range(2000))
    assert bytes_from(nodes[near]) > 0


def test_our_own_client_reads_from_its_rack(confluent, nodes, admin):
    ottla = pytest.importorskip(
        "ottla", reason="the Python package is not installed: the package registry does not answer"
    )
    for future in admin.create_topics([confluent.admin.NewTopic("near", 1, 3)]).values():
        future.result(TIMEOUT_SECONDS)
    await_isr(admin, [1, 2, 3])
    leader = partition(admin).leader
    near, far = [id for id in (1, 2, 3) if id != leader]
    produce(confluent, nodes, 0, 1000)
    with ottla.connect(nodes.address, client_rack=f"rack-{near}") as kafka, kafka.topic("near").consume("g") as records:
        assert [int(record.value) for record in next(records.batches(1000, timeout=TIMEOUT_SECONDS))] == list(
            range(1000)
        )
    assert bytes_from(nodes[near]) > 0 and bytes_from(nodes[leader]) == bytes_from(nodes[far]) == 0
