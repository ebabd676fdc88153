"""The examples in the package's docstrings run, and so does the code of the page for users of confluent-kafka."""

import ast
import asyncio
import doctest
import functools
import importlib
import inspect
import pkgutil
import re
from unittest import mock

import ottla
import pytest
from helpers import ROOT

PAGE = ROOT / "docs" / "guides" / "from-confluent-kafka.md"

MAIN_METHODS = {
    ottla.Admin: "run send_request",
    ottla.Cluster: "leader cut wait reset",
    ottla.Connection: "topic create_topic delete_topic topics groups group consumer transactional admin flush sql",
    ottla.Consumer: "subscribe assign poll seek commit",
    ottla.Consumption: "ack batches",
    ottla.Queue: "batches",
    ottla.Simulation: "at cut producer consumer worker history",
    ottla.Topic: "send send_many read consume queue partitions",
    ottla.TransactionalProducer: "transaction",
}


def docstrings_with_examples():
    modules = pkgutil.walk_packages(ottla.__path__, "ottla.")
    # Importing __main__ would run the program, and a connector's driver needs its library.
    left_out = ("ottla.__main__", "ottla.sql.", "ottla.connectors.")
    names = [module.name for module in modules if not module.name.startswith(left_out)]
    for name in ["ottla", *names, "ottla.sql.rows", "ottla.sql.query", "ottla.sql.aio", "ottla.connectors.handle"]:
        for test in doctest.DocTestFinder().find(importlib.import_module(name), globs={}):
            if test.examples:
                yield pytest.param(test, id=test.name)


def run_examples(test, kafka):
    """Returns the report of the examples that failed."""
    test.globs = {"ottla": ottla, "kafka": kafka}
    report = []
    doctest.DocTestRunner(optionflags=doctest.ELLIPSIS).run(
        test, compileflags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, out=report.append
    )
    return "".join(report)


def run_async_examples(test, servers):
    """doctest does not await. So its `exec` is replaced by one that runs a top-level `await` in an event loop."""

    async def evaluate(code, names):
        result = eval(code, names)
        if inspect.iscoroutine(result):
            await result

    loop = asyncio.new_event_loop()
    kafka = loop.run_until_complete(ottla.aio.connect(servers))
    try:
        with mock.patch.object(doctest, "exec", lambda *args: loop.run_until_complete(evaluate(*args)), create=True):
            return run_examples(test, kafka)
    finally:
        loop.run_until_complete(kafka.close())
        loop.close()


@pytest.mark.parametrize("test", list(docstrings_with_examples()))
@pytest.mark.thorough
def test_the_examples_of_a_docstring_run(test, request):
    if test.name.startswith("ottla.plot"):
        request.getfixturevalue("pyplot")
    with ottla.Cluster() as cluster:
        if test.name.startswith(("ottla.aio", "ottla.sql.aio")):
            report = run_async_examples(test, cluster.bootstrap_servers)
        else:
            with ottla.connect(cluster.bootstrap_servers) as kafka:
                report = run_examples(test, kafka)
    assert not report, report


def test_a_wrong_example_is_reported(servers):
    parse = functools.partial(doctest.DocTestParser().get_doctest, globs={}, name="wrong", filename=None, lineno=None)
    assert "Got:\n    2" in run_examples(parse(">>> 1 + 1\n3"), None)
    assert "Got:\n    []" in run_async_examples(parse('>>> await kafka.group("none").members()\n3'), servers)


def test_every_public_class_and_function_and_the_main_methods_have_examples():
    public = [getattr(module, name) for module in (ottla, ottla.aio, ottla.plot) for name in module.__all__]
    documented = [member for member in public if getattr(member, "__module__", "").startswith("ottla")]
    documented += [getattr(owner, name) for owner, names in MAIN_METHODS.items() for name in names.split()]
    assert len(documented) > 60
    assert [member.__qualname__ for member in documented if ">>> " not in (member.__doc__ or "")] == []


def table_rows(first_column):
    """The cells of each row, of all tables in PAGE whose first column has this title."""
    blocks = PAGE.read_text(encoding="utf-8").split("\n\n")
    tables = [block for block in blocks if block.startswith(f"| {first_column} |")]
    assert tables
    return [line.split(" | ") for table in tables for line in table.splitlines()[2:]]


def test_the_tables_for_users_of_confluent_kafka_run_from_top_to_bottom():
    names = {"ottla": ottla}
    with ottla.Cluster() as cluster:
        for row in table_rows("confluent-kafka"):
            exec(row[1].strip("`").replace("broker:9092", cluster.bootstrap_servers), names)
        with names["kafka"], names["consumer"]:
            assert names["record"].value == {"id": 1} and len(names["batch"]) == 1
            assert len(names["orders"].partitions()) == 3
            assert [row["value"] for row in names["settings"] if row["name"] == "retention.ms"] == ["3600000"]
            assert cluster.topics() == ["orders", "refunds"]


@pytest.mark.parametrize("theirs, ours", table_rows("librdkafka"))
def test_the_error_for_a_name_of_librdkafka_gives_kafkas(theirs, ours):
    for setting in re.findall(r"`(.+?)`", theirs):
        with pytest.raises(ottla.SettingError, match=f"Kafka's name for {setting} is {ours.split('`')[1]}"):
            ottla.connect("127.0.0.1:1", settings={setting: 1})
