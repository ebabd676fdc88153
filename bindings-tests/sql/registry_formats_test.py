"""Rows are read from and written to the formats of the schema registry."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import json

import duckdb
import ottla
import pytest
from ottla.sql import database
from ottla.sql.model import Column, Relation
from ottla.sql.runtime import worker
from ottla.sql.serialization import formats
from ottla.sql.serialization.decoding import Decoder
from ottla.sql.serialization.discovery import discover

VALUES = {
    "BOOLEAN": "true",
    "TINYINT": "-1",
    "BIGINT": "-9223372036854775808",
    "UBIGINT": "18446744073709551615",
    "HUGEINT": "9" * 38,
    "FLOAT": "0.1",
    "DOUBLE": "'-inf'",
    "DECIMAL(38,20)": "'123456789012345678.12345678901234567891'",
    "VARCHAR": "'ü\"'",
    "BLOB": r"'\xFF\x00a'",
    "JSON": """'{"a":1}'""",
    "UUID": "'6f5ef707-9534-42e0-9a9f-7221220de71b'",
    "DATE": "'1969-01-31'",
    "TIME": "'12:00:00.000001'",
    "INTERVAL": "'1 month 2 seconds'",
    "TIMESTAMP": "'2026-01-31 12:00:00.000001'",
    "TIMESTAMP_NS": "'2026-01-31 12:00:00.000000001'",
    "TIMESTAMP WITH TIME ZONE": "'2026-01-31 12:00:00+02'",
    "DOUBLE[]": "['nan'::DOUBLE, NULL]",
    "MAP(INTEGER, BLOB)": "MAP {1: 'a', 2: NULL}",
    "STRUCT(a STRUCT(b INTEGER)[], c DATE)": "{'a': [{'b': 1}], 'c': NULL}",
}
PROTOBUF = 'syntax = "proto3"; message Order { int64 id = 1; string item = 2; }'
AVRO = {
    "type": "record",
    "name": "Order",
    "fields": [{"name": "id", "type": "long"}, {"name": "item", "type": "string"}],
}
JSON = {"type": "object", "properties": {"id": {"type": "integer"}, "item": {"type": "string"}}}


def write(kafka, relation: Relation, select: str) -> None:
    key = f"struct_pack({', '.join(relation.key)})" if relation.key else "NULL"
    rows = f"(SELECT *, {key} AS _key, NULL AS _timestamp, NULL AS _partition FROM ({select}))"
    records = database.connect().sql(formats.encode(relation, rows, keyed=bool(relation.key)))
    formats.Codec(kafka, relation).send(None, records)


def read(kafka, relation: Relation) -> list:
    """For each record its columns as texts, or the reason why it is bad."""
    [partition] = kafka.topic(relation.topic).partitions()
    db, codec, rows = database.connect(), formats.Codec(kafka, relation), []
    decoder = Decoder(relation, [name for name, _ in relation.columns])
    with kafka.consumer() as consumer:
        consumer.assign([(relation.topic, 0)])
        while len(rows) < partition.end_offset:
            select = decoder.rows(db, codec.prepare(consumer.poll_arrow(timeout=30).topics[relation.topic]), "records")
            rows += db.execute(f"SELECT COLUMNS(*)::VARCHAR FROM ({select})").fetchall()
    return [row[4] or row[5:] for row in rows]


def test_each_type_comes_back_from_avro_and_the_table_can_be_discovered(kafka):
    kafka.create_topic("t", settings={"cleanup.policy": "compact"})
    columns = tuple(Column(f"c{at}", type) for at, type in enumerate(VALUES))
    relation = Relation("t", "table", "t", columns, key=("c2", "c9", "c15"), key_format="avro", value_format="avro")
    full = ", ".join(f"({VALUES[type]})::{type} AS {name}" for name, type in columns)
    select = f"SELECT {full}, false AS _deleted UNION ALL BY NAME SELECT unnest([false, true]) AS _deleted"
    write(kafka, relation, select)
    expected = database.connect().execute(f"SELECT COLUMNS(* EXCLUDE _deleted)::VARCHAR FROM ({select})").fetchall()
    assert read(kafka, relation) == expected
    assert [record.value is None for record in kafka.topic("t", key="bytes").read()] == [False, False, True]

    found = discover(kafka, "t")
    assert (found.kind, found.value_format) == ("table", "avro")
    assert [name for name, _ in found.columns] == [name for name, _ in columns]
    assert read(kafka, found)[0][:12] == expected[0][:12]


@pytest.mark.parametrize("format", ["avro", "json"])
def test_infinite_times_and_numbers_come_back(kafka, format):
    times = ("DATE", "TIMESTAMP", "TIMESTAMP_MS", "TIMESTAMP_NS", "TIMESTAMP WITH TIME ZONE")
    columns = tuple(Column(f"c{at}", type) for at, type in enumerate([*times, "FLOAT", "DOUBLE", "DATE[]"]))
    relation = Relation("t", "table", "t", columns, key=("c0", "c1"), key_format=format, value_format=format)
    given = dict.fromkeys(times, "t") | {"DATE[]": "[t]"}
    values = ", ".join(f"{given.get(type, 'n')}::{type} AS {name}" for name, type in columns)
    texts = "VALUES ('infinity', 'inf'), ('-infinity', '-inf'), ('2026-01-31', 'nan'), (NULL, NULL)"
    select = f"SELECT {values}, false AS _deleted FROM ({texts}) AS texts(t, n)"
    write(kafka, relation, select)
    expected = database.connect().execute(f"SELECT COLUMNS(* EXCLUDE _deleted)::VARCHAR FROM ({select})").fetchall()
    assert read(kafka, relation) == expected
    if format == "avro":
        largest_int, largest_long = b"\xfe\xff\xff\xff\x0f", b"\xfe" + b"\xff" * 8 + b"\x01"
        assert next(iter(kafka.topic("t", key="bytes").read())).key[5:] == b"\2" + largest_int + b"\2" + largest_long


@pytest.mark.parametrize(("format", "schema"), [("avro", AVRO), ("protobuf", PROTOBUF), ("json_sr", JSON)])
@pytest.mark.thorough
def test_a_typed_topic_is_discovered_read_and_written_by_its_own_schema(kafka, format, schema):
    kafka.create_topic("t")
    kafka.subject("t-value").register(ottla.Schema(schema))
    relation = discover(kafka, "t")
    assert (relation.columns, relation.value_format) == ((("id", "BIGINT"), ("item", "VARCHAR")), format)

    kafka.topic("t", value="registry").send_many([{"id": 1, "item": "tea"}])
    write(kafka, relation, "SELECT 1000 AS id, 'milk' AS item, false AS _deleted")
    kafka.topic("t").send_many([b"garbage", None])
    *good, garbage, empty = read(kafka, relation)
    assert good == [("1", "tea"), ("1000", "milk")] and "value" in garbage and empty == (None, None)
    assert kafka.subject("t-value").versions() == [1]

    declared = dataclasses.replace(relation, columns=(Column("ID", "TINYINT"), Column("absent", "DATE")))
    assert read(kafka, declared)[:2] == [("1", None), "ID: expects TINYINT, not 1000"]


def test_a_schema_that_is_no_record_is_one_column(kafka):
    topic = kafka.topic("t", key=ottla.Schema('"long"'), value=ottla.Schema({"type": "map", "values": "int"}))
    topic.send({"a": 1}, key=7)
    relation = discover(kafka, "t")
    assert relation.columns == (("rowkey", "BIGINT"), ("value", "MAP(VARCHAR, INTEGER)")) and relation.key == (
        "rowkey",
    )
    assert read(kafka, relation) == [("7", "{a=1}")]
    kafka.topic("u", value=ottla.Schema({"type": "array", "items": AVRO})).send([{"id": 1, "item": "tea"}]).result()
    assert read(kafka, discover(kafka, "u")) == [("[{'id': 1, 'item': tea}]",)]


def test_a_value_that_duckdb_cannot_import_makes_only_its_record_bad(kafka):
    time, counts = {"type": "long", "logicalType": "timestamp-millis"}, {"type": "map", "values": "int"}
    schema = {"type": "record", "name": "r", "fields": [{"name": "t", "type": time}, {"name": "m", "type": counts}]}
    kafka.topic("t", value=ottla.Schema(schema)).send(
        {"t": datetime.datetime.fromisoformat("1970-01-01T00:00Z"), "m": {"a": 1, "b": 2}}
    ).result()
    [good] = [record.value for record in kafka.topic("t").read()]
    start, rest = good[:5], good[6:]
    kafka.topic("t").send_many(
        [start + b"\xfe" + b"\xff" * 7 + b"\x7f" + rest, start + b"\0" + rest.replace(b"b", b"a"), good]
    )
    first, distant, twice, last = read(kafka, discover(kafka, "t"))
    assert first == last == ("1970-01-01 00:00:00+00", "{a=1, b=2}")
    assert "field t is 4611686018427387903" in distant and "field m has the same key twice" in twice


def test_new_columns_give_a_new_version_of_the_schema(kafka):
    relation = Relation("t", "stream", "t", (Column("a", "INTEGER"),), value_format="avro")
    write(kafka, relation, "SELECT 1 AS a, false AS _deleted")
    relation = dataclasses.replace(relation, columns=(*relation.columns, Column("b", "DATE")))
    write(kafka, relation, "SELECT 2 AS a, DATE '2026-01-31' AS b, false AS _deleted")
    assert [field["name"] for field in json.loads(kafka.subject("t-value").schema(2).text)["fields"]] == ["a", "b"]
    assert read(kafka, relation) == [("1", None), ("2", "2026-01-31")]
    with pytest.raises(duckdb.Error, match="a schema cannot hold the time 10000-01-01"):
        database.connect().execute(
            formats.encode(
                relation,
                "(SELECT 3 a, DATE '10000-01-01' b, false _deleted, NULL _key, NULL _timestamp, 0 _partition)",
                keyed=False,
            )
        ).fetchall()


def test_a_running_reader_gets_a_declared_field_that_a_later_version_adds(kafka):
    columns = (Column("a", "INTEGER"), Column("b", "INTEGER"))
    relation = Relation("t", "stream", "t", columns, value_format="avro")
    db, codec, rows = database.connect(), formats.Codec(kafka, relation), []
    kafka.create_topic("t")
    with kafka.consumer() as consumer:
        consumer.assign([("t", 0)])
        for count in (1, 2):
            write(kafka, dataclasses.replace(relation, columns=columns[:count]), "SELECT 1 a, 2 b, false _deleted")
            records = codec.prepare(consumer.poll_arrow(timeout=30).topics["t"])
            rows += db.execute(
                f"SELECT a, b FROM ({Decoder(relation, ['a', 'b']).rows(db, records, 'records')})"
            ).fetchall()
    assert rows == [(1, None), (1, 2)]


def record(name="R", **fields):
    return {"type": "record", "name": name, "fields": [{"name": field, "type": fields[field]} for field in fields]}


def test_each_avro_record_is_read_as_its_own_version_has_it(kafka):
    types = {"id": "BIGINT", "note": "VARCHAR", "at": "STRUCT(x INTEGER, y INTEGER)[]", "kind": "VARCHAR"}
    relation = Relation("t", "stream", "t", tuple(Column(*column) for column in types.items()), value_format="avro")
    relation = dataclasses.replace(relation, version=2)  # as in a query that was created before the default

    def points(**fields):
        return {"type": "array", "items": record("geo.Point", **fields)}

    def kind(*symbols):
        return {"type": "enum", "name": "Kind", "symbols": symbols}

    with_default = record(id="long", at=points(y="int"), kind=kind("B"), again="geo.Point")
    with_default["fields"][2]["default"] = "B"
    versions = [
        (record(id="int", note="string", at=points(x="int")), {"id": 1, "note": "a", "at": [{"x": 1}]}),
        (record(id="int", kind=kind("A")), {"id": 2, "kind": "A"}),
        (with_default, {"id": 2**40, "at": [{"y": 2}], "kind": "B", "again": {"y": 0}}),
        (record(id="double"), {"id": 0.5}),
    ]
    kafka.create_topic("t")
    kafka.subject("t-value").set_compatibility("NONE")
    db, codec, rows = database.connect(), formats.Codec(kafka, relation), []
    with kafka.consumer() as consumer:
        consumer.assign([("t", 0)])
        for schema, value in versions:
            kafka.topic("t", value=ottla.Schema(schema)).send(value).result()
            records = codec.prepare(consumer.poll_arrow(timeout=30).topics["t"])
            [row] = db.execute(
                f"SELECT COLUMNS(*)::VARCHAR FROM ({Decoder(relation, [*types]).rows(db, records, 'records')})"
            ).fetchall()
            rows.append(row[4] or row[5:])
    assert rows[:3] == [
        ("1", "a", "[{'x': 1, 'y': NULL}]", None),
        ("2", None, None, "A"),
        (str(2**40), None, "[{'x': NULL, 'y': 2}]", "B"),
    ]
    assert "is written as double" in rows[3] and read(kafka, relation) == rows


def test_avro_defaults_apply_and_a_query_keeps_those_of_its_create(kafka):
    def version(**defaults):
        schema = record(id="long", **{name: type for name, (type, _) in defaults.items()})
        for field in schema["fields"][1:]:
            field["default"] = defaults[field["name"]][1]
        return ottla.Schema(schema)

    kafka.topic("t", value=version()).send({"id": 1}).result()
    kafka.subject("t-value").register(version(land=("string", "no"), n=(["int", "null"], 7)))
    copied = kafka.sql("CREATE STREAM copied AS FROM t", run=False)
    kafka.subject("t-value").register(version(land=("string", "se"), n=(["long", "null"], 8)))
    assert list(kafka.sql("FROM t")) == [(1, "se", 8)]
    with contextlib.closing(worker.LocalWorker(kafka)) as local:
        local.start(copied._definition)
        copied.wait()
    assert [record.value for record in kafka.topic("copied", value="registry").read()] == [
        {"id": 1, "land": "no", "n": 7}
    ]


def test_avro_with_references_unions_and_recursion_is_read_as_by_its_own_schema(kafka):
    kafka.subject("money").register(ottla.Schema(record("shop.Money", cents="long")))
    schema = record("shop.R", price="Money", either=["int", "string", record("Other", a="int")], next=["null", "R"])
    value = {"price": {"cents": 1}, "either": "a", "next": {"price": {"cents": 2}, "either": 7, "next": None}}
    topic = kafka.topic("t", value=ottla.Schema(schema, references=[("shop.Money", "money", 1)]))
    topic.send(value).result()
    relation = discover(kafka, "t")
    expected = duckdb.from_arrow(topic.read()).select("unnest(value)").select("COLUMNS(*)::VARCHAR").fetchall()
    assert read(kafka, relation) == expected


def test_a_query_that_could_not_write_its_format_is_refused_before_anything_changes(kafka):
    create = "CREATE OR REPLACE TABLE {} WITH (value_format = '{}') AS SELECT k, {} FROM s GROUP BY k".format
    kafka.sql("CREATE STREAM s (k VARCHAR); INSERT INTO s VALUES ('a')")
    query = kafka.sql(create("t", "avro", "count(*) AS n"))
    query.wait()
    kafka.subject("theirs-value").register(ottla.Schema(record(k="string")))
    for arguments, reason in [
        (("new", "protobuf", "count(*) AS n"), "needs a schema in the subject new-value"),
        (("theirs", "avro", "count(*) AS n"), "it has no field n"),
    ]:
        with pytest.raises(ottla.SqlError, match=reason):
            kafka.sql(create(*arguments))
    query.wait()
    assert list(query) == [("a", 1)] and "new" not in kafka.topics()

    kafka.sql("DROP TABLE t DELETE TOPIC")
    for format, reason in (("avro", "do not fit the subject t-value"), ("protobuf", "its format is avro")):
        with pytest.raises(ottla.SqlError, match=reason):
            kafka.sql(create("t", format, "max(k) AS n"))
    kafka.subject("t-value").delete()
    query = kafka.sql(create("t", "avro", "max(k) AS n"))
    query.wait()
    assert list(query) == [("a", "a")]
