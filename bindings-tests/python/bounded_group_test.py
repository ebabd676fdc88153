"""A loop with follow=False ends only when its whole group has read the records."""

import asyncio
import concurrent.futures
import subprocess
import sys
import threading

import ottla
import pytest
from helpers import SECONDS, eventually

JOB = """
import ottla, time
with ottla.connect({servers!r}) as kafka, kafka.topic({name!r}).consume({name!r}, follow=False) as records:
    for record in records:
        print("working")
        time.sleep(60)
"""


@pytest.fixture(scope="module")
def servers():
    settings = {
        "group.consumer.min.heartbeat.interval.ms": 50,
        "group.consumer.heartbeat.interval.ms": 50,
        "group.consumer.min.session.timeout.ms": 3000,
        "group.consumer.session.timeout.ms": 3000,
        "group.min.session.timeout.ms": 1000,
    }
    with ottla.Cluster(settings=settings) as cluster:
        yield cluster.bootstrap_servers


def numbers(kafka, name, partitions=1):
    topic = kafka.create_topic(name, partitions=partitions, value="json")
    for number in range(100):
        topic.send(number, partition=number % partitions)
    kafka.flush()
    return topic


def drain(topic):
    with topic.consume(topic.name, follow=False) as records:
        return sorted(record.value for record in records)


def drain_in_a_shell(topic, servers):
    command = [sys.executable, "-m", "ottla", "consume", topic.name, "--group", topic.name]
    printed = subprocess.check_output([*command, "--bootstrap-server", servers], timeout=SECONDS)
    return [int(line) for line in printed.split()]


@pytest.mark.slow
@pytest.mark.parametrize("rerun", ["python", "shell"])
def test_a_rerun_reads_the_records_of_a_job_that_was_killed(kafka, servers, name, script, rerun):
    topic = numbers(kafka, name)
    job = script(JOB.format(servers=servers, name=name))
    assert job.line() == "working"
    job.kill()
    assert (drain(topic) if rerun == "python" else drain_in_a_shell(topic, servers)) == list(range(100))


@pytest.mark.slow
def test_a_rerun_of_a_queue_gets_the_job_of_a_worker_that_was_killed(kafka, servers, name, script):
    topic = numbers(kafka, name)
    job = script(JOB.replace("consume", "queue").format(servers=servers, name=name))
    assert job.line() == "working"
    job.kill()
    with topic.queue(name, follow=False, prefetch=100) as queue:
        assert sorted(job.value for job in queue) == list(range(100))


@pytest.mark.slow
def test_a_part_of_the_partitions_is_not_the_end(kafka, name, caplog):
    topic = numbers(kafka, name, partitions=2)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with topic.consume(name):
            eventually(kafka.group(name).members)
            drained = pool.submit(drain, topic)
            eventually(lambda: drained.done() or "waiting for records held by another member" in caplog.text)
        assert drained.result(SECONDS) == list(range(100))


@pytest.mark.parametrize("commits", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_two_jobs_do_not_wait_for_each_other_for_ever(kafka, servers, name, caplog, commits):
    numbers(kafka, name, partitions=2)
    settings = {"group_protocol": "classic", "session_timeout_ms": 2000, "heartbeat_interval_ms": 50}
    balanced = threading.Barrier(2)

    def run(own):
        with own.topic(name, value="json").consume(name, follow=False) as records:
            eventually(lambda: [len(member.partitions) for member in kafka.group(name).members()] == [1, 1])
            balanced.wait(SECONDS)
            return {record.value for record in records}

    with (
        concurrent.futures.ThreadPoolExecutor() as pool,
        ottla.connect(servers, enable_auto_commit=commits, **settings) as own,
    ):
        one, other = pool.map(run, [own, own], timeout=SECONDS)
    assert one | other == set(range(100))
    assert ("is alive but has not committed" in caplog.text) != commits


@pytest.mark.parametrize("partitions", [1, 3])
def test_a_cell_that_was_interrupted_can_run_again(kafka, servers, name, partitions):
    interrupted = numbers(kafka, name, partitions).consume(name, follow=False)
    with pytest.raises(KeyboardInterrupt):
        for _ in interrupted:
            raise KeyboardInterrupt
    with ottla.connect(servers) as again:
        assert drain(again.topic(name, value="json")) == list(range(100))
    pytest.raises(ottla.ClosedError, list, interrupted)


def test_a_cell_that_was_cancelled_can_run_again(kafka, servers, name):
    numbers(kafka, name)

    async def cell(records):
        async for _ in records:
            raise asyncio.CancelledError

    async def main():
        async with ottla.aio.connect(servers) as own:
            cancelled = await own.topic(name).consume(name, follow=False)
            await asyncio.wait({asyncio.create_task(cell(cancelled))})
            async with own.topic(name).consume(name, follow=False) as records:
                return len([record async for record in records])

    assert asyncio.run(asyncio.wait_for(main(), SECONDS)) == 100


def test_a_loop_that_still_runs_keeps_its_member(kafka, name):
    topic = numbers(kafka, name)
    with topic.consume(name) as records:
        loop = iter(records)
        assert next(loop).value == 0
        topic.consume(name, follow=False).close()
        assert next(loop).value == 1
