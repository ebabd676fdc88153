"""Pull queries, and their results."""

import gc
import pickle
import signal
import time

import duckdb
import ottla
import polars
import pytest
from ottla.sql import pull

PRICES = "CREATE TABLE prices (item VARCHAR PRIMARY KEY, price INT)"


@pytest.fixture
def polled(monkeypatch):
    """The sizes of the batches that consumers have returned."""
    sizes, poll_arrow = [], ottla.Consumer.poll_arrow

    def counting(*arguments, **keywords):
        batch = poll_arrow(*arguments, **keywords)
        sizes.append(len(batch))
        return batch

    monkeypatch.setattr(ottla.Consumer, "poll_arrow", counting)
    return sizes


def prices(kafka):
    return dict(map(tuple, kafka.sql("FROM prices")))


def test_any_topic_can_be_queried_with_all_that_is_committed_or_was_sent(servers, other):
    with ottla.connect(servers, linger_ms=20_000, isolation_level="read_uncommitted") as kafka:
        kafka.create_topic("Page.Views")
        with pytest.raises(KeyError), other.transactional("t") as producer, producer.transaction() as out:
            out.send("Page.Views", b'{"n": 1}').result()
            raise KeyError
        with other.transactional("t"):  # it waits for the marker of the abort
            kafka.topic("Page.Views", value="json").send({"n": 2}, headers={"from": b"shop"})
        assert kafka.sql('SELECT headers FROM "Page.Views"')["headers"] == [[{"key": "from", "value": b"shop"}]]
        assert list(kafka.sql('SELECT * FROM "page.views"')) == [(2,)]
        assert "_ottla_sql" not in kafka.topics()
        assert list(kafka.sql('PIVOT "Page.Views" ON n USING count(*)')) == [(1,)]
        with pytest.raises(ottla.SqlError, match="or data frame PageViews; did you mean Page.Views") as caught:
            kafka.sql("SELECT * FROM PageViews")
        assert caught.value.position == len("SELECT * FROM ")
    with pytest.raises(ottla.ClosedError):
        kafka.sql("SELECT 1")


@pytest.mark.linux("it needs a file system that tells the names apart")
def test_topics_that_differ_in_case_are_not_confused(kafka):
    for name in ("ab", "AB"):
        kafka.topic(name, value="json").send({"name": name})
    assert [kafka.sql(f"FROM {name}")["name"] for name in ("ab", "AB")] == [["ab"], ["AB"]]
    for text in ("FROM Ab", "FROM ab a, AB b"):
        with pytest.raises(ottla.SqlError, match="topic AB"):
            kafka.sql(text)


def test_a_stream_is_in_the_order_of_time_partition_and_offset(kafka):
    kafka.sql("CREATE STREAM s (n INT, t BIGINT) WITH (timestamp = 't', timestamp_unit = 'ms', partitions = 2)")
    for n, t, partition in [(4, 9, 0), (2, 5, 1), (3, 5, 1), (1, 5, 0), (0, 1, 1)]:
        kafka.topic("s", value="json").send({"n": n, "t": t}, partition=partition)
    assert kafka.sql("SELECT n FROM s")["n"] == [0, 1, 2, 3, 4]
    assert list(kafka.sql("SELECT first(n), last(n), count(*) FROM s")) == [(0, 4, 5)]
    by_offset = "SELECT earliest_by_offset(n), latest_by_offset(n) FROM s GROUP BY rowpartition ORDER BY rowpartition"
    assert list(kafka.sql(by_offset)) == [(4, 1), (2, 0)]


def test_bad_records_are_left_out_with_a_warning_at_the_callers_line(kafka):
    kafka.sql(f"CREATE STREAM s (n INT, text VARCHAR); {PRICES}; INSERT INTO prices VALUES ('tea', 1)")
    kafka.topic("s").send_many([b'{"n": 1}', b'{"n": 1.5}', b"\x1b["])
    with pytest.warns(RuntimeWarning, match="2 bad records of s; the first: partition 0, offset 1: n: ") as warned:
        assert kafka.sql("SELECT n FROM s")["n"] == [1]
    assert warned[0].filename == __file__
    with pytest.warns(RuntimeWarning, match="1 bad record of s"):
        assert len(kafka.sql("SELECT text FROM s")) == 2
    kafka.topic("prices").send(b'{"price": "high"}', key="tea")
    for _ in range(2):
        with pytest.warns(RuntimeWarning, match="1 bad record of prices"):
            assert prices(kafka) == {"tea": 1}


def test_a_table_is_read_once_and_then_only_what_is_new(kafka, polled):
    kafka.sql(f"{PRICES} WITH (partitions = 2); INSERT INTO prices VALUES ('tea', 1), ('milk', 2), ('tea', 3)")
    assert prices(kafka) == prices(kafka) == {"tea": 3, "milk": 2} and sum(polled) == 3
    kafka.topic("prices").send(None, key="milk")
    kafka.sql("INSERT INTO prices VALUES ('salt', 4)")
    assert prices(kafka) == {"tea": 3, "salt": 4} and sum(polled) == 5

    kafka.delete_topic("prices")
    kafka.create_topic("prices", 2, settings={"cleanup.policy": "compact"})
    kafka.sql("INSERT INTO prices SELECT 'item ' || range, 0 FROM range(20)")
    assert set(prices(kafka)) == {f"item {n}" for n in range(20)}


def test_a_copy_forgets_deleted_records_and_misses_no_tombstone(kafka, polled, monkeypatch):
    kafka.create_topic("prices", settings={"cleanup.policy": "compact,delete", "delete.retention.ms": 600_000})
    kafka.sql(f"{PRICES}; INSERT INTO prices VALUES ('tea', 1), ('milk', 2)")
    assert len(prices(kafka)) == 2
    first = {"name": "prices", "partitions": [{"partitionIndex": 0, "offset": 1}]}
    kafka.admin.send_request("DeleteRecords", {"topics": [first], "timeoutMs": 30_000}, to="partition 0 of prices")
    assert prices(kafka) == {"milk": 2} and sum(polled) == 2
    kafka.sql("INSERT INTO prices VALUES ('salt', 3)")
    later = time.time() + 600  # compaction may have removed a tombstone by then
    monkeypatch.setattr(time, "time", lambda: later)
    assert prices(kafka) == {"milk": 2, "salt": 3} and sum(polled) == 4


@pytest.mark.thorough
def test_copies_are_bounded(kafka, polled, monkeypatch):
    monkeypatch.setattr(pull, "COPIED_ROWS_MAX", 1)
    kafka.sql(f"{PRICES}; INSERT INTO prices VALUES ('tea', 1), ('milk', 2)")
    assert prices(kafka) == prices(kafka) == {"tea": 1, "milk": 2} and sum(polled) == 4
    gc.collect()
    assert "price" not in kafka.sql("SELECT column_name AS name FROM duckdb_columns()")["name"]


def test_ctrl_c_ends_a_pull_query(kafka):
    kafka.sql("SELECT 1")
    before = signal.signal(signal.SIGALRM, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, 0.1)
            kafka.sql("SELECT max(hash(range)) FROM range(1_000_000_000_000)")
    finally:
        signal.signal(signal.SIGALRM, before)
    assert list(kafka.sql("SELECT 2")) == [(2,)]


def test_a_result_speaks_arrow_and_outlives_its_connection(kafka):
    frame = polars.DataFrame({"count": [1, 2], "name": ["a", None]})
    rows = kafka.sql("SELECT * FROM frame")
    assert kafka.sql("SELECT sum(count) AS n FROM rows")["n"] == [3]
    stream = kafka.sql("FROM range(3)").__arrow_c_stream__()
    kafka.sql("SELECT 1")  # it drops the tables of results that are gone
    with pytest.raises(ottla.SqlError, match="select"):
        kafka.sql('FROM "select"')  # a variable of Ottla's own code
    kafka.close()
    assert len(polars.DataFrame(type("Once", (), {"__arrow_c_stream__": lambda *_, **__: stream})())) == 3
    assert polars.DataFrame(rows).equals(frame) and duckdb.sql("FROM rows").fetchall() == list(rows)
    assert [(row.count, row["name"]) for row in pickle.loads(pickle.dumps(list(rows)))] == [(1, "a"), (2, None)]
    assert (rows.columns, rows.types) == (["count", "name"], ["BIGINT", "VARCHAR"])


def test_a_result_shows_its_values_exactly_and_obeys_none(kafka):
    rows = kafka.sql("SELECT 1234567.125::DOUBLE AS \"<i>\", '<b>' || chr(27) || '[2J' AS text, NULL AS nothing")
    assert str(rows).splitlines()[2:] == ["        <i>  text        nothing", r"1234567.125  <b>\x1b[2J  NULL"]
    assert "&lt;b&gt;" in rows._repr_html_() and "<b>" not in rows._repr_html_() and "<i>" not in rows._repr_html_()
    for count, shown in [(0, []), (20, range(20)), (1000, [*range(10), "...", *range(990, 1000)])]:
        assert str(kafka.sql(f"FROM range({count})")).split() == [str(count), "rows", "range", *map(str, shown)]


def test_the_source_of_a_window_is_not_taken_for_a_column_of_the_same_name(kafka):
    kafka.topic("a.b", value="json").send({"a.b": 1})
    assert len(kafka.sql('FROM "a.b" AS one, tumble("a.b", rowtime, INTERVAL 1 MINUTE) AS two')) == 1


def test_a_column_of_a_table_that_is_not_used_makes_no_record_bad(kafka):
    kafka.sql("CREATE TABLE u (id VARCHAR PRIMARY KEY, country VARCHAR, n INT); INSERT INTO u VALUES ('b', 'de', 1)")
    kafka.topic("u", key="str", value="json").send({"country": "it", "n": "bad"}, key="b")
    assert list(kafka.sql("SELECT country FROM u")) == [("it",)]
    with pytest.warns(RuntimeWarning, match="1 bad record"):
        assert list(kafka.sql("SELECT country, n FROM u")) == [("de", 1)]


def test_a_misspelled_column_gets_the_nearest_name(kafka):
    kafka.sql("CREATE STREAM orders (customer VARCHAR, amount INT); INSERT INTO orders VALUES ('ann', 7)")
    kafka.sql("CREATE STREAM visits (id INT, page VARCHAR, customer VARCHAR)")
    rows = kafka.sql("FROM orders")
    with pytest.raises(KeyError, match="did you mean customer"):
        rows["custmer"]
    with pytest.raises(AttributeError, match="did you mean customer"):
        _ = next(iter(rows)).custmer
    with pytest.raises(ottla.SqlError, match="there is no column xyz; the columns are id, page, customer, "):
        kafka.sql("SELECT xyz FROM visits")
    for text in [
        "SELECT custmer FROM visits",
        "SELECT custmer, sum(amount) FROM orders GROUP BY custmer",
        "SELECT id FROM visits v WHERE v.CUSTMER = 'ann'",
        "SELECT id FROM visits ORDER BY custmer",
        "SELECT id FROM visits JOIN orders USING (custmer)",
        "SELECT * EXCLUDE (custmer) FROM visits",
        "SELECT custmer FROM visits EMIT CHANGES",
        "CREATE STREAM names AS SELECT v.custmer FROM visits v",
        "SET dialect = 'ksqldb'; SELECT v.custmer FROM visits v",
    ]:
        with pytest.raises(ottla.SqlError, match=r"; did you mean customer\?"):
            kafka.sql(text)
