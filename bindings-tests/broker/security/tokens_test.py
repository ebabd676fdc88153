"""Which tokens a node takes with OAUTHBEARER, and where it finds the issuer's keys."""

import contextlib
import hmac
import time

import pytest
from harness.keys import (
    AUDIENCE,
    ISSUER,
    KINDS,
    TokenKey,
    base64url,
    make_token,
    replace,
    token_settings,
    write_key_set,
)
from harness.secured import Credentials, SecureNode, ottla, refused_start, topics_seen

UNKNOWN_KEY = "not signed by a known key"


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    folder = tmp_path_factory.mktemp("issuer")
    return {algorithm: TokenKey(folder / algorithm, algorithm) for algorithm in KINDS}


@pytest.fixture(params=KINDS)
def key(request, keys):
    return keys[request.param]


@contextlib.contextmanager
def trusting(folder, *keys):
    write_key_set(folder / "keys.json", *keys)
    with SecureNode(folder, token_settings(folder / "keys.json")) as node:
        node.give_topic("of-robot", "robot")
        yield node


@pytest.fixture(scope="module")
def secure(tmp_path_factory, keys):
    with trusting(tmp_path_factory.mktemp("tokens"), *keys.values()) as node:
        node.add_user("alice")
        node.give_topic("of-drone", "drone")
        yield node


def seen(node, token):
    return topics_seen(node.address, Credentials("OAUTHBEARER", "", token, node.trust).settings())


def refusal(node, token):
    """Returns the line of the node's log, because a client is not told the reason."""
    time.sleep(0.15)  # a node logs at most ten refusals in a second
    since = len(node.log())
    done = ottla(node.address, Credentials("OAUTHBEARER", "", token, node.trust).settings(), "topic", "list")
    assert done.returncode > 0, done.stdout
    assert "the token was refused" in done.stderr
    line = node.wait_for_line("authentication failed", since=since)
    assert token not in line
    return line


def test_the_subject_of_a_token_is_the_user(secure, key):
    assert seen(secure, key.token()) == {"of-robot"}
    assert seen(secure, key.token(sub="drone")) == {"of-drone"}


def test_a_token_may_have_several_audiences(secure, keys):
    assert seen(secure, keys["RS256"].token(aud=["mail", AUDIENCE])) == {"of-robot"}


def test_clocks_may_differ_a_little(secure, keys):
    assert seen(secure, keys["RS256"].token(exp=-2)) == {"of-robot"}
    assert seen(secure, keys["RS256"].token(nbf=20)) == {"of-robot"}


def test_a_token_that_names_no_key_may_be_of_any_in_the_set(tmp_path):
    first, second, foreign = (TokenKey(tmp_path / name, "ES256") for name in ("first", "second", "foreign"))
    with trusting(tmp_path, first, second) as node:
        assert "wrong signature" in refusal(node, foreign.token({"kid": None}))
        assert "wrong signature" in refusal(node, second.token({"kid": first.id}))
        for key in (first, second):
            assert seen(node, key.token({"kid": None})) == {"of-robot"}


@pytest.mark.parametrize(
    ("claim", "value", "why"),
    [
        ("iss", ISSUER + ".test", "an issuer other than"),
        ("iss", None, "an issuer other than"),
        ("aud", "mail", "another audience"),
        ("aud", ["mail"], "another audience"),
        ("aud", None, "another audience"),
        ("exp", -60, "has expired"),
        ("exp", None, "has no expiration time"),
        ("nbf", 120, "is not valid yet"),
        ("sub", None, "names no user"),
        ("sub", "alice", "authenticates by password"),
        ("sub", "admin", "authenticates by password"),
        ("sub", "ANONYMOUS", "authenticates by password"),
    ],
)
def test_a_signed_token_with_a_wrong_claim_is_refused(secure, keys, claim, value, why):
    assert why in refusal(secure, keys["RS256"].token(**{claim: value}))


def test_a_token_without_a_signature_is_refused(secure, key):
    assert UNKNOWN_KEY in refusal(secure, make_token({"alg": "none"}, lambda _: b""))
    assert UNKNOWN_KEY in refusal(secure, make_token({"alg": "none", "kid": key.id}, lambda _: b""))
    for signature in (b"", bytes(len(key.sign(b"")))):
        assert "wrong signature" in refusal(
            secure, make_token({"alg": key.algorithm, "kid": key.id}, lambda _: signature)
        )


@pytest.mark.parametrize("form", ["PEM", "DER"])
def test_the_public_key_is_no_secret_for_hs256(secure, key, form):
    token = make_token({"alg": "HS256", "kid": key.id}, lambda data: hmac.digest(key.public(form), data, "sha256"))
    assert UNKNOWN_KEY in refusal(secure, token)


def test_a_token_of_another_key_is_refused(secure, key, tmp_path):
    foreign = TokenKey(tmp_path / "foreign", key.algorithm)
    assert UNKNOWN_KEY in refusal(secure, foreign.token())
    assert "wrong signature" in refusal(secure, foreign.token({"kid": key.id, "jwk": foreign.in_key_set()}))


def test_a_signature_does_not_fit_the_other_algorithm_of_rsa(secure, keys):
    assert "wrong signature" in refusal(secure, keys["RS256"].token({"alg": "PS256"}))
    assert "wrong signature" in refusal(secure, keys["PS256"].token({"alg": "RS256"}))


def test_a_signature_does_not_fit_other_claims(secure, key):
    forged = key.token(sub="drone").rpartition(".")[0] + "." + key.token().rpartition(".")[2]
    assert "wrong signature" in refusal(secure, forged)


@pytest.mark.parametrize(
    "header",
    [b"", b"7", b'{"alg": 7}', b"\xff", b"[" * 4000 + b"]" * 4000],
    ids=["empty", "number", "wrong type", "no text", "deep"],
)
def test_a_malformed_header_is_refused(secure, header):
    assert UNKNOWN_KEY in refusal(secure, base64url(header) + "..")


def test_a_running_node_takes_a_new_key_set_unless_it_is_broken(tmp_path_factory, keys):
    """Two nodes share the wait until they read their files again."""
    old, new = keys["RS256"], keys["ES256"]
    with (
        trusting(tmp_path_factory.mktemp("changed"), old) as changed,
        trusting(tmp_path_factory.mktemp("broken"), old) as broken,
    ):
        assert seen(changed, old.token()) == {"of-robot"}
        assert UNKNOWN_KEY in refusal(changed, new.token())
        write_key_set(changed.data.parent / "keys.json", new)
        replace(broken.data.parent / "keys.json", b'{"keys": [')
        changed.wait_for_line("loaded new certificates or keys")
        assert seen(changed, new.token()) == {"of-robot"}
        assert UNKNOWN_KEY in refusal(changed, old.token())
        broken.wait_for_line("the old one stays", "expects a key set")
        assert seen(broken, old.token()) == {"of-robot"}


@pytest.mark.parametrize(
    ("name", "value", "why"),
    [
        ("jwks.endpoint.url", "", "sasl.oauthbearer.jwks.endpoint.url: the URL does not begin"),
        ("expected.issuer", "", "OAUTHBEARER needs"),
        ("expected.audience", "", "OAUTHBEARER needs"),
    ],
)
def test_a_node_that_could_not_check_tokens_does_not_start(tmp_path, keys, name, value, why):
    write_key_set(tmp_path / "keys.json", keys["ES256"])
    assert why in refused_start(tmp_path, token_settings(tmp_path / "keys.json") | {f"sasl.oauthbearer.{name}": value})
