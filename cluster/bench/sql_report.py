"""The report of the suite `sql`: its targets, the engines side by side, and a table for each series of scenarios."""

import targets
from report import table
from targets import Report, Target

LABELS = {
    "million_per_second": "million records for a second of CPU",
    "record_ns": "CPU for a record, ns",
    "wall_million_per_second": "million records a second, by the clock",
    "duckdb_million_per_second": "DuckDB alone, million records for a second of CPU",
    "peak_mb": "peak memory of the worker, MB",
    "read": "records read",
    "measured": "records measured",
    "rows": "rows of the result",
    "compiling_cores": "cores of the JIT compilers, not counted",
    "p50_ms": "median, ms",
    "p99_ms": "99th percentile, ms",
    "cpu_percent": "CPU of the worker, % of a core",
    "no_query_percent": "CPU of a worker without a query, % of a core",
    "recovery_seconds": "recovery, s",
    "recovery_peak_mb": "peak memory of the new worker, MB",
    "first_mb": "memory in the first quarter, MB",
    "last_mb": "memory in the last quarter, MB",
    "growth": "growth",
    "dead_letters": "dead letters",
    "wrong_letters": "dead letters that are missing, changed or in excess",
    "delay_ms": "longest delay, ms",
    "floor_delay_ms": "longest delay without a silent partition, ms",
    "first_result_ms": "from `import ottla` to the result, ms",
    "duckdb_first_ms": "from `import duckdb` to a result, ms",
}
# What a query is, and its target in million records for a second of CPU.
RATES = {
    "filter": ("A filter (q2)", 1),
    "projection": ("A projection (q1)", None),
    "aggregate": ("An aggregate (q17)", 0.5),
    "lookup-join": ("A join with a table (q13)", 0.5),
    "stream-join": ("A join of streams (q20)", 0.5),
    "interval-join": ("An interval join", 0.5),
    "asof-join": ("An as-of join", 0.5),
    "hopping": ("Hopping windows (q5)", 0.25),
    "top-n": ("Top ten (q19)", 0.25),
    "sessions": ("Sessions (q11)", 0.1),
}
ON_FLINK = ["filter", "aggregate", "interval-join", "hopping", "top-n", "sessions"]
JOINS = ["latency-lookup-join", "latency-stream-join"]
SECTIONS = [
    ("Throughput", None, [[f"rate-{name}" for name in RATES], ["copy"], [f"flink-{name}" for name in ON_FLINK]]),
    ("Latency", None, [["latency-copy", "latency-filter", "latency-aggregate", *JOINS, "latency-persisted"]]),
    ("Idleness and the start", None, [["idle"], ["silent-partition"], ["first-result"]]),
    ("State", None, [["random-keys"], ["windows"]]),
    ("Bad records", None, [["bad-records"]]),
]
MILLION = 1_000_000
TARGETS = [
    *(
        Target(f"{what}: ns of CPU for a record ({rate} M/s)", [f"rate-{name}"], ["record_ns"], 1000 / rate, MILLION)
        for name, (what, rate) in RATES.items()
        if rate
    ),
    Target("From send to visible without state, median, ms", ["latency-filter"], ["p50_ms"], 15),
    Target("The same for an aggregate", ["latency-aggregate"], ["p50_ms"], 30),
    Target("The same for a join", JOINS, ["p50_ms"], 30),
    Target("A worker with an idle query, % of a core", ["idle"], ["cpu_percent"], 1),
    Target("Random keys: ns of CPU for a record (0.12 M/s)", ["random-keys"], ["record_ns"], 8333, MILLION),
    Target("Random keys: peak memory, MB", ["random-keys"], ["peak_mb", "recovery_peak_mb"], 500, MILLION),
    Target("Random keys: recovery, s", ["random-keys"], ["recovery_seconds"], 5, MILLION),
    Target("Windows: memory grows by a factor of", ["windows"], ["growth"], 1.1, 100 * MILLION),
    Target("100 bad records: wrong dead letters", ["bad-records"], ["wrong_letters"], 0, MILLION),
    Target("A silent partition delays a window, ms", ["silent-partition"], ["delay_ms"], 2000),
    Target("From `import ottla` to the first result, ms", ["first-result"], ["first_result_ms"], 1500),
]


def side_by_side(results):
    def figure(series, key="million_per_second"):
        found = targets.of_series(results, series)
        if found and "failure" in found[-1]:
            return "**failed**"
        return targets.show(found[-1]["figures"][key]) if found else ""

    rows = [
        [what, rate or "", figure(f"rate-{name}"), figure(f"flink-{name}")]
        + [figure(f"rate-{name}", "duckdb_million_per_second")]
        for name, (what, rate) in RATES.items()
    ]
    return [
        "## Side by side",
        "Million records for a second of CPU, from topic to topic and exactly once. DuckDB alone has no topics.",
        table(
            ["query", "target", "Ottla", "Flink", "DuckDB alone"],
            [*rows, ["The client alone", "", figure("copy"), "", ""]],
        ),
    ]


REPORT = Report(LABELS, TARGETS, SECTIONS, name="SQL", overview=side_by_side)
