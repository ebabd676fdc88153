"""SQL never guesses a value: a column has what the record says in the declared encoding, or the record is bad."""

from __future__ import annotations

import dataclasses
import datetime
import decimal
import functools
import json
import math
import re
import struct

import ottla
import pytest
from formats_test import decoded, stream
from hypothesis import example, given, settings
from hypothesis import strategies as st
from ottla.sql import database
from ottla.sql.dialects import parser
from ottla.sql.runtime import pipeline, task
from ottla.sql.runtime.catalog import Catalog
from ottla.sql.serialization import discovery
from shop import definition_of

pytestmark = pytest.mark.thorough

D = decimal.Decimal
AVRO_16384 = b"\0\0\0\0\1\x80\x80\2"
LONGS = st.integers(-(2**63), 2**63 - 1)
KEYS = st.one_of(
    st.binary(min_size=8, max_size=8),
    st.binary(max_size=10),
    LONGS.map(lambda number: str(number).encode()),
    st.text('0123456789"-user', min_size=4, max_size=8).map(str.encode),
)
few = settings(max_examples=15, deadline=None)  # each example is a batch of records


@pytest.fixture(scope="module")
def db():
    with database.connect() as db:
        yield db


def declared(text, dialect="duckdb"):
    return parser.parse(text, dialect)[0].relation()


def values_or_none(rows):
    """The first column of each good record."""
    return [row[0] if isinstance(row, tuple) else None for row in rows]


def reasons(kafka, query):
    letters = kafka.topic(f"{query}_dead_letters", key="bytes").read()
    return [dict(letter.headers)["ottla.sql.reason"].decode() for letter in letters]


# --- Keys


@few
@given(st.lists(KEYS, min_size=1, max_size=50))
@example([b'"123456"', b"user-001", AVRO_16384, b"12345678"])
def test_a_key_is_the_number_that_its_digits_say_unless_it_is_declared_as_binary(db, keys):
    rows = decoded(db, declared("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT)"), ['{"n":1}'] * len(keys), keys)
    for key, row in zip(keys, rows):
        if re.fullmatch(rb"[ \t\r\n]*-?(0|[1-9][0-9]*)[ \t\r\n]*", key):
            assert row == (str(int(key)), "1")
        else:
            assert isinstance(row, str), key


@pytest.mark.parametrize(("options", "dialect"), [("WITH (key_format = 'kafka')", "duckdb"), ("", "ksqldb")])
@few
@given(st.lists(KEYS.filter(lambda key: key != b"\0null"), min_size=1, max_size=50))
@example([b"12345678", b'{"id":1}', b"\x0012345678"])
def test_a_binary_key_is_its_eight_bytes_whatever_they_look_like(db, options, dialect, keys):
    relation = declared(f"CREATE TABLE t (id BIGINT PRIMARY KEY, n INT) {options}", dialect)
    expected = [str(*struct.unpack(">q", key)) if len(key) == 8 else None for key in keys]
    assert values_or_none(decoded(db, relation, ['{"n":1}'] * len(keys), keys)) == expected


def test_the_reason_for_a_bad_key_says_what_to_declare(db):
    for type in ("INT", "BIGINT", "DOUBLE"):
        relation = declared(f"CREATE STREAM s (id {type} KEY, n INT)")
        for reason in decoded(db, relation, ['{"n":1}'] * 3, [b"user", b"user-001", AVRO_16384]):
            assert "key_format = 'kafka' reads a binary number, and 'avro'" in reason


def test_a_query_writes_keys_as_its_source_has_them(kafka):
    kafka.sql("""CREATE STREAM text (id BIGINT KEY, s VARCHAR); INSERT INTO text VALUES (7, 'a');
        CREATE STREAM bin (id BIGINT KEY, s VARCHAR) WITH (key_format = 'kafka'); INSERT INTO bin VALUES (7, 'a')""")
    cases = [("text", "id", b"7"), ("text", "s", b"a"), ("bin", "id", struct.pack(">q", 7))]
    for at, (source, column, key) in enumerate(cases):
        kafka.sql(f"CREATE TABLE r{at} AS SELECT {column}, count(*) AS n FROM {source} GROUP BY ALL").wait()
        assert [record.key for record in kafka.topic(f"r{at}", key="bytes").read()] == [key]


def test_a_table_with_json_values_is_refused_if_its_keys_have_a_schema(kafka):
    kafka.topic("t", key=ottla.Schema('"long"'), value="json").send({"n": 1}, key=16384).result()
    for columns in ("id BIGINT PRIMARY KEY, n INT", "id VARCHAR PRIMARY KEY, n INT", "n INT"):
        with pytest.raises(ottla.SqlError, match=r"keys of topic t have a schema; .* key_format = 'avro'"):
            kafka.sql(f"CREATE TABLE t ({columns})")
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT) WITH (key_format = 'avro')")
    assert list(kafka.sql("FROM t")) == [(16384, 1)]


def as_an_earlier_release(kafka, *names):
    for name in names:
        stored = definition_of(kafka, name).to_json().replace(b'"no defaults"', b"")
        assert b"timestamp_unit" not in stored and b"is_legacy" not in stored, "that release could not read it"
        kafka.topic("_ottla_sql").send(stored, key=f"definition/{name}", partition=0).result()


def test_a_stored_definition_reads_and_writes_as_it_did(kafka):
    text = """CREATE OR REPLACE TABLE t (id BIGINT PRIMARY KEY, t TIMESTAMP) {0};
        CREATE OR REPLACE TABLE copied {0} AS FROM t"""
    kafka.sql(text.format("WITH (key_format = 'kafka')"), run=False)  # that was the default
    as_an_earlier_release(kafka, "t", "copied")
    described = b'{"schema":{"type":"struct"},"payload":{"ID":2}}'
    for key in (struct.pack(">q", 7), b'{"id":1}', described, b"\x0012345678", b"87654321", b'{"id":1.5}', b'{"no":3}'):
        kafka.topic("t", key="bytes", value="json").send({"t": 1000}, key=key)
    copied = kafka.sql(text.format(""))
    with pytest.warns(RuntimeWarning, match="3 bad records"):
        copied.wait()
    ids, second = [1, 2, 7, *struct.unpack(">q", b"12345678")], datetime.datetime(1970, 1, 1, 0, 0, 1)
    assert sorted(copied) == [(id, second) for id in ids] and copied._definition.revision == 0
    assert b"\x0012345678" in [record.key for record in kafka.topic("copied", key="bytes").read()]


def test_a_replay_pauses_if_a_record_that_was_counted_is_bad_now(kafka, monkeypatch):
    monkeypatch.setattr(task, "_REPLAY_SECONDS_MIN", 3600)
    monkeypatch.setattr(task._Attempt, "finish", lambda self: None)
    with monkeypatch.context() as earlier:
        earlier.setattr(pipeline, "Decoder", functools.partial(pipeline.Decoder, is_projection=True))
        total = kafka.sql("CREATE STREAM s (n INT); CREATE TABLE total AS SELECT count(*) FROM s")
        kafka.topic("s").send(b"{}")
        total.wait()
        total.pause()
    total.resume()
    kafka.topic("s").send(b'{"n":1}')
    with pytest.raises(ottla.Error, match="1 record that the query has read would now be bad"):
        total.wait()


# --- Fields


@few
@given(st.lists(st.dictionaries(st.sampled_from(["a", "A", "b", "id", "data", "x"]), st.none()), min_size=1))
@example([{"specversion": "1.0", "id": "A1", "data": {"a": 1, "b": 2}}])
def test_a_value_without_a_declared_field_is_bad_whatever_is_selected(db, objects):
    relation = declared("CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT)")
    is_good = [bool(it.keys() & {"a", "A", "b"}) or it.keys() == {"id"} for it in objects]
    for columns in (["id"], ["b"], ["id", "a", "b"]):
        rows = decoded(db, relation, map(json.dumps, objects), ["1"] * len(objects), columns)
        assert [isinstance(row, tuple) for row in rows] == is_good
        assert all(row.startswith("the value has none of the fields a, b;") for row in rows if isinstance(row, str))


def test_that_holds_for_fields_that_a_json_schema_allows_without_naming_them(kafka):
    schema = {"type": "object", "properties": {"n": {"type": "integer"}}}
    prefix = struct.pack(">bi", 0, kafka.subject("events-value").register(ottla.Schema(json.dumps(schema), "JSON")).id)
    for value in ({"n": 1}, {}, {"specversion": "1.0", "data": {"n": 5}}, {"n": 2, "x": 1}):
        kafka.topic("events").send(prefix + json.dumps(value).encode())
    kafka.sql("CREATE STREAM events (n BIGINT) WITH (value_format = 'json_sr')")
    with pytest.warns(RuntimeWarning, match="none of the fields n"):
        assert [row.n for row in kafka.sql("SELECT n FROM events")] == [1, None, 2]


def test_that_holds_in_each_layer_and_dialect(db):
    event = json.dumps({"specversion": "1.0", "data": {"n": 1}})
    change = json.dumps({"after": {"x": 1}, "source": {"connector": "c"}, "op": "c"})
    payload = json.dumps({"schema": None, "payload": {"x": 1}})
    for more in ({}, {"dialect": "ksqldb"}):
        rows = decoded(db, stream({"n": "INTEGER"}, **more), [event, change, payload])
        assert all("none of the fields n;" in row for row in rows)
    assert "none of the fields n;" in decoded(db, stream({"v": "STRUCT(n INTEGER)"}, wraps=False), [event])[0]
    assert decoded(db, stream({"data": "STRUCT(n INTEGER)"}), [event]) == [("{'n': 1}",)]


# --- Units


@pytest.mark.parametrize(("unit", "per_second"), [("s", 1), ("ms", 10**3), ("us", 10**6), ("ns", 10**9)])
@settings(few, max_examples=5)
@given(st.lists(st.integers(-(2**32), 2**32), min_size=1))
def test_a_number_is_a_time_only_in_the_declared_unit(db, unit, per_second, seconds):
    values = [json.dumps({"t": count * per_second}) for count in seconds]
    times = [str(datetime.datetime(1970, 1, 1) + datetime.timedelta(seconds=count)) for count in seconds]
    for type in ("TIMESTAMP", "BIGINT", "VARCHAR"):
        relation = declared(f"CREATE STREAM s (t {type}) WITH (timestamp = 't', timestamp_unit = '{unit}')")
        assert values_or_none(decoded(db, relation, values, columns=[relation.event_time])) == times
        if type != "BIGINT":
            unknown = dataclasses.replace(relation, timestamp_unit=None)
            assert all("timestamp_unit" in row for row in decoded(db, unknown, values, columns=[relation.event_time]))


def test_what_a_number_means_is_declared_or_comes_from_the_dialect(db):
    with pytest.raises(ottla.SqlError, match="t is a number, which does not say its unit; add timestamp_unit"):
        declared("CREATE STREAM s (t BIGINT) WITH (timestamp = 't')")
    with pytest.raises(ottla.SqlError, match="times are milliseconds"):
        declared("CREATE STREAM s (t TIMESTAMP) WITH (timestamp_unit = 's')", "ksqldb")
    columns, values = {"t": "TIMESTAMP", "c": "TIME", "d": "DATE"}, ['{"t":1.5}', '{"c":2}', '{"d":20260131}']
    assert all("a number does not say" in row for row in decoded(db, stream(columns), values))
    assert decoded(db, stream(columns, timestamp_unit="s"), values[:2]) == [
        ("1970-01-01 00:00:01.5", None, None),
        (None, "00:00:02", None),
    ]
    assert decoded(db, stream(columns, dialect="ksqldb"), ['{"t":1000,"c":1000,"d":1}']) == [
        ("1970-01-01 00:00:01", "00:00:01", "1970-01-02")
    ]


def test_a_running_query_follows_a_unit_that_is_declared_later(kafka):
    declare = "CREATE OR REPLACE STREAM s (t TIMESTAMP) {}".format
    copied = kafka.sql(f"{declare('')}; CREATE STREAM copied AS FROM s")
    kafka.topic("s", value="json").send({"t": 60})
    with pytest.warns(RuntimeWarning, match="1 bad record"):
        copied.wait()
    assert "WITH (timestamp_unit = " in reasons(kafka, "copied")[0]
    kafka.sql(declare("WITH (timestamp_unit = 's')"))
    kafka.topic("s", value="json").send({"t": 120})
    copied.wait()
    assert list(copied) == [(datetime.datetime(1970, 1, 1, 0, 2),)]
    with pytest.raises(ottla.SqlError, match="its timestamp_unit is ms, but was s"):
        kafka.sql(declare("WITH (timestamp_unit = 'ms')"))


# --- Inferred numbers

NUMBERS = st.one_of(
    st.integers(2**53 - 3, 2**53 + 3).map(str),
    st.integers(-(10**25), 10**25).map(str),
    st.floats(allow_nan=False, allow_infinity=False).map(repr),
    st.decimals(-(10**9), 10**9, places=14).map("{:f}".format),
)


@few
@given(st.lists(NUMBERS, min_size=1, max_size=3), st.lists(NUMBERS, min_size=1, max_size=30))
@example(["0.5"], [str(2**53 + 1), f"{2**53 + 1}.0", "1e-400", "0.10000000000000000001", str(10**23)])
@example([repr(2.0**-44), "5e-324", "0.10000000000000001"], ["1e23"])
def test_an_inferred_column_keeps_every_digit_or_makes_the_record_bad(db, sample, later):
    type = discovery.type_of([json.loads(text, parse_float=D) for text in sample], 1)
    texts = [*sample, *later]
    rows = decoded(db, stream({"n": type}, inferred=("value",)), [f'{{"n":{text}}}' for text in texts])
    found = values_or_none(rows)
    assert None not in found[: len(sample)], "the sample fits its own type"
    for text, value in zip(texts, found):
        if value is None or type != "DOUBLE":
            assert value is None or D(value) == D(text)
        elif text.lstrip("-").isdigit():
            assert float(value) == int(text)
        else:  # a fraction has no exact double, so it must print with the digits that it had
            count = len("".join(map(str, D(text).as_tuple().digits)).strip("0")) or 1
            assert D(text) in (D(value), D(f"{float(value):.{count - 1}e}"))


def test_a_declared_double_rounds(db):
    assert decoded(db, stream({"n": "DOUBLE"}), [f'{{"n":{2**53 + 1}}}']) == [(repr(math.ldexp(1, 53)),)]


def test_a_fraction_does_not_round_the_integers_that_a_query_has_kept(kafka):
    source = kafka.topic("t", value="json")
    source.send_many({"n": n} for n in [*[1] * 600, 2**53 + 1, *[1] * 600])
    most = kafka.sql("CREATE TABLE most AS SELECT max(n) AS n, min(n) AS least FROM t")
    most.wait()
    source.send({"n": 0.5})
    most.wait()
    assert list(most) == list(kafka.sql("SELECT max(n), min(n) FROM t")) == [(2**53 + 1, D("0.5"))]


def test_an_integer_that_an_inferred_double_would_round_is_bad_until_the_column_is_declared(kafka):
    source = kafka.topic("t", value="json")
    source.send({"n": 0.5})
    copied = kafka.sql("CREATE STREAM copied AS FROM t")
    source.send({"n": 2**53 + 1})
    with pytest.warns(RuntimeWarning, match="1 bad record"):
        copied.wait()
    assert "would round it, so declare the column" in reasons(kafka, "copied")[0]
    kafka.sql("CREATE STREAM t (n DOUBLE)")
    source.send({"n": 2**53 + 1})
    copied.wait()
    assert list(copied) == [(0.5,), (2.0**53,)]


@pytest.mark.filterwarnings("error::RuntimeWarning")
def test_a_program_continues_a_query_that_an_earlier_release_has_inferred(kafka):
    kafka.topic("t", value="json").send({"t": "2026-01-31 12:00:00"})
    text = "CREATE STREAM IF NOT EXISTS copied AS FROM t"
    kafka.sql(text, run=False)
    stored = definition_of(kafka, "copied")
    Catalog(kafka).put(dataclasses.replace(stored, sources=(dataclasses.replace(stored.sources[0], inferred=()),)))
    as_an_earlier_release(kafka, "copied")
    kafka.sql(text).wait()


@pytest.mark.filterwarnings("error::RuntimeWarning")
@pytest.mark.parametrize(
    ("select", "expected"),
    [
        ("n FROM t", [(7,), (7.5,), (0.25,)]),
        ("k, sum(n) FROM t GROUP BY k", [(1, 7, False), (1, 14.5, False), (1, 14.75, False)]),
    ],
)
def test_a_push_query_takes_a_fraction_that_was_not_in_its_sample(kafka, select, expected):
    source = kafka.topic("t", value="json")
    source.send({"k": 1, "n": 7})
    with kafka.sql(f"SELECT {select} EMIT CHANGES") as changes:
        rows = [next(changes)]
        for n in (7.5, 0.25):
            source.send({"k": 1, "n": n}).result()
            rows.append(next(changes))
    assert rows == expected


# --- New columns, and warnings


def test_a_new_column_comes_from_the_record_that_its_row_came_from_or_the_status_says_so(kafka, other):
    copy = "CREATE OR REPLACE TABLE copied AS SELECT id, a{} FROM t".format
    kafka.sql("CREATE TABLE t (id VARCHAR PRIMARY KEY, a INT, b INT) WITH (partitions = 1)")
    histories = {
        "bad in the new column": [(1, 1), (2, "x")],
        "the same, with the same old column": [(1, 1), (1, "x")],
        "bad in the old column": [(1, 1), ("x", 2)],
        "bad before it was widened": [(1, 1), (2**40, 2)],
        "good again": [(1, "x"), (2, 2)],
    }
    for key, history in histories.items():
        for a, b in history:
            kafka.topic("t", value="json").send({"a": a, "b": b}, key=key)
    with pytest.warns(RuntimeWarning, match="2 bad records"):
        kafka.sql(copy("")).wait()
    kafka.sql("CREATE OR REPLACE TABLE t (id VARCHAR PRIMARY KEY, a BIGINT, b INT)")
    kafka.sql(copy("")).wait()
    told = "when it gained b, that stayed NULL in 2 rows of t"
    with pytest.warns(RuntimeWarning, match=told):
        (copied := kafka.sql(copy(", b"))).wait()
    assert [copied[key][1:] for key in histories] == [(2, None), (1, None), (1, 1), (1, 1), (2, 2)]
    kafka.sql("PAUSE copied; RESUME copied; INSERT INTO t VALUES ('new', 0, 0)")
    copied.wait()
    assert told in copied.status().warning and told in other.sql("SHOW QUERIES")["warning"][0]
