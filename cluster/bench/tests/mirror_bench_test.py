"""The suite `mirror` runs at a tiny size, and without Apache Kafka. No test here judges a speed."""

import json
import subprocess
import sys

import mirror_report
import peers

COMMITTED = peers.ROOT / "docs/internals/mirror"


def test_the_memory_of_a_mirror_is_measured(tmp_path):
    command = [sys.executable, peers.ROOT / "cluster/bench/bench.py", "--suite=mirror", "--brief", "--out", tmp_path]
    done = subprocess.run([*command, "--only=partitions", "--sizes=partitions=5"], capture_output=True, timeout=600)
    assert done.returncode == 0, done.stdout + done.stderr
    assert json.loads((tmp_path / "results.json").read_text())["scenarios"][0]["figures"]["peak_mb"] > 0


def test_the_committed_report_of_the_mirror_is_that_of_its_figures():
    results = json.loads((COMMITTED / "results.json").read_text())
    assert (COMMITTED / "report.md").read_text(encoding="utf-8") == mirror_report.REPORT.render(results, COMMITTED)
