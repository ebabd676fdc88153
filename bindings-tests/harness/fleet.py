"""Nodes as an orchestrator runs them: it starts all at once, and knows them only by their probes."""

import glob
import http.client
import os
import pathlib
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

from harness.node_program import OTTLA, stable_port
from harness.waiting import eventually

# The same program, with a higher level of ottla.version.
NEXT_RELEASE = str(pathlib.Path(OTTLA).parents[1] / "test/ottla_next")


def get(url, context=None, headers=None):
    """The status and the body; 0 if nobody listens."""
    try:
        with urllib.request.urlopen(urllib.request.Request(url, headers=headers or {}), None, 30, context=context) as r:
            return r.status, r.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()
    except (OSError, http.client.HTTPException):
        return 0, ""


def samples(page):
    """Name with labels -> value."""
    lines = (line.rpartition(" ") for line in page.splitlines() if not line.startswith("#"))
    return {name: float(value) for name, _, value in lines}


def shifted_clock(offset):
    """The environment of a process whose wall clock is wrong by so much, such as "+8d"."""
    folders = [os.environ.get("CONDA_PREFIX", "/usr") + "/lib", "/usr/lib/*"]
    library, *_ = (path for folder in folders for path in glob.glob(f"{folder}/faketime/libfaketimeMT.so.1"))
    return {"LD_PRELOAD": library, "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


def preloading(name, library):
    """The environment of a process that loads NAME.c of this folder, which is compiled into the file `library`."""
    source = pathlib.Path(__file__).with_name(f"{name}.c")
    subprocess.run([os.environ.get("CC", "cc"), "-shared", "-fPIC", "-o", library, source], check=True)
    return {"LD_PRELOAD": str(library)}


def hanging_syncs(flag, folder="/", each_ms=10**9):
    """The environment of a process whose syncs in `folder` hang while that file exists, each for at most so long."""
    limits = {"HANG_SYNCS_IN": os.path.realpath(folder), "HANG_SYNCS_MS": str(each_ms)}
    return {**preloading("hang_syncs", flag.with_suffix(".so")), "HANG_SYNCS": str(flag), **limits}


def with_environment(variables):
    """What a command begins with to have them."""
    return ["env", *(f"{name}={value}" for name, value in variables.items())]


class Member:
    def __init__(self, folder, id, host="127.0.0.1"):
        folder.mkdir()
        self.id, self.folder, self.data = id, folder, folder / "data"
        self.port, self.controller_port, self.probe_port = stable_port(), stable_port(), stable_port()
        self.host, self.address = host, f"{host}:{self.port}"
        self.settings, self.program, self.process = {}, OTTLA, None
        self.before = []  # a command that runs the node's command line

    def command(self):
        settings = {"node.id": self.id, "ottla.metrics.listener": f"{self.host}:{self.probe_port}", **self.settings}
        words = (word for name, value in settings.items() for word in ("--set", f"{name}={value}"))
        return [*self.before, self.program, "node", "--data", self.data, *words]

    def start(self, environment=None):
        with open(self.folder / "log", "a") as log:
            self.process = subprocess.Popen(
                self.command(), stdout=log, stderr=log, env=os.environ | (environment or {})
            )
        return self

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        return self.process.wait(30)

    def wipe(self):
        self.stop(signal.SIGKILL)
        shutil.rmtree(self.data)

    def log(self):
        return (self.folder / "log").read_text()

    def probe(self, which):
        return get(f"http://{self.host}:{self.probe_port}/health/{which}")

    def run(self, *words, input=None):
        """Runs a command that knows only this node."""
        command = [OTTLA, *words, "--bootstrap-server", self.address]
        return subprocess.run(command, input=input, capture_output=True, text=True, timeout=120)

    def is_ready(self):
        assert self.process.poll() is None, self.log()
        return self.probe("ready")[0] == 200

    def await_ready(self):
        eventually(self.is_ready, lambda: (self.probe("ready"), self.log()))

    def metrics(self):
        status, page = get(f"http://{self.host}:{self.probe_port}/metrics")
        assert status == 200, page
        return samples(page)


class Fleet:
    """`nodes[1]` and so on. The first `voter_count` are the initial voters. With a secret file it is secure."""

    def __init__(self, folder, settings=None, count=3, voter_count=3):
        self.nodes = {id: Member(folder / str(id), id) for id in range(1, count + 1)}
        self.address = ",".join(node.address for node in self)
        is_secure = "ottla.bootstrap.secret.file" in (settings or {})
        voters = ",".join(f"127.0.0.1:{n.port if is_secure else n.controller_port}" for n in list(self)[:voter_count])
        for node in self:
            plain = f"PLAINTEXT://{node.address},CONTROLLER://127.0.0.1:{node.controller_port}"
            node.settings = {
                "listeners": f"SASL_SSL://{node.address}" if is_secure else plain,
                "controller.quorum.bootstrap.servers": voters,
                "ottla.schema.registry.listener": "off",
                "group.initial.rebalance.delay.ms": 0,
                **(settings or {}),
            }

    def __getitem__(self, id):
        return self.nodes[id]

    def __iter__(self):
        return iter(self.nodes.values())

    def running(self):
        return [node for node in self if node.process is not None and node.process.poll() is None]

    def start(self):
        for node in self:
            node.start()
        for node in self:
            node.await_ready()
        return self

    def total(self, sample):
        return sum(node.metrics().get(sample, 0) for node in self.running())

    def run(self, *words, input=None, check=True):
        address = ",".join(node.address for node in self.running())
        command = [OTTLA, *words, "--bootstrap-server", address]
        done = subprocess.run(command, input=input, capture_output=True, text=True, timeout=120)
        assert done.returncode == 0 or not check, done.stderr
        return done.stdout if check else done

    def close(self):
        for node in self.running():
            node.stop(signal.SIGKILL)
