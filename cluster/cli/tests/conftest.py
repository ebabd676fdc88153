import contextlib

import pytest
from harness.fleet import Fleet, StaticFleet
from harness.node import Node


@pytest.fixture
def node(tmp_path, request):
    """Starts a node with settings such as "num.partitions=2"."""

    def start(*settings, before=()):
        it = Node(tmp_path, dict(setting.split("=", 1) for setting in settings), before)
        request.addfinalizer(it.kill)
        return it.start()

    return start


@pytest.fixture
def fleet(tmp_path, request):
    """Makes a Fleet, which the test starts."""

    def make(*arguments, **options):
        nodes = Fleet(tmp_path, *arguments, **options)
        request.addfinalizer(nodes.close)
        return nodes

    return make


@pytest.fixture
def three(request, tmp_path):
    """Three running nodes. An indirect parameter gives them more settings."""
    with contextlib.closing(StaticFleet(tmp_path, getattr(request, "param", None))) as nodes:
        yield list(nodes.start())
