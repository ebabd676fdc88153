"""A cluster that repairs and balances itself: scrubs, full and failed disks, and automatic moves."""

import contextlib
import json
import os
import re
import signal
import subprocess
import time

import pytest
from full_disk_test import SmallDisk
from harness.waiting import eventually
from moves_test import RECORDS, fill, has_all_records, partitions, refusal, replicas

pytestmark = pytest.mark.thorough


def report(nodes):
    return " ".join(nodes.run("cluster").split())


def is_in_sync(nodes, topic):
    return not re.search("under-replicated|moving", nodes.run("topic", "describe", topic))


def damage(node, topic, position):
    with open(node.data / f"{topic}-0/00000000000000000000.log", "r+b") as segment:
        eventually(lambda: os.pread(segment.fileno(), 1, position), "the segment is not that long")
        os.pwrite(segment.fileno(), bytes([os.pread(segment.fileno(), 1, position)[0] ^ 0xFF]), position)


def small_disk(cleanup, node, name="data"):
    disk = cleanup.enter_context(contextlib.closing(SmallDisk(node.folder / name)))
    node.before = [*disk.enter, *node.before]
    return disk


def test_a_scrub_finds_damage_and_the_replicas_heal(fleet):
    nodes = fleet().start()
    fill(nodes, "orders", "--partitions", "1")
    assert "Checked 3 replicas" in (text := nodes.run("scrub", "orders")) and "No node has found damage" in text
    for id in (1, 2, 3):
        damage(nodes[id], "orders", id * 500_000)
    found = json.loads(nodes.run("scrub", "--json", check=False).stdout)["damage"]
    assert sorted(entry["node"] for entry in found) == [1, 2, 3]
    eventually(lambda: nodes.total("ottla_replicas_repaired_total") == 3)
    assert nodes.run("scrub").count("repaired") == 3 and has_all_records(nodes, "orders")
    assert report(nodes).endswith("Nothing is wrong.")
    assert 'no topic "order"' in nodes.run("scrub", "order", check=False).stderr


def test_records_that_no_replica_has_are_reported_until_the_report_is_deleted(fleet):
    nodes = fleet({"ottla.scrub.interval.ms": 200}).start()
    fill(nodes, "orders", "--partitions", "1")
    for node in nodes:
        node.stop()
        damage(node, "orders", 1_000_000)
    nodes.start()
    eventually(lambda: "has lost records" in report(nodes) and is_in_sync(nodes, "orders"))
    [file] = [path for node in nodes for path in node.data.glob("ottla.lost.*")]
    _, first, last = file.read_bytes().split(b"\n")[0].decode().split()
    kept = [number for number in range(2000) if not int(first) <= number <= int(last)]
    assert kept and [int(line) for line in nodes.run("consume", "orders").splitlines()] == kept
    assert f"offsets {first} to {last}" in report(nodes) and nodes.run("scrub", check=False).returncode == 3
    file.unlink()
    eventually(lambda: report(nodes).endswith("Nothing is wrong."))


def test_an_only_replica_drops_its_damaged_records_when_it_is_told_to(fleet):
    nodes = fleet(count=1, voter_count=1).start()
    for word in ("tea", "milk", "sugar"):
        nodes.run("produce", "orders", input=word + "\n")
    damage(nodes[1], "orders", 71 + 68)
    assert "damaged" in nodes.run("scrub", check=False).stdout and "unclean.leader.election.enable" in report(nodes)
    nodes.run("topic", "create", "prices")
    assert "orders" not in nodes.run("scrub", "prices")
    nodes.run("config", "set", "topic", "orders", "unclean.leader.election.enable=true")
    eventually(lambda: "offsets 1 to 1" in report(nodes))
    assert nodes.run("consume", "orders") == "tea\nsugar\n"


@pytest.mark.slow
def test_a_leader_with_a_truncated_log_says_that_it_waits_and_loses_nothing(fleet):
    nodes = fleet({"min.insync.replicas": 2}).start()
    fill(nodes, "orders", "--partitions", "1", "--replication-factor", "2")
    leader, follower = (nodes[id] for id in replicas(nodes, "orders")[0])
    follower.stop(signal.SIGKILL), leader.stop(signal.SIGKILL)
    damage(leader, "orders", 100)
    for journal in leader.data.glob("ottla.journal.*"):  # its copies would repair the damage
        journal.unlink()
    leader.launch()
    eventually(lambda: "recovery truncated it" in nodes.run("scrub", "--status", check=False).stdout)
    assert f"orders-0 is damaged on node {leader.id}" in report(nodes)
    # Neither of these may end the wait.
    nodes.run("config", "set", "topic", "orders", "min.insync.replicas=1")
    assert "is damaged" in refusal(nodes, "topic", "alter", "orders", "--replication-factor", "1")
    follower.start().await_ready()
    assert eventually(lambda: report(nodes).endswith("Nothing is wrong.")) and has_all_records(nodes, "orders")


def test_a_full_leader_hands_over_and_returns(fleet):
    nodes = fleet({"min.insync.replicas": 2})
    with contextlib.ExitStack() as cleanup:
        disk = small_disk(cleanup, nodes[1])
        nodes.start()
        nodes.run("topic", "create", "orders")
        nodes.run("topic", "reassign", "orders", "--partition", "0", "--replicas", "1,2,3")
        disk.fill()
        nodes.run("produce", "orders", "--key-separator", ":", input=RECORDS)
        assert "on node 1 is full" in report(nodes) and partitions(nodes, "orders")[0]["leader"] != 1
        assert nodes[1].metrics()["ottla_directories_full"] == 1
        disk.empty()
        assert eventually(lambda: partitions(nodes, "orders")[0]["leader"] == 1) and has_all_records(nodes, "orders")


@pytest.mark.linux("only Linux holds the reserve in a file")
def test_a_single_full_node_says_so_and_starts_and_retention_frees_it(fleet):
    nodes = fleet({"log.segment.delete.delay.ms": 0}, count=1, voter_count=1)
    with contextlib.ExitStack() as cleanup:
        disk = small_disk(cleanup, nodes[1])
        nodes.start()
        fill(nodes, "orders", "--partitions", "1")
        with contextlib.suppress(OSError):  # all that is free, until there is no space
            disk.ballast.write_bytes(bytes(disk.available()))
        eventually(lambda: "on node 1 is full" in report(nodes))
        nodes[1].stop()
        disk.fill()  # also what the node has freed
        nodes.start()
        assert eventually(lambda: "on node 1 is full" in report(nodes)) and has_all_records(nodes, "orders")
        short = ("--set", "delivery.timeout.ms=1000", "--set", "request.timeout.ms=900")
        assert "on node 1 is full" in " ".join(
            nodes.run("produce", "orders", *short, input="1\n", check=False).stderr.split()
        )
        nodes.run("config", "set", "topic", "orders", "retention.ms=1")
        nodes.run("produce", "prices", input="1\n")
        eventually(lambda: report(nodes).endswith("Nothing is wrong."))


def test_the_replicas_of_a_failed_disk_are_rebuilt(fleet):
    nodes = fleet({"min.insync.replicas": 2})
    second = nodes[1].folder / "second"
    nodes[1].data = f"{nodes[1].data},{second}"
    nodes[1].settings["log.flush.offset.checkpoint.interval.ms"] = 100
    nodes.start()
    fill(nodes, "orders", "--partitions", "4")
    assert len(list(second.glob("orders-*"))) == 2
    eventually(lambda: subprocess.run(["rm", "-rf", second], capture_output=True).returncode == 0)
    eventually(lambda: f"The disk of {second} on node 1 has failed" in report(nodes))
    eventually(lambda: len(list(nodes[1].folder.glob("data/orders-*"))) == 4 and is_in_sync(nodes, "orders"))
    nodes.run("topic", "reassign", "orders", "--partition", "0", "--replicas", "1,2,3")
    assert has_all_records(nodes, "orders") and nodes[1].metrics()["ottla_directories_failed"] == 1
    eventually(lambda: subprocess.run(["rm", "-rf", nodes[1].folder / "data"], capture_output=True).returncode == 0)
    assert nodes[1].process.wait(30) != 0 and "holds the metadata log" in nodes[1].log()


def test_a_new_node_gets_its_share_unless_that_is_paused_and_pinned_partitions_stay(fleet):
    nodes = fleet({"ottla.balance.delay.ms": 500, "ottla.balance.dead.node.ms": 1000}, count=4)
    for id in (1, 2, 3):
        nodes[id].launch()
    for id in (1, 2, 3):
        nodes[id].await_ready()
    assert nodes.run("balance", "--pause") == "Automatic moves are paused.\n"
    fill(nodes, "orders", "--partitions", "36")
    nodes.run("topic", "create", "pinned", "--partitions", "12", "--replication-factor", "2")
    for index in range(12):
        nodes.run("topic", "reassign", "pinned", "--partition", str(index), "--replicas", "1", "--no-wait")
    nodes[4].start().await_ready()
    time.sleep(1.5)
    assert "Automatic moves are paused" in report(nodes) and not any(4 in ids for ids in replicas(nodes, "orders"))
    nodes.run("balance", "--resume")
    eventually(lambda: sum(4 in ids for ids in replicas(nodes, "orders")) == 30 and "moving" not in report(nodes))
    assert replicas(nodes, "pinned") == [[1]] * 12 and nodes.total("ottla_balance_moves_total") >= 30

    nodes[4].stop(signal.SIGKILL)
    eventually(lambda: [sorted(ids) for ids in replicas(nodes, "orders")] == [[1, 2, 3]] * 36)
    assert has_all_records(nodes, "orders")
