"""In ksqlDB's dialect a statement gives what ksqlDB's documentation says, on the wire too, or it is refused."""

import contextlib
import json
import warnings

import ottla
import pytest
from ottla.sql import database
from ottla.sql.dialects import parser
from ottla.sql.model import Column, Relation
from ottla.sql.runtime import worker

pytestmark = pytest.mark.thorough

NOON = 1_767_268_800_000  # 2026-01-01 12:00
MINUTE = 60_000


@pytest.fixture
def ksql(kafka):
    kafka.sql("SET dialect = 'ksqldb'; SET 'auto.offset.reset' = 'earliest'")
    return kafka


def declared(name, columns, more="", kind="STREAM"):
    return f"CREATE {kind} {name} ({columns}) WITH (KAFKA_TOPIC='{name}', PARTITIONS=1, VALUE_FORMAT='JSON'{more});"


def inserted(name, *rows):
    return f"INSERT INTO {name} VALUES {', '.join(f'({row})' for row in rows)};"


def number(value, size=4):
    return value.to_bytes(size, "big")


def window(key, start, end=None):
    return key + (b"" if end is None else number(NOON + end * MINUTE, 8)) + number(NOON + start * MINUTE, 8)


def at(*minutes):
    return [str(NOON + minute * MINUTE) for minute in minutes]


CLICKS = declared("clicks", "ip VARCHAR, url VARCHAR, ts BIGINT", ", TIMESTAMP='ts'")
CLICKS += inserted("clicks", *(f"'{ip}', '/', {ts}" for ip, ts in zip("aabaa", at(0, 1, 2, 6, 20))))
SALES = declared("sales", "id INT KEY, shop VARCHAR, amount INT")
SALES += inserted("sales", "1, 'north', 7", "2, 'south', 2", "3, 'north', 4", "4, NULL, 9")
SHOPS = declared("shops", "shop VARCHAR PRIMARY KEY, id INT, city VARCHAR", kind="TABLE")
SHOPS += inserted("shops", "'north', 10, 'Oslo'", "'east', 11, 'Riga'")
TIMED = ", TIMESTAMP='ts', TIMESTAMP_FORMAT='yyyy-MM-dd''T''HH:mm:ssX'"
PARCELS = "".join(declared(name, "id INT KEY, ts VARCHAR", TIMED) for name in ("packed", "sent", "received"))
PARCELS += inserted("packed", "1, '2026-01-01T12:00:00Z'", "2, '2026-01-01T12:10:00Z'", "9, '2026-01-02T00:00:00Z'")
PARCELS += inserted("sent", "1, '2026-01-01T13:30:00+01'", "2, '2026-01-01T14:00:00Z'", "8, '2026-01-02T00:00:00Z'")
PARCELS += inserted("received", "1, '2026-01-01T13:20:00Z'")

# Each ends with the query that writes RESULT. Then come the keys and values of its records; of a table the last ones.
SCENARIOS = {
    "filter": (
        SALES + "CREATE STREAM result AS SELECT * FROM sales WHERE shop <> 'south' EMIT CHANGES",
        [(number(1), {"SHOP": "north", "AMOUNT": 7}), (number(3), {"SHOP": "north", "AMOUNT": 4})],
    ),
    "arithmetic": (
        SALES
        + "CREATE STREAM result AS SELECT id, amount / 2, CAST(amount * 0.39 AS INT) AS tax FROM sales WHERE id = 1",
        [(number(1), {"KSQL_COL_0": 3, "TAX": 2})],
    ),
    "masking": (
        declared("cards", "name VARCHAR, card VARCHAR")
        + inserted("cards", "'Ann 7', '4111-22'")
        + "CREATE STREAM result AS SELECT MASK(name) AS name, REGEXP_REPLACE(card, '[0-9]', 'X') AS card, "
        "REGEXP_EXTRACT('-(\\d+)', card, 1) AS tail FROM cards",
        [(None, {"NAME": "Xxx-n", "CARD": "XXXX-XX", "TAIL": "22"})],
    ),
    "rekeying": (
        SALES + "CREATE STREAM result AS SELECT * FROM sales WHERE amount > 5 PARTITION BY shop",
        [(b"north", {"AMOUNT": 7, "ID": 1}), (None, {"AMOUNT": 9, "ID": 4})],
    ),
    "merging": (
        SALES
        + declared("result", "id INT KEY, origin VARCHAR").replace("'result'", "'RESULT'")
        + "INSERT INTO result SELECT 'shop ' + shop AS origin, id FROM sales WHERE id = 2",
        [(number(2), {"ORIGIN": "shop south"})],
    ),
    "sums": (
        SALES + "CREATE TABLE result AS SELECT shop, SUM(amount) AS total, COUNT(*), AVG(amount) AS mean, "
        "TOPK(amount, 1) AS best, COLLECT_SET(id) AS ids FROM sales GROUP BY shop HAVING COUNT(*) > 1",
        [(b"north", {"TOTAL": 11, "KSQL_COL_0": 2, "MEAN": 5.5, "BEST": [7], "IDS": [1, 3]})],
    ),
    "latest values": (
        declared("rides", "id VARCHAR, lat DOUBLE, ts BIGINT", ", TIMESTAMP='ts'")
        + inserted("rides", "'a', 1.0, 9", "'a', 2.0, 5", "'a', NULL, 7")
        + "CREATE TABLE result AS SELECT id, LATEST_BY_OFFSET(lat) AS lat, FROM_UNIXTIME(MAX(ROWTIME)) AS seen, "
        "ROUND(GEO_DISTANCE(LATEST_BY_OFFSET(lat), 0, 0, 0, 'MILES'), -1) AS miles FROM rides GROUP BY id",
        [(b"a", {"LAT": 2.0, "SEEN": 9, "MILES": 140.0})],
    ),
    "tumbling windows": (
        CLICKS + "CREATE TABLE result AS SELECT ip, COUNT(*) AS n, TIMESTAMPTOSTRING(WINDOWEND, 'HH:mm', 'Asia/Tokyo') "
        "AS until FROM clicks WINDOW TUMBLING (SIZE 10 MINUTES) WHERE ip = 'a' GROUP BY ip",
        [(window(b"a", 0), {"N": 3, "UNTIL": "21:10"}), (window(b"a", 20), {"N": 1, "UNTIL": "21:30"})],
    ),
    "hopping windows": (
        CLICKS + "CREATE TABLE result AS SELECT ip, COUNT(*) AS n FROM clicks "
        "WINDOW HOPPING (SIZE 10 MINUTES, ADVANCE BY 5 MINUTES) GROUP BY ip HAVING COUNT(*) > 1",
        [(window(b"a", -5), {"N": 2}), (window(b"a", 0), {"N": 3})],
    ),
    "sessions": (
        CLICKS
        + "CREATE TABLE result AS SELECT ip, WINDOWEND - WINDOWSTART AS ms FROM clicks WINDOW SESSION (5 MINUTES) "
        "WHERE ip = 'a' GROUP BY ip HAVING COUNT(*) > 0",
        [(window(b"a", 0, 6), {"MS": 6 * MINUTE}), (window(b"a", 20, 20), {"MS": 0})],
    ),
    "final results": (
        CLICKS + "CREATE TABLE result AS SELECT ip, COUNT(url) AS n FROM clicks WINDOW TUMBLING (SIZE 20 MINUTES) "
        "GROUP BY ip EMIT FINAL",
        [(window(b"a", 0), {"N": 3}), (window(b"b", 0), {"N": 1})],
    ),
    "stream with table": (
        SALES + SHOPS + "CREATE STREAM result AS SELECT sales.shop, sales.id, city FROM sales LEFT JOIN shops "
        "ON sales.shop = shops.shop WHERE amount < 5",
        [(b"north", {"SALES_ID": 3, "CITY": "Oslo"}), (b"south", {"SALES_ID": 2, "CITY": None})],
    ),
    "table with table": (
        SHOPS
        + declared("cities", "name VARCHAR PRIMARY KEY, id INT", kind="TABLE")
        + inserted("cities", "'Riga', 371")
        + "CREATE TABLE result AS SELECT * FROM shops s JOIN cities c ON s.city = c.name",
        [(b"east", {"S_ID": 11, "S_CITY": "Riga", "C_NAME": "Riga", "C_ID": 371})],
    ),
    "stream with stream": (
        PARCELS + "CREATE STREAM result AS SELECT p.id AS id, (s.ROWTIME - p.ROWTIME) / 60000 AS minutes FROM packed p "
        "LEFT JOIN sent s WITHIN 1 HOUR GRACE PERIOD 1 MINUTE ON p.id = s.id",
        [(number(1), {"MINUTES": 30}), (number(2), {"MINUTES": None})],
    ),
    "three streams": (
        PARCELS + "CREATE STREAM result AS SELECT p.id, r.ts FROM packed p JOIN sent s WITHIN 1 HOUR ON p.id = s.id "
        "JOIN received r WITHIN 1 HOUR ON p.id = r.id",
        [(number(1), {"R_TS": "2026-01-01T13:20:00Z"})],
    ),
    "nested data": (
        declared(
            "orders", "id INT, buyer STRUCT<name VARCHAR, home STRUCT<city VARCHAR, zip INT>>, items ARRAY<VARCHAR>"
        )
        + inserted(
            "orders", "1, STRUCT(name := 'Ann', home := STRUCT(city := 'Oslo', zip := 150)), ARRAY['tea', 'jam']"
        )
        + "CREATE STREAM result AS SELECT buyer->name, buyer->home->*, EXPLODE(items) AS item FROM orders",
        [(None, {"NAME": "Ann", "CITY": "Oslo", "ZIP": 150, "ITEM": item}) for item in ("jam", "tea")],
    ),
    "lambdas": (
        declared("scores", "points MAP<VARCHAR, INT>, words VARCHAR")
        + inserted("scores", "MAP('a' := 3, 'b' := 8), 'x,yz'")
        + "CREATE STREAM result AS SELECT TRANSFORM(FILTER(points, (k, v) => v > 5), (k, v) => UCASE(k), (k, v) "
        "=> v / 3) AS m, REDUCE(SPLIT(words, ','), 0, (n, word) => n + LEN(word)) AS letters FROM scores",
        [(None, {"M": {"B": 2}, "LETTERS": 3})],
    ),
    "times": (
        declared("visits", "began TIMESTAMP")
        + inserted("visits", "'2026-01-01T12:00:00'")
        + "CREATE STREAM result AS SELECT TIMESTAMPADD(MINUTES, 1, began) AS later, CAST(began AS DATE) AS day, "
        "FORMAT_TIMESTAMP(CONVERT_TZ(began, 'UTC', 'Europe/Oslo'), 'HH:mm') AS oslo FROM visits WHERE began > "
        "'2025-12'",
        [(None, {"LATER": NOON + MINUTE, "DAY": 20454, "OSLO": "13:00"})],
    ),
    "another format": (
        SALES
        + "CREATE STREAM result WITH (FORMAT='DELIMITED', VALUE_DELIMITER='TAB') AS SELECT * FROM sales WHERE id > 2",
        [(b"3", b"north\t4"), (b"4", b"\t9")],
    ),
    "bare values": (
        SALES + "CREATE TABLE result WITH (KEY_FORMAT='JSON', WRAP_SINGLE_VALUE=false) AS "
        "SELECT shop, amount > 3 AS big, COUNT(*) FROM sales WHERE id < 3 GROUP BY shop, amount > 3",
        [(b'{"SHOP":"north","BIG":true}', b"1"), (b'{"SHOP":"south","BIG":false}', b"1")],
    ),
    "windows after a join": (
        CLICKS
        + declared("hosts", "ip VARCHAR PRIMARY KEY, land VARCHAR", kind="TABLE")
        + inserted("hosts", "'b', 'no'")
        + "CREATE TABLE result AS SELECT land, COUNT(*) AS n FROM clicks c JOIN hosts h ON c.ip = h.ip "
        "WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY land",
        [(window(b"no", 0), {"N": 1})],
    ),
    "windowed tables": (
        CLICKS + "CREATE TABLE n AS SELECT ip, COUNT(*) AS n FROM clicks WINDOW TUMBLING (SIZE 10 MINUTES) GROUP BY ip;"
        "CREATE TABLE t AS SELECT ip, MAX(ts) AS ts FROM clicks WINDOW TUMBLING (SIZE 10 MINUTES) GROUP BY ip;"
        "CREATE TABLE result AS SELECT n.ip, n, ts FROM n JOIN t ON n.ip = t.ip WHERE t.ip = 'a'",
        [(window(b"a", 0), {"N": 3, "TS": NOON + 6 * MINUTE}), (window(b"a", 20), {"N": 1, "TS": NOON + 20 * MINUTE})],
    ),
    "distinct events": (
        CLICKS + "SET 'cache.max.bytes.buffering' = '0';"
        "CREATE TABLE seen AS SELECT ip, COUNT(*) AS n FROM clicks GROUP BY ip;"
        "CREATE STREAM counts (ip VARCHAR KEY, n BIGINT) WITH (KAFKA_TOPIC='SEEN', VALUE_FORMAT='JSON');"
        "CREATE STREAM result AS SELECT * FROM counts WHERE n = 1",
        [(b"a", {"N": 1}), (b"b", {"N": 1})],
    ),
    "a count of a table": (
        SHOPS + "CREATE TABLE result AS SELECT city, COUNT(*) AS n FROM shops GROUP BY city",
        [(b"Oslo", {"N": 1}), (b"Riga", {"N": 1})],
    ),
}


def written(kafka, topic="RESULT"):
    records = [(record.key_bytes, record.value_bytes) for record in kafka.topic(topic).read()]
    return [(key, json.loads(value) if value and value.startswith(b"{") else value) for key, value in records]


@pytest.mark.filterwarnings("ignore:.*ASOF JOIN")
@pytest.mark.parametrize("name", SCENARIOS)
def test_a_scenario_gives_the_records_of_ksqldb(ksql, name):
    text, expected = SCENARIOS[name]
    ksql.sql(text).wait()
    found = written(ksql)
    if "CREATE TABLE result" in text:
        found = [(key, value) for key, value in dict(found).items() if value is not None]
    assert sorted(found, key=repr) == sorted(expected, key=repr)


def test_raw_json_headers_and_records_without_a_value(ksql):
    ksql.sql(
        declared(
            "raw",
            "k VARCHAR KEY, n INT, body VARCHAR, trace BYTES HEADER('id'), every ARRAY<STRUCT<key STRING, value "
            "BYTES>> HEADERS",
        )
    )
    raw = ksql.topic("raw")
    raw.send(b'{"n": "7", "body": {"a": [1]}}', key="a", headers=[("id", b"x"), ("id", b"y")])
    raw.send(None, key="b")
    items = "k, n, EXTRACTJSONFIELD(body, '$.a[0]') AS a, FROM_BYTES(trace, 'utf8') AS id, ARRAY_LENGTH(every) AS count"
    ksql.sql(f"CREATE STREAM result AS SELECT {items} FROM raw").wait()
    assert written(ksql) == [(b"a", {"N": 7, "A": "1", "ID": "y", "COUNT": 2}), (b"b", None)]
    assert (
        list(ksql.sql("SELECT k FROM result")) == list(ksql.sql("SELECT k FROM raw EMIT CHANGES LIMIT 1")) == [("a",)]
    )
    with ksql.sql("PRINT RESULT FROM BEGINNING LIMIT 2") as records:
        assert [row[1:3] for row in records] == [("a", '{"N":7,"A":"1","ID":"y","COUNT":2}'), ("b", None)]


def test_insert_needs_the_names_of_its_stream_and_types_that_its_format_holds(ksql):
    ksql.sql(
        f"{SALES} CREATE STREAM p (a DATE) WITH (VALUE_FORMAT='PROTOBUF'); {declared('t', 'id INT KEY, a INT, b INT')}"
    )
    with pytest.raises(ottla.SqlError, match="has the columns ID, B, A, but T has ID, A, B"):
        ksql.sql("INSERT INTO t SELECT id, amount AS b, 0 AS a FROM sales")
    with pytest.raises(ottla.SqlError, match="column A: Protobuf cannot hold DATE the way ksqlDB writes it"):
        ksql.sql("INSERT INTO p VALUES ('2026-01-01')")


def test_a_windowed_table_is_read_again_by_its_key(ksql):
    ksql.sql(SCENARIOS["sessions"][0]).wait()
    later = "SELECT * FROM {} WHERE ip = 'a' AND WINDOWSTART > '2026-01-01T12:10'".format
    ksql.sql(
        "CREATE TABLE again (ip VARCHAR PRIMARY KEY, ms BIGINT) WITH (KAFKA_TOPIC='RESULT', WINDOW_TYPE='SESSION')"
    )
    for name in ("result", "again"):
        rows = ksql.sql(later(name))
        assert rows.columns == ["IP", "WINDOWSTART", "WINDOWEND", "MS"]
        assert list(rows) == [("a", NOON + 20 * MINUTE, NOON + 20 * MINUTE, 0)]


def test_avro_has_the_schemas_of_ksqldb_and_a_query_over_it_writes_avro(ksql):
    ksql.sql(
        "CREATE STREAM visits (id INT KEY, began TIMESTAMP) WITH (KAFKA_TOPIC='visits', FORMAT='AVRO');"
        "INSERT INTO visits (id, began, ROWTIME) VALUES (7, '2026-01-01T12:00:00', 1767268800000)"
    )
    ksql.sql("CREATE STREAM result AS SELECT id, began, ROWTIME AS sent FROM visits").wait()
    [record] = ksql.topic("RESULT", key="registry", value="registry").read()
    assert (record.key, record.value["BEGAN"].timestamp() * 1000, record.value["SENT"]) == (7, NOON, NOON)
    assert "timestamp-millis" in ksql.subject("RESULT-value").schema().text
    with ksql.sql("PRINT visits FROM BEGINNING LIMIT 1") as records:
        assert json.loads(next(records).value)["BEGAN"] == "2026-01-01T12:00:00Z"


@pytest.mark.parametrize("format", ["PROTOBUF", "JSON_SR"])
def test_a_query_over_protobuf_or_json_schema_registers_the_schemas_of_its_result(ksql, format):
    ksql.sql(
        f"CREATE STREAM s (id INT KEY, began TIMESTAMP, tags ARRAY<STRING>) WITH (FORMAT='{format}');"
        "INSERT INTO s (id, began) VALUES (7, '2026-01-01T12:00:00')"
    )
    ksql.sql("CREATE STREAM result AS SELECT * FROM s").wait()
    [record] = ksql.topic("RESULT", key="registry", value="registry").read()
    if format == "PROTOBUF":
        assert (record.key, record.value["BEGAN"].timestamp() * 1000, record.value["TAGS"]) == ({"ID": 7}, NOON, [])
    else:
        assert (record.key, record.value) == (7, {"BEGAN": NOON, "TAGS": None})
    assert list(ksql.sql("SELECT id, UNIX_TIMESTAMP(began) FROM result")) == [(7, NOON)]


def avro(name, **fields):
    return ottla.Schema({"type": "record", "name": name, "fields": [{"name": n, "type": fields[n]} for n in fields]})


@pytest.mark.parametrize(
    ("columns", "key", "names"),
    [
        ("(n INT)", "ROWKEY", ["N"]),
        ("(`n` INT, h BYTES HEADER('h'))", "ROWKEY", ["H", "n"]),
        ("(h BYTES HEADER('h'))", "ROWKEY", ["H", "N"]),
        ("(k INT KEY)", "K", ["N"]),
        ("(k INT KEY, `h` BYTES HEADER('h'))", "K", ["h", "N"]),
        ("", "ROWKEY", ["N"]),
    ],
)
def test_a_source_infers_the_key_or_the_values_that_it_does_not_declare(ksql, columns, key, names):
    ksql.topic("s", key=ottla.Schema('"int"'), value=avro("V", n="int")).send({"n": 1}, key=7, headers=[("h", b"x")])
    ksql.sql(f"CREATE STREAM s {columns} WITH (FORMAT='AVRO'); CREATE STREAM result AS SELECT * FROM s").wait()
    [record] = ksql.topic("RESULT", key="registry", value="registry").read()
    assert (record.key, record.value) == (7, {name: 1 if name in "Nn" else b"x" for name in names})
    assert ksql.sql("SELECT * FROM result").columns == [key, *names]


@pytest.mark.parametrize(
    ("format", "schema", "name", "id"),
    [
        ("AVRO", avro("K", id="long"), "ROWKEY", "ROWKEY->id"),
        ("JSON_SR", {"type": "object", "properties": {"id": {"type": "integer"}}}, "ROWKEY", "ROWKEY->id"),
        ("PROTOBUF", 'syntax = "proto3"; message K { int64 id = 1; }', "ID", "id"),
    ],
    ids=["avro", "json_sr", "protobuf"],
)
def test_an_inferred_key_keeps_its_record_around_it(ksql, format, schema, name, id):
    topic = ksql.topic("t", key=schema if format == "AVRO" else ottla.Schema(schema))
    topic.send(b'{"n": 1}', key={"id": 7})
    ksql.sql(f"CREATE TABLE t (n INT) WITH (KEY_FORMAT='{format}', VALUE_FORMAT='JSON')")
    ksql.sql("CREATE TABLE result AS SELECT * FROM t").wait()
    [record] = ksql.topic("RESULT", key="registry", value="json").read()
    assert (list(record.key.values()), record.value) == ([7], {"N": 1})
    assert ksql.sql("SELECT * FROM result").columns == [name, "N"]
    assert list(ksql.sql(f"SELECT {id} FROM result")) == [(7,)]


def test_a_key_that_cannot_be_inferred_is_not_dropped_silently(ksql):
    ksql.topic("s", value=avro("V", n="int")).send({"n": 1})
    with pytest.raises(ottla.SqlError, match="has no subject s-key"):
        ksql.sql("CREATE STREAM s (n INT) WITH (FORMAT='AVRO')")
    ksql.subject("s-key").register('"int"')
    with pytest.raises(ottla.SqlError, match="set key_format = 'avro'"):
        ksql.sql("CREATE STREAM s (n INT) WITH (KEY_FORMAT='PROTOBUF', VALUE_FORMAT='AVRO')")
    with pytest.raises(ottla.SqlError, match="has two columns ROWKEY"):
        ksql.sql("CREATE STREAM s (rowkey INT) WITH (FORMAT='AVRO')")
    with pytest.warns(RuntimeWarning, match="does not read its keys; to infer them, add key_format = 'avro'"):
        ksql.sql("CREATE STREAM s WITH (VALUE_FORMAT='AVRO')")
    assert ksql.sql("SELECT * FROM s").columns == ["N"]


def test_a_query_keeps_its_dialect_and_starts_at_the_end(kafka, other):
    kafka.sql(
        f"SET dialect = 'ksqldb'; {SALES} CREATE STREAM result AS SELECT id, amount / 2 AS half FROM sales", run=False
    )
    other.sql("INSERT INTO sales VALUES (5, 'west', 7)")
    with contextlib.closing(worker.LocalWorker(other)) as local:
        query = other.sql("RESUME result")
        local.start(query._definition)
        query.wait()
    assert written(other) == [(number(5), {"HALF": 3})]


ROW = {"I": "7", "B": "5000000000", "X": "2.5::DOUBLE", "D": "1.50::DECIMAL(4,2)", "S": "'a-b'", "N": "NULL::INTEGER"}
VALUES = {
    "ARRAY[7 / 2, -7 / 2, -7 % 2, i / 0, 2147483647 + i]": [3, -3, -1, None, -2147483642],
    "ARRAY[CAST(2.7 AS INT), CAST(-x AS INT), CAST(b AS INT), CAST('2.7' AS INT), CAST(x * 1e10 AS INT)]": [
        2,
        -2,
        705032704,
        None,
        2147483647,
    ],
    "ARRAY[CAST(d / 4 AS STRING), CAST(d * d AS STRING), CAST(d / 7 AS STRING)]": ["0.3750000000000", "2.2500", None],
    "ARRAY[CAST(x AS STRING), CAST(x * 1e10 AS STRING), CAST(-1e-4 AS STRING)]": ["2.5", "2.5E10", "-1.0E-4"],
    "ARRAY[ROUND(x), ROUND(-x), ROUND(1.005e0, 2), CEIL(d), LOG(1), LOG(2, 8)]": [3, -2, 1.01, 2, 0, 3],
    "ARRAY[n = 1, n <> 1, NOT (n = 1), n IN (1), n NOT BETWEEN 1 AND 2, i IN ('7.0')]": [
        False,
        False,
        True,
        False,
        True,
        True,
    ],
    "ARRAY[SUBSTRING(s, 0, 2), SUBSTRING(s, -1), s || NULL, LPAD(s, 4, ''), REGEXP_EXTRACT('x', s)]": [
        "a-",
        "b",
        "a-b",
        None,
        None,
    ],
    "REGEXP_REPLACE(s, '(\\w)', '$1\\$')": "a$-b$",
    "ARRAY_DISTINCT(ARRAY[3, n, 1, 3, n])": [3, None, 1],
    "FORMAT_DATE(PARSE_DATE('75', 'yy'), 'yyy')": "2075",
    "IFNULL(CAST(s AS INT), -1)": -1,
    "CAST(STRUCT(a := ARRAY[x], b := 1) AS STRUCT<a ARRAY<INT>, c INT>)": {"A": [2], "C": None},
}
REFUSED = {
    "SELECT list_sum(ARRAY[1]) FROM s": "ksqlDB has no function LIST_SUM",
    "SELECT i FROM s ORDER BY i": "to use them, SET dialect = 'duckdb'",
    "SELECT FORMAT_TIMESTAMP(ROWTIME, 'yyyy') FROM s": "FROM_UNIXTIME",
    "SELECT a.i FROM s a JOIN s b ON a.i = b.i": "needs WITHIN",
    "SELECT (SELECT 1) FROM s": "no such expression",
    "SELECT COUNT(*) FROM s": "needs GROUP BY",
    "SELECT REGEXP_REPLACE(s, 'a(?=b)', '') FROM s": "use RE2 syntax",
    "SELECT REGEXP_REPLACE(s, 'a', '', 'i') FROM s": "does not take 4 arguments",
    "SELECT CAST(ARRAY[1] AS STRING) FROM s": "to_json_string",
    "SELECT i FROM s a JOIN s b WITHIN 1 HOUR ON a.i = b.i": "write A.I",
    "SELECT a.i FROM s a LEFT JOIN s b WITHIN 1 HOUR ON a.i = b.i": "without GRACE PERIOD",
    "CREATE TABLE t AS SELECT COUNT(*) FROM s GROUP BY i": "also select S.I",
    "CREATE STREAM t AS SELECT ROWTIME, i FROM s": "rename this one with AS",
    "SELECT " + "SUBSTRING(" * 12 + "s" + ", 1, 1)" * 12 + " FROM s": "nested too deeply",
}


def translated(text):
    types = {"I": "INTEGER", "B": "BIGINT", "X": "DOUBLE", "D": "DECIMAL(4,2)", "S": "VARCHAR", "N": "INTEGER"}
    relation = Relation("S", "stream", "s", tuple(Column(*item) for item in types.items()), dialect="ksqldb")
    (statement,) = parser.parse(text, "ksqldb")
    return getattr(statement, "query", statement).select(lambda name: relation).sql


def test_expressions_have_the_values_of_ksqldb():
    with database.connect() as db:
        db.execute(f"CREATE TABLE s AS SELECT {', '.join(f'{value} AS {name}' for name, value in ROW.items())}")
        assert {sql: db.execute(translated(f"SELECT {sql} FROM s")).fetchall()[0][0] for sql in VALUES} == VALUES


ZONED = {  # a local time in 2021, and the time in UTC
    "07-15 12:00 PST": "07-15 19:00",
    "01-15 12:00 pdt": "01-15 20:00",
    "07-15 12:00 CET": "07-15 10:00",
    "07-15 12:00 AST": "07-15 15:00",
    "01-15 12:00 NST": "01-15 15:30",
    "01-15 12:00 AEST": "01-15 01:00",
    "07-15 12:00 GMT": "07-15 12:00",
    "07-15 12:00 GMT+02:00": "07-15 10:00",
    "07-15 12:00 -03:00": "07-15 15:00",
    "07-15 12:00 Z": "07-15 12:00",
    "07-15 12:00 Japan": "07-15 03:00",
    "03-14 02:30 PST": "03-14 10:30",  # the clocks skip this hour
    "11-07 01:30 PST": "11-07 09:30",  # and repeat this one
    "11-07 01:30 PDT": "11-07 08:30",
    "11-07 01:30 America/Los_Angeles": "11-07 08:30",
    "11-07 02:30 America/Los_Angeles": "11-07 10:30",
    "07-15 12:00 ART": None,  # ICU takes it for Egypt, and Java for Argentina
}
TIMES = {
    "STRINGTOTIMESTAMP('2018-05-11T21:58:33 PST', 'yyyy-MM-dd''T''HH:mm:ss zzz')": "1526101113000",
    "PARSE_TIMESTAMP('Thu Jul 15 12:00:00 EST 2021', 'EEE MMM dd HH:mm:ss z yyyy', 'Japan')": "2021-07-15 16:00:00",
    "PARSE_TIMESTAMP('2021-10-31 02:30', 'yyyy-MM-dd HH:mm', 'Europe/Oslo')": "2021-10-31 00:30:00",
    "PARSE_TIMESTAMP('2021-10-31 02:30', 'yyyy-MM-dd HH:mm', '+02:00')": "2021-10-31 00:30:00",
    "PARSE_TIMESTAMP('10:00 PST', 'HH:mm z')": "1970-01-01 18:00:00",
    "PARSE_TIMESTAMP(CAST(NULL AS STRING), 'HH:mm z')": None,
    "PARSE_TIMESTAMP('1 Oct +02:00', 'd MMM z')": "1970-09-30 22:00:00",
    "PARSE_TIME('10:00 PST', 'HH:mm z')": "10:00:00",
    "STRINGTODATE('1970-01-02T23:00-08:00', 'yyyy-MM-dd''T''HH:mmXXX')": "1",
    "CONVERT_TZ(CAST('2021-03-14T05' AS TIMESTAMP), 'America/Los_Angeles', 'UTC')": "2021-03-14 13:00:00",
}


def test_times_in_a_zone_follow_the_rules_of_java():
    with database.connect() as db:
        db.execute("CREATE TABLE s AS SELECT '2021-' || unnest(?) AS s", [list(ZONED)])
        parsed = translated("SELECT FORMAT_TIMESTAMP(PARSE_TIMESTAMP(s, 'yyyy-MM-dd HH:mm z'), 'MM-dd HH:mm') FROM s")
        assert {text: time for text, (time,) in zip(ZONED, db.execute(parsed).fetchall())} == ZONED
        selects = {sql: f"SELECT #1::VARCHAR FROM ({translated(f'SELECT {sql} FROM s')})" for sql in TIMES}
        assert {sql: db.execute(select).fetchall()[0][0] for sql, select in selects.items()} == TIMES


def test_an_event_time_with_an_abbreviation_follows_daylight_saving_time(ksql):
    timed = ", TIMESTAMP='ts', TIMESTAMP_FORMAT='yyyy-MM-dd''T''HH:mm:ss z'"
    ksql.sql(declared("s", "ts VARCHAR", timed) + inserted("s", "'2018-05-11T21:58:33 PST'"))
    ksql.sql("CREATE STREAM result AS SELECT ROWTIME AS ms FROM s").wait()
    assert written(ksql) == [(None, {"MS": 1526101113000})]


@pytest.mark.parametrize("text", REFUSED, ids=lambda text: text[:60])
def test_what_has_no_translation_is_refused(text):
    with pytest.raises(ottla.SqlError, match=REFUSED[text]):
        translated(text)


def test_the_default_dialect_warns_of_a_statement_that_looks_like_ksqldbs(kafka):
    kafka.sql("CREATE STREAM s (card VARCHAR, n INT)")
    for at, item in enumerate(
        ["REGEXP_REPLACE(card, '[0-9]', 'X')", "REGEXP_EXTRACT('a', card)", "CAST(n * 0.5 AS INT)", "n / 2"]
    ):
        with pytest.warns(RuntimeWarning, match="SET dialect = 'ksqldb'"):
            kafka.sql(f"CREATE STREAM t{at} AS SELECT {item} AS x FROM s EMIT CHANGES", run=False)
    with warnings.catch_warnings(action="error"):
        kafka.sql("SELECT n / 2 FROM s; SELECT n / 2.0, regexp_replace(card, 'a', '', 'g') FROM s EMIT CHANGES").close()
        kafka.sql("SET dialect = 'duckdb'; SELECT n / 2 FROM s EMIT CHANGES").close()


@pytest.mark.parametrize(
    "item, advice",
    [
        ("card + card", r"write \|\|"),
        ("rowtime > 5", "epoch_ms"),
        ("mask()", "It takes"),
        ("lower(card, 1)", "It takes"),
    ],
)
def test_no_error_advises_a_cast_that_cannot_help(kafka, item, advice):
    with pytest.raises(ottla.SqlError, match=advice) as raised:
        kafka.sql(f"CREATE STREAM s (card VARCHAR); SELECT {item} FROM s")
    assert "explicit" not in str(raised.value)


def test_a_field_may_be_named_as_the_type_of_null(kafka):
    kafka.topic("s").send_many([b'{"a": {"NULL": 1, "b \\"NULL\\"": null}}'])
    query = kafka.sql("CREATE STREAM t AS SELECT a, [] AS nothing, a->* FROM s")
    query.wait()
    assert list(query) == [({"NULL": 1, 'b "NULL"': None}, [], 1, None)]
