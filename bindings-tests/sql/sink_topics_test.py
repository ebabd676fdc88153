"""A sink of many topics, and RECOPY of a sink. The targets are objects, so these need no library and no database."""

import collections
import dataclasses
import functools
import json
import threading

import ottla
import pytest
from harness.waiting import eventually, times_out_with
from ottla.connectors import sink as sink_module
from ottla.connectors.connections import Connections
from ottla.connectors.run import Run
from ottla.connectors.task import ConnectorTask
from ottla.sql.model import Recopy
from ottla.sql.runtime import feed, snapshot
from ottla.sql.serialization.discovery import discover

pytestmark = pytest.mark.thorough


class Tables:
    """A target with offsets for any number of topics. `fail` runs before and after each commit, and may raise."""

    def __init__(self, fail=lambda topic, moment: None):
        self.rows, self.stored, self.steps, self.fail = collections.defaultdict(list), {}, [], fail

    def offsets(self):
        return self.stored

    def commit(self, rows, step):
        self.steps.append(step)
        self.fail(step.topic, "before")
        step.check(self.stored)
        self.rows[step.topic] += rows["id"]
        self.stored = {**self.stored, **step.ends}
        self.fail(step.topic, "after")

    def reset(self, topic):
        self.rows.pop(topic, None)
        self.stored = {name: it for name, it in self.stored.items() if not name.startswith(f"{topic}/")}


def send(kafka, **ids):
    for topic, values in ids.items():
        kafka.topic(topic, value="json").send_many({"id": id} for id in values)


def states(sink):
    return {table.name: table.state for table in sink.status().tables}


def failure_of(sink):
    with pytest.raises(ottla.Error) as caught:
        sink.wait()
    return caught.value.message


def test_a_pattern_and_a_name_copy_each_topic_once_and_later_topics_join(servers):
    target = Tables()
    with ottla.connect(servers) as kafka:
        send(kafka, shop_a=[1], shop_b=[2], audit=[3], other=[4])
        sink = kafka.sink(["shop_*", "audit"], target, tasks=2)
        sink.wait()
        send(kafka, shop_a=[5], shop_c=[6])
        sink.wait()
        assert sink.name == "shop_Tables" and sink.status().lag == 0
        described = dict(kafka.sql("DESCRIBE CONNECTOR shop_Tables"))
        assert described["topics"] == "audit, shop_a, shop_b, shop_c"
        sink.pause()
        send(kafka, shop_b=[7, 8], shop_d=[9], other=[10])
        assert sink.status().lag == 3
        with pytest.raises(ottla.SqlError, match=r"is a sink from shop_\*, audit into function.*replace=True"):
            kafka.sink("shop_*", target, tasks=2)
        sink.resume()
    with ottla.connect(servers) as kafka:
        kafka.sink("shop_*, audit, other", target, tasks=2).wait()
    expected = {"shop_a": [1, 5], "shop_b": [2, 7, 8], "shop_c": [6], "shop_d": [9], "audit": [3], "other": [4, 10]}
    assert target.rows == expected
    assert len({step.id.rpartition("-")[0] for step in target.steps}) == len(target.steps)


def test_a_pattern_names_what_it_leaves_out_until_it_can_copy_that(kafka):
    send(kafka, shop_a=[1], shop_dead_letters=[2])
    kafka.create_topic("shop_empty")
    kafka.sql("CREATE TABLE shop_keyless (id BIGINT)")
    target = Tables()
    sink = kafka.sink("*", target)
    sink.wait()
    reasons = {table.name: table.reason for table in sink.status().tables if table.state == "left_out"}
    assert target.rows == {"shop_a": [1]} and sink.status().lag == 0
    assert "no dead letter topic" in reasons["shop_dead_letters"] and "no internal topic" in reasons["_ottla_sql"]
    assert "no values and no schema" in reasons["shop_empty"] and "no key columns" in reasons["shop_keyless"]
    send(kafka, shop_empty=[3])
    kafka.sql("DROP TABLE shop_keyless; CREATE TABLE shop_keyless (id BIGINT PRIMARY KEY, n INT)")
    kafka.sql("INSERT INTO shop_keyless VALUES (4, 4)")
    sink.wait()
    assert target.rows == {"shop_a": [1], "shop_empty": [3], "shop_keyless": [4]}
    assert not {"shop_empty", "shop_keyless"} & states(sink).keys()
    with pytest.raises(ottla.SqlError, match="shop_keyless is in use; first DROP CONNECTOR all_Tables"):
        kafka.sql("DROP TABLE shop_keyless")


def test_a_pattern_that_matches_nothing_says_so(kafka):
    with pytest.warns(RuntimeWarning, match=r"no topic matches shp_\*"):
        sink = kafka.sink("shp_*", Tables())
    assert "no topic matches shp_*" in failure_of(sink) and "no topic matches" in sink.status().warning
    send(kafka, shp_a=[1])
    sink.wait()
    assert sink.status().warning is None


def test_start_applies_to_the_topics_that_exist_and_a_wait_includes_their_queries(kafka):
    send(kafka, shop_a=[1])
    target = Tables()
    sink = kafka.sink("shop_*", target, start="latest")
    kafka.sql("CREATE STREAM shop_doubled AS SELECT 2 * id AS id FROM shop_a")
    send(kafka, shop_a=[2])
    sink.wait()
    assert target.rows == {"shop_a": [2], "shop_doubled": [2, 4]}


def test_a_step_takes_two_commits_for_all_its_tables_and_an_idle_table_takes_no_request(kafka, monkeypatch):
    monkeypatch.setattr(sink_module, "_STEP_SECONDS_MAX", 3600)
    names = [f"shop_{n}" for n in range(8)]
    send(kafka, **dict.fromkeys(names, (1,)))
    target, commits, requests = Tables(), [], []
    sink = kafka.sink("shop_*", target, commit="1h")
    sink.wait()
    commit, admin = Run.commit, feed.LinkClient.admin
    monkeypatch.setattr(Run, "commit", lambda run, position: commits.append(position) or commit(run, position))
    monkeypatch.setattr(
        feed.LinkClient, "admin", lambda *args, **named: requests.append(named) or admin(*args, **named)
    )
    send(kafka, **dict.fromkeys(names[:6], (2,)))
    sink.wait()
    assert len(commits) == 2 and len(target.steps) == 8 + 6
    assert len([named for named in requests if "shop_7" in str(named)]) == 1  # the ends of all topics
    monkeypatch.setattr(sink_module, "_STEP_SECONDS_MAX", 0)  # so each table is too slow to share its step
    send(kafka, **dict.fromkeys(names[:3], (3,)))
    sink.wait()
    assert len(commits) == 2 + 3 * 2


def test_the_size_of_a_step_counts_all_its_tables(kafka, monkeypatch):
    monkeypatch.setattr(sink_module, "_STEP_RECORDS_MAX", 10)
    send(kafka, shop_a=[0], shop_b=[0])
    target = Tables()
    kafka.sink("shop_*", target, commit="1h").wait()
    send(kafka, shop_a=range(6), shop_b=range(6))
    eventually(lambda: sum(map(len, target.rows.values())) >= 12)


@pytest.mark.parametrize("moment", ["before", "after"])
def test_a_failing_target_recovers_alone_and_gets_each_row_once(kafka, moment):
    is_down = threading.Event()

    def fail(topic, now):
        if (topic, now) == ("shop_a", moment) and is_down.is_set():
            raise ConnectionError("the line is down")

    is_down.set()
    send(kafka, shop_a=[1], shop_b=[2])
    target = Tables(fail)
    sink = kafka.sink("shop_*", target, commit="10ms")
    if moment == "before":
        eventually(lambda: states(sink) == {"shop_a": "recovering"})
        send(kafka, shop_a=[3], shop_b=[4])
        times_out_with("table shop_a is recovering.*the line is down", sink.wait)
        eventually(lambda: target.rows["shop_b"] == [2, 4])
    else:
        eventually(lambda: target.rows.get("shop_a"))
        send(kafka, shop_a=[3], shop_b=[4])
    is_down.clear()
    sink.wait()
    assert target.rows == {"shop_a": [1, 3], "shop_b": [2, 4]} and states(sink) == {}
    assert (sink.status().records_out, sink.status().state) == (4, "running")
    assert len({str(step.ends) for step in target.steps}) == len({step.id for step in target.steps})


def test_a_bad_table_pauses_alone_until_it_is_resumed_or_recopied(kafka):
    kafka.sql("CREATE STREAM shop_bad (id BIGINT); CREATE STREAM shop_typed (id BIGINT)")
    send(kafka, shop_good=[1], shop_bad=[1], shop_typed=[1], shop_cut=[1], shop_new=[1], shop_raises=[1])
    broken = set()
    target = Tables(lambda topic, moment: 1 / (topic not in broken))
    sink = kafka.sink("shop_*", target, name="s", on_error="stop")
    sink.wait()
    sink.pause()
    broken.add("shop_raises")
    kafka.delete_topic("shop_new")
    kafka.sql("CREATE OR REPLACE STREAM shop_typed (id VARCHAR)")
    send(kafka, shop_good=[2], shop_bad=["x"], shop_typed=["x"], shop_cut=[2, 3], shop_new=[2], shop_raises=[2])
    kafka.admin.delete_records("shop_cut", {0: 2})
    sink.resume()
    assert "is paused" in failure_of(sink) and sink.status().state == "running"
    reasons = {table.name: table.reason for table in sink.status().tables if table.state == "paused"}
    assert "offset 1 of partition 0 of topic shop_bad is bad" in reasons["shop_bad"]
    assert "from BIGINT to VARCHAR" in reasons["shop_typed"] and "run RECOPY s shop_typed" in reasons["shop_typed"]
    assert "were deleted" in reasons["shop_cut"] and "deleted and created again" in reasons["shop_new"]
    assert "ZeroDivisionError" in reasons["shop_raises"] and len(reasons) == 5
    assert target.rows == {"shop_good": [1, 2]} | {name: [1] for name in reasons}
    broken.clear()
    kafka.sql("RECOPY s shop_typed; RECOPY s shop_cut; RECOPY s shop_new")
    assert "table shop_bad is paused" in failure_of(sink) and states(sink) == {"shop_bad": "paused"}
    recopied = {"shop_typed": ["1", "x"], "shop_cut": [3], "shop_new": [2]}
    assert target.rows == {"shop_good": [1, 2], "shop_bad": [1], "shop_raises": [1, 2], **recopied}


def test_a_topic_that_is_deleted_under_a_running_sink_pauses_its_table_until_resume_forgets_it(kafka, monkeypatch):
    monkeypatch.setattr("ottla.connectors.sink_topics.MISSING_SECONDS", 0.1)
    send(kafka, shop_a=[1], shop_b=[1])
    target = Tables()
    sink = kafka.sink("shop_*", target)
    sink.wait()
    kafka.delete_topic("shop_a")
    send(kafka, shop_b=[2])
    assert "topic shop_a was deleted. Its target stays" in failure_of(sink)
    sink.resume()
    sink.wait()
    assert states(sink) == {} and "shop_a" not in kafka.topics()
    send(kafka, shop_a=[3])
    assert "another topic that was also named shop_a" in failure_of(sink)
    assert target.rows == {"shop_a": [1], "shop_b": [1, 2]}


def test_a_pause_stops_a_step_between_its_tables(kafka):
    def fail(topic, moment):
        if moment == "after" and len(target.steps) == 1:
            eventually(lambda: all(it.task.stopping.is_set() for it in worker._running.values()))

    send(kafka, shop_a=[1], shop_b=[2], shop_c=[3])
    target = Tables(fail)
    worker = kafka._sql_session().context.local_worker()
    sink = kafka.sink("shop_*", target)
    eventually(lambda: target.rows)
    sink.pause()
    eventually(lambda: not worker._running)
    assert len(target.steps) == 1
    sink.resume()
    sink.wait()
    assert target.rows == {"shop_a": [1], "shop_b": [2], "shop_c": [3]}


def test_a_pattern_stays_within_the_topics_of_its_connection(kafka, tmp_path, monkeypatch):
    (tmp_path / "c.toml").write_text('[lake]\nurl = "jsonl+/lake"\ndirection = "sink"\ntopics = ["shop_a*"]')
    send(kafka, shop_a=[1], shop_secret=[2])
    sink, target = kafka.sql("CREATE SINK CONNECTOR s WITH (connection = 'lake', source = 'shop_*')"), Tables()
    endpoint = Connections(str(tmp_path / "c.toml")).endpoint(sink._definition)
    assert endpoint.for_topic(sink._definition, "shop_a").url == "/lake/shop_a"
    endpoint = dataclasses.replace(endpoint, system="function", function=target)
    make_task = functools.partial(ConnectorTask, resolve=lambda _: endpoint)
    kafka._sql_session().context.local_worker().start(sink._definition, make_task=make_task)
    sink.wait()
    assert target.rows == {"shop_a": [1]}, "it has copied a topic that is not permitted"
    [table] = sink.status().tables
    assert (table.name, table.state) == ("shop_secret", "left_out") and "does not permit" in table.reason


def test_recopy_happens_once_and_only_for_a_target_that_can_be_emptied(kafka):
    send(kafka, orders=[1])
    target = Tables()
    sink = kafka.sink("orders", target, name="s", start="latest")
    send(kafka, orders=[2])
    sink.wait()
    sink.recopy()
    sink.wait()
    sink.pause()
    sink.resume()
    sink.wait()
    assert target.rows == {"orders": [1, 2]} and [step.number for step in target.steps] == [1, 2]
    target.__class__ = type("Fixed", (), {"offsets": Tables.offsets, "commit": Tables.commit})
    sink.recopy("orders")
    assert "no method reset(topic)" in failure_of(sink)
    send(kafka, orders=[3])
    sink.resume()
    sink.wait()
    assert target.rows == {"orders": [1, 2, 3]}
    for statement, message in {"RECOPY s order": "did you mean orders", "RECOPY s DELETE TOPIC": "is a sink"}.items():
        with pytest.raises(ottla.SqlError, match=message):
            kafka.sql(statement)


def test_a_table_is_rebuilt_only_when_the_topic_that_a_source_replaces_is_gone(kafka):
    kafka.sql("CREATE SOURCE CONNECTOR writer WITH (connection = 'absent', tables = 'orders', prefix = '')")
    send(kafka, orders=[1])
    target = Tables()
    sink = kafka.sink("orders", target, name="s")
    sink.wait()
    context = kafka._sql_session().context
    asked = Recopy("orders", 1, context.link.describe("orders").id)
    context.catalog.change_connector("s", lambda: dataclasses.replace(sink._definition, revision=1, recopies=(asked,)))
    eventually(lambda: context.local.statuses(sink._definition).get(0, sink._definition).revision == 1)
    send(kafka, orders=[2])
    sink.wait()
    assert [step.starts != {} for step in target.steps] == [False, True]
    kafka.sql("CREATE STREAM orders (id VARCHAR)")
    send(kafka, orders=["x"])
    eventually(lambda: sink.status().state == "recovering")
    kafka.delete_topic("orders")
    send(kafka, orders=["y"])
    sink.wait()
    assert target.rows == {"orders": ["y"]}


def test_a_table_does_not_wait_for_a_topic_that_nobody_will_create_again(kafka, monkeypatch):
    monkeypatch.setattr("ottla.connectors.sink_topics.MISSING_SECONDS", 0.1)
    send(kafka, shop_a=[1])
    sink = kafka.sink("shop_*", Tables(), name="s")
    sink.wait()
    context = kafka._sql_session().context
    asked = Recopy("shop_a", 1, context.link.describe("shop_a").id)
    context.catalog.change_connector("s", lambda: dataclasses.replace(sink._definition, revision=1, recopies=(asked,)))
    eventually(lambda: context.local.statuses(sink._definition).get(0, sink._definition).revision == 1)
    kafka.delete_topic("shop_a")
    with pytest.raises(ottla.Error, match="topic shop_a was deleted. Its target stays"):
        sink.wait(20)


EARLIER_POSITION = """{"number":1,"totals":{"records_in":1,"records_out":1,"bad":0},"state":{"relation":{"name":"t",
"kind":"table","topic":"t","columns":[["id","BIGINT"],["n","INTEGER"]],"key":["id"],"timestamp":null,"grace":null,
"ahead_max":3600000000,"key_format":"json","value_format":"json","lost_time":null,"renamed":[],"dialect":"duckdb",
"inferred":[],"timestamp_format":null,"wraps":true,"key_delimiter":",","value_delimiter":",","headers":[],"window":null,
"version":null},"topic_id":"TOPIC_ID","offsets":{"0":0},"location":"function","dropped":[],"stored":{},"number":1,
"ends":{"0":1},"refused":[],"bad":0,"read_at":0,"loss":""},"offsets":[],"version":2}"""


def test_a_sink_of_one_topic_continues_an_earlier_releases_position_and_keeps_its_format(kafka):
    kafka.sql("CREATE TABLE t (id BIGINT PRIMARY KEY, n INT)")
    target = Tables()
    sink = kafka.sink("t", target, name="s")
    sink.pause()
    kafka.sql("INSERT INTO t VALUES (1, 1), (2, 2)")
    state = kafka.topic(snapshot.topic_of(sink._definition))
    earlier = EARLIER_POSITION.replace("TOPIC_ID", sink._context.link.describe("t").id)
    state.send(earlier.encode(), key="snapshot").result()
    sink.resume()
    sink.wait()
    assert target.rows == {"t": [1, 2]} and [step.number for step in target.steps] == [1, 2]
    last = [record.value_bytes for record in state.read() if record.key == "snapshot"][-1]
    assert json.loads(last)["state"].keys() == json.loads(earlier)["state"].keys()


REFUSED = {
    "source = 'shop_[ab]*'": r"only \* has a special meaning",
    "source = 'orders,'": "names or patterns",
    "source = 'orders, none'": "no stream, table or topic none",
    "source = 'orders, twin'": "both read topic orders",
    "source = 'ord*', table = 't'": "use schema",
    "source = 'ord*', schema = 'a.b'": "the name of one schema",
}


def test_a_wrong_list_says_what_would_be_right(kafka):
    kafka.sql("CREATE STREAM orders (id BIGINT); CREATE STREAM twin (id INT) WITH (kafka_topic = 'orders')")
    for options, message in REFUSED.items():
        with pytest.raises(ottla.SqlError, match=message):
            kafka.sql(f"CREATE SINK CONNECTOR x WITH (connection = 'c', {options})")


def test_a_topic_that_a_new_source_is_about_to_declare_gets_no_advice_to_declare_it(kafka, other, monkeypatch):
    def discover_late(link, topic):
        other.sql("CREATE SOURCE CONNECTOR IF NOT EXISTS db WITH (connection = 'c', tables = 'b', prefix = 'shop_')")
        return discover(link, topic)

    send(kafka, shop_a=[1])
    sink = kafka.sink("shop_*", Tables())
    sink.wait()
    monkeypatch.setattr("ottla.connectors.sink_topics.discover", discover_late)
    kafka.create_topic("shop_b")
    sink.wait()
    assert [table.reason for table in sink.status().tables] == ["it joins when connector db has declared it"]
