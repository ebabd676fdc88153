"""The kits, as packages, in their languages' own test runners. `make stress-kits` adds the comparisons."""

import json
import pathlib
import re
import resource
import shutil
import statistics
import subprocess
import sys
import time

import pytest
import suite

sys.path.append(str(suite.ROOT / "bindings-tests/docs"))
from harness import fetched, fetching, languages
from pages import Page  # noqa: E402

HERE = pathlib.Path(__file__).parent
ROWS = [
    re.fullmatch(r"(.*?)(?: (=>|!!) (.*))?", line).groups()
    for line in (HERE / "scenarios.txt").read_text(encoding="utf-8").splitlines()
    if line and not line.startswith("#")
]
STEPS = "\n".join(step for step, _, _ in ROWS)
MAVEN = fetching.CLIENTS / "maven"  # a repository of our own, because it gets packages that are not released
pytestmark = pytest.mark.not_sanitized("it packs the program as it is shipped")


def check_scenarios(output):
    results = re.findall(r"step (=>|!!) ?(.*)", output)
    assert len(results) == len(ROWS), output
    for (step, wanted, pattern), (outcome, text) in zip(ROWS, results):
        assert outcome == (wanted or "=>") and re.search(pattern or "", text), f"{step} {outcome} {text}"


def check_failed_test(output):
    """It has printed its fault, and the next test has found none."""
    assert re.search(r"Ottla: faults\n *[\d:.]+ +node \d is killed", output), output
    assert "faults afterwards: []" in output, output


def check_start_time(output):
    times = [int(ms) for ms in re.findall(r"started in (\d+)", output)]
    print("three nodes start in", times, "ms")
    assert statistics.median(times) <= suite.stress(5000, 150)


class Workplace:
    """An empty folder, with the built packages in $KITS, and a TMPDIR that shows what a test leaves behind."""

    def __init__(self, folder, kits):
        self.folder, self.temporary = folder / "project", folder / "tmp"
        self.folder.mkdir(), self.temporary.mkdir()
        try:
            self.environment = languages.environment("node") | fetched.go_environment()
            self.environment["PATH"] = f"{languages.environment('node')['PATH']}:{self.environment['PATH']}"
        except fetching.Missing as missing:
            pytest.skip(str(missing))
        self.environment |= {
            "KITS": str(kits),
            "CHECKOUT": str(suite.ROOT),
            "STEPS": STEPS,
            "TMPDIR": str(self.temporary),
            "XDG_CACHE_HOME": str(folder / "cache"),
            "MAVEN_OPTS": f"-Dmaven.repo.local={MAVEN} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dfile.encoding=UTF-8",
            "LC_ALL": "C.UTF-8",
            "NO_COLOR": "1",
        }

    def run(self, command, fails=False, **variables):
        """Returns the output, when the clusters of the command have ended: they hold its pipe."""
        environment = {name: str(value) for name, value in (self.environment | variables).items() if value is not None}
        done = subprocess.run(
            ["bash", "-ec", command],
            cwd=self.folder,
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            errors="replace",
            timeout=800,
        )
        is_fetching = re.search("Could not transfer|npm error network|go: .*dial tcp", done.stdout)
        if done.returncode != 0 and is_fetching and fetching.UNREACHABLE.search(done.stdout):
            pytest.skip("the package registry does not answer")
        if (done.returncode != 0) != fails:
            pytest.fail(f"{command}\nends with {done.returncode}:\n{done.stdout[-6000:]}")
        assert list(self.temporary.glob("ottla-cluster-*")) == []
        return done.stdout

    def follow(self, page, **variables):
        """Writes the files of a page and runs its commands. Returns their output."""
        output = ""
        for block in Page(page).blocks():
            if block.title:
                (self.folder / block.title).parent.mkdir(parents=True, exist_ok=True)
                (self.folder / block.title).write_text(block.text)
            elif block.language == "sh" and "kits_test.py" in (block.value("not run, because ") or ""):
                output += self.run(block.text, **variables)
        return output

    def check_wrong_programs(self, command):
        for program, words in (("/no/such/ottla", "cannot run"), (shutil.which("echo"), "not the line of protocol 1")):
            output = self.run(command, fails=True, OTTLA_PROGRAM=program)
            assert words in output and program in output and "in OTTLA_PROGRAM" in output, output


@pytest.fixture(scope="module")
def kits(tmp_path_factory):
    if shutil.which("mvn") is None:
        pytest.skip("mvn is not installed")
    folder = tmp_path_factory.mktemp("kits")
    shutil.rmtree(MAVEN / "io/github/ottla", ignore_errors=True)
    trial = "" if suite.options.stress else "--trial"
    Workplace(folder, folder / "dist").run(f'"$CHECKOUT/cluster/testkits/package.py" "$KITS" "$OTTLA_PROGRAM" {trial}')
    return folder / "dist"


@pytest.fixture
def workplace(tmp_path, kits):
    return Workplace(tmp_path, kits)


def test_python_runs_the_scenarios():
    containers = pytest.importorskip("ottla.testcontainers")
    import ottla

    state = {}

    def run(name, *words):
        if name == "start":
            setting, value = words[1].split("=")
            topic, partitions = words[2].split(":")
            container = containers.KafkaContainer(nodes=words[0], topics={topic: int(partitions)})
            state["container"] = container.with_env("KAFKA_" + setting.upper().replace(".", "_"), value).start()
            return ""
        cluster, arguments = state["container"].cluster, dict(zip(words[1::2], words[2::2]))
        if name in ("kill", "stop", "restart", "pause", "resume"):
            return str(getattr(ottla.Node(cluster, words[0]), name)())
        if name == "inject":
            state["fault"] = cluster.inject(words[0], error=words[1], times=words[2])
            return state["fault"].hits
        return {
            "servers": state["container"].get_bootstrap_server,
            "registry": lambda: cluster.schema_registry_url,
            "leader": lambda: cluster.leader(words[0]).number,
            "client": lambda: subprocess.call([suite.PROGRAM, *words, "--bootstrap", cluster.bootstrap_servers]),
            "controller": lambda: cluster.controller.number,
            "addNode": lambda: cluster.add_node().number,
            "rollingRestart": cluster.rolling_restart,
            "hits": lambda: state["fault"].hits,
            "remove": lambda: cluster.fault("remove", id=cluster.fault("list")[0]["id"]),
            "heal": lambda: str(cluster.heal()),
            "advance": lambda: cluster.advance_time(words[0] / 1000),
            "fault": lambda: cluster.fault(words[0], **arguments),
            "admin": lambda: cluster.admin.run(words[0], arguments),
        }[name]()

    output = ""
    for step in STEPS.splitlines():
        try:
            result = run(*(int(word) if word.isdecimal() else word for word in step.split()))
            output += f"step => {result if isinstance(result, str) else json.dumps(result, separators=(',', ':'))}\n"
        except (ottla.Error, ValueError) as error:
            output += f"step !! {error}\n"
    state["container"].stop()
    check_scenarios(output)


@pytest.mark.long
def test_go(workplace):
    test = f"{workplace.folder}/kit.test -test.v -test.run"
    workplace.run(f"cd '{HERE}/go'; go vet . github.com/ottla/...; go test -c -o {workplace.folder}/kit.test")
    check_scenarios(workplace.run(f"{test} Scenarios"))
    check_failed_test(workplace.run(f"{test} Shared", fails=True))
    check_start_time(workplace.run(f"{test} StartTime"))
    assert "--- PASS" in workplace.run(f"{test} ClosedBefore")
    workplace.run(f"{test} Killed", fails=True)
    workplace.check_wrong_programs(f"{test} StartTime")
    path = f"{suite.PROGRAM.parent}:{workplace.environment['PATH']}"
    assert "ok " in workplace.follow("docs/start/go.md", OTTLA_PROGRAM=None, PATH=path)


@pytest.mark.long
def test_node(workplace):
    output = workplace.follow("docs/start/node.md", OTTLA_PROGRAM=None)
    assert re.search(r"Tests +1 passed", output) and re.search(r"Tests: +1 passed", output), output
    shutil.copytree(HERE / "node", workplace.folder, dirs_exist_ok=True)
    for runner in ("npx vitest run --globals", "npx jest"):
        output = workplace.run(f"{runner} kit.test.js", fails=True)
        assert re.search(r"1 failed\W+3 passed", output), output
        check_scenarios(output), check_failed_test(output), check_start_time(output)
    workplace.run("""node -e 'require("ottla").startCluster().then(() => process.kill(process.pid, 9))'""", fails=True)
    workplace.check_wrong_programs("""node -e 'require("ottla").startCluster()'""")
    compiler = fetched.get("console") / "node_modules/.bin/tsc"
    workplace.run(f"{compiler} --noEmit --strict --target es2022 --module nodenext types.ts")


@pytest.mark.slow
def test_junit(workplace):
    assert "Tests run: 1, Failures: 0" in workplace.follow("docs/start/jvm.md", OTTLA_PROGRAM=None)
    shutil.rmtree(workplace.folder)
    shutil.copytree(HERE / "jvm", workplace.folder)
    output = workplace.run("mvn -B -ntp test", fails=True)
    assert "Tests run: 7, Failures: 1, Errors: 0" in output, output
    check_scenarios(output), check_failed_test(output), check_start_time(output)
    killed = 'java -cp "target/test-classes:$(ls "$KITS"/maven/io/github/ottla/ottla-junit/*/*[0-9].jar)" Killed'
    assert workplace.run(killed, fails=True) == ""
    workplace.check_wrong_programs(killed)


def run_spring(workplace, options=""):
    used, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
    output = workplace.run(f"mvn -B -ntp test {options}")
    cpu = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - sum(used[:2])
    print(f"{time.monotonic() - began:.1f} s, {cpu:.1f} s of CPU;", *re.findall(r"Time elapsed: .*", output))
    return output


@pytest.mark.long
def test_spring(workplace):
    shutil.copytree(suite.ROOT / "examples/spring", workplace.folder, dirs_exist_ok=True)
    assert "Tests run: 4, Failures: 0, Errors: 0, Skipped: 0" in run_spring(workplace)
    if not suite.options.stress:
        return
    shop, pom = workplace.folder / "src/test/java/shop/ShopTest.java", workplace.folder / "pom.xml"
    ours = shop.read_text()
    theirs = ours.replace("io.github.ottla.spring", "org.springframework.kafka.test.context")
    for name, text in (("Apache Kafka", theirs.replace("EmbeddedOttla", "EmbeddedKafka")), ("Ottla", ours)):
        shop.write_text(text)
        workplace.run("mvn -B -ntp test-compile")
        print(name, end=": ")
        assert "Tests run: 2, Failures: 0, Errors: 0, Skipped: 0" in run_spring(workplace, "-Dtest=ShopTest")
    spring_kafka = "org.springframework.kafka</groupId><artifactId>spring-kafka"
    older = pom.read_text().replace(
        "-starter-kafka", f"-starter</artifactId></dependency><dependency><groupId>{spring_kafka}"
    )
    pom.write_text(older.replace("4.2.0", "3.5.16"))
    shutil.rmtree(workplace.folder / "target")
    print("Spring Boot 3", end=": ")
    assert "Tests run: 4, Failures: 0, Errors: 0, Skipped: 0" in run_spring(workplace)
