"""A secure cluster's registry has the users and the ACLs of its Kafka clients."""

import ssl

import pytest
from harness.keys import Certificate, TokenKey, token_settings, write_key_set
from harness.node import Node
from harness.secured import SecureNode
from rest import Rest, record

ANY_PORT = {"ottla.schema.registry.listener": "127.0.0.1:0"}


@pytest.fixture(scope="module")
def issuer(tmp_path_factory):
    return TokenKey(tmp_path_factory.mktemp("issuer") / "key", "ES256")


@pytest.fixture(scope="module")
def node(tmp_path_factory, issuer):
    folder = tmp_path_factory.mktemp("secure")
    write_key_set(folder / "keys.json", issuer)
    with SecureNode(folder, ANY_PORT | token_settings(folder / "keys.json")) as made:
        yield made


@pytest.fixture(scope="module")
def anyone(node):
    return Rest(node.registry_url(), ssl.create_default_context(cafile=node.trust))


def add_user(node, anyone, name, *permissions):
    return anyone.basic(name, node.add_user(name, *permissions).secret)


@pytest.fixture(scope="module")
def ids(node, anyone):
    """Of the schemas that the admin has registered, by subject."""
    admin = anyone.basic(node.credentials.user, node.credentials.secret)
    subjects = ("orders-key", "orders-value", "salaries-value")
    return {subject: admin.register(subject, record(subject.replace("-", "_"))).value["id"] for subject in subjects}


def test_a_client_without_valid_credentials_gets_401(node, anyone, ids):
    admin = node.credentials
    clients = [
        anyone,
        anyone.basic(admin.user, "wrong"),
        anyone.basic(admin.user, ""),
        anyone.basic("nobody", admin.secret),
        anyone.basic(f"nobody\0{admin.user}", admin.secret),
        *map(anyone.authorized, ["Basic", "Basic ***", "Basic YWRtaW4=", "Bearer a.b.c", "Digest x"]),
    ]
    responses = [client.get(f"/schemas/ids/{ids['orders-key']}") for client in clients]
    responses += [anyone.register("orders-value", record("A")), anyone.get("/"), anyone.get("/no/route")]
    for response in responses:
        assert (response.status, response.body) == (401, responses[0].body)  # nobody learns which users exist
        assert response.headers.get_all("WWW-Authenticate") == ['Basic realm="Ottla"', 'Bearer realm="Ottla"']
    assert admin.secret not in node.output() + node.log()


def test_a_password_ends_when_it_is_changed(node, anyone):
    old = add_user(node, anyone, "carol")
    assert [old.get("/subjects").status for _ in range(2)] == [200, 200]
    for file in node.data.parent.glob("carol.*"):
        file.unlink()
    new = add_user(node, anyone, "carol")
    assert (old.get("/subjects").status, new.get("/subjects").status) == (401, 200)
    node.admin("user", "remove", "carol")
    assert new.get("/subjects").status == 401


def test_a_reader_sees_only_the_subjects_of_its_topics(node, anyone, ids):
    reader = add_user(node, anyone, "reader", "--read", "orders")
    assert reader.get("/subjects").value == ["orders-key", "orders-value"]
    assert [schema["subject"] for schema in reader.get("/schemas").value] == ["orders-key", "orders-value"]
    assert reader.get(f"/schemas/ids/{ids['orders-value']}").status == 200
    refused = [
        reader.get(f"/schemas/ids/{ids['salaries-value']}"),
        reader.get("/subjects/salaries-value/versions/1"),
        reader.get("/subjects/unknown-value/versions"),
        reader.register("orders-value", record("orders_value")),
        reader.call("DELETE", "/subjects/orders-value"),
        reader.call("PUT", "/config/orders-value", {"compatibility": "NONE"}),
    ]
    assert [response.status for response in refused] == [403] * len(refused)
    assert "WRITE on the topic" in refused[3].body["message"]
    node.wait_for_line("User:reader", "salaries")


def test_each_change_needs_its_own_permission(node, anyone, ids):
    writer = add_user(node, anyone, "writer", "--write", "bills")
    none = {"compatibility": "NONE"}
    assert writer.register("bills-value", record("Bill")).status == 200
    assert writer.register("salaries-value", record("Bill")).status == 403
    for operation, request in [
        ("alter_configs", ("PUT", "/config/bills-value", none)),
        ("delete", ("DELETE", "/subjects/bills-value")),
    ]:
        assert writer.call(*request).status == 403
        node.admin("acl", "allow", "writer", operation, "topic", "bills")
        assert writer.call(*request).status == 200
    assert writer.call("PUT", "/config", none).status == 403
    assert writer.call("PUT", "/mode/bills-value", {"mode": "IMPORT"}).status == 403


def test_a_token_names_the_user(node, anyone, issuer, ids):
    def bearer(**claims):
        return anyone.authorized("Bearer " + issuer.token(**claims))

    node.admin("acl", "allow", "robot", "describe", "topic", "salaries")
    assert bearer().get("/subjects").value == ["salaries-value"]
    assert bearer(exp=-60).get("/subjects").status == 401
    assert bearer(sub="admin").get("/subjects").status == 401


class TlsNode(Node):
    protocol = "SSL"


def test_a_certificate_names_the_user(tmp_path):
    def client(name):
        tls = ssl.create_default_context(cafile=authority.public)
        tls.load_cert_chain(Certificate(tmp_path / name, f"/CN={name}", authority).both)
        return Rest(node.registry_url(), tls)

    authority = Certificate(tmp_path / "authority", "/CN=ours")
    settings = ANY_PORT | {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:CN=billing",
        "ssl.client.auth": "required",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": Certificate(tmp_path / "server", "/CN=node", authority).both,
        "ssl.truststore.type": "PEM",
        "ssl.truststore.location": authority.public,
    }
    with TlsNode(tmp_path, settings) as node:
        assert client("mallory").register("bills-value", record("Bill")).status == 403
        assert client("billing").register("bills-value", record("Bill")).status == 200
