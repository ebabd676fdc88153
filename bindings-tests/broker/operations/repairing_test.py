"""A cluster repairs itself under the load of real clients. With --stress it checks the pauses, too."""

import contextlib
import pathlib
import signal
import subprocess
import sys

import pytest
from harness.waiting import eventually
from harness.writers import Load, SyncFloor, Topic
from pauses import ROUNDS, check_pauses

sys.path.append(str(pathlib.Path(__file__).parents[3] / "cluster/cli/tests"))
from harness.fleet import Fleet
from moves_test import partitions, replicas  # noqa: E402
from repair_test import damage, is_in_sync, small_disk  # noqa: E402

SETTINGS = {"min.insync.replicas": 2, "ottla.balance.delay.ms": 500, "ottla.balance.dead.node.ms": 1000}

# Each case prepares the nodes, yields while they start and get their load, and then has its fault. Node 1 leads.


def two_replicas_are_damaged(nodes, _):
    yield
    damage(nodes[1], "t", 100), damage(nodes[2], "t", 3000)
    nodes.run("scrub", "t", check=False)
    eventually(lambda: nodes.total("ottla_replicas_repaired_total") == 2)


def the_leaders_disk_is_full(nodes, cleanup):
    disk = small_disk(cleanup, nodes[1])
    yield
    with contextlib.suppress(OSError):  # the node may take the rest meanwhile, and then the disk is full, too
        disk.ballast.write_bytes(bytes(disk.available() - (256 << 10)))
    eventually(lambda: all(partition["leader"] != 1 for partition in partitions(nodes, "t")))
    disk.empty()
    eventually(lambda: all(partition["leader"] == 1 for partition in partitions(nodes, "t")))


def one_of_the_leaders_disks_fails(nodes, _):
    second = nodes[1].folder / "second"
    nodes[1].data = f"{second.with_name('data')},{second}"
    nodes[1].settings["log.flush.offset.checkpoint.interval.ms"] = 100
    yield
    assert any(second.glob("t-*"))
    eventually(lambda: subprocess.run(["rm", "-rf", second], capture_output=True).returncode == 0)
    eventually(lambda: len(list(nodes[1].folder.glob("data/t-*"))) == 3)


def a_node_joins_and_another_stays_dead(nodes, _):
    yield
    # Another replication factor ends the pin. An automatic move must not overtake the command that waits for it.
    nodes.run("balance", "--pause")
    nodes.run("topic", "alter", "t", "--replication-factor", "2")
    nodes.run("topic", "alter", "t", "--replication-factor", "3")
    nodes.run("balance", "--resume")
    nodes[4].start().await_ready()
    eventually(lambda: any(4 in ids for ids in replicas(nodes, "t")) and is_in_sync(nodes, "t"))
    dead = partitions(nodes, "t")[0]["leader"]
    nodes[dead].stop(signal.SIGKILL)
    eventually(lambda: all(len(ids) == 3 and dead not in ids for ids in replicas(nodes, "t")))


@pytest.mark.parametrize(
    ("case", "pause_max_ms"),
    [
        (two_replicas_are_damaged, 100),
        (the_leaders_disk_is_full, 100),
        (one_of_the_leaders_disks_fails, 100),
        (a_node_joins_and_another_stays_dead, 250),
    ],
)
def test_nothing_is_lost_or_doubled_and_writes_go_on(confluent, tmp_path, case, pause_max_ms):
    pauses, syncs = [], []
    for round in range(ROUNDS):
        with contextlib.ExitStack() as cleanup:
            nodes = cleanup.enter_context(contextlib.closing(Fleet(tmp_path / str(round), SETTINGS, count=4)))
            steps = case(nodes, cleanup)
            next(steps)
            for node in [nodes[id].launch() for id in (1, 2, 3)]:
                node.await_ready()
            Topic(confluent, nodes).await_isr()
            floor = SyncFloor(tmp_path)
            cleanup.callback(floor.stop)
            with Load(confluent, ",".join(node.address for node in nodes.running())) as load:
                next(steps, None)
                eventually(lambda nodes=nodes: is_in_sync(nodes, "t"))
            pauses.append(load.pause_ms), syncs.append(1000 * max(floor.latencies))
    print("\nthe longest bare sync of the same disk meanwhile, in ms:", *(f"{ms:.0f}" for ms in syncs))
    check_pauses(case.__name__, pauses, pause_max_ms)
