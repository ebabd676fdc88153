"""Generated Avro schemas against Avro's Java library, on which Confluent's registry rests. --count
multiplies their number.
"""

import base64
import collections
import json
import re
import subprocess

import pytest
from avro_cases import Case, avro, loads, write
from driver import Refused, case_factor
from harness import fetched

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def java():
    """Gives a list of requests to avro_java/AvroOracle.java, and returns each with its answer."""
    try:
        folder = fetched.get("avro", again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))

    def ask(requests):
        command = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{folder}:{folder}/*", "AvroOracle"]
        lines = "".join(json.dumps(request) + "\n" for request in requests)
        done = subprocess.run(command, input=lines.encode(), capture_output=True, timeout=600)
        assert done.returncode == 0, done.stderr.decode()
        answers = [json.loads(line) for line in done.stdout.splitlines()]
        assert len(answers) == len(requests)
        # Java cannot check a default that leads to a record around it, or to a name that is defined further down.
        # And from inside a namespace it does not find a name that has none. We accept all three.
        its_limits = re.compile("fields not set yet|Invalid default .*unresolved schema|Undefined schema: moved", re.S)
        return [pair for pair in zip(requests, answers) if not its_limits.search(pair[1].get("error", ""))]

    return ask


def canonical(driver, schema):
    try:
        parsed = driver.parse(schema)
    except Refused:
        return None
    return None if parsed["flaw"] else parsed["canonical"]


ODD_FIELDS = [
    '"type": "float", "default": 0.1',
    '"type": "float", "default": 1',
    '"type": "double", "default": 12.50e2',
    '"type": "double", "default": "1.5"',
    '"type": "double", "default": "NaN"',
    '"type": "int", "default": 1.0',
    '"type": "int", "default": 2147483648',
    '"type": ["null", "string"], "default": "a"',
    '"type": "string", "default": null',
    '"type": "int", "order": "IGNORE", "doc": null',
    '"type": {"type": "int", "doc": "d", "name": "n"}',
    '"type": {"type": "error", "name": "E", "namespace": "", "fields": []}',
    '"type": {"type": "fixed", "name": "F", "size": 0, "aliases": [".G", "H", "x.H"]}',
    '"type": ["Later", {"type": "array", "items": {"type": "fixed", "name": "Later", "size": 1}}]',
    '"type": {"type": "R"}',
    '"type": {"type": {"type": "int"}}',
    '"type": []',
    '"type": "int" /* a comment */',
]


def test_the_canonical_text_is_javas(driver, java):
    around = '{"type": "record", "name": "x.R", "fields": [{"name": "a", FIELD}]}'
    requests = [{"schema": around.replace("FIELD", field)} for field in ODD_FIELDS]
    for seed in range(250 * case_factor()):
        case = Case(seed)
        requests += [{"schema": json.dumps(each, indent=seed % 2 or None)} for each in (case.root, case.evolved())]
        name = case.random.choice([*case.named, "Missing"])
        user = {"type": "record", "name": "User", "fields": [{"name": "a", "type": name}]}
        requests.append({"schema": json.dumps(user), "reference": json.dumps(case.root)})
    counts = collections.Counter()
    for request, answer in java(requests):
        references = {"other": avro(request["reference"])} if "reference" in request else {}
        text = canonical(driver, avro(request["schema"], **references))
        assert text == answer.get("text"), (request, answer)
        assert text is None or canonical(driver, avro(text, **references)) == text
        counts["refused" if text is None else "accepted"] += 1
    print(dict(counts))
    assert counts["accepted"] > 500 * case_factor() and counts["refused"] > 10 * case_factor()


def test_compatibility_and_resolution_are_javas(driver, java):
    requests = []
    for seed in range(400 * case_factor()):
        case = Case(seed, logical=seed % 4 == 0)
        first, later = json.dumps(case.root), json.dumps(case.evolved())
        if later == '"bytes"' or canonical(driver, avro(later)) is None:
            continue
        requests += [{"schema": first, "writer": later}, {"schema": later, "writer": first}]
        # Java's decoder ignores the alias of a renamed field if the record has another namespace, and loses the value.
        if not ('"moved"' in later and '"name": "r' in later):
            requests[-1]["payload"] = base64.b64encode(write(case.root, case.value()[0])).decode()
    counts = collections.Counter()
    for request, answer in java(requests):
        reader, writer = avro(request["schema"]), avro(request["writer"])
        messages = driver.check(reader, writer)
        assert (not messages) == answer.get("compatible"), (request, messages, answer)
        counts["incompatible" if messages else "compatible"] += 1
        counts["unread"] += "unread" in answer
        if "payload" not in answer:
            continue
        try:
            text = driver.decode(reader, base64.b64decode(request["payload"]), writer=writer)
        except Refused as refused:
            assert "expects UTF-8" in str(refused), request  # bytes that have become a string, which Java mends
            continue
        assert loads(text) == loads(driver.decode(reader, base64.b64decode(answer["payload"]))), request
        counts["resolved"] += 1
    print(dict(counts))
    assert min(counts[each] for each in ("compatible", "incompatible", "resolved")) > 100 * case_factor()
    assert counts["unread"] < counts["resolved"] / 20
