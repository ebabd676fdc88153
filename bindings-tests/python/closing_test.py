"""A close ends the loops that wait for records, in other threads and in other tasks."""

import asyncio
import queue
import subprocess
import sys
import threading

import ottla
import pytest

SECONDS = 30


def polled(topic):
    consumer = topic.connection.consumer("g")
    consumer.subscribe(topic.name)
    while True:
        yield from consumer.poll(10**6, max_records=1)


LOOPS = {
    "read": lambda topic: topic.read(follow=True),
    "consume": lambda topic: topic.consume("g"),
    "queue": lambda topic: topic.queue("g"),
    "poll": polled,
}


def start_loop(records):
    """Returns when a thread has the first record. Its next result is the error that ends its loop."""
    results = queue.Queue()

    def run():
        try:
            for record in records:
                results.put(record.value)
        except ottla.Error as error:
            results.put(error)

    threading.Thread(target=run, daemon=True).start()
    assert results.get(timeout=SECONDS) == b"tea"
    return results


@pytest.mark.parametrize("loop", LOOPS)
def test_closing_a_cluster_ends_a_loop(loop):
    with ottla.Cluster(group_initial_rebalance_delay_ms=0) as cluster:
        cluster.topic("orders").send(b"tea")
        results = start_loop(LOOPS[loop](cluster.topic("orders")))
    assert isinstance(results.get(timeout=SECONDS), ottla.ClosedError)


@pytest.mark.parametrize("loop", ["consume", "queue"])
def test_another_thread_may_close_a_loop(kafka, name, loop):
    kafka.topic(name).send(b"tea")
    records = getattr(kafka.topic(name), loop)(name)
    results = start_loop(records)
    records.close()
    assert isinstance(results.get(timeout=SECONDS), ottla.ClosedError)


def test_a_connection_commits_the_processed_records_of_its_members(servers, kafka, name):
    kafka.topic(name, value="int").send_many(range(5))
    with ottla.connect(servers) as own:
        records = own.topic(name, value="int").consume(name)
        assert next(record for record in records if record.value == 3)
    assert kafka.group(name).offsets() == {(name, 0): 3} and not kafka.group(name).members()


@pytest.mark.parametrize("loop", ["read", "consume", "queue"])
def test_closing_a_connection_ends_a_loop_in_a_task(servers, kafka, name, loop):
    kafka.topic(name).send(b"tea").result()

    async def run(records, started):
        async for _ in await records:
            started.set()

    async def main():
        started = asyncio.Event()
        async with ottla.aio.connect(servers) as own:
            topic = own.topic(name)
            records = topic.read(follow=True) if loop == "read" else getattr(topic, loop)(name)
            task = asyncio.ensure_future(run(records, started))
            await started.wait()
        with pytest.raises(ottla.ClosedError):
            await task

    asyncio.run(asyncio.wait_for(main(), SECONDS))


def test_the_interpreter_exits_when_a_thread_was_waiting(script):
    program = script(
        """
import contextlib, ottla, threading
def serve(records):
    with contextlib.suppress(ottla.ClosedError):
        list(records)
with ottla.Cluster() as cluster:
    topic = cluster.create_topic("orders")
    for records in (topic.read(follow=True), topic.consume("a"), topic.queue("b")):
        threading.Thread(target=serve, args=(records,)).start()
"""
    )
    program.end()


def test_a_task_that_polls_ends_while_the_listener_of_the_close_waits(servers, kafka, name):
    kafka.topic(name).send(b"tea").result()

    async def poll_for_ever(consumer):
        while True:
            await consumer.poll()

    async def main():
        async with ottla.aio.connect(servers) as own:
            consumer = await own.consumer(name)
            consumer.subscribe(name, on_revoked=lambda _: asyncio.wait({task}))
            assert await consumer.poll(SECONDS)
            task = asyncio.ensure_future(poll_for_ever(consumer))
        assert isinstance(task.exception(), ottla.ClosedError)

    asyncio.run(asyncio.wait_for(main(), SECONDS))


def test_a_listener_that_raises_does_not_end_the_close_of_a_connection(servers, kafka, name, caplog):
    kafka.topic(name).send(b"tea").result()
    with ottla.connect(servers) as own:
        consumer = own.consumer(name)
        consumer.subscribe(name, on_revoked=lambda _: 1 / 0)
        assert consumer.poll(SECONDS)
    assert "ZeroDivisionError" in caplog.text and not kafka.group(name).members()


def test_closed_consumers_that_are_still_referenced_keep_no_descriptors():
    """Otherwise their client would go on connecting to the cluster's port, where another cluster may listen later."""
    program = """
import gc, os, ottla
gc.disable()
kept = []
for _ in range(3):
    with ottla.Cluster() as kafka:
        topic = kafka.topic("t")
        topic.send_many([b"tea"])
        with topic.consume("a") as records, topic.queue("b") as jobs, kafka.consumer("c") as consumer:
            consumer.subscribe("t")
            assert next(iter(records)) and next(iter(jobs)) and consumer.poll(30)
        kept += records, jobs, consumer, topic.consume("closed-by-its-connection")
    print(len(os.listdir("/dev/fd")))
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    first, *later = done.stdout.split()
    assert later == [first, first]
