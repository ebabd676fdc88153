"""`ottla cluster` and `ottla quorum`: against three real nodes, and against a node that tells of a cluster in trouble."""

import json
import socket
import time
import urllib.request

import pytest

from node_program import eventually, lasting_port, ottla, said
from told_node import NOW, ToldNode, quorum, replica, told

def problems(*arguments):
    return " ".join(each["problem"] for each in json.loads(said(*arguments, "--json"))["problems"])


# ---- Three real nodes


def test_three_nodes_and_the_loss_of_one_after_the_other(three):
    at = ["--bootstrap", f"localhost:{three[0].port}"]
    with three[0].client() as client:
        assert client.create_topic("orders", partitions=6) == 0
    assert eventually(lambda: "Nothing is wrong." in said("cluster", *at))
    assert "3 nodes, 1 topic, 6 partitions" in said("cluster", *at)
    told = json.loads(said("cluster", *at, "--json"))
    assert [node["state"] for node in told["nodes"]] == ["up"] * 3
    assert [node["leads"] for node in told["nodes"]] == [2] * 3
    assert sorted(role for node in told["nodes"] for role in node["roles"]) == ["broker"] * 3 + ["controller"] + ["voter"] * 2
    assert "orders-5" in said("cluster", *at, "--partitions")

    leader = told["controllerId"]
    first, second = [node for id, node in enumerate(three, 1) if id != leader]
    gone = three.index(first) + 1
    at = ["--bootstrap", f"127.0.0.1:{three[leader - 1].port}"]
    first.process.kill()
    assert eventually(lambda: "is down" in problems("cluster", *at))
    assert f"are offline, because only node {gone} has the records" in problems("cluster", *at)
    assert eventually(lambda: f"Node {gone} votes, and is not heard" in problems("quorum", *at))

    assert said("quorum", "remove", str(gone), *at) == f"Node {gone} does not vote any more.\n"
    roles = {node["id"]: node["role"] for node in json.loads(said("quorum", *at, "--json"))["nodes"]}
    assert roles == {leader: "leader", gone: "observer", three.index(second) + 1: "voter"}
    assert "Two nodes vote" in problems("quorum", *at)

    second.process.kill()
    unreachable = " and ".join(sorted([str(gone), str(three.index(second) + 1)]))

    def text_without_leader():
        text = said("cluster", *at)
        return " ".join(text.split()) if "No node leads" in text else None

    text = eventually(text_without_leader)
    assert f"Nodes {unreachable} cannot be reached" in text
    assert "without the disk" not in text, "nobody knows that while no node leads"


def metrics(node):
    with urllib.request.urlopen(node.ready[3], timeout=20) as page:
        return dict(line.rsplit(" ", 1) for line in page.read().decode().splitlines() if not line.startswith("#"))


def test_metrics_of_the_quorum_and_of_links(three):
    def leaders():
        return {page["ottla_quorum_leader_id"] for page in map(metrics, three)}

    assert eventually(lambda: len(leaders()) == 1 and "-1" not in leaders())
    pages = [metrics(node) for node in three]
    [leader] = [id for id, page in enumerate(pages, 1) if page["ottla_quorum_leads"] == "1"]
    assert {page["ottla_quorum_voters"] for page in pages} == {"3"}
    lags = [id for id in (1, 2, 3) if f'ottla_quorum_lag_records{{node="{id}",votes="yes"}}' in pages[leader - 1]]
    assert lags == [1, 2, 3]
    for page in pages:
        assert int(page["ottla_links"]) >= 1 and int(page["ottla_links_opened_total"]) >= 1
        assert int(page['ottla_link_messages_total{connection="control",way="out"}']) > 0
        assert int(page['ottla_link_bytes_total{connection="control",way="in"}']) > 0
        assert float(page["ottla_link_round_trip_seconds_sum"]) > 0


def test_a_node_gets_a_vote_back(three):
    at = ["--bootstrap", f"127.0.0.1:{three[0].port}"]
    nodes = json.loads(said("quorum", *at, "--json"))["nodes"]
    voter = next(str(node["id"]) for node in nodes if node["role"] == "voter")
    said("quorum", "remove", voter, *at)
    done = ottla("quorum", "remove", voter, *at)
    assert done.returncode == 1 and f"node {voter} does not vote" in done.stderr
    assert said("quorum", "add", voter, *at) == f"Node {voter} votes now.\n"
    done = ottla("quorum", "add", voter, *at)
    assert done.returncode == 1 and f"node {voter} votes already" in done.stderr
    done = ottla("quorum", "add", "77", *at)
    assert done.returncode == 1 and "node 77 does not follow the quorum" in done.stderr


def test_a_node_without_copies_can_be_forgotten(three):
    at = ["--bootstrap", f"127.0.0.1:{three[0].port}"]
    assert eventually(lambda: "Nothing is wrong." in said("cluster", *at))
    assert "node 3 is up. Stop it first" in ottla("cluster", "remove", "3", *at).stderr
    assert "the cluster has no node 7" in ottla("cluster", "remove", "7", *at).stderr
    said("quorum", "remove", "3", *at)
    three[2].process.kill()
    assert eventually(lambda: "`ottla cluster remove 3` forgets it" in " ".join(said("cluster", *at).split()))
    assert said("cluster", "remove", "3", *at) == "The cluster has forgotten node 3.\n"
    assert "down" not in {node["state"] for node in json.loads(said("cluster", *at, "--json"))["nodes"]}


# ---- A cluster in trouble


@pytest.mark.parametrize(
    "state, problem, remedy",
    [
        (told([replica(1)], [replica(2)]), "There are two nodes, and node 1 must stay up", "Start a third node"),
        (told([replica(1)], [replica(2), replica(3)]), "Only node 1 votes", "`ottla quorum add 2`"),
        (told([replica(1), replica(2)], [replica(3)]), "Two nodes vote", "`ottla quorum add 3` gives a third node a vote"),
        (told([replica(1), replica(2), replica(3, end=60, caught_up=11_000)]), "Node 3 votes, and is 40 records behind", "slow disk"),
        (told([replica(1), replica(2), replica(3, heard=9_000)]), "If one more voter stops, nothing can be", "`ottla quorum remove 3`"),
        (told([replica(id) for id in range(1, 5)] + [replica(5, heard=9_000)]), "Another voter may stop without harm", "Start node 5 again"),
        (told([replica(1), replica(2), replica(3)], partitions=[(-1, [2], [2])]), "Partition t-0 is offline: node 2 runs without the disk", "old directories in log.dirs"),
        (told([replica(1), replica(2), replica(3)], partitions=[(1, [1, 2], [1])]), "Partition t-0 has a copy that is behind, on node 2", "catch up by themselves"),
        (told([replica(1), replica(2), replica(3)], partitions=[(1, [1, 2], [1])], min_in_sync=2), "Partition t-0 refuses writes with acks=all", "catch up by themselves"),
        (told([replica(1), replica(2), replica(3)], partitions=[(-1, [2, 3], [3])], fenced=[2, 3]), "because only nodes 2 and 3 have the records", "Start nodes 2 and 3 again"),
    ],
)
def test_says_what_is_wrong_and_what_helps(state, problem, remedy):
    node = ToldNode(state)
    text = " ".join(said("cluster", "--bootstrap", node.address).split())
    assert problem in text and remedy in text and text.count(" ! ") == 1
    node.close()


@pytest.mark.parametrize("port, is_told", [(9003, True), (9004, False)])
def test_notices_a_node_that_came_back_under_a_new_id(port, is_told):
    state = told([replica(1), replica(2), replica(3)], [replica(4)], partitions=[(1, [1, 2, 3], [1, 2])], fenced=[3])
    state["DescribeCluster"]["brokers"][3]["port"] = port
    node = ToldNode(state)
    assert ("Node 4 runs at the address of node 3" in problems("cluster", "--bootstrap", node.address)) == is_told
    node.close()


def test_prints_a_table():
    node = ToldNode({"Metadata": {}, "DescribeQuorum": quorum([replica(1), replica(12, end=93, heard=75_000)], [replica(3, end=-1, heard=NOW + 1)])})
    table = said("quorum", "--bootstrap", node.address).split("\n\n")[1]
    assert table == (
        "NODE  ROLE      LOG END  LAG  HEARD     ADDRESS\n"
        "   1  leader        100    0  now             -\n"
        "   3  observer        ?    ?  never           -\n"
        "  12  voter          93    7  75 s ago        -"
    )
    node.close()


# ---- Nobody answers


def test_complains_when_nobody_leads():
    node = ToldNode({"Metadata": {}, "DescribeQuorum": {"errorCode": 7}})
    done = ottla("quorum", "--bootstrap", node.address)
    assert done.returncode == 1 and "no node leads the metadata quorum" in done.stderr
    node.close()


def test_complains_at_once_when_nobody_is_there():
    port = lasting_port()
    started = time.monotonic()
    for verb in "cluster", "quorum":
        done = ottla(verb, "--bootstrap", f"127.0.0.1:{port}")
        assert done.returncode == 1 and done.stdout == ""
        assert done.stderr == f"ottla: no node answers at 127.0.0.1:{port}: Connection refused. `ottla node` starts one, and --bootstrap says where one is\n"
    assert time.monotonic() - started < 20
    done = ottla("cluster", "--bootstrap", "nowhere")
    assert done.returncode == 1 and "expects host:port" in done.stderr


def test_complains_when_a_node_is_silent():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        done = ottla("cluster", "--bootstrap", f"127.0.0.1:{silent.getsockname()[1]}")
    assert done.returncode == 1 and "does not answer" in done.stderr
