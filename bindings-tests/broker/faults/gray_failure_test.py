"""Nodes that run and are half broken, as real processes (docs/internals/gray-failures.md).

`make stress-gray` tries every node and every order of stopping, and checks how long clients wait.
"""

import collections
import contextlib
import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

import pytest
import suite
from harness import fetched
from harness.fleet import Fleet, StaticFleet
from harness.loop_disks import loop_disks
from harness.machines import machines
from harness.node import PROGRAM
from harness.preloads import hanging_syncs, shifted_clock, with_environment
from harness.protocol import Connection
from harness.waiting import eventually
from harness.writers import Counter, others

SETTINGS = {"min.insync.replicas": 2, "offsets.topic.num.partitions": 3}
PAUSE_MAX_SECONDS = suite.stress(25, 10)
CASES = list(itertools.product((1, 2, 3), itertools.permutations((1, 2, 3))))  # a node, and an order of stopping
CLIENTS = ["librdkafka", "java", "franz-go"]
# What the log and the metrics of a node show if it, or another one, has forgotten something.
REPORTS = [
    "a partition directory is missing",
    "the metadata log is missing",
    "a data directory is an older copy",
    "the leader lacks committed records",
    "lacks records that were committed here",
    "truncated a log below its high watermark",
    "a replica is discarding records",
    "records are lost, but the rest",
    "elected a leader that may lack acknowledged records",
]
REPORT_METRICS = [
    "ottla_directories_restored",
    "ottla_replicas_damaged_total",
    "ottla_truncations_refused_total",
    "ottla_loss_reports",
]

# The faulty node, and whether it is the controller. None leaves that to chance, which takes no time.
for_each_node = pytest.mark.parametrize(
    "id, is_controller", suite.stress([(1, None)], [(1, True), (2, False), (3, False)])
)


def ottla(address, *words):
    done = subprocess.run([PROGRAM, *words, "--bootstrap-server", address], capture_output=True, text=True, timeout=120)
    return " ".join(done.stdout.split())


def numbers(first, end):
    return "".join(f"{number}\n" for number in range(first, end))


def described(address):
    return json.loads(ottla(address, "cluster", "--partitions", "--json"))


def of_partitions(address, field):
    """(topic, partition) -> that field."""
    return {(each["topic"], each["partition"]): each[field] for each in described(address)["partitions"]}


def make_leader(address, id, topic, partition=0):
    replicas = ",".join(map(str, [id, *others(id)]))
    ottla(address, "topic", "reassign", topic, "--partition", str(partition), "--replicas", replicas)

    def elect():
        ottla(address, "topic", "elect", topic)
        return of_partitions(address, "leader").get((topic, partition)) == id

    eventually(elect, f"node {id} leads {topic}")


def place_controller(nodes, id, is_controller):
    """Pauses one controller after the other, until the node has the role that it should have."""

    def is_placed():
        cluster = described(nodes.address)
        controller = cluster["controllerId"]
        if controller not in (1, 2, 3) or any(node["state"] != "up" for node in cluster["nodes"]):
            return False
        if (controller == id) == is_controller:
            return True
        nodes[controller].process.send_signal(signal.SIGSTOP)
        time.sleep(3)
        nodes[controller].process.send_signal(signal.SIGCONT)
        time.sleep(1)

    if is_controller is not None:
        eventually(is_placed, "the controller is the right node")


# --- A node that has forgotten


def logged_reports(node):
    """Those of all its incarnations, because each start appends to the log."""
    log = node.log()
    return [report for report in REPORTS if report in log]


def counted_reports(node):
    """Those of this incarnation."""
    metrics = node.metrics()
    return [name for name in REPORT_METRICS if metrics[name] > 0]


@contextlib.contextmanager
def cluster_with_records(folder, settings=SETTINGS):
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
    report = {
        delete_partition: "a partition directory is missing",
        delete_metadata: "the metadata log is missing",
        restore: "a data directory is an older copy",
    }[fault]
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
            eventually(lambda: len({log.exists() and log.read_bytes() for log in logs}) == 1)
            assert ("older copy" in ottla(nodes.address, "cluster")) == (fault is restore)
            assert report in logged_reports(nodes[id])
            assert ("ottla_directories_restored" in counted_reports(nodes[id])) == (fault is restore)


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
        nodes[1].launch(), nodes[3].launch()
        eventually(lambda: "is the controller" in ottla(nodes[3].address, "cluster"))
        assert nodes[2].launch().process.wait(60) != 0
        assert f"`ottla quorum recover --data {nodes[2].data}`" in nodes[2].log()
        assert "lacks records that were committed here" in logged_reports(nodes[2])

        nodes.close()
        recover = [PROGRAM, "quorum", "recover", "--yes", "--data"]
        recovery = re.search(r"Recovery (\d+)", subprocess.check_output([*recover, nodes[2].data], text=True))[1]
        for node in nodes[1], nodes[3]:
            subprocess.check_output([*recover, node.data, "--follow", recovery])
        nodes.start()
        assert nodes.run("consume", "late") == "tea\n" and nodes.run("consume", "t") == numbers(0, 300)


def interrupt(fault, victims, disks):
    for node in victims:
        node.process.send_signal(signal.SIGKILL if fault == "kills" else signal.SIGSTOP)
    if fault == "power cuts":  # the nodes are paused, or they would tell the others that their disks have failed
        for node in victims:
            disks[node.id - 1].cut_power()
    time.sleep(random.uniform(0, 2))
    for node in victims:
        if fault == "pauses":
            node.process.send_signal(signal.SIGCONT)
            continue
        assert node.stop(signal.SIGKILL) == -signal.SIGKILL, node.log()[-3000:]
        if fault == "power cuts":
            disks[node.id - 1].reboot()
        node.launch()


def test_kills_and_pauses_cause_no_report_of_a_forgetful_node(tmp_path, confluent):
    """Nor do power cuts. Each fault hits one, two or all nodes, which may still be recovering from the last one."""
    program = PROGRAM.read_bytes()
    assert [report for report in REPORTS if report.encode() not in program] == []
    with contextlib.ExitStack() as stack:
        disks = stack.enter_context(loop_disks(tmp_path))
        nodes = Fleet(tmp_path, SETTINGS | {"ottla.journal.file.bytes": 256 << 10})  # for many checkpoints
        stack.callback(nodes.close)
        for node, disk in zip(nodes, disks):
            node.data, node.before = disk.folder / "data", disk.enter
        nodes.start().run("topic", "create", "t", "--partitions", "1")
        stack.enter_context(echoes(nodes, 1, tmp_path, ["librdkafka"]))  # its group writes to a compacted log
        writer = Counter(confluent, nodes.address, 0, rest_seconds=0.2)
        stack.callback(writer.stop)
        eventually(lambda: writer.stored, "a record is acknowledged")

        made, fault, end = collections.Counter(), "power cuts", time.monotonic() + suite.count(5, 3600)
        while time.monotonic() < end:
            victims, stored = random.sample(list(nodes), random.choice([1, 1, 2, 3])), writer.stored
            interrupt(fault, victims, disks)
            time.sleep(random.uniform(0, 3))
            made.update([fault, f"{fault} of {len(victims)}"])
            if writer.stored > stored:
                made.update(["rounds with writes"])
            print(f"{time.strftime('%X')} {fault}: {[node.id for node in victims]}, {writer.stored} records")
            for node in nodes:
                assert not node.is_ready() or not counted_reports(node), (node.id, logged_reports(node))
            fault = random.choice(["kills", "pauses", "power cuts"])
        print(dict(sorted(made.items())))

        for node in nodes:
            node.await_ready()
        writer.stop()
        print("none is lost of", writer.check())
        for node in nodes:
            assert logged_reports(node) + counted_reports(node) == [], node.id


# --- Clients with their default settings


class Echo:
    """A program of drivers/ that writes numbers to a topic of its own, and prints them as its group reads them."""

    def __init__(self, name, nodes, id, folder):
        """That node leads the topic, and is the only one that the program is told of."""
        try:
            command = {
                "librdkafka": lambda: [sys.executable, fetched.SOURCES / "python/echo.py"],
                "java": lambda: fetched.java("Echo", fetched.get("java", again=False)),
                "franz-go": lambda: [fetched.get("go", again=False) / "echo"],
            }[name]()
            environment = os.environ | {"PYTHONPATH": str(fetched.get("python", again=False))}
        except fetched.Missing as missing:
            pytest.skip(str(missing))
        ottla(nodes.address, "topic", "create", name, "--partitions", "1")
        make_leader(nodes.address, id, name)
        self.name, self.address, self.read = name, nodes.address, []
        with open(folder / f"{name}.log", "w") as log:
            self.process = subprocess.Popen(
                [*command, nodes[id].address, name], stdout=subprocess.PIPE, stderr=log, env=environment
            )
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        for line in self.process.stdout:
            self.read.append((time.monotonic(), int(line)))

    def await_more(self):
        count = len(self.read)
        eventually(lambda: len(self.read) > count + 10, f"{self.name} reads again")

    def longest_pause(self):
        times, values = zip(*self.read)
        assert set(values) == set(range(max(values) + 1))  # librdkafka's default producer may write one twice
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def expect_no_loss(self):
        """It writes a number when the one before is acknowledged. So the topic must have all up to its next one."""
        self.await_more()
        written = set(numbers(0, max(value for _, value in self.read) + 1).split())
        eventually(lambda: written <= set(ottla(self.address, "consume", self.name).split()), "no record is lost")

    def close(self):
        self.process.kill()
        self.process.wait()


@contextlib.contextmanager
def echoes(nodes, id, folder, names):
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(Echo(name, nodes, id, folder))) for name in names]
        for client in clients:
            client.await_more()
        yield clients


def expect_failover(nodes, id, is_controller, folder, fault, diagnosis, names=CLIENTS, awaits_return=True):
    place_controller(nodes, id, is_controller)
    with echoes(nodes, id, folder, names) as clients:
        assert is_controller in (None, described(nodes.address)["controllerId"] == id)
        with fault():
            time.sleep(1)
            for client in clients:
                client.await_more()
            eventually(lambda: diagnosis in ottla(nodes[others(id)[0]].address, "cluster"), diagnosis)
            pauses = {client.name: round(client.longest_pause(), 1) for client in clients}
        print("longest pauses in seconds:", pauses)
        if awaits_return:
            eventually(lambda: ottla(nodes.address, "cluster").endswith("Nothing is wrong."), "the node is back")
        for client in clients:
            if awaits_return and suite.stress(False, True):  # the records are then read from the node that was faulty
                make_leader(nodes.address, id, client.name)
            client.expect_no_loss()
        assert max(pauses.values()) <= PAUSE_MAX_SECONDS, pauses


@contextlib.contextmanager
def existing(flag):
    flag.touch()
    yield
    flag.unlink()


@for_each_node
@pytest.mark.not_sanitized("it preloads a library")
def test_clients_leave_a_leader_whose_syncs_hang(tmp_path, id, is_controller):
    flag = tmp_path / "hang"
    with contextlib.closing(Fleet(tmp_path, SETTINGS)) as nodes:
        nodes[id].before = with_environment(hanging_syncs(flag))
        nodes.start()
        expect_failover(nodes, id, is_controller, tmp_path, lambda: existing(flag), "is hung: a sync has been running")


@for_each_node
@pytest.mark.not_sanitized("it preloads a library")
def test_clients_leave_a_leader_whose_second_directory_hangs(tmp_path, id, is_controller):
    """The metadata log is in the first directory. So the node is not fenced, and goes on leading what is there."""
    flag, second, names = tmp_path / "hang", tmp_path / "second", suite.stress(CLIENTS[:1], CLIENTS)

    def is_created_in_second(topic):
        nodes.run("topic", "create", topic, "--partitions", "1")
        places = second / f"{topic}-0", nodes[id].folder / f"data/{topic}-0"
        eventually(lambda: any(place.exists() for place in places))
        return places[0].exists()

    def fenced_count():
        return sum(node.log().count("fenced a broker") for node in nodes)

    @contextlib.contextmanager
    def hang():
        make_leader(nodes.address, id, "after-librdkafka")
        before = fenced_count()
        with existing(flag):
            yield
            assert nodes[id].metrics()["ottla_directories_stalled"] == 1
            nodes.run("produce", "after-librdkafka", input="tea\n")
            leaders = of_partitions(nodes.address, "leader")
            assert leaders["after-librdkafka", 0] == id and all(leaders[name, 0] != id for name in names), leaders
            assert fenced_count() == before

    with contextlib.closing(Fleet(tmp_path, SETTINGS)) as nodes:
        nodes[id].data = f"{nodes[id].data},{second}"
        nodes[id].before = with_environment(hanging_syncs(flag, second))
        nodes.start()
        if is_created_in_second("one"):  # new partitions go to the directories in turn, and either may begin
            assert not is_created_in_second("two")
        for name in names:
            assert is_created_in_second(name) and not is_created_in_second(f"after-{name}")
        diagnosis = f"{second} on node {id} is hung: a sync has been running"
        expect_failover(nodes, id, is_controller, tmp_path, hang, diagnosis, names, suite.stress(False, True))


@pytest.mark.not_sanitized("it preloads a library")
def test_storage_that_is_slow_for_all_nodes_causes_at_most_one_election(tmp_path, confluent):
    lag_ms, seconds = suite.stress((600, 2), (3000, 90))
    flag = tmp_path / "slow"
    with contextlib.ExitStack() as stack:
        nodes = Fleet(tmp_path, SETTINGS | {"ottla.replica.stall.timeout.ms": lag_ms})
        stack.callback(nodes.close)
        before = with_environment(hanging_syncs(flag, each_ms=lag_ms * 4 // 3))
        for node in nodes:
            node.before = before
        nodes.start().run("topic", "create", "t", "--partitions", "3")
        writers = [Counter(confluent, nodes.address, partition, rest_seconds=0.2) for partition in range(3)]
        for writer in writers:
            stack.callback(writer.stop)
        eventually(lambda: all(writer.stored for writer in writers), "records are acknowledged")
        epochs, stored = of_partitions(nodes.address, "leaderEpoch"), sum(writer.stored for writer in writers)

        with existing(flag):
            oldest, end = dict.fromkeys(nodes, 0), time.monotonic() + seconds
            while time.monotonic() < end:
                oldest = {node: max(oldest[node], node.metrics()["ottla_sync_oldest_seconds"]) for node in nodes}
                time.sleep(0.05)
            stored = sum(writer.stored for writer in writers) - stored
        assert min(oldest.values()) > lag_ms / 1000

        for writer in writers:
            writer.stop()
        print(stored, "records were acknowledged meanwhile. None is lost of", [writer.check() for writer in writers])
        later = of_partitions(nodes.address, "leaderEpoch")
        elections = {partition: later[partition] - epoch for partition, epoch in epochs.items()}
        print("elections:", elections)
        assert max(elections.values()) <= 1


@for_each_node
@pytest.mark.parametrize("is_one_way", [False, True], ids=["both ways", "one way"])
def test_clients_leave_a_leader_that_is_cut_off(tmp_path, is_one_way, id, is_controller):
    with contextlib.ExitStack() as stack:
        made = stack.enter_context(machines(tmp_path, 3))
        nodes = stack.enter_context(StaticFleet(tmp_path, SETTINGS | {"ottla.insecure.listeners": "true"}, made))

        @contextlib.contextmanager
        def cut_off():
            with contextlib.ExitStack() as cuts:
                for other in others(id):
                    cuts.enter_context(made[id].cut(made[other], is_one_way))
                yield
                # librdkafka would discard a broker that is not listed, and wait for ever for a coordinator there.
                with contextlib.closing(Connection(nodes[id].address)) as connection:
                    response = connection.call("Metadata", 9, topics=[])
                assert response["controller_id"] == -1, "the node is not isolated"
                assert sorted(broker["node_id"] for broker in response["brokers"]) == [1, 2, 3]

        expect_failover(nodes, id, is_controller, tmp_path, cut_off, f"Node {id} is running, but is cut off")


# --- A clock that is wrong, and a volume that is not mounted


@for_each_node
@pytest.mark.not_sanitized("libfaketime and the sanitizer deadlock at the start")
def test_a_node_whose_clock_is_ahead_deletes_nothing(tmp_path, id, is_controller):
    often = {"log.retention.check.interval.ms": 100, "offsets.retention.check.interval.ms": 100}
    with cluster_with_records(tmp_path, SETTINGS | often | {"log.initial.task.delay.ms": 0}) as nodes:
        nodes.run("group", "reset", "billing", "t", "--to", "latest")
        nodes[id].stop()
        nodes[id].start(environment=shifted_clock("+8d")).await_ready()
        place_controller(nodes, id, is_controller)
        for topic, partition in of_partitions(nodes.address, "leader"):  # those of the group's offsets, too
            make_leader(nodes.address, id, topic, partition)
        eventually(lambda: f"The clock of node {id} is 8 days ahead" in ottla(nodes.address, "cluster"))
        time.sleep(1)
        assert nodes.run("consume", "t") == numbers(0, 300)
        assert '"lag":0' in nodes.run("group", "describe", "billing", "--json")


@for_each_node
def test_a_node_bootstraps_no_second_cluster_on_an_empty_volume(tmp_path, id, is_controller):
    """The settings are those of docs/operating/clusters.md. Node 1 has bootstrapped the cluster."""
    with contextlib.closing(Fleet(tmp_path, SETTINGS)) as nodes:
        for node in nodes:
            node.settings["ottla.join"] = node.settings.pop("controller.quorum.bootstrap.servers")
        join, nodes[1].settings["ottla.join"] = nodes[1].settings["ottla.join"], ""
        nodes.start().run("produce", "t", input="tea\n")
        nodes[1].settings["ottla.join"] = join
        place_controller(nodes, id, is_controller)
        for node in nodes:
            node.stop()
        nodes[id].data, logged = tmp_path / "unmounted", len(nodes[id].log())
        nodes[id].launch()
        eventually(lambda: "waiting for a node of the cluster" in nodes[id].log()[logged:])
        assert not nodes[id].is_ready()
        for other in others(id):
            nodes[other].launch()
        nodes[id].await_ready()
        assert nodes.run("consume", "t") == "tea\n"


def test_the_diagnosis_names_another_cluster_at_the_address_of_a_node(tmp_path):
    with contextlib.closing(Fleet(tmp_path, SETTINGS)) as nodes:
        nodes.start()[1].stop()
        del nodes[1].settings["controller.quorum.bootstrap.servers"]
        nodes[1].data = tmp_path / "unmounted"
        nodes[1].settings["node.id"] = 9  # with its old id, it would stop as soon as another node connects to it
        nodes[1].start().await_ready()
        eventually(lambda: "is running at the address of node 1" in ottla(nodes[2].address, "cluster"))
