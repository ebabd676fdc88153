"""Computes queries again after RECOPY ... DELETE TOPIC.

The statement empties and marks them. Only the source learns the new types, so its task plans and starts them.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Iterator

from ottla.errors import SqlError
from ottla.sql.context import Context
from ottla.sql.database import quote_if_needed
from ottla.sql.dialects import parser
from ottla.sql.runtime import evolution, worker
from ottla.sql.runtime.catalog import Catalog, Definition
from ottla.sql.runtime.feed import ANY_TIMESTAMP, Link, topic_settings


def readers(catalog: Catalog, topics: Collection[str]) -> list[Definition]:
    """The queries that depend on these topics, directly or through others."""
    found: list[Definition] = []
    reached = set(topics)
    while more := [
        query
        for query in catalog.definitions()
        if query not in found and any(source.topic in reached for source in query.sources)
    ]:
        found += more
        reached.update(query.relation.topic for query in more if not query.is_insert)
    return found


def check(link: Link, queries: list[Definition], topics: Collection[str], gone: Collection[str]) -> None:
    """Raises SqlError unless each result can be computed again. No copy will fill the topics in `gone`."""
    names = {name.lower() for name in (*topics, *(query.name for query in queries))}
    deleted = {*topics, *(query.relation.topic for query in queries)}

    def obstacles(query: Definition) -> Iterator[str]:
        if any(it.kind != "table" for it in (query.relation, *query.sources)):
            yield "it has a stream"
        if query.options.start != "earliest":
            yield "it has a start"
        for source in query.sources:
            if source.topic not in deleted:
                if "delete" in topic_settings(link, source.topic).get("cleanup.policy", ""):
                    yield f"topic {source.topic} deletes old records"
            elif source.topic in gone:
                yield f"the database no longer has the table of {source.name}"
            elif source.name.lower() not in names:
                yield "it uses another declaration"

    for query in queries:
        if why := next(obstacles(query), None):
            drop = "TERMINATE" if query.is_insert else f"DROP {query.relation.kind.upper()}"
            raise SqlError(
                f"query {query.name} depends on the topic, and cannot be computed again because {why}; first run "
                f"{drop} {quote_if_needed(query.name)}"
            )


def mark(context: Context, query: Definition) -> None:
    """Deletes its state. It must be paused, and the declaration of one of its sources must be deleted or marked."""

    def decide() -> Definition | None:
        if (found := context.catalog.current(query)) is None:
            return context.catalog.get(query.name)
        return dataclasses.replace(found, awaits_sources=True, paused=True, revision=found.revision + 1)

    context.catalog.change(query.name, decide)
    worker.forget(context.link, query)
    for index in range(query.options.tasks):
        context.catalog.put_status(query, index, None)


def start(link: Link, catalog: Catalog, topics: Collection[str]) -> Iterator[str]:
    """Starts the marked readers of these topics whose sources are declared. Yields why one cannot start."""
    if not any(it.awaits_sources for it in catalog.definitions()):
        return
    catalog.refresh()
    waiting = [query for query in readers(catalog, topics) if query.awaits_sources]
    while query := next((it for it in waiting if _is_ready(catalog, it)), None):
        waiting.remove(query)
        if _has_old_result(link, query):
            yield f"query {query.name} has lost its state in a RECOPY ... DELETE TOPIC that has failed; run that again"
            continue
        try:
            _start(link, catalog, query)
        except SqlError as error:
            drop = f"DROP TABLE {quote_if_needed(query.name)}"
            yield f"query {query.name} cannot read its new sources: {error.reason}; run {drop}, and create it again"


def _is_ready(catalog: Catalog, query: Definition) -> bool:
    found = (catalog.get(source.name) for source in query.sources)
    return all(it is not None and not it.awaits_sources for it in found)


def _has_old_result(link: Link, query: Definition) -> bool:
    """Without its state, the query could not delete the rows that its result no longer has."""
    bounds = link.bounds([query.relation.topic]).get(query.relation.topic)
    return bounds is not None and bounds.starts != bounds.ends


def _start(link: Link, catalog: Catalog, old: Definition) -> None:
    """It can be repeated. The types are stored before the topic exists, as a sink begins when it sees that."""

    def store(expected: Definition, new: Definition) -> bool:
        def decide() -> Definition | None:
            found = catalog.get(old.name)
            return new if expected.is_exactly(found) else found

        return new.is_exactly(catalog.change(old.name, decide))

    sources = []
    for source in old.sources:
        now = next(it.relation for it in catalog.definitions() if it.name.lower() == source.name.lower())
        columns = tuple(it for it in now.columns if it.name in (*dict(source.columns), *now.key))
        sources.append(dataclasses.replace(now, columns=columns))
    planned = evolution.replanned(old, sources)
    if not store(old, planned):
        return
    statement = next(iter(parser.parse(old.text, old.relation.dialect)))
    assert isinstance(statement, parser.Create)
    count = statement.partitions or link.describe(sources[0].topic).partition_count
    settings = {"cleanup.policy": "compact", **ANY_TIMESTAMP}
    link.create_topic(
        old.relation.topic, count, replication_factor=statement.replicas, settings=settings, exist_ok=True
    )
    new = dataclasses.replace(
        planned, awaits_sources=False, paused=False, revision=old.revision + 1, restarts=old.restarts + 1
    )
    worker.forget(link, new)
    worker.prepare(link, new)
    store(planned, new)
