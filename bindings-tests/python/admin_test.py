"""What an administrator asks: partitions, groups and their members."""

import ottla
import pytest
from conftest import GROUP_PROTOCOLS


def test_a_topic_tells_of_its_partitions(kafka, name):
    kafka.create_topic(name, partitions=2, replication_factor=1)
    topic = kafka.topic(name)
    for _ in range(3):
        topic.send(b"x", partition=1).result()
    deleted = {"topics": [{"name": name, "partitions": [{"partitionIndex": 1, "offset": 1}]}], "timeoutMs": 30_000}
    kafka.request("DeleteRecords", deleted, to=f"partition 1 of {name}")
    found = topic.partitions()
    assert [(one.partition, one.first, one.end) for one in found] == [(0, 0, 0), (1, 1, 3)]
    assert all(one.copies == one.in_sync == [one.leader] for one in found)
    with pytest.raises(ottla.UnknownTopicError):
        kafka.topic(f"no-{name}").partitions()


@pytest.mark.parametrize("protocol", ["consumer", "classic"])
def test_a_group_tells_of_its_members(servers, name, protocol):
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
