"""The connections of a worker, from its own file. They are all that a connector in the catalog can reach."""

from __future__ import annotations

import dataclasses
import os
import pathlib
import re
import tomllib
import urllib.parse
from collections.abc import Mapping
from typing import Any, NamedTuple

from ottla._common.redaction import redacted
from ottla.connectors.endpoint import DRIVERS, Endpoint, Unavailable
from ottla.sql.runtime.catalog import Connector
from ottla.sql.runtime.pipeline import Paused


class _Connection(NamedTuple):
    endpoint: Endpoint
    direction: str


class Connections:
    def __init__(self, file: str | None = None) -> None:
        """Raises ValueError or OSError for a file that is wrong. No message quotes a URL."""
        self._connections: dict[str, _Connection] = {}
        try:
            sections = tomllib.loads(pathlib.Path(file).read_text(encoding="utf-8")) if file else {}
        except tomllib.TOMLDecodeError as error:
            raise ValueError(redacted(f"{file} is not valid TOML: {error}")) from None
        for name, fields in sections.items():
            try:
                self._connections[name] = _connection(fields)
            except ValueError as error:
                raise ValueError(redacted(f"{file}, connection {name}: {error}")) from None

    def endpoint(self, connector: Connector) -> Endpoint:
        """Raises Unavailable if this worker lacks the connection, and Paused if that forbids the connector."""
        name = connector.connection
        if (found := self._connections.get(name or "")) is None:
            raise Unavailable(f"its worker has no connection {name}; add it to the file of `ottla sql --connections`")
        if found.direction != connector.kind:
            raise Paused(f"connection {name} is for a {found.direction}, not for a {connector.kind}")
        named = connector.with_joined(()).tables  # the task itself checks the tables that patterns select
        topics = [table.topic for table in named] + [source.topic for source in connector.sources]
        _permit(name, found.endpoint, "topic", topics)
        if found.endpoint.system != "postgresql":
            if connector.selection is not None or named != connector.tables:
                raise Paused(f"connection {name} is for files, so it has no tables for a pattern to select")
            if connector.has_many_topics and connector.options.path is None:
                return found.endpoint
            return found.endpoint.below(connector.options.path or topics[0])
        tables = [(table.schema, table.name) for table in named]
        if connector.kind == "sink":
            tables += [target_table(connector, source.topic) for source in connector.sources]
        _permit(name, found.endpoint, "table", [".".join(table) for table in tables])
        return found.endpoint


def target_table(sink: Connector, topic: str) -> tuple[str, str]:
    """The schema and the name of the table that a sink into a database writes for this topic."""
    if sink.has_many_topics:
        return sink.options.schema or "public", topic
    schema, name = sink.options.table or (sink.options.schema or "public", sink.sources[0].name)
    return schema, name


def _permit(connection: str | None, endpoint: Endpoint, what: str, names: list[str]) -> None:
    for name in names:
        if not endpoint.permits(what, name):
            raise Paused(f"connection {connection} does not permit {what} {name}; add it to its {what}s, then RESUME")


def _connection(fields: Any) -> _Connection:
    if not isinstance(fields, Mapping) or not isinstance(fields.get("url"), str):
        raise ValueError('it must be a [section] with a url = "..."')
    if (direction := fields.get("direction")) not in tuple(DRIVERS):
        raise ValueError('its direction must be "source" or "sink"')

    def variable(found: re.Match[str]) -> str:
        if (value := os.environ.get(found[1])) is None:
            raise ValueError(f"the environment variable {found[1]} is not set")
        is_password_or_parameter = re.search(r"(://[^/@]*:|\?.*=)$", found.string[: found.start()])
        return urllib.parse.quote(value, safe="") if is_password_or_parameter else value

    endpoint = Endpoint.of(direction, re.sub(r"\$\{(\w+)\}", variable, fields["url"]))
    lists = ("topics", "tables") if endpoint.system == "postgresql" else ("topics",)
    if unknown := fields.keys() - {"url", "direction", *lists}:
        raise ValueError(f"it cannot have {min(unknown)}, only url, direction and {' and '.join(lists)}")
    for name in lists:
        if not isinstance(fields.get(name), list) or not all(isinstance(it, str) for it in fields[name]):
            raise ValueError(f'it must list the {name} that it permits, as in {name} = ["orders", "shop_*"]')
    tables = [it if "." in it or it == "*" else f"public.{it}" for it in fields.get("tables", ())]
    return _Connection(dataclasses.replace(endpoint, topics=tuple(fields["topics"]), tables=tuple(tables)), direction)
