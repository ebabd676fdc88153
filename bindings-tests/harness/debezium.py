"""Debezium's Postgres connector on a standalone Kafka Connect worker. `.ci/setup debezium` fetches both."""

import json
import signal

import pytest

from harness import fetched
from harness.postgres import PASSWORD
from harness.programs import Program

JSON_CONVERTER = "org.apache.kafka.connect.json.JsonConverter"


class Debezium(Program):
    """A worker with one connector for each keyword argument, as a context manager.

    A connector's name is the prefix of its topics, and its value has the settings that differ from the defaults. The
    converters are those of Kafka's sample configuration. A benchmark passes its own `jvm` options, because the default
    ones limit the compiler and the heap.
    """

    def __init__(self, folder, servers, postgres, database="postgres", *, jvm=fetched.SHORT_LIVED_JVM, **connectors):
        try:
            fetched.get("tools")
            plugins = fetched.get("debezium")
        except fetched.Missing as missing:
            pytest.skip(str(missing))
        worker = {
            "bootstrap.servers": servers,
            "listeners": "http://127.0.0.1:0",
            "plugin.path": plugins,
            "plugin.discovery": "service_load",  # the default searches every jar
            "key.converter": JSON_CONVERTER,
            "value.converter": JSON_CONVERTER,
            "offset.storage.file.filename": folder / "offsets",
        }
        files = [folder / "worker.properties"]
        files[0].write_text("".join(f"{name}={value}\n" for name, value in worker.items()))
        for name, settings in connectors.items():
            config = {
                "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
                "plugin.name": "pgoutput",  # the default needs an extension in the server
                "database.hostname": "127.0.0.1",
                "database.port": str(postgres.port),
                "database.user": "postgres",
                "database.password": PASSWORD,
                "database.dbname": database,
                **dict.fromkeys(("topic.prefix", "slot.name", "publication.name"), name),
                **settings,
            }
            files.append(folder / f"{name}.json")
            files[-1].write_text(json.dumps({"name": name, "config": config}))
        super().__init__(folder / "worker.log", "org.apache.kafka.connect.cli.ConnectStandalone", *files, jvm=jvm)

    @property
    def pid(self):
        return self.process.pid

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.end(signal.SIGKILL)
