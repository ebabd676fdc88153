"""The report of the suite `connectors`: its targets, and a table for each series of scenarios."""

from targets import Report, Target

SOURCES = {"ottla": "Ottla", "debezium": "Debezium", "schemaless": "Debezium without schemas"}
COMPARED = {
    "cold_us": "CPU per row with warm-up, µs",
    "warm_us": "CPU per row when warm, µs",
    "peak_mb": "peak memory so far, MB",
    "first_seconds": "time to the first row, s",
    "idle_percent": "idle CPU, % of a core",
}
LABELS = {
    **{f"{name}_{key}": f"{label}: {who}" for key, label in COMPARED.items() for name, who in SOURCES.items()},
    **{f"ratio_{key}": f"{label.partition(',')[0]}: **ratio**" for key, label in COMPARED.items()},
    "row_us": "CPU per row, µs",
    "record_ns": "CPU per record, ns",
    "rate": "records per CPU-second",
    "running_rate": "records per CPU-second without start-up",
    "start_seconds": "CPU of start-up, s",
    "peak_mb": "peak memory, MB",
    "idle_percent": "CPU, % of a core",
    "busy_percent": "CPU while all are busy, % of a core",
    "table_mb": "size of the table at first, MB",
    "commit_kb": "written per commit, KB",
    "retained_mb": "size on disk within the retention, MB",
    "vacuumed_mb": "size on disk after the retention, MB",
    "first_step_ms": "CPU per step in the first tenth, ms",
    "last_step_ms": "CPU per step in the last tenth, ms",
}
CHANGES = ["copy", "inserts", "updates", "small"]
FORMATS = ["avro", "json"]
APPENDING = ["parquet", "jsonl", "delta", "iceberg", "postgres", "function"]
LAKES = ["delta", "iceberg"]
MERGING = ["delta", "postgres"]
APPENDS = [[f"{format}-{target}" for target in APPENDING] for format in FORMATS]
SECTIONS = [
    ("The source", None, [[name] for name in (*CHANGES, "paced", "idle-source", "first-row", "transaction", "tables")]),
    ("Sinks", None, [*APPENDS, [f"merge-{target}" for target in MERGING], ["idle-sink"]]),
    ("Small commits to a lake", None, [[f"commits-{target}" for target in LAKES]]),
]
TARGETS = [
    Target("CPU per change with warm-up, times that of Debezium", CHANGES, ["ratio_cold_us"], 1),
    Target("The same when both are warm", CHANGES, ["ratio_warm_us"], 1),
    Target("The same at only 1,000 changes a second", ["paced"], ["ratio_cold_us", "ratio_warm_us"], 1),
    Target("Peak memory under load, times that of Debezium", CHANGES, ["ratio_peak_mb"], 1 / 3),
    Target("Time to the first row, times that of Debezium", ["first-row"], ["ratio_first_seconds"], 1 / 5),
    Target("Peak memory for a transaction of a million rows, MB", ["transaction"], ["peak_mb"], 250, 1_000_000),
    Target("200 busy tables, % of a core", ["tables"], ["busy_percent"], 50, 200),
    Target("200 idle tables, % of a core", ["tables"], ["idle_percent"], 3, 200),
    Target("An appending sink: ns of CPU per record (300,000/s)", sum(APPENDS, []), ["record_ns"], 3333, 1_000_000),
]
REPORT = Report(LABELS, TARGETS, SECTIONS)
