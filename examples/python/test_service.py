"""A test of the service beside this file. It needs no broker: pytest finds the fixture ottla_cluster, which is one.

Usage:
    pytest test_service.py
"""

import pathlib
import signal
import subprocess
import sys

SERVICE = pathlib.Path(__file__).with_name("service.py")


def test_each_order_gets_a_bill(ottla_cluster):
    orders = ottla_cluster.topic("orders", value="json")
    orders.send({"id": 1, "price": 3, "count": 2}, key="eu")
    ottla_cluster.topic("orders").send(b"no order")
    orders.send({"id": 2, "price": 5, "count": 1}, key="us")

    with subprocess.Popen(
        [sys.executable, SERVICE, ottla_cluster.bootstrap_servers], stdout=subprocess.PIPE, text=True
    ) as service:
        assert service.stdout.readline() == "ready\n"
        ottla_cluster.group("billing").wait_until_caught_up("orders", timeout=30)  # instead of a sleep
        service.send_signal(signal.SIGTERM)
        assert service.stdout.readline() == "stopped\n"

    bills = {record.key: record.value for record in ottla_cluster.topic("bills", value="json").read()}
    assert bills == {"eu": {"order": 1, "amount": 6}, "us": {"order": 2, "amount": 5}}
    assert [record.value for record in ottla_cluster.topic("unreadable").read()] == [b"no order"]
