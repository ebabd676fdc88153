"""Pagila is copied into Delta with two commands, under writes, 20 kills and the migrations of its own history.

OTTLA_PAGILA names a clone of https://github.com/devrimgunduz/pagila. Without it, the test clones that into build/.
"""

import contextlib
import os
import pathlib
import re
import subprocess

import pytest
import suite
from deltalake import DeltaTable
from processes import Processes
from production import Application, Commands, assert_lake_equals, migrate

pytestmark = pytest.mark.long

KILLS = suite.count(20, 20)
OLD = "5ba5a57aeb159f75f02aca2432d3c262186d13d3"  # its schema and its rows, as of 2024
NEW = "5319fe9ed304a4e69889d55a05ce6f8d93bc8432"  # where the migrations lead

RENT = """
WITH rented AS (
  INSERT INTO rental (rental_date, inventory_id, customer_id, staff_id)
  VALUES (clock_timestamp(), 1 + $n % 4000, 1 + $n % 599, 1) RETURNING rental_id, customer_id)
INSERT INTO payment (customer_id, staff_id, rental_id, amount, payment_date)
SELECT customer_id, 1, rental_id, $n % 1000 / 100.0, timestamptz '{}' + $n * interval '1 second' FROM rented"""
TRANSACTIONS = [
    RENT.format("2022-07-02"),
    "UPDATE rental SET return_date = now() WHERE rental_id = 1 + $n * 7 % 16000",
    "UPDATE payment SET payment_date = '2022-06-15' WHERE payment_id = 16050 + $n",  # it moves to another partition
    "DELETE FROM payment WHERE payment_id = 32000 - $n",
    "UPDATE film SET description = 'Take $n', special_features = '{Trailers,\"Take $n\"}' WHERE film_id = $n % 1000",
    "UPDATE actor SET actor_id = 1000 + $n WHERE actor_id = (SELECT min(actor_id) FROM actor)",  # and its films
    "UPDATE customer SET activebool = NOT activebool WHERE customer_id = 1 + $n % 599",
    "UPDATE staff SET picture = sha256('$n') WHERE staff_id = 1",  # a row that never rests
]


@pytest.fixture
def show():
    """Returns a file of Pagila as of a commit."""
    folder = pathlib.Path(os.environ.get("OTTLA_PAGILA") or suite.ROOT / "build/pagila")
    if "OTTLA_PAGILA" not in os.environ and not folder.exists():
        clone = ["git", "clone", "-q", "--bare", "https://github.com/devrimgunduz/pagila", folder]
        if subprocess.run(clone, timeout=600).returncode:
            pytest.skip("Pagila could not be cloned; set OTTLA_PAGILA to a clone")
    return lambda commit, name: subprocess.check_output(["git", "-C", folder, "show", f"{commit}:{name}"], text=True)


def migrations(show, version):
    """Pagila has no migration scripts, so the first of these redo its commits. Each comes with a new transaction.

    Before PostgreSQL 18, there are no uuidv7(), virtual columns and temporal keys. An array stands in for pgvector.
    """
    uuid, kind = ("uuidv7()", "VIRTUAL") if version >= 18 else ("gen_random_uuid()", "STORED")
    attach = r"ATTACH PARTITION (public.payment_p2022_(?:0[89]|1.)) (FOR VALUES .*;)"
    partitions = re.findall(attach, show(NEW, "pagila-schema.sql"))
    assert len(partitions) == 5
    yield (
        " ".join("CREATE TABLE {} PARTITION OF payment {}".format(*it) for it in partitions),
        RENT.format("2022-09-02"),
    )
    yield "ALTER TABLE language ALTER name TYPE text", "UPDATE language SET name = 'Tongue $n' WHERE language_id = 6"
    for table in "customer", "rental", "payment":
        yield f"ALTER TABLE {table} ADD uuid uuid DEFAULT {uuid} NOT NULL", None
    yield (
        """CREATE TABLE film_embedding (film_id integer PRIMARY KEY REFERENCES film, embedding real[] NOT NULL,
             last_update timestamptz DEFAULT now() NOT NULL);
           INSERT INTO film_embedding SELECT film_id, ARRAY[length / 4.0, rental_duration] FROM film""",
        "UPDATE film_embedding SET embedding[1] = $n / 8.0 WHERE film_id = 1 + $n % 1000",
    )
    yield f"ALTER TABLE film ADD length_hours numeric(4,2) GENERATED ALWAYS AS (round(length / 60.0, 2)) {kind}", None
    if version >= 18:
        yield show(NEW, "pagila-temporal-setup.sql"), "UPDATE film_price_history SET rental_rate = $n % 10"
    yield "ALTER TABLE address ADD floor int", "UPDATE address SET floor = $n WHERE address_id = 1 + $n % 600"
    yield (
        "ALTER TABLE film ALTER replacement_cost TYPE numeric(9, 3), ALTER rental_duration TYPE bigint",
        ("UPDATE film SET replacement_cost = 123456.789, rental_duration = 1e10 WHERE film_id = 1 + $n % 1000"),
    )
    yield "ALTER TYPE mpaa_rating RENAME VALUE 'NC-17' TO 'X'", None
    yield "DROP TABLE payment_p2022_01 CASCADE", None


def test_every_table_equals_the_database_and_a_changed_row_is_found(cluster, kafka, db, show, tmp_path):
    db.server.psql(show(OLD, "pagila-schema.sql") + show(OLD, "pagila-data.sql"), db.name)
    lake = f"delta+{tmp_path}/lake"
    steps = list(migrations(show, int(db("SHOW server_version_num")[0][0]) // 10_000))
    with contextlib.ExitStack() as stack:
        application = stack.enter_context(Application(db.url, TRANSACTIONS, 50))
        processes = stack.enter_context(Processes(cluster.bootstrap_servers, tmp_path))
        commands = Commands(kafka, processes)
        commands.start(db.name, "source", db.url, "--all")
        commands.start("lake", "sink", f"{db.name}_*", lake, "--name=lake", "--commit=2s")
        for number, (migration, transaction) in enumerate(steps):
            while commands.kills < KILLS * (number + 1) // len(steps):
                commands.kill([db.name, "lake"][commands.kills % 2])
            migrate(db.url, migration)
            application.transactions += filter(None, [transaction])
            if number % 4 == 3:
                assert (result := commands.verify(db.url, lake)), f"{result}\n{commands.logs()}"
        application.wait_for(100)
        assert (result := commands.verify(db.url, lake)), f"{result}\n{commands.logs()}"

        DeltaTable(tmp_path / f"lake/{db.name}_city").update({"city": "'Atlantis'"}, predicate="city_id = 42")
        output = processes.run("verify", db.url, lake, "--timeout=300", status=3)
        assert re.findall(r"(\w+) +(\w+=\w+) +(.*)", output) == [("city", "city_id=42", "differs in city")], output
        processes.run("sql", re.search("ottla sql '(.*)'", output)[1])
        processes.run("verify", db.url, lake, "--timeout=300")

        application.stop()
        for name in commands.running:
            kafka.connector(name).wait(300)
        roots = "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p')"
        tables = sorted(name for (name,) in db(f"{roots} AND NOT relispartition"))
        assert tables == [it.name for it in result.tables] and application.errors == []
        rows = sum(assert_lake_equals(db, table, f"{lake}/{db.name}_{table}") for table in tables)
        print(
            f"\n{output}\n{len(tables)} tables with {rows} rows are equal after {application.count} transactions, "
            f"{len(steps)} migrations and {commands.kills} kills. During the last verify, "
            f"{sum(it.changing for it in result.tables)} rows changed. "
            f"The slowest transaction took {application.slowest:.2f} s"
        )
