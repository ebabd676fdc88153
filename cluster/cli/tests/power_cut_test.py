"""Three real nodes lose their power at once, under load. Each has a disk of its own (loop_disks.py).

`--count` sets the number of power cuts.
"""

import contextlib
import itertools
import random
import signal
import time

import confluent_kafka
import pytest
import suite
from harness.loop_disks import loop_disks

TOPIC, PARTITIONS = "orders", 50
PATIENCE_SECONDS = 60
SETTINGS = {
    "ottla.journal.file.bytes": 256 << 10,
    "log.flush.offset.checkpoint.interval.ms": 1000,
    "min.insync.replicas": 2,
}


@pytest.fixture
def disks(tmp_path):
    with loop_disks(tmp_path) as made:
        yield made


class Writer:
    """One idempotent producer, which outlives the power cuts and repeats what was not acknowledged."""

    def __init__(self, address):
        quick = {"reconnect.backoff.max.ms": 200, "retry.backoff.max.ms": 200, "log_level": 0}
        settings = {"bootstrap.servers": address, "enable.idempotence": True, "acks": "all", "linger.ms": 1}
        self.producer = confluent_kafka.Producer(settings | quick)
        self.numbers = itertools.count()
        self.acknowledged, self.errors = {}, []  # (partition, offset) by the record's number

    def on_delivery(self, error, record):
        if error:
            self.errors.append(error)
        else:
            self.acknowledged[int(record.key())] = (record.partition(), record.offset())

    def send(self, partition):
        number = next(self.numbers)
        self.producer.produce(TOPIC, value_of(number), str(number), partition, on_delivery=self.on_delivery)

    def write(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for _ in range(5 if len(self.producer) < 500 else 0):
                self.send(random.randrange(PARTITIONS))
            self.producer.poll(0)
            time.sleep(0.002)


def value_of(number):
    """A few are so large that their log syncs its own file, and the journal gets no copy."""
    return b"%09d " % number * (30_000 if number % 2000 == 1999 else 1 + number % 50)


def read_all(address, partitions=PARTITIONS):
    """(partition, offset) by the record's number."""
    settings = {"bootstrap.servers": address, "group.id": "unused", "enable.auto.commit": False, "log_level": 0}
    settings |= {"enable.partition.eof": True, "check.crcs": True, "auto.offset.reset": "error"}
    settings |= {"fetch.wait.max.ms": 10, "fetch.error.backoff.ms": 50, "fetch.queue.backoff.ms": 10}
    found, ended, end = {}, set(), time.monotonic() + PATIENCE_SECONDS
    with contextlib.closing(confluent_kafka.Consumer(settings)) as consumer:
        consumer.assign([confluent_kafka.TopicPartition(TOPIC, partition, 0) for partition in range(partitions)])
        while len(ended) < partitions:
            assert time.monotonic() < end, f"only the partitions {ended} were read to their ends"
            for record in consumer.consume(1000, 0.05):
                if error := record.error():
                    assert error.code() == error._PARTITION_EOF, error
                    ended.add(record.partition())
                    continue
                number = int(record.key())
                assert number not in found, f"record {number} is stored twice"
                assert record.value() == value_of(number)
                found[number] = (record.partition(), record.offset())
    return found


@pytest.mark.slow
def test_a_power_cut_of_all_nodes_loses_no_acknowledged_record(disks, fleet):
    nodes = fleet(SETTINGS)
    for node, disk in zip(nodes, disks):
        node.data, node.before = disk.folder / "data", disk.enter
    nodes.start()
    options = ["--partitions", str(PARTITIONS), "--replication-factor", "3", "--set", "ottla.durability=persisted"]
    nodes.run("topic", "create", TOPIC, *options)
    writer = Writer(nodes.address)

    for cut in range(1, suite.count(2, 50) + 1):
        end = time.monotonic() + PATIENCE_SECONDS
        while not all(node.metrics()["ottla_journal_checkpoints_total"] > 0 for node in nodes):
            assert time.monotonic() < end, "a journal has no checkpoint"
            writer.write(0.1)
        writer.write(random.uniform(0.05, 1.5))  # no seed could repeat the nodes' timing
        for disk in random.sample(disks, len(disks)):
            disk.cut_power()
        for node in nodes:
            node.stop(signal.SIGKILL)
        for disk in disks:
            disk.remount()
        nodes.start()

        # A new leader may hide records until its followers have confirmed them. An acknowledgement comes after that.
        for partition in range(PARTITIONS):
            writer.send(partition)
        assert writer.producer.flush(PATIENCE_SECONDS) == 0 and writer.errors == [], f"after power cut {cut}"
        found = read_all(nodes.address)
        lost = {number: place for number, place in writer.acknowledged.items() if number not in found}
        assert not lost, f"power cut {cut} has lost {len(lost)} of {len(writer.acknowledged)} acknowledged records"
        moved = [(place, found[number]) for number, place in writer.acknowledged.items() if found[number] != place]
        assert not moved, f"after power cut {cut}, records are stored elsewhere than their delivery reports say"
    print(f"{cut} power cuts have lost none of {len(writer.acknowledged)} acknowledged records")


@pytest.mark.slow
def test_a_node_starts_with_a_full_journal_after_a_power_cut(disks, fleet):
    """With --stress, the journal has its default size."""
    partitions, size = suite.stress(100, 1000), suite.stress(4, 64) << 20
    nodes = fleet({"ottla.journal.file.bytes": size, "log.flush.offset.checkpoint.interval.ms": 3_600_000}, 1, 1)
    node, disk = nodes[1], disks[0]
    disk.run("sh", "-c", f"umount {disk.folder} && truncate --size=8G {disk.image} && mkfs.ext4 -qF {disk.image}")
    disk.mount()  # a smaller disk would get a smaller journal
    node.data, node.before = disk.folder / "data", disk.enter
    nodes.start()
    nodes.run("topic", "create", TOPIC, "--partitions", str(partitions))
    writer = Writer(nodes.address)
    while (filled := node.metrics()["ottla_journal_bytes"]) < 0.7 * size:  # each copy counts a little more
        for _ in range(size >> 14):
            writer.send(random.randrange(partitions))
        assert writer.producer.flush(PATIENCE_SECONDS) == 0 and writer.errors == []
    assert node.metrics()["ottla_journal_checkpoints_total"] == 0
    disk.cut_power()
    node.stop(signal.SIGKILL)
    disk.remount()

    began = time.monotonic()
    nodes.start()
    ready = time.monotonic() - began
    assert read_all(nodes.address, partitions) == writer.acknowledged
    read = time.monotonic() - began
    print(f"{filled / 2**20:.0f} MiB of journal: ready after {ready:.1f} s, all read after {read:.1f} s")
