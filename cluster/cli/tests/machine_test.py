"""`ottla node --nodes`: several nodes on a machine, each on a thread of one process."""

import collections
import json
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import urllib.request

import pytest
from harness.cli import OTTLA, ottla, output_of
from harness.node import Node, reserved_port
from harness.raw_client import RawClient, batch
from harness.waiting import eventually

pytestmark = pytest.mark.thorough


class Machine(Node):
    """`ottla node --nodes COUNT`."""

    def __init__(self, folder, count, words):
        settings = {
            "ottla.machine": folder.name,
            "listeners": "PLAINTEXT://127.0.0.1:0",
            "ottla.metrics.listener": None,
        }
        super().__init__(folder, settings)
        self.count, self.words = count, words

    @property
    def at(self):
        return ["--bootstrap-server", self.address]

    @property
    def addresses(self):
        return re.findall(r"(?:PLAINTEXT|SASL_SSL)://([\d.]+:\d+)", self.output())

    def command(self, *words):
        return super().command("--nodes", str(self.count), *self.words, *words)

    def is_listening(self):
        is_listening = super().is_listening()
        assert not is_listening or re.match(rf"ottla \S+: {self.count} nodes? listen", self.output()), self.output()
        return is_listening

    def refused(self, *words, code=1):
        done = subprocess.run(self.command(*words), capture_output=True, text=True, timeout=60)
        assert (done.returncode, done.stdout) == (code, ""), done.stderr
        return done.stderr

    def loop_threads(self):
        names = (path.read_text().strip() for path in pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/comm"))
        return sorted(name for name in names if name.startswith("ottla-node"))


@pytest.fixture
def machine(tmp_path):
    made = []

    def make(name, count, *words):
        made.append(Machine(tmp_path / name, count, words))
        return made[-1]

    yield make
    for each in made:
        each.kill()


def describe(*at):
    return json.loads(output_of("cluster", "--json", *at))


def voters(cluster):
    return [node for node in cluster["nodes"] if {"controller", "voter"} & set(node["roles"])]


def produce(topic, values, *at):
    text = "".join(f"{value}\n" for value in values)
    done = subprocess.run([OTTLA, "produce", topic, *at], input=text, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr


def consume(topic, *at):
    done = ottla("consume", topic, *at)
    assert done.returncode == 0, done.stderr
    return sorted(int(line) for line in done.stdout.splitlines())


def test_the_nodes_of_a_machine_share_the_work_and_find_their_data_again(machine):
    alpha = machine("alpha", 2, "--set", "ottla.metrics.listener=127.0.0.1:0").start()
    assert alpha.loop_threads() == ["ottla-node-1", "ottla-node-2"]
    output_of("topic", "create", "t", "--partitions", "8", *alpha.at)
    produce("t", range(100), *alpha.at)
    output_of("group", "reset", "readers", "t", "--to", "earliest", *alpha.at)
    cluster = describe(*alpha.at)
    assert collections.Counter(each["leader"] for each in cluster["partitions"] if each["topic"] == "t") == {1: 4, 2: 4}
    assert {len(each["replicas"]) for each in cluster["partitions"]} == {1}, "a second replica here would not help"
    assert cluster["problems"] == []
    assert re.search(r"MACHINE\n.* alpha\n.* alpha\n", output_of("cluster", *alpha.at))
    pages = [urllib.request.urlopen(url).read().decode() for url in re.findall(r"http://\S+/metrics", alpha.output())]
    assert [re.search(r"^ottla_links (\d+)", page, re.M)[1] for page in pages] == ["1", "1"]
    assert alpha.stop() == 0
    assert "level=warn" not in alpha.log() and all(
        re.search(" self=| folder=", line) for line in alpha.log().splitlines()
    )
    assert "msg=stopped self=1" in alpha.log() and "msg=stopped self=2" in alpha.log()

    assert consume("t", *alpha.start().at) == list(range(100))
    alpha.stop(signal.SIGKILL)
    alpha.count = 3
    assert consume("t", *alpha.start().at) == list(range(100))
    assert alpha.loop_threads() == ["ottla-node-1", "ottla-node-2", "ottla-node-3"]
    assert len(voters(describe(*alpha.at))) == 1
    assert alpha.stop() == 0
    alpha.count = 2
    assert "holds the data of at least 3 nodes" in alpha.refused()
    as_dev = ottla(
        "node", "--dev", "3", "--set", f"log.dirs={alpha.data}", "--set", "listeners=PLAINTEXT://127.0.0.1:0"
    )
    assert as_dev.returncode == 1 and "that was run with --nodes or --join" in as_dev.stderr, as_dev.stderr
    alpha.count = 3
    shutil.rmtree(alpha.data / "node-1")
    assert "must not bootstrap a second cluster" in alpha.refused()


def test_a_single_node_becomes_the_first_of_several(machine, node, tmp_path):
    single = node()
    produce("t", range(10), "--bootstrap-server", f"127.0.0.1:{single.port}")
    assert single.stop() == 0
    alpha = machine("alpha", 2)
    (tmp_path / "data").rename(alpha.data)
    assert "or move the data into its subfolder node-1" in alpha.refused()
    alpha.data.rename(tmp_path / "node-1")
    alpha.data.mkdir()
    (tmp_path / "node-1").rename(alpha.data / "node-1")
    assert consume("t", *alpha.start().at) == list(range(10))


def test_a_cluster_of_three_machines_survives_the_loss_of_one(machine):
    alpha = machine("alpha", 2).start()
    output_of("topic", "create", "early", "--partitions", "4", *alpha.at)
    beta = machine("beta", 2, "--join", alpha.addresses[1]).start()
    assert "There are two machines, and node 1 must stay up" in output_of("cluster", *alpha.at)
    assert "There are two machines" in output_of("quorum", *alpha.at)
    gamma = machine("gamma", 2, "--join", alpha.addresses[0]).start()
    assert gamma.loop_threads() == ["ottla-node-5", "ottla-node-6"]
    output_of("topic", "create", "late", "--partitions", "12", *alpha.at)
    eventually(lambda: {len(each["isr"]) for each in describe(*beta.at)["partitions"]} == {3})
    cluster = describe(*beta.at)
    names = {node["id"]: node["machine"] for node in cluster["nodes"]}
    assert sorted(node["machine"] for node in voters(cluster)) == ["alpha", "beta", "gamma"]
    for partition in cluster["partitions"]:
        assert sorted(names[id] for id in partition["replicas"]) == ["alpha", "beta", "gamma"]

    produce("late", range(100), *beta.at)
    alpha.stop(signal.SIGKILL)
    produce("late", range(100, 200), *beta.at)
    alpha.start("--join", beta.addresses[0])
    eventually(lambda: describe(*beta.at)["problems"] == [])
    assert beta.stop() == 0
    assert consume("late", *alpha.at) == list(range(200))


def test_a_machine_with_the_only_voter_hands_all_its_partitions_over(machine):
    alpha = machine("alpha", 3).start()
    beta = machine("beta", 2, "--join", alpha.addresses[0]).start()
    output_of("topic", "create", "t", "--partitions", "10", *alpha.at)
    assert alpha.stop() == 0
    assert re.findall(r"msg=stopped self=(\d)", alpha.log())[-1] == "1"
    accepted = []
    for address in beta.addresses:
        with RawClient(int(address.split(":")[1])) as client:
            accepted += [index for index in range(10) if client.produce("t", batch([b"x"]), partition=index)[0] == 0]
    assert sorted(accepted) == list(range(10))
    assert "waiting for a node of the cluster" not in beta.log(), "a node that joins asks the controller for its id"


def test_machines_bootstrap_a_cluster_together(machine):
    ports = {id: reserved_port(4) for id in (10, 20, 30)}
    quorum = "controller.quorum.voters=" + ",".join(f"{id}@127.0.0.1:{port + 1}" for id, port in ports.items())
    machines = [
        machine(
            f"m{id}",
            2,
            *("--set", f"node.id={id}", "--set", quorum, "--set", "controller.listener.names=CONTROLLER"),
            *("--set", f"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{port + 1}"),
        )
        for id, port in ports.items()
    ]
    for _ in range(2):
        for host in [host.launch() for host in machines]:
            eventually(host.is_listening, host.log)
        eventually(lambda: describe(*machines[0].at)["problems"] == [])
        cluster = describe(*machines[0].at)
        assert {node["id"]: node["address"] for node in cluster["nodes"]} == {
            id + index: f"127.0.0.1:{port + 2 * index}" for id, port in ports.items() for index in (0, 1)
        }
        assert [node["id"] for node in voters(cluster)] == [10, 20, 30]
        for host in machines:
            host.process.terminate()
        for host in machines:
            host.process.communicate(timeout=30)
            assert host.process.returncode == 0
    machines[0].count = 11
    assert "have the ids 10 to 20" in machines[0].refused(code=2)


def test_one_invitation_admits_all_nodes_of_a_machine(machine, tmp_path):
    def listeners():
        return "--set", f"listeners=SASL_SSL://127.0.0.1:{reserved_port(6)}"

    alpha = machine("alpha", 2, *listeners()).start("--secure")
    config = alpha.data / "node-1/ottla.secure/admin.properties"
    assert f"the admin's credentials in {config}" in alpha.output()
    admin = ["--command-config", str(config)]
    invited = ottla("invite", "--data", str(alpha.data), "--file", str(tmp_path / "token"))
    assert invited.returncode == 0, invited.stderr
    beta = machine("beta", 2, *listeners(), *invited.stdout.split()[2:]).start()
    output_of("topic", "create", "t", "--partitions", "8", *admin)
    produce("t", range(100), *admin)
    assert sorted(node["leaderCount"] for node in describe(*admin)["nodes"]) == [2, 2, 2, 2]
    assert (beta.stop(), alpha.stop()) == (0, 0)

    alpha.count = 3
    alpha.start()
    beta.start()
    assert alpha.loop_threads() == ["ottla-node-1", "ottla-node-2", "ottla-node-5"]
    assert consume("t", *admin) == list(range(100))
    assert all(
        node.joinpath("ottla.secure/node.pem").exists() for host in (alpha, beta) for node in host.data.iterdir()
    )


def test_the_process_ends_when_one_of_its_nodes_fails(machine):
    port = reserved_port(3)
    alpha = machine("alpha", 2, "--set", f"listeners=PLAINTEXT://127.0.0.1:{port}")
    with socket.create_server(("127.0.0.1", port + 2)):
        errors = alpha.refused()
    assert "msg=stopped self=1" in errors
    assert errors.splitlines()[-1].startswith(f"ottla: node-2: listener PLAINTEXT: cannot bind 127.0.0.1:{port + 2}")


def test_a_signal_stops_nodes_that_wait_for_their_cluster(machine):
    alpha = machine("alpha", 2, "--join", f"127.0.0.1:{reserved_port()}").launch()
    eventually(lambda: "waiting for a node of the cluster" in alpha.log())
    assert alpha.stop() == 0


@pytest.mark.parametrize(
    ("words", "why"),
    [
        (["--dev", "2"], "excludes"),
        (["--set", "process.roles=controller"], "the nodes of --nodes are brokers"),
        (["--set", "listeners=A://127.0.0.1:9092,B://127.0.0.1:9094"], "port 9094 would be used twice"),
        (["--set", "listeners=PLAINTEXT://127.0.0.1:65535"], "leaves none for the other nodes"),
    ],
)
def test_settings_that_cannot_be_divided_are_refused(machine, words, why):
    assert why in machine("alpha", 2).refused(*words, code=2)
