"""Small and expensive requests to every route of a node's HTTP ports. The routes come from the code's own tables.

The processor time of the loop's thread during a request is at least that of its longest turn. The bounds have wide
margins: what these tests look for takes seconds, or hundreds of megabytes.
"""

import base64
import contextlib
import http.client
import json
import pathlib
import re
import socket
import struct
import time

import confluent_kafka
import pytest
from consoles import ROOT, running

# isort: split
from harness import hostile_console as hostile
from harness.node import reserved_port
from harness.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.not_sanitized("it measures memory and processor time")]

MB = 1 << 20
LOGIN_DELAY_S = 0.3
LONG = "n" * 30_000
LONG_GROUP = "\1" * 15_000  # six times as long in JSON
SCHEMA = json.dumps({"type": "record", "name": "R", "fields": []})
VALUES = {
    "long": json.dumps(LONG),
    "long group": json.dumps(LONG_GROUP),
    "repeated": json.dumps(["wide"] * 10_000),
    "numbers": json.dumps(list(range(10_000))),
    "wide": json.dumps({str(number): "1" for number in range(5_000)}),
    "deep": "[" * 190 + "]" * 190,
    "int16": str(2**15 - 1),
    "int32": str(2**31 - 1),
    "int64": str(2**63 - 1),
}
BODIES = {
    "too deep": "[" * 100_000,
    "too wide": "[" + "0," * 100_000 + "0]",
    "repeated members": "{" + '"a":0,' * 20_000 + '"a":0}',
    "long number": '{"id":' + "9" * 100_000 + "}",
}


class Target:
    """A secure node with a budget of 256 MiB, and its admin."""

    def __init__(self, process, folder, ports):
        self.process, self.folder, self.proc = process, folder, pathlib.Path(f"/proc/{process.pid}")
        self.address = f"127.0.0.1:{ports[0]}"
        self.console, self.registry, self.metrics = process.url, *(f"https://127.0.0.1:{port}" for port in ports[1:])
        self.password = re.search(r'password="(\w+)"', (folder / "data/ottla.secure/admin.properties").read_text())[1]
        self.token = hostile.log_in(self.console, "admin", self.password)
        self.connections, self.findings = {}, []

    def headers(self, url):
        basic = "Basic " + base64.b64encode(f"admin:{self.password}".encode()).decode()
        return {
            "Content-Type": "application/json",
            "Authorization": f"Bearer {self.token}" if url == self.console else basic,
        }

    def ask(self, url, method, path, body=""):
        """The status and the body. The status is 0 if the node has closed the connection."""
        connection = self.connections.setdefault(url, hostile.connect(url))
        try:
            connection.request(method, path, body.encode(), self.headers(url))
            response = connection.getresponse()
            return response.status, response.read().decode()
        except OSError, http.client.HTTPException:
            connection.close()
            assert self.process.poll() is None, (path[:100], self.log()[-2000:])
            return 0, ""

    def call(self, operation, /, **given):
        status, result = eventually(
            lambda: (got := hostile.call(self.console, self.token, operation, given))[0] != 503 and got
        )
        assert status == 200, result
        return result

    def write(self, topic, values, **settings):
        self.call("create_topic", topic=topic)
        producer = confluent_kafka.Producer(
            {
                "bootstrap.servers": self.address,
                "security.protocol": "SASL_SSL",
                "ssl.ca.location": str(self.folder / "data/ottla.secure/trust.pem"),
                "sasl.mechanism": "SCRAM-SHA-512",
                "sasl.username": "admin",
                "sasl.password": self.password,
                "message.max.bytes": 100 * MB,
                **settings,
            }
        )
        errors = []
        for key, value in values.items() if isinstance(values, dict) else ((None, value) for value in values):
            producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(60) == 0 and not any(errors), errors

    def log(self):
        return (self.folder / "log").read_text()

    def metric(self, sample):
        return float(
            eventually(lambda: re.search(rf"^{sample} (\S+)", self.ask(self.metrics, "GET", "/metrics")[1], re.M))[1]
        )

    def usage(self):
        """The processor time of the loop and of the process in seconds, and the peak of resident memory."""
        stats = (self.proc / f"task/{self.process.pid}/stat", self.proc / "stat")
        times = [sum(map(int, stat.read_text().split()[13:15])) / 100 for stat in stats]
        return *times, int(re.search(r"VmHWM:\s+(\d+)", (self.proc / "status").read_text())[1]) * 1024

    @contextlib.contextmanager
    def measure(self, name, loop_s=0.25, process_s=5, memory=50 * MB):
        (self.proc / "clear_refs").write_text("5")  # the peak begins again
        before = self.usage()
        yield
        used = [after - earlier for after, earlier in zip(self.usage(), before)]
        if any(value > bound for value, bound in zip(used, (loop_s, process_s, memory))):
            self.findings.append(f"{name}: loop {used[0]:.2f} s, process {used[1]:.2f} s, {used[2] // MB} MB")

    def probe(self, name, url, method, path, body=""):
        size = len(path) + len(body)
        with self.measure(f"{name} ({size} bytes)", 0.25 + size * 1e-7, memory=40 * MB + 8 * size):
            return self.ask(url, method, path, body)

    def operate(self, operation, /, **given):
        return self.probe(f"{operation} {given!s:.80}", self.console, "POST", f"/api/v1/{operation}", json.dumps(given))

    def flood(self, name, url, requests):
        """Sends each on a connection of its own, and reads nothing."""
        with self.measure(name, 2 + len(requests) * 0.05, 30), contextlib.ExitStack() as stack:
            for request in requests:
                connection = stack.enter_context(contextlib.closing(hostile.connect(url)))
                with contextlib.suppress(OSError):
                    connection.connect()
                    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                    connection.sock.sendall(request)
            # Others are still served. This waits behind the flood, too.
            path = {self.console: "/api/v1/list_users", self.registry: "/subjects", self.metrics: "/metrics"}[url]
            eventually(lambda: self.ask(url, "GET", path)[0] == 200, lambda: name)

    def raw(self, url, method, path, body=""):
        headers = {"Host": "localhost", "Content-Length": len(body), **self.headers(url)}
        lines = [f"{method} {path} HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items())]
        return "\r\n".join([*lines, "", body]).encode()


@pytest.fixture
def target(tmp_path):
    ports = [reserved_port() for _ in range(3)]
    settings = {
        "listeners": f"SASL_SSL://127.0.0.1:{ports[0]}",
        "ottla.schema.registry.listener": f"127.0.0.1:{ports[1]}",
        "ottla.metrics.listener": f"127.0.0.1:{ports[2]}",
        "ottla.console.listener": "127.0.0.1:0",
        "ottla.memory.budget.bytes": 256 * MB,
        "offsets.topic.num.partitions": 1,
        "connection.failed.authentication.delay.ms": int(LOGIN_DELAY_S * 1000),
    }
    words = [f"--set={name}={value}" for name, value in settings.items()]
    with running("node", "--secure", "--data", tmp_path / "data", *words, folder=tmp_path) as process:
        made = Target(process, tmp_path, ports)
        yield made
        for connection in made.connections.values():
            connection.close()
    assert not made.findings, "\n".join(made.findings)


def bodies(usual, names):
    """The usual members, with one of them replaced by each hostile value."""
    yield from BODIES.items()
    yield "usual", json.dumps(usual)
    for name in names:
        for kind, value in VALUES.items():
            yield f"{name} {kind}", json.dumps({**usual, name: "@"}).replace('"@"', value)


def listed(text):
    """A refusal lists what there is."""
    return re.findall(r"[\w/]+", text.partition("only ")[2].partition('"')[0])


def test_every_operation_of_the_console(target):
    usual = {
        **dict.fromkeys(["topic", "name", "group", "subject", "user", "password"], "wide"),
        **{"topics": ["wide"], "timestamps": ["latest"], "to": "latest", "nodes": [1], "schema": SCHEMA},
        **{"kind": "topic", "type": "topic", "operation": "read", "entity": {"user": "wide"}},
        **{"quotas": {"producer_byte_rate": 1000}, "dryRun": True, "wait": False},
    }
    target.call("create_topic", topic="wide", partitions=20)
    target.call("produce", topic="wide", value="x")
    target.call("register_schema", subject="wide", schema=SCHEMA)
    for group in ("wide", LONG_GROUP):
        target.call("reset_offsets", group=group, topic="wide", to="earliest")
    operations = listed(target.operate("nothing")[1])
    assert len(operations) > 50
    unread = []
    for operation in sorted(set(operations) - {"logout"}, key=lambda name: (name.startswith("delete"), name)):
        names, path = listed(target.operate(operation, unheard=1)[1]), f"/api/v1/{operation}"
        given = {name: usual[name] for name in names if name in usual}
        for kind, body in bodies(given, names):
            # To make that many partitions is the admin's right.
            if kind != "partitions int16":
                status, _ = target.probe(f"{operation}, {kind}", target.console, "POST", path, body)
                assert status not in (0, 500) and (status != 401 or operation == "login"), (operation, kind)
        unread.append(target.raw(target.console, "POST", path, BODIES["too wide"]))
    target.flood("unread", target.console, unread)


def register(target, subject, kind, schema, references=()):
    references = [{"name": name, "subject": name, "version": 1} for name in references]
    body = json.dumps(
        {"schemaType": kind, "schema": schema if kind == "PROTOBUF" else json.dumps(schema), "references": references}
    )
    status, text = target.probe(f"register {subject}", target.registry, "POST", f"/subjects/{subject}/versions", body)
    return json.loads(text)["id"] if status == 200 else None


def wide_record(name, count):
    return {"type": "record", "name": name, "fields": [{"name": f"f{at}", "type": "null"} for at in range(count)]}


def test_every_route_of_the_registry(target):
    source = "".join(path.read_text() for path in (ROOT / "core/coordinators/registry").glob("*.cc"))
    routes = re.findall(r'^ *\{"([A-Z]+)", "([^"]*)", k', source, re.M)
    parameters = sorted(set(re.findall(r'(?:parameter|flag)\((?:[\w.]+, )?"(\w+)"', source)))
    members = sorted(set(re.findall(r'\([^()"]*\bbody, "(\w+)"', source) + re.findall(r'body\.find\("(\w+)"', source)))
    assert len(routes) > 35 and "limit" in parameters and "schema" in members, (parameters, members)

    assert register(target, "wide", "AVRO", wide_record("W", 5000))
    for level in range(40):  # each refers to the two before it
        below = [f"j{at}" for at in range(max(level - 2, 0), level)]
        register(target, f"j{level}", "JSON", {"allOf": [{}, *({"$ref": name} for name in below)]}, below)
    assert register(target, "large", "JSON", {"properties": {f"p{at}": {} for at in range(10_000)}})
    assert target.ask(target.registry, "PUT", "/config/small", '{"compatibility": "NONE"}')[0] == 200
    with target.measure("small versions that refer to a large schema", loop_s=2, process_s=30, memory=80 * MB):
        for version in range(70):
            small = {"schemaType": "JSON", "schema": json.dumps({"$ref": "l", "title": str(version)})}
            small["references"] = [{"name": "l", "subject": "large", "version": 1}]
            target.ask(target.registry, "POST", "/subjects/small/versions", json.dumps(small))
        small["schema"] = '{"$ref": "l"}'  # no version has this text, so a lookup compares it with all
        for query in ("", "?normalize=true"):
            target.ask(target.registry, "POST", f"/subjects/small{query}", json.dumps(small))
    deep = {
        "schemaType": "JSON",
        "schema": '{"$ref":"j"}',
        "references": [{"name": "j", "subject": "j28", "version": 1}],
    }
    many = {"schema": '"W"', "references": [{"name": str(at), "subject": "wide", "version": 1} for at in range(400)]}
    usual = {"schema": SCHEMA, "compatibility": "FULL_TRANSITIVE", "mode": "READWRITE"}

    def path_of(pattern, name="wide", number="1"):
        return "/" + "/".join(
            part if len(part) != 1 else number if part in "NV" else name for part in pattern.split("/")
        )

    reads = [
        target.raw(target.registry, method, path_of(pattern)) * 30 for method, pattern in routes if method == "GET"
    ]
    target.flood("unread", target.registry, reads * 3)
    for method, pattern in sorted(routes, key=lambda route: route[0] == "DELETE"):
        paths = [path_of(pattern, name) for name in (LONG, "%01" * 1000, ":." * 500, "j29", "small")]
        paths += [path_of(pattern, number=number) for number in (VALUES["int32"], "9" * 30_000)]
        for name in parameters:
            queries = [f"{name}={LONG}", f"{name}=wide&" * 1000, f"{name}=true", f"{name}={VALUES['int32']}"]
            paths += [f"{path_of(pattern, 'j1')}?{query}" for query in queries]
        has_body = method in ("POST", "PUT")
        for path in paths:
            target.probe(f"{method} {path:.80}", target.registry, method, path, json.dumps(usual) if has_body else "")
        cases = [("deep references", json.dumps(deep)), ("many references", json.dumps(many)), *bodies(usual, members)]
        for kind, body in cases if has_body else ():
            target.probe(f"{method} {pattern}, {kind}", target.registry, method, path_of(pattern, "j29"), body)


def test_every_route_of_the_metrics_port_and_the_pages(target):
    paths = listed(target.ask(target.metrics, "GET", "/nothing")[1])
    paths += listed(target.ask(target.metrics, "GET", "/health/nothing")[1])
    assert {"/metrics", "/health/ready"} <= set(paths)
    for url, path in [*((target.metrics, path) for path in paths), (target.console, "/console.css")]:
        for rest in ("/" * 30_000, "?" + "&" * 30_000, f"/{LONG}"):
            target.probe(path + rest[:9], url, "GET", path + rest, BODIES["too wide"])
        target.flood(f"unread {path}", url, [target.raw(url, "GET", path) * 20] * 12)


def test_incomplete_requests_of_many_connections(target):
    for url in (target.registry, target.console, target.metrics):
        target.flood("heads", url, [target.raw(url, "GET", f"/{LONG}")[:-1]] * 120)
        target.flood("bodies", url, [target.raw(url, "POST", "/", " " * 3 * MB)[:-1]] * 24)
    assert target.metric('ottla_limit_reached_total{limit="http_memory"}') >= 60
    assert "limit=http_memory where=127.0.0.1" in target.log()


def test_what_is_small_in_the_cluster_and_large_in_the_console(target):
    for codec in ("zstd", "snappy"):
        target.write(codec, [bytes(5 * MB)], **{"compression.type": codec})
        assert "ottla.memory.budget.bytes" in target.operate("read_records", topic=codec)[1]
    assert "limit=job_memory where=User:admin" in target.log()
    target.write("values", ["[" + "0," * 900_000 + "0]"], **{"compression.type": "zstd"})
    assert '"format":"json"' in target.operate("read_records", topic="values")[1]
    assert "JSON values" in target.operate("read_records", topic="values", field="a > 1")[1]
    target.write("escapes", ["a" + "\1" * 3 * MB], **{"compression.type": "zstd"})
    assert target.operate("read_records", topic="escapes", full=True)[0] == 409
    target.write("usual", [b"\xff" * 1_000_000])
    assert target.operate("read_records", topic="usual", full=True)[0] == 200
    request = target.raw(target.console, "POST", "/api/v1/read_records", '{"topic": "usual", "full": true}')
    target.flood("unread records", target.console, [request * 2] * 20)

    for pattern in ("\\pL" * 1300, "a{0,1000}" * 400):
        assert target.operate("read_records", topic="usual", pattern=pattern)[0] == 400

    definition = json.dumps({"version": 1, "relation": {}, "id": "q"})
    target.write("_ottla_sql", {f"{key}/{at}": definition for key in ("definition", "status/q") for at in range(1000)})
    assert target.operate("list_queries")[0] == 409

    target.call("create_topic", topic="wide", partitions=140)
    reset = {"group": LONG_GROUP, "topic": "wide", "to": "earliest"}
    assert "names too long" in target.operate("reset_offsets", **reset)[1]
    for partition in range(140):
        target.call("reset_offsets", **reset, partition=partition)
    assert "names too long" in target.operate("describe_group", group=LONG_GROUP)[1]

    assert register(target, "large", "JSON", {"properties": {f"p{at}": {} for at in range(10_000)}})
    ids = [register(target, f"small{at}", "JSON", {"$ref": "large", "title": str(at)}, ["large"]) for at in range(20)]
    target.write("schemas", [struct.pack(">bi", 0, id) + b"{}" for id in ids])
    target.operate("read_records", topic="schemas")


def test_the_console_counts_the_memory_of_parsed_schemas(target):
    def patterns(name, count):  # each keeps 2 MiB, and needs 6 MiB to compile
        id = register(
            target, name, "JSON", {"anyOf": [{"pattern": rf"\p{{L}}{{20}}{name}{at}"} for at in range(count)]}
        )
        return struct.pack(">bi", 0, id) + b"{}"

    target.write("large", [patterns("large", 4)])
    assert "ottla.memory.budget.bytes" in target.call("read_records", topic="large")["registryError"]
    status, text = target.operate("read_records", topic="large", field="a > 1")
    assert status == 409 and "cannot be searched" in text

    # The cache drops the first of these, so the console notices that it is gone.
    values = [patterns(f"s{at}", 1) for at in range(5)]
    for topic, part in {"first": values[:1], "others": values[1:]}.items():
        target.write(topic, part)
        eventually(lambda topic=topic: not target.call("read_records", topic=topic)["registryError"])
    for query in ("", "?permanent=true"):
        assert target.ask(target.registry, "DELETE", f"/subjects/s0{query}")[0] == 200
    assert target.call("read_records", topic="first")["records"][0]["value"]["format"] == "hex"


def test_a_record_that_is_too_large_to_decode_is_not_searched_as_bytes(target):
    prefix = struct.pack(">bi", 0, register(target, "any", "JSON", {}))
    target.write("large", [prefix + json.dumps({"a": 2, "b": "x" * MB}).encode()], **{"compression.type": "zstd"})
    assert target.call("read_records", topic="large")["records"][0]["value"]["tooLarge"]
    status, text = target.operate("read_records", topic="large", field="a > 1")
    assert status == 409 and "cannot be searched" in text


def test_one_user_cannot_hold_the_console_or_keep_the_node_from_stopping(target):
    url = target.console
    target.call("create_topic", topic="noise")
    target.call("set_password", user="ann", password="ann")
    hostile.store(url, target.token, "noise")
    ann, *tokens = [hostile.log_in(url, *user) for user in [("ann", "ann")] + [("admin", target.password)] * 6]
    assert "too complex" in hostile.search(url, target.token, "noise")[1]["error"]
    assert "limit=job_work where=User:admin" in target.log()

    @contextlib.contextmanager
    def searches():
        """They take half a minute of processor time or more."""
        given = {"topic": "noise", "pattern": hostile.ALLOWED_PATTERN}
        connections = [hostile.begin(url, token, "read_records", given) for token in tokens * 5]
        yield
        for connection in connections:
            connection.close()

    with target.measure("searches that nobody waits for", loop_s=5, process_s=12):
        with searches():
            eventually(lambda: hostile.call(url, ann, "list_topics", {})[0] == 200)
        target.call("list_topics")
    with searches():
        target.process.terminate()
        assert target.process.wait(30) == 0


def test_a_failed_login_is_delayed_and_its_connection_is_closed(target):
    def attempt(url, path, body=None, **headers):
        with contextlib.closing(hostile.connect(url)) as connection:
            began = time.monotonic()
            connection.request("POST" if body else "GET", path, body, {"Content-Type": "application/json", **headers})
            with connection.getresponse() as response:
                return response.status, response.will_close, time.monotonic() - began >= LOGIN_DELAY_S

    for url, path in {target.registry: "/", target.metrics: "/metrics", target.console: "/api/v1/session"}.items():
        assert attempt(url, path)[:2] == (401, False)
        assert attempt(url, path, Authorization="Basic YTpi") == (401, True, True)
    assert attempt(target.console, "/api/v1/login", '{"user": "admin", "password": "x"}') == (401, True, True)
