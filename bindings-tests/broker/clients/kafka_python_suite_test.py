"""kafka-python's own tests for brokers, from its source distribution, run unchanged against a node."""

import os
import subprocess
import sys
import xml.etree.ElementTree

import pytest
from harness import fetched
from harness.node import Node, reserved_port

# The tests that do not pass, by the beginning of their id, with their number and the reason. Every other one must pass.
EXPECTED_FAILURES = {
    "test_consumer_integration.py::test_kafka_consumer_offsets_for_time_old": (1, "it is for Kafka before 0.10.1"),
    "test_sasl_integration.py": (9, "they skip every broker that they have not started; sasl_test.py covers this"),
    "test_ssl_integration": (2, "they start Kafka with its scripts; sasl_test.py covers TLS with this client"),
}
TEST_COUNT = 67
FOLDER = "test/integration/"
# Some of the tests give a request half a second, which a busy machine misses. So those that fail run again.
ATTEMPTS = 3


@pytest.fixture
def broker(tmp_path):
    """It has the settings that the tests give to Kafka."""
    listener = f"PLAINTEXT://127.0.0.1:{reserved_port()}"
    settings = {
        "node.id": 0,
        "listeners": listener,
        "advertised.listeners": listener,
        "num.partitions": 4,
        "offsets.topic.num.partitions": 2,
        "transaction.state.log.num.partitions": 2,
        "group.min.session.timeout.ms": 1000,
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
        "ottla.default.durability": "replicated",
    }
    with Node(tmp_path, settings) as node:
        yield node


def run(folder, tests, broker, report):
    """The id of each test -> why it has not passed, or None."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")} | {
        "KAFKA_VERSION": "4.3.0",
        "KAFKA_URI": f"kafka://{broker.address}",
        "KAFKA_ROOT": str(folder),  # it must exist, but is not used with a KAFKA_URI
        "PYTHONPATH": str(fetched.get("python")),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--tb=native", f"--junitxml={report}", *tests]
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=600)
    assert done.returncode in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED), done.stdout + done.stderr
    return {
        f"{case.get('classname').replace('.', '/')}.py::{case.get('name')}": next(
            (f"{part.tag}: {part.text}" for part in case), None
        )
        for case in xml.etree.ElementTree.parse(report).iter("testcase")
    }


@pytest.mark.long  # the client matrix also has kafka-python
def test_only_the_listed_tests_of_kafka_python_fail(broker, tmp_path):
    try:
        folder = fetched.get("kafka_python_tests", again=False)
        fetched.get("python", again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))
    results = run(folder, [FOLDER], broker, tmp_path / "report.xml")
    assert len(results) == TEST_COUNT
    failed = {test: why for test, why in results.items() if why}
    for beginning, (count, _) in EXPECTED_FAILURES.items():
        listed = [failed.pop(test) for test in list(failed) if test.startswith(FOLDER + beginning)]
        assert len(listed) == count, beginning
    for _ in range(ATTEMPTS - 1):
        if failed:
            failed = {test: why for test, why in run(folder, failed, broker, tmp_path / "report.xml").items() if why}
    assert not failed, "\n".join(f"{test}: {why}" for test, why in failed.items())
