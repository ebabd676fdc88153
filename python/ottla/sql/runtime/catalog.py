"""The streams, tables, queries and connectors of a cluster, and their statuses: the records of one compacted topic."""

from __future__ import annotations

import contextlib
import dataclasses
import fnmatch
import functools
import json
import logging
import random
import re
import secrets
import threading
import time
import typing
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar, Literal, Self, cast

import duckdb

from ottla._client.api import client_of
from ottla._client.range import RangeReader
from ottla._client.topic_client import topic_client_of
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla.errors import Error, FencedError, TimedOutError, UnknownTopicError
from ottla.sql import database
from ottla.sql.model import (
    SECOND,
    Column,
    ConnectorOptions,
    Options,
    Recopy,
    Relation,
    Select,
    Selection,
    SourceTable,
    later,
)
from ottla.sql.planning.plan import Plan, plan_query
from ottla.sql.runtime.watermarks import NEVER

if TYPE_CHECKING:
    from ottla._client.api import BaseConnection

TOPIC = "_ottla_sql"
"""Its keys are `definition/NAME`, `connector/NAME`, `status/ID/TASK` and `wait/ID`, and its values are JSON.

It is also the transactional id of all changes.
"""

# One query can have at most this many tasks.
TASKS_MAX = 1024

_SETTINGS: dict[str, str | int] = {"cleanup.policy": "compact", "segment.bytes": 1 << 20, "segment.ms": 3_600_000}
_VERSION = 1
# An earlier release refuses a field that it does not know. So this mark is an item of `inferred`, which it ignores.
_NOT_LEGACY = "no defaults"
# A change of the catalog is retried for this long while other processes fence it.
_CHANGE_SECONDS = 60
# After this time the whole catalog is read again, long before compaction could remove an unread tombstone.
_STALE_SECONDS = 3600

_log = logging.getLogger("ottla")


def as_json(value: Any) -> Any:
    """The JSON values of a dataclass, in a form that an earlier release can read unless it uses a later field."""
    if isinstance(value, (tuple, list)):
        return [as_json(element) for element in value]
    if isinstance(value, Mapping):
        return {key: as_json(member) for key, member in value.items()}
    if not dataclasses.is_dataclass(value):
        return value
    fields = {
        field.name: as_json(getattr(value, field.name))
        for field in dataclasses.fields(value)
        if "later" not in field.metadata or getattr(value, field.name) != field.default
    }
    if isinstance(value, Relation) and not fields.pop("is_legacy") and value.may_be_legacy:
        fields["inferred"].append(_NOT_LEGACY)
    return fields


def _as_stored(relation: Relation) -> Relation:
    inferred = tuple(what for what in relation.inferred if what != _NOT_LEGACY)
    is_legacy = relation.may_be_legacy and _NOT_LEGACY not in relation.inferred
    return dataclasses.replace(relation, inferred=inferred, is_legacy=is_legacy)


class _Stored:
    """What definitions and connectors have in common. Each has a name space of its own."""

    # The keys of this class's records in the catalog begin with this prefix.
    section: ClassVar[str]

    def is_exactly(self: Any, other: Job | None) -> bool:
        """Whether they differ at most in `paused`."""
        return other is not None and bool(dataclasses.replace(other, paused=self.paused) == self)

    def to_json(self: Any) -> bytes:
        return json.dumps({"version": _VERSION, **as_json(self)}).encode()

    @classmethod
    def from_json(cls, data: bytes) -> Self:
        fields = json.loads(data)
        if (version := fields.pop("version")) != _VERSION:
            raise ValueError(f"it has version {version}, but this release of Ottla reads version {_VERSION}")
        found = typed(cls, fields)
        if not 1 <= found.options.tasks <= TASKS_MAX:
            raise ValueError(f"it has {found.options.tasks} tasks")
        return cast(Self, found)


@dataclasses.dataclass(frozen=True)
class Definition(_Stored):
    """A declared stream or table, or a persistent query with the stream or table that it writes."""

    section: ClassVar[str] = "definition"
    noun: ClassVar[str] = "query"

    # The name is that of `relation`, unless the query is an INSERT INTO.
    name: str
    # This is the text of the SQL statement.
    text: str
    relation: Relation
    # A declaration has no SELECT.
    select: Select | None = None
    # The sources are stored as they were at CREATE.
    sources: tuple[Relation, ...] = ()
    options: Options = Options()
    starts: Mapping[str, Mapping[int, int]] = dataclasses.field(default_factory=dict)
    """The first offsets, by the name of a source and its partition. Any other partition is read from its start."""
    # If this is set, the query's tasks publish a watermark for the event time of `relation`.
    has_watermark: bool = False
    # If this is set, some of the query's output waits for its watermark.
    delays: bool = False
    paused: bool = False
    # CREATE SOURCE makes a declaration read-only.
    read_only: bool = False
    # This counts how often CREATE OR REPLACE has changed the query. All revisions have the same id.
    revision: int = 0
    # This is set when RECOPY has deleted a source of the query, and with it the query's state and result.
    awaits_sources: bool = later(False)
    # This counts how often the query was recomputed after such a RECOPY.
    restarts: int = later(0)
    # Each CREATE generates a new id.
    id: str = dataclasses.field(default_factory=lambda: secrets.token_hex(4))

    @property
    def is_query(self) -> bool:
        return self.select is not None

    @property
    def is_insert(self) -> bool:
        """Whether it writes into a stream or table of another definition."""
        return self.name != self.relation.name

    def plan(self) -> Plan:
        assert self.select is not None
        sources = {source.name.lower(): source for source in self.sources}
        return plan_query(self.select, lambda name: sources.get(name.lower()), self.options, self.relation.kind)

    def to_json(self) -> bytes:
        # Positions in the statement are needed only for the errors of CREATE, so they are not stored.
        select = self.select and dataclasses.replace(self.select, statement="", origins=())
        return _Stored.to_json(dataclasses.replace(self, select=select))


@dataclasses.dataclass(frozen=True)
class Connector(_Stored):
    """A source or a sink. `ottla.connectors` runs it. All readers of the catalog see it, so it has no secret."""

    section: ClassVar[str] = "connector"
    noun: ClassVar[str] = "connector"

    name: str
    kind: Literal["source", "sink"]
    # This names a connection in the workers' file. Without one, only the program that defines the connector can run it.
    connection: str | None
    # This is the program's URL without its secrets, or "function". It is shown and compared, but never opened.
    location: str = ""
    # A source connector copies these tables.
    tables: tuple[SourceTable, ...] = ()
    # A sink names these streams and tables. They are stored as they were at CREATE.
    sources: tuple[Relation, ...] = ()
    options: ConnectorOptions = ConnectorOptions()
    # These are the first offsets, as in `Definition.starts`.
    starts: Mapping[str, Mapping[int, int]] = dataclasses.field(default_factory=dict)
    paused: bool = False
    revision: int = 0
    id: str = dataclasses.field(default_factory=lambda: secrets.token_hex(4))
    # A sink keeps the last RECOPY of each topic.
    recopies: tuple[Recopy, ...] = later(())
    # Only a source connector whose options have patterns has a selection.
    selection: Selection | None = later(None)

    def __post_init__(self) -> None:
        # The id is restricted, because it becomes a part of names in databases and folders.
        if not re.fullmatch("[0-9a-z]{1,32}", self.id):
            raise ValueError(f"its id is {self.id!r:.80}")

    def is_exactly(self, other: Job | None) -> bool:
        """The tables that have joined do not count. Their task derives them from the patterns, and only lists them."""
        if self.selection is None or not isinstance(other, Connector):
            return super().is_exactly(other)
        return _Stored.is_exactly(self.with_joined(()), other.with_joined(()))

    def with_joined(self, tables: Sequence[SourceTable]) -> Connector:
        return dataclasses.replace(self, tables=(*(it for it in self.tables if not it.joined), *tables))

    @property
    def reads_database(self) -> bool:
        return self.selection is not None or any(table.schema for table in self.tables)

    def without_recopies(self) -> Connector:
        tables = tuple(dataclasses.replace(it, recopies=0) if it.recopies else it for it in self.tables)
        return dataclasses.replace(self, tables=tables, recopies=(), revision=0)

    @property
    def has_many_topics(self) -> bool:
        """Whether it is a sink with a list or a pattern, and so with a target for each topic."""
        return bool(self.options.topics)

    @property
    def splits_topics(self) -> bool:
        """Whether several tasks write one target. The tasks of a sink of many topics each take whole topics."""
        return self.options.tasks > 1 and not self.has_many_topics

    @property
    def patterns(self) -> list[str]:
        return [item for item in self.options.topics if "*" in item]

    def matches(self, topic: str) -> bool:
        return any(it.topic == topic for it in self.sources) or any(
            fnmatch.fnmatchcase(topic, it) for it in self.patterns
        )

    def reads(self, topic: str) -> bool:
        """Whether this sink names the topic, or one of its patterns selects it."""
        return any(it.topic == topic for it in self.sources) or (self.matches(topic) and not why_reserved(topic))

    @property
    def topics(self) -> dict[str, str]:
        """The topics that it reads or writes, by the lowercase names of their streams and tables."""
        return {it.name.lower(): it.topic for it in self.sources} | {it.topic.lower(): it.topic for it in self.tables}


def why_reserved(topic: str) -> str | None:
    """Why no pattern of a sink selects this topic, or None."""
    if topic.startswith(("__", "_ottla", "_schemas", "_confluent")):
        return "a pattern selects no internal topic"
    if topic.endswith("_dead_letters") or topic.startswith("dlq."):
        return "a pattern selects no dead letter topic; to copy it, add its name to the sink's list"
    return None


Job = Definition | Connector
"""What has tasks: a persistent query or a connector."""


Followers = Callable[[Definition], Sequence[Definition]]
"""Returns the other definitions that must change in the same transaction as this one."""

MALFORMED = (ValueError, TypeError, KeyError, AttributeError, RecursionError, duckdb.Error)
"""What reading a record of the topic may raise."""

_hints = functools.cache(typing.get_type_hints)


def typed(hint: Any, value: Any) -> Any:
    """Converts a JSON value to this type. Numbers and the types of columns become parts of SQL, so none is trusted."""
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if isinstance(hint, type) and dataclasses.is_dataclass(hint):
        found = hint(**{name: typed(_hints(hint)[name], member) for name, member in value.items()})
        return _as_stored(found) if isinstance(found, Relation) else found
    if hint is Column:
        name, text = typed(list[str], value)
        with database.for_types().cursor() as db:
            return Column(name, str(db.sqltype(text)))
    if type(None) in arguments:
        return None if value is None else typed(arguments[0], value)
    if origin in (tuple, list) and isinstance(value, list):
        return origin(typed(arguments[0], element) for element in value)
    if origin in (dict, Mapping):
        return {arguments[0](key): typed(arguments[1], member) for key, member in value.items()}
    if hint is str:
        return value.encode().decode()
    if hint in (Any, type(value)) or (hint, type(value)) == (float, int) or value in arguments:
        return value
    raise ValueError(f"{value!r:.80} is not a valid {hint}")


class Catalog:
    """A local copy of the topic. Only `refresh` and the methods that write send requests. It is thread-safe."""

    def __init__(self, connection: BaseConnection) -> None:
        self._connection = connection
        self._topic = connection.topic(TOPIC)
        self._lock = threading.Lock()
        # With this lock, the threads of one process take turns instead of fencing each other.
        self._change_lock = threading.Lock()
        self._topic_id: str | None = None
        self._offset = 0
        self._refreshed = 0.0
        self._values: dict[str, Any] = {}

    def definitions(self) -> list[Definition]:
        """All definitions, sorted by name."""
        return self._all(Definition)

    def connectors(self) -> list[Connector]:
        return self._all(Connector)

    def jobs(self) -> list[Job]:
        """The persistent queries and the connectors."""
        return [*(it for it in self.definitions() if it.is_query), *self.connectors()]

    def _all[J: Job](self, kind: type[J]) -> list[J]:
        return sorted((it for it in self._values.values() if isinstance(it, kind)), key=lambda it: it.name.lower())

    def get(self, name: str) -> Definition | None:
        return self._find(Definition, name)

    def connector(self, name: str) -> Connector | None:
        return self._find(Connector, name)

    def _find[J: Job](self, kind: type[J], name: str) -> J | None:
        return self._values.get(_key(kind, name))

    def current[J: Job](self, definition: J) -> J | None:
        """The same definition as it is now, perhaps paused, resumed or revised. None if it was dropped."""
        found = self._find(type(definition), definition.name)
        return found if found is not None and found.id == definition.id else None

    def statuses(self, definition: Job) -> dict[int, Any]:
        """What `put_status` has stored last, by task."""
        found = {index: self._values.get(_status_key(definition, index)) for index in range(definition.options.tasks)}
        return {index: value for index, value in found.items() if value is not None}

    def writers(self, relation: Relation) -> list[Definition]:
        """The queries that write its topic."""
        return self._queries_writing(relation.topic)

    def _queries_writing(self, topic: str) -> list[Definition]:
        return [it for it in self.definitions() if it.is_query and it.relation.topic == topic]

    def writers_of_topic(self, topic: str) -> list[Job]:
        """The queries and the sources that write it."""
        sources = [it for it in self.connectors() if it.tables and topic in it.topics.values()]
        return [*self._queries_writing(topic), *sources]

    def watermark(self, source: Relation, read: Mapping[int, int]) -> int | None:
        """Returns the watermark of the queries that write a stream, for a reader at these offsets, or None."""
        writers, watermarks = self.writers(source), []
        if source.kind == "table" or not all(
            writer.has_watermark and writer.relation.timestamp == source.timestamp for writer in writers
        ):
            return None
        for writer in writers:
            statuses, idle = self.statuses(writer), writer.options.idle
            found = [_published_watermark(statuses.get(index, {}), read, idle) for index in range(writer.options.tasks)]
            # An idle task gets the watermark of the leading task, just like an idle partition.
            watermarks += [max(found)[0] if is_idle else watermark for watermark, is_idle in found]
        return min(watermarks, default=None)

    def refresh(self, *, age_max: float = 0) -> None:
        """Reads new records, unless the copy is recent enough. It neither creates the topic nor flushes."""
        if 0 <= time.time() - self._refreshed < age_max:
            return
        with self._lock:
            is_stale = time.time() - self._refreshed > _STALE_SECONDS
            try:
                topic_id, start, end = run_blocking(self._bounds(is_stale))
            except UnknownTopicError:
                topic_id, start, end = None, 0, 0
            if topic_id != self._topic_id or end < self._offset or is_stale:
                values = {}
            else:
                values, start = dict(self._values), max(start, self._offset)
            if start < end:
                topic = topic_client_of(self._topic)
                records = RangeReader[Any, Any](topic.client, topic.serdes, {0: start}, {0: end}, None, False, False)
                for key, (offset, value) in {it.key_bytes: (it.offset, it.value_bytes) for it in records}.items():
                    _apply((key or b"").decode(errors="replace"), offset, value, values)
            self._values = values
            self._topic_id, self._offset, self._refreshed = topic_id, end, time.time()

    async def _bounds(self, is_stale: bool) -> tuple[str | None, int, int]:
        """If nothing is new, this takes two requests instead of five. An idle worker does little else."""
        if not is_stale:
            found = await client_of(self._connection).list_offsets(TOPIC, "latest", partition=0)
            if (found["topicId"], found["partitions"][0]["offsets"]) == (self._topic_id, [self._offset]):
                return self._topic_id, self._offset, self._offset
        found = await client_of(self._connection).list_offsets(TOPIC, "earliest", "latest", partition=0)
        start, end = found["partitions"][0]["offsets"]
        return found["topicId"], start, end

    def change(
        self, name: str, decide: Callable[[], Definition | None], followers: Followers = lambda new: ()
    ) -> Definition | None:
        """Stores and returns what `decide` returns for a name. None removes its definition.

        No other process changes the catalog between the start of `decide` and the end of this change: all use one
        transactional id, and read the catalog after they have fenced the others. So `decide` may run several times.
        """
        return self._change(Definition, name, decide, followers)

    def change_connector(self, name: str, decide: Callable[[], Connector | None]) -> Connector | None:
        """Like `change`, for a connector."""
        return self._change(Connector, name, decide)

    def _change[J: Job](
        self,
        kind: type[J],
        name: str,
        decide: Callable[[], J | None],
        followers: Callable[[J], Sequence[Job]] = lambda _: (),
    ) -> J | None:
        deadline = monotonic() + _CHANGE_SECONDS
        with self._change_lock:
            if self._topic_id is None:
                self._connection.create_topic(TOPIC, 1, settings=_SETTINGS, exist_ok=True)
            attempt = 0
            while monotonic() < deadline:
                try:
                    return self._try_change(kind, name, decide, followers)
                except Error as error:
                    if not isinstance(error, FencedError) and error.code != ErrorCode.INVALID_TXN_STATE:
                        raise
                attempt += 1
                time.sleep(random.uniform(0, min(2, 0.02 * 2**attempt)))
        raise TimedOutError(ErrorCode.TIMED_OUT, f"{name} was not changed: other processes keep changing {TOPIC}")

    def _try_change[J: Job](
        self, kind: type[J], name: str, decide: Callable[[], J | None], followers: Callable[[J], Sequence[Job]]
    ) -> J | None:
        with self._connection.transactional(TOPIC) as producer:
            self.refresh()
            if self._topic_id is None:
                # Somebody has deleted the catalog's topic. Sending a record would create it without compaction.
                self._connection.create_topic(TOPIC, 1, settings=_SETTINGS, exist_ok=True)
            old, new = self._find(kind, name), decide()
            if new == old:
                return old
            others = followers(new) if new is not None else ()
            with producer.transaction() as out:
                for other in others:
                    out.send(TOPIC, other.to_json(), key=_key(type(other), other.name), partition=0)
                if old is not None and old in self.jobs() and (new is None or new.id != old.id):
                    for index in range(old.options.tasks):
                        out.send(TOPIC, None, key=_status_key(old, index), partition=0)
                    if isinstance(old, Connector):
                        out.send(TOPIC, None, key=f"wait/{old.id}", partition=0)
                sent = out.send(TOPIC, new and new.to_json(), key=_key(kind, name), partition=0)
            offset = sent.result().offset
        deadline = monotonic() + _CHANGE_SECONDS
        self.refresh()
        # A commit returns before its marker is written, so wait until the record can be read.
        while self._offset <= offset:
            if monotonic() > deadline:
                raise TimedOutError(ErrorCode.TIMED_OUT, f"{name} was changed, but an open transaction blocks {TOPIC}")
            time.sleep(0.002)
            self.refresh()
        return new

    def put(self, definition: Definition) -> None:
        """Stores a definition without any check."""
        self.change(definition.name, lambda: definition)

    def set_paused(self, definition: Job, paused: bool) -> None:
        """Does nothing if the query was dropped or replaced."""

        def decide() -> Job | None:
            found = self.current(definition)
            if found is None or found.revision != definition.revision:
                return self._find(type(definition), definition.name)
            return dataclasses.replace(found, paused=paused)

        self._change(type(definition), definition.name, decide)

    def request_wait(self, connector: Connector) -> int:
        """Asks the tasks to catch up with this moment. Returns a number that is higher than any earlier request's."""
        return self._topic.send(b"{}", key=f"wait/{connector.id}", partition=0).result().offset

    def newest_wait(self, connector: Connector) -> int:
        """The number of the last request, or 0."""
        return int(self._values.get(f"wait/{connector.id}", 0))

    def put_status(self, definition: Job, index: int, status: Mapping[str, Any] | None) -> None:
        """Stores the status of a task as JSON, outside any transaction, and waits until it is stored."""
        value = None if status is None else json.dumps(status).encode()
        self._topic.send(value, key=_status_key(definition, index), partition=0).result()


def _published_watermark(status: Any, read: Mapping[int, int], idle: int | None) -> tuple[int, bool]:
    """A task's watermark for a reader at these offsets, and whether the task is idle and the reader has caught up."""
    watermark, is_read = NEVER, True
    # A task without a readable status has published no watermark.
    with contextlib.suppress(*MALFORMED):
        for published, *ends in status["written"]:
            if is_read := all(read.get(at, end) >= end for at, end in enumerate(ends)):
                watermark = typed(int, published)
        is_idle = idle is not None and status["updated"] - status["reported"] >= idle / SECOND
        return watermark, is_read and is_idle and status["settled"] and status["state"] == "running"
    return watermark, False


def _key(kind: type[_Stored], name: str) -> str:
    return f"{kind.section}/{name.lower()}"


def _status_key(definition: Job, index: int) -> str:
    return f"status/{definition.id}/{index}"


def _apply(key: str, offset: int, value: bytes | None, values: dict[str, Any]) -> None:
    section, _, name = key.partition("/")
    values.pop(key, None)
    if value is None:
        return
    try:
        if section == "status":
            values[key] = {**json.loads(value)}
        elif section == "wait":
            values[key] = offset
        elif section in (Definition.section, Connector.section):
            found = Definition.from_json(value) if section == Definition.section else Connector.from_json(value)
            if found.name.lower() != name:
                raise ValueError("its name does not match its key")
            values[key] = found
    except MALFORMED as error:
        _log.error("the %s of %s in topic %s cannot be read, and is skipped: %r", section, name, TOPIC, error)
