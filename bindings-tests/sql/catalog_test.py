"""The topic that holds the definitions and the status of tasks."""

import concurrent.futures
import contextlib
import dataclasses

import ottla
from ottla.sql.model import Column, Options, Relation, Select
from ottla.sql.runtime.catalog import TOPIC, Catalog, Definition

ORDERS = Relation("Orders", "stream", "orders", (Column("id", "BIGINT"),), key=("id",))
COPY = Definition(
    "Copy",
    "CREATE STREAM Copy AS FROM orders",
    dataclasses.replace(ORDERS, name="Copy", topic="Copy"),
    Select("FROM orders", partition_by=("id",)),
    (ORDERS,),
    Options(tasks=2, idle=None),
    {"Orders": {0: 7}},
)


def test_another_connection_reads_a_definition_and_its_status_as_they_were_written(kafka, other):
    writer, reader = Catalog(kafka), Catalog(other)
    reader.refresh()
    assert reader.definitions() == [] and TOPIC not in kafka.topics()
    writer.put(COPY)
    writer.put_status(COPY, 1, {"lag": 3})
    reader.refresh()
    assert reader.definitions() == [COPY] and reader.get("cOPY") == COPY
    assert reader.statuses(COPY) == {1: {"lag": 3}}
    writer.set_paused(COPY, True)
    reader.refresh()
    assert reader.current(COPY).paused
    writer.change("copy", lambda: None)
    writer.set_paused(COPY, False)
    reader.refresh()
    assert reader.definitions() == [] and reader.statuses(COPY) == {}


def test_a_change_decides_again_if_another_came_between(kafka, other):
    catalog, seen = Catalog(kafka), []

    def decide():
        seen.append(catalog.get("copy"))
        if len(seen) == 1:
            Catalog(other).put(COPY)
        return seen[-1] or dataclasses.replace(COPY, id="loser")

    assert catalog.change("copy", decide) == COPY
    assert seen == [None, COPY]


def test_no_concurrent_change_is_lost(servers):
    def append(letter):
        with ottla.connect(servers) as connection:
            catalog = Catalog(connection)

            def decide():
                old = catalog.get("copy")
                return dataclasses.replace(COPY, text=(old.text if old else "") + letter)

            return catalog.change("copy", decide).text

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        assert sorted(max(pool.map(append, "abcd"), key=len)) == list("abcd")


def test_a_catalog_whose_topic_was_deleted_starts_empty(kafka, other):
    catalog = Catalog(kafka)
    catalog.put(COPY)
    kafka.delete_topic(TOPIC)
    for name in "ab":
        Catalog(other).put(Definition(name, "", dataclasses.replace(ORDERS, name=name)))
    catalog.refresh()
    assert [definition.name for definition in catalog.definitions()] == ["a", "b"]


def test_a_record_that_is_no_definition_is_logged_and_hides_no_other(kafka, caplog):
    catalog = Catalog(kafka)
    catalog.put(COPY)
    kafka.topic(TOPIC).send(b'{"version": 99}', key="definition/future").result()
    catalog.refresh()
    assert catalog.definitions() == [COPY]
    assert "the definition of future" in caplog.text and "version 99" in caplog.text


def test_a_malformed_record_stops_no_other_query(kafka):
    kafka.sql("CREATE STREAM orders (id BIGINT); INSERT INTO orders VALUES (1)")
    text = "CREATE OR REPLACE STREAM copy AS FROM orders"
    kafka.sql(text, run=False)
    catalog = Catalog(kafka)
    catalog.refresh()
    good = catalog.get("copy")
    wrong = [
        {"id": []},
        {"id": "\ud800"},
        {"name": "other"},
        {"options": Options(tasks="2")},
        {"options": Options(tasks=10**12)},
        {"relation": dataclasses.replace(ORDERS, grace="0; SELECT 1")},
        {"relation": dataclasses.replace(ORDERS, kind="view")},
    ]
    for value in [
        b"[" * 100_000,
        *(dataclasses.replace(good, **{"name": "x", **change}).to_json() for change in wrong),
    ]:
        kafka.topic(TOPIC).send(value, key="definition/x")
        assert kafka.sql("SHOW QUERIES")["name"] == ["copy"]
    for value in (b"{", b"[]", b'{"since": "x"}', b'{"state": "x", "updated": 1e99}', b'{"offsets": [1]}'):
        kafka.topic(TOPIC).send(value, key=f"status/{good.id}/0")
        assert kafka.sql("SHOW QUERIES")["state"] == ["stopped"]
    kafka.sql(text).wait()


def test_a_definition_cannot_run_statements_in_a_program_that_reads_it(kafka, tmp_path):
    kafka.create_topic("orders")
    for type in (f"INT); COPY (SELECT 1) TO '{tmp_path}/file'; CREATE TABLE z (a INT", "INT DEFAULT error('run')"):
        relation = Relation("x", "table", "orders", (Column("id", type),))
        Catalog(kafka).put(Definition("x", "", relation))
        with contextlib.suppress(ottla.SqlError):
            assert kafka.sql("DESCRIBE x")["type"] == ["INTEGER"]
            kafka.sql("FROM x")
    assert list(tmp_path.iterdir()) == []
