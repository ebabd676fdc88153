"""Ordinary producers send more at once than the smallest memory budget holds. They wait, and lose nothing."""

import collections
import os
import pathlib
import signal

import pytest
from harness.node import Node
from harness.waiting import eventually
from harness.writers import TIMEOUT_SECONDS

PARTITIONS = 5


def sockets_with_unread_bytes(node):
    port = f":{int(node.address.rpartition(':')[2]):04X}"
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return len({row[2] for row in rows if row[1].endswith(port) and int(row[4].partition(":")[2], 16) > 10_000})


def send_at_once(confluent, node, acks, producer_count, count, size):
    """Each producer sends a small record to connect, and then the others. It returns when all are stored."""
    settings = {"bootstrap.servers": node.address, "acks": acks, "message.timeout.ms": 2000 * TIMEOUT_SECONDS}
    producers, value, errors = [confluent.Producer(settings) for _ in range(producer_count)], os.urandom(size), []
    for producer in producers:
        producer.produce("t", b"", on_delivery=lambda error, _: errors.append(str(error)))
        producer.flush()
    node.process.send_signal(signal.SIGSTOP)  # so that the requests arrive together, however slow the producers are
    try:
        for producer in producers:
            for at in range(1, count):
                producer.produce("t", value, partition=at % PARTITIONS, on_delivery=lambda e, _: errors.append(str(e)))
        eventually(lambda: sockets_with_unread_bytes(node) == producer_count, "the producers send nothing")
    finally:
        node.process.send_signal(signal.SIGCONT)
    for producer in producers:
        producer.flush()
    assert collections.Counter(errors) == {"None": producer_count * count}
    stored = 'ottla_topic_records_in_total{topic="t"}'  # with acks=0 they may still be in the sockets
    eventually(lambda: node.metrics()[stored] == producer_count * count, "records are lost")


@pytest.mark.parametrize(("acks", "producers", "count", "size"), [("all", 60, 50, 90_000), ("0", 100, 8, 400_000)])
def test_a_burst_is_stored_and_no_connection_closes(confluent, tmp_path, acks, producers, count, size):
    settings = {"ottla.memory.budget.bytes": 128 * 2**20}
    with Node(tmp_path, settings) as node:
        admin = confluent.admin.AdminClient({"bootstrap.servers": node.address})
        admin.create_topics([confluent.admin.NewTopic("t", PARTITIONS)])["t"].result(TIMEOUT_SECONDS)
        send_at_once(confluent, node, acks, producers, count, size)
        metrics = node.metrics()
        assert metrics['ottla_limit_reached_total{limit="connection_memory"}'] == 0
        assert metrics['ottla_limit_reached_total{limit="request_memory"}'] > 0, "the burst was too small to wait"
