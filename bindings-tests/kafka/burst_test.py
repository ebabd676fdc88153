"""Ordinary producers send more at once than the smallest memory budget holds. They wait, and lose nothing."""

import collections
import concurrent.futures
import contextlib
import os

import pytest
from node import Node
from writers import TIMEOUT_SECONDS, await_true

PARTITIONS = 5


@pytest.mark.parametrize(("acks", "producers", "count", "size"), [("all", 60, 50, 90_000), ("0", 100, 8, 400_000)])
def test_a_burst_is_stored_and_no_connection_closes(confluent, tmp_path, acks, producers, count, size):
    settings = {"ottla.memory.budget.bytes": 128 * 2**20, "num.partitions": PARTITIONS}
    value, errors = os.urandom(size), []
    with contextlib.closing(Node(tmp_path / "data", settings)) as node:
        config = {"bootstrap.servers": node.address, "acks": acks, "message.timeout.ms": TIMEOUT_SECONDS * 1000}
        clients = [confluent.Producer(config) for _ in range(producers)]
        for client in clients:
            await_true("the topic is not created", lambda: client.list_topics("t", 10).topics["t"].partitions)

        def send(client):
            for at in range(count):
                client.produce("t", value, partition=at % PARTITIONS, on_delivery=lambda error, _: errors.append(error))
            client.flush()

        with concurrent.futures.ThreadPoolExecutor(producers) as pool:
            list(pool.map(send, clients))
        assert collections.Counter(map(str, errors)) == {"None": producers * count}
        clients.clear()  # with acks=0 their records may still be in the sockets

        def stored():
            return node.metrics().get('ottla_topic_records_in_total{topic="t"}')

        await_true("records are lost", lambda: stored() == producers * count)
        metrics = node.metrics()
        assert metrics['ottla_limit_reached_total{limit="connection_memory"}'] == 0
        assert metrics['ottla_limit_reached_total{limit="request_memory"}'] > 0, "the burst was too small to wait"
