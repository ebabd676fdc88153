"""The suite `connectors` runs at tiny sizes. No test here judges a speed."""

import json
import subprocess

import connectors_report
import peers
import pytest


@pytest.mark.long
def test_the_targets_of_connectors_get_their_figures(tmp_path):
    command = [peers.ROOT / "build/connectors-env/bin/python", peers.ROOT / "cluster/bench/bench.py", "--brief"]
    command += [
        "--suite=connectors",
        "--out",
        tmp_path,
        "--sizes=rows=1000 transaction=100 records=100 commits=2 tables=3",
    ]
    done = subprocess.run(command, capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stdout + done.stderr
    results = json.loads((tmp_path / "results.json").read_text())
    assert len(connectors_report.TARGETS) >= 2 and all(target.judge(results)[0] for target in connectors_report.TARGETS)


def test_the_committed_report_of_connectors_is_that_of_its_figures():
    folder = peers.ROOT / "docs/internals/connectors-benchmark"
    rendered = connectors_report.REPORT.render(json.loads((folder / "results.json").read_text()), folder)
    assert (folder / "report.md").read_text(encoding="utf-8") == rendered
