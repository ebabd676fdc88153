"""Reads the rows that a target holds, as texts. A target that does not exist has none."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import contextlib
import io
from collections.abc import Iterator, Sequence

from ottla.connectors.endpoint import Endpoint
from ottla.connectors.verification import values
from ottla.connectors.verification.database import Database
from ottla.sql import database
from ottla.sql.database import quote
from ottla.sql.model import Column

_FETCH_ROWS = 2048


def read_postgres(
    target: Database, schema: str, name: str, columns: Sequence[Column], key: Sequence[str]
) -> Iterator[Sequence[values.Value]]:
    if (table := target.describe(schema, name)) is None:
        return
    lists = [(at, type) for at, (_, type) in enumerate(columns) if type.endswith("[]")]
    for row in target.rows(table, [name for name, _ in columns], key):
        if lists:
            row = list(row)
            for at, type in lists:
                with contextlib.suppress(TypeError, ValueError):  # it is NULL, or no JSON
                    row[at] = values.from_json(type, values.parse_json(row[at]))
        yield row


def read_folder(
    db: database.Connection, endpoint: Endpoint, columns: Sequence[Column]
) -> Iterator[Sequence[values.Value]]:
    """For a lake table or for files. Each file may have other columns and types."""
    driver = endpoint.driver("sink")
    if endpoint.system == "jsonl":
        for file in driver.open_files(endpoint):
            for line in filter(bytes.strip, io.BufferedReader(file)):
                fields = dict(values.parse_json(line))
                yield [values.from_json(type, fields.get(name)) for name, type in columns]
        return
    for stream in driver.read_target(endpoint):
        with db.cursor() as cursor:
            cursor.register("stream", stream)
            yield from texts(cursor, "FROM stream", columns)


def texts(db: database.Connection, select: str, columns: Sequence[Column]) -> Iterator[Sequence[values.Value]]:
    """Reads the rows of a SELECT. A column that it lacks is NULL."""
    rows = db.sql(select)
    types = {name.lower(): str(type) for name, type in zip(rows.columns, rows.types)}
    items = [_text(quote(name), types[name.lower()]) if name.lower() in types else "NULL" for name, _ in columns]
    db.execute(f"SELECT {', '.join(items)} FROM ({select})")
    while some := db.fetchmany(_FETCH_ROWS):
        yield from some


def _text(value: str, type: str) -> str:
    if type.endswith("[]"):
        return f"list_transform({value}, lambda item: {_text('item', type[:-2])})"
    return f"'\\x' || hex({value})" if type == "BLOB" else f"{value}::VARCHAR"
