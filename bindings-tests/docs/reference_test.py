"""The pages of docs/reference agree with their sources. `make docs-update` regenerates them.

core/foundation/model/tests/pages_test.cc makes settings.md and errors.md, and
../broker/security/authorization_test.py makes acls.md.
The site fills the Python pages from the docstrings; site_test.py checks that they have the members of each class.
"""

import importlib
import pkgutil
import re

import pytest
import reference_c
import reference_cli
import reference_kafka
import reference_picture
import reference_problems
import reference_suite
import suite
from pages import ROOT

REFERENCE = ROOT / "docs/reference"
PUBLIC_MODULES = (
    "",
    ".aio",
    ".cluster",
    ".connection",
    ".connectors",
    ".errors",
    ".plot",
    ".pytest_plugin",
    ".simulation",
    ".testcontainers",
)


def assert_current(name, source, generator, text):
    head = f"<!-- Generated from {source} by bindings-tests/docs/{generator.__name__}.py.\n"
    page = f"{head}To update: make docs-update -->\n\n{text}"
    if suite.options.update:
        (REFERENCE / name).write_text(page)
    assert (REFERENCE / name).read_text() == page, f"{name} is stale: run `make docs-update`"


def headings(name):
    return set(re.findall(r"^### `(\w+)`$", (REFERENCE / name).read_text(), re.M))


def test_the_c_page_is_current_and_has_every_exported_symbol():
    assert_current("c.md", "capi/ottla.h and capi/ottla.hpp", reference_c, reference_c.render())
    exported = set(re.findall(r"^ +(ottla_\w+);", (ROOT / "capi/ottla.map").read_text(), re.M))
    assert exported and exported <= headings("c.md")


@pytest.mark.thorough
def test_the_command_line_page_is_current():
    pytest.importorskip("ottla", reason="the Python package, which has `ottla sim`, is not installed")
    assert_current("cli.md", "each command's help", reference_cli, reference_cli.render(reference_kafka.PROGRAM))


def test_the_metrics_page_is_current_and_has_every_metric_of_the_sources(tmp_path):
    assert_current("metrics.md", "the metrics of three nodes", reference_kafka, reference_kafka.metrics(tmp_path))
    sources = [*(ROOT / "core/broker").rglob("*.cc"), *(ROOT / "cluster").rglob("*metrics*.cc")]
    sources.remove(ROOT / "cluster/cli/admin/backup_metrics.cc")  # no node serves these
    text = "".join(path.read_text() for path in sources if "tests" not in path.parts[len(ROOT.parts) :])
    assert set(re.findall(r'"((?:ottla|process)_\w+)"', text)) == headings("metrics.md")


def test_the_apis_page_is_current(tmp_path):
    assert_current("apis.md", "a node's ApiVersions response", reference_kafka, reference_kafka.apis(tmp_path / "data"))


def test_the_page_of_problems_and_their_alert_rules_are_current():
    assert_current("problems.md", "conditions.inc and diagnoses.inc", reference_problems, reference_problems.render())
    rules = reference_problems.render_rules()
    if suite.options.update:
        reference_problems.RULES.write_text(rules)
    assert reference_problems.RULES.read_text() == rules, "the alert rules are stale: run `make docs-update`"


@pytest.mark.thorough
def test_the_clients_page_is_current():
    assert_current("clients.md", "the tests in bindings-tests/broker", reference_kafka, reference_kafka.clients())


def test_the_page_of_kafkas_tests_is_current_and_the_readme_has_its_figure():
    assert_current(
        "kafka-tests.md", "bindings-tests/broker/apache/shim/suite.toml", reference_suite, reference_suite.render()
    )
    assert reference_suite.figure() in " ".join((ROOT / "README.md").read_text().split())


def test_the_picture_of_the_front_page_is_current():
    assert_current("../failover.svg", "docs/tools/failover.md", reference_picture, reference_picture.render())


def test_the_python_pages_have_every_public_name():
    pytest.importorskip("ottla", reason="the Python package is not installed")
    public = {path.stem for path in (ROOT / "python/ottla").glob("[a-z]*.py")} | {"connectors"}
    assert public == {name[1:] for name in PUBLIC_MODULES if name}
    pages = "".join(path.read_text() for path in (REFERENCE / "python").glob("*.md"))
    modules = [importlib.import_module("ottla" + name) for name in PUBLIC_MODULES]
    shown = [pkgutil.resolve_name(path) for path in re.findall(r"^::: (\S+)", pages, re.M)]
    names = {f"{module.__name__}.{name}": getattr(module, name) for module in modules for name in module.__all__}
    assert [name for name, value in names.items() if not any(value is documented for documented in shown)] == []
