"""Notices the DDL on a type that changes the text of its values, although no row changes and the stream has nothing."""

from __future__ import annotations

import itertools
import re
import zlib
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from ottla.connectors.postgres.pgoutput import NULL, UNCHANGED
from ottla.connectors.postgres.position import TableState
from ottla.connectors.postgres.session import Session, is_later

FACTS = "enum", "label", "used"
"""The first words of the facts that `is_kept` checks."""

_LABELS = """
SELECT enumtypid::int8 AS enum, oid::int8, enumlabel AS text, xmin::text::int8, age(xmin) >= 0 AS is_recent
FROM pg_enum WHERE enumtypid IN ({}) ORDER BY oid"""

_ELEMENT = re.compile(r'(?s)"(?:[^"\\]|\\.)*+"|[^,{}]+')
_FIELD = re.compile(r'(?s),((?:"(?:[^"\\]|\\.)*+")++|[^,]*)')
_RANGE = re.compile(r'(?s)[\[(](?:"(?:[^"\\]|\\.)*+"|[^\])"])*+[\])]')
_ESCAPE = re.compile(r'(?s)[\\"](.)')
_SEEN_SIZE_MAX = 1 << 16  # of the values that a `Watch` remembers, so as not to parse them again


class Layout(NamedTuple):
    """Where the values of a type have labels. A type without enums or composite types has no layout."""

    kind: str  # "enum", "composite", "array", "range" or "multirange"
    oid: int
    parts: tuple[Layout | None, ...] = ()
    fields: str = ""  # the numbers of a composite type's attributes

    def walk(self) -> Iterator[Layout]:
        yield self
        for part in filter(None, self.parts):
            yield from part.walk()

    def labels(self, text: str) -> Iterator[tuple[int, str]]:
        """The oid of the enum and the text of each label in a value."""
        parts: Iterable[Layout | None] = itertools.cycle(self.parts)
        items = []
        if self.kind == "enum":
            yield self.oid, text
        elif self.kind == "multirange":
            items = _RANGE.findall(text[1:-1])
        elif self.kind == "array":
            items = [it for it in _ELEMENT.findall(text[text.find("{") :]) if it != "NULL"]
        elif text != "empty":
            items = _FIELD.findall("," + text[1:-1])
        for part, item in zip(parts, items):
            if part is not None and item:
                yield from part.labels(_unquoted(item))


def _unquoted(text: str) -> str:
    return _ESCAPE.sub(r"\1", text[1:-1]) if text.startswith('"') else text


class Label(NamedTuple):
    oid: int
    text: str
    xmin: int  # the transaction that has added it, or has renamed it last
    is_recent: bool  # otherwise that id is so old that it seems to lie in the future


Labels = Mapping[int, Sequence[Label]]
"""By the oid of their enum, in the order in which they were added."""


def read(session: Session, enums: Collection[int]) -> Labels:
    labels: dict[int, list[Label]] = {oid: [] for oid in enums}
    for row in session.rows(_LABELS.format(", ".join(map(str, enums)))) if enums else ():
        labels[row.pop("enum")].append(Label(**row))
    return labels


def fact(labels: Sequence[Label]) -> str:
    """It changes with each renaming, even if a later one restores the text."""
    return f"{len(labels)} {zlib.crc32(repr([label[:3] for label in labels]).encode()):x}"


def _noted(labels: Sequence[Label], old_fact: str) -> Sequence[Label]:
    return labels[: int(old_fact.partition(" ")[0] or 0)]


def is_kept(kind: str, name: str, value: str, labels: Labels) -> bool:
    """Whether a fact about labels still holds. More labels do no harm."""
    if kind == "enum":
        return fact(_noted(labels.get(int(name), ()), value)) == value
    if kind == "label":  # an earlier release has noted each text
        return any((label.oid, label.text) == (int(name), value) for own in labels.values() for label in own)
    enum, _, text = name.partition(" ")
    found = [label for label in labels.get(int(enum), ()) if label.text == text]
    return any(not (label.is_recent and is_later(label.xmin, int(value))) for label in found)


class Watch:
    """Adds a fact for each label that changes use before a check has noted it. It may be renamed before that check."""

    def __init__(self, layouts: Mapping[int, Layout], labels: Labels, state: TableState) -> None:
        """`layouts` are by their place in a change."""
        self._layouts, self._state = layouts, state
        self._noted = {
            (oid, label.text)
            for oid, own in labels.items()
            for label in _noted(own, state.facts.get(f"enum {oid}", ""))
        }
        self._seen: dict[int, set[bytes]] = {at: {NULL, UNCHANGED} for at in layouts}
        self._seen_size = 0

    def look(self, values: Sequence[bytes], xid: int) -> None:
        for at, seen in self._seen.items():
            if (value := values[at]) in seen:
                continue
            for enum, text in set(self._layouts[at].labels(value.decode())) - self._noted:
                self._state.facts.setdefault(f"used {enum} {text}", str(xid))
            if self._seen_size + len(value) <= _SEEN_SIZE_MAX:
                seen.add(value)
                self._seen_size += len(value)


def watch(layouts: Mapping[int, Layout | None], labels: Labels, state: TableState) -> Watch | None:
    """None if no value has a label."""
    own = {at: it for at, it in layouts.items() if it and any(part.kind == "enum" for part in it.walk())}
    return Watch(own, labels, state) if own else None
