"""A worker stalls, loses its partition to another, and then continues to write."""

import contextlib

from confluent_kafka import Consumer, KafkaException, Producer


def bill_next_order(servers, name, make_invoice, fixed):
    common = {"bootstrap.servers": servers}
    group = {
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
    }
    producer = Producer(common | {"transactional.id": name})
    with producer, Consumer(common | group) as consumer:
        consumer.subscribe(["orders"])
        producer.init_transactions()
        order = consumer.poll(30)
        offsets = consumer.position(consumer.assignment())
        membership = consumer.consumer_group_metadata()

        producer.begin_transaction()
        producer.produce("invoices", make_invoice(order.value()))
        try:
            if fixed:
                producer.send_offsets_to_transaction(offsets, membership)
            producer.commit_transaction()
        except KafkaException:
            producer.abort_transaction()
            raise
        if not fixed:
            consumer.commit(offsets=offsets, asynchronous=False)


def test_an_order_is_billed_once(ottla_cluster, fixed):
    servers = ottla_cluster.bootstrap_servers
    ottla_cluster.topic("orders").send(b"tea").result()

    def stall(order):
        ottla_cluster.evict("billing")
        bill_next_order(servers, "second", bytes, fixed)
        return order

    with contextlib.suppress(KafkaException):  # the zombie learns of its eviction
        bill_next_order(servers, "first", stall, fixed)

    ottla_cluster.group("billing").wait_until_caught_up("orders")
    billed = [record.value for record in ottla_cluster.topic("invoices").read()]
    assert billed == [b"tea"], f"billed: {billed}"
