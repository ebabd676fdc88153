"""The report of the suite `tiering`: its targets, and a table for each series of scenarios."""

from targets import Report, Target

LABELS = {
    "ratio": "ratio, median",
    "mb_per_second": "Ottla, MB/s",
    "floor_mb_per_second": "the floor, MB/s",
    "kafka_mb_per_second": "Apache Kafka, MB/s",
    "kafka_ratio": "Ottla's time, times Apache Kafka's",
    "requests_per_gib": "requests per GiB",
    "kafka_requests_per_gib": "Apache Kafka: requests per GiB",
    "in_flight": "requests in flight, on average",
    "cpu_per_gb": "broker CPU, s/GB",
    "kafka_cpu_per_gb": "Apache Kafka: broker CPU, s/GB",
    "first_ms": "Ottla, ms",
    "floor_first_ms": "the floor, ms",
    "kafka_first_ms": "Apache Kafka, ms",
    "requests": "requests",
    "kafka_requests": "Apache Kafka: requests",
    "uploads": "uploads",
    "deletes_per_gib": "deletes per GiB",
    "p99_ms": "p99 with tiering, ms",
    "base_p99_ms": "p99 without it, ms",
    "short_ms": "with the short history, ms",
    "long_ms": "with 16 times the history, ms",
    "short_requests": "requests with the short history",
    "long_requests": "requests with 16 times the history",
}
SECTIONS = [
    ("Cold reads", None, [["read-one"], ["read-many"]]),
    ("The first record after a seek", None, [["seek"], ["seek-again"]]),
    ("Producers", None, [["uploads"], ["outage"], ["write"]]),
    ("Long histories", None, [["move"], ["attach"]]),
]
TARGETS = [
    Target("Cold read of one partition, times the floor's time (0.8 of its rate)", ["read-one"], ["ratio"], 1.25),
    Target("Cold read of 32 partitions, times the floor's time", ["read-many"], ["ratio"], 1.25, 32),
    Target("Cold read of one partition, times Apache Kafka's time", ["read-one"], ["kafka_ratio"], 1 / 3),
    Target("Requests after a seek", ["seek"], ["requests"], 3),
    Target("First record after a seek, times the floor's time for those requests", ["seek"], ["ratio"], 1.2),
    Target("Requests after a seek with the index cached", ["seek-again"], ["requests"], 1),
    Target("First record with the index cached, times the floor's time", ["seek-again"], ["ratio"], 1.2),
    Target("p99 during uploads, times that without tiering", ["uploads"], ["ratio"], 1.2),
    Target("p99 during an outage, times that without tiering", ["outage"], ["ratio"], 1.1),
    Target("Requests to write a GiB, without deletes", ["write"], ["requests_per_gib"], 170),
    Target("Requests to read a GiB", ["read-one"], ["requests_per_gib"], 270),
    Target("The fast move with 16 times the history, times as long", ["move"], ["ratio"], 1.2),
    Target("Attaching 16 times the history, times as long", ["attach"], ["ratio"], 1.2),
]
REPORT = Report(LABELS, TARGETS, SECTIONS)
