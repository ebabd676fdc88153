"""Values in Protobuf: the class of a message has the pair of functions (encode, decode) that a topic takes.

Usage:
    pip install protobuf
    python protobuf_values.py localhost:9092
"""

import sys

import ottla
from google.protobuf import descriptor_pb2, message_factory

# Your program imports this class from what protoc makes of `message Order { int64 id = 1; string item = 2; }`.
FIELDS = [{"name": "id", "number": 1, "type": "TYPE_INT64"}, {"name": "item", "number": 2, "type": "TYPE_STRING"}]
FILE = descriptor_pb2.FileDescriptorProto(
    name="order.proto", syntax="proto3", message_type=[{"name": "Order", "field": FIELDS}]
)
Order = message_factory.GetMessages([FILE])["Order"]


def run(servers):
    with ottla.connect(servers) as kafka:
        orders = kafka.topic("protobuf-orders", value=(Order.SerializeToString, Order.FromString))
        orders.send(Order(id=1, item="tea"))
        for record in orders.read():
            try:
                order = record.value
            except ottla.DecodeError as error:
                print(error)
            else:
                print(order.id, order.item)


if __name__ == "__main__":
    run(sys.argv[1])
