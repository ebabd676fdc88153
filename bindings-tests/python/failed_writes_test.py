"""A failed write says "not stored" only if it cannot have reached a log, and names the broker's last error."""

import asyncio
import pickle
import random
import subprocess
import sys

import ottla
import pytest
from helpers import SECONDS, eventually

pytestmark = pytest.mark.thorough

IMPATIENT = {"delivery_timeout_ms": 800, "linger_ms": 0}
REFUSED = {"error": "NOT_ENOUGH_REPLICAS"}
APPENDED = {"error": "NOT_ENOUGH_REPLICAS_AFTER_APPEND", "applied": True}


@pytest.fixture(scope="module")
def shared_cluster():
    with ottla.Cluster() as cluster:
        yield cluster


@pytest.fixture
def cluster(shared_cluster, name):
    shared_cluster.create_topic(name)
    yield shared_cluster
    shared_cluster.heal()


@pytest.fixture
def topic(cluster, name):
    """It has a record already, so that the short timeout is not spent on connecting."""
    with ottla.connect(cluster.bootstrap_servers, **IMPATIENT) as connection:
        while connection.topic(name).send(b"first").exception() is not None:
            pass
        yield connection.topic(name)


def values(cluster, name):
    return [record.value for record in cluster.topic(name).read()]


def test_a_timeout_after_an_append_says_that_the_record_may_be_stored(cluster, topic):
    with cluster.inject("Produce", **APPENDED):
        error = topic.send(b"tea").exception()
    assert b"tea" in values(cluster, topic.name)
    assert "the record may be stored: The broker's last error was NOT_ENOUGH_REPLICAS_AFTER_APPEND" in error.message
    assert error.name == "TIMED_OUT" and error.may_be_stored and pickle.loads(pickle.dumps(error)).may_be_stored


def test_a_timeout_names_too_few_replicas():
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("t", 1, replication_factor=2, settings={"min.insync.replicas": 2})
        cluster.topic("t").send(b"first").result()
        (partition,) = cluster.topic("t").partitions()
        follower = next(node for node in partition.replicas if node != partition.leader)
        cluster.nodes[follower - 1].stop()
        with ottla.connect(cluster.bootstrap_servers, delivery_timeout_ms=2000) as kafka:
            error = kafka.topic("t").send(b"tea").exception()
    assert "the record was not stored: The broker's last error was NOT_ENOUGH_REPLICAS: The ISR" in error.message
    assert not error.may_be_stored


def test_a_refusal_does_not_end_the_doubt_about_an_earlier_attempt(cluster, name):
    cluster.inject("Produce", **APPENDED, times=1)
    cluster.inject("Produce", error="INVALID_RECORD", times=1)
    error = cluster.topic(name).send(b"tea").exception()
    assert values(cluster, name) == [b"tea"]
    assert "may be stored" in error.message and "ended with NOT_ENOUGH_REPLICAS_AFTER_APPEND" in error.message
    assert error.name == "INVALID_RECORD" and error.may_be_stored


@pytest.mark.parametrize("fault, outcome", [(REFUSED, "not stored"), (APPENDED, "may be stored")])
def test_every_way_to_send_tells_the_outcome_and_the_cause(cluster, topic, caplog, fault, outcome):
    async def send_in_a_loop():
        async with ottla.aio.connect(cluster.bootstrap_servers, **IMPATIENT | {"delivery_timeout_ms": 1500}) as kafka:
            await kafka.topic(topic.name).send(b"tea").result()

    def send_in_a_transaction():
        with ottla.connect(cluster.bootstrap_servers, **IMPATIENT | {"delivery_timeout_ms": 1500}) as kafka:
            with kafka.transactional(topic.name) as producer, producer.transaction() as out:
                out.send(topic.name, b"tea").result()

    def send_and_flush():
        topic.send(b"tea")
        topic.connection.flush()

    cluster.inject("Produce", topic=topic.name, **fault)
    cause = f"last error was {fault['error']}:"
    for send in (
        lambda: topic.send_many([b"tea"]),
        send_and_flush,
        lambda: asyncio.run(send_in_a_loop()),
        send_in_a_transaction,
    ):
        with pytest.raises(ottla.Error, match=f"{outcome}.*{cause}") as caught:
            send()
        assert caught.value.may_be_stored == (fault is APPENDED)
    assert f"{outcome}: TIMED_OUT: The broker's {cause}" in caplog.text
    options = ["-b", cluster.bootstrap_servers, "-X", "delivery.timeout.ms=1500"]
    command = [sys.executable, "-m", "ottla", "produce", topic.name, *options]
    done = subprocess.run(command, input="tea\n", capture_output=True, text=True, timeout=30)
    assert f"{outcome}: TIMED_OUT: The broker's {cause}" in done.stderr


def test_send_many_counts_the_later_records_that_are_stored(cluster, name):
    small = f"{name}-small"
    cluster.create_topic(small, settings={"max.message.bytes": 1000})
    with pytest.raises(ottla.DeliveryError, match=r"record 1 .* was not stored.*1 of the later records") as caught:
        cluster.topic(small).send_many([b"tea", bytes(2000), b"milk"])
    assert caught.value.may_be_stored and values(cluster, small) == [b"tea", b"milk"]
    with pytest.raises(ottla.DeliveryError) as caught:
        cluster.topic(small).send_many([b"tea", bytes(2000)])
    assert not caught.value.may_be_stored


def test_a_full_buffer_names_the_last_error(cluster, name):
    kafka = ottla.connect(
        cluster.bootstrap_servers, buffer_memory=2000, batch_size=500, max_request_size=1000, max_block_ms=1500
    )
    with (
        cluster.inject("Produce", **REFUSED),
        pytest.raises(ottla.TimedOutError, match="NOT_ENOUGH_REPLICAS") as caught,
    ):
        kafka.topic(name).send_many([bytes(100)] * 1000)
    kafka.close()
    assert caught.value.may_be_stored and values(cluster, name)


FAULTS = [
    REFUSED,
    APPENDED,
    {"error": "INVALID_RECORD"},
    {"error": "MESSAGE_TOO_LARGE"},
    {"error": "NOT_LEADER_OR_FOLLOWER", "applied": True},
    {"error": "REQUEST_TIMED_OUT", "applied": True},
    {"error": "KAFKA_STORAGE_ERROR", "applied": True},
    {"disconnect": True, "applied": True},
]


def test_no_stored_record_is_called_not_stored_under_random_faults(cluster, topic):
    seed = random.randrange(2**32)
    print("seed", seed)
    chance, errors = random.Random(seed), {}
    for turn, first in enumerate(chance.sample(FAULTS, len(FAULTS))):
        for fault in (first, chance.choice(FAULTS)):
            cluster.inject("Produce", **fault, times=chance.randint(1, 3))
        cluster.inject("Produce", error="INVALID_RECORD")
        sent = [f"{turn}-{number}".encode() for number in range(chance.randint(1, 5))]
        deliveries = {value: topic.send(value) for value in sent}
        errors |= {value: delivery.exception() for value, delivery in deliveries.items()}
        cluster.heal()
    stored = set(values(cluster, topic.name)) & errors.keys()
    assert stored
    for value in stored:
        assert "may be stored" in errors[value].message and errors[value].may_be_stored, errors[value]


def test_a_wait_that_is_given_up_names_the_last_error_of_its_topic(cluster, name):
    slow = cluster.create_topic(f"{name}-slow").name
    with ottla.connect(cluster.bootstrap_servers) as kafka:
        with cluster.inject("Produce", topic=name, **REFUSED) as fault:
            refused = kafka.topic(name).send(b"tea")
            eventually(lambda: fault.hits > 1)
            for wait in (refused.result, kafka.flush):
                with pytest.raises(ottla.TimedOutError, match="may still be stored: .* was NOT_ENOUGH_REPLICAS"):
                    wait(0.01)
            with cluster.inject("Produce", topic=slow, delay=1), pytest.raises(ottla.TimedOutError) as caught:
                kafka.topic(slow).send(b"tea").result(0.01)
        assert caught.value.message.endswith("may still be stored")


def test_a_wait_in_an_event_loop_names_the_last_error(cluster, name):
    async def main():
        async with ottla.aio.connect(cluster.bootstrap_servers) as kafka:
            with cluster.inject("Produce", **REFUSED) as fault:
                refused = kafka.topic(name).send(b"tea")
                while fault.hits < 2:
                    await asyncio.sleep(0.01)
                for wait in (refused.result, kafka.flush):
                    with pytest.raises(ottla.TimedOutError, match="NOT_ENOUGH_REPLICAS"):
                        await wait(0.01)

    asyncio.run(asyncio.wait_for(main(), SECONDS))


@pytest.mark.parametrize(
    ("first_attempt", "is_in_doubt"),
    [
        ({"drop": "response"}, True),
        ({"disconnect": True, "applied": True}, True),
        ({"error": "NOT_COORDINATOR", "applied": True}, True),
        ({"error": "CONCURRENT_TRANSACTIONS"}, False),
        (None, False),
    ],
)
def test_a_commit_that_is_refused_is_in_doubt_if_an_earlier_attempt_was(cluster, name, first_attempt, is_in_doubt):
    with ottla.connect(cluster.bootstrap_servers) as kafka, kafka.transactional(name) as producer:
        if first_attempt:
            cluster.inject("EndTxn", times=1, **first_attempt)
        cluster.inject("EndTxn", error="PRODUCER_FENCED")
        with pytest.raises(ottla.FencedError) as caught, producer.transaction() as out:
            out.send(name, b"tea")
    assert caught.value.may_be_stored == is_in_doubt
    assert ("may or may not have been committed" if is_in_doubt else "was not committed") in caught.value.message
    if is_in_doubt:
        eventually(lambda: values(cluster, name) == [b"tea"])


def test_a_record_without_a_response_fails_long_before_its_request_times_out(cluster, topic):
    with cluster.inject("Produce", drop="request", delay=60):
        error = topic.send(b"tea").exception(timeout=15)
    assert error.code == ottla.ErrorCode.TIMED_OUT and error.may_be_stored
