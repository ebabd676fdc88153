"""One order in the three formats, each with a reference, and how confluent-kafka writes and reads it."""

import functools
import json
import pathlib
import subprocess
import tempfile

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

ORDER = {"id": 7, "customer": {"name": "Zoë"}, "counts": {"tea": 2}, "note": "soon"}

AVRO_CUSTOMER = {"type": "record", "name": "shop.Customer", "fields": [{"name": "name", "type": {"type": "string"}}]}
AVRO_ORDER = {
    "type": "record",
    "name": "Order",
    "namespace": "shop",
    "fields": [
        {"name": "id", "type": "int"},
        {"name": "customer", "type": "shop.Customer"},
        {"name": "counts", "type": {"type": "map", "values": "int"}},
        {"name": "note", "type": ["null", "string"], "default": None},
    ],
}
JSON_CUSTOMER = {"type": "object", "properties": {"name": {"type": "string"}}, "required": ["name"]}
JSON_ORDER = {
    "$schema": "http://json-schema.org/draft-07/schema#",
    "title": "Order",
    "type": "object",
    "properties": {
        "id": {"type": "integer"},
        "customer": {"$ref": "customer.json"},
        "counts": {"type": "object", "additionalProperties": {"type": "integer"}},
        "note": {"type": "string"},
    },
}
PROTO_CUSTOMER = 'syntax = "proto3"; package shop; message Customer { string name = 1; }'
# A text and its descriptor differ in maps, optional fields, the names of types and the order of options.
PROTO_ORDER = """
syntax = "proto3";
package shop;
import "shop/customer.proto";
import "google/protobuf/timestamp.proto";
option java_multiple_files = true;
option java_package = "com.example.shop";

message Unused {}
// It is the second message, so a payload has message indexes.
message Order {
  int32 id = 1;
  Customer customer = 2;
  map<string, int32> counts = 3;
  optional string note = 4;
  oneof delivery {
    google.protobuf.Timestamp sent_at = 5;
    string pickup = 6;
  }
}
"""
# For each format: the reference's name, its text, and the order's text.
TEXTS = {
    "AVRO": ("shop.Customer", json.dumps(AVRO_CUSTOMER), json.dumps(AVRO_ORDER)),
    "JSON": ("customer.json", json.dumps(JSON_CUSTOMER), json.dumps(JSON_ORDER)),
    "PROTOBUF": ("shop/customer.proto", PROTO_CUSTOMER, PROTO_ORDER),
}


@functools.cache
def compiled(customer=PROTO_CUSTOMER, order=PROTO_ORDER):
    """The FileDescriptorSet that protoc makes."""
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "shop").mkdir()
        pathlib.Path(folder, "shop/customer.proto").write_text(customer)
        pathlib.Path(folder, "shop/order.proto").write_text(order)
        subprocess.run(["protoc", "--include_imports", "-oset", "shop/order.proto"], cwd=folder, check=True)
        return pathlib.Path(folder, "set").read_bytes()


@functools.cache
def order_class(*texts):
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(compiled(*texts)).file:
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def connect(url):
    """A new client has nothing in its cache."""
    return SchemaRegistryClient({"url": url})


def referring_schema(client, kind):
    """Registers the customer, and returns the order's schema."""
    name, customer, order = TEXTS[kind]
    client.register_schema(name, Schema(customer, kind))
    return Schema(order, kind, [SchemaReference(name, name, 1)])


def write(client, kind, topic, conf=None, headers=None):
    context = SerializationContext(topic, MessageField.VALUE, headers)
    if kind == "PROTOBUF":
        return ProtobufSerializer(order_class(), client, conf)(json_format.ParseDict(ORDER, order_class()()), context)
    schema = referring_schema(client, kind)
    if kind == "AVRO":
        return AvroSerializer(client, schema, conf=conf)(ORDER, context)
    return JSONSerializer(schema, client, conf=conf)(ORDER, context)


def read(client, kind, topic, value, headers=None):
    context = SerializationContext(topic, MessageField.VALUE, headers)
    if kind == "PROTOBUF":
        return json_format.MessageToDict(ProtobufDeserializer(order_class(), {}, client)(value, context))
    if kind == "AVRO":
        return AvroDeserializer(client)(value, context)
    return JSONDeserializer(None, schema_registry_client=client)(value, context)
