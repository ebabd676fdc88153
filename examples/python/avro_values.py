"""Values in Avro: a topic takes any pair of functions (encode, decode). No schema registry is involved.

Usage:
    pip install fastavro
    python avro_values.py localhost:9092
"""

import io
import sys

import fastavro
import ottla

ORDER = fastavro.parse_schema(
    {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}, {"name": "item", "type": "string"}]}
)


def encode(order):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, ORDER, order)
    return out.getvalue()


def decode(data):
    return fastavro.schemaless_reader(io.BytesIO(data), ORDER)


def run(servers):
    with ottla.connect(servers) as kafka:
        orders = kafka.topic("avro-orders", value=(encode, decode))
        orders.send({"id": 1, "item": "tea"})
        for record in orders.read():
            try:
                order = record.value
            except ottla.DecodeError as error:
                print(error)
            else:
                print(order["id"], order["item"])


if __name__ == "__main__":
    run(sys.argv[1])
