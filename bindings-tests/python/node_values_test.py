"""A list for a node setting that takes a single value has the value of each node."""

import json
import subprocess

import ottla
import pytest
from harness.node import PROGRAM
from hypothesis import given, settings
from hypothesis import strategies as st


def values(cluster, name):
    described = (one for node in cluster.nodes for one in cluster.admin.describe_settings("node", node.number))
    return [one["value"] for one in described if one["name"] == name]


def test_each_node_gets_its_rack_and_keeps_it():
    with ottla.Cluster(nodes=3, broker_rack=["a", "b", "c"]) as cluster:
        brokers = cluster.admin.send_request("Metadata", {"topics": []})["brokers"]
        assert sorted((broker["nodeId"], broker["rack"]) for broker in brokers) == [(1, "a"), (2, "b"), (3, "c")]
        cluster.nodes[1].kill()
        cluster.nodes[1].restart()
        assert values(cluster, "broker.rack") == ["a", "b", "c"]


@pytest.mark.thorough
@settings(max_examples=5, deadline=None)
@given(
    counts=st.lists(st.none() | st.integers(2, 9), min_size=1, max_size=3), kind=st.sampled_from([list, tuple, iter])
)
def test_any_setting_can_differ_and_none_is_the_default(counts, kind):
    with ottla.Cluster(nodes=len(counts), num_partitions=kind(counts), ottla_http_host_names=["x", "y"]) as cluster:
        assert values(cluster, "num.partitions") == [str(count or 1) for count in counts]
        assert values(cluster, "ottla.http.host.names") == ["x,y"] * len(counts)


def test_an_added_node_gets_the_common_value():
    with ottla.Cluster(settings={"node.1.broker.rack": "own", "broker.rack": "common"}) as cluster:
        cluster.add_node()
        assert values(cluster, "broker.rack") == ["own", "common"]


def test_a_list_that_kafka_calls_a_string_stays_a_list():
    pairs = ["PLAINTEXT:PLAINTEXT", "CONTROLLER:PLAINTEXT"]
    with ottla.Cluster(nodes=2, listener_security_protocol_map=pairs) as cluster:
        assert values(cluster, "listener.security.protocol.map") == [",".join(pairs)] * 2


@pytest.mark.parametrize(
    "given, why",
    [
        ({"broker.rack": []}, "broker.rack: the list has length 0, but nodes=2"),
        ({"broker.rack": ["a"]}, "length 1, but nodes=2"),
        ({"broker.rack": ["a", "b", "c"]}, "length 3, but nodes=2"),
        ({"num.partitions": [1, "many"]}, 'node 2: num.partitions: "many" is not valid'),
        ({"node.3.broker.rack": "c"}, "no such node; expects a number from 1 to 2"),
        ({"node.0.broker.rack": "c"}, "no such node"),
        ({"node.1.broker.rak": "c"}, "broker.rack"),
        ({"min.insync.replicas": [1, 2]}, "cannot be set for one node, because all nodes must agree"),
        ({"ottla.log.level": ["info", "debug"]}, "cannot be set for one node"),
        ({"node.2.listeners": "PLAINTEXT://127.0.0.1:0"}, "cannot be set for one node"),
        ({"node.2.allow.everyone.if.no.acl.found": True}, "cannot be set for one node"),
    ],
)
def test_what_the_nodes_cannot_have_is_refused(given, why):
    with pytest.raises(ottla.SettingError, match=why):
        ottla.Cluster(nodes=2, settings=given)


def test_values_without_a_clear_node_are_refused():
    with pytest.raises(TypeError, match="pass a list, not a set"):
        ottla.Cluster(nodes=2, broker_rack={"a", "b"})
    with pytest.raises(TypeError, match="node.2.broker.rack is given twice"):
        ottla.Cluster(nodes=2, broker_rack=["a", "b"], node_2_broker_rack="c")
    with pytest.raises(TypeError, match="the nodes of a simulation share their settings"):
        ottla.Simulation(nodes=3, broker_rack=["a", "b", "c"])


def test_the_command_line_names_one_node():
    command = [PROGRAM, "run", "--nodes", "2", "--set", "node.2.broker.rack=b", "--", PROGRAM, "cluster", "--json"]
    printed = subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout
    assert [node.get("rack") for node in json.loads(printed)["nodes"]] == [None, "b"]
