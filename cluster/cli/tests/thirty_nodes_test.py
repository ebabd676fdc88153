"""Thirty processes that are linked by RPC. This takes a while, so `make test` leaves it out."""

import concurrent.futures
import itertools
import json
import signal
import subprocess

import pytest
from harness.cli import OTTLA, ottla, output_of
from harness.node import Node
from harness.waiting import eventually

pytestmark = pytest.mark.slow


def test_thirty_processes_survive_the_loss_of_a_tenth(node, tmp_path):
    first = node()
    nodes = {1: first}

    def join(number):
        joined = Node(tmp_path / str(number), {"ottla.join": first.address}).start()
        nodes[joined.id] = joined

    def at():
        return "--bootstrap-server", ",".join(f"127.0.0.1:{each.port}" for each in nodes.values())

    def describe():
        return json.loads(output_of("cluster", "--json", *at()))

    writer = None
    try:
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(join, range(2, 31)))
        assert sorted(nodes) == list(range(1, 31))
        output_of("topic", "create", "t", "--partitions", "60", "--replication-factor", "3", *at())
        eventually(lambda: describe()["problems"] == [])
        cluster = describe()
        voters = [each["id"] for each in cluster["nodes"] if each["roles"] != ["broker"]]
        assert len(voters) == 3
        # The controller goes first. A partition takes writes with two of its three replicas.
        others = [id for id in nodes if id not in voters]
        replica_sets = [set(each["replicas"]) for each in cluster["partitions"]]
        candidates = ([cluster["controllerId"], *pair] for pair in itertools.combinations(others, 2))
        victims = next(three for three in candidates if all(len(ids.intersection(three)) < 2 for ids in replica_sets))

        writer = subprocess.Popen(
            [OTTLA, "produce", "t", "--key-separator", ":", *at()], stdin=subprocess.PIPE, text=True
        )
        count = 0

        def write():
            nonlocal count
            writer.stdin.write("".join(f"{value}:{value}\n" for value in range(count, count + 600)))
            writer.stdin.flush()
            count += 600

        def has_failed_over(victim):
            write()
            return all(each["leader"] in nodes and victim not in each["isr"] for each in describe()["partitions"])

        for victim in victims:
            write()
            nodes.pop(victim).stop(signal.SIGKILL)
            eventually(lambda: has_failed_over(victim))
        write()
        writer.stdin.close()
        assert writer.wait(120) == 0, "every record is acknowledged"
        read = ottla("consume", "t", *at())
        assert sorted(int(line) for line in read.stdout.splitlines()) == list(range(count)), read.stderr
    finally:
        if writer is not None:
            writer.kill()
        for each in nodes.values():
            each.stop(signal.SIGKILL)
