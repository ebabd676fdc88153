"""What an orchestrator does to a cluster under load, when it knows the nodes only by their probes.

With OTTLA_ROUNDS it repeats that, and checks the pauses of an idle machine: `make bench-failover`.
"""

import contextlib
import os
import pathlib
import signal
import sys
import time

import pytest
from writers import Counter, Ticker, Topic

sys.path.append(str(pathlib.Path(__file__).parents[2] / "cluster/cli/tests"))
from fleet import NEXT_RELEASE, Fleet  # noqa: E402
from node_program import OTTLA  # noqa: E402

ROUNDS = int(os.environ.get("OTTLA_ROUNDS", "1"))


def start_until_ready(node):
    deadline = time.monotonic() + 120
    node.start()
    while not node.is_ready():  # without a pause: the next step comes as early as it can
        assert time.monotonic() < deadline, node.log()


def roll(nodes, program):
    for node in nodes:
        assert node.stop() == 0
        node.program = program
        start_until_ready(node)


def restart_upgrade_and_roll_back(nodes, _):
    for program in (OTTLA, NEXT_RELEASE, OTTLA, NEXT_RELEASE):
        roll(nodes, program)
    nodes.run("upgrade", "finalize")


def wipe_one_and_kill_the_next(nodes, round):
    wiped, killed = nodes[round % 3 + 1], nodes[(round + 1 + round // 3 % 2) % 3 + 1]
    wiped.wipe()
    start_until_ready(wiped)
    killed.stop(signal.SIGKILL)


@pytest.mark.parametrize(
    ("act", "pause_max_ms"), [(restart_upgrade_and_roll_back, 100), (wipe_one_and_kill_the_next, 250)]
)
def test_nothing_is_lost_and_writes_go_on(confluent, tmp_path, act, pause_max_ms):
    pauses = []
    for round in range(ROUNDS):
        (tmp_path / str(round)).mkdir()
        with contextlib.closing(Fleet(tmp_path / str(round), {"min.insync.replicas": 2})) as nodes:
            nodes.start()
            Topic(confluent, nodes, leader=round // 2 % 3 + 1).await_isr()
            ticker, counter = (
                Ticker(confluent, nodes.address, 0),
                Counter(confluent, nodes.address, 1, rest_seconds=0.02),
            )
            try:
                ticker.await_more(100)
                act(nodes, round)
                ticker.await_more(100)
            finally:
                ticker.stop(), counter.stop()
            counter.check()
            pauses.append(ticker.longest_pause_ms())
    print(f"\n{act.__name__}: longest pauses in ms:", *(f"{pause:.0f}" for pause in pauses))
    assert max(pauses) <= (pause_max_ms if "OTTLA_ROUNDS" in os.environ else 10_000)
