"""The report of the suite `scale`: its targets, a table for each series of scenarios, and charts against size."""

import report
from targets import Report, Target, of_series, show

PHASES = {"creation": "creation", "broker_death": "a broker's death", "controller_death": "the controller's death"}
ROLES = ["controller", "broker"]
WORK = [f"{phase}_{role}_work" for phase in PHASES for role in ROLES]
LABELS = {
    "create_s": "creation and a first write to each partition, s",
    "delete_s": "deletion until the directories are gone, s",
    "write_all_s": "a write to all partitions, s",
    "wait_replicated_ms": "longest wait of a `replicated` probe, ms",
    "wait_persisted_ms": "longest wait of a `persisted` probe, ms",
    "turn_ms": "longest turn, ms",
    "return_turn_ms": "longest turn from the node's start on, ms",
    "failover_s": "from a kill until all partitions have taken a write, s",
    "in_sync_s": "from the start until the node is in all ISRs, s",
    "checkpoint_s": "from the expected begin of a checkpoint until it is written, s",
    "stop_s": "from SIGTERM until the exit, s",
    "lost": "acknowledged batches that are lost",
    "refused": "refusals other than those of a failover",
    "trouble_lines": "logged errors, and warnings of failed operations",
    "idle_percent": "idle CPU with a checkpoint, % of a core",
    "quiet_percent": "idle CPU between checkpoints, % of a core",
    "resident_mb": "memory, MB",
    "peak_mb": "peak memory of a process so far, MB",
    "descriptors": "open descriptors",
    "metadata_ms": "Metadata of all topics, ms",
    "metrics_ms": "the page of metrics, ms",
    "start_s": "start until every node lists all brokers, s",
    "all_idle_percent": "idle CPU of all nodes, % of a core",
    "all_resident_mb": "memory of all nodes, MB",
    "killed": "brokers killed",
    "connections": "connections",
    "in_flight": "requests in flight on each",
    "loop_percent": "the busier loop's share of both loops' CPU, %",
    "two_loops_mb": "throughput of two nodes, MB/s",
    "one_loop_mb": "throughput of one node, MB/s",
    "quiet_p50_ms": "median latency of the probe alone, ms",
    "quiet_p99_ms": "99th percentile of the probe alone, ms",
    "p50_ms": "median latency beside the load, ms",
    "p99_ms": "99th percentile beside the load, ms",
    "mb_per_second": "throughput of the load, MB/s",
    "nodes": "processes",
    "replication_factor": "replication factor",
    "led_failover_s": "from a kill until the partitions that the node led have taken a write, s",
    "back_s": "from its start until it is in all ISRs and those partitions have taken a write, s",
    "restart_s": "from the start of all nodes until all replicas are in their ISRs, s",
    "read_all_s": "reading all partitions back, s",
    "restart_turn_ms": "longest turn from the start of all nodes on, ms",
    "brokers": "brokers",
    "new_controller_s": "until a new controller decides, simulated s",
    "controller_mb": "memory of a controller, MB",
    "broker_mb": "memory of a broker, MB",
    "wall_s": "run time, s",
    "program_peak_mb": "peak memory of the program, MB",
    **{f"{phase}_s": f"{name}, simulated s" for phase, name in PHASES.items()},
    **{
        f"{phase}_{role}_{key}": f"{name}: longest turn of a {role}, {unit}"
        for phase, name in PHASES.items()
        for role in ROLES
        for key, unit in (("work", "units of work"), ("ms", "ms of CPU"))
    },
}

BUSY = ["checkpoints", "large-topic"]
KILLS = ["kill-in-checkpoint", "kill-controller", "kill-broker"]
FILLED = ["create", "checkpoints", "burst", "idle", *KILLS, "stop", "large-topic"]
WAITS = ["wait_replicated_ms", "wait_persisted_ms"]
SPREAD = ["spread", "spread-replicated"]
LOOPS = ["two-loops-256k", "two-loops-16k"]
CPU_BOUNDS = {"256k-3": 1.2, "16k-3": 1.5, "record-3": 3, "16k-1": 1.5}
CPU = {f"cpu-{name}{shape}": bound for name, bound in CPU_BOUNDS.items() for shape in ("", "-pipelined")}
SECTIONS = [
    ("Many partitions on three nodes", "partitions.svg", [[series] for series in FILLED]),
    ("Hard requests", None, [["zstd"], ["producers"]]),
    ("Many nodes", None, [["embedded"], ["processes"]]),
    ("A million partitions on real processes", None, [SPREAD]),
    ("CPU of replication", "cpu.svg", [list(CPU)]),
    ("Two nodes in one process", None, [[*LOOPS, "two-loops-gzip", "two-loops-tls"]]),
    ("A CPU limit", None, [["cpu-limit"]]),
    ("Distant nodes", None, [["distance"]]),
    ("A simulated cluster", "simulation.svg", [["simulation"]]),
]


TARGETS = [
    Target("Longest wait of a write to another topic, ms", BUSY, WAITS, 250, 30_000),
    Target("Longest turn meanwhile, ms", BUSY, ["turn_ms"], 50, 30_000),
    Target("All partitions take writes after SIGKILL, s", KILLS, ["failover_s"], 2, 30_000),
    Target("The node is back in sync, s", KILLS, ["in_sync_s"], 15, 30_000),
    Target("Lost batches", [*KILLS, "stop"], ["lost"], 0, 30_000),
    Target("Refused batches", FILLED, ["refused"], 0, 30_000),
    Target("Failed loads and other logged trouble", FILLED, ["trouble_lines"], 0, 30_000),
    Target("SIGTERM, s", ["stop"], ["stop_s"], 10, 30_000),
    # The large topic comes last, and adds a third to the partitions.
    Target("Peak memory of a node, MB", FILLED[:-1], ["peak_mb"], 120, 30_000),
    Target("Idle CPU of a node, % of a core", ["idle"], ["idle_percent"], 1, 30_000),
    Target("Longest turn with many zstd batches in a request, ms", ["zstd"], ["turn_ms"], 50, 1_000),
    Target("Refused batches of new producers", ["producers"], ["refused"], 0, 100_001),
    Target("Lost batches with many nodes in one process", ["embedded"], ["lost"], 0, 100),
    Target("Lost batches with many processes", ["processes"], ["lost"], 0, 30),
    Target("Lost batches with a million partitions", ["spread"], ["lost"], 0, 1_000_000),
    Target("Lost batches with 300,000 replicated partitions", ["spread-replicated"], ["lost"], 0, 300_000),
    *(Target("Broker CPU, times the floor's", [series], ["ratio"], bound) for series, bound in CPU.items()),
    Target("CPU of two nodes in a process, times that of one", LOOPS, ["ratio"], 1.1),
    Target("The busier loop's share, %", LOOPS, ["loop_percent"], 60),
    *(
        Target(
            f"Work of a {role}'s longest turn, times that at the next smaller size",
            ["simulation"],
            [key for key in WORK if key.endswith(f"{role}_work")],
            1.1,
            1_000_000,
            is_growth=True,
        )
        for role in ROLES
    ),
    Target("A new controller decides, simulated s", ["simulation"], ["new_controller_s"], 3, 1_000_000),
    Target("Run time of the simulation, s", ["simulation"], ["wall_s"], 900, 1_000_000),
    Target("Peak memory of the simulation, MB", ["simulation"], ["program_peak_mb"], 12_000, 1_000_000),
]

# A panel has a title, a target or None, and lines. A line has a label, and is the worst of some figures of some series.
PANELS = {
    "partitions.svg": [
        ("Longest wait of a write to another topic, ms", 250, [(name, [name], WAITS) for name in BUSY]),
        ("Longest turn, ms", 50, [(name, [name], ["turn_ms"]) for name in BUSY]),
        ("From SIGKILL until all take writes, s", 2, [(name, [name], ["failover_s"]) for name in KILLS]),
        (
            "From a start until in sync, s",
            15,
            [("after SIGKILL", KILLS, ["in_sync_s"]), ("after SIGTERM", ["stop"], ["in_sync_s"])],
        ),
        ("Memory of a node, MB", 120, [("peak", FILLED, ["peak_mb"]), ("idle", ["idle"], ["resident_mb"])]),
        (
            "Idle CPU of a node, % of a core",
            1,
            [("with a checkpoint", ["idle"], ["idle_percent"]), ("between checkpoints", ["idle"], ["quiet_percent"])],
        ),
        ("From SIGTERM until the exit, s", 10, [("stop", ["stop"], ["stop_s"])]),
        (
            "Time of a response, ms",
            None,
            [("Metadata of all", ["idle"], ["metadata_ms"]), ("metrics", ["idle"], ["metrics_ms"])],
        ),
    ],
    "simulation.svg": [
        *(
            (
                f"Longest turn of a {role}, {unit}",
                None,
                [(name, ["simulation"], [f"{phase}_{role}_{key}"]) for phase, name in PHASES.items()],
            )
            for key, unit in (("work", "units of work"), ("ms", "ms of CPU"))
            for role in ROLES
        ),
        ("Until a new controller decides, simulated s", 3, [("new controller", ["simulation"], ["new_controller_s"])]),
        ("Memory, MB", None, [(role, ["simulation"], [f"{role}_mb"]) for role in ROLES]),
    ],
}
LINES = [("#0f8b8d", "o"), ("#5b6472", "s"), ("#d98324", "^")]
TARGET_COLOUR = "#b3261e"


def points(results, series, keys):
    """Size -> the worst figure."""
    found = {}
    for scenario in of_series(results, *series):
        for value in (scenario["figures"].get(key) for key in keys):
            if value is not None:
                found[scenario["size"]] = max(value, found.get(scenario["size"], 0))
    return dict(sorted(found.items()))


def draw_lines(results, panels, path):
    rows = -(-len(panels) // 2)
    with report.chart(path, 8.4, 2.4 * rows) as chart:
        for index, (title, bound, lines) in enumerate(panels):
            axes, sizes, top = chart.add_subplot(rows, 2, index + 1), set(), bound or 0
            axes.set_title(title, loc="left", fontsize=10, fontweight="bold")
            for (name, series, keys), (colour, marker) in zip(lines, LINES):
                if found := points(results, series, keys):
                    axes.plot(list(found), list(found.values()), color=colour, marker=marker, label=name, clip_on=False)
                    sizes, top = sizes | set(found), max(top, *found.values())
            if not sizes:
                axes.text(0.5, 0.5, "not measured", ha="center", transform=axes.transAxes)
                axes.set_axis_off()
                continue
            if bound:
                axes.axhline(bound, color=TARGET_COLOUR, linestyle="--", linewidth=0.9, label="target")
            axes.set(xscale="log", xlabel="partitions", ylim=(0, 1.45 * top or 1))  # the legend has the top
            axes.set_xticks(sorted(sizes), [f"{size:,}" for size in sorted(sizes)])
            axes.minorticks_off()
            axes.legend(loc="upper left", ncols=2, frameon=False, fontsize=8.5, borderaxespad=0)
            axes.spines[["top", "right"]].set_visible(False)


def draw_ratios(results, path):
    scenarios = [scenario for scenario in of_series(results, *CPU) if "ratio" in scenario["figures"]]
    with report.chart(path, 8.4, 0.9 + 0.32 * len(scenarios)) as chart:
        axes = chart.add_subplot()
        title = "Broker CPU, times the floor's; the red marks are the targets" if scenarios else "not measured"
        axes.set_title(title, loc="left", fontsize=10, fontweight="bold")
        for place, scenario in enumerate(scenarios):
            figures, bound = scenario["figures"], CPU[scenario["series"]]
            axes.barh(place, figures["ratio"], 0.7, color=LINES[0][0])
            axes.plot([figures["ratio_low"], figures["ratio_high"]], [place, place], color="#1f2328", linewidth=0.8)
            axes.plot([bound, bound], [place - 0.45, place + 0.45], color=TARGET_COLOUR)
            axes.text(max(bound, figures["ratio_high"]), place, f"  {show(figures['ratio'])}", va="center")
        axes.set_yticks(range(len(scenarios)), [scenario["name"] for scenario in scenarios])
        axes.margins(x=0.1)
        axes.invert_yaxis()
        axes.spines[["top", "right"]].set_visible(False)


def draw(results, folder):
    for name, panels in PANELS.items():
        draw_lines(results, panels, folder / name)
    draw_ratios(results, folder / "cpu.svg")


REPORT = Report(LABELS, TARGETS, SECTIONS, draw=draw)
