"""Avro: what generated cases do not reach. These are messages, references, hostile input and exact conversions."""

import json
import re

import pytest
from avro_cases import avro, write
from driver import Refused


def record(name="R", **fields):
    """A field is a type, or a pair of a type and more members."""
    pairs = {key: each if isinstance(each, tuple) else (each, {}) for key, each in fields.items()}
    return {"type": "record", "name": name, "fields": [{"name": k, "type": t, **m} for k, (t, m) in pairs.items()]}


def enum(*symbols, **more):
    return {"type": "enum", "name": "E", "symbols": symbols, **more}


def fixed(size, **more):
    return {"type": "fixed", "name": "F", "size": size, **more}


def array(items):
    return {"type": "array", "items": items}


def logical(name, base="long", **more):
    return {"type": base, "logicalType": name, **more}


def money(precision, scale):
    return logical("decimal", "bytes", precision=precision, scale=scale)


def of(definition):
    return avro(json.dumps(definition))


def refused(message):
    return pytest.raises(Refused, match=re.escape(message))


def long(number):
    return write("long", number)


LIST = record(next=["null", "R"])


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("{", "not valid JSON"),
        ("7", "the schema has a number as a type"),
        ('{"type": "array"}', 'lacks "items"'),
        (record(a="Strng"), 'the field R.a has the unknown type "Strng"'),
        (record(a=["int", "int"]), 'the field R.a has "int" twice in a union'),
        (record(a=["int", ["long"]]), "a union inside a union"),
        (record("a-b"), 'the invalid name "a-b"'),
        (record("int"), "a primitive type"),
        (record("n" * 600), "at most 512 bytes"),
        (record(a=fixed(1), b=fixed(2)), "the type F has two different definitions"),
        (record(a=("int", {"order": "up"})), "expects ascending, descending or ignore"),
        ({**record(), "fields": [{"name": "a", "type": "int"}] * 2}, "the field R.a appears twice"),
        (enum("A", "A"), "the symbol A twice"),
        (enum("A", default="B"), "expects one of its symbols"),
        (fixed(-1), 'no valid "size"'),
        pytest.param('{"type":"array","items":' * 20000 + '"int"' + "}" * 20000, "not valid JSON", id="deep"),
    ],
)
def test_an_invalid_schema_is_refused_with_the_place(driver, text, message):
    with refused(message):
        driver.parse(avro(text))


def test_a_wrong_default_is_a_flaw_and_fails_only_where_it_is_used(driver):
    flawed = of(record(a=("string", {"default": None})))
    assert "the field R.a has an invalid default: the value is null; expects a string" in driver.parse(flawed)["flaw"]
    assert driver.decode(flawed, b"\2x") == '{"a":"x"}'
    with refused("the field a has an invalid default"):
        driver.decode(flawed, b"", writer=of(record()))


def test_spellings_of_one_schema_have_one_text(driver):
    assert driver.parse(avro('{"type": "string"} // a comment'))["canonical"] == '"string"'
    short, repeated = record("a.R", f=fixed(1)), {**record(f=fixed(1, namespace="a")), "namespace": "a"}
    assert driver.parse(of(short)) == driver.parse(of(repeated))


def test_normalizing_sorts_properties_and_keeps_what_matters(driver):
    first, second, other = (
        driver.parse(of(record(a=("double", members))))
        for members in (
            {"default": 1, "y": {"b": 1, "a": 2}, "x": 1, "aliases": ["d", "c"]},
            {"default": 1.0, "x": 1, "y": {"a": 2, "b": 1}, "aliases": ["c", "d"]},
            {"default": 2, "x": 1, "y": {"a": 2, "b": 1}, "aliases": ["c", "d"]},
        )
    )
    assert first["canonical"] != second["canonical"]
    assert first["normalized"] == second["normalized"] != other["normalized"]
    assert first["meaning"] == second["meaning"] != other["meaning"]
    assert driver.parse(avro(first["normalized"]))["canonical"] == first["normalized"]


def test_a_reference_stays_a_name_and_means_its_definition(driver):
    item, order = record("shop.Item", f=fixed(1)), record("shop.Order", item="Item")
    split, whole = avro(order, item=of(item)), of(record("shop.Order", item=item))
    assert '"type":"Item"' in driver.parse(split)["canonical"]
    assert driver.parse(split)["meaning"] == driver.parse(whole)["meaning"]
    assert driver.check(split, whole) == []
    events = avro(["shop.Order", "shop.Item"], order=split, item=of(item))
    assert driver.parse(events)["canonical"] == '["shop.Order","shop.Item"]'
    assert driver.validate(events, b"\2x") == "shop.Item"
    with refused("the type shop.Item has two different definitions"):
        driver.parse(avro(order, item=of(item), again=of(record("shop.Item"))))


def test_the_stored_text_keeps_a_type_without_a_namespace_apart(driver):
    given = of(record("x.R", a=fixed(1, namespace=""), b=fixed(2), c=".F"))
    assert driver.parse(avro(driver.parse(given)["canonical"])) == driver.parse(given)


@pytest.mark.parametrize(
    ("reader", "writer", "message"),
    [
        (record(a="int"), record(), "the field a is not in the writer's schema, .* give it a default"),
        (
            record(a=array(record("I", n="int"))),
            record(a=array(record("I", n="long"))),
            r"the field a\[\].n is written as long and read as int; keep the type",
        ),
        (record(a="int"), record(a=["null", "int"]), "the field a is written as null .* a union with null"),
        (record(a=["null", "int"]), record(a="string"), "the field a .* add the branch string"),
        (record(a=enum("A")), record(a=enum("A", "B")), "the field a .* symbol B, .* give the enum a default"),
        (record(a=fixed(1)), record(a=fixed(2)), "the field a is written with 2 bytes and read with 1"),
        (record("New"), record("a.Old"), "the value .* the alias a.Old"),
        (record(a=("int", {"aliases": ["b"]})), record(a="int", b="int"), "the field a .* remove the alias b"),
    ],
)
def test_an_incompatibility_names_the_field_and_the_cure(driver, reader, writer, message):
    (found,) = driver.check(of(reader), of(writer))
    assert re.match(message, found), found


@pytest.mark.parametrize(
    ("writer", "value", "reader", "expected"),
    [
        (logical("timestamp-millis"), "1", logical("timestamp-micros"), '"1970-01-01T00:00:00.001000Z"'),
        (logical("timestamp-nanos"), "-1000000", logical("timestamp-millis"), '"1969-12-31T23:59:59.999Z"'),
        (logical("time-millis", "int"), '"01:00:00"', logical("time-micros"), '"01:00:00"'),
        (logical("timestamp-micros"), "1", logical("timestamp-millis"), None),
        (logical("timestamp-millis"), str(2**62), logical("timestamp-nanos"), None),
        (logical("date", "int"), "1", logical("timestamp-millis"), None),
        (logical("timestamp-millis"), "1", logical("local-timestamp-millis"), None),
        (money(5, 2), "-1.25", money(9, 4), "-1.2500"),
        (money(5, 2), "1.20", money(5, 1), "1.2"),
        (money(5, 2), "1.25", money(5, 1), None),
        (money(5, 2), "123.25", money(4, 2), None),
    ],
)
def test_another_logical_type_is_compatible_and_converts_exactly_or_fails(driver, writer, value, reader, expected):
    writer, reader = of(array(writer)), of(array(reader))
    assert driver.check(reader, writer) == []
    payload = driver.encode(writer, f"[{value}]")
    if expected is None:
        with refused("read it with the writer's logical type"):
            driver.decode(reader, payload, writer=writer)
    else:
        assert driver.decode(reader, payload, writer=writer) == f"[{expected}]"


@pytest.mark.parametrize(
    ("definition", "value", "payload"),
    [
        ("bytes", '"YWJj"', b"abc"),  # without a length, as Confluent's serializers write it
        ("bytes", '""', b""),
        (money(5, 2), "-1.28", b"\x80"),
        (["bytes"], '"YWJj"', b"\0\6abc"),
        (fixed(16, logicalType="uuid"), '"00010203-0405-0607-0809-0a0b0c0d0e0f"', bytes(range(16))),
        (fixed(1, logicalType="decimal", precision=3), '"AQ=="', b"\1"),  # an invalid logical type is ignored
        (logical("date", "int"), "2147483647", long(2**31 - 1)),
        ("float", '"NaN"', b"\0\0\xc0\x7f"),
        ("double", "-0.0", bytes(7) + b"\x80"),
        (LIST, '{"next":{"next":null}}', b"\2\0"),
    ],
)
def test_a_value_and_its_payload(driver, definition, value, payload):
    assert driver.encode(of(definition), value) == payload
    assert driver.decode(of(definition), payload) == value
    driver.validate(of(definition), payload)


@pytest.mark.parametrize(
    ("definition", "value", "decoded"),
    [
        (["int", "long"], "2147483648", '{"long":2147483648}'),
        (["float", "long"], "16777217", '{"long":16777217}'),
        (["float", "double"], "0.123456789", '{"double":0.123456789}'),
        (["null", "float"], "0.123456789", "0.12345679"),
        (["double", "string"], '"NaN"', '{"string":"NaN"}'),
        (["null", "string"], '{"string":"a"}', '"a"'),
        ([record("A", a="int"), record("B", b="int")], '{"b":1}', '{"B":{"b":1}}'),
        (record(a=("bytes", {"default": "\xff"})), "{}", '{"a":"/w=="}'),
    ],
)
def test_the_encoder_takes_the_branch_that_keeps_the_value(driver, definition, value, decoded):
    assert driver.decode(of(definition), driver.encode(of(definition), value)) == decoded


@pytest.mark.parametrize(
    ("definition", "value", "message"),
    [
        (record(a="int"), '{"a":1,"b":2}', 'has the unknown member "b"'),
        (record(a="int"), "{}", "the field a is missing"),
        (record(a=array("int")), '{"a":[1,1.5]}', "the field a[1] is 1.5; expects a 32-bit integer"),
        (["null", record(a="int")], '{"a":2147483648}', "the field a is 2147483648; expects a 32-bit integer"),
        ("double", str(2**53 + 1), "that a double holds exactly"),
        ("double", str(2**64 + 1), "that a double holds exactly"),
        ("float", "1e39", "the range of a float"),
        (fixed(2), '"AQ=="', "has 1 bytes; expects 2"),
        (enum("A"), '"B"', "a symbol of the enum E"),
        (logical("uuid", "string"), '"x"', "a UUID"),
        (money(4, 2), "0.001", "would be rounded"),
        (["int", "string"], "true", "expects a value of the union [int, string]"),
        (record(a=("R", {"default": {}})), "{}", "nested too deeply"),
    ],
)
def test_the_encoder_refuses_what_it_would_change(driver, definition, value, message):
    with refused(message):
        driver.encode(of(definition), value)


@pytest.mark.parametrize(
    ("definition", "payload", "message"),
    [
        (record(a="boolean"), b"\2", "the field a is not a boolean"),
        (record(a={"type": "map", "values": "string"}), b"\2\2k\2\xff\0", 'the field a["k"] is not text'),
        ("int", long(2**31), "expects an int"),
        ("long", b"\xff" * 11, "more than 64 bits"),
        ("string", long(-1), "a negative length"),
        ("string", long(2**62), "cut off"),
        (enum("A"), long(-1), "has the index -1"),
        (["null"], long(1), "has the index 1"),
        (array("int"), b"\1\4\2\0", "a block whose size"),
        (array("null"), long(2**62) + b"\0", "too many values"),
        (array("null"), long(-(2**63)) + b"\0\0", "too many values"),
        (record(a="R"), b"", "nested too deeply"),
        pytest.param(LIST, b"\2" * 100_000 + b"\0", "nested too deeply", id="deep"),
    ],
)
def test_a_bad_payload_is_refused_with_the_field(driver, definition, payload, message):
    for action in (driver.validate, driver.decode):
        with refused(message):
            action(of(definition), payload)


def test_an_array_may_come_in_blocks_with_sizes(driver):
    assert driver.decode(of(array("int")), b"\3\4\2\4" + b"\2\6" + b"\0") == "[1,2,3]"


@pytest.mark.thorough
def test_types_that_double_at_each_level_take_bounded_time(driver):
    levels = {"t0": record("T0")}
    for at in range(1, 60):
        half = (f"T{at - 1}", {"default": {}})
        levels[f"t{at}"] = record(f"T{at}", a=half, b=half)
    laughs = of(record(**levels))
    assert driver.check(laughs, laughs) == []
    with refused("too many values"):
        driver.validate(laughs, b"")


def test_a_long_chain_of_names_cannot_nest_the_stored_text(driver):
    chain = [record(f"T{at}", a=f"T{at + 1}") for at in range(5000)] + [record("T5000")]
    with refused("too large when each type is defined at its first use"):
        driver.parse(of(chain))


def test_branches_that_fail_late_take_bounded_time(driver):
    both = of([record("A", a=["A", record("B", a=["A", "B"])]), "B"])
    with refused("too many steps"):
        driver.encode(both, '{"a":' * 100 + "1" + "}" * 100)


def test_small_records_cannot_multiply_a_large_default(driver):
    many = of(array(record(a=(array("null"), {"default": [None] * 1000}), b="int")))
    with refused("uses its default too often"):
        driver.decode(many, long(5000) + bytes(5001), writer=of(array(record(b="int"))))
