"""The text of a json value in PostgreSQL reaches every target."""

import pytest
import readers
from sourcing import QUIET, pause_reason, started

pytestmark = QUIET
TEXT = '{"b": 1,  "a":1.10, "b": [1e400, 123456789012345678901234567890, "\\u00fc x"]}'
MINIFIED = '{"b":1,"a":1.10,"b":[1e400,123456789012345678901234567890,"\\u00fc x"]}'


def start_source(kafka, db, **options):
    db("CREATE TABLE orders (id jsonb PRIMARY KEY, doc json, docs json[])")
    db("INSERT INTO orders SELECT '1', doc, ARRAY[doc] FROM (SELECT %s::json) AS given (doc)", [TEXT])
    started(kafka, db, **options)


@pytest.mark.parametrize(("value_format", "text"), [("avro", TEXT), ("json", MINIFIED)], ids=["avro", "json"])
def test_repeated_keys_their_order_and_all_digits_reach_every_target(kafka, db, tmp_path, value_format, text):
    start_source(kafka, db, value_format=value_format)
    kafka.sink("orders", db.url, table="copy").wait()
    assert db("SELECT doc::text, docs::text FROM copy") == [(text, f"[{text}]")]
    for system in ("parquet", "delta", "iceberg"):
        kafka.sink("orders", url := f"{system}+{tmp_path / system}").wait()
        assert readers.read(url, "doc::VARCHAR AS doc, docs[1]::VARCHAR AS item") == [{"doc": text, "item": text}]
    kafka.sink("orders", f"jsonl+{tmp_path / 'jsonl'}").wait()
    [file] = (tmp_path / "jsonl").iterdir()
    assert f'"doc":{text},"docs":[{text}]' in file.read_text()
    seen = []
    kafka.sink("orders", seen.extend, name="function").wait()
    assert [(row.doc, row.docs) for row in seen] == [(text, [text])]


def test_an_existing_jsonb_column_refuses_a_repeated_key(kafka, db):
    start_source(kafka, db)
    db("CREATE TABLE copy (id jsonb PRIMARY KEY, doc jsonb, docs json)")
    sink = kafka.sink("orders", db.url, table="copy")
    assert "its doc has the key 'b' twice" in (reason := pause_reason(sink))
    assert 'ALTER TABLE "public"."copy" ALTER "doc" TYPE json' in reason
    db("ALTER TABLE copy ALTER doc TYPE json")
    sink.resume()
    sink.wait()
    assert db("SELECT doc::text FROM copy") == [(TEXT,)]
