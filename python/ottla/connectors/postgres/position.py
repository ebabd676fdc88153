"""What a PostgreSQL source commits with each step."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

from ottla.connectors.output import Owned

WHOLE = 0  # in `Copy.parts`, in place of a partition's oid


@dataclasses.dataclass
class Copy:
    parts: list[int]  # what is still to be copied, in this order
    after: list[str] | None = None  # the last key that was copied of the first part
    count: int = 0  # the rows so far
    forgives: bool = False  # until its first step, changes that cannot be written are skipped, as it replaces them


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

    def to_json(self) -> Any:
        return json.loads(json.dumps(self, default=vars))
