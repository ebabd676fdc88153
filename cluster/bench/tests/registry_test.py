"""The suite `registry` runs at tiny sizes. No test here judges a speed."""

import json
import subprocess
import sys

import peers
import registry_report

COMMITTED = peers.ROOT / "docs/internals/registry"


def test_every_target_of_the_registry_gets_its_figure(tmp_path):
    command = [sys.executable, peers.ROOT / "cluster/bench/bench.py", "--suite=registry", "--brief", "--out", tmp_path]
    command += ["--against", peers.PROGRAM, "--sizes", "nodes=1 schemas=20 records=100"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, done.stdout + done.stderr
    results = json.loads((tmp_path / "results.json").read_text())
    assert all(target.judge(results)[0] for target in registry_report.TARGETS)


def test_the_committed_report_of_the_registry_is_that_of_its_figures():
    results = json.loads((COMMITTED / "results.json").read_text())
    assert (COMMITTED / "report.md").read_text(encoding="utf-8") == registry_report.REPORT.render(results, COMMITTED)
