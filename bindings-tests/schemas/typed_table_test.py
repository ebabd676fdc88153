"""Typed topics as Arrow tables, in DuckDB and polars."""

import dataclasses
import json
from decimal import Decimal

import duckdb
import ottla
import polars
import pytest
from typed_classes import BILL, EMPTY, FULL, JSON_ORDER, NOON, Bill, Everything, NewOrder, Order, Tree, values


def column(records, name="value"):
    return polars.DataFrame(records)[name].to_list()


def query(records, select):
    with duckdb.connect() as database:
        return database.sql(f"select {select} from records").fetchall()


def avro_record(**fields):
    return ottla.Schema({"type": "record", "name": "R", "fields": [{"name": n, "type": t} for n, t in fields.items()]})


def test_every_type_has_its_column(kafka, name):
    topic = kafka.topic(name, value=Everything)
    topic.send_many([FULL, None, EMPTY, dataclasses.replace(FULL, either=b"7")])
    either = {"long": None, "string": None, "bytes": None, "Order": None}
    full = {
        **dataclasses.asdict(FULL),
        "token": str(FULL.token),
        "size": "LARGE",
        "either": {**either, "Order": {"id": 3, "item": "c"}},
    }
    empty = {**full, "text": "", "data": b"", "orders": [], "counts": {}, "either": None, "note": None}
    expected = [full, None, empty, {**full, "either": {**either, "bytes": b"7"}}]
    records = topic.read()
    assert column(records) == expected
    plain = [key for key in full if key != "moment"]  # DuckDB needs pytz for a time zone
    rows = query(records, ", ".join(f'value."{key}"' for key in plain))
    assert rows == [tuple(row and row[key] for key in plain) for row in expected]
    [row, *_] = query(
        records, "typeof(value.price), typeof(value.moment), epoch_us(value.moment), typeof(value.counts)"
    )
    assert row == ("DECIMAL(10,2)", "TIMESTAMP WITH TIME ZONE", 1772452800123456, "MAP(VARCHAR, BIGINT)")


def test_all_versions_get_the_columns_of_the_reader(kafka, name):
    kafka.topic(name, key=Order, value=Order).send(Order(1, "tea"), key=Order(7, "k"))
    kafka.topic(name, value=NewOrder).send(NewOrder(2, "milk", 3))
    expected = [{"id": 1, "product": "tea", "cups": 1}, {"id": 2, "product": "milk", "cups": 3}]
    records = kafka.topic(name, key="registry", value="registry").read()
    assert column(records) == column(kafka.topic(name, key="bytes", value=NewOrder).read()) == expected
    assert query(records, "key.id, value.cups") == [(7, 1), (None, 3)]
    first = kafka.topic(name, key="bytes", value=kafka.subject(f"{name}-value").schema(1))
    assert column(first.read(end=1)) == [{"id": 1, "item": "tea"}]
    assert polars.DataFrame(first.read(end=0)).schema["value"] == polars.Struct(
        {"id": polars.Int64, "item": polars.String}
    )


@pytest.mark.parametrize(
    "spec, value, cell",
    [
        (Bill, BILL, {"id": 2**64 - 1, "total": {"cents": -5}, "paid": NOON, "tips": {7: b"\xff"}}),
        (ottla.Schema(JSON_ORDER), {"id": 1}, {"id": 1, "item": None}),
        (Tree, Tree("a", [Tree("b")]), {"name": "a", "children": ['{"name":"b","children":[]}']}),
        (ottla.Schema('"float"'), 1.5, 1.5),
        (avro_record(), {}, "{}"),
        (avro_record(a="null", b={"type": "array", "items": "boolean"}), {"a": None, "b": [True, False]}, None),
        (
            avro_record(a={"type": "bytes", "logicalType": "decimal", "precision": 40, "scale": 1}),
            {"a": Decimal("-" + "9" * 39 + ".5")},
            {"a": "-" + "9" * 39 + ".5"},
        ),
        (avro_record(a={"type": "bytes", "logicalType": "decimal", "precision": 38}), {"a": Decimal(1 - 10**38)}, None),
    ],
)
def test_a_value_becomes_a_cell(kafka, name, spec, value, cell):
    topic = kafka.topic(name, value=spec)
    topic.send_many([None, value])
    assert column(topic.read()) == [None, value if cell is None else cell]


def test_a_record_that_is_cut_anywhere_is_null_and_leaves_its_neighbours_alone(kafka, name):
    topic, raw = kafka.topic(name, value=Everything), kafka.topic(name)
    topic.send(FULL)
    [good], [cell] = values(raw), column(topic.read())
    raw.send_many(part for end in range(len(good)) for part in (good[:end], good))
    assert column(topic.read(bad_rows="null")) == [cell] + [None, cell] * len(good)
    with pytest.raises(duckdb.Error, match=f"the value at offset 21 of {name}-0 cannot be decoded: .*number"):
        query(topic.read(start=20), "value.flag")


def test_a_schema_that_doubles_at_each_level_has_a_bounded_number_of_columns(kafka, name):
    level = {"type": "record", "name": "R0", "fields": [{"name": "a", "type": "int"}]}
    for depth in range(1, 40):
        fields = [{"name": "a", "type": ["null", level]}, {"name": "b", "type": ["null", level["name"]]}]
        level = {"type": "record", "name": f"R{depth}", "fields": fields}
    topic = kafka.topic(name, value=json.dumps(level))
    topic.send({"a": None, "b": None})
    assert column(topic.read()) == [{"a": None, "b": None}]


def test_large_defaults_split_a_fetch_into_several_tables(kafka, name):
    kafka.topic(name, value=Order).send_many(Order(number, "") for number in range(400))
    wide = dataclasses.make_dataclass("Order", [("id", int), ("filler", str, "x" * 100_000)])
    rows = query(kafka.topic(name, value=wide).read(), '"offset", value.id, strlen(value.filler)')
    assert rows == [(number, number, 100_000) for number in range(400)]


def test_the_rows_of_a_table_are_encoded_by_the_schema(kafka, name):
    topic = kafka.topic(name, value=Order)
    assert topic.send_many(polars.DataFrame({"item": ["tea"], "id": [1]}), key="item") == 1
    assert [(record.key, record.value) for record in topic.read()] == [("tea", Order(1, "tea"))]


def native_rows(monkeypatch):
    """From now on, a row that passes through Python is an error."""
    monkeypatch.setattr(
        "ottla._serialization.typed.TypedSerde.encode", lambda *_: pytest.fail("a row passes through Python")
    )


WIDE = """from (values
    (1, 'tea "x"\n', true, 0.1::double, 0.1::float, 1.50::decimal(9, 2), date '2026-01-31',
     timestamptz '2026-01-31 12:00:00.123456+02', timestamp '1969-12-31 23:59:59.5', [1, 2], {'n': 1}, null::text),
    (-9223372036854775808, 'ü', false, 'nan', '-inf', -0.05, date '0001-01-01',
     timestamptz '1970-01-01 00:00:00+00', timestamp '9999-12-31 00:00:00', [], {'n': null}, 'x')
) rows(id, item, flag, real, small, price, day, placed, local, list, inner_, note)"""
WIDE_AVRO = avro_record(
    id="long",
    item="string",
    flag="boolean",
    real="double",
    small="float",
    price={"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
    day={"type": "int", "logicalType": "date"},
    placed={"type": "long", "logicalType": "timestamp-micros"},
    local={"type": "long", "logicalType": "local-timestamp-millis"},
    list={"type": "array", "items": "int"},
    inner_={"type": "record", "name": "Inner", "fields": [{"name": "n", "type": ["null", "int"]}]},
    note=["null", "string"],
)
PROTOBUF = (
    'syntax = "proto3"; message R { int64 id = 1; double real = 2; repeated int32 list = 3; optional string note = 4; }'
)


@pytest.mark.parametrize(
    "schema, names",
    [
        (WIDE_AVRO, "*"),
        (ottla.Schema(PROTOBUF, "PROTOBUF"), "id, real, list, note"),
        (ottla.Schema({"type": "object"}, "JSON"), "id, item, flag, list, inner_, note"),
    ],
)
@pytest.mark.parametrize("as_table", [duckdb.sql, lambda text: polars.DataFrame(duckdb.sql(text))])
def test_the_library_encodes_a_table_as_python_encodes_its_rows(kafka, name, monkeypatch, schema, names, as_table):
    text = f"select {names} from ({WIDE})"
    kafka.topic(name, value=schema).send_many(polars.DataFrame(duckdb.sql(text)).to_dicts(), key="id")
    native_rows(monkeypatch)
    assert kafka.topic(name, value=schema).send_many(as_table(text), key="id") == 2
    stored = [(record.key, record.value) for record in kafka.topic(name).read()]
    assert stored[2:] == stored[:2] != []


@pytest.mark.parametrize(
    "kind, values",
    [
        ("int", "(1), (2147483648)"),
        ("int", "(1), (null)"),
        ("string", "('a'), (null)"),
        ({"type": "enum", "name": "E", "symbols": ["a"]}, "('a'), ('b')"),
        (
            {"type": "long", "logicalType": "local-timestamp-millis"},
            "(timestamp '2026-01-01'), (timestamp '2026-01-01 00:00:00.0001')",
        ),
        ({"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 1}, "(1.50), (1.55)"),
    ],
)
def test_a_row_that_the_schema_cannot_hold_ends_the_table(kafka, name, monkeypatch, kind, values):
    native_rows(monkeypatch)
    with pytest.raises(ValueError, match="row 1: value: the field x .*Only the rows before it were sent"):
        kafka.topic(name, value=avro_record(x=kind)).send_many(duckdb.sql(f"from (values {values}) rows(x)"))
    assert len(list(kafka.topic(name).read())) == 1


def test_protobuf_takes_no_null_of_a_table_for_a_default(kafka, name):
    with pytest.raises(ValueError, match="row 0: value: .*id"):
        kafka.topic(name, value=ottla.Schema(PROTOBUF, "PROTOBUF")).send_many(duckdb.sql("select null::bigint id"))


@pytest.mark.parametrize(
    "kind, value, message",
    [
        ("bytes", "'YQ=='", "expects bytes"),
        ({"type": "int", "logicalType": "date"}, "'2026-01-01'", "expects a date"),
        ("float", "0.123456789012::double", "a 32-bit float cannot hold"),
        ("double", "9007199254740993", "a float cannot hold"),
        ({"type": "long", "logicalType": "timestamp-millis"}, "timestamp '2026-01-01'", "with a time zone"),
        ("int", "1 x, 2", "several columns with the same name"),
    ],
)
def test_a_column_of_another_type_is_checked_as_in_python(kafka, name, kind, value, message):
    with pytest.raises((TypeError, ValueError), match=message):
        kafka.topic(name, value=avro_record(x=kind)).send_many(duckdb.sql(f"select {value} x"))


@pytest.mark.parametrize("kind", ["long", "double"])
def test_a_relation_runs_only_once(kafka, name, kind):
    topic = kafka.topic(name, value=avro_record(x=kind))
    with duckdb.connect() as database:
        database.execute("create sequence numbers")
        topic.send_many(database.sql("select nextval('numbers') x from range(2)"))
    assert [record.value for record in topic.read()] == [{"x": 1}, {"x": 2}]


@pytest.mark.parametrize("value", ["json", ottla.Schema({"type": "object"}, "JSON")])
def test_what_duckdb_would_alter_on_its_way_to_arrow_passes_through_python(kafka, name, value):
    topic = kafka.topic(name, value=value)
    topic.send_many(duckdb.sql(f"select {2**128 - 1}::uhugeint x"))
    with pytest.raises(ValueError, match="several columns with the same name"):
        topic.send_many(duckdb.sql("select 1 x, 2 x"))
    assert [record.value for record in topic.read()] == [{"x": 2**128 - 1}]


def test_an_unnamed_struct_stays_a_list_for_json_schema(kafka, name):
    topic = kafka.topic(name, value=ottla.Schema({"type": "object"}, "JSON"))
    topic.send_many(duckdb.sql("select (1, 2) x"))
    assert [record.value for record in topic.read()] == [{"x": [1, 2]}]
