"""The share consumers of foreign clients."""

import collections
import contextlib
import time

import pytest
from harness.clients import STARTED, Record, record_of
from harness.matrix import needs
from harness.waiting import eventually

ACCEPT, RELEASE, REJECT, RENEW = 1, 2, 3, 4
SECONDS = 60

pytestmark = needs("share")
Job = collections.namedtuple("Job", "offset attempt record")


class Member:
    def __init__(self, driver, name, topic, **options):
        self.driver, self.name, self.has_left = driver, name, False
        driver.call("share_join", member=name, group=topic, topic=topic, **options)

    def poll(self):
        records = self.driver.call("share_poll", member=self.name)["records"]
        return [Job(record["offset"], record["attempt"], record_of(record, record["partition"])) for record in records]

    def take(self):
        return eventually(self.poll, "no record arrives", SECONDS)

    def acknowledge(self, types):
        self.driver.call("share_acknowledge", member=self.name, types=list(types))

    def work(self, count, decide=lambda job: ACCEPT):
        done = []
        while len(done) < count:
            jobs = self.take()
            self.acknowledge(map(decide, jobs))
            done += jobs
        return done

    def leave(self):
        if not self.has_left:
            self.has_left = True
            self.driver.call("share_leave", member=self.name)


class Queue(contextlib.ExitStack):
    """A topic with two partitions, and a share group of the same name."""

    def __init__(self, referee, topic):
        super().__init__()
        self.referee, self.topic, self.member_count = referee, topic, 0
        referee.call("create", topic=topic, partitions=2, configs={})
        self.configure({"share.auto.offset.reset": "earliest"})

    def configure(self, settings):
        self.referee.call("alter_group", group=self.topic, configs=settings)

    def add(self, count, partitions=1, **how):
        records = [
            Record(b"job %d" % i, b"%d" % i, (("from", b"test"),), STARTED + i, i % partitions) for i in range(count)
        ]
        self.referee.produce(self.topic, records, **how)
        return records

    def join(self, driver, **options):
        self.member_count += 1
        member = Member(driver, f"member-{self.member_count}", self.topic, **options)
        self.callback(member.leave)
        return member


@pytest.fixture
def queue(referee, topic):
    with Queue(referee, topic) as queue:
        yield queue


def attempts(jobs):
    return sorted((job.offset, job.attempt) for job in jobs)


def test_a_share_group_gets_each_record_once(client, queue):
    records, member = queue.add(200, partitions=2), queue.join(client)
    jobs = member.work(200)
    assert sorted((job.record for job in jobs), key=lambda record: record.timestamp) == records
    member.leave()
    queue.add(1)
    assert attempts(queue.join(client).work(1)) == [(100, 1)]


def test_a_held_record_stops_no_other_member_of_its_partition(client, referee, queue):
    queue.configure({"share.partition.max.record.locks": "100"})
    queue.add(1)
    holder = queue.join(referee)
    assert attempts(holder.take()) == [(0, 1)]
    queue.add(500)
    assert attempts(queue.join(client).work(500)) == [(offset, 1) for offset in range(1, 501)]
    holder.acknowledge([ACCEPT])


def test_rejected_and_exhausted_records_become_dead_letters(client, referee, queue):
    letters = f"dlq.{queue.topic}"
    referee.call("create", topic=letters, partitions=1, configs={"errors.deadletterqueue.group.enable": "true"})
    queue.configure({"errors.deadletterqueue.topic.name": letters, "errors.deadletterqueue.copy.record.enable": "true"})
    queue.add(3)
    jobs = queue.join(client).work(7, lambda job: (REJECT, RELEASE, ACCEPT)[job.offset])
    assert attempts(jobs) == [(0, 1), *((1, attempt) for attempt in range(1, 6)), (2, 1)]
    found = [
        (record.value, dict(record.headers)["__dlq.errors.delivery.count"])
        for record in referee.fetch(letters, count=2)
    ]
    assert found == [(b"job 0", b"1"), (b"job 1", b"5")]


def test_a_member_that_leaves_releases_its_records(client, referee, queue):
    queue.configure({"share.record.lock.duration.ms": "60000"})
    queue.add(1)
    member, began = queue.join(client), time.monotonic()
    member.take()
    member.leave()
    assert attempts(queue.join(referee).work(1)) == [(0, 2)]
    assert time.monotonic() - began < 60


def test_a_record_comes_again_when_its_lock_expires(client, referee, queue):
    queue.configure({"share.record.lock.duration.ms": "1000"})
    queue.add(1)
    queue.join(referee).take()
    assert attempts(queue.join(client).take()) == [(0, 2)]


@needs("share:renew")
def test_a_renewed_lock_does_not_expire(client, referee, queue):
    queue.configure({"share.record.lock.duration.ms": "3000"})
    queue.add(1)
    member = queue.join(client, count=1)
    member.take()
    idle, end = queue.join(referee), time.monotonic() + 3.5
    while time.monotonic() < end:
        member.acknowledge([RENEW])
        assert idle.poll() == []
    member.acknowledge([ACCEPT])


@needs("share:limit")
def test_records_of_a_compressed_batch_are_taken_one_at_a_time(client, queue):
    records, member = queue.add(20, codec="zstd"), queue.join(client, count=1)
    for offset, record in enumerate(records):
        assert member.work(1) == [Job(offset, 1, record)]
