"""The suite `sql` runs at tiny sizes. No test here judges a speed."""

import json
import re
import subprocess
import sys

import peers
import pytest
import sql_report

COMMITTED = peers.ROOT / "docs/internals/sql-benchmark"
# Each function of the suite but that for Flink, and the queries that bindings-tests/sql/nexmark_test.py lacks.
ONLY = "^(?!flink|rate|latency)|rate-(interval|asof|hopping)|latency-(aggregate|stream)"


@pytest.mark.long
def test_the_targets_of_sql_get_their_figures(tmp_path):
    command = [sys.executable, peers.ROOT / "cluster/bench/bench.py", "--suite=sql", "--brief", "--out", tmp_path]
    command += ["--only", ONLY, "--sizes", "events=5000 keys=1000 windowed=10000 records=150"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stdout + done.stderr
    results = json.loads((tmp_path / "results.json").read_text())
    measured = [target for target in sql_report.TARGETS if re.search(ONLY, " ".join(target.series))]
    assert len(measured) > 10 and all(target.judge(results)[0] for target in measured)
    assert "## Side by side" in (tmp_path / "report.md").read_text(encoding="utf-8")


def test_the_committed_report_of_sql_is_that_of_its_figures():
    results = json.loads((COMMITTED / "results.json").read_text())
    assert (COMMITTED / "report.md").read_text(encoding="utf-8") == sql_report.REPORT.render(results, COMMITTED)
