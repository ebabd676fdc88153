"""An aged cluster goes through rolling restarts, growing, shrinking and bursts on slow links.

Applications in Java and on librdkafka run meanwhile, with their default settings. No call and no delivery may fail.
`make stress-routine` repeats that for a long time, and checks that memory, descriptors and disks stay flat.
"""

import contextlib
import itertools
import os
import re
import time

import pytest
import suite
from backlog_test import commit, init_transactions, names, write_duplicates
from harness import fetched
from harness.fleet import Fleet
from harness.machines import machines
from harness.node import Node
from harness.programs import Program
from harness.protocol import Connection
from harness.routine_application import Application
from harness.waiting import eventually
from harness.writers import TIMEOUT_SECONDS

BURST_BYTES = 12_000_000
LINK_MBITS = itertools.cycle((8, 20))
# The clocks of a year, in minutes. No setting here changes how the cluster replicates.
SETTINGS = {
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 10_000,
    "offsets.topic.segment.bytes": 1 << 20,
    "transaction.state.log.segment.bytes": 1 << 20,
    "metadata.log.segment.bytes": 8 << 20,
    "metadata.log.max.record.bytes.between.snapshots": 1 << 20,
    "ottla.journal.file.bytes": 4 << 20,
    "ottla.schema.registry.listener": "off",
    "ottla.insecure.listeners": "true",
}


class Cluster(Fleet):
    """Three brokers, and perhaps three controllers beside them. The last machine is for a fourth broker."""

    def __init__(self, folder, places, has_controllers):
        self.folder, self.places, self.nodes = folder, places, {}
        self.has_controllers, self.new_ids = has_controllers, itertools.count(10)
        self.brokers = [self.add(id, id, "broker" if has_controllers else "broker,controller") for id in (1, 2, 3)]
        voters = [self.add(id, id, "controller") for id in (4, 5, 6)] if has_controllers else self.brokers
        self.voters = ",".join(node.controller_address for node in voters)
        for node in self:
            node.settings["controller.quorum.bootstrap.servers"] = self.voters
        self.address = ",".join(node.address for node in self.brokers)

    def add(self, id, machine, roles):
        node = self.nodes[id] = Node(self.folder / f"node-{id}", {"node.id": id}, host=self.places[machine].host)
        node.machine, node.before = self.places[machine], self.places[machine].enter
        listeners = [f"PLAINTEXT://{node.address}"] if "broker" in roles else []
        if "controller" in roles:
            listeners.append(f"CONTROLLER://{node.controller_address}")
        node.settings |= SETTINGS | {
            "group.initial.rebalance.delay.ms": None,
            "process.roles": roles,
            "listeners": ",".join(listeners),
            "controller.listener.names": "CONTROLLER",
        }
        return node

    def run(self, *words):
        done = self.brokers[0].run(*words)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def await_full_isrs(self):
        eventually(lambda: self.total("ottla_partitions_under_replicated") == 0, "all ISRs are full")


def age(confluent, cluster):
    """Leaves finished groups, unused transactional ids and dirty compacted partitions."""
    write_duplicates(confluent, cluster.address, 50)
    eventually(lambda: commit(cluster, names("old", 0, suite.stress(200, 5000)), 50) == {"NONE"}, "groups commit")
    eventually(lambda: init_transactions(cluster, names("old", 0, suite.stress(200, 5000))) == {"NONE"}, "ids exist")
    for topic in ("java-in", "java-out", "c-in", "c-out", "burst"):
        retention_ms = 30_000 if topic == "burst" else 180_000
        settings = ["--set", f"retention.ms={retention_ms}", "--set", "segment.ms=10000"]
        cluster.run("topic", "create", topic, "--partitions", "6", "--replication-factor", "3", *settings)


def restart_all(_, cluster):
    for node in cluster:
        assert node.stop() == 0
        node.start().await_ready()
        time.sleep(1 if node in cluster.brokers else 0)  # librdkafka bootstraps again if it loses all brokers at once


def grow_and_shrink(_, cluster):
    node = cluster.add(next(cluster.new_ids), len(cluster.places), "broker")
    node.settings["controller.quorum.bootstrap.servers"] = cluster.voters
    node.start().await_ready()
    cluster.run("balance")
    assert list(node.data.glob("*-0")), "the new node has got no replicas"
    cluster.run("cluster", "drain", str(node.id))
    with contextlib.closing(Connection(node.address)) as connection:
        assert connection.call("Metadata", 9, topics=[])["controller_id"] != node.id
    assert node.stop() == 0
    eventually(lambda: cluster.brokers[0].run("cluster", "remove", str(node.id)).returncode == 0, "the node is removed")
    del cluster.nodes[node.id]


def send_burst_over_slow_links(confluent, cluster):
    def count_changes():
        """No ISR may shrink, and no node may be taken for dead."""
        return (
            cluster.total("ottla_isr_shrinks_total"),
            cluster.total("ottla_brokers_fenced"),
            cluster.total("ottla_quorum_epoch"),
        )

    cluster.await_full_isrs()
    before, mbit, errors = count_changes(), next(LINK_MBITS), []
    producer, value = confluent.Producer({"bootstrap.servers": cluster.address}), os.urandom(10_000)
    with contextlib.ExitStack() as stack:
        for node in cluster:
            stack.enter_context(node.machine.slow_link(mbit))
        for number in range(BURST_BYTES // len(value)):
            producer.produce("burst", value, partition=number % 6, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(TIMEOUT_SECONDS) == 0 and not any(errors)
    assert count_changes() == before, [
        [line for line in node.log().splitlines() if re.search("left the ISR|fenced|leading the", line)][-3:]
        for node in cluster
    ]


def measure(cluster):
    """The largest memory, number of descriptors and data directory of the brokers."""

    def disk_size(node):
        size = 0
        for folder, _, files in os.walk(node.data):
            for name in files:
                with contextlib.suppress(FileNotFoundError):
                    size += os.stat(f"{folder}/{name}").st_size
        return size

    rows = [(node.metrics(), disk_size(node)) for node in cluster.brokers]
    return {
        "memory MB": max(metrics["process_resident_memory_bytes"] for metrics, _ in rows) // 10**6,
        "descriptors": max(metrics["process_open_fds"] for metrics, _ in rows),
        "disk MB": max(size for _, size in rows) // 10**6,
    }


@pytest.mark.parametrize("has_controllers", [False, True], ids=["combined", "separate controllers"])
def test_no_call_fails_and_nothing_is_lost(confluent, jars, tmp_path, has_controllers):
    seconds = suite.count(0, 900)
    with contextlib.ExitStack() as stack:
        places = stack.enter_context(machines(tmp_path, 7 if has_controllers else 4))
        cluster = stack.enter_context(contextlib.closing(Cluster(tmp_path, places, has_controllers))).start()
        age(confluent, cluster)
        java = Program(tmp_path / "java.log", "Routine", cluster.address, classpath=[fetched.get("java", again=False)])
        stack.callback(java.process.kill)
        application = stack.enter_context(contextlib.closing(Application(confluent, cluster.address)))
        java.wait_until(
            "its first record", lambda: "runs" in java.output() and application.check() and application.received
        )

        # The second half has no restarts, which would hide a leak.
        began, samples = time.monotonic(), []
        for round in itertools.count(1):
            is_late = round > 1 and time.monotonic() - began > seconds / 2
            for step in ([] if is_late else [restart_all]) + [grow_and_shrink, send_burst_over_slow_links]:
                step(confluent, cluster)
                assert application.check() and java.process.poll() is None, java.output()[-3000:]
            sample = measure(cluster)
            if is_late:
                samples.append(sample)
            if time.monotonic() - began > seconds:
                break

        java.process.stdin.close()
        print(f"{round} rounds. {application.finish()}")
        assert java.process.wait(TIMEOUT_SECONDS) == 0, java.output()[-3000:]
        print(re.search("^Java: .*", java.output(), re.M)[0])
        eventually(lambda: cluster.total("ottla_cleaner_backlog_logs") == 0, "the backlog of compaction drains")
        cluster.await_full_isrs()
        assert not [line for node in cluster for line in node.log().splitlines() if "level=error" in line]
        for name in samples[0] if len(samples) >= 6 else ():
            values, third = [sample[name] for sample in samples], len(samples) // 3
            print(f"{name}: {' '.join(f'{value:.0f}' for value in values)}")
            assert max(values[-third:]) <= 1.15 * max(values[:third]), f"{name} grows"
