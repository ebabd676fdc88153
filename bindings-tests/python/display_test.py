"""Clusters, topics and groups show themselves as HTML and as text."""

import asyncio
import base64
import html.parser
import json
import re
import sys
import time
import urllib.parse

import ottla
import pytest
from ottla._display.render import Grid, bar, heights


@pytest.fixture(scope="module")
def cluster():
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders", partitions=3, replication_factor=3)
        cluster.topic("orders", value="int").send_many(range(8), key=lambda value: "all")
        yield cluster


class Tags(html.parser.HTMLParser):
    def __init__(self, text):
        super().__init__()
        self.found = set()
        self.feed(text)

    def handle_starttag(self, tag, attributes):
        self.found |= {tag, *(name for name, _ in attributes)}


def rows(shown):
    return [re.split(r" {2,}", line.strip()) for line in str(shown).splitlines()]


def test_a_cluster_shows_its_nodes_and_topics(cluster):
    cluster.wait(60)
    assert str(cluster).startswith("Cluster of 3 nodes at 127.0.0.1:")
    assert ["orders", "3", "3", "all", "8", "█"] in [[cell.strip("▁") for cell in row] for row in rows(cluster)]
    node = cluster.nodes[1]
    node.kill()
    assert [row[1] for row in rows(cluster) if row[0] in ("1", "2", "3")] == ["running", "killed", "running"]
    node.restart()


def test_a_topic_shows_where_its_partitions_begin_and_end(cluster):
    cluster.wait(60)
    topic = cluster.topic("orders")
    assert str(topic).startswith("Topic orders: 3 partitions, 8 offsets")
    ends = {row[0]: row[2:] for row in rows(topic) if row[0] in ("0", "1", "2")}
    assert sorted(ends.values()) == [["1 2 3", "0", "0"], ["1 2 3", "0", "0"], ["1 2 3", "0", "8", "█" * 12]]


def test_a_group_shows_how_far_it_has_read(cluster):
    orders = cluster.topic("orders", value="int")
    assert str(cluster.group("billing")) == "Group billing: it has no committed offsets"
    with orders.consume("billing") as records:
        for record in records:
            if record.value == 6:
                break
    assert str(cluster.group("billing")).startswith("Group billing: 2 offsets behind")
    assert [row for row in rows(cluster.group("billing")) if "8" in row][0][2:] == ["6", "8", "2", "█████████░░░"]


def test_a_range_shows_its_first_records():
    async def awaited(servers):
        async with ottla.aio.connect(servers) as connection:
            found = connection.topic("numbers", value="json").read()
            return str(found), str(await found)

    with ottla.Cluster(topics=["numbers"]) as kafka:
        numbers = kafka.topic("numbers", value="json")
        assert str(numbers.read(follow=True)) == "0 records of numbers; a loop waits for more"
        numbers.send_many(range(1000))
        kafka.topic("numbers").send(b"<script>" * 100, key="eu")
        every, header = numbers.read(), ["partition", "offset", "key", "value"]
        first = [["0", str(number), "None", str(number)] for number in range(10)]
        assert rows(every) == [["The first 10 records of numbers"], [""], header, *first]
        assert every._reader._kept is None and len(every) == 1001 and kafka.groups() == []
        assert asyncio.run(awaited(kafka.bootstrap_servers)) == ("<ottla.aio.Range, not awaited yet>", str(every))
        last = numbers.read(last=1)
        assert rows(last)[3:] == [["0", "1000", "'eu'", "b'" + "<script>" * 9 + "<sc..."]]
        assert "script" not in Tags(last._repr_html_()).found
    assert str(last) == repr(last)


@pytest.mark.slow
def test_a_range_does_not_wait_for_a_cluster_that_is_down():
    with ottla.Cluster() as kafka:
        kafka.topic("orders").send(b"tea")
        orders = kafka.topic("orders").read()
        kafka.nodes[0].kill()
        started = time.monotonic()
        assert orders._repr_html_() is None and time.monotonic() - started < 15


def test_the_html_has_nothing_that_forges_remove(cluster):
    for shown in (cluster, cluster.topic("orders"), cluster.group("billing")):
        assert Tags(shown._repr_html_()).found <= {
            "p",
            "br",
            "table",
            "thead",
            "tbody",
            "tr",
            "th",
            "td",
            "div",
            "align",
        }


def test_what_cannot_be_queried_shows_its_repr(cluster):
    assert str(cluster.topic("missing")) == "<ottla.Topic missing, key=str, value=bytes>"
    assert cluster.topic("missing")._repr_html_() is None
    closed = ottla.Cluster()
    closed.close()
    assert str(closed) == "<ottla.Cluster closed>"
    assert closed._repr_html_() is None


def test_bars_and_sparklines():
    assert [bar(value, 16, 2) for value in (0, 1, 8, 15, 16, 99)] == ["", "▏", "█", "█▉", "██", "██"]
    assert heights([0, 1, 4, 8]) == "▁▂▅█"
    assert heights(range(64), 4) == "▂▄▆█"
    assert heights([0, 0]) == heights([]) == bar(0, 0) == ""


def test_long_tables_lose_their_middle():
    lines = Grid(["number", "name"], [[number, "<&>"] for number in range(100)]).text().splitlines()
    assert len(lines) == 22 and lines[1] == "     0  <&>" and lines[11] == "   ...  ..." and lines[-1] == "    99  <&>"
    assert "&lt;&amp;&gt;" in Grid(["name"], [["<&>"]]).html()


def test_numbers_are_aligned_right_and_words_left():
    """What aligns them is not the cell itself: notebooks overrule that."""
    page = Grid(["name", "records"], [["orders", 8]]).html()
    assert re.findall(r'<t[hd]><div align="(\w+)">(\w+)</div></t[hd]>', page) == [
        ("left", "name"),
        ("right", "records"),
        ("left", "orders"),
        ("right", "8"),
    ]


@pytest.fixture(scope="module")
def failover():
    """An isolated leader appends 20 records, dies, and restarts after another one is elected."""
    sim = ottla.Simulation(seed=7, nodes=3, broker_session_timeout_ms=100, broker_heartbeat_interval_ms=20)
    sim.create_topic("orders", replication_factor=3)
    sim.producer("orders", every_ms=5, records=5)
    sim.run(ms=60)
    leader = sim.leader("orders")
    with leader.isolate():
        sim.run(ms=20)
        leader.kill()
        sim.run(ms=100)
    leader.restart()
    sim.run(ms=250)
    return sim


def test_a_history_shows_itself_as_a_table(failover):
    lines = str(failover.history("orders")).splitlines()
    assert re.fullmatch(r"\d+ rows", lines[0])
    assert lines[2].split() == failover.history("orders").columns
    assert set(lines[3]) <= set(" ▁▂▃▄▅▆▇█")  # sparklines
    assert len(lines) == 4 + 21
    assert Tags(failover.history("orders")._repr_html_()).found <= {
        "p",
        "br",
        "table",
        "thead",
        "tbody",
        "tr",
        "th",
        "td",
        "div",
        "align",
    }


def test_histories_can_be_plotted(failover, pyplot):
    axes = failover.history("orders").plot()
    labels = [text.get_text() for text in axes.texts]
    assert any(label.startswith("truncated: ") for label in labels) and "//" not in labels  # it is never quiet for long
    sim = ottla.Simulation(seed=1)
    sim.create_topic("orders", partitions=2)
    sim.create_topic("invoices")
    producer = sim.producer("orders")
    worker = sim.worker("orders", "invoices", group_id="billing")
    sim.run(ms=200)
    assert [label.get_text() for label in sim.history(group="billing").plot().get_yticklabels()] == [
        "orders-0",
        "orders-1",
    ]
    assert sim.history(transaction=worker.name).plot().get_ylabel() == "offset"
    assert [line.get_label() for line in failover.history("orders").plot("log_end").lines] == [
        f"log_end, node {node}" for node in (1, 2, 3)
    ]
    with pytest.raises(TypeError, match="cannot plot a table with the columns record, "):
        producer.deliveries.plot()


WIDGET = "application/vnd.jupyter.widget-view+json"


@pytest.mark.thorough
def test_a_simulation_shows_a_widget_with_its_script_and_a_picture_with_its_explanation(failover, pyplot, monkeypatch):
    pytest.importorskip("anywidget")
    from ottla._display import widget

    made = []
    monkeypatch.setattr(widget.Playground, "on_msg", lambda playground, _: made.append(playground))
    shown = failover._repr_mimebundle_()
    assert failover.explain("orders") in " ".join(shown["text/plain"].split())
    assert base64.b64decode(shown["image/png"]).startswith(b"\x89PNG") and pyplot.get_fignums() == []
    assert shown[WIDGET]["model_id"] == made[0].model_id
    query = urllib.parse.parse_qs(made[0].page["query"])
    assert query["step"] == failover.script["steps"] and "broker.session.timeout.ms=100" in query["set"]
    assert (query["seed"], float(query["end"][0])) == (["7"], failover.ms)

    assert json.loads(widget.answer({"id": "a", "script": failover.script})["recording"]) == failover.recording()
    assert "topic" in widget.answer({"id": "b", "script": {"steps": ["topik orders"]}})["error"]

    monkeypatch.setitem(sys.modules, "matplotlib", None)
    sim = ottla.lesson("acks", "all", seed=5)
    assert sim.lesson.question in sim._repr_mimebundle_()["text/plain"]
    assert made[-1].page["query"] == "lesson=acks&knob=all&seed=5"
    sim.step("heal all")  # it is more than the lesson now
    assert sim.lesson.question not in sim._repr_mimebundle_()["text/plain"]
    assert "heal" in made[-1].page["query"] and "lesson" not in made[-1].page["query"]


@pytest.mark.thorough
def test_a_simulation_shows_what_it_can_without_a_library_or_a_topic(failover, pyplot, monkeypatch):
    monkeypatch.setitem(sys.modules, "anywidget", None)
    assert set(failover._repr_mimebundle_()) == {"text/plain", "image/png"}
    monkeypatch.setitem(sys.modules, "matplotlib", None)
    assert set(failover._repr_mimebundle_()) == {"text/plain"}
    empty = ottla.Simulation()
    assert empty._repr_mimebundle_() == {"text/plain": repr(empty)}
