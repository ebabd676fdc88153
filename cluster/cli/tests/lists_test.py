"""What holds for all verbs that ask a cluster: they list what they can while a node is away, and --json prints only objects."""

import json
import signal
import struct

import pytest

from node_program import eventually, ottla, said
from raw_client import string
from secure_program import SecureNode

# No other node takes the groups and transactions of one that is away: they have one replica, and a silent node keeps its session.
UNREPLICATED = [
    "offsets.topic.replication.factor=1",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.replication.factor=1",
    "transaction.state.log.min.isr=1",
    "transaction.state.log.num.partitions=3",
    "broker.session.timeout.ms=120000",
]
NAMES = ("a", "b", "c")  # one for each partition of those topics


def objects(text):
    found = [json.loads(line) for line in text.splitlines()]
    assert all(isinstance(one, dict) for one in found)
    return found


def has_producer(node, transactional_id):
    """Asks for the coordinator, which creates its topic, and then for a producer id. Only the coordinator gives one."""
    with node.client() as client:
        client.ask(10, 1, string(transactional_id) + b"\1")
        return client.ask(22, 1, string(transactional_id) + struct.pack(">i", 60_000))[4:6] == b"\0\0"


@pytest.mark.parametrize("three", [UNREPLICATED], indirect=True, ids=["unreplicated"])
@pytest.mark.parametrize(("fault", "reason"), [(signal.SIGSTOP, "does not answer"), (signal.SIGKILL, "is down")], ids=["silent", "killed"])
def test_the_rest_is_listed_while_a_node_is_away(three, fault, reason):
    at = ["--bootstrap", f"127.0.0.1:{three[0].port}"]
    assert eventually(lambda: "Nothing is wrong." in said("cluster", *at))
    said("topic", "create", "orders", "--partitions", "1", *at)
    for name in NAMES:
        said("group", "reset", name, "orders", "--to", "start", *at)
    coordinators = {group["group"]: group["coordinator"] for group in objects(said("group", "list", "--json", *at))}
    assert sorted(coordinators.values()) == [1, 2, 3]
    for name in NAMES:
        assert eventually(lambda: any(has_producer(node, name) for node in three))
    assert len(objects(said("transaction", "list", "--json", *at))) == len(NAMES)

    controller = json.loads(said("cluster", "--json", *at))["controllerId"]
    away = controller % 3 + 1
    at = ["--bootstrap", f"127.0.0.1:{three[controller - 1].port}"]
    three[away - 1].process.send_signal(fault)
    if fault == signal.SIGKILL:
        assert eventually(lambda: "is down" in said("cluster", *at))
    groups, transactions = (ottla(verb, "list", "--json", *at) for verb in ("group", "transaction"))
    assert {group["group"] for group in objects(groups.stdout)} == {name for name, node in coordinators.items() if node != away}
    assert [one["state"] for one in objects(transactions.stdout)] == ["empty"] * 2
    for done in (groups, transactions):
        assert done.returncode == 1 and done.stderr.startswith(f"ottla: the list may be incomplete: node {away} {reason}")


def test_everything_is_listed_when_other_nodes_have_taken_the_place_of_a_dead_one(three):
    at = ["--bootstrap", f"127.0.0.1:{three[0].port}"]
    assert eventually(lambda: "Nothing is wrong." in said("cluster", *at))
    said("topic", "create", "orders", "--partitions", "1", *at)
    for name in NAMES:
        said("group", "reset", name, "orders", "--to", "start", *at)
        assert eventually(lambda: any(has_producer(node, name) for node in three))
    assert eventually(lambda: "Nothing is wrong." in said("cluster", *at))
    three[2].process.kill()
    assert eventually(lambda: "is down" in ottla("cluster", *at).stdout)
    for verb in ("group", "transaction"):
        done = ottla(verb, "list", "--json", *at)
        assert (done.returncode, done.stderr, len(objects(done.stdout))) == (0, "ottla: node 3 is down\n", len(NAMES))


def test_json_is_one_object_on_each_line(three):
    at = ["--bootstrap", f"127.0.0.1:{three[0].port}", "--json"]
    assert eventually(lambda: "Nothing is wrong." in said("cluster", *at[:2]))
    for command in ("cluster", "quorum", "quorum remove 3"):
        assert len(objects(said(*command.split(), *at))) == 1, command
    three[2].process.kill()
    assert eventually(lambda: "is down" in ottla("cluster", *at).stdout)
    for command in (
        "cluster remove 3",
        "topic create orders",
        "topic list",
        "topic describe orders",
        "config set topic orders retention.ms=1000000",
        "config show topic orders",
        "group reset billing orders --to start",
        "group list",
        "group describe billing",
        "group delete billing",
        "topic delete orders",
    ):
        assert objects(said(*command.split(), *at)), command


def test_json_is_one_object_on_each_line_for_users_and_acls(tmp_path):
    node = SecureNode(tmp_path).start("--secure")

    def run(command):
        return objects(said(*command.split(), "--config", node.login, "--json"))

    try:
        for command in (f"user add ann --file {tmp_path}/ann.properties", "user list", "acl allow ann read topic t", "acl list"):
            assert run(command), command
        assert run("acl why ann read topic t") == [{"allowed": True, "rule": "ann may read topic t"}]
        assert run("acl remove ann read topic t") == [{"message": "The rule is gone."}]
        assert run("acl why ann read topic t") == [{"allowed": False, "rule": None}]
        assert run("user remove ann")
    finally:
        node.stop()
