"""Records become rows and rows become records, without loss and without raising."""

from __future__ import annotations

import json
import random
import struct
import subprocess
import sys

import duckdb
import pytest
import suite
from ottla.errors import SqlError
from ottla.sql import database
from ottla.sql.model import KEY_BYTES, PSEUDOCOLUMNS, Column, Relation
from ottla.sql.serialization import formats
from ottla.sql.serialization.decoding import Decoder

ROUNDS = suite.count(6, 100)
STAMPS = ["2026-01-31 12:00:00", "1969-12-31 23:59:59", "infinity", "-infinity"]
SAMPLES = {
    "BOOLEAN": ["true", "false"],
    "TINYINT": ["-128", "127"],
    "INTEGER": ["0", "-1", "2147483647", "825373492"],
    "BIGINT": ["7", "-9223372036854775808", "3544952156018063160"],
    "UBIGINT": ["18446744073709551615"],
    "HUGEINT": ["-170141183460469231731687303715884105728", "5"],
    "FLOAT": ["0.1", "3.4028235e38", "1e-45", "nan", "-inf"],
    "DOUBLE": ["0.30000000000000004", "1e308", "5e-324", "nan", "inf", "-inf", "0"],
    "DECIMAL(2,2)": ["0.25", "-0.01", "0"],
    "DECIMAL(10,2)": ["99999999.99", "-0.10", "100"],
    "DECIMAL(38,0)": ["9" * 38],
    "DECIMAL(38,20)": ["123456789012345678.12345678901234567891", "0.00000000000000000001", "0.0000001", "0"],
    "VARCHAR": ["", "null", 'a"b\\c\n', "ü😀", "\0", "\0null", "\0null\0null", "1.00000000000000000001", "NaN"],
    "BLOB": ["", r"\xFF\x00", r"\x00null", r"\x00nullx"],
    "JSON": ['{"a":[1,"nan,]"]}', '"x"', "1.5"],
    "UUID": ["6f5ef707-9534-42e0-9a9f-7221220de71b"],
    "ENUM('a, b', 'c)', '1')": ["a, b", "c)", "1"],
    "BIT": ["0101"],
    "DATE": ["2026-01-31", "0044-03-15 (BC)", "infinity"],
    "TIME": ["00:00:00", "23:59:59.999999"],
    "TIME WITH TIME ZONE": ["12:00:00+02"],
    "INTERVAL": ["1 month 2 days 3.000004 seconds", "-1 second", "0 seconds", "100000 hours"],
    "TIMESTAMP": [*STAMPS, "2026-01-31 12:00:00.000001", "0044-03-15 (BC) 12:00:00", "20000-01-01"],
    "TIMESTAMP WITH TIME ZONE": [*STAMPS, "2026-01-31 12:00:00.5+02"],
    "TIMESTAMP_S": STAMPS,
    "TIMESTAMP_MS": [*STAMPS, "2026-01-31 12:00:00.001"],
    "TIMESTAMP_NS": [*STAMPS, "2026-01-31 12:00:00.000000001", "2262-04-11 23:47:16"],
}


@pytest.fixture(scope="module")
def db():
    with database.connect() as db:
        yield db


def stream(columns: dict[str, str], kind="stream", **more) -> Relation:
    return Relation("s", kind, "s", tuple(Column(*item) for item in columns.items()), **more)


def records(source: str) -> str:
    return (
        '(SELECT 0 AS "partition", row_number() OVER () AS "offset", TIMESTAMPTZ \'2026-01-01\' AS "timestamp", '
        f'"key"::BLOB AS "key", "value"::BLOB AS "value", []::STRUCT(name TEXT, value BLOB)[] AS headers FROM {source})'
    )


class Selected:
    def __init__(self, db, select):
        self.__arrow_c_stream__ = lambda requested_schema=None: db.cursor().sql(select).__arrow_c_stream__()


def decode(db, relation, columns, raw) -> str:
    return Decoder(relation, columns).rows(db, Selected(db, f"FROM {raw}"), "records")


def decoded(db, relation, values, keys=None, columns=None) -> list:
    """For each record its columns as texts, or the reason why it is bad."""
    columns = columns or [name for name, _ in relation.columns]
    keys, values = ([x.encode() if isinstance(x, str) else x for x in xs] for xs in (keys or [], values))
    db.execute(
        'CREATE OR REPLACE TABLE sent AS SELECT unnest(?::BLOB[]) "key", unnest(?::BLOB[]) "value"', [keys, values]
    )
    rows = db.execute(f"SELECT COLUMNS(*)::VARCHAR FROM ({decode(db, relation, columns, records('sent'))})")
    return [row[4] or row[5:] for row in rows.fetchall()]


def samples(type: str) -> list[str]:
    return [f"{database.literal(text).replace(chr(0), chr(39) + '||chr(0)||' + chr(39))}" for text in SAMPLES[type]]


def random_type(rng: random.Random, depth: int):
    """A type, and a function that gives the SQL of a value."""
    kind = rng.choice(["list", "array", "struct", "map", "tuple"]) if depth else ""
    if not kind:
        type = rng.choice(list(SAMPLES))
        return type, lambda: f"({rng.choice([*samples(type), 'NULL'])})::{type}"
    (a, first), (b, second) = random_type(rng, depth - 1), random_type(rng, rng.randrange(depth))
    key = rng.choice(list(SAMPLES))
    type, make = {
        "list": (f"{a}[]", lambda: f"[{', '.join(first() for _ in range(rng.randrange(3)))}]"),
        "array": (f"{a}[2]", lambda: f"[{first()}, {first()}]"),
        "struct": (f'STRUCT("a/"" ~b" {a}, Ü {b})', lambda: f"row({first()}, {second()})"),
        "tuple": (f"TUPLE({a}, {b})", lambda: f"row({first()}, {second()})"),
        "map": (f"MAP({key}, {a})", lambda: f"MAP {{({rng.choice(samples(key))})::{key}: {first()}}}"),
    }[kind]
    return type, lambda: f"({make() if rng.random() < 0.85 else 'NULL'})::{type}"


def refuse(constant):
    raise AssertionError(f"{constant} is not JSON")


def assert_round_trip(db, values: list[str], key: tuple[str, ...], **more) -> None:
    db.execute(
        f"CREATE OR REPLACE TABLE rows AS SELECT x AS k, x AS l, x AS v FROM (VALUES ({'), ('.join(values)})) t(x)"
    )
    type = db.execute("DESCRIBE rows").fetchone()[1]
    relation = stream(dict.fromkeys([*key, "v"], type), "table", key=key, **more)
    parts = ", ".join(f"{name} := {name}" for name in key)
    rows = (
        f"(SELECT *, struct_pack({parts}) AS _key, false AS _deleted, NULL AS _timestamp, NULL AS _partition FROM rows)"
    )
    db.execute(f"CREATE OR REPLACE TABLE sent AS {formats.encode(relation, rows, keyed=True)}")
    db.execute(f"CREATE OR REPLACE TABLE back AS {decode(db, relation, ['k', 'v'], records('sent'))}")
    assert [row[1] for row in db.execute("DESCRIBE back").fetchall()[5:]] == [type, type]
    wrong = "_problem IS NOT NULL OR _deleted OR a.k IS DISTINCT FROM b.k OR a.v::VARCHAR IS DISTINCT FROM b.v::VARCHAR"
    both = "rows a POSITIONAL JOIN back b POSITIONAL JOIN sent"
    assert db.execute(f"SELECT COLUMNS(*)::VARCHAR FROM {both} WHERE {wrong}").fetchall() == [], type
    if relation.value_format == "json":
        for (value,) in db.execute("SELECT value FROM sent").fetchall():
            json.loads(value, parse_constant=refuse)


@pytest.mark.parametrize("type", SAMPLES)
@pytest.mark.thorough
def test_a_value_of_each_type_comes_back_from_each_format(db, type):
    values = [f"({text})::{type}" for text in [*samples(type), "NULL"]]
    assert_round_trip(db, values, ("k",))
    assert_round_trip(db, values, ("k",), key_format="json", value_format="kafka")
    assert_round_trip(db, values, ("k", "l"))
    assert_round_trip(db, values, ("k", "l"), key_format="delimited", value_format="delimited", value_delimiter=" ")
    assert_round_trip(db, values, ("k",), wraps=False)


@pytest.mark.parametrize("seed", range(ROUNDS))
def test_a_value_of_a_random_nested_type_comes_back(db, seed):
    rng = random.Random(seed)
    _, make = random_type(rng, 1 + seed % 2)
    assert_round_trip(db, [make() for _ in range(10)], rng.choice([("k",), ("k", "l")]))


BAD = None
READINGS = {
    "BOOLEAN": {"true": "true", "1": BAD, '"true"': BAD},
    "INTEGER": {
        "-7": "-7",
        "1.7": BAD,
        "1.0": BAD,
        "1e2": BAD,
        "1e-7": BAD,
        '"7"': BAD,
        "true": BAD,
        "2147483648": BAD,
    },
    "BIGINT": {"9223372036854775807": "9223372036854775807", "9223372036854775808": BAD, "[1]": BAD, "NaN": BAD},
    "UTINYINT": {"255": "255", "-1": BAD},
    "FLOAT": {"0.1": "0.1", "1e39": BAD},
    "DOUBLE": {"7": "7.0", "NaN": "nan", '"-Infinity"': "-inf", "1e400": BAD, '"1.5"': BAD, "true": BAD, "{}": BAD},
    "DECIMAL(10,2)": {
        **{"1.1": "1.10", "1.100": "1.10", '"1.5"': "1.50", "125e-2": "1.25", '"1E+3"': "1000.00", "0e-10": "0.00"},
        **{"1.10000000000000000000000": "1.10", "99999999.99": "99999999.99"},
        **dict.fromkeys(["1.005", "0.1000000000000000000001", "1e-400", "1e-7", "100000000", "true", '"1_0"', '""']),
    },
    "DECIMAL(38,20)": {"0.12345678901234567891": "0.12345678901234567891", "0.123456789012345678912": BAD},
    "VARCHAR": {r'"\u00fc\n"': "ü\n", '"null"': "null", "7.10": "7.10", '{"a": [1]}': '{"a": [1]}'},
    "JSON": {'{ "a b" : [1.10, 1e-400] }': '{"a b":[1.10,1e-400]}', '"1"': '"1"'},
    "HUGEINT": {"-" + "1" * 38: "-" + "1" * 38, "9" * 39: BAD, "1.0": BAD},
    "MAP(DOUBLE[], UUID)": {'{"[0]":null,"[1]":null}': "{[0.0]=NULL, [1.0]=NULL}", '{"[0]":null,"[-0.0]":null}': BAD},
    "BLOB": {'"/wA="': r"\xFF\x00", '"a"': BAD, "7": BAD},
    "TIMESTAMP": {
        '"2026-01-31T12:00:00+02:00"': "2026-01-31 10:00:00",
        '"2026-01-31T12:00:00.250000000-0130"': "2026-01-31 13:30:00.25",
        '"2026-01-31 12:00:00Z"': "2026-01-31 12:00:00",
        '"2026-01-31T12:00"': "2026-01-31 12:00:00",
        '"2026-01-31"': "2026-01-31 00:00:00",
        "1500": "1970-01-01 00:00:01.5",
        "-1000": "1969-12-31 23:59:59",
        **dict.fromkeys(['"2026-01-31T12:00:00.0000001Z"', '"2026-02-30"', '"epoch"', "1.0001", "9" * 18, '"1500"']),
        '"2026-01-31 12:00:00 Europe/Berlin"': BAD,
    },
    "TIMESTAMP WITH TIME ZONE": {
        '"2026-01-31T12:00:00+02:00"': "2026-01-31 10:00:00+00",
        "0": "1970-01-01 00:00:00+00",
    },
    "TIMESTAMP_NS": {'"2026-01-31T12:00:00.000000001+01:00"': "2026-01-31 11:00:00.000000001", '"9999-01-01"': BAD},
    "TIMESTAMP_S": {"1000": "1970-01-01 00:00:01", "1001": BAD, '"2026-01-31T12:00:00.5"': BAD},
    "DATE": {"1": BAD, '"2026-01-31T12:00:00"': BAD, "9" * 10: BAD},
    "TIME": {"1500": "00:00:01.5", '"12:00:00+02"': BAD, "86400000": BAD, "-1": BAD},
    "TIME WITH TIME ZONE": {'"12:00:00+01:30:05"': "12:00:00+01:30:05", '"2020-01-01 12:00:00"': BAD, '"epoch"': BAD},
    "BIGNUM": {"1" * 50: "1" * 50, "1" * 10_001: BAD},
    "INTERVAL": {'"2 hours"': "02:00:00", '"soon"': BAD, '"0.0000001 seconds"': BAD, "7": BAD},
    "INTEGER[]": {"[1,null]": "[1, NULL]", "[]": "[]", "[1.5]": BAD, '[1,"2"]': BAD, "1": BAD, "{}": BAD},
    "INTEGER[2]": {"[1,2]": "[1, 2]", "[1]": BAD},
    "MAP(INTEGER, BOOLEAN)": {'{"1":true}': "{1=true}", '{"x":true}': BAD, '{"1":1}': BAD, '{"1":true,"1":true}': BAD},
    "STRUCT(a INTEGER, b DECIMAL(38,20)[], c VARCHAR)": {
        r'{"A":1,"b":[0.12345678901234567891],"c":"\\ 1.5 \" 2","d":-1}': (
            r"""{'a': 1, 'b': [0.12345678901234567891], 'c': '\\ 1.5 " 2'}"""
        ),
        "{}": "{'a': NULL, 'b': NULL, 'c': NULL}",
        **dict.fromkeys(['{"a":1.5}', '{"b":[0.100000000000000000001]}', "[]"]),
    },
}


@pytest.mark.parametrize("type", READINGS)
def test_a_field_is_read_exactly_or_makes_its_record_bad(db, type):
    cases = READINGS[type]
    values = [f'{{"{name}": {text}}}' for name in ("x", "X") for text in cases]
    relation = stream({"x": type, "y": "INTEGER"}, timestamp_unit="ms")
    *rows, null, missing = decoded(db, relation, [*values, '{"x":null}', '{"y":1}'], columns=["x"])
    assert null == missing == (None,)
    for row, value, expected in zip(rows, values, [*cases.values()] * 2):
        assert f"x: expects {type}, not " in row if expected is BAD else row == (expected,), (value, row)


@pytest.mark.parametrize("columns", [["x"], ["rowoffset"]])
def test_a_value_that_is_no_json_object_is_bad_whatever_is_selected(db, columns):
    values = [b'{"x":"\xff"}', "", '{"x":1', "{} {}", "[1]", "null", "7", ' \n{"x":1}']
    assert decoded(db, stream({"x": "INTEGER"}), values, columns=columns)[:-1] == [
        "the value is not UTF-8",
        *["the value is not JSON"] * 3,
        *["the value is no object"] * 3,
    ]
    assert decoded(db, stream({"x": "INTEGER"}), values[-1:], columns=columns) == [("1",)]


def test_only_selected_columns_are_checked_and_a_reason_is_short(db):
    relation, values = stream({"a": "INTEGER", "b": "INTEGER"}), [json.dumps({"a": 1, "b": "x" * 10_000})]
    assert decoded(db, relation, values, columns=["a"]) == [("1",)]
    [reason] = decoded(db, relation, values)
    assert reason.startswith('b: expects INTEGER, not "xxx') and len(reason) <= 300


def test_a_name_matches_in_any_case_and_its_own_case_comes_first(db):
    relation = stream({"userId": "INTEGER", "größe": "VARCHAR"})
    values = [
        '{"USERID":1,"Größe":"Xl"}',
        '{"USERID":1,"userId":2}',
        '{"other":{"userid":3},"größe":null}',
        '{"userId":null,"userid":4}',
    ]
    assert decoded(db, relation, values) == [("1", "Xl"), ("2", None), (None, None), (None, None)]
    assert decoded(db, relation, [json.dumps({"GRÖßE": "Xl"}), r'{"\u0055serId":1}']) == [(None, "Xl"), ("1", None)]


def test_a_column_may_have_any_name_that_is_not_reserved(db):
    names = [
        "key",
        "value",
        "timestamp",
        "offset",
        "_0_0",
        "a.b",
        "*",
        "$",
        "0",
        "it's",
        '"',
        "~1/",
        "\\",
        "a\nb",
        "headers",
    ]
    relation = stream(dict.fromkeys(names, "INTEGER"))
    value = {name: at for at, name in enumerate(names)}
    assert decoded(db, relation, [json.dumps(value)]) == [tuple(map(str, value.values()))]
    rows = f"(SELECT *, NULL AS _key FROM ({decode(db, relation, names, records('sent'))}))"
    assert json.loads(db.execute(formats.encode(relation, rows, keyed=False)).fetchone()[1]) == value
    with pytest.raises(SqlError, match="the name _Deleted is reserved"):
        formats.check(stream({"_Deleted": "BOOLEAN"}))


def test_what_no_format_can_hold_is_refused():
    with pytest.raises(SqlError, match=r"column u: a record cannot hold the type UNION\(a INTEGER\); cast it"):
        formats.check(stream({"u": "UNION(a INTEGER)[]"}))
    with pytest.raises(SqlError, match="kafka holds one column, but s has 2"):
        formats.check(stream({"a": "INTEGER", "b": "INTEGER"}, value_format="kafka"))
    with pytest.raises(SqlError, match=r"count_star\(\) is not a valid Avro field name; rename it"):
        formats.check(stream({"count_star()": "BIGINT"}, value_format="avro"))


def test_a_binary_key_has_the_size_of_its_type(db):
    def keys(type, *keys, **more):
        rows = decoded(db, stream({"k": type}, "table", key=("k",), **more), ["{}"] * len(keys), keys)
        return [row[0] if isinstance(row, tuple) else "key_format = 'json'" in row or row for row in rows]

    assert keys("BIGINT", struct.pack(">q", -7), "7", "123456789", "1234") == ["-7", True, True, True]
    assert keys("INTEGER", *map(struct.pack, (">i", ">q", ">q"), (7, 7, 2**31)), "12345") == ["7", "7", True, True]
    assert keys("DOUBLE", struct.pack(">d", 1.5), "1.5") == ["1.5", True]


def test_a_table_needs_keys_and_has_tombstones(db):
    columns = {"a": "INTEGER", "b": "VARCHAR", "v": "INTEGER"}
    keys, values = ['{"A":1,"b":null}', None, '{"a":1}'], [None, '{"v":1}', '{"v":1}']
    table = stream(columns, "table", key=("a", "b"))
    assert decoded(db, table, values, keys) == [("1", None, None), "the record has no key", "the key lacks b"]
    deleted = db.execute(f"SELECT _deleted FROM ({decode(db, table, [], records('sent'))})").fetchall()
    assert deleted == [(True,), (False,), (False,)]
    assert decoded(db, stream(columns, key=("a", "b")), values, keys)[1] == (None, None, "1")


@pytest.mark.parametrize("key_format", ["kafka", "json"])
@pytest.mark.parametrize(
    ("type", "same", "others"),
    [
        ("DOUBLE", ["0", "-0.0"], ["nan"]),
        ("JSON", ["1"], ['"null"', "{}"]),
        ("VARCHAR", ["a"], ["", "null", "NULL"]),
    ],
)
def test_keys_have_the_same_bytes_exactly_if_they_are_in_one_group(db, key_format, type, same, others):
    rows = f"""(SELECT NULL::{type} AS k, {{'k': unnest(?::VARCHAR[])::{type}}} AS _key, true AS _deleted,
        NULL AS _timestamp, NULL AS _partition)"""
    sql = formats.encode(stream({"k": type}, "table", key=("k",), key_format=key_format), rows, keyed=True)
    keys, values, *_ = zip(*db.execute(sql, [[*same, *others, None]]).fetchall())
    assert len({*keys[: len(same)]}) == 1 and len({*keys}) == len(others) + 2 and None not in keys
    assert {*values} == {None}


@pytest.mark.parametrize(
    ("type", "good", "bad"),
    [("BIGINT", "1500", "9" * 18), ("DOUBLE", "1500.0", "NaN"), ("VARCHAR", '"1970-01-01T01:00:01.5+01:00"', '"noon"')],
)
def test_a_number_or_a_text_sets_rowtime(db, type, good, bad):
    relation = stream({"t": type}, "table", timestamp="t", timestamp_unit="ms")
    rows = decoded(db, relation, [f'{{"t":{good}}}', '{"t":null}', None, f'{{"t":{bad}}}'], ["k"] * 4, ["rowtime"])
    assert rows[:3] == [("1970-01-01 00:00:01.5",), (None,), ("2026-01-01 00:00:00",)]
    assert rows[3].startswith("t: expects a time, not ")


def test_pseudocolumns_show_the_record(db):
    rows = decoded(db, stream({"x": "INTEGER"}), ['{"x":1}'] * 3, ["ü", b"\xff", None], [*PSEUDOCOLUMNS, KEY_BYTES])
    assert rows[0] == ("ü", "2026-01-01 00:00:00", "0", "1", "[]", r"\xC3\xBC")
    assert [row[0] for row in rows[1:]] == [r"\xFF", None]


@pytest.mark.parametrize(
    ("row", "error"),
    [
        ("'[NaN]'::JSON, NULL", "not valid JSON"),
        ("'[1,]'::JSON, NULL", "not valid JSON"),
        ("NULL, DATE '1969-01-01'", "1969"),
    ],
)
def test_a_row_that_no_record_can_hold_raises(db, row, error):
    rows = f"(SELECT *, NULL AS _key, false AS _deleted, 0 AS _partition FROM (VALUES ({row})) t(j, _timestamp))"
    with pytest.raises(duckdb.Error, match=error):
        db.execute(formats.encode(stream({"j": "JSON"}), rows, keyed=False)).fetchall()


@pytest.mark.parametrize("seed", range(ROUNDS // 3))
def test_no_bytes_make_decoding_raise(db, seed):
    rng = random.Random(seed)
    texts = [text for cases in READINGS.values() for text in cases] + [
        "[" * 10_000 + "]" * 10_000,
        r'"\ud800"',
        "1e9999",
    ]
    pieces = [b"\xff", b"\0", b"\0null", b"\xe2\x82", *(char.encode() for char in '"\\{}[],:-.e09İ')]

    def damaged(text: str) -> bytes:
        data = text.encode()
        for _ in range(rng.choice([0, 0, 1, 3])):
            at = rng.randrange(len(data) + 1)
            data = data[:at] + rng.choice([b"", *pieces]) + data[at + rng.randrange(3) :]
        return data

    for type in rng.sample(sorted({*READINGS, *SAMPLES}), 6):
        own = [*READINGS.get(type, ()), *map(json.dumps, SAMPLES.get(type, ()))]
        bare = [damaged(rng.choice(rng.choice([texts, own])).strip(rng.choice(['"', ""]))) for _ in range(150)]
        objects = [damaged(f'{{"{rng.choice("vV")}":{rng.choice(rng.choice([texts, own]))}}}') for _ in bare]
        for values, more in ((objects, {"key_format": "json"}), (bare, {"value_format": "kafka"})):
            relation = stream({"k": type, "v": type}, key=("k",), timestamp="v", **more)
            assert len(decoded(db, relation, values, bare, ["k", "v", "rowkey", "rowtime"])) == len(bare)


def test_a_record_without_a_timestamp_has_no_time(db):
    raw = f"""(SELECT * REPLACE (epoch_ms(-1) AS "timestamp") FROM {records("(SELECT NULL AS key, NULL AS value)")})"""
    select = decode(db, stream({"x": "INTEGER"}), ["rowtime"], raw)
    assert db.execute(f"SELECT _timestamp, rowtime, _problem FROM ({select})").fetchall() == [(None, None, None)]


def test_the_decoder_accepts_exactly_the_json_that_python_does(db):
    rng = random.Random(suite.options.seed)
    whole = r'{"a": [1, -0.5e+3, "\u00e9\ud83d\ude00\n😀", {"b": null, "": []}, true, NaN], "c": {}, "x": "é"}'.encode()
    values = [whole[:size] for size in range(len(whole) + 1)]
    for _ in range(100 * ROUNDS):
        at = rng.randrange(len(whole))
        values.append(
            whole[:at] + bytes(rng.choices(b'"\\{}[],: -.e0\n\xff\xed\x80', k=rng.randrange(3))) + whole[at + 1 :]
        )

    def field(value):
        try:
            parsed = json.loads(value.decode())
            json.dumps(parsed, ensure_ascii=False).encode()  # half of a surrogate pair is no character
            return (parsed["x"],) if "x" in parsed else None
        except ValueError:
            return None

    rows = decoded(db, stream({"x": "VARCHAR"}), values)
    assert [row if isinstance(row, tuple) else None for row in rows] == list(map(field, values))


def test_a_date_is_read_as_duckdb_writes_it(db):
    days = "SELECT (DATE '1970-01-01' + (hash(range) % 2000000)::INT - 1000000)::VARCHAR FROM range(5000)"
    texts = db.execute(days).fetchall()
    assert decoded(db, stream({"x": "DATE"}), [json.dumps({"x": text}) for (text,) in texts]) == texts


@pytest.mark.not_sanitized("it measures memory")
@pytest.mark.linux("it reads /proc")
@pytest.mark.thorough
def test_structs_ten_deep_need_little_memory():
    script = """
import ottla, re
with ottla.Cluster() as kafka:
    shapes = ("a", "STRUCT(x DOUBLE, y {})", '{{"x":1,"y":{}}}'), ("b", "STRUCT(y {})[]", '[{{"y":{}}}]')
    for name, type, text in shapes:
        nested, value = "DECIMAL(9,2)", "1.50"
        for _ in range(10):
            nested, value = type.format(nested), text.format(value)
        kafka.sql(f"CREATE STREAM {name} (s {nested})")
        kafka.topic(name).send_many([f'{{"s":{value}}}'.encode()])
        kafka.sql(f"CREATE STREAM copy_{name} AS FROM {name}").wait()
        assert list(kafka.sql(f"FROM copy_{name}")) == list(kafka.sql(f"FROM {name} WHERE s::TEXT LIKE '%1.50%'")) != []
print(re.search(r"VmHWM:\\s*(\\d+)", open("/proc/self/status").read())[1])
"""
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, timeout=120, check=True)
    assert int(done.stdout) * 1024 < 300e6


def test_a_record_that_expands_too_much_is_bad_and_large_ones_take_several_batches(db):
    relation = stream({"l": f"STRUCT({', '.join(f'f{at} BOOLEAN' for at in range(999))})[]", "n": "INTEGER"})
    values = [json.dumps({"l": [{}] * count, "n": count}) for count in (1100, 9000, 1, 1100, 2)]
    db.execute('CREATE OR REPLACE TABLE sent AS SELECT NULL AS "key", unnest(?) AS "value"', [values])
    rows = db.execute(f"SELECT _offset, len(l), n, _problem FROM ({decode(db, relation, ['l', 'n'], records('sent'))})")
    too_large = (2, None, None, "the value has more than 8388608 cells")
    assert rows.fetchall() == [
        (1, 1100, 1100, None),
        too_large,
        (3, 1, 1, None),
        (4, 1100, 1100, None),
        (5, 2, 2, None),
    ]


def test_the_elements_of_an_array_that_is_null_count_as_cells(db):
    assert "cells" in decoded(db, stream({"a": "FLOAT[1536][]"}), [json.dumps({"a": [None] * 6000})])[0]


def test_a_delimited_value_may_have_no_column(db):
    relation = stream({"k": "VARCHAR"}, "table", key=("k",), value_format="delimited")
    assert decoded(db, relation, ["", "x"], ["a", "b"]) == [("a",), "the value has 1 fields, not 0"]


def test_ksqldbs_times_are_cut_to_milliseconds_or_raise(db):
    def value(type, text):
        rows = f"(SELECT {text}::{type} AS x, NULL AS _key, false AS _deleted, NULL AS _timestamp, 0 AS _partition)"
        sql = formats.encode(stream({"x": type}, dialect="ksqldb"), rows, keyed=False)
        return json.loads(db.execute(sql).fetchone()[1])["x"]

    assert value("TIMESTAMP", "'1970-01-01 00:00:00.9996'") == value("TIME", "'00:00:00.9996'") == 999
    assert (value("DATE", "'1969-12-31'"), value("TIME WITH TIME ZONE", "'12:00:00+02'")) == (-1, "12:00:00+02")
    with pytest.raises(duckdb.Error, match="ksqlDB has no time infinity"):
        value("TIMESTAMP", "'infinity'")


def test_a_record_of_a_stream_without_a_value_is_a_row_of_nulls(db):
    assert decoded(db, stream({"k": "VARCHAR", "x": "INTEGER"}, key=("k",)), [None], ["a"]) == [("a", None)]


def test_delimited_fields_have_the_quotes_of_csv(db):
    relation = stream({"a": "VARCHAR", "n": "INTEGER", "b": "VARCHAR"}, value_format="delimited", value_delimiter="☺")
    values = ['"x☺""y"""☺7☺a"b\n', '☺☺""', "a☺1", "a☺x☺b", '"a☺1☺b', '"a"b☺1☺b']
    assert decoded(db, relation, values) == [
        ('x☺"y"', "7", 'a"b'),
        (None, None, ""),
        "the value has 2 fields, not 3",
        "n: expects INTEGER, not x",
        "the value has a quote without an end",
        "the value has text after a closing quote",
    ]
    assert decoded(db, relation, ["a☺x☺b"], columns=["b"]) == [("b",)]


@pytest.mark.parametrize(
    ("pattern", "text"),
    [
        ("yyyy-MM-dd'T'HH:mm:ssX", "2026-01-31T12:00:00Z"),
        ("yyyy-MM-dd'T'HH:mm:ss.SSSZ", "2026-01-31T13:30:00.000+0130"),
        ("d MMM yyyy '{at}' h a z", "31 Jan 2026 {at} 4 AM PST"),
        ("d MMM yyyy '{at}' h a z", "31 Jan 2026 {at} 11 PM AEST"),  # it is summer there
    ],
)
def test_timestamp_format_reads_the_event_time(db, pattern, text):
    relation = stream({"t": "VARCHAR"}, timestamp="t", timestamp_format=pattern)
    rows = decoded(db, relation, [json.dumps({"t": text}), json.dumps({"t": text + "X"})], columns=["rowtime"])
    assert rows == [("2026-01-31 12:00:00",), f"t: expects a time, not {text}X"]


def test_a_field_may_have_the_name_of_the_type_of_null():
    type = 'STRUCT("NULL" {0}, "a""NULL"")" {0}[], e ENUM(\'"NULL",\'))'
    assert database.concrete(type.format('"NULL"')) == type.format("VARCHAR")
