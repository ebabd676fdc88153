"""Kafka's log dump tool and ours read each other's files, and must say the same.

OTTLA_PROGRAM names our program. Kafka's tool is fetched: fetched.py.
"""

import base64
import collections
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest
from harness import fetched
from harness.fleet import StaticFleet

PROGRAM = pathlib.Path(os.environ.get("OTTLA_PROGRAM", "build/release/bin/ottla")).resolve()
LOG_TEST = PROGRAM.parents[1] / "test" / "core_storage_log_test"
HERE = pathlib.Path(__file__).parent
WRITTEN_BY_KAFKA = HERE / "testdata" / "written-0"
DATA_FILES = (".log", ".index", ".timeindex", ".txnindex", ".snapshot")

# Every kind of line that Kafka's tool prints for sound files. Any other line reports a problem.
SOUND = re.compile(
    r"Dumping .*|Log starting offset: \d+|.*index is empty\.|"
    r"baseOffset: \d+ .* isvalid: true|\| offset: \d+ .*|"
    r"offset: \d+ position: \d+|timestamp: -?\d+ offset: \d+|"
    r"version: 0 producerId: \d+ firstOffset: \d+ lastOffset: \d+ lastStableOffset: \d+|"
    r"producerId: \d+ producerEpoch: \d+ coordinatorEpoch: .*"
)


def parse_kafka_dump(text):
    """File name -> the output of Kafka's tool, one dictionary per line."""
    files, lines = {}, None
    for line in text.splitlines():
        assert SOUND.fullmatch(line), f"Kafka's tool complains: {line}"
        if line.startswith("Dumping "):
            lines = files.setdefault(pathlib.Path(line.removeprefix("Dumping ")).name, [])
        elif not line.startswith("Log starting") and not line.endswith("is empty."):
            head, _, payload = line.partition(" payload: ")
            head, _, key = head.partition(" key: ")
            words = dict(re.findall(r"(\w+): (\S+)", head))
            if payload:
                words |= {"key": key, "payload": payload}
            lines.append(words)
    return files


def our_dump(paths):
    """File name -> what `ottla log dump` printed for it."""
    command = [PROGRAM, "log", "dump", "--json", "--records", *paths]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr
    files = {pathlib.Path(path).name: [] for path in paths}
    for line in done.stdout.splitlines():
        found = json.loads(line)
        files[pathlib.Path(found["file"]).name].append(found)
    return files


def size_of(value):
    return "-1" if value is None else str(len(base64.b64decode(value)))


def with_kafka_names(found, words):
    """Our line with Kafka's names. `words` are the names that Kafka's line has."""
    kind = found["type"]
    names = {}
    if kind == "batch":
        names = {
            "isTransactional": "transactional",
            "isControl": "control",
            "compresscodec": "compression",
            "isvalid": "crcValid",
            found["timestampType"]: "maxTimestamp",
        }
        found = found | {
            "magic": 2,
            "deleteHorizonMs": f"OptionalLong[{found['deleteHorizonMs']}]"
            if "deleteHorizonMs" in found
            else "OptionalLong.empty",
        }
    elif kind == "record":
        names = {"CreateTime": "timestamp", "endTxnMarker": "controlType"}
        keys = ",".join(base64.b64decode(header["key"]).decode() for header in found["headers"])
        found = (
            {"sequence": -1}
            | found
            | {
                "keySize": size_of(found["key"]),
                "valueSize": size_of(found["value"]),
                "headerKeys": f"[{keys}]",
                "controlType": found.get("controlType", "").upper(),
            }
        )
        for name, ours in (("key", "key"), ("payload", "value")):
            if name in words:
                found[name] = base64.b64decode(found[ours] or "").decode()
    elif kind == "producer":
        first = found["currentTxnFirstOffset"]
        found = found | {"currentTxnFirstOffset": "OptionalLong.empty" if first < 0 else f"OptionalLong[{first}]"}
    elif kind == "abortedTransaction":
        found = found | {"version": 0}
    output = {}
    for word in words:
        value = found[names.get(word, word)]
        output[word] = str(value).lower() if isinstance(value, bool) else str(value)
    return output


# Kafka's tool also prints these for a producer's last batch. The first two follow from other values, and the last is
# lastTimestamp unless a marker came later.
NOT_OURS = {"firstSequence", "offsetDelta", "timestamp"}


def assert_same_dump(kafka, ours):
    assert set(kafka) == set(ours)
    compared = 0
    for name, lines in kafka.items():
        assert len(lines) == len(ours[name]), name
        if name.endswith(".snapshot"):  # Kafka prints these in the order of a hash map
            lines = sorted(
                ({w: v for w, v in line.items() if w not in NOT_OURS} for line in lines),
                key=lambda line: int(line["producerId"]),
            )
        for words, found in zip(lines, ours[name]):
            assert with_kafka_names(found, words) == words, name
            compared += len(words)
    return compared


def data_files(folder):
    return sorted(path for path in folder.iterdir() if path.name.endswith(DATA_FILES))


# --- what Kafka wrote


def test_our_dump_agrees_with_kafkas_tool_about_kafkas_files():
    kafka = parse_kafka_dump((HERE / "testdata" / "dumped.txt").read_text(encoding="utf-8"))
    assert assert_same_dump(kafka, our_dump(data_files(WRITTEN_BY_KAFKA))) > 1000


def test_our_dump_reads_kafkas_checkpoints():
    names = [
        "leader-epoch-checkpoint",
        "partition.metadata",
        "recovery-point-offset-checkpoint",
        "log-start-offset-checkpoint",
        "replication-offset-checkpoint",
    ]
    output = our_dump([WRITTEN_BY_KAFKA / name for name in names])
    assert [(line["epoch"], line["startOffset"]) for line in output["leader-epoch-checkpoint"]] == [(0, 0), (2, 51)]
    assert len(output["partition.metadata"][0]["topicId"]) == 22
    assert output["log-start-offset-checkpoint"] == []
    for name in ("recovery-point-offset-checkpoint", "replication-offset-checkpoint"):
        assert {line["topic"]: line["offset"] for line in output[name]} == {"written": 67, "__transaction_state": 26}


# --- what we wrote


@pytest.fixture(scope="session")
def kafka_tool(jars):
    """The command line of Kafka's dump tool."""
    return [*fetched.java("org.apache.kafka.tools.DumpLogSegments"), "--deep-iteration"]


@pytest.fixture(scope="session")
def written_by_us(tmp_path_factory):
    folder = tmp_path_factory.mktemp("data")
    command = [LOG_TEST, "--gtest_filter=KafkaDirectory.*"]
    done = subprocess.run(
        command, env=os.environ | {"OTTLA_KEEP_DIRECTORY": str(folder)}, capture_output=True, text=True, timeout=60
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return folder


def run_kafka_tool(tool, paths, *options):
    command = [*tool, *options, "--files", ",".join(map(str, paths))]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize("partition", ["written-0", "compacted-0"])
def test_kafkas_tool_agrees_with_our_dump_about_our_files(kafka_tool, written_by_us, partition):
    paths = data_files(written_by_us / partition)
    if partition == "written-0":
        assert {path.suffix for path in paths} == set(DATA_FILES)
    kafka = parse_kafka_dump(run_kafka_tool(kafka_tool, paths, "--print-data-log"))
    assert assert_same_dump(kafka, our_dump(paths)) > 1000


def test_compacted_files_have_gaps_horizons_and_empty_batches(written_by_us):
    logs = [path for path in data_files(written_by_us / "compacted-0") if path.suffix == ".log"]
    batches = [line for lines in our_dump(logs).values() for line in lines if line["type"] == "batch"]
    assert any(batch["count"] == 0 for batch in batches)
    assert any("deleteHorizonMs" in batch for batch in batches)
    assert any(batch["count"] < batch["lastOffset"] - batch["baseOffset"] + 1 for batch in batches)


@pytest.mark.parametrize("partition", ["written-0", "compacted-0"])
def test_our_indexes_pass_kafkas_sanity_check(kafka_tool, written_by_us, partition):
    paths = [
        path
        for path in data_files(written_by_us / partition)
        if path.name.endswith("index") and not path.name.endswith("txnindex")
    ]
    output = run_kafka_tool(kafka_tool, paths, "--index-sanity-check").splitlines()
    # A small segment may have no index entry, and then there is nothing to check.
    verdicts = [f"{path} passed sanity check." if path.stat().st_size else f"{path} is empty." for path in paths]
    assert [line for line in output if not line.startswith("Dumping ")] == verdicts


def test_kafkas_tool_would_have_complained(kafka_tool, written_by_us, tmp_path):
    """Moves an index entry, then flips a bit of a record: Kafka's tool must notice both."""
    log = next(path for path in data_files(written_by_us / "written-0") if path.suffix == ".log")
    index = log.with_suffix(".index")
    for path in (log, index):
        shutil.copy(path, tmp_path)
    for path, at in ((index, 7), (log, -1)):
        data = bytearray(path.read_bytes())
        data[at] ^= 1
        damaged = tmp_path / path.name
        damaged.write_bytes(data)
        with pytest.raises(AssertionError):
            parse_kafka_dump(run_kafka_tool(kafka_tool, [damaged]))
        shutil.copy(path, damaged)


# --- the metadata log


def test_kafkas_tool_reads_the_metadata_log_and_the_snapshots_of_a_cluster(kafka_tool, tmp_path):
    with StaticFleet(tmp_path, {"metadata.log.max.record.bytes.between.snapshots": 1000}) as nodes:

        def run(*words):
            done = subprocess.run(
                [PROGRAM, *words, "--bootstrap", nodes.address], capture_output=True, text=True, timeout=60
            )
            assert done.returncode == 0, done.stderr

        run("topic", "create", "orders", "--partitions", "30", "--set", "cleanup.policy=compact")
        nodes.restart()  # so that there are several epochs
        run("quorum", "remove", "3")
        run("topic", "delete", "orders")
    paths = [
        path
        for suffix in ("log", "checkpoint")
        for path in sorted(tmp_path.glob(f"*/data/__cluster_metadata-0/*.{suffix}"))
    ]
    done = subprocess.run(
        [*kafka_tool, "--cluster-metadata-decoder", "--files", ",".join(map(str, paths))],
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert (done.returncode, done.stderr) == (0, "")
    records = [line for line in done.stdout.splitlines() if line.startswith("| offset: ")]
    counts = [int(count) for count in re.findall(r"^baseOffset: .* count: (\d+) .* isvalid: true$", done.stdout, re.M)]
    assert len(records) == sum(counts)
    # It names the type of each record that it can decode.
    types = [
        re.search(
            r'payload: \{"type":"(\w+)"| (LeaderChange|KRaftVersion|KRaftVoters|SnapshotHeader|SnapshotFooter):? \{',
            line,
        )
        for line in records
    ]
    assert [line for line, found in zip(records, types) if not found] == []
    seen = collections.Counter(found[1] or found[2] for found in types)
    assert seen["LeaderChange"] > len(nodes.nodes)
    assert {
        "KRaftVersion",
        "KRaftVoters",
        "SnapshotHeader",
        "SnapshotFooter",
        "PARTITION_CHANGE_RECORD",
        "REMOVE_TOPIC_RECORD",
    } <= set(seen)
