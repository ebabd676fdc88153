"""A node on a data directory that Apache Kafka has used."""

import shutil
import subprocess

import pytest
from harness.apache import ApacheKafka
from harness.node import PROGRAM, Node

SECONDS = 30
LACKING = "eligible.leader.replicas.version=1"


@pytest.fixture(scope="module")
def of_kafka(jars, tmp_path_factory):
    """With Kafka's default features, which are in its log and in a snapshot."""
    folder = tmp_path_factory.mktemp("apache")
    kafka = ApacheKafka(jars, folder, {"metadata.log.max.record.bytes.between.snapshots": 1})
    with kafka:
        kafka.process.terminate()
        kafka.process.wait(SECONDS)
    return folder / "data"


@pytest.fixture
def data(of_kafka, tmp_path):
    return shutil.copytree(of_kafka, tmp_path / "data")


def contents(folder):
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes()) for path in folder.rglob("*")}


@pytest.mark.parametrize("has_snapshot", [True, False], ids=["snapshot", "log"])
def test_features_that_we_lack_are_named_and_the_directory_stays_untouched(data, has_snapshot):
    snapshots = list(data.glob("__cluster_metadata-0/*.checkpoint"))
    assert snapshots
    for snapshot in [] if has_snapshot else snapshots:
        snapshot.unlink()
    before = contents(data)
    assert f"uses features that Ottla does not support: {LACKING}." in Node(data.parent).refused()
    assert contents(data) == before


def test_kafka_may_run_on_the_directory_in_between(jars, tmp_path):
    def produce(address, numbers):
        lines = "".join(f"{number}\n" for number in numbers)
        subprocess.run(
            [PROGRAM, "produce", "t", "--bootstrap", address],
            input=lines,
            text=True,
            check=True,
            timeout=4 * SECONDS,
        )

    def consume(address):
        done = subprocess.run(
            [PROGRAM, "consume", "t", "--bootstrap", address],
            capture_output=True,
            text=True,
            check=True,
            timeout=SECONDS,
        )
        return [int(line) for line in done.stdout.split()]

    # Kafka refuses a metadata log that has finalized a feature of ours.
    with Node(tmp_path, {"node.id": 1, "ottla.initial.version": 0}) as node:
        produce(node.address, range(10))
    kafka = ApacheKafka(jars, tmp_path)
    with kafka as address:
        produce(address, range(10, 1000))
        assert consume(address) == list(range(1000))
        kafka.process.terminate()
        kafka.process.wait(SECONDS)
    with Node(tmp_path, {"node.id": 1}) as node:
        assert consume(node.address) == list(range(1000))
