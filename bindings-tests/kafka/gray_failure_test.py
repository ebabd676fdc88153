"""Nodes that run and are half broken, as real processes (docs/internals/gray-failures.md).

`make stress WHAT=gray` tries every node and every order of stopping, and checks how long clients wait.
"""

import contextlib
import itertools
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

import fetched
import pytest
import suite
from machines import machines
from node import PROGRAM, Nodes
from writers import await_true, others

sys.path.append(str(pathlib.Path(__file__).parents[2] / "cluster/cli/tests"))
from fleet import Fleet, hanging_syncs, shifted_clock, with_environment  # noqa: E402
from node_program import eventually  # noqa: E402

SETTINGS = {"min.insync.replicas": 2, "offsets.topic.num.partitions": 3}
PAUSE_MAX_SECONDS = suite.stress(25, 10)
CASES = list(itertools.product((1, 2, 3), itertools.permutations((1, 2, 3))))  # a node, and an order of stopping


def ottla(address, *words):
    done = subprocess.run([PROGRAM, *words, "--bootstrap-server", address], capture_output=True, text=True, timeout=120)
    return " ".join(done.stdout.split())


def numbers(first, end):
    return "".join(f"{number}\n" for number in range(first, end))


# --- A node that has forgotten


@contextlib.contextmanager
def cluster_with_records(folder, settings=SETTINGS):
    folder.mkdir(exist_ok=True)
    with contextlib.closing(Fleet(folder, settings)) as nodes:
        nodes.start().run("topic", "create", "t", "--partitions", "1")
        nodes.run("produce", "t", input=numbers(0, 300))
        yield nodes


def delete_partition(nodes, node):
    nodes.run("produce", "t", input=numbers(300, 3300))
    yield
    shutil.rmtree(node.data / "t-0")


def delete_metadata(nodes, node):
    nodes.run("produce", "t", input=numbers(300, 3300))
    yield
    shutil.rmtree(node.data / "__cluster_metadata-0")


def restore(nodes, node):
    node.stop()
    shutil.copytree(node.data, node.folder / "copy")
    node.start().await_ready()
    nodes.run("produce", "t", input=numbers(300, 3300))
    yield
    shutil.rmtree(node.data)
    (node.folder / "copy").rename(node.data)


@pytest.mark.parametrize("fault", [delete_partition, delete_metadata, restore])
def test_a_node_that_has_forgotten_loses_no_record(fault, tmp_path):
    for number, (id, order) in enumerate(CASES[:: suite.stress(17, 1)]):
        with cluster_with_records(tmp_path / str(number)) as nodes:
            steps = fault(nodes, nodes[id])
            next(steps)
            for stopping in order:
                nodes[stopping].stop()
            next(steps, None)
            nodes.start()
            assert nodes.run("consume", "t") == numbers(0, 3300), (id, order)
            assert nodes.total("ottla_loss_reports") == 0
            logs = [node.data / "t-0/00000000000000000000.log" for node in nodes]
            assert eventually(lambda: len({log.exists() and log.read_bytes() for log in logs}) == 1)
            assert ("older copy" in ottla(nodes.address, "cluster")) == (fault is restore)


def test_a_voter_keeps_the_metadata_that_a_majority_has_forgotten(tmp_path):
    with cluster_with_records(tmp_path) as nodes:
        nodes[1].stop()
        shutil.copytree(nodes[1].data, tmp_path / "copy")
        nodes[1].start().await_ready()
        nodes[3].stop()
        nodes.run("topic", "create", "late", "--replication-factor", "2")
        nodes.run("produce", "late", input="tea\n")
        nodes[2].stop(), nodes[1].stop()
        shutil.rmtree(nodes[1].data)
        (tmp_path / "copy").rename(nodes[1].data)
        nodes[1].start(), nodes[3].start()
        assert eventually(lambda: "is the controller" in ottla(nodes[3].address, "cluster"))
        assert nodes[2].start().process.wait(60) != 0
        assert f"`ottla quorum recover --data {nodes[2].data}`" in nodes[2].log()

        nodes.close()
        recover = [PROGRAM, "quorum", "recover", "--yes", "--data"]
        recovery = re.search(r"Recovery (\d+)", subprocess.check_output([*recover, nodes[2].data], text=True))[1]
        for node in nodes[1], nodes[3]:
            subprocess.check_output([*recover, node.data, "--follow", recovery])
        nodes.start()
        assert nodes.run("consume", "late") == "tea\n" and nodes.run("consume", "t") == numbers(0, 300)


def test_kills_and_pauses_cause_no_report_of_a_forgetful_node(tmp_path):
    with cluster_with_records(tmp_path) as nodes, echoes(nodes.address, tmp_path, "librdkafka"):
        end = time.monotonic() + suite.count(5, 3600)
        while time.monotonic() < end:
            victims = random.sample(list(nodes), random.choice([1, 1, 2, 3]))
            is_kill = random.random() < 0.7
            for node in victims:
                node.stop(signal.SIGKILL) if is_kill else node.process.send_signal(signal.SIGSTOP)
            time.sleep(random.uniform(0, 2))
            for node in victims:
                node.start() if is_kill else node.process.send_signal(signal.SIGCONT)
            time.sleep(random.uniform(0, 3))
        for node in nodes:
            node.await_ready()
            for report in "is an older copy", "lacks committed records", "gives up records":
                assert report not in node.log()


# --- Clients with their default settings


class Echo:
    """A program of drivers/ that writes numbers to a topic of its own, and prints them as its group reads them."""

    def __init__(self, name, address, folder):
        try:
            command = {
                "librdkafka": lambda: [sys.executable, fetched.SOURCES / "python/echo.py"],
                "java": lambda: fetched.java("Echo", fetched.get("java", again=False)),
                "franz-go": lambda: [fetched.get("go", again=False) / "echo"],
            }[name]()
            environment = os.environ | {"PYTHONPATH": str(fetched.get("python", again=False))}
        except fetched.Missing as missing:
            pytest.skip(str(missing))
        ottla(address, "topic", "create", name, "--partitions", "1")
        ottla(address, "topic", "reassign", name, "--partition", "0", "--replicas", "1,2,3")
        await_true("the leader is node 1", lambda: self.elect(name, address))
        self.name, self.read = name, []
        with open(folder / f"{name}.log", "w") as log:
            self.process = subprocess.Popen(
                [*command, address.split(",")[0], name], stdout=subprocess.PIPE, stderr=log, env=environment
            )
        threading.Thread(target=self.listen, daemon=True).start()

    @staticmethod
    def elect(name, address):
        ottla(address, "topic", "elect", name)
        return f"{name}-0 1 " in ottla(address, "topic", "describe", name)

    def listen(self):
        for line in self.process.stdout:
            self.read.append((time.monotonic(), int(line)))

    def await_more(self):
        count = len(self.read)
        await_true(f"{self.name} reads again", lambda: len(self.read) > count + 10)

    def longest_pause(self):
        times, values = zip(*self.read)
        assert set(values) == set(range(max(values) + 1))  # librdkafka's default producer may write one twice
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def close(self):
        self.process.kill()
        self.process.wait()


@contextlib.contextmanager
def echoes(address, folder, *names):
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(Echo(name, address, folder))) for name in names]
        for client in clients:
            client.await_more()
        yield clients


def expect_failover(address, folder, fault, diagnosis):
    """Node 1 leads the topics, and is the only node that the clients are told of."""
    with echoes(address, folder, "librdkafka", "java", "franz-go") as clients:
        with fault():
            time.sleep(1)
            for client in clients:
                client.await_more()
            await_true(diagnosis, lambda: diagnosis in ottla(address.split(",")[1], "cluster"))
            pauses = {client.name: round(client.longest_pause(), 1) for client in clients}
        print("longest pauses in seconds:", pauses)
        assert max(pauses.values()) <= PAUSE_MAX_SECONDS, pauses
        await_true("the node is back", lambda: ottla(address, "cluster").endswith("Nothing is wrong."))


@pytest.mark.not_sanitized("it preloads a library")
def test_clients_leave_a_leader_whose_syncs_hang(tmp_path):
    flag = tmp_path / "hang"

    @contextlib.contextmanager
    def hang():
        flag.touch()
        yield
        flag.unlink()

    with contextlib.closing(Fleet(tmp_path, SETTINGS)) as nodes:
        nodes[1].before = with_environment(hanging_syncs(flag))
        expect_failover(nodes.start().address, tmp_path, hang, "hangs: a sync has not finished")


@pytest.mark.parametrize("is_one_way", [False, True], ids=["both ways", "one way"])
def test_clients_leave_a_leader_that_is_cut_off(tmp_path, is_one_way):
    with contextlib.ExitStack() as stack:
        made = stack.enter_context(machines(tmp_path, 3))
        nodes = Nodes(tmp_path, SETTINGS | {"ottla.insecure.listeners": "true"}, machines=made)
        stack.enter_context(contextlib.closing(nodes))

        @contextlib.contextmanager
        def cut_off():
            with contextlib.ExitStack() as cuts:
                for id in others(1):
                    cuts.enter_context(made[1].cut(made[id], is_one_way))
                yield

        expect_failover(nodes.address, tmp_path, cut_off, "Node 1 runs, but is cut off")


# --- A clock that is wrong, and a volume that is not mounted


@pytest.mark.not_sanitized("libfaketime and the sanitizer deadlock at the start")
def test_a_node_whose_clock_is_ahead_deletes_nothing(tmp_path):
    often = {"log.retention.check.interval.ms": 100, "offsets.retention.check.interval.ms": 100}
    with cluster_with_records(tmp_path, SETTINGS | often | {"log.initial.task.delay.ms": 0}) as nodes:
        nodes.run("group", "reset", "billing", "t", "--to", "latest")
        nodes[1].stop()
        nodes[1].start(shifted_clock("+8d")).await_ready()
        for node in nodes[2], nodes[3]:  # node 1 takes over what they lead
            node.stop()
            node.start().await_ready()
        assert eventually(lambda: "The clock of node 1 is 8 days ahead" in ottla(nodes.address, "cluster"))
        time.sleep(1)
        assert nodes.run("consume", "t") == numbers(0, 300)
        assert '"lag":0' in nodes.run("group", "describe", "billing", "--json")


def test_the_first_node_bootstraps_no_second_cluster_on_an_empty_volume(tmp_path):
    """The settings are those of docs/operating/clusters.md."""
    with contextlib.closing(Fleet(tmp_path, SETTINGS)) as nodes:
        for node in nodes:
            node.settings["ottla.join"] = node.settings.pop("controller.quorum.bootstrap.servers")
        join, nodes[1].settings["ottla.join"] = nodes[1].settings["ottla.join"], ""
        nodes.start().run("produce", "t", input="tea\n")
        nodes[1].settings["ottla.join"] = join
        for node in nodes:
            node.stop()
        nodes[1].data = tmp_path / "unmounted"
        nodes[1].start()
        assert eventually(lambda: "waits for a node of the cluster" in nodes[1].log()) and not nodes[1].is_ready()
        nodes[2].start(), nodes[3].start()
        nodes[1].await_ready()
        assert nodes.run("consume", "t") == "tea\n"
