"""Every client authenticates over TLS with each mechanism that it offers, and is refused with a wrong secret."""

import concurrent.futures
import contextlib
import dataclasses
import re
import shutil
import subprocess

import pytest
from harness.clients import CLIENTS, Driver, Ended, Record, Refused
from harness.keys import TokenKey, token_settings, write_key_set
from harness.matrix import each
from harness.secured import TIMEOUT_SECONDS, Credentials, SecureNode, ottla, topics_seen

MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER")
REFUSAL = re.compile("wrong user or password|the token was refused")
# These clients give up at once and report the node's error message. The others retry, or hide it.
REPORT_THE_REASON = ("java", "franz-go", "kafkajs")


@pytest.fixture(scope="module")
def key(tmp_path_factory):
    return TokenKey(tmp_path_factory.mktemp("issuer") / "first", "RS256")


@pytest.fixture(scope="module")
def secure(tmp_path_factory, key):
    folder = tmp_path_factory.mktemp("sasl")
    write_key_set(folder / "keys.json", key)
    with SecureNode(folder, token_settings(folder / "keys.json")) as node:
        for user in ("alice", "robot"):
            node.give_topic(f"of-{user}", user)
        yield node


@pytest.fixture(scope="module")
def alice(secure):
    return secure.add_user("alice")


@pytest.fixture
def valid(secure, alice, key, mechanism):
    if mechanism == "OAUTHBEARER":
        return Credentials(mechanism, "robot", key.token(), secure.trust)
    return dataclasses.replace(alice, mechanism=mechanism)


def corrupted(valid):
    """One letter near the end differs. In a token it belongs to the signature."""
    secret = valid.secret
    return dataclasses.replace(valid, secret=secret[:-5] + ("A" if secret[-5] != "A" else "B") + secret[-4:])


@pytest.fixture
def client(request):
    """Overrides the running driver, because each set of credentials needs a new one."""
    return CLIENTS[request.param]


@contextlib.contextmanager
def connected(client, node, credentials):
    with contextlib.closing(Driver(client, node.address, credentials)) as driver:
        driver.start()
        if driver.missing:
            pytest.skip(driver.missing)
        yield driver


@each("mechanism", *MECHANISMS)
def test_authenticates(client, secure, valid, mechanism):
    with connected(client, secure, valid) as driver:
        [result] = driver.produce(f"of-{valid.user}", [Record(b"hello")])
    assert not isinstance(result, Refused), result


@each("mechanism", *MECHANISMS)
def test_a_wrong_secret_is_refused(client, secure, key, tmp_path, mechanism):
    """Each run has its own node, so the refusal in the log is this client's."""
    with SecureNode(tmp_path, secure.settings) as node:
        secret, why = (
            (key.token(), "wrong signature")
            if mechanism == "OAUTHBEARER"
            else (node.credentials.secret, "wrong user or password")
        )
        credentials = corrupted(dataclasses.replace(node.credentials, mechanism=mechanism, secret=secret))
        with connected(client, node, credentials) as driver, concurrent.futures.ThreadPoolExecutor() as pool:
            call = pool.submit(driver.call, "topics") if "topics" in client.offers else pool.submit(driver.fetch, "any")
            assert why in node.wait_for_line("authentication failed")
            if client.name in REPORT_THE_REASON:
                assert REFUSAL.search(str(call.exception()))
            else:
                driver.process.kill()
            assert isinstance(call.exception(), (Refused, Ended))


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_our_own_program_authenticates_only_with_the_right_secret(secure, valid):
    assert topics_seen(secure.address, valid.settings()) == {f"of-{valid.user}"}
    refused = ottla(secure.address, corrupted(valid).settings(), "topic", "list")
    assert refused.returncode > 0
    assert REFUSAL.search(refused.stderr)


@pytest.mark.skipif(not shutil.which("kcat"), reason="kcat is not installed")
def test_kcat_needs_only_the_file_of_ottla_user(secure, alice):
    file = secure.data.parent / "alice.librdkafka.conf"
    assert file.stat().st_mode & 0o777 == 0o600
    done = subprocess.run(["kcat", "-F", file, "-L"], capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    assert done.returncode == 0, done.stderr
    assert re.findall(r'topic "(.*)"', done.stdout) == ["of-alice"]
