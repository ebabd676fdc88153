"""Typed topics read what confluent-kafka's serializers write, and the reverse."""

import dataclasses
import json

import ottla
import polars
import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from typed_classes import BILL, BILL_AS_DICT, FULL, JSON_ORDER, Bill, Everything, First, values

FULL_AS_DICT = {**dataclasses.asdict(FULL), "size": "LARGE"}
# The topic's type, our value, theirs, and ours as a dict.
CASES = {
    "avro": (Everything, FULL, FULL_AS_DICT, FULL_AS_DICT),
    "json": (ottla.Schema(JSON_ORDER), *[{"id": 1, "item": "☕"}] * 3),
    "protobuf": (Bill, BILL, BILL, BILL_AS_DICT),
    "first message": (First, First(id=1), First(id=1), {"id": 1}),
}


@pytest.fixture(scope="module")
def registry(shared_cluster):
    return SchemaRegistryClient({"url": shared_cluster.schema_registry_url})


@pytest.mark.parametrize("case", CASES)
def test_they_read_what_we_write(kafka, registry, name, case):
    spec, ours, theirs, _ = CASES[case]
    topic = kafka.topic(name, value=spec)
    topic.send(ours)
    if case == "avro":
        deserializer = AvroDeserializer(registry)
    elif case == "json":
        deserializer = JSONDeserializer(None, schema_registry_client=registry)
    else:
        deserializer = ProtobufDeserializer(spec, schema_registry_client=registry)
    [record] = topic.read()
    assert deserializer(record.value_bytes, SerializationContext(name, MessageField.VALUE)) == theirs


@pytest.mark.parametrize("in_header", [False, True])
@pytest.mark.parametrize("case", CASES)
def test_we_read_what_they_write(kafka, registry, name, case, in_header):
    spec, ours, theirs, as_dict = CASES[case]
    settings = {"schema.id.serializer": header_schema_id_serializer} if in_header else {}
    if case == "avro":
        serializer = AvroSerializer(registry, kafka.subject("template").register(spec).text, conf=settings)
    elif case == "json":
        serializer = JSONSerializer(json.dumps(JSON_ORDER), registry, conf=settings)
    else:
        serializer = ProtobufSerializer(spec, registry, settings)
    context = SerializationContext(name, MessageField.VALUE, [])
    kafka.topic(name).send(serializer(theirs, context), headers=context.headers)
    assert bool(context.headers) == in_header
    topic = kafka.topic(name, value=spec)
    topic.send(ours)
    assert values(topic) == [ours, ours]
    assert values(kafka.topic(name, value="registry")) == [as_dict, as_dict]
    their_cell, our_cell = polars.DataFrame(topic.read())["value"]
    assert their_cell == our_cell is not None
    assert kafka.subject(f"{name}-value").versions() == [1]
