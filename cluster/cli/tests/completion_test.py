"""`ottla completion`: its candidates, and the three shells that use it."""

import os
import pathlib
import shutil
import subprocess

import pytest
from harness.cli import OTTLA, ottla, output_of
from harness.raw_client import RawClient


def words(*line):
    done = ottla("completion", "words", "--", *line)
    assert (done.returncode, done.stderr) == (0, "")
    return [candidate.partition("\t")[0] for candidate in done.stdout.splitlines()]


@pytest.mark.parametrize(
    "line, candidates",
    [
        (["con"], ["consume", "console", "config"]),
        (["config", ""], ["show", "set", "unset"]),
        (["config", "set", "t"], ["topic"]),
        (["group", "describe", "billing", "--js"], ["--json"]),
        (["consume", "--last", "1", "--fol"], ["--follow"]),
        (["consume", "--follow", "--fol"], []),
        (["consume", "orders", "--set", "isolation."], ["isolation.level="]),
        (["config", "set", "topic", "orders", "retention.m"], ["retention.ms="]),
        (["config", "set", "topic", "orders", "retention.ms=1", "retention.b"], ["retention.bytes="]),
        (["node", "--config", ""], [":files"]),
        (["topic", "list", "--command-config", ""], [":files"]),
        (["topic", "list", "--boot"], ["--bootstrap-server", "--bootstrap"]),
        (["log", "dump", "a.log", "b"], [":files"]),
        (["produce", "orders", "b"], [":files"]),
        (["completion", ""], ["bash", "zsh", "fish"]),
    ],
)
def test_knows_what_may_come_next(line, candidates):
    assert words(*line) == candidates


def test_knows_every_command():
    there = words("")
    assert len(there) > 10
    for subcommand in there:
        assert ottla(subcommand, "--help").returncode == 0


def test_knows_topics_and_groups(node):
    at = ["--bootstrap-server", f"127.0.0.1:{node().port}"]
    with RawClient(int(at[1].rpartition(":")[2])) as client:
        assert client.create_topic("orders") == client.create_topic("oranges") == client.create_topic("payments") == 0
    assert words("consume", *at, "or") == ["oranges", "orders"]
    assert words("config", "set", "topic", *at, "p") == ["payments"]
    output_of("group", "reset", "billing", "orders", "--to", "latest", *at)
    assert words("group", "describe", *at, "") == ["billing"]


def test_prints_nothing_when_no_cluster_is_there():
    assert words("consume", "--bootstrap-server", "127.0.0.1:1", "") == []


# --- The shells


@pytest.fixture
def shell(tmp_path):
    """Runs a script in a shell that finds `ottla` by its name, with an empty home."""

    def run(name, script):
        if shutil.which(name) is None:
            pytest.skip(f"this machine has no {name}")
        environment = {
            **os.environ,
            "PATH": f"{pathlib.Path(OTTLA).parent}:{os.environ['PATH']}",
            "HOME": str(tmp_path),
            "TERM": "xterm",
        }
        done = subprocess.run(
            [name, *(["-f"] if name == "zsh" else []), "-c", script],
            cwd=tmp_path,
            env=environment,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == 0 and done.stderr == "", done.stderr
        return done.stdout.splitlines()

    return run


BASH = """source <(ottla completion bash)
complete -p ottla
try() {
  COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); COMPREPLY=()
  _ottla ottla "${@: -1}" "${@: -2:1}" 2> /dev/null; echo "${COMPREPLY[@]}"
}
touch one.log
try ottla con
try ottla config show ''
try ottla log dump o
"""


def test_bash(shell):
    assert shell("bash", BASH) == [
        "complete -F _ottla ottla",
        "consume console config",
        "topic node group logger",
        "one.log",
    ]


def test_fish(shell):
    script = (
        "ottla completion fish | source; touch one.log; complete -C 'ottla con'; complete -C 'ottla config show '; "
        "complete -C 'ottla log dump o'"
    )
    found = [line.partition("\t")[0] for line in shell("fish", script)]
    assert found == ["config", "console", "consume", "group", "logger", "node", "topic", "one.log"]


def test_zsh(shell, tmp_path):
    """Its completion works only on a terminal, so a second zsh gets one, and the keys that a person presses."""
    script = r"""
zmodload zsh/zpty
zpty inner 'PS1= zsh -f -i'
zpty -w inner 'autoload -Uz compinit && compinit -u -D &&' \
  'source <(ottla completion zsh) && touch one.log && echo rea""dy'
zpty -r inner answer '*ready*'
for line in 'echo ottla config sh' 'ottla config sh' 'ottla log dump o'; do
  zpty -n -w inner "$line"$'\t'$'\C-a'"echo 'is: "$'\C-e'"'"$'\n'
  zpty -r inner answer '*'$'\n''is: *'$'\n'
  print -r -- "${${(f)answer}[-1]}"
done
zpty -d inner
"""
    assert [line.strip() for line in shell("zsh", script)] == [
        "is: echo ottla config sh",
        "is: ottla config show",
        "is: ottla log dump one.log",
    ]
