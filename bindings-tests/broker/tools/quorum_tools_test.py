"""Kafka's tools for the cluster and its metadata quorum, against three nodes: at a port for clients, and at a
controller's.
"""

import json
import re

import pytest
from harness.fleet import StaticFleet
from tools_test import TOOLS, run

QUORUM = f"{TOOLS}.MetadataQuorumCommand"
CLUSTER = f"{TOOLS}.ClusterTool"
FEATURES = f"{TOOLS}.FeatureCommand"
REASSIGN = f"{TOOLS}.reassign.ReassignPartitionsCommand"

pytestmark = pytest.mark.usefixtures("jars")


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    with StaticFleet(tmp_path_factory.mktemp("nodes")) as nodes:
        yield list(nodes)


@pytest.fixture(params=["server", "controller"])
def run_tool(request, three):
    """Runs a tool with --bootstrap-server or --bootstrap-controller, at the second of the nodes."""
    at = {"server": three[1].address, "controller": three[1].controller_address}[request.param]

    def run_tool(tool, *arguments, **options):
        return run(None, tool, *arguments, at=(f"--bootstrap-{request.param}", at), **options)

    run_tool.at = request.param
    return run_tool


def test_the_quorum_is_described(run_tool, three):
    status = run_tool(QUORUM, "describe", "--status")
    voters = json.loads(re.search(r"CurrentVoters: *(.*)", status)[1])
    assert {voter["id"]: voter["endpoints"] for voter in voters} == {
        id: [f"CONTROLLER://{node.controller_address}"] for id, node in enumerate(three, 1)
    }
    assert re.search(r"LeaderId: *[123]\n", status)
    lines = [line.split() for line in run_tool(QUORUM, "describe", "--replication").splitlines()[1:]]
    assert sorted(line[0] for line in lines) == ["1", "2", "3"]
    assert sorted(line[-1] for line in lines) == ["Follower", "Follower", "Leader"]


def test_a_voter_is_removed_and_added(run_tool, three, tmp_path):
    status = run_tool(QUORUM, "describe", "--status")
    leader = int(re.search(r"LeaderId: *(\d)", status)[1])
    voter = next(each for each in json.loads(re.search(r"CurrentVoters: *(.*)", status)[1]) if each["id"] != leader)
    run_tool(
        QUORUM,
        "remove-controller",
        "--controller-id",
        str(voter["id"]),
        "--controller-directory-id",
        voter["directoryId"],
    )
    assert f'"id": {voter["id"]}' in re.search(r"CurrentObservers: *(.*)", run_tool(QUORUM, "describe", "--status"))[1]
    # The tool reads the new voter's settings, and finds its directory's id there.
    node = three[voter["id"] - 1]
    settings = tmp_path / "server.properties"
    settings.write_text(
        "".join(f"{name}={value}\n" for name, value in {**node.settings, "log.dirs": node.data}.items())
    )
    run_tool(QUORUM, "--command-config", str(settings), "add-controller")
    assert f'"id": {voter["id"]}' in re.search(r"CurrentVoters: *(.*)", run_tool(QUORUM, "describe", "--status"))[1]


def test_the_cluster_reports_its_id_and_endpoints(run_tool, three):
    assert re.search(r"Cluster ID: \S{22}", run_tool(CLUSTER, subcommand=["cluster-id"]))
    lines = [line.split() for line in run_tool(CLUSTER, subcommand=["list-endpoints"]).splitlines()[1:]]
    kind = {"server": "broker", "controller": "controller"}[run_tool.at]
    ports = [(node.address if run_tool.at == "server" else node.controller_address).split(":")[1] for node in three]
    assert sorted((line[0], line[2], line[-1]) for line in lines) == [
        (str(id), port, kind) for id, port in enumerate(ports, 1)
    ]


def test_features_are_described_and_kept(run_tool):
    assert "metadata.version" in run_tool(FEATURES, "describe")
    assert "Could not" in run_tool(FEATURES, "downgrade", "--feature", "metadata.version=20", code=1)


def test_either_listener_serves_reassignments_and_settings(run_tool):
    assert "No partition reassignments found." in run_tool(REASSIGN, "--list")
    run_tool(
        "kafka.admin.ConfigCommand",
        "--alter",
        "--entity-type",
        "brokers",
        "--entity-default",
        "--add-config",
        "log.retention.ms=7200000",
    )
    assert "log.retention.ms=7200000" in run_tool(
        "kafka.admin.ConfigCommand", "--describe", "--entity-type", "brokers", "--entity-default"
    )


def test_each_port_says_which_one_is_meant(three):
    output = run(None, CLUSTER, subcommand=["cluster-id"], at=("--bootstrap-controller", three[0].address), code=1)
    assert f"This port is for clients, not for controllers. Use {three[0].controller_address}." in output


def test_kafkas_tool_understands_every_listed_version(three):
    output = run(three[0], f"{TOOLS}.BrokerApiVersionsCommand")
    assert output.count("Produce(0): 0 to 13 [usable: 13]") == 3
    assert set(re.findall(r"UNKNOWN\S*", output)) == {"UNKNOWN(93):", "UNKNOWN(94):"}  # these came with Kafka 4.4
