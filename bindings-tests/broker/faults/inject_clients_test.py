"""Foreign clients meet each kind of fault on requests, and react as they would with Kafka."""

import contextlib
import time

import pytest
from broker.clients.groups_test import Group
from harness.clients import CLIENTS, Driver, Record, there
from inject_test import eventually

ottla = pytest.importorskip("ottla", reason="there is no Python package: the package registry does not answer")

# Each fault, and whether the request takes effect.
FAILURES = {
    "error": ({"error": "NOT_LEADER_OR_FOLLOWER"}, False),
    "applied error": ({"error": "REQUEST_TIMED_OUT", "applied": True}, True),
    "dropped request": ({"drop": "request", "delay": 0.2}, False),
    "dropped response": ({"drop": "response", "delay": 0.2}, True),
    "disconnect": ({"disconnect": True}, False),
}
TEA = [Record(b"tea")]


@pytest.fixture(scope="module")
def cluster():
    with ottla.Cluster(settings={"group.initial.rebalance.delay.ms": 0}) as cluster:
        yield cluster


# The prefix keeps these tests out of the table of what each client supports, since only four take part.
@pytest.fixture(scope="module", params=["confluent-kafka", "java", "franz-go", "aiokafka"], ids="with-{}".format)
def driver(request, cluster):
    with contextlib.closing(Driver(CLIENTS[request.param], cluster.bootstrap_servers)) as driver:
        yield there(driver)


@pytest.fixture(autouse=True)
def fresh(cluster, topic):
    cluster.create_topic(topic, partitions=1)
    yield
    cluster.heal()


@pytest.mark.parametrize("kind", FAILURES)
def test_a_producer_retries(cluster, driver, topic, kind):
    fault, is_applied = FAILURES[kind]
    with cluster.inject("Produce", topic=topic, times=1, **fault):
        assert driver.produce(topic, TEA) == [(0, int(is_applied))]
    assert [bool(request.faults) for request in cluster.requests("Produce", topic=topic)] == [True, False]


def test_an_idempotent_producer_writes_once(cluster, driver, topic):
    with cluster.inject("Produce", drop="response", times=1) as fault:
        assert driver.produce(topic, TEA, idempotent=True) == [(0, 0)]
    assert (fault.hits, len(list(cluster.topic(topic).read()))) == (1, 1)


@pytest.mark.parametrize("record_count", [1, 2])
def test_no_commit_lacks_its_records_after_an_abort_with_a_batch_in_doubt(cluster, confluent, topic, record_count):
    """librdkafka gives the sequence numbers of that batch to the next records, which look like a retry then."""
    settings = {"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": topic, "log_level": 0}
    producer = confluent.Producer(settings | {"retry.backoff.ms": 1000})
    producer.init_transactions(30)
    producer.begin_transaction()
    with cluster.inject("Produce", error="NOT_LEADER_OR_FOLLOWER", applied=True) as fault:
        producer.produce(topic, b"aborted")
        eventually(lambda: fault.hits)
        time.sleep(0.2)  # until the record is back in the client's queue
        producer.abort_transaction(30)

    def commits():
        producer.begin_transaction()
        try:
            for _ in range(record_count):
                producer.produce(topic, b"committed")
            producer.commit_transaction(30)
        except confluent.KafkaException as problem:
            assert problem.args[0].txn_requires_abort(), problem
            producer.abort_transaction(30)
            return False
        return True

    assert commits() or commits()
    records = eventually(lambda: list(cluster.topic(topic).read()))
    assert [record.value for record in records] == [b"committed"] * record_count


def test_a_producer_reports_a_final_error(cluster, driver, topic):
    with cluster.inject("Produce", error="TOPIC_AUTHORIZATION_FAILED"):
        [refused] = driver.produce(topic, TEA)
    assert refused.code == ottla.ErrorCode.TOPIC_AUTHORIZATION_FAILED


def test_a_producer_waits_for_a_delay(cluster, driver, topic):
    with cluster.inject("Produce", delay=1) as fault:
        began = time.monotonic()
        assert driver.produce(topic, TEA) == [(0, 0)]
        assert time.monotonic() - began >= 1
    assert fault.hits == 1


def test_a_retry_waits_for_a_throttle(cluster, driver, topic):
    with cluster.inject("Produce", throttle=1, error="NOT_ENOUGH_REPLICAS", times=1):
        assert driver.produce(topic, TEA) == [(0, 0)]
    first, second = cluster.requests("Produce", topic=topic)
    assert first.response.throttle_time_ms == 1000
    assert (second.time - first.time).total_seconds() + second.duration > 0.9


def test_a_consumer_survives_a_fault_at_each_step(cluster, driver, topic):
    cluster.topic(topic).send(b"tea").result()
    group = Group(driver, topic, "range")
    faults = [
        cluster.inject("FindCoordinator", error="COORDINATOR_NOT_AVAILABLE", group=group.name, times=1),
        cluster.inject("JoinGroup", error="COORDINATOR_LOAD_IN_PROGRESS", group=group.name, times=1),
        cluster.inject("SyncGroup", error="REBALANCE_IN_PROGRESS", group=group.name, times=1),
        cluster.inject("OffsetFetch", error="COORDINATOR_LOAD_IN_PROGRESS", group=group.name, times=1),
        cluster.inject("ListOffsets", error="NOT_LEADER_OR_FOLLOWER", topic=topic, times=1),
        cluster.inject("Fetch", error="NOT_LEADER_OR_FOLLOWER", topic=topic, times=1),
        cluster.inject("Fetch", drop="response", delay=0.2, topic=topic, times=1),
    ]
    group.join("one")
    try:
        group.catch_up(1)
    finally:
        group.leave("one")
    assert [fault.hits for fault in faults] == [1] * len(faults)


@pytest.mark.parametrize("driver", ["java"], indirect=True, ids=["with-java"])
def test_a_share_consumer_loses_no_attempt_to_an_error(cluster, driver, topic):
    cluster.topic(topic).send(b"tea").result()
    cluster.group(topic).configure({"share.auto.offset.reset": "earliest"})
    errors = ("NOT_LEADER_OR_FOLLOWER", "SHARE_SESSION_NOT_FOUND", "KAFKA_STORAGE_ERROR")
    faults = [cluster.inject("ShareFetch", error=error, topic=topic, times=2) for error in errors]
    driver.call("share_join", group=topic, topic=topic, member="one")
    [record] = eventually(lambda: driver.call("share_poll", member="one")["records"])
    driver.call("share_leave", member="one")
    assert (record["attempt"], [fault.hits for fault in faults]) == (1, [2, 2, 2])
