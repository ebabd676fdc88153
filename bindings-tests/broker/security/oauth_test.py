"""OAuth over time: keys that rotate, tokens that expire, and providers that fail."""

import concurrent.futures
import contextlib
import json
import ssl
import subprocess
import sys
import time

import http_proxy
import ottla
import pytest
import suite
from harness import fetched, secured
from harness.fleet import StaticFleet
from harness.keys import Certificate, TokenKey
from harness.node import PROGRAM, Node
from harness.protocol import Connection, decode, encode
from harness.secured import SecureNode, refused_start, topics_seen
from harness.waiting import eventually
from issuers import CLIENT_SECRET, FakeIssuer, OidcProvider

AUTHENTICATION_FAILED, TOPIC_AUTHORIZATION_FAILED = 58, 29


@contextlib.contextmanager
def trusting(folder, issuer, settings=None):
    """A secure node at which the group "writers" may use all topics, groups and transactional ids."""
    with SecureNode(folder, issuer.node_settings() | (settings or {})) as node:
        for kind in ("topic", "group", "transactional-id"):
            node.admin("acl", "allow", "Group:writers", "all", kind, "*")
        yield node


@pytest.fixture
def issuer(tmp_path):
    with contextlib.closing(FakeIssuer(tmp_path)) as issuer:
        yield issuer


@pytest.fixture
def secure(tmp_path, issuer):
    with trusting(tmp_path, issuer, {"sasl.oauthbearer.clock.skew.seconds": 0}) as node:
        node.wait_for_line("fetched the token issuer's keys")
        yield node


def connect(node):
    tls = ssl.create_default_context(cafile=node.trust) if node.protocol == "SASL_SSL" else None
    return contextlib.closing(Connection(node.address, tls))


def present(connection, token):
    """Returns the response, or None if the node closes the connection without one."""
    assert connection.call("SaslHandshake", 1, mechanism="OAUTHBEARER")["error_code"] == 0
    frame = connection.exchange(encode("SaslAuthenticate", 2, {"auth_bytes": f"n,,\1auth=Bearer {token}\1\1"}))
    return decode("SaslAuthenticate", 2, frame) if frame else None


def log_in(node, token):
    with connect(node) as connection:
        response = present(connection, token)
    return response and response["error_code"]


def is_served(connection):
    return connection.exchange(encode("Metadata", 12, {"topics": []})) != b""


def write_settings(file, settings):
    file.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    return file


# --- Real providers and clients


def write_through_rotations(folder, kind, confluent, seconds, lifetimes):
    """Java, librdkafka and our client write for so many lifetimes of a token, in which the key rotates twice."""
    with contextlib.ExitStack() as stack:
        issuer = stack.enter_context(contextlib.closing(kind(folder, seconds)))
        node = stack.enter_context(trusting(folder, issuer, {"sasl.oauthbearer.clock.skew.seconds": 5}))
        node.admin("topic", "create", "java", "librdkafka", "ottla")
        file = write_settings(folder / "client.properties", issuer.client_settings(node))
        java, *options = fetched.java("org.apache.kafka.tools.VerifiableProducer", logging={"defaultLogLevel": "error"})
        command = [java, f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={issuer.token_url}", *options]
        command += [
            "--bootstrap-server",
            node.address,
            "--command-config",
            file,
            "--topic",
            "java",
            "--throughput",
            "20",
        ]
        with open(folder / "java.log", "w") as log:
            java = stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log))
        stack.callback(java.kill)
        eventually(lambda: "producer_send_success" in (folder / "java.log").read_text(), "Java writes")

        errors, disconnects, count = [], [], 0
        librdkafka = confluent.Producer(issuer.librdkafka_settings(node) | {"error_cb": disconnects.append})
        ours = stack.enter_context(ottla.connect(node.address, config=file))
        for rotations in range(3):
            if rotations:
                issuer.rotate()
            end = time.monotonic() + seconds * lifetimes / 3
            while time.monotonic() < end:
                librdkafka.produce(
                    "librdkafka", str(count), on_delivery=lambda error, _: error and errors.append(error)
                )
                ours.topic("ottla").send(str(count).encode()).result()
                assert librdkafka.flush(30) == 0
                count += 1
                time.sleep(0.05)
        java.terminate()
        java.wait(60)

        lines = (folder / "java.log").read_text().splitlines()
        assert [line for line in lines if not line.startswith("{") or "producer_send_error" in line] == []
        (summary,) = (json.loads(line) for line in lines if "tool_data" in line)
        assert errors == [] and summary["sent"] == summary["acked"]
        for topic, sent in {"java": summary["sent"], "librdkafka": count, "ottla": count}.items():
            assert [int(record.value) for record in ours.topic(topic).read()] == list(range(sent)), topic
        counted = node.metrics()
        assert not [line for line in node.lines("authentication failed") if "its session" not in line]
        assert len(node.lines("fetched the token issuer's keys")) >= 1 + 2
        assert counted["ottla_reauthentications_total"] >= 3 * (seconds * lifetimes // (seconds + 5))
        if suite.options.stress:  # on a busy machine, a request can arrive after the session in which it was sent
            assert disconnects == [] and counted["ottla_connections_closed_expired_total"] == 0
        reauthentications = int(counted["ottla_reauthentications_total"])
        print(f"{summary['sent']}, {count} and {count} records, {reauthentications} re-authentications")


def test_clients_write_through_two_key_rotations(tmp_path, jars, confluent):
    """keycloak_rotation.py does the same with Keycloak, for longer."""
    write_through_rotations(tmp_path, OidcProvider, confluent, seconds=4, lifetimes=6)


def test_a_mirror_and_a_worker_of_sql_outlive_their_tokens(tmp_path, issuer):
    issuer.seconds = 3
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(trusting(tmp_path, issuer, {"sasl.oauthbearer.clock.skew.seconds": 2}))
        node.admin("acl", "allow", "Group:writers", "describe", "cluster")
        target = stack.enter_context(Node(tmp_path / "target"))
        file = write_settings(tmp_path / "client.properties", issuer.client_settings(node))
        kafka = stack.enter_context(ottla.connect(node.address, config=file))
        copy = stack.enter_context(ottla.connect(target.address))
        orders = kafka.topic("orders", value="json")
        orders.send({"amount": 1}).result()
        kafka.sql("CREATE STREAM orders (amount INT)")
        kafka.sql("CREATE STREAM doubled AS SELECT 2 * amount AS amount FROM orders", run=False)
        mirror = [PROGRAM, "mirror", "--from", node.address, "--from-config", file, "--topics", "doubled"]
        worker = [sys.executable, "-m", "ottla", "sql", "--serve", "--command-config", file]
        for command in ([*mirror, "--bootstrap-server", target.address], [*worker, "--bootstrap-server", node.address]):
            stack.callback(stack.enter_context(subprocess.Popen(command)).kill)

        def copied():
            has_topic = "doubled" in copy.topics()
            return (
                [record.value["amount"] for record in copy.topic("doubled", value="json").read()] if has_topic else []
            )

        eventually(lambda: copied() == [2], "the first record")
        time.sleep(issuer.seconds + 2 + 1)
        orders.send({"amount": 2}).result()
        eventually(lambda: copied() == [2, 4], "the second record")


# --- Sessions


def test_a_client_that_does_not_reauthenticate_is_closed(secure, issuer):
    with connect(secure) as renewed, connect(secure) as idle, connect(secure) as stale:
        for connection in (renewed, idle, stale):
            assert 0 < present(connection, issuer.token(exp=5))["session_lifetime_ms"] <= 5000
        assert present(renewed, issuer.token())["session_lifetime_ms"] > 3_000_000
        time.sleep(5)
        assert is_served(renewed)
        assert present(idle, issuer.token())["error_code"] == 0 and is_served(idle)
        assert not is_served(stale)
    secure.wait_for_line("authentication failed", "user=robot", "its session has expired")
    assert secure.metrics()["ottla_connections_closed_expired_total"] == 1


def test_our_client_reauthenticates_with_its_password(tmp_path):
    with SecureNode(tmp_path, {"connections.max.reauth.ms": 3000}) as node:
        with ottla.connect(node.address, settings=node.credentials.settings()) as kafka:
            topic, count = kafka.topic("orders"), 0
            consumer = iter(topic.consume("readers"))
            deadline = time.monotonic() + 60
            while node.metrics()["ottla_reauthentications_total"] < 4:
                topic.send(b"%d" % count).result()
                assert next(consumer).value == b"%d" % count
                count += 1
                assert time.monotonic() < deadline, "the client does not re-authenticate"


# --- Groups


def test_acls_name_the_groups_of_a_token(secure, issuer):
    def seen(*groups):
        token = issuer.token(groups=list(groups))
        return topics_seen(secure.address, secured.Credentials("OAUTHBEARER", "", token, secure.trust).settings())

    secure.admin("topic", "create", "orders", "salaries")
    secure.admin("acl", "deny", "Group:interns", "all", "topic", "salaries")
    secure.admin("acl", "allow", "User:readers", "all", "topic", "orders")
    assert seen("writers") == {"orders", "salaries"}
    assert seen("writers", "interns") == {"orders"}
    assert seen("write", "readers") == seen() == set()
    assert "Group:interns" in secured.ottla(secure.address, secure.credentials.settings(), "acl", "list").stdout
    for groups in (["writers", 7], ["a\nwriters"], ["x" * 100] * 200):
        assert log_in(secure, issuer.token(groups=groups)) == AUTHENTICATION_FAILED
    assert log_in(secure, issuer.token(groups=None, _claim_names={"groups": "src1"})) == AUTHENTICATION_FAILED


def test_groups_count_at_the_controller_of_another_node(tmp_path, issuer):
    settings = issuer.node_settings() | {
        "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "Group:operators",
    }
    with StaticFleet(tmp_path, settings) as nodes:
        for node in nodes:
            for group, code in {"writers": TOPIC_AUTHORIZATION_FAILED, "operators": 0}.items():
                with connect(node) as connection:
                    assert present(connection, issuer.token(groups=group))["error_code"] == 0
                    topic = {"name": f"of-{node.id}", "num_partitions": 1, "replication_factor": 1}
                    response = connection.call("CreateTopics", 7, topics=[topic], timeout_ms=30_000)
                assert response["topics"][0]["error_code"] == code


# --- The issuer's keys


def test_the_first_token_of_a_new_key_is_accepted_at_both_ports(secure, issuer):
    issuer.rotate()
    assert log_in(secure, issuer.token()) == 0
    issuer.rotate()
    with ottla.connect(secure.address, settings=issuer.client_settings(secure)) as kafka:
        issuer.rotate()
        assert kafka.subjects() == []


def test_a_key_that_the_issuer_has_dropped_ends_with_the_next_refresh(tmp_path, issuer):
    with trusting(tmp_path, issuer, {"sasl.oauthbearer.jwks.endpoint.refresh.ms": 1000}) as node:
        old = issuer.token()
        assert log_in(node, old) == 0
        issuer.rotate()
        del issuer.keys[0]
        node.wait_for_line("fetched the token issuer's keys", "key-1")
        assert log_in(node, old) == AUTHENTICATION_FAILED


def test_unknown_keys_cause_few_requests(secure, issuer, tmp_path):
    foreign, before = TokenKey(tmp_path / "foreign", "ES256"), len(issuer.requests["keys"])
    tokens = [foreign.token({"kid": str(number)}) for number in range(30)]
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(15) as pool:
        assert set(pool.map(lambda token: log_in(secure, token), tokens)) == {AUTHENTICATION_FAILED}
    assert 1 <= len(issuer.requests["keys"]) - before <= 1 + (time.monotonic() - began) / 2


def endless(request):
    request.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")
    while True:
        request.wfile.write(b" " * 65536)


FAULTS = {
    "status 500": lambda request: request.reply(500, {"keys": []}),
    "status 302": lambda request: request.reply(302, b""),
    "its key set is empty": lambda request: request.reply(200, {"keys": []}),
    "expects a key set": lambda request: request.reply(200, b"[" * 100_000),
    "more than 100 keys": lambda request: request.reply(200, {"keys": [{}] * 101}),
    "has no key for": lambda request: request.reply(200, {"keys": [{"kty": "oct", "k": "AA"}]}),
    "2048 bits": lambda request: request.reply(200, {"keys": [{"kty": "RSA", "n": "_" * 171, "e": "AQAB"}]}),
    "in its response": endless,
    "the connection ended": lambda request: None,
}


def test_the_last_good_keys_stay_whatever_the_issuer_sends(tmp_path, issuer):
    settings = {"sasl.oauthbearer.jwks.endpoint.refresh.ms": 1000}
    with trusting(tmp_path, issuer, settings | {"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": 100}) as node:
        assert log_in(node, issuer.token()) == 0
        for why, fault in FAULTS.items():
            issuer.faults["keys"] = fault
            node.wait_for_line("cannot fetch the token issuer's keys", why)
            assert log_in(node, issuer.token()) == 0, why
        issuer.rotate()
        assert log_in(node, issuer.token()) is None, "a client gives up after an error code"
        issuer.faults.clear()
        assert log_in(node, issuer.token()) == 0
        assert node.metrics()['ottla_jwks_fetch_failures_total{listener="SASL_SSL"}'] >= len(FAULTS)


def test_an_issuer_that_hangs_delays_only_the_clients_of_an_unknown_key(secure, issuer):
    known, before = issuer.token(), len(issuer.requests["keys"])
    issuer.faults["keys"] = issuer.hang
    issuer.rotate()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(log_in, secure, issuer.token())
        eventually(lambda: len(issuer.requests["keys"]) > before, "a request for the keys")
        assert log_in(secure, known) == 0
        assert not waiting.done()
        assert waiting.result() is None
    secure.wait_for_line("authentication failed", "did not send its keys in time")


def test_a_node_starts_and_stops_while_its_issuer_hangs(tmp_path, issuer):
    issuer.faults["keys"] = issuer.hang
    with trusting(tmp_path, issuer) as node:
        assert node.metrics()['ottla_jwks_fetched_timestamp_seconds{listener="SASL_SSL"}'] == 0
        eventually(lambda: issuer.requests["keys"], "a request for the keys")
        issuer.faults.clear()
        node.restart()
        assert log_in(node, issuer.token()) == 0


def test_a_provider_with_tls_needs_a_trusted_certificate(tmp_path):
    authority = Certificate(tmp_path / "authority", "/CN=ours")
    certificate = Certificate(tmp_path / "provider", "/CN=provider", authority)
    with (
        contextlib.closing(FakeIssuer(tmp_path, certificate=certificate)) as issuer,
        trusting(tmp_path, issuer) as node,
    ):
        node.wait_for_line("cannot fetch the token issuer's keys", "the TLS handshake failed")
        node.settings["ottla.oauthbearer.truststore.location"] = authority.public
        node.restart()
        settings = issuer.client_settings(node)
        assert "the TLS handshake failed" in secured.ottla(node.address, settings, "topic", "list").stderr
        settings["sasl.jaas.config"] = (
            settings["sasl.jaas.config"][:-1] + f' ssl.truststore.location="{authority.public}";'
        )
        assert topics_seen(node.address, settings) == set()


@pytest.mark.parametrize(
    ("url", "why"),
    [
        ("http://issuer.example/keys", "anyone on the network path could forge tokens"),
        ("keys.json", "as file:/etc/keys.json"),
        ("https://ann:secret@issuer.example/keys", "expects a URL without one"),
    ],
)
def test_a_node_does_not_start_with_a_wrong_url_of_the_keys(tmp_path, issuer, url, why):
    issuer.keys_url = url
    assert why in refused_start(tmp_path, issuer.node_settings())


def test_describe_configs_hides_a_secret_in_the_url_of_the_keys(tmp_path):
    name = "sasl.oauthbearer.jwks.endpoint.url"
    with Node(tmp_path, {name: "https://me:hunter2@localhost/keys?key=hunter2"}) as node:
        resource = {"resource_type": 4, "resource_name": str(node.id), "configuration_keys": [name]}
        with contextlib.closing(Connection(node.address)) as connection:
            [result] = connection.call("DescribeConfigs", 2, resources=[resource], include_synonyms=True)["results"]
    assert result["configs"][0]["value"] == "https://[hidden]@localhost/keys?[hidden]"
    assert result["configs"][0]["synonyms"] and "hunter2" not in str(result)


# --- Our client's tokens


def test_our_client_says_why_it_has_no_token(secure, issuer):
    def refusal(changes=None):
        done = secured.ottla(secure.address, issuer.client_settings(secure) | (changes or {}), "topic", "list")
        assert done.returncode > 0 and CLIENT_SECRET not in done.stderr and "\x1b" not in done.stderr
        return done.stderr

    assert "invalid_client" in refusal({"sasl.oauthbearer.client.credentials.client.secret": "wrong"})
    assert "does not begin with http" in refusal({"sasl.oauthbearer.token.endpoint.url": "file:/token"})
    assert "needs sasl.oauthbearer.client.credentials.client.id" in refusal({"sasl.jaas.config": "x required;"})
    assert "needs sasl.mechanism=OAUTHBEARER" in refusal({"sasl.mechanism": "PLAIN"})
    for why, fault in {
        "no valid access_token": lambda request: request.reply(200, {"access_token": "a\1b"}),
        "has already expired": lambda request: request.reply(200, {"access_token": "a", "expires_in": -1}),
        "in its response": endless,
        'status 401: "invalid_client"\n': lambda request: request.reply(
            401, {"error": "invalid_client", "error_description": f"{CLIENT_SECRET[:-1]} is wrong"}
        ),
        "status 400\n": lambda request: request.reply(400, {"error": CLIENT_SECRET.upper()}),
        "token.endpoint.url does not respond": issuer.hang,
    }.items():
        issuer.faults["token"] = fault
        assert why in refusal()


def test_the_node_and_our_client_reach_the_provider_by_a_proxy(tmp_path, issuer, monkeypatch):
    issuer.keys_url = issuer.keys_url.replace("127.0.0.1", "keys.invalid")
    issuer.token_url = issuer.token_url.replace("127.0.0.1", "tokens.invalid")
    with http_proxy.running() as proxy:
        monkeypatch.setenv("http_proxy", proxy.url)
        with trusting(tmp_path, issuer, {"ottla.insecure.listeners": "true"}) as node:
            with ottla.connect(node.address, settings=issuer.client_settings(node)) as kafka:
                kafka.topic("orders").send(b"tea").result()
    assert proxy.seen == {("GET", "keys.invalid", True), ("POST", "tokens.invalid", True)}


def test_our_client_replaces_a_token_that_the_node_refuses(tmp_path, issuer):
    settings = {"sasl.oauthbearer.jwks.endpoint.refresh.ms": 1000, "connections.max.reauth.ms": 2000}
    with trusting(tmp_path, issuer, settings) as node:
        own = issuer.client_settings(node) | {"sasl.login.retry.backoff.max.ms": 200}
        with ottla.connect(node.address, settings=own) as kafka:
            kafka.topic("orders").send(b"before").result()
            issuer.rotate()
            del issuer.keys[0]
            node.wait_for_line("authentication failed", "not signed by a known key")
            eventually(lambda: len(issuer.requests["token"]) > 1, "a request for another token")
            kafka.topic("orders").send(b"after").result(timeout=30)


def test_our_client_uses_its_token_to_the_end_and_outlasts_an_outage_of_the_provider(secure, issuer):
    issuer.seconds = 8
    settings = issuer.librdkafka_settings(secure) | {"sasl.login.retry.backoff.max.ms": 200}
    with ottla.connect(settings) as kafka:
        topic = kafka.topic("orders")
        issuer.faults["token"] = lambda request: request.reply(503, b"")
        eventually(lambda: len(issuer.requests["token"]) > 1, "a request for the next token")
        topic.send(b"before").result(timeout=30)
        time.sleep(max(0, issuer.requests["token"][0] + issuer.seconds - time.monotonic()))
        during = topic.send(b"during")
        time.sleep(0.5)
        assert not during.done()
        issuer.faults.clear()
        during.result(timeout=30)
        assert [record.value for record in topic.read()] == [b"before", b"during"]
