"""Typed topics in Python: classes and schemas, their versions, and what goes wrong."""

import asyncio
import contextlib
import dataclasses
import datetime
import enum
import http.server
import json
import math
import multiprocessing
import os
import pickle
import threading
import urllib.error
import urllib.request
from decimal import Decimal
from typing import Annotated, Optional, TypedDict, Union

import ottla
import pydantic
import pytest
from harness.waiting import eventually
from typed_classes import (
    BILL,
    BILL_AS_DICT,
    EMPTY,
    FULL,
    JSON_ORDER,
    NOON,
    Bill,
    Everything,
    First,
    Line,
    NewOrder,
    Order,
    Size,
    Tree,
    protobuf_classes,
    values,
)


class Required(TypedDict):
    id: int


class Loose(Required, total=False):
    note: str
    order: Order


class Model(pydantic.BaseModel):
    id: int = pydantic.Field(gt=0, alias="ID")
    price: Decimal = pydantic.Field(Decimal("1.50"), max_digits=5, decimal_places=2)
    size: Size = Size.SMALL
    parent: Optional["Model"] = None


def record_of(**fields):
    return dataclasses.make_dataclass("One", [(name, *field) for name, field in fields.items()])


# --- Round trips


@pytest.mark.parametrize(
    "spec, sent",
    [
        (Everything, [FULL, EMPTY, None, *(dataclasses.replace(FULL, either=either) for either in (7, "Nw==", b"7"))]),
        (Tree, [Tree("a", [Tree("b", [Tree("c")]), Tree("d")])]),
        (Loose, [{"id": 1}, {"id": 2, "note": "", "order": Order(1, "tea")}]),
        (Model, [Model(ID=1), Model(ID=2, price=Decimal("0.05"), size=Size.LARGE, parent=Model(ID=3))]),
        (First, [First(id=1), First()]),
        (Bill, [BILL]),
        (Line, [Line(item="tea")]),
        (ottla.Schema(JSON_ORDER), [{"id": 1}, {"id": 2**70, "item": "tea", "more": [1.5, None]}]),
        (ottla.Schema('["null", "long", "double"]'), [1, 1.0, 2**53 + 1]),
        (ottla.Schema('"double"'), [-0.0, 1.0, 1e308, 5e-324, math.inf, -math.inf, math.nan]),
        ('syntax = "proto3"; message A { repeated sint32 a = 1; bytes b = 2; }', [{"a": [-1], "b": b"\xff"}]),
    ],
)
def test_values_come_back_as_they_were_sent(kafka, name, spec, sent):
    topic = kafka.topic(name, value=spec)
    topic.send_many(sent)
    assert repr(values(topic)) == repr(sent)
    assert kafka.subject(f"{name}-value").versions() == [1]


@pytest.mark.parametrize(
    "hint, sent",
    [
        (Union[str, dict[str, str]], ["tea", {"string": "tea"}, {}]),
        (Union[int, dict[str, dict[str, int]]], [5, {}, {"map": {}}]),
        (Union[dataclasses.make_dataclass("Place", [("long", int)]), int], [5]),
        (Union[Decimal, str, Order], ["1", Decimal(1)]),
        (Optional[dict[str, Optional[int]]], [{"null": None}, {"map": None}, None]),
        (Union[str, Decimal, dict[str, str]], ["1.5", Decimal("1E+28"), Decimal("12345678901234567890.123456789")]),
    ],
)
def test_the_name_of_a_branch_does_not_become_a_key(kafka, name, hint, sent):
    cls = record_of(a=(hint,))
    topic = kafka.topic(name, value=cls)
    topic.send_many(map(cls, sent))
    assert [value.a for value in values(topic)] == sent


def test_text_does_not_become_a_decimal(kafka, name):
    with pytest.raises(ValueError, match="field a: '1' would become a Decimal"):
        kafka.topic(name, value=record_of(a=(Union[Decimal, str, dict[str, str]],))).send({"a": "1"})


def test_a_decimal_that_does_not_fit_does_not_become_a_map(kafka, name):
    with pytest.raises(ValueError, match=r"\ba\b"):
        kafka.topic(name, value=record_of(a=(Union[Decimal, float, dict[str, str]],))).send({"a": Decimal("1e-20")})


def test_a_plain_value_does_not_become_the_wrong_member(kafka, name):
    crossed = enum.Enum("Crossed", {"A": "B", "B": "A"}, type=str)
    cls = record_of(a=(crossed,), b=(Union[Size, float],))
    topic = kafka.topic(name, value=cls)
    topic.send(cls(crossed.A, 1))
    assert values(topic) == [cls(crossed.A, 1.0)]
    with pytest.raises(ValueError, match="field a: expects a member"):
        topic.send(cls("A", 1))


def test_keys_have_a_subject_of_their_own(kafka, name):
    topic = kafka.topic(name, key=Order, value="int")
    topic.send(1, key=Order(1, "tea"))
    topic.send(2)
    assert [(record.key, record.value) for record in topic.read()] == [(Order(1, "tea"), 1), (None, 2)]
    assert [subject for subject in kafka.subjects() if subject.startswith(f"{name}-")] == [f"{name}-key"]


def test_registry_reads_each_record_by_its_own_schema(kafka, name):
    kafka.subject(f"{name}-value").set_compatibility("NONE")
    for spec, value in (
        (Order, Order(1, "a")),
        (Bill, BILL),
        (Line, Line(item="b")),
        (json.dumps(JSON_ORDER), {"id": 1}),
    ):
        kafka.topic(name, value=spec).send(value)
    topic = kafka.topic(name, value="registry")
    assert values(topic) == [{"id": 1, "item": "a"}, BILL_AS_DICT, {"item": "b"}, {"id": 1}]
    assert kafka.subject("shop/money.proto").versions() == [1]
    topic.send({"id": 2})
    with pytest.raises(ValueError, match="value: .*id"):
        topic.send({"id": 0})


def test_a_schema_with_a_reference(kafka, name):
    money = kafka.subject(f"{name}/money").register('{"type": "enum", "name": "Money", "symbols": ["EUR"]}')
    text = {"type": "array", "items": "Money"}
    topic = kafka.topic(name, value=ottla.Schema(text, references=[("Money", f"{name}/money", money.version)]))
    topic.send(["EUR"])
    assert values(topic) == values(kafka.topic(name, value="registry")) == [["EUR"]]


def test_consumers_and_transactions_take_typed_topics(kafka, name):
    topic, other = kafka.topic(name, value=Order), kafka.topic(f"{name}-other", value=Tree)
    with kafka.transactional(name) as producer, producer.transaction() as out:
        out.send_many(topic, [Order(1, "tea")], key="item")
        out.send(other, Tree("a"))
    with kafka.topic(name, value=NewOrder).consume(name, follow=False) as records:
        assert [(record.key, record.value) for record in records] == [("tea", NewOrder(1, "tea"))]
    with kafka.consumer(value="registry") as consumer:
        consumer.assign([(name, 0), (other.name, 0)])
        consumer.seek((name, 0), 0)
        consumer.seek((other.name, 0), 0)
        found = {}
        while len(found) < 2:
            [record] = consumer.poll(timeout=30, max_records=1)
            found[record.topic] = record.value
    assert found == {name: {"id": 1, "item": "tea"}, other.name: {"name": "a", "children": []}}


def test_a_range_of_a_typed_topic_can_be_pickled_but_its_copy_has_no_connection(kafka, name):
    orders = kafka.topic(name, value=Order)
    orders.send(Order(1, "tea")).result()
    copy = pickle.loads(pickle.dumps(orders.read()))
    assert repr(copy) == repr(orders.read())
    with pytest.raises(ottla.Error, match="an unpickled object has no connection"):
        list(copy)


def test_records_outlive_their_connection_which_leaves_no_thread(shared_cluster, kafka, name):
    kafka.topic(name, value=Order).send(Order(1, "tea")).result()
    threads = set(os.listdir("/proc/self/task"))
    with ottla.connect(shared_cluster.bootstrap_servers) as other:
        [record] = other.topic(name, value=Order).read()
    assert record.value == pickle.loads(pickle.dumps(record)).value == Order(1, "tea")
    eventually(lambda: set(os.listdir("/proc/self/task")) <= threads, seconds=30)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_child_goes_on_with_a_typed_topic(kafka, name):
    topic = kafka.topic(name, value=Order)
    topic.send(Order(1, "tea"))
    [record] = topic.read()
    child = multiprocessing.get_context("fork").Process(target=lambda: topic.send(record.value).result())
    child.start()
    child.join(60)
    assert child.exitcode == 0 and values(topic) == [Order(1, "tea")] * 2


def test_the_registry_of_a_secure_cluster_gets_the_credentials_of_the_connection():
    with ottla.Cluster(secure=True) as cluster:
        topic = cluster.topic("orders", value=Order)
        topic.send(Order(1, "tea"))
        assert values(topic) == [Order(1, "tea")]


# --- Versions


def test_each_class_reads_all_versions(kafka, name):
    old, new = kafka.topic(name, value=Order), kafka.topic(name, value=NewOrder)
    old.send(Order(1, "tea"))
    new.send(NewOrder(2, "milk", 3))
    assert values(new) == [NewOrder(1, "tea", 1), NewOrder(2, "milk", 3)]
    first, second = old.read()
    assert first.value == Order(1, "tea")
    with pytest.raises(ottla.DecodeError, match="offset 1: cannot decode the value: .*item"):
        _ = second.value


def test_a_subject_lists_checks_and_deletes_its_versions(kafka, name):
    subject = kafka.subject(f"{name}-value")
    first = subject.register(Order)
    assert (first.version, first.type, subject.register(Order).id) == (1, "AVRO", first.id)
    stricter = dataclasses.make_dataclass("Order", [("id", int), ("cups", int)])
    assert "cups" in " ".join(subject.check(stricter))
    with pytest.raises(ottla.RegistryError, match=f"(?s)subject {name}-value: .*cups.*default") as raised:
        kafka.topic(name, value=stricter).send(stricter(1, 2))
    assert pickle.loads(pickle.dumps(raised.value)).error_code == 40901
    assert subject.check(NewOrder) == [] and subject.versions() == [1]
    assert subject.compatibility() == "BACKWARD"
    subject.set_compatibility("NONE")
    assert subject.compatibility() == "NONE" and subject.register(stricter).version == 2
    assert subject.schema(1) == first != subject.schema()
    kafka.topic(name, value=subject.schema(1)).send({"id": 1, "item": "tea"})
    assert subject.delete(2) == [2] and subject.versions() == [1]
    assert values(kafka.topic(name, value=Order)) == [Order(1, "tea")]
    assert subject.delete(permanent=True) == [1, 2]
    with pytest.raises(ottla.RegistryError, match="40401"):
        subject.versions()


@pytest.mark.parametrize("value", [Order(1, "tea"), BILL])
def test_without_auto_registration_a_topic_only_looks_its_schema_up(shared_cluster, kafka, name, value):
    async def from_loop():
        async with ottla.aio.connect(shared_cluster.bootstrap_servers, auto_register_schemas=False) as other:
            await other.topic(name, value=type(value)).send(value)

    with ottla.connect(shared_cluster.bootstrap_servers, settings={"auto.register.schemas": "FALSE"}) as other:
        topic, subjects = other.topic(name, value=type(value)), kafka.subjects()
        for send in (lambda: topic.send(value), lambda: asyncio.run(from_loop())):
            with pytest.raises(ottla.RegistryError, match="4040.*auto.register.schemas is false"):
                send()
        assert kafka.subjects() == subjects
        other.subject(f"{name}-value").register(type(value))
        topic.send(value)
        assert values(topic) == [value]


def test_a_class_writes_with_a_latest_version_that_is_not_its_own(shared_cluster, kafka, name):
    fields = [{"name": "item", "type": "string"}, {"name": "id", "type": "int"}]
    fields.append({"name": "note", "type": "string", "default": "none"})
    subject = kafka.subject(f"{name}-value")
    subject.register(json.dumps({"type": "record", "name": "shop.Order", "fields": fields}))
    with ottla.connect(shared_cluster.bootstrap_servers, use_latest_version=True) as other:
        topic = other.topic(name, value=Order)
        topic.send(Order(1, "tea"))
        with pytest.raises(ValueError, match="field id: expects an int from"):
            topic.send(Order(2**31, "tea"))
        with pytest.raises(ValueError, match="field product: the schema has no such field"):
            other.topic(name, value=NewOrder).send(NewOrder(1, "tea"))
        with pytest.raises(ottla.RegistryError, match="it is AVRO, not PROTOBUF"):
            other.topic(name, value=First).send(First())
        assert values(topic) == [Order(1, "tea")]
    assert values(kafka.topic(name, value="registry")) == [{"item": "tea", "id": 1, "note": "none"}]
    assert subject.versions() == [1]


def test_a_protobuf_class_must_be_compatible_with_the_latest_version(shared_cluster, kafka, name):
    for topic, kind in (name, "int32"), (f"{name}-other", "string"):
        text = f'syntax = "proto3"; package shop; message Other {{}} message One {{ {kind} id = 1; }}'
        kafka.subject(f"{topic}-value").register(text)
    one = protobuf_classes("""
        name: "one.proto" package: "shop" syntax: "proto3"
        message_type { name: "One" field { name: "id" number: 1 type: TYPE_INT32 label: LABEL_OPTIONAL } }
        message_type { name: "Other" }
    """)("shop.One")
    with ottla.connect(shared_cluster.bootstrap_servers, use_latest_version=True) as other:
        other.topic(name, value=one).send(one(id=7))
        with pytest.raises(ottla.RegistryError, match="cannot use version 1"):
            other.topic(f"{name}-other", value=one).send(one(id=7))
    assert values(kafka.topic(name, value="registry")) == [{"id": 7}]


def test_defaults_of_every_type_fill_old_records(kafka, name):
    hints = Everything.__annotations__
    defaults = {name: (hints[name], value) for name, value in vars(FULL).items() if value.__hash__ is not None}
    new = record_of(**defaults, tags=(list[str], dataclasses.field(default_factory=list)), some=(Optional[int], 5))
    kafka.topic(name, value=record_of(gone=(int,))).send({"gone": 1})
    assert values(kafka.topic(name, value=new)) == [new()]


# --- Errors


@pytest.mark.parametrize(
    "change, kind, text",
    [
        ({"number": True}, TypeError, "field number: expects an int, not True"),
        ({"number": 2**63}, ValueError, "field number: expects an int from"),
        ({"real": 2**53 + 1}, ValueError, "field real: a float cannot hold"),
        ({"data": "dGVh"}, TypeError, "field data: expects bytes"),
        ({"price": 1.5}, TypeError, "field price: expects a Decimal"),
        ({"price": Decimal("1.005")}, ValueError, "price"),
        ({"price": Decimal("NaN")}, ValueError, "price"),
        ({"day": NOON}, TypeError, "field day: expects a date"),
        ({"moment": datetime.datetime(2026, 1, 1)}, ValueError, "field moment: expects a datetime with a time zone"),
        ({"moment": datetime.datetime.fromisoformat("0001-01-01T00:00+01:00")}, ValueError, "field moment: in UTC"),
        ({"milk": "soy"}, ValueError, "field milk: expects a member"),
        ({"orders": [Order(1, "a"), Order(2, None)]}, TypeError, r"field orders\[1\].item: expects a str, not None"),
        ({"orders": [{"id": 1}]}, ValueError, "item"),
        ({"orders": [{"id": 1, "item": "", "x": 1}]}, ValueError, r"orders\[0\].x: the schema has no such field"),
        ({"counts": {1: 1}}, TypeError, r"field counts\[1\]: expects a str"),
        ({"either": 1.5}, TypeError, "field either: expects null or"),
    ],
)
def test_a_value_that_does_not_fit_names_its_field(kafka, change, kind, text):
    with pytest.raises(kind, match=f"^value: .*{text}"):
        kafka.topic("misfits", value=Everything).send(dataclasses.replace(FULL, **change))


def test_a_value_of_another_class_registers_nothing(kafka, name):
    for spec, text in (Order, "expects a Order"), (Bill, "expects a shop.Bill"):
        with pytest.raises(TypeError, match=text):
            kafka.topic(name, value=spec).send(First())
    assert f"{name}-value" not in kafka.subjects()


@pytest.mark.parametrize(
    "spec, text",
    [
        (str, 'for the serde, write "str" in quotes'),
        (record_of(a=(set[int],)), r"One.a: Avro cannot represent set\[int\]; expects bool"),
        (record_of(a=(dict[int, int],)), "One.a: Avro cannot represent"),
        (record_of(a=(int, None)), "One.a: its default None does not fit"),
        (record_of(a=(Union[list[int], list[str]],)), "Avro cannot represent One"),
        (record_of(a=(Order,), b=(NewOrder,)), "two types are called Order"),
        (record_of(a=(Annotated[int, ottla.Avro(logicalType="date")],)), "One.a: a int cannot be"),
        (record_of(a=("Missing",)), "Missing.*top level"),
    ],
)
def test_a_class_without_a_schema_is_refused_at_once(kafka, spec, text):
    with pytest.raises(TypeError, match=f"^value: .*{text}"):
        kafka.topic("x", value=spec)


def test_a_bad_record_raises_and_the_loop_goes_on(kafka, name):
    topic, raw = kafka.topic(name, value=Model), kafka.topic(name)
    topic.send(Model(ID=1))
    [good] = values(raw)
    raw.send_many([b"", b"text", b"\0\x7f\0\0\0\0", good[:-1], good + b"\0", good[:5] + b"\0" + good[6:], good])
    _, *bad, last = topic.read()
    for record, text in zip(bad, ["no schema", "no schema", "id 2130706432", "parent", "schema id", "greater than 0"]):
        with pytest.raises(ottla.DecodeError, match=f"(?s)offset {record.offset}: .*{text}"):
            _ = record.value
    assert last.value == Model(ID=1)


def test_a_record_that_its_class_refuses_is_a_bad_record(kafka, name):
    @dataclasses.dataclass
    class One:
        a: int

        def __post_init__(self):
            assert self.a > 0

    topic = kafka.topic(name, value=One)
    topic.send({"a": 0})
    with pytest.raises(ottla.DecodeError, match="offset 0: .*AssertionError"):
        values(topic)


def test_a_protobuf_class_refuses_another_message(kafka, name):
    kafka.topic(name, value=First).send(First(id=1))
    with pytest.raises(ottla.DecodeError, match="shop.First"):
        values(kafka.topic(name, value=Bill))


# --- A registry that is slow, or away


class Gate(http.server.ThreadingHTTPServer):
    """A proxy of a registry. Requests wait until `is_open` is set, and get 503 while `is_down` is."""

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), GateHandler)
        self.target, self.url = target, f"http://127.0.0.1:{self.server_port}"
        self.is_open, self.has_request, self.is_down = threading.Event(), threading.Event(), False


class GateHandler(http.server.BaseHTTPRequestHandler):
    def forward(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0))) or None
        self.server.has_request.set()
        assert self.server.is_open.wait(30)
        status, text = 503, b"{}"
        if not self.server.is_down:
            request = urllib.request.Request(self.server.target + self.path, body, {"content-type": "application/json"})
            try:
                response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
            except urllib.error.HTTPError as refusal:
                response = refusal
            with response:
                status, text = response.status, response.read()
        self.send_response(status)
        self.send_header("content-length", len(text))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = forward

    def log_message(self, *_):
        pass


@pytest.fixture
def gate(shared_cluster):
    with Gate(shared_cluster.schema_registry_url) as made:
        threading.Thread(target=made.serve_forever, args=(0.01,)).start()
        yield made
        made.is_open.set()
        made.shutdown()


@contextlib.asynccontextmanager
async def held(gate, awaitable):
    """Only this event loop opens the gate, so a wait for the registry inside the loop would never end."""
    gate.is_open.clear()
    gate.has_request.clear()
    task = asyncio.ensure_future(awaitable)
    while not gate.has_request.is_set():
        assert not task.done(), task.result()
        await asyncio.sleep(0.002)
    yield task
    gate.is_open.set()


def test_a_consumer_loses_no_record_while_the_registry_is_away(shared_cluster, kafka, gate, name):
    kafka.topic(name, value=Order).send(Order(1, "tea")).result()
    gate.is_down = True
    gate.is_open.set()
    with ottla.connect(shared_cluster.bootstrap_servers, schema_registry=gate.url, max_block_ms=500) as other:
        topic = other.topic(name, value=Order)
        with pytest.raises(ottla.TimedOutError, match="503"), topic.consume(name, follow=False) as records:
            list(records)
        with pytest.raises(Exception, match="503"):
            pytest.importorskip("polars").DataFrame(topic.read(bad_rows="null"))
    with kafka.topic(name, value=Order).consume(name, follow=False) as records:
        assert [record.value for record in records] == [Order(1, "tea")]


def test_asyncio_sends_in_order_while_the_schema_is_registered(shared_cluster, kafka, gate, name):
    async def main():
        async with ottla.aio.connect(shared_cluster.bootstrap_servers, schema_registry=gate.url) as other:
            topic, order = other.topic(name, value=Order), Order(1, "tea")

            async def send():
                deliveries = [topic.send(order), other.topic(name).send(None)]
                order.id = 2
                return [(await delivery).offset for delivery in (*deliveries, topic.send(order))]

            async with held(gate, send()) as offsets:
                with pytest.raises(TypeError, match="field id"):
                    topic.send(Order("1", "tea"))
            assert await offsets == [0, 1, 2]
            async with held(gate, other.topic(name, value=NewOrder).send_many([NewOrder(3, "milk")])) as count:
                pass
            assert await count == 1
            refused = other.topic(name, value=Tree).send(Tree("a"))
            with pytest.raises(ottla.RegistryError, match="40901"):
                await refused
            assert await other.subject(f"{name}-value").versions() == [1, 2]

    asyncio.run(main())
    assert values(kafka.topic(name, value=NewOrder)) == [
        NewOrder(1, "tea"),
        None,
        NewOrder(2, "tea"),
        NewOrder(3, "milk"),
    ]


@pytest.mark.parametrize("way", ["read", "last", "consume", "poll"])
def test_asyncio_reads_without_blocking_and_a_cancelled_wait_loses_nothing(shared_cluster, kafka, gate, name, way):
    kafka.topic(name, value=Order).send(Order(1, "tea")).result()

    async def main():
        async with contextlib.AsyncExitStack() as stack:
            other = await stack.enter_async_context(
                ottla.aio.connect(shared_cluster.bootstrap_servers, schema_registry=gate.url)
            )
            topic = other.topic(name, value=Order)
            if way == "poll":
                consumer = await stack.enter_async_context(other.consumer(value=Order))
                consumer.assign([(name, 0)])
                consumer.seek((name, 0), 0)

                async def take():
                    return (await consumer.poll(timeout=30))[0]
            elif way == "consume":
                take = (await stack.enter_async_context(topic.consume(name))).__aiter__().__anext__
            else:
                take = topic.read(last=1 if way == "last" else None).__aiter__().__anext__
            async with held(gate, take()) as task:
                task.cancel()
                await asyncio.wait([task])
            record = await take()
            gate.is_open.clear()
            assert record.value == Order(1, "tea")

    asyncio.run(main())
