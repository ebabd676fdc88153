"""The suite `tiering` runs at tiny sizes, and without Apache Kafka. No test here judges a speed."""

import json

import pytest
import tiering_report
from bench_test import bench, without_maven


@pytest.mark.slow
def test_every_target_of_tiering_that_needs_no_peer_gets_its_figure(tmp_path):
    sizes = "--sizes=partitions=2 seek_mib=400 history_mib=20"
    done = bench(tmp_path, "--suite=tiering", sizes, PATH=str(without_maven(tmp_path)))
    assert done.returncode == 0, done.stdout + done.stderr
    results = json.loads((tmp_path / "results.json").read_text())
    assert all(target.judge(results)[0] for target in tiering_report.TARGETS if target.keys != ["kafka_ratio"])
