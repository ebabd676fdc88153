"""A source of PostgreSQL: its copy, its changes, its position, and what it does to the database."""

import itertools
import json
import signal
import subprocess
import threading
import time

import ottla
import pytest
from harness.postgres import Postgres
from harness.waiting import eventually
from ottla._common.sync import run_blocking
from ottla.connectors.endpoint import Unavailable
from ottla.connectors.postgres import changes as changes_module
from ottla.connectors.postgres import copying, pgoutput
from ottla.connectors.postgres import source as source_module
from ottla.sql.runtime.catalog import Connector
from processes import Processes
from sourcing import (
    ORDERS,
    QUIET,
    after_commits,
    assert_equal,
    changes,
    limit_steps,
    once_in_copy,
    pause_reason,
    refusal,
    started,
)

pytestmark = QUIET
COPIED = [("copy", 1), ("copy", 2), ("copy", 3)]
LARGE = "(SELECT string_agg(md5(i::text), '') FROM generate_series(1, 400) i)"  # it does not compress


def slot_of(db):
    [(name,)] = db("SELECT slot_name FROM pg_replication_slots WHERE database = current_database() AND NOT temporary")
    return name


def pause(source, db):
    source.pause()
    eventually(lambda: not db("SELECT 1 FROM pg_replication_slots WHERE active"), "the slot is in use")


def crash():
    raise Unavailable("a crash")


# --- Rows and changes


@pytest.mark.parametrize("value_format", [None, "json"])
def test_a_table_is_copied_and_then_followed(kafka, db, value_format):
    db(ORDERS)
    source = started(kafka, db, value_format=value_format)
    [(before,)] = db("SELECT date_trunc('milliseconds', now() AT TIME ZONE 'UTC')")
    db("INSERT INTO orders VALUES (4, 4); UPDATE orders SET n = NULL WHERE id = 1; DELETE FROM orders WHERE id = 2")
    db("UPDATE orders SET id = 5 WHERE id = 3")
    [(after,)] = db("SELECT now() AT TIME ZONE 'UTC'")
    assert_equal(source, kafka, db)
    assert changes(kafka) == [*COPIED, ("insert", 4), ("update", 1), ("delete", 2), ("delete", 3), ("insert", 5)]
    records = list(kafka.topic("orders").read())[3:]
    assert all(before <= record.timestamp.replace(tzinfo=None) <= after for record in records)
    assert len({dict(record.headers)["ottla.source.lsn"] for record in records}) == 2
    assert records[0].value_bytes[:1] == (b"{" if value_format else b"\0") and records[2].value_bytes is None
    settings = kafka.admin.run("describe_settings", {"kind": "topic", "name": "orders"})
    wanted = {"cleanup.policy": "compact", "min.compaction.lag.ms": "604800000", "delete.retention.ms": "604800000"}
    assert wanted.items() <= {it["name"]: it["value"] for it in settings}.items()
    status = source.status()
    assert (status.records_out, status.progress) == (8, None) and status.wal_size >= 0


def test_it_continues_in_another_program(cluster, db):
    db(ORDERS)
    for key in (4, 5):
        with ottla.connect(cluster.bootstrap_servers) as kafka:
            started(kafka, db)
            db(f"INSERT INTO orders VALUES ({key}, 0)")
    with ottla.connect(cluster.bootstrap_servers) as kafka:
        started(kafka, db)
        assert changes(kafka) == [*COPIED, ("insert", 4), ("insert", 5)]


def test_wait_covers_a_commit_that_is_not_flushed_yet(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    for key in range(4, 8):
        db(f"SET synchronous_commit = off; INSERT INTO orders VALUES ({key}, 0)")
        source.wait(5)
        assert changes(kafka)[-1] == ("insert", key)


def test_an_older_transaction_that_commits_later_survives_a_crash_before_its_step(kafka, db, monkeypatch):
    db(ORDERS)
    source = started(kafka, db)
    pending, commit = [crash], changes_module.Writer.commit

    def failing(writer, batches=()):
        if pending and batches:
            time.sleep(1.2)  # heartbeats and keepalives pass while the rows are only buffered
            pending.pop()()
        commit(writer, batches)

    monkeypatch.setattr(changes_module.Writer, "commit", failing)
    with db.connect() as older:
        older.execute("INSERT INTO orders VALUES (4, 0)")
        db("INSERT INTO orders VALUES (5, 0)")
    source.wait()
    assert not pending and changes(kafka) == [*COPIED, ("insert", 5), ("insert", 4)]


def test_only_a_huge_transaction_is_split_and_it_continues_after_each_crash(kafka, db, monkeypatch):
    db(ORDERS)
    source = started(kafka, db)
    pause(source, db)
    db("INSERT INTO orders SELECT generate_series(4, 10), 0")
    db("INSERT INTO orders SELECT generate_series(11, 17), 0")
    with db.connect() as loader, loader.cursor().copy("COPY orders (id) FROM STDIN") as copy:
        copy.write("".join(f"{key}\n" for key in range(18, 43)))  # these changes share one LSN
    counts = set()

    def hook(position):
        if position["count"] and position["count"] not in counts:
            counts.add(position["count"])
            crash()

    limit_steps(monkeypatch, 10)
    after_commits(monkeypatch, hook)
    source.resume()
    source.wait()
    assert changes(kafka)[3:] == [("insert", key) for key in range(4, 43)], "a change is lost or repeated"
    assert counts == {10, 20}


def test_an_idle_source_lets_the_database_delete_its_wal(kafka, db, monkeypatch):
    monkeypatch.setattr(changes_module, "_IDLE_SECONDS", 0.2)
    db(ORDERS)
    started(kafka, db)
    [(lsn,)] = db("CREATE TABLE others AS SELECT generate_series(1, 1000); SELECT pg_current_wal_lsn()")
    eventually(lambda: db("SELECT 1 FROM pg_replication_slots WHERE confirmed_flush_lsn >= %s", [lsn]), seconds=8)


def test_an_idle_source_waits_although_it_has_nothing_to_commit(kafka, db, monkeypatch):
    monkeypatch.setattr(changes_module, "_IDLE_SECONDS", 0)
    db(ORDERS)
    started(kafka, db)
    waits, wait = [], pgoutput.Stream.wait
    monkeypatch.setattr(pgoutput.Stream, "wait", lambda *arguments: waits.append(wait(*arguments)))
    eventually(lambda: len(waits) > 1, "it spins", seconds=8)


def test_it_keeps_answering_while_a_step_waits(kafka, db, monkeypatch):
    db(f"{ORDERS}; ALTER DATABASE {db.name} SET wal_sender_timeout = '2s'")
    source = started(kafka, db)
    sender, delays = db("SELECT active_pid FROM pg_replication_slots"), [2.5]
    after_commits(monkeypatch, lambda _: time.sleep(delays.pop() if delays else 0))
    db("INSERT INTO orders VALUES (4, 0)")
    assert_equal(source, kafka, db)
    assert not delays and db("SELECT active_pid FROM pg_replication_slots") == sender


# --- The copy


@pytest.mark.parametrize("end", ["crash", "deadline"])
def test_a_copy_continues_from_its_last_key_in_a_new_snapshot(kafka, db, monkeypatch, end):
    db("CREATE TABLE orders (a text, b int, n int, PRIMARY KEY (b, a))")
    db(r"INSERT INTO orders SELECT E'it''s\t\\' || i % 2, i / 2, 0 FROM generate_series(0, 11) i")
    limit_steps(monkeypatch, 5)
    if end == "deadline":
        monkeypatch.setattr(copying, "_SNAPSHOT_SECONDS_MAX", 0)

    def change():
        for n in (1, 2):
            db(f"UPDATE orders SET n = {n} WHERE b IN (0, 5); DELETE FROM orders WHERE b IN (1, 4)")
        if end == "crash":
            crash()

    once_in_copy(monkeypatch, change)
    source = started(kafka, db)
    assert_equal(source, kafka, db)
    assert [key["b"] for op, key in changes(kafka) if op == "copy"] == [0, 0, 1, 1, 2, 2, 3, 3, 5, 5]
    versions = [record.value for record in kafka.topic("orders", value="registry").read() if record.value]
    assert [it["n"] for it in versions if it["b"] == 5] == [1, 1, 2, 2, 2, 2], "a key goes back in time"


def test_a_copy_uses_the_order_of_its_key_even_outside_the_search_path(kafka, db, monkeypatch):
    db("CREATE SCHEMA extensions; CREATE EXTENSION citext SCHEMA extensions; CREATE TYPE size AS ENUM ('s', 'm')")
    db("CREATE DOMAIN sized AS size; CREATE TABLE orders (id extensions.citext, s sized, PRIMARY KEY (id, s))")
    db("INSERT INTO orders SELECT unnest('{a,B,c,D,e}'::text[]), 'm'")
    limit_steps(monkeypatch, 1)
    started(kafka, db)
    assert [key["id"] for _, key in changes(kafka)] == [*"aBcDe"]


def test_a_table_that_is_rewritten_during_its_copy_does_not_look_empty(kafka, db, monkeypatch):
    db(ORDERS)
    limit_steps(monkeypatch, 2)
    pending = once_in_copy(monkeypatch, lambda: db("ALTER TABLE orders ALTER n TYPE int USING n + 0"))
    source = started(kafka, db, recopy="manual")
    assert not pending
    assert_equal(source, kafka, db)


def test_a_copy_starts_again_if_the_order_of_its_keys_changes(kafka, db, monkeypatch):
    db("CREATE TABLE orders (id text PRIMARY KEY); INSERT INTO orders SELECT unnest('{a,B,c,D}'::text[])")
    limit_steps(monkeypatch, 2)
    once_in_copy(monkeypatch, lambda: db('ALTER TABLE orders ALTER id TYPE text COLLATE "und-x-icu"'))
    assert_equal(started(kafka, db), kafka, db)


def test_a_table_with_large_rows_is_not_locked_while_a_step_is_committed(kafka, db, monkeypatch):
    db("CREATE TABLE orders (id int PRIMARY KEY, note text)")
    db("INSERT INTO orders SELECT generate_series(1, 900), repeat('x', 1000)")
    monkeypatch.setattr(copying, "STEP_SIZE_MAX", 300_000)
    locks, held = [], "SELECT mode FROM pg_locks WHERE relation = 'orders'::regclass AND mode = 'AccessShareLock'"
    after_commits(monkeypatch, lambda _: locks.extend(db(held)))
    assert_equal(started(kafka, db), kafka, db)
    assert not locks


def test_the_status_names_the_transaction_that_a_copy_waits_for_and_changes_continue(kafka, db):
    db(f"{ORDERS}; CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
    started(kafka, db)
    with db.connect() as long:
        [(xid,)] = long.execute("SELECT pg_current_xact_id()::text")
        source = kafka.source(db.url, "orders", "items")
        named = f"transaction {xid} of process {long.info.backend_pid}"
        eventually(lambda: named in (source.status().progress or ""), source.status)
        db("INSERT INTO orders VALUES (4, 0)")
        eventually(lambda: changes(kafka) == [*COPIED, ("insert", 4)])
        pause(source, db)  # which also ends the wait for the new slot
    source.resume()
    assert_equal(source, kafka, db, table="items")


def test_a_table_that_is_removed_leaves_the_publication(kafka, db):
    db(f"{ORDERS}; CREATE TABLE items (id int PRIMARY KEY); CREATE TABLE heirs () INHERITS (orders)")
    db("INSERT INTO heirs VALUES (9, 9)")
    started(kafka, db, "orders", "items")
    started(kafka, db, replace=True)
    assert db("SELECT tablename FROM pg_publication_tables") == [("orders",)] and changes(kafka) == COPIED


# --- Sweeps and gaps


def test_truncate_deletes_all_keys_and_causes_no_copy(kafka, db, monkeypatch):
    db(f"{ORDERS}; DELETE FROM orders WHERE id = 3")
    source = started(kafka, db)
    limit_steps(monkeypatch, 2)
    steps = itertools.count()
    after_commits(monkeypatch, lambda it: it["tables"]["orders"]["sweep"] and next(steps) == 1 and crash())
    db("INSERT INTO orders VALUES (4, 0), (6, 0); DELETE FROM orders WHERE id = 6")
    db("TRUNCATE orders; INSERT INTO orders VALUES (1, 7)")
    assert_equal(source, kafka, db)
    found = changes(kafka)
    assert sorted(found[5:8]) == [("sweep", 1), ("sweep", 2), ("sweep", 4)] and found[8:] == [("insert", 1)]


GAPS = {
    "is missing": "SELECT pg_drop_replication_slot('{}')",
    "is ahead of the topics": "SELECT pg_replication_slot_advance('{}', pg_current_wal_lsn())",
    "was dropped": "DROP PUBLICATION {}",
}


@pytest.mark.parametrize("gap", GAPS)
def test_a_gap_pauses_it_until_all_tables_are_copied_again(kafka, db, gap):
    db(f"{ORDERS}; CREATE TABLE items (id int PRIMARY KEY)")
    source = started(kafka, db, "orders", "items", partitions=3)
    pause(source, db)
    db("DELETE FROM orders WHERE id = 1")
    db(GAPS[gap].format(slot_of(db)))
    db("UPDATE orders SET n = 0")
    source.resume()
    reason = pause_reason(source)
    assert gap in reason and f"RECOPY {db.name}" in reason
    source.recopy("orders")
    assert gap in pause_reason(source)
    source.recopy()
    assert_equal(source, kafka, db)
    db("INSERT INTO orders VALUES (4, 0)")
    assert_equal(source, kafka, db)


@pytest.mark.thorough
def test_it_pauses_for_another_server_and_for_a_slot_that_has_lost_its_wal(kafka, db):
    db(ORDERS)
    started(kafka, db, name="shop")
    with Postgres(max_slot_wal_keep_size="1MB") as server:
        elsewhere = type(db)(server, "postgres")
        elsewhere(f"{ORDERS}; DELETE FROM orders WHERE id = 2")
        source = kafka.source(elsewhere.url, "orders", name="shop", replace=True)
        assert "not the one that it has read" in pause_reason(source)
        source.recopy()
        assert_equal(source, kafka, elsewhere)
        pause(source, elsewhere)
        for _ in range(3):
            server.psql("UPDATE orders SET n = n + 1; SELECT pg_switch_wal(); CHECKPOINT")
        source.resume()
        assert "max_slot_wal_keep_size" in pause_reason(source)
        source.recopy()
        assert_equal(source, kafka, elsewhere)
        server.process.send_signal(signal.SIGINT)  # a fast shutdown waits for each replication client
        server.process.wait(20)
        server.start()
        elsewhere("DELETE FROM orders WHERE id = 1")
        assert_equal(source, kafka, elsewhere)
        source.drop()


@pytest.mark.thorough
def test_it_pauses_after_a_failover_and_recopy_removes_what_the_standby_never_got(kafka, db):
    with Postgres() as primary, Postgres(primary) as standby:
        old, new = (type(db)(server, "postgres") for server in (primary, standby))
        old(ORDERS)
        hosts = f"127.0.0.1:{primary.port},127.0.0.1:{standby.port}"
        source = kafka.source(f"postgresql://postgres@{hosts}/postgres", "orders")
        source.wait()
        eventually(lambda: new("SELECT 1 FROM pg_publication"))
        standby.psql("SELECT pg_promote()")
        old("INSERT INTO orders VALUES (4, 0); DELETE FROM orders WHERE id = 1")
        assert_equal(source, kafka, old)
        new("UPDATE orders SET n = 0 WHERE id = 2")
        primary.crash()
        assert "is missing, as after a failover" in pause_reason(source)
        source.recopy()
        assert_equal(source, kafka, new)
        source.drop()


@pytest.mark.thorough
@pytest.mark.parametrize(("lost", "new"), [("DELETE FROM orders", "SELECT"), ("SELECT", "DELETE FROM orders")])
def test_it_pauses_for_a_restored_disk_even_when_the_wal_has_passed_its_position(kafka, db, lost, new):
    with Postgres() as server:
        db, fill = type(db)(server, "postgres"), "CREATE TABLE {} AS SELECT generate_series(1, 20000)"

        def restart(*command):
            server.crash()
            subprocess.run(command, cwd=server.folder, check=True)
            server.start()

        db(ORDERS)
        source = started(kafka, db)
        db("INSERT INTO orders VALUES (4, 0)")
        source.wait()
        restart("cp", "-a", "data", "backup")  # the slot goes back, but that is no gap
        db(f"{lost}; {fill.format('a')}")
        assert_equal(source, kafka, db)
        restart("sh", "-c", "rm -r data && mv backup data")
        assert "the database is behind the topics" in pause_reason(source)
        db(new)
        db(f"{fill.format('a')}; {fill.format('b')}")
        source.resume()
        assert "the database has other transactions" in pause_reason(source)
        source.recopy()
        assert_equal(source, kafka, db)
        source.drop()


def test_recopy_follows_a_copy_of_the_database_on_the_same_server(kafka, db):
    db(ORDERS)
    pause(started(kafka, db, name="shop"), db)
    copy = type(db)(db.server, f"{db.name}_copy")
    db.server.psql(f"CREATE DATABASE {copy.name} TEMPLATE {db.name}")
    copy("DELETE FROM orders WHERE id = 1")
    source = kafka.source(copy.url, "orders", name="shop", replace=True)
    source.recopy()
    assert_equal(source, kafka, copy)
    source.drop()


def test_recopy_of_a_running_source_loses_no_change(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    pause(source, db)
    db("UPDATE orders SET n = 0 WHERE id = 1")
    source.recopy()
    source.wait()
    assert changes(kafka) == [*COPIED, ("update", 1), *COPIED]


def test_it_copies_again_if_a_mirror_has_its_position_but_not_all_rows(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    pause(source, db)
    origin = run_blocking(kafka._client.describe_topic("orders"))["topicId"]
    kafka.delete_topic("orders")
    kafka.create_topic("orders", settings={"cleanup.policy": "compact", "ottla.origin.id": origin})
    source.resume()
    assert_equal(source, kafka, db)


def test_a_deleted_topic_pauses_it(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    kafka.delete_topic("orders")
    kafka.create_topic("orders")
    assert f"RECOPY {db.name} orders DELETE TOPIC" in pause_reason(source)
    source.recopy("orders", delete_topic=True)
    assert_equal(source, kafka, db)


# --- Large values


def test_an_update_takes_an_unchanged_large_value_from_the_old_row(kafka, db):
    db(f"CREATE TABLE orders (id int PRIMARY KEY, n int, note text); INSERT INTO orders VALUES (1, 1, {LARGE})")
    assert "ALTER TABLE orders REPLICA IDENTITY FULL;" in refusal(kafka, db)
    db("ALTER TABLE orders REPLICA IDENTITY FULL")
    source = started(kafka, db)
    db("UPDATE orders SET n = 2; UPDATE orders SET id = 2")
    assert_equal(source, kafka, db)
    assert changes(kafka) == [("copy", 1), ("update", 1), ("delete", 1), ("insert", 2)]


def test_a_missing_large_value_pauses_it_even_if_only_a_partition_lacks_full_identity(kafka, db):
    db("CREATE TABLE orders (id int PRIMARY KEY, note text) PARTITION BY HASH (id)")
    db("CREATE TABLE part PARTITION OF orders FOR VALUES WITH (modulus 1, remainder 0)")
    db("ALTER TABLE orders REPLICA IDENTITY FULL")
    with pytest.warns(RuntimeWarning, match="ALTER TABLE part REPLICA IDENTITY FULL"):
        source = started(kafka, db)
    db(f"INSERT INTO orders VALUES (1, {LARGE}); UPDATE orders SET id = 2")
    assert "large value of note, which is only logged after ALTER TABLE part REPLICA" in pause_reason(source)
    assert changes(kafka) == []
    db("ALTER TABLE part REPLICA IDENTITY FULL")
    source.recopy()
    assert_equal(source, kafka, db)


def test_excluded_and_generated_columns_are_left_out_without_harm(kafka, db):
    db("CREATE TABLE orders (secret text, id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) STORED, n int)")
    db(f"INSERT INTO orders (secret, id, n) VALUES ({LARGE}, 1, 1)")
    with pytest.warns(RuntimeWarning, match="leaves out the generated columns orders.twice"):
        source = started(kafka, db, exclude="secret", value_format="json")
    db("UPDATE orders SET n = 2; ALTER TABLE orders REPLICA IDENTITY FULL; UPDATE orders SET n = 3")
    source.wait()
    assert [record.value for record in kafka.topic("orders", value="json").read()] == [
        {"id": 1, "n": n} for n in (1, 2, 3)
    ]
    db("ALTER TABLE orders RENAME secret TO hidden; UPDATE orders SET n = 4")
    assert "exclude names the column secret" in pause_reason(source)
    assert all(record.value.keys() == {"id", "n"} for record in kafka.topic("orders", value="json").read())


# --- The database


@pytest.mark.parametrize(
    ("table", "options", "said"),
    [
        ("CREATE TABLE others ()", {}, "has no table orders"),
        ("CREATE VIEW orders AS SELECT 1 AS id", {}, "is not a table"),
        ("CREATE TABLE orders (id int)", {}, "ALTER TABLE orders REPLICA IDENTITY FULL;"),
        ("CREATE TABLE orders (id int PRIMARY KEY DEFERRABLE)", {}, "is deferrable"),
        ("CREATE UNLOGGED TABLE orders (id int PRIMARY KEY)", {}, "ALTER TABLE orders SET LOGGED"),
        (f"{ORDERS}; ALTER TABLE orders REPLICA IDENTITY NOTHING", {}, "REPLICA IDENTITY FULL"),
        (ORDERS, {"exclude": "id"}, "key column id of orders is excluded"),
        (ORDERS, {"exclude": "m"}, "exclude names the column m, but orders has id, n"),
        (ORDERS, {"types": "n INTERVAL"}, "cannot make orders.n a INTERVAL"),
        (ORDERS, {"rename": "n AS _offset"}, "is reserved"),
        (
            'CREATE TABLE orders (id int PRIMARY KEY, "unit price" int)',
            {},
            "not valid in Avro; change it with the option rename",
        ),
    ],
)
def test_a_table_that_cannot_be_followed_is_refused_before_it_is_published(kafka, db, table, options, said):
    db(table)
    assert said in refusal(kafka, db, **options)


def test_a_topic_of_another_writer_and_a_partition_beside_its_table_are_refused(kafka, db):
    db("CREATE TABLE orders (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF orders DEFAULT")
    assert "rest is a part of orders" in refusal(kafka, db, "orders", "rest")
    kafka.create_topic("orders")
    assert "cleanup.policy=delete" in refusal(kafka, db)
    kafka.topic("orders").send(b"tea").result()
    assert "has records that this connector did not write" in refusal(kafka, db)


@pytest.mark.thorough
def test_a_server_that_is_not_set_up_is_refused(kafka, db):
    with Postgres(wal_level="replica", max_replication_slots=1) as server:
        elsewhere = type(db)(server, "postgres")
        elsewhere(ORDERS)
        reason = refusal(kafka, elsewhere)
    assert "ALTER SYSTEM SET wal_level = logical;" in reason and "ALTER SYSTEM SET max_replication_slots" in reason


def test_it_takes_its_slot_from_a_stopped_client_and_drop_leaves_nothing(kafka, db):
    db(ORDERS)
    with pytest.warns(RuntimeWarning, match="max_slot_wal_keep_size"):
        source = started(kafka, db)
    pause(source, db)
    slot = slot_of(db)
    options = [
        "--start",
        "-f-",
        "-F0",
        "-s0",
        "-n",
        f"-S{slot}",
        "-oproto_version=1",
        f"-opublication_names={slot}",
        "-d",
    ]
    with subprocess.Popen(db.server.command("pg_recvlogical", *options, database=db.name)) as zombie:
        try:
            eventually(lambda: db("SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"))
            zombie.send_signal(signal.SIGSTOP)
            db("INSERT INTO orders SELECT generate_series(4, 9), 0")
            source.resume()
            assert_equal(source, kafka, db)
        finally:
            zombie.kill()
    source.drop()
    assert db("SELECT slot_name FROM pg_replication_slots UNION SELECT pubname FROM pg_publication") == []


def test_a_zombie_creates_no_slot_after_drop(kafka, other, db, monkeypatch):
    db(ORDERS)
    follow, ended = source_module.follow, threading.Event()

    def late(run):
        monkeypatch.setattr(run.link, "check", lambda: None)  # it has not noticed anything yet
        other.sql(f"DROP CONNECTOR {db.name}")
        try:
            follow(run)
        finally:
            ended.set()

    monkeypatch.setattr(source_module, "follow", late)
    kafka.source(db.url, "orders")
    assert ended.wait(60)
    assert db("SELECT slot_name FROM pg_replication_slots UNION SELECT pubname FROM pg_publication") == []


def test_an_id_in_the_catalog_cannot_carry_sql(cluster, kafka, db, tmp_path):
    db(ORDERS)
    stored = json.loads(Connector(db.name, "source", "shop").to_json()) | {"id": "x; DROP TABLE orders"}
    kafka.topic("_ottla_sql").send(json.dumps(stored).encode(), key=f"connector/{db.name}", partition=0).result()
    with Processes(cluster.bootstrap_servers, tmp_path) as processes:
        assert "there is no connector" in processes.run("source", db.url, "orders", "--drop", status=1)
    assert db("SELECT count(*) FROM orders") == [(3,)]


def test_it_runs_no_function_or_operator_of_another_user(kafka, db, monkeypatch):
    trap = "RETURNS bool LANGUAGE plpgsql AS $$BEGIN RAISE 'hijacked'; END$$"
    db(f"{ORDERS}; CREATE FUNCTION starts_with(name, text) {trap}; CREATE FUNCTION greater(int, int) {trap}")
    db("CREATE OPERATOR > (FUNCTION = greater, LEFTARG = int, RIGHTARG = int)")
    limit_steps(monkeypatch, 2)
    assert_equal(started(kafka, db), kafka, db)
