"""Fixtures for the tests of SQL. They use the installed package, in the environment that `make test` makes."""

import os

import ottla
import pytest

SETTINGS = {
    "group.min.session.timeout.ms": 1000,
    "log.cleaner.backoff.ms": 50,
    # A member gets its assignment with its next heartbeat.
    "group.consumer.min.heartbeat.interval.ms": 50,
    "group.consumer.heartbeat.interval.ms": 50,
    "group.initial.rebalance.delay.ms": 0,
}


@pytest.fixture
def servers():
    """A cluster for this test alone, so that it may use any name.

    With OTTLA_BOOTSTRAP it is that cluster, which may be Apache Kafka. Nobody else may use it meanwhile: the topics
    that appear during a test are deleted after it.
    """
    if "OTTLA_BOOTSTRAP" not in os.environ:
        with ottla.Cluster(settings=SETTINGS) as cluster:
            yield cluster.bootstrap_servers
        return
    with ottla.connect(os.environ["OTTLA_BOOTSTRAP"]) as connection:
        before = set(connection.topics())
        yield os.environ["OTTLA_BOOTSTRAP"]
        for topic in set(connection.topics()) - before:
            connection.delete_topic(topic, missing_ok=True)


@pytest.fixture
def kafka(servers):
    with ottla.connect(servers) as connection:
        yield connection


@pytest.fixture
def other(servers):
    """A second connection, which shares nothing with `kafka` but the cluster, as that of another process."""
    with ottla.connect(servers) as connection:
        yield connection
