"""Fixtures for tests that need a Kafka cluster. pytest finds them automatically wherever ottla is installed."""

from __future__ import annotations

import os
import re
from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING, Any

import pytest

from ottla._client.api import client_of
from ottla._testing.container_report import container_sections
from ottla._testing.isolation import Checkpoint, Isolation
from ottla.cluster import Cluster
from ottla.faults._chaos import how_to_repeat

if TYPE_CHECKING:
    from ottla import aio

__all__ = ["ottla_aio", "ottla_cluster", "ottla_topic"]

SCOPES = ("session", "package", "module", "class", "function")
NAME_MAX = 200  # a topic's name may have 249 characters, and a random suffix follows

_ISOLATION = pytest.StashKey[Isolation]()
_CHAOS_SEED = pytest.StashKey[int]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini(
        "ottla_settings",
        "settings for the ottla_cluster fixture, one per line: log.retention.ms=1000",
        type="linelist",
        default=[],
    )
    parser.addini("ottla_nodes", "the number of nodes in the ottla_cluster fixture", default="1")
    parser.addini("ottla_restore", "a backup that the ottla_cluster fixture starts from", default="")
    parser.addini("ottla_scope", f"the scope of the ottla_cluster fixture: {', '.join(SCOPES)}", default="session")
    options = parser.getgroup("ottla")
    options.addoption(
        "--ottla-chaos", action="store_true", help="run the tests that use ottla_cluster under random faults"
    )
    options.addoption(
        "--ottla-chaos-seed",
        type=int,
        metavar="SEED",
        help="like --ottla-chaos, with this seed; it repeats the faults but not the client's timing",
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "ottla_topic(partitions=None, settings=None): options for the topic that the ottla_topic fixture creates",
    )
    config.addinivalue_line("markers", "ottla_no_chaos: run this test without faults, even with --ottla-chaos")


def _isolate(item: Any, cluster: object = None) -> Isolation | None:
    """Begins a test's isolation as soon as it has its cluster. Hooks do this, so it works for any `ottla_cluster`."""
    cluster = cluster or (getattr(item, "funcargs", None) or {}).get("ottla_cluster")
    if _isolation_of(item) is None and isinstance(cluster, Cluster) and not cluster.closed:
        item.stash[_ISOLATION] = Isolation(cluster)
        item.addfinalizer(lambda: _end_isolation(item))
    return _isolation_of(item)


def _isolation_of(item: pytest.Item) -> Isolation | None:
    return item.stash.get(_ISOLATION, None)


def _end_isolation(item: pytest.Item) -> None:
    isolation = item.stash[_ISOLATION]
    del item.stash[_ISOLATION]
    isolation.end()


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(fixturedef: Any, request: pytest.FixtureRequest) -> Generator[None, Any]:
    """Fixtures with wider scopes are set up first, so their faults predate the isolation and are kept."""
    if request.scope == "function":
        _isolate(request.node)
    outcome = yield
    if request.scope == "function" and fixturedef.argname == "ottla_cluster" and outcome.excinfo is None:
        _isolate(request.node, outcome.get_result())


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Heals the test's own faults before its fixtures are torn down, because those may have clients to close."""
    if (isolation := _isolate(item)) and not isolation.cluster.closed:
        item.addfinalizer(Checkpoint(isolation.cluster).heal)
        _start_chaos(item, isolation.cluster)


def _start_chaos(item: Any, cluster: Cluster) -> None:
    seed = item.config.getoption("ottla_chaos_seed")
    if (item.config.getoption("ottla_chaos") or seed is not None) and not item.get_closest_marker("ottla_no_chaos"):
        item.stash[_CHAOS_SEED] = cluster.chaos(seed).seed


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: Any) -> Generator[None, Any]:
    outcome = yield
    if outcome.excinfo is None and (report := outcome.get_result()).failed:
        if isolation := _isolation_of(item):
            report.sections += isolation.report()
            if (seed := item.stash.get(_CHAOS_SEED, None)) is not None:
                report.sections.append(("Ottla: chaos", how_to_repeat(f"--ottla-chaos-seed={seed}")))
        report.sections += container_sections(since=call.start)


def _scope(fixture_name: str, config: pytest.Config) -> Any:
    scope = config.getini("ottla_scope")
    if scope not in SCOPES:
        raise pytest.UsageError(f"ottla_scope must be one of {', '.join(SCOPES)}, not {scope!r}")
    return scope


def _settings(config: pytest.Config) -> dict[str, str]:
    settings = {}
    for line in config.getini("ottla_settings"):
        name, equals, value = line.partition("=")
        if not equals:
            raise pytest.UsageError(f"ottla_settings: {line!r} does not have the form name=value")
        settings[name.strip()] = value.strip()
    return settings


def _nodes(config: pytest.Config) -> int:
    nodes = config.getini("ottla_nodes")
    if not nodes.isdecimal():
        raise pytest.UsageError(f"ottla_nodes must be a number of nodes, not {nodes!r}")
    return int(nodes)


def _archive(config: pytest.Config) -> str | None:
    location: str = config.getini("ottla_restore")
    if not location or "://" in location:
        return location or None
    return str((config.inipath.parent if config.inipath else config.rootpath) / location)


@pytest.fixture(scope=_scope)
def ottla_cluster(pytestconfig: pytest.Config) -> Iterator[Cluster]:
    """An open `ottla.Cluster`. Clients connect to its bootstrap_servers, and serializers to its schema_registry_url.

    After each test, its faults are healed and its request log is cleared. A failing test prints the faults and the last
    errors that clients received.

    By default the whole session shares one cluster, which is enough if each test has its own topics. If the tests in
    one folder need a different cluster, define a fixture with this name in the folder's conftest.py. These ini options
    configure it:

    ottla_nodes      the number of its nodes; the default is 1
    ottla_settings   its settings under their Kafka names, one per line: `log.retention.ms=1000`, or for one node
                     `node.2.broker.rack=b`
    ottla_restore    a backup to start from, relative to the ini file: `tests/recorded`
    ottla_scope      how long it lives: session (the default), package, module, class or function
    """
    with Cluster(
        settings=_settings(pytestconfig), nodes=_nodes(pytestconfig), restore=_archive(pytestconfig)
    ) as cluster:
        yield cluster


@pytest.fixture
def ottla_topic(request: pytest.FixtureRequest, ottla_cluster: Cluster) -> Iterator[str]:
    """The name of a new topic for this test, in the ottla_cluster fixture.

    A mark sets its options: `@pytest.mark.ottla_topic(partitions=3, settings={"cleanup.policy": "compact"})`.

    It is deleted afterwards, so no group carries its offsets over to the next test. It is not deleted if an earlier
    fixture is still keeping a node down.
    """
    mark = request.node.get_closest_marker("ottla_topic")
    if mark is not None and mark.args:
        raise pytest.UsageError("the ottla_topic mark takes keyword arguments only: partitions=3")
    prefix = re.sub(r"[^a-zA-Z0-9._-]+", "-", request.node.name).strip("-")[:NAME_MAX]
    name = f"{prefix}-{os.urandom(4).hex()}"
    ottla_cluster.create_topic(name, **(mark.kwargs if mark else {}))
    checkpoint = Checkpoint(ottla_cluster)
    yield name
    checkpoint.heal()
    if not ottla_cluster.closed and all(node.state == "running" for node in ottla_cluster.nodes):
        ottla_cluster.delete_topic(name, missing_ok=True)


@pytest.fixture
def ottla_aio(ottla_cluster: Cluster) -> Iterator[aio.Connection]:
    """An `ottla.aio.Connection` to the ottla_cluster fixture, for an asynchronous test. It is closed afterwards.

    It opens in the event loop that first uses it, so it works with pytest-asyncio in any mode and with any loop scope,
    with anyio on asyncio, and inside `asyncio.run()`.
    """
    from ottla._testing.lazy_connection import LazyConnection  # imported late, because asyncio is slow to import

    connection = LazyConnection(client_of(ottla_cluster).settings)
    yield connection
    connection.close_blocking()
