"""A data directory and a backup that an older commit has written still open.

testdata/older has an archive for each commit. This writes another one, with the path that .ci/older prints:

    pytest cluster/cli/tests/older_data_test.py --update --against build/older/HASH/env/bin/ottla
"""

import json
import pathlib
import signal
import subprocess
import tarfile

import confluent_kafka
import ottla
import pytest
import suite
from harness.node import Node, reserved_port
from harness.waiting import eventually

OLDER = pathlib.Path(__file__).resolve().parent / "testdata/older"
FOREVER = {"log.retention.ms": -1, "offsets.retention.minutes": 2**31 - 1, "transactional.id.expiration.ms": 2**31 - 1}
PERSON = {"type": "record", "name": "Person", "fields": [{"name": "name", "type": "string"}]}
QUERY = "CREATE OR REPLACE TABLE spent AS SELECT customer, sum(amount) AS total FROM orders GROUP BY customer"


def node_in(folder):
    small = {"offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2}
    return Node(folder, FOREVER | small | {"ottla.schema.registry.listener": f"127.0.0.1:{reserved_port()}"})


def write_with(program, folder):
    """The node is killed in the end, with a transaction open, so its successor has to recover the journal."""

    def run(*words, input=None):
        command = [program, words[0], "--bootstrap-server", node.address, *words[1:]]
        return subprocess.run(command, input=input, stdout=subprocess.PIPE, text=True, timeout=120, check=True).stdout

    node = node_in(folder)
    node.program, node.settings["log.cleaner.backoff.ms"] = program, 100
    node.start()
    try:
        compacted = ("cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
        run("topic", "create", "prices", *(f"--set={setting}" for setting in compacted))
        for line in "tea:2", "milk:1", "tea:3", "cocoa:4":
            run("produce", "prices", "--key-separator=:", input=line + "\n")
        eventually(lambda: run("consume", "prices") == "1\n3\n4\n")
        run("produce", "orders", input='{"customer": "ann", "amount": 5}\n{"customer": "ann", "amount": 7}\n')
        run("consume", "orders", "--group=billing", "--max-messages=1")
        run("produce", "jobs", input="first\n")
        run("work", "jobs", "--group=workers", "--drain", "--", "true")
        run("produce", "jobs", input="second\n")
        (folder / "person.avsc").write_text(json.dumps(PERSON))
        run("schema", "add", "people-value", folder / "person.avsc")
        run("produce", "people", input='{"name": "ann"}\n')
        run("quota", "set", "--user=ann", "consumer_byte_rate=1000000")
        script = f"""import ottla
with ottla.connect({node.address!r}) as kafka:
    kafka.sql("CREATE STREAM orders (customer VARCHAR, amount INT)")
    kafka.sql({QUERY!r}).wait()"""
        subprocess.run([program.with_name("python"), "-c", script], timeout=120, check=True)
        producer = confluent_kafka.Producer({"bootstrap.servers": node.address, "transactional.id": "till"})
        producer.init_transactions(30)
        for value, end in ("committed", "commit_transaction"), ("aborted", "abort_transaction"), ("open", "flush"):
            producer.begin_transaction()
            producer.produce("ledger", value)
            producer.flush(30)
            getattr(producer, end)(30)
        run("backup", folder / "backup")
    finally:
        node.stop(signal.SIGKILL)


def without_owner(member):
    return member.replace(uid=0, gid=0, uname="", gname="", deep=False)


def test_an_archive_is_written_on_request(tmp_path):
    if suite.options.update and suite.options.against:
        program = pathlib.Path(suite.options.against).absolute()
        write_with(program, tmp_path)
        with tarfile.open(OLDER / f"{program.parents[2].name}.tar.xz", "w:xz") as archive:
            for name in "data", "backup":
                archive.add(tmp_path / name, name, filter=without_owner)
    assert list(OLDER.glob("*.tar.xz"))


def check_contents(kafka):
    def values(topic, **options):
        return [record.value for record in kafka.topic(topic, **options).read()]

    assert [(record.offset, record.value) for record in kafka.topic("prices").read()] == [
        (1, b"1"),
        (2, b"3"),
        (3, b"4"),
    ]
    assert values("people", value="registry") == [{"name": "ann"}]
    with kafka.transactional("till") as producer, producer.transaction() as transaction:
        transaction.send("ledger", b"new")
    eventually(lambda: values("ledger") == [b"committed", b"new"], lambda: values("ledger"))
    with kafka.topic("orders", value="json").consume("billing") as records:
        assert next(iter(records)).value["amount"] == 7
    with kafka.topic("jobs").queue("workers") as queue:
        assert next(iter(queue)).value == b"second"
    kafka.topic("orders", value="json").send({"customer": "ann", "amount": 30}).result()
    spent = kafka.sql(QUERY)
    spent.wait()
    assert spent["ann"].total == 42 and len(values("spent")) <= 3


@pytest.fixture(params=sorted(OLDER.glob("*.tar.xz")), ids=lambda path: path.name.partition(".")[0])
def written(request, tmp_path):
    with tarfile.open(request.param) as archive:
        archive.extractall(tmp_path, filter="data")
    return tmp_path


def test_a_node_continues_in_the_data_directory(written):
    with node_in(written) as node, ottla.connect(node.address) as kafka:
        check_contents(kafka)
        assert "1000000" in node.run("quota", "list", "--json").stdout
        for command in ("scrub",), ("upgrade", "finalize"):
            assert node.run(*command).returncode == 0


def test_a_cluster_is_restored_from_the_backup(written):
    with ottla.Cluster(restore=written / "backup", settings=FOREVER) as cluster:
        check_contents(cluster)
