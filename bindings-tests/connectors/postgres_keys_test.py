"""A source of PostgreSQL converts values in Python. Its keys must have the bytes that SQL writes for them."""

import random

import pytest
from ottla.sql import database
from ottla.sql.serialization import formats
from sourcing import QUIET, started

pytestmark = QUIET
TIME = "timestamp '0001-01-02' + random() * interval '9990 years'"
KEYS = [  # the type, the option types, and the SQL for a value. It may use the number i
    ("bool", None, "i % 2 = 0"),
    ("int8", None, "(random() - 0.5) * 2 ^ 64"),
    ("int2", "DECIMAL(9,2)", "i - 50"),
    ("numeric(2,2)", None, "(i - 50) / 200.0"),
    ("numeric", "DECIMAL(12,3)", "round((i - 50) / 8.0, 3 + i % 3)"),
    ("numeric", "INTEGER", "round(i - 50, i % 3)"),
    ("float4", None, "CASE i WHEN 1 THEN '-0' WHEN 2 THEN 'NaN' ELSE (random() - 0.5) * 10 ^ (i % 14 - 2) END"),
    ("float8", None, "CASE i WHEN 1 THEN '-0' WHEN 2 THEN '-inf' WHEN 3 THEN 1e23 ELSE random() * 10 ^ (i - 50) END"),
    ("text", None, r"chr(i) || '%s\u001f' || chr(i * 601 % 55000 + 1) || chr(128000 + i)"),
    ("uuid", None, "md5(i::text)"),
    ("text", "UUID", "upper(md5(i::text))"),
    ("jsonb", None, "jsonb_build_object('a', chr(i))"),
    ("bytea", None, "substr(sha256(i::text::bytea), i % 34)"),
    ("date", None, f"CASE i WHEN 1 THEN 'infinity' ELSE {TIME} END"),
    ("time", None, "time '00:00' + round(random()::numeric * 86000, i % 7) * interval '1 s'"),
    ("timestamp", None, f"CASE i WHEN 1 THEN '-infinity' ELSE ({TIME})::timestamp(2) END"),
    ("timestamptz", None, TIME),
    ("date", "TIMESTAMP", TIME),
    ("text[]", None, "ARRAY[chr(i), NULL, 'NULL', '']"),
    ("timestamptz[]", None, f"ARRAY[{TIME}]"),
]


def assert_keys_are_those_of_sql(kafka, db, source, count):
    source.wait()
    relation = source._context.catalog.get("orders").relation
    found = kafka.sql(f"SELECT {', '.join(f'{name}::VARCHAR' for name in relation.key)} FROM orders")
    parts = ", ".join(
        f"{name} := (texts[{at}])::{dict(relation.columns)[name]}" for at, name in enumerate(relation.key, 1)
    )
    columns = ", ".join(f"NULL::{type} AS {name}" for name, type in relation.columns)
    rows = f"""(SELECT {columns}, struct_pack({parts}) AS _key, true AS _deleted, now() AS _timestamp,
          NULL AS _partition
        FROM (SELECT unnest($1::VARCHAR[][]) AS texts))"""
    with database.connect(sql="") as sql:
        wanted = sql.execute(formats.encode(relation, rows, keyed=True), [[list(row) for row in found]]).fetchall()
    assert len(wanted) == count
    assert sorted(record.key_bytes for record in kafka.topic("orders").read()) == sorted(row[0] for row in wanted)


@pytest.mark.parametrize("value_format", ["avro", "json"])
def test_a_key_of_all_types_is_what_sql_writes(kafka, db, value_format):
    print("seed", seed := random.random())
    names = ", ".join(f"c{at}" for at in range(len(KEYS)))
    columns = ", ".join(f"c{at} {type}" for at, (type, _, _) in enumerate(KEYS))
    values = ", ".join(f"({value})::{type}" for type, _, value in KEYS)
    db(f"CREATE TABLE orders ({columns}, PRIMARY KEY ({names}))")
    db(f"SELECT setseed({seed}); INSERT INTO orders SELECT {values} FROM generate_series(1, 100) AS i")
    types = ", ".join(f"c{at} {type}" for at, (_, type, _) in enumerate(KEYS) if type)
    assert_keys_are_those_of_sql(kafka, db, started(kafka, db, types=types, value_format=value_format), 100)


@pytest.mark.parametrize("type", ["text", "jsonb"])
def test_a_key_of_one_column_is_what_sql_writes(kafka, db, type):
    db(f"""CREATE TABLE orders (id {type} PRIMARY KEY); INSERT INTO orders VALUES ('{{"a": "ü"}}'), ('"%s"'), ('7')""")
    assert_keys_are_those_of_sql(kafka, db, started(kafka, db), 3)
