"""Implements `ottla sql`: executes statements, prints their results, and provides the prompt."""

from __future__ import annotations

import contextlib
import itertools
import json
import os
import pathlib
import re
import shutil
import sys
import unicodedata
from collections.abc import Iterable, Iterator, Mapping

from ottla._client.api import client_of
from ottla._commands.common import complain
from ottla._common.redaction import secret_spans
from ottla._display.render import count, printable
from ottla._sql import sessions_of
from ottla.connection import Connection
from ottla.connectors import Connector
from ottla.errors import Error, SqlError
from ottla.sql.database import concrete, quote
from ottla.sql.dialects import options, parser, tokens
from ottla.sql.dialects.parameters import bind
from ottla.sql.model import PSEUDOCOLUMNS
from ottla.sql.query import ChangeReader, Query
from ottla.sql.rows import ResultTable
from ottla.sql.runtime import catalog, worker
from ottla.sql.serialization import json_values
from ottla.sql.session import Names, Session
from ottla.sql.syntax import sql_errors

HISTORY_MAX = 1000  # statements
_ALIGNED_ROWS = 1000  # so many rows are printed together
_PADDING_MAX = 80  # a longer value does not widen its column
_KEYWORDS = (
    "CONNECTOR CONNECTORS SOURCE SINK RECOPY "
    "STREAM STREAMS TABLES TOPIC TOPICS QUERIES INSERT VALUES DROP DELETE EXPLAIN PAUSE RESUME TERMINATE REPLACE "
    "EXISTS EXTENDED EMIT CHANGES FINAL PARTITION BY KEY JOIN LEFT ASOF SEMI ANTI BETWEEN INTERVAL OVER TUMBLE HOP "
    "SESSION VARCHAR BIGINT INTEGER DOUBLE DECIMAL BOOLEAN TIMESTAMP"
).split()
_BEFORE_NAME = re.compile(r"(?i)\b(from|join|into|describe|stream|table|pause|resume|terminate)\s+$")
_HELP = """\
End each statement with a semicolon. Tab completes names, Ctrl-C stops a query, and Ctrl-D or exit quits.
  SHOW TOPICS | STREAMS | TABLES | QUERIES | CONNECTORS;   DESCRIBE orders;   EXPLAIN spent;
  SELECT * FROM orders LIMIT 10;              -- the current rows
  SELECT * FROM orders EMIT CHANGES;          -- and then each new row
  CREATE TABLE spent AS SELECT customer, sum(amount) AS total FROM orders GROUP BY customer;"""


class Shell:
    def __init__(
        self,
        connection: Connection,
        *,
        as_json: bool,
        dialect: str | None = None,
        parameters: Mapping[str, object] | None = None,
    ) -> None:
        self._parameters = parameters or {}
        self._connection = connection
        self._session: Session = sessions_of(connection).get()
        self._as_json = as_json
        self._has_prompt = False
        if dialect is not None:
            self._session.choose_dialect(dialect)

    def execute(self, text: str, line: int = 1) -> None:
        """Executes statements until one fails. The text begins in this line of its script."""
        try:
            text = bind(text, self._parameters)
            statements = self._session.parse(text)
        except SqlError as error:
            raise _moved(error, text, 0, line) from None
        for statement, (start, _) in zip(statements, tokens.statements(text)):
            try:
                self._print(self._session.evaluate(statement.text, run=self._has_prompt))
            except SqlError as error:
                is_placed = error.position is not None and error.args[1] == statement.text
                raise (_moved(error, text, start, line) if is_placed else error) from None
            if self._has_prompt:  # a script is warned only of the queries whose results it reads
                queries = [it for it in self._session.catalog.definitions() if it.is_query]
                self._session.context.warn_of_dead_letters(queries)

    def read(self, lines: Iterable[str]) -> None:
        """Executes each statement as soon as it has been read. The last one needs no semicolon."""
        pending: list[str] = []
        first = 1
        for line in lines:
            pending.append(line)
            if ";" in line and parser.is_complete("".join(pending)):
                self.execute("".join(pending), first)
                pending, first = [], first + len(pending)
        self.execute("".join(pending), first)

    def flink(self, name: str, gateway: str | None) -> None:
        from ottla.sql import flink

        self._session.catalog.refresh()
        definition = self._session.named_query(parser.Statement(""), name)
        if gateway is None:
            script = flink.script(self._connection, definition)
            (self._say if self._as_json or sys.stdout.isatty() else print)(script)  # escapes would change its texts
        else:
            job = flink.submit(self._connection, definition, gateway)
            self._say(json.dumps({**vars(job), "status": job.status()}) if self._as_json else str(job), is_json=True)

    # --- Output

    def _say(self, text: str, *, is_json: bool = False) -> None:
        text = json.dumps({"message": text}) if self._as_json and not is_json else text
        print("\n".join(map(printable, text.split("\n"))), flush=True)

    def _print(self, result: object) -> None:
        if isinstance(result, catalog.Definition):
            self._say(self._runner_message(result))
        elif isinstance(result, catalog.Connector):
            self._say(self._connector_message(result))
        elif isinstance(result, ChangeReader):
            with contextlib.closing(result):
                if self._has_prompt:
                    self._say("Ctrl-C ends this query.")
                self._print_rows(result.batches())
        elif not isinstance(result, ResultTable):
            self._say(str(result))
        elif result.title is not None and not self._as_json:
            self._print_report(result)
        else:
            self._print_rows([result])
            if not self._as_json:
                self._say(f"({count(len(result), 'row')})")

    def _runner_message(self, definition: catalog.Definition) -> str:
        context = self._session.context
        query = Query(context, definition)
        status, local = query.status(), context.local
        if status.state != "paused" and local is not None and local.has_chosen(context.current(definition)):
            return (
                f"Query {query.name} runs in this shell until the shell exits. After that it needs a worker: ottla "
                "sql --serve"
            )
        if status.state == "stopped":  # workers take a moment to find a new query
            if self._connection.group(worker.WORKERS).members():
                return f"Query {query.name} will be run by the workers"
            return f"Query {query.name} is not running yet, because there is no worker. Start one: ottla sql --serve"
        return str(query)

    def _connector_message(self, connector: catalog.Connector) -> str:
        context = self._session.context
        current, local = context.current(connector), context.local
        if not current.paused and local is not None and local.has_chosen(current):
            return f"Connector {connector.name} runs in this shell until the shell exits"
        if not current.paused and current.connection and self._connection.group(worker.WORKERS).members():
            return f"Connector {connector.name} will be run by the workers"
        return str(Connector(context, connector))

    def _print_rows(self, batches: Iterable[ResultTable]) -> None:
        widths: list[int] = []
        for rows in batches:
            if self._as_json:
                fields = list(zip(rows.columns, map(_json, rows.columns, rows.types)))
                with sql_errors():
                    for chunk in _chunks(rows.fetch(json_values.write_object(fields))):
                        print("".join(f"{_one_line(text)}\n" for (text,) in chunk), end="", flush=True)
                continue
            for chunk in _chunks(rows.fetch("COLUMNS(*)::VARCHAR")):
                cells = [["NULL" if cell is None else printable(cell) for cell in row] for row in chunk]
                if not widths:
                    cells.insert(0, list(map(printable, rows.columns)))
                print("\n".join(_aligned(cells, rows.numeric, widths, _PADDING_MAX)), flush=True)

    def _print_report(self, rows: ResultTable) -> None:
        """A table that is wider than the terminal becomes a paragraph for each row."""
        cells = [[printable(cell or "") for cell in row] for row in rows.fetch("COLUMNS(*)::VARCHAR")]
        width = shutil.get_terminal_size().columns
        lines = _aligned([rows.columns, *cells], rows.numeric, [], width) if cells else []
        if any(_width(line) > width for line in lines):
            pairs = [[[name, cell] for name, cell in zip(rows.columns, row) if cell] for row in cells]
            widths = [max(map(len, rows.columns)), 0]
            lines = [line for record in pairs for line in ("", *_aligned(record, [False, False], widths, width))]
        self._say("\n".join([printable(rows.title or ""), *lines]))

    # --- The prompt

    def prompt(self) -> None:
        """Reads statements from the terminal until Ctrl-D. Persistent queries run in this process meanwhile."""
        import readline  # importing it changes `input`, and may write to the terminal

        self._has_prompt = True
        pending: list[str] = []
        matches: list[str] = []

        def complete(word: str, index: int) -> str | None:
            if index == 0:
                line, start = readline.get_line_buffer(), readline.get_begidx()
                matches[:] = self.completions("\n".join([*pending, line[:start]]), word, line[start + len(word) :])
            return matches[index] if index < len(matches) else None

        history = _History()
        for entry in history.entries:
            readline.add_history(entry)
        readline.set_auto_history(False)  # an entry is a statement, not a line
        readline.set_completer(complete)
        readline.set_completer_delims(" \t\n()[],;=<>+*/|")
        readline.parse_and_bind("bind ^I rl_complete" if "libedit" in (readline.__doc__ or "") else "tab: complete")
        self._say(f"SQL on {dict(client_of(self._connection).settings)['bootstrap.servers']}. Type help for help.")
        while True:
            try:
                pending.append(input("  -> " if pending else "sql> "))
                text = "\n".join(pending)
                command = text.strip().rstrip(";").lower()
                if command in ("exit", "quit"):
                    return
                if command == "help":
                    self._say(_HELP)
                elif parser.is_complete(text):
                    readline.add_history(text)
                    history.add(text)
                    self.execute(text)
                elif tokens.scan(text):
                    continue
            except EOFError:
                print()
                if not pending:
                    return
                complain("the statement had no semicolon, so it was not executed")
            except KeyboardInterrupt:
                print()
            except (Error, ValueError) as error:
                complain(error)
            pending.clear()

    def completions(self, before: str, word: str, after: str) -> list[str]:
        """What may replace a word that stands between two texts."""
        if not word and not before.rpartition("\n")[2].strip():
            return ["    "]  # a tab that indents
        self._session.catalog.refresh()
        names, definitions = Names(self._session, {}), self._session.catalog.definitions()
        found = {definition.name for definition in definitions} | {
            topic for topic in names.topics if topic[0] != "_" or "_" in word[:2]
        }
        with self._session.store.cursor() as db:
            keywords = db.execute("SELECT keyword_name, keyword_category FROM duckdb_keywords()").fetchall()
        reserved = {name for name, category in keywords if category in ("reserved", "type_function")}
        head, words = "", set()
        if not _BEFORE_NAME.search(before):
            if "." in word and not word.startswith('"'):
                head, word = word[: word.rindex(".") + 1], word[word.rindex(".") + 1 :]
            known = set(map(str.lower, found))
            named = [names(token.name) for token in tokens.scan(f"{before} {after}") if token.name.lower() in known]
            relations = [relation for relation in named if relation] or [
                definition.relation for definition in definitions
            ]
            columns = {name for relation in relations for name, _ in relation.columns} | set(PSEUDOCOLUMNS)
            found = columns if head else found | columns
            if not head and not word.startswith('"'):
                words = set(map(str.lower if word.islower() else str.upper, {*reserved, *_KEYWORDS}))
                words |= {*options.OPTIONS, "window_start", "window_end"}
        spellings = {keyword: keyword for keyword in words}
        for name in filter(str.isprintable, found):
            is_bare = name.isidentifier() and name.lower() not in reserved and not word.startswith('"')
            spellings[f'"{name}'] = name if is_bare else quote(name)
        start = word.lower().lstrip('"')
        return sorted(
            {head + spelling for name, spelling in spellings.items() if name.lower().lstrip('"').startswith(start)}
        )


class _History:
    """A file with a statement on each line, as a JSON string. Only its owner may read it, and it has no password."""

    def __init__(self) -> None:
        home = os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")
        self._path: pathlib.Path | None = pathlib.Path(home, "ottla", "sql_history")
        self.entries: list[str] = []
        with contextlib.suppress(OSError):  # `add` says so if there can be no file
            lines = self._path.read_bytes().splitlines(keepends=True)
            for line in lines[-HISTORY_MAX:]:
                with contextlib.suppress(ValueError):  # a full disk has cut the line
                    self.entries.append(str(json.loads(line)))
            if len(lines) > HISTORY_MAX:
                self._path.write_bytes(b"".join(lines[-HISTORY_MAX:]))

    def add(self, text: str) -> None:
        if self._path is None or secret_spans(text):
            return
        try:
            self._path.parent.mkdir(parents=True, exist_ok=True)
            with open(os.open(self._path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600), "w") as file:
                file.write(json.dumps(text) + "\n")
        except OSError as error:
            self._path = None
            complain(f"the history was not saved: {error}")


def _moved(error: SqlError, text: str, start: int, line: int) -> SqlError:
    """The same error, with its position in the whole script."""
    return SqlError(error.reason, "\n" * (line - 1) + text, line - 1 + start + (error.position or 0))


def _chunks(rows: Iterator[tuple[str, ...]]) -> Iterator[list[tuple[str, ...]]]:
    """The first one may be empty."""
    yield list(itertools.islice(rows, _ALIGNED_ROWS))
    yield from iter(lambda: list(itertools.islice(rows, _ALIGNED_ROWS)), [])


def _json(name: str, type: str) -> str:
    """A column as a record has it. A type that no record can hold, such as a UNION, becomes its text."""
    try:
        return json_values.write(concrete(type), quote(name), "json")
    except SqlError:
        return f"to_json({quote(name)}::VARCHAR)::VARCHAR"


def _one_line(text: str) -> str:
    """The same JSON without control characters. Line breaks and tabs can only be white space in it."""
    if text.isprintable():
        return text
    return "".join(
        character if character.isprintable() else " " if character in "\n\r\t" else json.dumps(character)[1:-1]
        for character in text
    )


def _width(text: str) -> int:
    return (
        len(text)
        if text.isascii()
        else sum(1 + (unicodedata.east_asian_width(character) in "WF") for character in text)
    )


def _aligned(cells: list[list[str]], numeric: list[bool], widths: list[int], width_max: int) -> list[str]:
    """The lines of a table. `widths` are those of the lines before, and grow."""
    needed = [min(width_max, max(map(_width, column))) for column in zip(*cells)]
    widths[:] = map(max, itertools.zip_longest(widths, needed, fillvalue=0))

    def padded(cell: str, width: int, is_number: bool) -> str:
        padding = " " * (width - _width(cell))
        return padding + cell if is_number else cell + padding

    return ["  ".join(map(padded, row, widths, numeric)).rstrip() for row in cells]
