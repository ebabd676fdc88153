"""Sinks into functions and objects, and the statements about connectors. These need no library and no database."""

import asyncio
import dataclasses
import json
import re
import sys
import threading
import time

import ottla
import pytest
from harness.waiting import eventually
from ottla._common.extras import install_command
from ottla.connectors import command
from ottla.connectors import sink as sink_module
from ottla.connectors.connections import Connections
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.sql.model import SourceTable
from ottla.sql.runtime import snapshot
from ottla.sql.runtime.catalog import Catalog
from ottla.sql.runtime.pipeline import Paused


class Store:
    """A target with offsets. `fail` runs before and after each commit, and may raise."""

    def __init__(self, fail=lambda moment: None):
        self.rows, self.stored, self.steps, self.fail = [], {}, [], fail

    def offsets(self):
        return self.stored

    def commit(self, rows, step):
        self.steps.append(step)
        self.fail("before")
        step.check(self.stored)
        self.rows += map(tuple, rows)
        self.stored = {**self.stored, **step.ends}
        self.fail("after")


def once(moment):
    left = [moment]

    def fail(now):
        if now in left:
            left.clear()
            raise ConnectionError("the line is down")

    return fail


def send(kafka, ids, topic="orders"):
    kafka.topic(topic, value="json").send_many({"id": id} for id in ids)


def reason_of(connector):
    with pytest.raises(ottla.Error, match="is paused") as caught:
        connector.wait()
    return caught.value.message


def test_a_function_gets_each_row_once_across_restarts(servers):
    seen = []
    for round in range(3):
        with ottla.connect(servers) as kafka:
            kafka.create_topic("orders", 3, exist_ok=True)
            send(kafka, range(10 * round, 10 * round + 10))
            kafka.sink("orders", seen.extend, name="mail", tasks=3).wait()
            assert sorted(row.id for row in seen) == list(range(10 * round + 10))
            assert sum(kafka.group("_ottla_sql_mail").offsets().values()) == len(seen)


@pytest.mark.thorough
def test_a_failed_step_is_repeated_with_the_same_id_and_rows(kafka):
    calls = []

    def post(rows, step):
        calls.append((step.id, rows["id"]))
        if len(calls) == 1:
            send(kafka, [3])
            raise ConnectionError("the line is down")

    send(kafka, [1, 2])
    sink = kafka.sink("orders", post)
    eventually(lambda: len(calls) == 3)
    assert calls[0] == calls[1] and calls[0][1] == [1, 2] and calls[2][0] > calls[0][0] and calls[2][1] == [3]
    sink.wait()
    assert (sink.name, sink.status().records_out) == ("orders_post", 3)


@pytest.mark.parametrize("moment", ["before", "after"])
@pytest.mark.thorough
def test_a_target_with_offsets_gets_each_row_and_dead_letter_once(kafka, moment):
    kafka.sql("CREATE STREAM orders (id BIGINT)")
    send(kafka, [1, "two", 3])
    store = Store(once(moment))
    sink = kafka.sink("orders", store)
    with pytest.warns(RuntimeWarning, match="connector orders_Store: its result is missing 1 bad record"):
        sink.wait()
    assert store.rows == [(1,), (3,)]
    assert len(store.steps) == (2 if moment == "before" else 1)
    [letter] = kafka.topic("orders_Store_dead_letters", value="json").read()
    assert letter.value == {"id": "two"} and dict(letter.headers)["ottla.sql.offset"] == b"1"
    status = sink.status()
    assert (status.records_in, status.records_out, status.bad, status.lag) == (3, 2, 1, 0)


def test_a_zombie_cannot_pause_the_sink_of_its_successor(kafka, other, monkeypatch):
    stalled, woken = threading.Event(), threading.Event()

    def zombie(rows):
        if not stalled.is_set():
            stalled.set()
            woken.wait()
            raise ValueError("only the zombie fails")

    send(kafka, [1])
    kafka.sink("orders", zombie, name="s")
    assert stalled.wait(60)
    worker = kafka._sql_session().context.local
    [running] = worker._running.values()
    with monkeypatch.context() as patch:
        patch.setattr(worker, "_reconcile", lambda: None)  # or it would see the successor, and stop the task in time
        successor = other.sink("orders", len, name="s")
        successor.wait()
        woken.set()
        eventually(lambda: not running.is_alive)
    eventually(lambda: not worker._running)
    assert successor.status().state == "running"


def test_an_error_of_the_function_pauses_the_sink_and_loses_nothing(kafka):
    send(kafka, [1])
    assert "ZeroDivisionError" in reason_of(kafka.sink("orders", lambda rows: 1 / 0, name="s"))
    seen = []
    kafka.sink("orders", seen.extend, name="s").wait()
    assert seen == [(1,)]


def test_a_function_that_exits_pauses_the_sink(kafka):
    send(kafka, [1])
    assert "SystemExit: no more" in reason_of(kafka.sink("orders", lambda rows: sys.exit("no more"), name="s"))


def test_a_function_that_is_given_again_replaces_the_running_one(kafka):
    first, second = [], []
    send(kafka, [1])
    kafka.sink("orders", first.extend, name="s").wait()
    sink = kafka.sink("orders", second.extend, name="s")
    send(kafka, [2])
    sink.wait()
    assert (first, second) == ([(1,)], [(2,)])


@pytest.mark.thorough
def test_a_step_with_other_rows_has_another_id_after_the_cluster_has_lost_a_position(kafka):
    steps = {}
    send(kafka, [1])
    sink = kafka.sink("orders", lambda rows, step: steps.setdefault(step.id, rows["id"]), name="s")
    sink.wait()
    sink.pause()
    link, definition = sink._context.link, sink._definition
    lost = snapshot.Entry(0, {}, state=sink_module.first_position(link, definition, 0))
    kafka.topic(snapshot.topic_of(definition)).send(lost.to_json(), key="snapshot").result()
    send(kafka, [2])
    sink.resume()
    sink.wait()
    assert [*steps.values()] == [[1], [1, 2]]


@pytest.mark.thorough
def test_a_function_that_would_do_its_work_later_is_refused(kafka):
    async def later(rows):
        pass

    send(kafka, [1])
    assert "cannot be async" in reason_of(kafka.sink("orders", later))
    store = Store()
    store.commit = lambda rows, step: later(rows)
    assert "cannot be async" in reason_of(kafka.sink("orders", store))


@pytest.mark.thorough
def test_a_step_waits_for_its_interval_or_its_size_but_not_in_a_wait(kafka, monkeypatch):
    monkeypatch.setattr(sink_module, "_STEP_SIZE_MAX", 10_000)
    send(kafka, [0])
    store = Store()
    sink = kafka.sink("orders", store, commit="1h")
    sink.wait()
    send(kafka, [1])
    time.sleep(1)
    assert len(store.rows) == 1 and sink.status().lag == 1
    sink.wait()
    send(kafka, range(2000))
    eventually(lambda: len(store.rows) > 900)


def test_headers_count_towards_the_size_of_a_step(kafka, monkeypatch):
    monkeypatch.setattr(sink_module, "_STEP_SIZE_MAX", 10_000)
    send(kafka, [0])
    store = Store()
    kafka.sink("orders", store, commit="1h").wait()
    kafka.topic("orders", value="json").send({"id": 1}, headers={"trace": b"x" * 10_000})
    eventually(lambda: len(store.rows) == 2)


def test_a_table_gives_its_changes_with_deletes(kafka):
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT) WITH (key_format = 'json')")
    for key, value in [(1, {"n": 1}), (1, {"n": 2}), (1, None)]:
        kafka.topic("t", key="json", value="json").send(value, key=key)
    store = Store()
    kafka.sink("t", store).wait()
    assert store.rows == [(1, 1, False, 0), (1, 2, False, 1), (1, None, True, 2)] and store.steps[0].key == ("id",)


def test_a_bad_change_of_a_table_stops_the_sink_until_it_is_told_to_skip(kafka):
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT) WITH (key_format = 'json')")
    kafka.topic("t", key="json", value="json").send({"n": "x"}, key=1)
    store = Store()
    assert "offset 0 of partition 0 of topic t is bad: n: expects INTEGER" in reason_of(kafka.sink("t", store))
    with pytest.warns(RuntimeWarning, match="1 bad record"):
        kafka.sink("t", store, on_error="dead_letter").wait()
    assert store.steps == []


@pytest.mark.thorough
def test_a_sink_waits_for_the_queries_before_it(kafka):
    kafka.sql(
        "CREATE STREAM orders (id BIGINT); CREATE TABLE total AS SELECT 1 AS k, sum(id) AS n FROM orders GROUP BY k"
    )
    store = Store()
    sink = kafka.sink("total", store)
    send(kafka, [3, 4])
    sink.wait()
    assert store.rows[-1][:2] == (1, 7)


def test_it_reads_added_partitions_and_only_committed_records(kafka):
    kafka.sql("CREATE STREAM orders (id BIGINT)")
    store = Store()
    sink = kafka.sink("orders", store)
    sink.wait()
    kafka.alter_topic("orders", partitions=2)
    with kafka.transactional("t") as producer:
        with pytest.raises(KeyError), producer.transaction() as out:
            out.send("orders", b'{"id": 1}', partition=0).result()
            raise KeyError
        with producer.transaction() as out:
            out.send("orders", b'{"id": 2}', partition=1)
    sink.wait()
    assert store.rows == [(2,)]


def test_another_type_pauses_it_and_names_the_column(kafka):
    kafka.sql("CREATE STREAM orders (id BIGINT)")
    sink = kafka.sink("orders", Store())
    kafka.sql("CREATE OR REPLACE STREAM orders (id VARCHAR)")
    send(kafka, ["a"])
    assert "column id of orders has changed from BIGINT to VARCHAR" in reason_of(sink)


def test_it_follows_the_schemas_of_an_undeclared_topic(kafka):
    def schema(*names):
        fields = [{"name": name, "type": "long", "default": 0} for name in names]
        return ottla.Schema(json.dumps({"type": "record", "name": "Order", "fields": fields}))

    kafka.topic("orders", value=schema("id")).send({"id": 1})
    store = Store()
    sink = kafka.sink("orders", store)
    sink.wait()
    kafka.topic("orders", value=schema("id", "amount")).send({"id": 2, "amount": 5})
    sink.wait()
    assert store.rows == [(1,), (2, 5)]


def test_fields_that_the_first_sample_lacked_are_named_until_they_are_declared(kafka):
    send(kafka, [1])
    store = Store()
    sink = kafka.sink("orders", store)
    kafka.topic("orders", value="json").send({"id": 2, "coupon": "x"})
    sink.wait()
    assert "leaves out the fields coupon" in sink.status().warning
    kafka.sql("CREATE STREAM orders (id BIGINT, coupon VARCHAR)")
    kafka.topic("orders", value="json").send({"id": 3, "coupon": "y"})
    sink.wait()
    assert store.rows == [(1,), (2,), (3, "y")]


def test_nested_fields_that_the_first_sample_lacked_are_named_too(kafka):
    orders = kafka.topic("orders", value="json")
    orders.send({"to": {"city": "Oslo"}, "items": [{"n": 1}], "any": None})
    sink = kafka.sink("orders", Store())
    orders.send({"to": {"city": "Rome", "zip": 1}, "items": [{"n": 1}, {"gift": True}], "any": {"kept": 1}})
    orders.send({"to": None, "items": []})
    sink.wait()
    assert "leaves out the fields items.gift, to.zip, which" in sink.status().warning


@pytest.mark.thorough
def test_deleted_records_and_a_recreated_topic_pause_it(kafka):
    send(kafka, [1])
    sink = kafka.sink("orders", Store())
    sink.wait()
    sink.pause()
    send(kafka, [2, 3])
    kafka.admin.delete_records("orders", {0: 2})
    sink.resume()
    assert "needs offset 1 of partition 0 of topic orders, but the records before 2 were deleted" in reason_of(sink)
    kafka.delete_topic("orders")
    send(kafka, range(5))
    sink.resume()
    assert "topic orders was deleted and created again" in reason_of(sink)


@pytest.mark.thorough
def test_lost_records_pause_it_even_after_others_have_taken_their_offsets(kafka):
    send(kafka, [1])
    store = Store()
    sink = kafka.sink("orders", store)
    sink.wait()
    sink.pause()
    [name] = store.stored
    store.stored = {name: 3}  # as on a mirror that lacks the last two records
    sink.resume()
    assert "the cluster has lost records" in reason_of(sink)
    send(kafka, [4, 5, 6])
    assert "the cluster has lost records" in reason_of(kafka.sink("orders", store))
    store.stored = {name: 1}  # the target is restored too
    kafka.sink("orders", store).wait()
    assert store.rows == [(1,), (4,), (5,), (6,)]


@pytest.mark.thorough
def test_a_wait_notices_that_the_target_of_an_idle_sink_has_lost_rows(kafka):
    send(kafka, [1])
    store = Store()
    sink = kafka.sink("orders", store)
    sink.wait()
    store.rows, store.stored = [], {}
    sink.wait()
    assert store.rows == [(1,)]


@pytest.mark.thorough
def test_once_gives_up_on_a_target_that_keeps_failing(kafka, monkeypatch):
    def post(rows):
        time.sleep(0.2)  # meanwhile its state is "running"
        raise ConnectionError("the line is down")

    monkeypatch.setattr(command, "_FAILURE_SECONDS", 2)
    monkeypatch.setattr("ottla.sql.runtime.task._BACKOFF_SECONDS", (0.2, 0.2))
    send(kafka, [1])
    sink = kafka.sink("orders", post)
    with pytest.raises(ottla.Error, match="has failed for 2 s.*the line is down"):
        command.run(sink._context, sink._definition, once=True)


def test_once_gives_up_on_a_query_that_nobody_runs(kafka, monkeypatch):
    monkeypatch.setattr(command, "_FAILURE_SECONDS", 0.5)
    kafka.sql("CREATE STREAM orders (id BIGINT); CREATE STREAM copied AS SELECT * FROM orders", run=False)
    send(kafka, [1])
    sink = kafka.sink("copied", len)
    with pytest.raises(ottla.Error, match="query copied has not caught up: no worker is running it"):
        command.run(sink._context, sink._definition, once=True)


@pytest.mark.thorough
def test_an_outage_that_may_have_lost_tombstones_pauses_it(kafka):
    kafka.create_topic("t", settings={"cleanup.policy": "compact", "delete.retention.ms": 1500})
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 1)")
    sink = kafka.sink("t", Store())
    sink.wait()
    time.sleep(2)  # an idle sink misses nothing
    kafka.sql("INSERT INTO t VALUES (2, 2)")
    sink.wait()
    sink.pause()
    kafka.sql("INSERT INTO t VALUES (3, 3)")
    time.sleep(1.6)
    sink.resume()
    assert "compaction may have removed deletes" in reason_of(sink)


def test_a_target_that_is_ahead_of_a_restored_cluster_pauses_it_although_the_topic_has_grown(kafka, tmp_path):
    store, archive = Store(), ottla.Archive(str(tmp_path / "backup"))
    send(kafka, [1])
    sink = kafka.sink("orders", store)
    sink.wait()
    archive.backup(kafka)
    send(kafka, [2])
    sink.wait()
    sink.pause()
    with ottla.Cluster(restore=archive) as restored:
        send(restored, [3, 4])
        assert "its target has steps that this cluster does not know" in reason_of(restored.sink("orders", store))
    assert store.rows == [(1,), (2,)]


def test_keys_that_move_to_new_partitions_are_reported(kafka):
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT); INSERT INTO t VALUES (1, 1)")
    sink = kafka.sink("t", Store())
    sink.wait()
    kafka.alter_topic("t", partitions=2)
    sink.wait()
    assert "keys have moved" in sink.status().warning


def test_start_chooses_the_first_record(kafka):
    send(kafka, [1])
    store = Store()
    sink = kafka.sink("orders", store, start="latest")
    send(kafka, [2])
    sink.wait()
    assert store.rows == [(2,)]


def test_the_asyncio_client_has_the_same_handle(servers):
    async def main():
        async with ottla.aio.connect(servers) as kafka:
            await kafka.topic("orders", value="json").send({"id": 1})
            sink = await kafka.sink("orders", store)
            await sink.wait()
            return (await sink.status()).state, await sink.drop()

    store = Store()
    assert asyncio.run(main()) == ("running", "Dropped connector orders_Store") and store.rows == [(1,)]


# --- Statements


@pytest.mark.thorough
def test_statements_show_pause_resume_and_drop_a_connector(kafka):
    kafka.sql("CREATE STREAM orders (id BIGINT)")
    create = "SINK CONNECTOR lake WITH (connection = 'lake', source = 'orders', commit = '10s')"
    kafka.sql(f"CREATE {create}")
    [row] = kafka.sql("SHOW CONNECTORS")
    assert (row.name, row.definition, row.state) == ("lake", "sink from orders into connection lake", "stopped")
    assert dict(kafka.sql("DESCRIBE CONNECTOR lake"))["commit"] == "10000ms"
    assert kafka.sql("PAUSE lake").status().state == "paused"
    assert kafka.sql(f"CREATE OR REPLACE {create}").status().state == "paused"
    assert kafka.sql("RESUME lake").status().state == "stopped"
    with pytest.raises(ottla.SqlError, match="first DROP CONNECTOR lake"):
        kafka.sql("DROP STREAM orders")
    assert str(kafka.sql("DROP CONNECTOR lake")) == "Dropped connector lake"
    assert str(kafka.sql("DROP CONNECTOR IF EXISTS lake")) == "There is no connector lake"
    assert kafka.topics() == ["_ottla_sql", "orders"]
    kafka.sql("CREATE SOURCE CONNECTOR shop WITH (connection = 'shop', tables = 'customers')")
    assert "SELECT pg_drop_replication_slot('ottla_" in str(kafka.sql("DROP CONNECTOR shop"))


def test_a_source_names_its_tables_and_columns_as_postgres_does(kafka):
    kafka.sql("""CREATE SOURCE CONNECTOR shop WITH (connection = 'c', prefix = 'shop_',
                 tables = 'Orders, sales."Line Items"',
                 exclude = 'orders.note', types = 'orders.price DECIMAL(10, 2), orders.at STRING',
                 rename = 'sales."Line Items"."a b" AS ab')""")
    catalog = Catalog(kafka)
    catalog.refresh()
    assert [dataclasses.astuple(table)[:6] for table in catalog.connector("shop").tables] == [
        ("public", "orders", "shop_orders", ("note",), (("price", "DECIMAL(10,2)"), ("at", "VARCHAR")), {}),
        ("sales", "Line Items", "shop_sales_Line_Items", (), (), {"a b": "ab"}),
    ]


REFUSED = {
    "SINK CONNECTOR x WITH ('connector.class' = 'io.Jdbc')": "plugin of Kafka Connect",
    "SINK CONNECTOR x WITH (source = 'orders')": "either a url",
    "SINK CONNECTOR x WITH (connection = 'c')": "as in source = 'orders'",
    "SINK CONNECTOR x WITH (connection = 'c', source = 'none')": "no stream, table or topic none",
    "SINK CONNECTOR x WITH (connection = 'c', sourc = 'orders')": "did you mean source",
    "SINK CONNECTOR x WITH (connection = 'c', source = 'orders', commit = 'soon')": "commit must be a duration",
    "SINK CONNECTOR x WITH (connection = 'c', source = 'orders', tasks = 2)": "needs as many partitions",
    "SINK CONNECTOR x WITH (connection = 'c', source = 'keyless')": "has no key columns",
    "SINK CONNECTOR x WITH (url = 'mysql://db', source = 'orders')": "For other systems, use Kafka Connect",
    "SINK CONNECTOR x WITH (url = 'delta+/lake', source = 'orders', table = 't')": "table has no meaning",
    "SINK CONNECTOR copied WITH (connection = 'c', source = 'orders')": "a query is named copied",
    "SINK CONNECTOR lake WITH (connection = 'c', source = 'orders')": "already exists",
    "OR REPLACE SINK CONNECTOR lake WITH (connection = 'c', source = 'copied')": "is a sink from orders",
    "SINK CONNECTOR \"../x\" WITH (connection = 'c', source = 'orders')": "name of a connector",
    "SOURCE CONNECTOR x WITH (connection = 'c')": "either the tables of a database",
    "SOURCE CONNECTOR x WITH (connection = 'c', tables = 'copied')": "query copied already writes topic copied",
    "SOURCE CONNECTOR x WITH (connection = 'c', tables = 'customers')": "connector shop already writes",
    "SOURCE CONNECTOR x WITH (connection = 'c', tables = 'a.b, a_b')": "would share topic a_b",
    "SOURCE CONNECTOR x WITH (connection = 'c', tables = '_ottla_sql')": "cannot be the name",
    "SOURCE CONNECTOR x WITH (connection = 'c', tables = 'a, b', exclude = 'c.d')": "exclude names c.d",
    "SOURCE CONNECTOR x WITH (connection = 'c', tables = 'a', types = 'a.b NUMBR')": "NUMBR is not a type",
    "STREAM lake AS SELECT * FROM orders": "a connector is named lake",
    "STREAM customers AS SELECT * FROM orders": "connector shop already writes",
}


def test_a_wrong_statement_says_what_would_be_right(kafka):
    kafka.sql(
        """CREATE STREAM orders (id BIGINT); CREATE TABLE keyless (n INT); CREATE STREAM copied AS SELECT * FROM orders;
        CREATE SINK CONNECTOR lake WITH (connection = 'c', source = 'orders');
        CREATE SOURCE CONNECTOR shop WITH (connection = 'c', tables = 'customers')""",
        run=False,
    )
    topics = kafka.topics()
    for statement, message in REFUSED.items():
        with pytest.raises(ottla.SqlError, match=message):
            kafka.sql(f"CREATE {statement}")
    assert kafka.topics() == topics


def test_a_syntax_error_shows_no_password(kafka):
    with pytest.raises(ottla.SqlError, match=r"root:\*{3}@") as caught:
        kafka.sql("CREATE SINK CONNECTOR x WITH (url = 'postgresql://root:s3cret@db/dwh' source = 'orders')")
    assert "s3cret" not in str(caught.value)


def test_a_second_parameter_of_any_name_gets_the_step(kafka):
    send(kafka, [1])
    steps = []
    kafka.sink("orders", lambda rows, batch, steps=steps: steps.append(batch.number), name="s").wait()
    assert steps == [1]


def test_a_known_name_is_not_taken_for_another_target(kafka):
    send(kafka, [1])
    kafka.sql("CREATE SINK CONNECTOR s WITH (connection = 'lake', source = 'orders')")
    with pytest.raises(ottla.SqlError, match="is a sink from orders into connection lake; choose another name"):
        kafka.sink("orders", len, name="s")
    with pytest.raises(ottla.SqlError, match="pass name="):
        kafka.sink("orders", lambda rows: None)
    kafka.sink("orders", len, name="s", replace=True).wait()


def test_a_program_runs_no_other_definition_than_its_own(kafka):
    send(kafka, [1])
    send(kafka, [2], "secrets")
    store = Store()
    sink = kafka.sink("orders", store, name="s")
    sink.wait()
    catalog, context = Catalog(kafka), kafka._sql_session().context
    catalog.refresh()
    own = catalog.connector("s")
    forged = dataclasses.replace(own, sources=(dataclasses.replace(own.sources[0], topic="secrets"),))
    catalog.change_connector("s", lambda: forged)
    eventually(lambda: sink.status().state == "stopped" and not context.local._running)
    assert store.rows == [(1,)]


def test_a_read_only_connection_creates_no_connector(servers):
    with ottla.connect(servers, sql_read_only=True) as kafka:
        for attempt in (lambda: kafka.sink("orders", len), lambda: kafka.sql("DROP CONNECTOR x")):
            with pytest.raises(ottla.SqlError, match="may only read"):
                attempt()
        assert len(kafka.sql("SHOW CONNECTORS")) == 0


def test_a_missing_library_names_its_extra(kafka, monkeypatch):
    monkeypatch.setitem(sys.modules, "psycopg", None)
    monkeypatch.delitem(sys.modules, "ottla.connectors.postgres.target", raising=False)
    kafka.sql("CREATE STREAM orders (id BIGINT)")
    with pytest.raises(ImportError, match=f"needs psycopg: {re.escape(install_command('postgres'))}$"):
        kafka.sink("orders", "postgresql://db/shop")
    assert kafka.topics() == ["_ottla_sql", "orders"]


# --- URLs and connections


@pytest.mark.parametrize(
    ("url", "location"),
    [
        ("postgres://ann:s3cr%2Ft@db:5433/shop?sslmode=require", "postgresql://ann@db:5433/shop"),
        ("postgresql:///shop?host=/run/pg&password=s3cr/t", "postgresql:///shop?host=/run/pg"),
        ("postgresql://db/shop?user=ann@example.org&sslpassword=s3cr/t", "postgresql://db/shop"),
        ("postgresql://ann@corp:s3cr%2Ft@db/shop", "postgresql://ann@corp@db/shop"),
        ("parquet+s3://key:s3cr%2Ft@lake/orders/", "parquet+s3://key@lake/orders"),
        ("delta+file:///lake/../orders?token=s3cr/t", "delta+/orders"),
    ],
)
def test_a_location_and_a_message_have_no_secret(url, location):
    endpoint = Endpoint.of("sink", url)
    assert endpoint.location == location
    assert "s3cr" not in endpoint.scrub(f"cannot open {url} with s3cr/t") + repr(endpoint)


def test_a_message_has_no_secret_of_another_url():
    """A catalog of Iceberg has its own URL, and so has the service that a function calls."""
    text = "no catalog at sql://ann:s3cr@db/x; 401 for url: https://api:443/v1?id=7&api_key=s3cr (ann@example.org)"
    assert Endpoint.of("sink", len).scrub(text) == text.replace("s3cr", "***")


@pytest.mark.parametrize("password", ["s3cr/t", "s3cr@t", "s3cr?t", "s3cr/t?"])
def test_a_password_that_a_library_would_take_for_a_host_is_refused(password):
    with pytest.raises(ValueError, match="write (it|them) as %") as caught:
        Endpoint.of("sink", f"postgresql://ann:{password}@db/shop")
    assert "s3cr" not in str(caught.value)


FILE = """
[lake]
url = "parquet+s3://lake/raw?region=eu"
direction = "sink"
topics = ["ord*"]
[shop]
url = "postgresql://ann:${SHOP_PASSWORD}@db/shop"
direction = "source"
topics = ["orders", "users"]
tables = ["orders"]
"""


@pytest.mark.parametrize(
    ("statement", "outcome"),
    [
        ("SINK CONNECTOR x WITH (connection = 'lake', source = 'orders')", "s3://lake/raw/orders?region=eu"),
        ("SINK CONNECTOR x WITH (connection = 'lake', source = 'orders', path = 'a/b')", "s3://lake/raw/a/b?region=eu"),
        ("SINK CONNECTOR x WITH (connection = 'lake', source = 'orders', path = 'a/../..')", "must stay inside"),
        ("SINK CONNECTOR x WITH (connection = 'lake', source = 'orders', path = '%2e%2e')", "must stay inside"),
        ("SINK CONNECTOR x WITH (connection = 'lake', source = 'orders', path = 'a?b=c')", "must stay inside"),
        ("SINK CONNECTOR x WITH (connection = 'lake', source = 'ordinary')", "does not permit topic payroll"),
        ("SINK CONNECTOR x WITH (connection = 'shop', source = 'orders')", "is for a source"),
        ("SINK CONNECTOR x WITH (connection = 'none', source = 'orders')", "has no connection none"),
        ("SOURCE CONNECTOR x WITH (connection = 'shop', tables = 'orders')", "postgresql://ann:a%2Fb%40c@db/shop"),
        ("SOURCE CONNECTOR x WITH (connection = 'shop', tables = 'users')", "does not permit table public.users"),
        ("SOURCE CONNECTOR x WITH (connection = 'shop', tables = 'orders', prefix = 'x')", "permit topic xorders"),
    ],
)
@pytest.mark.thorough
def test_a_connection_permits_only_what_its_file_lists(kafka, tmp_path, monkeypatch, statement, outcome):
    monkeypatch.setenv("SHOP_PASSWORD", "a/b@c")
    (tmp_path / "c.toml").write_text(FILE)
    kafka.sql("CREATE STREAM orders (id BIGINT); CREATE STREAM ordinary (id BIGINT) WITH (kafka_topic = 'payroll')")
    connector = kafka.sql(f"CREATE {statement}")._definition
    try:
        assert Connections(str(tmp_path / "c.toml")).endpoint(connector).url == outcome
    except (Paused, Unavailable) as error:
        assert outcome in str(error) and isinstance(error, Unavailable) == ("no connection" in outcome)


def test_a_forged_sink_cannot_pass_for_one_with_a_permitted_table(kafka, tmp_path, monkeypatch):
    monkeypatch.setenv("SHOP_PASSWORD", "x")
    (tmp_path / "c.toml").write_text(FILE.replace('"source"', '"sink"'))
    kafka.sql("CREATE STREAM orders (id BIGINT)")
    sink = kafka.sql("CREATE SINK CONNECTOR x WITH (connection = 'shop', source = 'orders', table = 'admins')")
    forged = dataclasses.replace(sink._definition, tables=(SourceTable("public", "orders", "orders"),))
    with pytest.raises(Paused, match="does not permit table public.admins"):
        Connections(str(tmp_path / "c.toml")).endpoint(forged)


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("SHOP_PASSWORD", "UNSET_PASSWORD", "connection shop: the environment variable UNSET_PASSWORD is not set"),
        ('topics = ["ord*"]', "", "connection lake: it must list the topics"),
        ('"sink"', '"out"', 'must be "source" or "sink"'),
        ("tables", "tabels", "cannot have tabels"),
        ("[lake]", "[lake", "is not valid TOML"),
    ],
)
def test_a_wrong_file_of_connections_is_refused(tmp_path, monkeypatch, old, new, message):
    monkeypatch.setenv("SHOP_PASSWORD", "x")
    (tmp_path / "c.toml").write_text(FILE.replace(old, new))
    with pytest.raises(ValueError, match=message):
        Connections(str(tmp_path / "c.toml"))
