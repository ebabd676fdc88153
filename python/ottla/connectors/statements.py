"""Creates, replaces, recopies, drops and waits for connectors. SQL, Python and the commands all come here."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import logging
import math
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla.connectors import options, postgres, recomputing, selection, sink, sink_topics
from ottla.connectors.endpoint import Endpoint, explained
from ottla.connectors.run import table_text
from ottla.connectors.task import ConnectorTask
from ottla.errors import Error, SqlError, TimedOutError
from ottla.sql.context import Context
from ottla.sql.database import quote_if_needed
from ottla.sql.dialects.options import suggest
from ottla.sql.model import Recopy, Relation, Selection, SourceTable
from ottla.sql.pull import warn
from ottla.sql.runtime import snapshot, worker
from ottla.sql.runtime.catalog import Connector, Definition
from ottla.sql.runtime.feed import identity_of, start_offsets
from ottla.sql.runtime.task import dead_letter_topic
from ottla.sql.serialization.discovery import latest_schema

_REPLACE = "--replace, replace=True or CREATE OR REPLACE"
_REFRESH_SECONDS = 0.1  # between two reads of the catalog in `wait`
_START_SECONDS = 3  # in which a process notices that its connector is resumed

_log = logging.getLogger("ottla.sql")


def named(context: Context, name: str) -> Connector:
    if (found := context.catalog.connector(name)) is None:
        known = [connector.name for connector in context.catalog.connectors()]
        raise SqlError(f"there is no connector {name}{suggest(name, known) if known else ''}")
    return found


def parse(kind: str, name: str | None, given: Mapping[str, Any]) -> tuple[Connector, Endpoint | None, str | None]:
    """Returns the definition, the endpoint of its URL, and the name of what a sink reads. It sends no request."""
    options.check_no_urls(kind, name, given)
    given = options.convert(kind, given)
    try:
        endpoint = Endpoint.of(kind, given["url"]) if "url" in given else None
    except ValueError as error:
        raise SqlError(str(error)) from None
    return options.define(kind, name, given, endpoint), endpoint, ", ".join(given.get("source", ())) or None


def create(
    context: Context,
    kind: str,
    name: str | None,
    given: Mapping[str, Any],
    lookup: Callable[[str], Relation | None],
    *,
    if_exists: str,
    run: bool,
) -> Connector:
    """Stores a connector, and with `run` starts it here if it has a URL or a function.

    if_exists   "refuse", "keep", "replace", or "continue", which replaces it only if that loses nothing
    """
    new, endpoint, source = parse(kind, name, given)
    old = context.catalog.connector(new.name)
    if old is not None and if_exists == "refuse":
        raise SqlError(f"connector {old.name} already exists; use CREATE OR REPLACE, or DROP it first")
    if old is not None and if_exists != "keep" and given.get("prefix") is None:
        _check_prefix(old, new)
    if old is None:
        new = new if source is None else _with_sources(context, new, lookup, source)
        _store(context, new, endpoint)
    elif if_exists == "keep" and not _means_the_same(old, new, source):
        warn(f"connector {old.name} exists with a different definition, so this program does not run it")
        return old
    else:
        new = _continuing(old, new, source, may_differ=if_exists == "replace")
        if new.options.topics != old.options.topics:
            new = dataclasses.replace(new, sources=_listed(new, lookup))
        new = _revise(context, old, new, endpoint)
    if endpoint is not None:
        _, before = context.endpoints.get(new.id, (new, endpoint))
        context.endpoints[new.id] = new, endpoint
        if run:
            if restart := before != endpoint:  # the definition does not show another function or password
                worker.fence(context.link, new)
            make_task = functools.partial(ConnectorTask, resolve=lambda _: endpoint)
            context.local_worker().start(new, make_task=make_task, restart=restart)
    return new


def _with_sources(context: Context, new: Connector, lookup: Callable[[str], Relation | None], name: str) -> Connector:
    link, start = context.link, new.options.start
    if not new.has_many_topics:
        relation = _source(new, lookup, name)
        starts = start_offsets(link, relation.topic, start)
        if new.options.tasks > len(starts):
            raise SqlError(f"tasks = {new.options.tasks} needs as many partitions, but {name} has {len(starts)}")
        return dataclasses.replace(new, sources=(relation,), starts={relation.name: starts})
    new, topics = dataclasses.replace(new, sources=_listed(new, lookup)), link.describe_all()
    if text := sink_topics.unmatched(new, topics):
        warn(f"connector {new.name}: {text}")
    keys = {
        topic: worker.start_key(topic, identity_of(link, topic, found.id))
        for topic, found in topics.items()
        if start != "earliest" and new.reads(topic)
    }
    return dataclasses.replace(new, starts={key: start_offsets(link, topic, start) for topic, key in keys.items()})


def _listed(new: Connector, lookup: Callable[[str], Relation | None]) -> tuple[Relation, ...]:
    """The streams and tables that a sink of many topics names."""
    by_topic: dict[str, Relation] = {}
    for relation in (_source(new, lookup, name) for name in new.options.topics if name not in new.patterns):
        if (other := by_topic.setdefault(relation.topic, relation)) != relation:
            raise SqlError(f"{other.name} and {relation.name} both read topic {other.topic}; list only one of them")
    return tuple(by_topic.values())


def _source(new: Connector, lookup: Callable[[str], Relation | None], name: str) -> Relation:
    if (relation := lookup(name)) is None:
        raise SqlError(f"there is no stream, table or topic {name}")
    sink_topics.check_relation(relation)
    if relation.topic == dead_letter_topic(new):
        raise SqlError(f"connector {new.name} cannot read its own dead letters")
    return relation


def _continuing(old: Connector, new: Connector, source: str | None, *, may_differ: bool) -> Connector:
    """The new definition with the identity and the position of the old one."""
    instead = f"choose another name, or first run DROP CONNECTOR {quote_if_needed(old.name)}"
    is_other = not old.has_many_topics and any(it.name.lower() != (source or "").lower() for it in old.sources)
    if old.kind != new.kind or old.has_many_topics != new.has_many_topics or is_other:
        raise SqlError(f"connector {old.name} is a {describe(old)}; {instead}")
    for option in ("tasks", "start"):
        if (before := getattr(old.options, option)) != getattr(new.options, option):
            raise SqlError(f"connector {old.name} has {option} = {before}, and that cannot change; {instead}")
    recopies = {(table.schema, table.name): table.recopies for table in old.tables}
    new = new.with_joined(_still_selected(old, new))
    lost = _loses_tables(old, new)
    is_elsewhere = (old.connection, old.location, old.options.table) != (None, new.location, new.options.table)
    is_elsewhere |= old.options.schema != new.options.schema
    loses_topics = not set(old.options.topics) <= set(new.options.topics)
    if not may_differ and (lost or loses_topics or (is_elsewhere and new.connection is None)):
        raise SqlError(
            f"connector {old.name} is a {describe(old)}; choose another name, or replace it and keep its position: "
            + _REPLACE
        )
    kept_options = set(_protective_options(new))
    forgotten = [option for option in _protective_options(old) if option not in kept_options]
    if forgotten and not may_differ:  # a forgotten exclude would publish a secret
        raise SqlError(f"connector {old.name} has the option {forgotten[0]}; repeat it, or remove it with {_REPLACE}")
    tables = tuple(dataclasses.replace(it, recopies=recopies.get((it.schema, it.name), 0)) for it in new.tables)
    kept = {name: getattr(old, name) for name in ("name", "id", "revision", "paused", "sources", "starts", "recopies")}
    return dataclasses.replace(new, tables=tables, **kept)


def _check_prefix(old: Connector, new: Connector) -> None:
    """The default prefix depends on the URL, but another URL or a connection must not start all topics anew."""
    if old.selection and new.selection and old.selection.prefix != new.selection.prefix:
        raise SqlError(f"connector {old.name} has the prefix '{old.selection.prefix}'; repeat it, or set another")


def _still_selected(old: Connector, new: Connector) -> list[SourceTable]:
    """The old tables that only the patterns of the new definition select."""
    if (chosen := new.selection) is None:
        return []
    named = {(table.schema, table.name) for table in new.tables}
    others = [(it.schema, it.name) for it in old.tables if (it.schema, it.name) not in named]
    return [selection.derive(chosen, *path) for path in others if selection.selects(chosen, *path)]


def _loses_tables(old: Connector, new: Connector) -> bool:
    """A pattern's table is also lost if it gets another topic, but not if the user has excluded it."""
    before, after = old.selection or Selection(), new.selection or Selection()
    if selection.ALL not in after.patterns and not set(before.patterns) <= set(after.patterns):
        return True
    kept = {(table.schema, table.name): table for table in new.tables}
    for table in old.tables:
        if (now := kept.get((table.schema, table.name))) is None:
            if not table.joined or selection.selects(before, table.schema, table.name):
                if not selection.is_excluded(after, table.schema, table.name):
                    return True
        elif now.topic != table.topic and (now.joined or table.joined):
            return True
    return False


def _protective_options(connector: Connector) -> Iterator[str]:
    """Those that running the same command again must repeat."""
    chosen = connector.selection or Selection()
    for table in chosen.rules if connector.selection else connector.tables:
        name = selection.text((table.schema, table.name)) if table.schema else table.topic
        for option, columns in {"exclude": table.exclude, "rename": table.rename, "types": dict(table.types)}.items():
            yield from (f"{option} for {name}.{column}" for column in columns)
    yield from (f"exclude_tables for {selection.text(pattern)}" for pattern in chosen.excluded)
    if connector.options.publication is not None:
        yield "publication"


def _means_the_same(old: Connector, new: Connector, source: str | None) -> bool:
    with contextlib.suppress(SqlError):
        return _continuing(old, new, source, may_differ=True) == old
    return False


def describe(connector: Connector) -> str:
    place = connector.location or f"connection {connector.connection}"
    if connector.kind == "source":
        chosen = connector.selection or Selection()
        topics = [table.topic for table in connector.tables if not table.joined]
        topics += [chosen.prefix + selection.text(pattern).replace(".", "_") for pattern in chosen.patterns]
        return f"source from {place} into {', '.join(topics)}"
    table = f", table {'.'.join(connector.options.table)}" if connector.options.table else ""
    schema = f", schema {connector.options.schema}" if connector.options.schema else ""
    names = connector.options.topics or [source.name for source in connector.sources]
    return f"sink from {', '.join(names)} into {place}{table}{schema}"


@contextlib.contextmanager
def _driver(connector: Connector, endpoint: Endpoint) -> Iterator[Any]:
    """Gives the driver, and turns its errors into a SqlError without secrets."""
    driver = endpoint.driver(connector.kind)
    try:
        yield driver
    except Error:
        raise
    except Exception as error:
        raise SqlError(str(explained(error, endpoint, driver))) from None


def _check(context: Context, new: Connector, endpoint: Endpoint | None) -> None:
    """Refuses a connector that could not work, before anything has changed."""
    if endpoint is None:
        return
    with _driver(new, endpoint) as driver:
        if new.kind == "sink":
            return sink.check(context.link, context.catalog, new, endpoint, driver)
        for warning in driver.check(context.link, context.catalog, new, endpoint):
            warn(f"connector {new.name}: {endpoint.scrub(warning)}")


def _change(context: Context, old: Connector | None, new: Connector | None) -> None:
    """Changes the catalog, unless another statement has changed this connector, or has taken its name or topics."""
    catalog, name = context.catalog, (new or old).name  # type: ignore[union-attr]

    def decide() -> Connector | None:
        found = catalog.connector(name)
        if not any(found is it or (found and found.is_exactly(it)) for it in (old, new)):
            raise SqlError(f"another statement changed connector {name} concurrently")
        if new is not None:
            _check_conflicts(context, new)
        return new

    catalog.change_connector(name, decide)


def _check_conflicts(context: Context, new: Connector) -> None:
    if (query := context.catalog.get(new.name)) is not None and query.is_query:
        raise SqlError(f"a query is named {new.name}; choose another name for the connector")
    for table in new.with_joined(()).tables:  # the task leaves out a pattern's table whose topic is taken
        for other in context.catalog.writers_of_topic(table.topic):
            if other.id != new.id:
                raise SqlError(f"{other.noun} {other.name} already writes topic {table.topic}; set a prefix")


def _store(context: Context, new: Connector, endpoint: Endpoint | None) -> None:
    link = context.link
    _check_conflicts(context, new)
    _check(context, new, endpoint)
    tasks = range(new.options.tasks)
    positions = [sink.first_position(link, new, index) if new.kind == "sink" else None for index in tasks]
    try:
        snapshot.create(link, new, [snapshot.Entry(0, {}, state=position) for position in positions])
        _change(context, None, new)
    except BaseException:
        catalog = context.catalog
        catalog.change_connector(new.name, lambda: catalog.connector(new.name))  # ends a commit of unknown outcome
        if catalog.current(new) is None:
            worker.forget(link, new, keeps_group=True)
        raise


def _revise(context: Context, old: Connector, new: Connector, endpoint: Endpoint | None) -> Connector:
    """Running a connector again also resumes it, if an error has paused it."""
    paused = _is_paused_by_user(context, old)
    if new == old and not _has_paused_tables(context, old):
        if paused != old.paused:
            context.resume(old)
        return dataclasses.replace(old, paused=paused)
    is_changed, new = new != old, dataclasses.replace(new, revision=old.revision + 1, paused=paused)
    if new.kind == "source" and is_changed:  # a sink's target may have files by now, and its task checks it
        _check(context, new, endpoint)
    _change(context, old, new)
    worker.fence(context.link, old)
    return new


def _is_paused_by_user(context: Context, connector: Connector) -> bool:
    tasks = worker.task_statuses(context.catalog, connector, context.local)
    return connector.paused and not any(task.state == "paused" for task in tasks)


def _has_paused_tables(context: Context, connector: Connector) -> bool:
    tasks = worker.task_statuses(context.catalog, connector, context.local)
    return any(task.table_counts.get("paused") for task in tasks)


def resume(context: Context, old: Connector) -> None:
    """A new revision restarts the tasks, which then try their paused tables again."""
    if _has_paused_tables(context, old):
        _change(context, old, dataclasses.replace(old, revision=old.revision + 1, paused=False))
        worker.fence(context.link, old)
        if context.local is not None:
            context.local.wake()
    else:
        context.resume(old)
    if old.paused:
        _await_start(context, old)


def _is_stopped(context: Context, connector: Connector) -> bool:
    return any(task.state == "stopped" for task in worker.task_statuses(context.catalog, connector, context.local))


def _await_start(context: Context, connector: Connector) -> None:
    """The process of a paused connector reports nothing, so until it has started the task, it seems to be absent."""
    for _ in worker.attempts(monotonic() + _START_SECONDS):
        context.catalog.refresh()
        if not _is_stopped(context, context.catalog.current(connector) or connector):
            return


def recopy(context: Context, old: Connector, table: str | None, *, deletes_topic: bool) -> Connector:
    may_have_process = old.paused or not _is_stopped(context, old)
    new = (_recopy_sink if old.kind == "sink" else _recopy_source)(context, old, table, deletes_topic=deletes_topic)
    if may_have_process:
        _await_start(context, new)
    return new


def _recopy_source(context: Context, old: Connector, table: str | None, *, deletes_topic: bool) -> Connector:
    if not old.reads_database:
        raise SqlError(f"connector {old.name} is a {describe(old)}; a source of files cannot recopy")
    chosen = [it for it in old.tables if it.topic == table]  # messages name the topic, which may be another's name
    chosen = chosen or [it for it in old.tables if table in (None, it.name, f"{it.schema}.{it.name}", it.topic.lower())]
    if not chosen:
        raise SqlError(
            f"connector {old.name} has no table {table}{suggest(table or '', (it.name for it in old.tables))}"
        )
    if deletes_topic:
        gone = _topics_of_gone_tables(context, old)
        chosen = [it for it in chosen if table is not None or it.topic not in gone]
        _delete_topics(context, old, [it.topic for it in chosen], gone)
    tables = tuple(dataclasses.replace(it, recopies=it.recopies + (it in chosen)) for it in old.tables)
    new = dataclasses.replace(old, tables=tables, revision=old.revision + 1, paused=False)
    _change(context, old, new)
    worker.fence(context.link, old)
    return new


def _recopy_sink(context: Context, old: Connector, table: str | None, *, deletes_topic: bool) -> Connector:
    if deletes_topic:
        raise SqlError(f"connector {old.name} is a sink, which deletes no topic; leave out DELETE TOPIC")
    if old.splits_topics:
        raise SqlError(
            f"the {old.options.tasks} tasks of connector {old.name} share one target, so it cannot recopy; delete its "
            "target, drop the connector and create it again"
        )
    topic = ""
    if table is not None:
        names = {it.name: it.topic for it in old.sources} | {it: it for it in context.link.topics() if old.reads(it)}
        if not (topic := names.get(table) or {name.lower(): it for name, it in names.items()}.get(table.lower(), "")):
            raise SqlError(f"connector {old.name} has no table {table}{suggest(table, names)}")
    return _ask_to_recopy(context, old, {topic: ""}, paused=False)


def _ask_to_recopy(
    context: Context, old: Connector, deleted: Mapping[str, str], *, paused: bool, gone: Collection[str] = ()
) -> Connector:
    """`deleted` has the fields of a `Recopy`: by topic, the id of the one that is about to be deleted."""
    revision = old.revision + 1
    kept = [it for it in old.recopies if it.topic not in deleted and "" not in deleted]
    recopies = (*kept, *(Recopy(topic, revision, id, topic in gone) for topic, id in deleted.items()))
    new = dataclasses.replace(old, recopies=recopies, revision=revision, paused=paused)
    _change(context, old, new)
    worker.fence(context.link, old)
    if context.local is not None:
        context.local.wake()
    return new


def _topics_of_gone_tables(context: Context, source: Connector) -> set[str]:
    """Those whose tables the database no longer had when the source last looked."""
    tasks = worker.task_statuses(context.catalog, source, context.local)
    return {topic for task in tasks for _, _, why, topic in task.tables if topic and why.startswith(postgres.GONE)}


def _delete_topics(context: Context, source: Connector, own: list[str], gone: set[str]) -> None:
    """Deletes them with their declarations and their subjects. Their queries and sinks start from nothing.

    gone   topics that no copy will fill again, so their sinks keep their targets
    """
    catalog, link = context.catalog, context.link
    queries = recomputing.readers(catalog, own)
    recomputing.check(link, queries, own, gone)
    topics = [*own, *(query.relation.topic for query in queries)]
    sinks = [it for it in catalog.connectors() if not it.splits_topics and any(map(it.reads, topics))]
    others = (job for job in catalog.connectors() if job not in sinks)
    if users := [job for job in others if any(it.topic in topics for it in job.sources)]:
        names = " and ".join(f"{job.noun} {job.name}" for job in users)
        raise SqlError(f"the topic cannot be deleted while it is in use; first drop {names}")
    context.pause(source)
    for query in queries:
        context.pause(query)
    ids = {topic: found.id for topic, found in link.describe_all().items()}
    for reader in sinks:
        if deleted := {it: ids.get(it, "missing") for it in topics if reader.reads(it)}:
            _ask_to_recopy(context, reader, deleted, paused=_is_paused_by_user(context, reader), gone=gone)
    for definition in catalog.definitions():
        if definition.relation.topic in topics and not definition.is_query:
            catalog.change(definition.name, lambda: None)
    for query in queries:
        recomputing.mark(context, query)
    for topic in topics:
        link.delete_topic(topic, missing_ok=True)
        if latest_schema(link, f"{topic}-value") is not None:
            link.subject(f"{topic}-value").delete()


def drop(context: Context, old: Connector, endpoint: Endpoint | None = None) -> str:
    """Its topics and its target stay. Returns a message, which says what is left to do if the URL is not known here."""
    known, own = context.endpoints.get(old.id, (None, None))
    endpoint = endpoint or (own if known is not None and known.location == old.location else None)
    context.pause(old)
    if old.kind == "source" and endpoint is not None:  # first, so that the statement can be repeated if this fails
        with _driver(old, endpoint) as driver:
            driver.drop(old, endpoint)
    _change(context, old, None)
    worker.forget(context.link, old)
    context.endpoints.pop(old.id, None)
    if endpoint is None and old.reads_database:
        return (
            f"Dropped connector {old.name}. Its replication slot keeps all new WAL until you run this in its database: "
            + postgres.drop_statements(old)
        )
    return f"Dropped connector {old.name}"


def drop_slots(context: Context) -> None:
    """For a cluster that is being deleted. A slot that outlives it would fill the database's disk."""
    for source, endpoint in context.endpoints.values():
        if source.kind == "source":
            try:
                with _driver(source, endpoint) as driver:
                    driver.drop(source, endpoint)
            except SqlError as error:
                _log.warning("%s; to free its WAL, run: %s", error.reason, postgres.drop_statements(source))


def wait_for_queries(context: Context, connector: Connector, deadline: float) -> None:
    """Waits for the queries that lead to a sink."""
    context.flush()
    context.catalog.refresh()
    for query in feeding(context, connector):
        left = None if deadline == math.inf else max(0, deadline - monotonic())
        context.warn_of_dead_letters(worker.wait(context.link, context.catalog, query, left, context.local))


def feeding(context: Context, connector: Connector) -> list[Definition]:
    """The queries that write a topic of this sink."""
    return [it for it in context.catalog.definitions() if it.is_query and connector.reads(it.relation.topic)]


def wait(
    context: Context, connector: Connector, timeout: float | None, on_wait: Callable[[], None] | None = None
) -> None:
    """Waits until it has copied all that exists now. A sink first waits for the queries that lead to it."""
    deadline = monotonic() + (math.inf if timeout is None else timeout)
    link, catalog = context.link, context.catalog
    wait_for_queries(context, connector, deadline)
    request = catalog.request_wait(connector)
    if context.local is not None:
        context.local.wake()
    for _ in worker.attempts(deadline, on_wait):
        catalog.refresh(age_max=_REFRESH_SECONDS)
        if (current := catalog.current(connector)) is None:
            raise Error(ErrorCode.INVALID_STATE, f"connector {connector.name} was dropped")
        tasks = worker.task_statuses(catalog, current, context.local)
        if all(task.answered >= request for task in tasks):
            if not any(task.table_counts.get("recovering") for task in tasks):
                break
            time.sleep(_REFRESH_SECONDS)
            request = catalog.request_wait(connector)
        worker.check_not_paused(current, tasks)
    else:
        now = context.status(connector)
        cause = (
            now.reason
            or _tables_text(now.tables, "recovering")
            or now.progress
            or f"it is {now.state}, with a lag of {now.lag}"
        )
        raise TimedOutError(
            ErrorCode.TIMED_OUT, f"connector {connector.name} has not caught up: {cause}", retriable=True
        )
    topics = [table.topic for table in current.tables] + [dead_letter_topic(connector)]
    if existing := sorted(set(topics) & set(link.topics())):
        worker.wait_until_stable(link, existing, deadline + _REFRESH_SECONDS)
    context.warn_of_dead_letters([current])
    if paused := _tables_text([table for task in tasks for table in task.tables], "paused"):
        raise Error(ErrorCode.INVALID_STATE, f"connector {connector.name}: {paused}")
    if current.has_many_topics and not any(map(current.reads, link.topics())):
        raise Error(ErrorCode.INVALID_STATE, f"connector {connector.name}: {sink_topics.unmatched(current, ())}")


def _tables_text(tables: list[list[str]], state: str) -> str:
    """Describes the first table in this state, and names the others."""
    found = {table[0]: table for table in tables if table[1] == state}
    if not found:
        return ""
    first, *others = found
    return table_text(*found[first][:3]) + (f". Also {state}: {', '.join(others)}" if others else "")
