"""Measures the longest gap between acknowledged writes while accidents happen to three nodes. Run it by hand, on an idle machine:

    make gaps ROUNDS=20

One producer writes a record every 5 ms, with acks=all and idempotence. Its time-outs are short, because a client learns of a silent
leader only by them. Each round has a new cluster. In the end every record must be there, once and in order.
"""

import contextlib
import os
import signal
import statistics
import time

import pytest

from node import Nodes
from writers import PATIENCE, Topic, Writer

ROUNDS = int(os.environ.get("OTTLA_ROUNDS", "20"))
HASTY = {
    "acks": "all",
    "enable.idempotence": True,
    # If its only connection ends, librdkafka 2.16 opens another one at once, but may not ask for the leader until its next scan.
    # Scans are a second apart, and that second would be measured instead of the cluster.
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


class Ticker(Writer):
    """Writes 0, 1, 2 and so on, and notes when each is acknowledged."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.producer = self.confluent.Producer(self.settings | HASTY)
        self.sent, self.times = 0, []
        self.start()

    def delivered(self, error, _):
        self.times.append(time.monotonic())
        if error:
            self.failures.append(str(error))

    def step(self):
        self.producer.produce("t", b"%d" % self.sent, partition=self.partition, on_delivery=self.delivered)
        self.sent += 1
        until = time.monotonic() + 0.005
        while (left := until - time.monotonic()) > 0:
            self.producer.poll(max(left, 0.001))

    def await_more(self, count):
        wanted, deadline = self.sent + count, time.monotonic() + PATIENCE
        while len(self.times) < wanted:
            assert time.monotonic() < deadline, "nothing is acknowledged any more"
            time.sleep(0.05)

    def longest_gap_ms(self):
        assert self.producer.flush(PATIENCE) == 0 and not self.failures
        assert [int(record.value()) for record in self.read_all()] == list(range(self.sent))
        return 1000 * max(later - earlier for earlier, later in zip(self.times, self.times[1:]))


def kill(nodes, topic):
    nodes.kill(topic.await_in_sync())


def silence(nodes, topic):
    nodes[topic.await_in_sync()].process.send_signal(signal.SIGSTOP)


def restart_in_turn(nodes, topic):
    for id in (1, 2, 3):
        nodes[id].restart()
        topic.await_in_sync()


def kill_all(nodes, _):
    nodes.kill(1, 2, 3)
    nodes.start(1, 2, 3)


@pytest.mark.parametrize("accident", [kill, silence, restart_in_turn, kill_all])
def test_gap(confluent, tmp_path, accident):
    gaps = []
    for round in range(ROUNDS):
        with contextlib.ExitStack() as stack:
            nodes = Nodes(tmp_path / str(round), {"min.insync.replicas": 2})
            stack.callback(nodes.kill, 1, 2, 3)
            # Node 1 is the first controller. So in every third round the leader is the controller, too.
            topic = Topic(confluent, nodes, leader=round % 3 + 1)
            topic.await_in_sync()
            ticker = Ticker(confluent, nodes.address, 0)
            stack.callback(ticker.stopping.set)
            ticker.await_more(100)
            accident(nodes, topic)
            ticker.await_more(100)
            ticker.stop()
            gaps.append(ticker.longest_gap_ms())
    print(f"\n{accident.__name__}: median {statistics.median(gaps):.0f} ms, worst {max(gaps):.0f} ms; all:", *(f"{gap:.0f}" for gap in gaps))
