"""Helpers for the tests of the PostgreSQL source."""

import contextlib

import ottla
import pytest
from ottla.connectors.postgres import topics
from ottla.connectors.run import Run

QUIET = pytest.mark.filterwarnings("ignore:connector .*(WAL|generated|2 kB|also excludes|older rec):RuntimeWarning")
ORDERS = "CREATE TABLE orders (id int PRIMARY KEY, n int); INSERT INTO orders SELECT i, i FROM generate_series(1, 3) i"


def started(kafka, db, *tables, **options):
    source = kafka.source(db.url, *(tables or ["orders"]), **options)
    source.wait()
    return source


def pause_reason(source):
    with pytest.raises(ottla.Error, match="is paused") as caught:
        source.wait()
    return caught.value.message


def reported(source, state):
    """The reasons of the tables that the status shows in this state, by name."""
    return {table.name: table.reason for table in source.status().tables if table.state == state}


def published(db):
    return sorted(name for (name,) in db("SELECT prrelid::regclass::text FROM pg_publication_rel"))


def refusal(kafka, db, *tables, url=None, **options):
    """The error of CREATE, which must leave nothing behind."""
    before = kafka.topics()
    with pytest.raises(ottla.SqlError) as caught:
        kafka.source(url or db.url, *(tables or ["orders"]), **options)
    assert db("SELECT pubname FROM pg_publication") == [] and kafka.topics() == before
    return caught.value.reason


def changes(kafka, topic="orders"):
    """The operation and the key of each record."""
    records = kafka.topic(topic, key="json", value="bytes").read()
    return [(dict(record.headers)["ottla.source.op"].decode(), record.key) for record in records]


def rows(kafka, select):
    return [tuple(row) for row in kafka.sql(select)]


def assert_equal(source, kafka, db, columns="*", table="orders"):
    source.wait()
    select = f"SELECT {columns} FROM {table}"
    assert sorted(rows(kafka, select), key=repr) == sorted(db(select), key=repr), "the topic differs from the table"


def limit_steps(monkeypatch, count):
    monkeypatch.setattr(topics, "STEP_ROWS_MAX", count)


def after_commits(monkeypatch, hook):
    """Calls the hook with the position after each commit, on the thread of the source."""
    commit = Run.commit

    @contextlib.contextmanager
    def hooked(run, position):
        with commit(run, position) as out:
            yield out
        hook(position)

    monkeypatch.setattr(Run, "commit", hooked)


def once_in_copy(monkeypatch, action):
    """Runs the action after the first step of a copy of orders that has more steps."""
    pending = [action]

    def hook(position):
        if pending and (position["tables"]["orders"]["copy"] or {}).get("after"):
            pending.pop()()

    after_commits(monkeypatch, hook)
    return pending
