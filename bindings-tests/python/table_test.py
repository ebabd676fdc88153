"""Topics as tables: ranges of records in duckdb and polars, which need no pyarrow."""

import asyncio
import datetime
import sys

import ottla
import pytest

duckdb = pytest.importorskip("duckdb", reason="duckdb could not be fetched: the package registry does not answer")
polars = pytest.importorskip("polars", reason="polars could not be fetched: the package registry does not answer")


@pytest.fixture
def orders(kafka, name):
    kafka.create_topic(name, partitions=2)
    return kafka.topic(name, value="json")


def test_a_frame_has_every_column(orders):
    orders.send({"id": 1}, key="eu", partition=0, timestamp=1_000, headers={"h": b"x", "n": None}).result()
    orders.send(None, partition=0, timestamp=2_000).result()
    frame = polars.DataFrame(orders.read())
    moment = datetime.datetime(1970, 1, 1, 0, 0, 1, tzinfo=datetime.UTC)
    assert frame.row(0) == (
        0,
        0,
        moment,
        "eu",
        '{"id":1}',
        [{"name": "h", "value": b"x"}, {"name": "n", "value": None}],
    )
    assert frame.row(1) == (0, 1, moment + datetime.timedelta(seconds=1), None, None, [])
    assert frame.columns == ["partition", "offset", "timestamp", "key", "value", "headers"]
    assert frame.schema["value"] == polars.String


def test_a_range_has_a_schema_without_being_read(kafka, orders):
    orders.send({"id": 1})
    for records in (orders.read(), kafka.topic(orders.name).read()):
        assert polars.Schema(records) == polars.DataFrame(records).schema


def test_sql_on_a_topic(orders):
    orders.send_many(({"id": number, "country": f"c{number % 3}"} for number in range(3_000)), key="country")
    recent = orders.read()  # noqa: F841 (DuckDB finds it by its name)
    for _ in range(2):  # the range is an equal table each time
        assert duckdb.sql(
            "select key, count(*), sum((value->>'id')::int) from recent group by key order by key"
        ).fetchall() == [(f"c{country}", 1_000, sum(range(country, 3_000, 3))) for country in range(3)]


def test_an_empty_topic_is_an_empty_table(orders):
    assert polars.DataFrame(orders.read()).shape == (0, 6)


def test_the_last_records(orders):
    orders.send_many([{"id": number} for number in range(10)])
    assert polars.DataFrame(orders.read(last=4))["value"].to_list() == [f'{{"id":{number}}}' for number in range(6, 10)]


def test_bytes_stay_bytes_and_damaged_text_is_an_error(kafka, orders):
    kafka.topic(orders.name).send(b"\xff").result()
    assert polars.DataFrame(kafka.topic(orders.name).read())["value"].to_list() == [b"\xff"]
    with pytest.raises(Exception, match="the value at offset 0 of .* is not UTF-8; read this column as bytes"):
        polars.DataFrame(orders.read())


def test_a_range_that_follows_is_no_table(orders):
    with pytest.raises(ValueError, match="has no end, so it cannot be used as a table"):
        polars.DataFrame(orders.read(follow=True))


def test_every_kind_of_column_becomes_json(orders):
    moment = datetime.datetime(2026, 3, 1, 12, 30, 5, 250_000)
    frame = polars.DataFrame(
        {
            "text": ['say "hi"\n', "\u00e4\u20ac long enough for a view", None],
            "number": [1, -2, None],
            "small": polars.Series([1, 2, 255], dtype=polars.UInt8),
            "real": [0.5, 1.0, None],
            "yes": [True, None, False],
            "day": [moment.date(), None, datetime.date(1969, 12, 31)],
            "at": [moment, None, moment.replace(microsecond=0)],
            "utc": polars.Series([moment, moment, None]).dt.replace_time_zone("Europe/Berlin"),
            "clock": [datetime.time(1, 2, 3), None, datetime.time(23, 59, 59, 5)],
            "kind": polars.Series(["a", "b", "a"], dtype=polars.Categorical),
            "price": polars.Series(["1.50", "-0.07", None]).cast(polars.Decimal(10, 2)),
            "tags": [["x", "y"], [], None],
            "place": [{"x": 1, "y": "p"}, {"x": None, "y": "q"}, None],
            "nothing": [None, None, None],
        }
    )
    assert orders.send_many(frame[1:]) == 2
    assert orders.send_many(frame[:1], key="kind") == 1
    found = {record.value["small"]: (record.key, record.value) for record in orders.read()}
    assert found[1] == (
        "a",
        {
            "text": 'say "hi"\n',
            "number": 1,
            "small": 1,
            "real": 0.5,
            "yes": True,
            "day": "2026-03-01",
            "at": "2026-03-01T12:30:05.250",
            "utc": "2026-03-01T11:30:05.250Z",
            "clock": "01:02:03",
            "kind": "a",
            "price": 1.5,
            "tags": ["x", "y"],
            "place": {"x": 1, "y": "p"},
            "nothing": None,
        },
    )
    assert found[2] == (
        None,
        {
            "text": "\u00e4\u20ac long enough for a view",
            "number": -2,
            "small": 2,
            "real": 1.0,
            "yes": None,
            "day": None,
            "at": None,
            "utc": "2026-03-01T11:30:05.250Z",
            "clock": None,
            "kind": "b",
            "price": -0.07,
            "tags": [],
            "place": {"x": None, "y": "q"},
            "nothing": None,
        },
    )
    last = found[255][1]
    assert (last["text"], last["real"], last["day"], last["at"], last["clock"]) == (
        None,
        None,
        "1969-12-31",
        "2026-03-01T12:30:05",
        "23:59:59.000005",
    )
    assert isinstance(found[2][1]["real"], float)


@pytest.mark.thorough
def test_a_query_goes_into_a_topic(orders):
    assert (
        orders.send_many(
            duckdb.sql("select i as id, 'k' || i % 3 as kind, i::decimal(20, 3) as price from range(100000) t(i)"),
            key="kind",
        )
        == 100_000
    )
    assert sum(record.value["id"] for record in orders.read()) == sum(range(100_000))


def test_the_rows_of_a_query_pass_through_python(servers, orders):
    async def from_loop(query):
        async with ottla.aio.connect(servers) as connection:
            return await connection.topic(orders.name, value="json").send_many(query, key="kind")

    query = duckdb.sql("select 1 as id, 'tea' as kind")
    assert orders.send_many(query, key=lambda row: row["kind"]) == 1
    assert asyncio.run(from_loop(query)) == 1
    assert [(record.key, record.value) for record in orders.read()] == [("tea", {"id": 1, "kind": "tea"})] * 2
    with pytest.raises(ValueError, match="column times has nanoseconds"):
        orders.send_many(duckdb.sql("select [timestamp_ns '2026-01-01 00:00:00.000000001'] as times"), key=str)


def test_a_column_that_cannot_be_json_or_the_key_is_named(orders):
    with pytest.raises(ottla.Error, match="column picture has bytes, which JSON cannot express; leave it out"):
        orders.send_many(polars.DataFrame({"id": [1], "picture": [b"x"]}))
    with pytest.raises(ottla.Error, match="column place.since has a type that cannot become JSON"):
        orders.send_many(polars.DataFrame({"place": [{"since": datetime.timedelta(1)}]}))
    with pytest.raises(ottla.Error, match="column id is neither text nor integer, so it cannot be the key"):
        orders.send_many(polars.DataFrame({"id": [1.5]}), key="id")
    with pytest.raises(ottla.Error, match="column eye is missing"):
        orders.send_many(polars.DataFrame({"id": [1]}), key="eye")
    assert list(orders.read()) == []


def test_a_table_may_be_larger_than_the_buffer(servers, orders):
    with ottla.connect(servers, buffer_memory=200_000) as kafka:
        topic = kafka.topic(orders.name, value="json")
        assert topic.send_many(polars.DataFrame({"id": range(20_000), "text": ["x" * 100] * 20_000})) == 20_000
        assert sum(record.value["id"] for record in topic.read()) == sum(range(20_000))


def test_a_column_may_have_the_times_of_the_records(orders):
    moment = datetime.datetime(2026, 3, 1, 12, tzinfo=datetime.UTC)
    frame = polars.DataFrame({"id": [0, 1, 2], "at": [moment, moment + datetime.timedelta(milliseconds=1), None]})
    before = datetime.datetime.now(datetime.UTC) - datetime.timedelta(seconds=1)
    orders.send_many(frame, timestamp="at")
    found = {record.value["id"]: record.timestamp for record in orders.read()}
    assert (found[0], found[1]) == (moment, moment + datetime.timedelta(milliseconds=1)) and found[2] > before
    with pytest.raises(ottla.Error, match="column id does not hold timestamps, so it cannot be the timestamp"):
        orders.send_many(frame, timestamp="id")
    with pytest.raises(TypeError, match="timestamp: expects the name of a field"):
        orders.send_many([{"id": 1}], timestamp=moment)


def test_a_row_by_itself_looks_as_in_a_table(orders):
    moment = datetime.datetime(2026, 3, 1, 12, 30, 5, 250_000)
    frame = polars.DataFrame(
        {
            "at": [moment],
            "utc": [moment.replace(microsecond=7, tzinfo=datetime.UTC)],
            "day": [moment.date()],
            "clock": [datetime.time(1, 2, 3)],
        }
    )
    frame = frame.with_columns(price=polars.lit("1.50").cast(polars.Decimal(10, 2)))
    orders.send_many(frame)
    orders.send(frame.row(0, named=True)).result()
    first, second = [record.value for record in orders.read()]
    assert first == second and first["at"] == "2026-03-01T12:30:05.250"


def test_a_field_with_integers_gives_the_same_keys_in_rows_and_in_tables(servers, kafka, name):
    async def from_loop():
        async with ottla.aio.connect(servers) as connection:
            await connection.topic(name, value="json").send_many(rows, key="id")

    kafka.create_topic(name, partitions=1)
    orders, ids = kafka.topic(name, value="json"), [None, 7, *range(-(2**63), -(2**63) + 100)]
    rows = [{"id": id} for id in ids]
    orders.send_many(rows, key="id")
    orders.send_many(polars.DataFrame([{"id": 0}, *rows])[1:], key="id")
    asyncio.run(from_loop())
    for wrong in (True, 1.0):
        with pytest.raises(TypeError, match="key: expects a str"):
            orders.send_many([{"id": wrong}], key="id")
    kafka.topic(name, key="int", value="json").send_many([{"id": 7}], key="id")
    assert [record.key for record in orders.read()] == [id and str(id) for id in ids] * 3 + ["\0" * 7 + "\7"]


def test_a_conversion_names_the_library_that_it_lacks(orders, monkeypatch):
    monkeypatch.setitem(sys.modules, "pandas", None)
    with pytest.raises(ImportError, match=r"to_pandas\(\) needs pandas: pip install pandas"):
        orders.read().to_pandas()
