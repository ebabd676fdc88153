"""Writes rows whose unique values move between keys. Postgres checks such a constraint after each single row.

So a row is written after the rows that have its new values now, which are its holders. If a holder does not change
in this step, the row waits: that change may be in another partition, and come later.
"""

from __future__ import annotations

import collections
import contextlib
import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ottla.connectors.postgres.writing import REFUSALS, Change, Search, Writer, parameter, pieces, savepoint
from ottla.sql.database import quote

_CONSTRAINTS = """
SELECT relname AS name, CASE WHEN conname IS NULL THEN format('DROP INDEX %s', indexrelid::regclass)
    ELSE format('ALTER TABLE %s DROP CONSTRAINT %I', indrelid::regclass, conname) END AS removal,
  concat_ws(') AND (', 'true', pg_get_expr(indpred, indrelid), pg_get_partition_constraintdef(indrelid)) AS condition,
  ARRAY(SELECT json_build_array(pg_get_indexdef(indexrelid, at, false), coalesce(
     (SELECT format('OPERATOR(%s.%s)', oprnamespace::regnamespace, oprname) FROM pg_operator WHERE oid = conexclop[at]),
     '=')) FROM generate_series(1, indnkeyatts) AS at) AS parts,
  ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = indrelid AND (attnum = ANY (indkey[:indnkeyatts - 1])
     OR attnum IN (SELECT refobjsubid FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = indexrelid
       AND refobjid = indrelid))) AS columns
FROM pg_index JOIN pg_class ON pg_class.oid = indexrelid
LEFT JOIN pg_constraint ON conindid = indexrelid AND contype IN ('p', 'u', 'x')
WHERE (indisunique OR indisexclusion) AND indisready
  AND (indrelid = {oid} OR NOT relispartition AND indrelid IN (SELECT relid FROM pg_partition_tree({oid})))"""
_GENERATED = """
SELECT attname AS name, pg_get_expr(adbin, adrelid) AS sql
FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum) WHERE adrelid = {} AND attgenerated <> ''"""
_UNUSED_VALUES = {  # for a column that cannot be NULL, by the beginning of its type
    ("text", "character varying"): "gen_random_uuid()::text",
    ("uuid",): "gen_random_uuid()",
    ("smallint",): "32767 - _ottla_n",
    ("integer", "numeric", "double precision"): "2147483647 - _ottla_n",
    ("bigint",): "9223372036854775807 - _ottla_n",
    ("date", "timestamp"): "date '9999-12-31' - _ottla_n::int",
}


def write(writer: Writer, changes: Sequence[Change], search: Search) -> None:
    """Upserts the rows, each with a key of its own. Those that cannot be written yet end up in `search.waiting`."""
    implied = {it["name"] for it in writer.layout.keys if set(it["columns"]) >= set(writer.key)}
    found = writer.session.rows(_CONSTRAINTS.format(oid=writer.layout.oid))
    constraints = [it for it in found if it["name"] not in implied]
    holders, blocked = _holders(writer, changes, constraints) if constraints else ({}, {})
    takers = collections.defaultdict(list)
    for taker, its_holders in holders.items():
        for holder in its_holders:
            takers[holder].append(taker)
    waiting = _reachable(blocked, takers)
    for at in sorted(waiting, key=lambda at: at not in blocked):
        search.waiting[changes[at]] = blocked.get(at, "another waiting row has its value")
    order, cuts = _ordered((at for at in range(len(changes)) if at not in waiting), holders)
    later = _reachable(cuts, takers)
    cyclic = later & _reachable(cuts, holders)
    search.write([changes[at] for at in order if at not in later], writer.upsert)
    columns = {name for it in constraints for name in it["columns"]}
    attempts = [_groups([at for at in order if at in cyclic], holders, takers)] if cyclic else []
    while attempts:  # it halves the groups, so that a cycle which cannot be written does not hold up the others
        groups = attempts.pop()
        rest = [changes[at] for group in groups for at in group if at not in cuts]
        last = [changes[at] for group in groups for at in group if at in cuts]
        if _write_cycles(writer, rest, last, columns):
            continue
        if len(groups) > 1 and not search.is_over():
            attempts += [groups[len(groups) // 2 :], groups[: len(groups) // 2]]
        else:
            search.write([*rest, *last], writer.upsert)
    search.write([changes[at] for at in order if at in later and at not in cyclic], writer.upsert)


def _holders(
    writer: Writer, changes: Sequence[Change], constraints: Sequence[Mapping[str, Any]]
) -> tuple[dict[int, list[int]], dict[int, str]]:
    """By the index of a change: its holders among the changes, and the reason if it has any other holder."""
    select, rows = _holders_query(writer, constraints), []
    for piece in pieces(changes):
        rows += writer.session.rows(select, parameter(piece))
    index = {row["own"]: at for at, row in enumerate(rows)}
    holders, blocked = collections.defaultdict(list), {}
    for at, row in enumerate(rows):
        for constraint, keys in zip(constraints, row["holders"]):
            for key in keys:
                if key not in index:
                    blocked[at] = (
                        f"the row with the key {key} has its value of {quote(constraint['name'])}. If that is to stay, "
                        f"this allows such duplicates, also for the application: {constraint['removal']}"
                    )
                elif index[key] != at:
                    holders[at].append(index[key])
    return holders, blocked


def _holders_query(writer: Writer, constraints: Sequence[Mapping[str, Any]]) -> str:
    """For each new row: its key if the table has it, and for each constraint the keys of the rows in its way."""
    layout, key = writer.layout, f"ROW({', '.join(f't.{quote(name)}' for name in writer.key)})::text"
    kept = [f", t.{quote(name)}" for name in _other_columns(writer)]
    generated = [f", {it['sql']} AS {quote(it['name'])}" for it in writer.session.rows(_GENERATED.format(layout.oid))]
    values, lookups = [], []
    for number, constraint in enumerate(constraints):
        conditions = [f"({constraint['condition']})"]
        for at, (part, operator) in enumerate(constraint["parts"]):
            values.append(f"CASE WHEN ({constraint['condition']}) THEN {part} END AS _ottla_{number}_{at}")
            conditions.append(f"({part}) {operator} _ottla_{number}_{at}")
        lookups.append(f"to_json(ARRAY(SELECT {key} FROM {layout.only} AS t WHERE {' AND '.join(conditions)}))")
    return f"""
        SELECT _ottla_own AS own, ARRAY[{", ".join(lookups)}] AS holders FROM (
          SELECT _ottla_n, _ottla_own, {", ".join(values)} FROM (
            SELECT *{"".join(generated)} FROM (
              SELECT r.*, {key} AS _ottla_own{"".join(kept)}
              FROM {writer.records} LEFT JOIN {layout.only} AS t ON {writer.matches}) AS given) AS whole) AS new
        ORDER BY _ottla_n"""


def _other_columns(writer: Writer) -> list[str]:
    """Those that the rows lack, and whose values the table stores."""
    return [name for name, it in writer.layout.columns.items() if name not in writer.names and not it["is_generated"]]


def _reachable(starts: Iterable[int], edges: Mapping[int, list[int]]) -> set[int]:
    found = set(starts)
    stack = list(found)
    while stack:
        new = set(edges.get(stack.pop(), ())) - found
        found |= new
        stack += new
    return found


def _groups(nodes: list[int], holders: Mapping[int, list[int]], takers: Mapping[int, list[int]]) -> list[list[int]]:
    """Splits the nodes into those that depend on each other, and keeps their order."""
    known = set(nodes)
    edges = {at: [it for it in (*holders.get(at, ()), *takers.get(at, ())) if it in known] for at in nodes}
    first: dict[int, int] = {}
    groups = collections.defaultdict(list)
    for at in nodes:
        if at not in first:
            first.update(dict.fromkeys(_reachable([at], edges), at))
        groups[first[at]].append(at)
    return list(groups.values())


def _ordered(nodes: Iterable[int], holders: Mapping[int, list[int]]) -> tuple[list[int], set[int]]:
    """The nodes, each after its holders, and one node of each cycle, for which that does not hold."""
    order: list[int] = []
    cuts: set[int] = set()
    is_done: dict[int, bool] = {}
    for root in nodes:
        if root in is_done:
            continue
        is_done[root], path = False, [(root, iter(holders.get(root, ())))]
        while path:
            node, rest = path[-1]
            if (holder := next(rest, None)) is None:
                is_done[node] = True
                order.append(path.pop()[0])
            elif holder not in is_done:
                is_done[holder] = False
                path.append((holder, iter(holders.get(holder, ()))))
            elif not is_done[holder]:
                cuts.add(holder)
    return order, cuts


def _write_cycles(writer: Writer, rest: list[Change], last: list[Change], columns: set[str]) -> bool:
    """Writes all these rows or none, in the first way that works. The `last` ones must first give up their values."""
    with contextlib.suppress(*REFUSALS), savepoint(writer.session):
        writer.upsert([*rest, *last])  # a deferrable constraint is checked at the end of the statement
        return True
    with contextlib.suppress(*REFUSALS), savepoint(writer.session):
        _set_unused_values(writer, last, columns)
        writer.upsert([*rest, *last])
        return True
    with contextlib.suppress(*REFUSALS), savepoint(writer.session):
        others = _other_columns(writer)
        whole = _take_out(writer, last, others)
        writer.upsert(rest)
        Writer(writer.session, writer.layout, [*writer.names, *others], writer.key).upsert(whole)
        return True
    return False


def _set_unused_values(writer: Writer, changes: Sequence[Change], columns: set[str]) -> None:
    """Only a column that is about to change gets one."""
    updates = []
    for name in (it for it in writer.names if it in columns and it not in writer.key):
        column, quoted = writer.layout.columns[name], quote(name)
        unused = [sql for types, sql in _UNUSED_VALUES.items() if column["type"].startswith(types)]
        for value in unused if column["is_required"] else ["NULL"]:
            is_same = f"t.{quoted}::text IS NOT DISTINCT FROM r.{quoted}::text"
            updates.append(f"{quoted} = CASE WHEN {is_same} THEN t.{quoted} ELSE ({value})::{column['type']} END")
    if updates:
        table = writer.layout.only
        writer.run(
            f"UPDATE {table} AS t SET {', '.join(updates)} FROM {writer.records} WHERE {writer.matches}", changes
        )


def _take_out(writer: Writer, changes: Sequence[Change], others: Sequence[str]) -> list[Change]:
    """Deletes the rows, and returns the changes with the values that these other columns had."""
    [found] = writer.session.execute(
        f"""WITH gone AS (DELETE FROM {writer.layout.only} AS t USING {writer.records} WHERE {writer.matches}
          RETURNING _ottla_n, ARRAY[{", ".join(f"t.{quote(name)}::text" for name in others)}]::text[] AS kept)
        SELECT coalesce(json_object_agg(_ottla_n, kept), '{{}}') FROM gone""",
        parameters=parameter(changes),
    )
    kept = json.loads(found)
    return [
        change._replace(data=json.dumps(json.loads(change.data) | dict(zip(others, kept.get(str(at), ())))))
        for at, change in enumerate(changes)
    ]
