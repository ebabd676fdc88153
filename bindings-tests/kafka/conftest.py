"""The fixtures of this folder: a node, the clients that speak to it, and the matrix that is printed at the end."""

import contextlib
import os
import sys

import fetched
import pytest
from clients import CLIENTS, REFEREE, STAND_IN, Driver, started
from matrix import Matrix
from node import Node, Nodes
from secured import SECURE, SecuredNode

MATRIX = Matrix(CLIENTS)
# How many nodes the cluster has. The clients' matrix passes with three, too, and so do the tests in which nodes are
# killed.
NODES = int(os.environ.get("OTTLA_NODES", "1"))
# `make test` runs the part "basic": librdkafka and Java in these files. `make test-all` adds the part "rest".
PART = os.environ.get("OTTLA_PART")
BASIC_CLIENTS = ("confluent-kafka", "kcat", "java")
BASIC_FILES = (
    "produce",
    "read",
    "groups",
    "admin_client",
    "transaction",
    "librdkafka",
    "own_client",
    "several_nodes",
    "inject",
)
SETTINGS = {"group.share.min.record.lock.duration.ms": 1000}


class Embedded:
    """Makes a cluster of the Python package look like a node to the tests."""

    credentials = None

    def __init__(self, cluster):
        addresses = cluster.bootstrap_servers.split(",")
        self.cluster = cluster
        self.data = cluster.data_directory
        self.brokers = {Node.id: addresses[0]} if NODES == 1 else dict(enumerate(addresses, 1))
        self.address = addresses[0]

    def folder(self, topic=None, partition=0):
        return (
            self.data
            if NODES == 1
            else self.data / f"node-{self.cluster.leader(topic, partition).number if topic else 1}"
        )


@pytest.fixture(scope="session")
def ottla_cluster():
    """Overrides the package's fixture: the tests here expect a certain node id."""
    import ottla  # installed if the fixture exists

    with ottla.Cluster(nodes=NODES, node_id=Node.id if NODES == 1 else None, settings=SETTINGS) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def node(request, tmp_path_factory):
    """What clients speak to: the Python package's cluster, or `ottla node` if the package is not installed or the node
    is secure.
    """
    if request.config.pluginmanager.hasplugin("ottla") and not SECURE:
        cluster = request.getfixturevalue("ottla_cluster")
        yield Embedded(cluster)
    else:
        with contextlib.closing(
            (SecuredNode if SECURE else Node)(tmp_path_factory.mktemp("node") / "data", SETTINGS)
        ) as node:
            yield node


@pytest.fixture(scope="session")
def jars():
    try:
        return fetched.get("tools", again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))


@pytest.fixture(scope="session")
def confluent():
    """The module confluent_kafka."""
    try:
        sys.path.append(str(fetched.get("python", again=False)))
    except fetched.Missing as missing:
        pytest.skip(str(missing))
    import confluent_kafka as module
    import confluent_kafka.admin

    return module


@pytest.fixture(scope="session")
def drivers(node):
    """Name -> driver."""
    with started(node.address, node.credentials, BASIC_CLIENTS if PART == "basic" else CLIENTS) as drivers:
        yield drivers


def there(driver):
    driver.start()  # starts it again if it got stuck
    if driver.missing:
        pytest.skip(driver.missing)
    return driver


@pytest.fixture
def client(request, drivers):
    """The driver of the client that the test is run with."""
    return there(drivers[request.param])


@pytest.fixture
def referee(drivers):
    """The client that checks what others write, and writes what others read."""
    return there(drivers[REFEREE])


@pytest.fixture
def other(client, referee, drivers):
    """Another client than the one under test, which acts beside it."""
    return there(drivers[STAND_IN]) if client is referee else referee


@pytest.fixture
def standalone_settings():
    """Settings of `standalone`, in addition to those of every node."""
    return {}


@pytest.fixture
def standalone(tmp_path, standalone_settings):
    """A node for one test, in its own process so that it can be killed. Or three, which are killed in turn."""
    with contextlib.closing((Node if NODES == 1 else Nodes)(tmp_path / "data", standalone_settings)) as node:
        yield node


@pytest.fixture
def standalone_referee(standalone):
    """The referee, connected to that node."""
    with contextlib.closing(Driver(CLIENTS[REFEREE], standalone.address)) as driver:
        yield there(driver)


@pytest.fixture
def topic(request):
    """A new topic's name, derived from the test's. The test creates the topic itself."""
    return "".join(letter if letter.isalnum() else "-" for letter in request.node.name.removeprefix("test_"))


def pytest_configure(config):
    if SECURE and NODES != 1:
        raise pytest.UsageError("OTTLA_SECURE=1 runs one node; expects no OTTLA_NODES")
    config.addinivalue_line("markers", "needs(*words): what a client must offer for the test to be run with it")
    config.addinivalue_line("markers", "each(name, *values): run with each value that the client offers")


def pytest_generate_tests(metafunc):
    if "client" in metafunc.fixturenames:
        MATRIX.parametrize(metafunc)


def is_selected(item):
    has_client = "client" in item.fixturenames
    if SECURE and not has_client and item.path.name != "transaction_test.py":
        return False  # only drivers know how to authenticate
    is_basic = item.path.stem.removesuffix("_test") in BASIC_FILES
    is_basic = is_basic and (not has_client or item.callspec.params["client"] in BASIC_CLIENTS)
    return {None: True, "basic": is_basic, "rest": not is_basic}[PART]


def pytest_collection_modifyitems(config, items):
    config.hook.pytest_deselected(items=[item for item in items if not is_selected(item)])
    items[:] = filter(is_selected, items)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    outcome = yield
    if "client" in getattr(item, "fixturenames", ()):
        MATRIX.note(item, outcome.get_result())


def pytest_terminal_summary(terminalreporter):
    MATRIX.print(terminalreporter)
