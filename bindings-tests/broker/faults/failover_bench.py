"""Measures failover time: the longest pause between acknowledged writes while three nodes have faults. Run it by hand,
on an idle machine:

    make bench-failover COUNT=20

One producer writes a record every 5 ms, with acks=all and idempotence. Its time-outs are short, because a client
notices an unresponsive leader only by them. Each round has a new cluster. In the end every record must be there, once
and in order.
"""

import contextlib
import signal
import statistics

import pytest
import suite
from harness.fleet import StaticFleet
from harness.writers import Ticker, Topic

ROUNDS = suite.count(20, 20)


def kill(nodes, topic):
    nodes.kill(topic.await_isr())


def pause_leader(nodes, topic):
    nodes[topic.await_isr()].process.send_signal(signal.SIGSTOP)


def restart_in_turn(nodes, topic):
    for id in (1, 2, 3):
        nodes[id].restart()
        topic.await_isr()


def kill_all(nodes, _):
    nodes.kill(1, 2, 3)
    nodes.start(1, 2, 3)


@pytest.mark.parametrize("fault", [kill, pause_leader, restart_in_turn, kill_all])
def test_failover_time(confluent, tmp_path, fault):
    pauses = []
    for round in range(ROUNDS):
        with contextlib.ExitStack() as stack:
            nodes = StaticFleet(tmp_path / str(round), {"min.insync.replicas": 2})
            stack.callback(nodes.close)
            nodes.start()
            # Node 1 is the first controller. So in every third round the leader is the controller, too.
            topic = Topic(confluent, nodes, leader=round % 3 + 1)
            topic.await_isr()
            ticker = Ticker(confluent, nodes.address, 0)
            stack.callback(ticker.stopping.set)
            ticker.await_more(100)
            fault(nodes, topic)
            ticker.await_more(100)
            ticker.stop()
            pauses.append(ticker.longest_pause_ms())
    print(
        f"\n{fault.__name__}: median {statistics.median(pauses):.0f} ms, worst {max(pauses):.0f} ms; all:",
        *(f"{pause:.0f}" for pause in pauses),
    )
