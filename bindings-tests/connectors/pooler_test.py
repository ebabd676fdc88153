"""Connectors behind a pooler, whose backends also serve the application."""

import contextlib

import psycopg
import pytest
from harness.postgres import PgBouncer
from sourcing import ORDERS, QUIET, refusal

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
