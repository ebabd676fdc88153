"""Every page and every action in Chromium, against nodes in processes of their own, and some against Apache Kafka.

The fixture `open_tab` fails a test for a script error, a violation of the policy, and a request to another host.
"""

import base64
import csv
import functools
import http.server
import json
import re
import signal
import subprocess
import threading

import confluent_kafka
import ottla
import pytest
from consoles import NARROW, ROOT, WIDE, Api, fetched, real_nodes, running, tools
from harness.cli import OTTLA
from harness.waiting import eventually
from shop_cluster import LATER_ORDER, ORDER, PAGES, shop

pytestmark = pytest.mark.slow

MARKUP = "<img src=x onerror=alert(1)><script>alert(2)</script>"


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with real_nodes(tmp_path_factory.mktemp("nodes")) as nodes, ottla.connect(nodes.address) as nodes.kafka:
        nodes.api = Api(nodes[1].console)
        yield nodes


@pytest.fixture
def tab(nodes, open_tab):
    return open_tab(nodes[2].console)


def rows(tab):
    return tab.page.locator("tr.entry td:last-child").all_inner_texts()


def await_rows(tab, expected):
    eventually(lambda: rows(tab) == expected, lambda: rows(tab))


def download(tab, kind):
    with tab.page.expect_download() as started:
        tab.click("Export").fill(kind=kind).submit("ottla consume", "exported")
    return started.value.path().read_bytes().decode()


def test_the_pages_have_their_types_and_their_format():
    environment = fetched.languages.environment("node")
    web = ["cluster/{server/console,playground}/web/**/*.{js,css}"]
    for tool, *words in (
        ["tsc", "-p", "cluster/server/console"],
        ["tsc", "-p", "cluster/playground"],
        ["prettier", "--print-width", "120", "--check", *web],
    ):
        command = [tools() / "node_modules/.bin" / tool, *words]
        done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr


def test_every_page_is_accessible_when_it_is_empty_and_when_it_is_busy(tmp_path, open_tab):
    with real_nodes(tmp_path) as nodes, ottla.connect(nodes.address) as kafka:
        tab = open_tab(nodes[1].console)
        for path in [path for path, _ in PAGES.values() if path.count("/") == 1] + [
            "/topics/none",
            "/groups/none",
            "/none",
        ]:
            tab.go(path).lacks("Loading…")
            tab.audit()
        assert tab.page.get_by_role("link", name="Playground").count() == tab.page.locator(".faults").count() == 0
        with shop(kafka, Api(nodes[1].console), nodes.address):
            for path, text in PAGES.values():
                tab.go(path).sees(text).lacks("Loading…")
                for scheme, size in (("light", WIDE), ("dark", NARROW)):
                    tab.page.emulate_media(color_scheme=scheme), tab.page.set_viewport_size(size)
                    tab.audit()
            tab.page.reload()  # every view has a URL
            tab.sees(text)


def test_a_topic_is_created_changed_and_deleted(nodes, tab):
    tab.go("/topics").click("Create topic").fill(topic="life", partitions=2, replicationFactor=7)
    tab.submit("ottla topic create life --partitions 2 --replication-factor 7", "7").sees(
        "eplication", within="dialog .notice"
    )
    tab.fill(replicationFactor=3, settings="retention.ms=999000").submit("--set retention.ms=999000", "life is created")
    tab.sees("Partition 1", "2 partitions, replication factor 3")
    tab.click("Add partitions").submit("ottla topic alter life --partitions 3", "has 3 partitions").sees("Partition 2")

    tab.page.get_by_role("link", name="Settings").click()
    tab.sees("retention.ms999000", within="tbody tr:first-child")
    tab.click("Change retention.ms").fill(value=888000).submit("config set topic life retention.ms=888000", "changed")
    tab.sees("888000").click("Reset retention.ms").submit("config unset topic life retention.ms", "is reset").lacks(
        "888000", "table"
    )

    tab.go("/topics").page.get_by_label("Filter by name").fill("LIF")
    tab.sees("life", within="tbody").page.wait_for_url("**/topics?filter=LIF")
    tab.go("/topics/life").click("Delete").fill(confirm="lif")
    assert tab.page.locator("dialog footer button:last-child").is_disabled()
    tab.fill(confirm="life").submit("ottla topic delete life", "life is deleted")
    eventually(lambda: "life" not in nodes.kafka.topics())


def test_the_command_that_a_dialog_shows_does_the_same(nodes, tab):
    nodes.kafka.create_topic("twice", 1)
    tab.go("/topics/twice/records").click("Produce").fill(key="it's $HOME", value='a "b"\\n\nc', headers="x=`id`")
    command = tab.sees("`id`", within="dialog .command").page.locator("dialog .command code").inner_text()
    subprocess.run(command.replace("| ottla", f"| {OTTLA}"), shell=True, check=True)
    tab.submit("ottla produce twice", "offset 1")
    first, second = [
        (record.key, record.value, list(record.headers)) for record in nodes.kafka.topic("twice", key="bytes").read()
    ]
    assert first == second == (b"it's $HOME", b'a "b"\\n\nc', [("x", b"`id`")])


def test_a_name_that_begins_with_a_dash_is_no_option_in_a_command(nodes, tab):
    tab.go("/topics").click("Create topic").fill(topic="-h", partitions=2)
    command = tab.sees("-- -h", within="dialog .command").page.locator("dialog .command code").inner_text()
    subprocess.run(command.replace("ottla", str(OTTLA), 1), shell=True, check=True)
    eventually(lambda: nodes.api.status("view_topic", {"topic": "-h"}) == 200)
    assert nodes.api.view_topic(topic="-h")["partitions"] == 2


def test_a_tail_begins_anew_when_its_topic_is_created_again(nodes, tab):
    nodes.api.create_topic(topic="again"), nodes.api.produce(topic="again", value="old")
    tab.go("/topics/again/records?live=1").sees("old", within="tbody").click("Pause").sees("paused")
    nodes.api.delete_topic(topic="again"), nodes.api.create_topic(topic="again")
    for value in ("first", "second"):
        nodes.api.produce(topic="again", value=value)
    tab.click("Resume").sees("deleted and created again", within="#toasts")
    await_rows(tab, ["second", "first"])


def test_records_are_searched_followed_copied_and_exported(nodes, tab):
    nodes.kafka.create_topic("notes", 1)
    topic, exact = nodes.kafka.topic("notes", key="bytes"), '{"b": 9007199254740993, "a": 1.10, "b": 2}'
    special = [exact.encode(), b"", None, b"\0\0\0\0\x63broken", b"=SUM(A1)", b"one\r\ntwo"]
    for value in [b"note %d" % number for number in range(120)] + special:
        topic.send(value, key=b"k", headers=[("h", b"\xff")])
    nodes.kafka.flush()
    tab.go("/topics/notes/records").sees("50 records, newest first")
    assert rows(tab)[1:6] == ["=SUM(A1)", "undecodable00 00 00 00 63 62 72 6f 6b 65 6e", "tombstone", "empty", exact]
    tab.click("Load more").sees("100 records")

    tab.go("/topics/notes/records?open=0:123").sees("It cannot be decoded", "62 72 6f 6b 65 6e").audit()
    tab.go("/topics/notes/records?open=0:120").sees('"b": 9007199254740993,\n  "a": 1.10,\n  "b": 2', within="pre")
    tab.click("Show bytes").sees("00000000  7b 22 62 22")
    for offset in (125, 122, 121):
        tab.go(f"/topics/notes/records?open=0:{offset}").sees(f"offset {offset},")
        tab.click("Produce again").submit("ottla produce", "The record is at offset")
        tab.lacks("Produce to", "dialog")
    assert [(record.key, record.value, list(record.headers)) for record in topic.read()][-3:] == [
        (b"k", value, [("h", b"\xff")]) for value in (b"one\r\ntwo", None, b"")
    ]

    tab.go("/topics/notes/records").fill("form", text="note 11", **{"from": "earliest"}).click("Search")
    await_rows(tab, ["note 11", *(f"note 11{digit}" for digit in range(10))])
    tab.sees("11 found in 129 of 129 records")
    assert len(download(tab, "jsonl").splitlines()) == 11
    tab.click("Filters").fill("form", pattern="(").click("Search").sees("expects a regular expression").audit()

    tab.go("/topics/notes/records")
    assert ["'=SUM(A1)"] == [
        row["value"] for row in csv.DictReader(download(tab, "csv").splitlines()) if "SUM" in row["value"]
    ]
    nodes.run("produce", "copy", "--json", "--raw", input=download(tab, "jsonl"))
    copied, original = [
        [
            (record.key, record.value, list(record.headers), record.timestamp)
            for record in nodes.kafka.topic(name).read()
        ]
        for name in ("copy", "notes")
    ]
    assert copied == original

    tab.click("Live tail").sees("live", within=".badge").sees("note 119")
    topic.send(b"just now").result()
    tab.sees("just now").click("Pause").sees("paused")
    for number in range(70):
        topic.send(b"meanwhile %d" % number)
    nodes.kafka.flush()
    tab.click("Resume").sees("meanwhile 69", "20 records skipped")


def test_a_search_shows_its_progress_and_can_be_cancelled_and_continued(nodes, tab):
    nodes.kafka.create_topic("haystack", 1)
    nodes.run("produce", "haystack", input="needle\n" + "hay\n" * 5000)
    held = []

    def in_small_steps(route):
        """The first request gets only the newest matches, as if its time had run out. The next ones wait."""
        given = route.request.post_data_json
        if given.get("cursor"):
            return held.append(route)
        route.continue_(post_data=json.dumps(given | {"limit": 1}))

    tab.page.route("**/read_records", in_small_steps)
    tab.go("/topics/haystack/records?pattern=hay|needle").sees("1 found in 1 of 5,001 records").click("Cancel").sees(
        "Continue"
    )
    assert len(held) == 1
    tab.page.unroute("**/read_records")
    tab.click("Continue").sees("51 found in 51 of 5,001 records")


def test_a_group_is_reset_after_a_preview_and_deleted(nodes, tab):
    nodes.kafka.create_topic("jobs", 1)
    nodes.run("produce", "jobs", input="job\n" * 30)
    reader = confluent_kafka.Consumer(
        {"bootstrap.servers": nodes.address, "group.id": "a/b c", "client.id": "w-1", "auto.offset.reset": "earliest"}
    )
    reader.subscribe(["jobs"])
    assert len(reader.consume(30, 60)) == 30
    tab.go("/groups").page.get_by_role("link", name="a/b c").click()
    tab.sees("w-1").page.get_by_role("button", name="Reset offsets").click(force=True)
    tab.sees("Stop them first", within="#toasts")
    reader.close()
    tab.sees("w-1 has left").click("Reset offsets").fill(to="10").sees("reads 20 again")
    assert nodes.api.view_group(group="a/b c")["lag"] == 0
    tab.submit("ottla group reset 'a/b c' --to 10", "are reset").sees("Records20")
    tab.click("Delete").fill(confirm="a/b c").submit("ottla group delete 'a/b c'", "is deleted").lacks("a/b c", "main")


def test_a_share_group_shows_its_records_and_why_its_dead_letters_are_stuck(nodes, tab):
    group = nodes.kafka.group("resizers")
    group.configure({"errors.deadletterqueue.topic.name": "dlq.images"})
    nodes.kafka.create_topic("images", 1)
    nodes.run("produce", "images", input="broken\n")
    group.reset("earliest", "images", share=True)
    settings = {"bootstrap.servers": nodes.address, "group.id": group.name, "share.acknowledgement.mode": "explicit"}
    with confluent_kafka.ShareConsumer(settings | {"client.id": "r-1"}) as worker:
        worker.subscribe(["images"])
        worker.acknowledge(eventually(lambda: worker.poll(1))[0], confluent_kafka.AcknowledgeType.REJECT)
        worker.commit_sync()
        nodes.run("produce", "images", input="image\n" * 7)
        tab.go("/groups").sees("dead letters stuck").page.get_by_role("link", name="resizers").click()
        tab.sees("share group", "r-1", "Waiting7", "Unfinished1", "Dead0", "dlq.images does not exist").audit()
    nodes.kafka.create_topic("dlq.images", settings={"errors.deadletterqueue.group.enable": True})
    tab.sees("r-1 has left", "Unfinished0", "Dead1").lacks("Dead letters cannot be written")
    tab.click("Reset offsets").sees("lag 7 → 8")
    tab.submit("ottla group reset resizers --to earliest", "are reset").sees("Waiting8", "Dead0")
    tab.click("Delete").fill(confirm="resizers").submit("ottla group delete resizers", "is deleted")


def test_a_streams_group_shows_its_tasks(nodes, tab):
    nodes.kafka.group("counter").configure({"streams.initial.rebalance.delay.ms": 0})
    nodes.kafka.create_topic("words", 2)
    join = {"groupId": "counter", "memberId": "m", "processId": "p", "rebalanceTimeoutMs": 60_000}
    join |= dict.fromkeys(("activeTasks", "standbyTasks", "warmupTasks"), [])
    join["topology"] = {"subtopologies": [{"subtopologyId": "0", "sourceTopics": ["words"]}]}
    eventually(lambda: nodes.kafka.admin.send_request("StreamsGroupHeartbeat", join, to="group counter")["activeTasks"])
    tab.go("/groups/counter").sees("streams group", "words-1", "Standby tasks", "0_0, 0_1").audit()


def test_a_schema_is_registered_evolved_compared_and_deleted(nodes, tab):
    tab.go("/schemas").click("Register schema").fill(subject="bills-value", schema=json.dumps(ORDER))
    tab.submit("ottla schema add bills-value", "has id").sees("Version 1")
    tab.click("New version").fill(schema=json.dumps({**ORDER, "fields": [{"name": "x", "type": "int"}]})).sees(
        "not compatible"
    )
    tab.fill(schema=json.dumps(LATER_ORDER)).sees("It is compatible").submit("ottla schema add", "has id")
    tab.sees("currency", within="ins").sees("0 removed")
    tab.page.get_by_label("Version").select_option("1")
    tab.sees("Version 1,").lacks("currency")

    nodes.kafka.create_topic("bills", 1)
    tab.go("/topics/bills/records").click("Produce").fill(value='{"id": "x"}', valueFormat="schema").submit(
        "ottla produce", "id"
    )
    tab.sees("id", within="dialog .notice").fill(
        value='{"id": 9223372036854775807, "item": "tea", "amount": 1}'
    ).submit("ottla produce", "offset 0")
    tab.sees('{"id": 9223372036854775807, "item": "tea", "amount": 1, "currency": "EUR"}')
    assert json.loads(download(tab, "decoded"))["value"]["id"] == 2**63 - 1
    [stored] = nodes.kafka.topic("bills").read()
    assert base64.b64decode(json.loads(download(tab, "jsonl"))["value_bytes"]) == stored.value
    tab.go("/schemas/bills-value").click("Delete").fill(confirm="bills-value").submit(
        "ottla schema delete bills-value", "is deleted"
    )


def test_a_decoded_export_keeps_the_message_of_a_protobuf_record(nodes, tab, tmp_path):
    schema = tmp_path / "events.proto"
    schema.write_text('syntax = "proto3"; message Opened { int32 id = 1; } message Closed { int32 id = 1; }')
    nodes.run("schema", "add", "doors-value", str(schema))
    nodes.run("produce", "doors", "--json", input='{"value": {"id": 7}, "value_message": "Closed"}\n')
    tab.go("/topics/doors/records").sees('"id": 7')
    nodes.run("produce", "doors", "--json", input=download(tab, "decoded"))
    original, copy = nodes.kafka.topic("doors").read()
    assert copy.value == original.value and original.value[5:7] == b"\2\2"  # the index of the second message


def test_an_open_transaction_is_explained_and_aborted(nodes, tab):
    nodes.kafka.create_topic("ledger", 1)
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": nodes.address, "transactional.id": "stuck", "log_level": 0}
    )
    (
        producer.init_transactions(60),
        producer.begin_transaction(),
        producer.produce("ledger", "unsure"),
        producer.flush(60),
    )
    tab.go("/topics/ledger").sees("An open transaction holds the last stable offset at 0")
    tab.go("/transactions").sees("ledger-0").click("Look for them").sees("No transaction hangs")
    tab.click("Abort stuck").fill(confirm="stuck").submit("ottla transaction abort stuck", "is aborted").lacks(
        "ledger-0"
    )
    tab.go("/topics/ledger/records?aborted=1").sees("abort marker", "abortedunsure")


def test_a_mirror_shows_its_source_and_its_problem(nodes, tab):
    with ottla.Cluster() as source:
        source.topic("mirrored").send(b"tea")
        with ottla.Mirror(source, nodes.kafka, schemas=False).start():
            tab.go("/mirrors").sees("mirroredmirroring0", source.bootstrap_servers).audit()
            source.delete_topic("mirrored")
            tab.sees("stalled", "the topic no longer exists at the source")
    nodes.kafka.delete_topic("mirrored")


def test_replicas_are_moved_drained_and_balanced_after_a_plan(tmp_path, open_tab):
    # The controller must not elect the preferred leader before the test does.
    settings = {"ottla.replication.catch.up.bytes.per.second": 1024, "auto.leader.rebalance.enable": "false"}
    with real_nodes(tmp_path, settings) as nodes:
        api, tab = Api(nodes[1].console), open_tab(nodes[1].console)
        for name in ("small", "large"):
            api.create_topic(topic=name, partitions=3, replicationFactor=2)
        [first, second] = [replica["node"] for replica in api.view_topic(topic="small")["shown"][0]["replicas"]]
        tab.go("/topics/small").click("Move in partition 0").fill(replicas=f"{second},{first}")
        tab.submit(f"topic reassign small --partition 0 --replicas {second},{first}", "has started")
        tab.click("Elect in partition 0").submit("ottla topic elect small --partition 0", f"Node {second} leads")
        tab.sees(f"Partition 0led by node {second}")

        for partition in list(range(3)) * 2:
            api.produce(topic="large", partition=partition, value="x" * 500_000)
        tab.go("/moves").click("Pause automatic moves").submit("ottla balance --pause", "are paused")
        tab.click("Drain node 3").sees("4 partitions to move").submit("ottla cluster drain 3", "4 moves started")
        tab.sees("large-", "cordoned").audit().click("Cancel all").submit("ottla balance --cancel", "cancelled")
        tab.sees("No replica is moving").click("End drain node 3").submit(
            "ottla cluster drain 3 --cancel", "cancelled"
        ).lacks("cordoned")
        nodes.run("config", "set", "node", "all", "ottla.replication.catch.up.bytes.per.second=100000000")
        tab.click("Balance").sees("to move").submit("ottla balance", "started")
        eventually(lambda: [node["replicaCount"] for node in api.view_cluster()["nodes"]] == [4, 4, 4])
        tab.click("Resume automatic moves").submit("ottla balance --resume", "are on")


def test_a_killed_leader_shows_and_a_lost_console_greys_the_page_and_recovers(tmp_path, open_tab):
    with real_nodes(tmp_path, {"min.insync.replicas": 2}) as nodes:
        nodes.run("topic", "create", "orders", "--replication-factor", "3")
        nodes.run("topic", "reassign", "orders", "--partition", "0", "--replicas", "2,3,1")
        tab = open_tab(nodes[1].console + "/#/topics/orders").sees("led by node 2")
        nodes[2].stop(signal.SIGKILL)
        tab.sees("Node 2 is down. Writes go on").lacks("led by node 2")
        tab.audit().go("/").sees("degraded", "Restart node 2.", "Node 2 left the ISR of orders-0").audit()
        tab.sees("The chart lacks the past of node 2")
        nodes[1].stop(signal.SIGKILL)
        tab.sees("This page shows the state of", "The console does not respond").sees(
            "Nodes up", within=".stale"
        ).audit()
        nodes[1].launch(), nodes[2].launch()
        tab.sees("healthy", within="h1 + .badge").lacks("Nodes up", ".stale")


def test_dev_has_buttons_for_faults(tmp_path, open_tab):
    words = ["node", "--dev", 3, "--data", tmp_path / "data", "--set", "listeners=PLAINTEXT://127.0.0.1:0"]
    with running(*words, folder=tmp_path) as process:
        Api(process.url).create_topic(topic="orders", replicationFactor=3, settings={"min.insync.replicas": "3"})
        tab = open_tab(process.url + "/#/topics/orders")
        for fault, cure, node in (("Kill", "Restart", 1), ("Pause", "Resume", 2), ("Cut off", "Heal", 3)):
            tab.click(f"{fault} node {node}").sees("the high watermark stands still").sees(
                f"Node {node}", within=".row.down, .row.lagging"
            )
            tab.audit().click(f"{cure} node {node}").sees("healthy").lacks("stands still")


def test_users_log_in_and_see_what_their_acls_allow(tmp_path, open_tab):
    (tmp_path / "password").write_text("admin-password")
    words = ["node", "--secure", "--data", tmp_path / "data", "--set", "listeners=SASL_SSL://127.0.0.1:0"]
    with running(*words, "--set", f"ottla.admin.password.file={tmp_path}/password", folder=tmp_path) as process:
        admin = open_tab(process.url + "/#/access").sees("Log in").audit()
        admin.log_in("admin", "wrong").sees("password is wrong").audit().log_in("admin", "admin-password")
        admin.click("Add user").fill(user="ann").submit("ottla user add ann", "This is the password of ann")
        password = admin.page.locator("dialog code").inner_text()
        admin.click("Close").click("Add ACL").fill(user="ann", name="orders*").submit(
            "acl allow ann read topic 'orders*'", "is added"
        )
        admin.click("Which ACL decides?").fill(user="ann", operation="write", name="orders").submit(
            "ottla acl why", "No: no ACL allows it"
        )
        admin.click("Close").sees("topic orders*").audit()
        admin.go("/topics").click("Create topic").fill(topic="orders").submit("ottla topic create", "is created")
        admin.page.evaluate("""() => {
            const post = BroadcastChannel.prototype.postMessage;
            BroadcastChannel.prototype.postMessage = function (data) { setTimeout(() => post.call(this, data), 1000) };
        }""")
        with admin.context.expect_page() as opened:  # another tab needs no login, even if this one is slow to answer
            admin.page.evaluate("open(location.href, '_blank', 'noopener')")
        opened.value.get_by_role("button", name="Log out").wait_for()
        opened.value.close()

        ann = open_tab(process.url + "/#/topics/orders").log_in("ann", password).sees("Partition 0")
        for name, acl in {"Produce": "write for the topic", "Delete": "delete for the topic"}.items():
            ann.page.locator(f"button[aria-disabled][title='This needs the ACL {acl}.']", has_text=name).wait_for()
        ann.audit().go("/access").sees("Not authorized").audit().go("/").sees("may not describe the cluster")
        assert ann.context.cookies() == admin.context.cookies() == []

        admin.go("/access").click("New password for ann").fill(password="chosen").submit(
            "ottla user add ann", "has the password"
        )
        ann.sees("Your session has ended").log_in("ann", "chosen").sees("Cluster").click("Log out").sees("Log in")
        admin.click("Delete ACL ann read orders*").fill(confirm="ann").submit("ottla acl remove ann read", "is deleted")
        admin.click("Delete user ann").fill(confirm="ann").submit("ottla user remove ann", "ann is deleted").sees(
            "no ACLs yet"
        )


# --- Hostile cases


def test_markup_in_all_that_a_client_controls_stays_text(nodes, tab):
    nodes.kafka.create_topic("hostile", 1)
    settings = {"bootstrap.servers": nodes.address, "client.id": MARKUP, "log_level": 0}
    nodes.api.produce(
        topic="hostile",
        key=MARKUP,
        value=json.dumps({MARKUP: "javascript:alert(3)"}),
        headers=[{"name": MARKUP, "value": MARKUP}],
    )
    nodes.api.produce(topic="hostile", value="safe\u202egpj.exe\x1b[2J")
    nodes.api.register_schema(subject=MARKUP, schema=json.dumps({**ORDER, "doc": MARKUP}))
    nodes.api.create_topic(topic="_ottla_sql", partitions=1, existOk=True)
    definition = {
        "version": 1,
        "id": "1",
        "name": MARKUP,
        "text": MARKUP,
        "select": {},
        "relation": {"kind": {"tag": "script"}, "topic": MARKUP},
    }
    nodes.api.produce(topic="_ottla_sql", key="definition/x", value=json.dumps(definition))
    nodes.api.produce(
        topic="_ottla_sql", key="status/1/0", value=json.dumps({"state": "paused", "reason": MARKUP, "lag": MARKUP})
    )
    connector = {**definition, "kind": "source", "location": MARKUP, "tables": [{"topic": MARKUP}, 7], "sources": 7}
    nodes.api.produce(topic="_ottla_sql", key="connector/x", value=json.dumps(connector | {"id": "2"}))
    status = {"state": "paused", "progress": MARKUP, "warning": MARKUP, "wal_size": 3 << 30}
    status["tables"] = [[MARKUP, "paused", "its key has changed", MARKUP], ["log", MARKUP, MARKUP], [7], 7]
    nodes.api.produce(topic="_ottla_sql", key="status/2/0", value=json.dumps(status))
    nodes.api.produce(topic="_ottla_sql", key="definition/y", value="[")
    producer = confluent_kafka.Producer({**settings, "transactional.id": MARKUP})
    producer.init_transactions(60)
    reader = confluent_kafka.Consumer({**settings, "group.id": MARKUP, "auto.offset.reset": "earliest"})
    reader.subscribe(["hostile"])
    assert len(reader.consume(2, 60)) == 2
    reader.commit(asynchronous=False)
    name = tab.page.evaluate("encodeURIComponent", MARKUP)
    paths = [
        "/topics/hostile",
        "/topics/hostile/records?open=0:0",
        "/groups",
        f"/groups/{name}",
        "/schemas",
        f"/schemas/{name}",
    ]
    for path in [*paths, "/queries", "/transactions", f"/topics/{name}", f"/topics/hostile/records?from={name}"]:
        tab.go(path).sees(MARKUP, within="main")
        assert tab.page.locator("main img, main script, a:not([href^='#/'])").count() == 0
    tab.go("/queries").sees("its replication slot makes the database keep all new WAL")
    tab.sees("its key has changed")
    tab.go("/topics/hostile/records").sees("safe\\u202egpj.exe\\u001b[2J")
    reader.close()
    # The policy would stop a script that got in all the same.
    assert "TrustedHTML" in tab.page.evaluate(
        "() => { try { document.body.innerHTML = 'x' } catch (error) { return error.message } }"
    )
    assert len(tab.problems) == 1 and "TrustedHTML" in tab.problems.pop()


@pytest.fixture
def other_site(tmp_path):
    """The port of a web server that belongs to somebody else."""
    (tmp_path / "index.html").write_text("<!doctype html><title>Other</title>")
    with http.server.ThreadingHTTPServer(
        ("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path)
    ) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_port
        server.shutdown()


def test_forged_posts_and_rebound_names_do_nothing(nodes, browser, other_site):
    with browser.new_context() as context:
        page, statuses = context.new_page(), []
        page.on("response", lambda response: "/api/" in response.url and statuses.append(response.status))
        page.goto(f"http://127.0.0.1:{other_site}")
        outcomes = page.evaluate(
            """async (url) => {
              const body = '{"topic": "forged"}';
              const attempt = (options) =>
                fetch(url, {method: "POST", body, ...options}).then(one => one.type, () => "failed");
              return [await attempt({mode: "no-cors"}), await attempt({headers: {"Content-Type": "application/json"}})];
            }""",
            f"{nodes[1].console}/api/v1/create_topic",
        )
        assert outcomes[1] == "failed" and set(outcomes) <= {"opaque", "failed"} and set(statuses) <= {403}
        rebound = nodes[1].console.replace("127.0.0.1", "rebound.example")
        assert page.goto(rebound).status == 403
        options = {"method": "POST", "headers": {"Content-Type": "application/json"}, "body": '{"topic": "forged"}'}
        assert (
            page.evaluate("options => fetch('/api/v1/create_topic', options).then(one => one.status)", options) == 403
        )
    assert "forged" not in nodes.kafka.topics()


def test_only_a_notebook_s_console_may_be_framed_and_only_from_loopback(nodes, cluster, browser, other_site):
    def frame_text(host, html):
        with browser.new_context() as context:
            page = context.new_page()
            page.goto(f"http://{host}:{other_site}")
            page.set_content(html)
            [frame] = page.main_frame.child_frames
            return "refused" if frame.url.startswith("chrome-error") else frame.locator("h1").inner_text()

    inline = cluster.console()._repr_html_()
    assert frame_text("127.0.0.1", inline) == "Cluster"
    assert frame_text("127.0.0.1", re.sub(r"link=\w+", "link=wrong", inline)) == "Open the console by its link"
    assert frame_text("notebook.example", inline.partition("<script>")[0]) == "refused"
    assert frame_text("127.0.0.1", f'<iframe src="{nodes[1].console}"></iframe>') == "refused"


class JupyterProxy(http.server.BaseHTTPRequestHandler):
    """Forwards /user/ann/proxy/PORT/ to loopback with the browser's headers, as jupyter-server-proxy does."""

    def do_GET(self):
        status, headers, body = 200, {"Content-Type": "text/html"}, b""
        if found := re.fullmatch(r"/user/ann/proxy/(\d+)(/.*)", self.path):
            sent = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            console = Api(f"http://127.0.0.1:{found[1]}")
            status, headers, body = console.request(self.command, found[2], sent, **self.headers)
        self.send_response(status)
        for name in ("Content-Type", "Content-Security-Policy"):
            self.send_header(name, headers.get(name, ""))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET


def test_a_remote_notebook_shows_the_console_through_its_proxy_or_says_how(cluster, browser, other_site):
    def show(port, html):
        page.goto(f"http://notebook.example:{port}")
        config = '<script id="jupyter-config-data" type="application/json">{"baseUrl": "/user/ann/"}</script>'
        page.set_content(config + html)

    with (
        http.server.ThreadingHTTPServer(("127.0.0.1", 0), JupyterProxy) as jupyter,
        ottla.Cluster(ottla_http_host_names="notebook.example") as named,
        browser.new_context() as context,
    ):
        threading.Thread(target=jupyter.serve_forever, daemon=True).start()
        page = context.new_page()
        show(jupyter.server_port, named.console()._repr_html_())
        page.frame_locator("iframe[src*=proxy]").get_by_role("heading", name="Cluster", level=1).wait_for()

        for port, owner in ((other_site, named), (jupyter.server_port, cluster)):  # no proxy; an unknown host name
            show(port, owner.console()._repr_html_())
            assert 'ottla_http_host_names="notebook.example"' in page.locator("details[open]").inner_text()

        saved_long_ago = re.sub(r"\d+\)</script>", "0)</script>", named.console()._repr_html_())
        show(jupyter.server_port, saved_long_ago)
        page.locator("a[href*=proxy]").wait_for()
        assert page.locator("iframe").count() == 0
        jupyter.shutdown()


# --- Apache Kafka


def test_the_console_works_with_apache_kafka(tmp_path, open_tab):
    from harness.apache import ApacheKafka

    try:
        jars = fetched.get("tools", again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))
    with (
        ApacheKafka(jars, tmp_path / "kafka") as address,
        running("console", "--bootstrap-server", address, "--port", 0, folder=tmp_path) as process,
    ):
        tab = open_tab(process.url).sees("healthy", "do not report their recent past").audit()
        tab.go("/topics").click("Create topic").fill(topic="orders", partitions=2).submit(
            f"--bootstrap-server {address}", "is created"
        )
        for number, value in enumerate(("tea", "cocoa")):
            tab.click("Produce").fill(value=value, partition=0).submit("ottla produce", f"offset {number}")
        tab.sees("high watermark 2").audit().go("/topics/orders/records?text=coc").sees("1 found in 2 of 2 records")
        tab.go("/topics/orders/settings").click("Change retention.ms").fill(value=777000).submit(
            "config set", "changed"
        ).sees("777000")
        Api(process.url).reset_offsets(group="billing", topic="orders", to="earliest")
        tab.go("/groups/billing").sees("Records2").lacks("Behind by–")
        tab.click("Reset offsets").fill(to="latest").sees("skips 2").submit("ottla group reset", "are reset").sees(
            "Records0"
        )
        Api(process.url).reset_offsets(group="workers", topic="orders", to="earliest", share=True)
        tab.go("/groups/workers").sees("share group", "Records2").lacks("Unfinished")
        for path, text in {
            "/topics": "orders",
            "/schemas": "no schemas",
            "/queries": "no continuous",
            "/transactions": "no transactions",
            "/moves": "No replica is moving",
            "/mirrors": "no mirror topics",
            "/access": "no authorizer",
        }.items():
            tab.go(path).sees(text).audit()
        tab.go("/topics/orders").click("Delete").fill(confirm="orders").submit("ottla topic delete", "is deleted")
        tab.page.close()  # it would poll the stopped console while Kafka shuts down


def test_a_tiered_topic_shows_both_tiers_and_an_attached_one_offers_no_writes(open_tab, tmp_path):
    with ottla.Cluster(settings={"ottla.remote.url": f"file:{tmp_path}", "ottla.remote.upload.ms": 0}) as cluster:
        cluster.create_topic("clicks", settings={"remote.storage.enable": True}).send_many([b"tea"] * 5)
        eventually(lambda: cluster.admin.describe_remote_logs()[0].remote_end_offset == 5)
        cluster.admin.attach_topic("history", source="clicks")
        tab = open_tab(cluster.console().url).go("/topics").sees("In the bucket", within="thead")
        tab.go("/topics/clicks").sees("tiered", within="header").sees("0 to 4", "owned", within="tbody").audit()
        tab.click("Delete").sees("in the bucket after", within="dialog").click("Cancel", within="dialog")
        tab.go("/topics/history").sees("attached, read-only", within="header")
        tab.page.get_by_role("button", name="Produce").click(force=True)
        tab.sees("The topic is attached read-only", within="#toasts")
        tab.click("Delete").sees("Its records stay in the bucket", within="dialog")
