"""A producer retries a write that the broker has stored, but not acknowledged."""

from confluent_kafka import Producer


def place_orders(servers, orders, fixed):
    settings = {"bootstrap.servers": servers}
    if fixed:
        settings["enable.idempotence"] = True
    with Producer(settings) as producer:
        for order in orders:
            producer.produce("orders", order)
            producer.flush()


def test_an_order_is_stored_once(ottla_cluster, fixed):
    with ottla_cluster.inject("Produce", disconnect=True, applied=True, times=1):
        place_orders(ottla_cluster.bootstrap_servers, [b"tea", b"milk"], fixed)

    stored = [record.value for record in ottla_cluster.topic("orders").read()]
    assert stored == [b"tea", b"milk"], f"stored: {stored}"
