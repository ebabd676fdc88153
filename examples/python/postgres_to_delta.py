"""Keeps a Delta table equal to a join of two PostgreSQL tables, while a shop changes them.

It starts its own PostgreSQL server and its own broker, and deletes both at the end.

Usage, in a checkout:
    make demo-connectors

Or there, with PostgreSQL installed:
    pip install '.[postgres,delta]'
    python examples/python/postgres_to_delta.py
"""

import random
import sys
import tempfile

import ottla
import psycopg
from deltalake import DeltaTable
from local_postgres import local_postgres

SHOP = """
    CREATE TABLE customers (id int PRIMARY KEY, country text);
    CREATE TABLE orders (id serial PRIMARY KEY, customer int, amount int);
    ALTER TABLE customers REPLICA IDENTITY FULL;
    INSERT INTO customers SELECT i, 'de' FROM generate_series(1, 100) AS i;
    INSERT INTO orders (customer, amount) SELECT 1 + i % 100, i % 50 FROM generate_series(1, 10000) AS i
"""
SALES = """
    SELECT o.id, c.id AS customer, c.country, o.amount
    FROM orders o JOIN customers c ON c.id = o.customer
"""


def trade(db, rng):
    """Customers order, cancel and move."""
    for _ in range(100):
        db.execute("INSERT INTO orders (customer, amount) VALUES (%s, %s)", [rng.randint(1, 100), rng.randint(1, 50)])
    for _ in range(10):
        db.execute("DELETE FROM orders WHERE id = %s", [rng.randint(1, 10000)])
        db.execute("UPDATE customers SET country = %s WHERE id = %s", [rng.choice(["fr", "it"]), rng.randint(1, 100)])


def compare(title, db, lake):
    expected = sorted(db.execute(SALES))
    found = sorted(tuple(row.values()) for row in DeltaTable(lake).to_pyarrow_table(engine="datafusion").to_pylist())
    if found != expected:
        sys.exit(f"{title}: the Delta table differs from the database")
    print(f"{title}: the Delta table has the same {len(found):,} rows as the join in PostgreSQL")


def run():
    with (
        local_postgres("shop") as url,
        psycopg.connect(url, autocommit=True) as db,
        tempfile.TemporaryDirectory() as lake,
        ottla.Cluster() as cluster,
    ):
        db.execute(SHOP)
        rng = random.Random(1)
        for title in ("The first run", "After a restart"):
            with ottla.connect(cluster.bootstrap_servers) as kafka:
                source = kafka.source(url, "orders", "customers")
                source.wait()
                kafka.sql(f"CREATE OR REPLACE TABLE sales AS {SALES}")
                sink = kafka.sink("sales", f"delta+{lake}")
                sink.wait()
                compare(title, db, lake)

                trade(db, rng)
                source.wait()
                sink.wait()
                compare("After inserts, updates and deletes", db, lake)
            trade(db, rng)  # the pipeline is down, and the shop is not


if __name__ == "__main__":
    run()
