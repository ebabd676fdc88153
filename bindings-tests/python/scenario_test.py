"""The scenario of scenario.txt gets the same results in C and in Python, and so does a simulation."""

import contextlib
import itertools
import pathlib
import subprocess

import ottla
import pytest
import suite

HERE = pathlib.Path(__file__).parent
LINES = [
    line
    for line in (HERE / "scenario.txt").read_text(encoding="utf-8").splitlines()
    if line and not line.startswith("#")
]
STEPS = [line.partition(" ->")[0] for line in LINES]


class Abort(Exception):
    pass


def shown(records):
    return " ".join(
        f"{record.offset}:{'-' if record.key is None else record.key}={'-' if record.value is None else record.value}"
        for record in records
    )


class Scenario:
    """It has a method for each command."""

    def __init__(self, kafka, name):
        self.kafka, self.name, self.topic = kafka, name, kafka.topic(name, value="str")
        self.block = contextlib.ExitStack()
        self.out = None

    def create(self, partitions):
        self.kafka.create_topic(self.name, int(partitions))
        return "NONE"

    def send(self, partition, key, value):
        named = {"key": key, "partition": None if partition == "-1" else int(partition)}
        stored = (self.out.send(self.topic, value, **named) if self.out else self.topic.send(value, **named)).result()
        return f"{stored.partition}@{stored.offset}"

    def read(self, start, end):
        return shown(self.topic.read(partition=0, start=int(start), end=int(end)))

    def consume(self, count):
        with self.topic.consume(self.name, follow=False) as records:
            output = shown(itertools.islice(records, int(count)))
            records.commit()
        return output

    def producer(self):
        self.transactional = self.kafka.transactional(self.name)

    def begin(self):
        self.out = self.block.enter_context(self.transactional.transaction())

    def commit(self):
        self.out = None
        self.block.close()

    def abort(self):
        self.out = None
        with pytest.raises(Abort), self.block:
            raise Abort

    def run(self, step):
        command, *words = (None if word == "-" else word for word in step.split())
        try:
            result = getattr(self, command)(*words)
        except ottla.Error as error:
            result = error.name
        return f"{step} -> {result or ''}".strip()


@pytest.fixture(scope="module")
def in_c(tmp_path_factory):
    program = tmp_path_factory.mktemp("scenario") / "scenario"
    build = suite.BUILD
    flags = [
        "-std=c11",
        "-Wall",
        "-Wextra",
        "-pedantic",
        "-Werror",
        f"-I{build}/include",
        f"-L{build}/lib",
        "-lottla",
        f"-Wl,-rpath,{build}/lib",
    ]
    subprocess.run([*suite.compiler("gcc").split(), HERE / "scenario.c", *flags, "-o", program], check=True)

    def run(*arguments):
        done = subprocess.run([program, *arguments], capture_output=True, encoding="utf-8", timeout=120)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    return run


def test_python_gets_the_results(servers, name):
    with ottla.connect(servers) as kafka:
        assert list(map(Scenario(kafka, name).run, STEPS)) == LINES


def test_c_gets_the_results(in_c, servers, name):
    assert in_c(servers, name, *STEPS).splitlines() == LINES


def test_a_simulation_is_the_same_in_both(in_c):
    sim = ottla.Simulation(seed=7, nodes=3)
    sim.create_topic("orders", replication_factor=3)
    sim.producer("orders", acks="all", every_ms=1)
    sim.run(ms=60)
    sim.node(1).kill()
    sim.run(ms=200)
    then = sim.at(ms=100)
    assert in_c() == f"{then.explain('orders')}\n{len(then.history('orders'))} rows\n"
