"""Who may use a console, and for what. The hostile cases that need a browser are in browser_test.py."""

import json
import os
import pathlib
import re
import socket
import subprocess
import urllib.request

import ottla
import pytest
from consoles import Api, Refused, real_nodes, running
from harness.cli import OTTLA
from harness.node import reserved_port
from harness.waiting import eventually

PASSWORD = 'a "pass" \\ word; password=x'
SCHEMA = json.dumps({"type": "record", "name": "R", "fields": []})
ACL = {"user": "other", "operation": "read", "type": "topic", "name": "open"}
# Every operation: its arguments, and the status that a viewer gets. A viewer may describe the cluster, and read the
# topic `open` and describe the group `open`. An admin gets 200 in this order, but for the last ones.
ROUTES = {
    "session": ({}, 200),
    "describe_permissions": ({"topic": "open", "group": "open"}, 200),
    **dict.fromkeys(["view_cluster", "describe_cluster", "describe_quorum", "describe_activity"], ({}, 200)),
    **dict.fromkeys(["describe_upgrade", "list_topics", "view_topics", "list_groups", "view_groups"], ({}, 200)),
    "list_mirrors": ({}, 200),
    **dict.fromkeys(["list_moves", "list_transactions", "list_hanging_transactions", "list_acls"], ({}, 200)),
    **dict.fromkeys(["list_users", "view_subjects"], ({}, 200)),
    **dict.fromkeys(["list_queries", "list_quotas"], ({}, 403)),
    "can_stop": ({"nodes": [1]}, 409),  # it cannot tell without the settings of `open`
    **dict.fromkeys(["describe_topics", "metadata", "describe_remote_logs"], ({"topics": ["secret"]}, 403)),
    **dict.fromkeys(["view_topic", "read_records", "find_or_create_topic"], ({"topic": "secret"}, 403)),
    "view_topic_groups": ({"topic": "secret"}, 200),
    "list_offsets": ({"topics": ["secret"], "timestamps": ["latest"]}, 403),
    **dict.fromkeys(["view_group", "describe_group", "group_members", "group_offsets"], ({"group": "secret"}, 403)),
    "describe_settings": ({"kind": "topic", "name": "open"}, 403),
    "view_subject": ({"subject": "secret-value"}, 403),
    "explain_acl": (ACL, 200),
}
CHANGES = {
    "produce": {"topic": "open", "value": "x"},
    "create_topic": {"topic": "new"},
    "alter_topic": {"topic": "open", "partitions": 2},
    "change_settings": {"kind": "topic", "name": "open", "settings": {"retention.ms": "999999999"}},
    "delete_records": {"topic": "open", "offsets": {"0": 1}},
    "reassign": {"topic": "open", "replicas": {"0": [3, 2], "1": [1, 2]}},
    "scrub": {},
    "drain": {"nodes": [3]},
    "cancel_drain": {"nodes": [3]},
    "balance": {},
    "reset_offsets": {"group": "open", "topic": "open", "to": "earliest"},
    "delete_group": {"group": "open"},
    "configure_queue": {"group": "open", "attempts": 3},
    "register_schema": {"subject": "open-value", "schema": SCHEMA},
    "delete_subject": {"subject": "secret-value"},
    "change_quotas": {"entity": {"user": "other"}, "quotas": {"producer_byte_rate": 1000}},
    "create_acl": ACL,
    "delete_acl": ACL,
    "set_password": {"user": "other", "password": "x"},
    "delete_user": {"user": "other"},
    "delete_topic": {"topic": "open"},
}
# These nodes have no bucket. Each read has the status of a viewer and of an admin.
IDLE_READS = {"list_remote_topics": ({}, 403, 409)}
# Changes that find nothing to do here, and what is not offered. Each has the status of a viewer and of an admin.
IDLE_CHANGES = {
    "finalize_upgrade": ({}, 200, 200),
    "cancel_moves": ({}, 200, 200),
    "elect_leaders": ({"topic": "secret"}, 403, 200),
    "recopy_replica": ({"topic": "open", "partition": 9, "broker": 1}, 403, 404),
    "revive_jobs": ({"group": "none"}, 403, 404),
    "attach_topic": ({"topic": "history"}, 403, 409),
    "take_over_topic": ({"topic": "open"}, 403, 400),
    "abort_transaction": ({"id": "none"}, 403, 404),
    "fault/kill": ({"node": 1}, 403, 403),
}


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    folder = tmp_path_factory.mktemp("secure")
    (folder / "secret").write_text("s" * 40)
    (folder / "password").write_text("admin-password")
    settings = {"ottla.bootstrap.secret.file": folder / "secret", "ottla.admin.password.file": folder / "password"}
    # With two replicas of everything a node can be drained.
    settings |= {f"{name}.replication.factor": 2 for name in ("default", "offsets.topic", "transaction.state.log")}
    with real_nodes(folder, settings) as nodes:
        nodes.admin = Api(nodes[1].console).log_in(user="admin", password="admin-password")
        yield nodes


def user(nodes, name, *acls):
    nodes.admin.set_password(user=name, password=PASSWORD)
    for operation, kind, resource in acls:
        nodes.admin.create_acl(user=name, operation=operation, type=kind, name=resource)
    return Api(nodes[2].console).log_in(user=name, password=PASSWORD)


def operations(api):
    with pytest.raises(Refused) as caught:
        api.nothing()
    return set(caught.value.text.partition("only ")[2].split(", ")) | {"fault/kill"}


@pytest.mark.thorough
def test_every_route_as_nobody_as_a_viewer_and_as_admin(secure):
    admin, nobody = secure.admin, Api(secure[1].console)
    assert operations(admin) == {*ROUTES, *CHANGES, *IDLE_READS, *IDLE_CHANGES, "login", "logout", "simulate"}
    for name in ("open", "secret"):
        admin.create_topic(topic=name, replicationFactor=3 if name == "open" else 2)
        admin.produce(topic=name, value=f"the {name} record")
        admin.reset_offsets(group=name, topic=name, to="latest")
    admin.register_schema(subject="secret-value", schema=SCHEMA)
    viewer = user(
        secure, "viewer", ("describe", "cluster", ""), ("read", "topic", "open"), ("describe", "group", "open")
    )

    for token in (None, "", "0" * 48):
        nobody.token = token
        assert {nobody.status(name, {}) for name in operations(admin) - {"login"}} == {401}
    assert {name: viewer.status(name, given) for name, (given, _) in ROUTES.items()} == {
        name: status for name, (_, status) in ROUTES.items()
    }
    assert {name: admin.status(name, given) for name, (given, _) in ROUTES.items()} == dict.fromkeys(ROUTES, 200)
    seen = [viewer.call(name, given) for name, (given, status) in ROUTES.items() if status == 200]
    assert "the open record" in str(viewer.read_records(topic="open")) and '"topic": "secret"' not in json.dumps(seen)
    assert viewer.describe_permissions(topic="open", group="secret") == {
        "cluster": ["DESCRIBE"],
        "topic": ["READ", "DESCRIBE"],
        "group": [],
    }
    for name, (given, of_viewer, of_admin) in (IDLE_READS | IDLE_CHANGES).items():
        assert (viewer.status(name, given), admin.status(name, given)) == (of_viewer, of_admin), name
    for name, given in CHANGES.items():
        assert viewer.status(name, given) == 403, name
        admin.call(name, given)
    assert admin.status("simulate", {"end": "0"}) == 409

    assert re.search(
        r"console\" user=viewer address=127.0.0.1 operation=delete_topic .*open.* status=403", secure[2].log()
    )
    assert "user=admin address=127.0.0.1 operation=set_password" in secure[1].log()
    assert "word" not in (secure[1].log() + secure[2].log()).replace("set_password", "")


def test_a_session_ends_with_a_logout_a_new_password_and_its_user(secure):
    for end in (
        lambda api: api.logout(),
        lambda api: secure.admin.set_password(user="leaver", password="another"),
        lambda api: secure.admin.delete_user(user="leaver"),
        lambda api: api.set_password(user="leaver", password="my own"),
    ):
        api = user(secure, "leaver", ("alter", "cluster", ""))
        assert api.session()["user"] == "leaver" and api.status("list_topics", {}) == 200
        end(api)
        assert eventually(lambda: api.status("list_topics", {}) == 401) and api.status("session", {}) == 401
    Api(secure[1].console).log_in(user="leaver", password="my own")


def test_an_acl_for_a_name_with_an_asterisk_is_not_taken_for_a_prefix(secure):
    acl = {"user": "stars", "operation": "read", "type": "topic", "name": "a*"}
    secure.admin.create_acl(**acl)
    assert [secure.admin.status("delete_acl", {**acl, "literal": is_literal}) for is_literal in (True, False)] == [
        404,
        200,
    ]


@pytest.mark.thorough
def test_logins_are_throttled_and_need_tls(secure):
    api = Api(secure[3].console)
    statuses = [api.status("login", {"user": "admin", "password": f"guess-{number}"}) for number in range(12)]
    assert statuses == [401] * 10 + [429] * 2
    assert api.status("login", {"user": "admin", "password": "admin-password"}) == 429
    with pytest.raises(OSError):
        Api(secure[3].console.replace("https", "http")).session()


@pytest.mark.thorough
def test_one_user_cannot_end_the_session_of_another_by_logging_in(secure):
    victim, _ = user(secure, "victim"), user(secure, "greedy")
    first, *_, last = [Api(secure[2].console).log_in(user="greedy", password=PASSWORD) for _ in range(66)]
    assert [session.status("session", {}) for session in (victim, first, last)] == [200, 401, 200]


def test_ottla_console_gives_its_credentials_only_to_the_browser_that_has_its_link(secure, tmp_path):
    [config] = [path for node in secure for path in node.data.glob("ottla.secure/admin.properties")]
    with running("console", "--command-config", config, "--port", 0, folder=tmp_path) as process:
        assert Api(process.url, logs_in=False).status("list_users", {}) == 401
        assert "admin" in str(Api(process.url).list_users())
        with pytest.raises(Refused, match="has already been used"):
            Api(process.url)
        assert Api(process.stdout.readline().split()[-1]).session()["faults"] is False


def test_a_read_only_console_refuses_every_change():
    with ottla.Cluster(nodes=3, ottla_console_read_only=True) as cluster:
        api = Api(cluster.console().url)
        cluster.create_topic("open")
        changes = {
            **CHANGES,
            **{name: row[0] for name, row in IDLE_CHANGES.items()},
            "find_or_create_topic": {"topic": "x"},
        }
        for name, given in changes.items():
            for extra in ({}, {"dryRun": 1}, {"dryRun": False}):
                with pytest.raises(Refused, match="read-only"):
                    api.call(name, given | extra)
            assert api.request("GET", f"/api/v1/{name}")[0] == 405
        assert api.status("delete_topic", {"topic": "open", "dryRun": True}) == 403
        assert api.balance(dryRun=True)["moves"] == [] and cluster.topics() == ["open"]


def test_a_page_of_another_site_gets_nothing(cluster, api):
    def post(**headers):
        return api.request(
            "POST", "/api/v1/create_topic", '{"topic": "forged"}', **{"Content_Type": "application/json", **headers}
        )

    assert post(Origin="http://127.0.0.1:1")[0] == post(Origin="null")[0] == 403
    assert post(Content_Type="text/plain")[0] == 415
    status, _, body = post(Host="rebound.example", Origin="http://rebound.example")
    assert (status, b"ottla.http.host.names" in body) == (403, True)
    assert api.request("GET", "/", Host="rebound.example")[0] == 403
    assert Api(cluster.console().url, logs_in=False).status("create_topic", {"topic": "forged"}) == 401
    assert "forged" not in cluster.topics()
    for _, headers, _ in (post(), api.request("GET", "/"), api.request("OPTIONS", "/api/v1/session")):
        assert not [name for name in headers if name.lower().startswith(("set-cookie", "access-control"))]
        assert (headers["Cache-Control"], headers["X-Content-Type-Options"]) == ("no-store", "nosniff")
        assert headers["Content-Security-Policy"].startswith("default-src 'none'; script-src 'self';")


def test_in_a_secure_embedded_cluster_faults_need_the_right_to_alter_it():
    with ottla.Cluster(secure=True) as cluster:
        cluster.admin.run("set_password", {"user": "guest", "password": "guest"})
        guest = Api(cluster.console().url, logs_in=False).log_in(user="guest", password="guest")
        assert guest.status("fault/kill", {"node": 1}) == guest.status("fault/requests", {}) == 403
        password = re.search(r'password="(\w+)"', cluster.config.read_text())[1]
        admin = Api(cluster.console().url, logs_in=False).log_in(user="admin", password=password)
        for fault, state in {"kill": "killed", "restart": "running"}.items():
            admin.call(f"fault/{fault}", {"node": 1})
            assert cluster.nodes[0].state == state
        acl = {"user": "guest", "operation": "alter", "type": "cluster"}
        for change, status in (("create_acl", 409), ("delete_acl", 403)):  # a permission counts from now on
            cluster.admin.run(change, acl)
            eventually(lambda: guest.status("fault/resume", {"node": 1}) == status)


# --- Where a node has its console


def node_words(folder, *words):
    return ["node", "--data", folder / "data", "--set", "listeners=PLAINTEXT://127.0.0.1:0", *words]


def test_a_node_has_its_console_on_loopback_and_only_dev_has_faults(tmp_path):
    for name, words in {"one": [], "dev": ["--dev", 3], "threads": ["--nodes", 2]}.items():
        (tmp_path / name).mkdir()
        listeners = f"listeners=PLAINTEXT://127.0.0.1:{(port := reserved_port(4))},CONTROLLER://127.0.0.1:{port + 1}"
        with running(
            *node_words(tmp_path / name, *words, *(["--set", listeners] if name == "threads" else [])), folder=tmp_path
        ) as process:
            api = Api(process.url)
            assert api.url.hostname == "127.0.0.1" and api.view_cluster()["health"] in ("healthy", "degraded")
            assert "frame-ancestors 'none'" in api.request("GET", "/")[1]["Content-Security-Policy"]
            assert api.status("fault/kill", {"node": 1}) == (200 if name == "dev" else 403)
            process.terminate()
            assert process.wait(30) == 0


def test_a_console_that_would_be_open_to_the_network_or_whose_port_is_taken_is_refused(tmp_path):
    def start(address):
        words = node_words(tmp_path, "--set", f"ottla.console.listener={address}")
        return subprocess.run([OTTLA, *words], capture_output=True, text=True, timeout=60)

    done = start("0.0.0.0:9080")
    assert (done.returncode, "ottla.insecure.listeners=true" in done.stderr) == (2, True)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        done = start(f"127.0.0.1:{taken.getsockname()[1]}")
    assert (done.returncode, "ottla.console.listener: " in done.stderr) == (1, True)
    with ottla.Cluster(ottla_console_listener="off") as cluster, pytest.raises(ottla.Error, match="is off"):
        cluster.console()


@pytest.mark.slow
def test_a_console_has_no_thread_and_no_connection_while_no_page_is_open(tmp_path):
    metrics = f"127.0.0.1:{reserved_port()}"
    with running(*node_words(tmp_path, "--set", f"ottla.metrics.listener={metrics}"), folder=tmp_path) as process:

        def cost():
            with urllib.request.urlopen(f"http://{metrics}/metrics") as page:
                found = dict(
                    re.findall(r"^ottla_(connections|console_requests_total) (\d+)", page.read().decode(), re.M)
                )
            return (
                len(os.listdir(f"/proc/{process.pid}/task")),
                int(found["connections"]),
                int(found["console_requests_total"]),
            )

        threads, connections, requests = cost()
        names = [path.read_text() for path in pathlib.Path(f"/proc/{process.pid}/task").glob("*/comm")]
        assert (connections, requests, "ottla-console\n" in names) == (0, 0, False)
        Api(process.url).view_cluster()
        assert cost() > (threads, 0, 0) and cost()[1] > 0
        eventually(lambda: cost() == (threads, 0, 1))
