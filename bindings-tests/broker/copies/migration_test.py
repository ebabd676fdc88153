"""`ottla mirror` moves applications from Apache Kafka, and survives kills. `make stress-mirror` runs longer."""

import collections
import contextlib
import dataclasses
import json
import pathlib
import random
import signal
import subprocess
import time

import ottla
import pytest
import suite
from copy_load import PARTITIONS, TOPICS, Load, assert_same, create_topics, read_all
from harness import fetched
from harness.apache import ApacheKafka
from harness.fleet import StaticFleet
from harness.node import PROGRAM, reserved_port
from harness.programs import Program
from harness.waiting import eventually

KILLS = suite.count(8, 100)
CERTIFICATE = pathlib.Path(__file__).parents[3] / "cluster/transport/net/tests/testdata/localhost.pem"
CONSUMER = "org.apache.kafka.tools.consumer.ConsoleConsumer"
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"


@dataclasses.dataclass
class Order:
    id: int


def run(*words):
    done = subprocess.run([PROGRAM, *map(str, words), "--json"], capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads(done.stdout)


def fetch(group):
    try:
        return fetched.get(group, again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))


def consume_in_java(address, count):
    words = ["--bootstrap-server", address, "--topic", "paid", "--group", "billing", "--from-beginning"]
    words += ["--isolation-level", "read_committed", "--max-messages", str(count), "--property", "print.partition=true"]
    done = subprocess.run([*fetched.java(CONSUMER), *words], capture_output=True, text=True, timeout=120, check=True)
    return [line for line in done.stdout.splitlines() if line.startswith("Partition:")]


@pytest.mark.parametrize(
    "release, protocol", [("tools", "streams"), pytest.param("old_broker", "classic", marks=pytest.mark.long)]
)
def test_a_group_and_a_streams_application_move_from_kafka(confluent, tmp_path, release, protocol):
    """The mirror reads from Kafka over SASL_SSL. A second Ottla stands in for Kafka's schema registry."""
    classes, secure = fetch("java"), f"localhost:{reserved_port()}"
    apache = ApacheKafka(fetch(release), tmp_path / "kafka")
    apache.settings["listeners"] += f",SASL_SSL://{secure}"
    apache.settings |= {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": CERTIFICATE,
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_ssl.plain.sasl.jaas.config": f'{PLAIN} user_copier="secret";',
        "log.cleaner.backoff.ms": 200,
        "transaction.abort.timed.out.transaction.cleanup.interval.ms": 200,
    }
    (tmp_path / "kafka.properties").write_text(
        f"security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.location={CERTIFICATE}\n"
        f'sasl.mechanism=PLAIN\nsasl.jaas.config={PLAIN} username="copier" password="secret";\n'
    )
    with contextlib.ExitStack() as stack:
        source = stack.enter_context(apache)
        registry = stack.enter_context(ottla.Cluster()).schema_registry_url
        target = stack.enter_context(ottla.Cluster(nodes=3, group_initial_rebalance_delay_ms=0))
        kafka = stack.enter_context(ottla.connect(source, schema_registry=registry))
        both = ["--from", secure, "--from-config", tmp_path / "kafka.properties", "--from-schema-registry", registry]
        both += ["--bootstrap-server", target.bootstrap_servers]
        create_topics(confluent, source, TOPICS | {"lines": {}, "counts": {}})
        load = stack.enter_context(Load(confluent, source))
        written = collections.Counter()

        def start_streams(address):
            settings = [f"group.protocol={protocol}", "transaction.timeout.ms=3000"]
            program = Program(
                tmp_path / "log", "WordCount", address, tmp_path / "state", *settings, classpath=[classes]
            )
            stack.callback(program.end, signal.SIGKILL)
            return program

        def write_lines(cluster):
            lines = [f"all word{number % 7}" for number in range(300)]
            cluster.topic("lines", value="str").send_many(lines, key=lambda line: line)
            cluster.flush()
            written.update(" ".join(lines).split())

        streams = start_streams(source)
        kafka.topic("orders", value=Order).send_many(map(Order, range(100)))
        write_lines(kafka)
        streams.wait_until("it counts", lambda: len(kafka.topic("counts").read()) > 0)
        copier = stack.enter_context(subprocess.Popen([PROGRAM, "mirror", *map(str, both)]))
        stack.callback(copier.kill)
        consumed = consume_in_java(source, 100)
        eventually(lambda: min(each.offset for each in kafka.topic("keyed").read()) > 0, "compaction")
        write_lines(kafka)
        streams.end()  # in the middle of its work
        write_lines(kafka)
        admin = kafka.admin
        eventually(
            lambda: all(
                each["transactionalId"] == "till" or each["state"] != "ongoing"
                for each in admin.list_transactions()["transactions"]
            ),
            "the abort",
        )

        load.stop()
        run("mirror", "promote", *both)
        target.topic("lines", value="str").send("all").result()
        pause = time.time() - max(load.acknowledged)[0]
        written["all"] += 1
        print(f"\n{len(load.acknowledged)} records; {pause:.2f} s from the last write on Kafka to the first on Ottla")
        assert pause < suite.stress(20, 2)
        assert copier.wait(30) == 0

        assert run("mirror", "verify", *both)["differences"] == []
        assert_same(confluent, source, target.bootstrap_servers)
        assert [each.value for each in target.topic("orders", value=Order).read()] == list(map(Order, range(100)))
        streams = start_streams(target.bootstrap_servers)
        paid = read_all(confluent, source, "paid")
        expected = [f"Partition:{index}\t{fields[3].decode()}" for index in range(PARTITIONS) for fields in paid[index]]
        consumed += consume_in_java(target.bootstrap_servers, len(expected) - len(consumed))
        assert sorted(consumed) == sorted(expected)
        write_lines(target)
        counts = target.topic("counts", value="str")
        streams.wait_until("it has counted all", lambda: len(counts.read()) >= written.total())
        counted = collections.defaultdict(list)
        for record in counts.read():
            counted[record.key].append(int(record.value))
        assert counted == {word: list(range(1, total + 1)) for word, total in written.items()}


def test_kills_of_two_copiers_and_of_leaders_lose_and_double_nothing(confluent, tmp_path):
    settings = {"default.replication.factor": 3, "min.insync.replicas": 2, "log.cleaner.backoff.ms": 500}
    with contextlib.ExitStack() as stack:
        source, target = (stack.enter_context(StaticFleet(tmp_path / name, settings)) for name in "ab")
        both = ["--from", source.address, "--bootstrap-server", target.address]
        log = stack.enter_context((tmp_path / "copiers.log").open("w"))
        create_topics(confluent, source.address)
        load = stack.enter_context(Load(confluent, source.address))
        copiers = [subprocess.Popen([PROGRAM, "mirror", *both], stderr=log) for _ in range(2)]
        stack.callback(lambda: [(copier.kill(), copier.wait()) for copier in copiers])
        chance = random.Random(1)
        for number in range(KILLS):
            time.sleep(chance.uniform(0.2, 1))
            assert [copier.poll() for copier in copiers] == [None, None], (tmp_path / "copiers.log").read_text()
            if number % 2 == 0:
                index = chance.randrange(2)
                copiers[index].kill(), copiers[index].wait()
                copiers[index] = subprocess.Popen([PROGRAM, "mirror", *both], stderr=log)
                continue
            cluster = source if number % 4 == 1 else target
            with ottla.connect(cluster.address) as connection:
                eventually(lambda: connection.admin.describe_cluster()["health"] == "healthy", "a healthy cluster")
                partitions = connection.topic(chance.choice(list(TOPICS))).partitions()
            leader = chance.choice(partitions).leader
            cluster.kill(leader)
            time.sleep(chance.uniform(0, 1))
            cluster.start(leader)
        load.stop()
        run("mirror", "promote", *both)
        compared = run("mirror", "verify", *both)
        assert compared["differences"] == []
        assert_same(confluent, source.address, target.address)
        copied = read_all(confluent, target.address, "plain")
        places = {(index, fields[0], fields[3]) for index in range(PARTITIONS) for fields in copied[index]}
        assert places == {each[2:] for each in load.acknowledged if each[1] == "plain"}
        assert "truncated" not in (tmp_path / "copiers.log").read_text()
        print(f"\n{KILLS} kills; {compared['records']} records are the same")
