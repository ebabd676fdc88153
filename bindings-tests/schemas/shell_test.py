"""`ottla schema`, and what `ottla produce` and `ottla consume` do with the schemas of a topic."""

import base64
import contextlib
import http.server
import json
import os
import subprocess
import threading
import urllib.request
import uuid

import ottla
import pytest

OTTLA = os.path.abspath(os.environ.get("OTTLA_PROGRAM", "build/release/bin/ottla"))
ID = {"name": "id", "type": "long"}
NOTE = {"name": "note", "type": "string", "default": ""}
PROTO = 'syntax = "proto3"; package shop; message Order { int64 id = 1; } message Refund { string why = 1; }'
JSON_SCHEMA = {
    "$schema": "http://json-schema.org/draft-07/schema#",
    "type": "object",
    "properties": {"id": {"type": "integer"}},
}


def record(*fields, name="Order"):
    return {"type": "record", "name": name, "fields": list(fields)}


def framed(id, payload):
    return b"\0" + id.to_bytes(4, "big") + payload


def objects(output):
    return [json.loads(line) for line in output.splitlines()]


def run(*words, input=""):
    return subprocess.run([OTTLA, *map(str, words)], input=input.encode(), capture_output=True, timeout=60)


class Shell:
    """The program, and a cluster for it."""

    def __init__(self, cluster, folder, *options):
        self.cluster = cluster
        self.folder = folder
        self.options = options or ("--bootstrap-server", cluster.bootstrap_servers)

    def run(self, *words, input=""):
        return run(*words, *self.options, input=input)

    def __call__(self, *words, input=""):
        done = self.run(*words, input=input)
        assert (done.returncode, done.stderr) == (0, b"")
        return done.stdout.decode("latin-1" if "--raw" in words else "utf-8")

    def fails(self, *words, input=""):
        done = self.run(*words, input=input)
        assert done.returncode == 1, done
        return done.stderr.decode()

    def file(self, schema, name="order.avsc"):
        (self.folder / name).write_text(schema if isinstance(schema, str) else json.dumps(schema))
        return self.folder / name

    def add(self, subject, schema, *words, name="order.avsc"):
        return json.loads(self("schema", "add", subject, self.file(schema, name), "--json", *words))["id"]

    def rest(self, method, path, body=None):
        data = None if body is None else json.dumps(body).encode()
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(self.cluster.schema_registry_url + path, data, headers, method=method)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as response:
            return json.load(response)

    def store(self, topic, *values, headers=()):
        def cell(value):
            return {"value_bytes": base64.b64encode(value).decode()}

        listed = [{"name": name, **cell(value)} for name, value in headers]
        lines = [json.dumps({**cell(value), "headers": listed}) + "\n" for value in values]
        self("produce", topic, "--raw", "--json", input="".join(lines))

    def stored(self, topic):
        with ottla.connect(self.cluster.bootstrap_servers) as kafka:
            return [(consumed.key, consumed.value) for consumed in kafka.topic(topic).read()]


@contextlib.contextmanager
def new_shell(folder, **settings):
    with ottla.Cluster(settings=settings) as cluster:
        yield Shell(cluster, folder)


@pytest.fixture
def shell(tmp_path):
    with new_shell(tmp_path) as made:
        yield made


@pytest.fixture
def target(tmp_path):
    with new_shell(tmp_path) as made:
        yield made


@contextlib.contextmanager
def other_registry(answer):
    """A server whose answer(path) gives the status and the body. Yields its URL, and the requests that it has got."""
    seen = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            seen.append((self.command, self.path, self.headers["Authorization"]))
            status, body = answer(self.path.partition("?")[0])
            data = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

        do_DELETE = do_GET

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", seen
        finally:
            server.shutdown()
            thread.join()


# --- Records


@pytest.mark.parametrize(
    "name, schema, payload",
    [("o.avsc", record(ID), b"\x0e"), ("o.proto", PROTO, b"\x00\x08\x07"), ("o.json", JSON_SCHEMA, b'{"id":7}')],
    ids=["avro", "protobuf", "json"],
)
def test_lines_are_stored_in_confluents_wire_format(shell, name, schema, payload):
    id = shell.add("orders-value", schema, name=name)
    shell("produce", "orders", input='{"id": 7}\n')
    assert shell.stored("orders") == [(None, framed(id, payload))]
    assert shell("consume", "orders") == shell("consume", "orders", "--last", 1) == '{"id":7}\n'
    assert shell("consume", "orders", "--group", "billing") == '{"id":7}\n'
    assert shell("consume", "orders", "--raw").encode("latin-1") == framed(id, payload) + b"\n"
    error = shell.fails("produce", "orders", input='{"id": 8}\n{"id": "x"}\n{"id": 9}\n')
    assert "line 2: the value does not match version 1 of subject orders-value" in error
    assert shell("consume", "orders") == '{"id":7}\n{"id":8}\n'


def test_a_protobuf_record_names_its_message(shell):
    id = shell.add("events-value", PROTO, name="o.proto")
    shell("produce", "events", input='{"id": 1}\n')
    shell("produce", "events", "--message", "shop.Refund", input='{"why": "a"}\n')
    assert shell.stored("events")[1][1] == framed(id, b"\x02\x02\x0a\x01a")
    assert shell("consume", "events") == '{"id":1}\n{"why":"a"}\n'
    assert "shop.Other" in shell.fails("produce", "events", "--message", "shop.Other")


def test_a_copy_keeps_the_message_of_a_protobuf_record(shell):
    for subject in ("events-value", "copy-value"):
        shell.add(subject, PROTO + " message Cancel { int64 id = 1; }", name="o.proto")
    shell("produce", "events", "--message", "shop.Cancel", input='{"id": 1}\n')
    shell("produce", "events", input='{"id": 1}\n')
    lines = shell("consume", "events", "--json")
    shell("produce", "copy", "--json", input=lines)
    assert shell.stored("copy") == shell.stored("events")
    shell.add("older-value", PROTO, name="o.proto")
    assert "shop.Cancel" in shell.fails("produce", "older", "--json", input=lines)


def test_each_record_is_decoded_by_its_own_version_also_a_deleted_one(shell):
    shell.add("orders-value", record(ID))
    shell("produce", "orders", input='{"id": 1}\n')
    shell.add("orders-value", record(ID, NOTE))
    shell("produce", "orders", input='{"id": 2, "note": "thé"}\n')
    shell("schema", "delete", "orders-value")
    assert objects(shell("consume", "orders")) == [{"id": 1}, {"id": 2, "note": "thé"}]


def test_keys_nulls_and_long_numbers_survive_a_copy(shell):
    for topic in ("orders", "copy"):
        shell.add(f"{topic}-key", '"string"')
        shell.add(f"{topic}-value", record(ID))
    shell("produce", "orders", "--key-separator", ";", input='"a";{"id": 9223372036854775807}\n')
    shell("produce", "orders", "--json", input='{"key": "a", "value": null}\n')
    assert shell("consume", "orders", "--keys") == '"a"\t{"id":9223372036854775807}\n"a"\t\n'
    printed = shell("consume", "orders", "--json")
    assert [(consumed["key_schema_id"], consumed.get("value_schema_id")) for consumed in objects(printed)] == [
        (1, 2),
        (1, None),
    ]
    shell("produce", "copy", "--json", input=printed)
    assert "would be stored as text" in shell.fails("produce", "plain", "--json", input=printed)
    shell("produce", "plain", "--json", "--raw", input=shell("consume", "orders", "--json", "--raw"))
    assert shell.stored("copy") == shell.stored("plain") == shell.stored("orders")


def test_a_guid_in_a_header_names_the_schema(shell):
    shell.add("money", record({"name": "cents", "type": "int"}, name="Money"))
    shell.add("orders-value", record({"name": "price", "type": "Money"}), "--reference", "Money=money")
    shell.add("events-value", PROTO, name="o.proto")
    for topic, indexes, payload, expected in [
        ("orders", b"", b"\x0e", '{"price":{"cents":7}}\n'),
        ("events", b"\x02\x02", b"\x0a\x01a", '{"why":"a"}\n'),
    ]:
        guid = uuid.UUID(shell.rest("GET", f"/subjects/{topic}-value/versions/1")["guid"])
        shell.store(topic, payload, headers=[("__value_schema_id", b"\1" + guid.bytes + indexes)])
        assert shell("consume", topic) == expected
    # The copy has its id in front, which the header would override.
    shell("produce", "orders", "--json", input=shell("consume", "orders", "--json"))
    assert [len(consumed["headers"]) for consumed in objects(shell("consume", "orders", "--json"))] == [1, 0]


def test_only_the_schemas_of_the_topics_subject_are_decoded(shell):
    own, foreign = shell.add("orders-value", record(ID)), shell.add("other-value", '"int"')
    values = [framed(foreign, b"\x02"), framed(99, b"\x02"), b"\0\0", b"text"]
    shell.store("orders", *values, framed(own, b"\x02"))
    assert shell("consume", "orders").encode() == b"\n".join([*values, b'{"id":1}', b""])


def test_a_subject_may_be_an_alias(shell):
    shell.add("order", record(ID))
    foreign = shell.add("other", '"int"')
    shell.rest("PUT", "/config/orders-value", {"alias": "order"})
    shell("produce", "orders", input='{"id": 1}\n')
    shell.store("orders", framed(foreign, b"a"))
    assert shell("consume", "orders").encode() == b'{"id":1}\n' + framed(foreign, b"a\n")


def test_a_record_that_does_not_decode_is_printed_and_reported(shell):
    id = shell.add("orders-value", record(ID))
    shell.store("orders", framed(id, b"\x80"), framed(id, b"\x02"))
    done = shell.run("consume", "orders")
    assert (done.returncode, done.stdout) == (1, framed(id, b"\x80") + b'\n{"id":1}\n')
    assert b"partition orders-0, offset 0: the value cannot be decoded: schema id 1: " in done.stderr


def test_a_follower_decodes_a_schema_that_came_after_its_start(shell):
    shell.store("orders", framed(77, b"a"))
    with subprocess.Popen([OTTLA, "consume", "orders", "-f", *shell.options], stdout=subprocess.PIPE) as follower:
        try:
            assert follower.stdout.readline() == framed(77, b"a\n")
            shell.add("orders-value", record(ID))
            shell("produce", "orders", input='{"id": 1}\n')
            assert follower.stdout.readline() == b'{"id":1}\n'
        finally:
            follower.terminate()


def test_topics_without_schemas_leave_the_registry_alone(shell):
    def sockets():
        with open("/proc/net/tcp") as table:
            listening = {f"socket:[{row[9]}]" for row in map(str.split, table) if row[3] == "0A"}
        found = set()
        for name in os.listdir("/proc/self/fd"):
            with contextlib.suppress(OSError):
                found.add(os.readlink(f"/proc/self/fd/{name}"))
        return found & listening

    before = sockets()
    shell("produce", "plain", input="\0\0\0\0\1tea\n")
    assert shell("consume", "plain") == "\0\0\0\0\1tea\n"
    assert sockets() == before
    assert shell("schema", "list") == "There are no subjects.\n"
    with ottla.connect(shell.cluster.bootstrap_servers) as kafka:
        assert [topic["name"] for topic in kafka.admin.send_request("Metadata", {"topics": None})["topics"]] == [
            "plain"
        ]


def test_the_option_names_another_registry(shell, tmp_path):
    shell.add("orders-value", record(ID))
    with new_shell(tmp_path, **{"ottla.schema.registry.listener": "off"}) as bare:
        assert "the cluster advertises no schema registry" in bare.fails("schema", "list")
        other = ("--schema-registry", shell.cluster.schema_registry_url)
        bare("produce", "orders", *other, input='{"id": 1}\n')
        assert bare("consume", "orders", *other) == '{"id":1}\n'
        assert bare("consume", "orders") == "\0\0\0\0\1\2\n"


def test_a_cluster_with_schemas_but_without_a_registry_warns_once(tmp_path):
    with ottla.Cluster(tmp_path / "data") as cluster:
        Shell(cluster, tmp_path).add("orders-value", record(ID))
    with ottla.Cluster(tmp_path / "data", settings={"ottla.schema.registry.listener": "off"}) as cluster:
        bare = Shell(cluster, tmp_path)
        written = bare.run("produce", "orders", "--key-separator", ";", input="a;\0\0\0\0\1\2\n")
        read = bare.run("consume", "orders")
        for done in (written, read):
            assert (done.returncode, done.stderr.count(b"the cluster has schemas, but its registry is disabled")) == (
                0,
                1,
            )
        assert read.stdout.decode() == bare("consume", "orders", "--raw") == "\0\0\0\0\1\2\n"


@pytest.mark.thorough
def test_a_secure_cluster_takes_the_clients_credentials(tmp_path):
    with ottla.Cluster(settings={"ottla.secure": "true"}) as cluster:
        admin = Shell(cluster, tmp_path, "--command-config", cluster.config)
        admin.add("orders-value", record(ID))
        admin.add("salaries-value", '"int"')
        admin("produce", "orders", input='{"id": 1}\n')
        admin("user", "add", "billing", "--read", "orders", "--file", tmp_path / "billing.properties")
        billing = Shell(cluster, tmp_path, "--command-config", tmp_path / "billing.properties")
        assert billing("consume", "orders") == '{"id":1}\n'
        # Records that name a schema which the client may not read do not hold it up.
        guid = uuid.UUID(json.loads(admin("schema", "show", "salaries-value", "--json"))["guid"])
        admin.store("orders", framed(2, b"a"))
        admin.store("orders", b"b", headers=[("__value_schema_id", b"\1" + guid.bytes)])
        assert billing("consume", "orders") == '{"id":1}\n\0\0\0\0\2a\nb\n'
        listed = billing("schema", "list", "--json", "--schema-registry", cluster.schema_registry_url)
        assert [entry["subject"] for entry in objects(listed)] == ["orders-value"]
        assert "error 403" in billing.fails("schema", "delete", "orders-value")
        with other_registry(lambda _: (200, [])) as (url, seen):
            billing("schema", "list", "--schema-registry", url)
        assert {authorization for _, _, authorization in seen} == {None}


# --- Subjects


def test_add_show_list_and_delete(shell):
    file = shell.file(record(ID))
    assert shell("schema", "add", "a/b", file) == "Added version 1 of subject a/b, with id 1.\n"
    assert shell("schema", "add", "a/b", file) == "This is already version 1 of subject a/b, with id 1.\n"
    shell.add("a/b", record(ID, NOTE))
    shell.add(":.eu:events", PROTO, name="o.proto")
    assert json.loads(shell("schema", "show", "a/b")) == record(ID, NOTE)
    assert json.loads(shell("schema", "show", "a/b", 1)) == json.loads(shell("schema", "show", "--id", 1)) == record(ID)
    assert [line.split() for line in shell("schema", "list").splitlines()] == [
        ["SUBJECT", "TYPE", "VERSIONS", "LATEST", "ID"],
        [":.eu:events", "PROTOBUF", "1", "1", "1"],
        ["a/b", "AVRO", "2", "2", "2"],
    ]
    assert run("completion", "words", "--", "schema", "show", *shell.options, "a").stdout.split() == [b"a/b"]
    shell("schema", "delete", "a/b", 2)
    (listed,) = objects(shell("schema", "list", "a", "--deleted", "--json"))
    assert (listed["versions"], listed["deleted"]) == ([1], [2])
    shell("schema", "delete", "a/b", "--permanent")
    assert shell("schema", "list", "a", "--deleted", "--json") == ""
    assert "there is no subject a/b" in shell.fails("schema", "show", "a/b")
    assert "error 40401" in shell.fails("schema", "delete", "a/b", "--permanent")
    assert "set --type to avro" in shell.fails("schema", "add", "a/b", shell.file(record(ID), "order.txt"))
    assert "error 42201" in shell.fails("schema", "add", "a/b", shell.file("{"))


def test_check_and_diff_name_the_field(shell):
    shell.add("orders-value", record(ID))
    assert "is compatible" in shell("schema", "check", "orders-value", shell.file(record(ID, NOTE)))
    bad = shell.file(record(ID, {"name": "city", "type": "string"}), "bad.avsc")
    done = shell.run("schema", "check", "orders-value", bad, "--json")
    assert done.returncode == 1 and "city" in json.loads(done.stdout)["messages"][0]
    assert "city" in shell.fails("schema", "add", "orders-value", bad)
    diff = json.loads(shell("schema", "diff", "orders-value", bad, "--json"))
    assert [line.split() for line in diff["lines"] if line[0] != " "] == [["+", '{"name":"city","type":"string"}']]
    assert "city" in diff["notBackward"][0] and diff["notForward"] == []
    shell.add("orders-value", record(ID, NOTE))
    assert shell("schema", "diff", "orders-value").startswith("--- version 1\n+++ version 2\n")


# --- Imports


def contents(shell):
    listed = shell.rest("GET", "/schemas?deleted=true&subjectPrefix=:*:")
    kept = ("subject", "version", "id", "guid", "schema", "schemaType", "references", "metadata")
    return [[entry.get(name) for name in kept] for entry in listed], shell.rest("GET", "/subjects")


def test_an_import_keeps_ids_versions_and_guids(shell, target):
    shell.add("gone", '"int"')
    shell("schema", "delete", "gone", "--permanent")
    shell.add("z-money", record({"name": "cents", "type": "int"}, name="Money"))
    shell.add("orders-value", record({"name": "price", "type": "Money"}), "--reference", "Money=z-money@1")
    shell.add(":.eu:events", PROTO, name="o.proto")
    shell.rest("PUT", "/config/free", {"compatibility": "NONE"})
    for kind in ("string", "long", "boolean"):
        shell.rest("POST", "/subjects/free/versions", {"schema": f'"{kind}"', "metadata": {"properties": {"a": "b"}}})
    shell("schema", "delete", "free", 1, "--permanent")
    shell("schema", "delete", "free", 3)
    command = ("schema", "import", shell.cluster.schema_registry_url, "--json")
    assert json.loads(target(*command)) == {"subjects": 4, "imported": 5, "present": 0, "deleted": 1, "configs": 1}
    assert contents(target) == contents(shell) and len(contents(shell)[0]) == 5
    assert target.rest("GET", "/subjects/free/versions") == [2]
    assert target.rest("GET", "/config/free")["compatibilityLevel"] == "NONE"
    # A second import brings what is new, and the subjects take registrations afterwards.
    last = shell.add("free", '"float"')
    assert json.loads(target(*command)) == {"subjects": 4, "imported": 1, "present": 5, "deleted": 0, "configs": 0}
    assert target.add("free", '"double"') == last + 1


@pytest.mark.parametrize("subject", ["orders-value", "other"])
def test_an_import_never_gives_an_id_another_meaning(shell, target, subject):
    shell.add("orders-value", record(ID))
    shell.add("a", '"int"')  # its id is free, and it would be imported first
    target.add(subject, record(NOTE))
    before = contents(target)
    assert "version 1 of subject orders-value" in target.fails("schema", "import", shell.cluster.schema_registry_url)
    assert contents(target) == before
    target.add("orders-value", record(NOTE))  # it is not left in the mode IMPORT


def test_an_import_copies_what_follows_a_refusal(target):
    pages = {
        "/subjects": ["a", "b"],
        "/subjects/a/versions": [1],
        "/subjects/a/versions/1": {"id": 1, "schema": '"nonsense"'},
        "/subjects/b/versions": [1],
        "/subjects/b/versions/1": {"id": 2, "schema": '"int"'},
        "/config/a": {"defaultMetadata": {"properties": {"owner": "me"}}},
        "/config/b": {"compatibilityLevel": "NONE"},
    }
    with other_registry(lambda path: (200, pages[path]) if path in pages else (404, {"error_code": 40401})) as (url, _):
        error = target.fails("schema", "import", url)
    assert "version 1 of subject a was not imported" in error and "the config of a was not imported" in error
    assert target.rest("GET", "/subjects") == ["b"]
    assert target.rest("GET", "/config/b")["compatibilityLevel"] == "NONE"
    assert target.add("a", '"long"') == 3  # it is not left in the mode IMPORT


# --- Other registries


def test_a_read_is_retried_and_tries_each_url():
    statuses = [503, 500, 429, 200]
    with other_registry(lambda _: (statuses.pop(0), {"schema": '"int"'})) as (url, seen):
        urls = "http://127.0.0.1:1," + url.replace("//", "//me:a%40b@")
        done = run("schema", "show", "--id", 1, "--schema-registry", urls)
    assert (done.stdout, done.stderr) == (b'"int"\n', b"")
    assert seen == [("GET", "/schemas/ids/1", "Basic " + base64.b64encode(b"me:a@b").decode())] * 4


def test_a_delete_with_an_unknown_outcome_is_not_repeated():
    with other_registry(lambda _: (500, {"error_code": 50002, "message": "Timed out"})) as (url, seen):
        done = run("schema", "delete", "a", "--schema-registry", url)
    assert (done.returncode, len(seen)) == (1, 1) and b"50002" in done.stderr


def test_a_server_that_is_no_registry_does_not_mean_no_schema(shell):
    with other_registry(lambda _: (404, "no such page")) as (url, _):
        assert "--raw" in shell.fails("produce", "orders", "--schema-registry", url, input="{}\n")


def test_a_cycle_of_references_ends(shell):
    version = {"id": 1, "version": 1, "schema": '"int"', "references": [{"name": "a", "subject": "a", "version": 1}]}
    with other_registry(lambda _: (200, version)) as (url, _):
        assert "cycle" in shell.fails("produce", "orders", "--schema-registry", url, input="1\n")
