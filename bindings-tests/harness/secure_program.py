"""A secure `ottla node` as a process of a test."""

import re
import signal
import subprocess

from harness.node_program import OTTLA, ottla, stable_port

READY = re.compile(r"ottla \S+: node (\d+) listens at SASL_SSL://.+, data in \S+, ready after \d+ ms\n")


class SecureNode:
    def __init__(self, folder):
        self.folder = folder
        self.data = folder / "data"
        self.port = stable_port()
        self.listeners = f"SASL_SSL://127.0.0.1:{self.port}"
        self.process = None

    @property
    def admin_config(self):
        return self.data / "ottla.secure/admin.properties"

    def start(self, *words, expects=READY, before=()):
        command = [
            *before,
            OTTLA,
            "node",
            "--set",
            f"log.dirs={self.data}",
            "--set",
            f"listeners={self.listeners}",
            *words,
        ]
        with open(self.folder / "log", "a") as log:
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True)
        line = self.process.stdout.readline()
        self.ready = expects.fullmatch(line)
        assert self.ready, f"printed {line!r} and {(self.folder / 'log').read_text()}"
        return self

    def stop(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        self.process.wait(20)
        self.process.stdout.close()

    def refused(self, *words):
        """The standard error of a start that must fail."""
        done = ottla("node", "--set", f"log.dirs={self.data}", "--set", f"listeners={self.listeners}", *words)
        assert done.returncode != 0
        return done.stderr

    def topics(self, file=None):
        done = ottla("topic", "list", "--command-config", file or self.admin_config, "--json")
        return set(re.findall(r'"topic":"([^"]+)"', done.stdout)) if done.returncode == 0 else done.stderr

    def create(self, topic, file=None):
        done = ottla(
            "topic",
            "create",
            topic,
            "--command-config",
            file or self.admin_config,
            "--bootstrap-server",
            f"127.0.0.1:{self.port}",
        )
        assert done.returncode == 0, done.stderr
