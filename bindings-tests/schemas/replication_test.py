"""The topic __schemas, and what the registry answers when nodes fail."""

import concurrent.futures
import contextlib
import http.client
import itertools
import signal
import threading

import ottla
import pytest
from harness.fleet import StaticFleet
from harness.waiting import eventually
from rest import TIMEOUT_SECONDS, Rest, record

TOPIC = "__schemas"
ANY_PORT = {"ottla.schema.registry.listener": "127.0.0.1:0"}


def topics_of(kafka):
    return {topic["name"]: topic for topic in kafka.admin.send_request("Metadata", {"topics": None})["topics"]}


def answered(call):
    """Repeats a request as clients do, while it gets a status of 500 or more."""
    return eventually(
        lambda: (response := call()).status < 500 and "Ottla-Stale" not in response.headers and response,
        seconds=TIMEOUT_SECONDS,
    )


def test_only_a_write_that_succeeds_creates_the_topic():
    with ottla.Cluster() as cluster:
        registry = Rest(cluster.schema_registry_url)
        assert registry.get("/subjects").value == []
        assert registry.get("/schemas/ids/1").status == 404
        assert registry.register("a", "no schema").status == 422
        assert registry.call("DELETE", "/subjects/a").status == 404
        assert TOPIC not in topics_of(cluster)
        assert registry.register("a", record("A")).value["id"] == 1
        topic = topics_of(cluster)[TOPIC]
        assert topic["isInternal"] and len(topic["partitions"]) == 1


def test_clients_cannot_damage_the_topic():
    def error_of(api, body, member):
        return cluster.admin.send_request(api, body)[member][0]["errorCode"]

    def policy(operation, value):
        configs = [{"name": "cleanup.policy", "configOperation": operation, "value": value}]
        return {"resources": [{"resourceType": 2, "resourceName": TOPIC, "configs": configs}]}

    with ottla.Cluster() as cluster:
        with pytest.raises(ottla.Error, match="internal to the cluster"):
            cluster.create_topic(TOPIC)
        registry = Rest(cluster.schema_registry_url)
        assert registry.register("a", record("A")).status == 200
        with pytest.raises(ottla.Error, match="cannot be deleted"):
            cluster.delete_topic(TOPIC)
        assert error_of("CreatePartitions", {"topics": [{"name": TOPIC, "count": 2, "assignments": None}]}, "results")
        for change in (policy(0, "delete"), policy(1, None), policy(2, "delete")):
            assert error_of("IncrementalAlterConfigs", change, "responses") == ottla.ErrorCode.INVALID_CONFIG
        replaced = {"resources": [{"resourceType": 2, "resourceName": TOPIC, "configs": []}]}
        assert error_of("AlterConfigs", replaced, "responses") == ottla.ErrorCode.INVALID_CONFIG
        shortened = cluster.admin.send_request(
            "DeleteRecords", {"topics": [{"name": TOPIC, "partitions": [{"offset": 1}]}]}
        )
        assert shortened["topics"][0]["partitions"][0]["errorCode"]
        # Kafka lets this client id write to internal topics.
        with ottla.connect(cluster.bootstrap_servers, client_id="__admin_client") as kafka:
            with pytest.raises(ottla.Error, match="INVALID_TOPIC_EXCEPTION"):
                kafka.topic(TOPIC).send(b"value", key="key").result()
        assert registry.get("/subjects").value == ["a"]


def test_a_restart_keeps_the_schemas_and_frees_no_id(tmp_path):
    large = record("Large", *(f"field{number}" for number in range(8000)))  # a job parses it
    with ottla.Cluster(tmp_path) as cluster:
        registry = Rest(cluster.schema_registry_url)
        assert [registry.register(*each).value["id"] for each in (("a", large), ("b", record("B")))] == [1, 2]
        assert registry.get("/schemas/ids/2").status == 200
        for path in ("/subjects/b", "/subjects/b?permanent=true"):
            assert registry.call("DELETE", path).value == [1]
        assert registry.get("/schemas/ids/2").status == 404
    with ottla.Cluster(tmp_path) as cluster:
        registry = Rest(cluster.schema_registry_url)
        assert registry.get("/schemas/ids/1").value["schema"] == large
        assert registry.register("c", record("C")).value["id"] == 3


@pytest.fixture
def nodes(tmp_path):
    with StaticFleet(tmp_path, ANY_PORT) as made:
        yield made


def leader_of(nodes):
    return eventually(
        lambda: [id for id in (1, 2, 3) if nodes[id].metrics()["ottla_registry_leads"]], seconds=TIMEOUT_SECONDS
    )[0]


@pytest.mark.thorough
def test_three_nodes_lose_their_leader_during_concurrent_registrations(nodes):
    registries = {id: Rest(nodes[id].registry_url()) for id in (1, 2, 3)}
    acknowledged, stop = [], threading.Event()

    def through_any_node(first, call):
        turns = itertools.islice(itertools.cycle((1, 2, 3)), first % 3, None)

        def attempt():
            with contextlib.suppress(OSError, http.client.HTTPException):
                response = call(registries[next(turns)])
                return response.status < 500 and response

        return eventually(attempt, seconds=TIMEOUT_SECONDS).value  # so a 404 fails

    def work(writer):
        for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
            # Two writers register each schema, under subjects of their own.
            subject, schema = f"s{writer}-{number}", record(f"R{writer // 2}_{number}")
            id = through_any_node(number, lambda rest: rest.register(subject, schema))["id"]  # noqa: B023
            acknowledged.append((subject, id, schema))
            found = through_any_node(number + 1, lambda rest: rest.get(f"/schemas/ids/{id}"))  # noqa: B023
            assert found["schema"] == schema
            assert through_any_node(number + 2, lambda rest: rest.get(f"/subjects/{subject}/versions")) == [1]  # noqa: B023

    def wait_for_progress():
        goal = len(acknowledged) + 40
        eventually(
            lambda: len(acknowledged) >= goal or any(writer.done() for writer in writers), seconds=TIMEOUT_SECONDS
        )

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        writers = [pool.submit(work, writer) for writer in range(4)]
        try:
            for _ in range(2):
                wait_for_progress()
                leader = leader_of(nodes)
                nodes.kill(leader)
                wait_for_progress()
                nodes.start(leader)
                registries[leader] = Rest(nodes[leader].registry_url())
            wait_for_progress()
        finally:
            stop.set()
        for writer in writers:
            writer.result()

    pairs = {(id, schema) for _, id, schema in acknowledged}
    assert len(pairs) == len({id for id, _ in pairs}) == len({schema for _, schema in pairs})
    for registry in registries.values():
        listed = answered(lambda: registry.get("/schemas")).value  # noqa: B023
        assert sorted((entry["subject"], entry["id"], entry["schema"]) for entry in listed) == sorted(acknowledged)
    assert nodes[1].metrics()["ottla_registry_subjects"] == len(acknowledged)


def test_without_a_leader_a_node_answers_what_it_has_and_a_miss_is_503(nodes):
    everyone = {id: Rest(nodes[id].registry_url()) for id in (1, 2, 3)}
    assert answered(lambda: everyone[1].register("a", record("A"))).value["id"] == 1
    survivor = leader_of(nodes) % 3 + 1
    registry, others = everyone[survivor], [id for id in (1, 2, 3) if id != survivor]
    assert answered(lambda: registry.get("/subjects")).value == ["a"]
    # The survivor's view does not have this one.
    assert answered(lambda: everyone[others[0]].register("b", record("B"))).value["id"] == 2
    for id in others:
        nodes[id].process.send_signal(signal.SIGSTOP)  # so that neither can hand the leadership to the survivor
    nodes.kill(*others)

    assert registry.get("/schemas/ids/1").value["schema"] == record("A")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        listed, *misses = pool.map(registry.get, ["/subjects", "/schemas/ids/2", "/subjects/b/versions"])
    assert (listed.value, listed.headers["Ottla-Stale"]) == (["a"], "true")
    assert [miss.status for miss in misses] == [503, 503]
    assert nodes[survivor].metrics()["ottla_registry_stale_responses_total"] >= 1

    nodes.start(*others)
    assert answered(lambda: registry.get("/schemas/ids/2")).value["schema"] == record("B")
