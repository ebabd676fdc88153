"""SQL reads the records of Kafka Connect and Debezium. They have the forms that debezium_test.py gets from both."""

from __future__ import annotations

import base64
import contextlib
import decimal
import functools
import json
import struct
import warnings

import ottla
import pytest
from formats_test import decoded, stream
from ottla.sql import database
from ottla.sql.runtime import worker

pytestmark = pytest.mark.thorough

TIME, DATA, CONNECT = "io.debezium.time.", "io.debezium.data.", "org.apache.kafka.connect.data."
MISSING = "__debezium_unavailable_value"
NOON = 1_769_860_800  # 2026-01-31, in seconds


def of(type, name=None, **more):
    return {"type": type, "optional": True, **({"name": name} if name else {}), **more}


def fields(name=None, /, **schemas):
    return of("struct", name, fields=[{**schema, "field": field} for field, schema in schemas.items()])


def numeric(precision, scale):
    return of(
        "bytes", CONNECT + "Decimal", parameters={"scale": str(scale), "connect.decimal.precision": str(precision)}
    )


def unscaled(number: int) -> bytes:
    return number.to_bytes(number.bit_length() // 8 + 1, "big", signed=True)


INT, LONG, TEXT = of("int32"), of("int64"), of("string")
DATE, MILLIS, MICROS = of("int32", TIME + "Date"), of("int64", TIME + "Timestamp"), of("int64", TIME + "MicroTimestamp")
VARIABLE = fields(DATA + "VariableScaleDecimal", scale=INT, value=of("bytes"))
ZONED, UUID = of("string", TIME + "ZonedTimestamp"), "6f5ef707-9534-42e0-9a9f-7221220de71b"
TYPES = [  # a schema, a value, its column's type, and its text
    (of("int16"), -7, "SMALLINT", "-7"),
    (of("float"), 0.1, "FLOAT", "0.1"),
    (of("bytes"), b"\xff\\x41", "BLOB", r"\xFF\x5Cx41"),
    (numeric(10, 2), unscaled(-1250), "DECIMAL(10,2)", "-12.50"),
    (numeric(10, 2), base64.b64decode("1234"), "DECIMAL(10,2)", "-26588.24"),
    (numeric(10, 0), b"\\x41", "DECIMAL(10,0)", "1551381553"),
    (numeric(50, 5), unscaled(10**45 + 1), "VARCHAR", f"{10**40}.00001"),
    (VARIABLE, {"scale": 3, "value": unscaled(-128)}, "VARCHAR", "-0.128"),
    (VARIABLE, {"scale": -2, "value": unscaled(5)}, "VARCHAR", "500"),
    (DATE, 20484, "DATE", "2026-01-31"),
    (DATE, -622191234, "DATE", "infinity"),
    (DATE, -2147472691, "DATE", "-infinity"),
    (of("int32", TIME + "Time"), 86_400_000, "TIME", "24:00:00"),
    (of("int64", TIME + "MicroTime"), 1, "TIME", "00:00:00.000001"),
    (of("int64", TIME + "NanoTime"), 1, "TIME_NS", "00:00:00.000000001"),
    (of("string", TIME + "ZonedTime"), "10:00:00Z", "TIME WITH TIME ZONE", "10:00:00+00"),
    (MILLIS, NOON * 1000 + 1, "TIMESTAMP", "2026-01-31 12:00:00.001"),
    (MILLIS, -9223372036832400, "TIMESTAMP", "-infinity"),
    (MICROS, NOON * 10**6 + 1, "TIMESTAMP", "2026-01-31 12:00:00.000001"),
    (MICROS, 9223372036825200000, "TIMESTAMP", "infinity"),
    (of("int64", TIME + "NanoTimestamp"), NOON * 10**9 + 1, "TIMESTAMP_NS", "2026-01-31 12:00:00.000000001"),
    (ZONED, "+20000-01-01T00:00:00.000000Z", "TIMESTAMP WITH TIME ZONE", "20000-01-01 00:00:00+00"),
    (of("string", TIME + "IsoDate"), "2026-01-31Z", "DATE", "2026-01-31"),
    (of("int64", TIME + "MicroDuration"), -3_000_001, "INTERVAL", "-00:00:03.000001"),
    (of("string", DATA + "Json"), '{"a": [1]}', "JSON", '{"a": [1]}'),
    (of("string", DATA + "Uuid"), UUID, "UUID", UUID),
    (of("array", items=numeric(5, 1)), [unscaled(15), None], "DECIMAL(5,1)[]", "[1.5, NULL]"),
    (of("map", keys=TEXT, values=MICROS), {"a": 1}, "MAP(VARCHAR, TIMESTAMP)", "{a='1970-01-01 00:00:00.000001'}"),
    (fields("Place", since=DATE), {"since": 1}, "STRUCT(since DATE)", "{'since': 1970-01-02}"),
]


def as_json(schema, payload, *, has_schema=True) -> bytes:
    document = {"schema": schema, "payload": payload} if has_schema else payload
    return json.dumps(document, separators=(",", ":"), default=lambda data: base64.b64encode(data).decode()).encode()


def avro_schema(schema, defined):
    """As Confluent's AvroConverter writes it."""
    kind, name = schema["type"], schema.get("name")
    found = {"type": {"int16": "int", "int32": "int", "int64": "long", "struct": "record"}.get(kind, kind)}
    found |= {"connect.name": name} if name else {"connect.type": kind} if kind == "int16" else {}
    if parameters := schema.get("parameters"):
        digits = {"precision": int(parameters["connect.decimal.precision"]), "scale": int(parameters["scale"])}
        found |= {"connect.parameters": parameters, "logicalType": "decimal", **digits}
    if kind == "struct" and name in defined:
        return name
    if kind == "struct":
        defined.add(name)
        parts = [(field["field"], avro_schema(field, defined)) for field in schema["fields"]]
        found |= {"name": name, "fields": [{"name": at, "type": ["null", it], "default": None} for at, it in parts]}
    return found | {
        part: ["null", avro_schema(schema[part], defined)] for part in ("items", "values") if part in schema
    }


def avro_value(schema, value):
    if value is None or schema["type"] not in ("struct", "array") and "parameters" not in schema:
        return value
    if schema["type"] == "struct":
        return {field["field"]: avro_value(field, value.get(field["field"])) for field in schema["fields"]}
    if schema["type"] == "array":
        return [avro_value(schema["items"], item) for item in value]
    return decimal.Decimal(f"{int.from_bytes(value, 'big', signed=True)}e-{schema['parameters']['scale']}")


def change(row, op, after=None, before=None):
    """The schema and the payload of an envelope."""
    source = fields("io.debezium.connector.postgresql.Source", connector=TEXT, lsn=LONG)
    schema = fields("t.Envelope", before=row, after=row, source=source, op=TEXT, ts_ms=LONG)
    return schema, {"before": before, "after": after, "source": {"connector": "postgresql", "lsn": 7}, "op": op}


class Table:
    """Writes the topic `t` as Debezium does. `row` and `key` have the present schemas of the fields."""

    def __init__(self, kafka, format="json", *, is_unwrapped=False, **row):
        self.kafka, self.format, self.is_unwrapped = kafka, format, is_unwrapped
        self.key, self.row = {"id": INT}, row
        if format == "avro":
            for subject in ("t-key", "t-value"):
                kafka.subject(subject).set_compatibility("NONE")

    def send(self, op, id=None, **values):
        key, row = fields("t.Key", **self.key), fields("t.Value", **self.key, **self.row)
        values = {"id": id, **dict.fromkeys(self.row), **values}
        if self.is_unwrapped:
            schema, value = row, None if op == "d" else values
        else:
            schema, value = change(row, op, *{"d": (None, values), "t": ()}.get(op, (values,)))
        given = None if id is None else {"id": id}
        if self.format == "avro":
            serdes = {"key": ottla.Schema(avro_schema(key, set())), "value": ottla.Schema(avro_schema(schema, set()))}
            self.kafka.topic("t", **serdes).send(avro_value(schema, value), key=avro_value(key, given)).result()
        else:
            write = functools.partial(as_json, has_schema=self.format == "json")
            self.kafka.topic("t", key="bytes").send(
                value and write(schema, value), key=given and write(key, given)
            ).result()


def texts(kafka, select):
    return list(kafka.sql(f"SELECT COLUMNS(*)::VARCHAR FROM ({select}) ORDER BY ALL"))


@pytest.fixture(autouse=True)
def no_record_is_skipped_unnoticed():
    with warnings.catch_warnings():
        warnings.simplefilter("error", RuntimeWarning)
        yield


@pytest.fixture(scope="module")
def db():
    with database.connect() as db:
        yield db


@pytest.mark.parametrize("format", ["json", "avro"])
@pytest.mark.parametrize("is_unwrapped", [False, True])
def test_an_undeclared_topic_is_the_table_with_its_types(kafka, format, is_unwrapped):
    table = Table(kafka, format, is_unwrapped=is_unwrapped, **{f"c{at}": it[0] for at, it in enumerate(TYPES)})
    table.send("r", 1)
    table.send("c", 2)
    table.send("u", 1, **{f"c{at}": it[1] for at, it in enumerate(TYPES)})
    table.send("d", 2)
    columns = [("id", "INTEGER", "key"), *((f"c{at}", it[2], None) for at, it in enumerate(TYPES))]
    assert list(kafka.sql("DESCRIBE t")) == columns
    assert texts(kafka, "FROM t") == [("1", *(it[3] for it in TYPES))]


@pytest.mark.parametrize("format", ["json", "avro"])
def test_each_record_is_read_by_its_own_schema_also_after_a_recovery(kafka, format):
    table = Table(kafka, format, price=numeric(5, 1), seen=MILLIS, due=DATE)
    for id in (1, 2, 3):
        table.send("r", id, price=unscaled(15), seen=1, due=1)
    columns = "id BIGINT PRIMARY KEY, price DECIMAL(9,3), seen TIMESTAMP, due TIMESTAMP, note VARCHAR"
    formats = ", format = 'avro'" if format == "avro" else ""
    kafka.sql(f"CREATE TABLE declared ({columns}) WITH (kafka_topic = 't'{formats})")
    query = kafka.sql("CREATE TABLE copied AS FROM declared", run=False)

    def follow():
        with contextlib.closing(worker.LocalWorker(kafka)) as local:
            local.start(query._definition)
            query.wait()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("ottla.sql.runtime.task._Attempt.finish", lambda self: None)  # so the next start replays
        follow()
    table.key, table.row = {"id": LONG}, {"price": numeric(9, 3), "seen": MICROS, "due": MICROS, "note": TEXT}
    table.send("u", 2, price=unscaled(15), seen=1, due=1, note="new")
    table.send("d", 3)
    follow()
    expected = [
        ("1", "1.500", "1970-01-01 00:00:00.001", "1970-01-02 00:00:00", None),
        ("2", "0.015", "1970-01-01 00:00:00.000001", "1970-01-01 00:00:00.000001", "new"),
    ]
    for name in ("t", "declared", "copied"):
        assert texts(kafka, f"FROM {name}") == expected, f"{name} differs from the database"


def test_a_query_over_an_undeclared_topic_follows_a_wider_column(kafka):
    table = Table(kafka, price=numeric(5, 1))
    table.send("c", 1, price=unscaled(15))
    query = kafka.sql("CREATE TABLE copied AS FROM t")
    query.wait()
    table.row["price"] = numeric(9, 3)
    table.send("c", 2, price=unscaled(15))
    query.wait()
    assert texts(kafka, "FROM copied") == [("1", "1.500"), ("2", "0.015")]


@pytest.mark.parametrize("format", ["json", "avro"])
def test_a_stream_has_the_envelope(kafka, format):
    table = Table(kafka, format, source=TEXT, seen=MICROS)
    table.send("c", 1, source="web", seen=1)
    table.send("d", 1, source="")
    table.send("t")
    options = f"WITH (kafka_topic = 't', format = '{format}')"
    kafka.sql(f"""CREATE STREAM changes {options}; CREATE STREAM flat (id INT KEY, source VARCHAR) {options};
        CREATE STREAM mixed (id INT KEY, source VARCHAR, op VARCHAR) {options}""")
    assert texts(kafka, "SELECT op, id, source.lsn, after.source, after.seen, before.id FROM changes") == [
        ("c", "1", "7", "web", "1970-01-01 00:00:00.000001", None),
        ("d", "1", "7", None, None, "1"),
        ("t", None, "7", None, None, None),
    ]
    assert texts(kafka, "FROM mixed WHERE op <> 't'") == [("1", "web", "c"), ("1", None, "d")]
    for name, rows in (("flat", [("1", "web"), ("1", None)]), ("t", [])):
        with pytest.warns(RuntimeWarning, match="1 bad record .* offset 2: the database's table was truncated"):
            assert texts(kafka, f"FROM {name}") == rows


def test_a_table_without_a_primary_key_keeps_its_rows_when_the_schema_of_its_keys_changes(kafka):
    table = Table(kafka, n=INT)
    table.send("c", 1, n=1)
    table.key = {"id": LONG}
    table.send("u", 1, n=2)
    kafka.sql("CREATE TABLE t (n INT)")
    assert list(kafka.sql("FROM t")) == [(2,)]


def test_a_typed_key_is_decoded_even_if_the_value_repeats_it(kafka):
    def send(name, type, key, id):
        schema = {"type": "record", "name": "R", "fields": [{"name": "id", "type": type}]}
        kafka.create_topic(name, settings={"cleanup.policy": "compact"}, exist_ok=True)
        kafka.topic(name, key=ottla.Schema(schema), value=ottla.Schema(schema)).send(
            {"id": id}, key={"id": key}
        ).result()

    send("same", "int", 1, 1)
    send("same", "long", 1, 1)
    assert list(kafka.sql("FROM same")) == [(1,)]
    send("other", "int", 1, 5)
    send("other", "long", 1, 6)
    assert list(kafka.sql("SELECT id, id_1 FROM other")) == [(6, 1)]
    for columns in ("id BIGINT", "id BIGINT PRIMARY KEY, n INT"):
        with pytest.raises(ottla.SqlError, match="have a schema; declare .* key_format = 'avro'"):
            kafka.sql(f"CREATE TABLE same ({columns}) WITH (value_format = 'avro')")


def test_what_the_records_cannot_tell_gets_a_warning(kafka):
    table = Table(kafka, "json without schemas", seen=MICROS)
    table.send("c", 1, seen=5)
    with pytest.warns(RuntimeWarning, match="have no schema, so times are numbers"):
        assert list(kafka.sql("FROM t")) == [(1, 5)]
    table.format = "json"
    table.send("c", 1)
    table.row["land"] = of("string", default="no")
    table.send("c", 2, land="no")
    with pytest.warns(RuntimeWarning, match="older records of topic t lack the column land"):
        assert list(kafka.sql("SELECT id, land FROM t ORDER BY id")) == [(1, None), (2, "no")]


def test_the_records_of_other_connectors_are_their_payloads(kafka):
    kafka.topic("lines").send_many([as_json(TEXT, "tea")])
    assert list(kafka.sql("FROM lines")) == [("tea",)]
    schema = fields(at=of("int64", CONNECT + "Timestamp"), price=numeric(4, 2), payload=TEXT)
    kafka.topic("jdbc").send_many([as_json(schema, {"at": 1, "price": 1.5, "payload": "x"})])
    assert texts(kafka, "FROM jdbc") == [("1970-01-01 00:00:00.001", "1.50", "x")]


def test_a_key_in_an_object_is_read_by_its_name(db):
    def read(type, *keys, value='{"n":1}', **more):
        relation = stream({"id": type, "n": "INTEGER"}, "table", key=("id",), **more)
        return [it if isinstance(it, str) else it[0] for it in decoded(db, relation, [value] * len(keys), keys)]

    described = as_json(fields(id=INT), {"id": 1})
    assert read("BIGINT", '{"id":1}', '{"ID":10}', described, key_format="json") == ["1", "10", "1"]
    for format in ("kafka", "json"):
        assert (
            read("DATE", as_json(fields(id=DATE), {"id": 1}), as_json(DATE, 1), key_format=format) == ["1970-01-02"] * 2
        )
    other, wider = read("BIGINT", '{"no":1}', '{"id":1,"part":2}', key_format="json")
    assert "id: expects BIGINT" in other and "more fields than the primary key" in wider
    assert read("VARCHAR", '{"id":"a"}', described, key_format="json") == ["a", "1"]
    wider = as_json(fields(id=TEXT, part=INT), {"id": "a", "part": 2})
    for dialect in ("duckdb", "ksqldb"):
        assert "more fields than the primary key" in read("VARCHAR", wider, key_format="json", dialect=dialect)[0]
    assert read("VARCHAR", '{"id":"a"}') == ['{"id":"a"}']
    for type in ("VARCHAR", "BIGINT"):
        assert "set key_format = 'json'" in read(type, '{"id":1}', value=as_json(fields(n=INT), {"n": 1}))[0]


def test_a_number_whose_bytes_are_an_object_comes_back_as_a_key(kafka):
    [number] = struct.unpack(">q", b'{"id":1}')
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT) WITH (key_format = 'kafka')")
    kafka.sql(f"INSERT INTO t VALUES ({number}, 1), (1, 2)")
    assert list(kafka.sql("FROM t ORDER BY n")) == [(number, 1), (1, 2)]


def test_no_unit_and_no_scale_is_guessed(db):
    def read(type, value, schema=None):
        text = as_json(*change(fields(c=schema or {}), "c", {"c": value}), has_schema=bool(schema))
        return decoded(db, stream({"c": type}), [text])[0]

    for type, value in (("TIMESTAMP", 5), ("TIME", 5), ("DECIMAL(9,2)", "1234"), ("TIMESTAMP[]", [5])):
        assert "no schema that gives its unit or scale" in read(type, value)
    assert [read("BIGINT", 5), read("DATE", 1), read("DECIMAL(9,2)", "1.5")] == [("5",), ("1970-01-02",), ("1.50",)]
    assert [read("BIGINT", 5, MICROS), read("DOUBLE", unscaled(15), numeric(5, 1))] == [("5",), ("1.5",)]
    assert "more digits than the column has" in read("DECIMAL(9,1)", unscaled(15), numeric(9, 2))
    for type, value, schema in [
        ("TIMESTAMP_MS", 1, MICROS),
        ("DATE", 1, MICROS),
        ("TIME", 1, MICROS),
        ("TIMESTAMP", 1, of("int64", TIME + "MicroTime")),
        ("DATE", -622191235, DATE),
        ("VARCHAR", b"\1" * 513, numeric(9, 2)),
        ("VARCHAR", b"\1", numeric(9, 10**9)),
    ]:
        assert read(type, value, schema).startswith(f"c: expects {type}")

    microseconds = [json.dumps({"c": NOON * 10**6})]
    assert (
        "outside the years 0 to 9999" in decoded(db, stream({"c": "TIMESTAMP"}, timestamp_unit="ms"), microseconds)[0]
    )
    timed = stream({"c": "BIGINT"}, timestamp="c", timestamp_unit="ms")
    assert "c: expects a time" in decoded(db, timed, microseconds, columns=["rowtime"])[0]


def test_the_placeholder_of_an_unchanged_value_makes_a_record_bad_if_its_column_is_used(db):
    for type, value in [
        ("VARCHAR", MISSING),
        ("JSON", MISSING),
        ("JSON", json.dumps({MISSING: MISSING}, separators=(",", ":"))),
        ("BLOB", MISSING.encode()),
        ("VARCHAR[]", [MISSING]),
        ("DATE[]", list(MISSING.encode())),
        ("UUID[]", ["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]),
    ]:
        relation, row = stream({"n": "INTEGER", "c": type}), {"n": 1, "c": value}
        values = [as_json(*change(fields(), "u", row)), as_json(None, row, has_schema=False)]
        assert all("REPLICA IDENTITY FULL" in it for it in decoded(db, relation, values)), "a placeholder is a value"
        assert decoded(db, relation, values, columns=["n"]) == [("1",)] * 2


def test_a_rewritten_delete_deletes_unless_its_mark_is_a_column(kafka):
    table = Table(kafka, is_unwrapped=True, __deleted=TEXT)
    for id, mark in ((1, "false"), (2, "false"), (1, "true")):
        table.send("u", id, __deleted=mark)
    kafka.sql("CREATE TABLE marked (id INT PRIMARY KEY, __deleted VARCHAR) WITH (kafka_topic = 't')")
    assert list(kafka.sql("FROM t")) == [(2,)]
    assert texts(kafka, "FROM marked") == [("1", "true"), ("2", "false")]


def test_json_that_only_resembles_these_forms_is_read_as_it_is(db):
    wrapped = as_json(fields(n=INT), {"n": 1})
    values = [
        wrapped,
        wrapped[:-1] + b',"n":2}',
        '{ "payload": {"n": 3}, "schema": {"type": "struct"} }',
        '{"schema":"v1","payload":{"n":4}}',
        '{"op":"c","source":"web","after":{"n":0},"n":5}',
    ]
    rows = decoded(db, stream({"n": "INTEGER"}), values)
    assert "none of the fields n;" in rows.pop(3) and rows == [("1",), ("2",), ("3",), ("5",)]
    assert decoded(db, stream({"payload": "STRUCT(n INTEGER)"}), [wrapped]) == [("{'n': 1}",)]
    outbox = as_json(*change(fields(payload=TEXT), "c", {"payload": "x"}))
    assert decoded(db, stream({"payload": "VARCHAR"}), [outbox]) == [("x",)]


def test_columns_named_schema_and_payload_keep_their_values_beside_others(db):
    relation = stream({"added": "INTEGER", "schema": "JSON", "payload": "JSON"})
    row = as_json(fields(schema=TEXT, Payload=INT), {"schema": "a", "Payload": 1})
    values = ['{"schema":null,"payload":{"added":1}}', '{"schema":{"type":"string"},"payload":"x"}', row]
    expected = [(None, None, '{"added":1}'), (None, '{"type":"string"}', '"x"'), (None, '"a"', "1")]
    assert decoded(db, relation, values) == expected
    assert decoded(db, stream({"schema": "JSON"}), values[1:2]) == [('{"type":"string"}',)]


def test_a_delete_needs_no_field_after(db):
    relation = stream({"id": "INTEGER", "op": "VARCHAR"})
    value = '{"before":{"id":1},"source":{"connector":"x"},"op":"d","ts_ms":1}'
    assert decoded(db, relation, [value]) == [(None, "d")]
    assert "truncated" in decoded(db, stream({"id": "INTEGER"}), ['{"source":{"connector":"x"},"op":"t"}'])[0]


@pytest.mark.parametrize("format", ["json", "avro"])
def test_a_result_that_has_parts_of_the_envelope_is_read_as_it_was_written(kafka, format):
    table = Table(kafka, format, price=numeric(5, 1), seen=MICROS)
    for op, id in (("c", 1), ("c", 2), ("d", 2)):
        table.send(op, id, price=unscaled(15), seen=1)
    kafka.sql(f"CREATE STREAM changes WITH (kafka_topic = 't', format = '{format}')")
    results = {
        "STREAM flat": "SELECT op, source, before, id FROM changes",
        "STREAM whole": "SELECT before, after, source, op FROM changes",
        "TABLE newest": "SELECT last(op) AS op, last(source) AS source, id FROM changes GROUP BY id",
        "TABLE kinds": "SELECT op, last(source) AS source, last(after) AS after FROM changes GROUP BY op",
    }
    for what, select in results.items():
        kafka.sql(f"CREATE {what} AS {select}").wait()
        assert texts(kafka, f"FROM {what.split()[1]}") == texts(kafka, select), what


def test_an_avro_key_beside_a_json_value_is_decoded(kafka):
    kafka.create_topic("t", 1, settings={"cleanup.policy": "compact"})
    for n, type in enumerate(("int", "long")):
        key = ottla.Schema({"type": "record", "name": "K", "fields": [{"name": "id", "type": type}]})
        kafka.topic("t", key=key, value="json").send({"id": 1, "n": n}, key={"id": 1}).result()
    assert list(kafka.sql("FROM t")) == [(1, 1)]


def test_no_damage_to_a_record_makes_the_decoder_raise(db):
    row = {
        "a": (numeric(5, 1), b"\1"),
        "b": (VARIABLE, {"scale": 1, "value": b"\1"}),
        "c": (of("array", items=DATE), [1]),
    }
    whole = as_json(*change(fields(**{k: it[0] for k, it in row.items()}), "c", {k: it[1] for k, it in row.items()}))
    relation = stream({"a": "DECIMAL(5,1)", "b": "DOUBLE", "c": "DATE[]", "op": "VARCHAR"})
    cut = [whole[:at] for at in range(len(whole))]
    changed = [whole[:at] + byte + whole[at + 1 :] for at in range(len(whole)) for byte in (b"", b"9", b'"', b"}")]
    *rows, last = decoded(db, relation, [*cut, *changed, whole])
    assert all(isinstance(it, str) for it in rows[: len(cut)]) and last == ("0.1", "0.1", "[1970-01-02]", "c")


@pytest.mark.parametrize("format", ["json", "avro"])
def test_a_sink_gets_the_rows_and_the_deletes(kafka, format):
    table, seen = Table(kafka, format, price=numeric(5, 1)), []
    table.send("c", 1, price=unscaled(15))
    table.send("d", 2)
    sink = kafka.sink("t", lambda rows, step: seen.extend(map(tuple, rows)), name="out")
    sink.wait()
    assert sink.status().warning is None
    assert sorted(seen) == [(1, decimal.Decimal("1.5"), False, 0), (2, None, True, 1)]
    if format == "json":
        table.row["note"] = TEXT
        table.send("c", 3)
        sink.wait()
        assert "leaves out the fields note," in sink.status().warning
