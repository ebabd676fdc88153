"""A cluster as a test uses it: its first topics, its reset, topics in place of names, and faults in their order."""

import contextlib
import dataclasses
import http.client
import json
import select
import socket
import time
import urllib.error
import urllib.request

import ottla
import pytest
from helpers import SECONDS, eventually


@dataclasses.dataclass
class Order:
    id: int


@pytest.fixture
def cluster():
    with ottla.Cluster(topics={"orders": 2}) as cluster:
        yield cluster


def values(records):
    return [record.value for record in records]


@pytest.mark.parametrize("secure", [False, True])
def test_a_cluster_takes_a_port_and_topics(tmp_path, secure):
    # A socket that is bound but does not listen keeps the port from other tests, and not from the cluster.
    with socket.socket() as holder:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        port = holder.getsockname()[1]
        for count in (1, 2):
            with ottla.Cluster(tmp_path / "data", port=port, topics=["orders", "invoices"], secure=secure) as cluster:
                assert (cluster.bootstrap_servers, cluster.topics()) == (f"127.0.0.1:{port}", ["invoices", "orders"])
                cluster.topic("orders").send(b"tea")
                assert len(cluster.topic("orders").read()) == count


@pytest.mark.parametrize(
    "wrong, message",
    [
        ({"port": "9092"}, "port: expects a whole number"),
        ({"port": 70_000}, "port: expects a number up to 65535"),
        ({"port": 9092, "listeners": "PLAINTEXT://127.0.0.1:0"}, "listeners is given twice"),
        ({"topics": "orders"}, "topics: expects a list or a dictionary"),
        ({"topics": {"orders": 0}}, "partitions: expects a whole number"),
    ],
)
def test_a_wrong_port_or_topic_leaves_no_cluster_behind(temporary, wrong, message):
    with pytest.raises((TypeError, ValueError), match=message):
        ottla.Cluster(**wrong)
    assert list(temporary.iterdir()) == []


def test_a_reset_leaves_nothing_of_the_last_test(cluster):
    orders, extra = cluster.topic("orders", value=Order), cluster.create_topic("extra", 5)
    orders.send(Order(1))
    extra.send(b"old", partition=4)
    cluster.subject("a").register('{"type": "fixed", "name": "A", "size": 1}')
    cluster.subject("b").register(ottla.Schema('["A"]', references=[("A", "a", 1)]))
    cluster.subject("c").register('"long"')
    cluster.subject("c").delete()
    cluster.group("billing").reset("latest", orders)
    with orders.queue("workers", follow=False, attempts=2, dead_letters="dlq.orders") as queue:
        assert values(queue) == [Order(1)]
    with contextlib.ExitStack() as stack:
        producer = stack.enter_context(cluster.transactional("billing-1"))
        stack.enter_context(pytest.raises(ottla.FencedError))
        stack.enter_context(producer.transaction()).send(extra, b"open").result()
        cluster.inject("Produce", disconnect=True)
        cluster.reset()

    assert not cluster.faults() and not cluster.requests("Produce")
    assert (cluster.topics(), cluster.groups(), cluster.subjects()) == (["orders"], [], [])
    assert cluster.group("workers").settings()["share.delivery.count.limit"] == "5"
    assert cluster.subject("c").register('"string"').version == 1
    assert len(orders.partitions()) == 2 and not orders.read()
    orders.send(Order(2)).result(SECONDS)
    extra.send_many([b"new"] * 10, key=lambda _: "any")
    with ottla.connect(cluster.bootstrap_servers) as other:
        assert values(other.topic(orders).read()) == [Order(2)] and len(other.topic(extra).read()) == 10


def test_a_reset_can_keep_schemas_and_leaves_a_group_with_members(cluster):
    orders = cluster.topic("orders", value=Order)
    orders.send(Order(1)).result()
    with orders.consume("billing") as records:
        next(iter(records))
        cluster.reset(keep_schemas=True)
        assert (cluster.groups(), cluster.subjects()) == (["billing"], ["orders-value"])


def test_a_topic_serves_in_place_of_its_name(cluster):
    numbers, letters = cluster.create_topic("numbers", value="int"), cluster.topic("dlq.numbers", value="int")
    numbers.send_many(range(3))
    cluster.alter_topic(numbers, partitions=2)
    assert cluster.leader(numbers) == cluster.nodes[0]
    assert cluster.admin.scrub(numbers)["damage"] == []
    assert cluster.group("audit").lag(numbers) == 3
    assert cluster.group("audit").reset("latest", numbers) == {("numbers", 0): 3, ("numbers", 1): 0}
    cluster.group("audit").wait_until_caught_up(numbers)
    with cluster.consumer("billing") as consumer:
        consumer.subscribe(numbers)
        assert values(consumer.poll(SECONDS, max_records=1)) == [0]
        consumer.seek((numbers, 0), 2)
        assert values(consumer.poll(SECONDS)) == [2]
    with cluster.consumer("billing", value="str") as consumer:
        consumer.assign([(numbers, 0)])
        consumer.commit({(numbers, 0): 1})
        consumer.seek((numbers, 0), 1)
        assert consumer.committed((numbers, 0)) == 1
        assert values(consumer.poll(SECONDS, max_records=1)) == ["\0" * 7 + "\1"]
    for job in numbers.queue("workers", follow=False, dead_letters=letters):
        job.reject()
    assert values(letters.read(count=3)) == [0, 1, 2]
    with pytest.raises(ValueError, match="dead_letters: expects a topic other than"):
        numbers.queue("workers", dead_letters=numbers)
    cluster.delete_topic(numbers)
    assert "numbers" not in cluster.topics()


def test_a_wrong_serde_creates_no_topic(cluster):
    with pytest.raises(ValueError, match="value"):
        cluster.create_topic("prices", value="jsno")
    assert cluster.topics() == ["orders"]


@pytest.mark.parametrize("by_itself", [True, False])
def test_the_client_stops_asking_for_a_deleted_topic(cluster, by_itself):
    orders = cluster.topic("orders")
    orders.send(b"tea").result()
    assert len(orders.read()) == 1
    with ottla.connect(cluster.bootstrap_servers) as other:
        (cluster if by_itself else other).delete_topic(orders)
    cluster.record_requests()
    for number in range(5):  # each new topic refreshes the metadata of all that the client tracks
        cluster.topic(f"other-{number}").send(b"milk").result()
    assert len(cluster.requests("Metadata", topic=orders)) == (0 if by_itself else 1)
    assert orders.send(b"jam").result(SECONDS).offset == 0


def test_a_send_creates_the_topic_that_another_client_has_deleted(cluster):
    events = cluster.topic("events")
    with ottla.connect(cluster.bootstrap_servers) as other:
        for _ in range(3):
            assert events.send(b"tea").result(SECONDS).offset == 0
            other.delete_topic(events)


def test_a_deleted_topic_is_not_created_again_by_earlier_sends(cluster):
    with ottla.connect(cluster.bootstrap_servers, linger_ms=60_000) as kafka:
        kafka.topic("orders").send(b"tea")
        kafka.delete_topic("orders")
        kafka.flush(SECONDS)
    assert cluster.topics() == []


def test_earlier_sends_meet_no_fault_and_age():
    with ottla.Cluster(topics=["orders"], linger_ms=60_000) as cluster:
        orders = cluster.topic("orders")
        for start_fault in (lambda: cluster.inject("Produce", error="INVALID_RECORD"), lambda: cluster.full_disk(1)):
            earlier = orders.send(b"old")
            fault = start_fault()
            assert earlier.done() and earlier.exception() is None
            fault.heal()
        orders.send(b"old")
        cluster.advance_time(days=8)
        assert not orders.read()


def test_a_second_fault_does_not_wait_for_records_that_the_first_holds_back(cluster):
    with cluster.inject("Produce", error="NOT_ENOUGH_REPLICAS"):
        delivery, began = cluster.topic("orders").send(b"tea"), time.monotonic()
        cluster.inject("Fetch", delay=1).heal()
        assert time.monotonic() - began < SECONDS - 5 and not delivery.done()
        with pytest.raises(ottla.TimedOutError, match="previously sent records were not acknowledged within 0.1 s"):
            cluster.advance_time(days=1, timeout=0.1)
        eventually(lambda: cluster.requests("Produce", failed=True))
    delivery.result(SECONDS)


def test_a_fault_lets_some_requests_pass_first(cluster):
    with cluster.inject("Produce", topic="orders", error="INVALID_RECORD", after=2, times=1) as fault:
        cluster.topic("other").send(b"not counted").result()
        failed = [cluster.topic("orders").send(b"tea").exception() is not None for _ in range(4)]
    assert failed == [False, False, True, False]
    assert fault.description.endswith("1 time, after 2 requests")


def get_subjects(connection):
    connection.request("GET", "/subjects")
    return json.load(connection.getresponse())


def connect_to_registry(cluster):
    address = cluster.schema_registry_url.removeprefix("http://")
    return contextlib.closing(http.client.HTTPConnection(address, timeout=SECONDS))


def test_a_stopped_registry_refuses_connections_until_it_is_healed(cluster):
    with cluster.stop_registry(), connect_to_registry(cluster) as first, pytest.raises(ConnectionRefusedError):
        first.connect()
    cluster.subject("s").register('"int"')
    with connect_to_registry(cluster) as connection:
        assert get_subjects(connection) == ["s"]
        cluster.stop_registry()
        with pytest.raises(ConnectionError):
            get_subjects(connection)
    with pytest.raises(ottla.Error, match="the schema registry is stopped"):
        cluster.pause_registry()
    assert cluster.topic("orders").send(b"tea").result().offset == 0
    cluster.heal()
    with connect_to_registry(cluster) as connection:
        assert get_subjects(connection) == cluster.subjects() == ["s"]


def test_a_registry_stops_during_a_request(cluster):
    with connect_to_registry(cluster) as connection:
        cluster.subject("first").register('"long"')
        cluster.slow_disk(1, 60)
        body = json.dumps({"schema": '"int"'})
        connection.request("POST", "/subjects/s/versions", body, {"Content-Type": "application/json"})
        assert select.select([connection.sock], [], [], 0.05)[0] == []
        with cluster.stop_registry(), pytest.raises(ConnectionError):
            connection.getresponse()
    cluster.heal()
    assert cluster.subject("s").register('"int"').version == 1


def test_a_paused_registry_answers_when_it_is_healed(cluster):
    with connect_to_registry(cluster) as connection:
        with cluster.pause_registry():
            connection.request("GET", "/subjects")
            assert cluster.topic("orders").send(b"tea").result().offset == 0
            assert select.select([connection.sock], [], [], 0.2)[0] == []
        assert json.load(connection.getresponse()) == []
    cluster.pause_registry()  # the cluster closes all the same


def test_a_registry_that_is_off_cannot_be_stopped():
    with ottla.Cluster(ottla_schema_registry_listener="off") as cluster:
        with pytest.raises(ottla.Error, match="has no schema registry"):
            cluster.stop_registry()
        assert cluster.faults() == []


def test_each_listener_has_the_addresses_of_all_nodes():
    names = ["INSIDE", "OUTSIDE"]
    with ottla.Cluster(
        nodes=3,
        listeners=[f"{name}://127.0.0.1:0" for name in names],
        listener_security_protocol_map=[f"{name}:PLAINTEXT" for name in names],
    ) as cluster:
        cluster.add_node()
        listeners = cluster.listeners
        assert list(listeners) == names and listeners["INSIDE"] == cluster.bootstrap_servers
        assert len(set(",".join(listeners.values()).split(","))) == 8
        cluster.nodes[1].kill()
        assert cluster.listeners == listeners
        cluster.nodes[1].restart()
        assert cluster.listeners == listeners
        with ottla.connect(listeners["OUTSIDE"].split(",")[1]) as kafka:
            assert kafka.topic("orders").send(b"tea").result().offset == 0


def test_the_schema_registry_fails(cluster):
    def ask():
        try:
            with urllib.request.urlopen(f"{cluster.schema_registry_url}/subjects", timeout=SECONDS) as response:
                return response.status, None
        except urllib.error.HTTPError as error:
            with error:
                return error.code, json.load(error)["error_code"]

    with (
        cluster.inject("SchemaRegistry", error=50001, after=1, times=1),
        cluster.inject("SchemaRegistry", error=401, after=2),
    ):
        assert [ask() for _ in range(4)] == [(200, None), (500, 50001), (200, None), (401, 401)]
    with cluster.inject("SchemaRegistry", error=503, times=2) as fault:
        cluster.topic("orders", value=Order).send(Order(1)).result()
    assert fault.hits == 2
    for wrong, message in [
        ({"error": "NOT_CONTROLLER"}, "an HTTP status"),
        ({"error": 200}, "an HTTP status"),
        ({"error": 500, "topic": "orders"}, "but not topic"),
    ]:
        with pytest.raises(ottla.Error, match=message):
            cluster.inject("SchemaRegistry", **wrong)
