"""Writes directories.tar.gz. OTTLA_PROGRAM names a program that has no journal."""

import pathlib
import signal
import subprocess
import sys
import tempfile
import time

from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from harness.waiting import eventually  # noqa: E402

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[4] / "bindings-tests"))
from harness.node import Node  # noqa: E402

SETTINGS = ["transaction.state.log.num.partitions=1", "log.cleaner.backoff.ms=100", "log.initial.task.delay.ms=0"]
TOPICS = {
    "plain": {"retention.ms": -1, "segment.ms": 200},
    "compacted": {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": 200},
    "transactional": {"retention.ms": -1},
}


def write(producer, topic, words):
    """Each word is a value, and its first letter the key."""
    for word in words.split():
        producer.produce(topic, word, word[0])
        assert producer.flush(20) == 0


def make(folder, number):
    node = Node(folder, dict(setting.split("=") for setting in SETTINGS)).start()
    try:
        client = {"bootstrap.servers": f"127.0.0.1:{node.port}", "log_level": 0}
        admin, producer = AdminClient(client), Producer(client | {"enable.idempotence": True})
        for created in admin.create_topics([NewTopic(name, 1, 1, config=c) for name, c in TOPICS.items()]).values():
            created.result()
        for plain, compacted in [("p0 p1", "a0 b1 a2"), ("p2 p3 p4", "c3 b4"), ("p5", "d5")]:
            time.sleep(0.5)  # for a new segment
            write(producer, "plain", plain)
            write(producer, "compacted", compacted)
        segments = (folder / "data/compacted-0").glob
        eventually(lambda: all(b"\x04b1" not in path.read_bytes() for path in segments("*.log")))
        for deleted in admin.delete_records([TopicPartition("plain", 0, 3)]).values():
            deleted.result()
        time.sleep(2)  # until the checkpoint has the log start
        write(producer, "plain", "p6 p7")

        settings = client | {"transaction.timeout.ms": 10_000}
        first, second = (Producer(settings | {"transactional.id": id}) for id in ("first", "second"))
        for each in (first, second):
            each.init_transactions(20)
        for each, words, end in [
            (first, "t0 t1", first.commit_transaction),
            (first, "aborted", first.abort_transaction),
            (second, "open", None),
            (first, "t6", first.commit_transaction),
        ]:
            each.begin_transaction()
            write(each, "transactional", words)
            if end:
                end(20)
        time.sleep(0.5)  # for the last marker
    finally:
        node.stop(number)


with tempfile.TemporaryDirectory() as scratch:
    for name, number in [("stopped", signal.SIGTERM), ("killed", signal.SIGKILL)]:
        with tempfile.TemporaryDirectory() as folder:
            make(pathlib.Path(folder), number)
            pathlib.Path(folder, "data").rename(f"{scratch}/{name}")
    owner = ["--owner=0", "--group=0", "--numeric-owner"]
    subprocess.run(["tar", "czSf", HERE / "directories.tar.gz", *owner, "stopped", "killed"], cwd=scratch, check=True)
