"""Java programs that run beside a test, which may kill and restart them."""

import os
import signal
import subprocess

from harness import fetched
from harness.waiting import eventually

LONGEST_SECONDS = 120  # a JVM starts slowly on a busy machine


class Program:
    """A Java program. Its warnings go to `log`, and so does everything that `verbose` classes log."""

    def __init__(self, log, main, *arguments, classpath=(), verbose=(), jvm=fetched.SHORT_LIVED_JVM, credentials=None):
        self.log, self.environment = log, os.environ | (credentials.environment() if credentials else {})
        logging = {"defaultLogLevel": "warn", **{f"log.{name}": "info" for name in verbose}}
        self.command = [*fetched.java(main, *classpath, logging=logging, jvm=jvm), *map(str, arguments)]
        self.start()

    def start(self):
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.PIPE, stdout=log, stderr=log, env=self.environment
            )

    def output(self):
        return self.log.read_text(errors="replace")

    def end(self, by=signal.SIGTERM):
        """Stops the program, or kills it."""
        self.process.stdin.close()
        self.process.send_signal(by)
        try:
            self.process.wait(LONGEST_SECONDS)
        finally:
            self.process.kill()

    def restart(self, by=signal.SIGTERM):
        assert self.process.poll() is None, self.output()
        self.end(by)
        self.start()

    def wait_until(self, what, done):
        """Like eventually(), but fails at once if the program ends."""

        def result():
            found = done()
            assert found or self.process.poll() is None, f"it ended before {what}:\n{self.output()}"
            return found

        return eventually(result, lambda: f"{what}:\n{self.output()}")
