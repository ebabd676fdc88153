"""Members of a share group work while their coordinator and their partition's leader are killed in turn.

fault_test.py explains the variables that set the number of rounds and the longest pause.
"""

import collections
import contextlib
import gc
import itertools
import time

import pytest
from fault_test import PAUSE_MAX_MS, ROUNDS
from harness import protocol
from harness.fleet import StaticFleet
from harness.waiting import eventually
from harness.writers import FAST_FAILOVER, TIMEOUT_SECONDS, Counter, Topic, Writer, others

GROUP = "workers"
Event = collections.namedtuple("Event", "offset attempt time")


@pytest.fixture
def nodes(tmp_path):
    with StaticFleet(tmp_path, {"min.insync.replicas": 2, "group.share.delivery.count.limit": 10}) as nodes:
        yield nodes


class Worker(Writer):
    """Releases every tenth job at its first attempt, and accepts all others."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        settings = self.settings | FAST_FAILOVER
        for name in ("acks", "enable.idempotence", "linger.ms"):
            del settings[name]
        self.consumer = self.confluent.ShareConsumer(
            settings | {"group.id": GROUP, "share.acknowledgement.mode": "explicit", "fetch.wait.max.ms": 50}
        )
        self.consumer.subscribe(["t"])
        self.delivered, self.accepted, self.confirmed = [], set(), []
        self.start()

    def step(self):
        types, accepted = self.confluent.AcknowledgeType, []
        for job in self.consumer.poll(0.05):
            assert int(job.value()) == job.offset()
            event = Event(job.offset(), job.delivery_count(), time.monotonic())
            self.delivered.append(event)
            fails = event.offset % 10 == 0 and event.attempt == 1
            self.consumer.acknowledge(job, types.RELEASE if fails else types.ACCEPT)
            accepted += [] if fails else [event]
        self.accepted.update(event.offset for event in accepted)
        if list(self.consumer.commit_sync(TIMEOUT_SECONDS).values()) == [None]:
            now = time.monotonic()
            self.confirmed += [event._replace(time=now) for event in accepted]

    def stop(self):
        super().stop()
        self.consumer.close()


def ask(node, api, version, **body):
    with contextlib.closing(protocol.Connection(node.address)) as connection:
        return connection.call(api, version, **body)


def coordinator(nodes):
    return eventually(
        lambda: max(0, ask(nodes[1], "FindCoordinator", 3, key=GROUP)["node_id"]), "the group has no coordinator"
    )


def separate_roles(nodes, topic):
    """Elects the preferred leaders, since a failover may give one node both roles. Returns the node of each role."""
    topic.await_isr()
    ask(nodes[1], "ElectLeaders", 2, topic_partitions=None)
    roles = {"leader": topic.await_isr(), "coordinator": coordinator(nodes)}
    return roles["leader"] != roles["coordinator"] and roles


def start_offset(node):
    wanted = {"group_id": GROUP, "topics": [{"topic_name": "t", "partitions": [0]}]}
    (group,) = ask(node, "DescribeShareGroupOffsets", 1, groups=[wanted])["groups"]
    return None if group["error_code"] else group["topics"][0]["partitions"][0]["start_offset"]


def await_progress(workers):
    def confirmed():
        assert not [failure for worker in workers for failure in worker.failures]
        return sum(len(worker.confirmed) for worker in workers)

    wanted = confirmed() + 2000
    eventually(lambda: confirmed() >= wanted, "no job is confirmed any more")


def longest_pause_ms(workers, since):
    times = sorted({event.time for worker in workers for event in worker.confirmed if event.time > since})
    return 1000 * max(later - earlier for earlier, later in itertools.pairwise([since, *times]))


def test_no_job_is_lost_and_no_confirmed_job_returns(confluent, nodes):
    first = coordinator(nodes)
    topic = Topic(confluent, nodes, leader=others(first)[0])
    topic.await_isr()
    start = {"group_id": GROUP, "topics": [{"topic_name": "t", "partitions": [{"partition_index": 0}]}]}
    eventually(
        lambda: ask(nodes[first], "AlterShareGroupOffsets", 0, **start) and start_offset(nodes[first]) == 0,
        "the group is not created",
    )
    pauses = []
    with contextlib.ExitStack() as stack:
        gc.disable()  # a collection of all events would count as a pause
        stack.callback(gc.enable)
        counter = Counter(confluent, nodes.address, 0, rest_seconds=0.02, settings=FAST_FAILOVER)
        workers = [Worker(confluent, nodes.address, 0) for _ in range(3)]
        for thread in (counter, *workers):
            stack.callback(thread.stop)
        for role in ["coordinator", "leader"] * ROUNDS:
            roles = eventually(lambda: separate_roles(nodes, topic), "one node keeps both roles")
            await_progress(workers)
            victim, began = roles[role], time.monotonic()
            nodes.kill(victim)
            await_progress(workers)
            nodes.start(victim)
            await_progress(workers)
            pauses.append(longest_pause_ms(workers, began))
            print(f"{role} killed: pause {pauses[-1]:.0f} ms")
        counter.stop()
        counter.check()
        eventually(lambda: start_offset(nodes[coordinator(nodes)]) == counter.sent, "the group does not finish")

    assert not [failure for worker in workers for failure in worker.failures]
    assert set().union(*(worker.accepted for worker in workers)) == set(range(counter.sent)), "a job is lost"
    delivered = [event for worker in workers for event in worker.delivered]
    assert len({event[:2] for event in delivered}) == len(delivered), "an attempt has not counted"
    confirmed = sorted((event for worker in workers for event in worker.confirmed), key=lambda event: event.time)
    earliest = {event.offset: event for event in reversed(confirmed)}
    for event in delivered:
        done = earliest.get(event.offset, event)
        assert event.attempt <= done.attempt or event.time < done.time, "a confirmed job has returned"
    print(f"{counter.sent} jobs in {len(delivered)} deliveries")
    assert max(pauses) <= PAUSE_MAX_MS
