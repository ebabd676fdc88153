"""Which columns the option `exclude` keeps out of the topics, whatever a migration calls them.

An exclusion passes from a name to the column that has it, and from that column to its later names. It also passes to
the generated columns that use the column, to partitions and children, and from a partition to its table.
"""

from __future__ import annotations

import collections
import itertools
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from ottla.connectors import selection
from ottla.connectors.postgres.pgoutput import Relation
from ottla.connectors.postgres.position import ExcludedColumn, ExcludedTable, Position
from ottla.connectors.postgres.session import TICK_SECONDS, Session
from ottla.sql.database import literal
from ottla.sql.runtime.catalog import Connector

_VISIBLE_SECONDS = 5  # for a commit that the stream has sent, but that still waits for a synchronous standby

_FAMILIES = """
WITH RECURSIVE
  up (oid) AS (SELECT unnest({oids}) UNION SELECT inhparent FROM up JOIN pg_inherits ON inhrelid = up.oid),
  family (oid) AS (SELECT oid FROM up UNION SELECT inhrelid FROM family JOIN pg_inherits ON inhparent = family.oid)
SELECT c.oid::int8, nspname AS schema, relname AS name,
  ARRAY(SELECT inhparent::int8 FROM pg_inherits WHERE inhrelid = c.oid
        UNION ALL SELECT inhrelid::int8 FROM pg_inherits WHERE inhparent = c.oid AND relkind = 'p') AS relatives,
  (SELECT json_agg(json_build_array(
     attnum, CASE WHEN attisdropped THEN '' ELSE attname::text END, a.xmin::text, attgenerated, ARRAY(
       SELECT (regexp_matches(adbin::text, ':varattno ([0-9]+)', 'g'))[1]::int FROM pg_attrdef
       WHERE attgenerated <> '' AND adrelid = c.oid AND adnum = attnum)) ORDER BY attnum)
   FROM pg_attribute AS a WHERE attrelid = c.oid AND attnum > 0) AS attributes
FROM family JOIN pg_class AS c USING (oid) JOIN pg_namespace AS n ON n.oid = relnamespace
WHERE c.oid = ANY ({known}) OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attname = ANY ({names}))"""

_LOCKED = """
SELECT FROM pg_locks AS own JOIN pg_locks AS other USING (virtualtransaction)
WHERE own.transactionid = '{xid}' AND own.granted AND own.mode = 'ExclusiveLock'
  AND other.relation = {oid} AND other.mode = 'AccessExclusiveLock'"""

_Option = tuple[str, ...]  # the schema, the table and the column that it names


class _Attribute(NamedTuple):
    number: int
    name: str  # empty if it was dropped
    xmin: str  # of its row in pg_attribute. It cannot be renamed or dropped without changing this
    generated: str
    uses: Sequence[int] = ()  # the numbers in its expression

    @property
    def version(self) -> str:
        return f"{self.xmin} {self.generated} {self.name}"


def _noted(table: ExcludedTable) -> dict[int, _Attribute]:
    parts = (version.split(" ", 2) for version in table.versions)
    return {at: _Attribute(at, name, xmin, generated) for at, (xmin, generated, name) in enumerate(parts, 1)}


def _array(items: Iterable[Any], type: str) -> str:
    return f"ARRAY[{', '.join(literal(str(item)) for item in items)}]::{type}[]"


class Exclusions:
    """`known` belongs in the position. An entry lasts for as long as the source has the option that caused it."""

    def __init__(self, session: Session, connector: Connector, position: Position | None) -> None:
        self._session, self._connector = session, connector
        rules = connector.selection.rules if connector.selection else connector.tables
        self._names = {name for table in rules for name in table.exclude}
        self.known: dict[int, ExcludedTable] = {}
        for oid, table in position.excluded.items() if position else ():
            table.columns = {at: it for at, it in table.columns.items() if it.option[2] in self._named(*it.option[:2])}
            if table.columns:
                self.known[oid] = table
        states = position.tables.values() if position else ()
        self._facts = {int(it.facts["table"]): dict(it.facts) for it in states if "table" in it.facts}
        self._messages: dict[int, tuple[Relation, list[set[int]] | None]] = {}

    def _named(self, schema: str, name: str) -> Sequence[str]:
        """The columns that the options exclude from a table of this name."""
        if self._connector.selection is not None:
            return selection.derive(self._connector.selection, schema, name).exclude
        return next((it.exclude for it in self._connector.tables if (it.schema, it.name) == (schema, name)), ())

    def columns(self, oid: int) -> dict[int, ExcludedColumn]:
        return self.known[oid].columns if oid in self.known else {}

    # --- The catalog

    def refresh(self, oids: Iterable[int]) -> dict[int, list[_Attribute]]:
        """Finds what is excluded in these tables and their relatives. Returns all columns of the affected ones."""
        if not self._names:
            return {}
        oids, before = [*oids, *self._facts], None
        while (now := self._summary()) != before:  # a new name or column may lead to more
            before, found = now, self._look(oids)
        return {oid: attributes for oid, attributes in found.items() if oid in self.known}

    def _summary(self) -> set[tuple[int, int, str]]:
        return {(oid, at, it.name) for oid, table in self.known.items() for at, it in table.columns.items()}

    def _look(self, oids: Sequence[int]) -> dict[int, list[_Attribute]]:
        last_names: dict[_Option, dict[str, _Option]] = collections.defaultdict(dict)  # by the option's table
        for column in (it for table in self.known.values() for it in table.columns.values() if it.name):
            last_names[column.option[:2]][column.name] = column.option
        select = _FAMILIES.format(
            oids=_array(oids, "oid"),
            known=_array([*self.known, *self._facts], "oid"),
            names=_array(self._names.union(*last_names.values()), "name"),
        )
        found = {}
        for row in self._session.rows(select):
            oid, table = row["oid"], (row["schema"], row["name"])
            found[oid] = [_Attribute(*it) for it in row["attributes"] or ()]
            options: dict[str, _Option] = {name: (*table, name) for name in self._named(*table)}
            self._adopt(oid, found[oid], options)
            inherited = {it.name: it.option for other in row["relatives"] for it in self.columns(other).values()}
            self._spread(oid, found[oid], last_names[table] | inherited | options)
        self._facts.clear()
        return found

    def _add(self, oid: int, attribute: _Attribute, option: _Option) -> None:
        table = self.known.setdefault(oid, ExcludedTable({}))
        table.columns.setdefault(attribute.number, ExcludedColumn(attribute.name, option))

    def _spread(self, oid: int, attributes: list[_Attribute], names: Mapping[str, _Option]) -> None:
        for attribute in attributes:
            columns = self.columns(oid)
            if attribute.number in columns:
                columns[attribute.number].name = attribute.name
            elif attribute.name and attribute.name in names:
                self._add(oid, attribute, names[attribute.name])
            elif used := [columns[number] for number in attribute.uses if number in columns]:
                self._add(oid, attribute, used[0].option)

    def _adopt(self, oid: int, attributes: list[_Attribute], options: Mapping[str, _Option]) -> None:
        """The table's facts tell which columns had these names at the last check, when it had no entry yet."""
        if (facts := self._facts.get(oid)) is None:
            return
        had = {name[7:]: fact.partition(" ")[0] for name, fact in facts.items() if name.startswith("column ")}
        had = {name: number for name, number in had.items() if number.isdigit() or not number}
        dropped_count, has_entry = int(facts["dropped"]), oid in self.known
        for attribute in attributes[: len(had) + dropped_count]:
            number = str(attribute.number)
            is_other = attribute.generated or (had.get(attribute.name) == "" and attribute.name not in options)
            is_unnoted = not has_entry and number not in had.values() and not is_other  # an excluded one has no number
            for name in options:
                if had.get(name) == number or (had.get(name) == "" and is_unnoted):
                    self._add(oid, attribute, options[name])
        if not has_entry and oid in self.known and dropped_count == sum(not it.name for it in attributes):
            self.known[oid].versions = ["  " if it.name else it.version for it in attributes]

    def settle(self, oids: Sequence[int], catch_up: Callable[[], int]) -> bool:
        """Notes the present columns of these tables, once the stream has passed all earlier DDL. Returns if it had to.

        catch_up   lets the stream read all commits so far, and returns its LSN
        """
        found = self.refresh([*oids, *self.known])
        versions = {oid: [it.version for it in found[oid]] for oid in oids if oid in found}
        changed = {oid: it for oid, it in versions.items() if it != self.known[oid].versions}
        alive = {column.option for oid in found for column in self.columns(oid).values()}
        gone = [
            oid
            for oid in self.known.keys() - found.keys()  # a table that is created again needs its other names
            if all(it.option in alive or it.name in ("", it.option[2]) for it in self.columns(oid).values())
        ]
        if not changed and not gone:
            return False
        lsn = catch_up()
        for oid in changed:
            self.known[oid].versions, self.known[oid].lsn = changed[oid], lsn
        for oid in gone:
            del self.known[oid]
        return True

    # --- The stream

    def places(self, relation: Relation, lsn: int, xid: int, *, is_checked: bool) -> set[int] | None:
        """The places of the excluded columns in the changes that follow this message, or None if it cannot tell.

        lsn, xid     of the present transaction
        is_checked   a check has described the table with this oid
        """
        names, options = [it.name for it in relation.attributes], self._named(relation.schema, relation.name)
        named = {at for at, name in enumerate(names) if name in options}
        if relation.oid not in self.known and not named and (is_checked or not options):
            return set()
        if self._messages.get(relation.oid, (None,))[0] is not relation:  # an equal one may have other columns
            self._messages[relation.oid] = relation, self._identify(relation, named, lsn, xid)
            if not self.columns(relation.oid):
                self.known.pop(relation.oid, None)
        if (numbers := self._messages[relation.oid][1]) is None:
            return None
        excluded = self.columns(relation.oid).keys()
        if any(not it <= excluded and it & excluded for at, it in enumerate(numbers) if at not in named):
            return None
        return named | {at for at, it in enumerate(numbers) if it & excluded}

    def _identify(self, relation: Relation, named: set[int], lsn: int, xid: int) -> list[set[int]] | None:
        """The numbers that each column of the message may have. It excludes those that the message has revealed."""
        oid, names = relation.oid, [it.name for it in relation.attributes]
        if not self._is_visible(oid, xid):
            return None
        table = self.known.setdefault(oid, ExcludedTable({}))
        attributes = self.refresh([oid]).get(oid)
        noted = _noted(table) if lsn >= table.lsn else {}
        numbers_then = {
            it.name: it.number for it in noted.values() if it.name and (it.name in names or not it.generated)
        }
        is_as_noted = names == list(numbers_then)
        if attributes is None:  # the table was dropped
            return [{number} for number in numbers_then.values()] if is_as_noted else None
        has_generated = self._session.version >= 18
        sent = [it for it in attributes if not it.generated or (has_generated and it.generated == "s")]
        numbers = _numbers(names, sent, noted)
        for at in named:
            if not is_as_noted and all(attributes[number - 1].name != names[at] for number in numbers[at]):
                for number in numbers[at]:
                    self._add(oid, attributes[number - 1], (relation.schema, relation.name, names[at]))
        options = [column.option for column in table.columns.values()]
        for attribute in attributes if has_generated and options and noted else ():
            if not attribute.name and attribute.number not in noted:  # its expression is gone, if it had one
                self._add(oid, attribute, options[0])
        self.refresh([oid])
        return numbers if all(numbers) else None

    def _is_visible(self, oid: int, xid: int) -> bool:
        """Waits until the catalog shows what this transaction has done to the table."""
        for _ in range(round(_VISIBLE_SECONDS / TICK_SECONDS)):
            if not self._session.rows(_LOCKED.format(oid=oid, xid=xid)):
                return True
            time.sleep(TICK_SECONDS)
        return False


def _numbers(names: list[str], attributes: list[_Attribute], noted: Mapping[int, _Attribute]) -> list[set[int]]:
    """The numbers that the columns of a message may have. It was written after `noted` and before `attributes`.

    A column that has not changed between those has its name. The others keep the order of their numbers.
    """
    unchanged = {it.number for it in attributes if it.number in noted and noted[it.number].version == it.version}
    fixed = {it.name: it.number for it in attributes if it.number in unchanged}
    numbers: list[set[int]] = []
    for is_fixed, group in itertools.groupby(names, fixed.__contains__):
        run = list(group)
        if is_fixed:
            numbers += [{fixed[name]} for name in run]
            continue
        start, end = len(numbers), len(numbers) + len(run)
        low = fixed[names[start - 1]] if start else 0
        high = fixed[names[end]] if end < len(names) else attributes[-1].number + 1
        between = [it for it in attributes if low < it.number < high and it.number not in unchanged]
        numbers += _numbers_in_order(len(run), between, noted)
    return numbers


def _numbers_in_order(count: int, attributes: list[_Attribute], noted: Mapping[int, _Attribute]) -> list[set[int]]:
    """A message lists so many of these. It may lack a dropped or a generated one, and those that were added later."""
    numbers: list[set[int]] = [set() for _ in range(count)]
    lasting = [bool(it.name) and not it.generated and not noted.get(it.number, it).generated for it in attributes]
    old = [
        is_lasting and it.number in noted and bool(noted[it.number].name) for it, is_lasting in zip(attributes, lasting)
    ]
    for at, attribute in enumerate(attributes):
        first = max(sum(lasting[:at]), count - len(attributes) + at)
        last = min(at, count - 1 - sum(old[at + 1 :]))
        for place in range(first, last + 1):
            numbers[place].add(attribute.number)
    return numbers
