"""The benchmark runs, and its report says what the samples say. No test here judges a speed."""

import json
import os
import signal
import socket
import struct
import subprocess
import sys
import threading
import time

import measure
import peers
import pytest
import report

COMMITTED = {
    "main": peers.ROOT / "docs/internals/benchmark",
    "threads": peers.ROOT / "docs/internals/threads-benchmark",
}


def bench(out, *options, **variables):
    command = [sys.executable, peers.ROOT / "cluster/bench/bench.py", "--brief", "--out", out, *options]
    return subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, timeout=900)


def peers_by_scenario(done, out):
    assert done.returncode == 0, done.stdout + done.stderr
    results = json.loads((out / "results.json").read_text())
    for scenario in results["scenarios"]:
        assert f"### {scenario['title']}" in (out / "report.md").read_text()
        assert all(figure.low > 0 for key in scenario["metrics"] for figure in report.figures(scenario, key))
    return {scenario["name"]: list(scenario["samples"]) for scenario in results["scenarios"]}


@pytest.mark.slow
def test_two_builds_are_compared(tmp_path):
    done = bench(tmp_path, "--against", peers.PROGRAM, "--only", "^(persisted-3|latency-1|start-3|transactions-3)$")
    found = peers_by_scenario(done, tmp_path)
    assert found["persisted-3"] == found["latency-1"] == ["Ottla", "other build", "floor"]
    assert found["start-3"] == found["transactions-3"] == ["Ottla", "other build"]


@pytest.mark.long
def test_two_builds_are_compared_in_every_scenario(tmp_path):
    found = peers_by_scenario(bench(tmp_path, "--against", peers.PROGRAM), tmp_path)
    assert found["persisted-3"] == found["latency-1"] == found["defaults-5x-3"] == ["Ottla", "other build", "floor"]
    assert found["failover"] == found["tls-1"] == found["start-3"] == ["Ottla", "other build"]
    assert found["transactions-3"] == found["backlog-1"] == found["compaction-1"] == ["Ottla", "other build"]
    assert found["partitions-1000-slow"] == ["Ottla", "other build", "replicated"]
    assert found["produce-16k-3"] == ["Ottla", "other build", "floor", "floor, three leaders"]
    found = peers_by_scenario(bench(tmp_path, "--suite", "threads", "--against", peers.PROGRAM), tmp_path)
    assert found["secure-3"] == ["Ottla", "other build"]
    if measure.SlowCores.are_allowed():
        for name in ("cores-16k", "cores-plaintext", "cores-fetch"):
            assert found[name] == ["Ottla", "other build", "no network threads"]


@pytest.mark.long
@pytest.mark.parametrize("suite", COMMITTED)
def test_every_scenario_of_the_committed_report_runs_with_kafka(suite, tmp_path):
    try:
        peers.fetched.get("newest_broker")
    except peers.fetched.Missing as missing:
        pytest.skip(str(missing))
    committed = json.loads((COMMITTED[suite] / "results.json").read_text())["scenarios"]
    can_cap = measure.SlowCores.are_allowed()
    assert peers_by_scenario(bench(tmp_path, "--suite", suite), tmp_path) == {
        scenario["name"]: list(scenario["samples"])
        for scenario in committed
        if can_cap or not scenario["name"].startswith("cores-")
    }


@pytest.mark.slow
def test_kafka_is_skipped_with_a_message_if_it_cannot_be_fetched(tmp_path):
    done = bench(tmp_path, "--only", "fetch-1|pytest", PATH=str(without_maven(tmp_path)))
    found = peers_by_scenario(done, tmp_path)
    assert found == {"fetch-1": ["Ottla", "floor"], "pytest": ["Ottla", "librdkafka's mock"]}
    assert "Apache Kafka and its tools are skipped" in done.stdout
    assert "Apache Kafka and its tools are skipped" in (tmp_path / "report.md").read_text()


@pytest.mark.slow
def test_the_emulation_is_skipped_with_a_message_without_chrt(tmp_path):
    done = bench(tmp_path, "--suite", "threads", PATH=str(without_maven(tmp_path)))
    assert peers_by_scenario(done, tmp_path) == {"secure-3": ["Ottla"]}
    assert "cores-plaintext is skipped" in done.stdout and "cores-fetch is skipped" in done.stdout


@pytest.mark.slow
def test_a_later_run_adds_its_scenarios_and_says_so(tmp_path):
    peers_by_scenario(bench(tmp_path, "--only", "partitions-100$"), tmp_path)
    earlier = json.loads((tmp_path / "results.json").read_text())
    earlier["versions"]["Ottla"] = "older"
    (tmp_path / "results.json").write_text(json.dumps(earlier))
    peers_by_scenario(bench(tmp_path, "--only", "partitions-100-slow"), tmp_path)
    results = json.loads((tmp_path / "results.json").read_text())
    added = results["scenarios"].pop()
    assert results == earlier and list(added["later_run"]["versions"]) == ["Ottla"]
    assert report.Figure(added, "Ottla", "p50_ms").low > 2, "a sync is not delayed"
    assert (tmp_path / "report.md").read_text().count("\nMeasured on ") == 1


def without_maven(folder):
    for name in ("git", "findmnt", "setpriv"):
        (folder / name).symlink_to(subprocess.check_output(["which", name], text=True).strip())
    return folder


@pytest.mark.parametrize(
    "options, message",
    [
        (["--against", "/no/ottla"], "/no/ottla is no program"),
        (["--suite", "speed"], "invalid choice: 'speed'"),
        (["--against", peers.PROGRAM, "--only", "fech"], "no scenario's name matches 'fech'"),
    ],
)
def test_a_wrong_option_is_named(options, message, tmp_path):
    done = bench(tmp_path, *options)
    assert done.returncode != 0 and message in done.stderr


def test_a_window_fails_when_the_broker_refuses_its_batches(tmp_path):
    with peers.Ottla(peers.PROGRAM, "Ottla", tmp_path / "node", 1) as node, node.topic(1) as topic:
        with pytest.raises(peers.BenchError, match="Produce has failed with error 10"):  # MESSAGE_TOO_LARGE
            measure.start_load(topic, "produce", batch_size=1500 << 10)


@pytest.mark.parametrize("greeting", [struct.pack(">ihhih", 10, 18, 0, 1, -1), b"GET / HTTP/1.1\r\n\r\n"])
def test_the_floor_closes_a_foreign_connection_and_goes_on(greeting, tmp_path):
    with peers.Floor("floor", tmp_path / "floor", 1).topic(1) as topic:
        with socket.create_connection(("127.0.0.1", topic.ports[0]), timeout=60) as foreign:
            foreign.sendall(greeting)
            assert foreign.recv(1) == b""
        assert measure.finish_load(measure.start_load(topic, "produce", requests_max=1))["requests"] == 1


def test_a_stall_counts_against_every_record_that_was_due(tmp_path):
    with peers.Floor("floor", tmp_path / "floor", 1).topic(1) as topic:
        load = measure.start_load(topic, "latency", seconds=0.5, record_size=100)
        os.kill(topic.pids[0], signal.SIGSTOP)
        threading.Timer(2, os.kill, (topic.pids[0], signal.SIGCONT)).start()
        assert measure.finish_load(load)["p50_ms"] > 500


@pytest.mark.parametrize("suite", COMMITTED)
def test_the_committed_report_is_that_of_its_samples(suite):
    folder = COMMITTED[suite]
    results = json.loads((folder / "results.json").read_text())
    assert (folder / "report.md").read_text(encoding="utf-8") == report.render(results, folder)
    assert results["notes"] == [] and results["minutes"] <= 20
    assert not any(scenario.get("later_run", {}).get("notes") for scenario in results["scenarios"])
    assert suite != "main" or report.summary(results), "every figure for the README's chart is distorted"


def results_of(own, other, waiting=0, steady=True):
    samples = {
        "Ottla": [{"p50_ms": value} for value in own],
        "Apache Kafka": [{"p50_ms": value, "waiting_threads": waiting} for value in other],
        "floor": [{"p50_ms": 0.01}],
    }
    scenario = {"name": "a", "title": "A", "metrics": ["p50_ms"], "samples": samples}
    return {"summary": [("a", "p50_ms")], "scenarios": [scenario | {"warm_up": {"Apache Kafka": {"steady": steady}}}]}


def test_a_loss_is_listed_but_not_one_to_the_floor():
    def losses(own, other):
        return [list(map(str, row[1:])) for row in report.losses(results_of(own, other))]

    assert losses([1, 2, 9], [3]) == []
    assert losses([4, 5, 9], [3]) == [["Apache Kafka", "5 (4–9)", "3"]]
    assert losses([2, 5, 9], [3]) == [["Apache Kafka, within the spread", "5 (2–9)", "3"]]


@pytest.mark.parametrize("options, shown", [({}, "3"), ({"waiting": 1}, "3†"), ({"steady": False}, "3‡")])
def test_a_distorted_figure_is_marked_and_kept_off_the_front_page(options, shown):
    results = results_of([1], [3], **options)
    assert str(report.Figure(results["scenarios"][0], "Apache Kafka", "p50_ms")) == shown
    assert bool(report.summary(results)) == (shown == "3")


@pytest.mark.parametrize("sample, starved", [({}, False), ({"processes": 3}, True), ({"stolen_share": 0.2}, True)])
def test_a_rate_is_starved_by_other_nodes_and_by_the_hypervisor(sample, starved):
    samples = {"Apache Kafka": [{"mb_per_second": 1, "processes": 1, "waiting_threads": 3} | sample]}
    assert report.Figure({"samples": samples, "warm_up": {}}, "Apache Kafka", "mb_per_second").is_starved == starved


def test_starvation_is_seen_in_processes_that_share_a_core():
    core = str(min(os.sched_getaffinity(0)))
    busy = [subprocess.Popen(["taskset", "-c", core, "sh", "-c", "while :; do :; done"]) for _ in range(3)]
    try:
        usage = measure.Usage([process.pid for process in busy])
        time.sleep(1)
        assert usage.figures()["waiting_threads"] > 1
    finally:
        for process in busy:
            process.kill()
            process.wait()


@pytest.mark.slow
def test_a_thread_that_starts_late_is_capped():
    if not measure.SlowCores.are_allowed():
        pytest.skip("this machine cannot cap a thread")
    spin = "import threading\ndef spin():\n while True: pass\ninput()\nthreading.Thread(target=spin).start()"
    with subprocess.Popen([sys.executable, "-c", spin], stdin=subprocess.PIPE) as process:
        try:
            cores = measure.SlowCores([process.pid], 4)
            os.write(process.stdin.fileno(), b"\n")
            (late,) = peers.wait_for("the thread", lambda: measure.threads([process.pid]).keys() - {str(process.pid)})
            peers.wait_for("the cap", lambda: cores.follow(0.1) or cores.is_capped(late))
            assert 1 < cores.measure(0.5)["busiest_percent"] < 8
        finally:
            process.kill()


@pytest.mark.parametrize(
    "rates, compiling, steady",
    [([1, 1], 0, False), ([1, 2, 3], 0, False), ([1, 3, 3, 2.9], 0, True), ([1, 3, 3, 2.9], 0.3, False)],
)
def test_a_jvm_is_warm_when_it_neither_gains_nor_compiles(rates, compiling, steady):
    samples = [{"records": rate, "cpu_seconds": 1, "compiling_cores": compiling} for rate in rates]
    assert measure.is_steady(samples) == steady
