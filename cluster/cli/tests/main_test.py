"""The command line as a whole: missing or misspelt commands, and the options that all client commands share."""

import re
import subprocess

import pytest
from harness.cli import OTTLA, ottla

COMMANDS = (
    "node, run, produce, consume, work, cluster, console, balance, scrub, mirror, backup, restore, tier,"
    " quorum, upgrade, topic, schema, group,"
    " config, transaction, health, invite, ca, user, acl, audit, quota, report, fault, demo, log, wire,"
    " profile, completion, sql, source, sink, verify, sim"
)


@pytest.mark.parametrize(
    "words, message",
    [
        ([], f"ottla needs a command: {COMMANDS}; see --help"),
        (
            ["sim", "--seed", "7"],
            "sim comes with the Python package; after `make venv` it is .venv/bin/ottla sim",
        ),
        (["sql"], "sql comes with the Python package; after `make venv` it is .venv/bin/ottla sql"),
        (["sink", "orders"], "sink comes with the Python package; after `make venv` it is .venv/bin/ottla sink"),
        (["wire"], "ottla wire needs a command: decode, encode, list; see --help"),
        (["broker", "--config", "x"], f'ottla has no command "broker"; its commands are {COMMANDS}'),
        (["wire", "parse", "00"], 'ottla wire has no command "parse"; its commands are decode, encode, list'),
    ],
)
def test_a_wrong_command_line_gets_a_list_of_commands(words, message):
    done = subprocess.run([OTTLA, *words], capture_output=True, text=True, timeout=20)
    assert (done.returncode, done.stdout, done.stderr) == (2, "", f"ottla: {message}\n")


@pytest.mark.parametrize(
    "line, hint",
    [
        ("nodes --config x", "did you mean `ottla node`?"),
        ("sourc x", "did you mean `ottla source`?"),
        ("sinks", "did you mean `ottla sink`?"),
        ("sq", "did you mean `ottla sql`?"),
        ("start", "use `ottla node`"),
        ("create topic t", "did you mean `ottla topic create`?"),
        ("list groups", "did you mean `ottla group list`?"),
        ("node server.properties", "pass a configuration file with --config"),
        ("wire decod 00", "did you mean `ottla wire decode`?"),
        ("topic -b a:1 craete t", "did you mean `ottla topic create`?"),
        ("topic consume t", "did you mean `ottla consume`?"),
        ("topic --topic t --describe", "did you mean `ottla topic describe`?"),
        ("topic create --create t", "leave it out"),
        ("topic trim-prefix t", "use `ottla topic delete-records`"),
        ("group --group g --reset-offsets", "use `ottla group reset`"),
        ("version", "did you mean `ottla --version`?"),
        ("-b a:1 -C -t t", "use `ottla consume`"),
        ("-b a:1 topic list", "put options after the command topic"),
        ("consume t --form-beginning", "did you mean --from-beginning?"),
        ("consume -topic t", "did you mean --topic?"),
        ("topic list --bootstrap-servers=a:1", "did you mean --bootstrap-server?"),
        ("topic create t --replication 3", "did you mean --replication-factor?"),
        ("topic list --colour", "--help lists its options"),
        ("audit -n 1", "use --last"),
        ("run pytest -x", "put the command after --"),
    ],
)
def test_an_unknown_command_or_option_gets_the_nearest_right_one(line, hint):
    done = ottla(*line.split())
    assert done.returncode == 2 and done.stderr.endswith(f"; {hint}\n"), done.stderr


@pytest.mark.parametrize(
    "line, command, problem",
    [
        ("topic create", "topic create", "ottla topic create needs NAME"),
        ("consume -n 1", "consume", "ottla consume needs TOPIC"),
        ("topic delete-records t", "topic delete-records", "ottla topic delete-records needs --before"),
        ("config show", "config show", "ottla config show needs KIND NAME"),
        ("restore", "restore", "ottla restore needs ARCHIVE"),
        ("topic list orders", "topic list", 'ottla topic list does not expect the argument "orders"'),
        ("topic create t -p 0", "topic create", "--partitions: "),
    ],
)
def test_a_missing_or_wrong_argument_is_named_as_in_the_help(line, command, problem):
    done = ottla(*line.split())
    assert done.returncode == 2 and done.stderr.startswith(f"ottla: {problem}"), done.stderr
    assert done.stderr.endswith(f"; see `ottla {command} --help`\n")


def test_an_archive_that_does_not_exist_is_called_an_archive(node, tmp_path):
    nowhere = tmp_path / "no" / "archive"
    restored = ottla("restore", nowhere)
    assert restored.stderr == f"ottla: there is no archive at {nowhere}: the directory does not exist\n"
    saved = ottla("backup", nowhere, "-b", f"127.0.0.1:{node().port}")
    assert saved.stderr == f"ottla: cannot create the archive {nowhere}: its parent directory does not exist\n"


def test_only_the_help_of_the_program_names_the_commands_of_the_python_package():
    assert "The Python package adds `ottla sql`" in ottla("--help").stdout
    assert "Python" not in ottla("topic", "--help").stdout


def test_arguments_of_a_command_are_not_taken_for_commands():
    done = subprocess.run([OTTLA, "log", "dump", "nowhere.log"], capture_output=True, text=True, timeout=20)
    assert done.returncode == 1 and "has no command" not in done.stderr


# Each of these connects to a cluster before it does anything else.
CLIENT_COMMANDS = [
    "produce t",
    "consume t",
    "cluster",
    "console",
    "quorum",
    "scrub",
    "mirror status",
    "backup archive",
    "tier list",
    "upgrade",
    "topic list",
    "schema list",
    "group list",
    "config show topic t",
    "transaction list",
    "user list",
    "acl list",
    "audit",
    "fault list",
    "demo",
]


@pytest.mark.parametrize("option", ["--bootstrap-server", "--bootstrap"])
@pytest.mark.parametrize("command", CLIENT_COMMANDS)
def test_every_client_command_takes_the_bootstrap_servers_under_both_names(command, option):
    done = ottla(*command.split(), option, "nowhere")
    assert done.returncode == 1 and "nowhere" in done.stderr, done.stderr


@pytest.mark.parametrize("option", ["--bootstrap-server", "--bootstrap"])
def test_both_names_reach_the_node(node, option):
    done = ottla("topic", "list", option, f"127.0.0.1:{node().port}")
    assert (done.returncode, done.stdout) == (0, "There are no topics.\n")


@pytest.mark.parametrize("command", [command for command in CLIENT_COMMANDS if command != "demo"])
@pytest.mark.parametrize("variable", ["OTTLA_BOOTSTRAP", "OTTLA_COMMAND_CONFIG", "OTTLA_PROFILE"])
def test_the_environment_has_the_defaults_of_every_client_command(command, variable, monkeypatch):
    monkeypatch.setenv(variable, "nowhere")
    done = ottla(*command.split())
    assert done.returncode == 1 and "nowhere" in done.stderr, done.stderr


def test_the_command_line_comes_before_the_environment(tmp_path, monkeypatch):
    def port_tried(*words):
        return re.search(r"no node responds at 127.0.0.1:(\d+)", ottla("cluster", *words).stderr)[1]

    for port in (1, 2):
        (tmp_path / str(port)).write_text(f"bootstrap.servers=127.0.0.1:{port}\n")
    monkeypatch.delenv("OTTLA_BOOTSTRAP", raising=False)
    monkeypatch.setenv("OTTLA_COMMAND_CONFIG", str(tmp_path / "1"))
    assert port_tried() == "1"
    monkeypatch.setenv("OTTLA_BOOTSTRAP", "127.0.0.1:3")
    assert port_tried() == "3"
    assert port_tried("--command-config", tmp_path / "2") == "2"
    assert port_tried("--command-config", tmp_path / "2", "--bootstrap-server", "127.0.0.1:4") == "4"
    assert "127.0.0.1:3" not in ottla("cluster", "--bootstrap-server", "127.0.0.1:9092").stderr


def test_completion_asks_the_cluster_of_the_environment(node, monkeypatch):
    monkeypatch.setenv("OTTLA_BOOTSTRAP", f"127.0.0.1:{node().port}")
    assert ottla("topic", "create", "orders").returncode == 0
    assert ottla("completion", "words", "--", "topic", "describe", "o").stdout == "orders\n"
