"""Rows are read from and written to the formats of the schema registry."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import datetime
import json

import duckdb
import ottla
import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory, timestamp_pb2
from ottla.sql import database
from ottla.sql.model import Column, Relation
from ottla.sql.runtime import worker
from ottla.sql.serialization import formats
from ottla.sql.serialization.decoding import Decoder
from ottla.sql.serialization.discovery import discover

pytestmark = pytest.mark.thorough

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
        (("new", "protobuf", "max(1.5) AS n"), r"column n: Protobuf cannot hold DECIMAL\(2,1\) exactly"),
        (("new", "protobuf", "list([k]) AS n"), r"cannot hold VARCHAR\[\] inside a list"),
        (("new", "protobuf", "count(*)"), "not a valid Protobuf field name"),
        (("new", "protobuf", "count(*) AS a_b, max(k) AS aB"), "cannot distinguish the field aB from a_b"),
        (("new", "json_sr", "sum(1.5) AS n"), r"JSON Schema cannot hold DECIMAL\(38,1\) exactly"),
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


HELD = {  # by Protobuf and by JSON Schema
    **{type: value for type, value in VALUES.items() if not type.startswith(("DECIMAL", "DOUBLE", "MAP"))},
    "HUGEINT": "9223372036854775807",
    "DOUBLE": "0.1::DOUBLE + 0.2::DOUBLE",
    "INTEGER": "0",
    "STRUCT(l BLOB[], m MAP(INTEGER, STRUCT(t TIMESTAMP)))": "{'l': ['a', ''], 'm': MAP {1: {'t': '1969-01-01'}}}",
}
ONLY_JSON = {"DECIMAL(15,9)": "'-999999.000000001'", "DOUBLE[][]": "[[NULL, 1e-300], NULL]"}


@pytest.mark.parametrize("format", ["protobuf", "json_sr"])
def test_each_type_comes_back_from_a_schema_of_its_own(kafka, format):
    held = HELD | (ONLY_JSON if format == "json_sr" else {})
    columns = tuple(Column(f"c{at}", type) for at, type in enumerate(held))
    key = tuple(name for name, type in columns if type in ("BIGINT", "BLOB", "TIMESTAMP", "HUGEINT"))
    relation = Relation("t", "table", "t", columns, key=key, key_format=format, value_format=format)
    full = ", ".join(f"({held[type]})::{type} AS {name}" for name, type in columns)
    select = f"SELECT {full}, false AS _deleted UNION ALL BY NAME SELECT unnest([false, true]) AS _deleted"
    expected = database.connect().execute(f"SELECT COLUMNS(* EXCLUDE _deleted)::VARCHAR FROM ({select})").fetchall()
    for _ in range(2):
        write(kafka, relation, select)
    assert read(kafka, relation) == expected * 2
    assert kafka.subject("t-key").versions() == kafka.subject("t-value").versions() == [1]
    assert [name for name, _ in discover(kafka, "t").columns] == [name for name, _ in columns]


@pytest.mark.parametrize(
    ("format", "type", "bad", "reason"),
    [
        ("protobuf", "INTEGER[]", "NULL", "a list or a map that is NULL"),
        ("protobuf", "INTEGER[]", "[1, NULL]", "a NULL in a list"),
        ("protobuf", "MAP(VARCHAR, STRUCT(a INTEGER))", "MAP {'a': NULL}", "a NULL in a list or a map"),
        ("protobuf", "TIMESTAMP", "'9999-12-31'", "cannot hold the time 9999-12-31"),
        ("protobuf", "HUGEINT", "9223372036854775808", "9223372036854775808"),
        ("json_sr", "DOUBLE", "'nan'", "cannot hold the number nan"),
    ],
)
def test_a_value_that_its_format_cannot_hold_fails_its_row(format, type, bad, reason):
    relation = Relation("t", "stream", "t", (Column("a", type),), value_format=format)
    rows = f"(SELECT ({bad})::{type} a, false _deleted, NULL _key, NULL _timestamp, 0 _partition)"
    with pytest.raises(duckdb.Error, match=reason):
        database.connect(sql="").execute(formats.encode(relation, rows, keyed=False)).fetchall()


@pytest.mark.parametrize("format", ["protobuf", "json_sr"])
def test_a_schema_of_its_own_follows_new_wider_and_dropped_columns(kafka, format):
    def stream(**types):
        return Relation("t", "stream", "t", tuple(Column(*item) for item in types.items()), value_format=format)

    kafka.create_topic("t")
    kafka.subject("t-value").set_compatibility("BACKWARD_TRANSITIVE")
    every = stream(n="BIGINT", x="DOUBLE", old="VARCHAR", new="VARCHAR", s="STRUCT(a INTEGER, b INTEGER)")
    first = stream(n="INTEGER", x="FLOAT", old="VARCHAR", s="STRUCT(a INTEGER)")
    versions = [
        (first, "1 n, 0.5::FLOAT x, 'o' AS old, {'a': 1} s"),
        (stream(new="VARCHAR", n="BIGINT", x="DOUBLE"), "'n' AS new, 5000000000 n, 1e300 x"),
        (stream(s="STRUCT(b INTEGER, a INTEGER)"), "{'b': 3, 'a': 2} s"),
        (first, "4 n, NULL::FLOAT x, '' AS old, {'a': 0} s"),
    ]
    running = stream(n="BIGINT")
    db, codec, numbers = database.connect(), formats.Codec(kafka, running), []
    with kafka.consumer() as consumer:
        consumer.assign([("t", 0)])
        for relation, row in versions:
            formats.Codec(kafka, relation).check_subjects()
            write(kafka, relation, f"SELECT {row}, false AS _deleted")
            records = codec.prepare(consumer.poll_arrow(timeout=30).topics["t"])
            numbers += db.execute(f"SELECT n FROM ({Decoder(running, ['n']).rows(db, records, 'records')})").fetchall()
    assert numbers == [(1,), (5000000000,), (None,), (4,)]
    assert read(kafka, every) == [
        ("1", "0.5", "o", None, "{'a': 1, 'b': NULL}"),
        ("5000000000", "1e+300", None, "n", None),
        (None, None, None, None, "{'a': 2, 'b': 3}"),
        ("4", None, "", None, "{'a': 0, 'b': NULL}"),
    ]
    assert kafka.subject("t-value").versions() == [1, 2, 3]
    for changed in (
        stream(old="BLOB"),
        stream(n="BOOLEAN"),
        stream(x="BIGINT"),
        stream(N="BIGINT"),
        stream(s="INTEGER[]"),
    ):
        with pytest.raises(ottla.SqlError, match="do not fit the subject t-value"):
            formats.Codec(kafka, changed).check_subjects()


def confluent_values(registry, topic, what, payloads):
    """A Protobuf deserializer needs a class. It is made from what the registry has."""
    subject = f"{topic}-{what}"
    latest, context = registry.get_latest_version(subject, fmt="serialized").schema, SerializationContext(topic, what)
    if latest.schema_type == "JSON":
        return [JSONDeserializer(None, schema_registry_client=registry)(data, context) for data in payloads]
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    file = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(latest.schema_str))
    message = pool.AddSerializedFile(file.SerializeToString()).message_types_by_name[file.message_type[0].name]
    deserializer = ProtobufDeserializer(message_factory.GetMessageClass(message), {}, registry)
    return [json_format.MessageToDict(deserializer(data, context)) for data in payloads]


@pytest.mark.parametrize("format", ["protobuf", "json_sr"])
def test_confluent_reads_what_a_query_writes_with_a_schema_of_its_own(format):
    with ottla.Cluster() as kafka:
        create = f"CREATE OR REPLACE STREAM t WITH (format = '{format}') AS SELECT {{}} FROM s PARTITION BY id".format
        kafka.sql(f"CREATE STREAM s (id INT, began TIMESTAMP, tags VARCHAR[]) WITH (value_format = '{format}')")
        kafka.sql("INSERT INTO s VALUES (0, '2026-01-31 12:00:00.25', ['a'])")
        kafka.sql(create("id, began, tags")).wait()
        query = kafka.sql(create("id, {'n': id + 1} AS more, began, tags"))
        kafka.sql("INSERT INTO s VALUES (7, NULL, ['b', 'c'])")
        query.wait()
        records = list(kafka.topic("t", key="bytes", value="bytes").read())
        registry = SchemaRegistryClient({"url": kafka.schema_registry_url})
        assert confluent_values(registry, "t", "key", [record.key for record in records]) == [{"id": 0}, {"id": 7}]
        first, second = confluent_values(registry, "t", "value", [record.value for record in records])
        began = datetime.datetime(2026, 1, 31, 12, 0, 0, 250000)
        assert datetime.datetime.fromisoformat(first.pop("began")) == began.replace(tzinfo=datetime.UTC)
        assert first == {"id": 0, "tags": ["a"]} and second.pop("began", None) is None
        assert second == {"id": 7, "more": {"n": 8}, "tags": ["b", "c"]}
        assert list(query) == [(0, None, began, ["a"]), (7, {"n": 8}, None, ["b", "c"])]
