"""A source of PostgreSQL: a column gets another type while queries and sinks read its topic."""

import json
from decimal import Decimal

import ottla
import pytest
from ottla._serialization.registry import Registry
from ottla.sql.runtime.feed import Link
from readers import read_table
from sourcing import ORDERS, QUIET, assert_equal, pause_reason, rows, started

pytestmark = QUIET

WIDER = [  # the old type with a value, the new type with a value, and the column's type in the end
    ("int", "7", "bigint", f"{2**40}", "BIGINT"),
    ("int", "-7", "numeric(8,2)", "0.25", "DECIMAL(12,2)"),
    ("bigint", f"{2**63 - 1}", "numeric", "0.000000000000000001", "DECIMAL(38,18)"),
    ("numeric(8,2)", "1.25", "numeric(12,4)", "1.2345", "DECIMAL(12,4)"),
    ("numeric(8,2)", "1.25", "numeric(12,2)", "1234567890.25", "DECIMAL(12,2)"),
    ("smallint", "7", "numeric(3,1)", "0.5", "DECIMAL(6,1)"),
    ("real", "0.5", "float8", "0.1", "DOUBLE"),
    ("date", "2024-02-03", "timestamp", "2024-02-03 04:05:06.7", "TIMESTAMP"),
    ("varchar(3)", "tea", "text", "coffee", "VARCHAR"),
    ("int", "7", "price", "1.5", "DECIMAL(13,3)"),
    ("int[]", "{7,NULL}", "numeric[]", "{1.5}", "DECIMAL(38,18)[]"),
]
NAMES = ", ".join(f"c{at}" for at in range(len(WIDER)))


def insert(key, place):
    return f"INSERT INTO orders VALUES ({key}, {', '.join(repr(it[place]) for it in WIDER)})"


def values(found):
    return sorted(tuple(row.values()) for row in found)


@pytest.mark.parametrize("value_format", ["avro", pytest.param("json", marks=pytest.mark.long)])
def test_a_wider_type_reaches_the_declaration_a_query_and_every_sink(kafka, db, tmp_path, value_format):
    columns = ", ".join(f"c{at} {it[0]}" for at, it in enumerate(WIDER))
    db(f"CREATE DOMAIN price AS numeric(6,3); CREATE TABLE orders (id int PRIMARY KEY, {columns}); {insert(1, 1)}")
    source = started(kafka, db, value_format=value_format)
    query = kafka.sql(
        "CREATE TABLE total AS SELECT 1 AS one, sum(c1) AS a, sum(c2) AS b, max(c7) AS c FROM orders GROUP BY 1"
    )
    urls = [f"{system}+{tmp_path}/{system}" for system in ("delta", "iceberg", "parquet")]
    sinks = [*(kafka.sink("orders", url) for url in urls), kafka.sink("orders", db.url, table="copy")]
    sinks.append(kafka.sink("total", db.url))
    for sink in sinks:
        sink.wait()
    db(insert(2, 1))
    alters = ", ".join(f"ALTER c{at} TYPE {it[2]}" for at, it in enumerate(WIDER))
    db(f"ALTER TABLE orders ALTER id TYPE numeric, {alters}")
    db(insert(10**20, 3))
    assert_equal(source, kafka, db)
    assert kafka.sql("SELECT * FROM orders LIMIT 0").types == ["DECIMAL(38,0)", *(it[-1] for it in WIDER)]
    for sink in sinks:
        sink.wait()
    wanted = sorted(db("SELECT * FROM orders"))
    assert [values(read_table(url, ["id"])) for url in urls] == 3 * [wanted]
    assert sorted(db("SELECT * FROM copy")) == [(*it[:-1], pytest.approx(jsonb(it[-1]))) for it in wanted]
    assert db("SELECT a, b, c FROM total") == db("SELECT sum(c1), sum(c2), max(c7) FROM orders")
    assert query.status().bad == 0
    late = kafka.sink("orders", f"parquet+{tmp_path}/late", name="late")
    late.wait()
    assert values(read_table(f"parquet+{tmp_path}/late", ["id"])) == wanted, "a new reader can read the old records"
    if value_format == "avro":
        subject = kafka.subject("orders-value")
        assert json.loads(subject.schema().text)["fields"][2]["type"][1]["scale"] == 2
        assert subject.compatibility() == "BACKWARD" and subject.check('"string"')


def jsonb(items):
    return [it and float(it) for it in items]


@pytest.mark.long
def test_old_records_keep_their_values_without_a_new_copy(kafka, db):
    db("CREATE TABLE orders (id int PRIMARY KEY, n numeric(4,1), day date)")
    db("INSERT INTO orders VALUES (1, 1.5, 'infinity')")
    source = started(kafka, db, recopy="manual")
    db("ALTER TABLE orders ALTER n TYPE numeric(8,3), ALTER day TYPE timestamp, ADD m int")
    db("INSERT INTO orders VALUES (2, 1.125, '2024-02-03 04:05', 7)")
    db("ALTER TABLE orders ALTER n TYPE numeric, ALTER m TYPE numeric; INSERT INTO orders VALUES (3, 1e-9, NULL, 0.5)")
    assert_equal(source, kafka, db, "id, n, day::text, m")


def test_a_numeric_that_a_decimal_cannot_hold_is_not_rounded(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    db("ALTER TABLE orders ALTER n TYPE numeric; UPDATE orders SET n = n / 3.0 WHERE id = 1")
    assert f"To copy that column as text, run RECOPY {db.name} orders DELETE TOPIC" in pause_reason(source)
    assert rows(kafka, "SELECT n FROM orders WHERE id = 1") == [(Decimal(1),)]
    source.recopy("orders", delete_topic=True)
    assert_equal(source, kafka, db, "id, n::text")


def test_a_wider_type_never_turns_off_the_checks_of_its_subject(kafka, db, monkeypatch):
    db(ORDERS)
    source, subject, request, levels = started(kafka, db), kafka.subject("orders-value"), Registry.request, set()

    def watched(registry, method, *arguments, **named):
        response = request(registry, method, *arguments, **named)
        if method == "PUT":  # a crash could come here
            levels.add(request(registry, "GET", "/config/orders-value", about="")["compatibilityLevel"])
        return response

    monkeypatch.setattr(Registry, "request", watched)
    for change in ("ALTER n TYPE numeric(12,2)", "ADD m int", "ALTER m TYPE numeric"):
        db(f"ALTER TABLE orders {change}; UPDATE orders SET n = n + 0.5")
        assert_equal(source, kafka, db)
    assert levels == {"BACKWARD"} and subject.versions() == [1, 2, 3, 4]
    kafka._client.registry.request("PUT", "/config", {"compatibility": "FULL"}, about="")
    assert subject.compatibility() == "FULL", "the subject still inherits its level"


@pytest.mark.long
@pytest.mark.parametrize("level", ["BACKWARD", "FULL"])
def test_it_respects_the_compatibility_of_the_subject_and_the_bytes_of_a_key(kafka, db, level):
    db(f"{ORDERS}; {ORDERS.replace('orders', 'items')}")
    source = started(kafka, db, "orders", "items")
    kafka.subject("orders-value").set_compatibility(level)
    db("ALTER TABLE orders ALTER n TYPE numeric; ALTER TABLE items ALTER id TYPE numeric(12,2)")
    pause_reason(source)
    reasons = {table.name: table.reason for table in source.status().tables}
    assert "do not fit the subject orders-value" in reasons["orders"] and "different bytes" in reasons["items"]
    assert all("DELETE TOPIC" in reason for reason in reasons.values())


def test_one_command_rebuilds_the_queries_and_sinks_after_any_other_change(kafka, other, db, tmp_path):
    db(ORDERS)
    source = started(kafka, db)
    kafka.sql("CREATE TABLE large AS SELECT id, n FROM orders WHERE id > 1")
    kafka.sql("CREATE TABLE best AS SELECT 1 AS one, max(n) AS n FROM large GROUP BY 1")
    kafka.sql("CREATE TABLE total AS SELECT 1 AS one, sum(n) AS n FROM orders GROUP BY 1")
    url = f"delta+{tmp_path}"
    sinks = [kafka.sink("orders", db.url, table="copy"), kafka.sink("large", url), kafka.sink("best", db.url)]
    for sink in sinks:
        sink.wait()
    db("ALTER TABLE orders ALTER n TYPE text USING 'x' || n, DROP CONSTRAINT orders_pkey, ADD PRIMARY KEY (id, n)")
    db("DELETE FROM orders WHERE id = 3")
    remedy = f"RECOPY {db.name} orders DELETE TOPIC"
    assert remedy in pause_reason(source)
    other.sql(remedy)
    source.wait()
    db("INSERT INTO orders VALUES (2, 'y')")
    source.wait()
    for sink in sinks:
        sink.wait()
    assert sorted(db("SELECT * FROM copy")) == [(1, "x1"), (2, "x2"), (2, "y")]
    assert values(read_table(url, ["id", "n"])) == [(2, "x2"), (2, "y")] and db("SELECT n FROM best") == [("y",)]
    assert "query total cannot read its new sources" in source.status().warning


@pytest.mark.long
def test_a_query_that_cannot_be_computed_again_keeps_its_result(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    kafka.sql("CREATE STREAM clicks (id INT); CREATE STREAM seen AS SELECT id, n FROM clicks JOIN orders USING (id)")
    with pytest.raises(ottla.SqlError, match="cannot be computed again because it has a stream; first run DROP STREAM"):
        source.recopy(delete_topic=True)
    assert_equal(source, kafka, db)


@pytest.mark.long
def test_a_query_does_not_start_over_a_result_that_a_failed_recopy_has_left(kafka, db, monkeypatch):
    db(ORDERS)
    source = started(kafka, db)
    query = kafka.sql("CREATE TABLE counts AS SELECT n, count(*) AS c FROM orders GROUP BY n")
    query.wait()
    delete = Link.delete_topic
    with monkeypatch.context() as patch, pytest.raises(ZeroDivisionError):
        patch.setattr(
            Link, "delete_topic", lambda link, it, **named: 1 / (it != "orders") and delete(link, it, **named)
        )
        source.recopy(delete_topic=True)
    db("UPDATE orders SET n = 9")
    source.resume()
    source.wait()
    assert "query counts has lost its state" in source.status().warning
    with pytest.raises(ottla.Error, match="is paused: RECOPY has deleted its result"):
        query.wait()
    source.recopy(delete_topic=True)
    source.wait()
    query.wait()
    assert rows(kafka, "FROM counts") == [(9, 3)]
