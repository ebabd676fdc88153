"""What a dead letter says about its job, and how the job comes back."""

import asyncio
import json
import subprocess
import time

import ottla
import pytest
import suite
from helpers import SECONDS, eventually

pytestmark = pytest.mark.thorough

EXHAUSTED = "Offset delivery count exceeded the threshold. Last attempt: "
QUEUE = {"follow": False, "attempts": 2, "backoff": 0, "dead_letters": "dlq.jobs"}


@pytest.fixture
def cluster():
    with ottla.Cluster(settings={"log.cleaner.backoff.ms": 10}) as cluster:
        yield cluster


def messages(kafka):
    letters = sorted(kafka.topic("dlq.jobs").read(), key=lambda letter: letter.value)
    return [dict(letter.headers)["__dlq.errors.message"].decode() for letter in letters]


def drain(kafka, group="workers", rejects=lambda value: False):
    """Returns the values of the jobs that the group gets. Each must be in its first attempt."""
    values = []
    with kafka.topic("jobs", value="int").queue(group, prefetch=100, **QUEUE) as queue:
        for job in queue:
            assert job.attempt == 1
            values.append(job.value)
            if rejects(job.value):
                job.reject()
    return sorted(values)


def kill_jobs(kafka, count):
    kafka.topic("jobs", value="int").send_many(range(count), key=str)
    drain(kafka, rejects=lambda value: True)
    return kafka.group("workers")


def run(cluster, *words, code=0):
    command = [suite.PROGRAM, words[0], "-b", cluster.bootstrap_servers, *words[1:]]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert done.returncode == code, done.stderr
    return done.stderr if code else done.stdout


# --- Reasons


class UnprintableError(Exception):
    def __str__(self):
        raise RuntimeError


def fail_in_the_queue(queue):
    with pytest.raises(KeyError), queue:
        for job in queue:
            raise KeyError(job.attempt)


def fail_in_the_job(queue, error=KeyError):
    with queue:
        job = next(iter(queue))
        with pytest.raises(error), job:
            raise error(job.attempt)


def fail_with_a_long_reason(queue):
    with queue:
        next(iter(queue)).retry("ü" * 600)


def leave_the_loop(queue):
    with queue:
        next(iter(queue))


@pytest.mark.parametrize(
    "fail, reason",
    [
        (fail_in_the_queue, "KeyError: 2"),
        (fail_in_the_job, "KeyError: 2"),
        (lambda queue: fail_in_the_job(queue, UnprintableError), "UnprintableError"),
        (fail_with_a_long_reason, "ü" * 498 + "..."),
        (leave_the_loop, "its worker closed without finishing it"),
    ],
    ids=["queue", "job", "unprintable", "long", "closed"],
)
def test_a_letter_says_how_the_last_attempt_ended(cluster, fail, reason):
    cluster.topic("jobs").send(b"job")
    for _ in range(2):
        fail(cluster.topic("jobs").queue("workers", **QUEUE))
    eventually(lambda: messages(cluster))
    assert messages(cluster) == [EXHAUSTED + reason]


def test_each_job_of_a_batch_has_its_own_reason_under_asyncio(cluster):
    async def main():
        async with ottla.aio.connect(cluster.bootstrap_servers) as kafka:
            jobs = kafka.topic("jobs", value="int")
            await jobs.send_many(range(3))
            for attempt in (1, 2):
                with pytest.raises(OSError):
                    async with jobs.queue("workers", **QUEUE) as queue:
                        batch = await anext(queue.batches(3, timeout=SECONDS))
                        await batch[1].retry(f"only this one, in attempt {attempt}")
                        raise OSError(attempt)
            await asyncio.to_thread(eventually, lambda: len(messages(cluster)) == 3)
            return await kafka.group("workers").revive()

    assert asyncio.run(main()).revived == 3
    reasons = ["OSError: 2", "only this one, in attempt 2", "OSError: 2"]
    assert messages(cluster) == [EXHAUSTED + reason for reason in reasons]


def test_the_shell_reports_exit_codes_and_revives(cluster):
    cluster.topic("jobs").send_many([b"exit 3", b"exit 65", b"kill -9 $$"])
    options = ["--group", "workers", "--attempts", "2", "--backoff", "0", "--dead-letters", "dlq.jobs", "--drain"]
    run(cluster, "work", "jobs", *options, "--", "sh")
    assert messages(cluster) == [
        EXHAUSTED + "failed with exit code 3",
        "rejected with exit code 65",
        EXHAUSTED + "killed by signal 9",
    ]
    assert run(cluster, "group", "revive", "workers", "--limit", "2") == "Revived 2 jobs of group workers.\n"
    counts = {"group": "workers", "revived": 0, "appended": 1, "pending": 0, "skipped": 0}
    assert json.loads(run(cluster, "group", "revive", "workers", "--append", "--json")) == counts
    assert "at least 1" in run(cluster, "group", "revive", "workers", "--limit", "0", code=1)
    assert "nobody" in run(cluster, "group", "revive", "nobody", code=1)


# --- Revivals


def test_dead_jobs_return_once_and_only_to_their_group(cluster):
    jobs, workers = cluster.create_topic("jobs", 3, value="int"), cluster.group("workers")
    jobs.send_many(range(30), key=str)
    drain(cluster, rejects=lambda value: value % 3 == 0)
    drain(cluster, "others", rejects=lambda value: value == 1)
    cluster.topic("dlq.jobs").send(b"no letter").result()
    assert workers.revive() == (10, 0, 0, 0)
    assert (workers.lag(), sum(one.dead for one in workers.progress())) == (10, 0)
    assert drain(cluster, "others") == [] and len(list(jobs.read())) == 30
    assert drain(cluster, rejects=lambda value: value == 9) == list(range(0, 30, 3))
    assert workers.revive().revived == 1 and drain(cluster) == [9]
    assert workers.revive() == (0, 0, 0, 0) and drain(cluster) == []
    assert cluster.group("others").revive().revived == 1 and drain(cluster, "others") == [1]


def test_a_letter_that_was_written_twice_counts_once(cluster):
    workers, letters = kill_jobs(cluster, 2), cluster.topic("dlq.jobs")
    for letter in list(letters.read()):
        letters.send(letter.value, key=letter.key, headers=letter.headers).result()
    assert workers.revive(append=True) == (0, 2, 0, 0)


def test_letters_of_different_jobs_with_one_offset_both_count(cluster):
    workers = kill_jobs(cluster, 1)
    [letter] = cluster.topic("dlq.jobs").read()
    headers = [header for header in letter.headers if header[0] != "__dlq.errors.topic.id"]
    for value in (b"of an earlier topic", letter.value):
        cluster.topic("dlq.old").send(value, key=letter.key, headers=headers).result()
    assert workers.revive(dead_letters="dlq.old", skip=True) == (1, 0, 0, 1) and drain(cluster) == [0]


def test_a_job_that_a_reset_has_brought_back_stays_as_it_is(cluster):
    workers = kill_jobs(cluster, 3)
    workers.reset(1)
    assert workers.revive() == (1, 0, 2, 0) and drain(cluster) == [0, 1, 2]


def test_a_revival_stops_at_a_full_partition_and_continues_there(cluster):
    workers = kill_jobs(cluster, 130)
    workers.configure({"share.partition.max.record.locks": 100})
    with pytest.raises(ottla.Error, match=r"offset 100 .*share.partition.max.record.locks.*handled 100 letters"):
        workers.revive()
    assert drain(cluster) == list(range(100))
    assert workers.revive().revived == 30 and drain(cluster) == list(range(100, 130))


def test_a_job_that_retention_has_removed_is_appended_or_skipped(cluster):
    jobs, workers = cluster.topic("jobs", value="int"), cluster.group("workers")
    for number in range(3):
        jobs.send(number, key=str(number), headers=[("trace", b"1")])
    drain(cluster, rejects=lambda value: True)
    cluster.admin.delete_records("jobs", {0: 2})
    with pytest.raises(ottla.Error, match=r"offset 0 of jobs-0 cannot come back: retention.*skip.*append"):
        workers.revive()
    assert workers.revive(append=True, limit=1) == (0, 1, 0, 0)
    assert workers.revive(skip=True) == (1, 0, 0, 1)
    assert drain(cluster) == [0, 2]
    copy = list(jobs.read())[-1]
    assert (copy.offset, copy.key, copy.value, copy.headers) == (3, "0", 0, [("trace", b"1")])


def test_a_compacted_topic_gets_no_copies_and_may_have_lost_a_job(cluster):
    settings = {"cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": 0}
    jobs = cluster.create_topic("jobs", settings=settings, value="int")
    workers = kill_jobs(cluster, 3)
    with pytest.raises(ottla.Error, match="is compacted"):
        workers.revive(append=True, skip=True)
    for key in ("1", "last"):
        time.sleep(0.01)
        jobs.send(-1, key=key).result()
    cluster.nodes[0].kill()
    cluster.nodes[0].restart()  # this syncs the closed segments, for which the compaction waits
    eventually(lambda: all(record.value != 1 for record in jobs.read()))
    with pytest.raises(ottla.Error, match=r"offset 1 of jobs-0 .*compaction has removed it.*handled 1 letter"):
        workers.revive()
    assert workers.revive(skip=True) == (1, 0, 0, 1) and drain(cluster) == [-1, -1, 0, 2]


def test_a_letter_without_its_record_can_be_revived_but_not_appended(cluster):
    jobs, workers = cluster.topic("jobs", value="int"), cluster.group("workers")
    jobs.send(7)
    with jobs.queue("workers", **QUEUE) as queue:
        workers.configure({"errors.deadletterqueue.copy.record.enable": False})
        for job in queue:
            job.reject()
    with pytest.raises(ottla.Error, match="its letter has no copy of the record"):
        workers.revive(append=True)
    assert workers.revive().revived == 1 and drain(cluster) == [7]


def test_an_equal_record_of_a_recreated_topic_is_not_the_job(cluster):
    workers = kill_jobs(cluster, 1)
    cluster.delete_topic("jobs")
    with pytest.raises(ottla.Error, match="its topic was deleted"):
        workers.revive()
    cluster.create_topic("jobs", value="int").send(0, key="0").result()
    with pytest.raises(ottla.Error, match="does not read the topic jobs"):
        workers.revive(append=True)
    assert drain(cluster) == [0]
    with pytest.raises(ottla.Error, match="an earlier topic of the same name"):
        workers.revive()
    assert drain(cluster) == []


def test_a_letter_without_a_topic_id_must_match_its_record(cluster):
    workers = kill_jobs(cluster, 3)
    for letter, value in zip(list(cluster.topic("dlq.jobs").read()), ("same", "other", None), strict=True):
        headers = [header for header in letter.headers if header[0] != "__dlq.errors.topic.id"]
        content = letter.value if value == "same" else value and value.encode()
        cluster.topic("dlq.old").send(content, key=value and letter.key, headers=headers).result()
    assert workers.revive(dead_letters="dlq.old", skip=True) == (1, 0, 0, 2) and drain(cluster) == [0]


def test_only_a_share_group_with_dead_letters_has_jobs_to_revive(cluster):
    cluster.create_topic("jobs")
    for share, text in ((False, "is no share group"), (True, "has no dead-letter topic")):
        group = cluster.group(f"share-{share}")
        group.reset("earliest", "jobs", share=share)
        pytest.raises(ottla.Error, group.revive).match(text)


def test_a_client_that_cannot_store_its_progress_revives_nothing():
    with ottla.Cluster(secure=True, settings={"ottla.audit.enable": True}) as cluster:
        workers = kill_jobs(cluster, 1)
        cluster.admin.set_password("eve", "secret")
        for kind, name in (("group", "workers"), ("topic", "jobs"), ("topic", "dlq.jobs")):
            cluster.admin.create_acl("eve", "read", kind, name)
        cluster.admin.create_acl("eve", "describe", "group", "workers.revived")
        with ottla.connect(config=cluster.config, sasl_jaas_config='username="eve" password="secret";') as eve:
            with pytest.raises(ottla.Error, match=r"group workers\.revived"):
                eve.group("workers").revive(dead_letters="dlq.jobs")
            assert workers.lag() == 0
            cluster.admin.create_acl("eve", "read", "group", "workers.revived")
            assert eve.group("workers").revive(dead_letters="dlq.jobs").revived == 1
        eventually(lambda: any(b"ReviveRecords" in entry.value for entry in cluster.topic("__audit_log").read()))


def test_revived_jobs_and_the_progress_survive_the_failure_of_each_node():
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("jobs")
        workers = kill_jobs(cluster, 6)
        for first, node in zip((0, 2, 4), cluster.nodes, strict=True):
            assert workers.revive(limit=1).revived == 1
            node.kill()
            assert workers.revive(limit=1).revived == 1
            assert drain(cluster) == [first, first + 1]
            node.restart()
            cluster.wait(SECONDS)
        assert workers.revive() == (0, 0, 0, 0)
