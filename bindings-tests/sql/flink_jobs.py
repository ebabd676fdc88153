"""Each query of flink_cases.py writes the same records on a real Flink as on Ottla. `make stress-flink` runs this.

With OTTLA_FLINK_GATEWAY, the URL of a Flink on this machine, it starts none.
"""

import collections
import contextlib
import datetime
import decimal
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import time

import ottla
import pytest
from flink_cases import DECLARATIONS, QUERIES, statement
from harness import fetched
from harness.local_flink import LocalFlink
from ottla.sql import flink
from ottla.sql.runtime.catalog import Catalog

ROOT = pathlib.Path(__file__).parents[2]

SECONDS = 180
BEGIN = (int(time.time()) // 3600 - 24) * 3_600_000  # recent, so that retention keeps the records
END = BEGIN + 3_600_000
CUSTOMERS = ["ann", "bob", 'c"ü', "dan", "eve", None]
SAMPLES = {
    "i": [7, -7, 0, 3, 2000, 7, None],
    "b": [7, -9, 1_700_000_000_123, 0, None],
    "m": [2.5, -2.5, 0.05, "1234567.95", 3.49, 0, -0.45, None],
    "d": [2.5, 3.5, -2.5, 1.005, 0.285, -1e-9, 0, 1e15, None],
    "f": [0.1, -2.5, None],
    "s": ["tea", "a", "a ", "", " a,ü,c\u00a0", "😀a.b", "Straße ΟΔΟΣ İ", "a\\b\n", "50%", ",", "\uffee", None],
    "ok": [True, False, True, None],
    "t": [
        "1968-12-31T22:58:57.5005",
        "2024-02-29T23:59:59.999999",
        "2024-03-01 00:00:00",
        1_709_251_200_120,
        "2024-12-31T23:10:00.5-01:30",
        None,
    ],
    "z": ["2024-03-01T01:02:03Z", "2024-03-01T01:02:03.000004+02:00", None],
    "day": ["2024-02-29", "2024-03-01", "1969-12-31", None],
    "tags": [["a", None], [], None],
    "place": [{"city": "Prague", "zip": None}, None],
}


def iso(milliseconds):
    return (datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=milliseconds)).isoformat()


def send_records(kafka):
    """Nothing is late or bad. Times are whole seconds often enough to meet the bounds of windows and joins."""
    pick = random.Random(35)
    orders, customers = kafka.topic("orders", value="json"), kafka.topic("customers", value="json")
    payments, paid = kafka.topic("payments", key="int", value="json"), []
    with contextlib.suppress(KeyError), kafka.transactional("aborts") as producer, producer.transaction() as out:
        out.send(orders, {"id": 999, "amount": 999, "ts": BEGIN}, timestamp=BEGIN).result()
        raise KeyError
    for at in range(1, 301):
        now, customer = BEGIN + at * 2000 - pick.choice([0, 0, 1000, 2000]), pick.choice(CUSTOMERS)
        customer = "ann" if at == 300 else customer
        order = {
            "id": 0x3132333435363738 if at == 5 else at,  # its bytes are digits
            "customer": customer,
            "shop": pick.choice([None, -1, 0x31323334, *range(6)]),
            "amount": pick.choice([None, *(pick.randrange(10_000) / 100 for _ in range(9))]),
            "ts": pick.choice([now, iso(now), iso(now + 3_600_000) + "+01:00"]),
        }
        orders.send(order, key=customer, partition=at % 2, timestamp=now + 7)
        if pick.random() < 0.7 and at != 5:
            paid.append((now + pick.choice([-1000, 0, 1, 5000, 20_000, 20_001]), at))
        if at % 9 == 0:
            row = {"country": pick.choice(["cz", "at", "xx", None]), "age": at, "rate": at / 7, "seen": iso(now)}
            row["limit"] = pick.choice([None, 0.5, "1234567890123456789.01"])
            customers.send(None if at % 45 == 0 else row, key=pick.choice(CUSTOMERS[:-1]), timestamp=BEGIN + at * 2000)
    for now, id in sorted(paid):
        payments.send({"at": now}, key=id, partition=id % 2, timestamp=now)
    for partition in (0, 1):
        last = {"id": 0, "ts": END + partition}  # its key is not UTF-8
        kafka.topic("orders", key="bytes", value="json").send(last, key=b"\xff\0", partition=partition, timestamp=END)
        payments.send({"at": END}, key=0, partition=partition, timestamp=END)
    text = '{"country": "cz", "limit": 1234567890123456789.02}'  # more digits than a float has
    kafka.topic("customers", value="str").send(text, key="ann", timestamp=BEGIN + 595_000)
    for partition in (0, 1):
        customers.send({"country": "cz"}, key=f"last{partition}", partition=partition, timestamp=END)
    for code, title in [("cz", "Bohemia"), ("at", "Austria"), ("cz", "Czechia"), ("xx", "?"), ("xx", None)]:
        kafka.topic("countries", key="json", value="json").send(title and {"title": title}, key=code)
    for _ in range(60):
        key = {"shop": pick.randrange(4), "item": pick.choice(CUSTOMERS)}
        kafka.topic("stock", key="json", value="json").send(pick.choice([None, {"count": pick.randrange(9)}]), key=key)
    for n in range(40):
        row = {column: values[n % len(values)] for column, values in SAMPLES.items()}
        kafka.topic("samples", value="json").send({"n": n, **row}, key=row["s"])
    kafka.flush()


@pytest.fixture(scope="module")
def gateway(tmp_path_factory):
    if "OTTLA_FLINK_GATEWAY" in os.environ:
        yield os.environ["OTTLA_FLINK_GATEWAY"]
        return
    settings = {"parallelism.default": 2}  # with one task, no change could overtake another
    with LocalFlink(fetched.get("flink", again=False), tmp_path_factory.mktemp("flink"), settings) as local:
        yield local.gateway


@pytest.fixture(scope="module")
def kafka():
    with ottla.Cluster() as cluster, ottla.connect(cluster.bootstrap_servers) as connection:
        for declaration in DECLARATIONS:
            connection.sql(declaration)
        send_records(connection)
        yield connection


def contents(kafka, topic, definition):
    """The records of a stream, or the last ones of a table. Floats may differ in their last bits."""
    relation, plan = definition.relation, definition.plan()
    floats = [name for name, type in relation.columns if type in ("FLOAT", "DOUBLE")]

    def row(value):
        found = json.loads(value, parse_float=decimal.Decimal, parse_int=decimal.Decimal)
        found |= {name: f"{float(found[name]) + 0.0:.12g}" for name in floats if found[name] is not None}
        return tuple(
            (name, f"{cell.normalize() + 0:f}" if isinstance(cell, decimal.Decimal) else repr(cell))
            for name, cell in found.items()
        )

    records = list(kafka.topic(topic, key="bytes").read())
    if relation.kind == "table":
        records = [record for record in {record.key: record for record in records}.values() if record.value is not None]
    return collections.Counter(
        (
            ("its key", record.key if relation.key or not plan.keyed else None),
            ("its time", record.timestamp if record.timestamp.timestamp() <= END / 1000 else "that of writing"),
            *row(record.value),
        )
        for record in records
    )


def difference(expected, found):
    """The fields that differ, for each missing record and the one that is most like it."""
    missing, others = list((expected - found).elements()), list((found - expected).elements())
    lines = {}
    for record in missing:
        like = max(others, key=lambda other: len({*other} & {*record}), default=())
        for name, value in set(record) - set(like):
            lines.setdefault(name, f"{name}: {value} on Ottla, and {dict(like).get(name)} on Flink")
    return "\n".join(
        [f"{len(missing)} missing, {len(others)} wrong: {missing[:1]} {others[:1]}"[:700], *lines.values()]
    )


def wait_until(job, is_done):
    end = time.monotonic() + SECONDS
    while not is_done() and time.monotonic() < end:
        assert job.status() in ("INITIALIZING", "CREATED", "RUNNING"), "the job has ended; see Flink's log"
        time.sleep(0.3)


def definition_of(kafka, name):
    catalog = Catalog(kafka)
    catalog.refresh()
    return catalog.get(name)


@pytest.mark.parametrize("name", QUERIES)
def test_flink_writes_what_ottla_writes(kafka, gateway, name):
    query = kafka.sql(statement(name))
    query.wait()
    definition = definition_of(kafka, name)
    expected = contents(kafka, name, definition)
    assert expected
    assert f"{name}_dead_letters" not in kafka.topics() or not list(kafka.topic(f"{name}_dead_letters").read())
    kafka.sql(f"PAUSE {name}")

    job = query.submit_to_flink(gateway)
    ends = {
        (source.topic, record.partition): record.offset + 1
        for source in definition.sources
        for record in kafka.topic(source.topic, key="bytes").read()
    }
    try:
        # Flink commits the offsets of its group with each checkpoint.
        wait_until(
            job,
            lambda: kafka.group(job.topic).offsets() == ends and contents(kafka, job.topic, definition) == expected,
        )
        assert str(job) == f"Flink job {job.id} is RUNNING and writes the topic {name}_flink."
    finally:
        with contextlib.suppress(ottla.Error):  # it may have failed
            job.stop()
    found = contents(kafka, job.topic, definition)
    assert found == expected or pytest.fail(difference(expected, found), pytrace=False)
    assert kafka.group(job.topic).offsets() == ends


def test_a_topic_that_exists_is_not_written_again(kafka, gateway):
    query = kafka.sql("CREATE STREAM again AS SELECT id FROM orders", run=False)
    with pytest.raises(
        ottla.TopicExistsError, match="the topic orders already exists, and a new job would write everything again"
    ):
        query.submit_to_flink(gateway, topic="orders")


def test_a_job_has_the_credentials_of_a_secure_cluster(gateway):
    with ottla.Cluster(secure=True) as cluster:
        cluster.sql("CREATE STREAM orders (id BIGINT); INSERT INTO orders VALUES (1), (2)")
        cluster.sql("CREATE STREAM copied AS SELECT * FROM orders", run=False)
        command = ["sql", "--flink", "copied", "--flink-gateway", gateway, "--json", "--command-config", cluster.config]
        printed = json.loads(subprocess.check_output([sys.executable, "-m", "ottla", *command], timeout=SECONDS))
        job, copied = flink.Job(gateway, printed["id"], printed["topic"]), cluster.topic("copied_flink", value="json")
        wait_until(job, lambda: len(list(copied.read())) >= 2)
        job.stop()
        assert [record.value for record in copied.read()] == [{"id": 1}, {"id": 2}]


def test_an_error_of_flink_is_its_root_cause(gateway):
    with flink.session(gateway) as execute, pytest.raises(ottla.Error) as raised:
        execute("SELECT * FROM nowhere")
    assert raised.value.message == "Flink reported: Object 'nowhere' not found"


def test_the_script_of_the_guide_runs(gateway):
    text = re.search(r"```sql\n(.*?)```", (ROOT / "docs/guides/flink.md").read_text(), re.S)[1]
    with ottla.Cluster() as kafka, flink.session(gateway) as execute:
        kafka.topic("orders", value="json").send_many([{"customer": "ann", "amount": 2}] * 3)
        kafka.create_topic("totals")
        results = [
            execute(statement) for statement in text.replace("localhost:9092", kafka.bootstrap_servers).split(";")[:-1]
        ]
        job, totals = flink.Job(gateway, results[-1][0][0], "totals"), kafka.topic("totals", value="json")

        def last():
            return [record.value for record in totals.read()][-1:]

        wait_until(job, lambda: last() == [{"customer": "ann", "total": 6}])
        job.stop()
        assert last() == [{"customer": "ann", "total": 6}]
