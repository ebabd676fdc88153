"""A table of a PostgreSQL source pauses alone, and a table without a key is a stream of changes."""

import collections
import itertools
import signal

import pytest
from harness.postgres import PASSWORD, Postgres
from harness.waiting import eventually
from ottla.connectors.endpoint import Unavailable
from ottla.connectors.postgres import keyless
from ottla.sql.runtime import feed
from ottla.sql.runtime.pipeline import Paused
from sourcing import (
    ORDERS,
    QUIET,
    after_commits,
    assert_equal,
    changes,
    limit_steps,
    pause_reason,
    published,
    reported,
    rows,
    started,
)

pytestmark = QUIET
ITEMS = "CREATE TABLE items (id int PRIMARY KEY, price numeric(5, 2)); INSERT INTO items VALUES (1, 1), (2, 2)"
LOGS = "CREATE TABLE logs (n int, price numeric(5, 2)); ALTER TABLE logs REPLICA IDENTITY FULL"


def is_released(db, lsn):
    return db("SELECT confirmed_flush_lsn > %s FROM pg_replication_slots WHERE database = %s", [lsn, db.name])[0][0]


def now(db):
    return db("SELECT pg_current_wal_insert_lsn()")[0][0]


def assert_same_rows(source, kafka, db, columns="n, price"):
    """The query is the one of the reference."""
    source.wait()
    newest = "_generation = (SELECT max(_generation) FROM logs)"
    found = rows(kafka, f"SELECT {columns}, sum(_diff) FROM logs WHERE {newest} GROUP BY ALL HAVING sum(_diff) <> 0")
    wanted = collections.Counter(db(f"SELECT {columns} FROM logs"))
    assert {row[:-1]: row[-1] for row in found} == wanted, "the stream differs from the table"


def crash_after_commits(monkeypatch, is_wanted, action=lambda: None):
    """Ends the run once after each commit whose position is new and wanted."""
    seen = []

    def hook(position):
        if (mark := is_wanted(position)) and mark not in seen:
            seen.append(mark)
            action()
            raise Unavailable("a crash")

    after_commits(monkeypatch, hook)
    return seen


def test_a_bad_table_pauses_alone_releases_the_slot_and_is_copied_when_the_cause_is_gone(kafka, db):
    user = f"{db.name}_reader"
    db(f"""{ORDERS}; {ITEMS}; CREATE PUBLICATION dba FOR TABLE orders, items;
        CREATE ROLE {user} LOGIN REPLICATION PASSWORD '{PASSWORD}'; GRANT SELECT ON orders, items TO {user}""")
    source = kafka.source(db.server.url(db.name, user), "orders", "items", publication="dba")
    source.wait()
    again = f"{ITEMS}; GRANT SELECT ON items TO {user}; ALTER PUBLICATION dba ADD TABLE items"
    for key, (harm, said, fix) in enumerate(
        [
            ("UPDATE items SET price = 'NaN' WHERE id = 1", "cannot hold NaN", "UPDATE items SET price = 3"),
            (f"REVOKE SELECT ON items FROM {user}", "may not read items", f"GRANT SELECT ON items TO {user}"),
            ("DROP TABLE items", "has no table items", again),
            ("ALTER TABLE items ALTER price TYPE bool USING true", "has changed from", f"DROP TABLE items; {again}"),
        ],
        10,
    ):
        db(f"INSERT INTO orders VALUES ({key}, 0); {harm}; INSERT INTO orders VALUES (-{key}, 0)")
        lsn = now(db)
        db("UPDATE orders SET n = n + 1 WHERE id = 1")
        assert said in pause_reason(source) and "Its changes since LSN " in reported(source, "paused")["items"]
        assert source.status().state == "running" and changes(kafka)[-3:-1] == [("insert", key), ("insert", -key)]
        eventually(lambda: is_released(db, lsn), "the slot is held")  # noqa: B023
        db(f"{fix}; DELETE FROM items WHERE id = 2")
        if "NaN" in harm:
            source.resume()
        assert_equal(source, kafka, db, table="items")
        assert source.status().tables == ()
    assert len(changes(kafka)) == 3 + 4 * 3


def test_a_bad_row_in_a_copy_pauses_only_its_table(kafka, db, monkeypatch):
    db(f"{ORDERS}; {ITEMS}; INSERT INTO items VALUES (3, 'NaN'), (4, 4)")
    limit_steps(monkeypatch, 2)
    source = kafka.source(db.url, "items", "orders", recopy="manual")
    assert "table items is paused: the row with key 3" in pause_reason(source) and len(changes(kafka)) == 3
    db("UPDATE items SET price = 3 WHERE id = 3")
    source.resume()
    assert_equal(source, kafka, db, table="items")


def test_a_table_that_has_lost_its_key_while_the_source_was_stopped_pauses_alone(kafka, db):
    db(f"{ORDERS}; {ITEMS}; ALTER TABLE items REPLICA IDENTITY FULL")
    source = started(kafka, db, "orders", "items")
    source.pause()
    db("UPDATE items SET price = 3; ALTER TABLE items DROP CONSTRAINT items_pkey; DELETE FROM orders WHERE id = 1")
    source.resume()
    assert "table items is paused: it has lost its primary key" in pause_reason(source)
    assert changes(kafka)[-1] == ("delete", 1)
    db("ALTER TABLE items ADD PRIMARY KEY (id)")
    assert_equal(source, kafka, db, table="items")


def test_deleted_topics_share_one_wait_for_the_metadata(kafka, db, monkeypatch):
    db(f"{ORDERS}; {ITEMS}")
    source, describe, missed = started(kafka, db, "orders", "items"), feed.Link.describe, []

    def noted(link, topic):
        try:
            return describe(link, topic)
        except Paused:
            missed.append(topic)
            raise

    monkeypatch.setattr(feed.Link, "describe", noted)
    source.pause()
    for topic in ("orders", "items"):
        kafka.delete_topic(topic)
    source.resume()
    assert "topic orders was deleted" in pause_reason(source) and len(reported(source, "paused")) == 2
    source.recopy(delete_topic=True)
    assert_equal(source, kafka, db)
    assert missed == [], "each deleted topic holds up the other tables"


@pytest.mark.filterwarnings("ignore:.*dead_letters")
@pytest.mark.parametrize("table", ["logs", "items"])
def test_a_table_that_no_copy_may_restore_holds_the_slot_and_gets_each_change_once(kafka, db, monkeypatch, table):
    db(f"{ORDERS}; {LOGS}; {ITEMS}")
    options = {"recopy": "manual" if table == "items" else "auto"}
    source = started(kafka, db, "orders", table, **options)
    limit_steps(monkeypatch, 2)
    db(f"INSERT INTO {table} VALUES (10, 1), (11, 1), (12, 'NaN'), (13, 1); INSERT INTO orders VALUES (4, 0)")
    lsn = now(db)
    db(f"INSERT INTO orders VALUES (5, 0); INSERT INTO {table} SELECT generate_series(14, 18), 1")
    assert "The slot keeps its changes since LSN" in pause_reason(source)
    source.resume()
    assert "cannot hold NaN" in pause_reason(source) and not is_released(db, lsn), "the slot was released"

    crashes = crash_after_commits(monkeypatch, lambda it: (it["tables"][table]["gap"] or {}).get("count"))
    source = started(kafka, db, "orders", table, on_error="dead_letter", **options)
    records = kafka.topic(table, value="registry").read()
    assert [key for it in records if (key := next(iter(it.value.values()))) >= 10] == [10, 11, *range(13, 19)]
    assert len(crashes) > 1 and changes(kafka)[3:] == [("insert", 4), ("insert", 5)]
    eventually(lambda: is_released(db, lsn))


@pytest.mark.thorough
def test_a_held_slot_lets_the_server_shut_down_and_recopy_accepts_the_loss(kafka, db):
    with Postgres() as server:
        db = type(db)(server, "postgres")
        db(f"{ORDERS}; {LOGS}; INSERT INTO logs VALUES (1, 1)")
        source = started(kafka, db, "orders", "logs")
        db("ALTER TABLE logs REPLICA IDENTITY DEFAULT")
        assert "to accept their loss, run RECOPY postgres logs" in pause_reason(source)
        eventually(lambda: published(db) == ["orders"])
        db("UPDATE logs SET n = 2; ALTER TABLE logs REPLICA IDENTITY FULL; DELETE FROM orders")
        lsn = now(db)
        assert "some of its changes are lost" in pause_reason(source)
        server.process.send_signal(signal.SIGINT)
        server.process.wait(20)
        server.start()
        assert not is_released(db, lsn)
        source.recopy("logs")
        assert_same_rows(source, kafka, db)
        eventually(lambda: is_released(db, lsn))
        source.drop()


# --- Tables without a key


def test_a_table_without_a_key_is_a_stream_that_gives_its_rows(kafka, db, monkeypatch):
    monkeypatch.setattr(keyless, "_REPEATS_MAX", 2)
    db(f"{LOGS}; INSERT INTO logs VALUES (1, 1), (1, 1), (2, NULL), (NULL, NULL), (5, 5), (5, 5), (5, 5)")
    source = started(kafka, db, "logs")
    db("UPDATE logs SET n = 3 WHERE n = 2; DELETE FROM logs WHERE ctid = '(0,1)'; INSERT INTO logs VALUES (4, 4)")
    assert_same_rows(source, kafka, db)
    found = rows(kafka, "SELECT _op, _diff, n FROM logs ORDER BY rowoffset")
    assert found[5:] == [("update_old", -1, 2), ("update_new", 1, 3), ("delete", -1, 1), ("insert", 1, 4)]
    for ddl in ("TRUNCATE logs", "INSERT INTO logs VALUES (1, 1)", "ALTER TABLE logs ALTER n TYPE int USING n + 1"):
        db(ddl)
        assert_same_rows(source, kafka, db)
    assert [op for op, _ in changes(kafka, "logs")[9:]] == ["truncate", "insert", "truncate", "copy"]


def test_the_copy_of_a_table_without_a_key_is_exactly_once_under_crashes_and_writes(kafka, db, monkeypatch):
    db(f"{LOGS}; INSERT INTO logs SELECT i % 20, 1 FROM generate_series(1, 40) i")
    limit_steps(monkeypatch, 12)
    numbers = itertools.count(1)

    def write():
        n = next(numbers)
        db(f"""DELETE FROM logs WHERE ctid = (SELECT min(ctid) FROM logs WHERE n = {n}); ALTER TABLE logs ADD c{n} int;
            UPDATE logs SET price = price + 1 WHERE n % 3 = {n % 3};
            INSERT INTO logs SELECT generate_series(1, 5), 1""")

    crashes = crash_after_commits(monkeypatch, lambda it: (it["tables"]["logs"]["copy"] or {}).get("after"), write)
    assert_same_rows(started(kafka, db, "logs"), kafka, db)
    assert len(crashes) > 2 and rows(kafka, "SELECT count(DISTINCT _generation) FROM logs") == [(1,)]


def test_a_table_without_a_key_that_is_dropped_holds_the_slot_only_if_it_has_lost_changes(kafka, db):
    db(f"{ORDERS}; {LOGS}; {LOGS.replace('logs', 'events')}; {LOGS.replace('logs', 'idle')}")
    db(LOGS.replace("logs", "moved"))
    source = started(kafka, db, "*", prefix="")
    db("INSERT INTO logs VALUES (1, 1); DROP TABLE logs")
    source.wait()
    assert changes(kafka, "logs") == [("insert", None)] and [*reported(source, "left_out")] == ["logs"]
    source.pause()
    db("INSERT INTO events VALUES (1, 1); DROP TABLE events, idle; ALTER TABLE moved RENAME TO other")
    db("INSERT INTO other VALUES (1, 1)")
    lsn = now(db)
    source.resume()
    assert "to accept their loss" in pause_reason(source)
    [(name, reason)] = reported(source, "paused").items()
    assert name == "events" and "RESUME" not in reason
    db(f"{LOGS}; INSERT INTO logs VALUES (2, 2)")
    source.recopy("events")
    assert_same_rows(source, kafka, db)
    assert reported(source, "left_out").keys() == {"events", "idle", "moved"}
    eventually(lambda: is_released(db, lsn))


def test_the_partitions_of_a_table_without_a_key_are_copied_one_by_one(kafka, db):
    db("""CREATE TABLE events (n int, price int) PARTITION BY LIST (n); ALTER TABLE events REPLICA IDENTITY FULL;
        CREATE TABLE logs PARTITION OF events FOR VALUES IN (1); ALTER TABLE logs REPLICA IDENTITY FULL""")
    source = started(kafka, db, "*", prefix="")
    db("CREATE TABLE rest PARTITION OF events DEFAULT; INSERT INTO events VALUES (1), (2); UPDATE events SET price = 1")
    assert_same_rows(source, kafka, db)
    assert reported(source, "left_out").keys() == {"events", "rest"}
