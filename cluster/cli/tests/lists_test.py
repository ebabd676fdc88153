"""What holds for all commands that query a cluster: they list what they can while a node is away, and --json prints
only objects.
"""

import json
import signal
import struct

import pytest
from harness.cli import ottla, output_of
from harness.raw_client import string
from harness.secured import SecureNode
from harness.waiting import eventually

# No other node takes the groups and transactions of one that is away: they have one replica, and a paused node keeps
# its session.
UNREPLICATED = {
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    "transaction.state.log.num.partitions": 3,
    "broker.session.timeout.ms": 120000,
}
NAMES = ("a", "b", "c")  # one for each partition of those topics


def objects(text):
    found = [json.loads(line) for line in text.splitlines()]
    assert all(isinstance(entry, dict) for entry in found)
    return found


def has_producer(node, transactional_id):
    """Sends FindCoordinator, which creates its topic, and then InitProducerId.

    Only the coordinator returns a producer id.
    """
    with node.client() as client:
        client.request(10, 1, string(transactional_id) + b"\1")
        return client.request(22, 1, string(transactional_id) + struct.pack(">i", 60_000))[4:6] == b"\0\0"


@pytest.mark.parametrize("three", [UNREPLICATED], indirect=True, ids=["unreplicated"])
@pytest.mark.parametrize(
    ("fault", "reason"), [(signal.SIGSTOP, "does not respond"), (signal.SIGKILL, "is down")], ids=["paused", "killed"]
)
@pytest.mark.slow
def test_the_rest_is_listed_while_a_node_is_away(three, fault, reason):
    at = ["--bootstrap-server", f"127.0.0.1:{three[0].port}"]
    eventually(lambda: "Nothing is wrong." in output_of("cluster", *at))
    output_of("topic", "create", "orders", "--partitions", "1", *at)
    for name in NAMES:
        output_of("group", "reset", name, "orders", "--to", "earliest", *at)
    coordinators = {
        group["group"]: group["coordinator"] for group in objects(output_of("group", "list", "--json", *at))
    }
    assert sorted(coordinators.values()) == [1, 2, 3]
    for name in NAMES:
        eventually(lambda: any(has_producer(node, name) for node in three))
    assert len(objects(output_of("transaction", "list", "--json", *at))) == len(NAMES)

    controller = json.loads(output_of("cluster", "--json", *at))["controllerId"]
    away = controller % 3 + 1
    at = ["--bootstrap-server", f"127.0.0.1:{three[controller - 1].port}"]
    three[away - 1].process.send_signal(fault)
    if fault == signal.SIGKILL:
        eventually(lambda: "is down" in output_of("cluster", *at))
    groups, transactions = (ottla(subcommand, "list", "--json", *at) for subcommand in ("group", "transaction"))
    assert {group["group"] for group in objects(groups.stdout)} == {
        name for name, node in coordinators.items() if node != away
    }
    assert [transaction["state"] for transaction in objects(transactions.stdout)] == ["empty"] * 2
    for done in (groups, transactions):
        assert done.returncode == 1 and done.stderr.startswith(
            f"ottla: the list may be incomplete: node {away} {reason}"
        )


def test_everything_is_listed_when_other_nodes_have_taken_the_place_of_a_dead_one(three):
    at = ["--bootstrap-server", f"127.0.0.1:{three[0].port}"]
    eventually(lambda: "Nothing is wrong." in output_of("cluster", *at))
    output_of("topic", "create", "orders", "--partitions", "1", *at)
    for name in NAMES:
        output_of("group", "reset", name, "orders", "--to", "earliest", *at)
        eventually(lambda: any(has_producer(node, name) for node in three))
    eventually(lambda: "Nothing is wrong." in output_of("cluster", *at))
    three[2].process.kill()
    eventually(lambda: "is down" in ottla("cluster", *at).stdout)
    for subcommand in ("group", "transaction"):
        done = ottla(subcommand, "list", "--json", *at)
        assert (done.returncode, done.stderr, len(objects(done.stdout))) == (0, "ottla: node 3 is down\n", len(NAMES))


def test_json_is_one_object_on_each_line(three):
    at = ["--bootstrap-server", f"127.0.0.1:{three[0].port}", "--json"]
    eventually(lambda: "Nothing is wrong." in output_of("cluster", *at[:2]))
    for command in ("cluster", "quorum", "quorum remove 3"):
        assert len(objects(output_of(*command.split(), *at))) == 1, command
    three[2].process.kill()
    eventually(lambda: "Node 3 is down" in ottla("cluster", *at).stdout)
    for command in (
        "cluster remove 3",
        "topic create orders",
        "topic list",
        "topic describe orders",
        "config set topic orders retention.ms=1000000",
        "config show topic orders",
        "group reset billing orders --to earliest",
        "group list",
        "group describe billing",
        "group delete billing",
        "topic delete orders",
    ):
        assert objects(output_of(*command.split(), *at)), command


def test_json_is_one_object_on_each_line_for_users_and_acls(tmp_path):
    node = SecureNode(tmp_path).start("--secure")

    def run(command):
        return objects(output_of(*command.split(), "--command-config", node.admin_config, "--json"))

    try:
        for command in (
            f"user add ann --file {tmp_path}/ann.properties",
            "user list",
            "acl allow ann read topic t",
            "acl list",
        ):
            assert run(command), command
        assert run("acl why ann read topic t") == [
            {
                "allowed": True,
                "acl": "ann may read topic t",
                "explanation": 'Yes, because of the ACL "ann may read topic t".',
            }
        ]
        assert run("acl remove ann read topic t") == [{"message": "Removed the ACL."}]
        [denied] = run("acl why ann read topic t")
        assert denied.pop("explanation").startswith("No") and denied == {"allowed": False, "acl": None}
        assert run("user remove ann")
    finally:
        node.stop()
