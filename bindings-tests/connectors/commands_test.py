"""Connectors as commands and in workers: takeover, metrics, the console and secrets."""

import signal

import ottla
import pytest
from console.consoles import Api
from harness.node import get, reserved_port, samples
from harness.postgres import PASSWORD
from harness.waiting import eventually
from processes import Processes

SHORT_SESSION = "-Xsession.timeout.ms=1500", "-Xheartbeat.interval.ms=200"


@pytest.fixture
def processes(cluster, tmp_path):
    with Processes(cluster.bootstrap_servers, tmp_path) as started:
        yield started


def send(kafka, ids):
    kafka.topic("orders", value="json").send_many({"id": id} for id in ids)


def test_the_same_command_continues_and_another_target_is_refused(kafka, db, processes):
    send(kafka, [1, 2])
    assert "Connector orders_postgresql has copied 2 rows" in processes.run("sink", "orders", db.url, "--once")
    send(kafka, [3])
    assert "has copied 1 row" in processes.run("sink", "orders", db.url, "--once")
    assert db("SELECT id FROM orders") == [(1,), (2,), (3,)]
    refusal = processes.run("sink", "orders", db.server.url(), "--once", status=1)
    assert f"is a sink from orders into {db.url}; choose another name" in refusal
    assert "Dropped connector" in processes.run("sink", "orders", db.url, "--drop")


def test_a_command_ends_with_the_reason_of_a_pause_and_resumes_when_it_is_run_again(kafka, db, processes):
    send(kafka, [1])
    db("CREATE TABLE orders (id bigint CHECK (id < 2))")
    words = "sink", "orders", db.url, "--on-error=stop"
    command = processes.start(*words)
    eventually(lambda: db("SELECT id FROM orders"))
    send(kafka, [2])
    assert command.wait(60) == 1 and "violates check constraint" in command.log.read_text()
    db("ALTER TABLE orders DROP CONSTRAINT orders_id_check")
    command = processes.start(*words)
    eventually(lambda: len(db("SELECT id FROM orders")) == 2)
    command.send_signal(signal.SIGINT)
    assert command.wait(60) == 128 + signal.SIGINT and "Traceback" not in command.log.read_text()
    assert kafka.sql("SHOW CONNECTORS")["state"] == ["stopped"]


def test_workers_take_over_from_a_program_and_from_each_other(cluster, kafka, db, processes, tmp_path, monkeypatch):
    send(kafka, [0])
    secret_url = db.url.replace("@", f":{PASSWORD}@")
    processes.run("sink", "orders", secret_url, "--name=copy", "--once")
    lacking = processes.start("sql", "--serve", *SHORT_SESSION)
    sink = kafka.sql("CREATE OR REPLACE SINK CONNECTOR copy WITH (connection = 'dwh', source = 'orders')")
    eventually(lambda: "its worker has no connection dwh" in (sink.status().reason or ""))
    assert sink.status().state == "recovering"
    lacking.terminate()

    monkeypatch.delenv("PGPASSWORD")
    monkeypatch.setenv("DWH_WORD", PASSWORD)
    url = db.url.replace("@", ":${DWH_WORD}@")
    (tmp_path / "c.toml").write_text(f'[dwh]\nurl = "{url}"\ndirection = "sink"\ntopics = ["*"]\ntables = ["orders"]')
    ports = reserved_port(), reserved_port()
    words = "sql", "--serve", "--connections", tmp_path / "c.toml", *SHORT_SESSION
    workers = {processes.start(*words, "--metrics", port): port for port in ports}
    monkeypatch.undo()
    send(kafka, [1])
    sink.wait()
    eventually(lambda: len(kafka.group("_ottla_sql_workers").members()) == 2)
    owner = eventually(lambda: next((it for it in workers if sink.status().worker.endswith(f":{it.pid}")), None))
    owner.kill()
    del workers[owner]
    send(kafka, [2])
    sink.wait()
    assert db("SELECT id FROM orders") == [(0,), (1,), (2,)]

    [port] = workers.values()
    db.server.crash()
    send(kafka, [3])

    def metrics():
        return samples(get(f"http://127.0.0.1:{port}/metrics")[1])

    eventually(lambda: metrics().get('ottla_connector_state{name="copy",state="recovering"}') == 1, metrics)
    found = metrics()
    assert found['ottla_connector_lag{name="copy"}'] == 1 and found['ottla_connector_failures_total{name="copy"}'] > 0
    db.server.start()
    sink.wait()

    [listed] = Api(cluster.console().url).list_queries()["connectors"]
    assert (listed["connection"], listed["topics"], len(listed["tasks"])) == ("dwh", ["orders"], 1)

    records = [record.value or b"" for topic in kafka.topics() for record in kafka.topic(topic).read()]
    logs = [process.log.read_bytes() for process in processes.started]
    assert not any(PASSWORD.encode() in text for text in records + logs)


def test_a_forgotten_option_neither_publishes_a_secret_nor_overwrites_the_source(kafka, db, processes):
    db("CREATE TABLE users (id int PRIMARY KEY, password int); CREATE TABLE admins () INHERITS (users)")
    db("INSERT INTO users VALUES (1, 1234)")
    assert "is left out: it inherits from users" in processes.run(
        "source", db.url, "users", "--once", "--exclude=password"
    )
    assert "has the option exclude for users.password" in processes.run("source", db.url, "users", "--once", status=1)
    assert list(kafka.sql("FROM users")) == [(1,)]
    with pytest.raises(ottla.SqlError, match="is published, and a source reads this database"):
        kafka.sink("users", db.url)


@pytest.mark.parametrize("system", ["postgresql", "delta", "iceberg"])
def test_a_sink_refuses_the_target_of_another_topic(kafka, db, tmp_path, system):
    url, options = (db.url, {"table": "t"}) if system == "postgresql" else (f"{system}+{tmp_path}/t", {})
    for name in ("orders", "customers"):
        kafka.sql(f"CREATE TABLE {name} (id INT PRIMARY KEY, n INT); INSERT INTO {name} VALUES (1, 1)")
    kafka.sink("orders", url, **options).wait()
    with pytest.raises(ottla.SqlError, match="has the rows of topic orders"):
        kafka.sink("customers", url, **options)
