"""From the options of a statement, a command or a call to the definition of a connector. All three share one table."""

from __future__ import annotations

import dataclasses
import glob
import os
import re
import urllib.parse
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from ottla._common.redaction import secrets_of
from ottla.connectors import selection
from ottla.connectors.endpoint import DRIVERS, Endpoint
from ottla.errors import SqlError
from ottla.sql.dialects import options, parser
from ottla.sql.dialects.tokens import Reader
from ottla.sql.model import Column, ConnectorOptions, Selection, SourceTable
from ottla.sql.runtime.catalog import TASKS_MAX, Connector

# A path has a schema, a table and a column, as far as they are given.
_Path = tuple[str, ...]
_QUOTED = r'"(?:[^"]|"")+"'
_PART = re.compile(rf"(?:{_QUOTED}|[\w$*])+")
_PATH = re.compile(rf"{_PART.pattern}(?:\s*\.\s*{_PART.pattern})*")


class _Pattern(str):
    """A part of a path that has a * outside quotes, in the syntax of `fnmatch`."""


def _part(text: str) -> str:
    """As in Postgres, only quotes keep capitals."""
    pieces = re.findall(f'{_QUOTED}|[^"]+', text)
    names = [it[1:-1].replace('""', '"') if it[0] == '"' else it.lower() for it in pieces]
    if not any("*" in it for it in pieces if it[0] != '"'):
        return "".join(names)
    return _Pattern("".join(glob.escape(name) if it[0] == '"' else name for it, name in zip(pieces, names)))


def _paths(text: str) -> Iterator[tuple[_Path, Reader]]:
    """For each item of a list: its dotted name, and the rest."""
    for item in Reader.of(text).items():
        if not item.rest or (found := _PATH.match(text, item.next.at)) is None:
            raise item.unexpected("a name")
        while item.rest and item.next.at + len(item.next.text) <= found.end():
            item.pop()
        yield tuple(map(_part, _PART.findall(found[0]))), item


def _has_pattern(path: _Path) -> bool:
    return any(isinstance(part, _Pattern) for part in path)


def _list(read: Callable[[Reader], Any], example: str) -> Callable[[str], dict[_Path, Any]]:
    def convert(text: str) -> dict[_Path, Any]:
        found = {}
        try:
            for path, rest in _paths(text):
                found[path] = read(rest)
                rest.end_item()
        except SqlError as error:
            raise ValueError(f"a list such as '{example}', but {error.reason}") from None
        return found

    return convert


def _new_name(reader: Reader) -> str:
    reader.expect("AS")
    return reader.name()


def _table(text: str) -> _Path:
    path, *more = _list(lambda rest: None, "sales.orders")(text)
    if more or len(path) > 2 or _has_pattern(path):
        raise ValueError("one table, such as 'orders' or 'sales.orders'")
    return ("public", *path)[-2:]


def _schema(text: str) -> str:
    path, *more = _list(lambda rest: None, "sales")(text)
    if more or len(path) > 1 or _has_pattern(path):
        raise ValueError("the name of one schema")
    return path[0]


def _sources(text: str) -> tuple[str, ...]:
    items = tuple(dict.fromkeys(item.strip() for item in text.split(",")))
    if not all(items) or any("*" in it and not re.fullmatch(r"[A-Za-z0-9._*-]{1,249}", it) for it in items):
        raise ValueError("names or patterns such as 'orders, shop_*', where only * has a special meaning")
    if len(items) > _SOURCES_MAX:
        raise ValueError(f"at most {_SOURCES_MAX} names; a pattern such as 'shop_*' can select more")
    return items


def _publication(text: str) -> str:
    path, *more = _list(lambda rest: None, "shop")(text)
    if more or len(path) > 1 or _has_pattern(path):
        raise ValueError("the name of one publication")
    return path[0]


_COMMON: dict[str, Callable[[str], Any]] = {
    "url": str,
    "connection": str,
    "path": str,
    "on_error": options.OPTIONS["on_error"].convert,
}
_OPTIONS: dict[str, dict[str, Callable[[str], Any]]] = {
    "source": {
        **_COMMON,
        "tables": _list(lambda rest: None, "orders, sales.customers"),
        "exclude_tables": _list(lambda rest: None, "sessions, tmp_*"),
        "publication": _publication,
        "kafka_topic": str,
        "prefix": str,
        "exclude": _list(lambda rest: None, "customers.password, orders.note"),
        "types": _list(parser.column_type, "orders.valid_to VARCHAR"),
        "rename": _list(_new_name, 'orders."unit price" AS unit_price'),
        "recopy": options.one_of("auto", "manual"),
        "value_format": options.one_of("avro", "json"),
        **{name: options.OPTIONS[name].convert for name in ("partitions", "replicas")},
    },
    "sink": {
        **_COMMON,
        "source": _sources,
        "table": _table,
        "schema": _schema,
        "commit": options.duration,
        "maintain": lambda text: options.one_of("true", "false")(text) == "true",
        **{name: options.OPTIONS[name].convert for name in ("start", "tasks")},
    },
}
_URL = re.compile(rf"://|^({'|'.join(DRIVERS['source'] | DRIVERS['sink'])})\+")
# The number of a sink's sources is limited, because its definition has the columns of each and must fit one record.
_SOURCES_MAX = 200
_ONLY_FOR_DATABASES = ("schema", "tables", "table", "prefix", "recopy", "exclude_tables", "publication")
_ONLY_FOR_FOLDERS = ("kafka_topic", "path")


def check_no_urls(kind: str, name: str | None, given: Mapping[str, Any]) -> None:
    """Only the option url may have a URL. The others are stored in the catalog, and messages quote parts of them."""
    for option, value in {"name": name, **given}.items():
        texts = [str(it) for it in (value if isinstance(value, (list, tuple)) else [value])]
        if option == "url" or not any(_URL.search(it) or secrets_of(it) for it in texts):
            continue
        if option == "source" and kind == "sink":
            raise SqlError("the URL of a sink comes second, after what it copies, as in: ottla sink orders URL")
        if option in ("tables", "kafka_topic") and kind == "source":
            raise SqlError("the URL of a source comes first, before its tables, as in: ottla source URL orders")
        raise SqlError(f"{option} cannot be a URL or contain a password; only url can")


def convert(kind: str, given: Mapping[str, Any]) -> dict[str, Any]:
    """Converts each option from its text. A list stands for its items with commas between them."""
    converted = {}
    for name, value in given.items():
        if name == "connector.class":
            raise SqlError(
                "connector.class names a plugin of Kafka Connect, which you can run beside Ottla. Ottla's own "
                "connectors take a url or a connection; see docs/guides/connectors.md"
            )
        if name not in _OPTIONS[kind]:
            raise SqlError(f"a {kind} has no option {name}{options.suggest(name, _OPTIONS[kind])}")
        if name == "url" or value is None:
            converted[name] = value
            continue
        try:
            converted[name] = _OPTIONS[kind][name](", ".join(value) if isinstance(value, (list, tuple)) else str(value))
        except ValueError as error:
            raise SqlError(f"{name} must be {error}") from None
    return {name: value for name, value in converted.items() if value is not None}


def define(kind: Any, name: str | None, given: Mapping[str, Any], endpoint: Endpoint | None) -> Connector:
    """The definition for converted options. A sink still lacks its stream or table."""
    if ("connection" in given) == (endpoint is not None):
        raise SqlError(f"a {kind} needs either a url, to run in this program, or a connection of the workers")
    if endpoint is not None:
        wrong: tuple[str, ...] = _ONLY_FOR_FOLDERS if endpoint.system == "postgresql" else _ONLY_FOR_DATABASES
        if endpoint.system not in ("delta", "iceberg"):
            wrong = (*wrong, "maintain")
        if unused := [option for option in (*wrong, "path") if option in given]:
            raise SqlError(f"the option {unused[0]} has no meaning for {endpoint.location}")
    if given.get("tasks", 1) > TASKS_MAX:
        raise SqlError(f"a sink can have at most {TASKS_MAX} tasks")
    if kind == "sink" and "source" not in given:
        raise SqlError("a sink needs the stream, table or topic to copy, as in source = 'orders'")
    sources = given.get("source", ())
    if len(sources) > 1 or any("*" in item for item in sources):
        given = {**given, "topics": sources}
    if "table" in given and ("topics" in given or "schema" in given):
        raise SqlError("the option table names the target of one topic; use schema for a table named after each topic")
    own = {field.name: given[field.name] for field in dataclasses.fields(ConnectorOptions) if field.name in given}
    if kind == "source" and ("tables" in given) == ("kafka_topic" in given):
        raise SqlError("a source needs either the tables of a database, or one kafka_topic for its files")
    if name is None:
        assert endpoint is not None
        name = _default_name(_stem(sources[0]) if sources else given.get("kafka_topic", ""), kind, endpoint)
    if not re.fullmatch(r"[A-Za-z0-9._-]{1,150}", name):
        raise SqlError(
            f"the name of a connector has up to 150 letters, digits, dots, - and _, so it cannot be {name!r}"
        )
    location = "" if endpoint is None else endpoint.location
    connector = Connector(name, kind, given.get("connection"), location, options=ConnectorOptions(**own))
    if kind == "sink":
        return connector
    return _with_tables(connector, given, name if endpoint is None else _default_name("", kind, endpoint))


def _stem(source: str) -> str:
    """The name of a sink comes from the first item of its list, so that the list can grow."""
    return (source.replace("*", "").strip("._-") or "all") if "*" in source else source


def _default_name(topic: str, kind: str, endpoint: Endpoint) -> str:
    if (function := endpoint.function) is not None:
        # The name includes the function's name, because two functions must not share a position.
        if not (name := getattr(function, "__name__", type(function).__name__)).isidentifier() or name == "partial":
            raise SqlError("a sink remembers its position by its name, and this function has none; pass name=")
        name = f"{topic}_{name}"
    elif (kind, endpoint.system) == ("source", "postgresql"):
        database = re.search(r"(?:://[^/?]*/|[?&]dbname=)([^?&]+)", endpoint.location)
        name = urllib.parse.unquote(database[1]) if database else os.environ.get("PGDATABASE", "postgres")
    else:
        name = f"{topic}_{endpoint.system}" + ("_source" if kind == "source" else "")
    return re.sub(r"[^A-Za-z0-9_]", "_", name)


def _table_path(path: _Path) -> _Path:
    """The schema and the name. A * alone stands for the tables of all schemas."""
    if len(path) > 2:
        raise SqlError(f"{'.'.join(path)} is not the name of a table; write it as orders or as sales.orders")
    return path * 2 if path == ("*",) and _has_pattern(path) else ("public", *path)[-2:]


def _pattern(path: _Path) -> tuple[str, ...]:
    return tuple(str(part) if isinstance(part, _Pattern) else glob.escape(part) for part in path)


def _with_tables(source: Connector, given: Mapping[str, Any], database: str) -> Connector:
    paths = [*dict.fromkeys(map(_table_path, given.get("tables", ())))]
    named: list[_Path] = [path for path in paths if not _has_pattern(path)] if paths else [("", given["kafka_topic"])]
    patterns = tuple(_pattern(path) for path in paths if _has_pattern(path))
    excluded = tuple(_pattern(_table_path(path)) for path in given.get("exclude_tables", ()))
    if excluded and not patterns:
        raise SqlError("exclude_tables has a meaning only if the tables have a pattern, such as * or sales.*")
    prefix = given.get("prefix", f"{database}_" if selection.ALL in patterns else "")
    if patterns and not selection.is_valid_topic(f"{prefix}t"):
        raise SqlError(f"the name of a source's topic cannot begin with {prefix!r}; set another prefix")
    chosen = Selection(patterns, excluded, prefix)
    chosen = dataclasses.replace(chosen, rules=tuple(_rules(given, named, chosen)))
    tables = [selection.derive(chosen, *path, joined=False) for path in named]
    if not paths:
        tables = [dataclasses.replace(tables[0], topic=given["kafka_topic"])]
    seen: dict[str, _Path] = {}
    for path, table in zip(named, tables):
        if not selection.is_valid_topic(table.topic):
            raise SqlError(f"{table.topic!r} cannot be the name of a source's topic")
        if (other := seen.setdefault(table.topic.lower(), path)) != path:
            names = f"{'.'.join(other)} and {'.'.join(path)}"
            raise SqlError(f"tables {names} would share topic {table.topic}; use two sources")
    has_patterns = patterns or not all(selection.is_exact((rule.schema, rule.name)) for rule in chosen.rules)
    return dataclasses.replace(source, tables=tuple(tables), selection=chosen if has_patterns else None)


def _rules(given: Mapping[str, Any], named: list[_Path], chosen: Selection) -> Iterator[SourceTable]:
    """One for each column in the options. A column needs no table if there is only one."""
    for option in ("exclude", "types", "rename"):
        for path, value in given.get(option, {}).items():
            column, said = path[-1], f"{option} names {'.'.join(path)}, which"
            if _has_pattern(path[-1:]):
                raise SqlError(f"{said} has a * in place of one column; to leave out tables, use exclude_tables")
            if len(path) == 1 and chosen.patterns:
                raise SqlError(
                    f"{said} lacks its table; write TABLE.{column}, or *.{column} for all tables. To leave out a "
                    "table, use exclude_tables"
                )
            table = named[0] if len(path) == len(named) == 1 else _table_path(path[:-1]) if 1 < len(path) < 4 else ()
            is_pattern = _has_pattern(table) and "tables" in given
            if not (is_pattern or table in named or (table and selection.selects(chosen, *table))):
                raise SqlError(f"{said} is not a column of the source's tables")
            values: Any = {"exclude": (column,), "types": (Column(column, value),), "rename": {column: value}}
            schema, name = _pattern(table)
            yield SourceTable(schema, name, "", **{option: values[option]})
