"""A command or an option in the running text of a page is run by a block of some page, or has a reason here."""

import functools
import os
import re
import shlex
import subprocess

import pytest
from pages import ROOT, SHELLS, Page, all_pages

PROGRAMS = r"ottla|make|pip|cmake|kcat|\S+\.sh|source|python3?|pytest|openssl|mvn|javac?|(build/\S+|\.ci)/\w+"
COMMAND = re.compile(rf"(\w+=\S+ )*({PROGRAMS}) .*|--[a-z].*")

# Commands that no block runs, by pattern, and why.
NOT_RUN = {
    r"make .*": "it builds for minutes, or runs this test; test_a_target_of_make_exists checks the name",
    r"cmake --(preset|build) .*|build/(python-env|release/(microbench|test))/.*": (
        "it is a step of make test or make bench-micro"
    ),
    r"pytest -n .*|--(stress|count|update|nodes)": "it is this run of the tests, or one of its options",
    r"cmake --install .*": "runner.py runs it, with the build under test",
    r"pip install .*": "it compiles everything again; make test builds the same wheel from the build under test",
    r"--strict": "it is an option of mypy, with which package_test.py runs it",
    r"(mvn|javac?) .*|python \.\./\.\./security/authorization\.py": "it overwrites reference data in the repository",
}


def words(command):
    """`--set a=1` has the words --set and a. Placeholders in capitals do not count."""
    found = {word.partition("=")[0].strip("'\"();") for word in command.replace("<(", " ").split()}
    return {word for word in found if re.search("[a-z0-9]", word)}


@functools.cache
def commands_that_run():
    blocks = [block for page in all_pages() for block in page.blocks() if block.is_run and block.language in SHELLS]
    return [words(command) for block in blocks for command, _ in block.commands()]


def not_run(page):
    return [
        span
        for span in page.spans()
        if COMMAND.fullmatch(span)
        and not any(re.fullmatch(pattern, span) for pattern in NOT_RUN)
        and not any(words(span) <= run for run in commands_that_run())
    ]


@pytest.mark.parametrize("page", all_pages(), ids=lambda page: page.name)
@pytest.mark.thorough
def test_the_commands_in_the_running_text_are_run(page):
    assert not_run(page) == []


def test_a_command_that_no_block_runs_is_found():
    page = Page("wrong.md", "Say `ottla\n node` or `ottla nod`, with `--join HOST:PORT` or `--joyn`, not `ottla.aio`.")
    assert not_run(page) == ["ottla nod", "--joyn"]


def make_commands():
    for page in all_pages():
        shown = [command for block in page.blocks() if block.language in SHELLS for command, _ in block.commands()]
        yield from (command for command in shown + page.spans() if re.fullmatch(r"make [^&|;]*", command))


@pytest.mark.parametrize("command", sorted(set(make_commands())))
def test_a_target_of_make_exists(command):
    arguments = [*shlex.split(command, comments=True), "--dry-run"]
    path_only = {"PATH": os.environ["PATH"]}  # make would take variables from the environment
    subprocess.run(arguments, cwd=ROOT, env=path_only, capture_output=True, check=True)
