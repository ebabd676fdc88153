"""Renders docs/reference/kafka-tests.md from the suite's table, which each run of Kafka's tests must agree with."""

import collections
import re

from broker.apache.apache_suite import COUNTS, SUITE, expected_failures, short_name
from pages import ROOT

VERSION = re.search(r"<kafka>(.*)</kafka>", (ROOT / "bindings-tests/broker/apache/shim/pom.xml").read_text())[1]
KINDS = {
    "missing": "Missing features",
    "difference": "Deliberate differences",
    "wording": "The wording of messages",
    "test": "Tests that need Kafka's JVM, or have a race",
}
PAGE = """\
# Apache Kafka's own tests

**{figure}.** This page lists each test that fails with its reason, and each
change to the tests. [Differences from Apache Kafka](differences.md) says what users should know.

The tests are the compiled ones from Maven Central, with Kafka's own clients, tools and Streams. Where a test starts a
broker or a controller, a shim starts `ottla node`. `make test-kafka` [runs
them](../internals/testing.md#kafkas-own-tests). Many of them have short time-outs, so an unexpected failure gets a
second try, which the run reports. The run fails if the test fails again. It also fails if a test on this page fails
with another message, or passes without having a race.

| Tests of | Set | Classes | Tests | Pass |
| --- | --- | ---: | ---: | ---: |
{sets}
These are not all of Kafka's tests. The sets leave out Connect, the tests of Kafka's internals, and the classes for a
missing feature: Kerberos, delegation tokens, plugins, and the telemetry of Streams. A test with a race
counts as failed here, so a run may pass a few more.

## Tests that fail

A test ends at its first failed assertion, so what it checks after that is unknown. Numbers in brackets are the cases
of a test with parameters.

{failures}
## Assertions that the shim removes

None of them is about what a client sees.

| Class | Methods | What is not checked |
| --- | --- | --- |
{removed}
## Other changes to the tests

| Class | Methods | Change |
| --- | --- | --- |
{changed}
Each node gets Kafka's default for these settings, unless its test sets them: {defaults}.

No node gets these settings of the tests:

{omitted}"""


def failure_count(classes):
    return sum(case.type in classes for case in expected_failures())


def figure():
    """A test with a race counts as failed."""
    total = sum(COUNTS.values())
    return f"At least {total - failure_count(COUNTS):,} of {total:,} integration tests from Apache Kafka {VERSION} pass"


def set_row(group):
    classes, total = group["classes"], sum(group["classes"].values())
    return f"| {group['about']} | `{group['name']}` | {len(classes)} | {total} | {total - failure_count(classes)} |\n"


def failures_of(kind):
    entries = [entry for entry in SUITE["failure"] if entry["kind"] == kind]
    count = sum(entry["kind"] == kind for entry in expected_failures().values())
    text = f"### {KINDS[kind]}\n\n{count} tests.\n\n"
    for entry in entries:
        methods = collections.defaultdict(list)
        for test in entry["tests"]:
            name, method = test.split("#")
            methods[name].append(f"`{method}`")
        text += f"* {entry['reason']}{' It may pass.' if entry.get('may_pass') else ''}\n"
        text += "".join(f"    * {name}: {', '.join(names)}\n" for name, names in methods.items())
    return text


def patch_rows(field):
    def row(patch):
        name = short_name(patch["type"]) if patch["type"] in COUNTS else patch["type"].split(".")[-1].rstrip("$")
        methods = ", ".join(f"`{method}`" for method in patch["methods"].split("|")).replace("`.*`", "all")
        return f"| {name} | {methods} | {patch[field]} |\n"

    return "".join(row(patch) for patch in SUITE["patch"] if field in patch)


def render():
    assert {entry["kind"] for entry in SUITE["failure"]} == set(KINDS)
    assert all(("removes" in patch) != ("why" in patch) for patch in SUITE["patch"])
    return PAGE.format(
        figure=figure(),
        sets="".join(map(set_row, SUITE["set"])),
        failures="\n".join(map(failures_of, KINDS)),
        removed=patch_rows("removes"),
        changed=patch_rows("why"),
        defaults=", ".join(f"`{name}={value}`" for name, value in SUITE["settings"]["kafkas_defaults"].items()),
        omitted="".join(
            f"* {entry['reason']}: {', '.join(f'`{pattern}`' for pattern in entry['patterns'])}.\n"
            for entry in SUITE["omitted"]
        ),
    )
