"""A consumer commits an offset, and then fails to do the work."""

import contextlib

from confluent_kafka import Consumer, KafkaException, Producer


def check_delivery(error, message):
    if error:
        raise KafkaException(error)


def bill_next_order(servers, fixed):
    common = {"bootstrap.servers": servers}
    group = {
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
    }
    with Consumer(common | group) as consumer, Producer(common) as producer:
        consumer.subscribe(["orders"])
        order = consumer.poll(30)
        if not fixed:
            consumer.commit(order, asynchronous=False)
        producer.produce("invoices", order.value(), on_delivery=check_delivery)
        producer.flush()
        if fixed:
            consumer.commit(order, asynchronous=False)


def test_each_order_is_billed(ottla_cluster, fixed):
    ottla_cluster.topic("orders").send_many([b"tea", b"milk"])
    with ottla_cluster.inject("Produce", error="UNKNOWN_SERVER_ERROR", times=1):
        with contextlib.suppress(KafkaException):  # the worker crashes
            bill_next_order(ottla_cluster.bootstrap_servers, fixed)
    for _ in range(ottla_cluster.group("billing").lag("orders")):
        bill_next_order(ottla_cluster.bootstrap_servers, fixed)

    billed = [record.value for record in ottla_cluster.topic("invoices").read()]
    assert billed == [b"tea", b"milk"], f"billed: {billed}"
