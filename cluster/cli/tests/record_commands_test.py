"""`ottla produce`, `ottla consume` and `ottla work`, against a real node."""

import json
import os
import re
import signal
import subprocess
import time

import pytest
from harness.cli import OTTLA
from harness.node import Node
from harness.waiting import eventually


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("node"), {"num.partitions": 1}).start()
    yield node
    node.close()


@pytest.fixture
def ottla(node):
    def run(subcommand, *arguments, lines=None, code=0):
        text = None if lines is None else "".join(line + "\n" for line in lines)
        done = subprocess.run(
            [OTTLA, subcommand, *arguments, "--bootstrap-server", f"127.0.0.1:{node.port}"],
            input=text,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == code, done.stderr
        return done.stderr if code else done.stdout.splitlines()

    return run


def test_lines_come_back(ottla):
    assert ottla("produce", "greetings", lines=["hello", "", "wörld"]) == []
    assert ottla("consume", "greetings") == ["hello", "", "wörld"]
    assert ottla("consume", "greetings", "--last", "1") == ["wörld"]


def test_a_long_file_has_a_progress_bar_on_a_terminal_only(node, tmp_path):
    (tmp_path / "long").write_text(("x" * 999 + "\n") * 2000)
    command = [OTTLA, "produce", "long", tmp_path / "long", "--bootstrap-server", f"127.0.0.1:{node.port}"]
    assert subprocess.run(command, capture_output=True, check=True, timeout=60).stderr == b""
    screen, terminal = os.openpty()
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=terminal) as program, open(screen, "rb") as shown:
        os.close(terminal)
        assert re.fullmatch(rb"\rwritten  \[\.+\]   0 %.*\rwritten  \[#+\] 100 %.*\n", shown.readline())
        assert program.stdout.read() == b""
    assert program.returncode == 0


def test_a_range(ottla):
    ottla("produce", "range", lines=["0", "1", "2", "3"])
    assert ottla("consume", "range", "--start", "2") == ["2", "3"]
    assert ottla("consume", "range", "--start", "earliest", "--end", "latest") == ["0", "1", "2", "3"]
    assert ottla("consume", "range", "--start", "1", "--end", "3") == ["1", "2"]
    assert ottla("consume", "range", "--start", "-1h", "--end", "-0s") == ["0", "1", "2", "3"]
    assert (
        ottla("consume", "range", "--start", "2200-01-01")
        == ottla("consume", "range", "--end", "2020-01-01T12:00Z")
        == []
    )
    assert "--start yesterday: expects earliest, latest, an offset" in ottla(
        "consume", "range", "--start", "yesterday", code=1
    )


def test_keys_and_a_file(ottla, tmp_path):
    (tmp_path / "orders.csv").write_text("eu;tea;2\nus;milk\n")
    ottla("produce", "orders", str(tmp_path / "orders.csv"), "--key-separator", ";")
    assert ottla("consume", "orders", "--keys") == ["eu\ttea;2", "us\tmilk"]


def test_json_keeps_everything(ottla):
    lines = [
        '{"key": "k", "value": "v", "headers": [{"name": "h", "value": null}]}',
        '{"value_bytes": "/w=="}',
        '{"key": "gone", "value": null}',
        '{"value": {"id": 1}}',
    ]
    ottla("produce", "all", "--json", lines=lines)
    first = ottla("consume", "all", "--json")
    ottla("produce", "copy", "--json", lines=first)
    shown = [json.loads(line) for line in ottla("consume", "copy", "--json")]
    assert [{name: record[name] for name in record if name not in ("timestamp", "partition")} for record in shown] == [
        {"offset": 0, "key": "k", "value": "v", "headers": [{"name": "h", "value": None}]},
        {"offset": 1, "key": None, "value_bytes": "/w==", "headers": []},
        {"offset": 2, "key": "gone", "value": None, "headers": []},
        {"offset": 3, "key": None, "value": '{"id":1}', "headers": []},
    ]


def test_json_keeps_timestamps_and_numbers(ottla):
    value = '{"z":[12345678901234567.89,123456789012345678901234567890,1.10],"a":"x, y: \\"}\\\\"}'
    spaced = value.replace("1.10]", " 1.10 ]")
    line = '{"timestamp": 1234, "value": ' + spaced + ', "headers": [{"name": "h", "value": 0.10}]}'
    ottla("produce", "exact", "--json", lines=[line])
    (record,) = map(json.loads, ottla("consume", "exact", "--json", "--start", "1960-01-01"))
    assert (record["timestamp"], record["value"], record["headers"]) == (1234, value, [{"name": "h", "value": "0.10"}])


@pytest.mark.parametrize(
    "line, why",
    [
        ('{"timestamp": -5, "value": "x"}', "timestamp: must be milliseconds since 1970"),
        ('{"timestamp": 1.5, "value": "x"}', "timestamp: must be milliseconds since 1970"),
        ('{"id": 1}', 'has the unknown member "id"'),
        ('{"headers": {"h": "x"}}', "headers: must be an array"),
    ],
)
def test_json_that_would_lose_something_is_refused(ottla, line, why):
    assert f"line 1: {why}" in ottla("produce", "inexact", "--json", lines=[line], code=1)


def test_a_setting_without_effect_is_refused(ottla):
    assert "is refused" in ottla("produce", "quiet", "--set", "partitioner.rack.aware=true", lines=["tea"], code=1)


def test_group_id_names_the_group_unless_a_range_is_read(ottla):
    ottla("produce", "named", lines=["tea"])
    read = [ottla("consume", "named", "--set", "group.id=named", *more) for more in ([], [], ["--last", "1"])]
    assert ["tea" in printed for printed in read] == [True, False, True]


def test_a_group_resumes_at_its_committed_offset(ottla):
    ottla("produce", "work", lines=["1", "2"])
    assert ottla("consume", "work", "--group", "g") == ["1", "2"]
    ottla("produce", "work", lines=["3"])
    assert ottla("consume", "work", "--group", "g") == ["3"]


def test_following_ends_with_a_signal(ottla, node):
    ottla("produce", "live", lines=["1"])
    following = subprocess.Popen(
        [OTTLA, "consume", "live", "-f", "--bootstrap-server", f"127.0.0.1:{node.port}"],
        stdout=subprocess.PIPE,
        text=True,
    )
    assert following.stdout.readline() == "1\n"
    ottla("produce", "live", lines=["2"])
    assert following.stdout.readline() == "2\n"
    following.send_signal(signal.SIGINT)
    assert following.wait(timeout=60) == 0


def test_head_ends_it_quietly(ottla, node):
    ottla("produce", "endless", lines=[str(number) for number in range(50_000)])
    done = subprocess.run(
        f"{OTTLA} consume endless --bootstrap-server 127.0.0.1:{node.port} | head -n 2",
        shell=True,
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert (done.stdout, done.stderr) == ("0\n1\n", "")


def test_the_lines_before_a_bad_one_are_stored(ottla):
    ottla("produce", "half", "--key-separator", ";", lines=[f"k;{number}" for number in range(5000)] + ["bad"], code=1)
    assert ottla("consume", "half") == [str(number) for number in range(5000)]


@pytest.fixture
def produce_to_paused_node(ottla, node):
    """Starts `ottla produce` with two lines.

    The node stores the first, and then does not respond until the test ends.
    """
    ottla("produce", "paused", lines=["1"])

    def start(*arguments):
        command = [OTTLA, "produce", "paused", "--bootstrap-server", f"127.0.0.1:{node.port}", *arguments]
        stored = len(ottla("consume", "paused"))
        producing = subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        producing.stdin.write("2\n")
        producing.stdin.flush()
        eventually(lambda: ottla("consume", "paused")[stored:][-1:] == ["2"])  # the program waits for the next line
        node.process.send_signal(signal.SIGSTOP)
        producing.stdin.write("3\n")
        producing.stdin.close()
        return producing

    yield start
    node.process.send_signal(signal.SIGCONT)


@pytest.mark.thorough
def test_a_signal_ends_the_wait_for_a_paused_node(produce_to_paused_node):
    producing = produce_to_paused_node()
    time.sleep(0.5)
    producing.send_signal(signal.SIGINT)
    assert producing.wait(timeout=20) == 1
    assert producing.stderr.read() == "ottla: interrupted; the last 1 records may not have been stored\n"


@pytest.mark.thorough
def test_a_long_wait_is_explained(produce_to_paused_node, node):
    producing = produce_to_paused_node()
    assert "`ottla topic describe paused` shows why" in producing.stderr.readline()
    node.process.send_signal(signal.SIGCONT)
    assert producing.wait(timeout=20) == 0


def test_a_record_without_a_response_may_be_stored(produce_to_paused_node):
    producing = produce_to_paused_node("--set", "delivery.timeout.ms=1500", "--set", "request.timeout.ms=1000")
    assert producing.wait(timeout=20) == 1
    assert "line 2 may be stored: TIMED_OUT" in producing.stderr.read()


def test_a_failed_line_says_what_has_become_of_the_later_ones(ottla):
    ottla("topic", "create", "narrow", "--set", "max.message.bytes=200")
    error = ottla("produce", "narrow", lines=["a", "x" * 500, "b", "y" * 500, "c"], code=1)
    last, stored, refused = map(
        int, re.search(r"up to line (\d), (\d) are stored, 0 may .* (\d) are not", error).groups()
    )
    assert error.startswith("ottla: line 2 was not stored") and stored + refused == last - 2
    assert len(ottla("consume", "narrow")) == 1 + stored


def test_errors_say_what_is_wrong(ottla):
    assert ottla("consume", "nowhere", code=1) == "ottla: there is no topic nowhere\n"
    assert (
        ottla("produce", "orders", "--key-separator", ";", lines=["a;b", "ab"], code=1)
        == 'ottla: line 2: has no ";" between key and value\n'
    )
    assert "line 1: not JSON" in ottla("produce", "orders", "--json", lines=["{"], code=1)
    refusal = "cannot open hello: No such file or directory; the records come from a file or from standard input"
    assert refusal in ottla("produce", "orders", "hello", code=1)
    assert "Kafka's name for queue.buffering.max.ms is linger.ms" in ottla(
        "consume", "orders", "--set", "queue.buffering.max.ms=1", code=1
    )
    assert "has no partition 7; it has 1, numbered from 0" in ottla("consume", "orders", "--partition", "7", code=1)


def work_command(node, topic, *words):
    return [OTTLA, "work", topic, "--group", topic, "--bootstrap-server", f"127.0.0.1:{node.port}", *words]


def test_the_exit_code_of_a_command_is_the_outcome_of_its_job(node, ottla):
    ottla("produce", "jobs", "--key-separator", "\t", lines=["a\texit 0", "b\texit 65", "c\texit 1", "d\tkill -9 $$"])
    script = 'echo $OTTLA_JOB_KEY $OTTLA_JOB_OFFSET $OTTLA_JOB_ATTEMPT; eval "$(cat)"'
    options = ["--drain", "--attempts", "2", "--backoff", "0", "--dead-letters", "dlq.jobs"]
    command = work_command(node, "jobs", *options, "--", "sh", "-c", script)
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=True)
    assert done.stdout.splitlines() == ["a 0 1", "b 1 1", "c 2 1", "c 2 2", "d 3 1", "d 3 2"]
    assert "ottla: jobs-0, offset 3, attempt 2: killed by signal 9" in done.stderr
    assert ottla("consume", "dlq.jobs") == ["exit 65", "exit 1", "kill -9 $$"]


def test_a_terminated_worker_finishes_its_job_and_a_wrong_command_costs_no_attempt(node, ottla):
    ottla("produce", "large-jobs", lines=["x" * 300_000] * 2)
    assert "not on the PATH" in ottla("work", "large-jobs", "--group", "large-jobs", "no-such-program", code=1)
    assert "no topic no-jobs" in ottla("work", "no-jobs", "--group", "large-jobs", "true", code=1)
    script = "kill $PPID; echo $OTTLA_JOB_OFFSET $OTTLA_JOB_ATTEMPT $(wc -c) $0"
    command = work_command(node, "large-jobs", "--", "sh", "-c", script, "[a,b]")
    for offset in range(2):
        assert subprocess.check_output(command, text=True, timeout=60) == f"{offset} 1 300000 [a,b]\n"


def test_a_worker_whose_output_is_broken_takes_no_job(node, ottla):
    ottla("produce", "unread", lines=["job"])
    command = work_command(node, "unread", "--drain", "--", "printenv", "OTTLA_JOB_ATTEMPT")
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb") as output:
        done = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, text=True, timeout=60)
    assert done.returncode == 1 and "the output was closed" in done.stderr
    assert subprocess.check_output(command, text=True, timeout=60) == "1\n"


def test_a_command_does_not_outlive_the_lock_of_its_job(node, ottla, tmp_path):
    ottla("produce", "hanging", lines=["job"])
    script = tmp_path / "without-interpreter"
    script.write_text("case $OTTLA_JOB_ATTEMPT in 2) kill -9 $PPID ;; esac; exec sleep 100")
    script.chmod(0o755)
    assert "not an executable file" in ottla("work", "hanging", "--group", "hanging", tmp_path, code=1)
    command = work_command(node, "hanging", "--backoff", "0", "--set", "max.poll.interval.ms=1000", "--", script)
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)  # a survivor would keep the pipes open
    assert done.returncode == -signal.SIGKILL and "attempt 1: killed after max.poll.interval.ms" in done.stderr
