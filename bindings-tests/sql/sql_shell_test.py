"""`ottla sql`, as a process: with arguments, in a pipe, and in a pseudo-terminal."""

import contextlib
import decimal
import json
import os
import pty
import re
import select
import signal
import subprocess
import sys
import time

import pytest
from harness.waiting import eventually
from ottla._common.extras import install_command

pytestmark = pytest.mark.thorough

SECONDS = 60
COMMAND = [sys.executable, "-m", "ottla", "sql"]
SPENT = "CREATE TABLE spent AS SELECT customer, sum(amount) AS total FROM orders GROUP BY customer"
HOSTILE = "a\x1b[2J\x07\x7f\x9b\u202e\nb"


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    variables = {"XDG_STATE_HOME": tmp_path, "TERM": "dumb", "INPUTRC": os.devnull, "COLUMNS": 80, "PYTHONUTF8": 1}
    for name, value in variables.items():
        monkeypatch.setenv(name, str(value))


@pytest.fixture
def orders(kafka):
    kafka.sql("CREATE STREAM orders (customer VARCHAR, amount INT); INSERT INTO orders VALUES ('ann', 7), ('bob', 10)")
    return kafka.topic("orders", value="json")


def run(*arguments, input=""):
    done = subprocess.run([*COMMAND, *arguments], input=input, capture_output=True, text=True, timeout=SECONDS)
    return done.returncode, done.stdout, done.stderr


@contextlib.contextmanager
def started(*arguments, command=COMMAND, **streams):
    with subprocess.Popen([*command, *arguments], text=True, **streams) as process:
        try:
            yield process
        finally:
            process.kill()


class Terminal:
    def __init__(self, descriptor, process):
        self.descriptor, self.process, self.unread = descriptor, process, b""

    def type(self, keys, until="sql> "):
        """Returns what the terminal shows, up to and with `until`."""
        os.write(self.descriptor, keys.encode())
        deadline = time.monotonic() + SECONDS
        while until.encode() not in self.unread:
            assert select.select([self.descriptor], [], [], max(0, deadline - time.monotonic()))[0], self.unread
            self.unread += os.read(self.descriptor, 65536).replace(b"\r", b"")
        shown, _, self.unread = self.unread.partition(until.encode())
        return shown.decode() + until

    def interrupt(self):
        """Ctrl-C at the prompt. Python misses a signal that comes between readline's output and its wait."""
        deadline = time.monotonic() + SECONDS
        while time.monotonic() < deadline:
            os.write(self.descriptor, b"\x03")
            if select.select([self.descriptor], [], [], 5)[0]:
                break
        return self.type("")


@contextlib.contextmanager
def terminal(servers):
    ours, theirs = pty.openpty()
    try:
        command = ["setsid", "--ctty", "env", "--default-signal=INT", *COMMAND]  # a background job ignores SIGINT
        with started("--bootstrap", servers, command=command, stdin=theirs, stdout=theirs, stderr=theirs) as process:
            opened = Terminal(ours, process)
            assert servers in opened.type("")
            yield opened
    finally:
        os.close(ours)
        os.close(theirs)


def test_statements_print_tables_without_control_characters(servers, orders):
    orders.send({"customer": HOSTILE, "amount": None})
    orders.send({"customer": "茶", "amount": 1})
    orders.send({"amount": HOSTILE}).result()
    text = "FROM orders ORDER BY amount; SELECT 1 AS one WHERE false; FROM range(2500); DESCRIBE orders"
    code, out, errors = run("--bootstrap-server", servers, text)
    assert code == 0 and "1 bad record" in errors
    assert all(line.isprintable() for line in (out + errors).split("\n"))
    lines = out.splitlines()
    assert lines[:8] == [
        "customer                       amount",
        "茶                                  1",
        "ann                                 7",
        "bob                                10",
        r"a\x1b[2J\x07\x7f\x9b\u202e\nb    NULL",
        "(4 rows)",
        "one",
        "(0 rows)",
    ]
    assert list(map(int, lines[9:2509])) == list(range(2500))
    assert lines[-2:] == ["customer  VARCHAR", "amount    INTEGER"]


def test_json_is_valid_and_exact(servers, orders):
    orders.send({"customer": HOSTILE}).result()
    text = """
        SELECT 9223372036854775807 AS big, 12345678901234567890.123456789 AS exact, 0.25::DECIMAL(2, 2) AS small,
            'nan'::DOUBLE AS nan, [{'a': -9007199254740993}, NULL] AS "a ""list", '\\xFF'::BLOB AS bytes,
            ('{"a":' || chr(10) || '1}')::JSON AS json, TIMESTAMPTZ '2026-03-02 12:00:00+01' AS time,
            [{'NULL': NULL}] AS nothing, union_value(a := 1) AS other;
        FROM orders WHERE amount IS NULL; CREATE STREAM more (id INT); SHOW STREAMS"""
    code, out, errors = run("--bootstrap", servers, "--json", text)
    assert (code, errors) == (0, "") and all(map(str.isprintable, out.split("\n")))
    rows = [json.loads(line, parse_float=decimal.Decimal, parse_constant=pytest.fail) for line in out.splitlines()]
    assert rows[0] == {
        "big": 2**63 - 1,
        "exact": decimal.Decimal("12345678901234567890.123456789"),
        "small": decimal.Decimal("0.25"),
        "nan": "NaN",
        'a "list': [{"a": -(2**53) - 1}, None],
        "bytes": "/w==",
        "json": {"a": 1},
        "time": "2026-03-02T11:00:00Z",
        "nothing": [{"NULL": None}],
        "other": "1",
    }
    assert rows[1:3] == [{"customer": HOSTILE, "amount": None}, {"message": "Created stream more"}]
    assert [row["name"] for row in rows[3:]] == ["more", "orders"]


@pytest.mark.parametrize("source", ["script.sql", "-"])
def test_a_script_ends_at_its_first_error_and_names_the_line(servers, kafka, tmp_path, source):
    script = "-- a; b\nSELECT 'x;\ny' AS a;\n\nSELECT 1;  SELECT\n  missing;\nCREATE STREAM never (id INT);\n"
    (tmp_path / "script.sql").write_text(script)
    code, out, errors = run("--bootstrap", servers, "-f", source, input=script)
    assert code == 1 and out.startswith("a\nx;\\ny\n(1 row)\n")
    assert errors.endswith("line 6:   missing;\n          ^\n"), errors
    assert "never" not in kafka.topics()


def test_a_pipe_is_executed_as_it_comes_and_a_push_query_ends_with_its_reader(servers, orders):
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with started("--bootstrap", servers, "--json", **pipes) as process:
        print("SELECT amount FROM orders WHERE amount > 7 EMIT CHANGES;", file=process.stdin, flush=True)
        assert select.select([process.stdout], [], [], SECONDS)[0]
        assert process.stdout.readline() == '{"amount":10}\n'
        process.stdout.close()
        orders.send({"amount": 11}).result()
        assert (process.wait(SECONDS), process.stderr.read()) == (128 + signal.SIGPIPE, "")


def test_a_command_leaves_its_query_to_workers_and_says_if_there_is_none(servers, kafka, orders):
    assert "there is no worker" in run("--bootstrap", servers, SPENT)[1]
    spent = kafka.sql("RESUME spent", run=False)
    assert spent.status().state == "stopped"
    with started("--bootstrap", servers, "--serve", stderr=subprocess.PIPE) as worker:
        spent.wait()
        assert spent["bob"].total == 10
        code, out, _ = run("--bootstrap", servers, "CREATE STREAM copied AS FROM orders")
        assert code == 0 and "copied" in out and "no worker" not in out
        worker.terminate()
        assert worker.wait(SECONDS) == 0 and "slots" in worker.stderr.read()


def test_a_worker_ends_if_another_of_its_threads_receives_sigterm(servers):
    program = """if True:
        import runpy, signal, sys, threading
        def receive():
            sys.stdin.readline()
            signal.pthread_kill(threading.get_ident(), signal.SIGTERM)
        threading.Thread(target=receive).start()
        runpy.run_module("ottla", run_name="__main__")
    """
    pipes = {"stdin": subprocess.PIPE, "stderr": subprocess.PIPE}
    with started("--bootstrap", servers, "--serve", command=[sys.executable, "-c", program, "sql"], **pipes) as worker:
        assert any("slots" in line for line in worker.stderr)
        worker.stdin.close()
        assert worker.wait(SECONDS) == 0


def test_a_query_is_printed_for_flink(servers, kafka, orders):
    kafka.sql(SPENT, run=False)
    code, out, _ = run("--bootstrap", servers, "--flink", "spent")
    assert code == 0 and "upsert-kafka" in out and servers in out
    code, _, errors = run("--bootstrap", servers, "--flink", "spend")
    assert (code, errors) == (1, "ottla: there is no query spend; did you mean spent?\n")


def test_the_file_of_a_secure_nodes_admin_is_found(servers, tmp_path, monkeypatch):
    monkeypatch.delenv("OTTLA_BOOTSTRAP", raising=False)
    file = tmp_path / "ottla-data/ottla.secure/admin.properties"
    file.parent.mkdir(parents=True)
    file.write_text(f"bootstrap.servers={servers}\n")
    assert run("SHOW STREAMS") == (0, "Streams: 0\n", "")


def test_the_profiles_of_the_program_name_the_cluster(servers, tmp_path, monkeypatch):
    monkeypatch.delenv("OTTLA_BOOTSTRAP", raising=False)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    subprocess.run([sys.executable, "-m", "ottla", "profile", "create", "here", "-b", servers], check=True)
    assert run("SHOW STREAMS") == (0, "Streams: 0\n", "")
    assert "nowhere" in run("-b", "nowhere", "SHOW STREAMS")[2]
    monkeypatch.setenv("OTTLA_PROFILE", "gone")
    assert 'there is no profile "gone"' in run("SHOW STREAMS")[2]
    monkeypatch.setenv("OTTLA_BOOTSTRAP", "nowhere")
    assert "are both set" in run("SHOW STREAMS")[2]
    assert run("--profile", "here", "SHOW STREAMS") == (0, "Streams: 0\n", "")


@pytest.mark.slow
def test_the_references_in_a_profile_are_resolved(servers, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    (tmp_path / "acks").write_text("all\n")
    (tmp_path / "values").write_text("linger=1\n")
    file = tmp_path / "ottla/profiles/here.properties"
    file.parent.mkdir(parents=True)
    file.write_text(
        "config.providers=env, file\nbootstrap.servers=${env:SERVERS}\nclient.id=$${env:MISSING}\n"
        "acks=${file:acks}\nlinger.ms=${file:values:linger}\n"
    )
    assert "${env:SERVERS}: there is no such environment variable" in run("--profile", "here", "SHOW STREAMS")[2]
    monkeypatch.setenv("SERVERS", servers)
    assert run("--profile", "here", "SHOW STREAMS") == (0, "Streams: 0\n", "")


def test_the_environment_names_the_cluster_unless_the_command_line_does(servers, tmp_path, monkeypatch):
    file = tmp_path / "client.properties"
    file.write_text(f"bootstrap.servers={servers}\n")
    monkeypatch.delenv("OTTLA_BOOTSTRAP", raising=False)
    monkeypatch.setenv("OTTLA_COMMAND_CONFIG", str(file))
    assert run("SHOW STREAMS") == (0, "Streams: 0\n", "")
    monkeypatch.setenv("OTTLA_BOOTSTRAP", "nowhere")
    assert "nowhere" in run("SHOW STREAMS")[2]
    assert run("--command-config", str(file), "SHOW STREAMS") == (0, "Streams: 0\n", "")


@pytest.mark.parametrize(
    "arguments, code, text",
    [
        (["--serve", "SELECT 1"], 2, "not allowed with"),
        (["--flink-gateway", "http://localhost"], 2, "needs --flink"),
        (["--read-only", "--serve"], 2, "not to --serve"),
        (["-b", "", "SELECT 1"], 2, "must not be empty"),
        (["--param", "who"], 2, "expects NAME=TEXT"),
        (["--param", "who:=ann"], 2, "ann is not JSON"),
        (["--set", "tea"], 2, "expects NAME=VALUE"),
        (["--set", "no.such=1", "SELECT 1"], 1, "no.such"),
        (["--set", "acks=1", "SELECT 1"], 1, "acks: SQL and connectors choose this themselves"),
        (["-f", "missing.sql"], 1, "missing.sql"),
    ],
)
def test_a_wrong_command_line_is_explained(arguments, code, text):
    found, out, errors = run(*arguments)
    assert (found, out) == (code, "") and text in errors and "Traceback" not in errors


def test_without_duckdb_it_says_how_to_get_it():
    program = "import sys, _ottla_program; sys.modules['duckdb'] = None; _ottla_program.main()"
    done = subprocess.run([sys.executable, "-c", program, "sql"], capture_output=True, text=True, timeout=SECONDS)
    assert (done.returncode, done.stderr) == (1, f"ottla: SQL needs DuckDB: {install_command('sql')}\n")


def test_the_prompt_completes_and_remembers_statements(servers, kafka, orders, tmp_path):
    kafka.topic("page-views", value="json").send({"browser": "lynx", "group": 3}).result()
    with terminal(servers) as shell:
        shell.type("sele\t max(o.amo\t) AS m\n", "  -> ")
        assert "\n m\n10\n(1 row)\n" in shell.type("\tFROM ord\t o;\n")
        # libedit draws the prompt again when a completion changes what was typed, but not on a new line.
        assert "\n(1 row)\n" in shell.type("FROM page\t v WHERE brow\t = 'lynx' AND v.gr\t = 3;\n", "\nsql> ")
        assert "Streams: 1" in shell.type("SHOW STREAMS;\n")
        shell.type("\x04", "\n")
        assert shell.process.wait(SECONDS) == 0
    history = tmp_path / "ottla/sql_history"
    assert history.stat().st_mode & 0o077 == 0
    assert json.loads(history.read_text().splitlines()[0]) == "select max(o.amount) AS m\n    FROM orders o;"
    with terminal(servers) as shell:
        assert "\n m\n10\n(1 row)\n" in shell.type("\x10\x10\x10\n", "(1 row)\n")  # Ctrl-P is Up


def test_the_prompt_survives_errors_and_ctrl_c_and_runs_queries_until_it_ends(servers, kafka, orders):
    with terminal(servers) as shell:
        assert "^" in shell.type("SELECT missing FROM orders;\n")
        shell.type("SELECT 'never\n", "  -> ")
        shell.interrupt()
        assert "runs in this shell" in shell.type(f"{SPENT};\n")
        shell.type("SELECT * FROM spent EMIT CHANGES;\n", "bob")
        orders.send({"customer": "cy", "amount": 1})
        shell.type("", "cy")
        shell.type("\x03")
        shell.type("SELECT 6 * 7; SELECT sum(hash(range)) FROM range(1_000_000_000_000);\n", "(1 row)")
        shell.type("\x03")
        assert re.search(r"\nstate +running\n", shell.type("SHOW QUERIES;\n"))
        shell.type("exit\n", "\n")
        assert shell.process.wait(SECONDS) == 0
    assert kafka.sql("SHOW QUERIES")["state"] == ["stopped"]


def test_the_prompt_warns_of_all_dead_letters_and_a_script_of_those_that_it_misses(servers, kafka, orders):
    orders.send({"customer": "cy", "amount": "much"}).result()
    with pytest.warns(RuntimeWarning, match=(told := "query spent: its result is missing 1 bad record")):
        kafka.sql(SPENT).wait()
    eventually(lambda: told in run("--bootstrap", servers, "FROM spent")[2])  # other processes see the status later
    with terminal(servers) as shell:
        assert [told in shell.type("SELECT 1;\n") for _ in range(2)] == [True, False]
    assert [told in run("--bootstrap", servers, text)[2] for text in ("SELECT 1", "FROM spent")] == [False, True]


def test_ctrl_c_inside_a_finalizer_is_not_lost():
    program = """
import signal, sys, time, weakref
from ottla._commands import common
sys.unraisablehook = common._repeat_interrupt
try:
    weakref.finalize(set(), signal.raise_signal, signal.SIGINT)
    time.sleep(30)
except KeyboardInterrupt:
    print("interrupted")
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=SECONDS)
    assert (done.stdout, done.stderr) == ("interrupted\n", "")


@pytest.mark.slow
def test_parameters_are_texts_or_json(servers, orders):
    given = ["--bootstrap", servers, "--json", "--param", "who='; --=", "--param", "1:=12"]
    script = "INSERT INTO orders VALUES ($who, $1);\nFROM orders WHERE customer = $who;\nSELECT $what"
    code, out, error = run(*given, input=script)
    assert json.loads(out.splitlines()[1]) == {"customer": "'; --=", "amount": 12}
    assert code == 1 and "no value is given for the parameter $what\nline 3: " in error


@pytest.mark.slow
def test_a_read_only_shell_reads_in_its_dialect_and_changes_nothing(servers, orders):
    script = "SELECT amount / 2 AS half FROM orders LIMIT 1;\nDROP STREAM orders DELETE TOPIC;"
    code, out, error = run("--bootstrap", servers, "--read-only", "--dialect", "ksqldb", "--json", input=script)
    assert (code, out, len(orders.read())) == (1, '{"HALF":3}\n', 2) and "may only read topics" in error
