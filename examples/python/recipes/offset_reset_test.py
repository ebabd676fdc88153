"""A consumer returns after retention has deleted the record at its offset."""

from confluent_kafka import Consumer, KafkaError, KafkaException


def fetch_new_orders(servers, fixed):
    settings = {
        "bootstrap.servers": servers,
        "group.id": "shipping",
        "enable.partition.eof": True,
        "fetch.wait.max.ms": 50,
    }
    if fixed:
        settings["auto.offset.reset"] = "earliest"
    orders = []
    with Consumer(settings) as consumer:
        consumer.subscribe(["orders"])
        while not (message := consumer.poll(30)).error():
            orders.append(message.value())
    if message.error().code() != KafkaError._PARTITION_EOF:
        raise KafkaException(message.error())
    return orders


def test_a_new_order_is_shipped_after_a_long_outage(ottla_cluster, fixed):
    orders = ottla_cluster.topic("orders")
    ottla_cluster.group("shipping").reset("earliest", "orders")  # it has run before
    orders.send(b"tea").result()
    ottla_cluster.advance_time(days=8)
    orders.send(b"milk").result()

    shipped = fetch_new_orders(ottla_cluster.bootstrap_servers, fixed)
    assert b"milk" in shipped, f"shipped: {shipped}"
