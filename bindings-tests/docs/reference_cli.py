"""Renders docs/reference/cli.md from the `--help` of every command."""

import dataclasses
import os
import re
import subprocess
import sys

INTRODUCTION = """\
# Command line

This page lists every command of the program `ottla`, with its arguments and options. Each command prints the same with
`--help`, and `ottla --version` prints the version. [First cluster in the shell](../start/shell.md) shows the
commands at work.
"""
COLUMN = 30  # where --help begins a description
CONNECTION = ("-b`", "--command-config", "--profile")
PYTHON_COMMANDS = {
    "sql": "[SQL]",
    "source": "URL TABLE...",
    "sink": "SOURCE URL",
    "verify": "DATABASE TARGET [TABLE...]",
    "sim": "[LINE...]",
}


@dataclasses.dataclass
class Command:
    name: str
    summary: str
    usage: str
    arguments: list  # lines of Markdown
    inherited: list  # the names of the parent's options that it takes
    subcommands: list


def output(*command):
    environment = os.environ | {"COLUMNS": "1000", "NO_COLOR": "1"}
    return subprocess.run(command, capture_output=True, text=True, check=True, env=environment).stdout


def sentence(text):
    """Markdown for a description, whose options and commands become code."""
    text = re.sub(r"^(For .*?: )(.*)", r"\1`\2`", text)
    text = re.sub(r"`.*?`|(?<!\S)--[a-z-]+|[\w.]*\*", lambda found: f"`{found[0].strip('`')}`", text)
    text = re.sub(r"docs/([\w/-]+\.md)(?: in the sources)?", r"[\1](../\1)", text)
    is_values = re.match(r"\w+(, |$)", text)  # "earliest, latest, ..."
    return (text if is_values else text[0].upper() + text[1:]) + ("" if text.endswith(".") else ".")


def entries(text, heading):
    """(left column, description) of each entry under a heading."""
    block = text.partition(f"\n{heading}:\n")[2].partition("\n\n")[0]
    for line, below in re.findall(rf"^(  \S.*)(?:\n {{{COLUMN}}}(.*))?", block, re.M):
        left, right = (line, below) if below else (line[:COLUMN], line[COLUMN:])
        if not left.startswith("  -h,"):
            yield left.strip(), right.strip()


def argument(left, description):
    """One line for a left column like `-n,--max-messages UINT:INT in [1 - 9]=4 ... REQUIRED Excludes: --start`."""
    found = re.fullmatch(
        r"(?P<names>\S+)(?: (?P<value>[A-Z-]+(?:[:=](?:VALUE|PORT))?)(?::(?P<check>[^=]*?))?(?:=(?P<default>\S+))?)?"
        r"(?P<repeated> \.\.\.)?(?P<required> REQUIRED)?(?: Needs: (?P<needs>.*?))?(?: Excludes: (?P<excludes>.*))?",
        left,
    )
    is_option, check = left.startswith("-"), found["check"] or ""
    value = f" {found['value'].replace('UINT', 'INT')}" if is_option and found["value"] else ""
    facts = [sentence(description)]
    if bounds := re.search(r"\[(\d+) - (\d+)\]", check):
        facts.append(f"From {bounds[1]} to {bounds[2]}.")
    if check.startswith("{") and "," in check:
        facts.append(f"One of {codes(check.strip('{}').split(','))}.")
    if is_option and found["repeated"] and "repeated" not in description:
        facts.append("May be repeated.")
    if is_option and found["required"]:
        facts.append("Required.")
    for word, group in (("Default:", "default"), ("Needs", "needs"), ("Excludes", "excludes")):
        if found[group]:
            facts.append(f"{word} {codes(found[group].split())}.")
    return f"* {codes((found['names'] + value).split(','))}: {' '.join(facts)}"


def codes(words):
    return ", ".join(f"`{word}`" for word in words)


def command(program, *words):
    text = output(program, *words, "--help")
    summary, usage = re.match(r"(.*)\nUsage: (.*)", text).groups()
    return Command(
        " ".join(("ottla", *words)),
        sentence(summary),
        usage,
        [argument(*entry) for heading in ("Positionals", "Options") for entry in entries(text, heading)],
        re.findall(r"--[a-z-]+", "".join(re.findall(r"^Also accepts (.*?);", text, re.M))),
        [command(program, *words, name) for name, _ in entries(text, "Subcommands")],
    )


def python_command(name, usage):
    """A command that is written in Python, so its help has the layout of argparse."""
    text = output(sys.executable, "-m", "ottla", name, "--help")
    arguments = []
    for left, right in re.findall(r"^  (\S+(?: \S+)*)\s\s+(.*)", text, re.M):
        names = left.split(", ")
        if names[0] != "-h":
            arguments.append(f"* {codes(names)}: {sentence(right)}")
    summary = sentence(text.split("\n\n")[1]) + " This command comes only with the Python package."
    return Command(f"ottla {name}", summary, f"ottla {name} [OPTIONS] {usage}", arguments, [], [])


def link(name):
    return f"[`{name}`](#{name.replace(' ', '-')})"


def section(described, level):
    connects = any(line.startswith(f"* `{CONNECTION[-1]}") for line in described.arguments)
    lines = [line for line in described.arguments if not (connects and line[3:].startswith(CONNECTION))]
    if connects:
        lines.append("* The [connection options](#connection-options).")
    if described.inherited:
        lines.append(f"* From {link(described.name.rpartition(' ')[0])}: {codes(described.inherited)}.")
    yield from (
        f"{'#' * level} `{described.name}`",
        described.summary,
        f"```text\n{described.usage}\n```",
        "\n".join(lines),
    )
    for subcommand in described.subcommands:
        yield from section(subcommand, level + 1)


def render(program):
    commands = [*command(program).subcommands, *(python_command(*item) for item in PYTHON_COMMANDS.items())]
    rows = "".join(
        f"| {link(subcommand.name)} | {subcommand.summary.partition('. ')[0].rstrip('.')}. |\n"
        for subcommand in commands
    )
    topic = next(subcommand for subcommand in commands if subcommand.name == "ottla topic")
    page = [
        INTRODUCTION,
        "| Command | Purpose |\n| --- | --- |\n" + rows,
        "## Connection options",
        "The commands that connect to a cluster take these options.",
        "\n".join(line for line in topic.arguments if line[3:].startswith(CONNECTION)),
        *(text for subcommand in commands for text in section(subcommand, 2)),
    ]
    return "\n\n".join(text.strip() for text in page if text) + "\n"
