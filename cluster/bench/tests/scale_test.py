"""The suite `scale` runs at tiny sizes, and its verdicts follow from its figures. No test here judges a speed."""

import contextlib
import glob
import json
import os
import socket
import subprocess
import sys

import bulk_client
import measure
import peers
import pytest
import scale_report
import scale_suite
from harness import preloads
from scale_peers import Nodes

COMMITTED = peers.ROOT / "docs/internals/scale"
SIZES = (
    "partitions=12 checkpoint_ms=500 batches=10 producers=50 nodes=4 processes=4 spread_replicated=30 spread_nodes=4"
    " round_trip_ms=20"
)


def scale(out, only, sizes=SIZES):
    command = [sys.executable, peers.ROOT / "cluster/bench/bench.py", "--suite=scale", "--brief", "--out", out]
    return subprocess.run([*command, "--only", only, "--sizes", sizes], capture_output=True, text=True, timeout=600)


def scenarios_in(out):
    return {entry["name"]: entry for entry in json.loads((out / "results.json").read_text())["scenarios"]}


@pytest.mark.long
def test_the_scenarios_with_real_nodes_run_and_lose_nothing(tmp_path):
    done = scale(tmp_path, "^(?!cpu|simulation|two-loops|kill-controller|kill-broker)|cpu-record-3$")
    assert done.returncode == 0, done.stdout + done.stderr
    found = scenarios_in(tmp_path)
    for name in ("kill-in-checkpoint-12", "stop-12", "zstd-10", "embedded-4", "processes-4", "spread-replicated-30"):
        assert (found[name]["figures"]["lost"], found[name]["figures"]["refused"]) == (0, 0)
    assert found["checkpoints-12"]["figures"]["wait_persisted_ms"] > 0
    assert found["distance-20"]["figures"]["quiet_p50_ms"] >= 20
    assert found["cpu-record-3"]["figures"]["ratio"] > 0
    assert "**missing**" not in (tmp_path / "report.md").read_text()


@pytest.mark.slow
def test_a_node_runs_under_a_cpu_limit(tmp_path):
    done = scale(tmp_path, "cpu-limit", "cpu_percent=50")
    if "a CPU limit needs root" in done.stdout:
        pytest.skip("this machine cannot make a cgroup")
    assert done.returncode == 0, done.stdout + done.stderr
    assert scenarios_in(tmp_path)["cpu-limit-50"]["figures"]["mb_per_second"] > 0


@pytest.mark.slow
def test_both_loops_of_a_process_get_load(tmp_path):
    done = scale(tmp_path, "two-loops-16k")
    assert done.returncode == 0, done.stdout + done.stderr
    assert 50 <= scenarios_in(tmp_path)["two-loops-16k"]["figures"]["loop_percent"] < 100


@pytest.mark.long
def test_the_simulation_gives_the_figures_of_its_targets(tmp_path):
    if not scale_suite.SIMULATION.exists():
        pytest.skip("the micro-benchmarks are not built")
    done = scale(tmp_path, "simulation", "simulated=100,200 brokers=6")
    assert done.returncode == 0, done.stdout + done.stderr
    assert "**missing**" not in (tmp_path / "report.md").read_text()


@pytest.mark.long
def test_a_failure_loses_no_other_scenario_and_a_rerun_replaces_only_its_own(tmp_path):
    done = scale(tmp_path, "zstd|producers", "batches=20000 producers=5")  # too many partitions for one request
    assert done.returncode != 0 and "these scenarios have failed: zstd-20000" in done.stderr
    assert "1.log: " in scenarios_in(tmp_path)["zstd-20000"]["failure"]
    results = json.loads((tmp_path / "results.json").read_text())
    results["scenarios"] = [entry | {"commit": "older"} for entry in results["scenarios"]]
    (tmp_path / "results.json").write_text(json.dumps(results | {"machine": "an older one"}))

    assert scale(tmp_path, "producers", "producers=5").returncode == 0
    assert [entry["commit"] == "older" for entry in scenarios_in(tmp_path).values()] == [True, False]
    text = (tmp_path / "report.md").read_text()
    assert "| commit | older |" in text and "| `zstd-20000` | **failed** |" in text
    assert all(words in " ".join(text.split()) for words in ("The machine: an older one", "on another machine"))


def test_a_wrong_size_is_named(tmp_path):
    assert "'partition=3' is no size" in scale(tmp_path, "zstd", "partition=3").stderr


def test_the_client_counts_a_batch_that_is_not_at_its_offset(tmp_path):
    with Nodes(tmp_path, 1) as nodes:
        keys = nodes.client.create("some", 3, 1)
        nodes.client.write(keys)
        assert nodes.client.count_lost() == 0
        nodes.client.acknowledged[keys[1]].append((0, bulk_client.batch([b"another"])))
        assert nodes.client.count_lost() == 1


@pytest.mark.parametrize(
    "line, is_trouble",
    [
        ('level=warn msg="cannot load a log"', True),
        ('level=warn msg="a sync failed, and its batches are written again"', True),
        ('level=error msg="anything"', True),
        ('level=warn msg="cannot call a node"', False),
    ],
)
def test_a_failed_operation_is_trouble_but_a_node_that_is_down_is_not(line, is_trouble):
    assert bool(scale_suite.TROUBLE.search(line)) == is_trouble


def scenario(series, size, value, **more):
    return {"name": f"{series}-{size}", "series": series, "size": size, "figures": {"x": value}, **more}


@pytest.mark.parametrize(
    "scenarios, verdict",
    [
        ([], "not measured"),
        ([scenario("a", 10, 9), scenario("a", 100, 5), scenario("b", 100, 1)], "met"),
        ([scenario("a", 100, 1), scenario("b", 100, 6)], "**missed**"),
        ([scenario("a", 100, 1), scenario("b", 10, 1)], "met at a smaller size"),
        ([scenario("a", 100, 1)], "met in the part that was measured"),
        ([scenario("a", 100, None), scenario("b", 100, None)], "**missing**"),
        ([scenario("a", 100, 1), scenario("b", 100, 1, failure="")], "**failed**"),
    ],
)
def test_a_target_is_met_only_by_all_its_figures_at_its_size(scenarios, verdict):
    assert scale_report.Target("", ["a", "b"], ["x"], 5, 100).judge({"scenarios": scenarios})[2] == verdict


def test_growth_is_the_factor_between_the_two_largest_sizes():
    results = {"scenarios": [scenario("a", 1, 1), scenario("a", 100, 30), scenario("a", 10, 20)]}
    assert scale_report.Target("", ["a"], ["x"], 1.1, is_growth=True).judge(results) == ("1.5", "a-100", "**missed**")


def test_the_committed_report_is_that_of_its_figures():
    results = json.loads((COMMITTED / "results.json").read_text())
    assert (COMMITTED / "report.md").read_text(encoding="utf-8") == scale_report.REPORT.render(results, COMMITTED)


def test_the_journal_is_followed_beyond_frames_that_end_near_a_block_boundary(tmp_path):
    with Nodes(tmp_path, 1) as nodes:
        first, last = nodes.client.create("two", 2, 1)
        for size in range(3600, 4096, 8):
            nodes.client.write([first], bulk_client.batch([bytes(size)]))
        nodes.client.write([last])
        assert len(nodes.journals[1].unsynced()) == 2


# No signal ends such a sync, and the sockets of a killed node stay open while a thread shares them.
@pytest.mark.not_sanitized("it preloads a library")
def test_the_thread_that_syncs_the_file_system_holds_no_other_descriptor(tmp_path):
    if tuple(map(int, os.uname().release.split(".")[:2])) < (5, 9):
        pytest.skip("this kernel lacks close_range()")
    flag, nodes = tmp_path / "hang", Nodes(tmp_path, 1, {"log.flush.offset.checkpoint.interval.ms": 500})
    before, command = preloads.with_environment(preloads.hanging_syncs(flag)), nodes.command
    nodes.command = lambda properties: [*before, *command(properties)]

    def has_isolated_thread():
        nodes.client.write(keys)
        with contextlib.suppress(FileNotFoundError):  # a thread has ended
            return any(len(os.listdir(table)) == 1 for table in glob.glob(f"/proc/{nodes.pids[0]}/task/*/fd"))

    with nodes:
        keys = nodes.client.create("many", 600, 1, "replicated")
        nodes.client.write(keys)
        flag.touch()
        peers.wait_for("a sync of the file system", has_isolated_thread, 0.2, seconds=20)


@pytest.mark.slow
@pytest.mark.not_sanitized("the sanitizer has a heap of its own")
@pytest.mark.parametrize("busy_seconds", [0, 1])
def test_a_node_returns_the_memory_of_a_burst_when_it_is_quiet(tmp_path, busy_seconds):
    with Nodes(tmp_path, 1) as nodes:
        keys = nodes.client.create("burst", 100, 1)
        nodes.client.write(keys)
        before, began = measure.resident_mb(nodes.pids, "RssAnon"), measure.cpu_seconds(nodes.pids[0])
        nodes.client.write(keys, bulk_client.batch([bytes(100_000)]), 1, 100)
        while measure.cpu_seconds(nodes.pids[0]) < began + busy_seconds:
            nodes.client.write(keys, None, 1, 1)
        grown = measure.resident_mb(nodes.pids, "VmHWM") - measure.resident_mb(nodes.pids, "RssFile") - before
        peers.wait_for(
            "the return of memory", lambda: measure.resident_mb(nodes.pids, "RssAnon") < before + grown / 3, seconds=15
        )


def test_a_node_that_is_short_of_descriptors_refuses_nothing(tmp_path, monkeypatch):
    monkeypatch.setattr("scale_peers.DESCRIPTORS_MAX", 256)
    records = bulk_client.batch([bytes(5000)])  # so large that a fetch sends it from its file
    with Nodes(tmp_path, 1) as nodes:
        keys = nodes.client.create("many", 600, 1)
        nodes.client.write(keys, records)
        for end in (nodes.kill_node, nodes.stop_node):
            end(1)
            nodes.start(1)
            nodes.client.write(keys, records)
            assert nodes.client.count_lost() == 0
        assert (nodes.client.refusals, nodes.new_warnings()) == ({}, [])

        # Clients that exceed their share wait, and take nothing from the files.
        with bulk_client.Connection(nodes.ports[1]) as first, contextlib.ExitStack() as others:
            assert first.ask(bulk_client.metadata_request([]))
            for _ in range(300):
                others.enter_context(socket.create_connection(("127.0.0.1", nodes.ports[1])))
            peers.wait_for(
                "the warning", lambda: any("not accepting more clients" in warning for warning in nodes.new_warnings())
            )
            produced = first.ask(bulk_client.produce_request(keys, records)).produced()
            assert {error for _, error, _ in produced} == {0}
        assert nodes.client.count_lost() == 0
