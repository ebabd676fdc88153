"""`ottla quorum recover`: two of three nodes are lost for good, and the third has the data."""

import os
import pty
import signal
import subprocess

import pytest
from harness.cli import OTTLA
from harness.waiting import eventually

pytestmark = pytest.mark.thorough


def recover(data, *words, stdin=subprocess.DEVNULL):
    """The exit code, and all that the command has printed, on one line."""
    command = [OTTLA, "quorum", "recover", "--data", data, *words]
    done = subprocess.run(command, stdin=stdin, capture_output=True, text=True, timeout=60)
    return done.returncode, " ".join((done.stdout + done.stderr).split())


def refusal(data, *words, **options):
    code, text = recover(data, *words, **options)
    assert code == 1, text
    return text


def answered(data, answer):
    keyboard, terminal = pty.openpty()
    with open(keyboard, "wb", 0), open(terminal, "rb", 0):
        os.write(keyboard, answer)
        return recover(data, stdin=terminal)


def files(folder, pattern="*"):
    return {path: path.read_bytes() for path in folder.rglob(pattern) if path.is_file()}


def is_shut_out(node):
    records = files(node.data / "orders-0", "*.log")
    assert node.launch().process.wait(30) != 0
    assert records and files(node.data / "orders-0", "*.log") == records
    return "ottla quorum recover --follow 2000000003" in " ".join(node.log().split())


def test_the_survivor_serves_its_records_and_the_cluster_grows_again(fleet, tmp_path):
    nodes = fleet().start()
    survivor = nodes[3]
    nodes.run("topic", "create", "orders", "--partitions", "1")
    nodes.run("produce", "orders", input="tea\n")
    nodes.run("backup", tmp_path / "archive")
    assert "is in use; stop its node first" in refusal(survivor.data, "--yes")
    survivor.stop(signal.SIGKILL)
    assert "other voters still accept connections: nodes 1 and 2." in refusal(survivor.data, "--yes")
    assert recover(survivor.data, "--force", "--dry-run")[0] == 0
    nodes[1].stop(signal.SIGKILL), nodes[2].stop(signal.SIGKILL)

    before = files(survivor.data)
    code, text = recover(survivor.data, "--dry-run")
    assert code == 0 and "The quorum loses nodes 1 and 2." in text and "in the ISR or ELR of 1 partition." in text
    assert "pass --yes" in refusal(survivor.data)
    assert answered(survivor.data, b"no\n")[0] == 1
    assert files(survivor.data) == before
    code, text = answered(survivor.data, b"yes\n")
    assert code == 0 and "Recovery 2000000003 has made node 3 the only voter." in text
    remedy = ("config", "set", "node", "all", "min.insync.replicas=1")
    assert " ".join(remedy) in text
    assert before.keys() <= files(survivor.data).keys()
    code, text = recover(survivor.data, "--yes")
    assert code == 0 and text.startswith("There is nothing to recover: node 3 is already the only voter")

    survivor.start().await_ready()
    assert "starting as the only voter after a forced recovery" in survivor.log()
    assert survivor.metrics()["ottla_quorum_recovery_id"] == 2000000003
    nodes.run(*remedy)
    nodes.run("produce", "orders", input="milk\n")
    assert is_shut_out(nodes[1]), nodes[1].log()
    assert nodes.run("consume", "orders") == "tea\nmilk\n"

    nodes[1].wipe()
    assert "is not the id of a recovery" in refusal(nodes[2].data, "--follow", "3", "--yes")
    assert recover(nodes[2].data, "--follow", "2000000003", "--yes")[0] == 0
    nodes[1].launch(), nodes[2].launch()
    nodes[1].await_ready(), nodes[2].await_ready()
    eventually(lambda: "Nothing is wrong" in nodes.run("cluster", check=False).stdout)
    assert "1 topic, 2 offsets" in nodes.run("backup", tmp_path / "archive")
    survivor.stop()
    assert nodes.run("consume", "orders") == "tea\nmilk\n"


def test_a_secure_cluster_is_recovered_by_a_node_with_the_ca_keys(fleet, tmp_path):
    (tmp_path / "secret").write_text("a" * 32 + "\n")
    (tmp_path / "password").write_text("the admin's password\n")
    settings = {"ottla.bootstrap.secret.file": tmp_path / "secret", "ottla.admin.password.file": tmp_path / "password"}
    nodes = fleet(settings).start()
    survivor = nodes[3]
    admin = ("--command-config", nodes[1].data / "ottla.secure/admin.properties")
    key = survivor.data / "ottla.secure/nodes-authority.pem"
    eventually(key.exists)
    nodes.run("topic", "create", "orders", "--partitions", "1", "--replication-factor", "3", *admin)
    nodes.run("produce", "orders", *admin, input="tea\n")
    for node in (survivor, nodes[1], nodes[2]):
        node.stop(signal.SIGKILL)

    key.rename(tmp_path / "key")
    assert "node 3 lacks the CA keys" in refusal(survivor.data, "--yes")
    (tmp_path / "key").rename(key)
    assert recover(survivor.data, "--yes")[0] == 0
    survivor.start().await_ready()
    assert is_shut_out(nodes[2]), nodes[2].log()
    nodes[2].wipe()
    nodes[2].start().await_ready()
    assert nodes.run("consume", "orders", *admin) == "tea\n"


def test_a_directory_without_a_node_is_refused_and_stays_empty(tmp_path):
    assert "--data: " in refusal(tmp_path / "nowhere", "--yes")
    assert "has no metadata log" in refusal(tmp_path, "--yes")
    assert list(tmp_path.iterdir()) == []
