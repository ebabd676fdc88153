"""The code in the package's docstrings runs, and so does that of the page for users of confluent-kafka."""

import ast
import asyncio
import functools
import pathlib
import re
import textwrap

import ottla
import pytest
from conftest import ROOT

PAGE = ROOT / "python" / "FROM_CONFLUENT_KAFKA.md"


def snippets():
    """Yields what is indented behind an empty line of a docstring."""
    for file in sorted(pathlib.Path(ottla.__file__).parent.glob("*.py")):
        if file.stem == "_sim_command":
            continue  # it shows commands, which simulation_test.py runs
        for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
            if isinstance(node, (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)):
                indent = getattr(node, "col_offset", -4) + 8
                for code in re.findall(rf"\n\n((?: {{{indent}}}.*\n+)+)", ast.get_docstring(node, clean=False) or ""):
                    yield pytest.param(textwrap.dedent(code), id=f"{file.stem}.{getattr(node, 'name', 'top')}")


class Handled(Exception):
    """Ends a loop that would go on for ever."""


def handle(record):
    raise Handled


def test_the_docstrings_have_snippets():
    assert len(list(snippets())) >= 17


@pytest.mark.parametrize("code", list(snippets()))
def test_a_snippet_of_a_docstring_runs(code):
    names = {"ottla": ottla, "handle": handle, "save": print, "running": True, "bill": lambda record: record.value_bytes}
    for module in ("confluent_kafka", "matplotlib"):
        if module in code:
            names[module] = pytest.importorskip(module, reason=f"{module} could not be fetched: the package registry does not answer")
    sim = ottla.Simulation()
    sim.create_topic("orders")
    sim.run(ms=5)
    with ottla.Cluster(nodes=3) as cluster:
        orders = cluster.topic("orders", value="json")
        orders.send({"id": 0}).result()
        names.update(cluster=cluster, kafka=cluster, connection=cluster, orders=orders, sim=sim, history=sim.history("orders"))
        compiled = compile(code.replace("broker:9092", cluster.bootstrap_servers), "snippet", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
        run = functools.partial(eval, compiled, names)

        async def in_loop():
            async with ottla.aio.connect(cluster.bootstrap_servers) as kafka:
                names.update(kafka=kafka, orders=kafka.topic("orders", value="json"))
                await run()

        try:
            if "async " in code:
                asyncio.run(in_loop())
            elif "transaction(records)" in code:
                with cluster.transactional("t") as names["producer"], orders.consume("g", follow=False) as names["records"]:
                    run()
            else:
                run()
        except Handled:
            pass


def test_the_table_for_users_of_confluent_kafka_runs_from_top_to_bottom():
    rows = [line.split(" | ") for line in PAGE.read_text(encoding="utf-8").splitlines() if line.startswith("| ")][2:]
    names = {"ottla": ottla}
    with ottla.Cluster() as cluster:
        for row in rows:
            exec(row[1].strip("`").replace("broker:9092", cluster.bootstrap_servers), names)
        with names["kafka"], names["consumer"]:
            assert names["record"].value == {"id": 1} and len(names["batch"]) == 1
            assert len(names["orders"].partitions()) == 3
            assert [one["value"] for one in names["told"]["results"][0]["configs"]] == ["3600000"]
            assert cluster.topics() == ["orders"]


def test_the_links_of_that_page_lead_to_files():
    targets = re.findall(r"\]\((\.\.[^)]+)", PAGE.read_text(encoding="utf-8"))
    assert targets and all((PAGE.parent / target).exists() for target in targets)


@pytest.mark.parametrize("setting", re.findall(r"`([a-z.]+)`", PAGE.read_text(encoding="utf-8").split("\n\n")[-1]))
def test_a_name_of_librdkafka_is_answered_with_kafkas(setting):
    with pytest.raises(ottla.SettingError, match=f"Kafka's name for {setting} is "):
        ottla.connect("127.0.0.1:1", settings={setting: 1})
