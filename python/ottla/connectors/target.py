"""The interface between a sink and what it writes."""

from __future__ import annotations

import dataclasses
import hashlib
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, Protocol

from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.sql.database import quote
from ottla.sql.model import Column
from ottla.sql.rows import ResultTable, Rows
from ottla.sql.runtime.catalog import Connector


@dataclasses.dataclass(frozen=True)
class Step:
    """One batch of a sink. After a failure, the sink repeats its last step with the same id and the same rows.

    Provisional: this API may change in a minor release.

    id        unique in the cluster, and valid as a file name. Use it as an idempotency key
    number    counts this task's steps for the topic, from 1
    key       the key columns of a table. A stream has none
    starts    the offsets that the target must have before this step. It lacks partitions that the target has not seen
    ends      the offsets that the target has after it, by "TOPIC/TOPIC_ID/PARTITION"
    topic     the topic that the rows are from
    """

    id: str
    number: int
    key: tuple[str, ...]
    starts: Mapping[str, int]
    ends: Mapping[str, int]

    @property
    def topic(self) -> str:
        return next(iter(self.ends)).partition("/")[0]

    def check(self, offsets: Mapping[str, int]) -> None:
        """Raises an error that makes the sink recover, unless the target's offsets are the ones that this step follows.

        A target calls this in the transaction that stores the rows and `ends`. That makes it exactly once.
        """
        if any(offsets.get(name) != self.starts.get(name) for name in self.ends):
            raise Unavailable("another writer has changed the offsets in the target")


class Target(Protocol):
    """What a sink writes to. Pass an object with these two methods to `Connection.sink` to write anywhere exactly once.

    A sink of many topics gives it the steps of them all. For RECOPY it needs a third method, `reset(topic)`, which
    removes the rows and the offsets of that topic.

    Provisional: this API may change in a minor release.
    """

    def offsets(self) -> Mapping[str, int] | None:
        """Returns the newest stored value of each name in `Step.ends`, or None if the target stores no offsets."""

    def commit(self, rows: Rows, step: Step) -> None:
        """Stores the rows and `step.ends` atomically, after `step.check`.

        The rows of a table have two more columns, `_deleted` and `_offset`. A deleted row has only its key.
        """


class DriverTarget(Protocol):
    """The target that a driver opens. Unlike a `Target`, it gets the rows as a table that it can query in place."""

    def offsets(self) -> Mapping[str, int] | None: ...

    def commit(self, rows: ResultTable, step: Step) -> None: ...


class Destination(NamedTuple):
    """What a driver's `open_target` gets. It returns a context manager for the target, and changes nothing yet."""

    endpoint: Endpoint
    connector: Connector
    topic: str
    # These are the current columns. Later rows may have new and wider columns, but never fewer.
    columns: tuple[Column, ...]
    # A stream has no key.
    key: tuple[str, ...]
    # These are the keys of `Step.ends`.
    offset_names: tuple[str, ...]
    task: int
    # This task has begun this many steps.
    step_count: int
    # This is what the driver's `connect` has returned. All targets of the task share it.
    connection: Any = None
    # If this is set, the first row that the target refuses pauses the table.
    stops: bool = False
    # The target calls this to show in the status what it is busy with.
    report: Callable[[str | None], None] = lambda text: None
    # This raises after a PAUSE or a DROP.
    check_stopped: Callable[[], None] = lambda: None
    # This raises in a zombie. A reset calls it when it has locked or read its table.
    claim: Callable[[], None] = lambda: None

    @property
    def is_new(self) -> bool:
        return self.step_count == 0

    def step_id(self, number: int) -> str:
        """The ids of one task and topic sort by their numbers."""
        part = hashlib.sha256(self.topic.encode()).hexdigest()[:12] if self.connector.has_many_topics else self.task
        return f"{self.connector.id}-{part}-{number:010}"


class Refused(Exception):
    """The target has rejected some rows, and has stored nothing. The sink repeats the step without them."""

    def __init__(self, reasons: Mapping[int, str]) -> None:
        # The keys are the indexes of the refused rows.
        self.reasons = reasons


def between(rows: ResultTable, start: int, end: int) -> str:
    """A subquery for a slice of the rows. It renames the columns, because one of them may hide DuckDB's rowid."""
    numbered = {f"_{at}": quote(name) for at, name in enumerate(rows.columns)}
    items = ", ".join(f"{number} AS {name}" for number, name in numbered.items())
    return f"(SELECT {items} FROM {rows.name} AS t({', '.join(numbered)}) WHERE rowid >= {start} AND rowid < {end})"
