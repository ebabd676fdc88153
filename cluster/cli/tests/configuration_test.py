"""Settings from the environment, references in values, --port and --data."""

import contextlib
import json
import os
import re
import subprocess

import pytest
from harness.cli import OTTLA, ottla, output_of
from harness.node import reserved_port

OTHER_VARIABLES = {name: value for name, value in os.environ.items() if not name.startswith(("KAFKA_", "OTTLA_"))}


@pytest.fixture
def start(tmp_path):
    """Yields the first line of output, the address, and the log so far."""

    @contextlib.contextmanager
    def start(*words, **variables):
        command = [OTTLA, "node", "--set", "ottla.schema.registry.listener=off", *words]
        with open(tmp_path / "log", "w") as log:
            process = subprocess.Popen(
                command, cwd=tmp_path, env=OTHER_VARIABLES | variables, stdout=subprocess.PIPE, stderr=log, text=True
            )
        with process:
            line = process.stdout.readline()
            found = re.search(r"listens? at \w+://[\d.]+:(\d+)", line)
            try:
                yield line, found and f"127.0.0.1:{found[1]}", (tmp_path / "log").read_text()
            finally:
                process.terminate()

    return start


def setting(address, name, node="1"):
    return json.loads(output_of("config", "show", "node", node, name, "--json", "--bootstrap-server", address))["value"]


def test_variables_override_the_file_and_arguments_override_them(start, tmp_path):
    (tmp_path / "file").write_text("num.partitions=2\nlog.retention.hours=2\nmessage.max.bytes=2000\n")
    variables = {
        "KAFKA_NUM_PARTITIONS": "3",
        "KAFKA_LOG_RETENTION_HOURS": "3",
        "OTTLA_NODE_ID": "5",
        "OTTLA_LOG_FORMAT": "json",
        "CLUSTER_ID": "4L6g3nShT-eMCtK--X86sw",
    }
    words = ("--port", "0", "--config", "file", "--set", "num.partitions=4")
    with start("--env", *words, **variables) as (_, address, log):
        values = [
            setting(address, name, "5") for name in ("message.max.bytes", "log.retention.hours", "num.partitions")
        ]
        assert values == ["2000", "3", "4"]
        assert output_of("cluster", "--bootstrap-server", address).startswith("Cluster 4L6g3nShT-eMCtK--X86sw")
        assert log.startswith("{")
    with start("--env", *words, **variables | {"CLUSTER_ID": "another"}) as (line, _, log):
        assert line == "" and "is another, but this node belongs to cluster 4L6g3nShT-eMCtK--X86sw" in log
    with start(*words, "--data", "other", **variables) as (line, address, _):
        assert "data in other," in line and setting(address, "log.retention.hours") == "2"


def test_an_unknown_variable_is_a_warning_and_those_of_kubernetes_are_ignored(start):
    variables = {
        "KAFKA_LOG_RETENTION_HOUR": "1",
        "OTTLA_LOG_LEVL": "warn",
        "KAFKA_HEAP_OPTS": "-Xmx1G",
        "KAFKA_ORACLE_URL": "db",
        "KAFKA_USER": "kafka",
        "KAFKA_PORT": "tcp://10.0.0.1:9092",
        "OTTLA_PORT": "tcp://10.0.0.1:9092",
        "OTTLA_PORT_9092_TCP_ADDR": "10.0.0.1",
        "KAFKA_SASL_PORT_9093_TCP_PORT": "9093",
        "OTTLA_SECURE_SERVICE_HOST": "10.0.0.1",
        "KAFKA_SERVICE_PORT_SASL": "9092",
        "OTTLA_BOOTSTRAP": "elsewhere:9092",
    }
    with start("--env", "--port", "0", **variables) as (line, _, log):
        warnings = [each for each in log.splitlines() if "level=warn" in each]
        assert "ready" in line and len(warnings) == 5, log
        assert "KAFKA_HEAP_OPTS has no effect: it configures the JVM" in warnings[0]
        assert "the nearest is KAFKA_LOG_RETENTION_HOURS" in warnings[1]
        assert "the nearest is OTTLA_LOG_LEVEL" in warnings[4]


@pytest.mark.parametrize(
    ("variable", "value", "message"),
    [
        ("KAFKA_SSL_KEYSTORE_PASSWRD", "hunter2", "the nearest is KAFKA_SSL_KEYSTORE_PASSWORD"),
        ("OTTLA_SECUER", "true", "the nearest is OTTLA_SECURE"),
        ("KAFKA_NUM_PARTITIONS", "many", "KAFKA_NUM_PARTITIONS: num.partitions"),
    ],
)
def test_a_wrong_value_or_an_unknown_variable_of_security_stops_the_start(start, variable, value, message):
    with start("--env", "--port", "0", **{variable: value}) as (line, _, log):
        assert line == "", "the attack succeeded"
        assert message in log and "hunter2" not in log


def test_an_error_names_a_reference_and_not_its_value(start):
    with start("--port", "0", "--set", "num.partitions=${env:WORD}", WORD="hunter2") as (line, _, log):
        assert line == "" and 'the value of "${env:WORD}" is not valid' in log and "hunter2" not in log


def test_without_listeners_the_node_listens_at_the_advertised_ports(start):
    port = reserved_port()
    variables = {"KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://localhost:{port}"}
    with start("--env", **variables) as (line, _, log):  # nothing is opened
        assert line == "" and "it is PLAINTEXT and not on loopback" in log


def test_references_are_resolved_in_the_file_and_in_arguments_and_never_in_requests(start, tmp_path):
    (tmp_path / "hours").write_text("7\n")
    (tmp_path / "values").write_text("rack=north\nother=x\n")
    (tmp_path / "file").write_text(
        "config.providers=env,file\n"
        "config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
        "log.retention.hours=${file:hours}\n"
        "broker.rack=${file:values:rack}-${env:KAFKA_SECRET_ZONE}-$${env:HOME}\n"
    )
    words = ("--env", "--port", "0", "--config", "file", "--set", "num.partitions=${env:COUNT}")
    with start(*words, KAFKA_SECRET_ZONE="${env:COUNT}", COUNT="9") as (_, address, log):
        assert setting(address, "log.retention.hours") == "7", log
        assert setting(address, "num.partitions") == "9"
        assert setting(address, "broker.rack") == "north-${env:COUNT}-${env:HOME}"
        refused = ottla("config", "set", "node", "1", "message.max.bytes=${env:COUNT}", "--bootstrap-server", address)
        assert refused.returncode == 1 and "${env:COUNT}" in refused.stderr
    with start("--set", "broker.rack=${env:MISSING}", "--set", "ottla.machine=${file:missing}") as (line, _, log):
        assert line == "" and "broker.rack: ${env:MISSING}: there is no such environment variable" in log
        assert "ottla.machine: ${file:missing}: " in log


def test_port_names_the_port_for_clients_and_the_next_one_for_nodes(start):
    port = reserved_port(2)
    with start("--port", str(port)) as (_, address, _):
        assert address == f"127.0.0.1:{port}"
        with start("--port", "0", "--data", "second", "--join", f"127.0.0.1:{port + 1}") as (line, _, _):
            assert "node 2 listens" in line
    with start("--port", "0", "--set", "listeners=PLAINTEXT://127.0.0.1:0") as (line, _, log):
        assert line == "" and "use only one of the two" in log
