"""The kits' types follow the table of faults. `make docs-update` regenerates those."""

import json
import pathlib
import subprocess

import pytest
import suite

KITS = pathlib.Path(__file__).parents[1]
GENERATED = "Code generated from the table of faults by `make docs-update`. DO NOT EDIT."


@pytest.fixture(scope="module")
def operations():
    command = [suite.PROGRAM, "run", "--", suite.PROGRAM, "fault", "operations", "--json"]
    lines = subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()
    return {operation["name"]: operation for operation in map(json.loads, lines)}


def typescript(operations):
    def member(parameter):
        kind = {"text": "string", "texts": "string[]", "numbers": "number[]", "flag": "boolean"}
        return f"{parameter['name']}{'' if parameter['required'] else '?'}: {kind.get(parameter['kind'], 'number')}"

    text = "export interface Injection {\n"
    text += "".join(f"  /** {each['help']} */ {member(each)};\n" for each in operations["inject"]["parameters"])
    text += "}\nexport interface FaultArguments {\n"
    for name, operation in operations.items():
        members = "; ".join(map(member, operation["parameters"]))
        kind = "Injection" if name == "inject" else f"{{ {members} }}" if members else "Record<string, never>"
        text += f"  /** {operation['help']} */ {name}: {kind};\n"
    return text + "}\n"


def go(operations):
    rows = []
    for each in operations["inject"]["parameters"]:
        name = (each["name"][0].upper() + each["name"][1:]).replace("Api", "API").replace("Id", "ID")
        kind = {"text": "string", "flag": "bool", "real": "float64"}.get(each["kind"], "int")
        pointer = "*" if each["name"] in ("partition", "seed") else ""  # for them, zero is a value
        rows.append((name, pointer + kind, f'`json:"{each["name"]},omitempty"`', "// " + each["help"]))
    widths = [max(map(len, column)) for column in zip(*rows)]
    fields = "".join("\t" + " ".join(map(str.ljust, row, widths)).rstrip() + "\n" for row in rows)
    comment = "// An Injection says which requests to hit, and how. A field with its zero value is not set."
    return f"package ottlatest\n\n{comment}\ntype Injection struct {{\n{fields}}}\n"


def java(operations):
    text = """package io.github.ottla.junit;

/** Which requests to hit, and how: {@code new Injection().api("Produce").error("NOT_ENOUGH_REPLICAS").times(2)}. */
public final class Injection {
  final java.util.Map<String, Object> arguments = new java.util.HashMap<>();
"""
    for each in operations["inject"]["parameters"]:
        kind = {"text": "String", "flag": "boolean", "real": "double", "duration": "java.time.Duration"}
        head = f"public Injection {each['name'].removesuffix('Ms')}({kind.get(each['kind'], 'long')} value)"
        text += f'  /** {each["help"]} */\n  {head} {{ arguments.put("{each["name"]}", value); return this; }}\n'
    return text + "}\n"


@pytest.mark.parametrize(
    "path, generate",
    [
        ("node/faults.d.ts", typescript),
        ("ottlatest/injection.go", go),
        ("jvm/junit/src/main/java/io/github/ottla/junit/Injection.java", java),
    ],
)
def test_the_types_are_current(operations, path, generate):
    text = f"// {GENERATED}\n\n{generate(operations)}"
    if suite.options.update:
        (KITS / path).write_text(text)
    assert (KITS / path).read_text() == text, f"{path} is stale: run `make docs-update`"


def test_the_reference_names_every_operation_and_argument(operations):
    page = (suite.ROOT / "docs/reference/faults.md").read_text()
    names = {*operations, *(each["name"] for operation in operations.values() for each in operation["parameters"])}
    assert [name for name in sorted(names) if f"`{name}`" not in page] == []
