"""Admin queries: partitions, groups and their members."""

import time

import ottla
import pytest
from conftest import GROUP_PROTOCOLS


def test_a_topic_describes_its_partitions(kafka, name):
    kafka.create_topic(name, partitions=2, replication_factor=1)
    topic = kafka.topic(name)
    for _ in range(3):
        topic.send(b"x", partition=1).result()
    deleted = {"topics": [{"name": name, "partitions": [{"partitionIndex": 1, "offset": 1}]}], "timeoutMs": 30_000}
    kafka.request("DeleteRecords", deleted, to=f"partition 1 of {name}")
    found = topic.partitions()
    assert [(one.partition, one.start_offset, one.end_offset) for one in found] == [(0, 0, 0), (1, 1, 3)]
    assert all(one.replicas == one.isr == [one.leader] for one in found)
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
        [found] = cluster.request("FindCoordinator", {"coordinatorKeys": [name]})["coordinators"]
        groups.setdefault(found["nodeId"], []).append(name)
    return groups


@pytest.mark.parametrize(("fault", "reason"), [("pause", "does not respond"), ("kill", "is down")])
def test_the_groups_of_the_other_nodes_are_listed_while_one_is_unavailable(fault, reason):
    """No other node takes its groups: they have one replica, and a paused node keeps its session."""
    settings = {
        "offsets.topic.replication.factor": 1,
        "offsets.topic.num.partitions": 3,
        "broker.session.timeout.ms": 120_000,
    }
    with ottla.Cluster(nodes=3, settings=settings) as cluster:
        groups = commit_in_groups(cluster)
        quorum = cluster.request(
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
