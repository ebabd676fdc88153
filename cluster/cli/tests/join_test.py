"""`ottla node --join`: what people see who start several nodes on one machine."""

import re
import signal
import socket
import subprocess

import pytest
from harness.cli import OTTLA
from harness.node import READY, reserved_port
from harness.raw_client import RawClient, batch
from harness.waiting import eventually


class Shell:
    """Nodes that were started in one folder, each as people do it."""

    def __init__(self, folder):
        self.folder = folder
        self.nodes = []

    def start(self, *arguments):
        log = open(self.folder / f"log-{len(self.nodes)}", "w+")
        process = subprocess.Popen(
            [OTTLA, "node", *arguments], cwd=self.folder, stdout=subprocess.PIPE, stderr=log, text=True
        )
        process.log = log
        self.nodes.append(process)
        return process


def ready(process):
    """From the node's ready line: its id, its port, and its data."""
    line = process.stdout.readline()
    found = READY.fullmatch(line)
    assert found, f"printed {line!r} and {log_of(process)}"
    return int(found[1]), int(found[2]), found[3]


def log_of(process):
    process.log.seek(0)
    return process.log.read()


def await_log(process, pattern):
    eventually(lambda: re.search(pattern, log_of(process)) or process.poll() is not None, lambda: log_of(process), 30)
    assert re.search(pattern, log_of(process)), log_of(process)


@pytest.fixture
def shell(tmp_path):
    it = Shell(tmp_path)
    yield it
    for process in it.nodes:
        if process.poll() is None:
            process.send_signal(signal.SIGKILL)
        process.wait(20)
        process.stdout.close()
        process.log.close()


FREE_PORT = ("--set", "listeners=PLAINTEXT://127.0.0.1:0")


def test_three_nodes_share_a_folder_and_find_their_data_again(shell):
    first_node = shell.start(*FREE_PORT)
    number, port, data = ready(first_node)
    assert (number, data) == (1, "ottla-data")
    await_log(first_node, "bootstrapped a cluster")
    join = ("--join", f"localhost:{port}")
    joiners = [shell.start(*join), shell.start(*join)]
    started = [ready(joiner) for joiner in joiners]
    assert sorted((number, data) for number, _, data in started) in (
        [(2, "ottla-data-2"), (3, "ottla-data-3")],
        [(2, "ottla-data-3"), (3, "ottla-data-2")],
    )
    for joiner in joiners:
        await_log(joiner, r'"joined a cluster" cluster=\S+ node=\d voters=(1|"1, 2, 3") data=')
    assert any('voters="1, 2, 3"' in log_of(joiner) for joiner in joiners), (
        "the last one is ready only when all three are voters"
    )
    # The same command brings a node back, also while the first node is down.
    first_node.kill()
    first_node.wait()
    joiners[0].kill()
    joiners[0].wait()
    first_node = shell.start("--set", f"listeners=PLAINTEXT://127.0.0.1:{port}")
    assert ready(first_node)[0] == 1
    again = shell.start(*join)
    assert ready(again)[::2] == started[0][::2]
    await_log(again, "rejoined its cluster")
    with RawClient(started[1][1]) as client:
        assert client.create_topic("t") == 0


def test_logs_what_it_waits_for(shell):
    with socket.socket() as unresponsive, socket.socket() as free:
        unresponsive.bind(("127.0.0.1", 0))
        free.bind(("127.0.0.1", 0))
        unresponsive.listen()
        nobody = free.getsockname()[1]
        process = shell.start("--join", f"localhost:{nobody},localhost:{unresponsive.getsockname()[1]}")
        await_log(
            process,
            f"waiting for a node .*localhost:{nobody}: Connection refused; localhost.*(no response|answer|respond)",
        )
        process.terminate()
        assert process.wait(20) == 0


def test_logs_that_the_address_is_another_programs(shell):
    with socket.socket() as other_program:
        other_program.bind(("127.0.0.1", 0))
        other_program.listen()
        process = shell.start("--join", f"localhost:{other_program.getsockname()[1]}")
        for _ in range(20):
            caller, _ = other_program.accept()
            caller.sendall(b"-ERR unknown command\r\n")
            caller.close()
        await_log(process, "does not speak the protocol between nodes")


def test_refuses_data_of_another_cluster(shell):
    first, second = shell.start(*FREE_PORT), shell.start(*FREE_PORT, "--set", "log.dirs=other")
    ports = [ready(first)[1], ready(second)[1]]
    joiner = shell.start("--join", f"localhost:{ports[0]}")
    assert ready(joiner)[2] == "ottla-data-2"
    joiner.terminate()
    joiner.wait(20)
    joiner = shell.start("--join", f"localhost:{ports[1]}")
    assert joiner.wait(20) == 1
    assert re.search(
        r"the node at localhost:\d+ belongs to cluster \S+, but the data in ottla-data-2 belongs to cluster",
        log_of(joiner),
    )
    assert "find out which has your records before you remove anything" in log_of(joiner)


def test_a_node_that_names_its_id_leaves_the_data_of_others_alone(shell):
    join = ("--join", f"localhost:{ready(shell.start(*FREE_PORT))[1]}")
    second = shell.start(*join)
    assert ready(second)[::2] == (2, "ottla-data-2")
    second.terminate()
    second.wait(20)
    assert ready(shell.start(*join, "--set", "node.id=3"))[::2] == (3, "ottla-data-3")
    assert ready(shell.start(*join, "--set", "node.id=2"))[::2] == (2, "ottla-data-2")


@pytest.mark.slow
def test_a_node_with_a_duplicate_id_names_the_other_node(shell):
    port = ready(shell.start(*FREE_PORT))[1]
    original = ready(shell.start("--join", f"localhost:{port}"))
    duplicate = shell.start("--join", f"localhost:{port}", "--set", f"node.id={original[0]}")
    assert duplicate.wait(40) == 1
    assert "is the address right" not in log_of(duplicate)
    assert re.search(
        r"two nodes have the id 2\. The one at 127\.0\.0\.1:\d+ is running, so the one at 127\.0\.0\.1:\d+ cannot",
        log_of(duplicate),
    )


@pytest.mark.parametrize(
    "voters", ["controller.quorum.bootstrap.servers=localhost:{}", "controller.quorum.voters=1@localhost:{}"]
)
@pytest.mark.thorough
def test_kafkas_files_for_separate_roles(shell, voters):
    port = reserved_port()
    both = f"{voters.format(port)}\ncontroller.listener.names=CONTROLLER\ninter.broker.listener.name=PLAINTEXT\n"
    (shell.folder / "controller.properties").write_text(
        f"process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://localhost:{port}\n"
        f"advertised.listeners=CONTROLLER://localhost:{port}\nlog.dirs=controller\n" + both
    )
    (shell.folder / "broker.properties").write_text(
        "process.roles=broker\nnode.id=2\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs=broker\n" + both
    )
    broker = shell.start("--config", "broker.properties")
    await_log(broker, "waiting for a node of the cluster to join")
    controller = shell.start("--config", "controller.properties")
    assert re.match(
        rf"ottla \S+: node 1 listens at CONTROLLER://localhost:{port}, metrics at \S+, data in controller",
        controller.stdout.readline(),
    )
    number, clients, _ = ready(broker)
    assert number == 2
    await_log(broker, '"joined a cluster" .* node=2 voters=1 ')
    with RawClient(clients) as client:
        assert client.create_topic("t") == 0
        assert client.produce("t", batch([b"x"])) == (0, 0)
    assert broker.terminate() or broker.wait(20) == 0
    assert controller.terminate() or controller.wait(20) == 0


def test_a_file_that_names_other_voters_harms_nobody(shell):
    first_node = shell.start(*FREE_PORT)
    port, own = ready(first_node)[1], reserved_port()
    voters = f"controller.quorum.voters=1@localhost:{port},9@localhost:{own}"
    listeners = f"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{own}"
    other = shell.start("--set", "node.id=9", "--set", voters, "--set", listeners, "--set", "log.dirs=nine")
    assert ready(other)[0] == 9
    await_log(other, '"joined a cluster" .* voters=1 ')
    with RawClient(port) as client:
        assert client.create_topic("t") == 0
