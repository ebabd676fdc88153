"""A topic tells its columns, and they read its records."""

from __future__ import annotations

import json

import ottla
import pytest
from ottla.sql import database
from ottla.sql.serialization.decoding import Decoder
from ottla.sql.serialization.discovery import discover


def columns_of(kafka, *values: str | bytes, name="t") -> dict[str, str]:
    kafka.topic(name).send_many([value.encode() if isinstance(value, str) else value for value in values])
    return dict(discover(kafka, name).columns)


def rows_of(kafka, relation) -> list:
    db = database.connect()
    records = kafka.topic(relation.topic, key="bytes").read()
    select = Decoder(relation, [name for name, _ in relation.columns]).rows(db, records, "records")
    return [row[4] or row[5:] for row in db.execute(f"SELECT COLUMNS(*)::VARCHAR FROM ({select})").fetchall()]


def test_each_field_gets_the_type_that_holds_all_its_values(kafka):
    fields = {
        "BOOLEAN": ["true", "null"],
        "BIGINT": ["1", "-9223372036854775808"],
        "HUGEINT": ["1", "9223372036854775808"],
        "DOUBLE": ["1", "0.10000000000000001", '"NaN"'],
        "DECIMAL(38,20)": ["1", "0.12345678901234567891"],
        "VARCHAR": ['"2026-01-31T12:00:00"', '"2026-02-30T12:00:00"'],
        "TIMESTAMP": ['"2026-01-31T12:00:00.25Z"', '"2026-01-31 12:00:00+02:00"'],
        "TIMESTAMP_NS": ['"2026-01-31T12:00:00Z"', '"2026-01-31T12:00:00.000000001Z"'],
        "DATE": ['"2026-01-31"'],
        "DOUBLE[]": ["[]", "[1, 1.5, null]"],
        'STRUCT(a BIGINT, "b c" JSON[])': ['{"a": 1}', '{"A": 2, "b c": [1, "x"]}'],
        "JSON[][][]": ["[[[[[1]]]]]"],
    }
    irregular = [["null"], ["1", '"1"'], ["true", "1"], ["{}"], ['{"a": 1, "A": 2}'], ["1e400"], [str(2**127)]]
    irregular.append([json.dumps({str(n): n for n in range(51)})])
    cases = [*fields.items(), *(("JSON", texts) for texts in irregular)]
    values = [f'{{"f{at}": {text}}}' for at, (_, texts) in enumerate(cases) for text in texts]
    assert columns_of(kafka, *values) == {f"f{at}": type for at, (type, _) in enumerate(cases)}
    relation = discover(kafka, "t")
    assert (relation.kind, relation.value_format) == ("stream", "json")
    assert [row for row in rows_of(kafka, relation) if isinstance(row, str)] == []


def test_the_sample_is_the_beginning_and_the_end(kafka):
    filler = ['{"a": 1}'] * 1000
    assert list(columns_of(kafka, '{"first": 1}', *filler, '{"middle": 1}', *filler, "oops", '{"last": 1}')) == [
        "first",
        "a",
        "last",
    ]


def test_fields_whose_names_no_column_can_have_get_a_number(kafka):
    values = ['{"e": 1, "E": 2, "_key": 3, "": 4, "rowtime": 5, "E_1": 6}', '{"e": 7}', '{"E": 8}']
    assert list(columns_of(kafka, *values)) == ["e", "E_2", "_key_1", "_1", "rowtime_1", "E_1"]
    rows = rows_of(kafka, discover(kafka, "t"))
    assert [rows[0], rows[1][:2], rows[2][:2]] == [tuple("123456"), ("7", None), (None, "8")]


def test_other_values_are_one_column(kafka):
    assert columns_of(kafka, "tea", "[1]", "{}", name="texts") == {"value": "VARCHAR"}
    assert columns_of(kafka, "tea", b"\xff", name="bytes") == {"value": "BLOB"}
    assert columns_of(kafka, (7).to_bytes(8, "big"), name="numbers") == {"value": "BLOB"}
    assert rows_of(kafka, discover(kafka, "texts")) == [("tea",), ("[1]",), ("{}",)]
    with pytest.raises(ottla.SqlError, match="not JSON objects"):
        discover(kafka, "texts", "json")
    with pytest.raises(ottla.SqlError, match="no subject texts-value"):
        discover(kafka, "texts", "avro")


def test_a_topic_without_values_has_to_be_declared(kafka):
    with pytest.raises(ottla.UnknownTopicError):
        discover(kafka, "t")
    kafka.create_topic("t", partitions=3, settings={"cleanup.policy": "compact"})
    kafka.topic("t").send(None, key="gone")
    with pytest.raises(ottla.SqlError, match='declare them, as in CREATE TABLE "t"'):
        discover(kafka, "t")
    kafka.topic("t").send(b'{"a": 1}', key="here")
    assert discover(kafka, "t").kind == "table"


def test_a_cluster_needs_no_registry():
    with ottla.Cluster(settings={"ottla.schema.registry.listener": "off"}) as cluster:
        with ottla.connect(cluster.bootstrap_servers) as kafka:
            assert columns_of(kafka, b"\0\0\0\0\1") == {"value": "BLOB"}
