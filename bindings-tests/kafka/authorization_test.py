"""Every API and version, asked by every kind of principal: Ottla answers and changes what Apache Kafka did (testdata/rights.txt).

A version that Kafka does not serve is compared with the nearest one that it does.
"""

import contextlib
import os
import re

import pytest

from node import Node, lasting_port
from protocol import CORE, SERVED
from rights import PRINCIPALS, SETTINGS, USERS, Examiner, read_recording
from rights_cases import CASES

KAFKA = read_recording()
PAGE = CORE.parent / "cluster/ACLS.md"
# Where Ottla differs on purpose: a pattern for "case vVERSION principal", a pattern in Kafka's answer, and its replacement.
DIFFERENCES = [
    # Ottla answers when the new topic has a leader. Kafka makes the client ask again.
    (r"Metadata that may create \(no topic\)", r"UNKNOWN_TOPIC_OR_PARTITION topic(.*)\) =>", r"topic\1 (replica_nodes)) =>"),
    # Kafka's refusal lists the partitions of the request as if they were moving.
    (r"ListPartitionReassignments", r"(CLUSTER_AUTHORIZATION_FAILED) .*", r"\1"),
    # A client that has skipped the handshake hears what is wrong. It is still not logged in.
    (r"SaslAuthenticate .* no-login", r"closed", "ILLEGAL_SASL_STATE"),
    # Neither broker lists these APIs, since nothing receives the metrics. Kafka answers them all the same.
    (r"GetTelemetrySubscriptions|PushTelemetry", r"^(?!closed).+", "UNSUPPORTED_VERSION"),
    # This version is newer than the recording, and names topics by id. An unknown id has no name that a rule could judge.
    (r"TxnOffsetCommit .*v6 ", r"\((topic|foreign)", r"(\1-id"),
    (r"TxnOffsetCommit \(no topic\) v6 ", r"TOPIC_AUTHORIZATION_FAILED|UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID"),
]


@pytest.fixture(scope="module")
def examiner(tmp_path_factory):
    entrance = f"127.0.0.1:{lasting_port()}"
    settings = {**SETTINGS, "listeners": f"PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://{entrance}"}
    with contextlib.closing(Node(tmp_path_factory.mktemp("rights") / "data", settings)) as node:
        with contextlib.closing(Examiner(node.address, entrance)) as examiner:
            yield examiner


def expected(case, version, who):
    recorded = KAFKA[case.title]
    said = recorded[min(recorded, key=lambda other: abs(other - version))][who]
    for where, theirs, ours in DIFFERENCES:
        if re.match(where, f"{case.title} v{version} {who}"):
            said = re.sub(theirs, ours, said)
    return said


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.title)
def test_everybody_hears_and_changes_the_same_as_with_kafka(examiner, case):
    assert examiner.versions(case)
    for version in examiner.versions(case):
        assert examiner.ask(case, version) == {who: expected(case, version, who) for who in PRINCIPALS}, f"version {version}"


def test_every_served_version_has_a_case(examiner):
    assert {case.api for case in CASES} == set(SERVED)
    for key, versions in examiner.listed.items():
        assert set(versions) <= {version for case in CASES if SERVED[case.api] == key for version in case.versions}, key


def implied(user):
    rights = set(user.split("+")) - {"none"}
    rights |= {re.sub(r"\.(read|write|delete|alter)$", ".describe", right) for right in rights}
    return rights | {right.replace("alter_configs", "describe_configs") for right in rights}


def needs(case):
    """The smallest sets of rights that achieve as much as a super user, in every version."""

    def achieved(user):
        return [re.sub(r"may=[\w,]*", "", told[user]) for told in KAFKA[case.title].values()]

    def refused(user):
        return "AUTHORIZATION_FAILED" in str(achieved(user))

    # A list is never refused; it leaves things out.
    is_enough = (lambda user: not refused(user)) if refused("none") else (lambda user: achieved(user) == achieved("super"))
    enough = [user for user in USERS if user != "super" and ".all" not in user and is_enough(user)]
    least = [user for user in enough if not any(implied(other) < implied(user) for other in enough)]
    text = re.sub(r"(\w+)\.(\w+)", lambda right: f"{right[2].upper()} on the {right[1]}", ", or ".join(least))
    return text.replace("+", " and ").replace("transaction", "transactional id").replace("none", "nothing")


def test_the_page_of_rights_says_what_each_request_needs():
    shown = [case for case in CASES if case.variant == ("no topic" if "may create" in case.title else "") and "Telemetry" not in case.api]
    rows = [f"| {case.title.partition(' (')[0]} | {needs(case)} |\n" for case in sorted(shown, key=lambda case: case.title)]
    introduction, line, _ = PAGE.read_text().partition("| --- | --- |\n")
    page = introduction + line + "".join(rows)
    if os.environ.get("OTTLA_UPDATE_PAGES"):
        PAGE.write_text(page)
    assert PAGE.read_text() == page, "run this test with OTTLA_UPDATE_PAGES=1"
