"""What the statements create, change and refuse."""

import concurrent.futures
import dataclasses
import datetime
import decimal
import re
import threading
import time
import warnings

import ottla
import pytest
from harness.waiting import eventually
from ottla.sql.runtime import worker
from ottla.sql.runtime.catalog import Catalog

ORDERS = """
    CREATE STREAM orders (id BIGINT, customer VARCHAR, amount INT) WITH (partitions = 2);
    INSERT INTO orders VALUES (1, 'ann', 30), (2, 'bob', 5), (3, 'ann', 12)
"""
SPENT = "CREATE OR REPLACE TABLE spent AS SELECT customer, sum(amount) AS total FROM orders GROUP BY customer"


def refused(kafka, text, reason):
    with pytest.raises(ottla.SqlError, match=re.escape(reason)) as caught:
        kafka.sql(text, run=False)
    return caught.value


def policy(kafka, topic):
    resource = {"resourceType": 2, "resourceName": topic, "configurationKeys": ["cleanup.policy"]}
    return kafka.admin.send_request("DescribeConfigs", {"resources": [resource]})["results"][0]["configs"][0]["value"]


def state_topics(kafka):
    return [topic for topic in kafka.topics() if topic.endswith("_state")]


def test_a_declaration_creates_its_topic_and_every_connection_knows_it(kafka, other):
    kafka.sql(ORDERS + "; CREATE TABLE Customers (id VARCHAR PRIMARY KEY, country VARCHAR) WITH (kafka_topic = 'CRM')")
    assert (policy(kafka, "orders"), policy(kafka, "CRM")) == ("delete", "compact")
    assert list(other.sql("SHOW TABLES")) == [("Customers", "CRM", "kafka", "json", False)]
    assert other.sql("SHOW STREAMS")["name"] == ["orders"]
    assert {("CRM", 1), ("orders", 2)} <= {row[:2] for row in other.sql("SHOW TOPICS")}
    assert "_ottla_sql" in set(other.sql("SHOW ALL TOPICS")["topic"]) - set(other.sql("SHOW TOPICS")["topic"])
    assert list(other.sql("DESCRIBE customers")) == [("id", "VARCHAR", "key"), ("country", "VARCHAR", None)]
    assert ("rowtime", "TIMESTAMP", "event time, pseudocolumn") in list(other.sql("DESCRIBE ORDERS EXTENDED"))

    error = refused(other, "CREATE STREAM ORDERS (id INT)", "stream orders already exists")
    assert error.position == len("CREATE STREAM ")
    assert str(other.sql("CREATE STREAM IF NOT EXISTS orders (id INT)")) == "Stream orders already exists"
    refused(other, "CREATE STREAM more (id INT) WITH (kafka_topic = 'orders', partitions = 3)", "with 2 partitions")
    refused(other, "CREATE STREAM x (id INT) WITH (kafka_topic = '_ottla_sql')", "is internal")
    refused(other, "CREATE STREAM unknown", "there is no topic unknown")
    refused(other, "DROP TABLE orders", "use DROP STREAM orders")
    other.sql("DROP STREAM orders; DROP STREAM IF EXISTS orders; DROP TABLE customers DELETE TOPIC")
    assert "CRM" not in kafka.topics() and len(kafka.sql("FROM orders")) == 3
    refused(kafka, "DROP STREAM orders", "DELETE TOPIC would delete its topic")
    refused(kafka, "DROP STREAM ORDERS DELETE TOPIC", "no stream ORDERS is defined")


def test_a_script_that_cannot_be_parsed_does_nothing(kafka):
    refused(
        kafka, "CREATE STREAM a (id INT); CREATE STREM b (id INT)", "expected STREAM, TABLE, SOURCE CONNECTOR or SINK"
    )
    refused(kafka, "CREATE STREAM a (id INT); FROM a EMIT CHANGES; SHOW TOPICS", "must be the last")
    assert "a" not in kafka.topics()


def test_insert_keeps_each_value_as_it_is_written_or_sends_nothing(kafka):
    kafka.sql(
        "CREATE STREAM t (n BIGINT, d DECIMAL(6,2), f DOUBLE, ts TIMESTAMP, day DATE, l INT[], s STRUCT(a INT, b INT), "
        "m MAP(VARCHAR, INT))"
    )
    wrong = {
        "n": ["1.5", "'1.5'", "'x'", "9223372036854775808", "[1]"],
        "d": ["1.005", "10000"],
        "f": ["9007199254740993"],
        "ts": ["'2026-01-01 12:00:00+02'", "'2026-01-01 12:00:00.0000001'", "'noon'"],
        "day": ["'2026-01-01 12:00'", "TIMESTAMP '2026-01-01 12:00'"],
        "l": ["[1, 2.5]", "'[1]'"],
        "s": ["{a: 1, c: 2}", "{a: 0.5}"],
        "m": ["MAP {'a': 0.5}"],
        "rowtime": ["'2026-01-01 12:00:00.0001'"],
    }
    for column, values in wrong.items():
        for value in values:
            refused(kafka, f"INSERT INTO t ({column}) VALUES (NULL), ({value})", f"column {column} is ")
    refused(kafka, "INSERT INTO t (n, d) VALUES (1, 2), (1)", "each row needs 2 values")
    assert refused(kafka, "INSERT INTO t (n) VALUES 1", "expected (").position == len("INSERT INTO t (n) VALUES ")
    refused(kafka, "INSERT INTO t (nn) VALUES (1)", "t has no column nn; did you mean n?")
    refused(kafka, "INSERT INTO nothing VALUES (1)", "there is no stream, table or topic nothing")
    assert list(kafka.topic("t").read()) == []

    kafka.sql("INSERT INTO t (N) VALUES (9007199254740993), (1e0), (NULL), (4)")  # as one type, all would be DOUBLE
    assert kafka.sql("FROM t ORDER BY rowoffset")["n"] == [9007199254740993, 1, None, 4]
    kafka.sql(
        "INSERT INTO t (d, f, ts, day, l, s, m, rowkey, rowtime) VALUES "
        "(1.5, 0.1, '2026-01-01T12:00:00Z', '2026-01-02', [1.0, NULL], {B: 2}, MAP {'a': 1}, 'k', '2026-01-03')"
    )
    assert list(kafka.sql("SELECT * EXCLUDE n, rowkey, rowtime FROM t WHERE d > 0")) == [
        (
            *(decimal.Decimal("1.5"), 0.1, datetime.datetime(2026, 1, 1, 12), datetime.date(2026, 1, 2), [1, None]),
            *({"a": None, "b": 2}, {"a": 1}, "k", datetime.datetime(2026, 1, 3)),
        )
    ]


def test_insert_respects_keys_and_sources(kafka):
    kafka.sql("CREATE TABLE prices (item VARCHAR PRIMARY KEY, price INT); CREATE SOURCE STREAM given (id INT)")
    kafka.sql("INSERT INTO prices SELECT 'tea', range FROM range(3)")
    assert [record.key for record in kafka.topic("prices").read()] == ["tea"] * 3
    assert list(kafka.sql("FROM prices")) == [("tea", 2)]
    refused(kafka, "INSERT INTO prices (price) VALUES (1)", "needs its key: item")
    refused(kafka, "INSERT INTO prices SELECT 'tea', id FROM given", "only into a stream")
    refused(kafka, "INSERT INTO given VALUES (1)", "read-only")
    refused(kafka, "DROP STREAM given DELETE TOPIC", "is a SOURCE")


def test_a_query_inserts_into_a_stream_with_its_types_and_key(kafka):
    kafka.sql(ORDERS + "; CREATE STREAM halves (customer VARCHAR KEY, half INT, note VARCHAR)")
    text = "INSERT INTO halves (half, customer) SELECT amount / 2, customer FROM orders"
    query = kafka.sql(text)
    assert kafka.sql(text).name == query.name
    query.wait()
    assert list(kafka.sql("SELECT *, rowkey FROM halves ORDER BY half")) == [("ann", n, None, "ann") for n in (6, 15)]
    assert query.status().bad == 1  # 2.5 is no INT
    refused(kafka, "DROP STREAM halves", f"first TERMINATE {query.name}")
    refused(kafka, "INSERT INTO orders SELECT 1, customer, half FROM halves", "orders -> halves -> orders")
    kafka.sql(f"TERMINATE {query.name}; DROP STREAM halves")
    assert state_topics(kafka) == []


def test_a_query_gets_a_topic_of_its_own_and_keeps_its_sources(kafka):
    kafka.sql(ORDERS)
    kafka.sql(SPENT, run=False)
    assert policy(kafka, "spent") == "compact" and len(kafka.topic("spent").partitions()) == 2
    assert [(row.name, row.state, row.lag) for row in kafka.sql("SHOW QUERIES")] == [("spent", "stopped", 3)]
    refused(kafka, "INSERT INTO spent VALUES ('ann', 1)", "can be written only by its query")
    refused(kafka, "DROP STREAM orders", "orders is in use; first DROP TABLE spent")
    refused(kafka, "CREATE OR REPLACE STREAM orders (id BIGINT)", "while it is in use")
    kafka.sql("CREATE OR REPLACE STREAM orders (id BIGINT, customer VARCHAR, amount INT, note VARCHAR)")
    refused(kafka, "CREATE STREAM x WITH (kafka_topic = 'orders') AS FROM orders", "cannot read what it writes")
    refused(kafka, SPENT.replace("spent", "x WITH (kafka_topic = 'spent')"), "query spent already writes topic spent")
    kafka.topic("foreign").send_many([b"{}"])
    refused(kafka, 'CREATE OR REPLACE STREAM "foreign" AS FROM orders', "records that this query did not write")
    kafka.create_topic("plain")
    refused(kafka, SPENT.replace("spent", "plain"), "cleanup.policy=delete")
    error = refused(kafka, "CREATE STREAM x AS SELECT idd FROM orders", "idd")
    assert error.position == len("CREATE STREAM x AS SELECT ")
    assert "x" not in kafka.topics() and len(state_topics(kafka)) == 1
    kafka.sql("TERMINATE spent; DROP STREAM orders")
    assert list(kafka.sql("SHOW TABLES")) == [("spent", "spent", "kafka", "json", False)] and not state_topics(kafka)


def lose_orders(kafka):
    every = {"name": "orders", "partitions": [{"partitionIndex": at, "offset": -1} for at in (0, 1)]}
    kafka.admin.send_request("DeleteRecords", {"topics": [every], "timeoutMs": 30_000}, to="partition 0 of orders")


@pytest.mark.thorough
def test_or_replace_keeps_the_totals_of_a_table(kafka):
    kafka.sql(ORDERS)
    query = kafka.sql(SPENT)
    query.wait()
    assert kafka.sql(f"-- again\n{SPENT.replace('sum', 'SUM')};")._definition.revision == 0
    kafka.sql(SPENT.replace("FROM", ", sum(amount) * 2 AS twice FROM").replace("GROUP", "WHERE id <> 5 GROUP"))
    query.wait()
    assert sorted(query) == [("ann", 42, 84), ("bob", 5, 10)]
    kafka.sql(SPENT.replace("spent", "spent WITH (state_max = '1GB')").replace("GROUP", "WHERE id <> 4 GROUP"))
    kafka.sql("INSERT INTO orders VALUES (4, 'ann', 100), (5, 'bob', 1)")
    query.wait()
    assert sorted(query) == [("ann", 42), ("bob", 6)] and len(state_topics(kafka)) == 1


@pytest.mark.thorough
def test_or_replace_refuses_what_the_state_cannot_give(kafka):
    kafka.sql(f"{ORDERS}; {SPENT.replace('(amount)', '(amount + id)')}").wait()
    spent = kafka.sql("RESUME spent")
    kafka.sql("PAUSE spent")
    lose_orders(kafka)
    text = SPENT.replace("(amount)", "(amount + id)")
    changes = {
        "different state": [
            ("+", "-"),
            ("sum", "max"),
            ("total", "total, count(*)"),
            ("BY customer", "BY customer, id > 1"),
        ],
        "a different condition": [("BY customer", "BY customer HAVING total > 10")],
        "its column total is DOUBLE": [("id)", "id)::DOUBLE")],
        "its key_format is json": [("spent", "spent WITH (format = 'json')")],
        "its topic is": [("spent", "spent WITH (kafka_topic = 'other')")],
        "a different start": [("spent", "spent WITH (start = 'latest')")],
    }
    for reason, replacements in changes.items():
        for old, new in replacements:
            changed = text.replace(old, new).replace("SELECT", "SELECT id > 1," if "id > 1" in new else "SELECT")
            error = refused(kafka, changed, reason)
            assert "first run DROP TABLE spent DELETE TOPIC. The oldest records of orders are gone" in str(error)
    kafka.sql(text.replace("GROUP", "WHERE id > 0 GROUP") + "; INSERT INTO orders VALUES (4, 'ann', 1)")
    spent.wait()
    assert sorted(spent) == [("ann", 51), ("bob", 7)]


@pytest.mark.thorough
def test_or_replace_goes_on_with_a_stream_and_takes_the_new_column_of_its_source(kafka):
    kafka.sql(ORDERS)
    big = "CREATE OR REPLACE STREAM big AS FROM orders WHERE amount > {}".format
    query = kafka.sql(big(20))
    query.wait()
    kafka.sql("CREATE TABLE n AS SELECT count(*) AS n FROM big")
    kafka.sql(big(0) + "; CREATE OR REPLACE STREAM orders (id BIGINT, customer VARCHAR, amount INT, note VARCHAR)")
    kafka.sql(big(0) + "; INSERT INTO orders VALUES (4, 'cy', 1, 'new')")
    refused(kafka, "CREATE OR REPLACE STREAM big AS SELECT id FROM orders", "first DROP TABLE n")
    kafka.sql("RESUME n").wait()
    assert list(kafka.sql("SELECT id, note FROM big ORDER BY id")) == [(1, None), (4, "new")]
    assert list(kafka.sql("FROM n")) == [(2,)]


@pytest.mark.thorough
def test_a_program_runs_no_other_definition_than_its_own(kafka, other):
    kafka.sql(f"{ORDERS}; CREATE STREAM secret (id BIGINT); INSERT INTO secret VALUES (7)")
    text = "CREATE STREAM IF NOT EXISTS ids AS SELECT id FROM orders"
    query = kafka.sql(text)
    query.wait()
    own, catalog = query._definition, Catalog(other)
    source = dataclasses.replace(own.sources[0], topic="secret")
    catalog.put(dataclasses.replace(own, select=dataclasses.replace(own.select, sql="SELECT -id AS id FROM orders")))
    eventually(lambda: query.status().state == "stopped", "the program has left the query")
    catalog.put(dataclasses.replace(own, sources=(source,), id="0123abcd"))
    with pytest.warns(RuntimeWarning, match="exists with a different definition, so this program does not run it"):
        assert kafka.sql(text).status().state == "stopped"
    refused(kafka, "CREATE OR REPLACE STREAM ids AS SELECT id FROM orders", "it reads different sources")
    catalog.put(dataclasses.replace(own, options=dataclasses.replace(own.options, on_error="stop")))
    with pytest.warns(RuntimeWarning, match="this program does not run it"):
        kafka.sql(text)
    text = "CREATE STREAM IF NOT EXISTS shown AS SELECT n AS level FROM notes WHERE level > 0"
    own = kafka.sql(f"CREATE STREAM notes (n INT, level INT); {text}", run=False)._definition
    narrow = dataclasses.replace(own.sources[0], columns=own.sources[0].columns[:1])  # a name then means an alias
    catalog.put(dataclasses.replace(own, sources=(narrow,)))
    with pytest.warns(RuntimeWarning, match="this program does not run it"):
        kafka.sql(text)


@pytest.mark.thorough
def test_or_replace_refuses_a_filter_that_has_moved_and_a_key_in_another_case(kafka):
    kafka.sql("CREATE TABLE t (id INT PRIMARY KEY, v INT); CREATE TABLE u (id INT PRIMARY KEY, v INT)")
    join = "CREATE OR REPLACE TABLE j AS SELECT t.id, u.v FROM t LEFT JOIN {} u ON t.id = u.id {}".format
    pairs = "CREATE OR REPLACE TABLE p AS SELECT id AS {}, v, count(*) FROM t GROUP BY ALL".format
    kafka.sql(f"{join('(FROM u WHERE v > 0)', '')}; {pairs('x')}", run=False)
    refused(kafka, join("u", "WHERE u.v > 0"), "a different condition")
    refused(kafka, pairs("X"), "its key is")


@pytest.mark.thorough
def test_late_bad_and_stale_rows_are_told_without_being_asked_for(kafka, other):
    kafka.sql(ORDERS)
    query = kafka.sql(SPENT)
    kafka.topic("orders").send(b"tea")
    told = "query spent: its result is missing 1 bad record; see topic spent_dead_letters"
    with pytest.warns(RuntimeWarning, match=told):
        query.wait()
    assert query.status().warning in told and "1 bad record" in str(query)
    query.pause()
    with pytest.warns(RuntimeWarning, match=told):
        other.sql("FROM spent")
    with warnings.catch_warnings(action="error"):
        other.sql("FROM spent")
    kafka.sql("INSERT INTO orders VALUES (4, 'cy', 1)")
    for read in (lambda: other.sql("FROM spent"), lambda: query["ann"]):
        with pytest.warns(RuntimeWarning, match="not up to date: query spent is paused, with a lag of 1: run RESUME"):
            read()


def test_create_and_explain_say_that_a_backlog_is_joined_with_the_present_rows(kafka):
    kafka.sql(f"{ORDERS}; CREATE TABLE lands (customer VARCHAR PRIMARY KEY, land VARCHAR)")
    text = "CREATE STREAM {} AS SELECT id, land FROM orders JOIN lands USING (customer)".format
    with pytest.warns(RuntimeWarning, match="the current rows of lands.*ASOF JOIN"):
        kafka.sql(text("early"), run=False)
    assert "ASOF JOIN" in kafka.sql("EXPLAIN early")["does"][-1]
    with warnings.catch_warnings(action="error"):
        kafka.sql(text("later WITH (start = 'latest')"), run=False)


@pytest.mark.thorough
def test_a_join_of_streams_has_its_column_as_the_key_and_prefixes_for_twins(kafka):
    kafka.sql(f"{ORDERS}; CREATE STREAM paid (id BIGINT, amount INT); INSERT INTO paid VALUES (2, 4)")
    join = "FROM orders o JOIN paid p WITHIN 1 HOUR ON o.id = p.id"
    for name, columns in (("every", "*"), ("few", "customer")):
        kafka.sql(f"CREATE STREAM {name} AS SELECT {columns} {join}").wait()
        assert [record.key for record in kafka.topic(name).read()] == ["2"]
    assert kafka.sql("FROM every").columns == ["o_id", "customer", "o_amount", "p_id", "p_amount"]


def test_of_two_creates_of_one_name_the_second_is_refused(kafka, other, monkeypatch):
    kafka.sql(ORDERS)
    prepare = worker.prepare

    def overtaken(*arguments):
        monkeypatch.setattr(worker, "prepare", prepare)
        prepare(*arguments)
        other.sql("CREATE STREAM ids AS SELECT id FROM orders WHERE id = 2").wait()

    monkeypatch.setattr(worker, "prepare", overtaken)
    refused(kafka, "CREATE STREAM ids AS SELECT id FROM orders", "already exists")
    assert kafka.sql("FROM ids")["id"] == [2] and len(state_topics(kafka)) == 1
    assert kafka.group("_ottla_sql_ids").lag("orders") == 0


@pytest.mark.thorough
def test_concurrent_replacements_leave_the_result_of_one(kafka, other):
    kafka.sql(ORDERS)
    kafka.sql(SPENT).wait()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(
            pool.map(
                lambda connection, name: connection.sql(SPENT.replace("GROUP", f"WHERE customer = '{name}' GROUP")),
                (kafka, other),
                ("ann", "bob"),
            )
        )
    winner = kafka.sql("INSERT INTO orders VALUES (4, 'ann', 1), (5, 'bob', 1); RESUME spent")
    winner.wait()
    assert sorted(winner) in ([("ann", 43), ("bob", 5)], [("ann", 42), ("bob", 6)]) and len(state_topics(kafka)) == 1


def test_explain_shows_the_stages_and_what_ksqldbs_forms_became(kafka):
    kafka.sql(ORDERS)
    select = "SELECT customer, count(*) AS n FROM orders WINDOW TUMBLING (SIZE 1 MINUTE) GROUP BY customer"
    rows = list(kafka.sql(f"EXPLAIN CREATE TABLE counts AS {select}"))
    assert "fold" in [row.rule for row in rows]
    assert rows[-1].rule == "rewritten" and "tumble(orders" in rows[-1].does
    assert "counts" not in kafka.topics()
    kafka.sql(f"CREATE TABLE counts AS {select}", run=False)
    assert list(kafka.sql("EXPLAIN counts")) == rows
    assert kafka.sql("EXPLAIN SELECT id FROM orders")["does"] == ["reads its whole topic: id"]
    refused(kafka, "EXPLAIN count", "there is no query count; did you mean counts?")


def test_a_record_from_the_far_future_does_not_pause_a_query(kafka):
    year_2100 = 4_102_444_800_000
    kafka.create_topic("plans", settings={"message.timestamp.after.max.ms": 2**62})
    kafka.sql("CREATE STREAM plans (id INT)")
    for value in (b'{"id": 1}', b"not JSON"):
        kafka.topic("plans").send(value, timestamp=year_2100)
    kafka.sql("CREATE STREAM copied AS SELECT id FROM plans").wait()
    for topic in ("copied", "copied_dead_letters"):
        assert [record.timestamp_ms for record in kafka.topic(topic).read()] == [year_2100]


def test_a_window_does_not_take_another_time_when_a_chain_has_lost_the_event_time(kafka):
    kafka.sql("CREATE STREAM e (u VARCHAR, ts TIMESTAMP) WITH (timestamp = 'ts')")
    kafka.sql("CREATE STREAM d AS SELECT u FROM e; CREATE STREAM d2 AS SELECT u FROM d", run=False)
    kafka.sql("CREATE STREAM meant WITH (timestamp = 'rowtime') AS SELECT u FROM e", run=False)
    counts = "CREATE TABLE n AS SELECT u, count(*) FROM {} WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY u"
    for name in ("d", "d2"):
        with pytest.raises(ottla.SqlError, match=f"{name} has no event time, because its query does not select ts"):
            kafka.sql(counts.format(name))
    kafka.sql(counts.format("meant"), run=False)


def test_a_small_backlog_is_merged_by_time_when_partitions_are_mixed(kafka):
    kafka.sql("CREATE STREAM e (u VARCHAR KEY, p VARCHAR, ts TIMESTAMP) WITH (timestamp = 'ts', partitions = 3)")
    kafka.sql("INSERT INTO e VALUES " + ", ".join(f"('u{at % 7}', 'p', '2026-03-02 12:{at:02}')" for at in range(60)))
    kafka.sql("CREATE STREAM mixed AS SELECT * FROM e PARTITION BY p").wait()
    times = [record.value["ts"] for record in kafka.topic("mixed", value="json").read()]
    assert len(times) == 60 and times == sorted(times)


@pytest.mark.thorough
def test_a_new_lookup_join_waits_for_the_query_that_writes_its_table(kafka):
    kafka.sql(ORDERS)
    kafka.sql(SPENT, run=False)
    join = "AS SELECT id, total FROM orders JOIN spent USING (customer)"
    joined = kafka.sql(f"CREATE STREAM joined {join}")
    for _ in worker.attempts(time.monotonic() + 30):
        if (status := joined.status()).reason:
            break
    assert status.state == "starting" and "is waiting for query spent" in status.reason
    joined.pause()
    assert not [thread for thread in threading.enumerate() if thread.name == "ottla-sql-joined"]
    joined.resume()
    kafka.sql(SPENT)
    joined.wait()
    assert sorted(joined) == [(1, 42), (2, 5), (3, 42)]

    kafka.sql("PAUSE spent")  # it has caught up, so nothing waits for it
    kafka.sql(f"CREATE STREAM later {join}")
    with kafka.sql("FROM later EMIT CHANGES LIMIT 3") as changes:
        assert sorted(change.total for change in changes) == [5, 42, 42]


@pytest.mark.thorough
def test_the_advice_after_terminate_can_be_followed(kafka):
    kafka.sql(f"{ORDERS}; {SPENT}").wait()
    kafka.sql("TERMINATE spent")
    refused(kafka, SPENT, "DROP TABLE spent DELETE TOPIC")
    kafka.sql(f"DROP TABLE spent DELETE TOPIC; {SPENT}", run=False)


def test_a_float_takes_the_texts_of_nan_and_infinity(kafka):
    kafka.sql("CREATE STREAM d (x DOUBLE); INSERT INTO d VALUES ('NaN'), ('-Infinity')")
    assert list(map(str, kafka.sql("FROM d")["x"])) == ["nan", "-inf"]
    refused(kafka, "INSERT INTO d VALUES ('1e999')", "cannot hold")


def test_inserted_values_have_the_partitions_that_send_gives_their_keys(servers):
    with ottla.connect({"bootstrap.servers": servers}) as kafka:
        kafka.sql("CREATE TABLE users (id VARCHAR PRIMARY KEY, age INT) WITH (partitions = 7)")
        kafka.sql("INSERT INTO users VALUES ('ann', 1), ('bob', 2), ('eve', 3)")
        topic = kafka.topic("users")
        inserted = {record.key: record.partition for record in topic.read()}
        assert inserted == {key: topic.send(None, key=key).result().partition for key in ("ann", "bob", "eve")}
