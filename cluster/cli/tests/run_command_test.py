"""`ottla node --test` and `ottla run`: docs/reference/test-process.md."""

import json
import os
import signal
import subprocess
import urllib.request

import pytest
from harness.node import reserved_port
from suite import PROGRAM

PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}


@pytest.fixture(autouse=True)
def leaves_nothing(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    monkeypatch.setenv("PATH", f"{PROGRAM.parent}:{os.environ['PATH']}")
    yield
    assert list(tmp_path.iterdir()) == []


def ottla(*words, input=""):
    return subprocess.run([PROGRAM, *words], input=input, capture_output=True, text=True, timeout=60)


@pytest.mark.parametrize("stop", [None, signal.SIGTERM, signal.SIGINT, signal.SIGHUP])
def test_a_test_cluster_prints_one_line_and_serves_until_it_is_stopped(stop, tmp_path):
    with subprocess.Popen([PROGRAM, "node", "--test", "--nodes", "3", "--topic", "a:2"], **PIPES) as process:
        line = json.loads(process.stdout.readline())
        assert line["protocol"] == 1 and line["bootstrapServers"].count(",") == 2
        assert line["dataDirectory"].startswith(str(tmp_path))
        assert json.load(urllib.request.urlopen(line["schemaRegistryUrl"] + "/subjects")) == []
        (topic,) = json.load(urllib.request.urlopen(line["consoleUrl"] + "/api/v1/list_topics"))
        assert (topic["topic"], topic["partitions"]) == ("a", 2)
        if stop is not None:
            process.send_signal(stop)
            process.wait(60)
        assert process.communicate(timeout=60) == ("", "")
        assert process.returncode == 0


@pytest.mark.parametrize(
    "words, code, error",
    [
        (["--set", "num.partition=3"], 2, "num.partitions"),
        (["--set", "ottla.join=127.0.0.1:1"], 2, "no other nodes"),
        (["--topic", "a:0"], 2, "such as orders:3"),
        (["--topic", "a:1", "--topic", "a:3"], 2, "already given"),
        (["--topic", "a/b"], 1, "a/b"),
        (["--port", "1", "--set", "listeners=PLAINTEXT://:2"], 2, "only one of the two"),
    ],
)
def test_a_cluster_that_cannot_start_says_why(words, code, error):
    done = ottla("node", "--test", *words)
    assert done.returncode == code and error in json.loads(done.stdout)["error"]
    done = ottla("run", *words, "--", "echo", "ran")
    assert (done.returncode, done.stdout) == (125, "") and error in done.stderr


@pytest.mark.parametrize("script, code", [("exit 0", 0), ("exit 7", 7), ("kill -9 $$", 137), ("[ -z x ]", 1)])
def test_run_passes_on_the_exit_code(script, code):
    assert ottla("run", "--", "sh", "-c", script).returncode == code


def test_a_wrong_option_is_named():
    done = ottla("node", "--test", "--nodes", "0")
    assert done.returncode == 2 and "--nodes" in json.loads(done.stdout)["error"]
    done = ottla("run", "--node", "3", "--", "true")
    assert done.returncode == 2 and "ottla run has no option --node; did you mean --nodes?" in done.stderr


def test_run_names_a_missing_command():
    done = ottla("run", "--", "no-such-command")
    assert done.returncode == 127 and "no-such-command: it is not on the PATH" in done.stderr


@pytest.mark.parametrize("options", [[], ["--set", "ottla.secure=true"]], ids=["plain", "secure"])
@pytest.mark.thorough
def test_the_command_has_the_input_and_the_cluster_at_a_port_that_is_free_afterwards(options):
    port = reserved_port()
    script = "ottla produce t; ottla consume t; echo $KAFKA_BOOTSTRAP_SERVERS; ottla fault pause 1; ottla fault report"
    for _ in range(2):
        done = ottla("run", "--port", str(port), "--topic", "t", *options, "--", "sh", "-ec", script, input="tea\n")
        assert done.returncode == 0, done.stderr
        assert done.stdout.startswith("tea\n") and f":{port}\n" in done.stdout and "Ottla: faults" in done.stdout


def test_the_report_has_the_errors_that_clients_got():
    script = "ottla fault inject Produce --error NOT_ENOUGH_REPLICAS --times 2; ottla produce t; ottla fault report"
    report = ottla("run", "--topic", "t", "--", "sh", "-ec", script, input="tea\n").stdout
    assert "(2 hits)" in report and "got NOT_ENOUGH_REPLICAS for Produce from node 1 (2 times)" in report


def test_run_passes_a_signal_on():
    script = "trap 'exit 5' TERM; echo ready; while :; do sleep 0.05; done"
    with subprocess.Popen([PROGRAM, "run", "--", "sh", "-c", script], **PIPES) as process:
        process.stdout.readline()
        process.terminate()
        assert process.wait(60) == 5


@pytest.mark.parametrize("kill", [os.kill, os.killpg])
def test_a_killed_run_leaves_no_process(kill):
    command = [PROGRAM, "run", "--", "sh", "-c", "echo ready; exec sleep 600"]
    with subprocess.Popen(command, start_new_session=True, **PIPES) as process:
        process.stdout.readline()
        kill(process.pid, signal.SIGKILL)
        process.communicate(timeout=60)  # the command and the cluster hold these pipes while they live
