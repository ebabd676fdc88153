"""The report of the suite `queues`: its targets, and a table for each series of scenarios."""

from targets import Report, Target

COMPARED = {
    "jobs_per_second": "jobs a second",
    "job_ns": "time for a job, ns",
    "job_cpu_ns": "broker CPU for a job, ns",
    "job_size": "bytes of records that are sent for a job",
    "first_ms": "from a new consumer to its first job, ms",
}
LABELS = {
    **COMPARED,
    **{f"kafka_{key}": f"Apache Kafka: {label}" for key, label in COMPARED.items()},
    "requests": "requests with acknowledgements",
    "state_mb": "size of `__consumer_offsets`, MB",
    "load_ms": "from the start of the process until it has the group's offsets, ms",
}
SECTIONS = [
    ("Throughput", None, [["batches"], ["one-at-a-time"]]),
    ("The first job", None, [["first-job"]]),
    ("A restart", None, [["load"]]),
]
TARGETS = [
    Target("Broker CPU for a job in batches, times that of Apache Kafka", ["batches"], ["ratio"], 0.2),
    Target("Broker CPU for a job taken alone, times that of Apache Kafka", ["one-at-a-time"], ["ratio"], 0.2),
    Target("Time for a job in batches, ns (a million a second)", ["batches"], ["job_ns"], 1000),
    Target("The first job arrives, ms", ["first-job"], ["first_ms"], 50),
    Target("A coordinator loads after so many acknowledged jobs, ms", ["load"], ["load_ms"], 1000, 10_000_000),
]
REPORT = Report(LABELS, TARGETS, SECTIONS)
