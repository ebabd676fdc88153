"""`ottla group`, `config`, `transaction` and `topic` against Apache Kafka: cluster/cli has their tests."""

import os
import pathlib
import subprocess
import sys

import pytest
from harness import fetched
from harness.apache import ApacheKafka

TESTS = pathlib.Path(__file__).parents[3] / "cluster/cli/tests/admin_commands_test.py"
SETTINGS = {"num.partitions": 2, "transaction.partition.verification.enable": "false"}  # as those tests have them
SECONDS = 600


@pytest.mark.parametrize(
    "jars, lacks",
    [("tools", "nothing"), pytest.param("old_broker", "settings_of_groups", marks=pytest.mark.long)],
    ids=["4.3", "3.9"],
)
def test_administrators_can_use_ottla_with_apache_kafka(jars, lacks, tmp_path):
    try:
        folder = fetched.get(jars, again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))
    with ApacheKafka(folder, tmp_path / "kafka", SETTINGS) as address:
        command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", TESTS, "-k", f"not {lacks}"]
        done = subprocess.run(
            command, env={**os.environ, "OTTLA_BOOTSTRAP": address}, capture_output=True, text=True, timeout=SECONDS
        )
    assert done.returncode == 0, done.stdout[-10_000:] + done.stderr
