"""What makes a run of Apache Kafka's tests fail. apache_suite_sample.py runs some of them."""

import pytest
from apache_suite import SUITE, Case, Result, expected_failures, problems_of, select

SELECTED = select(["DescribeQuorumRequestTest", "HeartbeatRequestTest"])
LISTED, OTHER = Case(SELECTED[0][0], "testDescribeQuorum", 1), Case(SELECTED[1][0], "testHeartbeat", 1)
AS_EXPECTED = {LISTED: Result("failed", "expected: <Set(3000)> but was: <Set(0, 3000)>"), OTHER: Result("passed")}


def test_a_listed_failure_is_no_problem():
    assert problems_of(AS_EXPECTED, SELECTED) == []


@pytest.mark.parametrize(
    ("case", "result", "says"),
    [
        (OTHER, Result("failed", "boom"), "has failed: boom"),
        (OTHER, Result("skipped"), "has skipped"),
        (LISTED, Result("passed"), "passes, but is listed as a failure"),
        (LISTED, Result("failed", "another assertion"), "has failed: another assertion"),
        (LISTED, Result("failed", AS_EXPECTED[LISTED].message, ("node 0 aborted",)), "node 0 aborted"),
    ],
)
def test_an_unexpected_result_is_a_problem(case, result, says):
    (problem,) = problems_of(AS_EXPECTED | {case: result}, SELECTED)
    assert problem.startswith(str(case)) and says in problem


def test_a_test_that_has_not_run_is_a_problem():
    assert problems_of({LISTED: AS_EXPECTED[LISTED]}, SELECTED) == [
        "HeartbeatRequestTest has run 0 tests, but 1 are listed"
    ]


def test_the_table_names_only_classes_that_it_has():
    assert expected_failures() and select(SUITE["sample"])
    with pytest.raises(ValueError, match="NoSuchTest is no class"):
        select(["NoSuchTest"])
