"""`ottla group`, `ottla config` and `ottla transaction`, and the changes of `ottla topic`, against a real node."""

import json
import os
import signal
import struct
import subprocess

import pytest
from harness.cli import OTTLA
from harness.cli import ottla as run
from harness.node import Node
from harness.raw_client import RawClient, batch, crc32c
from harness.waiting import eventually


class ExternalNode:
    def __init__(self, port):
        self.port = port

    def client(self):
        return RawClient(self.port)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    if "OTTLA_BOOTSTRAP" in os.environ:  # a node that runs already, which may be Apache Kafka's
        yield ExternalNode(int(os.environ["OTTLA_BOOTSTRAP"].rpartition(":")[2]))
        return
    settings = {"num.partitions": 2, "transaction.partition.verification.enable": "false"}
    node = Node(tmp_path_factory.mktemp("node"), settings).start()
    yield node
    node.stop()


@pytest.fixture
def ottla(node):
    """Runs a command and returns its output.

    With an exit code it returns standard error, and standard output must be empty.
    """

    def invoke(*arguments, code=0, lines=None):
        text = None if lines is None else "".join(line + "\n" for line in lines)
        done = subprocess.run(
            [OTTLA, *arguments, "--bootstrap-server", f"127.0.0.1:{node.port}"],
            input=text,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == code, done.stderr
        assert (done.stdout if code else done.stderr) == ""
        assert all(len(line) <= 80 for line in done.stdout.splitlines()) or "--json" in arguments
        return done.stderr if code else done.stdout

    return invoke


def objects(text):
    return [json.loads(line) for line in text.splitlines()]


# --- Topics


def test_topics_are_created_and_deleted(ottla):
    assert (
        ottla("topic", "create", "new", "--partitions", "3", "--set", "retention.ms=60000")
        == "Topic new was created.\n"
    )
    assert any(line.split() == ["new", "3", "1", "0", "0"] for line in ottla("topic", "list").splitlines())
    assert "60000" in ottla("config", "show", "topic", "new", "retention.ms")
    assert "topic new: TOPIC_ALREADY_EXISTS: " in ottla("topic", "create", "new", code=1)
    assert "topic far: INVALID_REPLICATION_FACTOR: " in ottla(
        "topic", "create", "far", "--replication-factor", "3", code=1
    )
    assert "topic odd: INVALID_CONFIG: " in ottla("topic", "create", "odd", "--set", "retention=1", code=1)
    assert objects(ottla("topic", "delete", "new", "--json")) == [{"topic": "new"}]
    assert (
        ottla("topic", "delete", "new", code=1) == 'ottla: there is no topic "new". `ottla topic list` lists them all\n'
    )


# --- Groups


def test_a_group_from_its_first_commit_to_its_end(ottla):
    ottla("produce", "work", lines=[str(number) for number in range(10)])
    ottla("consume", "work", "--group", "billing")
    ottla("produce", "work", lines=["10", "11", "12"])
    [listed] = [group for group in objects(ottla("group", "list", "--json")) if group["group"] == "billing"]
    assert listed["type"] in ("consumer", "classic") and listed["state"] == "empty"  # Kafka 3.9 has only classic ones
    assert "billing" in ottla("group", "list")
    shown = objects(ottla("group", "describe", "billing", "--json"))
    assert sum(partition["lag"] for partition in shown) == 3
    assert (
        sum(partition["offset"] or 0 for partition in shown) == 10
        and sum(partition["logEndOffset"] for partition in shown) == 13
    )
    text = ottla("group", "describe", "billing")
    assert text.startswith(
        "Group billing is empty, with 0 members. Its total lag is 3.\n\n"
        "PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG  MEMBER\n"
    )

    would = ottla("group", "reset", "billing", "--to", "earliest", "--dry-run")
    assert would.startswith("PARTITION  CURRENT-OFFSET  NEW-OFFSET\n")
    assert "lag is 3." in ottla("group", "describe", "billing")
    ottla("group", "reset", "billing", "work", "--to", "earliest")
    assert "lag is 13." in ottla("group", "describe", "billing")
    assert len(ottla("consume", "work", "--group", "billing").splitlines()) == 13
    moved = objects(ottla("group", "reset", "billing", "work", "--partition", "1", "--to", "0", "--json"))
    offsets = {name: moved[0][name] for name in ("previousOffset", "logEndOffset")}
    assert moved == [{"group": "billing", "topic": "work", "partition": 1, "offset": 0, **offsets}]
    ottla("group", "reset", "billing", "--to", "-1h")
    assert "lag is 13." in ottla("group", "describe", "billing")
    ottla("group", "reset", "billing", "--to", "2200-01-01")  # no record has such a late timestamp
    assert "lag is 0." in ottla("group", "describe", "billing")

    assert ottla("group", "delete", "billing") == "Deleted group billing.\n"
    assert "billing" not in ottla("group", "list")


def test_a_group_with_members_cannot_be_reset_or_deleted(ottla, node):
    ottla("produce", "live", lines=["1"])
    following = subprocess.Popen(
        [OTTLA, "consume", "live", "-f", "--group", "busy", "--bootstrap-server", f"127.0.0.1:{node.port}"],
        stdout=subprocess.PIPE,
        text=True,
    )
    try:
        assert following.stdout.readline() == "1\n"
        shown = objects(ottla("group", "describe", "busy", "--json"))
        assert {partition["clientHost"] for partition in shown} == {"127.0.0.1"} and len(shown) == 2
        text = ottla("group", "describe", "busy")
        assert text.startswith("Group busy is stable, with 1 member.") and "MEMBER  CLIENT" in text
        assert "group busy has active members, which would ignore the reset" in ottla(
            "group", "reset", "busy", "--to", "latest", code=1
        )
        assert "group busy has members. Stop them first" in ottla("group", "delete", "busy", code=1)
    finally:
        following.send_signal(signal.SIGINT)
        following.wait(timeout=60)
        following.stdout.close()


def test_a_group_can_begin_at_a_chosen_offset(ottla):
    ottla("produce", "old", lines=["1", "2"])
    ottla("group", "reset", "new", "old", "--to", "latest")
    assert ottla("consume", "old", "--group", "new") == ""


def test_group_errors(ottla):
    ottla("produce", "known", lines=["1"])
    no_such_group = 'ottla: there is no group "missing". `ottla group list` lists them all\n'
    assert ottla("group", "describe", "missing", code=1) == no_such_group
    assert ottla("group", "delete", "missing", code=1) == no_such_group
    assert "has committed nothing yet. Also specify the topic" in ottla(
        "group", "reset", "missing", "--to", "latest", code=1
    )
    assert 'there is no topic "knwon"' in ottla("group", "reset", "missing", "knwon", "--to", "latest", code=1)
    assert "topic known has no partition 7; it has 2, numbered from 0" in ottla(
        "group", "reset", "g", "known", "--partition", "7", "--to", "latest", code=1
    )
    assert "--to yesterday: expects earliest, latest, an offset" in ottla(
        "group", "reset", "g", "known", "--to", "yesterday", code=1
    )
    assert "has offsets 0 to " in ottla("group", "reset", "g", "known", "--to", "99", code=1)
    assert "--partition also needs a topic" in ottla(
        "group", "reset", "g", "--partition", "1", "--to", "latest", code=1
    )
    assert (
        run("group").stderr == "ottla: ottla group needs a command: list, describe, reset, revive, delete; see --help\n"
    )
    assert (
        "Also accepts --bootstrap-server, --command-config, --profile, --json; see `ottla group --help`."
        in run("group", "list", "--help").stdout
    )


# --- Settings


def test_settings_of_a_topic(ottla):
    ottla("produce", "set", lines=["1"])
    assert ottla("config", "set", "topic", "set", "retention.ms=60000", "cleanup.policy=compact,delete") == (
        "retention.ms of topic set is now 60000.\ncleanup.policy of topic set is now compact,delete.\n"
    )
    own = {"topic": "set", "name": "retention.ms", "value": "60000", "source": "topic"}
    eventually(lambda: own in objects(ottla("config", "show", "topic", "set", "--json")))
    assert ["retention.ms", "topic", "60000"] in [
        line.split() for line in ottla("config", "show", "topic", "set").splitlines()
    ]
    assert ottla("config", "show", "topic", "set", "max.message.bytes").splitlines()[1].split()[:2] == [
        "max.message.bytes",
        "default",
    ]
    assert len(objects(ottla("config", "show", "topic", "set", "--all", "--json"))) > 20
    assert ottla("config", "unset", "topic", "set", "retention.ms") == "retention.ms of topic set is no longer set.\n"
    eventually(lambda: own not in objects(ottla("config", "show", "topic", "set", "--json")))


def test_settings_of_nodes(ottla):
    assert {"node": "1", "name": "num.partitions", "value": "2", "source": "static"} in objects(
        ottla("config", "show", "node", "1", "--json")
    )
    ottla("config", "set", "node", "all", "log.retention.ms=7200000")
    eventually(
        lambda: (
            {"node": "all", "name": "log.retention.ms", "value": "7200000", "source": "all nodes"}
            in objects(ottla("config", "show", "node", "all", "--json"))
        )
    )


def test_settings_of_a_listener_are_shown(ottla):
    name = "listener.name.other.num.network.threads"
    ottla("config", "set", "node", "1", f"{name}=2")
    eventually(
        lambda: (
            {"node": "1", "name": name, "value": "2", "source": "node"}
            in objects(ottla("config", "show", "node", "1", "--json"))
        )
    )


def test_settings_of_groups(ottla):
    ottla("config", "set", "group", "g", "consumer.session.timeout.ms=50000")
    eventually(lambda: "50000" in ottla("config", "show", "group", "g"))


@pytest.mark.thorough
def test_config_errors(ottla):
    ottla("produce", "known", lines=["1"])
    assert 'there is no topic "knwon"' in ottla("config", "show", "topic", "knwon", code=1)
    assert 'there is no topic "knwon"' in ottla("config", "set", "topic", "knwon", "retention.ms=1", code=1)
    assert 'topic known has no setting "retention"' in ottla("config", "show", "topic", "known", "retention", code=1)
    for command in (
        ["config", "set", "topic", "known"],
        ["topic", "create", "new", "--set"],
        ["consume", "known", "--set"],
    ):
        for setting in ("ssl.key.password:secret", "ssl.key.password:c2VjcmV0cw==", "ssl.key.password a=b"):
            assert ottla(*command, setting, code=1) == "ottla: ssl.key.password: expects name=value\n"
    assert "topic known: INVALID_CONFIG: " in ottla("config", "set", "topic", "known", "retention.ms=soon", code=1)
    assert 'there is no node "first"' in ottla("config", "show", "node", "first", code=1)
    assert "node 77 does not respond" in ottla("config", "show", "node", "77", code=1)
    done = run("config", "show", "topics", "known")
    assert done.returncode == 2 and "topic" in done.stderr


# --- Transactions


def of_transaction(records, producer):
    """The same batch, written by a transaction of this producer."""
    body = bytearray(records[21:])
    struct.pack_into(">h", body, 0, 0x10)
    struct.pack_into(">qhi", body, 22, producer, 0, 0)
    return records[:17] + struct.pack(">I", crc32c(bytes(body))) + bytes(body)


def test_a_transaction_that_no_coordinator_knows(ottla, node):
    ottla("produce", "stuck", lines=["before"])
    with node.client() as client:
        assert (
            client.produce("stuck", of_transaction(batch([b"x"]), 4711), partition=1, transactional_id="lost")[0] == 0
        )
        assert client.produce("stuck", batch([b"after"]), partition=1)[0] == 0
    committed = ("consume", "stuck", "--partition", "1", "--set", "isolation.level=read_committed")
    assert "after" not in ottla(*committed)
    text = " ".join(ottla("transaction", "list").split())
    assert "Partition stuck-1 has a transaction that no coordinator knows" in text
    assert "`ottla transaction abort --partition stuck-1` aborts it" in text
    [shown] = objects(ottla("transaction", "list", "--json"))
    assert (shown["state"], shown["producerId"], shown["partitions"]) == ("hanging", 4711, ["stuck-1"])
    assert ottla("transaction", "abort", "--partition", "stuck-1") == "Aborted the transaction in partition stuck-1.\n"
    assert "stuck-1" not in ottla("transaction", "list")
    assert "after" in ottla(*committed)


def test_a_transaction_that_is_open(ottla, node):
    ottla("produce", "paid", lines=["1"])
    with node.client() as client:
        client.begin_transaction("billing-1", "paid", 1)
        [shown] = objects(ottla("transaction", "list", "--json"))
        assert (shown["transactionalId"], shown["state"], shown["partitions"]) == ("billing-1", "ongoing", ["paid-1"])
        assert "billing-1         ongoing" in ottla("transaction", "list")
        text = ottla("transaction", "describe", "billing-1")
        assert text.startswith("billing-1 is ongoing. Its producer is ") and "paid-1" in text
        assert ottla("transaction", "abort", "billing-1") == "Aborted the transaction of billing-1.\n"
    [shown] = objects(ottla("transaction", "describe", "billing-1", "--json"))
    assert shown["startTime"] is None and shown["partitions"] == []
    assert "billing-1 has no open transaction; its state is" in ottla("transaction", "abort", "billing-1", code=1)


def test_transaction_errors(ottla):
    assert 'there is no transactional id "missing"' in ottla("transaction", "describe", "missing", code=1)
    assert 'there is no transactional id "missing"' in ottla("transaction", "abort", "missing", code=1)
    assert "needs a transactional id, or --partition TOPIC-N" in ottla("transaction", "abort", code=1)
    assert "partition t-0 has no hanging transaction" in ottla("transaction", "abort", "--partition", "t-0", code=1)
