"""`ottla ca`: a secure cluster replaces its CAs while it runs."""

import base64
import contextlib
import re
import shutil
import signal
import socket
import ssl
import subprocess
import threading

import confluent_kafka
import pytest
from harness.cli import OTTLA, ottla
from harness.node import get, samples
from harness.secured import SecureNode
from harness.waiting import eventually

PASSWORD = "the admin's password"
ATTACK = "the attack succeeded"


@pytest.fixture
def secure(fleet, tmp_path):
    (tmp_path / "secret").write_text("a" * 32)
    (tmp_path / "password").write_text(PASSWORD)
    settings = {"ottla.bootstrap.secret.file": tmp_path / "secret", "ottla.admin.password.file": tmp_path / "password"}
    return lambda more=None, **options: fleet(settings | (more or {}), **options)


@pytest.fixture
def invited(tmp_path):
    made = []

    def make():
        made.append(SecureNode(tmp_path / f"invited-{len(made)}"))
        return made[-1]

    yield make
    for node in made:
        node.kill()


def secrets(node):
    return node.data / "ottla.secure"


def ca(node, *words):
    done = ottla("ca", *words, "--data", node.data)
    assert done.returncode == 0, done.stdout + done.stderr
    return " ".join(done.stdout.split())


def held_up(node, *words):
    done = ottla("ca", "rotate", "--timeout", "1", *words, "--data", node.data)
    assert done.returncode == 1, done.stdout
    return done.stderr


def admin(nodes, *words, **options):
    return nodes.run(*words, "--command-config", secrets(nodes[1]) / "admin.properties", **options)


def invitation(node, file):
    done = ottla("invite", "--data", node.data, "--file", file)
    assert done.returncode == 0, done.stderr
    return done.stdout.split()[2:]


def fingerprint(node):
    return re.search("[0-9a-f]{32}", ottla("ca", "--data", node.data).stdout)[0]


def connect(node, trust):
    context = ssl.create_default_context(cafile=trust)
    return context.wrap_socket(socket.create_connection(("127.0.0.1", node.port), 20), server_hostname="localhost")


def stage(node):
    login = {"Authorization": "Basic " + base64.b64encode(f"admin:{PASSWORD}".encode()).decode()}
    trust = ssl.create_default_context(cafile=secrets(node) / "trust.pem")
    return samples(get(f"https://127.0.0.1:{node.probe_port}/metrics", trust, login)[1])["ottla_ca_rotation_stage"]


@contextlib.contextmanager
def unwritable(file):
    """No file can take the place of a folder, so a step stops halfway."""
    before = file.read_text()
    file.unlink()
    file.mkdir()
    yield
    file.rmdir()
    file.write_text(before)


class Thief:
    """Has a copy of a voter's files, and makes himself the certificate of any node."""

    def __init__(self, node, folder):
        self.data = folder / "stolen"
        shutil.copytree(secrets(node), secrets(self))

    def pose_as(self, node, issuer=None):
        """`issuer` is a name for an intermediate CA."""
        folder = secrets(self)

        def issue(subject, signer, *extensions):
            command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout - -subj"
            words = (word for each in extensions for word in ("-addext", each))
            return subprocess.run([*command.split(), subject, "-CA", signer, *words], capture_output=True, check=True)

        signer, chain = folder / "nodes-authority.pem", b""
        if issuer is not None:
            chain = issue(issuer, signer, "basicConstraints=CA:TRUE").stdout
            (signer := folder / "intermediate.pem").write_bytes(chain)
        subject = name_in(secrets(node) / "node.pem")
        (folder / "node.pem").write_bytes(issue(subject, signer, "basicConstraints=CA:FALSE").stdout + chain)

    def invite_at(self, node):
        shutil.copy(secrets(node) / "address", secrets(self))
        shutil.copy(secrets(node) / "nodes-trust.pem", secrets(self))  # it is public
        return ottla("invite", "--data", self.data, "--file", self.data / "token")


def name_in(file):
    printed = subprocess.check_output(["openssl", "x509", "-noout", "-subject", "-nameopt", "RFC2253", "-in", file])
    return "/" + printed.decode().strip().removeprefix("subject=")


class Load:
    """An idempotent producer of librdkafka, which writes numbers until it is stopped."""

    def __init__(self, nodes, trust):
        self.settings = {
            "bootstrap.servers": nodes.address,
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": str(trust),
            "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": "admin",
            "sasl.password": PASSWORD,
            "enable.idempotence": True,
            "reconnect.backoff.max.ms": 200,
            "log_level": 0,
        }
        self.sent, self.acknowledged, self.errors = [], 0, []
        self.start()

    def start(self):
        self.producer, self.stopping = confluent_kafka.Producer(self.settings), threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while not self.stopping.wait(0.002):
            self.sent.append(str(len(self.sent)))
            self.producer.produce("orders", self.sent[-1], partition=len(self.sent) % 3, on_delivery=self.on_delivery)
            self.producer.poll(0)

    def on_delivery(self, error, _):
        self.acknowledged += 1
        self.errors += [error] if error else []

    def goes_on(self):
        wanted = len(self.sent) + 30
        return eventually(lambda: self.acknowledged >= wanted)

    def stop(self):
        self.stopping.set()
        self.thread.join()
        assert self.producer.flush(60) == 0
        self.producer = None


@pytest.mark.slow
def test_three_nodes_replace_both_cas_under_load_and_failures(secure, tmp_path):
    nodes = secure({"min.insync.replicas": 2}).start()
    eventually(lambda: all((secrets(node) / "authority.pem").exists() for node in nodes))
    admin(nodes, "topic", "create", "orders", "--partitions", "3")
    old = {name: (secrets(nodes[2]) / name).read_text() for name in ("authority.pem", "nodes-authority.pem")}
    thief = Thief(nodes[2], tmp_path)
    thief.pose_as(nodes[3])
    assert thief.invite_at(nodes[1]).returncode == 0, "his certificate is good before the rotation"
    trust = shutil.copy(secrets(nodes[1]) / "trust.pem", tmp_path / "client.pem")
    load = Load(nodes, trust)
    assert load.goes_on()

    # Node 3 is killed in the middle of a step, when the others have their new certificates.
    with unwritable(secrets(nodes[3]) / "nodes-authority.pem"):
        assert "node 3 holds up the rotation: cannot replace" in held_up(nodes[1])
        nodes[3].stop(signal.SIGKILL)
    assert "node 3 holds up the rotation" in held_up(nodes[2])
    assert re.search(r"1 \S+ new, trusts old old 2 \S+ new, trusts old old 3 \S+ unknown", ca(nodes[1]))
    assert stage(nodes[1]) == 2
    assert load.goes_on()
    assert "same CA as its own" in thief.invite_at(nodes[1]).stderr, ATTACK
    thief.pose_as(nodes[3], issuer=name_in(secrets(nodes[1]) / "nodes-authority.pem"))
    assert "TLS: " in thief.invite_at(nodes[1]).stderr, ATTACK
    thief.pose_as(nodes[3])

    # The command is run again, and waits while the controller is killed.
    controller = nodes[int(re.search("Node ([12]) is the controller", admin(nodes, "cluster"))[1])]
    command = [OTTLA, "ca", "rotate", "--data", nodes[3 - controller.id].data]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as rotation:
        controller.stop(signal.SIGKILL)
        nodes[3].launch()
        assert load.goes_on()
        assert rotation.poll() is None
        controller.launch()
        assert "dropped the old CA for nodes" in rotation.communicate(timeout=100)[0]
    assert load.goes_on()
    for node in nodes:
        assert "TLS: " in thief.invite_at(node).stderr, ATTACK
        connect(node, trust).close()
    assert "connected using the old CA: 127.0.0.1" in ca(nodes[3])

    # The client gets both CAs, and runs through the rest.
    load.stop()
    assert "trusts both CAs" in ca(nodes[3], "trust", trust)
    load.start()
    assert load.goes_on()
    ca(nodes[3], "rotate", "--finish")
    nodes[2].stop(signal.SIGKILL)
    nodes[2].start().await_ready()
    assert load.goes_on()
    load.stop()
    assert load.errors == []
    assert sorted(admin(nodes, "consume", "orders").split(), key=int) == load.sent

    assert "trusts only the current CA" in ca(nodes[3], "trust", trust)
    for node in nodes:
        connect(node, trust).close()
        with pytest.raises(ssl.SSLCertVerificationError):
            connect(node, secrets(thief) / "trust.pem")
        assert stage(node) == 0
        for name in old:
            assert (secrets(node) / name).read_text() == (secrets(nodes[1]) / name).read_text()
            assert (secrets(node) / name).read_text().count("BEGIN PRIVATE KEY") == 1
            assert (secrets(node) / name).read_text() not in old.values()
    eventually(lambda: "failed in the last five minutes: 127.0.0.1" in ca(nodes[1]))


@pytest.mark.slow
def test_nodes_join_in_each_stage_and_earlier_invitations_end(secure, invited, tmp_path):
    nodes = secure(count=3, voter_count=1)
    first, second, late = nodes
    for node in (second, late):
        node.settings["process.roles"] = "broker"
    for node in (first, second):
        node.start().await_ready()
    earlier = invitation(first, tmp_path / "earlier")
    broker = ("--set", "process.roles=broker")

    with unwritable(secrets(second) / "nodes-trust.pem"):
        assert "node 2 holds up" in held_up(first)
        joined = [invited().start(*invitation(first, tmp_path / "token"), *broker, "--set", "node.id=4")]
    assert stage(first) == 1
    with unwritable(secrets(second) / "trust.pem"):
        assert "node 2 holds up" in held_up(first)
        # A token names the CA that it trusts, and a thief can correct that.
        secret = (tmp_path / "earlier").read_text().rpartition("-")[2]
        later = invitation(first, tmp_path / "later")
        (tmp_path / "earlier").write_text((tmp_path / "later").read_text().rpartition("-")[0] + "-" + secret)
        assert "invitation was already used" in invited().refused(*earlier), ATTACK
        assert "same CA as its own" in ottla("invite", "--data", joined[0].data).stderr
        joined.append(invited().start(*later, *broker, "--set", "node.id=5"))
    assert "without --finish first" in held_up(first, "--finish")
    assert "The bootstrap secret no longer admits nodes" in ca(first, "rotate")

    late.launch()
    eventually(lambda: "does not admit nodes by bootstrap secret" in first.log() or late.is_ready())
    assert not secrets(late).exists(), ATTACK
    (tmp_path / "secret").write_text("b" * 32)
    late.await_ready()
    assert "bootstrap secret" not in ca(first, "rotate", "--finish")
    for node in (*nodes, *joined):
        assert (secrets(node) / "trust.pem").read_text().count("BEGIN") == 1
        assert (secrets(node) / "authority.pem").exists() == (node is first), "only a voter gets the keys"
        assert (secrets(node) / "bootstrap.retired").exists() == (node is not joined[0]), "each may become a voter"
        connect(node, secrets(first) / "trust.pem").close()
    admin(nodes, "topic", "create", "orders", "--replication-factor", "5", "--set", "min.insync.replicas=5")
    admin(nodes, "produce", "orders", input="tea\n")
    assert admin(nodes, "consume", "orders") == "tea\n"


@pytest.mark.slow
def test_a_thief_at_a_nodes_address_gets_nothing_if_the_certificates_are_named(secure, tmp_path):
    first, second = secure(count=2, voter_count=1).start()
    only = ("--only", f"{fingerprint(first)},{fingerprint(second)}")
    thief = Thief(first, tmp_path)
    thief.pose_as(second)
    second.stop()
    before = (secrets(first) / "nodes-trust.pem").read_text()
    assert "node 2 holds up the rotation" in held_up(first, *only)
    real = (secrets(second) / "node.pem").read_text()
    shutil.copy(secrets(thief) / "node.pem", secrets(second))
    second.start().await_ready()
    assert "presents a certificate that --only does not name" in held_up(first, *only), ATTACK
    assert (secrets(first) / "nodes-trust.pem").read_text() == before, "nothing has begun"
    second.stop()
    (secrets(second) / "node.pem").write_text(real)
    second.start().await_ready()
    assert "run the command on a voter" in held_up(second)
    assert "it accepts rotation steps only from a voter" in held_up(thief), ATTACK
    assert "dropped the old CA for nodes" in ca(first, "rotate", *only)


@pytest.mark.slow
def test_a_command_that_begins_a_rotation_adopts_no_cas_of_another(secure):
    first, second = secure(count=2, voter_count=1).start()
    second.stop()
    command = [OTTLA, "ca", "rotate", "--timeout", "5", "--data", first.data]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as ours:
        assert ours.stdout.readline() == "Starting a rotation.\n"
        ours.send_signal(signal.SIGSTOP)
        try:
            second.start().await_ready()
            ca(first, "rotate")
        finally:
            ours.send_signal(signal.SIGCONT)
        said = ours.communicate(timeout=60)[0]
    assert ours.returncode == 1 and "dropped the old CA" not in said, ATTACK


@pytest.mark.slow
def test_a_listener_keeps_the_users_own_certificate(invited, tmp_path):
    own = tmp_path / "own.pem"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout - -subj /CN=localhost"
    own.write_bytes(subprocess.run(command.split(), capture_output=True, check=True).stdout)
    node = invited().start("--secure", "--set", "ssl.keystore.type=PEM", "--set", f"ssl.keystore.location={own}")
    config, before = node.admin_config.read_text(), own.read_text()
    for _ in range(2):
        assert ca(node, "rotate").startswith("Starting a rotation. All nodes trust")
        assert ca(node, "rotate").startswith("Continuing the rotation. NODE")
        assert "dropped the old CA for clients" in ca(node, "rotate", "--finish")
    assert ca(node, "rotate", "--finish").startswith("No rotation is in progress")
    connect(node, own).close()
    assert "expects NAME.properties" in ottla("ca", "trust", own, "--data", node.data).stderr
    assert (node.admin_config.read_text(), own.read_text()) == (config, before)


def test_a_rotation_needs_a_secure_node_and_a_finalized_upgrade(invited, tmp_path):
    assert "does not belong to a secure node" in ottla("ca", "rotate", "--data", tmp_path).stderr
    node = invited().start("--secure", "--set", "ottla.initial.version=0", "--set", "ottla.audit.enable=true")
    assert "expects the 32 digits" in held_up(node, "--only", "abc")
    assert "ottla upgrade finalize" in held_up(node)
    assert ottla("upgrade", "finalize", "--command-config", node.admin_config).returncode == 0
    ca(node, "rotate")
    audit = ["audit", "--changes", "--command-config", node.admin_config]
    steps = [("Node:1", stage) for stage in "123"]
    entry = r'"RotateCa","outcome":"success","principal":"([^"]+)".*"stage":"(.)"'
    eventually(lambda: re.findall(entry, ottla(*audit).stdout) == steps)
