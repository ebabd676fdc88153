"""Runs the blocks of a page as a reader would, on machines of their own: network namespaces with a shell each."""

import contextlib
import os
import pathlib
import re
import select
import shlex
import shutil
import signal
import subprocess
import sys
import time

import pytest
import suite
from harness import fetched
from harness.waiting import eventually
from pages import ROOT, SHELLS, PageError, check_excerpt, matches

LONGEST_SECONDS = 180  # a JVM starts slowly on a busy machine
RETRY_SECONDS = 90
COMMAND_NOT_FOUND = 127
READER_HAS_ENDED = 128 + signal.SIGPIPE  # as after `| head -1`
ADDRESSES = {"alpha": "192.0.2.1", "beta": "192.0.2.2", "gamma": "192.0.2.3"}  # RFC 5737 keeps these for documentation
NODE = re.compile(r"(\w+=\S+\s+)*ottla node\b(?!.*(--help|&$))", re.S)
JOB_REPORT = re.compile(r"^\S+: line \d+: +\d+ (Killed|Terminated).*\n", re.M)
# A command prints these lines only if it takes seconds, so they depend on the machine.
PROGRESS = re.compile(r"^(ottla: reading \S+ in |ottla: waiting for (source|sink) |Waiting(:|, because) ).*\n", re.M)

# Kafka's scripts are not published with its jars. Each of them only starts one of these classes.
TOOLS = "org.apache.kafka.tools"
KAFKA_SCRIPTS = {
    "kafka-acls.sh": f"{TOOLS}.AclCommand",
    "kafka-broker-api-versions.sh": f"{TOOLS}.BrokerApiVersionsCommand",
    "kafka-cluster.sh": f"{TOOLS}.ClusterTool",
    "kafka-configs.sh": "kafka.admin.ConfigCommand",
    "kafka-console-consumer.sh": f"{TOOLS}.consumer.ConsoleConsumer",
    "kafka-console-producer.sh": f"{TOOLS}.ConsoleProducer",
    "kafka-consumer-groups.sh": f"{TOOLS}.consumer.group.ConsumerGroupCommand",
    "kafka-delete-records.sh": f"{TOOLS}.DeleteRecordsCommand",
    "kafka-dump-log.sh": f"{TOOLS}.DumpLogSegments",
    "kafka-features.sh": f"{TOOLS}.FeatureCommand",
    "kafka-get-offsets.sh": f"{TOOLS}.GetOffsetShell",
    "kafka-leader-election.sh": f"{TOOLS}.LeaderElectionCommand",
    "kafka-log-dirs.sh": f"{TOOLS}.LogDirsCommand",
    "kafka-metadata-quorum.sh": f"{TOOLS}.MetadataQuorumCommand",
    "kafka-reassign-partitions.sh": f"{TOOLS}.reassign.ReassignPartitionsCommand",
    "kafka-server-start.sh": "kafka.Kafka",
    "kafka-storage.sh": "kafka.tools.StorageTool",
    "kafka-topics.sh": f"{TOOLS}.TopicCommand",
    "kafka-transactions.sh": f"{TOOLS}.TransactionsCommand",
    "connect-distributed.sh": "org.apache.kafka.connect.cli.ConnectDistributed",
    "connect-mirror-maker.sh": "org.apache.kafka.connect.mirror.MirrorMaker",
    "connect-standalone.sh": "org.apache.kafka.connect.cli.ConnectStandalone",
}

# Runs the files that its standard input names in one namespace, and responds with an exit code for each.
INTERPRETER = """
def _serve():
    import os, sys, traceback
    requests, responses = os.fdopen(os.dup(0)), os.fdopen(os.dup(1), "w", 1)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    for path in map(str.strip, requests):
        with open(path + ".out", "w") as out, open(path) as source:
            os.dup2(out.fileno(), 1)
            text = source.read()
        code = 0
        try:
            exec(compile(text, path, "exec"), globals())
        except Exception as error:
            traceback.print_exc()
            print(*traceback.format_exception_only(type(error), error))
            code = 1
        sys.stdout.flush()
        print(code, file=responses)
_serve()
"""


def make_environment(page, folder):
    """What a reader has installed: the package, the C library, and Kafka's scripts."""
    scripts = {"cc": suite.compiler("gcc"), "c++": suite.compiler("g++")}
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "OTTLA_"))}
    for program in ("ip", "kcat") if any("kcat " in block.text for block in page.blocks()) else ("ip",):
        if not shutil.which(program, path=f"{os.environ['PATH']}:/sbin"):
            pytest.skip(f"{program} is not installed")
    if re.search(r"\b(kafka|connect)-[\w-]+\.sh|KAFKA_HOME", "".join(block.text for block in page.blocks())):
        try:
            (folder / "libs").symlink_to(fetched.get("tools", again=False))
        except fetched.Missing as missing:
            pytest.skip(str(missing))
        scripts |= {name: shlex.join(fetched.java(main)) for name, main in KAFKA_SCRIPTS.items()}
        environment["KAFKA_HOME"] = str(folder)
    if re.search("pkg-config|find_package", page.text):
        subprocess.run(["cmake", "--install", suite.BUILD, "--prefix", folder], check=True, capture_output=True)
        environment["PKG_CONFIG_PATH"] = f"{folder}/lib/pkgconfig"
        environment["LD_LIBRARY_PATH"] = f"{folder}/lib"
        environment["CMAKE_PREFIX_PATH"] = str(folder)
    if page.needs_connectors:  # their environment sees the package, but does not have its command
        scripts["ottla"] = shlex.join([sys.executable, "-m", "ottla"])
    (folder / "scripts").mkdir()
    for name, command in scripts.items():
        (folder / "scripts" / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (folder / "scripts" / name).chmod(0o755)
    path = [folder / "scripts", pathlib.Path(sys.executable).parent, suite.PROGRAM.parent, os.environ["PATH"]]
    return environment | {
        "PATH": ":".join(map(str, path)),
        "CHECKOUT": str(ROOT),
        "TMPDIR": str(folder),
        "XDG_CONFIG_HOME": str(folder / "config"),
        "PYTHONUTF8": "1",
    }


class Interpreter:
    """A shell or a Python that runs one file after another, and keeps its state between them."""

    def __init__(self, command, folder, environment, log):
        self.log = log
        with log.open("w") as errors:
            self.process = subprocess.Popen(
                command,
                cwd=folder,
                env=environment,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                text=True,
                start_new_session=True,
            )

    def request(self, line):
        """Sends a line, and returns the number that comes back."""
        with contextlib.suppress(BrokenPipeError):
            print(line, file=self.process.stdin, flush=True)
        if not select.select([self.process.stdout], [], [], LONGEST_SECONDS)[0]:
            raise PageError(f"it did not end within {LONGEST_SECONDS} s")
        if not (response := self.process.stdout.readline()):
            raise PageError(f"the interpreter has ended:\n{self.log.read_text()}")
        return int(response)

    def close(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()


class Machine:
    """A directory, a shell, and a network in which all ports are free."""

    def __init__(self, name, folder, environment, hosts, home):
        self.folder, self.environment = folder / name, environment
        self.folder.mkdir()
        self.scratch = folder / f".{name}"
        self.scratch.mkdir()
        self.count = 0
        self.nodes = []
        self.python = None
        self.namespaces = ["--net", "--mount", "--uts"] if hosts else ["--net"]
        # A user other than root gets namespaces inside a user namespace, which the machines of a page have to share.
        unshare = ["unshare", *self.namespaces]
        if os.geteuid() != 0:
            unshare = [*home.enter(), *unshare] if home else [*unshare, "--map-root-user"]
        tried = subprocess.run([*unshare, "true"], capture_output=True, text=True)
        if tried.returncode != 0:
            pytest.skip(f"this machine cannot make a network of its own: {tried.stderr.strip()}")
        self.shell = Interpreter([*unshare, "bash", "-o", "pipefail"], self.folder, environment, self.scratch / "bash")
        self.must_run("PATH=$PATH:/sbin ip link set lo up")
        if hosts:
            self.must_run(f"mount --bind {hosts} /etc/hosts && hostname {name}")

    def enter(self, *namespaces):
        """The beginning of a command that runs in these namespaces of the machine."""
        user = ["--user", "--preserve-credentials"] if os.geteuid() != 0 else []
        return ["nsenter", f"--target={self.shell.process.pid}", *user, *namespaces]

    def new_file(self, text):
        self.count += 1
        path = self.scratch / str(self.count)
        path.write_text(text, encoding="utf-8")
        return path, path.with_suffix(".out")

    def run(self, command):
        """The exit code and the output of a command."""
        path, out = self.new_file(command)
        code = self.shell.request(f"source {path} > {out} 2>&1 < /dev/null; echo $?")
        return code, PROGRESS.sub("", JOB_REPORT.sub("", out.read_text(errors="replace")))

    def must_run(self, command):
        code, printed = self.run(command)
        assert code == 0, f"{command}: {printed}"

    def start_node(self, command):
        """Like run(), but it returns when the node is ready. A reader would go on in another terminal."""
        path, out = self.new_file("")
        out.touch()
        pid = self.shell.request(f"{re.sub(r' +#.*', '', command)} > {out} 2> {path} < /dev/null & echo $!")
        self.nodes.append((pid, path))

        def is_ready():
            return "ready after" in out.read_text()

        eventually(lambda: is_ready() or self.run(f"kill -0 {pid}")[0] != 0, path.read_text, LONGEST_SECONDS)
        if not is_ready():
            return 1, out.read_text() + path.read_text()
        return 0, out.read_text()

    def run_python(self, text):
        if self.python is None:
            command = [*self.enter(*self.namespaces, "--root", "--wd"), sys.executable, "-c", INTERPRETER]
            self.python = Interpreter(command, self.folder, self.environment, self.scratch / "python")
        path, out = self.new_file(text)
        code = self.python.request(path)
        return code, out.read_text(errors="replace")

    def check_end(self):
        """Python ends well, and no node has crashed."""
        if self.python:
            self.python.process.stdin.close()
            assert self.python.process.wait(LONGEST_SECONDS) == 0, self.python.log.read_text()
            self.python.process.stdin = None
        for pid, log in self.nodes:
            code, _ = self.run(f"kill -9 {pid}; wait {pid}")
            assert code - 128 not in (signal.SIGABRT, signal.SIGSEGV), log.read_text()

    def close(self):
        for interpreter in filter(None, [self.python, self.shell]):
            interpreter.close()


class Run:
    """One run of a page."""

    def __init__(self, page, folder, stack):
        self.folder, self.stack = folder, stack
        (folder / ".installed").mkdir()
        self.environment = make_environment(page, folder / ".installed")
        self.machines = {}
        self.hosts = None
        if any(block.value("on ") for block in page.blocks()):
            self.hosts = folder / ".hosts"
            self.hosts.write_text("127.0.0.1 localhost home\n" + "".join(f"{a} {n}\n" for n, a in ADDRESSES.items()))
            self.ip("home", "link add switch up type bridge", "address add 192.0.2.254/24 dev switch")

    def ip(self, name, *commands):
        for command in commands:
            self.machine(name).must_run(f"PATH=$PATH:/sbin ip {command}")

    def machine(self, name):
        if name not in self.machines:
            new = self.machines[name] = Machine(
                name, self.folder, self.environment, self.hosts, self.machines.get("home")
            )
            self.stack.callback(new.close)
            if name in ADDRESSES:
                self.ip("home", f"link add {name} up master switch type veth peer eth0 netns {new.shell.process.pid}")
                self.ip(name, f"address add {ADDRESSES[name]}/24 dev eth0", "link set eth0 up")
        return self.machines[name]

    def block(self, block, output):
        """`output` is the block that shows what a Python block prints."""
        machine = self.machine(block.value("on ") or "home")
        if block.title:
            (machine.folder / block.title).parent.mkdir(parents=True, exist_ok=True)
            (machine.folder / block.title).write_text(block.text, encoding="utf-8")
        elif block.language == "python":
            options = block.options + (output.options if output else [])
            expect(block.place, options, machine.run_python, block.text, output.text if output else "", machine)
        elif block.language in SHELLS:
            for command, shown in block.commands():
                if NODE.match(command) and "fails" not in block.options:
                    expect(block.place, block.options, machine.start_node, command, shown or None)
                else:
                    expect(block.place, block.options, machine.run, command, shown)
        else:
            raise PageError(
                f"{block.place}: nothing runs a block of '{block.language}'; give it a title, name the file that it is "
                "from, or say why it is not run"
            )


def expect(place, options, run, text, shown, machine=None):
    """Runs a command or a block of Python, and compares its exit code and its output with the page."""
    end = time.monotonic() + (RETRY_SECONDS if "retry" in options else 0)
    while True:
        try:
            code, printed = run(text)
        except PageError as error:
            raise PageError(f"{place}:\n{text}\n{error}") from None
        ends_well = code not in (0, COMMAND_NOT_FOUND) if "fails" in options else code in (0, READER_HAS_ENDED)
        if ends_well and (shown is None or matches(shown, printed, "numbers vary" in options)):
            return
        if time.monotonic() >= end:
            errors = machine.python.log.read_text()[-3000:] if machine else ""
            raise PageError(
                f"{place}:\n{text}\n--- ends with {code} and prints\n{printed}\n--- the page shows\n{shown}\n{errors}"
            )
        time.sleep(0.2)


def run_page(page, folder):
    for block in page.blocks():
        if block.value("from "):
            check_excerpt(block)
    blocks = [block for block in page.blocks() if block.is_run]
    if not blocks:
        return
    if blocks[-1].title and not blocks[-1].is_output:
        raise PageError(f"{blocks[-1].place}: no command follows that uses {blocks[-1].title}")
    with contextlib.ExitStack() as stack:
        run = Run(page, folder, stack)
        for before, block, after in zip([None, *blocks], blocks, [*blocks[1:], None]):
            if not block.is_output:
                run.block(block, after if after and after.is_output else None)
            elif before is None or before.language != "python" or before.title:
                raise PageError(f"{block.place}: an Output block follows a block of Python that is run")
        for machine in run.machines.values():
            machine.check_end()
