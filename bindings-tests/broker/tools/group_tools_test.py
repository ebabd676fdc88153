"""Kafka's command-line tool for groups, and its admin client."""

import pytest
from broker.clients.groups_test import PARTITIONS, Group
from harness.clients import Record, Refused
from tools_test import run

TOOL = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"
RECORDS = 20

pytestmark = pytest.mark.usefixtures("jars")


def rows(output, group):
    """The rows of a table about the group, as dictionaries by column."""
    lines = [line.split() for line in output.splitlines() if line.strip()]
    [head] = [line for line in lines if line[0] == "GROUP"]
    return [dict(zip(head, line)) for line in lines if line[0] == group.name]


@pytest.mark.parametrize("kind", ["range", "consumer"])
def test_a_group_is_listed_described_reset_and_deleted(node, referee, topic, kind):
    referee.call("create", topic=topic, partitions=2, configs={})
    referee.produce(topic, [Record(b"%d" % i, partition=i % 2) for i in range(RECORDS)])
    group = Group(referee, topic, kind)
    group.join("one")
    group.catch_up(RECORDS)

    output = run(node, TOOL, "--describe", "--group", group.name)
    described = {int(row["PARTITION"]): row for row in rows(output, group)}
    assert {p: (row["CURRENT-OFFSET"], row["LOG-END-OFFSET"], row["LAG"]) for p, row in described.items()} == {
        0: ("10", "10", "0"),
        1: ("10", "10", "0"),
    }
    assert "The group is not empty" in run(node, TOOL, "--delete", "--group", group.name)
    group.leave("one")

    assert group.name in run(node, TOOL, "--list")
    assert "Empty" in run(node, TOOL, "--describe", "--group", group.name, "--state").split()
    reset = ("--reset-offsets", "--group", group.name, "--topic", f"{topic}:0", "--to-offset", "3", "--execute")
    assert [row["NEW-OFFSET"] for row in rows(run(node, TOOL, *reset), group)] == ["3"]
    run(node, TOOL, "--delete-offsets", "--group", group.name, "--topic", f"{topic}:1")
    described = {
        int(row["PARTITION"]): row["CURRENT-OFFSET"]
        for row in rows(run(node, TOOL, "--describe", "--group", group.name), group)
    }
    assert described == {0: "3"}
    assert "successful" in run(node, TOOL, "--delete", "--group", group.name)
    assert group.name not in run(node, TOOL, "--list").split()


def test_the_admin_client_removes_members_of_the_consumer_protocol(drivers, topic):
    java = drivers["java"]
    java.start()
    java.call("create", topic=topic, partitions=PARTITIONS, configs={})
    group = Group(java, topic, "consumer")
    group.join("dynamic")
    java.call("join", group=group.name, topic=topic, kind="consumer", member="static", static=True)
    group.settle()
    java.call("leave", member="static")  # the group keeps its partitions for it
    java.call("remove_members", group=group.name, instance="static")
    group.settle()
    with pytest.raises(Refused):
        java.call("remove_members", group=group.name, instance="static")
    java.call("remove_members", group=group.name)
    group.leave("dynamic")
