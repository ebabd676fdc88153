"""What the suites with targets share: how a scenario runs, how a target is judged, and the tables of the report.

A scenario is a function whose docstring is its description in the report. It gives its figures to `note()`.
"""

import contextlib
import dataclasses
import inspect
import os
import statistics
import time
import traceback

import measure
import report
from peers import BenchError
from report import table

RATIO_LABELS = {  # of the figures that `compare` notes
    "ratio": "ratio of CPU, median",
    "ratio_low": "lowest ratio",
    "ratio_high": "highest ratio",
    "cpu_per_gb": "broker CPU, s/GB",
    "base_cpu_per_gb": "CPU of what it is compared with, s/GB",
}


class Notes:
    """Takes the figures of a scenario, and prints each at once. None is a figure that the nodes do not give."""

    def __init__(self, scenario, labels):
        self.scenario, self.labels = scenario, labels

    def __call__(self, **figures):
        self.scenario["figures"] |= figures
        for key, value in figures.items():
            print(f"    {self.labels[key]}: {show(value)}", flush=True)


def attempt(bench, function, size, *arguments, name=None, within=contextlib.nullcontext):
    """Runs a scenario. If it fails, it keeps the figures that it has, and the suite goes on."""
    series = name or function.__name__.replace("_", "-")
    name = f"{series}-{size}" if size else series
    if not bench.only.search(name):
        return
    description = " ".join(inspect.getdoc(function).split())
    scenario = {"name": name, "series": series, "size": size, "description": description, "figures": {}}
    print(name, flush=True)
    began, note = time.monotonic(), Notes(scenario, bench.suite.REPORT.labels)
    try:
        with within(note):
            function(note, *arguments)
    except Exception as error:
        what = str(error) if isinstance(error, BenchError) else traceback.format_exc(-3)
        scenario["failure"] = "\n".join([what, *getattr(error, "last_lines", [])])
        print(f"    FAILED: {scenario['failure']}", flush=True)
    bench.add(scenario | {"seconds": time.monotonic() - began})


def note_ratios(note, own, other):
    ratios = [own_figure / other_figure for own_figure, other_figure in zip(own, other)]
    note(ratio=statistics.median(ratios), ratio_low=min(ratios), ratio_high=max(ratios))


def compare(note, bench, subject, base, window):
    """Notes the ratio of CPU for each GB. Each round has a window of both, and gives one ratio."""
    note.scenario["samples"] = samples = measure.alternate([subject, base], window, bench.effort)
    own, other = ([sample["cpu_seconds_per_gb"] for sample in samples[peer.name]] for peer in (subject, base))
    note_ratios(note, own, other)
    note(cpu_per_gb=statistics.median(own), base_cpu_per_gb=statistics.median(other))
    return samples[subject.name]


@dataclasses.dataclass(frozen=True)
class Target:
    """The worst of some figures, at the largest size that each series has, may be `bound` at most."""

    text: str
    series: list
    keys: list
    bound: float
    size: int = 0  # at which it must hold
    is_growth: bool = False  # the figure is the factor from the second largest size to the largest

    def judge(self, results):
        """The figure, the name of its scenario, and the verdict."""
        runs = [found for series in self.series if (found := of_series(results, series))]
        figures = [(self.figure(found), found[-1]) for found in runs]
        value, worst = max(
            (pair for pair in figures if pair[0] is not None), key=lambda pair: pair[0], default=(None, None)
        )
        if failed := [scenario for _, scenario in figures if "failure" in scenario]:
            return "", failed[0]["name"], "**failed**"
        if value is None:
            return "", "", "**missing**" if runs else "not measured"
        if value > self.bound:
            verdict = "**missed**"
        elif len(runs) < len(self.series) or any(value is None for value, _ in figures):
            verdict = "met in the part that was measured"
        else:
            verdict = (
                "met"
                if all((scenario["size"] or 0) >= self.size for _, scenario in figures)
                else "met at a smaller size"
            )
        own = worst["figures"]
        spread = f" ({show(own['ratio_low'])}–{show(own['ratio_high'])})" if self.keys == ["ratio"] else ""
        return show(value) + spread, worst["name"], verdict

    def figure(self, scenarios):
        worst = []
        for scenario in scenarios[-1 - self.is_growth :]:
            values = [scenario["figures"].get(key) for key in self.keys]
            if None in values:
                return None
            worst.append(max(values))
        if self.is_growth:
            return worst[1] / max(worst[0], 1) if len(worst) == 2 else None
        return worst[0]


def show(value):
    return "missing" if value is None else f"{value:,}" if isinstance(value, int) else report.number(value)


def of_series(results, *series):
    found = [scenario for scenario in results["scenarios"] if scenario["series"] in series]
    return sorted(found, key=lambda scenario: (series.index(scenario["series"]), scenario["size"] or 0))


def targets_table(results, targets):
    rows = []
    for target in targets:
        figure, name, verdict = target.judge(results)
        name = name or (target.series[0] if len(target.series) == 1 else "")
        rows.append([target.text, name and f"`{name}`", verdict, figure, show(target.bound)])
    return table(["target", "worst scenario", "verdict", "measured", "at most"], rows, 3)


def series_parts(scenarios, labels, names_commits):
    keys = list(dict.fromkeys(key for scenario in scenarios for key in scenario["figures"]))
    rows = [
        [labels[key], *(show(scenario["figures"][key]) if key in scenario["figures"] else "" for scenario in scenarios)]
        for key in keys
    ]
    if any("checkpoint_seconds" in scenario for scenario in scenarios):
        rows.append(["checkpoint interval, s", *(show(scenario.get("checkpoint_seconds")) for scenario in scenarios)])
    if names_commits:
        rows.append(["commit", *(scenario["commit"] for scenario in scenarios)])
    yield scenarios[-1]["description"]
    if rows:
        yield table(["", *(f"`{scenario['name']}`" for scenario in scenarios)], rows)
    for scenario in scenarios:
        if scenario.get("seen"):
            yield f"Seen in `{scenario['name']}`: {', '.join(scenario['seen'])}."
        if "failure" in scenario:
            yield f"**`{scenario['name']}` has failed:**"
            yield f"```text\n{scenario['failure'].strip()}\n```"


class Report:
    """A section has a title, a chart or None, and tables. A table has the scenarios of some series.

    The parts that `overview(results)` returns follow the targets. `draw(results, folder)` writes the charts.
    """

    def __init__(self, labels, targets, sections, name=None, overview=lambda _: [], draw=lambda *_: None):
        self.labels, self.targets, self.sections = RATIO_LABELS | labels, targets, sections
        self.name, self.overview, self.draw = name, overview, draw

    def write(self, results, folder):
        (folder / "report.md").write_text(self.render(results, folder), encoding="utf-8")
        self.draw(results, folder)

    def render(self, results, folder):
        suite, scenarios = results["suite"], results["scenarios"]
        names_commits = len({scenario["commit"] for scenario in scenarios}) > 1
        dates = " and ".join(sorted({scenario["date"] for scenario in scenarios}))
        minutes = sum(scenario["seconds"] for scenario in scenarios) / 60
        warnings = {}
        for scenario in scenarios:
            for note in scenario["notes"]:
                warnings.setdefault(note, []).append(f"`{scenario['name']}`")
        parts = [
            "<!-- Generated by `make bench` from results.json. -->",
            f"# {self.name or suite.capitalize()} report",
            f"Suite `{suite}`, measured on {dates} in {minutes:.1f} minutes. The machine: "
            f"{results['machine']}. Nodes and clients share it, and use loopback. "
            f"[The method]({os.path.relpath(report.METHOD, folder)}#the-suite-{suite}) says what is measured and "
            "what is not, and [results.json](results.json) has every figure. "
            + (
                "The tables name the commit of each scenario."
                if names_commits
                else f"The commit is {scenarios[0]['commit']}."
            ),
            *(
                f"> [!WARNING]\n> {note}"
                + (f" This concerns {', '.join(names)}." if len(names) < len(scenarios) else "")
                for note, names in warnings.items()
            ),
            "## Targets",
            "A scenario's name ends with its size. A target is judged by its worst figure at the largest size.",
            targets_table(results, self.targets),
            *self.overview(results),
        ]
        for title, chart, tables in self.sections:
            if found := [some for series in tables if (some := of_series(results, *series))]:
                parts += [f"## {title}", *([f"![Chart of the tables below]({chart})"] if chart else [])]
                for some in found:
                    if len(tables) > 1:
                        parts.append(f"### `{some[0]['series']}`")
                    parts += series_parts(some, self.labels, names_commits)
        return report.join(parts)
