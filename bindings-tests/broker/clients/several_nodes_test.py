"""A cluster of three nodes in one process, as confluent-kafka sees it."""

import time

import pytest

TIMEOUT_SECONDS = 30
RECORDS = 300


@pytest.fixture(scope="module")
def cluster():
    ottla = pytest.importorskip(
        "ottla", reason="the Python package is not installed: the package registry does not answer"
    )
    with ottla.Cluster(nodes=3) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def admin(confluent, cluster):
    admin = confluent.admin.AdminClient({"bootstrap.servers": cluster.bootstrap_servers})
    topics = [confluent.admin.NewTopic(name, num_partitions=3) for name in ("in", "out")]
    for future in admin.create_topics(topics).values():
        future.result(TIMEOUT_SECONDS)
    return admin


def values(consumer, count):
    found = []
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while len(found) < count and time.monotonic() < deadline:
        for record in consumer.consume(count - len(found), timeout=1):
            assert record.error() is None, record.error()
            found.append(int(record.value()))
    return sorted(found)


def test_clients_see_three_brokers(admin, cluster):
    seen = admin.list_topics(timeout=TIMEOUT_SECONDS)
    assert (
        ",".join(f"{broker.host}:{broker.port}" for _, broker in sorted(seen.brokers.items()))
        == cluster.bootstrap_servers
    )
    assert sorted(partition.leader for partition in seen.topics["in"].partitions.values()) == [1, 2, 3]


@pytest.mark.parametrize("first", range(3))
def test_records_are_copied_exactly_once(confluent, admin, cluster, first):
    """A group reads three partitions, and its offsets and the copies are in one transaction.

    Each client begins at another node.
    """
    settings = {"bootstrap.servers": cluster.bootstrap_servers.split(",")[first]}
    source = confluent.Producer(settings)
    for i in range(RECORDS):
        source.produce("in", str(i), key=str(i))
    assert source.flush(TIMEOUT_SECONDS) == 0

    from_start = {**settings, "auto.offset.reset": "earliest", "enable.auto.commit": False}
    reader = confluent.Consumer({**from_start, "group.id": "copiers"})
    reader.subscribe(["in"])
    assert values(reader, RECORDS) == list(range(RECORDS))
    for number, commit in enumerate((False, True)):
        copier = confluent.Producer({**settings, "transactional.id": f"copier-{first}"})
        copier.init_transactions(TIMEOUT_SECONDS)
        copier.begin_transaction()
        for i in range(RECORDS):
            copier.produce("out", str(i + number), key=str(i))
        copier.send_offsets_to_transaction(reader.position(reader.assignment()), reader.consumer_group_metadata())
        copier.commit_transaction(TIMEOUT_SECONDS) if commit else copier.abort_transaction(TIMEOUT_SECONDS)
    partitions = [confluent.TopicPartition("in", partition) for partition in range(3)]
    assert sum(partition.offset for partition in reader.committed(partitions, TIMEOUT_SECONDS)) == RECORDS * (first + 1)
    reader.close()

    copies = confluent.Consumer({**from_start, "group.id": f"readers-{first}"})
    copies.subscribe(["out"])
    assert values(copies, RECORDS * (first + 1)) == sorted(list(range(1, RECORDS + 1)) * (first + 1))
    copies.close()
