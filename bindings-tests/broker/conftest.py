"""The fixtures of this folder: a node, the clients that speak to it, and the matrix that is printed at the end."""

import contextlib
import pathlib
import sys

import ottla
import pytest
import suite
from harness import fetched
from harness.clients import CLIENTS, REFEREE, STAND_IN, Driver, drivers_of, there
from harness.fleet import StaticFleet
from harness.matrix import Matrix
from harness.node import Node
from harness.secured import SecureNode

MATRIX = Matrix(CLIENTS)
HERE = pathlib.Path(__file__).parent
# `make test` runs these files with the referee, which is librdkafka. All other tests of this folder are slow.
QUICK_FILES = (
    "produce",
    "read",
    "groups",
    "admin_client",
    "transaction",
    "librdkafka",
    "own_client",
    "several_nodes",
    "inject",
    "messages",
)
SECURITY_FILES = ("certificates", "sasl", "authorization", "secure", "tokens", "oauth")
NODE_ID = 7
SETTINGS = {"group.share.min.record.lock.duration.ms": 1000}


class Embedded:
    """Makes a cluster of the Python package look like a node to the tests."""

    credentials = None

    def __init__(self, cluster):
        addresses = cluster.bootstrap_servers.split(",")
        self.cluster = cluster
        self.data = cluster.data_directory
        self.brokers = {NODE_ID: addresses[0]} if len(addresses) == 1 else dict(enumerate(addresses, 1))
        self.address = addresses[0]

    def data_of(self, topic=None, partition=0):
        """The data directory of the partition's leader; without a topic, that of any node."""
        return (
            self.data
            if len(self.brokers) == 1
            else self.data / f"node-{self.cluster.leader(topic, partition).number if topic else 1}"
        )


class Secured(SecureNode):
    """Gives a secure node the interface of `Embedded`."""

    @property
    def brokers(self):
        return {self.id: self.address}

    def data_of(self, topic=None, partition=0):
        return self.data


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """What clients speak to: the Python package's cluster with --nodes nodes, or `ottla node` with --secure."""
    if suite.options.secure:
        with Secured(tmp_path_factory.mktemp("node"), SETTINGS | {"node.id": NODE_ID}) as node:
            yield node
    else:
        nodes = suite.options.nodes
        with ottla.Cluster(nodes=nodes, node_id=NODE_ID if nodes == 1 else None, settings=SETTINGS) as cluster:
            yield Embedded(cluster)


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


@pytest.fixture(scope="module")
def drivers(node):
    """Name -> driver."""
    with drivers_of(node) as drivers:
        yield drivers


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
    kind = Node if suite.options.nodes == 1 else StaticFleet
    with kind(tmp_path / "node", standalone_settings) as node:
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


def pytest_generate_tests(metafunc):
    if "client" in metafunc.fixturenames:
        MATRIX.parametrize(metafunc)


def is_quick(item):
    parameters = item.callspec.params.values() if hasattr(item, "callspec") else ()
    clients = {value for value in parameters if isinstance(value, str) and value in CLIENTS}
    return clients <= {REFEREE} and item.path.stem.removesuffix("_test") in QUICK_FILES


def can_authenticate(item):
    """Only drivers know how to."""
    return "client" in item.fixturenames or item.path.name == "transaction_test.py"


@pytest.hookimpl(tryfirst=True)  # before -m looks at the markers
def pytest_collection_modifyitems(config, items):
    for item in items:
        if HERE in item.path.parents and not is_quick(item):
            item.add_marker(pytest.mark.slow)
            if item.path.stem.removesuffix("_test") in SECURITY_FILES:
                item.add_marker(pytest.mark.security)
    if suite.options.secure:
        suite.deselect(config, items, lambda item: not can_authenticate(item))


def pytest_itemcollected(item):
    if "client" in item.fixturenames:
        MATRIX.label(item)


def pytest_runtest_logreport(report):
    MATRIX.note(report)


def pytest_terminal_summary(terminalreporter):
    MATRIX.print(terminalreporter)
