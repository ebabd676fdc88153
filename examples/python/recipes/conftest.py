"""Five applications with a bug each, which docs/guides/recipes.md explains.

Each test runs twice: it fails with the bug, and passes with the fix.
"""

import ottla
import pytest


@pytest.fixture
def ottla_cluster():
    with ottla.Cluster(nodes=3) as cluster:
        cluster.create_topic("orders")
        cluster.create_topic("invoices")
        cluster.wait()
        yield cluster


@pytest.fixture(params=["bug", "fix"])
def fixed(request):
    return request.param == "fix"
