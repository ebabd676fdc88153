"""Kafka's command-line tools for share groups."""

import types

import pytest
from broker.clients.share_test import Member
from group_tools_test import rows
from harness.clients import Record
from tools_test import CONFIGS, TOOLS, run

GROUPS = f"{TOOLS}.consumer.group.ShareGroupCommand"
CONSUMER = f"{TOOLS}.consumer.ConsoleShareConsumer"

pytestmark = pytest.mark.usefixtures("jars")


def test_a_share_group_is_configured_read_described_reset_and_deleted(node, referee, topic):
    def table(*arguments):
        return rows(run(node, GROUPS, *arguments), types.SimpleNamespace(name=topic))

    group = ("--group", topic)
    referee.call("create", topic=topic, partitions=1, configs={})
    referee.produce(topic, [Record(b"job-%d" % i) for i in range(5)])
    run(node, CONFIGS, *group, "--alter", "--add-config", "share.auto.offset.reset=earliest")
    assert "share.auto.offset.reset=earliest" in run(node, CONFIGS, *group, "--describe")
    output = run(node, CONSUMER, *group, "--topic", topic, "--max-messages", "5", "--timeout-ms", "60000")
    assert output.split()[:5] == [f"job-{i}" for i in range(5)]

    referee.produce(topic, [Record(b"later")])
    assert [(row["START-OFFSET"], row["LAG"]) for row in table("--describe", *group)] == [("5", "1")]
    reset = table("--reset-offsets", *group, "--topic", topic, "--to-earliest", "--execute")
    assert [row["NEW-OFFSET"] for row in reset] == ["0"]

    member = Member(referee, "member", topic)
    assert [job.offset for job in member.work(6)] == list(range(6))
    assert [row["ASSIGNMENT"] for row in table("--describe", *group, "--members")] == [f"{topic}:0"]
    assert [row["STATE"] for row in table("--list", "--state")] == ["Stable"]
    member.leave()
    assert "Successful" in run(node, GROUPS, "--delete-offsets", *group, "--topic", topic)
    assert "successful" in run(node, GROUPS, "--delete", *group)
