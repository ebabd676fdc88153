"""Finds the connectors that lead from a database to a target, and the tables that they copy."""

from __future__ import annotations

import collections
import re
from collections.abc import Collection, Iterator, Sequence

from ottla.connectors import statements
from ottla.connectors.endpoint import Endpoint
from ottla.connectors.postgres import slot_of
from ottla.connectors.postgres.tables import name_of
from ottla.connectors.verification.comparison import Pair
from ottla.connectors.verification.result import TableVerification
from ottla.errors import SqlError
from ottla.sql.context import Context
from ottla.sql.dialects.options import suggest
from ottla.sql.model import SourceTable
from ottla.sql.runtime.catalog import Connector

_LISTED_MAX = 10  # names in one message


def find_sources(context: Context, endpoint: Endpoint, slots: Collection[str]) -> list[Connector]:
    """A source is known by its slot, because it may reach the database by another URL, or by a workers' connection."""
    found = [
        it
        for it in context.catalog.connectors()
        if it.kind == "source" and (slot_of(it) in slots or _place(it.location) == _place(endpoint.location))
    ]
    if not found:
        raise SqlError(f"no source reads {endpoint.location}; SHOW CONNECTORS lists the connectors")
    return found


def find_pairs(context: Context, sources: Sequence[Connector], target: Endpoint, sink_name: str | None) -> list[Pair]:
    """Without a name, it takes the sinks that have this location, or else those of a workers' connection."""
    tables = [(source, table) for source in sources for table in source.tables]

    def pairs(sinks: Sequence[Connector]) -> list[Pair]:
        return [
            Pair(source, table, sink, endpoint, name_of(table))
            for source, table in tables
            for sink in sinks
            if sink.reads(table.topic) and (endpoint := _endpoint(target, sink, table.topic))
        ]

    sinks = [it for it in context.catalog.connectors() if it.kind == "sink"]
    if sink_name is not None:
        sink = statements.named(context, sink_name)
        if not (found := pairs([sink])):
            raise SqlError(
                f"connector {sink.name} copies no table of this database into {target.location}; it is a "
                + statements.describe(sink)
            )
    elif not (found := pairs([it for it in sinks if it.connection is None])):
        found = pairs([it for it in sinks if it.connection is not None])
        if len({it.sink.connection for it in found}) > 1:
            names = listed(sorted({it.sink.name for it in found}))
            raise SqlError(f"the sinks {names} use several connections; choose the one for {target.location}: --sink")
    if not found:
        names = listed([it.name for it in sources])
        raise SqlError(f"no sink copies a topic of source {names} into {target.location}; see SHOW CONNECTORS")
    copies = collections.Counter(it.name for it in found)
    return [it._replace(name=f"{it.name} ({it.sink.name})") if copies[it.name] > 1 else it for it in found]


def _place(location: str) -> str:
    """A location without its user."""
    return re.sub("://[^/]*@", "://", location)


def _endpoint(target: Endpoint, sink: Connector, topic: str) -> Endpoint | None:
    """Where the sink writes this topic, or None if that is outside the target.

    For a sink of the workers, the target is taken to be the URL of its connection.
    """
    given, own = _place(target.location), _place(sink.location)
    if target.system == "postgresql":
        return target if sink.connection is not None or own == given else None
    if sink.connection is not None:
        path = sink.options.path or (None if sink.has_many_topics else topic)
        return (target.below(path) if path else target).for_topic(sink, topic)
    own += f"/{topic}" if sink.has_many_topics else ""
    if own == given:
        return target
    return target.below(own.removeprefix(f"{given}/")) if own.startswith(f"{given}/") else None


def select(
    context: Context, sources: Sequence[Connector], pairs: Sequence[Pair], names: Sequence[str]
) -> tuple[list[Pair], list[TableVerification], list[str]]:
    """Returns the pairs of the named tables or of all, the results of those that have no pair, and notes."""
    reasons = dict(it for source in sources for it in _left_out(context, source))
    copied, paired = {it.table.topic for it in pairs}, {name_of(it.table) for it in pairs}
    reasons = {name: reason for name, reason in reasons.items() if name not in paired}  # its comparison says why
    others = [table for source in sources for table in source.tables if table.topic not in copied]
    if not names:
        unread = [name_of(it) for it in others if name_of(it) not in reasons]
        notes = (
            [f"tables not compared, because no sink copies them into this target: {listed(unread)}"] if unread else []
        )
        if not any(it.sink.has_many_topics for it in pairs):  # then nobody expects those tables in this target
            return list(pairs), [], notes + [f"{name}: {reason}" for name, reason in reasons.items()]
        return list(pairs), [TableVerification(name, "undecided", notes=(it,)) for name, it in reasons.items()], notes
    skipped = []
    for name in names:
        if any(name in _names(it.table) for it in pairs):
            continue
        reason = reasons.get(name.removeprefix("public."))
        if reason is None and not any(name in _names(it) for it in others):
            known = [name_of(table) for source in sources for table in source.tables]
            raise SqlError(f"no source of this database has a table {name}{suggest(name, known)}")
        reason = reason or "not compared: no sink copies it into this target"
        skipped.append(TableVerification(name, "undecided", notes=(reason,)))
    return [it for it in pairs if set(names) & _names(it.table)], skipped, []


def _left_out(context: Context, source: Connector) -> Iterator[tuple[str, str]]:
    status = context.status(source)
    tables = [(name, reason) for name, state, reason, _ in status.tables if state == "left_out"]
    for name, reason in tables:
        yield name, f"not compared: source {source.name} leaves it out: {reason}"
    if more := status.table_counts.get("left_out", 0) - len(tables):
        yield f"({more} more)", f"not compared: source {source.name} leaves out more tables than its status lists"


def _names(table: SourceTable) -> set[str]:
    return {name_of(table), f"{table.schema}.{table.name}", table.topic}


def listed(names: Sequence[str]) -> str:
    more = len(names) - _LISTED_MAX
    return ", ".join(names[:_LISTED_MAX]) + (f" and {more} more" if more > 0 else "")
