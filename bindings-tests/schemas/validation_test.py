"""A topic refuses records that do not name, or do not fit, a schema of its subject."""

import json
import os
import struct
import subprocess
import urllib.request
import uuid

import confluent_kafka
import ottla
import pytest

OTTLA = os.environ.get("OTTLA_PROGRAM", "build/release/bin/ottla")
IDS = {"confluent.value.schema.validation": True}
PAYLOADS = {"ottla.schema.validation.payload": True}
STRATEGY = "io.confluent.kafka.serializers.subject."
TEA = b"\x06tea"


@pytest.fixture(scope="module")
def cluster():
    with ottla.Cluster(nodes=3) as made:
        yield made


def call(cluster, method, path, body=None):
    data = body and json.dumps(body).encode()
    request = urllib.request.Request(
        cluster.schema_registry_url + path, data, {"Content-Type": "application/json"}, method=method
    )
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
        return json.load(response)


def register(cluster, subject, name, kind="AVRO", text=None):
    """The prefix of a record with this schema."""
    text = text or json.dumps({"type": "record", "name": name, "fields": [{"name": "item", "type": "string"}]})
    return struct.pack(
        ">bi", 0, call(cluster, "POST", f"/subjects/{subject}/versions", {"schema": text, "schemaType": kind})["id"]
    )


def topic_with(cluster, name, settings, partitions=1):
    cluster.create_topic(name, partitions=partitions, settings=settings)
    return cluster.topic(name, key="bytes")


def refusal(topic, value, **more):
    error = topic.send(value, **more).exception()
    assert error is not None and error.name == "INVALID_RECORD"
    return str(error)


def test_only_ids_of_the_topics_subject_pass(cluster):
    topic = topic_with(cluster, "ids", IDS, partitions=3)
    own, other = register(cluster, "ids-value", "Own"), register(cluster, "other-value", "Other")
    for partition in range(3):  # each has another leader
        topic.send(own + b"not checked", key=b"not checked", partition=partition).result()
        topic.send(None, key=b"a tombstone", partition=partition).result()
        assert "is not registered under the subject ids-value" in refusal(topic, other + TEA, partition=partition)
    assert "has schema id 16777216, which the schema registry does not have" in refusal(topic, b"\0\1\0\0\0")
    for value in (b"", b"\0\0\0\0", b"plain text"):
        assert "The value names no schema" in refusal(topic, value)
    assert len(list(topic.read())) == 6


def test_a_schema_passes_as_soon_as_it_is_registered_and_until_it_is_deleted(cluster):
    topic = topic_with(cluster, "fresh", IDS, partitions=3)
    for number in range(6):
        prefix = register(cluster, "elsewhere-value", "Fresh", text=json.dumps({"type": "string", "fresh": number}))
        refusal(topic, prefix, partition=number % 3)
        register(cluster, "fresh-value", "Fresh", text=json.dumps({"type": "string", "fresh": number}))
        topic.send(prefix, partition=number % 3).result()
    call(cluster, "DELETE", "/subjects/fresh-value")
    refusal(topic, b"\0\1\0\0\0", partition=2)  # an unknown id makes the broker's view catch up
    assert "schema registry does not have" not in refusal(topic, prefix, partition=2)


def test_keys_guids_and_aliases(cluster):
    topic = topic_with(cluster, "keys", {"confluent.key.schema.validation": True})
    prefix = register(cluster, "shared-key", "Key")
    assert "The key has schema id" in refusal(topic, b"", key=prefix)
    call(cluster, "PUT", "/config/keys-key", {"alias": "shared-key"})
    topic.send(b"", key=prefix).result()
    guid = uuid.UUID(call(cluster, "GET", "/subjects/shared-key/versions/1")["guid"])
    topic.send(b"", key=TEA, headers={"__key_schema_id": b"\1" + guid.bytes}).result()
    unknown = uuid.uuid4()  # the header wins over the prefix
    assert f"schema GUID {unknown}" in refusal(
        topic, b"", key=prefix, headers={"__key_schema_id": b"\1" + unknown.bytes}
    )


@pytest.mark.parametrize("strategy, subject", [("RecordName", "{name}"), ("TopicRecordName", "{name}-{name}")])
def test_subjects_that_are_named_after_the_record(cluster, strategy, subject):
    settings = IDS | {"confluent.value.subject.name.strategy": f"{STRATEGY}{strategy}Strategy"}
    topic, subject = topic_with(cluster, strategy, settings), subject.format(name=strategy)
    prefix = register(cluster, f"{strategy}-value", strategy)
    assert f"under the subject {subject}." in refusal(topic, prefix + TEA)
    register(cluster, subject, strategy)
    topic.send(prefix + TEA).result()


@pytest.mark.parametrize(
    "kind, text, good, bad",
    [
        ("AVRO", None, TEA, [TEA[:-1], TEA + b"!"]),
        ("PROTOBUF", 'syntax = "proto3"; message M { string item = 1; }', b"\0\n\3tea", [b"\0\n\4tea", b"\2\2"]),
        ("JSON", '{"properties": {"item": {"type": "string"}}}', b'{"item": "tea"}', [b'{"item": 1}', b"{"]),
    ],
)
def test_payloads_must_decode_on_request(cluster, kind, text, good, bad):
    topic, prefix = (
        topic_with(cluster, kind, PAYLOADS | {"confluent.key.schema.validation": True}),
        register(cluster, f"{kind}-value", "Payload", kind, text),
    )
    topic.send(prefix + good).result()
    for payload in bad:
        assert "The value cannot be decoded with schema id" in refusal(topic, prefix + payload)
    assert [record.value for record in topic.read()] == [prefix + good]


@pytest.mark.parametrize("compression, size", [("none", 3), ("zstd", 3), ("lz4", 200_000)])
def test_a_foreign_client_learns_which_records_of_its_batch_are_invalid(cluster, compression, size):
    name = f"batch-{compression}"
    topic, good = topic_with(cluster, name, IDS), register(cluster, f"{name}-value", "Batch") + bytes(size)
    settings = {"linger.ms": 60_000, "compression.type": compression, "enable.idempotence": True, "batch.size": 10**7}
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": cluster.bootstrap_servers, "message.max.bytes": 10**7, **settings}
    )
    producer.list_topics(name, timeout=60)

    def send(values):
        errors = []
        for value in values:
            producer.produce(name, value, partition=0, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(60) == 0
        return [error and error.name() for error in errors]

    assert send([good] * 3) == [None] * 3
    different, invalid = "_INVALID_DIFFERENT_RECORD", "INVALID_RECORD"
    assert send([good, b"\1" + good, good, b"?"]) == [different, invalid, different, invalid]
    assert send([good]) == [None]
    assert len(list(topic.read())) == 4


@pytest.mark.thorough
def test_batches_keep_their_order_while_their_schemas_are_looked_up(cluster):
    topic = topic_with(cluster, "order", IDS)
    texts = [json.dumps({"type": "string", "order": number}) for number in range(20)]
    prefixes = [register(cluster, "order-value", "", text=text) for text in texts]
    values = [value for number, prefix in enumerate(prefixes) for value in (prefix, prefixes[0] + b"%d" % number)]
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": cluster.bootstrap_servers, "batch.num.messages": 1, "retries": 0}
    )
    for value in values:
        producer.produce("order", value, partition=0)
    assert producer.flush(60) == 0
    assert [record.value for record in topic.read()] == values


def test_a_transaction_with_an_invalid_record_cannot_commit(cluster):
    topic, prefix = topic_with(cluster, "atomic", PAYLOADS), register(cluster, "atomic-value", "Atomic")

    def commit(value):
        # A new producer each time, because librdkafka keeps the gap in its sequences after an abort.
        producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": "id"})
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.produce("atomic", value)
        producer.commit_transaction(60)

    with pytest.raises(confluent_kafka.KafkaException, match="INVALID_RECORD"):
        commit(prefix + b"\x7f")
    commit(prefix + TEA)
    assert [record.value for record in topic.read()] == [prefix + TEA]


def test_the_reason_reaches_send_many_and_the_shell(cluster):
    topic = topic_with(cluster, "reasons", IDS)
    with pytest.raises(ottla.DeliveryError, match="record 0 of send_many .* The value names no schema"):
        topic.send_many([b"tea"])
    command = [OTTLA, "produce", "reasons", "--raw", "--bootstrap-server", cluster.bootstrap_servers]
    done = subprocess.run(command, input="tea\n", capture_output=True, text=True, timeout=60)
    assert done.returncode != 0 and "line 1 was not stored: INVALID_RECORD: The value names no schema" in done.stderr


def test_a_batch_may_not_name_countless_schemas(cluster):
    topic = topic_with(cluster, "countless", IDS)
    with pytest.raises(ottla.DeliveryError, match="at most 256 schemas|does not have"):
        topic.send_many([struct.pack(">bi", 0, 10**6 + number) for number in range(5000)])
    assert list(topic.read()) == []


@pytest.mark.thorough
def test_without_the_registrys_leader_known_schemas_pass_and_others_are_retried():
    with ottla.Cluster(nodes=4, settings={"offsets.topic.replication.factor": 1}) as cluster:
        topic = topic_with(cluster, "outage", IDS, partitions=4)
        prefix = register(cluster, "outage-value", "Known")
        registry = cluster.leader("__schemas")
        partition = next(index for index in range(4) if cluster.leader("outage", index) != registry)
        topic.send(prefix, partition=partition).result()
        registry.kill()
        topic.send(prefix, partition=partition).result()
        unknown = topic.send(b"\0\1\0\0\0", partition=partition)
        with pytest.raises(ottla.TimedOutError):
            unknown.result(2.5)
        registry.restart()
        assert unknown.exception(60).name == "INVALID_RECORD"
