"""Every client manages topics, settings and records, describes the cluster, and gets Kafka's own errors."""

import pytest
from harness.clients import Record, Refused
from harness.matrix import needs

pytestmark = pytest.mark.three_nodes

UNKNOWN_TOPIC_OR_PARTITION = 3
INVALID_TOPIC = 17
TOPIC_ALREADY_EXISTS = 36
INVALID_PARTITIONS = 37
INVALID_CONFIG = 40
OFFSET_OUT_OF_RANGE = 1


def refused(driver, code, do, **words):
    with pytest.raises(Refused) as refusal:
        driver.call(do, **words)
    assert refusal.value.code == code, refusal.value


@needs("cluster")
def test_the_cluster_is_described(client, node):
    output = client.call("cluster")
    properties = dict(
        line.split("=", 1) for line in (node.data_of() / "meta.properties").read_text().splitlines() if "=" in line
    )
    assert output.get("cluster", properties["cluster.id"]) == properties["cluster.id"]  # some clients do not tell it
    assert output["controller"] in node.brokers
    assert {broker["id"]: broker["address"] for broker in output["nodes"]} == node.brokers


@needs("create", "topics")
def test_a_topic_is_created(client, referee, topic):
    client.call("create", topic=topic, partitions=3, configs={})
    assert len(referee.call("describe", topic=topic)["partitions"]) == 3
    assert topic in client.call("topics")["topics"]


@needs("describe")
def test_a_topic_is_described(client, referee, node, topic):
    referee.call("create", topic=topic, partitions=3, configs={})
    output = client.call("describe", topic=topic)["partitions"]
    assert sorted(partition["partition"] for partition in output) == [0, 1, 2]
    for partition in output:
        assert partition["leader"] == partition["replicas"][0]
        assert sorted(partition["replicas"]) == sorted(partition["isr"]) == sorted(node.brokers)
    assert {partition["leader"] for partition in output} == set(node.brokers)


@needs("create", "refusals")
def test_an_impossible_topic_is_refused(client, topic):
    client.call("create", topic=topic, partitions=1, configs={})
    refused(client, TOPIC_ALREADY_EXISTS, "create", topic=topic, partitions=1, configs={})
    refused(client, INVALID_TOPIC, "create", topic="no/name", partitions=1, configs={})
    if "configs" in client.client.offers:
        refused(client, INVALID_CONFIG, "create", topic=topic + "-2", partitions=1, configs={"retention.ms": "soon"})


@needs("create_partitions")
def test_partitions_are_added(client, referee, topic):
    client.call("create", topic=topic, partitions=1, configs={})
    client.call("create_partitions", topic=topic, partitions=4)
    assert len(referee.call("describe", topic=topic)["partitions"]) == 4
    refused(client, INVALID_PARTITIONS, "create_partitions", topic=topic, partitions=2)


@needs("configs")
def test_settings_are_described(client, referee, topic):
    referee.call("create", topic=topic, partitions=1, configs={"retention.ms": "77777", "cleanup.policy": "compact"})
    output = client.call("configs", topic=topic)["configs"]
    assert (output["retention.ms"], output["cleanup.policy"], output["max.message.bytes"]) == (
        "77777",
        "compact",
        "1048588",
    )
    assert output.keys() >= {
        "segment.bytes",
        "min.insync.replicas",
        "compression.type",
        "message.timestamp.type",
        "flush.messages",
    }


@needs("alter")
def test_settings_are_altered(client, referee, topic):
    referee.call("create", topic=topic, partitions=1, configs={"retention.ms": "77777"})
    client.call("alter", topic=topic, configs={"retention.ms": "88888"})
    assert referee.call("configs", topic=topic)["configs"]["retention.ms"] == "88888"
    refused(client, INVALID_CONFIG, "alter", topic=topic, configs={"retention.ms": "soon"})
    assert referee.call("configs", topic=topic)["configs"]["retention.ms"] == "88888"


@needs("delete")
def test_a_topic_is_deleted(client, referee, topic):
    referee.call("create", topic=topic, partitions=2, configs={})
    client.call("delete", topic=topic)
    assert topic not in referee.call("topics")["topics"]
    refused(client, UNKNOWN_TOPIC_OR_PARTITION, "delete", topic=topic)
    referee.call("create", topic=topic, partitions=1, configs={})
    assert referee.call("ends", topic=topic) == {"ends": [{"partition": 0, "end": 0}]}


@needs("describe", "peek")
def test_a_missing_topic_is_not_described(client, referee, topic):
    refused(client, UNKNOWN_TOPIC_OR_PARTITION, "describe", topic=topic)
    assert topic not in referee.call("topics")["topics"]  # asking for a topic must not create it


@needs("configs", "refusals")
def test_a_missing_topic_has_no_settings(client, topic):
    try:
        assert client.call("configs", topic=topic)["configs"] == {}  # some clients hide the error
    except Refused as refusal:
        assert refusal.code == UNKNOWN_TOPIC_OR_PARTITION


@needs("delete_records")
def test_records_are_deleted(client, referee, topic):
    referee.call("create", topic=topic, partitions=2, configs={})
    referee.produce(topic, [Record(b"%d" % i, partition=1) for i in range(10)])
    assert (
        client.call("delete_records", topic=topic, partition=1, before=4).get("low_watermark", 4) == 4
    )  # some clients do not return it
    assert [r.value for r in referee.fetch(topic, 1, count=6)] == [b"%d" % i for i in range(4, 10)]
    refused(client, OFFSET_OUT_OF_RANGE, "delete_records", topic=topic, partition=1, before=11)
    client.call("delete_records", topic=topic, partition=1, before=-1)  # all records
    referee.produce(topic, [Record(b"last", partition=1)])
    assert [r.offset for r in referee.fetch(topic, 1)] == [10]
