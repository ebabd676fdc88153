"""A sink of many topics into each kind of target, and RECOPY of their tables."""

import ottla
import pytest
import readers
from processes import Processes
from sourcing import QUIET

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
