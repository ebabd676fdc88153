"""No message has a password, wherever it was given."""

import sys
import traceback

import _ottla_program
import ottla
import pytest
from ottla._common.redaction import redacted
from processes import Processes

URL = "postgresql://ann:Hunter2x@db/shop"
WITH_PASSWORD = [
    URL,
    "postgresql://ann:my Hunter2x@db/shop",
    "postgresql://ann:12/Hunter2x@db/shop",
    "postgresql://ann:a@Hunter2x'b@db/shop",
    "postgresql://db/shop?password=Hunter2x",
    "postgresql://db/shop password=Hunter2x",
    "postgresql:/ann:Hunter2x@db/shop",
    "ann:Hunter2x@db/shop",
    "host=db password=Hunter2x",
    "host = db password = Hunter2x",
    "host=db password = 'my Hunter2x' dbname=shop",
]


def assert_hidden(call, *arguments, **options):
    with pytest.raises((ottla.Error, ValueError)) as caught:
        call(*arguments, **options)
    error = caught.value
    shown = "".join([*traceback.format_exception(error), repr(error), getattr(error, "reason", "")])
    assert "hunter2x" not in shown.lower(), "a message has the password"
    return shown


def test_a_url_in_the_wrong_place_is_neither_shown_nor_stored(kafka, tmp_path):
    kafka.sql("CREATE STREAM orders (id BIGINT)")
    folder = f"jsonl+{tmp_path}"
    for url in WITH_PASSWORD:
        assert "the URL of a sink comes second" in assert_hidden(kafka.sink, url, "orders")
        assert "the URL of a source comes first" in assert_hidden(kafka.source, "orders", url)
        for option in ("name", "table", "commit", "start", "on_error"):
            assert_hidden(kafka.sink, "orders", folder, **{option: url})
        for option in ("prefix", "exclude", "types", "rename"):
            assert_hidden(kafka.source, "postgresql://127.0.0.1:1/shop", "orders", **{option: url})
        for option in ("connection = ?", "connection = 'lake', path = ?"):
            assert_hidden(kafka.sql, f"CREATE SINK CONNECTOR s WITH (source = 'orders', {option})", [url])
        assert_hidden(kafka.sink, "orders", url.replace("db", "127.0.0.1:1"))
    assert_hidden(kafka.sink, "orders", f"jsonl+{tmp_path}/host=db password=Hunter2x")
    assert_hidden(kafka.connector, URL)
    assert_hidden(ottla.connect, URL, timeout=0.01)
    assert len(kafka.sql("SHOW CONNECTORS")) == 0


def test_an_error_of_sql_quotes_no_password(kafka):
    for url in set(WITH_PASSWORD) - {"postgresql:/ann:Hunter2x@db/shop", "ann:Hunter2x@db/shop"}:
        quoted = "'" + url.replace("'", "''") + "'"
        for rest in (f"url = {quoted} source = 's')", f"url = {url})", f"url = '{url}' x)", f"url {quoted})"):
            assert_hidden(kafka.sql, f"CREATE SINK CONNECTOR s WITH ({rest}")
    assert_hidden(kafka.sql, "CREATE SINK CONNECTOR s WITH (url = 'postgresql://ann:a'Hunter2x'b@db/shop')")
    for statement in ("SELECT * FROM '{}'", 'DROP CONNECTOR "{}"', "SELECT '{}'::INT", "DESCRIBE {}"):
        assert_hidden(kafka.sql, statement.format(URL))
    text = f"WITH (url = '{URL}' source)"
    *_, line, caret = ottla.SqlError("expected a comma", text, text.index("source")).message.split("\n")
    assert line[caret.index("^") :] == "source)"


@pytest.mark.parametrize("url", [URL, "ann:my Hunter2x@db/shop", "host=db password=Hunter2x"])
def test_a_command_echoes_no_password(url, monkeypatch, capsys):
    mistakes = [
        ["verify", "--limit", url],
        ["sql", "SELECT 1", f"--url={url}"],
        ["sql", "SELECT 1", "--password", "Hunter2x"],
        ["source", "--metrics", url, "csv+in", "orders"],
        ["sql", "--dialect", url],
        ["sql", "--file", url],
    ]
    for command, *words in mistakes:
        monkeypatch.setattr(sys, "argv", ["ottla", command, *words])
        with pytest.raises(SystemExit):
            _ottla_program.main()
        printed = capsys.readouterr().err
        assert "***" in printed and "Hunter2x" not in printed


def test_a_command_with_swapped_arguments_says_where_the_url_belongs(cluster, tmp_path):
    with Processes(cluster.bootstrap_servers, tmp_path) as processes:
        printed = processes.run("sink", URL, "orders", status=1) + processes.run("source", "orders", URL, status=1)
    assert "the URL of a sink comes" in printed and "the URL of a source comes first" in printed
    assert "Hunter2x" not in printed


@pytest.mark.parametrize(
    "text",
    [
        "http://registry:8081: ann@example.org may not read it",
        "PLAINTEXT://[::1]:9092,SSL://broker:9093 for User:ann@EXAMPLE.ORG",
        'write ScramLoginModule required username="alice" password="...";',
        "the option exclude names users.password",
        "delta+s3://lake: access is denied for ann@example.org",
        "SELECT id FROM users WHERE password = old_password AND id = 1",
    ],
)
def test_other_texts_stay_as_they_are(text):
    assert redacted(text) == text
