"""SQL over the topics of a real Debezium, with its default settings, equals the database."""

import functools
import itertools
import json
import random

import pytest
from harness.debezium import Debezium
from harness.postgres import Postgres
from ottla.sql import database
from ottla.sql.database import literal

pytestmark = [pytest.mark.long, pytest.mark.filterwarnings("error::RuntimeWarning")]

ROWS, CHANGES = 2000, 3000
COLUMNS = {  # by name: the type in Postgres, the one that SQL infers, and a value for the number n
    "small": ("smallint", "SMALLINT", "n % 30000"),
    "large": ("bigint", "BIGINT", "n::bigint * -1000000007"),
    "flag": ("boolean", "BOOLEAN", "n % 2 = 0"),
    "single": ("real", "FLOAT", "n / 7.0"),
    "ratio": ("float8", "DOUBLE", "CASE n % 9 WHEN 0 THEN 'NaN' WHEN 1 THEN '-Infinity' ELSE n / 7::float8 END"),
    "total": ("numeric(10,2)", "DECIMAL(10,2)", "(n - 5000) / 100.0"),
    "free": ("numeric", "VARCHAR", "trim_scale((n - 5000) / 7.0)"),  # Debezium drops trailing zeros
    "huge": ("numeric(50,5)", "VARCHAR", "n * 1e39 + 0.00001"),
    "source": ("text", "VARCHAR", """'ü"\\ ' || n"""),
    "mood": ("mood", "VARCHAR", "'glad'"),
    "bytes": ("bytea", "BLOB", "decode(md5(n::text), 'hex')"),
    "uid": ("uuid", "UUID", "md5(n::text)::uuid"),
    "payload": ("jsonb", "JSON", "jsonb_build_object('n', n)"),
    "born": (
        "date",
        "DATE",
        "CASE n % 9 WHEN 0 THEN 'infinity' WHEN 1 THEN '-infinity' ELSE moment::date END",
    ),
    "clock": ("time", "TIME", "time '00:00' + n * interval '1.000001 s'"),
    "clock_ms": ("time(3)", "TIME", "time '00:00' + n * interval '1.001 s'"),
    "seen": ("timestamp", "TIMESTAMP", "CASE n % 9 WHEN 0 THEN 'infinity' WHEN 1 THEN '-infinity' ELSE moment END"),
    "seen_ms": ("timestamp(3)", "TIMESTAMP", "CASE n % 9 WHEN 0 THEN 'infinity' ELSE moment END"),
    "paid": ("timestamptz", "TIMESTAMP WITH TIME ZONE", "CASE n % 9 WHEN 0 THEN 'infinity' ELSE moment END"),
    "took": ("interval", "INTERVAL", "n * interval '1.25 s'"),  # Debezium rounds an interval through a double
    "counts": ("int[]", "INTEGER[]", "ARRAY[n, NULL]"),
    "tags": ("text[]", "VARCHAR[]", "ARRAY['a,b', n::text]"),
    "prices": ("numeric(9,1)[]", "DECIMAL(9,1)[]", "ARRAY[n / 10.0]"),
    "visits": ("timestamp[]", "TIMESTAMP[]", "ARRAY[moment]"),
}
NAMES = ", ".join(COLUMNS)
DEFINITIONS = ", ".join(f"{name} {it[0]}" for name, it in COLUMNS.items())
SETUP = f"""
    CREATE TYPE mood AS ENUM ('sad', 'glad');
    CREATE TABLE orders (id int PRIMARY KEY, {DEFINITIONS});
    CREATE FUNCTION made(n int) RETURNS TABLE (id int, {DEFINITIONS}) LANGUAGE sql AS $$
        SELECT n, {", ".join(f"({value})::{type}" for type, _, value in COLUMNS.values())}
        FROM (SELECT timestamp '1965-01-01' + n * interval '30 hours 0.000001 s' AS moment) AS t $$;
    INSERT INTO orders SELECT it.* FROM generate_series(1, {ROWS}) AS n, made(n) AS it;
    CREATE TABLE stock (shop text, day date, n int, PRIMARY KEY (shop, day));
    INSERT INTO stock SELECT 'shop ' || n % 7, date '2026-01-01' + n, n FROM generate_series(1, 100) AS n;
    CREATE TABLE pages (id int PRIMARY KEY, views int, body text);"""
UNWRAPPED = {"transforms": "unwrap", "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState"}


def changes(rng, ids):
    """A statement for each id, which is new."""
    for new in ids:
        old = rng.randrange(1, new)
        yield rng.choice(
            [
                f"INSERT INTO orders (id, {NAMES}) SELECT * FROM made({new});",
                f"INSERT INTO orders (id) VALUES ({new});",
                f"UPDATE orders SET ({NAMES}) = (SELECT {NAMES} FROM made({new})) WHERE id = {old};",
                f"UPDATE orders SET id = {new} WHERE id = {old};",
                f"DELETE FROM orders WHERE id = {old};",
                f"UPDATE stock SET shop = 'moved {new}', n = n + 1 WHERE n = {old % 100};",
            ]
        )


def catch_up(kafka, postgres, debezium, mark):
    """Inserts a row into each table, and waits until it is the last record of each topic."""
    slots = "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'"
    debezium.wait_until("the snapshots are done", lambda: postgres.psql(slots) == ["2"])
    postgres.psql(f"""INSERT INTO orders (id) VALUES ({mark}); INSERT INTO pages (id) VALUES ({mark});
        INSERT INTO stock VALUES ('mark', date '1970-01-01' + {mark})""")

    def has_mark(name):
        if name not in kafka.topics():
            return False
        topic = kafka.topic(name, key="json")
        [partition] = topic.partitions()
        return any(mark in it.key["payload"].values() for it in topic.read(start=max(partition.end_offset - 1, 0)))

    for prefix, table in itertools.product(("shop", "flat"), ("orders", "stock", "pages")):
        debezium.wait_until(f"{table} has arrived", functools.partial(has_mark, f"{prefix}.public.{table}"))


def assert_equal(kafka, postgres, name, table):
    """Postgres prints its rows as JSON, and DuckDB casts them to the types that SQL has."""
    types = {column: type for column, type, _ in kafka.sql(f'DESCRIBE "{name}"')}
    special = {"BLOB": "encode({}, 'hex')", "VARCHAR": "{}::text", "JSON": "{}::text", "DOUBLE": "{}::text"}
    printed = ", ".join(f"{special.get(type, '{}').format(column)} AS {column}" for column, type in types.items())
    rows = postgres.psql(f"SELECT to_json(t) FROM (SELECT {printed} FROM {table}) AS t")
    shape = json.dumps([{column: "VARCHAR[]" if "[" in type else "VARCHAR" for column, type in types.items()}])
    casts = ", ".join(
        f"unhex({column})::VARCHAR" if type == "BLOB" else f"{column}::{type}::VARCHAR"
        for column, type in types.items()
    )
    with database.connect() as db:
        select = f"SELECT {casts} FROM (SELECT unnest(from_json(?, {literal(shape)}), max_depth := 2)) ORDER BY ALL"
        expected = db.execute(select, [f"[{','.join(rows)}]"]).fetchall()
    found = kafka.sql(f'SELECT COLUMNS(*)::VARCHAR FROM "{name}" ORDER BY ALL')
    for row, wanted in zip(found, expected, strict=True):
        assert dict(zip(types, row)) == dict(zip(types, wanted)), f"the row {wanted[0]} of {name}"
    print(f"{name}: {len(expected)} rows of {len(types)} columns are equal")
    return types


def test_sql_over_the_topics_of_debezium_equals_the_database(tmp_path, servers, kafka):
    rng = random.Random(1)
    with Postgres() as postgres:
        postgres.psql(SETUP)
        with Debezium(tmp_path, servers, postgres, shop={}, flat=UNWRAPPED) as debezium:
            catch_up(kafka, postgres, debezium, -1)
            kafka.sql("""
                CREATE TABLE declared (id BIGINT PRIMARY KEY, total DECIMAL(14,4), seen_ms TIMESTAMP, note VARCHAR)
                WITH (kafka_topic = 'shop.public.orders')""")
            sums = "SELECT id % 10 AS digit, count(*) AS n, sum(total) AS total, max(note) AS note FROM {} GROUP BY 1"
            query = kafka.sql(f"CREATE TABLE sums AS {sums.format('declared')}")
            middle, end = ROWS + CHANGES // 2, ROWS + CHANGES
            postgres.psql("\n".join(changes(rng, range(ROWS + 1, middle))))
            postgres.psql("""
                ALTER TABLE orders ADD note text, ALTER id TYPE bigint, ALTER total TYPE numeric(14,4),
                    ALTER seen_ms TYPE timestamp(6);
                UPDATE orders SET note = 'note ' || id WHERE id % 13 = 0;
                INSERT INTO pages SELECT 1, 0, string_agg(md5(n::text), '') FROM generate_series(1, 1000) AS n;
                UPDATE pages SET views = 1""")
            postgres.psql("\n".join(changes(rng, range(middle, end))))
            catch_up(kafka, postgres, debezium, -2)

        inferred = {"id": "BIGINT", **{name: it[1] for name, it in COLUMNS.items()}}
        for prefix in ("shop", "flat"):
            types = assert_equal(kafka, postgres, f"{prefix}.public.orders", "orders")
            assert types == inferred | {"total": "DECIMAL(14,4)", "note": "VARCHAR"}
            assert_equal(kafka, postgres, f"{prefix}.public.stock", "stock")
            assert list(kafka.sql(f'SELECT views FROM "{prefix}.public.pages" WHERE id = 1')) == [(1,)]
            with pytest.warns(RuntimeWarning, match="body: .* REPLICA IDENTITY FULL"):
                kafka.sql(f'FROM "{prefix}.public.pages"')
        query.wait()
        assert_equal(kafka, postgres, "declared", "orders")
        assert_equal(kafka, postgres, "sums", f"({sums.format('orders')}) AS sums")

    kafka.sql("CREATE STREAM changes WITH (kafka_topic = 'shop.public.orders')")
    counts = dict(kafka.sql("SELECT coalesce(op, 'tombstone'), count(*) FROM changes GROUP BY ALL"))
    print(counts)
    assert counts.keys() == {*"rcud", "tombstone"} and (counts["r"], counts["d"]) == (ROWS, counts["tombstone"])
