"""A database that has what production has is copied whole, while its application runs and its schema changes.

`make stress-connectors` has more rows and writes, and 50 kills.
"""

import contextlib

import pytest
import suite
from harness.postgres import PASSWORD, PgBouncer
from processes import Processes
from production import Application, Commands, assert_lake_equals, migrate

pytestmark = pytest.mark.slow

KILLS = suite.count(2, 50)
ROWS = suite.stress(200, 20_000)

ROLES = f"""
CREATE ROLE owner LOGIN PASSWORD '{PASSWORD}';
CREATE ROLE app LOGIN PASSWORD '{PASSWORD}';
CREATE ROLE cdc LOGIN REPLICATION PASSWORD '{PASSWORD}' IN ROLE owner;"""

SCHEMA = f"""
GRANT ALL ON SCHEMA public TO owner;
CREATE SCHEMA copies AUTHORIZATION app;
SET ROLE owner;
ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO app;
CREATE TYPE state AS ENUM ('new', 'paid', 'sent');
CREATE TABLE customers (id int PRIMARY KEY, email text UNIQUE, password text, visits int);
CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customers ON DELETE CASCADE, state state,
  amount numeric(6, 2), details jsonb);
CREATE TABLE payments (id int, month int, amount int, PRIMARY KEY (id, month)) PARTITION BY LIST (month);
CREATE TABLE payments_1 PARTITION OF payments FOR VALUES IN (1);
CREATE TABLE payments_2 PARTITION OF payments FOR VALUES IN (2);
CREATE TABLE products (id int PRIMARY KEY, name text);
CREATE TABLE books (pages int, PRIMARY KEY (id)) INHERITS (products);
CREATE TABLE visits (page text, customer int);
ALTER TABLE visits REPLICA IDENTITY FULL;
CREATE TABLE counters (n int);  -- publishing it would make its updates fail

INSERT INTO customers SELECT i, i || '@example.com', 'hunter2', 0 FROM generate_series(0, {ROWS}) i;
INSERT INTO orders SELECT -i, i, 'new', i % 100, '{{"gift": true}}' FROM generate_series(1, {ROWS}) i;
INSERT INTO payments SELECT -i, 1 + i % 2, i FROM generate_series(1, {ROWS}) i;
INSERT INTO products VALUES (1, 'tea');
INSERT INTO books VALUES (1, 'poems', 0);
INSERT INTO visits SELECT '/', i % 3 FROM generate_series(1, {ROWS}) i;
INSERT INTO counters VALUES (0);"""

TRANSACTIONS = [
    "UPDATE customers SET visits = visits + 1 WHERE id = 0; UPDATE counters SET n = n + 1",
    """INSERT INTO orders (id, customer, state, amount) VALUES ($n, $n % 50, 'paid', $n % 1000 / 7.0);
       INSERT INTO payments VALUES ($n, 2, $n)""",
    "UPDATE orders SET state = 'sent', details = '{\"by\": [$n]}' WHERE id = -($n % 200)",
    """CREATE TEMP TABLE pair ON COMMIT DROP AS SELECT id, email FROM customers WHERE id IN ($n % 9, $n % 9 + 1);
       UPDATE customers SET email = NULL WHERE id IN (SELECT id FROM pair);
       UPDATE customers SET email = pair.email FROM pair WHERE customers.id = 2 * ($n % 9) + 1 - pair.id""",
    "DELETE FROM customers WHERE id = 100 + $n % 10000",
    "UPDATE payments SET month = 2, amount = amount + 1 WHERE id = -($n % 200)",
    "UPDATE products SET name = 'name $n'",
    "INSERT INTO visits VALUES ('/cart', $n % 3), ('/cart', $n % 3)",
    """UPDATE visits SET page = NULL WHERE ctid = (SELECT min(ctid) FROM visits WHERE page = '/');
       DELETE FROM visits WHERE ctid = (SELECT min(ctid) FROM visits WHERE customer = $n % 3)""",
]

MIGRATIONS = [  # each with the transaction that the application then also runs
    (
        "CREATE TABLE reviews (id int PRIMARY KEY, stars int); CREATE TABLE drafts AS SELECT 1 AS n",
        "INSERT INTO reviews VALUES ($n, $n % 5); UPDATE drafts SET n = $n",
    ),
    (
        "CREATE TABLE payments_3 PARTITION OF payments FOR VALUES IN (3); DROP TABLE payments_1",
        "INSERT INTO payments VALUES ($n, 3, 0)",
    ),
    (
        "ALTER TABLE orders ADD currency text DEFAULT 'EUR', ALTER amount TYPE numeric(12, 3)",
        "UPDATE orders SET currency = 'USD', amount = 1234567.891 WHERE id = -($n % 200)",
    ),
    ("ALTER TYPE state RENAME VALUE 'new' TO 'open'", "UPDATE orders SET state = 'open' WHERE id = $n - 1"),
    (
        "ALTER TABLE customers RENAME password TO old_password; ALTER TABLE customers ADD password text",
        "UPDATE customers SET password = 'hunter2' WHERE id = $n % 50",
    ),
    (
        "CREATE TABLE toys (PRIMARY KEY (id)) INHERITS (products); ALTER TABLE payments ALTER amount TYPE bigint",
        "INSERT INTO toys VALUES ($n, 'ball'); UPDATE payments SET amount = 1e12 + $n WHERE id = -1",
    ),
    ("ALTER TABLE visits ADD seconds int DEFAULT 1", "INSERT INTO visits VALUES ('/pay', 0, $n)"),
]
COPIED = ["books", "customers", "orders", "payments", "products", "reviews", "toys", "visits"]
LEFT_OUT = ["counters", "drafts"]
SECRETS = ["password", "old_password"]


def test_every_table_arrives_and_the_application_never_sees_an_error(cluster, kafka, db, tmp_path):
    shop = db.name
    db(f"{ROLES} ALTER DATABASE {shop} OWNER TO owner; {SCHEMA}")
    db(f"SET ROLE app; CREATE TABLE copies.{shop}_customers (id int PRIMARY KEY, email text UNIQUE, visits int)")
    with contextlib.ExitStack() as stack:
        pooler = stack.enter_context(PgBouncer(db.server, default_pool_size=3, server_reset_query=""))
        pooled, lake = pooler.url(shop, "app"), f"delta+{tmp_path}/lake"  # the sink shares the application's pool
        application = stack.enter_context(Application(pooled, TRANSACTIONS, suite.stress(20, 100)))
        commands = Commands(kafka, stack.enter_context(Processes(cluster.bootstrap_servers, tmp_path)))
        without = "--exclude=customers.password", "--exclude-tables=copies.*"
        commands.start(shop, "source", db.server.url(shop, "cdc"), "--all", *without)
        commands.start("lake", "sink", f"{shop}_*", lake, "--name=lake")
        commands.start("copies", "sink", f"{shop}_*", pooled, "--name=copies", "--schema=copies", "--commit=3s")

        def assert_equal():
            for target in lake, pooled:
                result = commands.verify(pooled, target)
                assert [it.name for it in result.tables if it.verdict != "equal"] == left_out, (
                    f"{result}\n{commands.logs()}"
                )
            return result

        left_out = LEFT_OUT[:1]
        assert_equal()
        left_out, victims = LEFT_OUT, [shop, "lake", shop, "copies"]
        for number, (migration, transaction) in enumerate(MIGRATIONS):
            migrate(db.server.url(shop, "owner"), migration)
            application.transactions.append(transaction)
            application.wait_for(5)
            while commands.kills < KILLS * (number + 1) // len(MIGRATIONS):
                commands.kill(victims[commands.kills % len(victims)])
            if suite.options.stress:
                assert_equal()
        application.wait_for(40)
        result = assert_equal()
        assert [it.name for it in result.tables] == sorted(COPIED + LEFT_OUT)
        assert "REPLICA IDENTITY FULL" in result["counters"].notes[0] and result.verdict == "undecided"

        application.stop()
        for name in commands.running:
            kafka.connector(name).wait(300)
        rows = sum(assert_lake_equals(db, table, f"{lake}/{shop}_{table}", SECRETS) for table in COPIED)
        emails = "SELECT id, email FROM {} ORDER BY id"
        assert db(emails.format(f"copies.{shop}_customers")) == db(emails.format("customers"))
        assert not any(
            b"hunter2" in (it.value_bytes or b"") for it in kafka.topic(f"{shop}_customers", value="bytes").read()
        )
        assert application.errors == []
        print(f"\n{rows} rows are equal after {application.count} transactions and {commands.kills} kills")
