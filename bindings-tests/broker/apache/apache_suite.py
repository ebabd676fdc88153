"""Runs Apache Kafka's own integration tests, with `ottla node` processes in the place of its servers.

shim/suite.toml lists the tests, the changes to them, and the failures that are expected. The run fails if another test
fails twice, if an expected failure passes, or if a class has another number of tests than listed. Each failure leaves
its stack and the nodes' logs in the results' folder.
"""

import argparse
import collections
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import tomllib

sys.path.append(str(pathlib.Path(__file__).parents[2]))  # for the harness, when this file runs as a script
from harness import fetched
from harness.fetching import BUILD

SHIM = pathlib.Path(__file__).parent / "shim"
SUITE = tomllib.loads((SHIM / "suite.toml").read_text())
COUNTS = {name: count for group in SUITE["set"] for name, count in group["classes"].items()}
JAVA = [
    "java",
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-Xmx900m",
    "--add-opens=java.base/java.lang=ALL-UNNAMED",
]
PORTS = range(30_000, 32_760, 60)  # a range for each lane; between those of node.py and those that the system gives out
LANES = min(6 * len(os.sched_getaffinity(0)), 24)  # JVMs side by side; they mostly wait
PATCH_FIELDS = ("type", "methods", "calls", "body", "before")


@dataclasses.dataclass(frozen=True, order=True)
class Case:
    type: str
    method: str  # empty if the set-up of the class has failed
    index: int

    def __str__(self):
        return f"{short_name(self.type)}#{self.method}[{self.index}]"


@dataclasses.dataclass
class Result:
    verdict: str  # passed, failed or skipped
    message: str = ""
    crashes: tuple = ()
    is_second_try: bool = False


def classes_named(name):
    """One class's full name may be the end of another's."""
    return [name] if name in COUNTS else [full for full in COUNTS if full.endswith(f".{name}")]


def short_name(full):
    """The class's name, with as much of its package as makes it unique."""
    parts = full.split(".")
    names = (".".join(parts[start:]) for start in reversed(range(len(parts))))
    return next((name for name in names if classes_named(name) == [full]), full)


def select(names):
    """(class, pattern of methods) for each name of a set, each CLASS and each CLASS#PATTERN."""
    sets = {group["name"]: list(group["classes"]) for group in SUITE["set"]} | {"all": list(COUNTS)}
    selected = []
    for name in names:
        start, _, methods = name.partition("#")
        classes = sets.get(name) or classes_named(start)
        if not classes:
            raise ValueError(f"{start} is no class of shim/suite.toml, and none of the sets {', '.join(sets)}")
        selected += [(full, methods or ".*") for full in classes]
    return selected


def expected_failures():
    """Case -> its entry in suite.toml."""
    expected = {}
    for entry in SUITE["failure"]:
        for test in entry["tests"]:
            name, method, indexes = re.fullmatch(r"([\w.]+)#(\w+)(?:\[([\d,]+)\])?", test).groups()
            (full,) = classes_named(name)
            for case in (Case(full, method, int(index)) for index in (indexes or "1").split(",")):
                assert expected.setdefault(case, entry) is entry, f"{case} is listed twice"
    return expected


def is_explained(result, entry):
    """A crash never is, and neither is a failure with another message than the entry's."""
    return entry is not None and not result.crashes and re.search(entry["says"], result.message) is not None


def problems_of(results, selected):
    """What makes the run fail."""
    expected, problems = expected_failures(), []
    for case, result in sorted(results.items()):
        entry = expected.get(case)
        if result.verdict == "passed" and entry and not entry.get("may_pass"):
            problems.append(f"{case} passes, but is listed as a failure")
        elif result.verdict != "passed" and not is_explained(result, entry):
            problems.append(f"{case} has {result.verdict}: {' '.join([*result.crashes, result.message])[:500]}")
    for full, methods in selected:
        count = sum(case.type == full and re.fullmatch(methods, case.method) is not None for case in results)
        if methods == ".*" and count != COUNTS[full]:
            problems.append(f"{short_name(full)} has run {count} tests, but {COUNTS[full]} are listed")
        elif count == 0:
            problems.append(f"{short_name(full)} has no test that matches {methods}")
    return problems


@contextlib.contextmanager
def first_port():
    """Of a range that no other lane on this machine has."""
    for first in PORTS:
        try:
            lock = socket.create_server(f"\0ottla-test-lane-{first}", family=socket.AF_UNIX)
        except OSError:
            continue
        with lock:
            yield first
        return
    raise RuntimeError(f"this machine already runs {len(PORTS)} lanes")


@contextlib.contextmanager
def process_group(command, log, folder):
    """The nodes end with their lane."""
    with log.open("w") as out:
        lane = subprocess.Popen(command, cwd=folder, stdin=subprocess.DEVNULL, stdout=out, stderr=out, process_group=0)
    try:
        yield lane
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(lane.pid, signal.SIGKILL)
        lane.wait()


@dataclasses.dataclass
class Runner:
    """Without a `program`, the unchanged tests run on Kafka's own servers."""

    program: pathlib.Path
    folder: pathlib.Path  # for the results
    lanes: int = LANES
    keeps_going: bool = False

    def run(self, selected):
        """Case -> Result. Many tests have short time-outs, so an unexpected failure gets a try with few lanes."""
        shutil.rmtree(self.folder, ignore_errors=True)
        results, expected = self.attempt(selected, "first", self.lanes), expected_failures()
        again = [
            case
            for case, result in results.items()
            if result.verdict == "failed" and not result.crashes and not is_explained(result, expected.get(case))
        ]
        if not again or self.keeps_going:
            return results
        methods = collections.defaultdict(set)
        for case in again:
            methods[case.type].add(case.method or dict(selected)[case.type])
        repeated = [(full, "|".join(sorted(names))) for full, names in methods.items()]
        for case, result in self.attempt(repeated, "second", max(2, self.lanes // 3)).items():
            if case in again or case not in results or result.crashes:
                results[case] = dataclasses.replace(result, is_second_try=True)
                if case.method:
                    results.pop(Case(case.type, "", 1), None)  # this time the set-up has worked
        return results

    def attempt(self, selected, name, lanes):
        out = self.folder / name
        (out / "claims").mkdir(parents=True)
        (out / "results.jsonl").touch()
        # Many tests restart nodes within a few seconds, which a disk that is busy with syncs does not allow.
        memory = "/dev/shm" if os.path.isdir("/dev/shm") and shutil.disk_usage("/dev/shm").free > 2**32 else None
        with tempfile.TemporaryDirectory(prefix="kafka-tests-", dir=memory) as work, contextlib.ExitStack() as stack:
            java = self.prepare(selected, pathlib.Path(work), out)
            started = []
            for number in range(lanes):
                folder = tempfile.mkdtemp(dir=work)
                ports = [f"-Dports.first={stack.enter_context(first_port())}", f"-Dports.count={PORTS.step}"]
                command = [*java, *ports, f"-Djava.io.tmpdir={folder}", "shim.Lane"]
                started.append(stack.enter_context(process_group(command, out / f"lane-{number}.log", folder)))
            if any([lane.wait() for lane in started]):
                raise RuntimeError(f"a JVM has broken off; its log is in {out}")
        rows = map(json.loads, (out / "results.jsonl").read_text().splitlines())
        return {
            Case(row["type"], row["method"], row["index"]): Result(row["verdict"], row["message"], row["crashes"])
            for row in rows
        }

    def prepare(self, selected, work, out):
        """Writes the plan and the patched classes. Returns the start of a JVM's command line."""
        plan = {
            "program": str(self.program),
            "results": str(out),
            "tests": [{"type": full, "methods": methods} for full, methods in selected],
            "patches": [{field: patch.get(field) for field in PATCH_FIELDS} for patch in SUITE["patch"]],
            "defaults": SUITE["settings"]["kafkas_defaults"] | SUITE["settings"]["others"],
            "omitted": [pattern for entry in SUITE["omitted"] for pattern in entry["patterns"]],
            "keepsGoing": self.keeps_going,
        }
        (work / "plan.json").write_text(json.dumps(plan))
        path = f"{work}/patched:{fetched.get('shim')}:{fetched.get('kafka_tests')}/*"
        java = [*JAVA, "-cp", path, f"-Dplan={work}/plan.json", f"-Dlog4j2.configurationFile={SHIM}/log4j2.xml"]
        if self.program:
            subprocess.run([*java, "shim.Patcher", work / "patched"], check=True)
        return java


def passed_at_second_try(results):
    return sorted(case for case, result in results.items() if result.is_second_try and result.verdict == "passed")


def print_counts(results):
    for group in SUITE["set"]:
        verdicts = [result.verdict for case, result in results.items() if case.type in group["classes"]]
        if verdicts:
            print(f"{group['name']:<14} {verdicts.count('passed'):>5} of {len(verdicts):>4} pass")
    for case in passed_at_second_try(results):
        print(f"{case} has passed at the second try")
    print(f"{sum(result.verdict == 'passed' for result in results.values())} of {len(results)} pass")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("tests", nargs="*", default=["all"], help="sets, classes, or CLASS#PATTERN for some methods; by default all")
    add("--program", type=pathlib.Path, default=BUILD / "release/bin/ottla")
    add("--results", type=pathlib.Path, default=BUILD / "kafka-test-results", help="the folder for the results")
    add("--lanes", type=int, default=LANES, help="the number of JVMs side by side")
    add("--kafka", action="store_true", help="run the unchanged tests on Kafka's own servers, and list what fails")
    add("--keep-going", action="store_true", help="continue after a failed assertEquals, to see what it hides")
    options = parser.parse_args()
    try:
        selected = select(options.tests)
    except ValueError as error:
        parser.error(str(error))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    program = None if options.kafka else options.program.resolve()
    results = Runner(program, options.results.resolve(), options.lanes, options.keep_going).run(selected)
    if options.kafka:
        problems = [f"{case}: {result.message[:500]}" for case, result in results.items() if result.verdict != "passed"]
    else:
        problems = problems_of(results, selected)
    print_counts(results)
    print(*problems, f"the details are in {os.path.relpath(options.results)}", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
