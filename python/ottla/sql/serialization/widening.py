"""Which types a column may change to. All types are written as DuckDB writes them."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from ottla.errors import SqlError
from ottla.sql.serialization.json_values import Shape, digits, shape

_BITS = {"TINYINT": 8, "SMALLINT": 16, "INTEGER": 32, "BIGINT": 64}
RANGES = {
    **{type: (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1) for type, bits in {**_BITS, "HUGEINT": 128}.items()},
    **{f"U{type}": (0, 2**bits - 1) for type, bits in _BITS.items()},
    "FLOAT": (-(2**24), 2**24),
    "DOUBLE": (-(2**53), 2**53),
}
"""The integers that each type holds exactly."""


def widens(old_type: str, new_type: str) -> bool:
    """Whether the new type holds every value of the old one exactly. A struct may gain fields."""
    return all(_holds(old, new) for old, new in differences(old_type, new_type))


def common(first: str, second: str) -> str | None:
    """The narrowest type that holds every value of both, if one is that or both are exact numbers or lists of them."""
    if widens(first, second) or widens(second, first):
        return second if widens(first, second) else first
    if first.endswith("[]") and second.endswith("[]"):
        return (item := common(first[:-2], second[:-2])) and f"{item}[]"
    if scale(first) is None or scale(second) is None:
        return None
    places = max(scale(first) or 0, scale(second) or 0)
    decimals = (f"DECIMAL({precision},{places})" for precision in range(max(places, 1), 39))
    return next((it for it in decimals if widens(first, it) and widens(second, it)), None)


def follows(old_type: str, new_type: str) -> bool:
    """Whether a computed or an inferred type may change like this.

    That includes the two changes that DuckDB's arithmetic makes when its operands become wider: to DOUBLE, and to more
    decimal places within the 38 digits that a DECIMAL can have.
    """
    return all(_holds(old, new) or _is_promoted(old, new) for old, new in differences(old_type, new_type))


def follows_exactly(old_type: str, new_type: str) -> bool:
    """Like `follows`, but never to a type that rounds. A sum that gets more places may still overflow, which fails."""
    pairs = differences(old_type, new_type)
    return all(_holds(old, new) or (new != "DOUBLE" and _is_promoted(old, new)) for old, new in pairs)


def keeps_text(old_type: str, new_type: str) -> bool:
    """Whether a value has the same text in both types. 7 and 7.00 do not, nor does a struct with a new field."""
    has_same_scale = all(scale(old) == scale(new) is not None for old, new in differences(old_type, new_type))
    return old_type == new_type or (has_same_scale and "STRUCT" not in old_type)


def scale(type: str) -> int | None:
    """The decimal places of an integer or a DECIMAL. None for any other type."""
    if type.startswith("DECIMAL") and type.endswith(")"):
        return digits(type)[1]
    return 0 if type in RANGES and type not in ("FLOAT", "DOUBLE") else None


def differences(old: str, new: str) -> Iterator[tuple[str, str]]:
    """The innermost parts in which two types differ. A field that one struct lacks is the empty string."""
    if old == new:
        return
    before, after = Shape(old), Shape(new)
    # `shape` raises for a type that no record can hold. The two types are then compared as a whole.
    with contextlib.suppress(SqlError):
        before, after = shape(old), shape(new)
    if before.kind == after.kind == "STRUCT":
        had, has = dict(before.parts), dict(after.parts)
        for name in had | has:
            yield from differences(had.get(name, ""), has.get(name, ""))
    elif before.kind == after.kind == "TUPLE" and len(before.parts) == len(after.parts):
        for had_part, has_part in zip(before.parts, after.parts):
            yield from differences(had_part.type, has_part.type)
    elif before.parts and before._replace(parts=before.parts[:-1]) == after._replace(parts=after.parts[:-1]):
        # Compare the items of two lists, or the values of two maps.
        yield from differences(before.parts[-1].type, after.parts[-1].type)
    else:
        yield old, new


def _holds(old: str, new: str) -> bool:
    if not old or (old, new) in (("FLOAT", "DOUBLE"), ("DATE", "TIMESTAMP")):
        return True
    before, after = scale(old), scale(new)
    if before is None:
        return False
    if new in RANGES:
        return old in RANGES and RANGES[new][0] <= RANGES[old][0] and RANGES[old][1] <= RANGES[new][1]
    whole = len(str(RANGES[old][1])) if old in RANGES else digits(old)[0] - before
    return after is not None and before <= after and whole <= digits(new)[0] - after


def _is_promoted(old: str, new: str) -> bool:
    before, after = scale(old), scale(new)
    if before is None or after is None:
        return before is not None and new == "DOUBLE"
    return new.startswith("DECIMAL(38,") and before <= after
