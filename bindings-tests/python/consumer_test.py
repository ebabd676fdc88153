"""The consumer with subscribe(), assign() and poll(), with and without asyncio."""

import asyncio
import contextlib
import datetime
import doctest
import re
import time

import ottla
import pytest
from helpers import GROUP_PROTOCOLS

SECONDS = 30
BEGAN = int(time.time() * 1000) - 60_000  # when the first record was written


@pytest.fixture
def numbers(kafka, name):
    """A topic with two partitions and the numbers 0 to 19: the even ones in partition 0."""
    kafka.create_topic(name, partitions=2)
    topic = kafka.topic(name, value="int")
    for number in range(20):
        topic.send(number, partition=number % 2, timestamp=BEGAN + number)
    kafka.flush()
    return topic


@pytest.fixture(scope="module", params=GROUP_PROTOCOLS)
def kafka(request, servers):
    """A connection whose members use one of the group protocols."""
    with ottla.connect(
        servers, auto_commit_interval_ms=100, metadata_max_age_ms=500, **GROUP_PROTOCOLS[request.param]
    ) as connection:
        yield connection


def poll_until(consumer, count, seen=None):
    """The values of so many records."""
    values = [] if seen is None else seen
    end = time.monotonic() + SECONDS
    while len(values) < count and time.monotonic() < end:
        values += [record.value for record in consumer.poll(timeout=0.1)]
    return values


@pytest.mark.parametrize("how, committed", [("commits", 3), ("breaks", 0), ("raises", 0)])
def test_the_last_records_are_committed_only_by_an_explicit_commit(kafka, numbers, name, how, committed):
    with contextlib.suppress(KeyError), kafka.consumer(name) as consumer:
        consumer.assign([(name, 0)])
        for _ in consumer.poll(SECONDS, max_records=3):
            if how == "breaks":
                break
            if how == "raises":
                raise KeyError
        if how == "commits":
            consumer.commit()
    assert kafka.group(name).offsets().get((name, 0), 0) == committed


@pytest.mark.thorough
def test_partitions_are_assigned_manually(kafka, numbers):
    even, odd = (numbers.name, 0), (numbers.name, 1)
    with kafka.consumer(value="int") as consumer:
        assert consumer.poll(timeout=0) == []
        consumer.assign([even])
        assert consumer.position(even) == 0
        assert consumer.lag() == 10
        assert poll_until(consumer, 10) == list(range(0, 20, 2))
        assert (consumer.position(even), consumer.lag()) == (10, 0)
        consumer.seek(even, 8)
        assert poll_until(consumer, 2) == [16, 18]
        consumer.seek(even, "earliest")
        assert len(consumer.poll(max_records=3, timeout=SECONDS)) == 3
        assert consumer.position(even) == 3
        consumer.seek(even, "latest")
        assert consumer.position(even) == 10
        consumer.assign([even, odd])
        assert consumer.assignment() == {even, odd}
        assert poll_until(consumer, 10) == list(range(1, 20, 2))
        with pytest.raises(ottla.Error, match="this consumer has no group to store its offsets"):
            consumer.commit()
        with pytest.raises(ottla.Error, match="INVALID_STATE: this consumer does not have .*-7"):
            consumer.seek((numbers.name, 7), 0)
        with pytest.raises(ottla.Error, match="only a group member can subscribe"):
            consumer.subscribe(numbers.name)


def test_it_seeks_to_a_timestamp(kafka, numbers):
    even = (numbers.name, 0)
    with kafka.consumer(value="int") as consumer:
        consumer.assign([even])
        consumer.seek(even, datetime.datetime.fromtimestamp((BEGAN + 7) / 1000, datetime.UTC))
        assert poll_until(consumer, 6) == [8, 10, 12, 14, 16, 18]
        consumer.seek(even, "-1h")
        assert consumer.position(even) == 0
        consumer.seek(even, "2100-01-01T00:00:00+00:00")
        assert consumer.position(even) == 10, "nothing was written since"


def test_a_paused_partition_waits(kafka, numbers):
    even, odd = (numbers.name, 0), (numbers.name, 1)
    with kafka.consumer(value="int") as consumer:
        consumer.assign([even, odd])
        first = consumer.poll(max_records=1, timeout=SECONDS)[0]
        paused, other = (even, odd) if first.partition == 0 else (odd, even)
        consumer.pause(paused)
        assert poll_until(consumer, 10) == list(range(other[1], 20, 2))
        assert consumer.poll(timeout=0.2) == []
        consumer.resume(paused)
        assert poll_until(consumer, 9) == list(range(paused[1] + 2, 20, 2))


def test_a_rebalance_listener_gets_the_partitions_and_may_seek(kafka, numbers):
    even, odd = (numbers.name, 0), (numbers.name, 1)
    calls = []

    def begin(partitions):
        calls.append(("assigned", partitions))
        for partition in partitions:
            assert consumer.position(partition) == 0
            consumer.seek(partition, 9)

    with kafka.consumer(numbers.name, value="int") as consumer:
        consumer.subscribe(
            [numbers.name], on_assigned=begin, on_revoked=lambda partitions: calls.append(("revoked", partitions))
        )
        assert sorted(poll_until(consumer, 2)) == [18, 19]
        assert consumer.assignment() == {even, odd}
    assert calls == [("assigned", {even, odd}), ("revoked", {even, odd})]


def test_a_revoked_partition_can_be_committed_before_it_goes(kafka, numbers):
    with (
        kafka.consumer(numbers.name, value="int", auto_ack=False) as first,
        kafka.consumer(numbers.name, value="int", auto_ack=False) as second,
    ):
        first.subscribe(
            numbers.name, on_revoked=lambda partitions: first.commit({partition: 7 for partition in partitions})
        )
        assert len(poll_until(first, 20)) == 20
        second.subscribe(numbers.name)
        end = time.monotonic() + SECONDS
        seen = []
        while len(seen) < 3 or [len(first.assignment()), len(second.assignment())] != [
            1,
            1,
        ]:  # one may get its partition before the other
            assert time.monotonic() < end
            first.poll(timeout=0.01)
            seen += second.poll(timeout=0.01)
        assert first.assignment() | second.assignment() == {(numbers.name, 0), (numbers.name, 1)}
        mine = [record.offset for record in seen if (record.topic, record.partition) in second.assignment()]
        assert sorted(set(mine)) == [7, 8, 9]


def test_what_was_polled_is_committed_by_the_next_poll(kafka, numbers):
    with kafka.consumer(numbers.name, value="int") as consumer:
        consumer.subscribe(numbers.name)
        poll_until(consumer, 20)
        consumer.poll(timeout=0)
        kafka.group(numbers.name).wait_until_caught_up(numbers.name, timeout=SECONDS)
        assert consumer.committed((numbers.name, 0)) == 10


def test_without_auto_ack_only_the_caller_commits(kafka, numbers):
    even = (numbers.name, 0)
    with kafka.consumer(numbers.name, value="int", auto_ack=False) as consumer:
        consumer.assign([even])
        poll_until(consumer, 10)
        consumer.poll(timeout=0.3)
        assert consumer.committed(even) is None
        consumer.commit({even: 4}, wait=False)
        consumer.commit({even: 5})
        assert consumer.committed(even) == 5
        consumer.seek(even, 8)
        assert len(consumer.poll(timeout=SECONDS)) == 2
        consumer.commit()
        assert consumer.committed(even) == 10
    with kafka.consumer(numbers.name, value="int", auto_ack=False) as consumer:
        consumer.assign([even])
        assert consumer.position(even) == 10


@pytest.mark.thorough
def test_a_pattern_matches_topics_that_are_created_later(kafka, numbers):
    with kafka.consumer(numbers.name, value="int") as consumer:
        consumer.subscribe(re.compile(re.escape(numbers.name) + "(-more)?"))
        assert len(poll_until(consumer, 20)) == 20
        more = kafka.topic(f"{numbers.name}-more", value="int")
        kafka.create_topic(more.name, partitions=1)
        more.send(77)
        kafka.create_topic(f"{numbers.name}-other", partitions=1)
        assert poll_until(consumer, 1) == [77]
        assert {topic for topic, _ in consumer.assignment()} == {numbers.name, more.name}


def test_another_subscription_replaces_the_first(kafka, numbers):
    other = kafka.topic(f"{numbers.name}-other", value="int")
    kafka.create_topic(other.name, partitions=1)
    other.send(77).result()
    with kafka.consumer(numbers.name, value="int") as consumer:
        consumer.subscribe(numbers.name)
        assert len(poll_until(consumer, 20)) == 20
        consumer.subscribe([other.name])
        assert poll_until(consumer, 1) == [77]
        assert consumer.assignment() == {(other.name, 0)}
        with pytest.raises(ottla.Error, match="can subscribe or assign partitions manually, but not both"):
            consumer.assign([])


@pytest.mark.thorough
def test_the_same_with_asyncio(servers, kafka, numbers):
    even, odd = (numbers.name, 0), (numbers.name, 1)
    calls = []

    async def run():
        async with ottla.aio.connect(
            servers,
            **{name.replace(".", "_"): value for name, value in kafka._client.settings if name != "bootstrap.servers"},
        ) as mine:
            async with mine.consumer(numbers.name, value="int", auto_ack=False) as consumer:

                async def save(partitions):
                    calls.append(partitions)
                    await consumer.commit()

                consumer.subscribe(numbers.name, on_revoked=save)
                seen = []
                while len(seen) < 20:
                    seen += [record.value for record in await consumer.poll(timeout=SECONDS)]
                assert sorted(seen) == list(range(20))
                assert await consumer.position(even) == 10
                assert await consumer.lag() == 0
                await consumer.commit({even: 3}, wait=False)
                consumer.seek(odd, "earliest")
                assert [record.value for record in await consumer.poll(max_records=2, timeout=SECONDS)] == [1, 3]
                consumer.pause(odd)
                assert await consumer.poll(timeout=0.1) == []
                consumer.resume(odd)
                assert [record.value for record in await consumer.poll(max_records=1, timeout=SECONDS)] == [5]
            async with mine.consumer(numbers.name) as consumer:
                consumer.assign([even, odd])
                assert (await consumer.committed(even), await consumer.committed(odd)) == (10, 2), (
                    "neither a poll() nor a commit() has followed the last record"
                )

    asyncio.run(asyncio.wait_for(run(), SECONDS))
    assert calls == [{even, odd}]


def test_the_example_of_its_docstring_runs(kafka, name):
    """docs_test.py runs it with one group protocol, and this test with each."""
    kafka.create_topic(name, partitions=2)
    text = ottla.Consumer.__doc__.replace('"billing"', repr(name)).replace('"orders"', repr(name))
    example = doctest.DocTestParser().get_doctest(text, {"kafka": kafka}, "Consumer", None, None)
    failed, attempted = doctest.DocTestRunner().run(example)
    assert (failed, attempted) == (0, 4)


def test_a_commit_after_a_seek_has_the_new_position(kafka, numbers, name):
    with kafka.consumer(name) as consumer:
        consumer.assign([(name, 0)])
        assert len(consumer.poll(SECONDS, max_records=2)) == 2
        consumer.seek((name, 0), 8)
        consumer.commit()
        assert consumer.committed((name, 0)) == 8
        consumer.seek((name, 0), "latest")
        consumer.commit()
        assert consumer.committed((name, 0)) == 10


def test_a_timeout_of_minus_one_waits_as_in_confluent_kafka(kafka, name):
    kafka.topic(name).send_many([b"tea", b"milk"])
    with kafka.consumer(name) as consumer:
        consumer.subscribe(name)
        assert consumer.poll(-1)[0].value == b"tea"
