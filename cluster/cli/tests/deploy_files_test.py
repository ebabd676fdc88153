"""The files in cluster/deploy and their pages agree with the sources. `make test-packages` runs the real tools."""

import json
import pathlib
import re

import pytest

ROOT = pathlib.Path(__file__).parents[3]
RULES, DASHBOARD = "cluster/deploy/monitoring/alerts.yml", "cluster/deploy/monitoring/dashboard.json"
RUNBOOK = "docs/operating/runbook.md"
METRIC = r"\b(?:ottla|process)_[a-z_]+"


def read(path):
    return (ROOT / path).read_text()


@pytest.mark.parametrize("path", [RULES, DASHBOARD, RUNBOOK, "docs/reference/jmx.md", "docs/operating/backups.md"])
def test_a_file_names_only_metrics_that_exist(path):
    sources = read("cluster/server/node/process_metrics.cc") + read("cluster/cli/admin/backup_metrics.cc")
    sources += "".join(read(file) for file in ROOT.glob("core/broker/**/*.cc") if not file.match("*_test*.cc"))
    known = set(re.findall(f'"({METRIC})"', sources))
    named = {re.sub("(?<=_seconds)_(bucket|sum|count)$", "", name) for name in re.findall(METRIC, read(path))}
    assert named and named - known == set()


def test_each_alert_has_its_section_in_the_runbook():
    """The page of problems explains the alerts for conditions."""
    alerts = re.findall(r"- alert: (\w+)\n(?! +expr: ottla_condition)", read(RULES))
    assert alerts and re.findall(r"^## (Ottla\w+)$", read(RUNBOOK), re.M) == alerts


def test_the_panels_of_the_dashboard_have_their_own_ids_and_places():
    panels = json.loads(read(DASHBOARD))["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels)
    places = [panel["gridPos"] for panel in panels]
    cells = [(at["x"] + x, at["y"] + y) for at in places for x in range(at["w"]) for y in range(at["h"])]
    assert len(set(cells)) == len(cells)


def test_the_chart_has_the_version_of_the_program():
    version = re.search(r"project\(ottla VERSION (\S+)", read("CMakeLists.txt"))[1]
    assert re.findall(r"^(?:version|appVersion): (.*)", read("cluster/deploy/chart/Chart.yaml"), re.M) == [version] * 2
