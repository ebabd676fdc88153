"""Every API and version, sent by every kind of principal: Ottla returns and changes what Apache Kafka did
(testdata/authorization.txt).

A version that Kafka does not serve is compared with the nearest one that it does.
"""

import contextlib
import re

import pytest
import suite
from authorization import PRINCIPALS, SETTINGS, USERS, Prober, read_recording
from authorization_cases import CASES
from harness.node import Node, reserved_port
from harness.protocol import CORE, SERVED

KAFKA = read_recording()
PAGE = CORE.parent / "docs/reference/acls.md"
INTRODUCTION = """\
<!-- Generated from Apache Kafka's recorded responses by bindings-tests/broker/security/authorization_test.py.
To update: make docs-update -->

# ACLs for each request

This page lists the operations that a client needs for each request. They are those of Apache Kafka 4.3: a test sends
every request with every operation, and compares the responses with Kafka's. [Security](../operating/security.md) shows
how to add ACLs.

## Rules

* An ACL that allows READ, WRITE, DELETE or ALTER also allows DESCRIBE. ALTER_CONFIGS also allows DESCRIBE_CONFIGS. ALL
  allows everything.
* A deny ACL takes precedence over every allow ACL. A super user needs no ACLs.
* Before it has authenticated, a client may send only ApiVersions, SaslHandshake and SaslAuthenticate.
* A list of all topics, groups or transactions leaves out those that the client may not describe. So do the lists of
  topics in OffsetFetch and DescribeTransactions.
* InitProducerId names no topic, so WRITE on any topic counts.
* In a session, ShareAcknowledge also needs READ on each topic.
* Naming a group's dead-letter topic, or turning on copies of its records, also needs READ on the group and WRITE on
  that topic. Letters are written only while the same user has that WRITE, and READ on the records' topic.
* CreateTopics returns the new topic's settings only to a client that has DESCRIBE_CONFIGS on it.
* Nodes do not replicate by Fetch. So a client that fetches as a follower gets no records, even with CLUSTER_ACTION.
* Ottla's own request MirrorAppend needs CLUSTER_ACTION on the cluster and WRITE on the topic. As a query it needs only
  DESCRIBE on the topic.
* Ottla's own requests DescribeConditions and Scrub need DESCRIBE on the cluster. Starting a scrub, and RecopyReplica,
  need ALTER on it.
* Ottla's own request ReviveRecords needs READ on the group and on the topic.
* Ottla's own request DescribeRemoteLogs needs DESCRIBE on the topic. ListRemoteTopics, AttachRemoteTopic and
  TakeOverRemoteTopic need ALTER on the cluster, because the bucket may hold the topics of other clusters. An attach
  also needs CREATE on the new topic or on the cluster.

## Operations by request

| Request | Needs |
| --- | --- |
"""
# Where Ottla differs on purpose: a pattern for "case vVERSION principal", a pattern in Kafka's response, and its
# replacement.
DIFFERENCES = [
    # Ottla answers when the new topic has a leader. Kafka makes the client ask again.
    (
        r"Metadata that may create \(no topic\)",
        r"UNKNOWN_TOPIC_OR_PARTITION topic(.*)\) =>",
        r"topic\1 (replica_nodes)) =>",
    ),
    # Kafka's refusal lists the partitions of the request as if they were being reassigned.
    (r"ListPartitionReassignments", r"(CLUSTER_AUTHORIZATION_FAILED) .*", r"\1"),
    # Neither broker lists these APIs, since nothing receives the metrics. Kafka answers them all the same.
    (r"GetTelemetrySubscriptions|PushTelemetry", r"^(?!closed).+", "UNSUPPORTED_VERSION"),
    # Ottla assigns partitions in the first response. Kafka does in a later one.
    (r"ShareGroupHeartbeat v", r"^ok", "((topic-id))"),
    (r"ShareGroupHeartbeat \(foreign\)", r"^ok", "((foreign-id) (topic-id))"),
    # Kafka's refusal reveals the id of a topic, and thus that it exists.
    (r"AlterShareGroupOffsets", r" \w+-id (\(TOPIC_AUTHORIZATION_FAILED)", r" \1"),
    # These APIs are newer than the recording: see NEWER_THAN_KAFKA.
    (r"UnregisterController", r"BROKER_ID", "CONTROLLER_ID"),
    (r"StreamsGroupTopologyDescriptionUpdate", r"SHARE_SESSION_NOT_FOUND", "UNSUPPORTED_VERSION"),
    # This version is newer than the recording, and names topics by id. An unknown id has no name that an ACL could
    # match.
    (r"TxnOffsetCommit .*v6 ", r"\((topic|foreign)", r"(\1-id"),
    (r"TxnOffsetCommit \(no topic\) v6 ", r"TOPIC_AUTHORIZATION_FAILED|UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID"),
]


@pytest.fixture(scope="module")
def prober(tmp_path_factory):
    sasl_address = f"127.0.0.1:{reserved_port()}"
    settings = {**SETTINGS, "listeners": f"PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://{sasl_address}"}
    with Node(tmp_path_factory.mktemp("authorization"), settings) as node:
        with contextlib.closing(Prober(node.address, sasl_address)) as prober:
            yield prober


def expected(case, version, who):
    recorded = KAFKA[case.title]
    output = recorded[min(recorded, key=lambda other: abs(other - version))][who]
    for where, theirs, ours in DIFFERENCES:
        if re.match(where, f"{case.title} v{version} {who}"):
            output = re.sub(theirs, ours, output)
    return output


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.title)
def test_each_principal_gets_the_same_response_and_effect_as_with_kafka(prober, case):
    assert prober.versions(case)
    for version in prober.versions(case):
        assert prober.call(case, version) == {who: expected(case, version, who) for who in PRINCIPALS}, (
            f"version {version}"
        )


def test_every_served_version_has_a_case(prober):
    assert {case.api for case in CASES} == set(SERVED)
    for key, versions in prober.listed.items():
        assert set(versions) <= {version for case in CASES if SERVED[case.api] == key for version in case.versions}, key


def implied(user):
    permissions = set(user.split("+")) - {"none"}
    permissions |= {re.sub(r"\.(read|write|delete|alter)$", ".describe", permission) for permission in permissions}
    return permissions | {permission.replace("alter_configs", "describe_configs") for permission in permissions}


def needs(case):
    """The smallest sets of permissions that achieve as much as a super user, in every version."""

    def achieved(user):
        return [re.sub(r"may=[\w,]*", "", result[user]) for result in KAFKA[case.title].values()]

    def refused(user):
        return "AUTHORIZATION_FAILED" in str(achieved(user))

    # A list is never refused; it leaves things out.
    is_enough = (
        (lambda user: not refused(user)) if refused("none") else (lambda user: achieved(user) == achieved("super"))
    )
    enough = [user for user in USERS if user != "super" and ".all" not in user and is_enough(user)]
    least = [user for user in enough if not any(implied(other) < implied(user) for other in enough)]
    text = re.sub(
        r"(\w+)\.(\w+)", lambda permission: f"{permission[2].upper()} on the {permission[1]}", ", or ".join(least)
    )
    return text.replace("+", " and ").replace("transaction", "transactional id").replace("none", "nothing")


def test_the_acl_page_says_what_each_request_needs():
    shown = [
        case
        for case in CASES
        if case.variant == ("no topic" if "may create" in case.title else "")
        and not re.search("Telemetry|Token", case.api)
    ]
    rows = [
        f"| {case.title.partition(' (')[0]} | {needs(case)} |\n" for case in sorted(shown, key=lambda case: case.title)
    ]
    page = INTRODUCTION + "".join(rows)
    if suite.options.update:
        PAGE.write_text(page)
    assert PAGE.read_text() == page, "acls.md is stale: run `make docs-update`"
