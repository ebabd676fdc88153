"""Environments that were written for Kafka's image, with TLS or SASL, start a node, and a client logs in."""

import contextlib

import ottla as library
import pytest
from harness.cli import ottla as run
from harness.keys import Certificate, openssl
from harness.node import Node, reserved_port
from harness.secured import ottla
from harness.waiting import eventually

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
# The loopback address, in a spelling that a node treats like an address on the network.
EXPOSED = "127.1"


@pytest.fixture
def launch(tmp_path):
    """Launches a node with only these variables, as the image does. Their names lack the prefix KAFKA_."""
    with contextlib.ExitStack() as stack:

        def launch(variables, insecure="true"):
            settings = {"listeners": None, "ottla.schema.registry.listener": "off", "ottla.console.listener": "off"}
            node = Node(tmp_path / str(variables.get("NODE_ID", 1)), settings | {"ottla.insecure.listeners": insecure})
            stack.callback(node.kill)
            return node.launch("--env", environment={f"KAFKA_{name}": str(value) for name, value in variables.items()})

        yield launch


def ready(node):
    eventually(node.is_listening, node.log)
    return node


def refusal(node):
    assert node.process.wait(30) > 0
    return node.log()


def login(node, listener, user, password):
    """Whether PLAIN accepts the user."""
    jaas = f'username="{user}" password="{password}";'
    settings = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas}
    done = ottla(node.listener(listener), settings, "config", "show", "node", "1", "--all")
    assert done.returncode == 0 or "authentication failed" in done.stderr, done.stderr
    assert "hunter" not in done.stdout + node.log()
    return done.returncode == 0


@pytest.fixture
def sasl():
    return {
        "LISTENERS": f"OUTER://{EXPOSED}:0,INNER://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
        "LISTENER_SECURITY_PROTOCOL_MAP": "OUTER:SASL_PLAINTEXT,INNER:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "INTER_BROKER_LISTENER_NAME": "INNER",
        "SASL_ENABLED_MECHANISMS": "PLAIN",
        "SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN",
        "SASL_MECHANISM_CONTROLLER_PROTOCOL": "PLAIN",
        "LISTENER_NAME_OUTER_PLAIN_SASL_JAAS_CONFIG": f'{PLAIN} \\\n user_shop="hunter1";',
    }


def test_users_come_from_a_listeners_setting_or_else_from_the_jaas_file(launch, sasl, tmp_path):
    file = tmp_path / "jaas.conf"
    file.write_text(f'KafkaServer {{\n {PLAIN} username="node" password="hunter2" user_audit="hunter3";\n}};\n')
    node = ready(launch(sasl | {"OPTS": f"-Xmx1G -Djava.security.auth.login.config={file}"}))
    assert login(node, "OUTER", "shop", "hunter1") and login(node, "INNER", "audit", "hunter3")
    assert not login(node, "OUTER", "shop", "hunter3")
    assert not login(node, "OUTER", "audit", "hunter3") and not login(node, "INNER", "shop", "hunter1")
    assert not login(node, "INNER", "node", "hunter2")
    assert [line.split()[-1] for line in node.lines("level=warn", "PLAIN without TLS")] == ["listener=OUTER"]
    for setting in ("sasl.mechanism.inter.broker.protocol", "CONTROLLER is PLAINTEXT", "inter.broker.listener.name"):
        assert node.lines("level=warn", setting, "the nodes do not authenticate each other")


def test_a_protection_is_dropped_only_on_request(launch, sasl):
    log = refusal(launch(sasl, insecure="false"))
    assert "PLAIN would expose secrets" in log and "sasl.mechanism.inter.broker.protocol is refused" in log


@pytest.mark.parametrize(
    ("variables", "error"),
    [
        ({"SASL_ENABLED_MECHANISMS": "PLAIN,OAUTHBEARER"}, "OAUTHBEARER would expose secrets"),
        ({"LISTENER_NAME_INNER_PLAIN_SASL_JAAS_CONFIG": f'{PLAIN} user_a="hunter2"'}, "line 1: expects an option"),
        ({"OPTS": "-Djava.security.auth.login.config=/no/jaas.conf"}, "ottla.jaas.file: "),
        ({"SSL_KEY_CREDENTIALS": "no_such_file"}, "/etc/kafka/secrets/no_such_file"),
    ],
)
def test_an_error_names_its_cause_and_no_password(launch, sasl, variables, error):
    log = refusal(launch(sasl | variables))
    assert error in log and "hunter" not in log


def test_brokers_whose_listeners_all_have_tls_replicate(launch, tmp_path):
    authority = Certificate(tmp_path / "authority", "/CN=authority")
    server, client = (Certificate(tmp_path / name, f"/CN={name}", authority) for name in ("server", "client"))
    password = tmp_path / "password"
    password.write_text("hunter2\n")
    export = ("pkcs12", "-export", "-passout", "pass:hunter2")
    openssl(*export, "-in", server.both, "-out", tmp_path / "keys.jks")
    openssl(*export, "-nokeys", "-in", authority.public, "-out", tmp_path / "trust.jks")
    controller = f"127.0.0.1:{reserved_port()}"
    common = {"CONTROLLER_QUORUM_VOTERS": f"1@{controller}", "CONTROLLER_LISTENER_NAMES": "CONTROLLER"}
    broker = common | {
        "PROCESS_ROLES": "broker",
        "LISTENERS": "SSL://127.0.0.1:0,SSL-NODES://127.0.0.1:0",
        "LISTENER_SECURITY_PROTOCOL_MAP": "SSL:SSL,SSL-NODES:SSL,CONTROLLER:PLAINTEXT",
        "INTER_BROKER_LISTENER_NAME": "SSL-NODES",
        "SECURITY_PROTOCOL": "SSL",
        "SSL_KEYSTORE_FILENAME": tmp_path / "keys.jks",
        "SSL_KEYSTORE_CREDENTIALS": password,
        "SSL_KEY_CREDENTIALS": password,
        "SSL_TRUSTSTORE_FILENAME": tmp_path / "trust.jks",
        "SSL_TRUSTSTORE_CREDENTIALS": password,
        "SSL_CLIENT_AUTH": "required",
        "SSL_ENDPOINT_IDENTIFICATION_ALGORITHM": "",
    }
    launch(common | {"NODE_ID": 1, "PROCESS_ROLES": "controller", "LISTENERS": f"CONTROLLER://{controller}"})
    brokers = [ready(node) for node in [launch(broker | {"NODE_ID": id}) for id in (2, 3)]]
    address = f"SSL://{brokers[0].address}"
    anonymous = {"security.protocol": "SSL", "ssl.truststore.location": str(authority.public)}
    assert ottla(address, anonymous, "topic", "list").returncode == 1
    certified = anonymous | {"ssl.keystore.location": str(client.both)}
    create = ("topic", "create", "orders", "--partitions", "1", "--replication-factor", "2")
    eventually(lambda: ottla(address, certified, *create).returncode == 0)
    assert ottla(address, certified, "config", "set", "topic", "orders", "min.insync.replicas=2").returncode == 0
    with library.connect(address, settings=certified) as connection:
        assert connection.topic("orders").send(b"tea").result(30).offset == 0
        # After a restart, the broker has another port for the other nodes.
        assert brokers[1].stop() == 0
        ready(launch(broker | {"NODE_ID": 3}))
        assert connection.topic("orders").send(b"more").result(60).offset == 1
    assert brokers[0].lines("level=warn", "the nodes do not authenticate each other")
    assert "hunter2" not in brokers[0].log()


def test_a_limit_that_is_too_high_is_lowered(launch):
    variables = {"MESSAGE_MAX_BYTES": 200_000_000, "SOCKET_REQUEST_MAX_BYTES": 2**31 - 1}
    node = ready(launch(variables | {"LISTENERS": "PLAINTEXT://127.0.0.1:0"}, insecure="false"))
    assert len(node.lines("level=warn", "has no effect beyond 104857600")) == 2
    assert "104857600" in node.run("config", "show", "node", "1", "message.max.bytes").stdout
    refused = node.run("config", "set", "node", "all", "message.max.bytes=200000000")
    assert "from 0 to 104857600" in refused.stderr, "a request cannot carry a warning"


def test_an_address_is_taken_as_a_node_prints_it_unless_its_protocol_would_be_lost(launch):
    node = ready(launch({"LISTENERS": "PLAINTEXT://127.0.0.1:0"}))
    assert run("topic", "create", "orders", "--bootstrap", f"PLAINTEXT://{node.address}").returncode == 0
    with library.connect(f"PLAINTEXT://{node.address}") as connection:
        assert connection.topic("orders").send(b"tea").result(30).offset == 0
    for name in ("SSL", "SASL_PLAINTEXT", "SASL_SSL"):
        error = f"asks for {name}, but security.protocol is PLAINTEXT"
        for command in (("topic", "list"), ("consume", "orders"), ("demo",)):
            assert error in run(*command, "--bootstrap", f"{name}://{node.address}").stderr
        with pytest.raises(library.Error, match=error):
            library.connect(f"{name}://{node.address}")
