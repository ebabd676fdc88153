"""Runs `ottla source`, `ottla sink` and workers as processes."""

import os
import subprocess
import sys


class Processes:
    """As a context manager, it kills all that it has started."""

    def __init__(self, servers, folder):
        self.servers, self.folder, self.started = servers, folder, []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.started:
            process.kill()
            process.wait()

    def start(self, *words):
        """The process has a `log`, the path of its output."""
        log = self.folder / f"{words[0]}-{len(self.started)}.log"
        # A shell makes its background jobs ignore SIGINT, and their children would inherit that.
        command = ["env", "--default-signal=INT", sys.executable, "-m", "ottla", *map(str, words), "-b", self.servers]
        with log.open("w") as out:
            process = subprocess.Popen(command, stdout=out, stderr=out, env=os.environ | {"TMPDIR": str(self.folder)})
        process.log = log
        self.started.append(process)
        return process

    def run(self, *words, status=0):
        """Returns the output."""
        process = self.start(*words)
        assert process.wait(300) == status, process.log.read_text()
        return process.log.read_text()
