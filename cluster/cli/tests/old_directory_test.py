"""A node starts on a data directory that has no journal. testdata/before-journal/make.py says what it holds."""

import json
import pathlib
import signal
import subprocess

import pytest
from harness.cli import output_of
from harness.raw_client import batch
from harness.waiting import eventually

ARCHIVE = pathlib.Path(__file__).resolve().parent / "testdata/before-journal/directories.tar.gz"
RECORDS = {
    "plain": {3: "p3", 4: "p4", 5: "p5", 6: "p6", 7: "p7"},  # DeleteRecords has taken the others
    "compacted": {2: "a2", 3: "c3", 4: "b4", 5: "d5"},
    "transactional": {0: "t0", 1: "t1", 6: "t6"},
}
UNCOMMITTED = {3: "aborted", 5: "open"}


def read(node, topic, isolation="read_committed"):
    options = ["--bootstrap-server", f"127.0.0.1:{node.port}", "--set", f"isolation.level={isolation}"]
    records = map(json.loads, output_of("consume", topic, "--json", *options).splitlines())
    return {record["offset"]: record["value"] for record in records}


@pytest.mark.parametrize("name", ["stopped", "killed"])
def test_a_directory_without_a_journal_starts_with_all_its_records(name, node, tmp_path):
    subprocess.run(["tar", "xzf", ARCHIVE, "--no-same-owner", name], cwd=tmp_path, check=True)
    data = (tmp_path / name).rename(tmp_path / "data")
    assert (data / "ottla.checkpoint").exists() and not list(data.glob("ottla.journal.*"))
    started = node()
    assert not (data / "ottla.checkpoint").exists() and list(data.glob("ottla.journal.*"))
    eventually(lambda: 6 in read(started, "transactional"), "the open transaction does not time out")

    expected = {topic: dict(records) for topic, records in RECORDS.items()}
    for offset, number in enumerate([signal.SIGKILL, signal.SIGTERM, None], 8):
        assert {topic: read(started, topic) for topic in expected} == expected
        assert read(started, "transactional", "read_uncommitted") == expected["transactional"] | UNCOMMITTED
        with started.client() as client:
            assert client.produce("plain", batch([b"new"])) == (0, offset)
        expected["plain"][offset] = "new"
        if number:
            started.stop(number)
            started.start()
    assert "level=error" not in (tmp_path / "log").read_text()
