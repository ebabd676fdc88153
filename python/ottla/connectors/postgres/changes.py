"""Follows the replication stream, and commits its changes in steps."""

from __future__ import annotations

import math
import operator
from collections import deque
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from ottla._common.clock import monotonic
from ottla.connectors.postgres import enums, keyless, pgoutput, tables
from ottla.connectors.postgres.pgoutput import DELETE, INSERT, KIND, NULL, UNCHANGED, UPDATE
from ottla.connectors.postgres.position import Gap, Position, Sweep
from ottla.connectors.postgres.records import NEXT_VALUE, row_end
from ottla.connectors.postgres.session import TICK_SECONDS
from ottla.connectors.postgres.topics import STEP_SIZE_MAX, STEP_TABLES_MAX, Batch, Topic, Writer
from ottla.connectors.run import Run
from ottla.sql.runtime.pipeline import Paused

_STEP_SECONDS = 0.2
_IDLE_SECONDS = 10  # between steps without rows, which let the database delete its WAL
_GATHER_SECONDS = 0.01, 0.1  # waking up costs more than many messages. The longer sleep is for a stream that trickles
_TRICKLE_SIZE_MAX = 500_000  # bytes a second. More would fill the socket's buffer during that sleep
_MESSAGES_SIZE = 150  # of a transaction with one change, besides its values
_STREAMED_MAX = 100_000  # transactions that are noted for a partition. Its copy repeats the rows of later ones
_OPERATIONS = {INSERT: "insert", UPDATE: "update", DELETE: "delete"}


class _Route(NamedTuple):
    """Where the changes of one relation go."""

    batch: Batch
    places: list[int] | None  # of the batch's fields in a change; None if it has no others
    key: Callable[[list[bytes]], Any] | None  # None for a table without one
    watch: enums.Watch | None  # None if no field has an enum


class Changes:
    """It moves a cursor as it reads: the writer's position, or for a replay the gap of its tables.

    So only its `commit` may store the position, while it has rows. `topics` may change; call `forget_routes` then.
    """

    def __init__(
        self,
        run: Run,
        stream: pgoutput.Stream,
        writer: Writer,
        inspector: tables.Inspector,
        topics: Mapping[str, Topic],
        cursor: Position | Gap,
        on_tick: Callable[[], None],
    ) -> None:
        self._run, self._stream, self._writer, self._inspector = run, stream, writer, inspector
        self._topics, self._on_tick = topics.values(), on_tick
        self._position = position = cursor
        self._messages: deque[bytes] = deque()
        self._relations: dict[int, pgoutput.Relation] = {}
        self._described: Topic | None = None  # by the last of those
        self.names: set[tuple[str, str]] = set()  # of all tables that this stream has had changes of
        self._routes: dict[int, _Route | None] = {}
        self._collecting: set[Topic] = set()  # those that have an entry in `streamed`
        self._batches: list[Batch] = []  # in the order in which their first rows came
        self._row_count = self._size = 0
        self._rows_max = writer.rows_max
        self._earlier = 0, 0, 0  # the step's rows, bytes and batches at the start of the transaction
        self._stored, self._stepped = (position.lsn, position.count), -math.inf
        self._transaction: tuple[int, int, int] | None = None
        self._ends: dict[int, bytes] = {}  # of its rows, by operation
        self._repeats = 0  # its changes that an earlier run has written, and that are still to come
        self._is_awaited = False  # something waits until it has caught up

    @property
    def lsn(self) -> int:
        """All transactions before it are committed in the topics."""
        return self._stored[0] if self._row_count else self._position.lsn

    def catch_up(self, lsn: int) -> None:
        """Commits all transactions before this LSN, and no later one."""
        self._stream.ask()
        self._is_awaited = True
        self.follow(lambda: self._position.lsn >= lsn)
        self._is_awaited = False
        self.commit()

    def follow(self, is_done: Callable[[], bool]) -> None:
        """Returns when the condition holds between two transactions."""
        position, messages = self._position, self._messages
        while position.count or not is_done():
            if not messages:
                self._receive()
            elif (message := messages.popleft())[0] == pgoutput.KEEPALIVE:
                if self._transaction is None and (lsn := pgoutput.keepalive(message)) > position.lsn:
                    position.lsn, position.count = lsn, 0
            elif (kind := message[KIND]) in pgoutput.CHANGES:
                self._change(kind, message)
            elif kind == pgoutput.BEGIN:
                self._begin(message)
            elif kind == pgoutput.COMMIT:
                position.lsn, position.count, self._transaction = pgoutput.commit(message), 0, None
                if self._is_full(0, 0, 0) or self._is_due():
                    self.commit()
            elif kind == pgoutput.RELATION:
                self._note(pgoutput.relation(message))

    def _receive(self) -> None:
        self._run.link.check()
        self._on_tick()
        self._messages.extend(self._stream.receive())
        if self._transaction is None and self._is_due():
            self.commit()
        if not self._messages and self._row_count and self._transaction is None:
            self._gather()
        elif not self._messages:
            self._stream.wait(TICK_SECONDS)

    def _gather(self) -> None:
        """Lets more messages arrive, but not beyond the end of the step."""
        shortest, longest = _GATHER_SECONDS
        age = monotonic() - self._stepped
        trickles = self._size + _MESSAGES_SIZE * self._row_count < _TRICKLE_SIZE_MAX * max(age, shortest)
        self._run.sleep(min(longest if trickles and not self._is_awaited else shortest, max(0, _STEP_SECONDS - age)))

    def _is_full(self, row_count: int, size: int, batch_count: int) -> bool:
        """Whether the step is full even without so many of its rows, bytes and batches."""
        return (
            self._row_count - row_count >= self._rows_max
            or self._size - size >= STEP_SIZE_MAX
            or len(self._batches) - batch_count >= STEP_TABLES_MAX
        )

    def _is_due(self) -> bool:
        return monotonic() - self._stepped >= (_STEP_SECONDS if self._row_count else _IDLE_SECONDS)

    def commit(self, *, has_news: bool = False) -> None:
        """`has_news` says that the state of a table has changed. Only what Kafka has is confirmed to the database."""
        reached = self._position.lsn, self._position.count
        if has_news or reached != self._stored:
            self._writer.commit(self._batches)
            self._stream.confirm(reached[0], self._writer.position.kept)
            self._stepped = monotonic() - (0 if self._row_count else _STEP_SECONDS)
        for batch in self._batches:
            batch.rows.clear()
        self._batches.clear()
        self._stored, self._row_count, self._size, self._earlier = reached, 0, 0, (0, 0, 0)
        self._rows_max = self._writer.rows_max

    def forget_routes(self) -> None:
        """For after a new description of the tables."""
        self._routes.clear()
        for topic in self._collecting:
            parts = topic.state.copy.parts if topic.state.copy else ()
            is_open = {oid: oid in parts or f"seen {oid}" in topic.state.facts for oid in topic.streamed}
            topic.streamed = {oid: xids for oid, xids in topic.streamed.items() if is_open[oid]}
        self._collecting = {topic for topic in self._collecting if topic.streamed}

    def _begin(self, message: bytes) -> None:
        self._transaction = lsn, time, _ = pgoutput.begin(message)
        self._ends, self._earlier = {}, (self._row_count, self._size, len(self._batches))
        if lsn > self._position.lsn:
            self._position.lsn, self._position.count = lsn, 0
        self._repeats = self._position.count
        for topic in self._collecting:
            for xids in topic.streamed.values():
                if len(xids) < _STREAMED_MAX:
                    xids.add(self._transaction[2])

    def _change(self, kind: int, message: bytes) -> None:
        if self._repeats:
            self._repeats -= 1
            return
        if not self._position.count:
            assert self._transaction is not None
            self._position.last = self._transaction[:2]
        if kind == pgoutput.TRUNCATE:
            return self._truncate(pgoutput.truncated(message))
        oid, old, new = pgoutput.change(message)
        if (route := self._routes[oid] if oid in self._routes else self._route(oid)) is not None:
            if old and UNCHANGED in new:  # a NULL in the old row is a value that was not logged
                new = [was if it == UNCHANGED and was != NULL else it for was, it in zip(old, new)]
            if route.key is None:
                self._add_to_stream(route, "update_old" if new else "delete", -1, old)
                self._add_to_stream(route, "update_new" if old else "insert", 1, new)
            else:
                if old and new and route.key(old) != route.key(new):
                    self._add(route, DELETE, old)
                    kind = INSERT
                self._add(route, kind, new or old)
        self._position.count += 1
        if self._is_full(*self._earlier):
            self.commit()  # only a transaction that fills a step by itself is split

    def _add(self, route: _Route, kind: int, values: list[bytes]) -> None:
        if kind not in self._ends:
            assert self._transaction is not None
            self._ends[kind] = row_end(_OPERATIONS[kind], *self._transaction[:2])
        if route.watch is not None and self._transaction is not None:
            route.watch.look(values, self._transaction[2])
        kept = values if route.places is None else [values[at] for at in route.places]
        self._append(route.batch, NEXT_VALUE.join(kept) + self._ends[kind])

    def _add_to_stream(self, route: _Route, operation: str, diff: int, values: list[bytes]) -> None:
        if values:
            assert self._transaction is not None
            if route.watch is not None:
                route.watch.look(values, self._transaction[2])
            state = route.batch.topic.state
            row = NEXT_VALUE.join(values if route.places is None else [values[at] for at in route.places])
            if keyless.is_copied(state, row):
                self._append(route.batch, row + keyless.end(state, operation, diff, *self._transaction[:2]))

    def _append(self, batch: Batch, row: bytes) -> None:
        if not batch.rows:
            self._batches.append(batch)
        batch.rows.append(row)
        self._row_count += 1
        self._size += len(row)

    def _note(self, relation: pgoutput.Relation) -> None:
        """A partition is described right after its root. It may be gone before a check has seen it."""
        self.names.add((relation.schema, relation.name))
        if self._relations.get(relation.oid) != relation or self._inspector.exclusions.columns(relation.oid):
            self._relations[relation.oid] = relation
            self._routes.pop(relation.oid, None)
        root, self._described = self._described, self._topic_of(relation)
        if self._described is not None:  # even if its changes are skipped, it may reveal an excluded column
            self._excluded(relation, self._described)
        elif self._transaction is not None and self._is_skipped(relation.oid):
            self._inspector.exclusions.places(relation, self._transaction[0], self._transaction[2], is_checked=True)
        if self._described is None and root is not None and root.table.kind == "p" and not root.forgives:
            self._note_partition(root, relation.oid)

    def _is_skipped(self, oid: int) -> bool:
        """Whether the table is paused, and no replay will see this part of the stream."""
        states = self._writer.position.tables.values() if isinstance(self._position, Position) else ()
        return any(it.gap and not it.gap.is_held and it.facts["table"] == str(oid) for it in states)

    def _note_partition(self, topic: Topic, oid: int) -> None:
        """The stream has all its changes from here on, so its copy can leave out the rows of these transactions."""
        assert self._transaction is not None
        facts, copy, xid = topic.state.facts, topic.state.copy, self._transaction[2]
        if is_new := facts.setdefault(f"file {oid}", tables.NEW) == tables.NEW:
            facts.setdefault(f"seen {oid}", str(xid))
        if is_new or (copy is not None and oid in copy.parts):
            topic.streamed.setdefault(oid, set()).add(xid)
            self._collecting.add(topic)

    def _topic_of(self, relation: pgoutput.Relation) -> Topic | None:
        """The name finds a table that was created again, and the oid one that has another name for a while."""
        name = relation.schema, relation.name
        by_name = (it for it in self._topics if (it.table.given.schema, it.table.given.name) == name)
        return next(by_name, None) or next((it for it in self._topics if it.table.oid == relation.oid), None)

    def _destination(self, relation: pgoutput.Relation) -> Topic | None:
        """Where its changes are written. The fact about a hidden one causes a copy if the table gets its name back."""
        if (topic := self._topic_of(relation)) is None or topic.is_paused:
            return None
        if self._inspector.is_hidden(relation.oid, relation.schema, relation.name):
            topic.state.facts["hidden"] = "skipped"
            return None
        return topic

    def _excluded(self, relation: pgoutput.Relation, topic: Topic) -> set[int] | None:
        assert self._transaction is not None
        lsn, _, xid = self._transaction
        return self._inspector.exclusions.places(relation, lsn, xid, is_checked=relation.oid == topic.table.oid)

    def _has_secrets(self) -> bool:
        chosen, is_limited = self._run.connector.selection, "*" not in self._run.endpoint.tables
        return bool(self._inspector.exclusions.known or (chosen and chosen.excluded) or is_limited)

    def _route(self, oid: int) -> _Route | None:
        relation, self._routes[oid] = self._relations[oid], None
        if (topic := self._destination(relation)) is not None:
            with topic.alone():
                self._routes[oid] = self._new_route(topic, relation)
                if self._routes[oid] is None:
                    topic.note("skipped", "they do not fit its present definition")
        return self._routes[oid]

    def _new_route(self, topic: Topic, relation: pgoutput.Relation) -> _Route | None:
        table, secret = topic.table, self._inspector.secret_types(it.type for it in relation.attributes)
        if (excluded := self._excluded(relation, topic)) is None:
            if topic.forgives:
                return None
            raise Paused(
                f"a change of {table.name} was made between migrations, so it cannot tell which of its values are "
                f"excluded; run {topic.recopy}"
            )
        left_out = {*table.given.exclude, *(it["name"] for it in table.attributes if not it["is_sent"])}
        for it in relation.attributes:  # a type that was dropped may have been a secret one
            is_unknown = not self._inspector.type(it.type, -1) and not topic.state.facts.get(f"column {it.name}")
            if it.type in secret or (is_unknown and self._has_secrets()):
                left_out.add(it.name)
        kept = {at: it for at, it in enumerate(relation.attributes) if at not in excluded and it.name not in left_out}
        key = [at for at, it in kept.items() if table.column_name(it.name) in topic.key and it.is_identity]
        identity_count = sum(it.is_identity for it in relation.attributes)
        if topic.is_stream and relation.identity != "f":
            if topic.forgives:
                return None
            raise Paused(f"{table.name} has had a change without REPLICA IDENTITY FULL, which lacks the old row")
        if len(key) != len(topic.key) or (relation.identity == "d" and identity_count != len(key)):
            if topic.forgives:
                return None
            raise Paused(
                f"a change of {table.name} is not identified by ({', '.join(topic.key)}). If the primary key has "
                f"changed, run {topic.recopy} DELETE TOPIC. If only the replica identity had, run {topic.recopy}"
            )
        new = {f"column {it.name}" for it in kept.values()} - topic.state.facts.keys()
        if new and not topic.forgives:
            for now in self._inspector.tables([table.given]).values():  # the new one may be a renamed secret
                for problem in tables.unknown_columns(now, "exclude", table.given.exclude):
                    raise Paused(problem)
            topic.state.facts.update(dict.fromkeys(new, tables.NEW))
            if self._excluded(relation, topic) != excluded:
                return self._new_route(topic, relation)
        found = {at: self._inspector.type(it.type, it.modifier) for at, it in kept.items()}
        if not topic.forgives and any(type and type.is_numeric for type in found.values()):
            for batch in (it for it in self._batches if it.topic is topic):  # such a type depends on the former one
                topic.declare(batch.fields)
        fields = tuple(topic.field(kept[at].name, type) for at, type in found.items())
        watch = enums.watch({at: type.layout for at, type in found.items() if type}, table.labels, topic.state)
        places = None if len(kept) == len(relation.attributes) else list(kept)
        if topic.is_stream:
            return _Route(Batch(topic, fields + keyless.FIELDS), places, None, watch)
        return _Route(Batch(topic, fields), places, operator.itemgetter(*key), watch)

    def _truncate(self, oids: list[int]) -> None:
        assert self._transaction is not None
        lsn, time, xid = self._transaction
        self.commit()
        self._position.count += 1
        self._described = None
        topics = [topic for oid in oids if (topic := self._destination(self._relations[oid]))]
        for topic in topics:
            with topic.alone():
                self._empty(topic, lsn, time)
            now = self._inspector.tables([topic.table.given]).get(topic.output.topic)
            if now is not None and now.kind == "r" and (now.oid, now.writer) == (topic.table.oid, xid):
                topic.state.facts[f"file {now.oid}"] = now.facts[f"file {now.oid}"]  # so it is not taken for a rewrite
        self.commit(has_news=True)
        for topic in topics:
            if not topic.is_paused:
                with topic.alone():
                    self._writer.sweep(topic)

    def _empty(self, topic: Topic, lsn: int, time: int) -> None:
        state = topic.state
        if not topic.is_stream:
            state.sweep = Sweep(topic.output.ends(), lsn, time)
        elif state.generation:
            batch = Batch(topic, topic.fields())
            for row in keyless.begin_generation(state, len(batch.fields), lsn, time):
                self._append(batch, row)
            if state.copy is not None and state.copy.after is not None:  # the stream has all later rows
                state.copy = None
