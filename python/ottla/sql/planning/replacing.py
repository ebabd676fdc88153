"""Decides whether a query can continue from the offsets, state and result of the query that it replaces.

The id of a column comes from its expression, so equal parts of two plans have equal ids. The converse does not hold.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterable
from typing import Any

from ottla.sql.model import Relation
from ottla.sql.planning.plan import Plan
from ottla.sql.rules.map import Map, Union
from ottla.sql.rules.source import Constant, Scan, Source
from ottla.sql.rules.stage import Expression, Stage

_FOR_PLANNING = ("inputs", "what", "number", "columns", "keys", "implies", "times", "record", "joined_on")


def _meanings(plan: Plan, ids: Iterable[str]) -> dict[str, Any]:
    """The expressions behind these columns, down to the sources. A stateful stage is compared separately."""
    known: dict[str, list[Expression]] = {}
    for stage in plan.stages:
        if isinstance(stage, Scan):
            source = stage.source
            known |= {
                id: [Expression(repr((source.relation.name, it, source.types[it])))] for it, id in stage.ids.items()
            }
        elif isinstance(stage, Map):
            known |= {id: [it] for id, it in (*stage.computed.items(), *((id, stage.rest) for id in stage.added))}
        elif isinstance(stage, Union):
            known |= {id: [branch[id] for branch in stage.branches] for id in stage.columns - known.keys()}
    found: dict[str, Any] = {}
    pending = set(ids)
    while pending:
        id = pending.pop()
        found[id] = known.get(id, [])
        pending |= {used for expression in found[id] for used in expression.uses} - found.keys()
    return found


def _state(plan: Plan, stage: Stage) -> Any:
    if isinstance(stage, Source):
        kept = {name: type for name, type in stage.types.items() if stage.slots[name] in stage.needed}
        return stage.relation.name, stage.key, kept
    own = {name: value for name, value in vars(stage).items() if name not in _FOR_PLANNING}
    return type(stage), own, _meanings(plan, (id for source in stage.inputs for id in source.needed))


def _table_filters(plan: Plan) -> list[Any]:
    """The filters that decide which rows a table has. Existing rows would not reflect a change to them."""
    maps = [stage for stage in plan.stages if isinstance(stage, Map) and stage.is_table and stage.rest.sql]
    filters = [(stage.rest, [it.name for it in stage.ancestors() if it.bound()]) for stage in maps]
    constants = [stage.rows() for stage in plan.stages if isinstance(stage, Constant)]
    has_table = any(stage.is_table and stage.rule not in ("source", "map", "constant") for stage in plan.stages)
    meanings = _meanings(plan, (id for stage in maps for id in stage.rest.uses))
    return [filters, constants, meanings] if has_table or plan.result.is_table else []


def obstacle(old: Plan, new: Plan) -> str | None:
    """Why the new plan cannot continue from the old one's offsets and state, or None."""
    sources = [{(it.relation.name, it.relation.topic, it.lookup) for it in plan.sources} for plan in (old, new)]
    states = [[stage for stage in plan.stages if stage.bound()] for plan in (old, new)]
    if sources[0] != sources[1]:
        return "it reads different sources"
    if old.options.tasks != new.options.tasks:
        return "it has a different number of tasks"
    for before, after in zip(*states):
        if _state(old, before) != _state(new, after):
            return f"it needs different state for the stage that {after.what}"
    if len(states[0]) != len(states[1]):
        return "it needs different state"
    if _table_filters(old) != _table_filters(new):
        return "it has a different condition on the rows of a table"
    if (old.key_ids, _meanings(old, old.key_ids or ())) != (new.key_ids, _meanings(new, new.key_ids or ())):
        return "it has a different key"
    return None


def changes_rows(old: Plan, new: Plan) -> bool:
    """Whether a table's present rows must be written again."""
    before, after = ((plan.columns, plan.ids, _meanings(plan, plan.ids)) for plan in (old, new))
    return new.result.is_table and before != after


def extends(new: Relation, old: Relation) -> bool:
    """Whether the new relation differs only by extra columns at the end."""
    return dataclasses.replace(new, columns=new.columns[: len(old.columns)]) == old


def unreadable(old: Relation, new: Relation) -> str | None:
    """Why the records of the old relation do not fit the new one, or None."""
    types = {name.lower(): type for name, type in old.columns}
    for name, type in new.columns:
        if types.get(name.lower(), type) != type:
            return f"its column {name} is {type}, but was {types[name.lower()]}"
    is_by_place = old.value_format == "delimited" or not old.wraps
    if is_by_place and list(types) != [name.lower() for name, _ in new.columns]:
        return "its format has no field names, so its columns cannot change"
    for field in dataclasses.fields(Relation):
        before, after = (getattr(it, field.name) for it in (old, new))
        if before != after and field.name not in ("name", "columns", "lost_time", "ahead_max"):
            return f"its {field.name} is {after}, but was {before}"
    return None
