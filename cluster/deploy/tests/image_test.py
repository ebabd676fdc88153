"""The image, the Compose files, and the environments of the Compose examples for the image apache/kafka."""

import json
import pathlib
import re
import secrets
import signal

import pytest
from containers import DEPLOY, KEYED, RECORDS, VALUES, run
from harness.cli import OTTLA
from harness.node import get
from harness.waiting import eventually


def ottla(port, *words, **options):
    return run(OTTLA, *words, "--bootstrap-server", f"localhost:{port}", **options)


def takes_records(ports):
    """Through the published ports. The topic has a leader on each broker."""
    count = len(ports)
    eventually(lambda: ottla(ports[0], "cluster").count(" up ") >= count, lambda: ottla(ports[0], "cluster"))
    ottla(ports[0], "topic", "create", "orders", "--partitions", count, "--replication-factor", count)
    ottla(ports[0], "produce", "orders", *KEYED, input=RECORDS)
    assert ottla(ports[-1], "consume", "orders", "--group", "billing") == VALUES
    eventually(lambda: "Nothing is wrong" in ottla(ports[-1], "cluster"), lambda: ottla(ports[-1], "cluster"))


def test_the_image_has_one_program_and_one_volume(image):
    assert image.manifest["RepoTags"][-1] == "ottla:latest"
    assert image.config["User"] == "1000:1000" and list(image.config["Volumes"]) == ["/var/lib/ottla"]
    assert [path.name for path in image.root.glob("**/*bin/*")] == ["ottla"]
    assert (image.root / "usr/lib/ssl/cert.pem").read_text().count("BEGIN CERTIFICATE") > 100


@pytest.mark.parametrize("user", [None, "4711:0"])
def test_a_node_runs_as_pid_1_on_a_read_only_root_and_stops_at_sigterm(engine, user):
    node = engine.create("broker", user=user).start().await_healthy()
    status = pathlib.Path(f"/proc/{node.pid()}/status").read_text()
    assert re.search(r"NSpid:.*\s1\n", status) and re.search(rf"Uid:\s{node.user[0]}\s", status)
    assert "lacks TLS or authentication" in node.log()
    engine.publish_port(9092, node, 9092)
    takes_records([9092])
    assert "ottla_node_ready 1" in node.get(9404, "/metrics")[1]
    assert node.stop() == 0
    assert node.start().await_healthy().exec("ottla", "consume", "orders") == VALUES


def test_the_health_check_fails_while_a_node_has_no_cluster(engine):
    voters = {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:9093,2@b:9093,3@c:9093", "KAFKA_NODE_ID": 1}
    node = engine.create("a", environment=voters).start()
    eventually(lambda: node.get(9404, "/health/live")[0] == 200)
    assert not node.is_healthy()
    assert node.stop() == 0


def test_one_variable_makes_a_node_secure(engine):
    node = engine.create("broker", environment={"OTTLA_SECURE": "true"}).start().await_healthy()
    admin = "/var/lib/ottla/data/ottla.secure/admin.properties"
    assert "broker:9092" in node.exec("ottla", "cluster", "--command-config", admin)
    assert node.get(9404, "/metrics")[0] == 403


@pytest.mark.parametrize("file", sorted((DEPLOY / "compose").iterdir()), ids=lambda path: path.stem)
def test_a_compose_file_forms_a_cluster(engine, file):
    services = json.loads(run("docker-compose", "--file", file, "config", "--format", "json"))["services"]
    published = {}  # a port of the containers -> those of the host
    for name, service in services.items():
        assert service["image"] == "ottla" and service["read_only"]
        assert [volume["target"] for volume in service["volumes"]] == list(engine.image.config["Volumes"])
        node = engine.create(name, environment=service["environment"], hostname=service["hostname"]).start()
        for port in service["ports"]:
            assert port["host_ip"] == "127.0.0.1"
            engine.publish_port(port["published"], node, port["target"])
            published.setdefault(port["target"], []).append(port["published"])
    for node in engine.containers:
        node.await_healthy()
    takes_records(published[9092])
    assert get(f"http://localhost:{published[8081][-1]}/subjects") == (200, "[]")
    assert get(f"http://localhost:{published[9404][-1]}/metrics")[0] == 200

    # The containers are made anew, with their volumes.
    assert [node.stop() for node in engine.containers] == [0] * len(services)
    for node in engine.containers:
        node.start()
    for node in engine.containers:
        node.await_healthy()
    inside = node.environment["OTTLA_BOOTSTRAP"]
    assert node.exec("ottla", "consume", "orders", "--bootstrap-server", inside) == VALUES


# The variables of docker/examples/docker-compose-files/{single-node,cluster/combined,cluster/isolated}/plaintext in
# Apache Kafka's repository.
EVERYWHERE = {
    "CLUSTER_ID": "4L6g3nShT-eMCtK--X86sw",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": 0,
    "KAFKA_LOG_DIRS": "/tmp/kraft-combined-logs",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": 1,
    "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR": 1,
    "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR": 1,
    "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": 1,
    "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": 1,
}
ON_BROKERS = {
    "KAFKA_INTER_BROKER_LISTENER_NAME": "PLAINTEXT",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
}
PORTS = {1: 29092, 2: 39092, 3: 49092}


def kafka(id, roles, voters, listeners, advertised=None):
    own = {"NODE_ID": id, "PROCESS_ROLES": roles, "CONTROLLER_QUORUM_VOTERS": voters, "LISTENERS": listeners}
    own |= {"ADVERTISED_LISTENERS": advertised} if advertised else {}
    return EVERYWHERE | (ON_BROKERS if advertised else {}) | {f"KAFKA_{name}": value for name, value in own.items()}


def voters(prefix):
    return ",".join(f"{id}@{prefix}-{id}:9093" for id in PORTS)


def advertised(number):
    return f"PLAINTEXT://kafka-{number}:19092,PLAINTEXT_HOST://localhost:{PORTS[number]}"


def single_node():
    listeners = "CONTROLLER://:29093,PLAINTEXT_HOST://:9092,PLAINTEXT://:19092"
    addresses = "PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092"
    yield "broker", 9092, kafka(1, "broker,controller", "1@broker:29093", listeners, addresses)


def combined():
    listeners = "PLAINTEXT://:19092,CONTROLLER://:9093,PLAINTEXT_HOST://:9092"
    for n, port in PORTS.items():
        yield f"kafka-{n}", port, kafka(n, "broker,controller", voters("kafka"), listeners, advertised(n))


def isolated():
    listeners = "PLAINTEXT://:19092,PLAINTEXT_HOST://:9092"
    for n in PORTS:
        yield f"controller-{n}", None, kafka(n, "controller", voters("controller"), "CONTROLLER://:9093")
    for n, port in PORTS.items():
        yield f"kafka-{n}", port, kafka(n + 3, "broker", voters("controller"), listeners, advertised(n))


@pytest.mark.parametrize("example", [single_node, combined, isolated])
def test_kafkas_example_forms_a_cluster_unchanged(engine, example):
    ports = []
    for name, port, environment in example():
        hostname = name if port else secrets.token_hex(6)  # the controllers have none, so the engine invents one
        node = engine.create(name, environment=environment, hostname=hostname, read_only=False).start()
        if port:
            engine.publish_port(port, node, 9092)
            ports.append(port)
    for node in engine.containers:
        node.await_healthy()
    takes_records(ports)
    assert EVERYWHERE["CLUSTER_ID"] in ottla(ports[0], "cluster")
    # The cluster needs no single voter, whichever is the controller.
    for node in engine.containers[:3]:
        node.stop(signal.SIGKILL)
        node.start().await_healthy()
    assert ottla(ports[0], "consume", "orders") == VALUES
