"""A leader acknowledges a record, and dies before its followers have it."""

from confluent_kafka import Producer


def place_orders(servers, orders, fixed):
    """Returns the orders that the shop has confirmed to its customers."""
    confirmed = []

    def confirm(error, message):
        if error is None:
            confirmed.append(message.value())

    settings = {"bootstrap.servers": servers, "acks": "all" if fixed else 1}
    with Producer(settings) as producer:
        for order in orders:
            producer.produce("orders", order, on_delivery=confirm)
            producer.flush()
    return confirmed


def test_a_confirmed_order_survives_a_crash(ottla_cluster, fixed):
    leader = ottla_cluster.leader("orders")
    for follower in set(ottla_cluster.nodes) - {leader}:
        ottla_cluster.slow_follower(follower, delay=1)
    confirmed = place_orders(ottla_cluster.bootstrap_servers, [b"tea"], fixed)
    leader.kill()
    ottla_cluster.heal()

    stored = [record.value for record in ottla_cluster.topic("orders").read()]
    assert confirmed == stored == [b"tea"], f"confirmed: {confirmed}, stored: {stored}"
