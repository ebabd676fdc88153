"""A sink of many topics into each kind of target, and RECOPY of their tables."""

import contextlib
import re
import threading

import ottla
import pytest
import readers
from ottla.connectors.endpoint import Endpoint
from processes import Processes
from sourcing import ORDERS, QUIET, pause_reason, reported, started

SHOP = """
    CREATE STREAM shop_clicks (id BIGINT); INSERT INTO shop_clicks VALUES (1), (2);
    CREATE TABLE shop_stock (id BIGINT PRIMARY KEY, n INTEGER); INSERT INTO shop_stock VALUES (1, 1), (1, 2)"""


@pytest.mark.parametrize(
    "url", ["parquet", "delta", "iceberg", pytest.param("iceberg+s3", marks=pytest.mark.long)], indirect=True
)
def test_each_topic_gets_a_table_of_its_name_that_recopy_rebuilds(kafka, url):
    url = url.removesuffix("/orders")
    kafka.sql(SHOP)
    sink = kafka.sink("shop_*", url, tasks=2)
    sink.wait()
    assert sorted(row["id"] for row in readers.read(f"{url}/shop_clicks")) == [1, 2]
    kafka.admin.delete_records("shop_clicks", {0: 1})
    sink.recopy("shop_clicks")
    sink.wait()
    assert readers.read(f"{url}/shop_clicks") == [{"id": 2}]
    assert readers.read_table(f"{url}/shop_stock", ["id"]) == [{"id": 1, "n": 2}]


def test_recopy_deletes_no_file_that_the_sink_has_not_written(kafka, tmp_path):
    kafka.sql(SHOP)
    sink = kafka.sink("shop_clicks", f"jsonl+{tmp_path}")
    sink.wait()
    (tmp_path / "0.jsonl").write_text("{}")
    sink.recopy()
    with pytest.raises(ottla.Error, match="such as 0.jsonl.*RECOPY has changed nothing"):
        sink.wait()
    assert len(list(tmp_path.glob("*.jsonl"))) == 2


def test_the_command_writes_a_schema_and_copies_a_table_again(cluster, kafka, db, tmp_path):
    kafka.sql(f"{SHOP}; CREATE STREAM audit (id BIGINT)")
    db("CREATE SCHEMA copy")
    words = "sink", "shop_*", "audit", db.url, "--schema=copy", "--once"
    with Processes(cluster.bootstrap_servers, tmp_path) as processes:
        assert "Connector shop_postgresql has copied 4 rows" in processes.run(*words)
        db("UPDATE copy.shop_stock SET n = 9; DELETE FROM copy.shop_clicks WHERE id = 1")
        processes.run(*words, "--copy-again=shop_stock")
    assert (db("SELECT * FROM copy.shop_stock"), db("SELECT * FROM copy.shop_clicks")) == ([(1, 2)], [(2,)])


def test_the_tables_share_one_connection_and_one_that_refuses_a_row_pauses_alone(kafka, db):
    kafka.sql(SHOP)
    db("CREATE TABLE shop_stock (id bigint PRIMARY KEY, n int CHECK (n < 2))")
    sink = kafka.sink("shop_*", db.url)
    with pytest.raises(ottla.Error, match="table shop_stock is paused.*violates check constraint"):
        sink.wait()
    ours = "FROM pg_stat_activity WHERE datname = current_database() AND usename NOTNULL AND pid <> pg_backend_pid()"
    assert db(f"SELECT pg_terminate_backend(pid) {ours}") == [(True,)]
    db("ALTER TABLE shop_stock DROP CONSTRAINT shop_stock_n_check")
    kafka.sql("INSERT INTO shop_clicks VALUES (3)")
    with pytest.raises(ottla.Error, match="table shop_stock is paused"):
        sink.wait()
    assert db("SELECT count(*) FROM shop_clicks") == [(3,)]
    sink.resume()
    sink.wait()
    assert db("SELECT * FROM shop_stock") == [(1, 2)]


@QUIET
def test_one_command_carries_another_type_and_key_from_the_database_into_its_sinks(kafka, db, tmp_path):
    db("CREATE TABLE a (id int PRIMARY KEY, n text); CREATE TABLE b (id int PRIMARY KEY); CREATE SCHEMA copy")
    db("INSERT INTO a VALUES (1, '5'), (2, '6'); INSERT INTO b VALUES (1)")
    source = kafka.source(db.url, "a", "b", prefix="shop_")
    source.wait()
    lake, one = kafka.sink("shop_*", f"delta+{tmp_path}"), kafka.sink("shop_a", db.url, table="copy.a")
    lake.wait()
    one.wait()
    one.pause()
    db("ALTER TABLE a ALTER n TYPE int USING n::int, DROP CONSTRAINT a_pkey, ADD PRIMARY KEY (n)")
    db("DELETE FROM a WHERE id = 1")
    source.recopy("a", delete_topic=True)
    source.wait()
    assert one.status().state == "paused"
    one.resume()
    lake.wait()
    one.wait()
    assert readers.read(f"delta+{tmp_path}/shop_a") == [{"id": 2, "n": 6}] and db("SELECT * FROM copy.a") == [(2, 6)]
    assert readers.read(f"delta+{tmp_path}/shop_b") == [{"id": 1}] and one.status().lag == 0


@QUIET
def test_a_sources_recopy_deletes_no_file_because_only_those_have_the_old_changes(kafka, db, tmp_path):
    db(ORDERS)
    source, url = started(kafka, db), f"parquet+{tmp_path}"
    sink = kafka.sink("orders", url, name="s")
    sink.wait()
    db("DELETE FROM orders WHERE id > 1; ALTER TABLE orders ALTER n TYPE text")
    assert "DELETE TOPIC. That also empties" in pause_reason(source)
    source.recopy("orders", delete_topic=True)
    source.wait()
    with pytest.raises(ottla.Error, match="is paused.*files have changes that the new topic lacks.*run RECOPY s"):
        sink.wait()
    assert len(readers.read(url)) == 3
    sink.recopy()
    sink.wait()
    assert [(row["id"], row["n"]) for row in readers.read(url)] == [(1, "1")]


@QUIET
@pytest.mark.parametrize("tables", [["o*"], ["orders", "old"]])
def test_deleting_the_topic_of_a_dropped_table_destroys_no_result_and_stalls_no_sink(kafka, db, tables):
    db(f"{ORDERS}; {ORDERS.replace('orders', 'old')}; CREATE SCHEMA copy")
    source = started(kafka, db, *tables, prefix="shop_")
    kafka.sql("CREATE TABLE total AS SELECT 1 AS one, sum(n) AS n FROM shop_old GROUP BY 1")
    sink = kafka.sink("shop_*", db.url, schema="copy")
    sink.wait()
    db("DROP TABLE old")
    with contextlib.nullcontext() if tables == ["o*"] else pytest.raises(ottla.Error, match="has no table old"):
        source.wait()
    with pytest.raises(ottla.SqlError, match="no longer has the table of shop_old; first run DROP TABLE total"):
        source.recopy("old", delete_topic=True)
    source.recopy(delete_topic=True)
    with contextlib.nullcontext() if tables == ["o*"] else pytest.raises(ottla.Error, match="has no table old"):
        source.wait()
    kafka.sql("DROP TABLE total")
    source.recopy("old", delete_topic=True)
    kafka.sql(f"PAUSE {source.name}")
    sink.wait(20)
    assert not sink.status().tables and "shop_old" not in kafka.topics()
    assert db("SELECT count(*) FROM copy.shop_old") == [(3,)]


@pytest.mark.long
@QUIET
def test_a_sources_recopy_keeps_a_result_whose_other_source_forgets_its_records(kafka, db):
    db(ORDERS)
    source = started(kafka, db)
    kafka.create_topic("rates")
    kafka.sql("CREATE TABLE rates (id INT PRIMARY KEY, rate INT)")
    kafka.sql("CREATE TABLE priced AS SELECT id, n * rate AS price FROM orders JOIN rates USING (id)")
    with pytest.raises(ottla.SqlError, match="because topic rates deletes old records; first run DROP TABLE priced"):
        source.recopy(delete_topic=True)


@pytest.mark.parametrize(
    "system", ["postgresql", *(pytest.param(it, marks=pytest.mark.long) for it in ("delta", "iceberg"))]
)
def test_a_zombie_does_not_empty_what_its_successor_has_copied_again(kafka, other, db, tmp_path, monkeypatch, system):
    url = db.url if system == "postgresql" else f"{system}+{tmp_path}"
    kafka.sql(SHOP)
    sink = kafka.sink("shop_clicks", url)
    sink.wait()
    driver, frozen, thawed, ended = Endpoint.of("sink", url).driver("sink"), *(threading.Event() for _ in range(3))
    reset = driver.reset_target

    def freezing(destination):
        if frozen.is_set():
            return reset(destination)
        frozen.set()
        thawed.wait(60)
        try:
            reset(destination._replace(check_stopped=lambda: None))  # its supervisor is not awake yet
        finally:
            ended.set()

    monkeypatch.setattr(driver, "reset_target", freezing)
    sink.recopy()
    assert frozen.wait(60)
    other.sink("shop_clicks", url).wait()
    thawed.set()
    assert ended.wait(60)
    rows = db("SELECT id FROM shop_clicks") if system == "postgresql" else readers.read(url)
    assert len(rows) == 2, "the zombie has emptied the table"


@QUIET
def test_printed_statements_run_for_any_name(kafka, db):
    names = ['"User"', '"a-b.c d"', '"order"', "p_order"]
    db("; ".join(f"CREATE TABLE {name} (id int PRIMARY KEY, n int)" for name in names))
    source = started(kafka, db, "*", prefix="p_", name="all")
    db("; ".join(f"DROP TABLE {name}" for name in names[:3]))
    source.wait()
    for reason in reported(source, "left_out").values():
        kafka.sql(reason.split("to delete it, run ")[1])
        source.wait()
    assert [topic for topic in kafka.topics() if topic.startswith("p_")] == ["p_p_order"]
    source.pause()
    kafka.sql(pause_reason(source).split("run ")[1])
    assert source.status().state != "paused"


@QUIET
def test_a_statement_of_another_process_does_not_call_a_running_connector_stopped(kafka, other, db):
    db(ORDERS)
    source = started(kafka, db, name="s")
    for statement in "RECOPY s orders DELETE TOPIC", "PAUSE s; RESUME s", "RECOPY s", "PAUSE s; RECOPY s":
        assert other.sql(statement).status().state != "stopped", statement
        source.wait()


@QUIET
def test_the_remedy_for_the_topics_of_a_dropped_source_is_complete(kafka, db):
    db(f"{ORDERS}; {ORDERS.replace('orders', 'old')}; CREATE SCHEMA copy")
    source = started(kafka, db, "*", prefix="shop_")
    kafka.sql("CREATE TABLE a AS SELECT id, n FROM shop_old", run=False)
    kafka.sql("CREATE TABLE b AS SELECT id, a.n FROM shop_old JOIN a USING (id)", run=False)
    kafka.sink("shop_*", db.url, schema="copy", name="my-sink").wait()
    source.drop()
    db("DELETE FROM old WHERE id > 1")
    with pytest.raises(ottla.SqlError, match="Then delete the sinks' copies") as caught:
        kafka.source(db.url, "o*", prefix="shop_")
    for statements in re.findall("delete it: (.*? DELETE TOPIC)", caught.value.reason):
        kafka.sql(statements)
    started(kafka, db, "o*", prefix="shop_")
    with pytest.raises(ottla.SqlError, match="Delete that copy"):
        kafka.sink("shop_*", db.url, schema="copy")
    db("DROP TABLE copy.shop_old, copy.shop_orders")
    kafka.sink("shop_*", db.url, schema="copy").wait()
    assert db("SELECT * FROM copy.shop_old") == [(1, 1)]
