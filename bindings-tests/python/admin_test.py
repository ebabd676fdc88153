"""Admin operations: partitions, groups and their members, and the health of a cluster."""

import asyncio
import contextlib
import json
import os
import re
import subprocess
import sys
import time

import ottla
import pytest
from helpers import GROUP_PROTOCOLS, ROOT, eventually


def test_a_topic_describes_its_partitions(kafka, name):
    kafka.create_topic(name, partitions=2, replication_factor=1)
    topic = kafka.topic(name)
    for _ in range(3):
        topic.send(b"x", partition=1).result()
    deleted = {"topics": [{"name": name, "partitions": [{"partitionIndex": 1, "offset": 1}]}], "timeoutMs": 30_000}
    kafka.admin.send_request("DeleteRecords", deleted, to=f"partition 1 of {name}")
    found = topic.partitions()
    assert [(partition.partition, partition.start_offset, partition.end_offset) for partition in found] == [
        (0, 0, 0),
        (1, 1, 3),
    ]
    assert all(partition.replicas == partition.isr == [partition.leader] for partition in found)
    with pytest.raises(ottla.UnknownTopicError):
        kafka.topic(f"no-{name}").partitions()


@pytest.mark.parametrize("protocol", ["consumer", "classic"])
def test_a_group_lists_its_members(servers, name, protocol):
    with ottla.connect(servers, client_id="till", **GROUP_PROTOCOLS[protocol]) as kafka:
        kafka.create_topic(name, partitions=2)
        kafka.topic(name).send(b"x").result()
        assert kafka.group(name).members() == [] and name not in kafka.groups()
        with kafka.topic(name).consume(name) as records:
            next(iter(records))
            [member] = kafka.group(name).members()
            assert (member.client_id, member.partitions) == ("till", [(name, 0), (name, 1)])
            assert name in kafka.groups()
        assert kafka.group(name).members() == []


def test_the_groups_of_all_nodes_are_listed():
    names = [f"group-{number}" for number in range(6)]
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("some")
        for name in names:
            with cluster.consumer(name) as consumer:
                consumer.assign([("some", 0)])
                consumer.commit({("some", 0): 0})
        assert cluster.groups() == names


def commit_in_groups(cluster):
    """Returns the groups' names by the number of their coordinator."""
    cluster.create_topic("some")
    groups = {}
    for name in (f"group-{number}" for number in range(6)):
        with cluster.consumer(name) as consumer:
            consumer.assign([("some", 0)])
            consumer.commit({("some", 0): 0})
        [found] = cluster.admin.send_request("FindCoordinator", {"coordinatorKeys": [name]})["coordinators"]
        groups.setdefault(found["nodeId"], []).append(name)
    return groups


@pytest.mark.parametrize(("fault", "reason"), [("pause", "does not respond"), ("kill", "is down")])
@pytest.mark.slow
def test_the_groups_of_the_other_nodes_are_listed_while_one_is_unavailable(fault, reason):
    """No other node takes its groups: they have one replica, and a paused node keeps its session."""
    settings = {
        "offsets.topic.replication.factor": 1,
        "offsets.topic.num.partitions": 3,
        "broker.session.timeout.ms": 120_000,
    }
    with ottla.Cluster(nodes=3, settings=settings) as cluster:
        groups = commit_in_groups(cluster)
        quorum = cluster.admin.send_request(
            "DescribeQuorum", {"topics": [{"topicName": "__cluster_metadata", "partitions": [{"partitionIndex": 0}]}]}
        )
        away = next(node for node in cluster.nodes if node.number != quorum["topics"][0]["partitions"][0]["leaderId"])
        assert groups.pop(away.number)
        others = [
            address for number, address in enumerate(cluster.bootstrap_servers.split(","), 1) if number != away.number
        ]
        getattr(away, fault)()
        with ottla.connect(others[0]) as kafka, pytest.warns(RuntimeWarning, match=f"broker {away.number} {reason}"):
            assert kafka.groups() == sorted(name for names in groups.values() for name in names)


@pytest.mark.filterwarnings("error")
def test_all_groups_are_listed_when_other_nodes_have_taken_those_of_a_dead_one():
    with ottla.Cluster(nodes=3) as cluster:
        groups = commit_in_groups(cluster)
        cluster.wait()
        dead = next(node for node in cluster.nodes if node.number in groups)
        dead.kill()
        began = time.monotonic()
        assert cluster.groups() == sorted(name for names in groups.values() for name in names)
        assert time.monotonic() - began < 10


def test_a_cluster_tells_its_problems_and_which_nodes_can_stop():

    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders", 3, replication_factor=3, settings={"min.insync.replicas": 2})
        eventually(lambda: cluster.admin.describe_cluster()["problems"] == [] and cluster.admin.can_stop(3), seconds=60)
        assert not cluster.admin.can_stop(2, 3)
        with pytest.raises(ottla.Error, match="INVALID_ARGUMENT: the cluster has no node 7, only nodes 1, 2 and 3"):
            cluster.admin.can_stop(7)
        cluster.nodes[2].kill()
        eventually(lambda: cluster.admin.describe_cluster()["health"] == "degraded", seconds=60)
        assert not cluster.admin.can_stop(2)
        reasons = " ".join(problem["problem"] for problem in cluster.admin.run("can_stop", {"nodes": [2]})["problems"])
        assert "would lose its majority" in reasons and "would refuse writes" in reasons


@pytest.mark.thorough
def test_asking_for_a_quorum_without_a_leader_does_not_block_the_connection():
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders")
        for node in cluster.nodes[1:]:
            node.kill()
        deadline = time.monotonic() + 60
        while cluster.admin.run("describe_cluster", {"requestTimeoutMs": 500})["health"] != "unavailable":
            assert time.monotonic() < deadline
        assert cluster.admin.send_request("Metadata", {"topics": None}, to="broker 1")["topics"]
        assert time.monotonic() < deadline - 45  # the node holds such a request for longer


@pytest.mark.thorough
def test_the_library_returns_what_the_program_prints():
    with ottla.Cluster() as cluster:
        cluster.create_topic("orders", 2)
        with cluster.consumer("billing") as consumer:
            consumer.assign([("orders", 0)])
            consumer.commit({("orders", 0): 0})

        def printed(*words):
            command = [sys.executable, "-m", "ottla", *words, "--json", "--bootstrap-server", cluster.bootstrap_servers]
            return [json.loads(line) for line in subprocess.check_output(command, text=True).splitlines()]

        assert [cluster.admin.describe_cluster()] == printed("cluster")
        assert [cluster.admin.run("describe_upgrade")] == printed("upgrade")
        assert cluster.admin.run("list_topics") == printed("topic", "list")
        assert cluster.admin.run("describe_topics", {"topics": ["orders"]}) == printed("topic", "describe", "orders")
        assert cluster.admin.run("list_groups")["groups"] == printed("group", "list")
        assert cluster.admin.run("describe_group", {"group": "billing"}) == printed("group", "describe", "billing")
        settings = cluster.admin.run("describe_settings", {"kind": "topic", "name": "orders"})
        assert settings == printed("config", "show", "topic", "orders", "--all")


def test_a_producer_looks_for_a_partition_that_it_does_not_know(kafka, name):
    kafka.create_topic(name, partitions=1)
    kafka.topic(name).send(b"x").result()
    kafka.alter_topic(name, partitions=2)

    def send():
        with contextlib.suppress(ottla.UnknownTopicError):
            return kafka.topic(name).send(b"y", partition=1).result()

    assert eventually(send).partition == 1  # its limit is far below metadata.max.age.ms


def test_admin_operations_run_on_an_event_loop(servers, name):
    async def main():
        async with ottla.aio.connect(servers) as kafka:
            await kafka.create_topic(name)
            await kafka.topic(name).send_many([b"x"] * 3)
            await kafka.admin.run("delete_records", {"topic": name, "offsets": {0: 2}})
            assert [
                (partition.start_offset, partition.end_offset) for partition in await kafka.topic(name).partitions()
            ] == [(2, 3)]
            with pytest.raises(ottla.UnknownTopicError, match="has no partition 1; it has 1"):
                await kafka.admin.run("delete_records", {"topic": name, "offsets": {1: 0}})
            with pytest.raises(ottla.Error, match="INVALID_ARGUMENT: .*level: expects a number from 0 to 32767"):
                await kafka.admin.finalize_upgrade(-1)

    asyncio.run(main())


def test_the_reference_has_every_operation_with_its_arguments(kafka):
    def offered(*arguments):
        with pytest.raises(ottla.Error) as refusal:
            kafka.admin.run(*arguments)
        return refusal.value.message.partition(", only ")[2].split(", ")

    rows = re.findall(r"^\| `(\w+)` \|(.*?)\|.*\|$", (ROOT / "docs/reference/admin.md").read_text(), re.M)
    documented = {operation: re.findall(r"`(\w+)`", arguments) for operation, arguments in rows}
    common = ["node", "requestTimeoutMs", "confirmUnknownTopics"]
    assert {operation: offered(operation, {"?": 0}) for operation in offered("?")} == {
        operation: arguments + common for operation, arguments in documented.items()
    }


def test_moves_go_on_after_a_timeout_and_can_be_cancelled():
    with ottla.Cluster(nodes=3, settings={"ottla.replication.catch.up.bytes.per.second": 1024}) as cluster:
        cluster.create_topic("orders", replication_factor=1)
        cluster.admin.reassign("orders", {0: [1]})
        for _ in range(4):
            cluster.topic("orders").send(os.urandom(900_000))
            cluster.flush()
        with pytest.raises(ottla.Error, match="not complete yet. They continue in the background"):
            cluster.admin.drain(1, timeout=2)
        (move,) = cluster.admin.list_moves()
        assert (move["topic"], move["from"]) == ("orders", [1])
        assert cluster.admin.cancel_drain(1) == [move]
        with pytest.raises(ottla.Error, match="needs 4 replicas"):
            cluster.alter_topic("orders", replication_factor=4)
        with pytest.raises(ottla.Error, match="needs partitions or replicationFactor"):
            cluster.alter_topic("orders")
        assert len(list(cluster.topic("orders").read())) == 4


def test_every_operation_has_a_method():
    operations = set(re.findall(r"^\| `(\w+)` \|", (ROOT / "docs/reference/admin.md").read_text(), re.M))
    of_connections = {"list_topics", "metadata", "create_topic", "alter_topic", "delete_topic", "list_groups"}
    of_topics = {"find_or_create_topic", "list_offsets", "configure_queue"}
    of_groups = {"describe_group", "group_members", "group_offsets", "reset_offsets", "revive_jobs", "delete_group"}
    methods = {name for name in vars(ottla.Admin) if not name.startswith("_")} - {"run", "send_request"}
    assert methods == operations - of_connections - of_topics - of_groups


def test_an_admin_manages_users_acls_and_quotas():
    with ottla.Cluster(secure=True) as cluster:
        admin, orders = cluster.admin, cluster.create_topic("orders")
        admin.set_password("billing", "secret")
        admin.create_acl("billing", "read", "topic", orders)
        admin.create_acl("billing", "write", "topic", "ord*", deny=True, host="10.0.0.1")
        assert [(acl["resourceName"], acl["permission"], acl["host"]) for acl in admin.list_acls()] == [
            ("orders", "ALLOW", "*"),
            ("ord", "DENY", "10.0.0.1"),
        ]
        login = 'username="billing" password="secret";'
        with ottla.connect(config=cluster.config, sasl_jaas_config=login) as billing:
            assert sorted(billing.admin.describe_permissions(topic=orders)["topic"]) == ["DESCRIBE", "READ"]
        admin.delete_acl("billing", "read", "topic", orders)
        assert not admin.explain_acl("billing", "read", "topic", orders)["allowed"]
        admin.delete_user("billing")
        assert [user["user"] for user in admin.list_users()] == ["admin"]
        admin.change_quotas({"user": None}, {"request_percentage": 25})
        assert admin.list_quotas({"user": "billing"}) == [] and len(admin.list_quotas()) == 1
        admin.change_quotas({"user": None}, {"request_percentage": None})
        assert admin.list_quotas() == []


def test_an_admin_describes_a_cluster_and_aborts_a_transaction():
    with ottla.Cluster(topics=["orders"]) as cluster:
        admin, orders = cluster.admin, cluster.topic("orders")
        assert admin.describe_quorum() and admin.describe_activity()["nodes"] and admin.describe_upgrade()["nodes"]
        assert [row["topic"] for row in admin.describe_topics(orders) + admin.elect_leaders(orders, 0)] == [
            "orders"
        ] * 2
        assert admin.list_moves() == admin.cancel_moves(orders) == admin.list_hanging_transactions() == []
        admin.change_settings("node", 1, {"log.retention.ms": 5000})
        assert {row["name"]: row["value"] for row in admin.describe_settings("node", 1)}["log.retention.ms"] == "5000"
        with (
            pytest.raises(ottla.FencedError),
            cluster.transactional("billing-1") as producer,
            producer.transaction() as out,
        ):
            out.send(orders, b"tea").result()
            assert [row["state"] for row in admin.list_transactions()["transactions"]] == ["ongoing"]
            admin.abort_transaction("billing-1")


def test_the_error_for_a_call_of_an_operator_says_where_it_is(kafka):
    for name, hint in [
        ("balance", "admin.balance"),
        ("request", "admin.send_request"),
        ("create_user", "set_password"),
    ]:
        with pytest.raises(AttributeError, match=hint):
            getattr(kafka, name)
