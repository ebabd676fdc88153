"""Fixtures for the tests of the Python package.

The tests use the installed package, in the environment that `make test` makes.
"""

import os
import re
import secrets

import ottla
import pytest
from helpers import Script


@pytest.fixture
def script(temporary):
    started = []

    def start(text, *options):
        started.append(Script(text, *options))
        return started[-1]

    yield start
    for child in started:
        if child.process.poll() is None:
            child.process.kill()
            child.process.communicate()


@pytest.fixture
def temporary(tmp_path_factory, monkeypatch):
    """The folder in which clusters create their temporary directories during this test."""
    folder = tmp_path_factory.mktemp("tmp")  # short, because the path of a socket in it has at most 108 bytes
    monkeypatch.setenv("TMPDIR", str(folder))
    return folder


@pytest.fixture(scope="module")
def servers():
    """What the tests of the client connect to: a cluster in this process, or that at OTTLA_BOOTSTRAP, which may be
    Apache Kafka.
    """
    if "OTTLA_BOOTSTRAP" in os.environ:
        yield os.environ["OTTLA_BOOTSTRAP"]
        return
    # A member gets its assignment with its next heartbeat.
    settings = {
        "group.consumer.min.heartbeat.interval.ms": 50,
        "group.consumer.heartbeat.interval.ms": 50,
        "group.initial.rebalance.delay.ms": 0,
        "group.share.min.record.lock.duration.ms": 1000,
    }
    with ottla.Cluster(settings=settings) as cluster:
        yield cluster.bootstrap_servers


@pytest.fixture(scope="module")
def kafka(servers):
    with ottla.connect(servers) as connection:
        yield connection


@pytest.fixture
def pyplot():
    """matplotlib without a window. The test's figures are closed after it."""
    pyplot = pytest.importorskip(
        "matplotlib.pyplot", reason="matplotlib could not be fetched: the package registry does not answer"
    )
    pyplot.switch_backend("Agg")
    yield pyplot
    pyplot.close("all")


@pytest.fixture
def name(request):
    """For a topic or group of this test alone, also if the cluster has seen these tests before."""
    return f"{re.sub('[^a-z0-9]+', '-', request.node.name.lower()).strip('-')[:200]}-{secrets.token_hex(3)}"
