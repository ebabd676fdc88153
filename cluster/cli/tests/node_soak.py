"""A long test to run by hand. For SECONDS, clients come and go, topics are created and deleted, and the node is
stopped, killed and started again. Its memory and descriptors must not grow, and nothing acknowledged may be lost.

    make stress-soak COUNT=180
"""

import random
import signal
import socket
import struct
import threading
import time

import suite
from harness.raw_client import Closed, batch
from harness.waiting import eventually

SECONDS = suite.count(180, 180)
UPTIME = 30  # seconds from a start of the node to its end
CLIENTS = 4
TOPICS_MAX = 8  # per client
GROWTH_MAX = 8 << 20  # of memory, between the second and the last quarter of an uptime
DESCRIPTORS_MAX = 400  # one connection per client, and the files of at most CLIENTS * TOPICS_MAX * 4 partitions
OUT_OF_RANGE = 1  # retention has deleted the records

# The node's periodic work runs often.
SETTINGS = [
    "log.retention.check.interval.ms=500",
    "log.initial.task.delay.ms=0",
    "log.segment.bytes=1048576",
    "log.retention.bytes=4194304",
    "log.segment.delete.delay.ms=100",
    "log.flush.offset.checkpoint.interval.ms=200",
    "ottla.log.level=error",
]


class Churn:
    """A client that does a little of everything, may leave in the middle of it, and remembers what was acknowledged."""

    def __init__(self, number):
        self.number = number
        self.random = random.Random(number)
        self.ends = {}  # topic -> end of what was acknowledged in its first partition
        self.made = 0
        self.done = 0
        self.error = None

    def run(self, node, stop):
        """Runs until `stop` is set, or the node stops."""
        try:
            while not stop.is_set():
                with node.client() as client:
                    for _ in range(self.random.randrange(1, 60)):
                        if stop.is_set():
                            return
                        self.act(client)
                        self.done += 1
                    self.leave(client)
        except (Closed, OSError, struct.error) as problem:
            if not stop.is_set():
                self.error = repr(problem)
        except AssertionError as problem:
            self.error = str(problem) or repr(problem)

    def act(self, client):
        topic = self.random.choice(list(self.ends)) if self.ends else None
        dice = self.random.random()
        if topic is None or (dice < 0.02 and len(self.ends) < TOPICS_MAX):
            self.create(client)
        elif dice < 0.03:
            self.delete(client, topic)
        elif dice < 0.5:
            self.produce(client, topic)
        elif dice < 0.95:
            self.fetch(client, topic, self.random.randrange(self.ends[topic] + 1))
        else:
            client.request(3, 1, struct.pack(">i", -1))  # metadata of all topics

    def create(self, client):
        topic = f"c{self.number}-{self.made}"
        self.made += 1
        error = client.create_topic(topic, self.random.randrange(1, 5))
        assert error == 0, f"create {topic}: error {error}"
        self.ends[topic] = 0

    def delete(self, client, topic):
        del self.ends[topic]  # if the node stops now, the topic may or may not exist
        error = client.delete_topic(topic)
        assert error == 0, f"delete {topic}: error {error}"

    def produce(self, client, topic):
        count = self.random.randrange(1, 40)
        error, base = client.produce(topic, batch([b"x" * self.random.choice([10, 1000])] * count))
        assert error == 0, f"produce {topic}: error {error}"
        assert base >= self.ends[topic], f"produce {topic}: {base} where {self.ends[topic]} was acknowledged"
        self.ends[topic] = base + count

    def fetch(self, client, topic, offset):
        error, end, _ = client.fetch(topic, offset, wait_ms=0)
        assert error in (0, OUT_OF_RANGE), f"fetch {topic} {offset}: error {error}"
        assert error or end >= self.ends[topic], f"fetch {topic}: ends at {end}, acknowledged to {self.ends[topic]}"

    def leave(self, client):
        """Disconnects, sometimes with a request in flight."""
        if self.ends and self.random.random() < 0.5:
            topic, end = next(iter(self.ends.items()))
            client.socket.sendall(client.frame(1, 4, client.fetch_body(topic, end, wait_ms=10_000)))
        if self.random.random() < 0.5:
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    def expect_all(self, client):
        for topic, end in self.ends.items():
            self.fetch(client, topic, end)


def median(numbers):
    return sorted(numbers)[len(numbers) // 2]


def run_and_measure(node, clients, seconds):
    """Runs the node and measures its memory and descriptors again and again. The caller ends it."""
    stop = threading.Event()
    threads = [threading.Thread(target=client.run, args=(node, stop)) for client in clients]
    for thread in threads:
        thread.start()
    measured = []
    until = time.monotonic() + seconds
    while time.monotonic() < until and not any(client.error for client in clients):
        time.sleep(seconds / 100)
        measured.append((node.resident(), node.descriptors()))
    return stop, threads, measured


def test_soak(node):
    it = node(*SETTINGS)
    clients = [Churn(number) for number in range(CLIENTS)]
    until = time.monotonic() + SECONDS
    restarts = 0
    while time.monotonic() < until:
        stop, threads, measured = run_and_measure(it, clients, min(UPTIME, SECONDS / 4))
        stop.set()
        # The clients are at work when the node ends, which is stopped and killed by turns.
        code = it.stop(signal.SIGTERM if restarts % 2 == 0 else signal.SIGKILL)
        for thread in threads:
            thread.join()
        for client in clients:
            assert client.error is None, f"client {client.number}: {client.error}"
        assert code == (0 if restarts % 2 == 0 else -signal.SIGKILL)

        quarter = len(measured) // 4
        early, late = (
            median([size for size, _ in part]) for part in (measured[quarter : 2 * quarter], measured[-quarter:])
        )
        print(
            f"run {restarts}: {sum(c.done for c in clients)} requests, memory {early >> 10} to {late >> 10} KiB, "
            "at most "
            f"{max(count for _, count in measured)} descriptors, {sum(len(c.ends) for c in clients)} topics"
        )
        assert late - early < GROWTH_MAX
        assert max(count for _, count in measured) < DESCRIPTORS_MAX

        it.start()
        restarts += 1
        with it.client() as client:
            for each in clients:
                each.expect_all(client)
    # Without clients the node holds no connections or files for them.
    eventually(lambda: it.descriptors() < DESCRIPTORS_MAX, it.descriptors, 5)
    assert it.stop() == 0
