"""Every client logs in over TLS with each mechanism that it offers, and is refused with a wrong secret."""

import concurrent.futures
import contextlib
import dataclasses
import re
import shutil
import subprocess

import pytest

from clients import CLIENTS, Driver, Ended, Record, Refused
from keys import TokenKey, token_settings, write_key_set
from matrix import each
from secured import PATIENCE, Login, SecuredNode, ottla, topics_seen

MECHANISMS = ("SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER")
REFUSAL = re.compile("wrong user or password|the token is refused")
# These clients give up at once and pass the node's words on. The others try again, or hide the words.
TELLING = ("java", "franz-go", "kafkajs")


@pytest.fixture(scope="module")
def key(tmp_path_factory):
    return TokenKey(tmp_path_factory.mktemp("issuer") / "first", "RS256")


@pytest.fixture(scope="module")
def secure(tmp_path_factory, key):
    folder = tmp_path_factory.mktemp("logins")
    write_key_set(folder / "keys.json", key)
    with contextlib.closing(SecuredNode(folder / "data", token_settings(folder / "keys.json"))) as node:
        for user in ("alice", "robot"):
            node.give_topic(f"of-{user}", user)
        yield node


@pytest.fixture(scope="module")
def alice(secure):
    return secure.add_user("alice")


@pytest.fixture
def right(secure, alice, key, mechanism):
    if mechanism == "OAUTHBEARER":
        return Login(mechanism, "robot", key.token(), secure.trust)
    return dataclasses.replace(alice, mechanism=mechanism)


def spoiled(right):
    """One letter near the end differs. In a token it belongs to the signature."""
    secret = right.secret
    return dataclasses.replace(right, secret=secret[:-5] + ("A" if secret[-5] != "A" else "B") + secret[-4:])


@pytest.fixture
def client(request):
    """Overrides the running driver, because each login needs a new one."""
    return CLIENTS[request.param]


@contextlib.contextmanager
def connected(client, node, login):
    with contextlib.closing(Driver(client, node.address, login)) as driver:
        driver.start()
        if driver.missing:
            pytest.skip(driver.missing)
        yield driver


@each("mechanism", *MECHANISMS)
def test_logs_in(client, secure, right, mechanism):
    with connected(client, secure, right) as driver:
        [told] = driver.produce(f"of-{right.user}", [Record(b"hello")])
    assert not isinstance(told, Refused), told


@each("mechanism", *MECHANISMS)
def test_a_wrong_secret_is_refused(client, secure, key, tmp_path, mechanism):
    """Each run has its own node, so the refusal in the log is this client's."""
    with contextlib.closing(SecuredNode(tmp_path / "data", secure.settings)) as node:
        secret, why = (key.token(), "wrong signature") if mechanism == "OAUTHBEARER" else (node.login.secret, "wrong user or password")
        login = spoiled(dataclasses.replace(node.login, mechanism=mechanism, secret=secret))
        with connected(client, node, login) as driver, concurrent.futures.ThreadPoolExecutor() as pool:
            asked = pool.submit(driver.ask, "topics") if "topics" in client.offers else pool.submit(driver.fetch, "any")
            assert why in node.wait_for_line("refused a login")
            if client.name in TELLING:
                assert REFUSAL.search(str(asked.exception()))
            else:
                driver.process.kill()
            assert isinstance(asked.exception(), (Refused, Ended))


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_our_own_program_logs_in_only_with_the_right_secret(secure, right):
    assert topics_seen(secure.address, right.settings()) == {f"of-{right.user}"}
    refused = ottla(secure.address, spoiled(right).settings(), "topic", "list")
    assert refused.returncode > 0
    assert REFUSAL.search(refused.stderr)


@pytest.mark.skipif(not shutil.which("kcat"), reason="kcat is not installed")
def test_kcat_needs_only_the_file_of_ottla_user(secure, alice):
    file = secure.data.parent / "alice.librdkafka.conf"
    assert file.stat().st_mode & 0o777 == 0o600
    done = subprocess.run(["kcat", "-F", file, "-L"], capture_output=True, text=True, timeout=PATIENCE)
    assert done.returncode == 0, done.stderr
    assert re.findall(r'topic "(.*)"', done.stdout) == ["of-alice"]
