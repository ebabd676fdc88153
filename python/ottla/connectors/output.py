"""The topic that a source writes: it creates and declares the topic, and turns rows into records."""

from __future__ import annotations

import dataclasses
import functools
import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Literal, NamedTuple

from ottla._client.consumer import Consumer
from ottla._client.transactions import RawRecord, Transaction, send_raw
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla.connectors.run import Run
from ottla.errors import Error, SqlError
from ottla.sql import database
from ottla.sql.database import quote_if_needed
from ottla.sql.model import Column, Kind, Relation
from ottla.sql.runtime import evolution
from ottla.sql.runtime.catalog import Catalog, Connector, Definition
from ottla.sql.runtime.feed import ANY_TIMESTAMP, RECORD_SIZE_MAX, Link, TopicInfo, identity_of, topic_settings
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.serialization import formats, widening

ValueFormat = Literal["avro", "json"]

HEADERS, ORIGINAL = '"ottla headers"', '"ottla original"'
"""Columns of the rows that `Output.send` takes."""

_WEEK_MS = 7 * 86_400_000
_SETTINGS: dict[Kind, dict[str, str | int]] = {
    "stream": {"cleanup.policy": "delete"},
    "table": {"cleanup.policy": "compact", "min.compaction.lag.ms": _WEEK_MS, "delete.retention.ms": _WEEK_MS},
}
# This much room is left for the headers of a record and of its batch.
_OVERHEAD_SIZE = 4096
# The topic's existence is checked again after this time, because a record would recreate it with the wrong settings.
_CHECK_SECONDS = 2
# A reason is cut after this many characters.
_REASON_SIZE_MAX = 500
# This many parsed statements are cached.
_PARSED_MAX = 256


@dataclasses.dataclass(frozen=True)
class Owned:
    """What a source keeps in its position about a topic. It commits this no later than its first row."""

    topic_id: str
    value_format: ValueFormat


class Rejected(NamedTuple):
    """A row that cannot become a record."""

    key: bytes | None
    # This becomes the value of the row's dead letter.
    original: bytes | None
    headers: list[tuple[str, bytes]]
    # The timestamp is in milliseconds.
    timestamp: int
    problem: str


def too_large(size: int | str, size_max: int) -> str:
    return f"it has {size} bytes, but a record can have at most {size_max}"


def headers(prefix: str, **values: str) -> str:
    """The SQL for a list of headers. The values are SQL for texts."""
    items = (f"{{'name': '{prefix}.{name}', 'value': encode({value})}}" for name, value in values.items())
    return f"[{', '.join(items)}]"


def value_format(link: Link, catalog: Catalog, connector: Connector, topic: str) -> ValueFormat:
    """The format for a new topic: Avro, unless there is no registry or the user has chosen JSON."""
    if connector.options.value_format is not None:
        return connector.options.value_format
    if (declared := catalog.get(topic)) is not None:
        return "avro" if declared.relation.value_format == "avro" else "json"
    try:
        link.subject(f"{topic}-value").schema()
    except Error as error:
        if error.code == ErrorCode.INVALID_STATE:
            return "json"
        if error.code != ErrorCode.RESOURCE_NOT_FOUND:
            raise
    return "avro"


def is_new(catalog: Catalog, connector: Connector, topic: str) -> bool:
    """For a driver's `check`: whether this definition adds the topic."""
    stored = catalog.current(connector)
    return stored is None or all(table.topic != topic for table in stored.tables)


def deletion(catalog: Catalog, topic: str, kind: Kind) -> str:
    """The statements that delete a topic, after all that uses it. Those of several topics can run in turn."""
    statements: dict[str, None] = {}

    def drop(it: Definition) -> None:
        verb = "TERMINATE" if it.is_insert else f"DROP {it.relation.kind.upper()} IF EXISTS"
        statements[f"{verb} {quote_if_needed(it.name)}"] = None

    @functools.cache
    def drop_users(used: str) -> None:
        for sink in (it for it in catalog.connectors() if it.reads(used)):
            statements[f"DROP CONNECTOR IF EXISTS {quote_if_needed(sink.name)}"] = None
        for it in catalog.definitions():
            if any(source.topic == used for source in it.sources) or (it.is_insert and it.relation.topic == used):
                if not it.is_insert:
                    drop_users(it.relation.topic)
                drop(it)

    drop_users(topic)
    for it in catalog.definitions():
        if it.relation.topic == topic and (it.name != topic or it.relation.kind != kind or it.read_only):
            drop(it)
    return "; ".join([*statements, f"DROP {kind.upper()} {quote_if_needed(topic)} DELETE TOPIC"])


def check_unused(link: Link, catalog: Catalog, topic: str, kind: Kind) -> None:
    """Raises Paused unless a source may take this topic."""
    if not link.has_topic(topic):
        return
    instead = f"set a prefix, or delete it: {(statements := deletion(catalog, topic, kind))}"
    if "DROP CONNECTOR" in statements:
        instead += ". Then delete the sinks' copies of it, and create again what you have dropped"
    _, starts, ends = run_blocking(link.client.offset_bounds(topic))
    if starts != ends:
        raise Paused(f"topic {topic} has records that this connector did not write; {instead}")
    policy = topic_settings(link, topic).get("cleanup.policy")
    if policy not in (None, _SETTINGS[kind]["cleanup.policy"]):
        raise Paused(f"topic {topic} has cleanup.policy={policy}, so a {kind} would lose rows; {instead}")


def deleted(topic: str, remedy: str) -> Paused:
    return Paused(f"topic {topic} was deleted, and with it the rows that were copied; run {remedy}")


class Output:
    """One topic of a source. Without `owned` it takes a topic that is missing or empty.

    remedy     the statement that starts the topic anew, for messages
    id         the topic's id in this cluster
    partition_count   as of the last check
    relation   the topic's declaration, or None before the first `declare`
    size_max   the most bytes that a key and the JSON of its value may have
    """

    def __init__(self, run: Run, topic: str, kind: Kind, owned: Owned | None, remedy: str) -> None:
        self._run, self._link, self._kind, self._remedy = run, run.link, kind, remedy
        self.topic, options = topic, run.connector.options
        if owned is None:
            check_unused(run.link, run.catalog, topic, kind)
            settings = {**_SETTINGS[kind], **ANY_TIMESTAMP, "max.message.bytes": RECORD_SIZE_MAX}
            run.link.create_topic(
                topic, options.partitions, replication_factor=options.replicas, settings=settings, exist_ok=True
            )
        if (found := current(run.link, topic, owned)) is None:
            raise deleted(topic, remedy)
        (self.id, self.partition_count), self._checked = found, monotonic()
        self.owned = owned or Owned(
            identity_of(run.link, topic, self.id), value_format(run.link, run.catalog, run.connector, topic)
        )
        if options.value_format not in (None, self.owned.value_format):
            raise Paused(f"topic {topic} has the format {self.owned.value_format}; to change that, run {remedy}")
        limit = int(topic_settings(run.link, topic).get("max.message.bytes", RECORD_SIZE_MAX))
        self.size_max = min(limit, RECORD_SIZE_MAX) - _OVERHEAD_SIZE
        declared = run.catalog.get(topic)
        self.relation = declared.relation if declared else None
        self._codec: formats.Codec | None = None
        self._encode: Callable[[bytes], bytes] | None = None

    def check(self) -> None:
        """Raises Paused if the topic was deleted, even if it exists again. A recent proof saves the request."""
        if self.is_check_due():
            found = current(self._link, self.topic)
            if found is None or found.id != self.id:
                raise deleted(self.topic, self._remedy)
            self.partition_count, self._checked = found.partition_count, monotonic()

    def is_check_due(self) -> bool:
        return monotonic() - self._checked > _CHECK_SECONDS

    def note_lookup(self, found: TopicInfo | None, time: float) -> None:
        """Takes the topic's metadata as of `time`. If the topic is missing or replaced, the next `check` asks again."""
        if found is not None and found.id == self.id:
            self.partition_count, self._checked = found.partition_count, time
        else:
            self._checked = -math.inf

    @staticmethod
    def look_up(link: Link, outputs: Iterable[Output], *, is_forced: bool = False) -> None:
        """Lets one request serve the next `check` of all these. With `is_forced`, no earlier proof counts."""
        due = {it.topic: it for it in outputs if is_forced or it.is_check_due()}
        if not due:
            return
        now = monotonic()
        found = link.describe_all(list(due))
        for topic, output in due.items():
            output.note_lookup(found.get(topic), now)

    def ends(self) -> dict[int, int]:
        """The high watermarks. They are beyond all committed rows, whereas the last stable offsets may lag."""
        return run_blocking(self._link.client.offsets_at(self.topic, "latest", readCommitted=False))

    def declare(self, columns: Sequence[Column], key: tuple[str, ...] = ()) -> Relation:
        """Makes the declaration hold these columns. It never loses a column, and no type gets narrower."""
        types = dict(self.relation.columns if self.relation else ())
        if self.relation is not None and self.relation.key != key:
            old, new = ", ".join(self.relation.key), ", ".join(key)
            raise Paused(f"the key of {self.topic} has changed from ({old}) to ({new}); run {self._remedy}")
        spellings = {name.lower(): name for name in types}
        for name, type in columns:
            if (known := spellings.get(name.lower(), name)) != name:
                raise Paused(
                    f"column {name} of {self.topic} differs from the former column {known} only in case. Keep the old "
                    f"name with the option rename, or run {self._remedy}"
                )
            if (wider := widening.common(types.get(name, type), type)) is None:
                raise Paused(
                    f"column {name} of {self.topic} has changed from {types[name]} to {type}. Keep the old type with "
                    f"the option types, or run {self._remedy}"
                )
            types[name] = wider
        relation = dataclasses.replace(
            self.relation or Relation(self.topic, self._kind, self.topic, ()),
            kind=self._kind,
            topic=self.topic,
            columns=tuple(Column(*item) for item in types.items()),
            key=key,
            key_format="json" if key else "kafka",
            value_format=self.owned.value_format,
            dialect="duckdb",
        )
        if self._codec is None or relation != self.relation:
            stored = self._run.catalog.get(self.topic)
            try:
                # An unchanged declaration is not stored again, because that costs requests.
                if stored is None or stored.is_query or stored.relation != relation:
                    evolution.declare(self._link, self._run.catalog, relation)
            except SqlError as error:
                raise Paused(f"{error.reason}. To start {self.topic} anew, run {self._remedy}") from None
            self.relation, self._codec, self._encode = relation, formats.Codec(self._link, relation), None
        return relation

    def value_encoder(self) -> Callable[[bytes], bytes]:
        """The function that turns the JSON of a value into its bytes. It is valid until the declaration changes."""
        assert self._codec is not None
        if self._encode is None:
            self._encode = self._codec.value_encoder()
        return self._encode

    def send(self, out: Transaction, db: database.Connection, rows: str) -> None:
        """Sends the rows of a SELECT, and counts them in `run.totals`. Raises BadRow.

        A row has the declared columns, and `_deleted`, `_timestamp`, `_problem` (why it is bad, or NULL), HEADERS, and
        ORIGINAL: the text for its dead letter.
        """
        assert self.relation is not None and self._codec is not None
        self.check()
        db.execute(_encoding(self.relation, rows, self.size_max))
        pairs = f"list_transform({HEADERS}, lambda one: (one.name, one.value))"
        bad = f'SELECT "key", encode({ORIGINAL}), {pairs}, epoch_ms("timestamp"), _problem FROM _records'
        rejected = [Rejected(*row) for row in db.execute(f"{bad} WHERE _problem NOTNULL").fetchall()]
        self.send_records(out, [], self.dead_letters(rejected))
        good = f'SELECT "key", "value", "timestamp", {HEADERS} AS headers FROM _records WHERE _problem ISNULL'
        count = self._codec.send(out, db.sql(good))
        self._run.totals.update(records_in=count, records_out=count)

    def send_records(self, out: Transaction, records: Sequence[RawRecord], letters: Sequence[RawRecord]) -> None:
        """Sends records and dead letters, and counts them in `run.totals`. The caller has just called `check`."""
        send_raw(out, self.topic, records)
        if letters:
            send_raw(out, self._run.dead_letter_topic(), letters)
        self._run.totals.update(records_in=len(records) + len(letters), records_out=len(records), bad=len(letters))

    def dead_letters(self, rejected: Sequence[Rejected], *, skips: bool = False) -> list[RawRecord]:
        """Raises BadRow if the connector stops for bad rows. With `skips` it leaves them out instead.

        A skipped change leaves a stale row in a table, so a table stops by default.
        """
        source = self._run.connector
        if (source.options.on_error or ("stop" if source.reads_database else "dead_letter")) != "stop":
            return [self._dead_letter(row) for row in rejected]
        if rejected and not skips:
            key, problem = rejected[0].key, rejected[0].problem[:_REASON_SIZE_MAX]
            row = "a row" if key is None else f"the row with key {key.decode():.200}"
            raise BadRow(f"{row} of {self.topic} is bad: {problem}")
        return []

    def _dead_letter(self, row: Rejected) -> RawRecord:
        added = {"source": self.topic, "kind": "bad", "reason": row.problem[:_REASON_SIZE_MAX]}
        headers = [*row.headers, *((f"ottla.sql.{name}", text.encode()) for name, text in added.items())]
        fits = len(row.original or b"") <= RECORD_SIZE_MAX - 4 * _OVERHEAD_SIZE
        return row.original if fits else None, row.key, headers, None, row.timestamp


@functools.lru_cache(_PARSED_MAX)
def _encoding(relation: Relation, rows: str, size_max: int) -> Any:
    """The parsed statement that makes the table _records. Preparing it costs more than a small step."""
    parts = ", ".join(map(database.quote, relation.key))
    keyed = f"(SELECT *, {f'struct_pack({parts})' if parts else 'NULL'} AS _key, NULL AS _partition FROM ({rows}))"
    records = formats.encode(relation, keyed, keyed=bool(parts)).removeprefix("SELECT ")
    length = "strlen" if formats.is_typed(relation, "value") else "octet_length"
    size = f'coalesce(octet_length("key"), 0) + coalesce({length}("value"), 0)'
    problem = "'" + too_large(f"' || {size} || '", size_max) + "'"
    with database.for_types().cursor() as db:
        return db.extract_statements(
            f"""CREATE OR REPLACE TABLE _records AS
            SELECT * REPLACE (coalesce(_problem, CASE WHEN {size} > {size_max} THEN {problem} END) AS _problem)
            FROM (SELECT _problem, {HEADERS}, if(_problem ISNULL, NULL, {ORIGINAL}) AS {ORIGINAL}, {records})"""
        )[0]


class BadRow(Paused):
    """A row cannot become a record, and the connector has on_error = 'stop'. The source adds what would help."""


def current(link: Link, topic: str, owned: Owned | None = None) -> TopicInfo | None:
    """The topic in this cluster. None if it is missing, or is neither the owned topic nor a copy of that."""
    try:
        found = link.describe(topic)
    except Paused:
        return None
    is_owned = owned is None or owned.topic_id == found.id or owned.topic_id == identity_of(link, topic, found.id)
    return found if is_owned else None


def reading(
    link: Link, topic: str, ends: dict[int, int]
) -> Iterator[tuple[Consumer[Any, Any], dict[tuple[str, int], int]]]:
    """Yields a consumer of the whole topic, and the ends by its partitions, until it has been polled up to those."""
    left = {(topic, at): end for at, end in ends.items()}
    with link.consumer(auto_ack=False) as consumer:
        consumer.assign(left)
        for partition in left:
            consumer.seek(partition, "earliest")
        while any(consumer.position(partition) < end for partition, end in left.items()):
            link.check()
            yield consumer, left
