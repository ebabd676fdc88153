"""Faults on requests and the request log, as they look on the wire. inject_clients_test.py has real clients."""

import contextlib
import functools
import pickle
import time

import pytest
from harness import protocol, waiting
from harness.protocol import ERRORS, SERVED, Connection, batch, decode, encode

ottla = pytest.importorskip("ottla", reason="there is no Python package: the package registry does not answer")

FOREVER = 3600
NOT_LEADER = 6


@pytest.fixture
def cluster():
    with ottla.Cluster(settings={"offsets.topic.num.partitions": 1}) as cluster:
        for name in "ab":
            cluster.create_topic(name, partitions=2)
        yield cluster


@pytest.fixture
def connect(cluster):
    with contextlib.ExitStack() as stack:
        yield lambda: stack.enter_context(contextlib.closing(Connection(cluster.bootstrap_servers)))


@pytest.fixture
def wire(connect):
    return connect()


@pytest.fixture
def ids(wire):
    return {topic["name"]: topic["topic_id"] for topic in wire.call("Metadata", 12, topics=None)["topics"]}


# This limit is below the clients' own timeouts, which would hide a missing response.
eventually = functools.partial(waiting.eventually, seconds=30)


def values(message, suffix):
    """Of the fields whose names end like this, at any depth."""
    if isinstance(message, list):
        return [value for element in message for value in values(element, suffix)]
    fields = message.items() if isinstance(message, dict) else ()
    return [
        value for name, member in fields for value in ([member] if name.endswith(suffix) else values(member, suffix))
    ]


def errors(response):
    return [ERRORS[code] for code in values(response, "error_code") if code]


def await_coordinator(wire):
    eventually(lambda: not errors(wire.call("FindCoordinator", 0, key="a")))


def produce(topic="a", acks=-1, records=None):
    data = [{"name": topic, "partition_data": [{"records": records or batch()}]}]
    return encode("Produce", 9, {"acks": acks, "timeout_ms": 30_000, "topic_data": data})


def produced(wire, frames=b""):
    """The offset in the next response."""
    return values(decode("Produce", 9, wire.exchange(frames)), "base_offset")[0]


def stored(cluster, topic="a"):
    return sorted(record.partition for record in cluster.topic(topic).read())


# --- All APIs


def example(fields, ids, which=0):
    """A message in which each list has two elements: "a" and "b", or 0 and 1."""

    def one(field, at):
        if isinstance(field.kind, list):
            return example(field.kind, ids, at)
        special = {
            "acks": -1,
            "resource_type": 2,
            "producer_id": at,
            "index": at,
            "partition": at,
            "partition_index": at,
        }
        by_kind = {"String": "ab"[at], "Uuid": ids["ab"[at]], "Bytes": b"", "Records": batch()}
        return by_kind.get(field.kind, at if field.is_array else special.get(field.name, field.default))

    return {
        field.name: [one(field, 0), one(field, 1)] if field.is_array else one(field, which)
        for field in fields
        if not field.tag and field.name not in ("cursor", "forgotten_topics_data", "acknowledgement_batches")
    }


def examples(wire, ids):
    """Each API with its versions and a request."""
    listed = {
        api["api_key"]: api
        for api in wire.call("ApiVersions", 3, client_software_name="a", client_software_version="1")["api_keys"]
    }
    for api, key in SERVED.items():
        first, last = (listed[key]["min_version"], listed[key]["max_version"]) if key in listed else (0, 0)
        yield api, range(3 if api == "Produce" else first, last + 1), example(protocol.layout(api)[0], ids)


@pytest.mark.parametrize("error", ["POLICY_VIOLATION", "NOT_COORDINATOR"])
def test_every_version_of_every_api_can_fail(cluster, wire, ids, error):
    missed = []
    for api, versions, request in examples(wire, ids):
        with cluster.inject(api, error=error, client_id="test"):
            for version in versions:
                if api == "ShareAcknowledge":
                    request["share_session_epoch"] = version  # it continues the session of ShareFetch
                if set(errors(wire.call(api, version, **request))) != {error}:
                    missed.append((api, version))
        [logged] = cluster.requests(api, client_id="test", last=1)
        assert (logged.version, logged.errors, logged.faults) == (versions[-1], [error], [error])
    assert missed == [("DescribeLogDirs", version) for version in range(3)]  # these have no error code for a request
    assert stored(cluster) == []
    assert cluster.topics() == ["a", "b"]


def test_an_error_has_the_entries_of_a_real_response(cluster, wire, ids):
    """Clients wait for an entry that is missing. The real handlers show which entries there must be."""

    def entries(message, path=()):
        keys = (
            "name",
            "topic",
            "topic_name",
            "group_id",
            "key",
            "resource_name",
            "user",
            "transactional_id",
            "index",
            "partition",
            "partition_index",
            "partition_id",
        )
        path += tuple(message[key] for key in keys if key in message) or (message.get("topic_id"),)
        yield path, ERRORS[message.get("error_code", message.get("partition_error_code", 0))]
        for value in message.values():
            for element in value if isinstance(value, list) else ():
                yield from entries(element, path) if isinstance(element, dict) else ()

    compared = set()
    await_coordinator(wire)
    for api, versions, request in examples(wire, ids):
        for version in versions if api != "DeleteTopics" else ():
            fault = cluster.inject(api, error="POLICY_VIOLATION", client_id="test")
            failed = {path for path, error in entries(wire.call(api, version, **request)) if error != "NONE"}
            fault.heal()
            if (depth := max(map(len, failed), default=0)) < 2:
                continue
            real = dict(entries(wire.call(api, version, **request)))
            if expected := {path for path in real if len(path) == depth and path != (None, None)}:
                assert failed == expected, (api, version)
                compared.add(api)
    assert len(compared) >= 30


@pytest.mark.parametrize(
    "api", ["Produce", "Fetch", "ListOffsets", "OffsetCommit", "OffsetFetch", "DeleteRecords", "DescribeProducers"]
)
def test_a_partition_fails_alone(cluster, wire, ids, api):
    [(versions, request)] = [rest for name, *rest in examples(wire, ids) if name == api]
    if api == "OffsetCommit":
        request |= {"member_id": "", "group_instance_id": None}
    if api == "OffsetFetch":
        request["groups"] = [request["groups"][0] | {"member_id": None}]
    if "timeout_ms" in request:
        request["timeout_ms"] = 30_000
    if "replica_id" in request:
        request["replica_id"] = -1
    if api == "Produce":
        request["transactional_id"] = None
    await_coordinator(wire)
    with cluster.inject(api, error="POLICY_VIOLATION", topic="a", partition=1) as fault:
        for version in versions:
            response = wire.call(api, version, **request)
            topics = values(response, ("partitions", "partition_responses"))
            assert [[errors(partition) for partition in topic] for topic in topics] == [
                [[], ["POLICY_VIOLATION"]],
                [[], []],
            ]
    assert fault.hits == len(versions)
    if api == "Produce":
        assert (stored(cluster), len(stored(cluster, "b"))) == ([0] * len(versions), 2 * len(versions))
    if api == "OffsetCommit":
        committed = wire.call("OffsetFetch", 5, group_id="a", topics=[{"name": "a", "partition_indexes": [0, 1]}])
        assert values(committed, "committed_offset") == [0, -1]


def test_a_group_fails_alone_and_as_a_whole(cluster, wire):
    await_coordinator(wire)
    with cluster.inject("FindCoordinator", error="POLICY_VIOLATION", group="a"):
        found = wire.call("FindCoordinator", 4, coordinator_keys=["a", "b"])["coordinators"]
        assert {coordinator["key"]: coordinator["node_id"] for coordinator in found} == {"a": -1, "b": 1}
        assert "POLICY_VIOLATION" not in errors(wire.call("FindCoordinator", 4, key_type=1, coordinator_keys=["a"]))
    with cluster.inject("OffsetFetch", error="NOT_COORDINATOR", group="a"):
        groups = [{"group_id": name, "topics": [{"name": "a", "partition_indexes": [0]}]} for name in "ab"]
        found = wire.call("OffsetFetch", 8, groups=groups)["groups"]
        assert {group["group_id"]: (group["error_code"], len(group["topics"])) for group in found} == {
            "a": (16, 0),
            "b": (0, 1),
        }


def test_metadata_with_an_error_lists_the_brokers_and_creates_nothing(cluster, wire):
    with cluster.inject("Metadata", error="LEADER_NOT_AVAILABLE", client_id="test"):
        assert wire.call("Metadata", 12, topics=[{"name": "new"}])["brokers"]
        assert errors(wire.call("Metadata", 12, topics=None)) == ["LEADER_NOT_AVAILABLE"] * 2
        assert errors(wire.call("Metadata", 13, topics=[])) == []
        assert values(wire.call("Metadata", 0, topics=[{"name": "a"}]), "name") == ["a"]
    assert cluster.topics() == ["a", "b"]


# --- Sessions


def by_partition(response):
    partitions = [partition for topic in response["responses"] for partition in topic["partitions"]]
    assert response["error_code"] == 0
    return {
        partition["partition_index"]: partition["error_code"] or partition["records"][-2:-1]
        for partition in partitions
        if partition["error_code"] or partition["records"]
    }


def write_large_records(cluster):
    """They are sent from their files."""
    for partition, letter in enumerate([b"x", b"y"]):
        cluster.topic("a").send(letter * 100_000, partition=partition).result()


def test_a_fetch_session_has_errors_for_partitions_that_the_request_does_not_name(cluster, wire, ids):
    topics = [{"topic_id": ids["a"], "partitions": [{"partition": at, "partition_max_bytes": 10**6} for at in (0, 1)]}]
    session = wire.call("Fetch", 16, session_epoch=0, topics=topics)["session_id"]
    write_large_records(cluster)
    with cluster.inject("Fetch", error=NOT_LEADER, topic="a", partition=0), cluster.inject(delay=0.01, applied=True):
        response = wire.call("Fetch", 16, session_id=session, session_epoch=1, min_bytes=10**7, max_wait_ms=10**6)
        assert by_partition(response) == {0: NOT_LEADER, 1: b"y"}
    with cluster.inject("Fetch", error="INVALID_FETCH_SESSION_EPOCH"):
        assert wire.call("Fetch", 16, session_id=session, session_epoch=2)["error_code"] == 71
    assert by_partition(wire.call("Fetch", 16, session_id=session, session_epoch=2)) == {0: b"x", 1: b"y"}


def test_a_share_fetch_acquires_and_acknowledges_nothing_where_it_fails(cluster, wire, ids):
    def call(api="ShareFetch", partitions=(), **more):
        topics = [{"topic_id": ids["a"], "partitions": partitions}] if partitions else []
        return wire.call(api, 1, group_id="g", member_id="m", share_session_epoch=next(epochs), topics=topics, **more)

    epochs = iter(range(10**6))
    write_large_records(cluster)
    cluster.group("g").configure({"share.auto.offset.reset": "earliest"})
    await_coordinator(wire)
    member = {"group_id": "g", "member_id": "m", "subscribed_topic_names": ["a"]}
    eventually(lambda: values(wire.call("ShareGroupHeartbeat", 1, **member), "partitions") not in ([], [[]]))
    with cluster.inject("ShareFetch", error=NOT_LEADER, partition=0, group="g"):
        assert by_partition(call(partitions=[{"partition_index": 0}, {"partition_index": 1}])) == {0: NOT_LEADER}
        eventually(lambda: by_partition(call(max_records=9)) == {0: NOT_LEADER, 1: b"y"})
    response = call(max_records=9, min_bytes=1, max_wait_ms=20_000)
    assert (by_partition(response), values(response, "delivery_count")) == ({0: b"x"}, [1])
    accept = [{"acknowledgement_batches": [{"acknowledge_types": [1]}]}]
    for api in ("ShareFetch", "ShareAcknowledge"):
        with cluster.inject(api, error=NOT_LEADER):
            assert set(errors(call(api, accept))) == {"NOT_LEADER_OR_FOLLOWER"}
    release = [{"acknowledgement_batches": [{"acknowledge_types": [2]}]}]
    assert errors(call("ShareAcknowledge", release)) == []
    assert values(call(max_records=9, min_bytes=1, max_wait_ms=20_000), "delivery_count") == [2]


# --- Kinds of faults


@pytest.mark.parametrize("fault", [{"error": "REQUEST_TIMED_OUT"}, {"disconnect": True}], ids=["timeout", "disconnect"])
def test_a_change_that_finds_its_own_effect_says_so(cluster, fault):
    cluster.inject("CreateTopics", applied=True, times=1, **fault)
    with pytest.raises(ottla.TopicExistsError, match="may have taken effect"):
        cluster.create_topic("c")


def test_errors_are_used_oldest_first_and_applied_on_request(cluster, wire):
    slow = cluster.inject("Produce", delay=0.001)
    cluster.inject("Produce", error="not_enough_replicas", times=2)
    cluster.inject("Produce", error=ottla.ErrorCode.REQUEST_TIMED_OUT, applied=True, times=1)
    assert [produced(wire, produce()) for _ in range(4)] == [-1, -1, -1, 1]
    assert [request.errors for request in cluster.requests("Produce")] == [["NOT_ENOUGH_REPLICAS"]] * 2 + [
        ["REQUEST_TIMED_OUT"],
        [],
    ]
    assert slow.hits == 4


@pytest.mark.parametrize(
    ("fault", "outcome", "silence"),
    [
        ({"drop": "request"}, "request lost", 1),
        ({"drop": "response", "delay": 0.1}, "response lost", 0.1),
        ({"disconnect": True}, "request lost", 0),
        ({"disconnect": True, "applied": True}, "response lost", 0),
    ],
)
def test_nothing_follows_a_loss_on_its_connection(cluster, wire, fault, outcome, silence):
    with cluster.inject("Produce", **fault) as injected:
        began = time.monotonic()
        assert wire.exchange(produce() * 3) == b""
        assert time.monotonic() - began > 0.9 * silence
    assert (injected.hits, cluster.requests("Produce")[0].outcome) == (1, outcome)
    assert len(stored(cluster)) == (outcome == "response lost")


def test_acks_0_has_no_response_to_lose_and_an_error_closes_its_connection(cluster, wire):
    with pytest.warns(ottla.UnmatchedFaultWarning), cluster.inject("Produce", drop="response", topic="a"):
        assert produced(wire, produce(acks=0) + produce("b")) == 0
    with cluster.inject("Produce", error=NOT_LEADER):
        assert wire.exchange(produce(acks=0)) == b""
    assert [request.outcome for request in cluster.requests("Produce", topic="a")] == ["unacknowledged", "request lost"]
    assert stored(cluster) == [0]


@pytest.mark.parametrize("applied", [False, True])
def test_delays_of_pipelined_requests_overlap(cluster, wire, applied):
    with cluster.inject(delay=0.3, applied=applied):
        wire.socket.sendall(produce() * 30)
        assert [produced(wire) for _ in range(30)] == list(range(30))
    log = cluster.requests("Produce")
    assert all(0.3 <= request.duration < 4 for request in log)
    assert (log[-1].time - log[0].time).total_seconds() < 4


@pytest.mark.parametrize("applied", [False, True])
def test_healing_releases_held_requests_in_their_order(cluster, wire, applied):
    cluster.inject("Produce", delay=FOREVER, times=1, applied=applied)
    wire.socket.sendall(produce() * 3)
    eventually(lambda: len(cluster.requests("Produce")) == 3 and len(stored(cluster)) == 3 * applied)
    assert cluster.requests("Produce")[0].outcome == "pending"
    cluster.heal()
    assert [produced(wire) for _ in range(3)] == [0, 1, 2]


def test_healing_closes_a_silent_connection(cluster, wire):
    with cluster.inject("Produce", drop="request", delay=FOREVER) as fault:
        wire.socket.sendall(produce())
        eventually(lambda: fault.hits)
    assert wire.exchange(b"") == b""
    assert stored(cluster) == []


def test_a_delayed_request_outlives_its_client(cluster, wire):
    with cluster.inject("Produce", delay=FOREVER) as fault:
        wire.socket.sendall(produce() * 2)
        eventually(lambda: fault.hits == 2)
        wire.close()
        assert stored(cluster) == []
    eventually(lambda: stored(cluster) == [0, 0])


def test_a_delay_loses_nothing_of_a_producer_with_acks_0(cluster, wire):
    with cluster.inject("Produce", delay=0.1):
        wire.socket.sendall(produce(acks=0) * 40)
        wire.close()
        eventually(lambda: len(stored(cluster)) == 40)


def test_no_batch_of_an_idempotent_producer_overtakes_one_that_failed(cluster, wire):
    for first in (0, 2):  # the partition knows the producer only the second time
        frames = b"".join(produce(records=batch(7, 0, sequence=first + at)) for at in (0, 1))
        with cluster.inject("Produce", error=NOT_LEADER, times=1):
            wire.socket.sendall(frames * 2)
            assert [produced(wire) for _ in range(4)] == [-1, -1, first, first + 1]
    assert len(cluster.requests("Produce", error=NOT_LEADER)) == 4


def test_a_throttle_answers_at_once_and_holds_the_next_request(cluster, wire):
    with cluster.inject("Produce", throttle=FOREVER, times=1):
        assert decode("Produce", 9, wire.exchange(produce()))["throttle_time_ms"] == FOREVER * 1000
        wire.socket.sendall(produce())
        eventually(lambda: len(cluster.requests("Produce")) == 2)
        assert stored(cluster) == [0]
    assert produced(wire) == 1
    with cluster.inject(throttle=0.01):
        assert wire.call("Metadata", 12)["throttle_time_ms"] == 10


def test_a_fault_survives_a_restart_and_does_not_hold_up_the_end(cluster, connect):
    fault = cluster.inject("Produce", delay=FOREVER)
    connect().socket.sendall(produce())
    eventually(lambda: fault.hits == 1)
    cluster.nodes[0].kill()
    assert cluster.requests("Produce")[0].outcome == "request lost"
    cluster.nodes[0].restart()
    wire = connect()
    wire.socket.sendall(produce())
    eventually(lambda: fault.hits == 2)
    cluster.close()
    assert wire.exchange(b"") == b""


def test_times_counts_over_all_nodes():
    def fails(address):
        with contextlib.closing(Connection(address)) as wire:
            return errors(wire.call("ListGroups", 0)) == ["POLICY_VIOLATION"]

    with ottla.Cluster(nodes=3) as cluster:
        addresses = cluster.bootstrap_servers.split(",")
        with cluster.inject("ListGroups", error="POLICY_VIOLATION", times=2):
            assert list(map(fails, addresses)) == [True, True, False]
        with cluster.inject("ListGroups", error="POLICY_VIOLATION", node=cluster.nodes[1]):
            assert list(map(fails, addresses)) == [False, True, False]


def test_a_seed_repeats_the_draws(cluster, wire):
    def draws(seed):
        with cluster.inject("ListGroups", error=NOT_LEADER, probability=0.25, seed=seed):
            return [bool(errors(wire.call("ListGroups", 0))) for _ in range(100)]

    assert draws(1) == draws(1) != draws(2)
    assert 10 < sum(draws(1)) < 40


def test_bad_faults_are_refused(cluster):
    for arguments, message in [
        ({"api": "produse", "delay": 1}, "did you mean Produce"),
        ({"api": "Commit", "delay": 1}, "did you mean OffsetCommit"),
        ({"api": "Fetch", "error": "NOT_LEADER"}, "did you mean NOT_LEADER_OR_FOLLOWER"),
        ({"api": "Fetch", "error": "NOT_LEADER_FOR_PARTITION"}, "did you mean NOT_LEADER_OR_FOLLOWER"),
        ({"api": "Fetch", "error": "CLOSED"}, "an error that a broker can send"),
        ({"api": "Fetch", "error": 999}, "an error that a broker can send"),
        ({"api": "Fetch"}, "expects an error, a delay"),
        ({"error": 6}, "needs an API"),
        ({"api": "Fetch", "error": 6, "drop": "response"}, "leaves no response"),
        ({"api": "Heartbeat", "delay": 1, "topic": "a"}, "cannot be matched by topic"),
        ({"api": "Fetch", "delay": 1, "group": "a"}, "cannot be matched by group"),
        ({"api": "SaslHandshake", "throttle": 1}, "no throttle time"),
        ({"drop": "both"}, '"request" or "response"'),
        ({"drop": "request", "applied": True}, "cannot be applied"),
        ({"delay": 1, "times": 0}, "times: expects"),
        ({"delay": 1, "probability": 50}, "probability: expects"),
        ({"delay": 1, "node": 2}, "no node 2"),
    ]:
        with pytest.raises(ottla.Error, match=message):
            cluster.inject(**arguments)
    assert cluster.faults() == []


# --- The log


def test_the_log_is_off_until_it_is_asked_for(cluster, wire, ids):
    with pytest.raises(ottla.Error, match="the request log is off"):
        cluster.requests()
    cluster.record_requests()
    data = [{"topic_id": ids["a"], "partition_data": [{"records": batch()}]}]
    wire.call("Produce", 13, acks=1, timeout_ms=30_000, topic_data=data)
    wire.call("CreateTopics", 5, topics=[{"name": "b"}], timeout_ms=30_000)
    log = first, second = cluster.requests(client_id="test")
    assert (first.api, first.version, first.node, first.acks, first.topics) == ("Produce", 13, 1, 1, ["a"])
    assert first.topic_data[0].partition_data[0].records == len(batch())
    assert first.response.responses[0].name == "a"
    assert cluster.requests(failed=True) == cluster.requests(error="TOPIC_ALREADY_EXISTS") == [second]
    assert cluster.requests(client_id="test", failed=False) == cluster.requests(topic="a", partition=0) == [first]
    assert "TOPIC_ALREADY_EXISTS" in str(log) and "<table>" in log._repr_html_()
    assert pickle.loads(pickle.dumps(log)) == log
    with pytest.raises(AttributeError, match="no field 'ack', only transactional_id, acks"):
        _ = first.ack


def test_the_log_is_bounded(cluster, wire):
    cluster.inject("ListGroups", error=NOT_LEADER)
    for count in [1] * 200 + [2]:  # a control character takes six bytes in JSON
        wire.call("ListGroups", 4, states_filter=["\1" * 32_000] * count)
    [large] = cluster.requests("ListGroups", last=1)
    assert large.request is None
    with pytest.warns(UserWarning, match="the request log is full"):
        assert 20 < cluster.requests("Produce").dropped < 40
    cluster.record_requests()
    assert cluster.requests("ListGroups") == []


def test_the_last_errors_are_kept_without_the_log(cluster, wire):
    cluster.fault("client_errors")
    wire.call("CreateTopics", 5, topics=[{"name": "a"}], timeout_ms=30_000)
    for _ in range(30):
        produced(wire, produce(acks=7))
    found = [
        (error["api"], error["error"], error["count"]) for error in cluster.fault("client_errors", clear=True)["errors"]
    ]
    assert found == [("CreateTopics", "TOPIC_ALREADY_EXISTS", 1), ("Produce", "INVALID_REQUIRED_ACKS", 30)]
    await_coordinator(wire)
    cluster.create_topic("cached", partitions=100)
    cluster.fault("client_errors", clear=True)
    wire.call("Heartbeat", 0, group_id="g", member_id="m")
    wire.call("Metadata", 12, topics=[{"name": "cached"}, {"name": "?"}])
    assert values(cluster.fault("client_errors"), "error") == ["UNKNOWN_MEMBER_ID", "INVALID_TOPIC_EXCEPTION"]


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-512"])
def test_faults_work_with_tls_and_sasl_and_the_log_has_no_secrets(mechanism):
    with ottla.Cluster(secure=True) as cluster:
        cluster.inject(delay=0.001, applied=mechanism == "PLAIN")
        lost = [cluster.inject(api, disconnect=True, applied=True, times=1) for api in ("SaslAuthenticate", "Produce")]
        with ottla.connect(config=cluster.config, sasl_mechanism=mechanism) as kafka:
            assert kafka.topic("a").send(b"hush").result(30).offset == 0
            names = ("ssl.key.password", "listener.name.x.plain.sasl.jaas.config")
            configs = [{"name": name, "value": "hush"} for name in names] + [{"name": "retention.ms", "value": "5"}]
            kafka.admin.send_request(
                "IncrementalAlterConfigs", {"resources": [{"resourceType": 4, "configs": configs}]}
            )
        assert [fault.hits for fault in lost] == [1, 1]
        steps = cluster.requests("SaslAuthenticate")
        assert {step.auth_bytes for step in steps} == {steps[-1].response.auth_bytes} == {"[hidden]"}
        [altered] = cluster.requests("IncrementalAlterConfigs")
        assert [config.value for config in altered.resources[0].configs] == ["[hidden]", "[hidden]", "5"]
        assert "hush" not in str(cluster.fault("requests"))


def test_a_commit_without_a_response_is_not_reported_as_failed(cluster):
    settings = {"bootstrap.servers": cluster.bootstrap_servers, "max.block.ms": 1000, "request.timeout.ms": 1200}
    with ottla.connect(settings) as kafka, kafka.transactional("x") as producer:
        cluster.inject("EndTxn", drop="response", times=1)
        with (
            pytest.raises(ottla.TimedOutError, match="may or may not have been committed"),
            producer.transaction() as out,
        ):
            out.send("a", b"tea")
    assert [record.value for record in cluster.topic("a").read()] == [b"tea"]
