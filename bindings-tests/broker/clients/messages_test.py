"""Tests of applications match on error messages. So the commonest begin with the words of Kafka 4.3 and Confluent."""

import json
import urllib.error
import urllib.request

import ottla
import pytest


@pytest.fixture(scope="module")
def cluster():
    with ottla.Cluster() as cluster:
        cluster.create_topic("a.b", partitions=2)
        cluster.admin.send_request("FindCoordinator", {"coordinatorKeys": ["nope"]})  # creates the topic of groups
        yield cluster


def create(name="new", configs=None, **fields):
    configs = [{"name": name, "value": value} for name, value in (configs or {}).items()]
    topic = {"name": name, "numPartitions": 1, "replicationFactor": 1, "configs": configs} | fields
    return "CreateTopics", {"topics": [topic], "timeoutMs": 30_000}, "topics"


def grow(name, count):
    topic = {"name": name, "count": count, "assignments": None}
    return "CreatePartitions", {"topics": [topic], "timeoutMs": 30_000}, "results"


def alter(kind, resource, name, value):
    change = {"resourceType": kind, "resourceName": resource, "configs": [{"name": name, "value": value}]}
    return "IncrementalAlterConfigs", {"resources": [change]}, "responses"


TOPIC, GROUP = 2, 32
OF_THE_BROKER = {
    "Topic 'a.b' already exists.": create("a.b"),
    "Topic 'a_b' collides with existing topic: a.b": create("a_b"),
    "Topic name is invalid: ": create("a b"),
    "Number of partitions was set to an invalid non-positive value.": create(numPartitions=0),
    "Replication factor must be larger than 0": create(replicationFactor=0),
    "Unable to replicate the partition 3 time(s): The target replication factor of 3 cannot be reached because only 1 "
    "broker(s) are registered": create(replicationFactor=3),
    "The manual partition assignment includes broker 9, but no such broker is registered.": create(
        numPartitions=-1, replicationFactor=-1, assignments=[{"partitionIndex": 0, "brokerIds": [9]}]
    ),
    "Unknown topic config name: retenton.ms; the nearest is retention.ms": create(configs={"retenton.ms": "1"}),
    "Unknown topic config name: message.format.version; it is refused": create(configs={"message.format.version": "2"}),
    "Null value not supported for topic configs: retention.ms": create(configs={"retention.ms": None}),
    "Invalid value 7d for configuration retention.ms: expects a whole": alter(TOPIC, "a.b", "retention.ms", "7d"),
    "Unknown group config name: nope": alter(GROUP, "g", "nope", "1"),
    "The topic 'nope' does not exist.": alter(TOPIC, "nope", "retention.ms", "1"),
    "Topic already has 2 partition(s).": grow("a.b", 2),
    "The topic a.b currently has 2 partition(s); 1 would not be an increase.": grow("a.b", 1),
    "This server does not host this topic-partition.": (
        "DeleteTopics",
        {"topics": [{"name": "nope"}], "timeoutMs": 30_000},
        "responses",
    ),
    "Group nope not found.": ("DescribeGroups", {"groups": ["nope"]}, "groups"),
}


@pytest.mark.parametrize("beginning", OF_THE_BROKER)
def test_the_broker_begins_with_kafkas_words(cluster, beginning):
    api, request, results = OF_THE_BROKER[beginning]
    [result] = cluster.admin.send_request(api, request)[results]
    assert result["errorMessage"][: len(beginning)] == beginning


def test_the_registry_begins_with_confluents_words(cluster):
    def call(method, path, body=None):
        request = urllib.request.Request(
            cluster.schema_registry_url + path,
            body and json.dumps(body).encode(),
            {"Content-Type": "application/json"},
            method=method,
        )
        try:
            urllib.request.urlopen(request, timeout=60).close()
        except urllib.error.HTTPError as refusal:
            return json.load(refusal)["message"]
        return "no error"

    record = {"type": "record", "name": "R", "fields": []}
    reference = {"name": "R", "subject": "s", "version": 1}
    user = {"schema": json.dumps(record | {"name": "U", "fields": [{"name": "r", "type": "R"}]})}
    for beginning, *request in (
        ("Subject 's' not found.", "GET", "/subjects/s/versions"),
        ("Schema 7 not found", "GET", "/schemas/ids/7"),
        ("Invalid schema", "POST", "/subjects/s/versions", {"schema": "{"}),
        ("no error", "POST", "/subjects/s/versions", {"schema": json.dumps(record)}),
        ("Schema being registered is incompatible", "POST", "/subjects/s/versions", {"schema": '"int"'}),
        ("Schema not found", "POST", "/subjects/s", {"schema": '"int"'}),
        ("Version 2 not found.", "GET", "/subjects/s/versions/2"),
        ("Subject 's' does not have subject-level compatibility configured", "GET", "/config/s"),
        ("Subject 's' does not have subject-level mode configured", "GET", "/mode/s"),
        ("Subject 's' not found.", "DELETE", "/config/s"),
        ("Invalid compatibility level", "PUT", "/config/s", {"compatibility": "SOME"}),
        ("Cannot import since found existing subjects", "PUT", "/mode/s", {"mode": "IMPORT"}),
        ("no error", "POST", "/subjects/u/versions", user | {"references": [reference]}),
        ("One or more references exist to the schema", "DELETE", "/subjects/s"),
        ("Subject 'u' was not deleted first before being permanently", "DELETE", "/subjects/u?permanent=true"),
        ("Subject 'u' Version 1 was not deleted first", "DELETE", "/subjects/u/versions/1?permanent=true"),
        ("no error", "DELETE", "/subjects/u"),
        ("Subject 'u' was soft deleted.", "DELETE", "/subjects/u"),
    ):
        assert call(*request)[: len(beginning)] == beginning
