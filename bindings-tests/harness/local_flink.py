"""Apache Flink with its SQL Gateway in one process on loopback, from the jars that `fetched.get("flink")` gets."""

import contextlib
import json
import os
import subprocess
import urllib.request

from harness.node import reserved_port
from harness.waiting import eventually

READY_SECONDS = 180
QUICK_START = (
    "-Xmx1G",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
)  # for tests; a benchmark needs the full compiler
# Flink's own start scripts open these packages of Java.
OPENED = "lang net io nio lang.reflect text time util util.concurrent util.concurrent.atomic util.concurrent.locks"
LOGGING = """\
rootLogger.level = WARN
rootLogger.appenderRef.console.ref = console
appender.console.name = console
appender.console.type = CONSOLE
appender.console.layout.type = PatternLayout
appender.console.layout.pattern = %d{HH:mm:ss} %p %c{1} %m%n
"""


class LocalFlink:
    """`with LocalFlink(jars, folder) as flink:` runs it until the block ends.

    gateway   the URL of the SQL Gateway, for `ottla.sql.flink`
    rest      the URL of the job manager's REST API
    process   the only process
    """

    def __init__(self, jars, folder, settings=None, java_options=QUICK_START):
        self.folder, self.log = folder, folder / "flink.log"
        rest, gateway = reserved_port(), reserved_port()
        self.rest, self.gateway = f"http://127.0.0.1:{rest}", f"http://127.0.0.1:{gateway}"
        self.command = [
            "java",
            *java_options,
            *(f"--add-opens=java.base/java.{package}=ALL-UNNAMED" for package in OPENED.split()),
            f"-Djava.io.tmpdir={folder}",
            f"-Dlog4j.configurationFile={folder}/log4j.properties",
            *("-cp", f"{jars}:{jars}/*", "LocalFlink"),
        ]
        self.settings = {
            "execution.target": "remote",
            "execution.checkpointing.dir": (folder / "checkpoints").as_uri(),
            "rest.address": "127.0.0.1",
            "rest.bind-address": "127.0.0.1",
            "jobmanager.bind-host": "127.0.0.1",
            "taskmanager.bind-host": "127.0.0.1",
            "rest.port": rest,
            "rest.bind-port": rest,
            "sql-gateway.endpoint.rest.address": "127.0.0.1",
            "sql-gateway.endpoint.rest.bind-address": "127.0.0.1",
            "sql-gateway.endpoint.rest.port": gateway,
            "sql-gateway.endpoint.rest.bind-port": gateway,
            "taskmanager.numberOfTaskSlots": 8,
            "taskmanager.memory.managed.size": "256m",
            "parallelism.default": 1,
            "restart-strategy.type": "none",  # a job that fails says so
            **(settings or {}),
        }

    def __enter__(self):
        self.folder.mkdir(exist_ok=True)
        (self.folder / "config.yaml").write_text("".join(f"{name}: {value}\n" for name, value in self.settings.items()))
        (self.folder / "log4j.properties").write_text(LOGGING)
        with self.log.open("w") as out:
            environment = os.environ | {"FLINK_CONF_DIR": str(self.folder)}
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=out, stderr=out, env=environment
            )
        try:
            eventually(self.is_up, lambda: self.log.read_text()[-3000:], READY_SECONDS)
        except AssertionError:
            self.__exit__()
            raise
        return self

    def is_up(self):
        assert self.process.poll() is None, f"Flink does not start:\n{self.log.read_text()[-3000:]}"
        with contextlib.suppress(OSError), urllib.request.urlopen(f"{self.gateway}/v1/info", timeout=READY_SECONDS):
            return True

    def __exit__(self, *_):
        self.process.kill()  # its files go, so it need not end well
        self.process.wait()

    def get(self, path):
        """What the job manager responds, for example to /jobs/ID/exceptions."""
        with urllib.request.urlopen(self.rest + path, timeout=READY_SECONDS) as response:
            return json.load(response)
