"""What the program says when a command is missing or misspelt."""

import subprocess

import pytest

from node_program import OTTLA


@pytest.mark.parametrize(
    "words, said",
    [
        ([], "ottla needs a command: node, produce, consume, cluster, quorum, topic, group, config, transaction, invite, user, acl, demo, log, wire, completion; --help says more"),
        (["sim", "--seed", "7"], "sim comes with the Python package; after `make test` it is build/python-env/bin/ottla sim"),
        (["wire"], "ottla wire needs a command: decode, encode, list; --help says more"),
        (["nodes", "--config", "x"], 'ottla has no command "nodes", only node, produce, consume, cluster, quorum, topic, group, config, transaction, invite, user, acl, demo, log, wire, completion'),
        (["wire", "decod", "00"], 'ottla wire has no command "decod", only decode, encode, list'),
    ],
)
def test_a_wrong_command_line_gets_a_list_of_commands(words, said):
    done = subprocess.run([OTTLA, *words], capture_output=True, text=True, timeout=20)
    assert (done.returncode, done.stdout, done.stderr) == (2, "", f"ottla: {said}\n")


def test_arguments_of_a_command_are_not_taken_for_commands():
    done = subprocess.run([OTTLA, "log", "dump", "nowhere.log"], capture_output=True, text=True, timeout=20)
    assert done.returncode == 1 and "has no command" not in done.stderr
