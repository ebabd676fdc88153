"""Foreign clients that write while nodes have faults, each to a partition of the topic "t".

`stop()` ends the writing. `check()` expects all that was acknowledged, once and in order, and says how much that is.
"""

import contextlib
import os
import threading
import time

import pytest

from harness import fetched
from harness.programs import Program
from harness.waiting import eventually

TIMEOUT_SECONDS = 120
FAST_RECONNECT = {
    "reconnect.backoff.max.ms": 200,  # clients wait for up to ten seconds otherwise
    "socket.timeout.ms": 2000,  # a machine that is cut off does not say so
    # When all nodes are gone, librdkafka 2.16 would drop its brokers, and then wait for ever for the dropped one of a
    # group.
    "metadata.recovery.strategy": "none",
    "log_level": 0,
}
FAST_FAILOVER = {
    "acks": "all",
    "enable.idempotence": True,
    # If its only connection ends, librdkafka 2.16 opens another one at once, but may not ask for the leader until its
    # next scan. Scans are a second apart, and that second would be measured instead of the cluster.
    "enable.sparse.connections": False,
    "linger.ms": 0,
    "retry.backoff.ms": 10,
    "retry.backoff.max.ms": 50,
    "reconnect.backoff.ms": 10,
    "reconnect.backoff.max.ms": 50,
    "socket.timeout.ms": 1000,
    "topic.metadata.refresh.fast.interval.ms": 50,
    "topic.metadata.refresh.interval.ms": 500,
}


def describe_difference(found, expected):
    at = len(os.path.commonprefix([found, expected]))
    near = slice(max(at - 2, 0), at + 8)
    return f"{len(found)} records, {len(expected)} expected. Near number {at}: {found[near]}, expected {expected[near]}"


def others(leader):
    return [id for id in (1, 2, 3) if id != leader]


class Topic:
    """With a partition for each writer.

    Each has three replicas, two of which must be in sync, and all prefer the same leader.
    """

    def __init__(self, confluent, nodes, leader=1, partition_count=3, config=None):
        self.admin = confluent.admin.AdminClient({"bootstrap.servers": nodes.address, **FAST_RECONNECT})
        replicas, config = [[leader, *others(leader)]] * partition_count, {"min.insync.replicas": "2"} | (config or {})
        topic = confluent.admin.NewTopic("t", partition_count, replica_assignment=replicas, config=config)
        for future in self.admin.create_topics([topic]).values():
            future.result(TIMEOUT_SECONDS)

    def await_isr(self):
        """The leader, as soon as Metadata shows full ISRs for all topics."""

        def leader():
            with contextlib.suppress(Exception):  # nodes may be down, and the client may not know it yet
                topics = self.admin.list_topics(timeout=1).topics
                if all(
                    partition.leader > 0 and len(partition.isrs) == len(partition.replicas)
                    for topic in topics.values()
                    for partition in topic.partitions.values()
                ):
                    return topics["t"].partitions[0].leader

        return eventually(leader, "a replica does not rejoin the ISR")


class Writer(threading.Thread):
    """Calls `step()` until it is told to stop."""

    def __init__(self, confluent, address, partition):
        super().__init__(daemon=True)
        self.confluent, self.partition = confluent, partition
        self.settings = {"bootstrap.servers": address, **FAST_RECONNECT}
        self.stopping = threading.Event()
        self.failures = []

    def run(self):
        try:
            while not self.stopping.is_set():
                self.step()
        except Exception as error:
            self.failures.append(repr(error))

    def stop(self):
        self.stopping.set()
        self.join()

    def read_all(self):
        """The committed records of the partition."""
        reader = self.confluent.Consumer(
            {**self.settings, "group.id": "unused", "enable.partition.eof": True, "fetch.queue.backoff.ms": 10}
        )
        reader.assign([self.confluent.TopicPartition("t", self.partition, 0)])
        deadline = time.monotonic() + TIMEOUT_SECONDS  # for the next records, since there may be millions
        while time.monotonic() < deadline:
            records = reader.consume(10_000, timeout=0.2)
            for record in records:
                if record.error():
                    assert record.error().name() == "_PARTITION_EOF"
                    return reader.close()
                yield record
            if records:
                deadline = time.monotonic() + TIMEOUT_SECONDS
        pytest.fail("the reader does not reach the end")


class Counter(Writer):
    """Writes 0, 1, 2 and so on, with five requests in flight. Each number belongs at the offset of the same number."""

    def __init__(self, *arguments, rest_seconds=0, settings=None):
        super().__init__(*arguments)
        self.rest_seconds = rest_seconds  # after 256 records
        self.producer = self.confluent.Producer(
            {
                **self.settings,
                **(settings or {}),
                "acks": "all",
                "enable.idempotence": True,
                "max.in.flight.requests.per.connection": 5,
                "batch.num.messages": 500,
                "queue.buffering.max.messages": 5000,  # enough for five requests, and soon sent in the end
                "linger.ms": 1,
            }
        )
        self.sent = self.stored = 0
        self.start()

    def delivered(self, error, record):
        self.stored += 1
        if error or int(record.value()) != record.offset():
            self.failures.append((record.value(), record.offset(), str(error)))

    def step(self):
        try:
            for _ in range(256):
                self.producer.produce("t", b"%d" % self.sent, partition=self.partition, on_delivery=self.delivered)
                self.sent += 1
            self.producer.poll(0)
            time.sleep(self.rest_seconds)
        except BufferError:
            self.producer.poll(0.01)

    def check(self):
        assert self.producer.flush(TIMEOUT_SECONDS) == 0
        assert not self.failures[:5]
        count = 0
        for count, record in enumerate(self.read_all(), 1):
            assert int(record.value()) == record.offset() == count - 1
        assert count == self.sent
        return f"{count} records of confluent-kafka"


class Ticker(Writer):
    """Writes 0, 1, 2 and so on, and notes when each is acknowledged."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.producer = self.confluent.Producer(self.settings | FAST_FAILOVER)
        self.sent, self.times, self.latencies = 0, [], []
        self.start()

    def delivered(self, error, record):
        self.times.append(time.monotonic())
        self.latencies.append(record.latency())
        if error:
            self.failures.append(str(error))

    def step(self):
        self.producer.produce("t", b"%d" % self.sent, partition=self.partition, on_delivery=self.delivered)
        self.sent += 1
        until = time.monotonic() + 0.005
        while (left := until - time.monotonic()) > 0:
            self.producer.poll(max(left, 0.001))

    def stop(self):
        super().stop()
        self.producer.flush(TIMEOUT_SECONDS)  # or the last record's time would be that of a later poll

    def await_more(self, count):
        wanted = self.sent + count
        eventually(lambda: len(self.times) >= wanted, "nothing is acknowledged any more")

    def longest_pause_ms(self):
        assert self.producer.flush(TIMEOUT_SECONDS) == 0 and not self.failures
        assert [int(record.value()) for record in self.read_all()] == list(range(self.sent))
        return 1000 * max(later - earlier for earlier, later in zip(self.times, self.times[1:]))


class SyncFloor(threading.Thread):
    """Appends to a file and syncs it, as often as a Ticker writes. No broker can acknowledge a record sooner."""

    def __init__(self, folder):
        super().__init__(daemon=True)
        self.path, self.latencies, self.stopping = folder / "floor", [], threading.Event()
        self.start()

    def run(self):
        with open(self.path, "wb", buffering=0) as file:
            while (due := time.monotonic() + 0.005) and not self.stopping.wait(0.005):
                file.write(bytes(100))
                os.fdatasync(file.fileno())
                self.latencies.append(time.monotonic() - due)  # a machine that stalls counts, too

    def stop(self):
        self.stopping.set()
        self.join()


class Load:
    """A Ticker and a Counter that write during a `with` block. Afterwards `pause_ms` is the longest pause.

    It expects all that was acknowledged, once and in order.
    """

    def __init__(self, confluent, address):
        self.ticker, self.counter = Ticker(confluent, address, 0), Counter(confluent, address, 1, rest_seconds=0.02)

    def __enter__(self):
        self.ticker.await_more(100)
        return self

    def __exit__(self, failure, *_):
        try:
            if not failure:
                self.ticker.await_more(100)
        finally:
            self.ticker.stop(), self.counter.stop()
        if not failure:
            self.counter.check()
            self.pause_ms = self.ticker.longest_pause_ms()


class Transactor(Writer):
    """Writes a number twice in each transaction, and commits it as a group's offset. Aborts each fifth."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.producer = self.confluent.Producer(
            {**self.settings, "transactional.id": "counter", "transaction.timeout.ms": TIMEOUT_SECONDS * 1000}
        )
        self.group = self.confluent.Consumer({**self.settings, "group.id": "counter"})
        self.retry(self.producer.init_transactions)
        self.number = 0
        self.committed = []
        self.start()

    @property
    def stored(self):
        return len(self.committed)

    def retry(self, call, *arguments, passes=lambda error: error.retriable()):
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while True:
            try:
                return call(*arguments, 5)
            except self.confluent.KafkaException as problem:
                if not passes(problem.args[0]) or time.monotonic() > deadline:
                    raise
                time.sleep(0.05)

    def step(self):
        self.number += 1
        place = [self.confluent.TopicPartition("t", self.partition, self.number)]
        self.producer.begin_transaction()
        commits = self.number % 5 != 0
        try:
            for _ in range(2):
                self.producer.produce("t", b"%d" % self.number, partition=self.partition)
            self.retry(self.producer.send_offsets_to_transaction, place, self.group.consumer_group_metadata())
            assert self.producer.flush(TIMEOUT_SECONDS) == 0
            if commits:
                self.retry(self.producer.commit_transaction)
                self.committed.append(self.number)
        except self.confluent.KafkaException as problem:
            if not problem.args[0].txn_requires_abort():
                raise
            commits = False
        if not commits:
            self.retry(self.producer.abort_transaction)
        if self.committed:
            assert self.retry(self.offset, place, passes=lambda error: not error.fatal()) == self.committed[-1], (
                "the group's offset is another"
            )

    def offset(self, place, seconds):
        [result] = self.group.committed(place, seconds)
        if result.error:
            raise self.confluent.KafkaException(result.error)
        return result.offset

    def check(self):
        self.group.close()
        assert not self.failures
        expected = [number for number in self.committed for _ in range(2)]
        deadline = time.monotonic() + 10  # the last marker follows the commit's response
        while (found := [int(record.value()) for record in self.read_all()]) == expected[
            :-2
        ] and time.monotonic() < deadline:
            pass
        assert found == expected, describe_difference(found, expected)
        return f"{self.stored} of {self.number} transactions"


class JavaCounter(Program):
    """drivers/java/Counter.java, which checks its records itself."""

    def __init__(self, log, address, partition):
        try:
            fetched.get("tools", again=False)
            classes = fetched.get("java", again=False)
        except fetched.Missing as missing:
            pytest.skip(str(missing))
        super().__init__(log, "Counter", address, "t", partition, classpath=[classes])
        self.wait_until("its first record", lambda: "writes" in self.output())

    def stop(self):
        self.process.stdin.close()

    def check(self):
        assert self.process.wait(5 * TIMEOUT_SECONDS) == 0, self.output()[-3000:]
        return self.output().splitlines()[-1]
