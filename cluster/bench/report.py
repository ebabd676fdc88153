"""Turns the results of a benchmark into report.md and a chart: `python report.py DIRECTORY` does it again."""

import contextlib
import dataclasses
import importlib
import json
import os
import pathlib
import statistics
import sys
import textwrap

METHOD = pathlib.Path(__file__).parents[2] / "docs/internals/benchmark.md"
SUBJECT, FLOOR = "Ottla", "floor"
REPLICATED = "replicated"  # Ottla without syncs, beside Ottla with them
FLOOR_OF_LEADERS = "floor, three leaders"
NO_THREADS = "no network threads"  # Ottla without them, beside Ottla with them
COLOURS = {SUBJECT: "#0f8b8d", FLOOR: "#c9ced6", REPLICATED: "#87c5c6"}
OTHER_COLOUR = "#5b6472"
WAITING_MAX = {"rate": 2.0, "latency": 0.1}  # a broker's threads that wait for a core, on average
STOLEN_MAX = 0.1  # of the cores' time, by the hypervisor


@dataclasses.dataclass(frozen=True)
class Metric:
    label: str
    unit: str
    more_is_better: bool = False
    load: str = ""  # a key of WAITING_MAX, if waiting for a core distorts it
    is_compared: bool = True  # or it only shows the conditions of a window


METRICS = {
    "mb_per_second": Metric("throughput", "MB/s", True, "rate"),
    "cpu_seconds_per_gb": Metric("broker CPU", "s/GB"),
    "loops_seconds_per_gb": Metric("event loops' CPU", "s/GB"),
    "consumed_percent": Metric("consumed", "%", is_compared=False),
    "busiest_percent": Metric("busiest thread", "% of a core", is_compared=False),
    "machine_percent": Metric("machine", "% busy", is_compared=False),
    "from_disk_percent": Metric("read from the disk", "%", is_compared=False),
    "commits_per_second": Metric("commits", "per second", True, "rate"),
    "cpu_us_per_commit": Metric("broker CPU", "µs/commit"),
    "p50_ms": Metric("median latency", "ms", load="latency"),
    "p99_ms": Metric("99th percentile", "ms", load="latency"),
    "mean_ms": Metric("mean latency", "ms", load="latency"),
    "start_ms": Metric("start time", "ms", load="rate"),
    "resident_mb": Metric("memory", "MB"),
    "pause_ms": Metric("longest pause", "ms", load="latency"),
    "sent_per_second": Metric("send", "thousand records/s", True),
    "read_per_second": Metric("read", "thousand records/s", True),
    "session_ms": Metric("whole session", "ms"),
}


def number(value):
    """With three significant digits."""
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def median_of(samples, key):
    return statistics.median(sample.get(key, 0) for sample in samples)


class Figure:
    """One metric of one peer in one scenario."""

    def __init__(self, scenario, peer, key):
        samples = scenario["samples"][peer]
        values = [sample[key] for sample in samples]
        self.peer, self.metric = peer, METRICS[key]
        self.median, self.low, self.high = statistics.median(values), min(values), max(values)
        waiting, stolen = median_of(samples, "waiting_threads"), median_of(samples, "stolen_share")
        if self.metric.load == "rate" and median_of(samples, "processes") == 1:
            waiting = 0  # one broker that saturates the machine queues its own threads, and that is its rate there
        self.is_starved = waiting > WAITING_MAX.get(self.metric.load, float("inf")) or stolen > STOLEN_MAX
        self.is_steady = scenario["warm_up"].get(peer, {"steady": True})["steady"]
        self.marks = ("†" if self.is_starved else "") + ("" if self.is_steady else "‡")

    def __str__(self):
        spread = f" ({number(self.low)}–{number(self.high)})" if self.low != self.high else ""
        return f"{number(self.median)}{self.marks}{spread}"

    def is_worse_than(self, other):
        return self.median < other.median if self.metric.more_is_better else self.median > other.median

    def overlaps(self, other):
        return self.low <= other.high and other.low <= self.high


def figures(scenario, key):
    return [Figure(scenario, peer, key) for peer, samples in scenario["samples"].items() if key in samples[0]]


def progress(scenario):
    lines = (
        f"{key}: " + ", ".join(f"{figure.peer} {figure}" for figure in figures(scenario, key))
        for key in scenario["metrics"]
    )
    return "\n    ".join([f"{scenario['name']}: {scenario['title']}", *lines])


def sections(results):
    found = {}
    for scenario in results["scenarios"]:
        found.setdefault(scenario["section"], []).append(scenario)
    return found


def table(head, rows, text_columns=1):
    rule = ["---"] * text_columns + ["--:"] * (len(head) - text_columns)
    return "\n".join("| " + " | ".join(map(str, row)) + " |" for row in [head, rule, *rows])


def losses(results):
    """Every figure in which Ottla's median is worse than that of a peer, but for the floors and Ottla itself."""
    for scenario in results["scenarios"]:
        for key in (key for key in scenario["metrics"] if METRICS[key].is_compared):
            own, *others = figures(scenario, key)
            for other in others:
                if other.peer not in (FLOOR, FLOOR_OF_LEADERS, REPLICATED, NO_THREADS) and own.is_worse_than(other):
                    what = f"{scenario['title']}: {own.metric.label}, {own.metric.unit}"
                    yield [what, other.peer + (", within the spread" if own.overlaps(other) else ""), own, other]


def render(results, folder):
    is_main = results["suite"] == "main"
    parts = [
        f"<!-- Generated by `make bench{'' if is_main else '-' + results['suite']}` from results.json. -->",
        "# Benchmark report" if is_main else f"# Benchmark report: {results['suite']}",
        f"Suite `{results['suite']}`, measured on {results['date']} in {results['minutes']:.0f} minutes. The machine: "
        f"{results['machine']}. Brokers and clients share it, and use loopback. "
        f"[The method]({os.path.relpath(METHOD, folder)}) says what is measured and what is not, and "
        "[results.json](results.json) has every sample.",
        *(f"> [!WARNING]\n> {note}" for note in results["notes"]),
        table(["program", "version"], results["versions"].items(), 2),
        "A figure is the median of its windows, followed by the lowest and the highest. The floor is no broker: it is "
        "a program that does only the system calls and checksums that every broker needs.",
        f"† The peer was starved, so the figure says more about the machine than about the peer. On average, more than "
        f"{WAITING_MAX['latency']:g} of its threads waited for a core during a latency, or more than "
        f"{WAITING_MAX['rate']:g} threads of several nodes during a throughput or a start. Or a hypervisor took over "
        f"{STOLEN_MAX:.0%} of the cores' time.",
        "‡ The JVM was still compiling or getting faster when the time for its warm-up was over.",
        "## Where Ottla loses",
    ]
    lost = list(losses(results))
    parts.append(table(["case", "to", SUBJECT, "the other"], lost, 2) if lost else "In no scenario of this run.")
    for section, scenarios in sections(results).items():
        parts.append(f"## {section}")
        for scenario in scenarios:
            keys = scenario["metrics"]
            head = [f"`{scenario['name']}`", *(f"{METRICS[key].label}, {METRICS[key].unit}" for key in keys)]
            columns = [{figure.peer: figure for figure in figures(scenario, key)} for key in keys]
            rows = [[peer, *(column.get(peer, "") for column in columns)] for peer in scenario["samples"]]
            if "waiting_threads" in scenario["samples"][SUBJECT][0]:
                head.append("waiting threads")
                for row, samples in zip(rows, scenario["samples"].values()):
                    row.append(f"{median_of(samples, 'waiting_threads'):.2f}")
            parts += [f"### {scenario['title']}", scenario["description"], table(head, rows)]
            if later := scenario.get("later_run"):
                versions = "; ".join(f"{name} {version}" for name, version in later["versions"].items())
                parts.append(f"Measured on {later['date']}{versions and ', with '}{versions}.")
                parts += [f"> [!WARNING]\n> {note}" for note in later["notes"]]
    return join(parts)


def join(parts):
    wrapped = (part if "\n" in part else textwrap.fill(part, 120, break_on_hyphens=False) for part in parts)
    return "\n\n".join(wrapped) + "\n"


@contextlib.contextmanager
def chart(path, width, height):
    """A figure to draw on, which is saved after the block."""
    import matplotlib.figure

    with matplotlib.rc_context({"svg.fonttype": "path", "svg.hashsalt": "", "font.size": 10, "text.color": "#1f2328"}):
        figure = matplotlib.figure.Figure(figsize=(width, height), layout="constrained")
        figure.get_layout_engine().set(w_pad=0.12, h_pad=0.09)
        yield figure
        figure.savefig(path, metadata={"Date": None, "Creator": None})


def draw(panels, path, caption):
    """A bar chart for each (scenario, metric), two in a row. Lines show the spread, and marked figures are pale."""
    columns = min(2, len(panels))
    rows = -(-len(panels) // columns)
    with chart(path, 4.2 * columns, 1.55 * rows + 0.25) as figure:
        for index, (scenario, key) in enumerate(panels):
            axes, bars, metric = figure.add_subplot(rows, columns, index + 1), figures(scenario, key), METRICS[key]
            for place, bar in enumerate(bars):
                colour = COLOURS.get(bar.peer, OTHER_COLOUR)
                axes.barh(place, bar.median, 0.7, color=colour, alpha=0.45 if bar.marks else 1)
                axes.plot([bar.low, bar.high], [place, place], color="#1f2328", linewidth=0.8)
                axes.text(bar.high, place, f" {number(bar.median)}{bar.marks}", va="center")
            better = "more" if metric.more_is_better else "less"
            if index % columns == 0 or scenario is not panels[index - 1][0]:
                axes.set_title(scenario["title"], loc="left", fontsize=10, fontweight="bold", pad=17)
            axes.text(0, 1.04, f"{metric.label}, {metric.unit} ({better} is better)", transform=axes.transAxes, size=9)
            axes.set(xlim=(0, 1.22 * max(bar.high for bar in bars)), ylim=(len(bars) - 0.5, -0.5), xticks=[])
            axes.set_yticks(range(len(bars)), [bar.peer for bar in bars])
            axes.tick_params(length=0)
            axes.spines[["top", "right", "bottom"]].set_visible(False)
        figure.supxlabel(caption, fontsize=8.5)


def summary(results):
    """The panels for the front page. It shows no figure that starvation or a short warm-up has distorted."""
    scenarios = {scenario["name"]: scenario for scenario in results["scenarios"]}
    panels = [(scenarios[name], key) for name, key in results["summary"] if name in scenarios]
    return [panel for panel in panels if not any(figure.marks for figure in figures(*panel))]


def write(results, folder):
    (folder / "report.md").write_text(render(results, folder), encoding="utf-8")
    (folder / "summary.svg").unlink(missing_ok=True)
    if panels := summary(results):
        draw(panels, folder / "summary.svg", f"{results['machine']}; clients on the same machine")


if __name__ == "__main__":
    import peers  # noqa: F401 (it puts the harness on the path, which the suites import)

    stored = json.loads(pathlib.Path(sys.argv[1], "results.json").read_text())
    importlib.import_module(f"{stored['suite']}_suite").REPORT.write(stored, pathlib.Path(sys.argv[1]))
