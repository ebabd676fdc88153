"""Decides whether a query can continue from the offsets, state and result of the query that it replaces.

The id of a column comes from its expression, so equal parts of two plans have equal ids. The converse does not hold.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import duckdb

from ottla.sql import syntax
from ottla.sql.model import Format, Relation, Select
from ottla.sql.planning.binder import Binder, binding
from ottla.sql.planning.plan import Plan
from ottla.sql.rules.fold import Fold
from ottla.sql.rules.map import Map, Union
from ottla.sql.rules.source import Constant, Scan, Source
from ottla.sql.rules.stage import Expression, Stage
from ottla.sql.serialization import formats
from ottla.sql.serialization.widening import differences, follows, keeps_text, widens

__all__ = ["changes_rows", "gained", "obstacle", "unfit_for_readers", "unreadable", "widens"]

_FOR_PLANNING = ("inputs", "what", "number", "columns", "keys", "implies", "times", "record", "joined_on")
_BY_BYTES = ("hash", "typeof", "create_sort_key", "bit_count", "hex", "to_hex", "bin", "to_binary")
"""The result of these functions depends on the type of a number, and not only on its value."""


def _meanings(plan: Plan, ids: Iterable[str], *, with_casts: bool = False) -> dict[str, list[Expression]]:
    """The expressions behind these columns, down to the sources. A stateful stage is compared separately.

    They say nothing about types, unless `with_casts` asks for the casts that a UNION adds.
    """
    known: dict[str, list[Expression]] = {}
    for stage in plan.stages:
        if isinstance(stage, Scan):
            known |= {id: [Expression(repr((stage.source.relation.name, it)))] for it, id in stage.ids.items()}
        elif isinstance(stage, Map):
            known |= {id: [it] for id, it in (*stage.computed.items(), *((id, stage.rest) for id in stage.added))}
        elif isinstance(stage, Union):
            for id in stage.columns - known.keys():
                parts = [branch[id] for branch in stage.branches]
                known[id] = [it if with_casts else it._replace(sql=it.sql.partition("::")[0]) for it in parts]
    found: dict[str, list[Expression]] = {}
    pending = set(ids)
    while pending:
        id = pending.pop()
        found[id] = known.get(id, [])
        pending |= {used for expression in found[id] for used in expression.uses} - found.keys()
    return found


def _read(plan: Plan, name: str) -> dict[str, str]:
    """The columns of a source that the plan reads, and their types."""
    [source] = (it for it in plan.sources if it.relation.name == name)
    return {column: type for column, type in source.types.items() if source.slots[column] in source.needed}


def gained(old: Plan, new: Plan) -> dict[Source, set[str]]:
    """The columns of each source that the state may gain.

    A table's are read again from its topic. A stream's must be new to it, and are NULL in the rows that were kept.
    """
    found = {}
    for source in new.sources:
        relation, scans = source.relation, [it for it in new.stages if isinstance(it, Scan) and it.source is source]
        [before] = (it for it in old.sources if it.relation.name == relation.name)
        had = before.types if relation.kind == "stream" else _read(old, relation.name)
        # A table that an as-of join reads cannot gain columns, because the join also keeps older versions of its rows.
        if relation.kind == "stream" or all(scan.is_table for scan in scans):
            found[source] = (_read(new, relation.name).keys() & dict(relation.columns).keys()) - had.keys()
    return found


def _state(plan: Plan, stage: Stage, without: dict[Source, set[str]]) -> Any:
    if isinstance(stage, Source):
        return stage.relation.name, stage.key, _read(plan, stage.relation.name).keys() - without.get(stage, ())
    ids = {it.ids[name] for it in plan.stages if isinstance(it, Scan) for name in without.get(it.source, ())}
    own = {name: value for name, value in vars(stage).items() if name not in _FOR_PLANNING}
    own |= {name: value - ids for name, value in own.items() if isinstance(value, set)}
    return type(stage), own, _meanings(plan, (id for source in stage.inputs for id in source.needed - ids))


def _computes_table(plan: Plan) -> bool:
    has_table = any(stage.is_table and stage.rule not in ("source", "map", "constant") for stage in plan.stages)
    return has_table or plan.result.is_table


def _filters(plan: Plan) -> list[Map]:
    """The filters that decide which rows a table has. Existing rows would not reflect a change to them."""
    maps = [stage for stage in plan.stages if isinstance(stage, Map) and stage.is_table and stage.rest.sql]
    return maps if _computes_table(plan) else []


def _table_filters(plan: Plan) -> list[Any]:
    maps = _filters(plan)
    filters = [(stage.rest, [it.name for it in stage.ancestors() if it.state_bound()]) for stage in maps]
    constants = [stage.rows() for stage in plan.stages if isinstance(stage, Constant)]
    meanings = _meanings(plan, (id for stage in maps for id in stage.rest.uses))
    return [filters, constants, meanings] if _computes_table(plan) else []


def obstacle(old: Plan, new: Plan, key_format: Format = "kafka") -> str | None:
    """Why the new plan cannot continue from the old one's offsets and state, or None."""
    sources = [{(it.relation.name, it.relation.topic, it.lookup) for it in plan.sources} for plan in (old, new)]
    states = [[stage for stage in plan.stages if stage.state_bound()] for plan in (old, new)]
    if sources[0] != sources[1]:
        return "it reads different sources"
    if old.options.tasks != new.options.tasks:
        return "it has a different number of tasks"
    for before, after in zip(*states):
        if _state(old, before, {}) != _state(new, after, gained(old, new)):
            return f"it needs different state for the stage that {after.what}"
    if len(states[0]) != len(states[1]):
        return "it needs different state"
    if _table_filters(old) != _table_filters(new):
        return "it has a different condition on the rows of a table"
    if (old.key_ids, _meanings(old, old.key_ids or ())) != (new.key_ids, _meanings(new, new.key_ids or ())):
        return "it has a different key"
    return next(_type_obstacles(old, new, states[1], key_format), None)


def _type_obstacles(old: Plan, new: Plan, stages: list[Stage], key_format: Format) -> Iterator[str]:
    """Why the state and the keys of two plans that differ at most in types would not mean the same."""

    def change(id: str) -> str:
        return f"{new.labels.get(id, 'a column of its state')} would change from {old.types[id]} to {new.types[id]}"

    is_binary = new.unnamed_key is not None and key_format == "kafka"
    for id in new.key_ids or ():
        if not _keeps_bytes(old.types[id], new.types[id], is_binary=is_binary):
            yield f"its key {change(id)}, so the same key would get different bytes"
    compared = {*(new.key_ids or ()), *(id for stage in _filters(new) for id in stage.rest.uses)}
    held = set(compared)
    expressions = [stage.rest._replace(sql=stage.rest.sql.removeprefix("WHERE ")) for stage in _filters(new)]
    for stage in stages:
        if isinstance(stage, Source):
            had, has = (_read(plan, stage.relation.name) for plan in (old, new))
            yield from (f"its state has {it} as {had[it]}" for it in had if not follows(had[it], has[it]))
            continue
        compared.update(stage.split_by() or ())
        held.update(stage.needed, *(source.needed for source in stage.inputs))
        expressions += [stage.join.condition] if hasattr(stage, "join") else []
        expressions += getattr(getattr(stage, "block", None), "outputs", {}).values()
        for id, aggregate in stage.aggregates.items() if isinstance(stage, Fold) else ():
            compared.update(aggregate.distinct)
            expressions.append(aggregate.call)
            if aggregate.converted(id, old.types, new.types) is None:
                yield f"the state of {new.labels[id]} cannot be converted to another type"
    for id in sorted(_meanings(new, compared)):
        if ("FLOAT", "DOUBLE") in differences(old.types[id], new.types[id]):
            yield f"{change(id)}, and the query compares it, but 0.1 is not the same number in both types"
    meanings = _meanings(new, held, with_casts=True)
    yield from (change(id) for id in sorted(meanings.keys() & old.types) if not follows(old.types[id], new.types[id]))
    expressions += [it for id in sorted(meanings) for it in meanings[id]]
    # A stage over a table sorts its rows again in each step, so its state has no sort keys.
    sorts_again = all(stage.inputs[0].is_table for stage in stages if stage.inputs)
    for text in _type_dependent(old, new, expressions, ignored=("create_sort_key",) if sorts_again else ()):
        yield f"its keys or its state depend on {text}, which would change for the same value"


def _type_dependent(old: Plan, new: Plan, expressions: list[Expression], ignored: tuple[str, ...]) -> Iterator[str]:
    """The parts of these expressions that give another result for the same value, once that has its new type."""
    changed = {id for id in old.types.keys() & new.types if old.types[id] != new.types[id]}
    expressions = [it for it in expressions if it.uses & changed and not it.sql.lstrip().startswith(("JOIN", "LEFT J"))]
    if not expressions:
        return
    with binding(Select("")) as binder:
        binder.labels = new.labels

        def types(node: syntax.Node) -> tuple[str, str]:
            return _type_in(binder, old, node), _type_in(binder, new, node)

        for node in syntax.walk([binder.parse(expression.sql) for expression in expressions]):
            name = node.get("function_name", "")
            if node.get("class") not in ("FUNCTION", "WINDOW", "CAST") or name in (*ignored, "struct_extract"):
                continue
            operands = [types(it) for it in ([node["child"]] if "child" in node else syntax.arguments_of(node))]
            had, has = types(node)
            if all(before == after for before, after in operands):
                continue
            shows_bytes = name in _BY_BYTES or has == "BIT"
            shows_text = had == has and re.search("VARCHAR|JSON", has) and not all(keeps_text(*it) for it in operands)
            if shows_bytes or shows_text or (name in ("//", "divide") and not keeps_text(had, has)):
                yield binder.text(node)


def _type_in(binder: Binder, plan: Plan, node: syntax.Node) -> str:
    binder.types = plan.types
    try:
        return binder.type_of(binder.expression(node))
    except duckdb.Error:
        # A part of a lambda has no type by itself.
        return ""


def changes_rows(old: Plan, new: Plan) -> bool:
    """Whether a table's present rows must be written again. A value that only gets a wider type stays as it is."""
    before, after = (([*dict(plan.columns)], plan.ids, _meanings(plan, plan.ids)) for plan in (old, new))
    expressions = [it for meaning in _meanings(new, new.ids, with_casts=True).values() for it in meaning]
    return new.result.is_table and (before != after or any(_type_dependent(old, new, expressions, ())))


def _keeps_bytes(old: str, new: str, *, is_binary: bool) -> bool:
    """`is_binary`: the format is kafka, in which some numbers have a fixed size."""
    return old == new or (keeps_text(old, new) and not (is_binary and {old, new} & formats.NUMBER_SIZES.keys()))


def unfit_for_readers(old: Relation, new: Relation) -> str | None:
    """Why the queries that use the old relation could not continue with the new one, or None."""
    for name, _ in old.columns:
        if name not in dict(new.columns):
            return f"it would lose its column {name}"
    return unreadable(old, new, ignored=("columns",))


def unreadable(
    old: Relation,
    new: Relation,
    fits: Callable[[str, str], bool] = widens,
    ignored: tuple[str, ...] = ("name", "columns", "lost_time", "ahead_max"),
) -> str | None:
    """Why the records of the old relation do not fit the new one, or None."""
    types = {name.lower(): type for name, type in old.columns}
    for name, type in new.columns:
        if not fits(types.get(name.lower(), type), type):
            return f"its column {name} is {type}, but was {types[name.lower()]}"
    is_by_place = old.value_format == "delimited" or not old.wraps
    if is_by_place and list(types) != [name.lower() for name, _ in new.columns]:
        return "its format has no field names, so its columns cannot change"
    if old.unit not in (None, new.unit):
        return f"its timestamp_unit is {new.unit or 'not set'}, but was {old.unit}"
    for field in dataclasses.fields(Relation):
        before, after = (getattr(it, field.name) for it in (old.read_like(new), new))
        if before != after and field.name not in ignored:
            return f"its {field.name} is {after}, but was {before}"
    for what, format in (("key", new.key_format), ("value", new.value_format)):
        is_binary = formats.layout_of(new, what) == "kafka"
        for name, type in formats.parts_of(new, what):
            had = types.get(name.lower(), type)
            has_schema_id = what == "key" and formats.is_typed(new, what)
            is_kept = _keeps_bytes(had, type, is_binary=is_binary) and not has_schema_id
            if had != type and (what == "key" or is_binary) and not is_kept:
                advice = "; key_format = 'json' allows that" if what == "key" and keeps_text(had, type) else ""
                return (
                    f"its {what} {name} would change from {had} to {type}, so the same {what} would get different "
                    f"bytes in the format {format}{advice}"
                )
    return None
