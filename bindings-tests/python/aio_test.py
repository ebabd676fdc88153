"""The client for asyncio: it has the names of the synchronous one, and never blocks its event loop."""

import asyncio
import contextlib
import datetime
import inspect
import json
import re
import subprocess
import sys
import threading
import time
import urllib.request

import ottla
import pytest

SECONDS = 30
PAIRS = [(getattr(ottla, name), getattr(ottla.aio, name)) for name in ottla.aio.__all__]


@pytest.fixture(params=["asyncio", "uvloop"])
def run(servers, name, request):
    """Runs test(kafka, orders): a connection, and a new topic with three partitions."""
    loop = pytest.importorskip(
        request.param, reason="uvloop could not be fetched: the package registry does not answer"
    )

    def run(test, **settings):
        async def with_connection():
            async with ottla.aio.connect(servers, **settings) as kafka:
                await kafka.create_topic(name, partitions=3)
                return await asyncio.wait_for(test(kafka, kafka.topic(name, value="int")), SECONDS)

        return loop.run(with_connection())

    return run


def names_of(thing):
    return {name for name in dir(thing) if not name.startswith("_")}


def arguments_of(function):
    return [
        (parameter.name, parameter.kind, parameter.default)
        for parameter in inspect.signature(function).parameters.values()
    ]


@pytest.mark.parametrize("plain, other", PAIRS, ids=ottla.aio.__all__)
def test_it_has_the_names_and_signatures_of_the_synchronous_client(plain, other):
    if inspect.isfunction(plain):
        assert arguments_of(plain) == arguments_of(other)
        return
    assert names_of(plain) == names_of(other)
    for name in names_of(plain):
        if callable(getattr(plain, name)) and not inspect.isdatadescriptor(getattr(plain, name)):
            assert arguments_of(getattr(plain, name)) == arguments_of(getattr(other, name)), name


def test_records_come_back(run):
    async def test(kafka, orders):
        assert await kafka.topics() != []
        stored = await orders.send(1, key="eu", headers={"h": b"x"})
        assert await orders.send(2, key="eu") == (orders.name, stored.partition, stored.offset + 1)
        records = await orders.read()
        for _ in range(2):
            assert [(record.key, record.value) async for record in records] == [("eu", 1), ("eu", 2)]
        assert [record.value async for record in orders.read(last=1)] == [2]
        assert [record.headers async for record in orders.read(partition=stored.partition, end=stored.offset + 1)] == [
            [("h", b"x")]
        ]

    run(test)


def test_a_delivery_becomes_a_future_of_the_loop(run):
    async def test(kafka, orders):
        [done], _ = await asyncio.wait([orders.send(1, partition=2).future()])
        assert done.result() == (orders.name, 2, 0)
        assert [partition.end_offset for partition in await orders.partitions()] == [0, 0, 1]

    run(test)


def test_many_tasks_send_at_once_without_waiting_for_linger(run):
    before = threading.enumerate()

    async def test(kafka, orders):
        began = time.monotonic()
        stored = await asyncio.gather(*(orders.send(number, partition=0) for number in range(1000)))
        assert time.monotonic() - began < SECONDS
        assert [record.offset for record in stored] == list(range(1000)), "their order is that of the calls"
        assert set(threading.enumerate()) <= set(before), "no thread waits for them"

    run(test, linger_ms=60_000)


@pytest.mark.thorough
def test_a_full_buffer_lets_the_loop_run(run):
    async def test(kafka, orders):
        some = kafka.topic(orders.name)
        deliveries = [some.send(bytes(1000), partition=0) for _ in range(2000)]
        assert [record.offset for record in await asyncio.gather(*deliveries)] == list(range(2000))
        assert await some.send_many((bytes(1000) for _ in range(2000)), key=lambda _: "one") == 2000

    run(test, buffer_memory=100_000)


@pytest.mark.thorough
def test_a_member_stays_while_it_waits_for_a_record(run, caplog):
    async def test(kafka, orders):
        async with orders.consume(group=orders.name) as records:
            waiting = asyncio.ensure_future(records.__aiter__().__anext__())
            await asyncio.sleep(2)
            await orders.send(7)
            assert (await waiting).value == 7
        assert "max.poll.interval.ms" not in caplog.text

    run(test, max_poll_interval_ms=500)


def test_a_cancelled_wait_does_not_recall_the_record(run):
    async def test(kafka, orders):
        wait = asyncio.ensure_future(orders.send(7).result())
        await asyncio.sleep(0)
        wait.cancel()
        with pytest.raises(asyncio.CancelledError):
            await wait
        assert [record.value async for record in orders.read()] == [7]

    run(test)


def test_failures_are_reported(run, caplog):
    async def test(kafka, orders):
        await kafka.create_topic(f"{orders.name}-small", partitions=1, settings={"max.message.bytes": 1000})
        small = kafka.topic(f"{orders.name}-small")
        with pytest.raises(ottla.Error, match="MESSAGE_TOO_LARGE"):
            await small.send(bytes(5000))
        small.send(bytes(5000))
        with pytest.raises(ottla.DeliveryError, match="1 records were not stored"):
            await kafka.flush()
        with pytest.raises(
            ottla.DeliveryError, match="record 2 of send_many was not stored: MESSAGE_TOO_LARGE"
        ) as caught:
            await small.send_many([b"a", b"b", bytes(5000), b"d"])
        assert caught.value.stored == 2
        with pytest.raises(TypeError, match="value: expects bytes, not 1"):
            small.send(1)
        with pytest.raises(ottla.UnknownTopicError, match="there is no topic nowhere"):
            await kafka.topic("nowhere").read()
        with pytest.raises(ottla.Error, match="this Consumption is not open yet: await it, or use `async with`"):
            orders.consume(orders.name).stop()

    run(test)


def test_following_continues_after_a_cancelled_wait(run):
    async def test(kafka, orders):
        records = orders.read(follow=True).__aiter__()
        for number in range(3):
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(records.__anext__(), 0.05)
            await orders.send(number)
            assert (await records.__anext__()).value == number

    run(test)


def test_a_group_reads_each_record_once(run):
    async def test(kafka, orders):
        await orders.send_many(range(30))
        seen = []
        async with orders.consume(orders.name, follow=False) as records:
            async for record in records:
                seen.append(record.value)
                if len(seen) == 5:
                    break
        async with orders.consume(orders.name, follow=False) as records:
            rest = [record.value async for record in records]
        assert sorted(seen[:4] + rest) == list(range(30)) and seen[4] in rest
        await kafka.group(orders.name).wait_until_caught_up(timeout=SECONDS)
        assert await kafka.group(orders.name).lag() == 0

    run(test)


def test_no_record_is_lost_when_a_wait_for_a_group_is_cancelled(run):
    async def test(kafka, orders):
        seen = []
        async with orders.consume(orders.name) as records:
            batches = records.batches(10, timeout=0.01).__aiter__()
            for number in range(40):
                await orders.send(number)
                try:
                    seen += [record.value for record in await asyncio.wait_for(batches.__anext__(), 0.02)]
                except TimeoutError:
                    pass
            await records.commit()
            while len(seen) < 40:
                seen += [record.value for record in await batches.__anext__()]
            waits = asyncio.ensure_future(batches.__anext__())
            await asyncio.sleep(0.01)
            records.stop()
            with pytest.raises(StopAsyncIteration):
                await waits
        assert sorted(seen) == list(range(40))

    run(test)


def test_connecting_names_the_step_that_failed():
    async def test():
        with pytest.raises(ConnectionError, match="cannot reach the cluster; 127.0.0.1:1: Connection refused"):
            await ottla.aio.connect("127.0.0.1:1", timeout=0.1)
        with pytest.raises(ottla.Error, match="this Connection is not open yet"):
            ottla.aio.connect("127.0.0.1:1").topic("t")

    asyncio.run(test())


APPLICATION = """
import contextlib, json, os
import ottla

@contextlib.asynccontextmanager
async def connection(receive, send):
    async with ottla.aio.connect(os.environ["SERVERS"]) as kafka:
        await receive()
        await send({"type": "lifespan.startup.complete"})
        yield kafka
        await send({"type": "lifespan.shutdown.complete"})

async def application(scope, receive, send):
    if scope["type"] == "lifespan":
        async with connection(receive, send) as scope["state"]["kafka"]:
            await receive()
    else:
        stored = await scope["state"]["kafka"].topic(os.environ["TOPIC"]).send((await receive())["body"])
        await send({"type": "http.response.start", "status": 201})
        await send({"type": "http.response.body", "body": json.dumps(stored).encode()})
"""


@pytest.mark.thorough
def test_it_works_in_uvicorn(servers, kafka, name, tmp_path, monkeypatch):
    pytest.importorskip("uvicorn", reason="uvicorn could not be fetched: the package registry does not answer")
    (tmp_path / "web.py").write_text(APPLICATION)
    monkeypatch.setenv("SERVERS", servers)
    monkeypatch.setenv("TOPIC", name)
    command = [sys.executable, "-m", "uvicorn", "web:application", "--port", "0", "--loop", "uvloop"]
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True) as server:
        try:
            output = ""
            while not (found := re.search(r"running on (http://\S+)", output)):
                line = server.stderr.readline()
                assert line, output
                output += line
            with urllib.request.urlopen(found[1], data=b"order 1", timeout=SECONDS) as response:
                assert (response.status, json.load(response)) == (201, [name, 0, 0])
            server.terminate()
            _, rest = server.communicate(timeout=SECONDS)
            assert "Application shutdown complete" in rest, output + rest
        finally:
            server.kill()
    assert [record.value for record in kafka.topic(name).read()] == [b"order 1"]


def test_transactions_are_atomic(run):
    async def test(kafka, orders):
        for number in range(30):
            orders.send(number, key=str(number))
        await kafka.create_topic(f"{orders.name}-copy", exist_ok=True)
        copy = kafka.topic(f"{orders.name}-copy", value="int")
        failures = {2, 4}
        attempts = 0
        async with kafka.transactional(orders.name) as producer, orders.consume(orders.name, follow=False) as records:
            is_done = False
            while not is_done:
                with contextlib.suppress(KeyError):
                    async for batch in records.batches(5):
                        async with producer.transaction(records) as out:
                            await out.send_many(copy, [record.value for record in batch])
                            attempts += 1
                            if attempts in failures:
                                raise KeyError("once")
                    is_done = True
        async with kafka.transactional(orders.name):  # it waits for the markers
            assert sorted([record.value async for record in copy.read()]) == list(range(30))
        assert attempts >= 8 and await kafka.group(orders.name).lag() == 0

    run(test)


def test_a_transaction_includes_records_that_nobody_awaits(run):
    """The first record for a topic waits for metadata, so it is still in the backlog when the block ends."""

    async def test(kafka, orders):
        async with kafka.transactional(orders.name) as producer:
            with contextlib.suppress(KeyError):
                async with producer.transaction() as out:
                    out.send(f"{orders.name}-aborted", b"1")
                    raise KeyError("once")
            async with producer.transaction() as out:
                out.send(f"{orders.name}-committed", b"2")
        async for record in kafka.topic(f"{orders.name}-committed").read(follow=True):
            assert record.value == b"2"
            break
        assert [record async for record in kafka.topic(f"{orders.name}-aborted").read()] == []

    run(test)


def test_a_transaction_aborts_when_a_record_that_nobody_awaits_fails(run):
    async def test(kafka, orders):
        async with kafka.transactional(orders.name) as producer:
            with pytest.raises(ottla.Error):
                async with producer.transaction() as out:
                    out.send(f"{orders.name}-new", b"1")
                    out.send(orders, 2, partition=99)
            async with producer.transaction() as out:
                await out.send(orders, 3)
        assert [record async for record in kafka.topic(f"{orders.name}-new").read()] == []

    run(test)


def test_a_flush_ends_while_others_keep_sending(run):
    async def test(kafka, orders):
        async def send_for_ever():
            while True:
                orders.send(1)
                await asyncio.sleep(0)

        others = asyncio.ensure_future(send_for_ever())
        await asyncio.sleep(0.05)
        for _ in range(5):
            await kafka.flush(SECONDS)
        others.cancel()

    run(test)


def test_send_many_takes_the_time_from_a_field_as_the_blocking_client_does(run, kafka, name):
    at = int(time.time()) * 1000
    naive = datetime.datetime.fromtimestamp(at / 1000, datetime.UTC).replace(tzinfo=None, microsecond=2999)
    values, serde = [{"at": at + 1}, {"at": naive}], (lambda value: b"", bytes)

    async def test(connection, _):
        assert await connection.topic(f"{name}-times", value=serde).send_many(values, timestamp="at") == 2

    run(test)
    topic = kafka.topic(f"{name}-times", value=serde)
    assert topic.send_many(values, timestamp="at") == 2
    assert sorted(record.timestamp_ms for record in topic.read()) == [at + 1, at + 1, at + 2, at + 2]


def test_send_many_does_not_take_a_time_out_of_its_values_for_a_full_buffer(run):
    def values():
        yield 1
        raise ottla.TimedOutError(ottla.ErrorCode.TIMED_OUT, "the source is slow")

    async def test(_, orders):
        with pytest.raises(ottla.TimedOutError, match="the source is slow"):
            await orders.send_many(values())

    run(test)


def test_a_commit_of_another_task_leaves_out_a_batch_that_is_not_full_yet(run):
    async def test(kafka, orders):
        await orders.send_many(range(3))
        async with orders.consume(orders.name) as records:
            assert len(await records.batches(3, timeout=SECONDS).__anext__()) == 3
            filling = asyncio.ensure_future(records.batches(10, timeout=SECONDS).__anext__())
            for _ in range(20):
                await asyncio.sleep(0)
            await records.commit()
            filling.cancel()
        assert await kafka.group(orders.name).lag(orders.name) == 3

    run(test)
