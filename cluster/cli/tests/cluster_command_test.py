"""`ottla cluster` and `ottla quorum`: against three real nodes, and against a fake node that describes an unhealthy
cluster.
"""

import json
import socket
import time
import urllib.request

import pytest
from fake_node import NOW, FakeNode, cluster_state, quorum, replica
from harness.cli import ottla, output_of
from harness.node import reserved_port
from harness.waiting import eventually


def problems(*arguments):
    return " ".join(each["problem"] for each in json.loads(output_of(*arguments, "--json"))["problems"])


# ---- Three real nodes


@pytest.mark.slow
def test_three_nodes_and_the_loss_of_one_after_the_other(three):
    at = ["--bootstrap-server", f"localhost:{three[0].port}"]
    with three[0].client() as client:
        assert client.create_topic("orders", partitions=6) == 0
    eventually(lambda: "Nothing is wrong." in output_of("cluster", *at))
    assert "3 nodes, 1 topic, 6 partitions" in output_of("cluster", *at)
    shown = json.loads(output_of("cluster", *at, "--json"))
    assert [node["state"] for node in shown["nodes"]] == ["up"] * 3
    assert [node["leaderCount"] for node in shown["nodes"]] == [2] * 3
    assert (
        sorted(role for node in shown["nodes"] for role in node["roles"])
        == ["broker"] * 3 + ["controller"] + ["voter"] * 2
    )
    assert "orders-5" in output_of("cluster", *at, "--partitions")

    leader = shown["controllerId"]
    first, second = [node for id, node in enumerate(three, 1) if id != leader]
    gone = three.index(first) + 1
    at = ["--bootstrap-server", f"127.0.0.1:{three[leader - 1].port}"]
    first.process.kill()
    eventually(lambda: "is down" in problems("cluster", *at))
    assert f"are offline, because only node {gone} has the records" in problems("cluster", *at)
    eventually(lambda: f"Node {gone} is a voter, and does not fetch from the leader" in problems("quorum", *at))

    assert output_of("quorum", "remove", str(gone), *at) == f"Node {gone} is no longer a voter.\n"
    roles = {node["id"]: node["role"] for node in json.loads(output_of("quorum", *at, "--json"))["nodes"]}
    assert roles == {leader: "leader", gone: "observer", three.index(second) + 1: "voter"}
    assert "There are two voters" in problems("quorum", *at)

    second.process.kill()
    unreachable = " and ".join(sorted([str(gone), str(three.index(second) + 1)]))

    def text_without_leader():
        done = ottla("cluster", *at)
        has_leader = "The metadata quorum has no leader" not in done.stdout
        assert (done.returncode, done.stderr) == (0 if has_leader else 1, "")
        return None if has_leader else " ".join(done.stdout.split())

    text = eventually(text_without_leader)
    assert f"Nodes {unreachable} cannot be reached" in text
    assert "without the disk" not in text, "that is unknown while the quorum has no leader"


def metrics(node):
    with urllib.request.urlopen(node.metrics_url, timeout=20) as page:
        return dict(line.rsplit(" ", 1) for line in page.read().decode().splitlines() if not line.startswith("#"))


def test_metrics_of_the_quorum_and_of_links(three):
    def leaders():
        return {page["ottla_quorum_leader_id"] for page in map(metrics, three)}

    eventually(lambda: len(leaders()) == 1 and "-1" not in leaders())
    pages = [metrics(node) for node in three]
    [leader] = [id for id, page in enumerate(pages, 1) if page["ottla_quorum_leads"] == "1"]
    assert {page["ottla_quorum_voters"] for page in pages} == {"3"}
    lags = [id for id in (1, 2, 3) if f'ottla_quorum_lag_records{{node="{id}",votes="yes"}}' in pages[leader - 1]]
    assert lags == [1, 2, 3]
    for page in pages:
        assert int(page["ottla_links"]) >= 1 and int(page["ottla_links_opened_total"]) >= 1
        assert int(page['ottla_link_messages_total{connection="control",direction="out"}']) > 0
        assert int(page['ottla_link_bytes_total{connection="control",direction="in"}']) > 0
        assert float(page["ottla_link_round_trip_seconds_sum"]) > 0


def test_a_voter_is_removed_and_added_again(three):
    at = ["--bootstrap-server", f"127.0.0.1:{three[0].port}"]
    nodes = json.loads(output_of("quorum", *at, "--json"))["nodes"]
    voter = next(str(node["id"]) for node in nodes if node["role"] == "voter")
    output_of("quorum", "remove", voter, *at)
    done = ottla("quorum", "remove", voter, *at)
    assert done.returncode == 1 and f"node {voter} is not a voter" in done.stderr
    assert output_of("quorum", "add", voter, *at) == f"Node {voter} is now a voter.\n"
    done = ottla("quorum", "add", voter, *at)
    assert done.returncode == 1 and f"node {voter} is already a voter" in done.stderr
    done = ottla("quorum", "add", "77", *at)
    assert done.returncode == 1 and "node 77 is not an observer of the quorum" in done.stderr


def test_a_node_without_replicas_can_be_unregistered(three):
    at = ["--bootstrap-server", f"127.0.0.1:{three[0].port}"]
    eventually(lambda: "Nothing is wrong." in output_of("cluster", *at))
    assert "node 3 is up. Stop it first" in ottla("cluster", "remove", "3", *at).stderr
    assert "the cluster has no node 7" in ottla("cluster", "remove", "7", *at).stderr
    output_of("quorum", "remove", "3", *at)
    three[2].process.kill()
    eventually(lambda: "`ottla cluster remove 3` unregisters it" in " ".join(output_of("cluster", *at).split()))
    assert output_of("cluster", "remove", "3", *at) == "The cluster has unregistered node 3.\n"
    assert "down" not in {node["state"] for node in json.loads(output_of("cluster", *at, "--json"))["nodes"]}


# ---- An unhealthy cluster


@pytest.mark.parametrize(
    "state, problem, remedy",
    [
        (
            cluster_state([replica(1)], [replica(2)]),
            "There are two nodes, and node 1 must stay up",
            "Start a third node",
        ),
        (cluster_state([replica(1)], [replica(2), replica(3)]), "Only node 1 is a voter", "`ottla quorum add 2`"),
        (
            cluster_state([replica(1), replica(2)], [replica(3)]),
            "There are two voters",
            "`ottla quorum add 3` makes a third node a voter",
        ),
        (
            cluster_state([replica(1), replica(2), replica(3, end=60, caught_up=11_000)]),
            "Node 3 is a voter, and lags the leader by 40 records",
            "slow disk",
        ),
        (
            cluster_state([replica(1), replica(2), replica(3, last_fetch=9_000)]),
            "If one more voter stops, nothing can be",
            "`ottla quorum remove 3`",
        ),
        (
            cluster_state([replica(id) for id in range(1, 5)] + [replica(5, last_fetch=9_000)]),
            "One more voter can stop safely",
            "Restart node 5.",
        ),
        (
            cluster_state([replica(1), replica(2), replica(3)], partitions=[(-1, [2], [2])]),
            "Partition t-0 is offline: node 2 runs without the disk",
            "old directories in log.dirs",
        ),
        (
            cluster_state([replica(1), replica(2), replica(3)], partitions=[(1, [1, 2], [1])]),
            "Partition t-0 is under-replicated: the ISR lacks node 2",
            "catch up automatically",
        ),
        (
            cluster_state([replica(1), replica(2), replica(3)], partitions=[(1, [1, 2], [1])], min_isr=2),
            "Partition t-0 refuses writes with acks=all",
            "catch up automatically",
        ),
        (
            cluster_state([replica(1), replica(2), replica(3)], partitions=[(-1, [2, 3], [3])], fenced=[2, 3]),
            "because only nodes 2 and 3 have the records",
            "Restart nodes 2 and 3.",
        ),
    ],
)
def test_reports_the_problem_and_its_remedy(state, problem, remedy):
    node = FakeNode(state)
    text = " ".join(output_of("cluster", "--bootstrap-server", node.address).split())
    assert problem in text and remedy in text and text.count(" ! ") == 1
    node.close()


@pytest.mark.parametrize("port, is_reported", [(1, True), (2, False)])
def test_notices_a_node_that_came_back_under_a_new_id(port, is_reported):
    state = cluster_state(
        [replica(1), replica(2), replica(3)], [replica(4)], partitions=[(1, [1, 2, 3], [1, 2])], fenced=[3]
    )
    state["DescribeCluster"]["brokers"][2]["port"] = 1
    state["DescribeCluster"]["brokers"][3]["port"] = port
    node = FakeNode(state)
    assert (
        "Node 4 is running at the address of node 3" in problems("cluster", "--bootstrap-server", node.address)
    ) == is_reported
    node.close()


def test_prints_a_table():
    node = FakeNode(
        {
            "Metadata": {},
            "DescribeCluster": {},
            "DescribeQuorum": quorum(
                [replica(1), replica(12, end=93, last_fetch=75_000)], [replica(3, end=-1, last_fetch=NOW + 1)]
            ),
        }
    )
    table = output_of("quorum", "--bootstrap-server", node.address).split("\n\n")[1]
    assert table == (
        "NODE  ROLE      LOG-END-OFFSET  LAG  LAST-FETCH  ADDRESS\n"
        "   1  leader               100    0  now               -\n"
        "   3  observer               ?    ?  never             -\n"
        "  12  voter                 93    7  75 s ago          -"
    )
    node.close()


# ---- No response


def test_fails_when_the_quorum_has_no_leader():
    node = FakeNode({"Metadata": {}, "DescribeQuorum": {"errorCode": 7}})
    done = ottla("quorum", "--bootstrap-server", node.address)
    assert done.returncode == 1 and "the metadata quorum has no leader" in done.stderr
    node.close()


def test_fails_at_once_when_no_node_listens():
    port = reserved_port()
    started = time.monotonic()
    for subcommand in "cluster", "quorum":
        done = ottla(subcommand, "--bootstrap-server", f"127.0.0.1:{port}")
        assert done.returncode == 1 and done.stdout == ""
        assert done.stderr == (
            f"ottla: no node responds at 127.0.0.1:{port}: Connection refused. Start one with `ottla node`, "
            "or give its address with --bootstrap-server\n"
        )
    assert time.monotonic() - started < 20
    done = ottla("cluster", "--bootstrap-server", "nowhere")
    assert done.returncode == 1 and "expects host:port" in done.stderr


@pytest.mark.thorough
def test_fails_when_a_node_is_unresponsive():
    with socket.create_server(("127.0.0.1", 0)) as unresponsive:
        done = ottla("cluster", "--bootstrap-server", f"127.0.0.1:{unresponsive.getsockname()[1]}")
    assert done.returncode == 1 and "does not respond" in done.stderr
