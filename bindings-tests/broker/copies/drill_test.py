"""Applications go on after their secure cluster is restored or moved, with only the steps that the guides name.

They are Kafka Streams, a SQL query, a share group and two consumers of Avro. Each has a user with the fewest ACLs, and
a producer that writes all the time. `make stress-mirror` has three nodes in each cluster, and restores several times.
"""

import collections
import concurrent.futures
import contextlib
import functools
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

import confluent_kafka
import ottla
import pytest
import suite
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import SerializationContext
from harness.fleet import Fleet
from harness.node import PROGRAM
from harness.programs import Program
from harness.waiting import eventually
from harness.writers import TIMEOUT_SECONDS
from migration_test import fetch

NODES = suite.stress(1, 3)
DISASTERS = suite.stress(1, 3)
STRETCH = suite.stress(30, 200)  # so many records does each producer write between two steps of a drill
# The ACLs of the users that copy, from docs/operating/standby.md.
READER = ["topic * read describe-configs", "group * describe", "transactional-id * describe", "cluster describe"]
WRITER = ["topic * create read write alter alter-configs", "group * read", "cluster cluster-action alter alter-configs"]

SHARE_WORKER = """
import sys, ottla
with ottla.connect(config=sys.argv[1]) as kafka, kafka.topic("jobs").queue("share", prefetch=20) as queue:
    for job in queue:
        kafka.topic("jobs-done").send(job.value)
"""
AVRO_CONSUMER = """
import json, sys, confluent_kafka
from confluent_kafka.schema_registry import SchemaRegistryClient, avro
name, settings, registry = sys.argv[1], *map(json.loads, sys.argv[2:])
decode, producer = avro.AvroDeserializer(SchemaRegistryClient(registry)), confluent_kafka.Producer(settings)
group = {"group.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False}
consumer, errors = confluent_kafka.Consumer(settings | group), []
consumer.subscribe([name])
while True:
    if records := consumer.consume(100, 0.1):
        for record in records:
            assert not record.error(), record.error()
            value = json.dumps(decode(record.value()), sort_keys=True)
            producer.produce(f"{name}-decoded", value, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush() == 0 and not any(errors), errors
        consumer.commit()
"""


def run(*words):
    done = subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, timeout=2 * TIMEOUT_SECONDS)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


class Process(Program):
    """A program that is not in Java. Its temporary files lie beside its log."""

    def __init__(self, log, *command):
        self.log, self.command = log, list(map(str, command))
        self.environment = os.environ | {"TMPDIR": str(log.parent)}
        self.start()


class Cluster(Fleet):
    """The files of its users lie in its folder. `kafka` is the admin's connection."""

    def __init__(self, stack, folder):
        folder.mkdir()
        (folder / "secret").write_text(os.urandom(32).hex())
        settings = {
            "ottla.bootstrap.secret.file": folder / "secret",
            "ottla.schema.registry.listener": "127.0.0.1:0",
            "transaction.abort.timed.out.transaction.cleanup.interval.ms": 200,
        }
        super().__init__(folder, settings, NODES, NODES)
        stack.callback(self.close)
        self.start()
        self.folder, self.admin_file = folder, self[1].data / "ottla.secure/admin.properties"
        self.registry_url = self[1].registry_url()
        self.kafka = stack.enter_context(ottla.connect(config=self.admin_file, timeout=TIMEOUT_SECONDS))
        eventually(lambda: len(self.kafka.admin.describe_cluster()["nodes"]) == NODES, "all nodes have joined")

    def admin(self, *words):
        return run(*words, "--command-config", self.admin_file)

    def file(self, user):
        return self.folder / f"{user}.properties"

    def add_user(self, user, acls=()):
        """Each of `acls` has a resource and its operations."""
        self.admin("user", "add", user, "--file", self.file(user))
        for words in map(str.split, acls):
            resource = words[: 1 if words[0] == "cluster" else 2]
            for operation in words[len(resource) :]:
                self.admin("acl", "allow", user, operation, *resource)
        return self.file(user)

    def librdkafka(self, user):
        lines = (self.folder / f"{user}.librdkafka.conf").read_text().splitlines()
        return dict(line.split("=", 1) for line in lines) | {"log_level": 0}

    def registry(self, user):
        settings = self.librdkafka(user)
        login = f"{settings['sasl.username']}:{settings['sasl.password']}"
        return {"url": self.registry_url, "ssl.ca.location": settings["ssl.ca.location"], "basic.auth.user.info": login}

    def read(self, topic, value="str"):
        return self.kafka.topic(topic, value=value).read()


class Application:
    """A program and its producer. `name` is also its user, and `topics` are what has to move with it."""

    is_exactly_once, needs_output = False, True

    def __init__(self, stack):
        self.program, self.sent, self.acknowledged = None, set(), []
        self.threads = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1))
        self.stops_writing = threading.Event()
        stack.callback(lambda: self.program and self.program.end(signal.SIGKILL))
        stack.callback(self.stops_writing.set)

    def install(self, cluster):
        topics = [self.input, self.output] if self.needs_output else [self.input]
        cluster.admin("topic", "create", *topics, "--partitions", 2)
        cluster.add_user(self.name, [f"topic {self.input} read write", f"topic {self.output} write", *self.acls])

    def start(self, cluster):
        self.cluster, self.program = cluster, self.launch(cluster, cluster.folder / f"{self.name}.log")
        self.producer = confluent_kafka.Producer(cluster.librdkafka(self.name) | {"enable.idempotence": True})
        self.stops_writing.clear()
        self.writing = self.threads.submit(self.write)

    def write(self):
        while not self.stops_writing.wait(0.02):
            self.sent.add(text := self.text(len(self.sent)))
            self.producer.produce(self.input, self.encode(text), key=text, on_delivery=self.note_delivery)
            self.producer.poll(0)

    def note_delivery(self, error, record):
        if not error:
            self.acknowledged.append(record.key().decode())

    def stop_writing(self, is_cluster_lost=False):
        self.stops_writing.set()
        self.writing.result()
        assert is_cluster_lost or self.producer.flush(TIMEOUT_SECONDS) == 0
        self.producer = None

    def encode(self, text):
        return text

    def inputs(self):
        return [record.value for record in self.cluster.read(self.input)]

    def expected(self, inputs):
        return collections.Counter(inputs)

    def results(self):
        return collections.Counter(record.value for record in self.cluster.read(self.output))

    def await_results(self, inputs):
        def missing():
            return self.expected(inputs) - self.results()

        def report():
            return f"{self.output} lacks {missing().most_common(20)}:\n{self.program.output()[-5000:]}"

        eventually(lambda: not missing() or self.program.process.poll() is not None, report)
        assert not missing(), report()


class Streams(Application):
    name, input, output, is_exactly_once = "streams", "lines", "counts", True
    topics = ["lines", "counts", "word-count-.*"]
    acls = ["topic word-count-* all", "group word-count read", "transactional-id word-count-* write"]

    def text(self, number):
        """One word shows that this line was counted, and the other that the store has forgotten nothing."""
        return f"line{number} common{number % 7}"

    def launch(self, cluster, log):
        file = cluster.file(self.name)
        settings = [f"{name}=${{file:{file}:{name}}}" for name in re.findall(r"^([\w.]+)=", file.read_text(), re.M)]
        settings += [
            "config.providers=file",
            "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
            "commit.interval.ms=50",
            "repartition.purge.interval.ms=100",
            "transaction.timeout.ms=3000",
        ]
        state = cluster.folder.parent / "state"
        return Program(log, "WordCount", cluster.address, state, *settings, classpath=[fetch("java")])

    def has_purged(self):
        return all(one.start_offset for one in self.cluster.kafka.topic("word-count-counted-repartition").partitions())

    def expected(self, inputs):
        return collections.Counter(" ".join(inputs).split())

    def results(self):
        return collections.Counter({record.key: int(record.value) for record in self.cluster.read(self.output)})


class Sql(Application):
    name, input, output, is_exactly_once, needs_output = "sql", "payments", "ledger", True, False
    topics = ["payments", "ledger", "_ottla_sql.*"]
    acls = [
        "topic _ottla_sql* create read write delete describe-configs",
        "group _ottla_sql* read delete",
        "transactional-id _ottla_sql* write",
        "topic payments describe-configs",
        "topic ledger create describe-configs",
    ]

    def text(self, number):
        return json.dumps({"account": number // 100, "id": number})

    def install(self, cluster):
        super().install(cluster)
        with ottla.connect(config=cluster.file(self.name), timeout=TIMEOUT_SECONDS) as kafka:
            kafka.sql("CREATE STREAM payments (account INT, id INT)")
            kafka.sql("CREATE TABLE ledger AS SELECT account, list(id) AS ids FROM payments GROUP BY ALL", run=False)

    def launch(self, cluster, log):
        return Process(log, sys.executable, "-m", "ottla", "sql", "--serve", "--command-config", cluster.file("sql"))

    def results(self):
        rows = {record.key: record.value for record in self.cluster.read(self.output, "json")}
        return collections.Counter(self.text(id) for row in rows.values() for id in row["ids"])


class Share(Application):
    name, input, output = "share", "jobs", "jobs-done"
    topics, acls, text = [input, output], ["group share read"], str

    def install(self, cluster):
        super().install(cluster)
        cluster.admin("group", "reset", "share", "jobs", "--share", "--to", "earliest")

    def launch(self, cluster, log):
        return Process(log, sys.executable, "-c", SHARE_WORKER, cluster.file(self.name))


class Avro(Application):
    """A new schema differs from that of the other topic only in a name, so a wrong id decodes without an error."""

    def __init__(self, stack, name):
        super().__init__(stack)
        self.name, self.input, self.output, self.fields = name, name, f"{name}-decoded", ["id"]
        self.topics, self.acls = [self.input, self.output], [f"group {name} read"]

    def text(self, number):
        return json.dumps(dict.fromkeys(self.fields, number), sort_keys=True)

    def add_field(self, name):
        self.fields = [*self.fields, name]
        self.program.wait_until("a record has the new field", lambda: name in self.acknowledged[-1])

    def encode(self, text):
        value = json.loads(text)
        fields = [{"name": name, "type": "long", "default": 0} for name in value]
        serialize = self.serializer(json.dumps({"type": "record", "name": "Entry", "fields": fields}))
        return serialize(value, SerializationContext(self.input, "value"))

    def launch(self, cluster, log):
        settings = cluster.librdkafka(self.name), cluster.registry(self.name)
        self.serializer = functools.cache(functools.partial(AvroSerializer, SchemaRegistryClient(settings[1])))
        return Process(log, sys.executable, "-c", AVRO_CONSUMER, self.name, *map(json.dumps, settings))

    def inputs(self):
        decode = AvroDeserializer(SchemaRegistryClient(self.cluster.registry(self.name)))
        return [json.dumps(decode(record.value), sort_keys=True) for record in self.cluster.read(self.input, "bytes")]


def keep_working(applications):
    """Waits until each application has got more input, and has processed it."""
    for each, count in [(each, len(each.acknowledged)) for each in applications]:
        each.program.wait_until("more input", lambda: each.writing.done() or len(each.acknowledged) >= count + STRETCH)
        assert not each.writing.done(), each.writing.result()
        each.await_results(each.acknowledged[count : count + STRETCH])


def has_backup_begun_after(archive, time_ms):
    """A backup has the time of its end, so only the next one is sure to have begun later."""
    backups = map(json.loads, run("backup", "list", archive, "--json").splitlines())
    later = [each for each in backups if each["time"] > time_ms]
    return any(each["complete"] and not each["problems"] for each in later[1:])


@pytest.fixture
def stack():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def source(stack, tmp_path):
    return Cluster(stack, tmp_path / "source")


@pytest.fixture
def applications(stack, source):
    made = [Streams(stack), Sql(stack), Share(stack), Avro(stack, "prices"), Avro(stack, "refunds")]
    for each in made:
        each.install(source)
        each.start(source)
    return made


def test_applications_skip_nothing_after_a_restore(stack, source, applications, tmp_path):
    streams, _, _, prices, refunds = applications
    cluster = source
    for round in range(DISASTERS):
        archive, reader = tmp_path / f"archive-{round}", cluster.add_user("reader", READER)
        # The throttle makes a backup last long enough for Kafka Streams to commit and to purge in the middle of it.
        options = ["--follow", "--interval", "1s", "--throttle", "200kB", "--command-config", reader]
        backup = Process(cluster.folder / "backup.log", PROGRAM, "backup", archive, *options)
        stack.callback(backup.end, signal.SIGKILL)
        keep_working(applications)
        prices.add_field(f"price{round}")
        streams.program.wait_until("it purges its repartition topic", streams.has_purged)
        keep_working(applications)
        safe, now_ms = {each: list(each.acknowledged) for each in applications}, time.time() * 1000
        backup.wait_until("a first backup", lambda: "Backup of" in backup.output())
        backup.wait_until("a good backup of all that", lambda: has_backup_begun_after(archive, now_ms))

        for node in cluster:
            node.wipe()
        backup.end(signal.SIGKILL)
        for each in applications:
            each.program.end(signal.SIGKILL)
            each.stop_writing(is_cluster_lost=True)
            each.acknowledged = safe[each]  # later records may be lost
        shutil.rmtree(tmp_path / "state")

        run("backup", "verify", archive)
        cluster = Cluster(stack, tmp_path / f"restored-{round}")
        run("restore", archive, "--acls", "--command-config", cluster.add_user("writer", WRITER))
        for each in applications:
            cluster.add_user(each.name)
            each.start(cluster)
        refunds.add_field(f"refund{round}")
        keep_working(applications)
        for each in applications:
            acknowledged, inputs = set(each.acknowledged), each.inputs()
            assert acknowledged <= set(inputs) <= each.sent
            each.await_results(inputs)


def test_applications_move_one_at_a_time_and_miss_nothing(stack, source, applications, tmp_path):
    streams, sql, share, prices, refunds = applications
    target = Cluster(stack, tmp_path / "target")
    both = ["--from", source.address, "--from-config", source.add_user("reader", READER)]
    both += ["--command-config", target.add_user("writer", WRITER)]
    mirror = Process(tmp_path / "mirror.log", PROGRAM, "mirror", "--acls", *both)
    stack.callback(mirror.end, signal.SIGKILL)
    keep_working(applications)
    streams.program.wait_until("it purges its repartition topic", streams.has_purged)
    mirror.wait_until("all topics have mirrors", lambda: set(source.kafka.topics()) <= set(target.kafka.topics()))

    for each in (refunds, streams, sql, share, prices):
        target.add_user(each.name)
        each.program.end()  # before its producer, so that it leaves work for the target
        count = len(each.acknowledged)
        eventually(lambda: len(each.acknowledged) > count + 5, "more input")
        each.stop_writing()
        run("mirror", "promote", "--acls", *both, *(word for topic in each.topics for word in ("--topics", topic)))
        each.start(target)
        if each is refunds:
            refunds.add_field("refund")
            prices.add_field("price")
    assert mirror.process.wait(TIMEOUT_SECONDS) == 0, mirror.output()
    keep_working(applications)

    for each in applications:
        each.stop_writing()
    for each in applications:
        assert sorted(each.inputs()) == sorted(each.sent)
        each.await_results(each.sent)
        if each.is_exactly_once:
            assert each.results() == each.expected(each.sent)
    assert len(target.read("counts")) == sum(streams.expected(streams.sent).values())
    run("mirror", "verify", *both)
