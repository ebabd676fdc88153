"""Work queues, as far as Apache Kafka has them, too. queue_faults_test.py has the rest."""

import asyncio
import concurrent.futures
import pickle
import re
import subprocess
import sys
import threading
import time

import ottla
import pytest
from helpers import ROOT, SECONDS


@pytest.fixture
def jobs(kafka, name):
    """A topic with the jobs 0 to 3. The group of the same name has no back-off."""
    kafka.create_topic(name, partitions=1)
    topic = kafka.topic(name, value="int")
    topic.send_many(range(4))
    topic.queue(name, backoff=0).close()
    return topic


def rest(jobs):
    """The values and attempts that another worker gets."""
    with jobs.queue(jobs.name, follow=False, prefetch=100) as queue:
        return sorted((job.value, job.attempt) for job in queue)


def test_the_example_runs(servers):
    command = [sys.executable, ROOT / "examples/python/work_queue.py", servers]
    done = subprocess.run(command, capture_output=True, text=True, timeout=2 * SECONDS)
    assert done.stdout == "small-cat.png small-dog.png small-owl.png\n"
    # The example rejects a job. Only Ottla tells a worker that it has no dead letter.
    assert re.fullmatch(r"(.*offset 2 of pictures-0 is dead, and the group has no dead-letter topic.*\n)?", done.stderr)


def test_the_ack_of_other_clients_gets_a_hint(jobs, name):
    with jobs.queue(name) as queue, pytest.raises(AttributeError, match=r"done\(\), retry\(\) or reject"):
        next(iter(queue)).ack()


def test_a_job_is_retried_until_its_attempts_are_spent(jobs, name):
    seen = []
    with jobs.queue(name, follow=False, attempts=3) as queue:
        for job in queue:
            seen.append((job.value, job.attempt))
            if job.value == 1:
                job.retry()
            if job.value == 2:
                job.reject()
                with pytest.raises(ottla.Error, match=f"{name}/0@2 is already rejected"):
                    job.done()
        queue.commit()
    assert sorted(seen) == [(0, 1), (1, 1), (1, 2), (1, 3), (2, 1), (3, 1)]


def test_after_an_exception_the_job_comes_again_and_the_next_ones_lose_no_attempt(jobs, name):
    with pytest.raises(ZeroDivisionError), jobs.queue(name) as queue:
        try:
            for job in queue:
                1 / (1 - job.value)
        finally:
            queue.commit()
    assert rest(jobs) == [(1, 2), (2, 1), (3, 1)]


def test_a_queue_that_nobody_uses_releases_its_job(jobs, name):
    for job in jobs.queue(name):
        if job.value == 3:
            break
    assert rest(jobs) == [(3, 2)]
    with pytest.raises(ottla.ClosedError, match="will be redelivered"):
        job.done()


def test_a_new_loop_retries_the_job_at_which_the_last_one_ended(jobs, name):
    with jobs.queue(name, follow=False) as queue:
        assert next(iter(queue)).value == 0
        assert sorted((job.value, job.attempt) for job in queue) == [(0, 2), (1, 1), (2, 1), (3, 1)]


def test_one_loop_cannot_accept_the_job_of_another(jobs, name):
    with jobs.queue(name) as queue:
        first, second = iter(queue), iter(queue)
        next(first), next(second)
        with pytest.raises(ottla.Error, match="another loop is taking these jobs"):
            next(first)
    assert [value for value, _ in rest(jobs)] == [0, 1, 2, 3]


def test_a_worker_acquires_no_jobs_while_it_works_on_a_short_batch(jobs, name):
    with jobs.queue(name) as queue:
        batch = next(queue.batches(100, timeout=0.05))
        for job in batch:
            job.done()
        queue.commit()  # the last fetch has ended by now
        jobs.send(4).result()
        assert rest(jobs) == [(4, 1)]


def test_stop_ends_the_loop_and_the_current_job_is_done(jobs, name):
    with jobs.queue(name) as queue:
        assert [queue.stop() or job.value for job in queue] == [0]
    assert rest(jobs) == [(1, 1), (2, 1), (3, 1)]


def test_threads_finish_jobs_and_the_worker_holds_no_more_than_prefetch(jobs, name):
    pair, held, seen = threading.Barrier(2), set(), []

    def work(job):
        with job:
            if job.value < 2:
                pair.wait(SECONDS)
            held.remove(job.value)
            assert (job.value, job.attempt) != (3, 1)

    with jobs.queue(name, follow=False, auto_ack=False, prefetch=2) as queue:
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            for job in queue:
                held.add(job.value)
                assert len(held) <= 2
                seen.append(job.value)
                pool.submit(work, job)
    assert sorted(seen) == [0, 1, 2, 3, 3]


def test_batches_are_full_until_the_jobs_run_out(jobs, name):
    with jobs.queue(name, follow=False) as queue:
        assert [[job.value for job in batch] for batch in queue.batches(3, timeout=0.1)] == [[0, 1, 2], [3]]


@pytest.mark.thorough
def test_a_lock_is_renewed_while_its_job_takes_longer(kafka, jobs, name):
    kafka.group(name).configure({"share.record.lock.duration.ms": 2000})
    with jobs.queue(name) as queue:
        with next(iter(queue)):
            time.sleep(3.5)
        queue.commit()
    assert rest(jobs) == [(1, 1), (2, 1), (3, 1)]


def test_jobs_that_are_held_too_long_go_to_another_worker(servers, jobs, name, caplog):
    with ottla.connect(servers, max_poll_interval_ms=1000) as kafka:
        with kafka.topic(name).queue(name, follow=False, prefetch=2) as queue:
            loop = iter(queue)
            next(loop)
            assert rest(jobs) == [(0, 2), (1, 2), (2, 1), (3, 1)]
            with pytest.raises(ottla.Error, match="some jobs may be redelivered"):
                queue.commit()
            assert list(loop) == [], "a job was started without its lock"
    assert f"2 jobs from offset 0 of {name}-0" in caplog.text and "max.poll.interval.ms" in caplog.text


@pytest.mark.parametrize("another_flush_raises", [False, True])
def test_a_job_is_not_done_if_what_it_has_sent_is_not_stored(servers, jobs, name, another_flush_raises):
    with ottla.connect(servers) as kafka:
        kafka.create_topic(f"{name}-out", settings={"max.message.bytes": 100})
        with pytest.raises(ottla.DeliveryError), kafka.topic(name, value="int").queue(name, follow=False) as queue:
            for job in queue:
                kafka.topic(f"{name}-out").send(b"x" if job.value < 3 else bytes(range(256)))
                if another_flush_raises and job.value == 3:
                    pytest.raises(ottla.DeliveryError, kafka.flush)
    assert rest(jobs) == [(3, 2)], "a job is lost"


def test_aborted_records_and_markers_are_no_jobs(kafka, jobs, name):
    with kafka.transactional(name) as producer:
        with pytest.raises(KeyError), producer.transaction() as out:
            out.send(jobs, 4).result()
            raise KeyError
        with producer.transaction() as out:
            out.send(jobs, 5)
    jobs.send(6).result()
    with jobs.queue(name, prefetch=100) as queue:
        assert [job.done() or job.value for _, job in zip(range(6), queue)] == [0, 1, 2, 3, 5, 6]
        queue.commit()
        kafka.group(name).wait_until_caught_up(name, timeout=SECONDS)


def test_a_pickled_job_keeps_its_attempt_but_cannot_be_finished(jobs, name):
    with jobs.queue(name) as queue:
        copy = pickle.loads(pickle.dumps(next(iter(queue))))
    assert (copy.value, copy.attempt) == (0, 1) and repr(copy).startswith("<ottla.Job ")
    with pytest.raises(ottla.Error, match="is a copy"):
        copy.done()


def test_a_job_that_fails_after_the_loop_has_accepted_it_is_logged(jobs, name, caplog):
    with jobs.queue(name, follow=False) as queue:
        first, *_ = queue
    with pytest.raises(OSError), first:
        raise OSError
    assert f"{name}/0@0 failed with OSError(), but is already done; without auto_ack=False" in caplog.text


def test_a_consumer_group_is_no_queue(jobs, name):
    with jobs.consume(f"{name}-readers") as records, jobs.queue(f"{name}-readers") as queue:
        next(iter(records))
        with pytest.raises(ottla.Error, match="it is not a share group"):
            next(iter(queue))


def test_wrong_arguments_are_named(jobs, name):
    wrong = {"prefetch": 0, "attempts": 1, "backoff": -1, "dead_letters": name, "group_id": "workers"}
    for argument, value in wrong.items():
        with pytest.raises((TypeError, ValueError), match=argument):
            jobs.queue(name, **{argument: value})
    with pytest.raises(ottla.Error, match=r"share\.delivery\.count\.limit"):
        jobs.queue(name, attempts=1000)


def test_a_refused_queue_creates_no_dead_letter_topic():
    with ottla.Cluster() as cluster:  # Apache Kafka 4.3 has no dead letters
        with pytest.raises(ottla.Error, match=r"share\.delivery\.count\.limit"):
            cluster.topic("jobs").queue("workers", attempts=1000, dead_letters="dlq.jobs")
        assert "dlq.jobs" not in cluster.topics()


def test_tasks_of_asyncio_finish_jobs(servers, jobs, name):
    async def work(job):
        async with job:
            await asyncio.sleep(0.01)
            if (job.value, job.attempt) == (1, 1):
                await job.retry()
            return job.value

    async def main():
        async with ottla.aio.connect(servers) as kafka:
            async with kafka.topic(name, value="int").queue(name, follow=False, auto_ack=False, prefetch=3) as queue:
                return await asyncio.gather(*[asyncio.create_task(work(job)) async for job in queue])

    assert sorted(asyncio.run(main())) == [0, 1, 1, 2, 3]


def test_a_cancelled_wait_loses_no_job(servers, jobs, name):
    async def main():
        async with ottla.aio.connect(servers) as kafka, kafka.topic(name, value="int").queue(name) as queue:
            batches = queue.batches(5, timeout=SECONDS)
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(batches.__anext__(), 0.3)
            await kafka.topic(name, value="int").send(4)
            batch = await batches.__anext__()
            await asyncio.gather(*(job.done() for job in batch))
            await queue.commit()
            return [(job.value, job.attempt) for job in batch]

    assert asyncio.run(main()) == [(value, 1) for value in range(5)]
    assert rest(jobs) == []
