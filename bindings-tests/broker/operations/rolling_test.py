"""What an orchestrator does to a cluster under load, when it knows the nodes only by their probes.

With --stress it repeats that, and checks the pauses of an idle machine: `make bench-failover`.
"""

import contextlib
import signal
import time

import pytest
from harness.cli import OTTLA
from harness.fleet import NEXT_RELEASE, Fleet
from harness.writers import Load, Topic
from pauses import ROUNDS, check_pauses


def start_until_ready(node):
    deadline = time.monotonic() + 120
    node.launch()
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
        with contextlib.closing(Fleet(tmp_path / str(round), {"min.insync.replicas": 2})) as nodes:
            nodes.start()
            Topic(confluent, nodes, leader=round // 2 % 3 + 1).await_isr()
            with Load(confluent, nodes.address) as load:
                act(nodes, round)
            pauses.append(load.pause_ms)
    check_pauses(act.__name__, pauses, pause_max_ms)
