"""Transactions of the client, on a real cluster."""

import contextlib

import ottla
import pytest


@pytest.fixture(scope="module")
def kafka():
    with ottla.Cluster() as cluster:
        yield cluster


@pytest.fixture
def topic(kafka, request):
    name = request.node.name
    kafka.create_topic(name, partitions=2)
    return kafka.topic(name, value="int")


def values(topic):
    return sorted(record.value for record in topic.read())


def test_a_transaction_is_atomic(kafka, topic):
    with kafka.transactional("whole") as producer:
        with producer.transaction() as out:
            stored = out.send(topic, 1, key="a").result()
            assert stored.topic == topic.name and stored.offset == 0
            assert values(topic) == []
            assert out.send_many(topic, range(2, 500), key=str) == 498
        assert values(topic) == list(range(1, 500))
        with producer.transaction() as out:
            out.send(topic.name, b"\0" * 8)  # a name stands for bytes
    assert values(topic) == list(range(500))


def test_an_exception_aborts(kafka, topic):
    with kafka.transactional("aborts") as producer:
        for round in range(3):
            with pytest.raises(KeyError, match="mine"), producer.transaction() as out:
                out.send(topic, -1)
                out.send_many(topic, [-1] * 100)
                raise KeyError("mine")
            with producer.transaction() as out:
                out.send(topic, round)
    assert values(topic) == [0, 1, 2]


def test_a_newer_producer_with_the_same_id_fences_the_old_one(kafka, topic, caplog):
    old = kafka.transactional("one")
    with pytest.raises(ottla.FencedError), old.transaction() as out:
        out.send(topic, 1).result()
        new = kafka.transactional("one")
        with new.transaction() as late:
            late.send(topic, 2)
        out.send(topic, 3)
    with pytest.raises(ottla.FencedError), old.transaction():
        pass
    with new.transaction() as out:
        out.send(topic, 4)
    old.close()
    new.close()
    assert values(topic) == [2, 4]


def test_a_closed_producer_raises_and_its_transaction_is_aborted(kafka, topic):
    producer = kafka.transactional("closed")
    with pytest.raises(ottla.ClosedError), producer.transaction() as out:
        out.send(topic, 1)
        producer.close()
    assert values(topic) == []
    with pytest.raises(ottla.ClosedError, match="closed was closed"), producer.transaction():
        pass


def test_one_transaction_at_a_time(kafka, topic):
    with kafka.transactional("single") as producer, producer.transaction() as out:
        with pytest.raises(ottla.Error, match="still open; commit or abort it first"), producer.transaction():
            pass
        out.send(topic, 1)
    assert values(topic) == [1]


def test_a_transaction_commits_the_offsets_of_a_group(kafka, topic):
    kafka.create_topic("invoices")
    invoices = kafka.topic("invoices", value="int")
    topic.send_many(range(1000), key=str)
    failures = {3, 5}  # of the attempts, from 1 on
    attempts = 0
    with kafka.transactional("billing-1") as producer, topic.consume(group="billing", follow=False) as records:
        is_done = False
        while not is_done:
            with contextlib.suppress(KeyError):
                for batch in records.batches(100):
                    with producer.transaction(records) as out:
                        out.send_many(invoices, [record.value for record in batch])
                        attempts += 1
                        if attempts in failures:
                            raise KeyError("once")
                is_done = True
    assert attempts >= 12
    assert kafka.group("billing").lag() == 0
    assert values(invoices) == list(range(1000))


def test_what_was_not_committed_comes_to_the_next_member(kafka, topic):
    topic.send_many(range(10), key=str)
    with kafka.transactional("half") as producer:
        with pytest.raises(KeyError), topic.consume(group="half") as records:
            for _ in records.batches(10):
                with producer.transaction(records):
                    raise KeyError("never done")
        seen = []
        with topic.consume(group="half", follow=False) as records:
            for batch in records.batches(10):
                with producer.transaction(records):
                    seen += [record.value for record in batch]
    assert sorted(seen) == list(range(10))


def test_records_may_also_be_consumed_inside_the_transaction(kafka, topic):
    topic.send_many(range(10), key=str)

    def read(records, count, stops):
        seen = []
        with contextlib.suppress(KeyError), producer.transaction(records):
            for record in records:
                seen.append(record.value)
                if len(seen) == count:
                    break
            if stops:
                raise KeyError("never done")
        return seen

    with kafka.transactional("inside") as producer, topic.consume(group="inside", follow=False) as records:
        first = read(records, 6, stops=True)
        assert read(records, 6, stops=False) == first
        rest = read(records, 10, stops=False)
    assert sorted(first + rest) == list(range(10))
    assert kafka.group("inside").lag() == 0


def test_a_transaction_does_not_commit_past_records_that_wait_for_ack(kafka, topic):
    topic.send_many(range(10), key=lambda _: "one partition")
    with kafka.transactional("manual") as producer:
        with topic.consume(group="manual", follow=False, auto_ack=False) as records:
            for record in records:
                if record.value != 3:
                    records.ack(record)
            with pytest.raises(ottla.Error, match="auto_ack=False"), producer.transaction(records):
                pass
        with producer.transaction() as out:  # the producer is still usable
            out.send(topic, 10, key="one partition")
    with topic.consume(group="manual", follow=False) as records:
        assert [record.value for record in records] == list(range(3, 11))


def test_a_transaction_takes_only_what_consume_returns(kafka):
    with kafka.transactional("wrong") as producer, kafka.consumer("wrong") as consumer:
        for wrong in (consumer, []):
            with (
                pytest.raises(TypeError, match="records: expects the result of Topic.consume"),
                producer.transaction(wrong),
            ):
                pass


def test_transactions_of_older_clusters():
    with ottla.Cluster() as kafka:
        update = {"feature": "transaction.version", "maxVersionLevel": 1, "upgradeType": 2}
        assert (
            kafka.admin.send_request("UpdateFeatures", {"timeoutMs": 10_000, "featureUpdates": [update]})["errorCode"]
            == 0
        )
        kafka.create_topic("orders", partitions=3)
        with ottla.connect(kafka.bootstrap_servers) as connection, connection.transactional("older") as producer:
            orders = connection.topic("orders", value="int")
            for first in range(0, 50, 10):
                with producer.transaction() as out:
                    out.send_many(orders, range(first, first + 10), key=str)
                with pytest.raises(KeyError), producer.transaction() as out:
                    out.send_many(orders, [-1] * 10, key=lambda _: str(first))
                    raise KeyError
            assert values(orders) == list(range(50))
