"""`ottla upgrade`, against fake nodes of several versions."""

import json

import pytest
from fake_node import FakeNode, cluster_state, replica
from harness.cli import ottla


@pytest.fixture
def cluster():
    """Starts a node for each highest level. One with None does not know the feature."""
    nodes = []

    def start(*levels, finalized=0, fenced=(), update=None):
        state = cluster_state([replica(id) for id in range(1, len(levels) + 1)], fenced=fenced)
        for broker, level in zip(state["DescribeCluster"]["brokers"], levels):
            supported = [] if level is None else [{"name": "ottla.version", "minVersion": 0, "maxVersion": level}]
            final = [{"name": "ottla.version", "minVersionLevel": finalized, "maxVersionLevel": finalized}]
            features = {"supportedFeatures": supported, "finalizedFeatures": final if finalized else []}
            nodes.append(FakeNode({**state, "ApiVersions": features, "UpdateFeatures": update or {}}))
            broker.update(host="127.0.0.1", port=int(nodes[-1].address.split(":")[1]))
        state["Metadata"]["brokers"] = [
            {"nodeId": broker["brokerId"], "host": broker["host"], "port": broker["port"]}
            for broker in state["DescribeCluster"]["brokers"]
        ]
        return nodes[0]

    yield start
    for node in nodes:
        node.close()


def run(node, command):
    done = ottla(*command.split(), "--bootstrap-server", node.address)
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def update_sent(node):
    """The level and validate_only, from the end of the request."""
    end = node.frames["UpdateFeatures"].partition(b"ottla.version")[2]
    return int.from_bytes(end[:2], "big"), bool(end[-2])


def test_an_upgrade_is_shown_advised_and_finalized(cluster):
    node = cluster(2, 1, 2)
    code, said = run(node, "upgrade")
    assert code == 0 and said.startswith(
        "Level 0 of ottla.version is finalized. NODE STATE MIN-LEVEL MAX-LEVEL 1 up 0 2"
    )
    assert "`ottla upgrade finalize` finalizes level 1" in said
    code, said = run(node, "cluster --check")
    assert code == 0 and "! All nodes support level 1 of ottla.version" in said
    code, said = run(node, "upgrade finalize --dry-run")
    assert code == 0 and "can be finalized. Afterwards no rollback is possible" in said
    assert update_sent(node) == (1, True)
    code, said = run(node, "upgrade finalize")
    assert code == 0 and "Level 1 of ottla.version is finalized. From now on no rollback is possible" in said
    assert update_sent(node) == (1, False)


@pytest.mark.parametrize(
    "levels, more, words, code, text",
    [
        ((1, 1, 1), {"finalized": 1}, "", 0, "Level 1 of ottla.version is already finalized."),
        ((1, 1, 1), {"finalized": 1, "fenced": [3]}, "", 0, "already finalized"),
        ((2, 2, 2), {"finalized": 1}, "--level 1", 0, "already finalized"),
        ((1, None, 1), {}, "", 1, "node 2 is too old for level 1"),
        ((None, 1, 0), {}, "", 1, "nodes 1 and 3 are too old for level 1"),
        ((2, 1, 2), {}, "--level 2", 1, "node 2 is too old for level 2"),
        ((1, 1, 1), {"fenced": [3]}, "", 1, "node 3 is down"),
        ((1, 1, 1), {}, "--level 5", 1, "no node supports level 5"),
        ((1, 1, 1), {"finalized": 1}, "--level 0", 1, "cannot be lowered"),
        ((None,), {}, "", 1, "the cluster has no feature ottla.version: its nodes run Apache Kafka"),
    ],
)
@pytest.mark.thorough
def test_nothing_is_sent_if_nothing_can_be_finalized(cluster, levels, more, words, code, text):
    node = cluster(*levels, **more)
    found, said = run(node, f"upgrade finalize {words}")
    assert found == code and text in said
    assert "UpdateFeatures" not in node.requests


def test_there_is_no_reminder_during_an_upgrade(cluster):
    node = cluster(1, None, 1)
    assert run(node, "cluster")[1].endswith("Nothing is wrong.")
    assert "No higher level can be finalized yet, because node 2 is too old" in run(node, "upgrade")[1]
    shown = json.loads(run(node, "upgrade --json")[1])
    assert (shown["level"], [status["maxLevel"] for status in shown["nodes"]]) == (0, [1, 0, 1])


def test_a_cluster_without_the_feature_says_so(cluster):
    node = cluster(None)
    code, said = run(node, "upgrade")
    assert code == 0 and "the cluster has no feature ottla.version" in said
    assert json.loads(run(node, "upgrade --json")[1])["level"] is None


def test_a_refusal_of_the_controller_is_reported(cluster):
    node = cluster(1, update={"errorCode": 95, "errorMessage": "Node 9 is older."})
    assert run(node, "upgrade finalize") == (1, "ottla: ottla.version: INVALID_UPDATE_VERSION: Node 9 is older.")
