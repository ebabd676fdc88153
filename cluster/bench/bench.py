"""Measures Ottla beside Apache Kafka and the floor, or beside another build. `make bench` runs it.

It writes results.json with all samples, report.md and charts. docs/internals/benchmark.md describes the method.
"""

import argparse
import contextlib
import dataclasses
import datetime
import functools
import importlib
import json
import os
import pathlib
import platform
import re
import signal
import subprocess
import sys
import tempfile
import time

import confluent_kafka
import measure
import peers
import report

SUITES = sorted(path.name.removesuffix("_suite.py") for path in pathlib.Path(__file__).parent.glob("*_suite.py"))
BRIEF = measure.Effort(rounds_min=1, rounds_max=1, warm_up_seconds=0, first_warm_up_seconds=0, scale=0.05)
AS_WINDOW = object()


@dataclasses.dataclass
class Peer:
    name: str
    make: object  # (name, folder, size, **options) -> a cluster
    folder: pathlib.Path

    def cluster(self, size, **options):
        return self.make(self.name, self.folder / self.name.replace(" ", "-"), size, **options)


class Bench:
    """What a suite's `run()` gets: the peers, the sizes, and `measure()` or `add()`."""

    def __init__(self, options, suite, folder):
        self.options, self.suite, self.sizes = options, suite, read_sizes(options.sizes, suite.SIZES)
        self.folder, self.only, self.against = folder, options.only, options.against
        self.effort = BRIEF if options.brief else measure.Effort()
        self.scenarios, self.warm_ups, self.notes = [], [], []
        self.jars = self.fetch_kafka() if suite.HAS_PEERS and not options.against else None
        self.brokers = [Peer("Ottla", functools.partial(peers.Ottla, peers.PROGRAM), folder)]
        if options.against:
            self.brokers.append(Peer("other build", functools.partial(peers.Ottla, options.against), folder))
        elif self.jars:
            self.brokers.append(Peer("Apache Kafka", functools.partial(peers.Kafka, self.jars), folder))
        self.machine, self.commit = (
            describe_machine(folder),
            output_of("git", "describe", "--always", "--dirty") or "unknown",
        )
        self.earlier = self.read_earlier() if options.only.pattern else {}
        self.began = time.monotonic()

    def read_earlier(self):
        """The results of the last run, of whose scenarios this one replaces some."""
        path = self.options.out / "results.json"
        if not path.exists():
            return {}
        results = json.loads(path.read_text())
        if self.suite.HAS_PEERS and (self.against or "other build" in results["versions"]):
            return {}  # a comparison of two builds has a report of its own
        if not self.suite.HAS_PEERS and results["machine"] != self.machine:  # each of its scenarios has its own notes
            self.note(f"Some scenarios ran on another machine: {self.machine}.")
            self.machine = results["machine"]
        if (results["suite"], results["machine"]) != (self.options.suite, self.machine):
            raise peers.BenchError(f"{path} is of another suite or machine; remove it, or write to another directory")
        return results

    def fetch_kafka(self, group="newest_broker"):
        """MirrorMaker and Kafka's store for tests come with the release of the group "tools"."""
        try:
            return peers.fetched.get(group)
        except peers.fetched.Missing as missing:
            self.note(f"Apache Kafka and its tools are skipped: {missing}.")

    def note(self, text):
        self.notes.append(text)
        print(text, flush=True)

    @contextlib.contextmanager
    def clusters(self, size, **options):
        """A running cluster of each broker, and the floor."""
        with contextlib.ExitStack() as stack:
            all = [*self.brokers, Peer("floor", peers.Floor, self.folder)]
            yield [stack.enter_context(peer.cluster(size, **options)) for peer in all]

    def warm_up(self, peer, window, jvm_count=None):
        """Before the first scenario on a new cluster of JVMs. It may take the time for so many, by default for all."""
        began = time.monotonic()
        done = measure.warm_up(peer, window, self.effort.first_warm_up_seconds * (jvm_count or peer.size))
        self.warm_ups.append({"peer": peer.name, "nodes": peer.size, **done})
        print(
            f"{peer.name} is {'warm' if done['steady'] else 'not yet warm'} ({time.monotonic() - began:.0f} s)",
            flush=True,
        )

    def measure(self, name, section, title, description, metrics, among, window, warming=AS_WINDOW):
        """`window(peer)` returns a sample, which has the `metrics`. `warming` is the warm-up's window, or None."""
        if not re.search(self.only, name):
            return
        began = time.monotonic()
        warming, seconds = window if warming is AS_WINDOW else warming, self.effort.warm_up_seconds
        jvms = [peer for peer in among if warming and peer.is_jvm]
        scenario = {
            "name": name,
            "section": section,
            "title": title,
            "description": description,
            "metrics": metrics,
            "warm_up": {peer.name: measure.warm_up(peer, warming, seconds) for peer in jvms},
            "samples": measure.alternate(among, window, self.effort),
        }
        self.scenarios.append(scenario)
        print(f"{report.progress(scenario)} ({time.monotonic() - began:.0f} s)", flush=True)

    def add(self, scenario):
        """Takes a scenario that the suite has measured itself, and saves it at once."""
        self.scenarios.append(
            scenario | {"commit": self.commit, "date": datetime.date.today().isoformat(), "notes": self.notes}
        )
        self.save()

    def save(self):
        """Writes results.json, and returns what it has."""
        results = {
            "suite": self.options.suite,
            "date": datetime.date.today().isoformat(),
            "minutes": (time.monotonic() - self.began) / 60,
            "machine": self.machine,
            "versions": describe_versions(self),
            "notes": self.notes,
            "summary": getattr(self.suite, "SUMMARY", []),
            "warm_ups": self.warm_ups,
        }
        scenarios = self.scenarios
        if self.earlier and self.suite.HAS_PEERS:
            # The head of the report stays that of the earlier run, so a new scenario says how its run differs.
            changed = {name: v for name, v in results["versions"].items() if v != self.earlier["versions"].get(name)}
            for scenario in scenarios:
                absent = {peer.name for peer in self.brokers} - scenario["samples"].keys()
                versions = {name: version for name, version in changed.items() if name not in absent}
                scenario["later_run"] = {"date": results["date"], "versions": versions, "notes": self.notes}
            results = self.earlier | {"summary": results["summary"]}
        scenarios = self.earlier.get("scenarios", []) + scenarios
        results["scenarios"] = list({scenario["name"]: scenario for scenario in scenarios}.values())
        text = json.dumps(
            json.loads(json.dumps(results), parse_float=lambda word: float(f"{float(word):.5g}")), indent=1
        )
        text = re.sub(r"\{[^{}\[\]]*\}", lambda sample: " ".join(sample[0].split()), text)  # a line for each sample
        (self.options.out / "results.json").write_text(text + "\n")
        return json.loads(text)


def read_sizes(text, defaults):
    sizes = dict(defaults)
    for word in text.split():
        name, _, values = word.partition("=")
        if name not in defaults or not re.fullmatch(r"[1-9]\d*(,[1-9]\d*)*", values):
            names = ", ".join(defaults) or "none"
            raise peers.BenchError(f"'{word}' is no size; write NAME=NUMBER,... The suite's names are: {names}")
        sizes[name] = [int(value) for value in values.split(",")]
    return sizes


def output_of(*command):
    return subprocess.run(command, cwd=peers.ROOT, capture_output=True, text=True).stdout.strip()


def busy_cores():
    """How many cores other programs use."""
    before, _ = measure.machine_seconds()
    time.sleep(0.5)
    return (measure.machine_seconds()[0] - before) / 0.5


def describe_machine(folder):
    cpu = pathlib.Path("/proc/cpuinfo").read_text()
    model = re.search(r"model name\s*: (.*)", cpu)
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES")
    return (
        f"{len(os.sched_getaffinity(0))} {'virtual ' if 'hypervisor' in cpu else ''}cores of "
        f"{model[1] if model else platform.machine()}, {memory / 2**30:.0f} GiB, "
        f"{output_of('findmnt', '-no', 'FSTYPE', '--target', folder)}, Linux {platform.release().split('-')[0]}"
    )


def describe_versions(bench):
    versions = {"Ottla": f"{output_of(peers.PROGRAM, '--version').split()[-1]}, commit {bench.commit}"}
    if bench.against:
        versions["other build"] = (
            f"{output_of(bench.against, '--version').split()[-1]}, {os.path.relpath(bench.against)}"
        )
    if bench.jars:
        version = next(bench.jars.glob("kafka_*.jar")).stem.rpartition("-")[2]
        versions["Apache Kafka"] = f"{version} on {' '.join(output_of(peers.JAVA, '--version').split()[:2])}"
    return versions | {
        "librdkafka": output_of(peers.BENCH_PROGRAMS / "bench_load", "--version").split()[-1],
        "confluent-kafka": f"{confluent_kafka.__version__} on Python {platform.python_version()}",
    }


def program(text):
    path = pathlib.Path(text).resolve()
    if not path.is_file() or not os.access(path, os.X_OK):
        raise argparse.ArgumentTypeError(f"{text} is no program; name the `ottla` of another build")
    return path


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--suite", choices=SUITES, default="main")
    parser.add_argument("--out", type=pathlib.Path, help="the directory for the report (build/bench/SUITE)")
    parser.add_argument("--against", type=program, help="the program of another build, in place of Apache Kafka")
    parser.add_argument("--only", type=re.compile, default="", help="a regular expression for the scenarios' names")
    parser.add_argument("--brief", action="store_true", help="one tiny window of each scenario, to test the benchmark")
    parser.add_argument("--sizes", default="", help="other sizes for the suite, as in 'partitions=30,300 nodes=9'")
    options = parser.parse_args()
    suite = importlib.import_module(f"{options.suite}_suite")
    if options.against and not suite.COMPARES_BUILDS:
        parser.error(f"the suite {options.suite} compares no builds; run it in each checkout")
    options.out = options.out or peers.ROOT / "build/bench" / options.suite
    options.out.mkdir(parents=True, exist_ok=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the brokers are stopped

    # The logs lie beside the build, because /tmp may be in memory.
    with tempfile.TemporaryDirectory(prefix="bench-", dir=peers.PROGRAM.parents[1]) as folder:
        bench = Bench(options, suite, pathlib.Path(folder))
        if (busy := busy_cores()) > 0.2:
            bench.note(f"Other programs used {busy:.1f} cores at the start, so these figures are not reliable.")
        suite.run(bench)
        if not bench.scenarios:
            raise peers.BenchError(f"no scenario's name matches '{options.only.pattern}'; a report lists the names")
        results = bench.save()
    suite.REPORT.write(results, options.out)
    print(f"wrote {options.out / 'report.md'} after {(time.monotonic() - bench.began) / 60:.1f} minutes")
    if failed := [scenario["name"] for scenario in bench.scenarios if "failure" in scenario]:
        raise peers.BenchError(f"these scenarios have failed: {', '.join(failed)}")


if __name__ == "__main__":
    try:
        main()
    except peers.BenchError as error:
        sys.exit(f"bench: {error}")
