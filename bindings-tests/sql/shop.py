"""Records and queries for the tests of recovery, and the comparison of their topics with DuckDB's batch answers."""

import collections
import json
import random
import threading
import time

import ottla
from ottla.sql import database
from ottla.sql.runtime import snapshot
from ottla.sql.runtime.catalog import Catalog

SECONDS = 60
PARTITIONS = 3
START_MS = 1_700_000_000_000

# By name: its kind, its SELECT, what else the continuous query says, and its options.
QUERIES = {
    "big": ("STREAM", "SELECT id, customer, amount FROM orders WHERE amount >= 20", "", "tasks = 2"),
    "spent": ("TABLE", "SELECT customer, count(*) AS n, sum(amount) AS total FROM big GROUP BY customer", "", ""),
    "seconds": (
        "STREAM",
        "SELECT epoch_ms(window_start) AS start, count(*) AS n, median(amount) AS middle "
        "FROM tumble(orders, ts, INTERVAL 1 SECOND) GROUP BY window_start",
        "EMIT FINAL",
        "idle = 'never'",
    ),
    "countries": ("TABLE", "SELECT country, count(*) AS n, min(id) AS least FROM customers GROUP BY country", "", ""),
}


def stream(kafka, topic):
    return [record.value for record in kafka.topic(topic, value="json").read()]


def table(kafka, topic):
    newest = {record.key_bytes: record.value for record in kafka.topic(topic, value="json").read()}
    return [row for row in newest.values() if row is not None]


def definition_of(kafka, name):
    catalog = Catalog(kafka)
    catalog.refresh()
    return catalog.get(name)


def state_keys(kafka, name):
    """The kinds of the records in a query's state topic."""
    while True:
        try:
            return [record.key for record in kafka.topic(snapshot.topic_of(definition_of(kafka, name))).read()]
        except ottla.Error as error:
            if error.code != ottla.ErrorCode.OFFSET_OUT_OF_RANGE:  # a snapshot has deleted older records meanwhile
                raise


class Shop:
    """A stream of orders, a table of customers, and queries on them."""

    def __init__(self, kafka, names=tuple(QUERIES), run=True, customers=None, seed=0):
        self.kafka = kafka
        self.random = random.Random(seed)
        self._lock = threading.Lock()
        self.orders, self.customers = [], {}
        kafka.create_topic("orders", PARTITIONS)
        kafka.create_topic("customers", PARTITIONS, settings={"cleanup.policy": "compact", **(customers or {})})
        kafka.sql(
            "CREATE STREAM orders (id BIGINT, customer VARCHAR, amount INT, ts TIMESTAMP) "
            "WITH (timestamp = 'ts', timestamp_unit = 'ms')"
        )
        kafka.sql("CREATE TABLE customers (id VARCHAR PRIMARY KEY, country VARCHAR)")
        self.queries = {name: kafka.sql(self.statement(name), run=run) for name in names}

    @staticmethod
    def statement(name):
        kind, select, emit, options = QUERIES[name]
        return f"CREATE OR REPLACE {kind} {name} {f'WITH ({options})' if options else ''} AS {select} {emit}"

    def send(self, count=60):
        """Orders, of which none is late, and changes of customers. Any thread may call this."""
        with self._lock:
            self._send(count)
        self.kafka.flush()

    def _send(self, count):
        for _ in range(count):
            at = len(self.orders)
            order = {"id": at, "customer": f"c{self.random.randrange(50)}", "amount": self.random.randrange(100)}
            self.orders.append({**order, "ms": START_MS + 100 * at + self.random.randrange(1000)})
            self._send_order(order, self.orders[-1]["ms"], at % PARTITIONS)
        for _ in range(count // 3):
            name = f"c{self.random.randrange(30)}"
            self.customers[name] = self.random.choice([None, *"abcdefg"])
            value = self.customers[name] and {"country": self.customers[name]}
            self.kafka.topic("customers", value="json").send(value, key=name)

    def _send_order(self, order, ms, partition):
        ts = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(ms // 1000)) + f".{ms % 1000:03}"
        self.kafka.topic("orders", value="json").send({**order, "ts": ts}, partition=partition)

    def wait(self):
        for query in self.queries.values():
            query.wait(timeout=SECONDS)

    def check(self):
        """Closes all windows, and compares. No order may be sent afterwards."""
        for partition in range(PARTITIONS):
            self._send_order(
                {"id": -1, "customer": "", "amount": 0}, START_MS + 100 * len(self.orders) + 60_000, partition
            )
        self.wait()
        db = database.connect()
        types = '[{"id": "BIGINT", "customer": "VARCHAR", "amount": "INT", "ms": "BIGINT", "country": "VARCHAR"}]'
        rows = "(SELECT unnest(from_json(?, '{}'), recursive := true))"
        orders = f"SELECT id, customer, amount, epoch_ms(ms) AS ts FROM {rows.format(types)}"
        db.execute(f"CREATE TABLE orders AS {orders}", [json.dumps(self.orders)])
        customers = [{"customer": name, "country": country} for name, country in self.customers.items() if country]
        db.execute(
            f"CREATE TABLE customers AS SELECT customer AS id, country FROM {rows.format(types)}",
            [json.dumps(customers)],
        )
        for name, (kind, select, _, _) in QUERIES.items():
            db.execute(f"CREATE TABLE {name} AS {select}")
            if name in self.queries:
                expected = collections.Counter(db.table(name).fetchall())
                rows = (stream if kind == "STREAM" else table)(self.kafka, name)
                found = collections.Counter(tuple(row[column] for column in db.table(name).columns) for row in rows)
                lost, extra = list(expected - found), list(found - expected)
                assert expected
                assert not lost + extra, f"{name} differs from the batch answer: lost {lost[:5]}, extra {extra[:5]}"
                status = self.queries[name].status()
                assert (status.late, status.bad) == (0, 0)
        db.close()
