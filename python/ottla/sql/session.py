"""Executes SQL statements."""

from __future__ import annotations

import contextlib
import dataclasses
import difflib
import functools
import re
import zlib
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import duckdb

from ottla._client.client import Client
from ottla._common.sync import run_blocking
from ottla._common.validation import Parameters
from ottla.errors import SqlError
from ottla.sql import database, insert, read_only, syntax
from ottla.sql.context import Context
from ottla.sql.database import quote_if_needed
from ottla.sql.dialects import options, parser, tokens
from ottla.sql.dialects.parameters import bind
from ottla.sql.model import (
    PSEUDOCOLUMNS,
    REGISTRY_FORMATS,
    Column,
    Dialect,
    Format,
    Options,
    Relation,
    Select,
    is_number,
)
from ottla.sql.planning import replacing
from ottla.sql.planning.batch import batch_query
from ottla.sql.planning.builder import backlog_note
from ottla.sql.planning.plan import Plan, plan_query
from ottla.sql.pull import OnMisfits, warn
from ottla.sql.query import ChangeReader, Changes, Pump, Query, Widen, status_of
from ottla.sql.rows import Arrow, Message, ResultTable, Rows
from ottla.sql.runtime import evolution, worker
from ottla.sql.runtime.catalog import TASKS_MAX, TOPIC, Connector, Definition
from ottla.sql.runtime.feed import ANY_TIMESTAMP, first_offsets, start_offsets, topic_settings
from ottla.sql.runtime.task import dead_letter_topic
from ottla.sql.serialization import formats, json_values, widening
from ottla.sql.serialization.discovery import discover, ksqldb_key, latest_schema, widened

Outcome = ResultTable | Definition | ChangeReader | Message
"""The internal form of a statement's result. `Session.handle_for` turns it into what users get."""

# If this property is 0, ksqlDB has no cache, and writes every change of a table.
_CACHE = "cache.max.bytes.buffering"
# This bounds the retries of a CREATE while others change the same name, and of a pull query that finds wider types.
_ATTEMPTS_MAX = 10


class Session:
    """Executes the SQL statements of one connection, and remembers its SET options. It is thread-safe.

    `ottla.connectors.session` adds the statements of connectors.

    flushes        if False, the caller flushes the connection, because it belongs to an event loop
    is_read_only   if True, statements may only read topics
    """

    def __init__(self, client: Client, *, flushes: bool = True, is_read_only: bool = False) -> None:
        self.is_read_only = is_read_only
        self.context = context = Context(client, flushes=flushes, is_locked=is_read_only)
        self.link, self.catalog, self.store = context.link, context.catalog, context.store
        # These are the values that were given with SET.
        self._settings: dict[str, Any] = {}

    @property
    def chosen_dialect(self) -> Dialect:
        found: Dialect = self._settings.get("dialect") or "duckdb"
        return found

    def choose_dialect(self, name: str) -> None:
        """Like SET, but also allowed in a read-only session."""
        self._settings["dialect"] = name

    @property
    def _defaults(self) -> Options:
        start = self._settings.get("auto.offset.reset") or ("latest" if self.chosen_dialect == "ksqldb" else "earliest")
        return Options(start, batch_max=1 if self._settings.get(_CACHE) == "0" else Options.batch_max)

    def parse(self, text: str) -> list[parser.Statement]:
        """The statements of a text whose parameters are bound."""
        if self.is_read_only:
            read_only.check_verbs(text)
        return parser.parse(text, self.chosen_dialect)

    def execute(self, text: str, parameters: Parameters | None = None, **keywords: Any) -> Any:
        """Implements `Connection.sql`. It takes the arguments of `evaluate`."""
        return self.handle_for(self.evaluate(text, parameters, **keywords))

    def handle_for(self, outcome: Outcome) -> Any:
        if isinstance(outcome, ResultTable):
            return Rows(outcome)
        if isinstance(outcome, Definition):
            return Query(self.context, outcome)
        return Changes(outcome) if isinstance(outcome, ChangeReader) else outcome

    def evaluate(
        self,
        text: str,
        parameters: Parameters | None = None,
        *,
        run: bool = True,
        variables: Mapping[str, Any] | None = None,
    ) -> Outcome:
        """Executes the statements of a text in turn, and returns the outcome of the last.

        variables   the data frames that a pull query may read by name
        """
        if not isinstance(text, str):
            raise TypeError(f"text: expects SQL statements, not {type(text).__name__}")
        text = bind(text, parameters)
        statements = self.parse(text)
        for statement in statements[:-1]:
            if isinstance(statement, parser.Print) or (isinstance(statement, parser.Query) and statement.emit):
                raise SqlError("a push query must be the last statement", text, text.find(statement.text))
        result: Outcome = Message("There is no statement")
        for statement in statements:
            self.context.flush()
            self.catalog.refresh()
            if not self._settings.get("dialect") and (meaning := parser.looks_like_ksqldb(statement)):
                warn(
                    f"this statement has ksqlDB's syntax, but runs with DuckDB's semantics: {meaning}. SET dialect = "
                    "'ksqldb' for ksqlDB's semantics, or SET dialect = 'duckdb' to silence this warning"
                )
            result = self._execute(statement, run, Names(self, {} if self.is_read_only else variables or {}))
        return result

    def _execute(self, statement: parser.Statement, run: bool, names: Names) -> Outcome:
        query = statement.target if isinstance(statement, parser.Explain) else statement
        if self.is_read_only and isinstance(query, parser.Query):
            read_only.check_query(query, names)
        if isinstance(statement, parser.Query):
            return self._push(statement, names) if statement.emit else self._pull(statement, names)
        if isinstance(statement, parser.Create):
            return self._create(statement, run)
        if isinstance(statement, parser.Alter):
            return self._alter(statement)
        if isinstance(statement, (parser.InsertValues, parser.InsertSelect)):
            return self._insert(statement, run, names)
        if isinstance(statement, parser.Drop):
            return self._drop(statement, names)
        if isinstance(statement, parser.Show):
            return self._show(statement)
        if isinstance(statement, parser.Describe):
            return self._describe(statement, names)
        if isinstance(statement, parser.Explain):
            return self._explain(statement, names)
        if isinstance(statement, parser.Control):
            return self._control(statement)
        if isinstance(statement, parser.Print):
            return self._print(statement, names)
        assert isinstance(statement, parser.Set)
        self._settings[statement.name] = statement.value
        if (statement.name, statement.value) == (_CACHE, "0"):
            return Message(
                "Tables created from now on emit a change for each record. That limits them to about 100 records per "
                "second"
            )
        if statement.name not in ("dialect", "auto.offset.reset"):
            return Message(f"{statement.name} tunes ksqlDB, and has no effect here")
        return Message(
            f"Later queries use the {self.chosen_dialect} dialect and start at the {self._defaults.start} offset"
        )

    def _warn_of_backlog(self, query: Definition) -> None:
        plan = query.plan()
        tables = " and ".join(source.relation.name for source in plan.sources if source.lookup)
        for stream in (source.relation for source in plan.sources if tables and not source.lookup):
            firsts = first_offsets(self.link, [stream], query.starts)
            if any(end > firsts.get((stream.name, at), 0) for at, end in self.link.ends(stream.topic).items()):
                return warn(f"query {query.name}: {backlog_note(stream.name, tables)}")

    # --- Pull and push queries

    def _pull(self, query: parser.Query, names: Names) -> ResultTable:
        for _ in range(_ATTEMPTS_MAX):
            with contextlib.suppress(_WidenedError):
                return self._pull_once(query.select(names), names, names.widen)
        return self._pull_once(query.select(names), names, None)

    def _pull_once(self, select: Select, names: Names, on_misfits: OnMisfits | None) -> ResultTable:
        try:
            with syntax.sql_errors(select), self.store.cursor() as db:
                sql, reads = names.batch_query(db, select)
                if self.is_read_only:
                    # Check the query again, in case DuckDB has lost quotes when it rendered this text from the syntax
                    # tree.
                    read_only.check_select(Select(sql), names)
                sources = [relation for relation, _ in reads]
                self.context.warn_of_gaps(sources)
                with syntax.sql_errors(select, sources):
                    return self.context.puller.run(db, sql, reads, by_offset=select.by_offset, on_misfits=on_misfits)
        except SqlError as error:
            if not (unknown := re.match("Table with name (.+) does not exist", error.reason)):
                raise
            close = difflib.get_close_matches(
                unknown[1], [*(definition.name for definition in self.catalog.definitions()), *names.topics]
            )
            reason = f"there is no stream, table, topic or data frame {unknown[1]}"
            raise SqlError(reason + (f"; did you mean {close[0]}?" if close else ""), *error.args[1:]) from None

    def _print(self, statement: parser.Print, names: Names) -> ChangeReader:
        """A value that has a schema is shown as JSON, and any other as its text or its bytes."""
        if (topic := names.topic(statement.topic)) is None:
            raise error_at(
                f"there is no topic {statement.topic}; SHOW TOPICS lists the topics", statement, statement.topic
            )
        relation = Relation("t", "stream", topic, (Column("value", "BLOB"),), value_format="kafka")
        key, value = "rowkey", "coalesce(try(decode(value)), value::VARCHAR)"
        # If the topic's columns cannot be discovered, the raw values are shown.
        with contextlib.suppress(SqlError):
            if (found := discover(self.link, topic, wanted="stream")).value_format in REGISTRY_FORMATS:
                relation = dataclasses.replace(found, name="t", kind="stream")
                key = f"concat_ws(',', {', '.join(map(database.quote, found.key))})" if found.key else key
                value = json_values.write_object(
                    [
                        (name, json_values.write(type, database.quote(name), "json"))
                        for name, type in formats.parts_of(found, "value")
                    ]
                )
        items = f'rowtime, {key} AS "key", {value} AS "value", rowpartition AS "partition", rowoffset AS "offset"'
        select = Select(f"SELECT {items} FROM t WHERE rowoffset % {statement.interval} = 0", emit="changes")
        start = Options("earliest" if statement.from_beginning else "latest")
        return self._changes(plan_query(select, lambda name: relation, start), statement.limit)

    def _push(self, query: parser.Query, names: Names) -> ChangeReader:
        given = query.options(self._defaults)
        plan = plan_query(query.select(names), names, given, None)
        undeclared = {source.relation.name for source in plan.sources if names.is_sampled(source.relation)}

        def widen(old: Plan, source: Relation, values: Iterable[bytes]) -> Plan | None:
            if source.name not in undeclared or (wider := widened(source, values)) == source:
                return None
            sources = {it.name.lower(): it for it in (*(it.relation for it in old.sources), wider)}

            def lookup(name: str) -> Relation | None:
                return sources.get(name.lower())

            try:
                new = plan_query(query.select(lookup), lookup, given, None)
            except SqlError:
                return None
            return None if replacing.obstacle(old, new, "json") else new

        return self._changes(plan, query.limit, widen)

    def _changes(self, plan: Plan, limit: int | None, widen: Widen = lambda plan, source, values: None) -> ChangeReader:
        sources = [source.relation for source in plan.sources]
        self.context.warn_of_gaps(sources)
        offsets = first_offsets(self.link, sources, self._starts(plan))
        ends = {(source.name, at): end for source in sources for at, end in self.link.ends(source.topic).items()}
        pump = Pump(self.context, plan, offsets, {key: ends[key] for key in offsets}, limit, widen)
        self.context.pumps.add(pump)
        return ChangeReader(pump)

    def _starts(self, plan: Plan) -> dict[str, dict[int, int]]:
        """`start` applies to a query's streams, or to its tables if it has no stream."""
        start = plan.options.start
        if start == "earliest":
            return {}
        sources = [source.relation for source in plan.sources]
        return {
            source.name: start_offsets(self.link, source.topic, start)
            for source in [source for source in sources if source.kind == "stream"] or sources
        }

    # --- CREATE

    def _create(self, statement: parser.Create, run: bool) -> Outcome:
        def define(old: Definition | None, names: Names) -> Definition:
            if old is not None and not statement.replace:
                if statement.if_not_exists:
                    return old
                reason = f"{old.relation.kind} {old.name} already exists; use CREATE OR REPLACE, or DROP it first"
                raise error_at(reason, statement, statement.name)
            new = self._definition(statement, names)
            if old is not None and old.is_query and statement.query is not None:
                return self._revision(old, new, has_start="start" in statement.query.given)
            if old and (old.relation, old.read_only, old.select) == (new.relation, new.read_only, new.select):
                return old
            return new

        given = functools.partial(self._definition, statement)
        return self._define(
            statement.name, statement.text, define, given, run, statement.partitions, statement.replicas
        )

    def _alter(self, statement: parser.Alter) -> Message:
        name, old = statement.name, self.catalog.get(statement.name)
        if old is None or old.is_query or old.relation.kind != statement.kind:
            reason = f"no {statement.kind} {name} is declared; to change a query, use CREATE OR REPLACE"
            raise error_at(reason, statement, name)
        relation = old.relation
        for column in statement.columns:
            if column.name.lower() in (it.name.lower() for it in relation.columns):
                raise error_at(f"{name} already has a column {column.name}", statement, column.name)
            relation = dataclasses.replace(relation, columns=(*relation.columns, column))
        formats.check(relation, writes=False)
        if unfit := replacing.unfit_for_readers(old.relation, relation):
            raise error_at(f"{name} cannot change, because {unfit}", statement, name)
        new = Definition(old.name, statement.text, relation, read_only=old.read_only)
        self._change(name, old, lambda: new)
        return Message(f"Added {', '.join(column.name for column in statement.columns)} to {statement.kind} {name}")

    def _revision(self, old: Definition, new: Definition, *, has_start: bool) -> Definition:
        """Returns the revision that continues from the old query, or the old query itself if both mean the same."""
        start = new.options.start if has_start else old.options.start
        new = dataclasses.replace(
            new, id=old.id, starts=old.starts, options=dataclasses.replace(new.options, start=start)
        )
        if self._same_query(old, new) and start == old.options.start:
            return old
        reason = replacing.obstacle(old.plan(), new.plan(), old.relation.key_format)
        reason = reason or replacing.unreadable(old.relation, new.relation)
        if reason := reason or ("it has a different start" if start != old.options.start else None):
            bounds = {source.name: run_blocking(self.link.client.offset_bounds(source.topic)) for source in old.sources}
            lost = " and ".join(name for name, found in bounds.items() if any(found.starts.values()))
            raise SqlError(
                f"{old.name} cannot continue from its current position, because {reason}. To delete its rows and "
                f"recompute them, first run {_drop_statements([old])} DELETE TOPIC"
                + (f". The oldest records of {lost} are gone" if lost else "")
            )
        return dataclasses.replace(new, revision=old.revision + 1)

    def _same_query(self, stored: Definition, given: Definition) -> bool:
        """Whether a stored query matches the one that this program defined, apart from its start position."""
        if stored.select is None or given.select is None:
            return False
        with self.store.cursor() as db:
            first, second = (
                dataclasses.replace(it, sql=syntax.render(db, syntax.parse(db, it.sql)), rewritten=False)
                for it in (stored.select, given.select)
            )
        options = dataclasses.replace(given.options, start=stored.options.start)
        return (first, stored.relation, stored.sources, stored.options) == (
            second,
            given.relation,
            given.sources,
            options,
        )

    def _definition(self, statement: parser.Create, names: Names) -> Definition:
        if statement.query is None:
            if "kafka_topic" not in statement.text.lower():
                statement = dataclasses.replace(statement, topic=names.topic(statement.name) or statement.topic)
            relation = statement.relation(self._inferred(statement, names))
            if relation.dialect != "ksqldb" and statement.given.get("key_format") in (None, *REGISTRY_FORMATS):
                formats.check_key(self.link, relation)
            definition = Definition(statement.name, statement.text, relation, read_only=statement.source)
        else:
            select = statement.query.select(names)
            plan = plan_query(select, names, statement.query.options(self._defaults), statement.kind)
            found = Relation(statement.name, statement.kind, statement.topic, plan.columns, plan.key, plan.timestamp)
            found = dataclasses.replace(found, lost_time=None if "timestamp" in statement.given else plan.lost_time)
            first = plan.sources[0].relation
            if select.dialect == "ksqldb":
                # In ksqlDB, the result has the formats of its first source.
                kept = {name: getattr(first, name) for name in ("value_format", "value_delimiter", "key_delimiter")}
                key_format = "kafka" if first.key_format == "none" else first.key_format
                found = dataclasses.replace(found, key_format=key_format, window=select.window, **kept)
            else:
                found = dataclasses.replace(
                    found,
                    key_format=_key_format(found, plan),
                    value_format="avro" if first.value_format == "avro" else "json",
                )
            definition = self._query(statement.name, statement.text, statement.relation(found), select, plan)
        if (old := self.catalog.get(statement.name)) is not None:
            relation = _with_key_format_of(old, definition, statement).relation.succeeding(old.relation)
            definition = dataclasses.replace(definition, relation=relation)
        formats.check(definition.relation, writes=not (statement.discovers or statement.infers_key))
        return definition

    def _inferred(self, statement: parser.Create, names: Names) -> Relation | None:
        """What the topic and the registry say about the columns that a declaration leaves out."""
        topic, given = statement.topic, statement.given
        if not (statement.discovers or statement.infers_key):
            return None
        if topic not in names.topics:
            what = "columns" if statement.discovers else "key's columns"
            raise error_at(
                f"there is no topic {topic} to infer the {what} from; declare them", statement, statement.name
            )
        found = Relation(statement.name, statement.kind, topic, ())
        is_ksqldb = given.get("dialect") == "ksqldb"
        if statement.discovers:
            # ksqlDB takes the fields of a value as they are, so even a table is discovered like a stream.
            found = discover(self.link, topic, given.get("value_format"), "stream" if is_ksqldb else found.kind, warn)
        if not is_ksqldb:
            return found
        # ksqlDB does not look for a key schema unless key_format is given.
        if found.key and not statement.key and "key_format" not in given:
            warn(f"{statement.name} does not read its keys; to infer them, add key_format = '{found.key_format}'")
        key = ksqldb_key(self.link, topic, given["key_format"]) if statement.infers_key else ()
        columns = (*key, *formats.parts_of(found, "value"))
        return dataclasses.replace(found, columns=columns, key=tuple(name for name, _ in key), key_format="kafka")

    def _query(self, name: str, text: str, relation: Relation, select: Select, plan: Plan) -> Definition:
        sources = tuple(self._with_version(source.relation) for source in plan.sources)
        has_watermark = plan.lag is not None and relation.timestamp == plan.timestamp
        starts = self._starts(plan)
        return Definition(name, text, relation, select, sources, plan.options, starts, has_watermark, plan.delays)

    def _with_version(self, source: Relation) -> Relation:
        if source.value_format != "avro":
            return source
        latest = latest_schema(self.link, f"{source.topic}-value")
        return dataclasses.replace(source, version=latest.version if latest else 0)

    def _define(
        self,
        name: str,
        text: str,
        define: Callable[[Definition | None, Names], Definition],
        given: Callable[[Names], Definition],
        run: bool,
        partitions: int | None = None,
        replicas: int | None = None,
    ) -> Outcome:
        """Stores what `define` returns for the current definition. It retries if another process changes that.

        given   builds the definition that the statement describes. This program runs no other query with its
                credentials
        """
        for attempt in range(_ATTEMPTS_MAX):
            old = self.catalog.get(name)
            try:
                new = define(old, Names(self, {}, old))
                if new is not old:
                    self._store(new, old, partitions, replicas)
                break
            except SqlError:
                self.catalog.refresh()
                if _version(self.catalog.get(name)) == _version(old) or attempt == _ATTEMPTS_MAX - 1:
                    raise
        if not new.is_query:
            kind = new.relation.kind
            return Message(f"Created {kind} {name}" if new is not old else f"{kind.capitalize()} {name} already exists")
        is_own = new is not old
        with contextlib.suppress(SqlError, duckdb.Error):
            is_own = is_own or (run and self._same_query(new, given(_StoredNames(self, new, text))))
        if run and is_own:
            self.context.run(new, is_new=new is not old)
        elif run:
            warn(
                f"query {name} exists with a different definition, so this program does not run it; see EXPLAIN "
                f"{quote_if_needed(name)}"
            )
        if new is not old and not new.revision:
            self._warn_of_backlog(new)
        return new

    def _change(self, name: str, old: Definition | None, decide: Callable[[], Definition | None]) -> None:
        """Changes the catalog, unless another statement has changed this name since `old` was read."""
        decided: list[Any] = []

        def checked() -> Definition | None:
            found = self.catalog.get(name)
            if found is not None and _version(found) in decided:
                # An earlier attempt has committed this change, although it reported an error.
                return found
            if _version(found) != _version(old):
                raise SqlError(f"another statement changed {name} concurrently")
            new = decide()
            decided.append(_version(new))
            return new

        self.catalog.change(name, checked, functools.partial(evolution.followers, self.link, self.catalog))

    def _store(self, new: Definition, old: Definition | None, partitions: int | None, replicas: int | None) -> None:
        def checked() -> Definition:
            self._check(new, old)
            return new

        checked()
        if new.is_query:
            formats.Codec(self.link, new.relation).check_subjects()
        self._create_topic(new, partitions, replicas)
        if not new.is_query:
            return self._remove(new.name, old, checked)
        if new.revision:
            return self._stop_and_change(new.name, old, checked)
        with contextlib.ExitStack() as undo:
            undo.callback(self._forget_unless_stored, new)
            worker.prepare(self.link, new)
            self._change(new.name, old, checked)
            undo.pop_all()

    def _forget_unless_stored(self, new: Definition) -> None:
        # This empty change fences the earlier producer, which resolves a commit whose outcome is unknown.
        self.catalog.change(new.name, lambda: self.catalog.get(new.name))
        if self.catalog.current(new) is None:
            worker.forget(self.link, new, keeps_group=True)

    def _check(self, new: Definition, old: Definition | None) -> None:
        """Rejects a definition that conflicts with the others."""
        topic, others = (
            new.relation.topic,
            [other for other in self.catalog.definitions() if other.id != (old or new).id],
        )
        if topic.startswith((TOPIC, "__")) and not new.read_only:
            raise SqlError(f"topic {topic} is internal; choose another name, or WITH (kafka_topic = '...')")
        if (
            old is not None
            and (users := self._users(old.relation))
            and (reason := replacing.unfit_for_readers(old.relation, new.relation))
        ):
            raise SqlError(
                f"{old.name} cannot be replaced like this while it is in use, because {reason}; first "
                f"{_drop_statements(users)}"
            )
        if not new.is_query:
            return
        if self.catalog.connector(new.name) is not None:
            raise SqlError(f"a connector is named {new.name}; choose another name for the query")
        if new.options.tasks > TASKS_MAX:
            raise SqlError(f"a query can have at most {TASKS_MAX} tasks, not {new.options.tasks}")
        for used in _used_relations(new):
            found = self.catalog.get(used.name)
            if found is not None and found.relation != used and found != old:
                raise SqlError(f"another statement changed {used.name} concurrently")
        writers = [other for other in self.catalog.writers_of_topic(topic) if other.id != (old or new).id]
        if writers and not new.is_insert:
            first = f"{writers[0].noun} {writers[0].name}"
            raise SqlError(f"{first} already writes topic {topic}; to add to a stream, use INSERT INTO")
        queries = [new, *(other for other in others if other.is_query)]
        # For each topic upstream of the new query, this has a path of topics that leads from it to the query.
        paths = {source.topic: [source.topic] for source in new.sources}
        for _ in queries:
            for query in queries:
                for output in paths.keys() & {query.relation.topic, dead_letter_topic(query)}:
                    if query is new:
                        raise SqlError(f"a query cannot read what it writes: {' -> '.join([*paths[output], output])}")
                    for source in query.sources:
                        paths.setdefault(source.topic, [source.topic, *paths[output]])

    def _users(self, relation: Relation, *, of_topic: bool = False) -> list[Definition]:
        """The queries that read it, or insert into it."""
        return [
            definition
            for definition in self.catalog.definitions()
            if definition.name.lower() != relation.name.lower()
            and any(
                it.name.lower() == relation.name.lower() or (of_topic and it.topic == relation.topic)
                for it in _used_relations(definition)
            )
        ]

    def _create_topic(self, new: Definition, partitions: int | None, replicas: int | None) -> None:
        """Creates the topic, or checks the one that exists."""
        topic, is_table = new.relation.topic, new.relation.kind == "table"
        if topic not in self.link.topics(internal=True):
            count = partitions or (self.link.describe(new.sources[0].topic).partition_count if new.sources else None)
            settings = {
                "cleanup.policy": "compact" if is_table else "delete",
                **(ANY_TIMESTAMP if new.is_query else {}),
            }
            self.link.create_topic(topic, count, replication_factor=replicas, settings=settings, exist_ok=True)
        _, starts, ends = run_blocking(self.link.client.offset_bounds(topic))
        if partitions not in (None, len(ends)):
            raise SqlError(f"topic {topic} exists with {len(ends)} partitions, not {partitions}")
        if not new.is_query or new.is_insert:
            return
        named = [definition for definition in self.catalog.definitions() if definition.relation.topic == topic]
        drop = (
            _drop_statements(sorted(named, key=lambda definition: not definition.is_insert))
            or f"DROP {new.relation.kind.upper()} {quote_if_needed(topic)}"
        )
        instead = f"choose another name or kafka_topic, or delete it: {drop} DELETE TOPIC"
        if not new.revision and starts != ends:
            raise SqlError(f"topic {topic} has records that this query did not write; {instead}")
        policy = topic_settings(self.link, topic).get("cleanup.policy")
        if policy is not None and ("compact" in policy) != is_table:
            raise SqlError(
                f"topic {topic} has cleanup.policy={policy}, so a {new.relation.kind} would lose rows; {instead}"
            )

    # --- INSERT

    def _insert(self, statement: parser.InsertValues | parser.InsertSelect, run: bool, names: Names) -> Outcome:
        relation = self._target(statement, names)
        select = statement.values if isinstance(statement, parser.InsertValues) else statement.query.select(names)
        with syntax.sql_errors(select), self.store.cursor() as db:
            if isinstance(statement, parser.InsertValues):
                selects = insert.values(db, select)
            else:
                sql, reads = names.batch_query(db, select)
                if reads or select.emit:
                    name = f"insert_{relation.name}_{zlib.crc32(' '.join(_words(statement.text)).encode()):08x}"
                    given = functools.partial(self._inserting, name, statement)
                    return self._define(name, statement.text, lambda old, names: old or given(names), given, run)
                selects = [f"SELECT row_number() OVER (), * FROM ({sql}\n)"]
            columns = insert.targets(relation, statement.columns, statement.text)
            codec = formats.Codec(self.link, relation)
            codec.check_subjects()
            sent = codec.send(None, insert.records(db, relation, columns, selects, statement.text))
        return Message(f"Inserted {sent} {'row' if sent == 1 else 'rows'} into {relation.name}")

    def _target(self, statement: parser.InsertValues | parser.InsertSelect, names: Names) -> Relation:
        relation = names.get(statement)
        for writer in self.catalog.writers_of_topic(relation.topic):
            if isinstance(writer, Connector) or writer.relation.kind == "table":
                own = writer.relation if isinstance(writer, Definition) else relation
                raise error_at(
                    f"{own.kind} {own.name} can be written only by its {writer.noun}", statement, statement.name
                )
        for definition in self.catalog.definitions():
            if definition.relation == relation and definition.read_only:
                raise error_at(f"{definition.name} is a SOURCE, which is read-only", statement, statement.name)
        if relation.topic.startswith((TOPIC, "__")):
            raise error_at(f"topic {relation.topic} is internal", statement, statement.name)
        return relation

    def _inserting(self, name: str, statement: parser.InsertSelect, names: Names) -> Definition:
        relation, given = self._target(statement, names), statement.query.options(self._defaults)
        if relation.kind == "table":
            raise error_at(
                "a query can insert only into a stream; use CREATE TABLE ... AS SELECT", statement, statement.name
            )
        columns = insert.targets(relation, statement.columns, statement.text, continuous=True)
        select = statement.query.select(names)
        found, types = zip(*plan_query(select, names, given, "stream").columns)
        wanted = [column.name for column in columns]
        if select.dialect == "ksqldb" and [*map(str.upper, found)] != [*map(str.upper, wanted)]:
            reason = f"the SELECT has the columns {', '.join(found)}, but {relation.name} has {', '.join(wanted)}"
            raise error_at(f"{reason}; in ksqlDB they must be the same", statement, statement.name)
        with self.store.cursor() as db:
            select = insert.continuous(db, relation, columns, select, types)
        return self._query(name, statement.text, relation, select, plan_query(select, names, given, "stream"))

    # --- DROP, PAUSE, RESUME and TERMINATE

    def _drop(self, statement: parser.Drop, names: Names) -> Message:
        name, old = statement.name, self.catalog.get(statement.name)
        if old is not None:
            relation = old.relation
            if old.is_insert or relation.kind != statement.kind:
                raise error_at(f"{name} is not a {statement.kind}; use {_drop_statements([old])}", statement, name)
        elif statement.delete_topic and name in names.topics and not name.startswith((TOPIC, "__")):
            # An undeclared topic is deleted only if its name matches exactly.
            relation = Relation(name, statement.kind, name, ())
        elif statement.if_exists:
            return Message(f"There is no {statement.kind} {name}")
        else:
            hint = "; DELETE TOPIC would delete its topic" if name in names.topics else ""
            raise error_at(f"no {statement.kind} {name} is defined{hint}", statement, name)

        def decide() -> None:
            users = self._users(relation, of_topic=statement.delete_topic)
            if statement.delete_topic:
                users += [
                    definition
                    for definition in self.catalog.definitions()
                    if definition.relation.topic == relation.topic
                    and definition not in users
                    and definition.name.lower() != name.lower()
                ]
            if users:
                raise error_at(f"{name} is in use; first {_drop_statements(users)}", statement, name)
            for connector in self.catalog.connectors():
                if self.context.is_used_by(connector, relation, deletes_topic=statement.delete_topic):
                    reason = f"{name} is in use; first DROP CONNECTOR {quote_if_needed(connector.name)}"
                    raise error_at(reason, statement, name)
            if statement.delete_topic and old is not None and old.read_only:
                raise error_at(f"{name} is a SOURCE, so its topic is not deleted", statement, name)

        decide()
        self._remove(name, old, decide)
        if statement.delete_topic:
            self.link.delete_topic(relation.topic, missing_ok=True)
            return Message(f"Dropped {statement.kind} {name} and topic {relation.topic}")
        return Message(f"Dropped {statement.kind} {name}")

    def _remove(self, name: str, old: Definition | None, decide: Callable[[], Definition | None]) -> None:
        """Leaves a declaration or nothing in its place. A query stops first, or it would recreate its topics."""
        self._stop_and_change(name, old, decide)
        if old is not None and old.is_query:
            worker.forget(self.link, old)

    def _stop_and_change(self, name: str, old: Definition | None, decide: Callable[[], Definition | None]) -> None:
        if old is None or not old.is_query:
            return self._change(name, old, decide)
        self.context.pause(old)
        try:
            self._change(name, old, decide)
        except SqlError:
            if _version(self.catalog.get(name)) == _version(old):
                self.catalog.set_paused(old, old.paused)
            raise

    def named_query(self, statement: parser.Statement, name: str) -> Definition:
        found = self.catalog.get(name)
        if found is None or not found.is_query:
            known = [definition.name for definition in self.catalog.definitions() if definition.is_query]
            raise error_at(f"there is no query {name}{options.suggest(name, known) if known else ''}", statement, name)
        return found

    def _control(self, statement: parser.Control) -> Outcome:
        queries = [definition for definition in self.catalog.definitions() if definition.is_query]
        if statement.name is not None:
            queries = [self.named_query(statement, statement.name)]
        for query in queries:
            if statement.action == "pause":
                self.context.pause(query)
            elif statement.action == "resume":
                self.context.resume(query)
            else:
                self._terminate(query)
        if statement.name is not None and statement.action != "terminate":
            return queries[0]
        return Message(f"{statement.action.capitalize()}d {', '.join(query.name for query in queries) or 'no query'}")

    def _terminate(self, query: Definition) -> None:
        """What the query has written remains as a declared stream or table."""
        rest = None if query.is_insert else Definition(query.name, "", query.relation)
        self._remove(query.name, query, lambda: rest)

    # --- SHOW, DESCRIBE and EXPLAIN

    def _show(self, statement: parser.Show) -> ResultTable:
        definitions = self.catalog.definitions()
        rows: Sequence[Sequence[Any]]
        if statement.what == "topics":
            columns = "topic, partitions INTEGER, replicas INTEGER"
            rows = sorted(
                (
                    topic["topic"],
                    len(topic["partitions"]),
                    max((len(it["replicas"]) for it in topic["partitions"]), default=0),
                )
                for topic in self.link.admin.run("metadata")["topics"]
                if statement.all or not (topic["internal"] or topic["topic"].startswith(TOPIC))
            )
        elif statement.what == "queries":
            columns = (
                "name, topic, state, worker, lag BIGINT, watermark TIMESTAMP, records_in BIGINT, records_out BIGINT, "
                "late BIGINT, bad BIGINT, state_size BIGINT, reason, waits_for, warning"
            )
            fields = [column.split()[0] for column in columns.split(", ")[2:]]
            statuses = [(it, status_of(self.context, it)) for it in definitions if it.is_query]
            rows = [
                (definition.name, definition.relation.topic, *(getattr(it, name) for name in fields))
                for definition, it in statuses
            ]
        else:
            columns = "name, topic, key_format, value_format, has_query BOOLEAN"
            rows = [
                (
                    definition.name,
                    definition.relation.topic,
                    definition.relation.key_format,
                    definition.relation.value_format,
                    definition.is_query,
                )
                for definition in definitions
                if f"{definition.relation.kind}s" == statement.what and not definition.is_insert
            ]
        return self.store.report(f"{statement.what.capitalize()}: {len(rows)}", columns, rows)

    def _describe(self, statement: parser.Describe, names: Names) -> ResultTable:
        relation, found = names.get(statement), self.catalog.get(statement.name)
        rows = []
        for column in (*relation.columns, *(relation.pseudocolumns if statement.extended else ())):
            roles = {
                "key": column.name in relation.key,
                "event time": column.name in (relation.timestamp, relation.event_time),
                "pseudocolumn": column not in relation.columns,
            }
            rows.append((*column, ", ".join(role for role, has in roles.items() if has) or None))
        title = (
            f"{relation.kind.capitalize()} {relation.name}{'' if found else ', not declared'}: topic {relation.topic}"
        )
        title += f", key_format {relation.key_format}, value_format {relation.value_format}"
        return self.store.report(title, "name, type, role", rows)

    def _explain(self, statement: parser.Explain, names: Names) -> ResultTable:
        target = statement.target
        rows: list[Sequence[Any]]
        if isinstance(target, parser.Query) and not target.emit:
            title, select = "Pull query", target.select(names)
            with syntax.sql_errors(select), self.store.cursor() as db:
                rows = [
                    (relation.name, "copy", "reads what is new in its topic into a local copy", "a row for each key")
                    if relation.kind == "table"
                    else (relation.name, "read", f"reads its whole topic: {', '.join(columns)}", "none after the query")
                    for relation, columns in names.batch_query(db, select)[1]
                ]
        else:
            if isinstance(target, parser.Query):
                title, select = "Push query", target.select(names)
                plan = plan_query(select, names, target.options(self._defaults), None)
            else:
                if isinstance(target, str):
                    definition = self.named_query(statement, target)
                elif isinstance(target, parser.Create):
                    definition = self._definition(target, names)
                else:
                    definition = self._inserting("", target, names)
                assert definition.select is not None
                title = f"Persistent query into {definition.relation.kind} {definition.relation.name}"
                select, plan = definition.select, definition.plan()
            rows = [*plan.explain(), *((None, "note", note, None) for note in plan.notes)]
        if select.rewritten:
            rows.append((None, "rewritten", _one_line(select.sql), None))
        return self.store.report(title, "stage, rule, does, state", rows)


class Names:
    """Finds the streams and tables of one statement: the declared ones, and then topics."""

    def __init__(self, session: Session, variables: Mapping[str, Any], query: Definition | None = None) -> None:
        """`query` is the one that the statement names. It may have met other values than a sample shows now."""
        self._session = session
        self._known = {source.name: dict(source.columns) for source in query.sources} if query else {}
        self._variables = variables
        self._discovered: dict[str, Relation] = {}

    @functools.cached_property
    def topics(self) -> list[str]:
        return self._session.link.topics(internal=True)

    def topic(self, name: str) -> str | None:
        """The topic of this name, or else the only one whose name differs in case."""
        found = [name] if name in self.topics else [topic for topic in self.topics if topic.lower() == name.lower()]
        if len(found) > 1:
            raise SqlError(f"{name} could mean topic {' or '.join(found)}; write its name exactly")
        return found[0] if found else None

    def __call__(self, name: str) -> Relation | None:
        definition = self._session.catalog.get(name)
        if definition is not None and not definition.is_insert:
            return definition.relation
        if (topic := self.topic(name)) is None:
            return None
        if topic.lower() not in self._discovered:
            self._discovered[topic.lower()] = self._with_known_types(discover(self._session.link, topic, warn=warn))
        relation = self._discovered[topic.lower()]
        if relation.topic != topic:
            raise SqlError(f"SQL cannot distinguish topic {topic} from {relation.topic}; declare one with another name")
        return relation

    def is_sampled(self, relation: Relation) -> bool:
        """Whether it is an undeclared topic of JSON."""
        return relation.value_format == "json" and self._discovered.get(relation.topic.lower()) == relation

    def widen(self, relation: Relation, values: Iterable[bytes]) -> None:
        """Raises _WidenedError if an undeclared topic needs wider types for these values, and has them from now on."""
        if self.is_sampled(relation) and (wider := widened(relation, values, self._session.link)) != relation:
            self._discovered[relation.topic.lower()] = wider
            raise _WidenedError

    def _with_known_types(self, found: Relation) -> Relation:
        def choose(name: str, type: str) -> Column:
            had = self._known.get(found.name, {}).get(name, type)
            return Column(name, had if _is_same_kind(had, type) and not widening.widens(had, type) else type)

        return dataclasses.replace(found, columns=tuple(choose(*column) for column in found.columns))

    def get(self, statement: parser.Describe | parser.InsertValues | parser.InsertSelect) -> Relation:
        relation = self(statement.name)
        if relation is None:
            raise error_at(f"there is no stream, table or topic {statement.name}", statement, statement.name)
        return relation

    def batch_query(self, db: database.Connection, select: Select) -> tuple[str, list[tuple[Relation, list[str]]]]:
        """Also gives DuckDB the caller's data frames that the SELECT names."""

        def lookup(name: str) -> Relation | None:
            relation = self(name)
            if relation is None and hasattr(type(self._variables.get(name)), "__arrow_c_stream__"):
                db.register(name, Arrow(self._variables[name]))
            return relation

        try:
            return batch_query(db, select, lookup)
        except SqlError:
            # DuckDB has no syntax tree for a PIVOT that finds its columns in the data.
            found = tokens.scan(select.sql)
            if not any(token.word == "PIVOT" for token in found):
                raise
        names = {name.name for before, name in zip(found, found[1:]) if before.word in ("PIVOT", "FROM", "JOIN")}
        relations = dict.fromkeys(filter(None, map(lookup, sorted(names - {""}))))
        return select.sql, [(relation, [name for name, _ in relation.columns]) for relation in relations]


class _StoredNames(Names):
    """Finds streams and tables as a stored query has them, if they have only gained columns or wider types since.

    Anybody may have stored the query. So it must have each column that `text` names without a table, or else that name
    could mean an alias. Likewise, it must have each column that hides a pseudocolumn.
    """

    def __init__(self, session: Session, query: Definition, text: str) -> None:
        super().__init__(session, {})
        found = tokens.scan(text)
        named = {token.name.lower() for before, token in zip(found, found[1:]) if before.word not in (".", "AS")}
        self._stored: dict[str, tuple[Relation, set[str]]] = {query.relation.name: (query.relation, set())}
        self._stored |= {source.name: (source, {*named, *PSEUDOCOLUMNS}) for source in query.sources}

    def __call__(self, name: str) -> Relation | None:
        found = super().__call__(name)
        if found is None or found.name not in self._stored:
            return found
        stored, needed = self._stored[found.name]
        had, has = dict(stored.columns), dict(found.columns)
        kept = {name: getattr(stored, name) for name in ("columns", "inferred", "is_legacy")}
        is_same = dataclasses.replace(found, **kept) == stored
        has_all = all(column in has and _is_same_kind(type, has[column]) for column, type in had.items())
        return stored if is_same and has_all and needed.isdisjoint(map(str.lower, has.keys() - had)) else found


class _WidenedError(Exception):
    """A pull query must start again, because an undeclared topic needs wider types."""


def _key_format(result: Relation, plan: Plan) -> Format:
    """The default for a query. A key is written like that of the first source with key columns, if both are numbers or
    both are not. So equal keys stay in equal partitions."""
    has_number = result.has_number_key or (plan.unnamed_key is not None and is_number(plan.unnamed_key.type))
    keyed = next((source.relation for source in plan.sources if source.relation.key), None)
    if keyed is not None and keyed.has_number_key == has_number and keyed.key_format in ("kafka", "json"):
        return keyed.key_format
    return "json" if has_number else "kafka"


def _with_key_format_of(old: Definition, new: Definition, statement: parser.Create) -> Definition:
    """A statement without a key_format does not change how the keys that its topic already has are read."""
    if "key_format" in statement.given or old.relation.topic != new.relation.topic:
        return new
    is_alike = (old.is_query and new.is_query) or (old.relation.has_number_key and new.relation.has_number_key)
    if not is_alike or not {old.relation.key_format, new.relation.key_format} <= {"kafka", "json"}:
        return new
    if old.relation.dialect != "duckdb" or new.relation.dialect != "duckdb":
        return new
    return dataclasses.replace(new, relation=dataclasses.replace(new.relation, key_format=old.relation.key_format))


def _used_relations(query: Definition) -> tuple[Relation, ...]:
    """Returns the streams and tables that a query reads or inserts into."""
    return (*query.sources, query.relation) if query.is_insert else query.sources


def _is_same_kind(first: str, second: str) -> bool:
    return widening.follows(first, second) or widening.follows(second, first)


def error_at(reason: str, statement: parser.Statement, name: str) -> SqlError:
    """An error that points to a name."""
    return SqlError(
        reason, statement.text, next((token.at for token in tokens.scan(statement.text) if token.name == name), None)
    )


def _words(text: str) -> list[str]:
    return [token.text for token in tokens.scan(text)]


def _one_line(sql: str) -> str:
    return "".join(f" {token.text}" if token.gap else token.text for token in tokens.scan(sql)).strip()


def _version(definition: Definition | None) -> tuple[str, str, int] | None:
    """Two statements may make the same revision of a query, but not with the same text."""
    return None if definition is None else (definition.id, definition.text, definition.revision)


def _drop_statements(definitions: Sequence[Definition]) -> str:
    """The statements that remove these definitions."""
    verbs = ["TERMINATE" if it.is_insert else f"DROP {it.relation.kind.upper()}" for it in definitions]
    return " and ".join(f"{verb} {quote_if_needed(it.name)}" for verb, it in zip(verbs, definitions))
