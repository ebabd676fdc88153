"""confluent-kafka works unchanged, also in some cases in which it fails with Confluent's own server."""

import json
import select
import socket

import ottla
import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaRegistryError, header_schema_id_serializer
from google.protobuf import json_format
from orders import ORDER, TEXTS, connect, order_class, read, referring_schema, write


@pytest.fixture
def cluster():
    with ottla.Cluster() as cluster:
        yield cluster


@pytest.fixture
def url(cluster):
    return cluster.schema_registry_url


@pytest.fixture
def client(url):
    with connect(url) as client:
        yield client


def refusal(function, *arguments, **options):
    with pytest.raises(SchemaRegistryError) as raised:
        function(*arguments, **options)
    assert raised.value.http_status_code == raised.value.error_code // 100
    return raised.value


def record(*fields):
    return Schema(json.dumps({"type": "record", "name": "R", "fields": fields}), "AVRO")


@pytest.mark.parametrize("place", ["payload", "header"])
@pytest.mark.parametrize("kind", TEXTS)
def test_a_record_with_a_reference_goes_through_a_topic(cluster, url, client, kind, place):
    headers = []
    conf = {"schema.id.serializer": header_schema_id_serializer} if place == "header" else None
    value = write(client, kind, "orders", conf, headers)
    assert [name for name, _ in headers] == (["__value_schema_id"] if conf else [])

    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})
    producer.produce("orders", value, headers=headers, partition=0)
    assert producer.flush(30) == 0
    producer.close()
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap_servers, "group.id": "g", "fetch.wait.max.ms": 10})
    consumer.assign([TopicPartition("orders", 0, 0)])
    message = consumer.poll(30)
    consumer.close()

    for reader in (client, connect(url)):
        assert read(reader, kind, "orders", message.value(), message.headers()) == ORDER
    assert client.get_referenced_by(TEXTS[kind][0], 1) == [client.get_latest_version("orders-value").schema_id]


@pytest.mark.parametrize("kind", TEXTS)
def test_a_serializer_uses_the_latest_version(url, client, kind):
    schema_id = client.register_schema("orders-value", referring_schema(client, kind))
    value = write(connect(url), kind, "orders", {"auto.register.schemas": False, "use.latest.version": True})
    assert value[:5] == b"\0" + schema_id.to_bytes(4, "big")
    assert read(connect(url), kind, "orders", value) == ORDER


def test_a_subject_evolves_and_is_deleted(client):
    a, b = {"name": "a", "type": "int"}, {"name": "bee", "type": "int"}
    first = client.register_schema("s", record(a))
    assert not client.test_compatibility("s", record(a, b))
    error = refusal(client.register_schema, "s", record(a, b))
    assert error.error_code == 40901 and "bee" in error.error_message and "default" in error.error_message
    client.set_compatibility("s", "FORWARD")
    assert client.get_compatibility("s") == "FORWARD"
    assert client.register_schema("s", record(a, b)) == first + 1

    client.update_mode("s", "READONLY")
    assert refusal(client.delete_subject, "s").error_code == 42205
    client.delete_mode("s")
    assert client.delete_subject("s") == [1, 2]
    assert (client.get_subjects(), client.get_subjects(deleted=True)) == ([], ["s"])
    assert client.delete_subject("s", permanent=True) == [1, 2]
    assert refusal(client.get_schema, first).error_code == 40403


# --- Confluent's server fails these


def test_the_text_that_is_printed_from_a_descriptor_compiles(url, client):
    value = write(client, "PROTOBUF", "orders")
    texts = [connect(url).get_version(name, 1).schema.schema_str for name in ("shop/customer.proto", "orders-value")]
    assert "map<string, int32> counts" in texts[1]
    assert json_format.MessageToDict(order_class(*texts).FromString(value[7:])) == ORDER


@pytest.mark.parametrize("normalizes", [False, True])
def test_generated_code_finds_a_schema_that_was_registered_as_text(url, client, normalizes):
    schema_id = client.register_schema("orders-value", referring_schema(client, "PROTOBUF"))
    value = write(connect(url), "PROTOBUF", "orders", {"auto.register.schemas": False, "normalize.schemas": normalizes})
    assert value[:5] == b"\0" + schema_id.to_bytes(4, "big")


@pytest.mark.parametrize(
    "kind, text",
    [
        ("AVRO", '{"type": "string", "z": 1, "a": 2}'),
        ("JSON", '{"type": "object", "properties": {"z": {}, "a": {}}}'),
        ("PROTOBUF", 'syntax = "proto3"; package p; message A { A z = 2; int32 a = 1; }'),
    ],
)
def test_a_normalized_lookup_finds_what_was_registered_without_it(url, client, kind, text):
    plain = client.register_schema("plain", Schema(text, kind))
    assert client.register_schema("normalized", Schema(text, kind), normalize_schemas=True) != plain
    assert connect(url).lookup_schema("plain", Schema(text, kind), normalize_schemas=True).schema_id == plain


def test_one_text_is_both_an_avro_and_a_json_schema(url, client):
    text = '{"type":"array","items":{"type":"string","x":1}}'
    for kind in ("AVRO", "JSON"):
        client.register_schema(kind, Schema(text, kind))
    for kind in ("AVRO", "JSON"):
        version = connect(url).get_version(kind, 1)
        for found in (connect(url).get_schema(version.schema_id), connect(url).get_schema_by_guid(version.guid)):
            assert (found.schema_type, found.schema_str) == (kind, text)


@pytest.mark.parametrize(
    "kind, opening, middle",
    [("AVRO", '{"type":"array","items":', '"int"'), ("JSON", '{"not":', "{}"), ("PROTOBUF", "message M {", "")],
)
def test_deep_nesting_is_an_invalid_schema(client, kind, opening, middle):
    error = refusal(client.register_schema, "s", Schema(opening * 20_000 + middle + "}" * 20_000, kind))
    assert error.error_code == 42201
    assert "deep" in error.error_message or "nested" in error.error_message


def test_a_ref_opens_no_connection(client):
    with socket.create_server(("127.0.0.1", 0)) as server:
        target = f"http://127.0.0.1:{server.getsockname()[1]}/other.json"
        error = refusal(client.register_schema, "s", Schema(json.dumps({"$ref": target}), "JSON"))
        assert error.error_code == 42201 and target in error.error_message
        assert select.select([server], [], [], 0)[0] == []
