"""A sink into PostgreSQL."""

import datetime
import decimal
import math
import subprocess
import threading
import uuid

import ottla
import psycopg
import pytest
from harness.waiting import eventually
from ottla.connectors.postgres import target, writing


def reason_of(connector):
    with pytest.raises(ottla.Error, match="is paused") as caught:
        connector.wait()
    return caught.value.message


def test_a_stream_is_appended_once_across_restarts(cluster, db):
    for round in range(3):
        with ottla.connect(cluster.bootstrap_servers) as kafka:
            kafka.sql("CREATE STREAM IF NOT EXISTS orders (id BIGINT, item VARCHAR) WITH (partitions = 3)")
            kafka.topic("orders", value="json").send_many({"id": 100 * round + n, "item": "tea"} for n in range(100))
            kafka.sink("orders", db.url, tasks=2).wait()
    assert db("SELECT id FROM orders ORDER BY id") == [(n,) for n in range(300)]


def test_a_table_is_upserted_and_deleted_by_its_key(kafka, db):
    kafka.sql("CREATE TABLE stock (id BIGINT PRIMARY KEY, n INTEGER) WITH (key_format = 'json', partitions = 2)")
    stock = kafka.topic("stock", key="json", value="json")
    sink = kafka.sink("stock", db.url, table="inventory", commit="1h")
    sink.wait()
    for key, n in [(1, 1), (2, 2), (1, 3), (3, 4), (3, None), (4, None)]:
        stock.send(n and {"n": n}, key=key)
    sink.wait()
    assert db("SELECT * FROM inventory ORDER BY id") == [(1, 3), (2, 2)]
    for key, n in [(1, None), (2, None), (2, 5)]:
        stock.send(n and {"n": n}, key=key)
    sink.wait()
    assert db("SELECT * FROM inventory") == [(2, 5)]


VALUES = [
    ("BOOLEAN", "true", True),
    ("UTINYINT", "255", 255),
    ("UBIGINT", "18446744073709551615", 2**64 - 1),
    ("HUGEINT", "9" * 38, 10**38 - 1),
    ("DECIMAL(4,4)", "-0.0001", decimal.Decimal("-0.0001")),
    ("FLOAT", "'-inf'", -math.inf),
    ("DOUBLE", "0.1::DOUBLE + 0.2::DOUBLE", 0.1 + 0.2),
    ("VARCHAR", "''", ""),
    ("VARCHAR", r"'\.'", "\\."),
    ("VARCHAR", "'a,\"b\"' || chr(10) || chr(13) || 'NULL ü '", 'a,"b"\n\rNULL ü '),
    ("VARCHAR", "NULL", None),
    ("BLOB", r"'\x00\xFF'", b"\0\xff"),
    ("BLOB", "''", b""),
    ("UUID", f"'{uuid.UUID(int=7)}'", uuid.UUID(int=7)),
    ("JSON", """'{"a": [1.5, null]}'""", {"a": [1.5, None]}),
    ("DATE", "'0001-01-01'", datetime.date.min),
    ("TIME", "'23:59:59.999999'", datetime.time.max),
    ("TIMESTAMP", "'2026-01-02 03:04:05.000006'", datetime.datetime(2026, 1, 2, 3, 4, 5, 6)),
    ("TIMESTAMPTZ", "'2026-01-02 03:00+02'", datetime.datetime(2026, 1, 2, 1, tzinfo=datetime.UTC)),
    ("TIMESTAMP_NS", "'2026-01-02 03:04:05.000000006'", "2026-01-02 03:04:05.000000006"),
    ("STRUCT(a INTEGER[], b VARCHAR)", "{'a': [1, NULL], 'b': 'x'}", {"a": [1, None], "b": "x"}),
]


def test_each_type_arrives_as_it_is(kafka, db):
    db(f"ALTER DATABASE {db.name} SET DateStyle = 'German, DMY'; ALTER DATABASE {db.name} SET TimeZone = 'Asia/Tokyo'")
    kafka.sql(f"CREATE STREAM every ({', '.join(f'c{at} {type}' for at, (type, _, _) in enumerate(VALUES))})")
    kafka.sql(f"INSERT INTO every VALUES ({', '.join(sql for _, sql, _ in VALUES)})")
    kafka.sql(r"CREATE STREAM one (text VARCHAR); INSERT INTO one VALUES ('\.'), (NULL), ('')")
    kafka.sink("every", db.url).wait()
    kafka.sink("one", db.url).wait()
    db(f"ALTER DATABASE {db.name} RESET ALL")
    assert db("SELECT * FROM every") == [tuple(value for _, _, value in VALUES)]
    assert db("SELECT * FROM one") == [("\\.",), (None,), ("",)]


def test_times_beyond_pythons_arrive_as_they_are(kafka, db):
    kafka.sql("CREATE STREAM times (d DATE, t TIMESTAMP)")
    kafka.sql("INSERT INTO times VALUES ('infinity', '-infinity'), ('0044-03-15 (BC)', '0044-03-15 (BC) 12:00:00')")
    kafka.sink("times", db.url).wait()
    assert db("SELECT d::text, t::text FROM times") == [
        ("infinity", "-infinity"),
        ("0044-03-15 BC", "0044-03-15 12:00:00 BC"),
    ]


def test_new_and_wider_columns_reach_the_table_and_a_dropped_one_stays(kafka, db):
    kafka.sql("CREATE TABLE t (id INTEGER PRIMARY KEY, n INTEGER, old VARCHAR) WITH (key_format = 'json')")
    kafka.sql("INSERT INTO t VALUES (1, 1, 'a'), (2, 2, 'b')")
    sink = kafka.sink("t", db.url)
    sink.wait()
    kafka.sql("CREATE OR REPLACE TABLE t (id BIGINT PRIMARY KEY, n BIGINT, new DATE) WITH (key_format = 'json')")
    kafka.sql("INSERT INTO t VALUES (2, 5000000000, '2026-01-01')")
    sink.wait()
    assert db("SELECT * FROM t ORDER BY id") == [(1, 1, "a", None), (2, 5 * 10**9, None, datetime.date(2026, 1, 1))]


@pytest.mark.parametrize(
    ("table", "message"),
    [
        ("(id bigint PRIMARY KEY, n integer)", 'n of table "public"."t" is integer.*ALTER "n" TYPE bigint'),
        ("(id bigint PRIMARY KEY, n double precision)", "cannot hold every BIGINT"),
        ("(id bigint PRIMARY KEY, price numeric(10, 1))", r"TYPE numeric\(10,2\)"),
        ("(id bigint PRIMARY KEY, at timestamp(0))", "cannot hold every TIMESTAMP"),
        ("(id bigint PRIMARY KEY, item varchar(5))", "cannot hold every VARCHAR"),
        ('(id bigint PRIMARY KEY, "N" bigint)', 'has a column "N", but the rows have "n"'),
        ("(id bigint PRIMARY KEY, n bigint)", 'has no column price, at, item.*ADD "price" numeric'),
        ("(id bigint, n bigint PRIMARY KEY)", r'ADD UNIQUE \("id"\)'),
        ("(id bigint PRIMARY KEY, n bigint REFERENCES t)", "foreign key.*also for the application.*DROP CONSTRAINT"),
    ],
)
def test_a_table_that_would_alter_rows_is_refused_before_anything_changes(kafka, db, table, message):
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT, price DECIMAL(10, 2), at TIMESTAMP, item VARCHAR)")
    db(f"CREATE TABLE t {table}")
    with pytest.raises(ottla.SqlError, match=message):
        kafka.sink("t", db.url)
    assert len(kafka.sql("SHOW CONNECTORS")) == 0
    assert db("SELECT to_regclass('_ottla_offsets')") == [(None,)]


def test_an_existing_table_keeps_its_wider_and_its_own_columns(kafka, db):
    db("CREATE TABLE t (id numeric UNIQUE, n double precision, own text DEFAULT 'kept')")
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n FLOAT); INSERT INTO t VALUES (1, 0.1)")
    kafka.sink("t", db.url).wait()
    assert db("SELECT id, n = 0.1::real, own FROM t") == [(1, True, "kept")]


def test_rows_that_postgres_refuses_become_dead_letters(kafka, db):
    db("CREATE TABLE orders (id bigint CHECK (id % 40 <> 7), item text)")
    kafka.sql("CREATE STREAM orders (id BIGINT, item VARCHAR)")
    kafka.topic("orders", value="json").send_many({"id": n, "item": "\0" if n == 50 else ""} for n in range(100))
    with pytest.warns(RuntimeWarning, match="4 bad records"):
        kafka.sink("orders", db.url, name="s").wait()
    assert db("SELECT id FROM orders") == [(n,) for n in range(100) if n not in (7, 47, 50, 87)]
    letters = [dict(record.headers) for record in kafka.topic("s_dead_letters").read()]
    assert [int(it["ottla.sql.offset"]) for it in letters] == [7, 47, 50, 87]
    assert b"orders_id_check" in letters[0]["ottla.sql.reason"]


def test_a_column_may_be_named_rowid(kafka, db):
    db("CREATE TABLE s (rowid bigint CHECK (rowid <> 8))")
    kafka.sql("CREATE STREAM s (rowid BIGINT); INSERT INTO s VALUES (7), (8), (NULL)")
    with pytest.warns(RuntimeWarning, match="1 bad record"):
        kafka.sink("s", db.url).wait()
    assert db("SELECT * FROM s") == [(7,), (None,)]
    kafka.sql(
        "CREATE TABLE t (id INT PRIMARY KEY, rowid BIGINT); INSERT INTO t VALUES (1, 7), (2, NULL), (1, 8), (3, 7)"
    )
    kafka.sink("t", db.url).wait()
    assert db("SELECT * FROM t ORDER BY id") == [(1, 8), (2, None), (3, 7)]


def test_a_null_key_is_refused_because_an_upsert_would_not_find_it(kafka, db):
    db("CREATE TABLE t (item text UNIQUE, n bigint)")
    kafka.sql("CREATE STREAM s (item VARCHAR); CREATE TABLE t AS SELECT item, count(*) AS n FROM s GROUP BY item")
    kafka.sql("INSERT INTO s VALUES (NULL)")
    assert "its key has a NULL" in reason_of(kafka.sink("t", db.url))


def test_row_security_cannot_hide_a_row_from_a_delete(kafka, db):
    db("""CREATE USER limited PASSWORD 'limited'; GRANT CREATE ON SCHEMA public TO limited;
          CREATE TABLE t (id int PRIMARY KEY, n int); GRANT ALL ON t TO limited; INSERT INTO t VALUES (1, 1);
          ALTER TABLE t ENABLE ROW LEVEL SECURITY""")
    kafka.sql("CREATE TABLE t (id INT PRIMARY KEY, n INT) WITH (key_format = 'json')")
    kafka.topic("t", key="json").send(None, key=1)
    assert "row-level security" in reason_of(kafka.sink("t", db.url.replace("postgres@", "limited:limited@")))


def test_an_unlogged_table_is_refused_because_a_crash_empties_it(kafka, db):
    db("CREATE UNLOGGED TABLE orders (id bigint)")
    kafka.sql("CREATE STREAM orders (id BIGINT)")
    with pytest.raises(ottla.SqlError, match="SET LOGGED"):
        kafka.sink("orders", db.url)


@pytest.mark.parametrize(
    "change", ["ALTER TABLE s ALTER price TYPE numeric(9, 1)", "DELETE FROM s; DELETE FROM _ottla_offsets"]
)
def test_a_change_of_the_table_in_the_middle_of_a_step_alters_and_loses_no_row(kafka, db, monkeypatch, change):
    def write(*arguments):
        monkeypatch.undo()
        db(change)
        return writing.Writer.write(*arguments)

    kafka.sql("CREATE STREAM s (price DECIMAL(10, 2)); INSERT INTO s VALUES (1.5)")
    sink = kafka.sink("s", db.url)
    sink.wait()
    monkeypatch.setattr(writing.Writer, "write", write)
    kafka.sql("INSERT INTO s VALUES (2.25)")
    sink.wait()
    assert db("SELECT price FROM s") == [(1.5,), (2.25,)]


@pytest.mark.parametrize("isolation", ["read committed", "serializable"])
def test_a_sink_sees_the_tables_that_another_task_creates_while_it_waits(kafka, db, isolation):
    [(name,)] = db("SELECT current_database()")
    db(f"ALTER DATABASE {name} SET default_transaction_isolation = '{isolation}'")
    kafka.sql("CREATE STREAM s (id BIGINT); INSERT INTO s VALUES (1)")
    with psycopg.connect(db.url) as other:
        other.execute("""SELECT pg_advisory_xact_lock(hashtextextended('"public"."_ottla_offsets"', 0))""")
        sink = kafka.sink("s", db.url)
        eventually(lambda: db("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"))
        other.execute("CREATE TABLE s (id bigint)")
        columns = "target regclass, source text, next_offset bigint, PRIMARY KEY (target, source)"
        other.execute(f"CREATE TABLE _ottla_offsets ({columns})")
    sink.wait()
    assert db("SELECT id FROM s") == [(1,)]


def test_a_target_that_refuses_every_row_pauses_the_sink(kafka, db):
    db("CREATE TABLE orders (id bigint, needed text NOT NULL)")
    kafka.topic("orders", value="json").send_many({"id": n} for n in range(20))
    sink = kafka.sink("orders", db.url)
    assert "refuses all 20 rows" in reason_of(sink)
    db("ALTER TABLE orders DROP needed")
    sink.resume()
    sink.wait()
    assert db("SELECT count(*) FROM orders") == [(20,)] and sink.status().bad == 0


def test_a_refused_change_of_a_table_stops_the_sink(kafka, db):
    db("CREATE TABLE t (id bigint PRIMARY KEY, n bigint CHECK (n > 0))")
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n BIGINT); INSERT INTO t VALUES (1, 1), (2, 2), (2, -1)")
    sink = kafka.sink("t", db.url)
    assert "offset 2 of partition 0 of topic t is bad: Postgres refuses it" in reason_of(sink)
    db("ALTER TABLE t DROP CONSTRAINT t_n_check")
    kafka.sink("t", db.url).wait()  # running it again resumes it
    assert db("SELECT * FROM t ORDER BY id") == [(1, 1), (2, -1)]


def test_a_restored_table_catches_up_and_a_dropped_one_is_filled_again(kafka, db):
    orders = kafka.topic("orders", value="json")
    orders.send_many([{"id": 1}])
    sink = kafka.sink("orders", db.url)
    sink.wait()
    dump = subprocess.check_output(db.server.command("pg_dump", "--clean", database=db.name), text=True)
    orders.send_many([{"id": 2}])
    sink.wait()
    db.server.psql(dump, db.name)
    orders.send_many([{"id": 3}])
    sink.wait()
    assert db("SELECT id FROM orders") == [(1,), (2,), (3,)]
    assert "continues from the offsets in its target" in sink.status().warning
    db("DROP TABLE orders")
    orders.send_many([{"id": 4}])
    sink.wait()
    assert db("SELECT id FROM orders") == [(1,), (2,), (3,), (4,)]


def test_a_sink_that_is_created_again_continues_unless_the_topic_is_another(kafka, db):
    for n in (1, 2):
        kafka.topic("orders", value="json").send({"id": n})
        sink = kafka.sink("orders", db.url)
        sink.wait()
        sink.drop()
    assert db("SELECT id FROM orders") == [(1,), (2,)]
    kafka.delete_topic("orders")
    kafka.topic("orders", value="json").send_many({"id": n} for n in range(5))
    with pytest.raises(ottla.SqlError, match="another topic that was also named orders"):
        kafka.sink("orders", db.url)


@pytest.mark.parametrize("moment", ["_export", "_store_offsets"])
def test_a_zombie_neither_doubles_rows_nor_blocks_its_successor(kafka, other, db, monkeypatch, moment):
    """The zombie stalls before its transaction, or in it with the locks."""
    stalled, woken, ended, real = threading.Event(), threading.Event(), [], getattr(target._Table, moment)
    commit = target._Table.commit

    def stall(*arguments):
        if not stalled.is_set():
            stalled.set()
            woken.wait()
        return real(*arguments)

    def note(*arguments):
        try:
            commit(*arguments)
        finally:
            ended.append(True)

    monkeypatch.setattr(target._Table, moment, stall)
    monkeypatch.setattr(target._Table, "commit", note)
    kafka.topic("orders", value="json").send_many({"id": n} for n in range(10))
    kafka.sink("orders", db.url)
    assert stalled.wait(60)
    successor = other.sink("orders", db.url)
    successor.wait(20)
    woken.set()
    eventually(lambda: len(ended) == 2)
    successor.wait()
    assert db("SELECT id FROM orders") == [(n,) for n in range(10)]


def test_it_retries_while_postgres_is_down(kafka, db):
    orders = kafka.topic("orders", value="json")
    orders.send({"id": 1})
    sink = kafka.sink("orders", db.url)
    sink.wait()
    db.server.crash()
    orders.send({"id": 2})
    eventually(lambda: "Connection refused" in (sink.status().reason or ""))
    db.server.start()
    sink.wait()
    assert db("SELECT id FROM orders") == [(1,), (2,)]


def test_a_missing_privilege_gets_its_grant(kafka, db, monkeypatch):
    db("CREATE USER guest PASSWORD 'guest-password'")
    kafka.topic("orders", value="json").send({"id": 1})
    url = db.url.replace("postgres@", "guest:guest-password@")
    with pytest.raises(ottla.SqlError, match='GRANT CREATE ON SCHEMA "public" TO "guest"'):
        kafka.sink("orders", url)
    with pytest.raises(ottla.SqlError, match="authentication failed") as caught:
        kafka.sink("orders", url.replace("guest-password", "wrong-password"))
    assert "wrong-password" not in str(caught.value)
