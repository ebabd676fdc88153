"""Replicas move under the load of real clients. With OTTLA_ROUNDS it checks the pauses of an idle machine."""

import contextlib
import os
import pathlib
import sys

from writers import Counter, Ticker, Topic

sys.path.append(str(pathlib.Path(__file__).parents[2] / "cluster/cli/tests"))
from fleet import Fleet  # noqa: E402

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
        ticker, counter = Ticker(confluent, nodes.address, 0), Counter(confluent, nodes.address, 1, rest_seconds=0.02)
        try:
            for command in COMMANDS * int(os.environ.get("OTTLA_ROUNDS", "1")):
                ticker.await_more(50)
                nodes.run(*command.split())
            ticker.await_more(50)
        finally:
            ticker.stop(), counter.stop()
        counter.check()
        pause_ms = ticker.longest_pause_ms()
    print(f"\nlongest pause in ms: {pause_ms:.0f}")
    assert pause_ms <= (100 if "OTTLA_ROUNDS" in os.environ else 10_000)
