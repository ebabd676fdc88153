"""What a sink costs the other users of its database: locks, statements and rows in the catalog."""

import ottla
import pytest
from harness.postgres import PgBouncer
from harness.waiting import eventually

COUNT_ATTEMPTS = """
CREATE SEQUENCE attempts;
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM nextval('attempts'); RETURN NULL; END$$;
CREATE TRIGGER note BEFORE INSERT ON orders EXECUTE FUNCTION note()"""
SLEEP = """
CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); RETURN NULL; END';
CREATE TRIGGER slow AFTER INSERT ON orders EXECUTE FUNCTION slow()"""
SLEEPERS = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND datname = current_database()"


def orders(kafka, count):
    kafka.sql("CREATE STREAM orders (id BIGINT)")
    kafka.topic("orders", value="json").send_many({"id": id} for id in range(count))


@pytest.mark.parametrize(
    ("on_error", "reason", "attempts_max"),
    [("stop", "offset 0 of partition 0", 30), ("dead_letter", "refuses all .* rows", 2100)],
)
def test_the_search_for_refused_rows_is_bounded(kafka, db, on_error, reason, attempts_max):
    db(f"CREATE TABLE orders (id bigint CHECK (id < 0)); {COUNT_ATTEMPTS}")
    orders(kafka, 5000)
    sink = kafka.sink("orders", db.url, on_error=on_error)
    with pytest.raises(ottla.Error, match=f"is paused.*{reason}"):
        sink.wait(30)
    assert db("SELECT last_value FROM attempts")[0][0] <= attempts_max
    assert sink.status().bad == 0


def test_a_search_in_several_rounds_finds_each_refused_row_once(kafka, db, monkeypatch):
    monkeypatch.setattr("ottla.connectors.postgres.writing._SEARCH_STATEMENTS_MAX", 30)
    db("CREATE TABLE orders (id bigint CHECK (id >= 40 AND id % 50 > 0))")
    orders(kafka, 300)
    with pytest.warns(RuntimeWarning, match="45 bad records"):
        kafka.sink("orders", db.url).wait()
    assert db("SELECT id FROM orders") == [(id,) for id in range(40, 300) if id % 50]


@pytest.mark.parametrize("action", ["pause", "drop", "close"])
def test_stopping_a_sink_ends_its_statement_and_nothing_is_written_later(kafka, db, action):
    db(f"CREATE TABLE orders (id bigint); {SLEEP}")
    orders(kafka, 1)
    with PgBouncer(db.server) as pooler:
        sink = kafka.sink("orders", pooler.url(db.name) if action == "drop" else db.url)
        eventually(lambda: db(SLEEPERS))
        getattr(kafka if action == "close" else sink, action)()
        eventually(lambda: not db(SLEEPERS), "its statement still runs", seconds=10)
    assert db("SELECT id FROM orders") == []


def test_the_application_does_not_queue_behind_a_new_column(kafka, db):
    orders(kafka, 1)
    sink = kafka.sink("orders", db.url)
    sink.wait()
    with db.connect() as report:
        report.execute("SELECT FROM orders")
        kafka.sql("CREATE OR REPLACE STREAM orders (id BIGINT, item VARCHAR); INSERT INTO orders VALUES (1, 'tea')")
        eventually(lambda: db("SELECT 1 FROM pg_locks WHERE NOT granted") or sink.status().progress)
        db("SET lock_timeout = '5s'; SELECT FROM orders")
        waiting = f'waiting for a lock on table "public"."orders", which process {report.info.backend_pid} uses'
        eventually(lambda: waiting in str(sink.status()))
    sink.wait()
    assert db("SELECT * FROM orders") == [(0, None), (1, "tea")]


def test_a_sink_gives_up_its_rows_while_it_waits_for_one_of_the_application(kafka, db):
    kafka.sql("CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 0), (2, 0)")
    sink = kafka.sink("t", db.url)
    sink.wait()
    with db.connect() as application:
        application.execute("SELECT FROM t WHERE id = 2 FOR UPDATE")
        kafka.sql("INSERT INTO t VALUES (1, 1), (2, 1)")
        eventually(lambda: db("SELECT 1 FROM pg_locks WHERE NOT granted"))
        db("SET lock_timeout = '5s'; SELECT FROM t WHERE id = 1 FOR UPDATE")
    sink.wait()
    assert db("SELECT n FROM t") == [(1,), (1,)]


def test_a_step_creates_nothing_in_the_catalog(kafka, db):
    kafka.sql("CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 0)")
    sink = kafka.sink("t", db.url)
    sink.wait()
    db("""CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'a step ran DDL'; END$$;
          CREATE EVENT TRIGGER refuse ON ddl_command_start EXECUTE FUNCTION refuse()""")
    kafka.sql("INSERT INTO t VALUES (1, 1), (2, 2)")
    sink.wait()
    assert db("SELECT * FROM t ORDER BY id") == [(1, 1), (2, 2)]


def test_recopy_empties_our_own_table_and_keeps_its_grants_and_views(kafka, db):
    kafka.sql("CREATE TABLE t (id INT PRIMARY KEY, n INT, m INT); INSERT INTO t VALUES (1, 1, 1)")
    sink = kafka.sink("t", db.url)
    sink.wait()
    db("INSERT INTO t VALUES (9, 9, 9); CREATE VIEW v AS SELECT m FROM t; GRANT SELECT ON t TO PUBLIC")
    db("ALTER TABLE t ALTER n TYPE date USING NULL, DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (m)")
    sink.recopy()
    sink.wait()
    assert db("SELECT * FROM t, v") == [(1, 1, 1, 1)]
    assert db("SELECT has_table_privilege('public', 't', 'SELECT')") == [(True,)]
    db("COMMENT ON TABLE t IS NULL")
    sink.recopy()
    with pytest.raises(ottla.Error, match="empties only the tables that it has created"):
        sink.wait()
    assert db("SELECT * FROM t") == [(1, 1, 1)]


def test_a_sink_leaves_the_rows_of_a_table_that_inherits_from_its_target(kafka, db):
    kafka.sql("CREATE TABLE t (id INT PRIMARY KEY, n INT) WITH (key_format = 'json'); INSERT INTO t VALUES (1, 1)")
    sink = kafka.sink("t", db.url)
    sink.wait()
    db("CREATE TABLE archive () INHERITS (t); INSERT INTO archive VALUES (1, 0), (2, 2); ALTER TABLE t ADD UNIQUE (n)")
    kafka.topic("t", key="json").send(None, key=1).result()
    sink.wait()
    assert db("SELECT * FROM t ORDER BY id") == [(1, 0), (2, 2)]
    sink.recopy()
    with pytest.raises(ottla.Error, match="archive inherits from.*RECOPY has changed nothing"):
        sink.wait()
    assert db("SELECT count(*) FROM archive") == [(2,)]
