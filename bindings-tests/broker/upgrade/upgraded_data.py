"""Data of every kind for rolling_upgrade.py. Each takes a `step()` after every restart, and a final `check()`."""

import collections
import contextlib
import json
import signal
import subprocess

from harness import fetched
from harness.clients import CLIENTS, Driver, there
from harness.programs import Program
from harness.transactors import TRANSACTORS, transactor
from harness.waiting import eventually

BATCH = 20


class Kind:
    def __init__(self, cluster, stack):
        self.cluster, self.stack, self.step_count = cluster, stack, 0

    def driver(self, name):
        driver = Driver(CLIENTS[name], self.cluster.address, self.cluster.credentials)
        return there(self.stack.enter_context(contextlib.closing(driver)))

    def next_numbers(self):
        self.step_count += 1
        return range((self.step_count - 1) * BATCH, self.step_count * BATCH)

    @property
    def sent_count(self):
        return self.step_count * BATCH


class CompactedTopic(Kind):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.latest = {}
        self.cluster.create("prices", "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01")

    def step(self):
        records = [(f"key{number % 13}", "" if number % 7 == 0 else str(number)) for number in self.next_numbers()]
        lines = "".join(f"{key}:{value}\n" for key, value in records)
        self.cluster.run("produce", "prices", "--key-separator=:", "--tombstone", input=lines)
        self.latest |= {key: value or None for key, value in records}
        assert {record["key"]: record["value"] for record in self.cluster.read("prices")} == self.latest

    def check(self):
        eventually(lambda: len(self.cluster.read("prices")) <= len(self.latest) + BATCH, "it is not compacted")
        return f"{len(self.latest)} keys of a compacted topic"


class OpenTransactions(Kind):
    """Each client keeps a transaction with records and an offset open during each restart. Every third one aborts."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.cluster.create("ledger")
        self.drivers, self.open, self.committed, self.offset = {}, [], [], None
        for name in TRANSACTORS:
            driver = transactor(name, self.cluster.address, self.cluster.credentials)
            self.drivers[name] = self.stack.enter_context(contextlib.closing(driver))
            driver.call("init", name=name, id=f"ledger-{name}", timeout_ms=600_000)

    def end(self):
        commits = self.step_count % 3 != 0
        for name, driver in self.drivers.items():
            driver.call("end", name=name, commit=commits)
        if commits:
            self.committed, self.offset = self.committed + self.open, self.step_count

    def step(self):
        if self.open:
            self.end()
        numbers, self.open = self.next_numbers(), []
        for name, driver in self.drivers.items():
            values, place = [f"{name} {number}" for number in numbers], {"topic": "ledger", "partition": 0}
            driver.call("begin", name=name)
            driver.call("send", name=name, values=values, **place)
            driver.call("offsets", name=name, group=f"ledger-{name}", offset=self.step_count, **place)
            self.open += values

    def check(self):
        self.end()
        eventually(lambda: [record["value"] for record in self.cluster.read("ledger")] == self.committed)
        for name, driver in self.drivers.items():
            assert (
                driver.call("committed", group=f"ledger-{name}", topic="ledger", partition=0)["offset"] == self.offset
            )
        return f"{len(self.drivers) * self.step_count} transactions that were open during a restart"


class ConsumerGroups(Kind):
    """Both clients have a member of each kind of group, which must read every record once."""

    KINDS = ("cooperative", "static", "consumer")

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.cluster.create("events")
        self.drivers = [self.driver(name) for name in ("java", "confluent-kafka")]
        for number, driver in enumerate(self.drivers):
            for kind in self.KINDS:
                driver.call("join", group=f"{kind}-{number}", topic="events", kind=kind, member=kind)

    def members(self):
        return [each for driver in self.drivers for each in driver.call("describe_members")["members"].values()]

    def step(self):
        self.cluster.run("produce", "events", input="".join(f"{number}\n" for number in self.next_numbers()))
        eventually(lambda: all(each["read"] >= self.sent_count for each in self.members()), self.members)
        assert not any(each["error"] for each in self.members()), self.members()

    def check(self):
        for driver in self.drivers:
            for kind in self.KINDS:
                read = driver.call("leave", member=kind)["read"]
                assert [offset for _, offset, _ in read] == list(range(self.sent_count)), kind
        return f"{len(self.drivers) * len(self.KINDS)} consumer groups"


class ShareGroup(Kind):
    """The member accepts each job but the first of a step, which it rejects. No finished job may come again."""

    ACCEPT, REJECT = 1, 3

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.cluster.create("jobs")
        self.cluster.run("config", "set", "group", "workers", "share.auto.offset.reset=earliest")
        self.java, self.finished = self.driver("java"), []
        self.java.call("share_join", group="workers", topic="jobs", member="worker")

    def work(self):
        offsets = [record["offset"] for record in self.java.call("share_poll", member="worker")["records"]]
        if offsets:
            types = [self.ACCEPT if offset % BATCH else self.REJECT for offset in offsets]
            self.java.call("share_acknowledge", member="worker", types=types)
            self.finished += offsets
        return len(self.finished) >= self.sent_count

    def step(self):
        self.cluster.run("produce", "jobs", input="".join(f"{number}\n" for number in self.next_numbers()))
        eventually(self.work, lambda: self.finished)

    def check(self):
        assert sorted(self.finished) == list(range(self.sent_count))
        return f"{self.sent_count} jobs of a share group"


class StreamsGroup(Kind):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        cluster, self.words = self.cluster, collections.Counter()
        cluster.create("lines")
        cluster.create("counts")
        self.program = Program(
            cluster.folder / "streams.log",
            "WordCount",
            cluster.address,
            cluster.folder / "streams",
            "group.protocol=streams",
            classpath=[fetched.get("java", again=False)],
            credentials=cluster.credentials,
        )
        self.stack.callback(self.program.end, signal.SIGKILL)

    def counts(self):
        found = collections.defaultdict(list)
        for record in self.cluster.read("counts"):
            found[record["key"]].append(int(record["value"]))
        return found

    def step(self):
        words = [f"word{number % 3}" for number in self.next_numbers()]
        self.cluster.run("produce", "lines", input="".join(f"{word}\n" for word in words))
        self.words.update(words)
        self.program.wait_until("all are counted", lambda: sum(map(len, self.counts().values())) >= self.sent_count)

    def check(self):
        assert self.counts() == {word: list(range(1, count + 1)) for word, count in self.words.items()}
        return f"{self.sent_count} words of a streams group"


class Schemas(Kind):
    """Each step registers a version with one more field, and writes a record with it."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.cluster.create("people")
        self.written = []

    def step(self):
        record = {f"field{number}": number for number in range(len(self.written) + 1)}
        fields = [{"name": name, "type": "int", "default": 0} for name in record]
        file = self.cluster.folder / "person.avsc"
        file.write_text(json.dumps({"type": "record", "name": "Person", "fields": fields}))
        self.cluster.run("schema", "add", "people-value", file)
        self.cluster.run("produce", "people", input=json.dumps(record) + "\n")
        self.written.append(record)
        assert [json.loads(line) for line in self.cluster.run("consume", "people").splitlines()] == self.written

    def check(self):
        return f"{len(self.written)} versions of a schema"


class AccessRules(Kind):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.file = self.cluster.folder / "ann.properties"
        self.cluster.create("notes")
        self.cluster.run("produce", "notes", input="hello\n")
        self.cluster.run("user", "add", "ann", "--read=notes", "--file", self.file)
        self.cluster.run("quota", "set", "--user=ann", "consumer_byte_rate=1000000")

    def step(self):
        assert self.cluster.run("consume", "notes", config=self.file) == "hello\n"
        refused = self.cluster.call("produce", "notes", input="no\n", config=self.file)
        assert refused.returncode == 1 and "AUTHORIZATION_FAILED" in refused.stderr, refused.stderr

    def check(self):
        assert "1000000" in self.cluster.run("quota", "list", "--json")
        return "a user with an ACL and a quota"


class QueryAndConnector(Kind):
    """A worker runs an aggregation, and a sink that writes its input to files. It is upgraded with the nodes."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.totals, self.lake, self.worker = collections.Counter(), self.cluster.folder / "lake", None
        self.connections = self.cluster.folder / "connections.toml"
        self.connections.write_text(f'[lake]\nurl = "jsonl+{self.lake}"\ndirection = "sink"\ntopics = ["orders"]\n')
        self.cluster.create("orders")
        self.stack.callback(lambda: self.worker and self.worker.kill())
        self.replace_worker()
        self.cluster.run(
            "sql",
            """CREATE STREAM orders (id INT, customer VARCHAR);
               CREATE TABLE spent AS SELECT customer, sum(id) AS total FROM orders GROUP BY customer;
               CREATE SINK CONNECTOR archive WITH (connection = 'lake', source = 'orders')""",
        )

    def replace_worker(self):
        if self.worker:
            self.worker.terminate()
            assert self.worker.wait(60) == 0, self.log()
        with open(self.cluster.folder / "worker.log", "a") as log:
            command = self.cluster.command("sql", "--serve", "--connections", self.connections)
            self.worker = subprocess.Popen(command, stdout=log, stderr=log)

    def log(self):
        return (self.cluster.folder / "worker.log").read_text()

    def sums(self):
        return {record["key"]: json.loads(record["value"])["total"] for record in self.cluster.read("spent")}

    def archived(self):
        files = [file for file in self.lake.rglob("*.jsonl") if file.name[0] not in "._"]
        return sorted(json.loads(line)["id"] for file in files for line in file.read_text().splitlines())

    def step(self):
        if self.worker.args[0] != self.cluster.tools:
            self.replace_worker()
        orders = [{"id": number, "customer": f"c{number % 3}"} for number in self.next_numbers()]
        self.cluster.run("produce", "orders", input="".join(json.dumps(order) + "\n" for order in orders))
        for order in orders:
            self.totals[order["customer"]] += order["id"]
        eventually(lambda: self.sums() == self.totals, lambda: (self.sums(), self.totals, self.log()))

    def check(self):
        eventually(lambda: len(self.archived()) >= self.sent_count, self.log)
        assert self.archived() == list(range(self.sent_count))
        return f"{self.sent_count} rows of a query and of a connector"


KINDS = (
    CompactedTopic,
    OpenTransactions,
    ConsumerGroups,
    ShareGroup,
    StreamsGroup,
    Schemas,
    AccessRules,
    QueryAndConnector,
)
