"""The translation for Flink, and the client of its SQL Gateway, without Java. flink_jobs.py runs the same queries."""

import http.server
import json
import pathlib
import re
import threading
import types
from unittest import mock

import ottla
import pytest
import suite
from flink_cases import DECLARATIONS, QUERIES, statement
from ottla.sql import flink
from ottla.sql.flink import expressions
from ottla.sql.runtime.catalog import Catalog

pytestmark = pytest.mark.thorough

GOLDEN = pathlib.Path(__file__).parent / "testdata" / "flink"
SETTINGS = {"bootstrap.servers": "ottla:9092"}
JAAS = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="s3\'cret";'


@pytest.fixture(scope="module")
def declared():
    with ottla.Cluster() as cluster, ottla.connect(cluster.bootstrap_servers) as connection:
        for declaration in DECLARATIONS:
            connection.sql(declaration)
        yield connection


def define(connection, text):
    connection.sql(text, run=False)
    catalog = Catalog(connection)
    catalog.refresh()
    return catalog.get(re.match(r"CREATE (?:OR REPLACE )?\w+ (\w+)", text)[1])


def script(definition, settings=SETTINGS):
    client = types.SimpleNamespace(settings=list(settings.items()))
    with mock.patch.object(flink, "client_of", return_value=client):
        return flink.script(None, definition)


@pytest.mark.parametrize("name", QUERIES)
def test_a_script_is_the_one_that_ran_on_flink(declared, name, monkeypatch):
    """After a change, run `make stress-flink`, and then this test with --update."""
    used = set()

    class Watched(dict):
        def __getitem__(self, signature):
            used.add(signature)
            return super().__getitem__(signature)

    if table := {"functions": "FUNCTIONS", "aggregates": "AGGREGATES"}.get(name):
        monkeypatch.setattr(expressions, table, Watched(getattr(expressions, table)))
    text, path = script(define(declared, statement(name))) + "\n", GOLDEN / f"{name}.sql"
    if name not in ("spent", "placed"):  # the other declarations say nothing new
        text = text[text.index("INSERT INTO") :]
    if suite.options.update:
        path.write_text(text, encoding="utf-8")
    assert text == path.read_text(encoding="utf-8")
    assert not table or used == set(getattr(expressions, table)), "each listed function needs a case"


REFUSED = {
    "median(DECIMAL(10,2))": "TABLE AS SELECT shop, median(amount) AS m FROM orders GROUP BY shop",
    "reverse(VARCHAR)": "STREAM AS SELECT reverse(customer) AS r FROM orders",
    "substring(VARCHAR, -2)": "STREAM AS SELECT substring(customer, -2) AS r FROM orders",
    "LIKE(VARCHAR, VARCHAR)": "STREAM AS SELECT n FROM samples WHERE s LIKE s",
    "a cast from VARCHAR to INTEGER": "STREAM AS SELECT customer::INTEGER AS r FROM orders",
    "a cast with try cast": "STREAM AS SELECT try_cast(id AS TINYINT) AS r FROM orders",
    "a DOUBLE as a string": "STREAM AS SELECT d::VARCHAR AS r FROM samples",
    "an interval of months": "STREAM AS SELECT ts + INTERVAL 1 MONTH AS r FROM orders",
    "* with a result of the type DECIMAL(38,8)": "STREAM AS SELECT m::DECIMAL(38,4) * 0.0001 AS r FROM samples",
    "the column data of the type BLOB": "STREAM AS SELECT * FROM samples",
    "* with replace list": "STREAM AS SELECT * REPLACE (1 AS id) FROM orders",
    "sum with order bys": "TABLE AS SELECT sum(d ORDER BY n) AS r FROM samples",
    "rank with OVER": "TABLE AS SELECT id FROM orders QUALIFY rank() OVER (PARTITION BY shop ORDER BY id) = 1",
    "the lookup join with customers": "STREAM AS SELECT age FROM orders o JOIN customers c ON o.customer = c.id",
    "this ASOF JOIN": """STREAM AS SELECT age FROM orders o
        ASOF JOIN customers c ON o.customer = c.id AND o.ts > c.rowtime""",
    "SEMI JOIN": "TABLE AS SELECT id FROM customers SEMI JOIN countries ON country = code",
    "a hopping window whose size": """TABLE AS SELECT window_start, count(*) AS n
        FROM hop(orders, ts, INTERVAL 2 MINUTE, INTERVAL 3 MINUTE) GROUP BY ALL""",
    "this use of session": """STREAM AS SELECT customer, window_start, count(*) AS n
        FROM session(orders, ts, customer, INTERVAL 1 MINUTE) WHERE amount > 50 GROUP BY ALL EMIT FINAL""",
    "max_delay": """STREAM WITH (max_delay = '1h') AS SELECT window_start, count(*) AS n
        FROM tumble(orders, ts, INTERVAL 1 MINUTE) GROUP BY ALL EMIT FINAL""",
    "retention in a query that reads a table": "TABLE WITH (retention = '1h') AS SELECT * FROM customers",
    "the format kafka of": "STREAM WITH (value_format = 'kafka') AS SELECT customer FROM orders",
}


@pytest.mark.parametrize("what", REFUSED)
def test_what_has_no_translation_is_refused_by_name(declared, what):
    kind, rest = REFUSED[what].split(" ", 1)
    definition = define(declared, f"CREATE {kind} refused_{list(REFUSED).index(what)} {rest}")
    with pytest.raises(ottla.SqlError, match="cannot be translated for Flink") as raised:
        script(definition)
    assert raised.value.reason.startswith(what)


def test_an_asof_join_finds_a_number_that_is_text_in_the_key(declared):
    declared.sql("CREATE TABLE shops (id INTEGER PRIMARY KEY, city VARCHAR)")
    select = "SELECT city FROM orders o ASOF JOIN shops s ON o.shop = s.id AND o.ts >= s.rowtime"
    text = script(define(declared, f"CREATE STREAM located AS {select}"))
    assert "`id` AS CAST(JSON_VALUE('[' || `_key` || ']', '$[0]') AS INT" in text and "PARTITION BY `id` ORDER" in text


def test_a_unit_other_than_milliseconds_is_refused(declared):
    declared.sql("CREATE STREAM seconds (t TIMESTAMP) WITH (timestamp_unit = 's')")
    with pytest.raises(ottla.SqlError, match="timestamp_unit = 's' in seconds"):
        script(define(declared, "CREATE STREAM copied_seconds AS FROM seconds"))


def test_a_refusal_shows_its_place(declared):
    query = declared.sql(
        "CREATE STREAM placed_wrong AS SELECT 'ü' AS u, lower(reverse(s)) AS r FROM samples", run=False
    )
    with pytest.raises(ottla.SqlError) as raised:
        query.flink()
    _, line, mark = raised.value.message.splitlines()
    assert line[mark.index("^") :].startswith("reverse(s)")


def test_a_job_starts_where_its_query_did(declared):
    declared.topic("payments", key="int", value="json").send({"at": 1}, key=1, partition=1).result()
    text = script(define(declared, "CREATE STREAM recent WITH (start = 'latest') AS SELECT id FROM payments"))
    assert "'scan.startup.specific-offsets' = 'partition:0,offset:0;partition:1,offset:1'" in text


def test_a_script_has_no_secret(declared):
    secrets = {"sasl.jaas.config": JAAS, "ssl.key.password": "s3cret", "ssl.keystore.key": "s3cret"}
    others = {"security.protocol": "SASL_SSL", "schema.registry.basic.auth.user.info": "ann:s3cret"}
    text = script(define(declared, "CREATE STREAM safe AS SELECT id FROM orders"), SETTINGS | secrets | others)
    assert "cret" not in text
    assert "'properties.security.protocol' = 'SASL_SSL'" in text
    assert "'properties.sasl.jaas.config' = '<sasl.jaas.config>'" in text


class Gateway(http.server.BaseHTTPRequestHandler):
    """Refuses each INSERT with a stack trace that quotes all statements, as Flink's quotes the options of a table."""

    def respond(self):
        body, seen = self.rfile.read(int(self.headers.get("Content-Length", 0))), self.server.seen
        seen.append(json.loads(body or "{}").get("statement", self.command))
        code, result = 200, {"sessionHandle": "s", "operationHandle": "o", "resultType": "EOS", "results": {"data": []}}
        if seen[-1] == "GET" and seen[-2].startswith("INSERT"):
            quoted = re.search("'properties.sasl.jaas.config' = (.*)", "".join(seen))[1]
            trace = (
                f"a.OuterException: failed\n\tat A.b\nCaused by: a.InnerException: no {quoted}\n\tat A.c\n\t... 9 more"
            )
            code, result = 500, {"errors": ["Internal server error.", trace]}
        self.send_response(code)
        self.end_headers()
        self.wfile.write(json.dumps(result).encode())

    do_GET = do_POST = do_DELETE = respond


def test_a_refused_job_leaves_no_topic_and_its_error_has_no_secret(declared, monkeypatch):
    query = declared.sql("CREATE STREAM unwanted AS SELECT id FROM orders", run=False)
    link = query._context.link
    monkeypatch.setattr(link._client, "settings", [*link._client.settings, ("sasl.jaas.config", JAAS)])
    with http.server.HTTPServer(("127.0.0.1", 0), Gateway) as server:
        server.seen, url = [], f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        with pytest.raises(ottla.Error) as raised:
            query.submit_to_flink(url)
        server.shutdown()
    assert raised.value.message == "Flink reported: no '<secret>',"
    assert "'org.apache.flink.kafka.shaded.org.apache.kafka.common.security.scram.Scram" in "".join(server.seen)
    assert server.seen[-1] == "DELETE"
    assert "unwanted_flink" not in declared.topics()
    with pytest.raises(ottla.NotConnectedError, match=f"no SQL Gateway responds at {url}"):
        query.submit_to_flink(url)
    with pytest.raises(ottla.Error, match="needs a URL"):
        query.submit_to_flink("file:///etc/passwd")
