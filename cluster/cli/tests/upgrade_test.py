"""Rolling upgrades: the feature ottla.version, with a build of the program that supports a higher level."""

import json
import pathlib
import signal
import subprocess

import suite
from harness.cli import OTTLA
from harness.fleet import NEXT_RELEASE
from harness.waiting import eventually

LEVELS = pathlib.Path(__file__).resolve().parent / "testdata/levels"


def roll(nodes, program):
    for node in nodes:
        assert node.stop() == 0
        node.program = program
        node.start().await_ready()


def contents(folder):
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes()) for path in folder.rglob("*")}


def finalized_features(nodes):
    return json.loads(nodes.run("upgrade", "--json"))["finalizedFeatures"]


def levels(nodes):
    return {node.metrics()["ottla_version_finalized"] for node in nodes.running()}


def test_a_rollback_is_possible_until_an_operator_finalizes(fleet):
    nodes = fleet().start()
    nodes.run("produce", "orders", input="tea\n")
    [first] = levels(nodes)
    assert first == nodes[1].metrics()["ottla_version_supported"]
    roll(nodes, NEXT_RELEASE)
    assert levels(nodes) == {first}
    assert "ottla upgrade finalize" in " ".join(nodes.run("cluster", "--check").split())
    roll(nodes, OTTLA)
    assert "finalize" not in nodes.run("cluster")

    roll([nodes[1], nodes[2]], NEXT_RELEASE)
    refused = nodes.run("upgrade", "finalize", "--level", "100", check=False)
    assert refused.returncode == 1 and "3" in refused.stderr and levels(nodes) == {first}
    roll([nodes[3]], NEXT_RELEASE)
    nodes.run("upgrade", "finalize")
    eventually(lambda: levels(nodes) == {100})

    nodes[2].stop(signal.SIGKILL)
    nodes[2].program = OTTLA
    before = contents(nodes[2].data)
    done = subprocess.run(nodes[2].command(), capture_output=True, text=True, timeout=30)
    assert contents(nodes[2].data) == before, "the directory was changed"
    assert done.returncode == 1
    assert "has finalized ottla.version 100, and Ottla " in done.stderr and f"levels 0 to {first:.0f}." in done.stderr

    # With an empty directory, the controller refuses it.
    nodes[2].data = nodes[2].folder / "empty"
    done = subprocess.run(nodes[2].command(), capture_output=True, text=True, timeout=30)
    assert done.returncode == 1 and "does not support ottla.version at level 100" in done.stderr
    assert nodes.run("consume", "orders") == "tea\n"


def test_nodes_send_no_end_offsets_before_their_level_is_finalized(fleet):
    nodes = fleet({"ottla.initial.version": 0, "ottla.metrics.lag.interval.ms": 100}).start()
    lag = 'ottla_group_lag_records{group="billing",topic="orders"}'
    nodes.run("topic", "create", "orders", "--partitions", "3")
    nodes.run("group", "reset", "billing", "orders", "--to", "earliest")
    nodes.run("produce", "orders", "--key-separator", ":", input="".join(f"{key}:tea\n" for key in range(60)))
    turns = nodes[1].metrics()["ottla_turns_total"]
    eventually(lambda: nodes[1].metrics()["ottla_turns_total"] > turns + 100)
    assert levels(nodes) == {0} and nodes.total(lag) == 0, "a message was sent before its level"
    assert "share.version" not in finalized_features(nodes)
    nodes.run("upgrade", "finalize")
    eventually(lambda: nodes.total(lag) == 60)
    eventually(lambda: finalized_features(nodes).items() >= {("share.version", 2), ("streams.version", 1)})


def uploaded_count(nodes):
    return json.loads(nodes.run("tier", "describe", "clicks", "--json"))["remoteEndOffset"]


def test_a_node_starts_on_the_data_directory_of_every_level(fleet, tmp_path):
    (tmp_path / "bucket").mkdir()
    tiering = {"ottla.remote.url": f"file:{tmp_path}/bucket", "ottla.remote.upload.ms": 0}
    nodes = fleet(tiering | {"remote.log.manager.task.interval.ms": 100}, count=1, voter_count=1).start()
    node = nodes[1]
    highest = int(node.metrics()["ottla_version_supported"])
    if suite.options.update:
        nodes.run("topic", "create", "orders", "--set", "retention.ms=-1")
        nodes.run("produce", "orders", input="tea\nmilk\n")
        nodes.run("group", "reset", "billing", "orders", "--to", "1")
        nodes.run("topic", "create", "clicks", "--set", "retention.ms=-1", "--set", "remote.storage.enable=true")
        nodes.run("produce", "clicks", input="home\n")
        eventually(lambda: uploaded_count(nodes) == 1)
        node.stop()
        archive = LEVELS / f"{highest}.tar.gz"
        subprocess.run(
            ["tar", "czf", archive, "--owner=0", "--group=0", "--numeric-owner", "."], cwd=node.data, check=True
        )
        node.start().await_ready()
    node.settings["offsets.retention.minutes"] = 2**31 - 1
    node.settings["ottla.metrics.lag.interval.ms"] = 100
    for level in range(1, highest + 1):
        node.wipe()
        node.data.mkdir()
        subprocess.run(["tar", "xzf", LEVELS / f"{level}.tar.gz", "--no-same-owner"], cwd=node.data, check=True)
        node.start().await_ready()
        assert levels(nodes) == {level}
        assert nodes.run("consume", "orders") == "tea\nmilk\n"
        assert level < 3 or uploaded_count(nodes) == 1
        eventually(lambda: nodes.total('ottla_group_lag_records{group="billing",topic="orders"}') == 1)
