"""A terminal obeys control characters, so the program prints none that another client has chosen."""

import json
import os
import pty
import re
import subprocess

import pytest
from harness.cli import OTTLA
from harness.raw_client import batch

NAME = "a\x1b]0;x\x07\r\x7f\x9b\u202e\nforged"
SHOWN = r"a\u001b]0;x\u0007\u000d\u007f\u009b\u202e\u000aforged"
CONTROL = re.compile("[\0-\x08\x0b-\x1f\x7f-\x9f\u202e]|\nforged")


@pytest.fixture
def run(node):
    def run(*words, **options):
        environment = {**os.environ, "OTTLA_BOOTSTRAP": f"127.0.0.1:{run.node.port}"}
        options = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, **options}
        return subprocess.run([OTTLA, *words], env=environment, timeout=60, **options).stdout

    run.node = node("offsets.topic.num.partitions=1")
    run("topic", "create", "t")
    return run


def test_names_are_escaped_in_tables_sentences_errors_and_json(run):
    run("group", "reset", NAME, "t", "--to", "earliest")
    for words in (["group", "list"], ["group", "describe", NAME], ["topic", "describe", NAME]):
        text = run(*words).decode()
        assert SHOWN in text and not CONTROL.search(text), words
    assert run("completion", "words", "--", "group", "describe", "a") == b""
    long = "é€" * 3000  # the stream's buffer ends inside a character
    run("group", "reset", long, "t", "--to", "earliest")
    text = run("group", "list", "--json").decode()
    assert {json.loads(line)["group"] for line in text.splitlines()} == {NAME, long} and not CONTROL.search(text)


def test_a_record_is_exact_in_a_pipe_and_escaped_on_a_terminal(run):
    value = b"\x1b[2J\x9b\0" + "é".encode()
    with run.node.client() as client:
        assert client.produce("t", batch([value]))[0] == 0
    assert run("consume", "t") == value + b"\n"
    reader, terminal = pty.openpty()
    run("consume", "t", stdout=terminal)
    with open(reader, "rb") as shown, open(terminal):
        assert shown.readline().decode() == "\\u001b[2J\\x9b\\u0000é\r\n"
