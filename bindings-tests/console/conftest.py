import ottla
import pytest
from consoles import Api, Tab, chromium


@pytest.fixture(scope="module")
def cluster():
    with ottla.Cluster(nodes=3) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def api(cluster):
    return Api(cluster.console().url)


@pytest.fixture(scope="module")
def browser():
    with chromium() as browser:
        yield browser


@pytest.fixture
def open_tab(browser):
    """Opens tabs, and fails the test if one of them has had a problem."""
    tabs = []

    def open_one(url, **options):
        tabs.append(Tab(browser, url, **options))
        return tabs[-1]

    yield open_one
    for tab in tabs:
        tab.context.close()
    assert [problem for tab in tabs for problem in tab.problems] == []
