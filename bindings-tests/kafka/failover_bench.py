"""Measures the longest gap between acknowledged writes while accidents happen to three nodes. Run it by hand, on an idle machine:

    make gaps ROUNDS=20

One producer writes a record every 5 ms, with acks=all and idempotence. Its time-outs are short, because a client learns of a silent
leader only by them. Each round has a new cluster. In the end every record must be there, once and in order.
"""

import contextlib
import os
import signal
import statistics

import pytest

from node import Nodes
from writers import Ticker, Topic

ROUNDS = int(os.environ.get("OTTLA_ROUNDS", "20"))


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
