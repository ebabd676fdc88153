"""Changes the columns of a stream or table while queries read it.

A query keeps the columns that its sources had when it was created, but it follows their types. Each query that is
affected gets a new revision, in the same transaction of the catalog as the change itself.
"""

from __future__ import annotations

import dataclasses
import functools
from collections.abc import Sequence

import duckdb

from ottla.errors import SqlError
from ottla.sql import database, insert
from ottla.sql.dialects import parser
from ottla.sql.model import Column, Relation, Select
from ottla.sql.planning import replacing
from ottla.sql.planning.plan import plan_query
from ottla.sql.runtime.catalog import Catalog, Definition
from ottla.sql.runtime.feed import Link
from ottla.sql.serialization import formats, widening


def declare(link: Link, catalog: Catalog, relation: Relation) -> None:
    """Declares a stream or table that the caller writes, or gives its declaration new and wider columns.

    It can be repeated, and it does not create the topic. Once it returns, all persistent queries read later records
    with the new types. Raises a SqlError, and changes nothing, if the columns do not extend the declared ones, or if
    the subject or a query cannot follow. Nobody is there to choose another format, so the Avro subjects of the topic
    and of the queries' results also follow where Avro itself has no promotion.
    """
    # The round trip through JSON gives the definition the form that the catalog will return.
    new = Definition.from_json(Definition(relation.name, "", relation).to_json())
    formats.check(new.relation)

    def decide() -> Definition:
        old = catalog.get(new.name)
        if old is not None and old.is_query:
            raise SqlError(f"{new.name} is the name of a query; drop it, or choose another name")
        wanted = new.relation if old is None else new.relation.succeeding(old.relation)
        if old is not None and old.relation == wanted:
            return old
        if old is not None and (reason := replacing.unfit_for_readers(old.relation, wanted)):
            raise SqlError(f"{old.relation.kind} {old.name} cannot change, because {reason}")
        formats.Codec(link, new.relation).check_subjects(may_widen=True)
        return dataclasses.replace(new, relation=wanted, read_only=old is not None and old.read_only)

    catalog.refresh()
    if decide() is not catalog.get(new.name):
        catalog.change(new.name, decide, functools.partial(followers, link, catalog, may_widen=True))


def widen_source(link: Link, catalog: Catalog, query: Definition, source: Relation) -> None:
    """Gives one query wider types for an undeclared topic, unless it has a later revision by now."""

    def decide() -> Definition | None:
        found = catalog.get(query.name)
        if found is None or not query.is_exactly(found):
            return found
        sources = [source if it.name == source.name else it for it in found.sources]
        return _revision(link, found, sources, found.relation)

    catalog.change(query.name, decide, functools.partial(followers, link, catalog))


def followers(link: Link, catalog: Catalog, changed: Definition, *, may_widen: bool = False) -> list[Definition]:
    """The revisions that other queries need if this definition is stored. Raises a SqlError if one cannot follow."""
    revised = {changed.name.lower(): changed}
    visited = set(revised)

    def visit(name: str) -> None:
        query = catalog.get(name)
        if name in visited or query is None or not query.is_query or query.awaits_sources:
            return
        visited.add(name)
        sources, target = [*map(view, query.sources)], view(query.relation) if query.is_insert else query.relation
        if (sources, target) != ([*query.sources], query.relation):
            revised[name] = _revision(link, query, sources, target, may_widen)

    def view(used: Relation) -> Relation:
        visit(used.name.lower())
        found = revised.get(used.name.lower())
        return used if found is None or found.relation.topic != used.topic else _widened(used, found.relation)

    for definition in catalog.definitions():
        visit(definition.name.lower())
    return [definition for definition in revised.values() if definition is not changed]


def _widened(relation: Relation, wider: Relation) -> Relation:
    """The same columns, each with its type in `wider` if it can follow that, and with the unit that `wider` adds."""
    types = dict(wider.columns)
    columns = (
        Column(name, types[name] if widening.follows(type, types.get(name, "")) else type)
        for name, type in relation.columns
    )
    return dataclasses.replace(relation.read_like(wider), columns=tuple(columns))


def _revision(
    link: Link, old: Definition, sources: Sequence[Relation], target: Relation, may_widen: bool = False
) -> Definition:
    try:
        new = dataclasses.replace(_restated(old, sources, target), revision=old.revision + 1)
        reason = replacing.unreadable(old.relation, new.relation, widening.follows)
        reason = reason or replacing.obstacle(old.plan(), new.plan(), old.relation.key_format)
        if reason := reason or _narrowed_insert(old, new):
            raise SqlError(reason)
        if new.relation != old.relation:
            formats.Codec(link, new.relation).check_subjects(may_widen=may_widen)
        return new
    except SqlError as error:
        pairs = zip((*old.sources, old.relation), (*sources, target))
        changes = " and ".join(
            f"{after.name}.{name} from {had.type} to {type}"
            for before, after in pairs
            for had, (name, type) in zip(before.columns, after.columns)
            if had.type != type
        )
        raise SqlError(
            f"query {old.name} cannot follow the change of {changes}: {error.reason}. Change or remove that query first"
        ) from None


def _parsed(query: Definition, sources: Sequence[Relation]) -> tuple[Select, tuple[Column, ...], Sequence[str]]:
    """The SELECT of its statement over these sources, the columns of that, and the names that an INSERT lists.

    The stored SELECT would not do: the translation of ksqlDB's dialect and the casts of an INSERT depend on the types.
    """
    assert query.select is not None
    named = {source.name.lower(): source for source in sources}

    def lookup(name: str) -> Relation | None:
        return named.get(name.lower())

    statement = next(iter(parser.parse(query.text, query.select.dialect)), None)
    if not isinstance(statement, (parser.Create, parser.InsertSelect)) or statement.query is None:
        raise SqlError("its stored text is not a query")
    select = statement.query.select(lookup)
    columns = plan_query(select, lookup, query.options, query.relation.kind).columns
    return select, columns, statement.columns if isinstance(statement, parser.InsertSelect) else ()


def _restated(query: Definition, sources: Sequence[Relation], target: Relation) -> Definition:
    """What the statement of a query defines over these sources. `target` is the stream that an INSERT writes."""
    select, columns, names = _parsed(query, sources)
    if query.is_insert:
        wanted = insert.targets(target, names, query.text, continuous=True)
        with database.for_types().cursor() as db:
            select = insert.continuous(db, target, wanted, select, [type for _, type in columns])
    relation = target if query.is_insert else dataclasses.replace(query.relation, columns=columns)
    return dataclasses.replace(query, relation=relation, select=select, sources=tuple(sources))


def replanned(query: Definition, sources: Sequence[Relation]) -> Definition:
    """A query without state or result, over sources with any types and keys. Raises SqlError if it cannot read them."""
    if any(new.topic != old.topic for old, new in zip(query.sources, sources)):
        raise SqlError("one of them has another topic now")
    new = _restated(query, sources, query.relation)
    new = dataclasses.replace(new, relation=dataclasses.replace(new.relation, key=new.plan().key))
    formats.check(new.relation)
    return new


def _narrowed_insert(old: Definition, new: Definition) -> str | None:
    """An INSERT turns a row into a dead letter if a value does not fit its column."""
    if not new.is_insert:
        return None
    (_, had, names), (_, has, _) = _parsed(old, old.sources), _parsed(new, new.sources)
    for before, after, column in zip(had, has, insert.targets(new.relation, names, new.text, continuous=True)):
        if widening.widens(before.type, column.type) and not widening.widens(after.type, column.type):
            return f"it would insert {after.type} into {new.relation.name}.{column.name}, so widen that column first"
    return None


def is_restated(own: Definition, other: Definition) -> bool:
    """Whether `other` is a revision of the same statement, whose sources differ only in types or lack newer columns.

    A program that has stated `own` may trust it, because it reads no other topics or columns.
    """
    if (own.id, own.text, len(own.sources)) != (other.id, other.text, len(other.sources)):
        return False
    pairs = list(zip(own.sources, other.sources))
    if own.is_insert:
        pairs.append((own.relation, other.relation))
    has_restarted = other.restarts > own.restarts and not own.is_insert
    for mine, theirs in pairs:
        key = theirs.key if has_restarted else mine.key
        is_same = dataclasses.replace(mine.read_like(theirs), columns=theirs.columns, key=key) == theirs
        if not is_same or not dict(theirs.columns).keys() <= dict(mine.columns).keys():
            return False
    try:
        # Anybody may have stored the statement's text, so check that it really produces this definition.
        has_own_text = _restated(own, own.sources, own.relation) == own
        if has_restarted:
            restated = dataclasses.replace(replanned(own, other.sources), restarts=other.restarts)
        else:
            restated = _restated(own, other.sources, other.relation)
    except SqlError, duckdb.Error:
        return False
    return has_own_text and dataclasses.replace(restated, revision=other.revision).is_exactly(other)


def is_widened(own: Definition, other: Definition) -> bool:
    """Whether `other` is a later revision that has only followed wider types, or sources that were copied anew."""
    has_followed = other.restarts > own.restarts or all(_widened(a, b) == b for a, b in zip(own.sources, other.sources))
    return other.revision > own.revision and has_followed and is_restated(own, other)
