"""Security settings have their effect: cipher suites, versions of TLS, and the limits for clients that authenticate."""

import contextlib
import socket
import ssl
import struct
import time

import pytest
from harness.keys import TokenKey, token_settings, write_key_set
from harness.node import Node
from harness.protocol import ERRORS, Connection, decode, encode
from harness.secured import TIMEOUT_SECONDS, Credentials, SecureNode, ottla, refused_start, topics_seen

OF_1_3, OTHER_OF_1_3 = "TLS_CHACHA20_POLY1305_SHA256", "TLS_AES_128_GCM_SHA256"
OF_1_2, OTHER_OF_1_2 = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"
OF_1_2_IN_OPENSSL = "ECDHE-ECDSA-AES128-GCM-SHA256"
LISTENERS = ("BOTH", "OLD", "NEW", "CAPPED")

# --- Cipher suites and versions of TLS


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    settings = {
        "listeners": ",".join(f"{name}://127.0.0.1:0" for name in ("SASL_SSL", *LISTENERS)),
        "listener.security.protocol.map": ",".join(f"{name}:SASL_SSL" for name in ("SASL_SSL", *LISTENERS)),
        "ssl.cipher.suites": f"{OF_1_3},{OF_1_2}",
        "listener.name.old.ssl.cipher.suites": OF_1_2,
        "listener.name.new.ssl.cipher.suites": OF_1_3,
        "listener.name.capped.ssl.protocol": "TLSv1.2",
    }
    with SecureNode(tmp_path_factory.mktemp("node"), settings) as node:
        yield node


def negotiated(node, listener, version):
    """The suite on which the listener agrees with a client that offers all of this version; None if there is none."""
    context = ssl.create_default_context(cafile=node.trust)
    context.minimum_version = context.maximum_version = ssl.TLSVersion[version]
    host, port = node.listener(listener).split(":")
    with socket.create_connection((host, int(port)), TIMEOUT_SECONDS) as plain:
        with (
            contextlib.suppress(ssl.SSLError, ConnectionError),
            context.wrap_socket(plain, server_hostname=host) as link,
        ):
            return link.cipher()[0]
    return None


@pytest.mark.parametrize(
    ("listener", "suites"),
    [
        ("BOTH", [OF_1_2_IN_OPENSSL, OF_1_3]),
        ("OLD", [OF_1_2_IN_OPENSSL, None]),
        ("NEW", [None, OF_1_3]),
        ("CAPPED", [OF_1_2_IN_OPENSSL, None]),
    ],
    ids=LISTENERS,
)
def test_a_listener_uses_only_its_cipher_suites_and_versions(secure, listener, suites):
    assert [negotiated(secure, listener, version) for version in ("TLSv1_2", "TLSv1_3")] == suites


@pytest.mark.parametrize(
    ("listener", "name", "fitting", "unfitting"),
    [
        ("BOTH", "ssl.cipher.suites", OF_1_3, OTHER_OF_1_3),
        ("BOTH", "ssl.cipher.suites", OF_1_2, OTHER_OF_1_2),
        ("OLD", "ssl.enabled.protocols", "TLSv1.2,TLSv1.1", "TLSv1.3"),
        ("NEW", "ssl.protocol", "TLSv1.3", "TLSv1.2"),
    ],
)
def test_our_client_uses_only_its_cipher_suites_and_versions(secure, listener, name, fitting, unfitting):
    fits, does_not = (
        ottla(secure.listener(listener), secure.credentials.settings() | {name: value}, "topic", "list")
        for value in (fitting, unfitting)
    )
    assert fits.returncode == 0, fits.stderr
    assert does_not.returncode == 1 and "TLS: " in does_not.stderr


@pytest.mark.parametrize("suite", ["TLS_NO_SUCH_SUITE", OF_1_2_IN_OPENSSL, "TLS_RSA_WITH_NULL_SHA256"])
def test_an_unknown_cipher_suite_is_an_error_that_names_it(secure, tmp_path, suite):
    settings = {"ssl.cipher.suites": f"{OF_1_3},{suite}"}
    error = f'ssl.cipher.suites: "{suite}" is not a cipher suite'
    assert error in ottla(secure.address, secure.credentials.settings() | settings, "topic", "list").stderr
    assert error in refused_start(tmp_path, settings)


def test_cipher_suites_must_fit_an_enabled_version(tmp_path):
    settings = {"ssl.cipher.suites": OF_1_3, "ssl.enabled.protocols": "TLSv1.2"}
    assert "ssl.cipher.suites: none of them works with an enabled TLS version" in refused_start(tmp_path, settings)


# --- Authentication

DELAY_SECONDS = 1


class SaslNode(Node):
    protocol = "SASL_PLAINTEXT"


@pytest.fixture(scope="module")
def delaying(tmp_path_factory):
    settings = {"connection.failed.authentication.delay.ms": DELAY_SECONDS * 1000, "sasl.server.max.receive.size": 1000}
    with SaslNode(tmp_path_factory.mktemp("node"), settings) as node:
        yield node


def test_a_failed_authentication_is_answered_after_the_delay(delaying):
    with contextlib.closing(Connection(delaying.address)) as connection:
        began = time.monotonic()
        assert ERRORS[connection.authenticate("nobody", "guess")] == "SASL_AUTHENTICATION_FAILED"
        assert DELAY_SECONDS <= time.monotonic() - began < 5 * DELAY_SECONDS
        assert connection.file.read() == b""


def test_during_the_delay_only_other_connections_are_served(delaying):
    with (
        contextlib.closing(Connection(delaying.address)) as failed,
        contextlib.closing(Connection(delaying.address)) as other,
    ):
        failed.call("SaslHandshake", 1, mechanism="SCRAM-SHA-256")
        guess = encode("SaslAuthenticate", 2, {"auth_bytes": "malformed"})
        failed.socket.sendall(guess + guess + encode("Metadata", 12, {}))
        assert other.call("SaslHandshake", 1, mechanism="SCRAM-SHA-256")["error_code"] == 0
        failed.socket.settimeout(DELAY_SECONDS / 10)
        with pytest.raises(socket.timeout):
            failed.socket.recv(1)
        failed.socket.settimeout(TIMEOUT_SECONDS)
        responses = b"".join(iter(lambda: failed.socket.recv(4096), b""))
        assert struct.unpack_from(">i", responses) == (len(responses) - 4,), "there is one answer"
        assert ERRORS[decode("SaslAuthenticate", 2, responses[4:])["error_code"]] == "SASL_AUTHENTICATION_FAILED"


@pytest.mark.parametrize(("size", "is_served"), [(900, True), (1100, False)])
def test_a_request_before_the_authentication_has_a_largest_size(delaying, size, is_served):
    with contextlib.closing(Connection(delaying.address)) as connection:
        connection.call("SaslHandshake", 1, mechanism="SCRAM-SHA-256")
        assert bool(connection.exchange(encode("SaslAuthenticate", 2, {"auth_bytes": "x" * size}))) == is_served


def test_settings_of_tokens_count_with_the_mechanism_in_their_prefix(tmp_path):
    key = TokenKey(tmp_path / "key", "ES256")
    write_key_set(tmp_path / "keys.json", key)
    own = {
        "listener.name.sasl_ssl.oauthbearer.sasl.oauthbearer.expected.audience": "inner",
        "listener.name.sasl_ssl.sasl.oauthbearer.expected.audience": "kafka",
    }
    with SecureNode(tmp_path, token_settings(tmp_path / "keys.json") | own) as node:
        inner, outer = (
            Credentials("OAUTHBEARER", "robot", key.token(aud=audience), node.trust).settings()
            for audience in ("inner", "kafka")
        )
        assert "authentication failed" in ottla(node.address, outer, "topic", "list").stderr
        assert topics_seen(node.address, inner) == set()


@pytest.mark.parametrize("listener", ["SASL_SSL", "sasl-ssl"])
def test_a_setting_that_would_apply_to_no_listener_is_refused(tmp_path, listener):
    assert "does not apply to any listener" in refused_start(
        tmp_path, {f"listener.name.{listener}.ssl.client.auth": "required"}
    )


def test_a_setting_that_would_be_ignored_for_a_mechanism_is_refused(tmp_path):
    output = refused_start(tmp_path, {"listener.name.sasl_ssl.plain.sasl.enabled.mechanisms": "PLAIN"})
    assert "sasl.enabled.mechanisms cannot be set for the mechanism plain" in output
