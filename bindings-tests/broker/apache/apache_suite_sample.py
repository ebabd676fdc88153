"""The part of Apache Kafka's tests that `make test-ci` runs. It needs all processors, so it runs by itself."""

import warnings

import apache_suite
import pytest
from harness import fetched
from harness.node import PROGRAM


def test_only_the_listed_tests_of_apache_kafka_fail(tmp_path):
    try:
        for group in ("kafka_tests", "shim"):
            fetched.get(group, again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))
    selected = apache_suite.select(apache_suite.SUITE["sample"])
    results = apache_suite.Runner(PROGRAM, tmp_path / "results").run(selected)
    for case in apache_suite.passed_at_second_try(results):
        warnings.warn(f"{case} has passed only at the second try", stacklevel=1)
    assert apache_suite.problems_of(results, selected) == []
