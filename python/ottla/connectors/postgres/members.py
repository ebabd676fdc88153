"""The tables of a source: those that it names, and those that its patterns select now. It changes no database."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

import psycopg.errors

from ottla.connectors import output, selection
from ottla.connectors.endpoint import Endpoint
from ottla.connectors.postgres import ATTACHED, DROPPED, NO_TABLE, tables
from ottla.connectors.postgres.exclusions import Exclusions
from ottla.connectors.postgres.layout import OWN
from ottla.connectors.postgres.position import Position
from ottla.connectors.postgres.publication import LOCK_MS, Publication
from ottla.connectors.postgres.session import Session
from ottla.connectors.postgres.slot import Server
from ottla.connectors.postgres.tables import Inspector, Table
from ottla.connectors.postgres.topics import failure_of
from ottla.sql.database import literal
from ottla.sql.model import Selection, SourceTable
from ottla.sql.runtime.catalog import Catalog, Connector
from ottla.sql.runtime.feed import Link

TABLES_MAX = 2000  # that patterns select
_LIST_SIZE_MAX = 900_000  # the definition lists them with their column options, and is one record

_LISTING = f"""
SELECT c.oid::int8, nspname AS schema, relname AS name,
  starts_with(obj_description(c.oid, 'pg_class'), {literal(OWN)}) AS is_target,
  EXISTS (SELECT FROM pg_depend WHERE deptype = 'e' AND classid = 'pg_namespace'::regclass AND objid = n.oid)
    AS is_in_extension,
  CASE WHEN relispartition THEN (
    SELECT json_agg(json_build_object('schema', nspname, 'name', relname,
      'has_key', EXISTS (SELECT FROM pg_index WHERE indrelid = a.oid AND indisprimary)))
    FROM pg_partition_ancestors(c.oid) JOIN pg_class AS a ON a.oid = relid AND a.oid <> c.oid
    JOIN pg_namespace ON pg_namespace.oid = a.relnamespace) END AS parents
FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
WHERE relkind IN ('r', 'p') AND NOT starts_with(nspname, 'pg_') AND nspname <> 'information_schema'
  AND NOT starts_with(relname, '_ottla_')
  AND NOT EXISTS (SELECT FROM pg_depend WHERE deptype = 'e' AND classid = 'pg_class'::regclass AND objid = c.oid)
ORDER BY nspname <> 'public', nspname, relname"""
_NAME_IT = "to copy it anyway, name it beside the pattern"


@dataclasses.dataclass
class Member:
    given: SourceTable
    table: Table | None = None  # None if it is gone, or must not be read
    problems: list[str] = dataclasses.field(default_factory=list)  # why it cannot be copied now
    has_topic: bool = True  # False if `given.topic` is not for this table to use
    is_gone: bool = False  # the database no longer has it as a table of its own

    @property
    def name(self) -> str:
        return tables.name_of(self.given)


@dataclasses.dataclass
class Survey:
    members: list[Member]
    unmatched: list[str] = dataclasses.field(default_factory=list)  # says which exclusions match nothing
    warnings: list[str] = dataclasses.field(default_factory=list)
    withheld: dict[int, str] = dataclasses.field(default_factory=dict)  # as in `Position`


class Members:
    """The catalog's list of the tables that have joined is not trusted. Each is derived from the patterns again."""

    def __init__(
        self,
        link: Link,
        catalog: Catalog,
        source: Connector,
        endpoint: Endpoint,
        session: Session,
        server: Server,
        position: Position | None,
    ) -> None:
        self._link, self._catalog, self._source, self._endpoint = link, catalog, source, endpoint
        self._session, self._server = session, server
        self._selection = source.selection or Selection()
        self._named = {(it.schema, it.name): it for it in source.tables if not it.joined}
        self.publication = Publication(session, source)
        self._withheld: Collection[int] = position.withheld if position else ()
        exclusions = Exclusions(session, source, position)
        self.inspector = Inspector(session, self.publication.name, exclusions, self._is_hidden)

    def _is_hidden(self, oid: int, schema: str, name: str) -> bool:
        if (schema, name) in self._named:
            return False
        is_excluded = oid in self._withheld or selection.is_excluded(self._selection, schema, name)
        return is_excluded or not self._endpoint.permits("table", f"{schema}.{name}")

    def survey(self, started: Collection[str], withheld: dict[int, str] | None) -> Survey:
        """`started` has the topics that the source has taken. `withheld` is None before its first run."""
        listing = self._session.rows(_LISTING) if self._source.selection else []
        schemas = {pattern[0] for pattern in self._selection.patterns}
        listing = [row for row in listing if not row["is_in_extension"] or row["schema"] in schemas]
        survey = Survey([Member(given) for given in self._named.values()])
        self._select(survey, listing, started)
        readable = [member for member in survey.members if not member.problems]
        found = self.inspector.tables([member.given for member in readable]) if readable else {}
        unpublishable = self.publication.problems(found.values())
        partitioned = [table for table in found.values() if table.kind == "p" and table.key]
        for member in readable:
            member.table = table = found.get(member.given.topic)
            if table is None:
                member.problems, member.is_gone = [f"{NO_TABLE} {member.name}"], True
                continue
            member.problems += tables.problems(table, partitioned, self._server.user, self._server.version)
            member.problems += filter(None, [unpublishable.get(table.oid)])
        self._check_patterns(survey, listing)
        self._withhold(survey, listing, withheld or {})
        self._withheld = survey.withheld
        excluded = self._excluded_names()
        for member in readable:
            if (table := member.table) is None:
                continue
            if member.given.joined and (former := survey.withheld.get(table.oid)):  # even with a name that has joined
                member.problems.append(f"it was {former} or a part of that, which exclude_tables names; {_NAME_IT}")
            if member.given.topic in started:
                continue
            if member.given.joined and withheld is not None:
                member.problems += self._secrets(survey, table, excluded)
            if table.key and self._has_large_values(table):
                member.problems.append(
                    f"{table.name} has large values, which an update leaves out: {tables.full_identity(table)}"
                )
            if not (member.given.joined and member.problems):
                member.problems += self._first_problems(table)
        self._add_heirs(survey, found.values())
        return survey

    def _add_heirs(self, survey: Survey, found: Iterable[Table]) -> None:
        """A query of a table also shows the rows of its children, so the user may expect them in its topic."""
        known = {(it.given.schema, it.given.name) for it in survey.members}
        for table in found:
            for schema, name in table.heirs:
                if (schema, name) not in known and not selection.is_excluded(self._selection, schema, name):
                    known.add((schema, name))
                    problem = f"it inherits from {table.name}, whose topic lacks its rows; add it to the tables"
                    survey.members.append(Member(SourceTable(schema, name, "", joined=True), None, [problem], False))

    def _select(self, survey: Survey, listing: list[dict[str, Any]], started: Collection[str]) -> None:
        """Adds the tables of the patterns. Those that have joined come first, so that they keep their topics."""
        chosen, stored = self._selection, self._catalog.current(self._source) or self._source
        recopies = {(it.schema, it.name): it.recopies for it in stored.tables if it.joined}
        rows = {(row["schema"], row["name"]): row for row in listing}
        owners = {it.topic.lower(): tables.name_of(it) for it in self._named.values()}
        size = len(self._source.with_joined(()).to_json())
        for path in dict.fromkeys([*recopies, *rows]):
            if path in self._named or not selection.selects(chosen, *path):
                continue
            given = dataclasses.replace(selection.derive(chosen, *path), recopies=recopies.get(path, 0))
            row, has_joined = rows.get(path), path in recopies and given.topic in started
            parent = row and self._covering_parent(row)
            if (row is None or parent) and not has_joined:
                continue
            size += len(json.dumps(vars(given)))
            if not has_joined and (len(survey.members) >= TABLES_MAX or size > _LIST_SIZE_MAX):
                survey.warnings.append(
                    f"it has no room for more tables, so those from {tables.name_of(given)} on are "
                    "left out; split the patterns among several sources"
                )
                return
            survey.members.append(member := Member(given))
            if problem := self._topic_problem(given, owners):
                member.has_topic = False
            elif row is None or parent:
                problem = f"{ATTACHED} of {parent}" if parent else DROPPED
                member.is_gone = True
            elif row["is_target"] and not has_joined:
                problem = f"a sink writes it, so a copy could loop; {_NAME_IT}"
            elif not self._endpoint.permits("table", ".".join(path)):
                problem = f"connection {self._source.connection} does not permit it; add it to its tables"
            elif not self._endpoint.permits("topic", given.topic):
                problem = f"connection {self._source.connection} does not permit {given.topic}; add it to its topics"
            member.problems += filter(None, [problem])

    def _covering_parent(self, row: dict[str, Any]) -> str | None:
        """The partitioned table that is copied or excluded with this partition. One without a key is never copied."""
        for parent in row["parents"] or ():
            path = parent["schema"], parent["name"]
            is_copied = parent["has_key"] and (path in self._named or selection.selects(self._selection, *path))
            if is_copied or selection.is_excluded(self._selection, *path):
                return selection.text(path)
        return None

    def _topic_problem(self, given: SourceTable, owners: dict[str, str]) -> str | None:
        name = tables.name_of(given)
        if not selection.is_valid_topic(given.topic):
            return f"{given.topic!r} cannot be the name of its topic; set a prefix"
        if given.topic.lower() in owners:
            return f"it would share topic {given.topic} with {owners[given.topic.lower()]}; use a second source for it"
        owners[given.topic.lower()] = name
        return None

    def _check_patterns(self, survey: Survey, listing: list[dict[str, Any]]) -> None:
        """Finds the patterns and the options that have no effect. A typo in an exclusion would publish a secret."""
        chosen, paths = self._selection, [(row["schema"], row["name"]) for row in listing]
        for pattern in chosen.patterns:
            if not any(selection.matches(pattern, *path) for path in paths):
                survey.warnings.append(f"no table matches {selection.text(pattern)}")
        for pattern in chosen.excluded:
            rows = [row for row, path in zip(listing, paths) if selection.matches(pattern, *path)]
            said = f"exclude_tables names {selection.text(pattern)}, which"
            if not rows:
                notes = survey.unmatched if selection.is_exact(pattern) else survey.warnings
                notes.append(f"{said} matches no table")
            for parent in {self._covering_parent(row) for row in rows} - {None}:
                if any(it.name == parent for it in survey.members):
                    survey.unmatched.append(f"{said} matches a partition of {parent}, and that is copied as a whole")
        for rule in chosen.rules:
            pattern, [column] = (rule.schema, rule.name), rule.columns
            matched = [it for it in survey.members if selection.matches(pattern, it.given.schema, it.given.name)]
            if not any(it.table and any(own["name"] == column for own in it.table.attributes) for it in matched):
                option = "exclude" if rule.exclude else "types" if rule.types else "rename"
                said = f"{option} names {selection.text(pattern)}.{column}, which no table of the source has"
                (survey.unmatched if rule.exclude else survey.warnings).append(said)

    def _withhold(self, survey: Survey, listing: list[dict[str, Any]], before: dict[int, str]) -> None:
        """Remembers the tables that exclude_tables names, and their partitions, so that no new name lets them join."""
        exact = {selection.text(it): it for it in self._selection.excluded if selection.is_exact(it)}
        for row in listing if exact else ():
            paths = [(it["schema"], it["name"]) for it in (row, *(row["parents"] or ()))]
            names = [name for name, it in exact.items() if any(selection.matches(it, *path) for path in paths)]
            if (name := next(iter(names), before.get(row["oid"]))) in exact:
                survey.withheld[row["oid"]] = name

    def _secrets(self, survey: Survey, table: Table, excluded: Mapping[str, Sequence[str]]) -> Iterator[str]:
        """Why a later table that nobody has named might hold what the user wanted to exclude."""
        if survey.unmatched:
            yield f"no table joins while {survey.unmatched[0]}; correct or remove that option"
        for column in (it["name"] for it in table.copied if it["name"] in excluded):
            yield (  # a migration may have filled it from that table
                f"it may have the values of {selection.text(excluded[column])}.{column}, which is excluded. Add "
                f"{table.name}.{column} to exclude, or, {_NAME_IT}"
            )

    def _excluded_names(self) -> dict[str, Sequence[str]]:
        """The names that excluded columns have in the options or in the database, each with a table of the options."""
        known = self.inspector.exclusions.known.values()
        present: dict[str, Sequence[str]] = {it.name: it.option[:2] for table in known for it in table.columns.values()}
        return present | {name: (rule.schema, rule.name) for rule in self._selection.rules for name in rule.exclude}

    def _first_problems(self, table: Table) -> Iterator[str]:
        """What refuses a new table. Later it only matters when a change meets it."""
        given, names = table.given, [it["name"] for it in table.copied]
        yield from tables.unknown_columns(table, "types", [name for name, _ in given.types])
        yield from tables.unknown_columns(table, "rename", list(given.rename))
        try:
            value_format = output.value_format(self._link, self._catalog, self._source, given.topic)
            yield from tables.column_problems(table, names, value_format)
            if writer := self._other_writer(given.topic):
                yield f"{writer} already writes topic {given.topic}; set a prefix"
            else:
                output.check_unused(self._link, self._catalog, given.topic, "table" if table.key else "stream")
        except Exception as error:
            if (reason := failure_of(error)) is None:
                raise
            yield reason

    def _has_large_values(self, table: Table) -> bool:
        """Whether an update may leave out a copied value. While the table is rewritten, an estimate must do."""
        toasts = [part["toast"] for part in table.leaves if part["toast"] and not part["is_full"]]
        if not toasts or any(it["is_toastable"] and it not in table.copied for it in table.attributes):
            return False
        select = f"SELECT 1 FROM pg_class WHERE oid = ANY (ARRAY{toasts}::oid[]) HAVING"
        try:
            found = self._session.execute(
                f"SET LOCAL lock_timeout = {LOCK_MS}; {select} sum(pg_relation_size(oid)) > 0"
            )
        except psycopg.errors.LockNotAvailable:
            found = self._session.execute(f"{select} max(relpages) > 0")
        return bool(found)

    def _other_writer(self, topic: str) -> str | None:
        others = (it for it in self._catalog.writers_of_topic(topic) if it.id != self._source.id)
        return next((f"{it.noun} {it.name}" for it in others), None)

    def register(self, survey: Survey, started: Collection[str]) -> None:
        """Lists the tables of the patterns in the catalog, which reserves their topics and lets RECOPY name them."""

        def revised(stored: Connector) -> Connector:
            members = [it for it in survey.members if it.given.joined and it.has_topic]
            return stored.with_joined([it.given for it in members if it.given.topic in started or not it.problems])

        def decide() -> Connector | None:
            stored = self._catalog.connector(self._source.name)
            if stored is None or not self._source.is_exactly(stored):
                return stored  # this task is about to be stopped
            for it in survey.members:
                if it.given.topic not in started and not it.problems and (writer := self._other_writer(it.given.topic)):
                    it.problems.append(f"{writer} already writes topic {it.given.topic}; set a prefix")
            return revised(stored)

        stored = self._catalog.current(self._source)
        if self._source.selection and stored is not None and revised(stored) != stored:
            self._catalog.change_connector(self._source.name, decide)

    def refusals(self, survey: Survey) -> list[str]:
        """What keeps a new definition from running: a named table's problem, or that no table can be copied."""
        members = survey.members
        is_empty = all(member.problems for member in members)
        told = [member for member in members if is_empty or not member.given.joined]
        problems = [
            problem if it.name in problem else f"{it.name}: {problem}" for it in told for problem in it.problems
        ]
        if not members and selection.ALL not in self._selection.patterns:
            problems += survey.warnings or ["exclude_tables leaves no table to copy"]
        repaired = {it.table.oid for it in told if it.table and it.table.is_repairable}
        found = [it.table for it in members if it.table and (it.table.is_publishable or it.table.oid in repaired)]
        advised = self.publication.advice(problems, found)
        publishes = self.publication.is_own and advised is None
        return [*self._server.problems(publishes=publishes), *survey.unmatched, *(advised or problems)]

    def server_problems(self) -> list[str]:
        return [*self._server.problems(publishes=self.publication.is_own)]

    def exists(self, oid: int) -> bool:
        return bool(self._session.rows(f"SELECT FROM pg_class WHERE oid = {oid}"))
