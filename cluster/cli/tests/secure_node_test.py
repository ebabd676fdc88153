"""`ottla node --secure`: certificates, an admin and ACLs from the first start on."""

import re
import socket
import ssl
import subprocess

import pytest
from harness.cli import OTTLA, ottla
from harness.node import reserved_port
from harness.secured import SecureNode
from harness.waiting import eventually


@pytest.fixture
def node(tmp_path):
    it = SecureNode(tmp_path)
    yield it
    it.kill()


def test_is_secure_from_its_first_start_on(node, tmp_path):
    node.start("--secure", "--name", "kafka.example")
    assert f"the admin's credentials in {node.admin_config}" in node.output()
    node.create("orders.eu")
    assert node.topics() == {"orders.eu"}
    for path in [node.data, node.admin_config.parent, *node.admin_config.parent.iterdir()]:
        assert path.stat().st_mode & 0o077 == 0, f"others can read {path}"
    assert not (node.admin_config.parent / "admin.new").exists()
    # The certificate is good for the name, and for this machine.
    context = ssl.create_default_context(cafile=node.admin_config.parent / "trust.pem")
    for name in ("kafka.example", "localhost", "127.0.0.1", socket.gethostname()):
        with (
            socket.create_connection(("127.0.0.1", node.port)) as plain,
            context.wrap_socket(plain, server_hostname=name) as client,
        ):
            assert client.version() == "TLSv1.3"
    with pytest.raises(ssl.SSLCertVerificationError), socket.create_connection(("127.0.0.1", node.port)) as plain:
        context.wrap_socket(plain, server_hostname="other.example")
    # A user gets what it needs to authenticate at the same listener.
    billing = tmp_path / "billing.properties"
    done = ottla(
        "user", "add", "billing", "--read", "orders.*", "--file", billing, "--command-config", node.admin_config
    )
    assert done.returncode == 0, done.stderr
    node.create("salaries")
    assert node.topics(billing) == {"orders.eu"}
    done = ottla("topic", "describe", "salaries", "--command-config", billing)
    assert done.returncode == 1 and "topic salaries: TOPIC_AUTHORIZATION_FAILED" in done.stderr
    assert (
        "ottla acl allow billing write topic orders.eu"
        in ottla("acl", "why", "billing", "write", "orders.eu", "--command-config", node.admin_config).stdout
    )
    assert str(tmp_path) not in billing.read_text() + node.admin_config.read_text(), (
        "the files work on other machines, too"
    )
    (tmp_path / "bob.trust.pem").touch()
    assert (
        "bob.trust.pem: File exists"
        in ottla(
            "user", "add", "bob", "--file", tmp_path / "bob.properties", "--command-config", node.admin_config
        ).stderr
    )
    assert billing.with_suffix(".trust.pem").read_text() == (node.admin_config.parent / "trust.pem").read_text()
    assert (
        "If it is secure, --command-config"
        in ottla("topic", "list", "--bootstrap-server", f"127.0.0.1:{node.port}").stderr
    )
    assert (
        ottla("acl", "allow", "billing", "write", "topic", "orders.*", "--command-config", node.admin_config).returncode
        == 0
    )
    done = subprocess.run(
        [OTTLA, "produce", "orders.new", "--command-config", billing],
        input="tea\n",
        capture_output=True,
        text=True,
        timeout=20,
    )
    assert "there is no topic orders.new, and this user may not create it" in done.stderr
    # The log shows what was refused, also by the controller and by TLS.
    assert ottla("topic", "create", "mine", "--command-config", billing).returncode != 0
    log = node.log()
    assert "user=User:billing client=127.0.0.1 operation=CREATE on=TOPIC name=mine" in log
    assert re.search(r'msg="a TLS handshake failed" client=127.0.0.1 why="\S+ alert bad certificate"', log)


def test_closes_its_own_data_directories_to_other_users_and_no_others(node, tmp_path):
    empty, new, foreign, shared = (tmp_path / name for name in ("empty", "new", "foreign", "shared"))
    for path, mode in ((empty, 0o755), (foreign, 0o755), (shared, 0o1777)):
        path.mkdir()
        path.chmod(mode)
    (foreign / "notes").touch()
    assert "needs its own directory" in node.refused("--secure", "--set", f"log.dirs={shared}")
    assert "it has notes" in node.refused("--secure", "--set", f"log.dirs={foreign}")

    def start():
        return node.start("--secure", "--set", f"log.dirs={empty},{new}")

    def modes():
        return [path.stat().st_mode & 0o777 for path in (empty, new, foreign, shared)]

    start().stop()
    assert modes() == [0o700, 0o700, 0o755, 0o777]
    new.chmod(0o755)  # as that of a node that was open
    start()
    assert modes() == [0o700, 0o700, 0o755, 0o777]


def test_stays_secure_regardless_of_its_settings(node):
    node.start("--secure")
    node.create("t")
    node.stop()
    open_port = reserved_port()
    node.settings["listeners"] = f"SASL_SSL://{node.address},PLAINTEXT://127.0.0.1:{open_port}"
    node.start("--set", "super.users=User:ANONYMOUS", "--set", "allow.everyone.if.no.acl.found=true")
    assert node.topics() == {"t"}
    assert node.log().count("ignores this setting") == 2
    done = ottla("topic", "list", "--bootstrap-server", f"127.0.0.1:{open_port}", "--json")
    assert '"t"' not in done.stdout
    done = ottla("topic", "create", "mine", "--bootstrap-server", f"127.0.0.1:{open_port}")
    assert "AUTHORIZATION_FAILED" in done.stderr
    node.stop()
    # Without its certificates it would accept unauthenticated nodes.
    node.admin_config.parent.rename(node.folder / "elsewhere")
    node.settings["listeners"] = f"PLAINTEXT://127.0.0.1:{open_port}"
    assert "start the node with --secure" in node.refused()


def test_an_open_node_becomes_secure_and_keeps_its_data(node):
    node.settings["listeners"] = f"PLAINTEXT://127.0.0.1:{node.port}"
    assert "listens at PLAINTEXT" in node.start().output()
    assert ottla("topic", "create", "old", "--bootstrap-server", f"127.0.0.1:{node.port}").returncode == 0
    node.stop()
    assert "as SASL_SSL://0.0.0.0:9092" in node.refused("--secure")
    assert "listens at PLAINTEXT" in node.start().output()  # it is as open as before
    node.stop()
    del node.settings["listeners"]
    node.start("--secure")
    assert node.topics() == {"old"}


def test_a_first_start_that_was_interrupted_is_finished_by_the_next(node):
    secure = node.data / "ottla.secure"
    secure.mkdir(parents=True, mode=0o700)
    (secure / "admin.new").write_text("half-way")
    node.start()
    assert 'password="half-way"' in node.admin_config.read_text()
    assert node.topics() == set()


def test_a_lost_admin_password_is_reset_while_the_node_is_stopped(node, tmp_path):
    node.start("--secure")
    node.create("t")
    reset = ("user", "reset", "admin", "--data", node.data)
    assert "Stop it first" in ottla(*reset).stderr
    old = tmp_path / "old.properties"
    old.write_text(node.admin_config.read_text())
    node.stop()
    assert ottla(*reset).returncode == 0
    node.start()
    assert node.topics() == {"t"}
    assert "wrong user or password" in node.topics(old)
    assert "does not belong to a secure node" in ottla("user", "reset", "admin", "--data", tmp_path).stderr


def test_is_bootstrapped_by_one_node_and_joined_by_invitation(node):
    assert "`ottla invite` on one of its nodes" in node.refused("--secure", "--join", "localhost:9093")
    assert "bootstrapped by one node" in node.refused(
        "--secure", "--set", f"controller.quorum.voters=1@127.0.0.1:{node.port},2@127.0.0.1:1"
    )
    assert "expects a host name or address" in node.refused("--name", "a,DNS:b")
    assert not node.admin_config.parent.exists()


@pytest.mark.parametrize("used", ["SCRAM-SHA-512", "SCRAM-SHA-256"])
@pytest.mark.thorough
def test_the_admin_changes_its_own_password(node, tmp_path, used):
    node.start("--secure")
    assert "lock everyone out" in ottla("user", "remove", "admin", "--command-config", node.admin_config).stderr
    (tmp_path / "old").write_text(node.admin_config.read_text().replace("SCRAM-SHA-512", used))
    done = ottla("user", "add", "admin", "--file", tmp_path / "new.properties", "--command-config", tmp_path / "old")
    assert done.returncode == 0, done.stderr
    assert node.topics(tmp_path / "new.properties") == set()
    for mechanism in ("SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"):
        (tmp_path / "old").write_text(node.admin_config.read_text().replace("SCRAM-SHA-512", mechanism))
        assert "wrong user or password" in node.topics(tmp_path / "old")


@pytest.mark.slow
def test_a_new_certificate_needs_no_restart(node):
    node.start("--secure")

    def served():
        return ssl.get_server_certificate(("127.0.0.1", node.port))

    before = served()
    file = node.admin_config.parent / "server.pem"
    whole = file.read_text()
    # Another data directory stands for the operator's own tools.
    other = SecureNode(node.folder / "other")
    other.start("--secure")
    other.stop()
    file.write_text(whole.split("-----BEGIN PRIVATE KEY-----")[0])  # no key: the old one stays
    node.wait_for_line("the old one stays")
    assert served() == before
    file.write_text((other.admin_config.parent / "server.pem").read_text())
    eventually(lambda: served() != before, seconds=30)
    assert served() in file.read_text()
