"""A Kafka Streams application counts words exactly once, although its instances and the nodes are killed."""

import collections
import contextlib
import re
import signal
import subprocess

import pytest
import suite
from harness import fetched
from harness.clients import Record, Refused
from harness.fleet import StaticFleet
from harness.node import PROGRAM
from harness.programs import Program
from harness.waiting import eventually
from tools_test import run

pytestmark = pytest.mark.three_nodes

PARTITIONS = 2
LINES = 150  # written before each fault
WORDS = 7
TOOL = "org.apache.kafka.tools.streams.StreamsGroupCommand"
KILLS = suite.count(1, 10)  # of an instance and of every node, in a streams group


@pytest.fixture
def start_instance(tmp_path, standalone, standalone_referee):
    for topic in ("lines", "counts"):
        standalone_referee.call("create", topic=topic, partitions=PARTITIONS, configs={})
    try:
        classes = fetched.get("java", again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))

    def start(name, *settings):
        log, state = tmp_path / f"{name}.log", tmp_path / name
        program = Program(log, "WordCount", standalone.address, state, *settings, classpath=[classes])
        stack.callback(program.end, signal.SIGKILL)
        return program

    with contextlib.ExitStack() as stack:
        yield start


class Count:
    """The words that were written, and their counts."""

    def __init__(self, standalone_referee, application):
        self.standalone_referee, self.application = standalone_referee, application
        self.written, self.counted = collections.Counter(), collections.defaultdict(list)
        self.next = dict.fromkeys(range(PARTITIONS), 0)

    def write(self):
        lines = [f"all word{i % WORDS}" for i in range(LINES)]
        result = self.standalone_referee.produce(
            "lines", [Record(line.encode(), partition=i % PARTITIONS) for i, line in enumerate(lines)], idempotent=True
        )
        assert all(isinstance(place, tuple) for place in result), result
        self.written.update(word for line in lines for word in line.split())

    def read(self):
        """Reads new counts, and returns how many there are."""
        for partition, start in self.next.items():
            for record in self.standalone_referee.fetch("counts", partition, start=start, count=LINES, timeout_ms=100):
                self.next[partition] = record.offset + 1
                self.counted[record.key.decode()].append(int(record.value))
        return sum(map(len, self.counted.values()))

    def wait_for(self, count):
        self.application.wait_until(f"{count} counts are read", lambda: self.read() >= count)

    def begin_more(self):
        """Writes lines, and waits until the application has started to count them."""
        seen = self.written.total()
        self.write()
        self.wait_for(seen + 1)

    def assert_exact(self):
        self.wait_for(self.written.total())
        assert self.counted == {word: list(range(1, total + 1)) for word, total in self.written.items()}


def holds_records(standalone_referee, topic):
    """Whether any partition has records. Control records do not count, so the ends of the log cannot tell."""
    try:
        return any(standalone_referee.fetch(topic, partition, timeout_ms=100) for partition in range(PARTITIONS))
    except Refused:
        return True  # records were deleted after the client had asked for the log's start


def test_words_are_counted_exactly_once_though_worker_and_node_are_killed(
    standalone, standalone_referee, start_instance
):
    application = start_instance("one", "consumer.group.instance.id=one")  # the next process takes its place at once
    count = Count(standalone_referee, application)
    for kill in (lambda: application.restart(signal.SIGKILL), lambda: standalone.restart(signal.SIGKILL), lambda: None):
        count.begin_more()
        kill()
    count.assert_exact()
    between = "word-count-counted-repartition"
    assert all(output["end"] for output in standalone_referee.call("ends", topic=between)["ends"])
    application.wait_until("what was counted is deleted", lambda: not holds_records(standalone_referee, between))
    assert count.read() == count.written.total()


def ottla(nodes, *arguments):
    command = [PROGRAM, *arguments, "--bootstrap-server", nodes.address]
    return subprocess.run(command, capture_output=True, text=True, timeout=120).stdout


def stable_tasks(nodes):
    """The numbers of active and of standby tasks of each member, if the group is stable."""
    shown = ottla(nodes, "group", "describe", "word-count")
    members = re.findall(r"^ *\d+ +(\d+) +(\d+) +word-count-", shown, re.MULTILINE)
    return "is stable" in shown and [(int(active), int(standby)) for active, standby in members]


class TestStreamsGroup:
    @pytest.fixture
    def standalone(self, tmp_path):
        settings = {
            "group.streams.initial.rebalance.delay.ms": 0,
            "group.streams.heartbeat.interval.ms": 500,
            "group.streams.min.session.timeout.ms": 4000,
            "offsets.topic.num.partitions": 3,
            "transaction.state.log.num.partitions": 3,
        }
        with StaticFleet(tmp_path / "data", settings) as nodes:
            yield nodes

    def test_words_are_counted_exactly_once_though_instances_and_nodes_are_killed(
        self, standalone, standalone_referee, start_instance
    ):
        ottla(
            standalone,
            "config",
            "set",
            "group",
            "word-count",
            "streams.num.standby.replicas=1",
            "streams.session.timeout.ms=4000",
        )
        survivor, victim = (
            start_instance(name, "group.protocol=streams", f"application.server={name}:80") for name in ("one", "two")
        )
        count = Count(standalone_referee, survivor)

        def are_tasks_shared():
            tasks = stable_tasks(standalone) or []
            return [active for active, _ in tasks] == [2, 2] and sum(standby for _, standby in tasks) == 2

        for _ in range(KILLS):
            survivor.wait_until("both have tasks", are_tasks_shared)
            count.begin_more()
            victim.end(signal.SIGKILL)
            survivor.wait_until("one has all tasks", lambda: stable_tasks(standalone) == [(4, 0)])
            victim.start()
            for node in standalone:
                count.begin_more()
                node.restart(signal.SIGKILL)
            survivor, victim = victim, survivor
        count.begin_more()
        count.assert_exact()
        survivor.wait_until("both have tasks", are_tasks_shared)
        assert count.read() == count.written.total()
        self.check_tool(standalone, [survivor, victim])

    def check_tool(self, nodes, instances):
        """kafka-streams-groups.sh"""
        group = ("--group", "word-count")
        members = run(nodes, TOOL, "--describe", *group, "--members")
        assert "ACTIVE: 0:[" in members and "STANDBY: 1:[" in members, members
        assert re.search(r"word-count +lines +1 +0\b", run(nodes, TOOL, "--describe", *group))
        for instance in instances:
            instance.end(signal.SIGKILL)
        assert "word-count" in run(nodes, TOOL, "--list").split()
        empty = 'ottla_streams_groups{state="Empty"}'
        eventually(lambda: sum(node.metrics()[empty] for node in nodes) == 1, "the sessions end")
        reset = run(nodes, TOOL, "--reset-offsets", *group, "--input-topic", "lines", "--to-offset", "3", "--execute")
        assert re.search(r"word-count +lines +1 +3\b", reset), reset
        assert "word-count-counted-changelog" in ottla(nodes, "topic", "list")
        assert "successful" in run(nodes, TOOL, "--delete", *group, "--delete-all-internal-topics")
        eventually(lambda: "word-count" not in ottla(nodes, "topic", "list"), "its topics are deleted")
