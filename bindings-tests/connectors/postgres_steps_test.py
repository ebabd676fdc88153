"""A source of PostgreSQL: what a step costs, its bounds, and the partitions of its keys."""

import contextlib
import json
import string

import ottla
import pytest
from harness.waiting import eventually
from ottla._common.error_codes import ErrorCode
from ottla.connectors.run import Run
from ottla.sql.runtime import snapshot
from ottla.sql.runtime.feed import LinkClient
from sourcing import ORDERS, QUIET, after_commits, assert_equal, changes, rows, started

pytestmark = QUIET
TABLES = [f"t{number}" for number in range(24)]


def many_tables(kafka, db):
    db("; ".join(f"CREATE TABLE {table} (id int PRIMARY KEY, n int)" for table in TABLES))
    return started(kafka, db, *TABLES, value_format="json")


def insert_into_all(db, key):
    db("; ".join(f"INSERT INTO {table} VALUES ({key}, 0)" for table in TABLES))


def state_topic(kafka):
    [name] = (name for name in kafka.topics(internal=True) if name.startswith("_ottla_sql_shop"))
    return kafka.topic(name)


def restart(source):
    source.pause()
    source.resume()
    source.wait()


# --- Costs and bounds


def test_neither_requests_nor_the_stored_position_grow_with_the_tables(kafka, db, monkeypatch):
    source = many_tables(kafka, db)
    insert_into_all(db, 0)  # the producer gets to know the topics
    source.wait()
    requests, run_admin = [], LinkClient.run_admin

    def counted(link, operation, arguments, timeout_ms):
        if '"t1"' in arguments:
            requests.append(arguments)
        return run_admin(link, operation, arguments, timeout_ms)

    monkeypatch.setattr(LinkClient, "run_admin", counted)
    before = state_topic(kafka).partitions()[0].end_offset
    insert_into_all(db, 1)
    source.wait()
    assert requests and all('"t2"' in it for it in requests), "a request is for one table"
    sizes = [len(it.value_bytes) for it in state_topic(kafka).read() if it.offset >= before]
    assert sizes and max(sizes) < 500
    restart(source)
    insert_into_all(db, 2)
    source.wait()
    assert changes(kafka, "t23") == [("insert", 0), ("insert", 1), ("insert", 2)]


def test_a_position_may_be_larger_than_a_record(kafka, db, monkeypatch):
    monkeypatch.setattr(snapshot, "_PIECE_SIZE", 100)
    db(ORDERS)
    source = started(kafka, db)
    db("INSERT INTO orders VALUES (4, 4)")
    restart(source)
    assert [key for _, key in changes(kafka)] == [1, 2, 3, 4]
    records = [it for it in state_topic(kafka).read() if it.key != "claim"]
    assert max(len(it.value_bytes) for it in records) < 200
    assert json.loads(records[-1].value_bytes)["version"] == 3, "an earlier release would start without a position"


def test_a_transaction_with_too_many_tables_is_split(kafka, db, monkeypatch):
    source, counts = many_tables(kafka, db), []
    monkeypatch.setattr("ottla.connectors.postgres.changes.STEP_TABLES_MAX", 10, raising=False)
    after_commits(monkeypatch, lambda position: counts.append(position["count"]))
    insert_into_all(db, 1)
    source.wait()
    assert [count for count in counts if count] == [10, 20] and source.status().records_out == len(TABLES)


def failing_steps(monkeypatch, fails):
    """Ends the transaction of a step as its timeout would, if `fails(rows)`. Returns the list of all steps' rows."""
    commit, sizes = Run.commit, []

    @contextlib.contextmanager
    def hooked(run, position):
        before = run.totals["records_out"]
        with commit(run, position) as out:
            yield out
            if size := run.totals["records_out"] - before:
                sizes.append(size)
                if fails(size):
                    raise ottla.FencedError(ErrorCode.INVALID_PRODUCER_EPOCH, "the transaction has timed out")

    monkeypatch.setattr(Run, "commit", hooked)
    return sizes


@pytest.mark.parametrize("work", ["changes", "copy", "sweep"])
def test_a_step_that_keeps_failing_shrinks_and_grows_again(kafka, db, monkeypatch, work):
    db(f"{ORDERS}; INSERT INTO orders SELECT generate_series(4, 40), 0")
    source = started(kafka, db)
    sizes = failing_steps(monkeypatch, lambda size: size > 10 and min(sizes) > 10)
    if work == "copy":
        source.recopy()
    else:
        db("UPDATE orders SET n = -1" if work == "changes" else "TRUNCATE orders")
    source.wait(20)
    assert sizes[:3] == [40, 40, 10] and len(changes(kafka)) == 80, "the step does not shrink"
    assert_equal(source, kafka, db)
    db("INSERT INTO orders SELECT generate_series(41, 60), 0")
    source.wait()
    assert sizes[-1] == 20 and source.status().state == "running"


def test_it_is_never_running_while_its_step_keeps_failing(kafka, other, db, monkeypatch):
    db(ORDERS)
    source, is_failing, states = started(kafka, db), [True], []
    sizes, report = failing_steps(monkeypatch, lambda _: is_failing[0]), Run.report

    def noted(run, **fields):
        report(run, **fields)
        if sizes and is_failing[0]:
            states.append(source.status().state)

    monkeypatch.setattr(Run, "report", noted)
    db("INSERT INTO orders VALUES (4, 4)")
    eventually(lambda: len(sizes) >= 3, seconds=30)
    assert states and "running" not in states
    eventually(lambda: "timed out" in (other.connector(db.name).status().reason or ""), seconds=30)
    is_failing[0] = False
    eventually(lambda: source.status().state == "running", seconds=30)
    assert_equal(source, kafka, db)


# --- Partitions

TEN = "CREATE TABLE orders (id int PRIMARY KEY, n int); INSERT INTO orders SELECT generate_series(1, 10), 0"


def places(cluster, topic="orders"):
    """It connects anew, because a connection learns of added partitions only after metadata.max.age.ms."""
    with ottla.connect(cluster.bootstrap_servers) as kafka:
        return {(record.key_bytes, record.partition) for record in kafka.topic(topic).read()}


def add_partitions(kafka, count):
    topics = [{"name": "orders", "count": count, "assignments": None}]
    kafka.admin.send_request("CreatePartitions", {"topics": topics, "timeoutMs": 10_000})
    eventually(lambda: len(kafka.topic("orders").partitions()) == count)


def test_keys_go_where_any_producer_sends_them(cluster, kafka, db):
    db("CREATE TABLE orders (id text PRIMARY KEY)")
    db("INSERT INTO orders SELECT repeat('ü', i / 2) || i FROM generate_series(0, 60) i")
    started(kafka, db, partitions=7)
    kafka.create_topic("other", 7)
    kafka.topic("other", key="bytes").send_many([key for key, _ in places(cluster)], key=lambda key: key)
    assert places(cluster) == places(cluster, "other") and len(places(cluster)) == 61


@pytest.mark.parametrize("count", [1, 2])
def test_keys_stay_in_their_partitions_when_more_are_added(cluster, kafka, db, count):
    db(TEN)
    source = started(kafka, db, partitions=count)
    before = places(cluster)
    add_partitions(kafka, 9)
    db("UPDATE orders SET n = 1")
    restart(source)
    db("DELETE FROM orders WHERE id > 2; TRUNCATE orders; INSERT INTO orders VALUES (1, 2)")
    source.wait()
    assert places(cluster) == before, "a key has moved"
    kafka.sink("orders", db.url, table="copy").wait()
    assert db("SELECT * FROM copy") == [(1, 2)]
    assert f"partitions = 9, and run RECOPY {db.name} orders DELETE TOPIC" in source.status().warning
    kafka.sql("DROP CONNECTOR orders_postgresql")
    source = started(kafka, db, partitions=9)
    source.recopy("orders", delete_topic=True)
    db("INSERT INTO orders SELECT generate_series(2, 50), 0")
    source.wait()
    assert len({partition for _, partition in places(cluster)}) == 9
    assert "partitions" not in (source.status().warning or "")


# --- The position of an earlier release

EARLIER_TABLE = """CREATE TYPE mood AS ENUM ('sad', 'glad');
    CREATE TABLE orders (id int PRIMARY KEY, gone int, mood mood, password text,
      twice int GENERATED ALWAYS AS (id * 2) STORED, price numeric(5, 2), at date) PARTITION BY LIST (id);
    CREATE TABLE rest PARTITION OF orders DEFAULT; ALTER TABLE orders DROP gone;
    INSERT INTO orders (id, mood, password) SELECT generate_series(1, 10), 'sad', 'secret'"""
EARLIER_POSITION = string.Template(
    """{"number":$number,"totals":{"records_in":10,"records_out":10},"state":{"system":"$system",
    "publication":$publication,"lsn":$lsn,"count":0,"last":[0,0],"tables":{"orders":{
    "owned":{"topic_id":"$topic","value_format":"avro"},"facts":{"table":"$table","key":"$key","column id":"1 INTEGER ",
    "column mood":"3 VARCHAR ","column password":"","column twice":"","column price":"6 DECIMAL ","column at":"7 DATE ",
    "dropped":"1","label $sad":"sad","label $glad":"glad","file $rest":"$rest $created",
    "publication":"$published $entry"},"recopies":0,"topic_id":"$topic","copy":null,"sweep":null,"stale":null}}},
    "offsets":[],"version":2}"""
)
"""Commit eb86f598 has stored this for that table. Only the numbers that differ in each run were replaced."""
NUMBERS = """SELECT json_build_object('table', conrelid, 'key', c.oid, 'rest', inhrelid, 'created', i.xmin,
      'published', p.xmin, 'entry', r.oid)::jsonb || (SELECT jsonb_object_agg(enumlabel, oid) FROM pg_enum)
    FROM pg_constraint c JOIN pg_inherits i ON inhparent = conrelid, pg_publication p, pg_publication_rel r
    WHERE contype = 'p'"""


def stopped_by_an_earlier_release(kafka, db):
    db(EARLIER_TABLE)
    source = started(kafka, db, exclude="password, twice", partitions=2)
    source.pause()
    entry = json.loads([it for it in state_topic(kafka).read() if it.key == "snapshot"][-1].value_bytes)
    numbers = db(NUMBERS)[0][0] | entry | entry["state"] | {"topic": entry["state"]["tables"]["orders"]["topic_id"]}
    state_topic(kafka).send(EARLIER_POSITION.substitute(numbers).encode(), key="snapshot").result()
    return source


def test_it_continues_from_the_position_of_an_earlier_release(cluster, kafka, db):
    source = stopped_by_an_earlier_release(kafka, db)
    add_partitions(kafka, 9)
    before = places(cluster)
    db("ALTER TABLE orders RENAME password TO old; ALTER TABLE orders ADD password text")
    db("UPDATE orders SET mood = 'glad'")
    source.resume()
    source.wait()
    restart(source)
    assert sorted(op for op, _ in changes(kafka)) == ["copy"] * 10 + ["update"] * 10
    assert set(rows(kafka, "SELECT * EXCLUDE (id) FROM orders")) == {("glad", None, None)}
    assert places(cluster) == before and "have moved" not in source.status().warning


def test_it_notices_what_has_happened_under_an_earlier_release(kafka, other, db):
    source = stopped_by_an_earlier_release(kafka, db)
    add_partitions(kafka, 9)
    other.topic("orders").send(None, key="1", partition=8).result()
    db("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'")
    source.resume()
    source.wait()
    assert "a label of an enum was renamed" in source.status().warning
    restart(source)
    assert "have moved" in source.status().warning
