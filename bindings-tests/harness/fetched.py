"""Foreign tools and clients that the tests run: fetched and built once under build/, never shipped.

    PYTHONPATH=bindings-tests python3 -m harness.fetched all|GROUP...    fetches and builds what is missing

Each group below comes from one package registry. When a group cannot be made, its tests are skipped and give the
reason. In CI such a skip is a failure, unless a registry does not answer or this machine cannot run
the clients.
"""

import concurrent.futures
import dataclasses
import functools
import hashlib
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import zipfile

from harness import languages
from harness.fetching import BUILD, CLIENTS, Missing, alone, run

HERE = pathlib.Path(__file__).parent
SOURCES = HERE / "drivers"
OF_REGISTRY = "../../schemas/clients"  # from SOURCES: the clients of the schema registry
OF_CONSOLE = "../../console/tools"  # what checks the console's pages
OF_SHIM = "../../broker/apache/shim"  # what runs Apache Kafka's own tests
JARS = BUILD / "kafka-tools"
CLASS_ARCHIVE = CLIENTS / "class-archive" / "classes.jsa"
DEPENDENCY_PLUGIN = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1"
SHORT_LIVED_JVM = (
    "-Xmx256M",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:+UnlockDiagnosticVMOptions",
    "-XX:-BytecodeVerificationRemote",  # a fifth of the start
    # The codecs load native libraries and use sun.misc.Unsafe. Otherwise Java warns of both, amid a tool's output.
    "--enable-native-access=ALL-UNNAMED",
    "--sun-misc-unsafe-memory-access=allow",
)


def need(program):
    """Raises Missing for a program that is not there; the set-up installs it."""
    if shutil.which(program) is None:
        raise Missing(f"{program} is not installed")


# --- the groups


def copy_jars(what, pom, to, *options):
    copy = [f"{DEPENDENCY_PLUGIN}:copy-dependencies", f"-DoutputDirectory={to}", *options]
    run(what, ["mvn", "-q", "-B", "-f", HERE / pom, *copy])


def make_tools(to):
    copy_jars("Kafka's tools", "pom.xml", to)


def make_class_archive(to):
    """The tests start Kafka's tools hundreds of times. The JVM's class data sharing saves two fifths of a start."""
    jvm, loaded = ["java", *SHORT_LIVED_JVM, "-cp", f"{JARS}/*"], to / "classes.txt"
    (to / "brief").write_text("request.timeout.ms=100\ndefault.api.timeout.ms=100\n")
    tool = "kafka.admin.ConfigCommand --describe --topic t --bootstrap-server 127.0.0.1:1 --command-config brief"
    # This run finds no broker and fails. It shows which classes of the JDK and of other libraries a tool loads.
    subprocess.run([*jvm, f"-XX:DumpLoadedClassList={loaded}", *tool.split()], cwd=to, capture_output=True)
    with loaded.open("a") as out:
        for jar in (jar for name in ("kafka-clients", "kafka-tools", "argparse4j") for jar in JARS.glob(f"{name}-*")):
            with zipfile.ZipFile(jar) as files:
                out.writelines(f"{name[:-6]}\n" for name in files.namelist() if name.endswith(".class"))
    dump = ["-Xshare:dump", f"-XX:SharedClassListFile={loaded}", f"-XX:SharedArchiveFile={to / CLASS_ARCHIVE.name}"]
    run("the archive of Kafka's classes", [*jvm, *dump])


def times_of_jvm_and_jars():
    """A JVM ignores an archive of classes if one of these has changed."""
    return [path.stat().st_mtime for path in [pathlib.Path(shutil.which("java")), *sorted(get("tools").glob("*.jar"))]]


def make_old_broker(to):
    copy_jars("Kafka 3.9", "broker-3.9.xml", to)


def make_newest_broker(to):
    copy_jars("the newest Kafka", "newest-broker.xml", to)


def make_kafka_tests(to):
    copy_jars("Kafka's tests", SOURCES / OF_SHIM / "pom.xml", to)


def make_shim(to):
    jars = get("kafka_tests")
    run("the shim", ["javac", "-proc:none", "-d", to, "-cp", f"{jars}/*", *sorted((SOURCES / OF_SHIM).glob("*.java"))])
    (to / "META-INF/services").mkdir(parents=True)
    (to / "META-INF/services/org.junit.jupiter.api.extension.Extension").write_text("shim.Lane\n")


def make_python(to):
    requirements = SOURCES / "python" / "requirements.txt"
    run(
        "the Python clients",
        [
            sys.executable,
            "-m",
            "pip",
            "install",
            "-q",
            "--no-input",
            "--no-compile",
            "--target",
            to,
            "-r",
            requirements,
        ],
    )


def pinned(manifest, pattern):
    return re.search(pattern, (SOURCES / manifest).read_text())[1]


def make_kafka_python_tests(to):
    release = "kafka-python==" + pinned("python/requirements.txt", r"kafka-python.*==(.*)")
    pip = [sys.executable, "-m", "pip", "download", "-q", "--no-input", "--no-deps", "--no-binary=kafka-python"]
    run("kafka-python's tests", [*pip, "-d", to, release])
    (archive,) = to.glob("*.tar.gz")
    (to / "test/integration").mkdir(parents=True)
    with tarfile.open(archive) as files:
        for file in files:
            if found := re.fullmatch(r"[^/]+/(test/(integration/\w+|testutil)\.py)", file.name):
                (to / found[1]).write_bytes(files.extractfile(file).read())
    archive.unlink()
    (to / "pytest.ini").touch()  # otherwise pytest would take our own configuration
    # The distribution lacks these two. The tests need a service only to start a broker of their own.
    (to / "test/__init__.py").touch()
    (to / "test/service.py").write_text("from unittest.mock import Mock as ExternalService\nSpawnedService = None\n")


def make_java(to):
    get("tools")
    run("the Java client", ["javac", "-d", to, "-cp", f"{JARS}/*", *sorted((SOURCES / "java").glob("*.java"))])


def make_avro(to):
    sources = HERE.parent / "schemas" / "avro_java"
    copy_jars("Avro's Java library", sources / "pom.xml", to)
    run("the Avro oracle", ["javac", "-d", to, "-cp", f"{to}/*", sources / "AvroOracle.java"])


def make_flink(to):
    sources = SOURCES / "flink"
    pip = [sys.executable, "-m", "pip", "download", "-q", "--no-input", "--no-deps", "--only-binary=:all:"]
    run("Flink", [*pip, "--require-hashes", "-d", to, "-r", sources / "requirements.txt"])
    (wheel,) = to.glob("*.whl")
    with zipfile.ZipFile(wheel) as files:
        for name in files.namelist():
            if name.startswith("pyflink/lib/") and name.endswith(".jar"):
                (to / pathlib.Path(name).name).write_bytes(files.read(name))
    wheel.unlink()
    for artifact, checksum in map(str.split, (sources / "jars.txt").read_text().splitlines()):
        copy = [f"{DEPENDENCY_PLUGIN}:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={to}"]
        run(artifact, ["mvn", "-q", "-B", *copy])
        jar = to / f"{'-'.join(artifact.split(':')[1:])}.jar"
        if hashlib.sha256(jar.read_bytes()).hexdigest() != checksum:
            raise Missing(f"{jar.name} does not have the checksum that jars.txt names")
    # On Java 25, Flink's client for YARN fails to load without Hadoop, and takes the SQL Gateway with it.
    (dist,) = to.glob("flink-dist-*.jar")
    with zipfile.ZipFile(dist) as whole, zipfile.ZipFile(to / "without-yarn", "w") as kept:
        for name in whole.namelist():
            data = whole.read(name)
            if name.startswith("META-INF/services/"):
                data = b"".join(line for line in data.splitlines(True) if b".yarn." not in line)
            kept.writestr(name, data)
    (to / "without-yarn").replace(dist)
    run("the local Flink", ["javac", "-proc:none", "-d", to, "-cp", f"{to}/*", sources / "LocalFlink.java"])


def make_debezium(to):
    artifact, checksum = (SOURCES / "debezium" / "plugin.txt").read_text().split()
    copy = [f"{DEPENDENCY_PLUGIN}:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={to}"]
    run("Debezium", ["mvn", "-q", "-B", *copy])
    (archive,) = to.glob("*.tar.gz")
    if hashlib.sha256(archive.read_bytes()).hexdigest() != checksum:
        raise Missing(f"{archive.name} does not have the checksum that plugin.txt names")
    run("Debezium", ["tar", "-xzf", archive], cwd=to)
    archive.unlink()


def make_keycloak(to):
    artifact = "-Dartifact=org.keycloak:keycloak-quarkus-dist:26.5.6:tar.gz"
    run("Keycloak", ["mvn", "-q", "-B", f"{DEPENDENCY_PLUGIN}:copy", artifact, f"-DoutputDirectory={to}"])


def make_node(to, sources="node"):
    """The drivers are copied beside the packages, since Node looks for packages there."""
    for name in ("package.json", "package-lock.json"):
        shutil.copy(SOURCES / sources / name, to)
    run(
        "the Node clients",
        ["npm", "ci", "--silent", "--no-audit", "--no-fund", "--ignore-scripts"],
        cwd=to,
        env=languages.environment("node"),
    )
    for source in (SOURCES / sources).glob("*.mjs"):
        shutil.copy(source, to)


def make_console(to):
    make_node(to, OF_CONSOLE)
    pip = [sys.executable, "-m", "pip", "install", "-q", "--no-input", "--target", to / "python"]
    run("Playwright", [*pip, "-r", SOURCES / OF_CONSOLE / "requirements.txt"])


def go_environment():
    """Go keeps what it fetches and compiles in build/, too."""
    places = {
        "GOMODCACHE": CLIENTS / "go-modules",
        "GOCACHE": CLIENTS / "go-cache",
        "GOFLAGS": "-modcacherw -buildvcs=false",
    }
    return languages.environment("go") | {name: str(value) for name, value in places.items()}


def make_go(to, sources="go"):
    run("the Go clients", ["go", "build", "-o", f"{to}/", "./..."], cwd=SOURCES / sources, env=go_environment())


def make_rust(to):
    """Built from a copy, so that the lock file that cargo writes stays out of the sources."""
    built = CLIENTS / "rust-build"
    shutil.copytree(SOURCES / "rust", built, dirs_exist_ok=True)
    run(
        "the Rust client",
        ["cargo", "build", "--quiet"],
        cwd=built,
        env=languages.environment("rust") | {"CARGO_TARGET_DIR": str(built / "target")},
    )
    shutil.copy(built / "target" / "debug" / "rskafka_client", to / "rskafka")


@dataclasses.dataclass(frozen=True)
class OldRelease:
    client: str
    version: str
    python_last: tuple = (4,)  # the newest Python that it runs on, or has a wheel for

    def __str__(self):
        return f"{self.client}-{self.version}"


OLD_RELEASES = (
    OldRelease("confluent-kafka", "2.0.2", python_last=(3, 11)),
    OldRelease("java", "2.8.2"),
    OldRelease("java", "3.4.1"),
    OldRelease("kafka-python", "2.0.2", python_last=(3, 11)),
    OldRelease("kafka-python", "3.0.11"),
    OldRelease("sarama", pinned("old/go.mod", r"/sarama v(.*)")),
)


def make_old_release(release, to):
    if release.client == "java":
        copy_jars(release, "drivers/old/pom.xml", to, f"-Dkafka={release.version}")
    elif release.client == "sarama":
        make_go(to, "old")
    elif sys.version_info[:2] > release.python_last:
        raise Missing(f"this machine cannot: its Python is too new for {release}")
    else:
        pip = [sys.executable, "-m", "pip", "install", "-q", "--no-input", "--no-compile", "--only-binary=:all:"]
        run(release, [*pip, "--no-deps", "--target", to, f"{release.client}=={release.version}"])


@dataclasses.dataclass(frozen=True)
class Group:
    folder: pathlib.Path  # what it is made into
    needs: tuple  # programs that the set-up installs
    sources: tuple  # what it is made from: a change there makes it again
    make: object
    also: object = lambda: ()  # what else it depends on, likewise


GROUPS = {
    "tools": Group(JARS, ("java", "mvn"), ("../pom.xml",), make_tools),
    "class_archive": Group(CLASS_ARCHIVE.parent, ("java", "mvn"), (), make_class_archive, times_of_jvm_and_jars),
    "old_broker": Group(BUILD / "kafka-3.9", ("java", "mvn"), ("../broker-3.9.xml",), make_old_broker),
    "newest_broker": Group(BUILD / "kafka-newest", ("java", "mvn"), ("../newest-broker.xml",), make_newest_broker),
    "kafka_tests": Group(BUILD / "kafka-tests", ("java", "mvn"), (f"{OF_SHIM}/pom.xml",), make_kafka_tests),
    "shim": Group(
        CLIENTS / "shim", ("javac", "mvn", "openssl"), (f"{OF_SHIM}/pom.xml", f"{OF_SHIM}/*.java"), make_shim
    ),
    "python": Group(CLIENTS / "python", (), ("python/requirements.txt",), make_python, lambda: sys.version_info[:2]),
    "java": Group(CLIENTS / "java", ("javac",), ("../pom.xml", "java/*.java"), make_java),
    "avro": Group(CLIENTS / "avro", ("javac", "mvn"), ("../../schemas/avro_java/*",), make_avro),
    "flink": Group(BUILD / "flink", ("javac", "mvn"), ("flink/*",), make_flink),
    "debezium": Group(BUILD / "debezium", ("java", "mvn"), ("debezium/*",), make_debezium),
    "node": Group(CLIENTS / "node", (), ("node/*",), make_node),
    "oidc": Group(CLIENTS / "oidc", (), ("oidc/*",), lambda to: make_node(to, "oidc")),
    "keycloak": Group(BUILD / "keycloak", ("java", "mvn"), (), make_keycloak),
    "go": Group(CLIENTS / "go", (), ("go/go.*", "go/*/*.go"), make_go),
    "rust": Group(CLIENTS / "rust", (), ("rust/Cargo.toml", "rust/src/*.rs"), make_rust),
    "registry_node": Group(
        CLIENTS / "registry-node", (), (f"{OF_REGISTRY}/node/*",), lambda to: make_node(to, f"{OF_REGISTRY}/node")
    ),
    "console": Group(CLIENTS / "console", (), (f"{OF_CONSOLE}/*",), make_console, lambda: sys.version_info[:2]),
    "registry_go": Group(
        CLIENTS / "registry-go", (), (f"{OF_REGISTRY}/go/*",), lambda to: make_go(to, f"{OF_REGISTRY}/go")
    ),
    "kafka_python_tests": Group(
        CLIENTS / "kafka-python-tests", (), ("python/requirements.txt",), make_kafka_python_tests
    ),
}
GROUPS |= {
    str(release): Group(
        CLIENTS / str(release),
        ("javac", "mvn") if release.client == "java" else (),
        ("old/pom.xml", "old/go.*", "old/*/*.go"),
        functools.partial(make_old_release, release),
        lambda: sys.version_info[:2],
    )
    for release in OLD_RELEASES
}


# --- making them


def fingerprint(group):
    digest = hashlib.sha256(repr(group.also()).encode())
    for pattern in group.sources:
        for path in sorted(SOURCES.glob(pattern)):
            digest.update(path.name.encode() + path.read_bytes())
    return digest.hexdigest()


def get(name, again=True):
    """The folder of a group, made when it is missing or older than its sources. Raises Missing.

    Without `again`, a group that could not be made earlier is not tried again.
    """
    group = GROUPS[name]
    for needed in group.needs:
        need(needed)
    with alone(name):
        complete, reason = group.folder / "complete", CLIENTS / f"{name}.missing"
        wanted = fingerprint(group)
        if complete.exists() and complete.read_text() == wanted:
            return group.folder
        if not again and reason.exists():
            raise Missing(reason.read_text())
        reason.unlink(missing_ok=True)
        shutil.rmtree(group.folder, ignore_errors=True)
        group.folder.mkdir(parents=True)
        try:
            group.make(group.folder)
        except Missing as missing:
            reason.write_text(str(missing))
            raise
        complete.write_text(wanted)
        print(f"setup: {name} is made in {group.folder.relative_to(BUILD.parent)}", flush=True)
        return group.folder


def java(program, *classpath, logging=None, jvm=SHORT_LIVED_JVM):
    """The command line of a program that uses Kafka's jars, which must be there.

    By default its compiler is limited, since most such programs are short-lived.
    """
    options = [*jvm]
    if CLASS_ARCHIVE.exists():  # its jars must come first on the class path
        options += [f"-XX:SharedArchiveFile={CLASS_ARCHIVE}", "-Xlog:disable"]
    options += [
        f"-Dorg.slf4j.simpleLogger.{name}={level}" for name, level in (logging or {"defaultLogLevel": "off"}).items()
    ]
    return ["java", *options, "-cp", ":".join([f"{JARS}/*", *map(str, classpath)]), program]


SELDOM_USED = ("flink", "keycloak", "debezium", "newest_broker")


def get_each(names):
    for name in names:
        try:
            get(name)
        except Missing as missing:
            print(f"setup: {name}: {missing}", flush=True)


def main():
    """Fetches from several registries at once. The groups of Java take turns, since they share Maven's repository."""
    names = sys.argv[1:]
    if "all" in names:
        names = [name for name in GROUPS if name not in SELDOM_USED]
    of_java = [name for name in names if {"mvn", "javac"} & set(GROUPS[name].needs)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(get_each, [of_java, *([name] for name in names if name not in of_java)]))


if __name__ == "__main__":
    main()
