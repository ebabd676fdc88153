"""Fixtures for the tests of connectors. `make test-connectors` installs PostgreSQL and the libraries, and runs them."""

import importlib.util
import itertools
import os

import ottla
import pytest
from harness import s3
from harness.postgres import PASSWORD, Postgres

# These tests run in build/connectors-env, which has the drivers.
collect_ignore_glob = [] if importlib.util.find_spec("psycopg") else ["*"]
os.environ["PGPASSWORD"] = PASSWORD
_numbers = itertools.count()


@pytest.fixture
def cluster():
    with ottla.Cluster(group_initial_rebalance_delay_ms=0, group_min_session_timeout_ms=1000) as cluster:
        yield cluster


@pytest.fixture
def kafka(cluster):
    with ottla.connect(cluster.bootstrap_servers) as connection:
        yield connection


@pytest.fixture
def other(cluster):
    """A second connection, as that of another process."""
    with ottla.connect(cluster.bootstrap_servers) as connection:
        yield connection


@pytest.fixture(scope="module")
def postgres():
    with Postgres() as server:
        yield server


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch, s3.bucket("lake", tmp_path_factory.mktemp("s3"), patch):
        yield


@pytest.fixture
def url(request, tmp_path, monkeypatch):
    """Of a target in a folder, such as "delta" or "delta+s3"."""
    system, _, place = request.param.partition("+")
    if not place:
        return f"{system}+{tmp_path}/the lake/orders"
    if place == "s3":
        request.getfixturevalue("store")
    folder = f"s3://lake/{tmp_path.name}" if place == "s3" else str(tmp_path)
    if system != "iceberg":
        return f"{system}+{folder}/orders"
    monkeypatch.setenv("PYICEBERG_CATALOG__PROD__URI", f"sqlite:///{tmp_path}/catalog.db")
    monkeypatch.setenv("PYICEBERG_CATALOG__PROD__WAREHOUSE", folder)
    return "iceberg+catalog://prod/sales/orders"


class Database:
    """An empty database. Calling it runs statements, and returns the rows of the last one."""

    def __init__(self, server, name):
        self.server, self.name, self.url = server, name, server.url(name)

    def connect(self, **options):
        import psycopg

        return psycopg.connect(self.url, **options)

    def __call__(self, sql, parameters=None):
        with self.connect(autocommit=True) as db:
            cursor = db.execute(sql, parameters)
            while cursor.nextset():
                pass
            return cursor.fetchall() if cursor.description else None


@pytest.fixture
def db(postgres):
    name = f"shop{next(_numbers)}"
    postgres.psql(f"CREATE DATABASE {name}")
    yield Database(postgres, name)
    ours = f"FROM pg_replication_slots WHERE database = '{name}'"  # the server has only ten slots
    postgres.psql(f"ALTER DATABASE {name} ALLOW_CONNECTIONS false")
    postgres.psql(f"SELECT pg_terminate_backend(active_pid, 5000) {ours}; DROP DATABASE {name} WITH (FORCE)")
