"""Turns rows, as PostgreSQL's texts, into the keys and values of a topic's records."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from ottla.connectors.output import Rejected, too_large
from ottla.connectors.postgres import pgoutput, values
from ottla.connectors.postgres.session import lsn_text
from ottla.sql.model import Column, Relation
from ottla.sql.serialization import formats, json_values
from ottla.sql.serialization.json_values import Form

NEXT_VALUE = b"\0,"
"""A row is its values, joined by this, and then `row_end`. No value has a zero byte."""

Record = tuple[bytes | None, bytes | None, list[tuple[str, bytes]], int]
"""The JSON of the value, the key, the headers, and the timestamp in milliseconds."""

_NULL, _UNCHANGED = pgoutput.NULL.decode(), pgoutput.UNCHANGED.decode()
_PIECE_SIZE = 2 << 20  # of the rows that are converted together. Each value is an object meanwhile


def row_end(operation: str, lsn: int, time: int) -> bytes:
    return f"\0,{operation} {lsn_text(lsn)} {time}\0,".encode()


class Field(NamedTuple):
    name: str  # in the database
    column: Column
    natural: str  # its type without the option `types`


class Encoder:
    """For rows with these fields, which the relation must declare. Its other columns are NULL.

    size_max   of a record's key and the JSON of its value
    """

    def __init__(self, relation: Relation, fields: Sequence[Field], size_max: int) -> None:
        self.relation, self.fields, self._size_max = relation, fields, size_max
        self._names = [field.column.name for field in fields]
        self._types = dict(relation.columns)
        form: Form = "typed" if formats.is_typed(relation, "value") else "json"
        key_form: Form = "json" if formats.layout_of(relation, "key") == "kafka" else "key"  # a JSON is its own text
        self._key, self._value = self._layout("key", key_form), self._layout("value", form)

    def _layout(self, what: str, form: Form) -> tuple[str, list[tuple[int, values.Write]]]:
        """A template for the key or the value, and the place and the conversion of each field that fills it."""
        members, writers = [], []
        for name, type in formats.written(self.relation, what):
            members.append((formats.field_name(self.relation, name), "%s" if name in self._names else "null"))
            if name in self._names:
                at = self._names.index(name)
                writers.append((at, values.writer(self.fields[at].natural, type, form)))
        if formats.layout_of(self.relation, what) != "object":
            return members[0][1], writers
        items = (f'"{json_values.escaped_name(name).replace("%", "%%")}":{text}' for name, text in members)
        return f"{{{','.join(items)}}}", writers

    def encode(self, rows: list[bytes], identity: str) -> tuple[list[Record], list[Rejected]]:
        """Returns the records and the bad rows. `identity` is the SQL after which an update has all large values."""
        records: list[Record] = []
        rejected = []
        key_template, value_template, width, last = self._key[0], self._value[0], len(self.fields) + 1, None
        for cells in _cells(rows):
            keys = _converted(cells, width, self._key[1], None)
            converted = zip(keys, _converted(cells, width, self._value[1], "null"), cells[width - 1 :: width])
            for at, (parts, members, end) in enumerate(converted):
                if end != last:
                    operation, lsn, time = (last := end).split()
                    headers = [("ottla.source.op", operation.encode()), ("ottla.source.lsn", lsn.encode())]
                    timestamp, is_delete = int(time) // 1000, operation == "delete" and bool(self.relation.key)
                key = (key_template % parts).encode() if parts and None not in parts else None
                if None in parts or (None in members and not is_delete):
                    problem = self._problem(cells[at * width : (at + 1) * width], is_delete, identity)
                else:
                    value = None if is_delete else (value_template % members).encode()
                    if (size := len(key or b"") + len(value or b"")) <= self._size_max:
                        records.append((value, key, headers, timestamp))
                        continue
                    problem = too_large(size, self._size_max)
                original = self._original(cells[at * width : (at + 1) * width], is_delete)
                rejected.append(Rejected(key, original, headers, timestamp, problem))
        return records, rejected

    def _problem(self, texts: list[str], is_delete: bool, identity: str) -> str:
        writers = dict(self._key[1]) | ({} if is_delete else dict(self._value[1]))
        for at, write in sorted(writers.items()):
            name, text = self._names[at], texts[at]
            if text == _UNCHANGED:
                return f"the update lacks the large value of {name}, which is only logged after {identity}"
            if text != _NULL and write(text) is None:
                return f"column {name} is {self._types[name]}, and cannot hold {text[:100]}"
        return "the change lacks the key"

    def _original(self, texts: list[str], is_delete: bool) -> bytes:
        known = {
            name: None if text in (_NULL, _UNCHANGED) or (is_delete and name not in self.relation.key) else text
            for name, text in zip(self._names, texts)
        }
        return json.dumps(known, ensure_ascii=False, separators=(",", ":")).encode()


def _cells(rows: list[bytes]) -> Iterator[list[str]]:
    """The values and the ends of all rows, in pieces."""
    first = size = 0
    for end, row in enumerate(rows, 1):
        size += len(row)
        if size >= _PIECE_SIZE or end == len(rows):
            yield b"".join(rows[first:end]).decode().split(NEXT_VALUE.decode())[:-1]
            first, size = end, 0


def _converted(
    cells: list[str], width: int, writers: list[tuple[int, values.Write]], null: str | None
) -> Iterator[tuple[Any, ...]]:
    """The JSON of these fields for each row, with None for a bad value. Whole columns are faster than rows."""
    columns = (
        [null if text == _NULL else None if text == _UNCHANGED else write(text) for text in cells[at::width]]
        for at, write in writers
    )
    return zip(*columns) if writers else itertools.repeat(())
