"""read() as a test uses it: it waits for a number of records, and its result behaves like a list."""

import asyncio
import concurrent.futures
import pickle
import time

import duckdb
import ottla
import polars
import pytest
from helpers import SECONDS, eventually
from ottla._client.range import RangeReader


@pytest.fixture
def cluster():
    with ottla.Cluster() as cluster:
        yield cluster


def values(records):
    return [record.value for record in records]


def test_a_range_has_a_truth_a_length_and_an_index(kafka, name):
    numbers = kafka.create_topic(name, 1, value="int")
    assert not numbers.read() and len(numbers.read()) == 0 and numbers.read() == []
    with pytest.raises(IndexError, match="has no record at index 0; it has 0"):
        numbers.read()[0]
    numbers.send_many(range(5))
    records = numbers.read(start=1)
    assert records and records != [] and len(records) == 4
    assert (records[0].value, records[-1].value, values(records[1:3])) == (1, 4, [2, 3])
    assert values(reversed(numbers.read(last=2))) == [4, 3]
    for use in (len, bool, lambda endless: endless[0]):
        with pytest.raises(TypeError, match=r"has no end.*read\(count=3\)"):
            use(numbers.read(follow=True))


def test_it_reads_a_partition_that_was_added_since_its_last_read(servers, kafka, name):
    numbers = kafka.create_topic(name, 1, value="int")
    numbers.send(0).result()
    assert values(numbers.read()) == [0]
    with ottla.connect(servers) as other:
        growth = {"name": name, "count": 2, "assignments": None}
        other.admin.send_request("CreatePartitions", {"topics": [growth], "timeoutMs": 30_000})
        other.topic(name, value="int").send(1, partition=1).result()
    began = time.monotonic()
    assert sorted(values(numbers.read(count=2, timeout=SECONDS))) == [0, 1]
    assert time.monotonic() - began < SECONDS, "it has waited for metadata.max.age.ms"


def test_offsets_without_records_do_not_count(kafka, name):
    numbers = kafka.create_topic(name, 1, value="int")
    with kafka.transactional(name) as producer:
        with pytest.raises(KeyError), producer.transaction() as out:
            out.send(numbers, 0).result()
            raise KeyError
        eventually(lambda: numbers.partitions()[0].end_offset == 2)
        assert not numbers.read() and len(numbers.read()) == 0
        with producer.transaction() as out:
            out.send(numbers, 1)
    assert values(numbers.read(count=1, timeout=SECONDS)) == [1]


@pytest.mark.parametrize("use", [list, tuple, polars.DataFrame, lambda table: duckdb.sql('from "table"').fetchall()])
def test_the_length_makes_nobody_fetch_the_records_twice(cluster, monkeypatch, use):
    cluster.topic("orders").send_many([b"tea", b"milk"])
    records, open_reader, opened = cluster.topic("orders").read(), RangeReader._open_reader, []
    monkeypatch.setattr(
        RangeReader,
        "_open_reader",
        lambda self, starts, follow: opened.append(starts) or open_reader(self, starts, follow),
    )
    assert len(use(records)) == 2
    assert [starts for starts in opened if starts] == [{0: 0}]


def test_count_waits_for_the_topic_and_its_records(cluster):
    numbers = cluster.topic("numbers", value="int")
    cluster.record_requests()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(numbers.read, start="latest", count=3, timeout=SECONDS)
        eventually(lambda: cluster.requests("Metadata", topic=numbers, failed=True))
        numbers.send(0).result()
        eventually(lambda: cluster.requests("Fetch"))
        assert not waiting.done()
        numbers.send_many([1, 2, 3])
        assert values(waiting.result()) == [0, 1, 2]


def test_count_returns_the_same_records_as_a_list_and_as_a_table(kafka, name):
    numbers = kafka.create_topic(name, 3, value="str")
    for number in range(9):
        numbers.send(str(number), partition=number % 3)
    first = numbers.read(count=4, timeout=0)
    assert len(first) == 4 and sorted(first.to_polars()["value"]) == sorted(values(first))
    assert repr(pickle.loads(pickle.dumps(first))) == repr(first)
    assert values(numbers.read(partition=1, start=1, count=2)) == ["4", "7"]


def test_count_takes_no_record_below_a_start_that_is_not_reached_yet(cluster):
    numbers = cluster.create_topic("numbers", value="int")
    cluster.record_requests()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(numbers.read, start=2, count=1, timeout=SECONDS)
        eventually(lambda: cluster.requests("Fetch"))
        numbers.send_many(range(3))
        assert values(waiting.result()) == [2]


def test_a_timeout_shows_what_has_come(kafka, name):
    orders = kafka.topic(name, value="json")
    with pytest.raises(ottla.TimedOutError, match=f"no record arrived within 0.1 s: .*{name}"):
        orders.read(count=1, timeout=0.1)
    kafka.create_topic(orders, 1).send({"id": 1}, key="eu")
    kafka.topic(orders, value="bytes").send(b"not JSON")
    with pytest.raises(ottla.TimedOutError) as failure:
        orders.read(count=3, timeout=0.1)
    assert failure.value.message.splitlines() == [
        f"topic {name}: only 2 of 3 records arrived within 0.1 s:",
        "partition  offset  key   value",
        "        0       0  'eu'  {'id': 1}",
        "        0       1  None  b'not JSON'",
    ]


@pytest.mark.parametrize(
    "wrong",
    [{"count": 0}, {"timeout": 5}, {"count": 1, "last": 1}, {"count": 1, "end": 1}, {"count": 1, "follow": True}],
)
def test_count_and_timeout_refuse_what_has_no_meaning(kafka, wrong):
    with pytest.raises(ValueError, match=f"^{next(iter(wrong))}: expects"):
        kafka.topic("any").read(**wrong)


def test_count_lets_other_tasks_run(servers, name):
    async def main():
        async with ottla.aio.connect(servers) as kafka:
            numbers = await kafka.create_topic(name, 1, value="int")
            assert not await numbers.read()
            with pytest.raises(ottla.Error, match="await it"):
                bool(numbers.read())
            records, _ = await asyncio.gather(numbers.read(count=2, timeout=SECONDS), numbers.send_many(range(3)))
            assert (len(records), records[1].value, values(records)) == (2, 1, [0, 1])
            assert [record.value async for record in numbers.read(count=2)] == [0, 1]

    asyncio.run(main())


@pytest.mark.thorough
def test_timeouts_expire_while_the_time_is_frozen(script):
    text = """
import freezegun, ottla, pytest
with ottla.Cluster(topics=["orders"]) as cluster, freezegun.freeze_time("2020-01-01"):
    orders = cluster.topic("orders")
    orders.send(b"tea")
    pytest.raises(ottla.TimedOutError, orders.read, count=2, timeout=0.1)
    pytest.raises(ottla.TimedOutError, cluster.group("idle").wait_until_caught_up, orders, timeout=0.1)
    with cluster.consumer() as consumer:
        assert consumer.poll(timeout=0.1) == []
    with orders.consume("billing") as records:
        assert len(next(records.batches(2, timeout=0.1))) == 1
    with orders.queue("workers") as queue:
        assert len(next(queue.batches(2, timeout=0.1))) == 1
"""
    script(text).end()
