"""Runs the commands of cluster/MANUAL.md as they are written, in a network of their own where all ports are free."""

import os
import re
import shlex
import signal
import subprocess
import sys
import time

import pytest
from readme_test import PROGRAM, ROOT, shown_blocks

PAGE = "cluster/MANUAL.md"
LONGEST_SECONDS = 60
# Makes 127.0.0.1 and its neighbours reachable, as they are outside.
LOOPBACK_UP = "import fcntl, socket, struct; fcntl.ioctl(socket.socket(), 0x8914, struct.pack('16sh14x', b'lo', 1))"
MACHINES = {"alpha": "127.0.0.2", "beta": "127.0.0.3", "gamma": "127.0.0.4"}


class Network:
    """Commands that run in it reach only each other."""

    def __init__(self, folder):
        self.folder = folder
        self.nodes = []
        self.holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo; exec sleep 1000"],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        if self.holder.stdout.readline() == "":
            pytest.skip("this machine cannot make a network of its own: " + self.holder.stderr.read().strip())
        self.run([sys.executable, "-c", LOOPBACK_UP])

    def inside(self, command):
        return ["nsenter", f"--net=/proc/{self.holder.pid}/ns/net", *command]

    def run(self, command):
        environment = {**os.environ, "PATH": f"{PROGRAM.parent}:{os.environ['PATH']}"}
        done = subprocess.run(
            self.inside(command),
            cwd=self.folder,
            env=environment,
            capture_output=True,
            text=True,
            timeout=LONGEST_SECONDS,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    def start(self, command, *variables):
        """Starts a node, and waits until it is ready."""
        words = command.split()
        assert words[:2] == ["ottla", "node"]
        log = open(self.folder / f"log-{len(self.nodes)}", "w")
        node = subprocess.Popen(
            self.inside(["env", *variables, PROGRAM, *words[1:]]),
            cwd=self.folder,
            stdout=subprocess.PIPE,
            stderr=log,
            text=True,
        )
        self.nodes.append(node)
        assert "ready after" in node.stdout.readline(), (self.folder / log.name).read_text()

    def close(self):
        for node in self.nodes:
            node.kill()
            node.wait()
        self.holder.kill()
        self.holder.wait()


@pytest.fixture
def network(tmp_path):
    it = Network(tmp_path)
    yield it
    it.close()


def plain(output):
    """Without what differs from cluster to cluster."""
    return re.sub(r"Cluster \S{22}", "Cluster ID", output)


def check(network, command, output):
    end = time.monotonic() + LONGEST_SECONDS
    while plain(printed := network.run(command.split())) != plain(output) and time.monotonic() < end:
        time.sleep(0.1)  # the queried node may lag behind the controller
    assert plain(printed) == plain(output)


def commands():
    return [
        (command, output.strip("\n") + "\n" if output.strip() else "")
        for block in shown_blocks(PAGE)
        for command, output in block
    ]


def test_three_nodes_on_one_machine(network):
    [first, second, third, cluster] = commands()[:4]
    for command, _ in (first, second, third):
        network.start(command)
    check(network, *cluster)
    [remove] = [shown for shown in commands() if shown[0].startswith("ottla quorum")]
    network.nodes[2].send_signal(signal.SIGKILL)
    check(network, *remove)
    [replacement] = [command for command, _ in commands() if "node.id=3" in command]
    network.start(replacement)
    end = time.monotonic() + LONGEST_SECONDS
    while "Nothing is wrong" not in (printed := network.run(["ottla", "cluster"])):
        assert time.monotonic() < end, printed
        time.sleep(0.5)


def settings_files():
    return re.findall(r"```properties\n(.*?)```", (ROOT / PAGE).read_text(encoding="utf-8"), re.S)


def test_three_nodes_on_three_machines(network):
    settings = settings_files()[0]
    for name, address in MACHINES.items():
        own = settings.replace("alpha", address).replace("/var/lib/ottla", f"{network.folder}/{name}")
        (network.folder / f"{name}.properties").write_text(own)
    starts = [command for command, _ in commands() if "--config" in command]
    assert len(starts) == 3
    for command in starts:
        network.start(re.sub(r"alpha(?=:)", MACHINES["alpha"], command))
    text = network.run(["ottla", "cluster", "--bootstrap-server", f"{MACHINES['gamma']}:9092"])
    assert "3 nodes" in text and all(f"{address}:9092" in text for address in MACHINES.values())


def shell_lines():
    return [
        shlex.split(line)
        for line in re.findall(r"```sh\n(ottla .*?)\n```", (ROOT / PAGE).read_text(encoding="utf-8"), re.S)
    ]


def test_a_secure_cluster(network):
    node, add, invite, _ = shell_lines()
    network.start(" ".join(node).replace("alpha", "127.0.0.1"))
    for _ in range(2):
        token, command = network.run(invite).split(" ", 1)
        network.start(command + " --name 127.0.0.1", token)
    assert "3 nodes" in network.run(["ottla", "cluster"])
    for topic in ("orders.eu", "salaries"):
        network.run(["ottla", "topic", "create", topic])
    network.run(add)
    listed = network.run(["ottla", "topic", "list", "--command-config", "billing.properties"])
    assert "orders.eu" in listed
    assert "salaries" not in listed


def test_a_node_with_its_own_tls_and_sasl_settings(network):
    certificate = ROOT / "cluster/net/tests/testdata/localhost.pem"
    settings = settings_files()[1].replace("SASL_SSL://alpha", "SASL_SSL://127.0.0.1")
    settings = settings.replace("/etc/ottla/alpha.pem", str(certificate)).replace(
        "/var/lib/ottla", f"{network.folder}/data"
    )
    (network.folder / "alpha.properties").write_text(settings)
    network.start("ottla node --config alpha.properties")
    network.run(["ottla", "topic", "create", "orders.eu"])
    network.run(["ottla", "topic", "create", "salaries"])
    *_, add = shell_lines()
    network.run([*(word.replace("alpha", "127.0.0.1") for word in add), "--trust", str(certificate)])
    listed = network.run(["ottla", "topic", "list", "--command-config", "billing.properties"])
    assert "orders.eu" in listed
    assert "salaries" not in listed


def test_every_command_is_tested():
    assert len(commands()) == 9
