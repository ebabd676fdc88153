"""The console's JSON API, against clusters in this process. These tests need no browser."""

import base64
import concurrent.futures
import json
import random
import re
import struct
import subprocess
import time
import urllib.parse

import confluent_kafka
import ottla
import pytest
from consoles import ROOT, Api, Refused
from harness.cli import OTTLA
from harness.waiting import eventually


@pytest.fixture
def topic(cluster, request):
    name = re.sub(r"\W", "_", request.node.name)[:200]
    cluster.create_topic(name, 3, replication_factor=3)
    return name


def write(cluster, topic, records, **settings):
    """Each record has the keywords of a producer's produce()."""
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap_servers, **settings})
    for record in records:
        producer.produce(topic, **{"partition": 0, **record})
    assert producer.flush(60) == 0


def values(records):
    return [record["value"] and record["value"]["text"] for record in records]


def refusal(call, **given):
    with pytest.raises(Refused) as caught:
        call(**given)
    return caught.value


def test_an_operation_returns_what_the_program_prints_as_json(cluster, api, topic):
    write(cluster, topic, [{"value": "a"}])
    for words, result in {
        ("topic", "list"): api.list_topics,
        ("topic", "describe", topic): lambda: api.describe_topics(topics=[topic]),
        ("group", "reset", "g", topic, "--to", "latest", "--dry-run"): lambda: api.reset_offsets(
            group="g", topic=topic, to="latest", dryRun=True
        ),
        ("topic", "elect", topic): lambda: api.elect_leaders(topic=topic),
    }.items():
        command = [OTTLA, *words, "--json", "--bootstrap-server", cluster.bootstrap_servers]
        printed = subprocess.run(command, capture_output=True, check=True).stdout
        assert result() == [json.loads(line) for line in printed.splitlines()] != []
    assert json.loads(api.request("GET", "/api/v1/list_topics")[2]) == cluster.admin.run("list_topics")


def test_the_reference_has_every_operation_with_its_arguments(api):
    names = refusal(api.nothing).text.partition("only ")[2].split(", ")
    pages = "".join((ROOT / "docs/reference" / name).read_text() for name in ("console-api.md", "admin.md"))
    rows = dict(re.findall(r"^\| `(\w+)` \|([^|]*)\|", pages, re.M))
    assert len(names) > 50
    for name in set(names) - {"logout", "session"}:
        arguments = refusal(getattr(api, name), unheard=1).text.partition("only ")[2]
        assert set(re.findall(r"\w+", arguments)) <= set(re.findall(r"`(\w+)`", rows[name])), name


@pytest.mark.parametrize(
    ("name", "given", "status", "text"),
    [
        ("view_topic", {}, 400, "needs the argument topic"),
        ("view_topic", {"topic": "missing"}, 404, "missing"),
        ("view_topics", {"sort": "age"}, 400, "sort: expects name, partitions, size or health"),
        ("view_topics", {"count": 501}, 400, "count: expects a number from 1 to 500"),
        ("view_group", {"group": "missing"}, 404, 'there is no group "missing"'),
        ("read_records", {"topic": "T", "from": "soon"}, 400, "from soon: expects earliest"),
        ("read_records", {"topic": "T", "cursor": "1 0 5"}, 400, "cursor: expects the cursor from"),
        ("read_records", {"topic": "T", "pattern": "(a"}, 400, "missing )"),
        ("read_records", {"topic": "T", "field": "a ~ 1"}, 400, "customer.name = ann"),
        ("read_records", {"topic": "T", "partition": 3}, 404, "has no partition 3"),
        ("produce", {"topic": "missing", "value": "a"}, 404, "missing"),
        ("produce", {"topic": "T", "value": "*", "valueFormat": "base64"}, 400, "value: expects base64"),
        (
            "produce",
            {"topic": "T", "value": "{}", "valueFormat": "schema"},
            404,
            "not found. (schema registry error 40401)",
        ),
        ("produce", {"topic": "T", "value": "x" * (2 << 20)}, 409, "max.request.size allows 1048576"),
        ("reset_offsets", {"group": "g", "topic": "T", "to": "7"}, 409, "has offsets 0 to 0"),
        ("list_offsets", {"timestamps": [1] * 40_000}, 400, "timestamps: expects at most 16"),
        ("fault/melt", {"node": 1}, 400, "kill, stop, restart"),
        ("fault/kill", {"node": 4}, 400, "there is no node 4"),
        ("simulate", {"end": "5", "steps": ["run 1000000"]}, 400, "and no run"),
        ("simulate", {"end": "5", "steps": ["kill 9"]}, 400, "there is no node 9"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_bad_input_is_refused_with_what_would_be_right(cluster, api, topic, name, given, status, text):
    found = refusal(getattr(api, name), **{key: topic if value == "T" else value for key, value in given.items()})
    assert (found.status, text in found.text) == (status, True), found
    assert api.records(topic=topic) == [] and "missing" not in cluster.topics()


# --- Records


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.thorough
def test_pages_of_records_leave_none_out_and_repeat_none(cluster, api, topic, seed):
    """The partitions differ in length, and have the gaps of aborted transactions and of markers."""
    dice = random.Random(seed)
    settings = {"bootstrap.servers": cluster.bootstrap_servers, "transactional.id": topic, "compression.type": "lz4"}
    producer, kept, number = confluent_kafka.Producer(settings), [], 0
    producer.init_transactions(60)
    began = int(time.time() * 1000)
    for _ in range(12):
        producer.begin_transaction()
        numbers = range(number, number := number + dice.choice([1, 5, 60, 1500]))
        for serial in numbers:
            producer.produce(topic, f"n{serial}.", partition=dice.choice([0, 0, 0, 1, 2]), timestamp=began + serial)
        producer.flush(60)
        commits = dice.random() < 0.7
        producer.commit_transaction(60) if commits else producer.abort_transaction(60)
        kept += [f"n{serial}." for serial in numbers if commits]
    eventually(
        lambda: all(
            partition["lastStableOffset"] == partition["highWatermark"]
            for partition in api.view_topic(topic=topic)["shown"]
        )
    )

    limit = dice.choice([97, 500])
    assert values(api.records(topic=topic, limit=limit)) == kept[::-1]
    assert values(api.records(topic=topic, limit=limit, **{"from": "earliest"})) == kept
    for start in ("latest", "earliest"):
        found = api.records(topic=topic, limit=13, text="7.", **{"from": start})
        assert sorted(values(found)) == sorted(value for value in kept if value.endswith("7."))
    everything = api.records(topic=topic, limit=500, aborted=True)
    assert len([record for record in everything if "marker" not in record]) == number
    assert sorted(
        values(record for record in everything if "marker" not in record and "aborted" not in record)
    ) == sorted(kept)
    assert {record["marker"] for record in everything if "marker" in record} == {"commit", "abort"}


def test_reading_begins_at_an_offset_or_a_time(cluster, api, topic):
    now = int(time.time() * 1000)
    write(cluster, topic, [{"value": str(hours), "timestamp": now - hours * 3_600_000} for hours in (5, 3, 1)])
    assert values(api.records(topic=topic, **{"from": "1"})) == ["3", "1"]
    assert values(api.records(topic=topic, **{"from": "-2h"})) == ["1"]
    assert api.records(topic=topic, **{"from": "-1s"}) == api.records(topic=topic, partition=1) == []


def test_each_filter_finds_its_records(cluster, api, topic):
    write(
        cluster,
        topic,
        [
            {"key": "ann", "value": '{"id": 9007199254740993, "to": {"city": "Prag"}, "tags": ["a"]}'},
            {"key": "anne", "value": '{"id": 9007199254740992, "to": {"city": "Pr\\u0061g"}}', "headers": {"v": "2"}},
            {"key": struct.pack(">q", 77), "value": '{"id": 1e3, "paid": true}', "headers": {"v": None}},
            {"value": "größer"},
        ],
    )
    for given, offsets in [
        ({"text": "ann"}, [0, 1]),
        ({"text": "öß"}, [3]),
        ({"key": "ann"}, [0]),
        ({"key": "77"}, [2]),
        ({"header": "v"}, [1, 2]),
        ({"header": "v=2"}, [1]),
        ({"pattern": r"^gr..er$"}, [3]),
        ({"field": "id = 9007199254740993"}, [0]),
        ({"field": "id < 9007199254740993"}, [1, 2]),
        ({"field": "id = 1000"}, [2]),
        ({"field": 'to.city = "Prag"'}, [0, 1]),
        ({"field": "tags.0 != b"}, [0]),
        ({"field": "paid = true"}, [2]),
        ({"text": "ann", "header": "v"}, [1]),
    ]:
        assert [record["offset"] for record in api.records(topic=topic, **given, **{"from": "0"})] == offsets, given


def test_each_value_says_how_it_was_decoded_and_has_its_bytes(cluster, api, topic):
    schema = {"type": "record", "name": "R", "fields": [{"name": "id", "type": "long"}]}
    id = api.register_schema(subject=f"{topic}-value", schema=json.dumps(schema))["id"]
    api.produce(topic=topic, partition=0, value='{"id": 9223372036854775807}', valueFormat="schema")
    frame = struct.pack(">bi", 0, id)
    cases = {
        b'{"b": 1, "a": 1.10, "b": 2}': ("json", '{"b": 1, "a": 1.10, "b": 2}'),
        b"{broken": ("text", "{broken"),
        b"": ("text", ""),
        struct.pack(">q", -(2**63)): ("integer", str(-(2**63))),
        b"\xff\xfe\x00": ("hex", "fffe00"),
        frame + b"\x80": ("hex", (frame + b"\x80").hex()),
        b"\0\0\1\0\0rest": ("hex", b"\0\0\1\0\0rest".hex()),
    }
    write(cluster, topic, [{"value": value} for value in [*cases, None, "é" * 5000]])
    decoded, *plain, tombstone, long = [
        record["value"] for record in api.records(topic=topic, full=True, **{"from": "0"})
    ]
    assert (decoded["format"], decoded["text"], decoded["schemaId"]) == ("schema", '{"id":9223372036854775807}', id)
    assert {base64.b64decode(record["base64"]): (record["format"], record["text"]) for record in plain} == cases
    assert [f"schema id {id}" in plain[-2]["reason"], "schema id 65536" in plain[-1]["reason"]] == [True, True]
    assert (tombstone, long["text"]) == (None, "é" * 5000)
    [cut] = [record["value"] for record in api.read_records(topic=topic, limit=1)["records"]]
    assert (cut["cut"], cut["size"], set(cut["text"])) == (True, 10_000, {"é"})
    assert [record["offset"] for record in api.records(topic=topic, field="id > 9223372036854775806")] == [0]


def test_a_response_has_a_bounded_size_and_large_records_still_come(cluster, api, topic):
    write(cluster, topic, [{"value": bytes([65 + number]) * 900_000} for number in range(12)])
    assert len(api.read_records(topic=topic, full=True)["records"]) == 5
    assert [text[0] for text in values(api.records(topic=topic, full=True))] == list("LKJIHGFEDCBA")


def test_a_small_record_that_decodes_to_much_is_not_decoded(cluster, api, topic):
    item = {"type": "record", "name": "I", "fields": [{"name": "n" * 500, "type": "null"}]}
    id = api.register_schema(subject=f"{topic}-value", schema=json.dumps({"type": "array", "items": item}))["id"]
    write(cluster, topic, [{"value": struct.pack(">bi", 0, id) + b"\x3e" * 8000 + b"\0"}])
    [record] = api.records(topic=topic, full=True)
    assert (record["value"]["format"], record["value"]["reason"].endswith("4 MiB as JSON")) == ("hex", True)
    write(cluster, topic, [{"headers": [("", b"")] * 20_000}])
    assert "are too large for the console" in refusal(api.read_records, topic=topic, full=True).text
    assert api.read_records(topic=topic)["records"][0]["headerCount"] == 20_000


def test_a_search_comes_back_to_a_partition_that_was_offline_when_it_began():
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders", 3, replication_factor=1)
        now = int(time.time() * 1000)
        write(
            cluster,
            "orders",
            [
                {"value": f"{at} {age}", "partition": at, "timestamp": now - age * 3_600_000}
                for at in range(3)
                for age in (5, 0)
            ],
        )
        api, given = Api(cluster.console().url), {"topic": "orders", "from": "-1h"}
        (node := cluster.leader("orders", 1)).kill()
        eventually(lambda: api.view_topic(topic="orders")["offlinePartitions"] == 1)
        first = api.read_records(**given)
        assert (sorted(values(first["records"])), first["unavailable"]) == (["0 0", "2 0"], [1])
        node.restart(), cluster.wait()
        second = eventually(
            lambda: (page := api.read_records(**given, cursor=first["cursor"]))["cursor"] is None and page
        )
        assert values(second["records"]) == ["1 0"]


def test_a_tail_gets_what_is_new_and_says_how_much_it_has_skipped(cluster, api, topic):
    write(cluster, topic, [{"value": "old"}])
    head = api.read_records(topic=topic)["head"]
    assert api.read_records(topic=topic, after=head)["records"] == []
    write(cluster, topic, [{"value": str(number)} for number in range(100)])
    new = api.read_records(topic=topic, after=head, limit=10)
    assert (values(new["records"]), new["left"]) == ([str(number) for number in range(99, 89, -1)], 90)
    assert api.read_records(topic=topic, after=new["head"])["records"] == []


def test_a_topic_that_others_have_deleted_and_created_again_is_read(cluster, api, topic):
    assert api.read_records(topic=topic)["records"] == []
    cluster.delete_topic(topic)
    api.read_records(topic=cluster.create_topic(f"{topic}-other").name)  # so the console's client notices the deletion
    cluster.create_topic(topic).send(b"new").result()
    assert values(api.read_records(topic=topic)["records"]) == ["new"]


def test_new_partitions_and_a_new_topic_of_the_same_name_are_used_at_once(cluster, api, topic):
    """The session's client has the topic in its cache."""
    ids = set()
    for partitions in (1, 8, 2):
        if partitions == 8:
            api.alter_topic(topic=topic, partitions=partitions)
        else:
            api.delete_topic(topic=topic), api.create_topic(topic=topic, partitions=partitions)
        keys = [f"{partitions} {number}" for number in range(8)]
        write(cluster, topic, [{"key": key, "partition": -1} for key in keys], partitioner="murmur2_random")
        result = api.read_records(topic=topic)
        chosen = {key: api.produce(topic=topic, key=key)["partition"] for key in keys}
        found = {
            (record["key"]["text"], record["partition"])
            for record in result["records"]
            if record["key"]["text"] in keys
        }
        assert (found, result["cursor"]) == (set(chosen.items()), None)
        ids.add(result["topicId"])
    assert len(ids) == 2


def test_a_record_is_produced_as_it_was_given(cluster, api, topic):
    headers = [{"name": "a", "value": "1"}, {"name": "a"}, {"name": "b", "value": "AP8=", "format": "base64"}]
    assert api.produce(topic=topic, partition=2, key="", headers=headers) == {
        "topic": topic,
        "partition": 2,
        "offset": 0,
    }
    [record] = cluster.topic(topic, key="bytes").read()
    assert (record.key, record.value, list(record.headers)) == (b"", None, [("a", b"1"), ("a", None), ("b", b"\0\xff")])


def test_the_name_of_a_header_keeps_bytes_that_are_no_text(api, topic):
    api.produce(topic=topic, headers=[{"nameBase64": "/w=="}])
    assert api.records(topic=topic, full=True)[0]["headers"] == [
        {"nameBase64": "/w==", "name": "\ufffd", "value": None}
    ]


# --- Views


def test_topics_are_filtered_sorted_and_cut():
    with ottla.Cluster() as cluster:
        api = Api(cluster.console().url)
        for name, partitions in {"b-Orders": 3, "a-orders": 1, "c-orders": 2, "other": 9, "_orders": 1}.items():
            cluster.create_topic(name, partitions)
        write(cluster, "c-orders", [{"value": "x" * 1000}] * 5)

        def names(**given):
            return [row["topic"] for row in api.view_topics(filter="ORD", **given)["topics"]]

        assert names() == ["a-orders", "b-Orders", "c-orders"] and names(internal=True)[0] == "_orders"
        assert names(sort="partitions", descending=True, first=1, count=1) == ["c-orders"]
        view = api.view_topics(filter="ORD", sort="size", descending=True)
        assert (view["total"], view["hidden"], view["topics"][0]["records"]) == (3, 1, 5)
        assert 5000 < view["topics"][0]["bytes"] < 6000


def test_a_group_lags_by_records_and_by_time_and_is_reset_after_a_preview(cluster, api, topic):
    now = int(time.time() * 1000)
    write(cluster, topic, [{"value": "x", "timestamp": now - minutes * 60_000} for minutes in (30, 20, 10)])
    api.reset_offsets(group=topic, topic=topic, to="earliest")
    preview = api.reset_offsets(group=topic, topic=topic, partition=0, to="-25m", dryRun=True)
    assert [(reset["previousOffset"], reset["offset"]) for reset in preview] == [(0, 1)]
    assert api.view_group(group=topic)["lag"] == 3
    assert api.reset_offsets(group=topic, topic=topic, partition=0, to="-25m") == preview
    [listed], described = api.view_groups(filter=topic)["groups"], api.view_group(group=topic)
    for view in (listed, described, described["partitions"][0]):
        assert (view["lag"], view["lagMs"]) == (2, pytest.approx(20 * 60_000, abs=60_000))
    assert {"group": topic, "partition": 0, "offset": 1} in api.view_topic_groups(topic=topic)["positions"]


def test_the_activity_has_what_happened_before_anybody_looked():
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders", 6, replication_factor=3)
        write(cluster, "orders", [{"value": "x" * 1000}] * 100)
        dead = cluster.leader("orders")
        write(cluster, "orders", [{"value": "x" * 1000, "partition": index} for index in range(6)])
        dead.kill()
        cluster.topic("orders").send(b"x", partition=0).result()
        api = Api(cluster.console().url)

        def count(kind):
            return sum(event["partitions"] or 1 for event in api.describe_activity()["events"] if event["kind"] == kind)

        eventually(lambda: (count("nodeDown"), count("isrShrink"), count("election")) == (1, 6, 2))
        events = {event["kind"]: event for event in cluster.admin.run("describe_activity")["events"]}
        assert (events["isrShrink"]["node"], events["isrShrink"]["topic"]) == (dead.number, "orders")
        assert abs(events["nodeDown"]["timestamp"] / 1000 - time.time()) < 120
        eventually(
            lambda: (
                write(cluster, "orders", [{"value": "x"}])
                or any(sample["bytesIn"] for sample in api.describe_activity()["history"])
            )
        )


@pytest.mark.parametrize("node", [1, 2, 3])
@pytest.mark.thorough
def test_a_node_that_is_cut_off_does_not_bring_its_old_metadata_into_a_page(node):
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders", 3, replication_factor=3)
        api = Api(cluster.console().url)

        def leaders():
            return {partition["leader"] for partition in api.view_topic(topic="orders")["shown"]}

        assert leaders() == {1, 2, 3}
        api.call("fault/cut", {"node": node})
        others = {1, 2, 3} - {node}
        eventually(
            lambda: all(
                node not in cluster.admin.run("metadata", {"node": other})["topics"][0]["partitions"][0]["isr"]
                for other in others
            )
        )
        assert [leaders() for _ in range(12)] == [others] * 12
        assert api.call("fault/nodes", {})[node - 1] == {"id": node, "state": "running", "cutFrom": sorted(others)}


def test_a_simulation_is_replayed_to_the_last_record():
    sim = ottla.Simulation(seed=2**63 + 1, min_insync_replicas=2)
    sim.create_topic("orders", replication_factor=3)
    sim.producer("orders", acks=1)
    sim.run(ms=20.5)
    sim.create_topic("later", replication_factor=3)  # it ends between two microseconds
    with sim.leader("orders").isolate():
        sim.run(ms=30)
        sim.leader("orders").power_cut()
        sim.run(ms=3000)
    sim.run(ms=500)
    url = sim.console().url
    query = urllib.parse.parse_qs(url.partition("?")[2])
    given = {
        "seed": query["seed"][0],
        "steps": query["step"],
        "settings": dict(setting.split("=") for setting in query["set"]),
    }
    recording = Api(url).simulate(**given, end=query["end"][0])
    assert recording == sim.recording()
    assert recording["summary"]["lost"] == len(sim.lost()) > 0
    assert f"Node {sim.leader('orders').number} now leads orders-0." in [event["text"] for event in recording["events"]]
    assert refusal(Api(url).list_topics).text == "this console shows a simulation, and has no cluster"


def test_a_closed_cluster_ends_its_console_at_once_although_requests_wait():
    with concurrent.futures.ThreadPoolExecutor(8) as pool, ottla.Cluster(nodes=3) as cluster:
        api = Api(cluster.console().url)
        api.list_topics()
        for node in cluster.nodes:
            node.pause()
        waiting = [pool.submit(api.create_topic, topic="t") for _ in range(8)]
        time.sleep(0.3)
        began = time.monotonic()
        cluster.close()
        assert time.monotonic() - began < 10 and all(future.exception() for future in waiting)
    with pytest.raises(ConnectionRefusedError):
        api.session()
    with pytest.raises(ottla.ClosedError):
        cluster.console()


def test_all_files_are_served(api):
    web = ROOT / "cluster/server/console/web"
    files = {str(path.relative_to(web)): path.read_bytes() for path in web.rglob("*") if path.is_file()}
    assert {name: api.request("GET", f"/{name}")[2] for name in files} == files
    assert api.request("GET", "/../console.cc")[0] == 404


def test_the_console_reaches_the_cluster_through_the_nodes_that_it_has_added():
    with ottla.Cluster(topics=["orders"]) as cluster:
        api = Api(cluster.console().url)
        added = [api.call("fault/add_node", {})["address"] for _ in range(2)]
        assert cluster.bootstrap_servers.split(",")[1:] == added
        cluster.nodes[0].stop()
        assert "orders" in str(api.list_topics())
