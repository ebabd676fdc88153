"""The report of the suite `mirror`: its targets, and a table for each series of scenarios."""

from targets import Report, Target

LABELS = {
    "mb_per_second": "rate of `ottla mirror`, MB/s",
    "base_mb_per_second": "rate of MirrorMaker 2, MB/s",
    "cpu_per_gb": "CPU of `ottla mirror`, s/GB",
    "base_cpu_per_gb": "CPU of MirrorMaker 2, s/GB",
    "ratio": "ratio, median",
    "peak_mb": "peak memory of `ottla mirror`, MB",
    "base_peak_mb": "peak memory of MirrorMaker 2, MB",
    "copy_seconds": "from its start until all is copied, s",
    "idle_cores": "CPU while no record comes, cores",
    "promote_seconds": "`ottla mirror promote`, s",
    "p99_ms": "p99 with the mirror, ms",
    "base_p99_ms": "p99 without it, ms",
}
SECTIONS = [("From Apache Kafka", None, [["cpu"], ["latency"]]), ("Many partitions", None, [["partitions"]])]
TARGETS = [
    Target("CPU for each GB, times that of MirrorMaker 2", ["cpu"], ["ratio"], 0.2),
    Target("Memory for 10,000 partitions, MB", ["partitions"], ["peak_mb"], 100, 10_000),
    Target("p99 at the source, times its usual value", ["latency"], ["ratio"], 2),
]
REPORT = Report(LABELS, TARGETS, SECTIONS)
