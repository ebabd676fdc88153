"""Connectors behind a pooler, whose backends also serve the application."""

import contextlib
import threading

import psycopg
import pytest
from harness.postgres import PgBouncer
from harness.waiting import eventually
from ottla.connectors.endpoint import Endpoint
from ottla.connectors.postgres import connection, session, target
from processes import Processes
from sourcing import ORDERS, QUIET, assert_equal, refusal

pytestmark = QUIET

STATE = """
SELECT pg_backend_pid(), (SELECT array_agg(name || ' = ' || setting ORDER BY name) FROM pg_settings),
  (SELECT count(*) FROM pg_prepared_statements), (SELECT count(*) FROM pg_class WHERE relpersistence = 't'),
  (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'), (SELECT count(*) FROM pg_listening_channels())"""


@contextlib.contextmanager
def unharmed(db, mode="transaction", **settings):
    """Yields the URL of a pool with one backend, which must be the same afterwards. The pooler resets nothing."""

    def state():
        with psycopg.connect(url, autocommit=True) as application:
            return application.execute(STATE).fetchone()

    for setting in ("statement_timeout = '1min'", "DateStyle = 'German'", "client_encoding = 'LATIN1'"):
        db(f"ALTER DATABASE {db.name} SET {setting}")
    with PgBouncer(db.server, mode, default_pool_size=1, server_reset_query="", **settings) as pooler:
        url = pooler.url(db.name)
        before = state()
        yield url
        assert state() == before, "the application's backend has changed"


@pytest.mark.parametrize(("mode", "ignored"), [("transaction", ""), ("session", ""), ("transaction", "replication")])
def test_a_source_is_refused_by_a_pooler_without_replication_and_leaves_nothing(kafka, db, mode, ignored):
    db(ORDERS)
    with unharmed(db, mode, ignore_startup_parameters=ignored) as url:
        assert "use the host and the port of the database itself" in refusal(kafka, db, url=url)


@pytest.mark.parametrize("mode", ["transaction", "session"])
def test_a_sink_writes_through_a_pooler_and_leaves_nothing(kafka, db, mode):
    kafka.sql("CREATE TABLE t (id INT PRIMARY KEY, day DATE); INSERT INTO t VALUES (1, '2026-01-02')")
    with unharmed(db, mode) as url:
        sink = kafka.sink("t", url)
        sink.wait()
        kafka.sql("INSERT INTO t VALUES (2, '2026-03-04')")
        sink.wait()
        sink.drop()
    assert db("SELECT id, to_char(day, 'MM-DD') FROM t ORDER BY id") == [(1, "01-02"), (2, "03-04")]


@pytest.mark.long
def test_a_killed_sink_leaves_nothing(cluster, kafka, db, tmp_path):
    db("CREATE TABLE t (id int PRIMARY KEY, n int)")
    kafka.sql("CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 1)")
    with unharmed(db) as url, Processes(cluster.bootstrap_servers, tmp_path) as processes:
        processes.start("sink", "t", url + "?application_name=copier")
        eventually(lambda: db("SELECT id FROM t"))
        kafka.connector("t_postgresql").wait()


def test_a_source_runs_on_backends_of_its_own_if_the_pooler_passes_replication(kafka, db, monkeypatch):
    """PgBouncer does that from version 1.23 on."""

    def connect(endpoint, **parameters):
        return connection.connect(Endpoint.of("source", db.url) if parameters else endpoint, **parameters)

    monkeypatch.setattr(session, "connect", connect)
    db(ORDERS)
    with unharmed(db) as url:
        source = kafka.source(url, "orders")
        assert_equal(source, kafka, db)
        named = "SELECT DISTINCT backend_type FROM pg_stat_activity WHERE starts_with(application_name, 'ottla_')"
        assert db(named) == [("walsender",)], "a successor would end a backend of the pool"
        source.drop()
    assert db("SELECT pubname FROM pg_publication") == []


def test_a_new_owner_does_not_end_a_pooled_backend(kafka, other, db, monkeypatch):
    """The former owner could commit first, and the signal would then reach the application."""
    woken, store = threading.Event(), target._Table._store_offsets
    stalled = "SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND granted AND mode = 'ExclusiveLock'"

    def stall(*arguments):
        monkeypatch.undo()
        woken.wait(120)
        return store(*arguments)

    monkeypatch.setattr(target._Table, "_store_offsets", stall)
    kafka.sql("CREATE STREAM s (id INT); INSERT INTO s VALUES (1)")
    with PgBouncer(db.server) as pooler:
        kafka.sink("s", pooler.url(db.name))
        eventually(lambda: target._Table._store_offsets is store)
        before = db(stalled)
        successor = other.sink("s", pooler.url(db.name))
        eventually(lambda: "waiting for a lock" in str(successor.status()))
        after = db(stalled)
        woken.set()
        assert after == before, "a pooled backend was ended"
        successor.wait()
    assert db("SELECT id FROM s") == [(1,)]


def test_verify_reads_both_ends_through_a_pooler_and_leaves_nothing(kafka, db):
    db(f"{ORDERS}; ALTER TABLE orders ADD day date DEFAULT '2026-01-02'")
    kafka.source(db.url, "orders").wait()
    with unharmed(db) as url:
        sink = kafka.sink("orders", url, table="copy")
        result = kafka.verify(url, url)
        sink.drop()
    assert result and result["orders"].rows == 3, result
