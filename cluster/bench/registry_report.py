"""The report of the suite `registry`: its targets, and a table for each series of scenarios."""

from targets import Report, Target

LABELS = {
    "first_ms": "from `schema_registry_url` to the first id, ms",
    "first_longest_ms": "the longest of these times, ms",
    "reads_per_second": "reads a second",
    "read_us": "CPU of the node for a read, µs",
    "registrations_per_second": "registrations a second",
    "load_ms": "from the first request until its response, ms",
    "restart_ms": "from the start of the process until that response, ms",
    "resident_mb": "memory, MB",
    "million_per_second": "million records a second",
    "record_ns": "time for a record, ns",
    "record_cpu_ns": "CPU of the broker, the client and DuckDB for a record, ns",
    "start_ms": "start until the node answers, ms",
    "later_ms": "later than the other build, ms",
    "more_mb": "more memory than the other build, MB",
}
RECORD_SIZES = [1000, 100]
IDS, PAYLOADS, OFF = ([f"{name}-{size}" for size in RECORD_SIZES] for name in ("ids", "payloads", "validation-off"))
SECTIONS = [
    ("The registry", None, [["first-registration"], ["reads"], ["load"]]),
    ("Typed columns", None, [["columns"]]),
    ("Validation in the broker", None, [IDS, PAYLOADS]),
    ("A registry that is not used", None, [["unused"], OFF]),
]
TARGETS = [
    Target("From `schema_registry_url` to the first registration, ms", ["first-registration"], ["first_ms"], 20),
    Target("CPU for a read by id, µs (50,000 a second on one core)", ["reads"], ["read_us"], 20),
    Target("The schemas load, ms", ["load"], ["load_ms"], 200, 10_000),
    Target("Time for an Avro record into DuckDB, ns (3 million a second)", ["columns"], ["record_ns"], 333, 1_000_000),
    *(
        Target("CPU of a produce that checks ids, times that of one that does not", [series], ["ratio"], 1.05)
        for series in IDS
    ),
    Target("A node starts later than without a registry, ms", ["unused"], ["later_ms"], 2),
    Target("It takes more memory, MB", ["unused"], ["more_mb"], 4),
]
REPORT = Report(LABELS, TARGETS, SECTIONS)
