"""A node on an untrusted network: clients use TLS and SASL, and ACLs say what each may do."""

import contextlib
import ctypes
import pathlib
import re
import signal
import socket
import subprocess

import pytest
from broker.tools.tools_test import TOOLS, TOPICS
from harness import fetched
from harness.node import PROGRAM, Node
from harness.secured import SecureNode
from harness.waiting import eventually

PEM = pathlib.Path(__file__).parents[3] / "cluster/transport/net/tests/testdata/localhost.pem"
TIMEOUT_SECONDS = 30
SETTINGS = {
    "listeners": "PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0",
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": PEM,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",  # who comes from this machine
}


class NodeWithTwoListeners(Node):
    def ottla(self, *words, code=0):
        """The administrator, on the node's own machine. Returns its output."""
        done = subprocess.run(
            [PROGRAM, *words, "--bootstrap", self.address], capture_output=True, text=True, timeout=TIMEOUT_SECONDS
        )
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    @property
    def sasl_address(self):
        return f"SASL_SSL://{self.listener('SASL_SSL')}"


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    with NodeWithTwoListeners(tmp_path_factory.mktemp("secure"), SETTINGS) as node:
        node.ottla("topic", "create", "orders.eu", "--partitions", "1")
        node.ottla("topic", "create", "salaries", "--partitions", "1")
        yield node


@pytest.fixture
def alice(secure, tmp_path):
    """The file of a user who may read and write orders."""
    file = tmp_path / "alice.properties"
    secure.ottla(
        "user",
        "add",
        "alice",
        "--read",
        "orders.*",
        "--write",
        "orders.*",
        "--group",
        "alice.*",
        "--at",
        secure.sasl_address,
        "--trust",
        PEM,
        "--file",
        file,
    )
    assert file.stat().st_mode & 0o777 == 0o600
    return file


def librdkafka(file, **others):
    """The settings of such a file as librdkafka calls them."""
    lines = dict(line.split("=", 1) for line in file.read_text().splitlines() if not line.startswith("#"))
    user, password = re.search(r'username="(.*)" password="(.*)"', lines["sasl.jaas.config"]).groups()
    return {
        **{name: lines[name] for name in ("bootstrap.servers", "security.protocol", "sasl.mechanism")},
        "ssl.ca.location": lines["ssl.truststore.location"],
        "sasl.username": user,
        "sasl.password": password,
        "log_level": 0,
        **others,
    }


def produce(confluent, settings, topic, value="1"):
    """Returns the error's name, or None."""
    result = []
    producer = confluent.Producer({**settings, "message.timeout.ms": 10_000})
    producer.produce(topic, value, on_delivery=lambda error, _: result.append(error and error.name()))
    assert producer.flush(TIMEOUT_SECONDS) == 0
    return result[0]


def test_a_user_does_what_the_acls_allow(confluent, secure, alice):
    settings = librdkafka(alice)
    assert produce(confluent, settings, "orders.eu", "first") is None
    assert produce(confluent, settings, "salaries") == "TOPIC_AUTHORIZATION_FAILED"
    reader = confluent.Consumer({**settings, "group.id": "alice.1", "auto.offset.reset": "earliest"})
    reader.subscribe(["orders.eu"])
    message = reader.poll(TIMEOUT_SECONDS)
    assert (message.error(), message.value()) == (None, b"first")
    reader.close()
    topics = confluent.admin.AdminClient(settings).list_topics(timeout=TIMEOUT_SECONDS).topics
    assert "orders.eu" in topics
    assert "salaries" not in topics


def test_a_client_without_valid_credentials_is_refused(confluent, secure, alice):
    def failure(**others):
        errors = []
        client = confluent.Producer({**librdkafka(alice), **others, "error_cb": lambda error: errors.append(error)})
        eventually(lambda: (client.poll(0.1), errors)[1], seconds=TIMEOUT_SECONDS)
        return errors[0].name()

    assert failure(**{"sasl.password": "guess"}) == "_AUTHENTICATION"
    assert failure(**{"sasl.username": "mallory"}) == "_AUTHENTICATION"
    assert failure(**{"security.protocol": "SASL_PLAINTEXT"}) in ("_TRANSPORT", "_AUTHENTICATION", "_ALL_BROKERS_DOWN")


def test_a_changed_acl_applies_to_open_connections(confluent, secure, alice):
    result = []
    producer = confluent.Producer(librdkafka(alice))

    def send():
        producer.produce("orders.eu", "x", on_delivery=lambda error, _: result.append(error and error.name()))
        assert producer.flush(TIMEOUT_SECONDS) == 0
        return result[-1]

    assert send() is None
    secure.ottla("acl", "deny", "alice", "write", "topic", "orders.eu")
    assert eventually(send, seconds=TIMEOUT_SECONDS) == "TOPIC_AUTHORIZATION_FAILED"
    assert "alice may not write topic orders.eu" in secure.ottla("acl", "why", "alice", "write", "topic", "orders.eu")
    secure.ottla("acl", "remove", "alice", "write", "topic", "orders.eu")  # the one that denies; orders.* is another
    eventually(lambda: produce(confluent, librdkafka(alice), "orders.eu") is None, seconds=TIMEOUT_SECONDS)


def test_kafkas_tools_authenticate_with_the_file_of_ottla_user(jars, secure, alice):
    address = secure.sasl_address.split("//")[1]
    command = [*fetched.java(TOPICS), "--bootstrap-server", address, "--command-config", alice, "--list"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.split() == ["orders.eu"]
    acls = [
        *fetched.java(f"{TOOLS}.AclCommand"),
        "--bootstrap-server",
        secure.address,
        "--list",
        "--principal",
        "User:alice",
    ]
    done = subprocess.run(acls, capture_output=True, text=True, timeout=120)
    assert "resourceType=TOPIC, name=orders., patternType=PREFIXED" in done.stdout, done.stdout + done.stderr


def test_our_own_client_authenticates_with_it_too(secure, alice):
    def run(*words):
        return subprocess.run(
            [PROGRAM, *words, "--command-config", alice], capture_output=True, text=True, timeout=TIMEOUT_SECONDS
        )

    listed = run("topic", "list")
    assert listed.returncode == 0, listed.stderr
    assert "orders.eu" in listed.stdout
    assert "salaries" not in listed.stdout
    refused = run("topic", "create", "mine")
    assert refused.returncode != 0
    assert "AUTHORIZATION_FAILED" in refused.stderr
    secure.ottla("user", "remove", "alice")
    gone = run("topic", "list")
    assert gone.returncode != 0
    assert "wrong user or password" in gone.stderr


def test_an_unauthenticated_client_cannot_keep_a_node_busy_with_key_updates(secure):
    """TLS 1.3 allows any number of messages that only change the key."""
    ssl = ctypes.CDLL("libssl.so.3")
    for name in ("TLS_client_method", "SSL_CTX_new", "SSL_new"):
        getattr(ssl, name).restype = ctypes.c_void_p
    host, port = secure.sasl_address.split("//")[1].split(":")
    with socket.create_connection((host, int(port)), timeout=TIMEOUT_SECONDS) as plain:
        plain.settimeout(None)  # OpenSSL needs a blocking socket
        context = ctypes.c_void_p(ssl.SSL_CTX_new(ctypes.c_void_p(ssl.TLS_client_method())))
        session = ctypes.c_void_p(ssl.SSL_new(context))
        assert ssl.SSL_set_fd(session, plain.fileno()) == 1
        assert ssl.SSL_connect(session) == 1
        secure.process.send_signal(signal.SIGSTOP)  # so that all of them wait
        try:
            for _ in range(4000):
                assert ssl.SSL_key_update(session, 0) == 1
                assert ssl.SSL_do_handshake(session) == 1
        finally:
            secure.process.send_signal(signal.SIGCONT)
        plain.settimeout(TIMEOUT_SECONDS)
        with contextlib.suppress(ConnectionResetError):
            while plain.recv(10_000):
                pass
        ssl.SSL_free(session)
        ssl.SSL_CTX_free(context)


def test_a_client_cannot_choose_a_costly_key_exchange(tmp_path):
    # Some systems do not offer these groups anyway. Without their configuration, OpenSSL does.
    defaults = ["env", "OPENSSL_CONF=/dev/null"]
    with SecureNode(tmp_path, before=defaults) as node:

        def key_exchange(groups):
            command = [
                *defaults,
                "openssl",
                "s_client",
                "-connect",
                node.address,
                "-brief",
                "-tls1_3",
                "-groups",
                groups,
            ]
            said = subprocess.run(command, input="", capture_output=True, text=True, timeout=30).stderr
            return re.findall(r"Temp Key: (.*)", said)

        assert key_exchange("ffdhe3072") == ["DH, 3072 bits"]
        assert key_exchange("ffdhe8192:X25519") == ["X25519, 253 bits"]
        for group in ("ffdhe4096", "ffdhe6144", "ffdhe8192"):
            assert key_exchange(group) == [], "the attack succeeded"
