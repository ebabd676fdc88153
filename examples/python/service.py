"""A service that reads orders and writes bills.

It shuts down cleanly on SIGTERM, and survives a record that it cannot read.

Usage:
    python service.py localhost:9092
"""

import signal
import sys

import ottla


def bill(order):
    return {"order": order["id"], "amount": order["price"] * order["count"]}


def run(servers):
    with ottla.connect(servers) as kafka:
        for name in ("orders", "bills", "unreadable"):
            kafka.create_topic(name, exist_ok=True)
        orders, bills, unreadable = (
            kafka.topic("orders", value="json"),
            kafka.topic("bills", value="json"),
            kafka.topic("unreadable"),
        )
        with orders.consume(group="billing") as records:
            signal.signal(signal.SIGTERM, lambda *_: records.stop())
            print("ready", flush=True)
            for record in records:
                try:
                    made = bill(record.value)
                except (ottla.DecodeError, KeyError, TypeError) as error:
                    print(f"{record} is no order: {error!r}", file=sys.stderr)
                    unreadable.send(record.value_bytes, key=record.key).result()
                    continue
                bills.send(
                    made, key=record.key
                ).result()  # the next iteration acknowledges the order, so its bill must be stored
    print("stopped", flush=True)


if __name__ == "__main__":
    run(sys.argv[1])
