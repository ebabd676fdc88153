"""What a PostgreSQL source commits with each step."""

from __future__ import annotations

import copy
import dataclasses
import json
from typing import Any

from ottla.connectors.output import Owned

WHOLE = 0  # in `Copy.parts`, in place of a partition's oid


@dataclasses.dataclass
class Gap:
    """A table lacks its changes from this place on. The first three fields are those of a `Position`."""

    lsn: int
    count: int
    last: tuple[int, ...]
    is_held: bool  # the slot keeps them for a replay. Otherwise a copy must replace them


@dataclasses.dataclass
class Copy:
    parts: list[int]  # what is still to be copied, in this order
    after: list[str] | None = None  # the last key that was copied of the first part
    count: int = 0  # the rows so far
    forgives: bool = False  # until its first step, changes that cannot be written are skipped, as it replaces them
    gap: Gap | None = None  # that it fills


@dataclasses.dataclass
class Sweep:
    """Each key whose newest record is before these offsets is to get a tombstone, as soon as no copy is left."""

    offsets: dict[int, int]
    lsn: int
    time: int  # microseconds since 1970


@dataclasses.dataclass
class TableState:
    owned: Owned
    facts: dict[str, str]  # as in `Table`, when it was last checked
    recopies: int
    topic_id: str  # in the cluster where it last ran
    copy: Copy | None = None
    sweep: Sweep | None = None
    stale: str | None = None  # why it needs a RECOPY, with recopy = 'manual'
    gap: Gap | None = None  # while it is paused
    generation: int | None = None  # of a table without a key, as in keyless.py. It is 0 before the first copy
    partition_count: int = 0  # of the partitions that its keys are spread over. An earlier release has not noted it
    has_moved_keys: bool = False  # that release has continued with partitions that were added


@dataclasses.dataclass
class ExcludedColumn:
    name: str  # when it was last seen. It is empty once the column is dropped
    option: tuple[str, ...]  # the schema, the table and the column of the `exclude` that it has come from


@dataclasses.dataclass
class ExcludedTable:
    """A table with excluded columns. The source need not copy it, as it may be a partition or have another name."""

    columns: dict[int, ExcludedColumn]  # by their numbers
    versions: list[str] = dataclasses.field(default_factory=list)  # of all its columns, at a check
    lsn: int = 0  # the changes from here on were made after that check


@dataclasses.dataclass
class Position:
    """All transactions that committed before `lsn` are written, and `count` changes of the one that commits there.

    The LSN of a change itself would not do. It is not unique, and transactions arrive in the order of their commits.
    """

    system: str  # the identifier of the database's cluster
    publication: int  # its oid
    lsn: int
    count: int = 0
    last: tuple[int, ...] = (0, 0)  # the LSN and the time of the last commit with changes. They identify the history
    tables: dict[str, TableState] = dataclasses.field(default_factory=dict)  # by topic
    excluded: dict[int, ExcludedTable] = dataclasses.field(default_factory=dict)  # by oid
    withheld: dict[int, str] = dataclasses.field(default_factory=dict)  # by oid: its name in exclude_tables

    @property
    def kept(self) -> int:
        """The LSN from which the slot must keep all changes."""
        return min([self.lsn, *(it.gap.lsn for it in self.tables.values() if it.gap and it.gap.is_held)])


class Serializer:
    """Gives the JSON values of positions. Comparing the state of a table costs far less than converting it again."""

    def __init__(self) -> None:
        self._tables: dict[str, tuple[TableState, Any]] = {}

    def to_json(self, position: Position) -> Any:
        known, self._tables = self._tables, {}
        for topic, state in position.tables.items():
            is_known = topic in known and known[topic][0] == state
            self._tables[topic] = known[topic] if is_known else (copy.deepcopy(state), _to_json(state))
        tables = {topic: values for topic, (_, values) in self._tables.items()}
        return _to_json(dataclasses.replace(position, tables={})) | {"tables": tables}


def _to_json(value: Any) -> Any:
    return json.loads(json.dumps(value, default=vars))
