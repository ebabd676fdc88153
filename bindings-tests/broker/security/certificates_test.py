"""Clients that authenticate with a certificate, and the files in which operators keep keys and certificates."""

import contextlib
import re
import shutil
import socket
import ssl
import struct
import subprocess
import types

import pytest
from broker.tools.tools_test import TOPICS
from harness import fetched
from harness.keys import Certificate, openssl
from harness.node import PROGRAM
from harness.secured import TIMEOUT_SECONDS, SecureNode, ottla, refused_start, topics_seen

PASSWORD = "open-sesame"
SUBJECT, PRINCIPAL = "/C=DE/O=Shop/CN=billing", "CN=billing,O=Shop,C=DE"
LISTENERS = {
    "listeners": "SASL_SSL://127.0.0.1:0,REQUIRED://127.0.0.1:0,REQUESTED://127.0.0.1:0",
    "listener.security.protocol.map": "SASL_SSL:SASL_SSL,REQUIRED:SSL,REQUESTED:SSL",
    "listener.name.required.ssl.client.auth": "required",
    "listener.name.requested.ssl.client.auth": "requested",
}
both_listeners = pytest.mark.parametrize("listener", ["REQUIRED", "REQUESTED"])
both_versions = pytest.mark.parametrize("version", ["TLSv1_2", "TLSv1_3"])


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certificates")
    authority, foreign = Certificate(folder / "authority", "/CN=ours"), Certificate(folder / "foreign", "/CN=foreign")
    return types.SimpleNamespace(
        authority=authority,
        foreign=foreign,
        server=Certificate(folder / "server", "/CN=node", authority),
        billing=Certificate(folder / "billing", SUBJECT, authority),
        expired=Certificate(folder / "expired", SUBJECT, authority, days=-1),
        impostor=Certificate(folder / "impostor", SUBJECT, foreign),
    )


def store(kind, file, type="PKCS12", password=PASSWORD):
    """The settings for a key store or a trust store."""
    return {f"ssl.{kind}store.location": file, f"ssl.{kind}store.type": type} | (
        {} if type == "PEM" else {f"ssl.{kind}store.password": password}
    )


@contextlib.contextmanager
def running(folder, settings, trust=None):
    with SecureNode(folder, LISTENERS | settings, trust) as node:
        node.give_topic("of-billing", PRINCIPAL)
        yield node


@pytest.fixture(scope="module")
def secure(tmp_path_factory, made):
    with running(tmp_path_factory.mktemp("node"), store("trust", made.authority.public, "PEM")) as node:
        node.give_topic("of-nobody", "ANONYMOUS")
        yield node


def showing(node, certificate):
    """The settings of a client with this certificate, or with none."""
    return (
        {"security.protocol": "SSL"}
        | store("trust", node.trust, "PEM")
        | (store("key", certificate.both, "PEM") if certificate else {})
    )


def is_served(node, listener, certificate, version="TLSv1_3"):
    """Sends ApiVersions. With TLS 1.3 a client learns of a refusal only after its handshake."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(node.trust)
    context.minimum_version = context.maximum_version = ssl.TLSVersion[version]
    if certificate:
        context.load_cert_chain(certificate.both)
    host, port = node.listener(listener).split(":")
    with socket.create_connection((host, int(port)), TIMEOUT_SECONDS) as plain:
        with (
            contextlib.suppress(ssl.SSLError, ConnectionError),
            context.wrap_socket(plain, server_hostname=host) as link,
        ):
            link.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))
            return link.recv(1) != b""
    return False


# --- Certificates of clients


@both_listeners
def test_the_name_in_a_certificate_is_the_user(secure, made, listener):
    assert topics_seen(secure.listener(listener), showing(secure, made.billing)) == {"of-billing"}


@pytest.mark.parametrize(
    ("subject", "principal"),
    [
        ("/CN=admin", "CN=admin"),
        ("/O=Shop, Inc./CN=Jürgen", r"CN=Jürgen,O=Shop\, Inc."),
    ],
    ids=["admin", "umlaut"],
)
def test_an_acl_has_the_distinguished_name_as_in_rfc_2253(secure, made, tmp_path, topic, subject, principal):
    secure.give_topic(topic, principal)
    certificate = Certificate(tmp_path / "client", subject, made.authority)
    assert topics_seen(secure.listener("REQUIRED"), showing(secure, certificate)) == {topic}


def test_a_comma_in_a_name_does_not_make_it_another_users(secure, made, tmp_path):
    forged = Certificate(tmp_path / "client", "/C=DE/CN=billing,O=Shop", made.authority)
    assert topics_seen(secure.listener("REQUIRED"), showing(secure, forged)) == set()


def test_rules_make_a_users_name_of_the_subject(made, tmp_path):
    rules = {"listener.name.required.ssl.principal.mapping.rules": "RULE:^CN=([^,]+),O=Shop.*$/$1/L"}
    with running(tmp_path, store("trust", made.authority.public, "PEM") | rules) as node:
        node.give_topic("of-short-name", "billing")
        assert topics_seen(node.listener("REQUIRED"), showing(node, made.billing)) == {"of-short-name"}
        assert topics_seen(node.listener("REQUESTED"), showing(node, made.billing)) == {"of-billing"}
        for subject, why in {"/O=Mall/CN=billing": "no rule of", "/O=Shop/CN=Admin": "the reserved name"}.items():
            assert not is_served(node, "REQUIRED", Certificate(tmp_path / "client", subject, made.authority))
            node.wait_for_line("authentication failed", why)


def test_a_node_does_not_start_with_a_wrong_rule(tmp_path):
    assert "is not a rule" in refused_start(tmp_path, {"ssl.principal.mapping.rules": "RULE:x"})


def test_a_client_without_a_requested_certificate_is_anonymous(secure):
    assert topics_seen(secure.listener("REQUESTED"), showing(secure, None)) == {"of-nobody"}


@both_versions
def test_a_client_without_a_required_certificate_is_refused(secure, version):
    assert is_served(secure, "REQUESTED", None, version)
    assert not is_served(secure, "REQUIRED", None, version)


@both_listeners
@both_versions
def test_only_a_valid_certificate_of_a_trusted_authority_counts(secure, made, listener, version):
    assert is_served(secure, listener, made.billing, version)
    assert not is_served(secure, listener, made.impostor, version)
    assert not is_served(secure, listener, made.expired, version)


@both_versions
def test_a_client_cannot_make_the_node_decode_a_very_long_chain(secure, made, tmp_path, version):
    def with_copies(count):
        file = tmp_path / f"{count}.pem"
        file.write_bytes(made.billing.both.read_bytes() + made.authority.public.read_bytes() * count)
        return types.SimpleNamespace(both=file)

    assert is_served(secure, "REQUIRED", with_copies(10), version)
    assert not is_served(secure, "REQUIRED", with_copies(60), version)


def test_our_own_program_says_why_it_is_refused(secure, made):
    for certificate, why in ((None, "certificate required"), (made.impostor, "unknown ca")):
        done = ottla(secure.listener("REQUIRED"), showing(secure, certificate), "topic", "list")
        assert done.returncode > 0
        assert why in done.stderr


def test_java_authenticates_with_a_certificate(jars, secure, made, tmp_path):
    file = tmp_path / "billing.properties"
    file.write_text("".join(f"{name}={value}\n" for name, value in showing(secure, made.billing).items()))
    command = [
        *fetched.java(TOPICS),
        "--bootstrap-server",
        secure.listener("REQUIRED"),
        "--command-config",
        file,
        "--list",
    ]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.stdout.split() == ["of-billing"], done.stderr


def test_java_needs_nothing_but_the_file_of_its_user(jars, tmp_path):
    file = tmp_path / "billing.properties"
    with SecureNode(tmp_path) as node:
        node.give_topic("of-billing", "billing")
        subprocess.run(
            [
                PROGRAM,
                "user",
                "add",
                "billing",
                "--file",
                file,
                "--command-config",
                node.trust.with_name("admin.properties"),
            ],
            check=True,
        )
        assert str(tmp_path) not in file.read_text()
        command = [*fetched.java(TOPICS), "--bootstrap-server", node.address, "--command-config", file, "--list"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120)
        assert done.stdout.split() == ["of-billing"], done.stderr


def test_librdkafka_authenticates_with_a_certificate(confluent, secure, made):
    files = {
        "ssl.ca.location": secure.trust,
        "ssl.certificate.location": made.billing.public,
        "ssl.key.location": made.billing.key,
    }
    admin = confluent.admin.AdminClient(
        {"bootstrap.servers": secure.listener("REQUIRED"), "security.protocol": "SSL"} | files
    )
    assert set(admin.list_topics(timeout=TIMEOUT_SECONDS).topics) == {"of-billing"}


@pytest.mark.parametrize("how", ["required", "requested"])
def test_a_node_asks_for_no_certificates_without_a_trust_store(tmp_path, how):
    settings = {"listeners": "SASL_SSL://127.0.0.1:0,SSL://127.0.0.1:0", "ssl.client.auth": how}
    assert "ssl.client.auth needs ssl.truststore.location" in refused_start(tmp_path, settings)


@pytest.mark.parametrize("prefix, gets_in", [("", True), ("listener.name.sasl_ssl.", False)])
def test_a_sasl_listener_requires_certificates_only_by_its_own_setting(tmp_path, made, prefix, gets_in):
    settings = {
        f"{prefix}ssl.client.auth": "required",
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": made.authority.public,
    }
    with SecureNode(tmp_path, settings) as node:
        done = ottla(node.address, node.credentials.settings(), "topic", "list")
        assert (done.returncode == 0) == gets_in, done.stderr
        assert ("ssl.client.auth does not apply" in node.log()) == gets_in


# --- Stores


def keytool(*words, folder=None, typed=""):
    """It gets no terminal, so that it reads passwords from its input."""
    if not shutil.which("keytool"):
        pytest.skip("keytool is not installed")
    command = ["keytool", "-J-XX:TieredStopAtLevel=1", *words]
    done = subprocess.run(
        command, cwd=folder, input=typed, capture_output=True, text=True, timeout=120, start_new_session=True
    )
    assert done.returncode == 0, done.stdout + done.stderr


def pkcs12(file, pem, *options):
    openssl("pkcs12", "-export", "-in", pem, *options, "-passout", f"pass:{PASSWORD}", "-out", file)
    return file


def key_store_of_keytool(file, type):
    """Makes a key store whose certificate signs itself. Returns the file of that certificate."""
    where = ("-keystore", file, "-storetype", type, "-storepass", PASSWORD)
    keytool(
        "-genkeypair", *where, "-keypass", PASSWORD, "-keyalg", "EC", "-dname", "CN=node", "-ext", "san=ip:127.0.0.1"
    )
    keytool("-exportcert", *where, "-rfc", "-file", file.with_suffix(".crt"))
    return file.with_suffix(".crt")


def test_node_and_client_read_the_stores_of_openssl(tmp_path, made):
    trusted = store("trust", pkcs12(tmp_path / "trust.p12", made.authority.public, "-nokeys"))
    chain = ("-certfile", made.authority.public)
    with running(
        tmp_path, trusted | store("key", pkcs12(tmp_path / "node.p12", made.server.both, *chain)), made.authority.public
    ) as node:
        own = store("key", pkcs12(tmp_path / "billing.p12", made.billing.both, *chain))
        assert topics_seen(node.listener("REQUIRED"), {"security.protocol": "SSL"} | trusted | own) == {"of-billing"}
        assert not is_served(node, "REQUIRED", made.impostor)


def test_node_and_client_read_the_stores_of_keytool(tmp_path, made):
    """The node needs one certificate of the trust store, and the client needs the other."""
    certificate = key_store_of_keytool(tmp_path / "node.p12", "PKCS12")
    for file in (certificate, made.authority.public):
        keytool(
            "-importcert",
            "-noprompt",
            "-alias",
            file.stem,
            "-file",
            file,
            "-keystore",
            tmp_path / "trust.p12",
            "-storetype",
            "PKCS12",
            "-storepass",
            PASSWORD,
        )
    trusted = store("trust", tmp_path / "trust.p12")
    with running(tmp_path, trusted | store("key", tmp_path / "node.p12"), certificate) as node:
        assert topics_seen(node.listener("REQUIRED"), showing(node, made.billing) | trusted) == {"of-billing"}
        assert not is_served(node, "REQUIRED", made.impostor)


def test_a_wrong_store_password_is_reported(tmp_path, made):
    output = refused_start(tmp_path, store("key", pkcs12(tmp_path / "node.p12", made.server.both), password="my-guess"))
    assert "is the store's password right?" in output
    assert "my-guess" not in output


def test_jks_is_refused_with_the_command_that_converts_it(tmp_path, made):
    certificate = key_store_of_keytool(tmp_path / "node.jks", "JKS")
    output = refused_start(tmp_path, store("key", tmp_path / "node.jks", "JKS"))
    words = re.search(r"convert it with: keytool ([^\n\"]*)", output)[1].replace("FILE", "node.jks").split()
    keytool(*words, folder=tmp_path, typed=f"{PASSWORD}\n" * 3)
    converted = tmp_path / words[words.index("-destkeystore") + 1]
    with running(tmp_path, store("key", converted) | store("trust", made.authority.public, "PEM"), certificate) as node:
        assert topics_seen(node.listener("REQUIRED"), showing(node, made.billing)) == {"of-billing"}


def test_a_running_node_takes_new_stores(tmp_path, made):
    own, trusted = (
        pkcs12(tmp_path / "node.p12", made.server.both),
        pkcs12(tmp_path / "trust.p12", made.authority.public, "-nokeys"),
    )
    new = {
        own: pkcs12(tmp_path / "next.p12", made.impostor.both),
        trusted: pkcs12(tmp_path / "foreign.p12", made.foreign.public, "-nokeys"),
    }
    with running(tmp_path, store("key", own) | store("trust", trusted), made.authority.public) as node:
        assert is_served(node, "REQUIRED", made.billing)
        for file, successor in new.items():
            successor.replace(file)
        node.wait_for_line("loaded new certificates or keys", "REQUIRED")
        node.trust = made.foreign.public
        assert is_served(node, "REQUIRED", made.impostor)
        assert not is_served(node, "REQUIRED", made.billing)
