"""The suite `connectors` runs at tiny sizes. No test here judges a speed."""

import json
import re
import subprocess

import connectors_report
import peers
import pytest

WITHOUT_DEBEZIUM = pytest.param(
    "transaction|avro-(function|delta)|json-jsonl|merge-postgres|commits-delta", marks=pytest.mark.slow
)
ALL = pytest.param(".", marks=[pytest.mark.slow, pytest.mark.long])


@pytest.mark.parametrize("only", [WITHOUT_DEBEZIUM, ALL], ids=["some", "all"])
def test_the_targets_of_connectors_get_their_figures(tmp_path, only):
    command = [peers.ROOT / "build/connectors-env/bin/python", peers.ROOT / "cluster/bench/bench.py", "--brief"]
    command += [
        "--suite=connectors",
        "--out",
        tmp_path,
        "--only",
        only,
        "--sizes=rows=1000 transaction=100 records=100 commits=2 tables=3",
    ]
    done = subprocess.run(command, capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stdout + done.stderr
    results = json.loads((tmp_path / "results.json").read_text())
    measured = [target for target in connectors_report.TARGETS if re.search(only, " ".join(target.series))]
    assert len(measured) >= 2 and all(target.judge(results)[0] for target in measured)


def test_the_committed_report_of_connectors_is_that_of_its_figures():
    folder = peers.ROOT / "docs/internals/connectors-benchmark"
    rendered = connectors_report.REPORT.render(json.loads((folder / "results.json").read_text()), folder)
    assert (folder / "report.md").read_text(encoding="utf-8") == rendered
