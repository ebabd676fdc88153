"""MirrorMaker 2 copies topics with their settings between a cluster of ours and Apache Kafka, in both directions."""

import contextlib

import pytest
from harness.apache import ApacheKafka
from harness.fleet import StaticFleet
from harness.programs import Program
from harness.protocol import Connection

TOPIC, GROUP = 2, 32  # types of resources
SET_FOR_TOPIC, DEFAULT = 1, 5  # sources of values
REFUSAL = "InvalidConfigurationException"
COMPACTED = {"cleanup.policy": "compact", "retention.ms": "123456789", "segment.bytes": "2097152"}
# Kafka takes these without tiered storage.
OF_KAFKA = {
    "local.retention.ms": "60000",
    "local.retention.bytes": "1000000",
    "remote.log.copy.disable": "true",
    "internal.segment.bytes": "2000000",
    "max.message.bytes": "2147483647",
    "retention.bytes": "-2",
}


@pytest.fixture(scope="module")
def ours(tmp_path_factory):
    """Several nodes, because they store some settings for all brokers."""
    with StaticFleet(tmp_path_factory.mktemp("ours")) as nodes:
        yield nodes[1].address


@pytest.fixture(scope="module")
def apache(jars, tmp_path_factory):
    with ApacheKafka(jars, tmp_path_factory.mktemp("apache")) as address:
        yield address


def call(address, api, version, **body):
    with contextlib.closing(Connection(address)) as connection:
        return connection.call(api, version, **body)


def entries(settings):
    return [{"name": name, "value": value} for name, value in settings.items()]


def create(address, topic, settings):
    wanted = {"name": topic, "num_partitions": 1, "replication_factor": -1, "configs": entries(settings)}
    [created] = call(address, "CreateTopics", 5, topics=[wanted], timeout_ms=30_000)["topics"]
    assert created["error_code"] == 0, created
    return {config["name"]: config for config in created["configs"]}


def describe(address, name, kind=TOPIC):
    [result] = call(address, "DescribeConfigs", 4, resources=[{"resource_type": kind, "resource_name": name}])[
        "results"
    ]
    return {config["name"]: config for config in result["configs"]}


def own_settings(address, topic):
    return {
        name: config["value"]
        for name, config in describe(address, topic).items()
        if config["config_source"] == SET_FOR_TOPIC
    }


def test_what_nobody_has_set_is_described_as_a_default(ours):
    for configs in (create(ours, "plain", {}), describe(ours, "plain")):
        assert configs["ottla.durability"]["value"] == "persisted"
        assert [name for name, config in configs.items() if config["config_source"] != DEFAULT] == []
        assert "internal.segment.bytes" not in configs


@pytest.mark.parametrize("kind", [TOPIC, GROUP], ids=["topic", "group"])
def test_described_settings_can_be_written_back(ours, topic, kind):
    create(ours, topic, COMPACTED)
    before = {name: config["value"] for name, config in describe(ours, topic, kind).items()}
    # A group has settings without a value, as in Kafka. No request can set that.
    written = {name: value for name, value in before.items() if kind == TOPIC or value}
    resource = {"resource_type": kind, "resource_name": topic, "configs": entries(written)}
    for api in ("AlterConfigs", "IncrementalAlterConfigs"):
        [altered] = call(ours, api, 1, resources=[resource])["responses"]
        assert altered["error_code"] == 0, altered
    assert {name: config["value"] for name, config in describe(ours, topic, kind).items()} == before
    # It has set settings that are newer than the Kafka to which MirrorMaker would copy it.
    call(ours, "DeleteTopics", 5, topic_names=[topic], timeout_ms=30_000)


@pytest.mark.long
def test_mirror_maker_copies_topics_with_their_settings_in_both_directions(ours, apache, confluent, tmp_path):
    addresses = {"ottla": ours, "kafka": apache}
    topics = [  # its cluster, its name, its settings there, and those that arrive in the other cluster
        ("ottla", "prices", COMPACTED, COMPACTED),
        ("ottla", "clicks", COMPACTED | {"ottla.durability": "replicated"}, COMPACTED),
        ("ottla", "known", COMPACTED, COMPACTED),
        ("kafka", "stock", COMPACTED | OF_KAFKA, COMPACTED | OF_KAFKA),
        ("kafka", "known", COMPACTED | OF_KAFKA, COMPACTED | OF_KAFKA),
    ]
    # These exist already, so MirrorMaker has to change their settings.
    create(apache, "ottla.known", {"segment.ms": "99999"})
    create(ours, "kafka.known", {"segment.ms": "99999"})
    for source, name, settings, _ in topics:
        create(addresses[source], name, settings)
        producer = confluent.Producer({"bootstrap.servers": addresses[source]})
        producer.produce(name, key=b"tea", value=name.encode())
        assert producer.flush(30) == 0
        del producer

    # Beside the clusters, the file says only what a Kafka of one broker needs.
    internal = (
        "checkpoints.topic",
        "heartbeats.topic",
        "offset-syncs.topic",
        "offset.storage",
        "status.storage",
        "config.storage",
    )
    properties = {
        "clusters": "ottla,kafka",
        **{f"{name}.bootstrap.servers": address for name, address in addresses.items()},
        "ottla->kafka.enabled": "true",
        "kafka->ottla.enabled": "true",
        "replication.factor": 1,
        **{f"{name}.replication.factor": 1 for name in internal},
    }
    file = tmp_path / "mirror.properties"
    file.write_text("".join(f"{name}={value}\n" for name, value in properties.items()))
    mirror = Program(tmp_path / "mirror.log", "org.apache.kafka.connect.mirror.MirrorMaker", file)
    try:
        for source, name, _, arrived in topics:
            target, copied = apache if source == "ottla" else ours, f"{source}.{name}"
            mirror.wait_until(
                f"the settings of {copied}",
                lambda: "cleanup.policy" in own_settings(target, copied) or REFUSAL in mirror.output(),
            )
            assert own_settings(target, copied) == arrived, mirror.output()
            with contextlib.closing(confluent.Consumer({"bootstrap.servers": target, "group.id": "check"})) as consumer:
                consumer.assign([confluent.TopicPartition(copied, 0, 0)])
                record = mirror.wait_until(f"the record of {copied}", lambda: consumer.poll(0.2))
                assert (record.error(), record.key(), record.value()) == (None, b"tea", name.encode())
        assert REFUSAL not in mirror.output()
    finally:
        mirror.process.kill()
        mirror.process.wait()
