"""A worker copies records exactly once, although both the worker and the node are killed again and again."""

import contextlib
import json
import signal
import time

import pytest
from harness.transactors import TRANSACTORS, transactor

PARTITIONS = 2
COUNT = 600  # records per partition
LONGEST_SECONDS = 60


class Worker:
    """Copies "in" to "out" until it is killed. A worker that gives up because of a failed transaction is replaced."""

    def __init__(self, name, address):
        self.name, self.address = name, address
        self.start()

    def start(self):
        self.driver = transactor(self.name, self.address)
        self.driver.process.stdin.write(
            json.dumps({"do": "work", "source": "in", "target": "out", "group": "workers", "id": "worker"}) + "\n"
        )
        self.driver.process.stdin.flush()

    def restart_if_failed(self):
        if not self.driver.responses.empty():
            self.kill()
            self.start()

    def kill(self):
        self.driver.process.kill()
        self.driver.process.wait()


class Records:
    """The records that were written, and those that were copied so far."""

    def __init__(self, client):
        self.client, self.sent = client, 0
        for topic in ("in", "out"):
            client.call("create", topic=topic, partitions=PARTITIONS)
        client.call("init", name="source", id="source", timeout_ms=10_000)

    def add(self, count):
        self.client.call("begin", name="source")
        for partition in range(PARTITIONS):
            self.client.call(
                "send",
                name="source",
                topic="in",
                partition=partition,
                values=[str(i) for i in range(self.sent, self.sent + count)],
            )
        self.client.call("end", name="source", commit=True)
        self.sent += count

    def out(self, partition, count, timeout_ms=1000):
        return self.client.call(
            "read", topic="out", partition=partition, count=count, committed=True, timeout_ms=timeout_ms
        )["values"]

    def awaited(self, worker, count):
        """The copied records, once there are `count` in each partition."""
        deadline = time.monotonic() + LONGEST_SECONDS
        for partition in range(PARTITIONS):
            while len(read := self.out(partition, count)) < count:
                assert time.monotonic() < deadline, f"{len(read)} of {count} in {LONGEST_SECONDS} s"
                worker.restart_if_failed()
            yield read


@pytest.mark.parametrize("name", TRANSACTORS)
def test_records_are_copied_exactly_once_though_worker_and_node_are_killed(name, standalone):
    with contextlib.closing(transactor("confluent-kafka", standalone.address)) as client:
        records = Records(client)
        worker = Worker(name, standalone.address)
        try:
            for after, victim in ((0.05, "worker"), (0.2, "node"), (0.1, "worker"), (0.01, None)):
                seen = records.sent
                records.add(COUNT // 4)
                list(records.awaited(worker, seen + 1))  # it works: some of the new records are copied
                time.sleep(after)
                if victim == "worker":
                    worker.kill()
                    worker.start()
                if victim == "node":
                    standalone.restart(by=signal.SIGKILL)
            for read in records.awaited(worker, records.sent):
                assert read == [str(i) for i in range(records.sent)]
            worker.kill()
            for partition in range(PARTITIONS):
                assert len(records.out(partition, records.sent + 1)) == records.sent
        finally:
            worker.kill()
