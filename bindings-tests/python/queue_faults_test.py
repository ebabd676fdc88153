"""Work queues with slow jobs, poison jobs and failing nodes, and what else Apache Kafka 4.3 cannot run.

With --stress the first test has a million jobs, and a failover may pause for 500 ms, which needs an idle machine.
"""

import asyncio
import dataclasses
import signal
import time

import ottla
import pytest
import suite
from helpers import SECONDS, eventually

pytestmark = pytest.mark.thorough

JOBS = suite.stress(10_000, 1_000_000)
PAUSE_SECONDS = suite.stress(20, 0.5)

POISONED_WORKER = """
import os, signal, ottla
with {cluster} as kafka:
    jobs = kafka.topic("jobs", value="int")
    with jobs.queue("workers", follow=False, prefetch={prefetch}, backoff=0, dead_letters="dlq.jobs") as queue:
        for job in queue:
            print(job.value)
            if job.value == 4:
                os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.fixture
def cluster():
    heartbeats = {"group.share.min.heartbeat.interval.ms": 200, "group.share.heartbeat.interval.ms": 200}
    with ottla.Cluster(settings={"group.share.min.record.lock.duration.ms": 1000, **heartbeats}) as cluster:
        yield cluster


def test_while_one_job_is_held_all_others_finish(cluster):
    jobs, workers = cluster.topic("jobs", value="int"), cluster.group("workers")
    jobs.send_many(range(JOBS + 1))
    with jobs.queue("workers") as slow, jobs.queue("workers", prefetch=1000) as fast:
        held = next(iter(slow))
        for expected, job in zip(range(1, JOBS + 1), fast):
            assert (job.value, job.attempt) == (expected, 1)
        job.done()
        fast.commit()
        assert (workers.offsets(), workers.lag()) == ({("jobs", 0): 0}, 1)
        held.done()
        slow.commit()
    assert (workers.offsets(), workers.lag()) == ({("jobs", 0): JOBS + 1}, 0)


@pytest.mark.parametrize("prefetch, embedded", [(1, False), (10, False), (10, True)])
def test_a_job_that_kills_its_process_is_a_dead_letter_after_five_starts(script, tmp_path, prefetch, embedded):
    path, started = str(tmp_path / "data"), []
    with ottla.Cluster(path) as cluster:
        cluster.topic("jobs", value="int").send_many(range(10))
        opening = f"ottla.Cluster({path!r})" if embedded else f"ottla.connect({cluster.bootstrap_servers!r})"
        if embedded:
            cluster.close()  # the job kills the broker, too
        for code in [-signal.SIGKILL] * 5 + [0]:
            out, _ = script(POISONED_WORKER.format(cluster=opening, prefetch=prefetch)).end(code)
            started += map(int, out.split())
    assert started.count(4) == 5 and set(started) == set(range(10))
    with ottla.Cluster(path) as cluster:
        [letter] = cluster.topic("dlq.jobs", value="int").read()
    assert (letter.value, dict(letter.headers)["__dlq.errors.delivery.count"]) == (4, b"5")


def test_a_poison_job_does_not_take_its_batch_along(cluster):
    jobs = cluster.topic("jobs", value="int")
    jobs.send_many(range(5))
    with jobs.queue("workers", follow=False, attempts=3, backoff=0, dead_letters="dlq.jobs") as queue:
        for batch in queue.batches(5):
            for job in batch if any(job.value == 2 for job in batch) else ():
                job.retry()
    assert [letter.value for letter in cluster.topic("dlq.jobs", value="int").read()] == [2], "innocent jobs are dead"


def test_a_last_attempt_does_not_join_a_batch_that_is_being_filled(cluster):
    jobs = cluster.topic("jobs", value="int")
    jobs.send(0).result()
    with jobs.queue("workers", attempts=3, backoff=0.1) as queue:
        for _, job in zip(range(2), queue):
            job.retry()
        jobs.send(1).result()
        assert [(job.value, job.attempt) for job in next(queue.batches(2, timeout=SECONDS))] == [(0, 3)]


def test_a_worker_warns_of_other_defaults_and_of_dead_letters_that_keep_it_from_ending(cluster, script):
    cluster.topic("jobs").send(b"bad").result()
    cluster.group("workers").reset("earliest", "jobs", share=True)
    cluster.group("workers").configure({"errors.deadletterqueue.topic.name": "dlq.jobs"})
    worker = script(
        "import logging, sys, ottla; logging.basicConfig(stream=sys.stdout)\n"
        f"jobs = ottla.connect({cluster.bootstrap_servers!r}).topic('jobs')\n"
        "for job in jobs.queue('workers', follow=False): job.reject()"
    )
    assert "share.isolation.level=read_uncommitted by default" in worker.line()
    assert "dlq.jobs does not exist" in worker.line()
    cluster.topic("jobs").queue("workers", dead_letters="dlq.jobs").close()
    worker.end()


def test_a_new_group_waits_a_second_before_a_retry_and_other_jobs_go_on(cluster):
    jobs, times = cluster.topic("jobs", value="int"), {}
    jobs.send_many(range(2))
    for job in jobs.queue("workers", follow=False):
        times[job.value, job.attempt] = time.monotonic()
        if len(times) == 1:
            job.retry()
    assert list(times) == [(0, 1), (1, 1), (0, 2)] and times[0, 2] - times[0, 1] >= 0.99


def test_a_group_keeps_its_own_settings(cluster):
    jobs = cluster.topic("jobs")
    jobs.send(b"old").result()
    cluster.group("workers").configure({"share.auto.offset.reset": "latest"})
    assert list(jobs.queue("workers", follow=False)) == []


def test_a_dead_letter_topic_with_a_wrong_name_changes_nothing(cluster):
    with pytest.raises(ottla.Error, match=r'must begin with "dlq\.".*as in dlq\.failed'):
        cluster.topic("jobs").queue("workers", attempts=3, dead_letters="failed")
    assert cluster.topics() == ["jobs"] and cluster.group("workers").settings()["share.delivery.count.limit"] == "5"


def test_a_lock_expires_with_a_warning_where_the_group_forbids_renewals(cluster, caplog):
    jobs = cluster.topic("jobs")
    jobs.send(b"slow").result()
    cluster.group("workers").configure({"share.record.lock.duration.ms": 1000, "share.renew.acknowledge.enable": False})
    with jobs.queue("workers", auto_ack=False, backoff=0) as queue:
        old, new = (job for _, job in zip(range(2), queue))
        old.reject()  # it must not count for the new attempt
        new.retry()
        assert [job.attempt for job in (old, new, next(iter(queue)))] == [1, 2, 3]
    assert "could not be renewed" in caplog.text


def test_the_jobs_of_a_typed_topic_are_instances_of_its_class(cluster):
    picture = dataclasses.make_dataclass("Picture", [("name", str), ("width", int)])
    cluster.topic("jobs", value=picture).send(picture("cat.png", 80)).result()
    with ottla.connect(cluster.bootstrap_servers) as kafka:
        taken = list(kafka.topic("jobs", value=picture).queue("workers", follow=False))
    assert [job.value for job in taken] == [picture("cat.png", 80)]


def test_a_worker_follows_a_topic_that_is_created_again(cluster):
    cluster.topic("jobs").send(b"old").result()
    with cluster.topic("jobs").queue("workers") as queue:
        loop = iter(queue)
        assert next(loop).value == b"old"
        cluster.delete_topic("jobs")
        cluster.create_topic("jobs")
        cluster.topic("jobs").send(b"new").result()
        assert next(loop).value == b"new"


def test_a_loop_that_would_end_raises_if_its_topic_is_deleted(cluster):
    cluster.topic("jobs").send_many([b"one", b"two"])
    with pytest.raises(ottla.UnknownTopicError), cluster.topic("jobs").queue("workers", follow=False) as queue:
        for _ in queue:
            cluster.delete_topic("jobs", missing_ok=True)


def test_offsets_that_compaction_has_removed_take_no_place_of_a_worker(caplog):
    with ottla.Cluster(settings={"log.cleaner.backoff.ms": 10}) as cluster:
        settings = {"cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": 0}
        cluster.create_topic("jobs", settings=settings)
        jobs = cluster.topic("jobs", value="int")
        jobs.send_many(range(12), key=lambda value: str(value) if value % 4 == 0 else "replaced")
        for _ in range(2):
            time.sleep(0.01)
            jobs.send(-1, key="replaced").result()
        cluster.nodes[0].kill()
        cluster.nodes[0].restart()  # this syncs the closed segments, for which the compaction waits
        eventually(lambda: all(record.value != 11 for record in jobs.read()))
        for prefetch in (1, 3, 100):
            queue = jobs.queue(f"workers-{prefetch}", follow=False, prefetch=prefetch)
            assert [(job.value, job.attempt) for job in queue if job.value >= 0] == [(0, 1), (4, 1), (8, 1)]
            queue.close()
    assert "no longer holds" not in caplog.text


@pytest.mark.parametrize("partitions", [1, 6])
def test_no_job_is_lost_and_no_confirmed_one_returns_while_nodes_fail(partitions):
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("jobs", partitions=partitions)
        jobs = cluster.topic("jobs", value="int")
        jobs.send_many(range(120), key=str)
        seen, confirmed, pauses, victim = set(), set(), [], None
        with jobs.queue("workers", follow=False, prefetch=3, backoff=0) as queue:
            asked_at = time.monotonic()
            for count, job in enumerate(queue):
                assert job.value not in confirmed
                seen.add(job.value)
                if count in (20, 50, 80):  # each node once, so the leader and the coordinator are among them
                    if victim is not None:
                        victim.restart()
                    cluster.wait(SECONDS)
                    victim = cluster.nodes[count // 30]
                    victim.kill()
                    asked_at = time.monotonic()
                job.done()
                try:
                    queue.commit()
                except ottla.Error as error:
                    assert "may be redelivered" in str(error)
                    continue
                confirmed.add(job.value)
                pauses.append(time.monotonic() - asked_at)
                asked_at = time.monotonic()
        print(f"the longest pause took {max(pauses[1:]):.3f} s")
        assert seen == set(range(120)) and max(pauses[1:]) < PAUSE_SECONDS


@pytest.mark.parametrize("ending", ["stop", "exception", "no close"])
def test_prefetched_jobs_lose_no_attempt_when_their_worker_ends(cluster, ending):
    jobs = cluster.create_topic("jobs", 2, value="int")
    for number in range(10):
        jobs.send(number, partition=number % 2)
    cluster.flush()
    for _ in range(3):
        queue = jobs.queue("workers", prefetch=10, attempts=2, backoff=0)
        next(iter(queue)).done()
        if ending == "stop":
            queue.stop()
            queue.close()
        elif ending == "exception":
            with pytest.raises(KeyError), queue:
                raise KeyError
        del queue
    assert [job.attempt for job in jobs.queue("workers", follow=False)] == [1] * 7


def test_a_dead_letter_has_the_headers_of_its_job_and_the_reason(cluster):
    jobs, own = cluster.topic("jobs", value="int"), [("trace", b"1"), ("trace", None)]
    reasons = ["no such customer", "", KeyError("id"), "\0\ud800", "ü" * 600]
    for number in range(len(reasons)):
        jobs.send(number, headers=[*own, ("__dlq.errors.offset", "of an earlier death")])
    with jobs.queue("workers", follow=False, prefetch=10, dead_letters="dlq.jobs") as queue:
        for job in queue:
            pytest.raises(TypeError, job.reject, 7).match("reason: expects a str or an exception")
            job.reject(reasons[job.value])
    letters = sorted(cluster.topic("dlq.jobs", value="int").read(), key=lambda letter: letter.value)
    assert [(letter.headers[:2], len(letter.headers)) for letter in letters] == [(own, 9)] * len(reasons)
    assert [dict(letter.headers)["__dlq.errors.message"].decode() for letter in letters] == [
        "no such customer",
        "Offset rejected by client.",
        "KeyError: 'id'",
        "\\x00\\ud800",
        "ü" * 498 + "...",
    ]


def test_a_job_that_dies_without_a_dead_letter_topic_is_logged(caplog):
    lines = []
    with ottla.Cluster(log=lambda _, line: lines.append(line)) as cluster:
        jobs = cluster.topic("jobs", value="int")
        jobs.send_many(range(2))

        async def reject_first():
            async with ottla.aio.connect(cluster.bootstrap_servers) as kafka:
                async with kafka.topic(jobs).queue("workers", attempts=2, backoff=0) as queue:
                    await (await queue.__aiter__().__anext__()).reject("no such customer")

        asyncio.run(reject_first())
        for _ in range(2):
            with pytest.raises(KeyError), jobs.queue("workers") as queue:
                next(iter(queue))
                raise KeyError
        eventually(lambda: sum("has no dead-letter topic" in line and "workers" in line for line in lines) == 2)
        eventually(lambda: len(caplog.messages) == 2)
    assert [message.partition("group workers: ")[2].rstrip('"') for message in caplog.messages] == [
        "the job at offset 0 of jobs-0 is dead, and the group has no dead-letter topic: no such customer",
        "the job at offset 1 of jobs-0 is dead, and the group has no dead-letter topic: KeyError",
    ]
