"""The suite `queues` runs at tiny sizes, and without Apache Kafka. No test here judges a speed."""

import json

import queues_report
from bench_test import bench, without_maven


def test_every_target_of_queues_that_needs_no_peer_gets_its_figure(tmp_path):
    done = bench(tmp_path, "--suite=queues", "--sizes=acknowledged=1000", PATH=str(without_maven(tmp_path)))
    assert done.returncode == 0, done.stdout + done.stderr
    results = json.loads((tmp_path / "results.json").read_text())
    assert all(target.judge(results)[0] for target in queues_report.TARGETS if target.keys != ["ratio"])
