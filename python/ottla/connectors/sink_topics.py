"""Which topics a sink reads, and where each of them starts: when it joins, and after a RECOPY."""

from __future__ import annotations

import contextlib
import dataclasses
import fnmatch
import zlib
from collections.abc import Collection, Iterator, Mapping

from ottla._common.clock import monotonic
from ottla.connectors.connections import target_table
from ottla.connectors.endpoint import Endpoint, Unavailable
from ottla.connectors.sink_position import Position
from ottla.connectors.sink_table import Shared, current_bounds, destination_of, known, remedy
from ottla.errors import Error, SqlError
from ottla.sql.database import quote_if_needed
from ottla.sql.model import Recopy, Relation
from ottla.sql.runtime.catalog import Catalog, Connector, why_reserved
from ottla.sql.runtime.feed import MISSING_SECONDS, Bounds, Link, TopicInfo, identity_of
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.runtime.task import is_permanent
from ottla.sql.runtime.worker import start_key
from ottla.sql.serialization import formats
from ottla.sql.serialization.discovery import discover

_SAMPLE_SECONDS = 2, 60  # the first and the longest time between two samples of a topic that it cannot decode


def check_relation(relation: Relation) -> None:
    """Raises a SqlError unless a sink can copy it."""
    formats.check(relation, writes=False)
    if relation.kind == "table" and not relation.key:
        raise SqlError(
            f"table {relation.name} has no key columns, so a sink could not tell which row a record replaces or "
            f"deletes; declare them, as in CREATE TABLE {quote_if_needed(relation.name)} (id BIGINT PRIMARY KEY, ...)"
        )


def unmatched(sink: Connector, topics: Collection[str]) -> str | None:
    """Names the items of the sink's list that select none of these topics."""
    items = (*(it.topic for it in sink.sources), *sink.patterns)
    empty = [it for it in items if not any(map(sink.reads, fnmatch.filter(topics, it)))]
    return f"no topic matches {' or '.join(empty)}; a topic that does will join by itself" if empty else None


def first_position(link: Link, sink: Connector, index: int) -> Position:
    """That of a sink of one topic."""
    [relation] = sink.sources
    topic_id = identity_of(link, relation.topic, link.describe(relation.topic).id)
    offsets = {at: start for at, start in sink.starts[relation.name].items() if at % sink.options.tasks == index}
    return Position(relation, topic_id, offsets)


def first_positions(link: Link, catalog: Catalog, sink: Connector, endpoint: Endpoint) -> Iterator[Position]:
    """Those of the topics that a new sink would copy now."""
    if not sink.has_many_topics:
        yield first_position(link, sink, 0)
        return
    declarations = _declarations(catalog)
    for topic in filter(sink.reads, link.topics()):
        with contextlib.suppress(SqlError):
            if _why_left_out(sink, endpoint, topic) is None:
                relation = _relation(link, catalog, sink, topic, declarations)
                yield _joining(link, sink, relation, current_bounds(link, topic))


def _joining(link: Link, sink: Connector, relation: Relation, bounds: Bounds) -> Position:
    topic_id = identity_of(link, relation.topic, bounds.topic.id)
    starts = dict(sink.starts.get(start_key(relation.topic, topic_id), bounds.starts))
    return Position(relation, topic_id, starts, starts=starts, recopied=sink.revision)


def _why_left_out(sink: Connector, endpoint: Endpoint, topic: str) -> str | None:
    """For a topic that a name or a pattern of the sink matches."""
    if not sink.reads(topic):
        return why_reserved(topic)
    if not endpoint.permits("topic", topic):
        return f"connection {sink.connection} does not permit this topic; add it to its topics"
    if endpoint.system == "postgresql" and not endpoint.permits("table", table := ".".join(target_table(sink, topic))):
        return f"connection {sink.connection} does not permit table {table}; add it to its tables"
    return None


def _declarations(catalog: Catalog) -> dict[str, list[Relation]]:
    """The streams and tables of each topic."""
    found: dict[str, list[Relation]] = {}
    for definition in catalog.definitions():
        if not definition.is_insert:
            found.setdefault(definition.relation.topic, []).append(definition.relation)
    return found


def _declared(sink: Connector, topic: str, declarations: Mapping[str, list[Relation]]) -> Relation | None:
    """A name in the sink's list chooses among several declarations, and otherwise the name of the topic does."""
    found = declarations.get(topic, [])
    name = next((it.name for it in sink.sources if it.topic == topic), topic)
    found = [it for it in found if it.name.lower() == name.lower()] or found
    if len(found) > 1:
        names = " and ".join(it.name for it in found)
        raise SqlError(f"{names} are all declared for this topic; add the right one to the sink's list")
    return found[0] if found else None


def _relation(
    link: Link, catalog: Catalog, sink: Connector, topic: str, declarations: Mapping[str, list[Relation]]
) -> Relation:
    """Raises a SqlError that says why the sink cannot copy the topic."""
    if (relation := _declared(sink, topic, declarations)) is None:
        discovered = discover(link, topic)
        catalog.refresh()  # a source or a query declares its topic before it writes what the sample has seen
        relation = _declared(sink, topic, _declarations(catalog)) or discovered
    check_relation(relation)
    return relation


@dataclasses.dataclass(frozen=True)
class _Attempt:
    """What a topic was like when it could not join."""

    declared: list[Relation] | None
    ends: Mapping[int, int]
    retry_at: float
    backoff: float


class Topics:
    """The topics of one task. With many topics, each belongs to one task as a whole.

    unavailable   the topics that it cannot tell about now. A `wait` must not pass over them
    """

    def __init__(self, shared: Shared) -> None:
        self._shared, self._run, self._link, self._positions = shared, shared.run, shared.run.link, shared.positions
        self._sink = shared.run.connector
        self._listing: dict[str, TopicInfo] | None = None  # all topics of the cluster
        self._selected: list[str] = []
        self._left_out: set[str] = set()
        self.unavailable: set[str] = set()
        self._attempts: dict[str, _Attempt] = {}
        self._noticed: set[str] = set()  # undeclared topics that an earlier check has passed over
        self._missed: dict[str, float] = {}  # since when the metadata lack a topic

    @property
    def listed_count(self) -> int:
        """How many topics the last search has looked at."""
        return len(self._listing or ())

    def find(self, *, is_urgent: bool) -> dict[str, TopicInfo | None]:
        """The topics that have a position, and None for those that are missing. New ones get their position first.

        is_urgent   it samples each undeclared topic that has new records, however recently it has tried
        """
        if not self._sink.has_many_topics:
            [topic] = self._positions
            try:
                return {topic: self._link.describe(topic)}
            except Paused:
                if not self.is_being_replaced(topic):
                    raise
                return {topic: None}
        listing = self._link.describe_all()
        if listing != self._listing:
            self._listing = listing
            self._select(listing)
        self._join([it for it in self._selected if it not in self._positions and it in listing], is_urgent)
        return {topic: listing.get(topic) for topic in self._selected if topic in self._positions}

    def _select(self, listing: Mapping[str, TopicInfo]) -> None:
        run, sink = self._run, self._sink
        names = sorted(filter(sink.matches, {*listing, *self._positions}))
        own = [it for it in names if zlib.crc32(it.encode()) % sink.options.tasks == run.index]
        reasons = {topic: _why_left_out(sink, run.endpoint, topic) for topic in own}
        self._selected = [topic for topic in own if reasons[topic] is None]
        for topic in self._left_out - reasons.keys():
            self._leave_out(topic, None)
        for topic, reason in reasons.items():
            if reason is not None:
                self._leave_out(topic, reason)
        self._noticed &= listing.keys()
        self._missed = {topic: since for topic, since in self._missed.items() if topic not in listing}
        run.warn("patterns", unmatched(sink, listing) if run.index == 0 else None)

    def _leave_out(self, topic: str, reason: str | None) -> None:
        self._attempts.pop(topic, None)
        if reason is not None:
            self._left_out.add(topic)
            self._run.report_table(topic, "left_out", reason, topic=topic)
        elif topic in self._left_out:
            self._left_out.remove(topic)
            self._run.report_table(topic, None)

    def _join(self, topics: list[str], is_urgent: bool) -> None:
        failed, self.unavailable = self.unavailable, set()
        declarations = _declarations(self._run.catalog) if topics else {}
        all_bounds, joined = self._link.bounds(topics, is_stable=True), []
        for topic in topics:
            self._link.check()
            if topic not in declarations and not (is_urgent or topic in self._noticed or topic in failed):
                self._noticed.add(topic)  # a source or a query declares its topic a moment after it has created it
                continue
            try:
                bounds = known(topic, all_bounds.get(topic))
                if self._is_worth_trying(topic, declarations.get(topic), bounds, is_urgent):
                    joined += self._try_to_join(topic, declarations, bounds)
            except (Unavailable, Error) as error:
                self._link.check()
                self._leave_out(topic, None)
                self.unavailable.add(topic)
                self._run.report_table(topic, "recovering", str(error), topic=topic)
        for topic in failed - self.unavailable - self._left_out:
            self._run.report_table(topic, None)
        if joined:
            self._positions.advance(*joined)

    def _is_worth_trying(self, topic: str, declared: list[Relation] | None, bounds: Bounds, is_urgent: bool) -> bool:
        before = self._attempts.get(topic)
        if before is None or before.declared != declared:
            return True
        return before.ends != bounds.ends and (is_urgent or monotonic() >= before.retry_at)

    def _try_to_join(self, topic: str, declarations: Mapping[str, list[Relation]], bounds: Bounds) -> list[Position]:
        """Returns its position, or leaves the topic out. It raises only errors that may pass."""
        link, catalog, before = self._link, self._run.catalog, self._attempts.get(topic)
        try:
            position = _joining(link, self._sink, _relation(link, catalog, self._sink, topic, declarations), bounds)
        except Exception as error:
            if not is_permanent(error):
                raise
            reason = error.reason if isinstance(error, SqlError) else str(error)
            catalog.refresh()  # its writer may be as new as the topic
            if topic not in declarations and (writers := catalog.writers_of_topic(topic)):
                reason = f"it joins when {writers[0].noun} {writers[0].name} has declared it"
            self._leave_out(topic, reason)
            backoff = _SAMPLE_SECONDS[0] if before is None else min(2 * before.backoff, _SAMPLE_SECONDS[1])
            self._attempts[topic] = _Attempt(declarations.get(topic), bounds.ends, monotonic() + backoff, backoff)
            return []
        self._leave_out(topic, None)
        return [position]

    def position(self, topic: str, found: TopicInfo | None, bounds: Bounds | None) -> Position | None:
        """Where a table opens, after a RECOPY if one is due. None if the sink has now forgotten a deleted topic."""
        position = self._positions[topic]
        recopy = self._recopy(position)
        if found is None:
            if recopy is not None and recopy.is_final and all(it.topic != topic for it in self._sink.sources):
                self._positions.store(removed=topic)
                return None
            if self.is_being_replaced(topic):
                raise Unavailable(f"it waits for the source to create topic {topic} again")
            self._on_missing(position)
            return None
        bounds = known(topic, bounds)
        if recopy is not None and not recopy.is_final and recopy.deleted != bounds.topic.id:
            return self._start_again(position, recopy, bounds)
        return dataclasses.replace(position, missing=None)

    def _on_missing(self, position: Position) -> None:
        topic, sink = position.relation.topic, self._sink
        if monotonic() < self._missed.setdefault(topic, monotonic()) + MISSING_SECONDS:
            raise Unavailable(f"the cluster does not list topic {topic}")
        if not sink.has_many_topics or any(it.topic == topic for it in sink.sources):
            raise Paused(f"topic {topic} was deleted; replace the sink with one that does not list it")
        if position.missing not in (None, sink.revision):
            return self._positions.store(removed=topic)
        self._positions.store(dataclasses.replace(position, missing=sink.revision))
        raise Paused(f"topic {topic} was deleted. Its target stays, and RESUME makes the sink forget the topic")

    def is_being_replaced(self, topic: str) -> bool:
        """Whether a source's RECOPY is replacing the topic. Once the topic has no writer, no successor will come."""
        recopy = self._recopy(self._positions[topic])
        is_awaited = recopy is not None and bool(recopy.deleted) and not recopy.is_final
        return is_awaited and bool(self._run.catalog.writers_of_topic(topic))

    def _recopy(self, position: Position) -> Recopy | None:
        """The last RECOPY that this table has not followed yet."""
        if self._sink.splits_topics:  # one task would empty what another one has just written
            return None
        asked = [it for it in self._sink.recopies if it.topic in ("", position.relation.topic)]
        return max((it for it in asked if it.revision > position.recopied), key=lambda it: it.revision, default=None)

    def _start_again(self, old: Position, recopy: Recopy, bounds: Bounds) -> Position:
        """Empties the target before it stores the new position. After a crash in between, it does both again."""
        run, sink, topic = self._run, self._sink, old.relation.topic
        if recopy.deleted and old.has_steps and getattr(self._shared.driver, "RESET_IS_FINAL", False):
            raise Paused(
                f"topic {topic} was replaced, and the sink's files have changes that the new topic lacks, so copy them "
                f"elsewhere if you need them. {remedy(sink, topic)}"
            )
        run.catalog.refresh()
        declarations = _declarations(run.catalog)
        if recopy.deleted and topic not in declarations:
            raise Unavailable(f"it waits for the source to declare topic {topic} again")
        relation = _relation(self._link, run.catalog, sink, topic, declarations)
        new = Position(
            relation,
            identity_of(self._link, topic, bounds.topic.id),
            dict(bounds.starts),
            number=old.number,
            starts=dict(bounds.starts),
            recopied=sink.revision,
            emptied=old.number,
        )
        run.claim()  # a zombie must not empty what its successor has written
        destination = destination_of(sink, run.index, run.endpoint, new, self._shared.connection)
        try:
            self._shared.driver.reset_target(destination._replace(check_stopped=self._link.check, claim=run.claim))
        except Paused as refusal:
            if new.topic_id != old.topic_id:
                raise
            self._positions.store(dataclasses.replace(old, recopied=sink.revision))
            raise Paused(f"{refusal}. RECOPY has changed nothing, and RESUME continues without it") from None
        self._positions.advance(new)
        return new
