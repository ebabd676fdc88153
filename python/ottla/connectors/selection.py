"""Which tables a source's patterns select, and the topic and the column options that each of them gets."""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Sequence

from ottla.sql.model import Column, Selection, SourceTable
from ottla.sql.runtime.catalog import TOPIC

ALL = ("*", "*")

_WORK_SCHEMAS, _WORK_PREFIX = ("repack", "squeeze"), "pgosc_"  # pg_repack, pg_squeeze and pg-osc copy tables there


def matches(pattern: Sequence[str], schema: str, name: str) -> bool:
    return fnmatch.fnmatchcase(schema, pattern[0]) and fnmatch.fnmatchcase(name, pattern[1])


def is_exact(pattern: Sequence[str]) -> bool:
    """Whether it names one table. A * that is a part of a name stands in brackets."""
    return not any("*" in part.replace("[*]", "") for part in pattern)


def text(pattern: Sequence[str]) -> str:
    """The pattern for a message."""
    return "*" if tuple(pattern) == ALL else ".".join(pattern).removeprefix("public.")


def is_excluded(selection: Selection, schema: str, name: str) -> bool:
    return any(matches(pattern, schema, name) for pattern in selection.excluded)


def selects(selection: Selection, schema: str, name: str) -> bool:
    """The working tables of a migration tool need a pattern that spells out their schema or their prefix."""
    patterns = [it for it in selection.patterns if matches(it, schema, name)]
    if schema in _WORK_SCHEMAS:
        patterns = [it for it in patterns if it[0] == schema]
    if name.startswith(_WORK_PREFIX):
        patterns = [it for it in patterns if it[1].startswith(_WORK_PREFIX)]
    return bool(patterns) and not is_excluded(selection, schema, name)


def topic_of(prefix: str, schema: str, name: str) -> str:
    return prefix + re.sub(r"[^A-Za-z0-9_-]", "_", name if schema == "public" else f"{schema}_{name}")


def is_valid_topic(topic: str) -> bool:
    return bool(re.fullmatch(r"[A-Za-z0-9._-]{1,249}", topic)) and not topic.startswith((TOPIC, "__"))


def derive(selection: Selection, schema: str, name: str, *, joined: bool = True) -> SourceTable:
    """The table with its topic and its options. An option that names the table overrides one with a pattern."""
    rules = [rule for rule in selection.rules if matches((rule.schema, rule.name), schema, name)]
    rules.sort(key=lambda rule: is_exact((rule.schema, rule.name)))
    required = {column for rule in rules if is_exact((rule.schema, rule.name)) for column in rule.columns}
    return SourceTable(
        schema,
        name,
        topic_of(selection.prefix, schema, name),
        exclude=tuple({column: None for rule in rules for column in rule.exclude}),
        types=tuple(Column(*item) for item in dict(it for rule in rules for it in rule.types).items()),
        rename={old: new for rule in rules for old, new in rule.rename.items()},
        optional=tuple(sorted({column for rule in rules for column in rule.columns} - required)),
        joined=joined,
    )
