"""The audit log of three secure nodes, and `ottla audit`. core/broker/tests/audit_log_test.cc has the attacks on it."""

import base64
import contextlib
import json
import pathlib
import re
import signal
import socket
import ssl
import sys
import uuid

import pytest
from harness import protocol
from harness.cli import ottla
from harness.node import reserved_port
from harness.waiting import eventually
from secure_cluster_test import Cluster

ROOT = pathlib.Path(__file__).parents[3]
sys.path.append(str(ROOT / "bindings-tests/console"))
from consoles import Api  # noqa: E402

TABLE = dict(
    re.findall(r"^OTTLA_SERVED\(\d+, (\w+), \w+, \w+, (\w+)\)", (ROOT / "core/broker/api/served.inc").read_text(), re.M)
)
ACL = {"operation": 3, "permission_type": 3}
SETTINGS = [{"resource_type": 2, "resource_name": "t", "configs": [{"name": "retention.ms", "value": "99999999"}]}]
KEY = "producer_byte_rate"
PARTITIONS = [{"partition_index": 0}]
# A request for each API that changes the cluster: its version, the outcome that it has here, and its body.
CHANGES = {
    "CreateTopics": (7, "success", {"topics": [{"name": "new", "num_partitions": 1, "replication_factor": 3}]}),
    "DeleteTopics": (5, "partial", {"topic_names": ["doomed", "missing"], "timeout_ms": 30_000}),
    "DeleteRecords": (2, "success", {"topics": [{"name": "t", "partitions": PARTITIONS}], "timeout_ms": 30_000}),
    "WriteTxnMarkers": (1, "success", {"markers": [{"topics": [{"name": "t", "partition_indexes": [0]}]}]}),
    "CreateAcls": (
        3,
        "success",
        {"creations": [ACL | {"resource_type": 2, "resource_name": "t", "principal": "User:x", "host": "*"}]},
    ),
    "DeleteAcls": (3, "success", {"filters": [ACL | {"resource_type_filter": 2, "resource_name_filter": "t"}]}),
    "AlterConfigs": (2, "success", {"resources": SETTINGS}),
    "AlterReplicaLogDirs": (2, "failure", {"dirs": [{"path": "/none", "topics": [{"name": "t", "partitions": [0]}]}]}),
    "CreatePartitions": (
        3,
        "success",
        {"topics": [{"name": "t", "count": 2, "assignments": None}], "timeout_ms": 30_000},
    ),
    "CreateDelegationToken": (3, "failure", {}),
    "RenewDelegationToken": (2, "failure", {"hmac": b"hunter"}),
    "ExpireDelegationToken": (2, "failure", {"hmac": b"hunter"}),
    "DeleteGroups": (2, "success", {"groups_names": ["doomed"]}),
    "ElectLeaders": (2, "failure", {"topic_partitions": [{"topic": "t", "partitions": [0]}]}),
    "IncrementalAlterConfigs": (1, "success", {"resources": SETTINGS}),
    "AlterPartitionReassignments": (
        0,
        "success",
        {"topics": [{"name": "t", "partitions": [{"partition_index": 0, "replicas": [2, 3, 1]}]}]},
    ),
    "OffsetDelete": (0, "success", {"group_id": "g", "topics": [{"name": "t", "partitions": PARTITIONS}]}),
    "AlterClientQuotas": (
        1,
        "success",
        {
            "entries": [
                {
                    "entity": [{"entity_type": "user", "entity_name": "x"}],
                    "ops": [{"key": KEY, "value": 1000}],
                }
            ]
        },
    ),
    "AlterUserScramCredentials": (
        0,
        "success",
        {"upsertions": [{"name": "x", "mechanism": 1, "iterations": 4096, "salt": b"s", "salted_password": bytes(32)}]},
    ),
    "UpdateFeatures": (1, "success", {"feature_updates": [{"feature": "group.version", "max_version_level": 1}]}),
    "UnregisterBroker": (0, "failure", {"broker_id": 9}),
    "AddRaftVoter": (0, "failure", {"cluster_id": "another", "voter_id": 9, "timeout_ms": 30_000}),
    "RemoveRaftVoter": (0, "failure", {"cluster_id": "another", "voter_id": 9}),
    "AlterShareGroupOffsets": (
        0,
        "success",
        {"group_id": "s", "topics": [{"topic_name": "t", "partitions": PARTITIONS}]},
    ),
    "DeleteShareGroupOffsets": (0, "success", {"group_id": "s2", "topics": [{"topic_name": "t"}]}),
    "UnregisterController": (0, "failure", {"controller_id": 9}),
}
FOR_THE_COORDINATOR = {"DeleteGroups", "OffsetDelete", "AlterShareGroupOffsets", "DeleteShareGroupOffsets"}


class Audited(Cluster):
    """Node 1 is the controller. Node 2 has the console and the registry that the tests use."""

    def start(self):
        self.console, self.registry = (f"127.0.0.1:{reserved_port()}" for _ in range(2))
        settings = ["--set=ottla.audit.enable=true", "--set=offsets.topic.num.partitions=1"]
        self.first_node.start("--secure", *settings)
        ports = [
            f"--set=ottla.console.listener={self.console}",
            f"--set=ottla.schema.registry.listener={self.registry}",
        ]
        self.grow(*settings, *ports)
        self.grow(*settings)
        eventually(lambda: self.admin("cluster").count("broker, voter") == 2)
        self.admin("user", "add", "mallory", "--file", self.folder / "mallory.properties")
        files = {"admin": self.first_node.admin_config, "mallory": self.folder / "mallory.properties"}
        self.passwords = {user: re.search('password="(.*)"', file.read_text())[1] for user, file in files.items()}

    def call(self, node, user, api, version, body, client_id="test"):
        """The client id has four letters."""
        address = f"127.0.0.1:{self.nodes[node - 1].port}"
        with contextlib.closing(protocol.Connection(address, ssl._create_unverified_context())) as connection:
            assert connection.authenticate(user, self.passwords[user]) == 0
            frame = protocol.encode(api, version, body).replace(b"test", client_id.encode(), 1)
            return protocol.decode(api, version, connection.exchange(frame))

    def entries(self, at=None, **wanted):
        """All entries with these members. It first waits until each running node has stored what it has."""
        mark = uuid.uuid4().hex
        running = [number for number, node in enumerate(self.nodes, 1) if node.process.poll() is None]
        for node in running:  # an entry for each partition
            self.call(node, "mallory", "DeleteGroups", 2, {"groups_names": [mark]}, "mark")
            quota = {"entity": [{"entity_type": "user", "entity_name": mark}], "ops": [{"key": KEY, "remove": True}]}
            self.call(node, "admin", "AlterClientQuotas", 1, {"entries": [quota]}, "mark")
        printed = []

        def has_marks():
            printed[:] = self.admin("audit", at=at).splitlines()
            return sum(mark in line and '"clientId":"mark"' in line for line in printed) == 2 * len(running)

        eventually(has_marks, lambda: printed)
        assert not any(secret in line for line in printed for secret in ("hunter", *self.passwords.values()))
        entries = [entry for entry in map(json.loads, printed) if entry.get("clientId") != "mark"]
        return [entry for entry in entries if wanted.items() <= entry.items()]


@contextlib.contextmanager
def audited(folder):
    cluster = Audited(folder)
    try:
        cluster.start()
        yield cluster
    finally:
        for node in cluster.nodes:
            if node.process is not None:
                node.stop(signal.SIGKILL)


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    with audited(tmp_path_factory.mktemp("audit")) as cluster:
        yield cluster


def columns(entries, *names):
    return [tuple(entry.get(name) for name in names) for entry in entries]


def test_each_api_that_changes_the_cluster_is_audited_and_has_a_request_here():
    own = {"MirrorAppend", "DescribeConditions", "Scrub", "RecopyReplica", "ReviveRecords"}
    own |= {"DescribeRemoteLogs", "ListRemoteTopics", "AttachRemoteTopic", "TakeOverRemoteTopic"}
    assert set(TABLE) - set(protocol.SERVED) == own
    audited_apis = {api for api, audit in TABLE.items() if audit == "change"}
    # self_checks_test.py sends RecopyReplica, and finds its entry. dead_letters_test.py does so for ReviveRecords,
    # and tier_command_test.py for the last two.
    assert audited_apis == {*CHANGES, "RecopyReplica", "ReviveRecords", "AttachRemoteTopic", "TakeOverRemoteTopic"}
    assert {api for api in TABLE if re.search("Create|Delete|Alter|Remove|Unregister", api)} <= audited_apis
    for api, key in protocol.SERVED.items():
        (handler,) = ROOT.glob(f"core/broker/api/{key:02}_*.cc")
        assert "forward<" not in handler.read_text() or api in audited_apis or api == "DescribeQuorum"
    page = (ROOT / "docs/operating/audit.md").read_text()
    assert [api for api in audited_apis if f"`{api}`" not in page] == []


@pytest.mark.slow
def test_each_change_has_exactly_one_entry_whether_it_is_made_or_denied(secure):
    def prepare(node, api, version, body):
        return secure.call(node, "admin", api, version, body, "prep")

    on_node_2 = [{"partition_index": 0, "broker_ids": [2, 3, 1]}]
    topics = [
        {"name": name, "num_partitions": -1, "replication_factor": -1, "assignments": on_node_2}
        for name in ("t", "doomed")
    ]
    prepare(2, "CreateTopics", 7, {"topics": topics})
    coordinator = eventually(lambda: max(0, prepare(2, "FindCoordinator", 3, {"key": "g"})["node_id"]))
    for group in ("g", "doomed"):
        commit = {"group_id": group, "topics": [{"name": "t", "partitions": PARTITIONS}]}
        partitions = lambda: prepare(coordinator, "OffsetCommit", 8, commit)["topics"][0]["partitions"]  # noqa: B023, E731
        eventually(lambda: partitions()[0]["error_code"] == 0)  # noqa: B023
    prepare(coordinator, "AlterShareGroupOffsets", 0, CHANGES["AlterShareGroupOffsets"][2] | {"group_id": "s2"})

    expected = []
    for user in ("mallory", "admin"):
        for api, (version, outcome, body) in CHANGES.items():
            node = coordinator if api in FOR_THE_COORDINATOR else 2
            secure.call(node, user, api, version, body)
            is_denied = user == "mallory" and "DelegationToken" not in api
            expected.append((api, f"User:{user}", "denied" if is_denied else outcome, node, "127.0.0.1", "SASL_SSL"))
    secure.call(3, "admin", "Metadata", 9, {"topics": [{"name": "by-itself"}], "allow_auto_topic_creation": True})
    expected.append(("CreateTopics", "User:admin", "success", 3, "127.0.0.1", "SASL_SSL"))
    found = columns(secure.entries(clientId="test"), "operation", "principal", "outcome", "node", "client", "via")
    assert sorted(found) == sorted(expected)
    assert secure.entries(event="offsets") == []


@pytest.mark.slow
def test_each_route_of_the_registry_that_writes_has_exactly_one_entry(secure):
    bodies = {"versions": {"schema": '"string"'}, "config": {"compatibility": "NONE"}, "mode": {"mode": "READWRITE"}}
    bodies["id-floor"] = {"floor": 100}
    routes = re.findall(r'\{"(\w+)", "(.+)", kOnLeader', (ROOT / "core/coordinators/registry/registry.cc").read_text())
    assert len(routes) >= 11
    expected = []

    def call(user, method, route, subject):
        path = "/" + re.sub(r"\b[SC]\b", subject, route).replace("/V", "/1")
        body = next(body for word, body in bodies.items() if word in route) if method != "DELETE" else None
        credentials = base64.b64encode(f"{user}:{secure.passwords[user]}".encode()).decode()
        headers = {"Authorization": f"Basic {credentials}", "Content_Type": "application/json"}
        status, _, _ = Api(f"https://{secure.registry}").request(method, path, body and json.dumps(body), **headers)
        assert status == (200 if user == "admin" else 403), (method, path)
        expected.append((method, path, f"User:{user}", "success" if user == "admin" else "denied", 2))

    for method, route in routes:
        subject = "v" if route.endswith("/V") else "s"
        if subject == "v":
            call("admin", "POST", "subjects/S/versions", subject)
        for user in ("mallory", "admin"):
            call(user, method, route, subject)
    entries = [entry | entry["request"] for entry in secure.entries(via="registry")]
    assert sorted(columns(entries, "operation", "path", "principal", "outcome", "node")) == sorted(expected)
    assert {
        entry["compatibility"] for entry in entries if entry["operation"] == "PUT" and "config" in entry["path"]
    } == {"NONE"}


@pytest.mark.slow
@pytest.mark.linux("other addresses of loopback")
def test_a_change_in_the_console_has_one_entry_and_another_tells_the_address_of_the_browser(secure, monkeypatch):
    secure.admin("config", "set", "node", "all", "ottla.audit.include=logins")
    eventually(lambda: secure.entries(event="login", node=2))
    connect = socket.create_connection
    with monkeypatch.context() as patch:
        patch.setattr(socket, "create_connection", lambda to, *_: connect(to, 60, ("127.0.0.9", 0)))
        console = Api(f"https://{secure.console}")
        assert console.status("login", {"user": "admin", "password": "hunter"}) == 401
        console.log_in(user="admin", password=secure.passwords["admin"])
        console.create_topic(topic="clicked")
        console.change_settings(kind="topic", name="clicked", settings={"retention.ms": "123456789"})
        assert (
            console.status("change_settings", {"kind": "node", "name": "2", "settings": {"pasword": "hunter"}}) != 200
        )
    secure.admin("config", "set", "node", "all", "ottla.audit.include=")
    assert sorted(
        columns(secure.entries(via="console", client="127.0.0.9"), "event", "operation", "outcome", "principal")
    ) == [
        ("console", "change_settings", "failure", "User:admin"),
        ("console", "change_settings", "success", "User:admin"),
        ("console", "create_topic", "success", "User:admin"),
        ("login", "login", "denied", "User:admin"),
        ("login", "login", "success", "User:admin"),
    ]
    changes = secure.entries(event="change", clientId="ottla-console", outcome="success")
    assert sorted(columns(changes, "operation", "principal")) == [
        ("CreateTopics", "User:admin"),
        ("IncrementalAlterConfigs", "User:admin"),
    ]


@pytest.mark.slow
def test_denials_and_offsets_are_there_on_request_and_only_readers_of_the_topic_see_the_log(secure):
    secure.admin("topic", "create", "reset")
    secure.admin("config", "set", "node", "all", "ottla.audit.include=denials,offsets")
    eventually(lambda: len({entry["node"] for entry in secure.entries(event="denial")}) == 3)
    done = ottla("audit", "--command-config", secure.folder / "mallory.properties")
    assert (done.returncode, done.stdout) == (1, "")
    secure.admin("group", "reset", "readers", "reset", "--to", "earliest")
    denied = {"operation": "DESCRIBE", "resourceType": "TOPIC", "resourceName": "__audit_log"}
    assert secure.entries(event="denial", principal="User:mallory", operation="Metadata", request=denied)
    (reset,) = secure.entries(event="offsets", outcome="success")
    assert reset["request"]["groupId"] == "readers"
    secure.admin("config", "set", "node", "all", "ottla.audit.include=")


@pytest.mark.slow
def test_nodes_that_come_and_go_have_entries_and_the_log_outlives_its_leader(tmp_path):
    with audited(tmp_path) as cluster:
        # The topic began on node 1 alone, and grows with the cluster. Node 4 could not be removed with a replica of it.
        describe = {"topics": [{"name": "__audit_log"}]}
        partitions = lambda: cluster.call(2, "admin", "Metadata", 9, describe)["topics"][0]["partitions"]  # noqa: E731
        eventually(lambda: [len(each["isr_nodes"]) for each in partitions()] == [3, 3])
        words = cluster.invite()
        token = (tmp_path / "token").read_text().strip()
        cluster.new().start(*words, "--set=ottla.audit.enable=true").stop()
        assert "already used" in cluster.new().refused(*words)
        cluster.nodes.pop()
        eventually(lambda: "unregistered node 4" in cluster.admin("cluster", "remove", "4"))
        links = cluster.entries(via="link")
        assert columns(links, "operation", "principal", "outcome") == [
            *(
                row
                for n in (2, 3, 4)
                for row in [("InviteNode", "Node:1", "success"), ("JoinNode", f"Node:{n}", "success")]
            ),
            ("JoinNode", None, "denied"),
        ]
        assert len({entry["request"]["invitation"] for entry in links[-3:]}) == 1
        assert not any(token[at : at + 12] in json.dumps(links) for at in range(len(token) - 12))
        (removal,) = cluster.entries(operation="UnregisterBroker", outcome="success")
        assert removal["request"] == {"brokerId": 4}

        assert partitions()[0]["leader_id"] == 1
        cluster.first_node.process.send_signal(signal.SIGSTOP)
        # A broker changes its log level itself, so this entry goes to the leader that is paused.
        level = [{"resource_type": 8, "resource_name": "2", "configs": [{"name": "root", "value": "INFO"}]}]
        cluster.call(2, "admin", "IncrementalAlterConfigs", 1, {"resources": level})
        cluster.first_node.stop(signal.SIGKILL)
        assert len(cluster.entries(at=cluster.nodes[1], clientId="test")) == 1
        assert cluster.entries(at=cluster.nodes[1], via="link") == links


def test_the_command_says_how_to_turn_the_log_on_and_selects_entries(node):
    at = ("--bootstrap-server", f"127.0.0.1:{node().port}")
    assert "ottla.audit.enable to turn it on" in ottla("audit", *at).stderr
    ottla("config", "set", "node", "all", "ottla.audit.enable=true", *at)
    ottla("topic", "create", "t", *at)
    ottla("topic", "delete", "__audit_log", *at)

    def outcomes(*words):
        return columns(map(json.loads, ottla("audit", *words, *at).stdout.splitlines()), "operation", "outcome")

    changes = [("IncrementalAlterConfigs", "success"), ("CreateTopics", "success")]
    eventually(lambda: outcomes() == [*changes, ("DeleteTopics", "failure")])
    assert outcomes("--changes") == changes
    assert outcomes("--changes", "--last", "1") == changes[1:]
