"""A small shop, so that each page has something to show: topics, groups, schemas, a query, a transaction."""

import contextlib
import json
import random
import threading
import time

import confluent_kafka

ORDER = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "item", "type": "string"},
        {"name": "amount", "type": "int"},
    ],
}
LATER_ORDER = {**ORDER, "fields": [*ORDER["fields"], {"name": "currency", "type": "string", "default": "EUR"}]}
ITEMS = ("tea", "coffee", "cocoa", "mate", "chai")
# Each page, and a text that it has once the shop's data are there.
PAGES = {
    "cluster": ("/", "is the controller"),
    "topics": ("/topics", "payments"),
    "topic": ("/topics/orders", "analytics"),
    "topic-transaction": ("/topics/payments", "An open transaction holds"),
    "records": ("/topics/orders/records", "amount"),
    "record": ("/topics/invoices/records?open=0:2", "currency"),
    "search": ("/topics/orders/records?text=cocoa&field=amount+>+40", "found in"),
    "settings": ("/topics/orders/settings", "this topic"),
    "groups": ("/groups", "analytics"),
    "group": ("/groups/billing", "billing-1"),
    "schemas": ("/schemas", "invoices-value"),
    "schema": ("/schemas/invoices-value", "Changes since version 1"),
    "queries": ("/queries", "running"),
    "transactions": ("/transactions", "checkout-1"),
    "moves": ("/moves", "No replica is moving"),
    "mirrors": ("/mirrors", "no mirror topics"),
    "access": ("/access", "no authorizer"),
}


def consumer(address, group, client):
    settings = {"group.id": group, "client.id": client, "auto.offset.reset": "earliest", "group.protocol": "consumer"}
    made = confluent_kafka.Consumer({"bootstrap.servers": address, "log_level": 0, **settings})
    made.subscribe(["orders"])
    return made


@contextlib.contextmanager
def shop(kafka, api, address):
    """Orders come in until the block ends. The group billing keeps up with them, and analytics does not."""
    for name, partitions in {"orders": 3, "payments": 1, "invoices": 1, "shipments": 6, "inventory": 12}.items():
        kafka.create_topic(name, partitions, replication_factor=3, settings={"min.insync.replicas": 2})
    for schema in (ORDER, LATER_ORDER):
        api.register_schema(subject="invoices-value", schema=json.dumps(schema))
    for id in range(8):
        invoice = json.dumps({"id": 2**62 + id, "item": ITEMS[id % 5], "amount": 7 * id, "currency": "EUR"})
        headers = [{"name": "trace", "value": f"4bf92f{id}"}]
        api.produce(topic="invoices", key=f"invoice-{id}", value=invoice, valueFormat="schema", headers=headers)
    settings = {"bootstrap.servers": address, "log_level": 0}
    producer = confluent_kafka.Producer(settings)
    checkout = confluent_kafka.Producer(
        {**settings, "transactional.id": "checkout-1", "transaction.timeout.ms": 900_000}
    )
    checkout.init_transactions(60)
    for count in (900, 140):
        checkout.begin_transaction()
        for id in range(count):
            checkout.produce("payments", json.dumps({"order": id}))
        checkout.commit_transaction(60) if count == 900 else checkout.flush(60)
    readers = {consumer(address, "billing", "billing-1"): 1000, consumer(address, "analytics", "analytics-1"): 12}
    stopping, dice = threading.Event(), random.Random(7)

    def trade():
        id = 1000
        while not stopping.wait(0.1):
            for _ in range(dice.randrange(10, 40)):
                order = {"id": (id := id + 1), "item": dice.choice(ITEMS), "amount": dice.randrange(1, 60)}
                producer.produce("orders", json.dumps(order), f"customer-{dice.randrange(500)}")
            producer.poll(0)
            for reader, count in readers.items():
                if reader.consume(count, 0):
                    reader.commit(asynchronous=True)

    kafka.sql("CREATE STREAM orders (id BIGINT, item VARCHAR, amount INT)")
    kafka.sql("CREATE TABLE sales AS SELECT item, count(*) AS orders, sum(amount) AS total FROM orders GROUP BY item")
    thread = threading.Thread(target=trade)
    thread.start()
    try:
        time.sleep(0.5)
        yield
    finally:
        stopping.set()
        thread.join()
        producer.purge()
        for reader in readers:
            reader.close()
