"""Pydantic's models are written and read as Pydantic itself does it, in Avro and in plain JSON."""

import asyncio
import dataclasses
import datetime
import enum
import itertools
import json
import pickle
import uuid
from collections.abc import Mapping, Sequence
from decimal import Decimal
from typing import Annotated, Any, Generic, Literal, Optional, TypedDict, TypeVar, Union

import ottla
import polars
import pydantic
import pytest
import suite
from hypothesis import given
from hypothesis import strategies as st
from pydantic import BaseModel, Field
from pydantic.alias_generators import to_camel
from typed_classes import NOON, UTC, Size, values

T = TypeVar("T")


class Status(enum.Enum):
    PAID = "paid"
    OPEN = "open"


class Stock(str, enum.Enum):
    IN = "in-stock"
    OUT = "sold-out"


class Payment(BaseModel):
    total_cents: int = Field(0, alias="totalCents")
    card: str
    password: str = Field("", exclude=True)

    @pydantic.field_serializer("card")
    def mask(self, card):
        return "*" + card[-4:]


class Page(BaseModel, Generic[T]):
    items: list[T]


class Cat(BaseModel):
    name: str


class Dog(BaseModel):
    name: str


class Node(BaseModel):
    next: Union["Node", Cat, None] = None


PAYMENT = {"totalCents": 1990, "card": "4111111111111111", "password": "secret"}
STORED = {"totalCents": 1990, "card": "*1111"}


def model(hint, default=..., **config):
    return pydantic.create_model("One", a=(hint, default), __config__=config)


def avro_record(name, **fields):
    return ottla.Schema({"type": "record", "name": name, "fields": [{"name": n, "type": t} for n, t in fields.items()]})


@pytest.fixture(params=["Avro", "JSON"])
def topics(request, kafka, name):
    """Returns the topic with a class, and the same one with dicts."""
    is_avro = request.param == "Avro"
    return lambda cls: (
        kafka.topic(name, value=cls if is_avro else ottla.Json(cls)),
        kafka.topic(name, value="registry" if is_avro else "json"),
    )


def test_aliases_serializers_and_exclusions_hold_for_objects_dicts_and_rows(topics):
    typed, plain = topics(Payment)
    typed.send_many([Payment(**PAYMENT), PAYMENT])
    typed.send_many(polars.DataFrame([PAYMENT]))
    assert values(plain) == [STORED] * 3
    assert values(typed) == [Payment(**STORED)] * 3


def test_they_hold_inside_other_classes(topics):
    outer = dataclasses.make_dataclass("Outer", [("page", Page[Payment])])
    typed, plain = topics(outer)
    typed.send(outer(Page[Payment](items=[PAYMENT])))
    assert values(plain) == [{"page": {"items": [STORED]}}]
    assert values(typed) == [outer(Page[Payment](items=[STORED]))]


def test_they_hold_with_the_serde_json(kafka, name):
    @pydantic.dataclasses.dataclass
    class Login:
        user: str
        password: str = Field(exclude=True)

    topic = kafka.topic(name, value="json")
    topic.send_many([Payment(**PAYMENT), [Decimal(1), Payment(**PAYMENT), Login("ada", "secret")]])
    assert values(topic) == [STORED, [1, STORED, {"user": "ada"}]]


def test_the_serde_json_keeps_what_a_plain_dataclass_adds_to_one_of_pydantic(kafka, name):
    @pydantic.dataclasses.dataclass
    class Login:
        password: str = Field(exclude=True)

    topic = kafka.topic(name, value="json")
    topic.send(dataclasses.make_dataclass("Visit", [("page", str, "")], bases=(Login,))("secret", "home"))
    assert values(topic) == [{"page": "home"}]


@pytest.mark.parametrize("way", ["blocking", "send", "send_many"])
@pytest.mark.parametrize("serde", [lambda cls: cls, ottla.Json], ids=["Avro", "JSON"])
def test_a_dict_is_validated_once(shared_cluster, kafka, name, serde, way):
    async def from_loop():
        async with ottla.aio.connect(shared_cluster.bootstrap_servers) as other:
            topic = other.topic(name, value=serde(cls))
            await (topic.send(sent) if way == "send" else topic.send_many([sent]))

    cls, sent = model(list[int]), {"a": map(int, "12")}
    if way == "blocking":
        kafka.topic(name, value=serde(cls)).send(sent)
    else:
        asyncio.run(from_loop())
    assert values(kafka.topic(name, value=serde(cls))) == [cls(a=[1, 2])]


def test_the_serializer_of_a_subclass_holds(topics):
    class Shy(Cat):
        @pydantic.field_serializer("name")
        def hide(self, name):
            return "*"

    typed, plain = topics(Cat)
    typed.send(Shy(name="Tom"))
    assert values(plain) == [{"name": "*"}]


def test_json_drops_no_field_of_a_dataclass_that_extends_its_type(kafka, name):
    pet = dataclasses.make_dataclass("Pet", [("name", str)])
    dog = dataclasses.make_dataclass("Dog", [("age", int)], bases=(pet,))
    kafka.topic(name, value=ottla.Json(pet)).send(dog("Rex", 3))
    assert values(kafka.topic(name, value="json")) == [{"name": "Rex", "age": 3}]


@pytest.mark.parametrize(
    "value, text",
    [
        ({"total_cents": 1, "card": ""}, "total_cents\n  Extra inputs"),
        ({"totalCents": 1}, "card\n  Field required"),
        (Cat(name="Tom"), "instance of Payment"),
        (Payment.model_construct(totalCents="many", card=""), "Expected `int`"),
    ],
)
def test_what_pydantic_objects_to_is_not_sent(topics, value, text):
    with pytest.raises(ValueError, match=text):
        topics(Payment)[0].send(value)


@pytest.mark.parametrize(
    "field",
    [
        Field(0, alias="totalCents"),
        Field(0, validation_alias="totalCents"),
        Field(0, validation_alias=pydantic.AliasChoices("total", "totalCents"), serialization_alias="sum"),
    ],
)
def test_a_foreign_avro_record_is_read_by_its_aliases(kafka, name, field):
    kafka.topic(name, value=avro_record("One", totalCents="long")).send({"totalCents": 1990})
    assert [value.a for value in values(kafka.topic(name, value=model(int, field)))] == [1990]


# --- Plain JSON


def test_plain_json_takes_any_type_of_pydantic(shared_cluster, kafka, name):
    async def from_loop():
        async with ottla.aio.connect(shared_cluster.bootstrap_servers) as other:
            await other.topic(name, value=serde).send(sent)

    cls = model(tuple[dict[str, Any], pydantic.HttpUrl])
    serde, sent = ottla.Json(list[cls]), [cls(a=({"x": [1, None]}, "https://example.org/"))]
    asyncio.run(from_loop())
    topic = kafka.topic(name, value=serde)
    assert values(topic) == [sent]
    assert topic.read().to_polars()["value"].to_list() == ['[{"a":[{"x":[1,null]},"https://example.org/"]}]']
    assert f"{name}-value" not in kafka.subjects()


def test_a_json_record_is_validated_when_it_is_read(kafka, name):
    kafka.topic(name).send_many([b'{"name": 1}', b"{", b'{"name": "Tom", "new": 1}'])
    *bad, good = kafka.topic(name, value=ottla.Json(Cat)).read()
    for record, text in zip(bad, ["valid string", "Invalid JSON"]):
        with pytest.raises(ottla.DecodeError, match=f"(?s)offset {record.offset}: .*{text}"):
            _ = record.value
    assert good.value == pickle.loads(pickle.dumps(good)).value == Cat(name="Tom")
    with pytest.raises(ottla.DecodeError, match="For plain JSON, use .*ottla.Json"):
        values(kafka.topic(name, value=Cat))


# --- Avro

EPOCH_SECONDS = pydantic.PlainSerializer(lambda at: int(at.timestamp()), return_type=int)
Point = dataclasses.make_dataclass("Point", [("pos_x", int)])


class Loose(TypedDict, total=False):
    pos_x: int


class Square(BaseModel):
    side: int

    @pydantic.computed_field
    def area(self) -> int:
        return self.side**2


@pytest.mark.parametrize(
    "hint, given, stored",
    [
        (Status, Status.PAID, "paid"),
        (Stock, Stock.IN, "in-stock"),
        (Size, Size.LARGE, 2),
        (Literal["in-stock", 3, None], 3, 3),
        (Literal[Status.PAID], Status.PAID, "paid"),
        (pydantic.AwareDatetime, NOON, NOON),
        (pydantic.NaiveDatetime, NOON.replace(tzinfo=None), NOON.replace(tzinfo=None)),
        (Annotated[datetime.datetime, EPOCH_SECONDS], "1970-01-01T00:01:00Z", 60),
        (Annotated[Decimal, ottla.Avro(precision=3, scale=1)], "1.5", Decimal("1.5")),
        (Annotated[int, pydantic.PlainValidator(int)], "1", 1),
        (pydantic.Base64Bytes, b"dGVh", b"dGVh"),
        (pydantic.RootModel[list[int]], [1], [1]),
        (set[int], {1}, [1]),
        (Sequence[Cat], [Cat(name="a")], [{"name": "a"}]),
        (Mapping[str, int], {"x": 1}, {"x": 1}),
        (Point, Point(1), {"posX": 1}),
        (list[Loose], [{"posX": 1}, {}], [{"posX": 1}, {"posX": None}]),
        (Square, Square(side=2), {"side": 2, "area": 4}),
    ],
)
def test_avro_has_what_pydantic_writes(kafka, name, hint, given, stored):
    cls = model(hint, alias_generator=to_camel)
    kafka.topic(name, value=cls).send(cls(a=given))
    assert repr(values(kafka.topic(name, value="registry"))) == repr([{"a": stored}])
    assert values(kafka.topic(name, value=cls)) == [cls(a=given)]


@pytest.mark.parametrize(
    "sent",
    [
        model(list[Union[Cat, Dog, dict[str, str]]])(a=[Dog(name="a"), Cat(name="b"), {"x": "c"}]),
        model(tuple[Point, ...], strict=True)(a=(Point(1),)),
        model(Status, use_enum_values=True)(a="paid"),
        model(Size, use_enum_values=True)(a=1),
        Node(next=Node(next=Cat(name="a"))),
        pydantic.RootModel[list[int]]([1]),
        pydantic.dataclasses.dataclass(Point, config={"alias_generator": str.upper})(POS_X=1),
    ],
)
def test_avro_gives_back_the_same_classes(kafka, name, sent):
    topic = kafka.topic(name, value=type(sent))
    topic.send(sent)
    assert values(topic) == [sent]


def test_defaults_and_attributes_reach_the_schema(kafka, name):
    class One(BaseModel):
        cat: Annotated[Cat, ottla.Avro(aliases=["pet"])]
        other: Cat = Cat(name="Tom")
        page: Page[list[Cat]] = Page[list[Cat]](items=[])
        status: Status = Status.OPEN
        stock: Stock = Stock.OUT
        at: Annotated[datetime.datetime, EPOCH_SECONDS] = NOON

    kafka.topic(name, value=pydantic.create_model("One", pet=Cat)).send({"pet": {"name": "a"}})
    assert values(kafka.topic(name, value=One)) == [One(cat=Cat(name="a"))]
    assert '"Page_list_Cat"' in kafka.subject(f"{name}-value").register(One).text


def test_avro_drops_no_field_of_a_subclass(kafka, name):
    kitten = pydantic.create_model("Kitten", age=int, __base__=Cat)(name="a", age=1)
    for cls, value in (Cat, kitten), (Page[Cat], Page[Cat](items=[kitten])):
        with pytest.raises(ValueError, match="field age of Kitten: the schema has no such field"):
            kafka.topic(name, value=cls).send(value)


@pytest.mark.parametrize(
    "cls, text",
    [
        (model(dict[str, Any]), "cannot represent Pydantic's type 'any'"),
        (model(pydantic.Json[list[int]]), "cannot represent Pydantic's type 'json'"),
        (model(int, Field(validation_alias=pydantic.AliasPath("b", 0))), "cannot represent an AliasPath"),
        (model(Annotated[str, pydantic.PlainSerializer(lambda _: "*", when_used="json")]), "runs only for JSON"),
    ],
)
def test_a_model_that_avro_cannot_follow_is_refused_at_once(kafka, cls, text):
    with pytest.raises(TypeError, match=f"One.a: .*{text}.*ottla.Json"):
        kafka.topic("x", value=cls)


# --- Random models

MOMENTS = st.datetimes(datetime.datetime(2, 1, 1), datetime.datetime(9998, 1, 1))
ZONES = st.sampled_from([UTC, datetime.timezone(datetime.timedelta(hours=-7))])
# Each is a type, with its values.
SCALARS = [
    (bool, st.booleans()),
    (int, st.integers(-(2**63), 2**63 - 1)),
    (float, st.floats(allow_nan=False, allow_infinity=False)),
    (str, st.text()),
    (bytes, st.text().map(str.encode)),
    (Decimal, st.decimals(-(10**12), 10**12, places=3)),
    (datetime.date, st.dates()),
    (datetime.time, st.times()),
    (pydantic.AwareDatetime, st.builds(lambda at, zone: at.replace(tzinfo=zone), MOMENTS, ZONES)),
    (pydantic.NaiveDatetime, MOMENTS),
    (uuid.UUID, st.uuids()),
    *((cls, st.sampled_from(cls)) for cls in (Status, Stock, Size)),
    (Literal["a", "b"], st.sampled_from("ab")),
    (Literal["a-b", 1], st.sampled_from(["a-b", 1])),
    (Union[int, float, str], st.integers(-9, 9) | st.sampled_from([1.0, 0.5, "1"])),
    (Annotated[str, pydantic.PlainSerializer(lambda text: text[-2:])], st.text()),
    (Annotated[int, pydantic.PlainSerializer(str, return_type=str)], st.integers()),
]


@st.composite
def types(draw, names, depth):
    nested = ["optional", "list", "dict", "model", "generic"] if depth > 0 else []
    kind = draw(st.sampled_from(["scalar"] * 3 + nested))
    if kind == "scalar":
        return draw(st.sampled_from(SCALARS))
    if kind == "model":
        return draw(models(names, depth - 1))
    hint, inner = draw(types(names, depth - 1))
    if kind == "optional":
        return Optional[hint], st.none() | inner
    if kind == "dict":
        return dict[str, hint], st.dictionaries(st.text(max_size=3), inner, max_size=2)
    if kind == "list":
        return list[hint], st.lists(inner, max_size=2)
    page = type(next(names), (Page[hint],), {})
    return page, st.builds(page, items=st.lists(inner, max_size=2))


@st.composite
def models(draw, names, depth):
    fields, parts = {}, {}
    for name in ["field_a", "field_b", "field_c"][: draw(st.integers(1, 3))]:
        hint, parts[name] = draw(types(names, depth))
        options = draw(st.sampled_from([{}, {"alias": name.upper()}, {"exclude": True}]))
        if "exclude" in options or draw(st.booleans()):
            options = {**options, "default": draw(parts[name])}
        fields[name] = hint, Field(**options)
    config = {"alias_generator": draw(st.sampled_from([None, to_camel])), "validate_by_name": draw(st.booleans())}
    cls = pydantic.create_model(next(names), __config__=config, **fields)
    return cls, st.fixed_dictionaries(parts).map(lambda given: cls.model_validate(given, by_name=True))


@suite.examples(50, 2000)
@given(st.data())
@pytest.mark.thorough
def test_a_random_model_is_read_as_pydantic_reads_its_own_output(kafka, data):
    cls, objects = data.draw(models((f"Model{number}" for number in itertools.count()), 2))
    sent, name = data.draw(objects), f"model-{uuid.uuid4()}"

    plain = kafka.topic(f"{name}-json", value=ottla.Json(cls))
    plain.send(sent)
    [record] = plain.read()
    assert json.loads(record.value_bytes) == sent.model_dump(mode="json", by_alias=True)
    assert record.value == cls.model_validate_json(sent.model_dump_json(by_alias=True))

    dumped = sent.model_dump(by_alias=True)
    avro = kafka.topic(name, value=cls)
    avro.send(sent)
    assert values(avro) == [cls.model_validate(dumped)]
    assert list(values(kafka.topic(name, value="registry"))[0]) == list(dumped)


@pytest.mark.parametrize("field", [Field(0, serialization_alias="Total"), Field(0, validation_alias="Total")])
def test_a_reader_is_warned_of_a_field_that_it_cannot_read_back(kafka, name, field):
    model = pydantic.create_model("Sum", total=(int, field), fine=(int, Field(0, alias="Fine")))
    topic = kafka.topic(name, value=ottla.Json(list[model]))
    topic.send([model.model_construct(total=5)])
    with pytest.warns(
        UserWarning, match='the record has "[Tt]otal", but Pydantic reads that field by another'
    ) as caught:
        assert values(topic)[0][0].total == 0
    assert len(caught) == 1


def test_send_many_does_not_take_one_model_for_its_fields(kafka, name):
    with pytest.raises(TypeError, match="send_many expects several values, not a single One"):
        kafka.topic(name, value="json").send_many(pydantic.create_model("One", id=int)(id=1))
