"""Old releases of clients, which companies pin, run one scenario with their defaults.

A program of drivers/old creates a topic and sends a record with each codec. It reads them in a group, commits, and
looks up offsets. Then it sends a last record, after an aborted one if it has transactions, and the group's next member
reads that. It prints what it has seen.
"""

import os
import subprocess
import sys

import pytest
from harness import fetched
from harness.clients import STARTED

SOURCES = fetched.SOURCES / "old"
SECONDS = 120
EXPECTED = [
    *(f"sent {offset}" for offset in range(5)),
    *(f"read {codec}" for codec in ("none", "gzip", "snappy", "lz4", "zstd")),
    "earliest 0",
    "at a time 2",
    "latest 5",
    "resumed with last",
]


@pytest.mark.parametrize("release", fetched.OLD_RELEASES, ids=lambda old: f"{old.client}=={old.version}")
def test_an_old_release_produces_and_consumes(node, topic, release):
    try:
        folder = fetched.get(str(release), again=False)
        codecs = fetched.get("python", again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))
    command = {
        "kafka-python": [sys.executable, "-u", SOURCES / "kafka_python.py"],
        "confluent-kafka": [sys.executable, "-u", SOURCES / "confluent.py"],
        "java": ["java", *fetched.SHORT_LIVED_JVM, "-cp", f"{folder}/*", SOURCES / "Scenario.java"],
        "sarama": [folder / "sarama"],
    }[release.client]
    environment = os.environ | {"PYTHONPATH": f"{folder}:{codecs}"}
    try:
        done = subprocess.run(
            [*command, node.address, topic, str(STARTED)], capture_output=True, timeout=SECONDS, env=environment
        )
    except subprocess.TimeoutExpired as stuck:
        pytest.fail(f"{release} is stuck after {stuck.stdout}: {stuck.stderr}")
    assert (done.returncode, done.stdout.decode().splitlines()) == (0, EXPECTED), done.stderr.decode()
