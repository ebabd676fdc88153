import secrets

import ottla
import pytest
from driver import Driver


@pytest.fixture(scope="module")
def driver():
    made = Driver()
    yield made
    made.close()


@pytest.fixture(scope="module")
def shared_cluster():
    with ottla.Cluster(group_initial_rebalance_delay_ms=0) as made:
        yield made


@pytest.fixture(scope="module")
def kafka(shared_cluster):
    with ottla.connect(shared_cluster.bootstrap_servers, linger_ms=0) as connection:
        yield connection


@pytest.fixture
def name():
    """For a topic of this test alone."""
    return f"topic-{secrets.token_hex(4)}"
