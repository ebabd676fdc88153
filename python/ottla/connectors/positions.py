"""Stores the positions of a connector in its state topic. A step with a large position stores only what has changed."""

from __future__ import annotations

import json
import pathlib
from collections.abc import Iterator
from typing import Any

from ottla._client.producer import Delivery
from ottla._client.transactions import Transaction
from ottla.sql.runtime.snapshot import Entry, StateLog

_CUT_SIZE = 1 << 20  # older records are deleted when they have this many bytes, and more than a whole position
_WHOLE_SIZE_MAX = 4 << 10  # a smaller position is always stored as a whole
_CHANGES_SIZE_MAX = 500_000  # they are one record

Change = list[Any]
"""The keys that lead to a member of a position, and then its new value unless it was removed: [["a", "b"], 1]."""


class PositionLog:
    """After a transaction that has failed, it must not be used again.

    last   the last entry. Its state is the whole position
    """

    def __init__(self, log: StateLog, directory: pathlib.Path) -> None:
        self._log = log
        snapshot, steps = log.read(directory)
        position = snapshot.position()
        for step in steps:
            _apply(step.entry.changes, position)
        last = (steps[-1] if steps else snapshot).entry
        self.last = Entry(last.number, {}, totals=last.totals, state=position)
        self._known: Any = None  # a copy of a large position, which its owner cannot change
        self._whole_size, self._uncut_size = 0, _CUT_SIZE

    def write(self, out: Transaction, position: Any, totals: dict[str, int]) -> tuple[Entry, Delivery | None]:
        """Returns the arguments for `note_commit`."""
        entry = Entry(self.last.number + 1, {}, totals=totals, state=position)
        is_cut_due = self._uncut_size >= max(_CUT_SIZE, self._whole_size)
        if isinstance(self._known, dict) and isinstance(position, dict) and not is_cut_due:
            changes = json.dumps(list(_changes(self._known, position, [])))
            if len(changes) < min(self._whole_size // 2, _CHANGES_SIZE_MAX):
                step = Entry(entry.number, {}, totals=totals, changes=json.loads(changes))
                self._log.write_changes(out, step)
                self._uncut_size += len(step.to_json())
                _apply(step.changes, self._known)
                return entry, None
        first, self._whole_size = self._log.write_position(out, entry)
        self._known = json.loads(json.dumps(position)) if self._whole_size > _WHOLE_SIZE_MAX else None
        self._uncut_size = 0 if is_cut_due else self._uncut_size + self._whole_size
        return entry, first if is_cut_due else None

    def note_commit(self, entry: Entry, cut: Delivery | None) -> None:
        self.last = entry
        if cut is not None:
            self._log.cut(cut.result().offset)


def _changes(old: dict[str, Any], new: dict[str, Any], path: list[str]) -> Iterator[Change]:
    for key in old.keys() - new.keys():
        yield [[*path, key]]
    for key, value in new.items():
        if key not in old or old[key] != value:
            if isinstance(value, dict) and isinstance(old.get(key), dict) and all(type(it) is str for it in value):
                yield from _changes(old[key], value, [*path, key])
            else:
                yield [[*path, key], value]


def _apply(changes: list[Change], position: Any) -> None:
    for (*path, key), *value in changes:
        parent = position
        for name in path:
            parent = parent[name]
        if value:
            parent[key] = value[0]
        else:
            del parent[key]
