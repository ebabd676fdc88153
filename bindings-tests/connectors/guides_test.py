"""The pages, the notebook and the example that need PostgreSQL or the connectors' libraries do what they show."""

import dataclasses
import os
import subprocess
import sys

import ottla
import pytest
from harness import postgres
from ottla.connectors import options
from ottla.sql import metrics
from suite import PROGRAM, ROOT

sys.path += [str(ROOT / "bindings-tests" / folder) for folder in ("docs", "notebooks")]

import notebooks_test  # noqa: E402
import pages  # noqa: E402
import runner  # noqa: E402

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def postgres_is_installed(monkeypatch):
    monkeypatch.setenv("PATH", str(postgres.programs()), prepend=os.pathsep)


@pytest.mark.parametrize("page", [it for it in pages.all_pages() if it.needs_connectors], ids=lambda page: page.name)
def test_a_page_does_what_it_shows(page, tmp_path):
    runner.run_page(page, tmp_path)


@pytest.mark.parametrize("path", notebooks_test.WITH_CONNECTORS, ids=lambda path: path.stem)
def test_a_notebook_shows_what_is_stored_in_it(path):
    notebooks_test.check_notebook(path)


def test_the_example_keeps_a_delta_table_equal_to_a_join():
    example = [sys.executable, ROOT / "examples/python/postgres_to_delta.py"]
    done = subprocess.run(example, capture_output=True, text=True, timeout=180)
    assert (done.returncode, done.stderr, done.stdout.count("has the same")) == (0, "", 4)


@pytest.mark.filterwarnings("ignore:.*max_slot_wal_keep_size")
def test_connectors_need_only_the_documented_acls(db, tmp_path):
    acls = [
        ("topic", "_ottla_sql*", "create read write delete"),
        ("group", "_ottla_sql*", "read delete"),
        ("transactional-id", "_ottla_sql*", "write"),
        ("topic", "orders", "create write read describe-configs"),
    ]
    db("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)")
    with ottla.Cluster(secure=True) as cluster:
        admin = ["--bootstrap-server", cluster.bootstrap_servers, "--command-config", cluster.config]
        allows = [["acl", "allow", "etl", it, kind, name] for kind, name, words in acls for it in words.split()]
        for words in [["user", "add", "etl"], *allows]:
            subprocess.run([PROGRAM, *words, *admin], cwd=tmp_path, check=True, capture_output=True)
        with ottla.connect(config=tmp_path / "etl.properties") as kafka:
            source, seen = kafka.source(db.url, "orders"), []
            source.wait()
            db("TRUNCATE orders")
            source.wait()
            sink = kafka.sink("orders", seen.extend)
            sink.wait()
            assert [(row.id, row["_deleted"]) for row in seen] == [(1, False), (1, True)]
            assert cluster.subject("orders-value").versions() == [1]
            sink.drop()
            source.drop()


def test_the_reference_has_every_option_status_field_and_metric():
    names = {name for kind in options._OPTIONS.values() for name in kind}
    names |= {field.name for field in dataclasses.fields(ottla.connectors.Status)}
    names |= {f"ottla_connector_{name}" for name, *_ in metrics._METRICS.values()}
    assert names - set(pages.Page("docs/reference/connectors.md").spans()) == set()
