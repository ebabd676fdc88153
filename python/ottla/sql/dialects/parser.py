"""The statements of continuous SQL, and their parser. DuckDB parses the SELECTs in them later.

`parse(text)` returns a `Statement` for each one in a script. A SELECT, alone or in CREATE or INSERT, is a `Query`:

    query.select(lookup)      the `model.Select` for the planner. It needs `lookup`, as ksqlDB's WINDOW and WITHIN
                              do not name the event time of their sources
    query.options(defaults)   the `model.Options`: what WITH (...) and GRACE PERIOD say, over what SET has said
    create.relation(found)    the `model.Relation` that a CREATE defines

Names are as written, without their quotes. `parse(statement.text, dialect)` returns an equal statement.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Callable, Mapping
from typing import Any, Literal, cast

import duckdb

from ottla.errors import SqlError
from ottla.sql.database import for_types
from ottla.sql.dialects import ksql, ksql_select, options, tokens
from ottla.sql.dialects.tokens import Reader, Tokens, find, render, separate
from ottla.sql.functions import MACROS
from ottla.sql.model import REGISTRY_FORMATS, WINDOW_BOUNDS, Column, Dialect, Kind, Options, Relation, Select


@dataclasses.dataclass(frozen=True)
class Statement:
    # The text has no final semicolon, and no comments before or after it.
    text: str


@dataclasses.dataclass(frozen=True)
class Query(Statement):
    """A SELECT. As a statement on its own, it is a push query if it has `emit`, and otherwise a pull query."""

    body: Tokens = dataclasses.field(repr=False)
    emit: Literal["changes", "final"] | None = None
    # A push query ends after this many rows.
    limit: int | None = None
    partition_by: tuple[str, ...] = ()
    # The keys are field names of `Options`.
    given: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    rewritten: bool = False
    dialect: Dialect = "duckdb"
    is_persistent: bool = False

    def select(self, lookup: Callable[[str], Relation | None]) -> Select:
        """The SELECT in DuckDB's dialect. For a statement in that dialect, only ksqlDB's forms call `lookup`."""
        select = self.untranslated(lookup)
        if self.dialect == "ksqldb":
            return ksql_select.translate(select, lookup, is_persistent=self.is_persistent)
        return select

    def untranslated(self, lookup: Callable[[str], Relation | None]) -> Select:
        """The SELECT in DuckDB's syntax, but with the meaning of its own dialect. DuckDB has not seen it yet."""
        body = ksql.clauses(self.text, self.body, lookup, self.dialect)
        sql, origins, rewritten = render(body), tokens.origins(self.text, body), self.rewritten or body != self.body
        by_offset = self.dialect == "ksqldb" or any(it.word.endswith("EST_BY_OFFSET") for it in tokens.scan(self.text))
        return Select(sql, self.text, origins, self.emit, self.partition_by, rewritten, self.dialect, by_offset)

    def options(self, defaults: Options | None = None) -> Options:
        return dataclasses.replace(defaults or Options(), **self.given)


@dataclasses.dataclass(frozen=True)
class Create(Statement):
    """CREATE STREAM or CREATE TABLE. It declares a topic, or with a `query` it starts a persistent query."""

    name: str
    kind: Kind
    topic: str
    query: Query | None = None
    columns: tuple[Column, ...] = ()
    key: tuple[str, ...] = ()
    # The keys are field names of `Relation`.
    given: Mapping[str, Any] = dataclasses.field(default_factory=dict)
    partitions: int | None = None
    replicas: int | None = None
    replace: bool = False
    if_not_exists: bool = False
    # CREATE SOURCE makes the relation read-only, so INSERT and DELETE TOPIC are refused.
    source: bool = False

    @property
    def discovers(self) -> bool:
        """Whether its values' columns must be inferred: it has no columns, or none for a value with a schema."""
        has_schema = self.given.get("value_format") in REGISTRY_FORMATS
        has_values = len(self.columns) > len(self.key) + len(self.given.get("headers", ()))
        return self.query is None and not has_values and (has_schema or not self.columns)

    @property
    def infers_key(self) -> bool:
        """Whether its key comes from the registry, as in ksqlDB: it has no columns for a key with a schema."""
        has_schema = self.given.get("key_format") in REGISTRY_FORMATS
        return self.query is None and not self.key and has_schema and self.given.get("dialect") == "ksqldb"

    def relation(self, found: Relation | None = None) -> Relation:
        """Applies the statement on top of `found`, which is from the topic (if it infers columns) or the plan."""
        relation = found or Relation(self.name, self.kind, self.topic, self.columns, self.key)
        if found and self.query is None:
            relation = dataclasses.replace(found, columns=self._completed(found), key=self.key or found.key)
        relation = dataclasses.replace(relation, name=self.name, kind=self.kind, topic=self.topic, **self.given)
        if relation.dialect == "ksqldb":
            parts = {"key": self.infers_key, "value": self.discovers}
            relation = dataclasses.replace(relation, inferred=tuple(part for part in parts if parts[part]))
        if self.query is None and relation.window is not None:
            columns = (*relation.columns, *(Column(name, "BIGINT") for name in WINDOW_BOUNDS))
            relation = dataclasses.replace(relation, columns=columns, key=(*relation.key, *WINDOW_BOUNDS))
        if "timestamp" in self.given:
            names = {column.name.lower(): column.name for column in relation.columns}
            wanted = self.given["timestamp"].lower()
            if wanted not in names and wanted != "rowtime":
                reason = f"timestamp does not name a column of {self.name}{options.suggest(wanted, names.values())}"
                at = self.text.lower().rfind(f"'{wanted}'")
                raise SqlError(reason, self.text, at if at >= 0 else None)
            relation = dataclasses.replace(relation, timestamp=names.get(wanted))
        if relation.timestamp_format and dict(relation.columns).get(relation.timestamp or "") != "VARCHAR":
            raise SqlError("timestamp_format needs a timestamp that names a VARCHAR column", self.text)
        if relation.dialect == "ksqldb":
            if relation.unit != "ms":
                raise SqlError("in ksqlDB's dialect, times are milliseconds; remove timestamp_unit", self.text)
            return dataclasses.replace(relation, timestamp_unit=None)
        if relation.has_number_time and relation.timestamp_unit is None:
            raise SqlError(
                f"the event time {relation.timestamp} is a number, which does not say its unit; add timestamp_unit = "
                "'s', 'ms', 'us' or 'ns'",
                self.text,
            )
        has_default_key = self.query is None and "key_format" not in self.given and relation.key_format == "kafka"
        if has_default_key and relation.has_number_key:
            # JSON is the default for numeric keys, because the format kafka would read any eight bytes as a number.
            return dataclasses.replace(relation, key_format="json")
        return relation

    def _completed(self, found: Relation) -> tuple[Column, ...]:
        """The declared and the inferred columns, in ksqlDB's order: the headers, the key and the values."""
        replaced = {name.lower() for name in (*self.key, *found.key)} if self.key else set()
        columns = [*self.columns, *(column for column in found.columns if column.name.lower() not in replaced)]
        names = [name.lower() for name, _ in columns]
        if twice := next((name for name, _ in columns if names.count(name.lower()) > 1), None):
            raise SqlError(f"with the fields of its schemas, {self.name} has two columns {twice}; declare its columns")
        headers, key = [name for name, *_ in self.given.get("headers", ())], self.key or found.key
        return tuple(sorted(columns, key=lambda column: (column.name not in headers, column.name not in key)))


@dataclasses.dataclass(frozen=True)
class Alter(Statement):
    name: str
    kind: Kind
    columns: tuple[Column, ...]


@dataclasses.dataclass(frozen=True)
class InsertValues(Statement):
    name: str
    # An empty tuple means all columns.
    columns: tuple[str, ...]
    values: Select


@dataclasses.dataclass(frozen=True)
class InsertSelect(Statement):
    name: str
    columns: tuple[str, ...]
    query: Query


@dataclasses.dataclass(frozen=True)
class Drop(Statement):
    name: str
    kind: Kind
    if_exists: bool = False
    delete_topic: bool = False


@dataclasses.dataclass(frozen=True)
class CreateConnector(Statement):
    name: str
    # The kind is "source" or "sink".
    kind: str
    # The options are still strings. `ottla.connectors.options` converts them.
    given: Mapping[str, str]
    replace: bool = False
    if_not_exists: bool = False


@dataclasses.dataclass(frozen=True)
class OnConnector(Statement):
    action: Literal["drop", "describe", "recopy"]
    name: str
    if_exists: bool = False
    # RECOPY copies this table again, or all tables if it is None.
    table: str | None = None
    delete_topic: bool = False


@dataclasses.dataclass(frozen=True)
class Show(Statement):
    what: Literal["topics", "streams", "tables", "queries", "connectors"]
    # SHOW ALL TOPICS also lists the internal topics.
    all: bool = False


@dataclasses.dataclass(frozen=True)
class Describe(Statement):
    name: str
    extended: bool = False


@dataclasses.dataclass(frozen=True)
class Explain(Statement):
    # The target is the name of a query, or the statement to explain, which keeps the text of the whole EXPLAIN.
    target: str | Query | Create | InsertSelect


@dataclasses.dataclass(frozen=True)
class Control(Statement):
    action: Literal["pause", "resume", "terminate"]
    # The name is None for ALL.
    name: str | None


@dataclasses.dataclass(frozen=True)
class Set(Statement):
    """SET or UNSET of the dialect, or of a property of ksqlDB."""

    name: str
    # A value of None restores the default.
    value: str | None


@dataclasses.dataclass(frozen=True)
class Print(Statement):
    topic: str
    from_beginning: bool = False
    interval: int = 1
    limit: int | None = None


def split(text: str) -> list[str]:
    """The texts of a script's statements. It checks nothing."""
    return [text[start:end] for start, end in tokens.statements(text)]


def is_complete(text: str) -> bool:
    """Whether the text ends with a semicolon that is outside quotes and comments."""
    return [token.text for token in tokens.scan(text)[-1:]] == [";"]


def looks_like_ksqldb(statement: Statement) -> str | None:
    """If the statement uses ksqlDB-only syntax, returns a construct in it that has a different meaning in ksqlDB."""
    reader = Reader.of(statement.text)
    flat = tuple(tokens.flatten(reader.rest))
    query = statement if isinstance(statement, Query) else getattr(statement, "query", None)
    own = ("EMIT CHANGES", "WINDOW TUMBLING", "WINDOW HOPPING", "WINDOW SESSION", "KAFKA_TOPIC =", "VALUE_FORMAT =")
    has_function = any(a.word.lower() in MACROS and b.text == "(" for a, b in zip(flat, flat[1:]))
    has_within = any(a.word == "WITHIN" and b.word != "GROUP" for a, b in zip(flat, flat[1:]))
    is_theirs = query and (
        query.rewritten or query.partition_by or has_function or has_within or find(flat, *own) < len(flat)
    )
    return ksql.dialect_difference(reader.rest) if is_theirs else None


def parse(text: str, dialect: Dialect = "duckdb") -> list[Statement]:
    """The statements of a script, which may SET another dialect. Raises SqlError, with a place in the script."""
    statements = []
    for start, end in tokens.statements(text):
        try:
            statement = _statement(Reader.of(text[start:end], capitalizes=dialect == "ksqldb"), dialect)
            if isinstance(statement, Set) and statement.name == "dialect":
                dialect = cast(Dialect, statement.value or "duckdb")
            statements.append(statement)
        except SqlError as error:
            raise SqlError(error.reason, text, start + (error.position or 0)) from None
    return statements


QUERY_STARTS = ("SELECT", "WITH", "FROM", "VALUES", "PIVOT", "UNPIVOT", "(")
_KINDS = ("STREAM", "TABLE")
_NO_CHANGE = "records cannot be changed; INSERT a newer row with the same key, or send a tombstone"
_INSTEAD = {
    "RUN": "there is no RUN SCRIPT; use ottla sql -f FILE",
    "UPDATE": _NO_CHANGE,
    "DELETE": _NO_CHANGE,
}
_SETTINGS = {"dialect": ("'duckdb'", "'ksqldb'"), "auto.offset.reset": ("'earliest'", "'latest'")}
_TUNING = re.compile(
    r"(cache\.max\.bytes\.buffering|commit\.interval\.ms|processing\.guarantee|max\.task\.idle\.ms"
    r"|num\.stream\.threads)|ksql\.(query\.pull\.table\.scan|suppress|query\.push\.v2)\.enabled"
)


def _statement(reader: Reader, dialect: Dialect) -> Statement:
    text = reader.text
    if reader.sees(*QUERY_STARTS):
        return _query(reader, {}, dialect, alone=True)
    if reader.sees(*_INSTEAD):
        raise reader.error(_INSTEAD[reader.next.word])
    verbs = "SELECT CREATE ALTER INSERT DROP SHOW LIST DESCRIBE EXPLAIN PAUSE RESUME TERMINATE RECOPY SET UNSET PRINT"
    verb = reader.expect(*verbs.split())
    statement: Statement
    names_connector = len(reader.rest) > 1 and reader.sees("CONNECTOR") and not reader.sees("CONNECTOR EXTENDED")
    if verb == "CREATE":
        statement = _create(reader, dialect)
    elif verb == "RECOPY" or (verb in ("DROP", "DESCRIBE") and names_connector):
        statement = _on_connector(reader, cast(Any, verb.lower()))
    elif verb == "ALTER":
        statement = _alter(reader)
    elif verb == "INSERT":
        statement = _insert(reader, dialect)
    elif verb == "DROP":
        kind, if_exists = cast(Kind, reader.expect(*_KINDS).lower()), reader.take("IF EXISTS")
        statement = Drop(text, reader.name(), kind, if_exists, reader.take("DELETE TOPIC"))
    elif verb in ("SHOW", "LIST"):
        every = reader.take("ALL")
        statement = Show(
            text, cast(Any, reader.expect("TOPICS", "STREAMS", "TABLES", "QUERIES", "CONNECTORS").lower()), every
        )
        reader.take("EXTENDED")
    elif verb == "DESCRIBE":
        extended = len(reader.rest) > 1 and reader.take("EXTENDED")
        statement = Describe(text, reader.name(), reader.take("EXTENDED") or extended)
    elif verb == "EXPLAIN":
        statement = _explain(reader, dialect)
    elif verb in ("SET", "UNSET"):
        statement = _set(reader, has_value=verb == "SET")
    elif verb == "PRINT":
        statement = _print(reader)
    else:
        statement = Control(text, cast(Any, verb.lower()), None if reader.take("ALL") else reader.name())
    reader.end()
    return statement


def _set(reader: Reader, *, has_value: bool) -> Set:
    first = reader.pop()
    name = first.word.lower().strip("'").removeprefix("ksql.streams.")
    if name not in _SETTINGS and not _TUNING.fullmatch(name):
        raise reader.error(
            "only dialect and 'auto.offset.reset' can be set; a query takes its options in WITH (...)", first
        )
    if not has_value:
        return Set(reader.text, name, None)
    reader.expect("=")
    return Set(
        reader.text, name, (reader.expect(*_SETTINGS[name]) if name in _SETTINGS else reader.pop().text).strip("'")
    )


def _print(reader: Reader) -> Print:
    written = reader.until("FROM BEGINNING", "INTERVAL", "SAMPLE", "LIMIT", start=1)
    if not written:
        raise reader.unexpected("a topic")
    # The name is taken from the statement's text, so that it keeps its case.
    topic = reader.text[written[0].at : written[-1].at + len(written[-1].text)].strip("'\"`")
    from_beginning, first = reader.take("FROM BEGINNING"), reader.next
    interval = reader.integer() if reader.take("INTERVAL") or reader.take("SAMPLE") else 1
    if interval == 0:
        raise reader.error("the interval must be at least 1", first)
    return Print(reader.text, topic, from_beginning, interval, reader.integer() if reader.take("LIMIT") else None)


def _explain(reader: Reader, dialect: Dialect) -> Explain:
    if len(reader.rest) <= 1 and not reader.sees("("):
        return Explain(reader.text, reader.name())
    first = reader.next
    target = _statement(reader, dialect) if reader.sees("CREATE", "INSERT", *QUERY_STARTS) else None
    if isinstance(target, (Query, InsertSelect)) or (isinstance(target, Create) and target.query):
        return Explain(reader.text, target)
    raise reader.error("EXPLAIN takes the name of a query, or a statement with a SELECT", first)


def _on_connector(reader: Reader, action: Literal["drop", "describe", "recopy"]) -> OnConnector:
    if action != "recopy":
        reader.expect("CONNECTOR")
        if_exists = action == "drop" and reader.take("IF EXISTS")
        return OnConnector(reader.text, action, reader.name(), if_exists)
    name, written = reader.name(), reader.until("DELETE TOPIC")
    table = "".join(it.name if it.kind == "quoted" else it.text.lower() for it in written) or None
    return OnConnector(reader.text, action, name, table=table, delete_topic=reader.take("DELETE TOPIC"))


def _connector_options(reader: Reader) -> dict[str, str]:
    given: dict[str, str] = {}
    for name, text, first, _ in options.pairs(reader):
        if name in given:
            raise reader.error(f"{name} is already set by an earlier option", first)
        given[name] = text
    return given


def _create(reader: Reader, dialect: Dialect) -> Create | CreateConnector:
    replace = reader.take("OR REPLACE")
    source = not reader.sees("SOURCE CONNECTOR") and reader.take("SOURCE")
    kinds = _KINDS if source else (*_KINDS, "SOURCE CONNECTOR", "SINK CONNECTOR")
    what = reader.expect(*kinds).lower()
    if replace and reader.sees("IF NOT EXISTS"):
        raise reader.error("OR REPLACE and IF NOT EXISTS contradict each other; remove one")
    if_not_exists, name = reader.take("IF NOT EXISTS"), reader.name()
    if what.endswith("connector"):
        return CreateConnector(reader.text, name, what.split()[0], _connector_options(reader), replace, if_not_exists)
    kind = cast(Kind, what)
    has_query = find(reader.rest, "AS") < len(reader.rest)
    if has_query and (source or reader.sees("(")):
        raise reader.error("AS SELECT cannot follow SOURCE or columns; name and cast the columns in the SELECT")
    columns, key, headers = _columns(reader.group(), kind) if reader.sees("(") else ((), (), ())
    first, given = reader.next, options.read(reader, topic=True, query=has_query)
    given |= ({"headers": headers} if headers else {}) | ({"dialect": dialect} if dialect != "duckdb" else {})
    if (window := given.pop("window_type", None)) or "window" in given:
        if (
            dialect != "ksqldb"
            or has_query
            or not key
            or not window
            or (window == "session") == bool(given.get("window"))
        ):
            reason = "window_type declares a key in ksqlDB's dialect; 'tumbling' and 'hopping' also need a window_size"
            raise reader.error(reason, first)
        given.setdefault("window", 0)
    query = None
    if has_query:
        reader.expect("AS")
        query = _query(reader, {field: given.pop(field) for field in options.OF_QUERY if field in given}, dialect)
    topic, partitions, replicas = given.pop("topic", name), given.pop("partitions", None), given.pop("replicas", None)
    return Create(
        reader.text, name, kind, topic, query, columns, key, given, partitions, replicas, replace, if_not_exists, source
    )


def _alter(reader: Reader) -> Alter:
    kind, name, columns = cast(Kind, reader.expect(*_KINDS).lower()), reader.name(), []
    for item in reader.items():
        if not item.take("ADD"):
            raise item.error("ALTER can only ADD COLUMN; CREATE OR REPLACE can also widen a column")
        item.take("COLUMN")
        columns.append(Column(item.name(), column_type(item)))
        item.end_item()
    if not columns:
        raise reader.unexpected("ADD COLUMN")
    return Alter(reader.text, name, kind, tuple(columns))


def _columns(reader: Reader, kind: Kind) -> tuple[tuple[Column, ...], tuple[str, ...], tuple[tuple[str, ...], ...]]:
    headers: list[tuple[str, ...]] = []
    columns: dict[str, Column] = {}
    key: list[str] = []
    for item in reader.items():
        first = item.next
        if item.take("PRIMARY KEY"):
            marker, names = "PRIMARY KEY", _names(item.group())
        else:
            names = (item.name(),)
            if names[0].lower() in columns:
                raise item.error(f"there are two columns named {names[0]}; names are case-insensitive", first)
            columns[names[0].lower()] = Column(names[0], column_type(item))
            if item.sees("HEADERS", "HEADER"):
                headers.append(_header(item, columns[names[0].lower()]))
                continue
            first, marker = item.next, next((words for words in ("PRIMARY KEY", "KEY") if item.take(words)), "")
        item.end_item()
        if marker and marker != (right := "KEY" if kind == "stream" else "PRIMARY KEY"):
            raise item.error(f"the key of a {kind} must be marked {right}", first)
        for name in names if marker else ():
            if name.lower() not in columns or columns[name.lower()].name in key:
                raise item.error(
                    f"{name} must be a column that is declared earlier, and may appear in the key only once", first
                )
            key.append(columns[name.lower()].name)
    return tuple(columns.values()), tuple(key), tuple(headers)


def _header(reader: Reader, column: Column) -> tuple[str, ...]:
    first, has_all = reader.next, reader.expect("HEADERS", "HEADER") == "HEADERS"
    name = (
        []
        if has_all
        else [token.text[1:-1].replace("''", "'") for token in reader.group().rest if token.kind == "string"]
    )
    reader.end_item()
    if (
        column.type.lower().replace('"', "") != ("struct(key varchar, value blob)[]" if has_all else "blob")
        or len(name) != 1 - has_all
    ):
        raise reader.error(
            "write name BYTES HEADER('its name'), or name ARRAY<STRUCT<key STRING, value BYTES>> HEADERS", first
        )
    return column.name, *name


def column_type(reader: Reader) -> str:
    first = reader.next
    nested = max((index for index, token in enumerate(reader.rest) if token.text == ">"), default=0)
    written = reader.until("PRIMARY", "KEY", "HEADERS", "HEADER", "NOT", "NULL", "DEFAULT", "UNIQUE", start=nested)
    if not written:
        raise reader.error("a column needs a type, such as VARCHAR or BIGINT")
    sql = render(ksql.type_name(reader.over(written)))
    try:
        with for_types().cursor() as db:
            return str(db.execute(f"SELECT typeof(CAST(NULL AS {sql}))").fetchall()[0][0])
    except duckdb.Error as error:
        detail = str(error).split("\n")[0].split(": ", 1)[-1].rstrip("!")
        examples = "VARCHAR, BIGINT, DOUBLE, DECIMAL(10, 2), BOOLEAN, TIMESTAMP, INTEGER[] and STRUCT(a INTEGER)"
        raise reader.error(
            f"{render(written)} is not a type ({detail}); valid types include {examples}", first
        ) from None


def _names(reader: Reader) -> tuple[str, ...]:
    names: list[str] = []
    for item in reader.items():
        first, name = item.next, item.name()
        if name.lower() in map(str.lower, names):
            raise item.error(f"{name} is named twice", first)
        names.append(name)
        item.end_item()
    return tuple(names)


def _insert(reader: Reader, dialect: Dialect) -> Statement:
    reader.expect("INTO")
    name = reader.name()
    columns = _names(reader.group()) if reader.sees("(") and len(reader.rest) > 1 else ()
    if reader.sees("VALUES"):
        written = reader.until()
        body = _expressions(reader, written, dialect)
        values = Select(render(body), reader.text, tokens.origins(reader.text, body), dialect=dialect)
        return InsertValues(reader.text, name, columns, values)
    return InsertSelect(reader.text, name, columns, _query(reader, options.read(reader, query=True), dialect))


def _expressions(reader: Reader, written: Tokens, dialect: Dialect) -> Tokens:
    return ksql.expressions(reader.text, ksql.uppercase_names(reader.text, written) if dialect == "ksqldb" else written)


def _query(reader: Reader, given: dict[str, Any], dialect: Dialect, *, alone: bool = False) -> Query:
    """Reads the rest of the statement, and strips what DuckDB does not know."""
    while len(reader.rest) == 1 and reader.sees("("):
        reader = reader.group()
    if not reader.sees(*QUERY_STARTS):
        reader.expect("SELECT")
    written = reader.until("EMIT CHANGES", "EMIT FINAL")
    emit = reader.expect("CHANGES", "FINAL").lower() if reader.take("EMIT") else None
    if alone:
        given = options.read(reader, query=True)
    if reader.sees("LIMIT"):
        written += reader.until("WITH")
        given = given or (options.read(reader, query=True) if alone else {})
    reader.end()

    reader = reader.over(_expressions(reader, written, dialect))
    rewritten = reader.rest != written
    is_pull = alone and not emit
    body = reader.until("PARTITION BY", "LIMIT")
    if is_pull and reader.sees("PARTITION BY"):
        raise reader.error("a pull query does not write a topic; PARTITION BY belongs in CREATE STREAM ... AS SELECT")
    keys: list[Tokens] = []
    if reader.take("PARTITION BY"):
        keys = separate(reader.until(*ksql.CLAUSES))
        if not all(keys):
            raise reader.error("PARTITION BY needs an expression")
    body += reader.until("LIMIT")
    limit = None
    if not is_pull and find(body, "ORDER BY") == len(body) and reader.sees("LIMIT"):
        if not alone:
            raise reader.error("a persistent query does not end; LIMIT needs ORDER BY, and then keeps the first rows")
        reader.expect("LIMIT")
        limit = reader.integer()
        reader.end()
    body += reader.until()
    for token, grace in ksql.grace_periods(reader.text, body):
        if given.setdefault("grace", grace) != grace:
            raise reader.error("a query can have only one grace period; this one differs from an earlier one", token)
    return Query(
        reader.text, body, cast(Any, emit), limit, tuple(map(render, keys)), given, rewritten, dialect, not alone
    )
