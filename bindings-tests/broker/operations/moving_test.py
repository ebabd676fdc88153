"""Replicas move under the load of real clients. With --stress it checks the pauses of an idle machine."""

import contextlib

from harness.fleet import Fleet
from harness.writers import Load, Topic
from pauses import ROUNDS, check_pauses

COMMANDS = (
    "balance",
    "cluster drain 1",
    "cluster drain 1 --cancel",
    "topic alter t --replication-factor 4",
    "topic reassign t --partition 0 --replicas 1,4,2",
    "topic alter t --replication-factor 2",
)


def test_nothing_is_lost_or_doubled_and_writes_go_on(confluent, tmp_path):
    with contextlib.closing(Fleet(tmp_path, {"min.insync.replicas": 2}, count=4)) as nodes:
        nodes.start()
        Topic(confluent, nodes).await_isr()
        with Load(confluent, nodes.address) as load:
            for command in COMMANDS * ROUNDS:
                nodes.run(*command.split())
                load.ticker.await_more(50)
    check_pauses("moves", [load.pause_ms], 100)
