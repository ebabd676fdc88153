"""The commands whose exit code is an answer: `ottla cluster --check`, `--wait` and `can-stop`."""

import json
import subprocess
import time

import pytest
from fake_node import FakeNode, cluster_state, replica
from harness.cli import OTTLA, ottla, output_of
from harness.node import reserved_port
from harness.waiting import eventually

THREE = [replica(1), replica(2), replica(3)]
SILENT = [replica(1), replica(2), replica(3, last_fetch=9_000)]
LAGGING = [replica(1), replica(2), replica(3, end=60, caught_up=11_000)]
ALL = [1, 2, 3]


def answer(state, *words):
    node = FakeNode(state)
    done = ottla("cluster", *words, "--bootstrap-server", node.address)
    node.close()
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def with_quorum_error(code):
    state = cluster_state(THREE)
    for broker in state["DescribeCluster"]["brokers"]:
        broker.update(host="127.0.0.1", port=1)
    return {**state, "DescribeQuorum": {"errorCode": code}}


def with_host(host):
    state = cluster_state(THREE)
    state["DescribeCluster"]["brokers"][0]["host"] = host
    return state


@pytest.mark.parametrize(
    "state, plain, checked, text",
    [
        (cluster_state(THREE), 0, 0, "Nothing is wrong."),
        (cluster_state(THREE[:2]), 0, 0, "There are two voters"),
        (with_host("no such host"), 0, 0, "cannot resolve that name"),
        (cluster_state(THREE, fenced=[3]), 0, 3, "Node 3 is down"),
        (cluster_state(LAGGING), 0, 3, "lags the leader"),
        (cluster_state(THREE, partitions=[(1, ALL, [1, 2])]), 0, 3, "under-replicated"),
        (with_quorum_error(7), 1, 1, "The metadata quorum has no leader"),
        (with_quorum_error(31), 0, 1, "this user needs a describe ACL on the cluster"),
    ],
    ids=["healthy", "two voters", "unknown host", "down", "slow voter", "under-replicated", "no quorum", "denied"],
)
def test_the_exit_code_of_a_check(state, plain, checked, text):
    assert answer(state)[0] == plain
    code, said = answer(state, "--check")
    assert code == checked and text in said


def test_a_wait_that_is_in_vain_prints_the_last_state_once():
    began = time.monotonic()
    code, said = answer(cluster_state(THREE, fenced=[3]), "--wait", "1")
    assert code == 3 and said.count("Node 3 is down") == 1 and time.monotonic() - began >= 1
    done = ottla("cluster", "--wait", "0", "--bootstrap-server", "127.0.0.1:1")
    assert done.returncode == 1 and "no node responds" in done.stderr
    assert ottla("cluster", "--wait", "soon").returncode == 2


def test_a_wait_may_begin_before_the_node_runs(node):
    address = f"127.0.0.1:{reserved_port()}"
    command = [OTTLA, "cluster", "--wait", "--bootstrap-server", address]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as waiting:
        with pytest.raises(subprocess.TimeoutExpired):
            waiting.wait(0.3)
        node(f"listeners=PLAINTEXT://{address}")
        assert waiting.stdout.read().endswith("Nothing is wrong.\n")
    assert waiting.returncode == 0


def three_with(partition, voters=THREE, **more):
    return cluster_state(voters, partitions=[partition], min_isr=2, **more)


@pytest.mark.parametrize(
    "state, nodes, code, text",
    [
        (three_with((1, ALL, ALL)), "1", 0, "Yes, node 1 can stop now."),
        (three_with((1, ALL, [1, 2])), "3", 0, "Yes"),
        (three_with((1, ALL, [1, 2]), SILENT, fenced=[3]), "3", 0, "Yes"),
        (cluster_state(LAGGING, [replica(4)]), "4", 0, "Yes"),
        (three_with((1, ALL, [1, 2])), "2", 3, "min.insync.replicas. Wait for the replicas on node 3"),
        (three_with((1, [1], [1])), "1", 3, "Partition t-0 would be offline"),
        (three_with((1, ALL, ALL)), "1 2", 3, "No, nodes 1 and 2 cannot stop now. ! The metadata quorum would lose"),
        (three_with((1, ALL, ALL), SILENT), "2", 3, "Partition t-0 would refuse writes"),
        (cluster_state(SILENT), "2", 3, "1 of 3 voters would be up and caught up. Wait for node 3"),
        (cluster_state(LAGGING), "2", 3, "would lose its majority"),
        (cluster_state(THREE, fenced=[3]), "2", 3, "would lose its majority"),
        (cluster_state(THREE, [replica(3)]), "2", 3, "would lose its majority"),
        (cluster_state(THREE[:2]), "2", 3, "You need three voters"),
        (cluster_state(THREE), "1 7", 1, "the cluster has no node 7, only nodes 1, 2 and 3"),
        (with_quorum_error(7), "1", 1, "cannot tell: the metadata quorum has no leader"),
        (with_quorum_error(31), "1", 1, "cannot tell: this user may not describe"),
        ({**three_with((1, ALL, ALL)), "DescribeConfigs": {}}, "1", 1, "min.insync.replicas of topic t is not known"),
    ],
)
def test_whether_nodes_can_stop(state, nodes, code, text):
    found, said = answer(state, "can-stop", *nodes.split())
    assert found == code and text in said


@pytest.mark.thorough
def test_a_restart_is_driven_by_the_answers(three):
    at = ["--bootstrap-server", f"127.0.0.1:{three[0].port}"]
    output_of("cluster", "--wait", *at)
    output_of("topic", "create", "t", "--replication-factor", "3", "--set", "min.insync.replicas=2", *at)
    assert output_of("cluster", "can-stop", "3", "--wait", *at) == "Yes, node 3 can stop now.\n"
    three[2].stop()
    done = ottla("cluster", "can-stop", "2", "--json", *at)
    verdict = json.loads(done.stdout)
    assert (done.returncode, verdict["nodes"], verdict["canStop"], len(verdict["problems"])) == (3, [2], False, 2)
    assert ottla("cluster", "--check", *at).returncode == 3
    three[2].start()
    output_of("cluster", "can-stop", "2", "--wait", *at)
    assert ottla("cluster", "can-stop", "--wait=1", "2", "1", *at).returncode == 3
    with pytest.raises(subprocess.TimeoutExpired):  # 2 is a node, and no number of seconds
        subprocess.run([OTTLA, "cluster", "can-stop", "--wait", "2", "1", *at], timeout=1)
    assert json.loads(output_of("cluster", "--wait", "--json", *at))["health"] == "healthy"


def test_three_controllers_and_three_brokers_pass(tmp_path):
    ports = {id: reserved_port() for id in range(1, 7)}
    voters = ",".join(f"{id}@127.0.0.1:{ports[id]}" for id in (1, 2, 3))

    def start(id):
        role, listener = ("controller", "CONTROLLER") if id <= 3 else ("broker", "PLAINTEXT")
        settings = [
            f"node.id={id}",
            f"process.roles={role}",
            f"listeners={listener}://127.0.0.1:{ports[id]}",
            f"log.dirs={tmp_path}/{id}",
            "controller.listener.names=CONTROLLER",
            f"controller.quorum.voters={voters}",
        ]
        command = [OTTLA, "node", *(word for setting in settings for word in ("--set", setting))]
        return subprocess.Popen(command, stdout=subprocess.DEVNULL)

    nodes = [start(id) for id in ports]
    try:
        at = ["--bootstrap-server", f"127.0.0.1:{ports[4]}"]
        eventually(lambda: len(json.loads(output_of("cluster", "--wait", "--json", *at))["nodes"]) == 6)
        assert output_of("cluster", "--wait", *at).endswith("Nothing is wrong.\n")
        output_of("cluster", "can-stop", "1", "4", "--wait", *at)
        assert ottla("cluster", "can-stop", "1", "2", *at).returncode == 3
        assert {node["state"] for node in json.loads(output_of("upgrade", "--json", *at))["nodes"]} == {"up"}
    finally:
        for node in nodes:
            node.kill()
            node.wait()
