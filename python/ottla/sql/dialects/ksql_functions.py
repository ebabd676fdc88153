"""The functions, operators and casts whose result differs between ksqlDB and DuckDB, and the DuckDB SQL for each.

A translation is a function of typed arguments that returns SQL. It returns None if DuckDB's behaviour already matches.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import NamedTuple

from ottla.sql.serialization import json_values

NULL = '"NULL"'  # DuckDB's name for the type of a bare NULL
INTEGERS = {"INTEGER": (10, 0), "BIGINT": (19, 0), NULL: (10, 0)}  # each with its precision and scale as a decimal


class Argument(NamedTuple):
    """A typed node, as a translation sees it. In an f-string it is the placeholder that stands for the node."""

    placeholder: str
    type: str

    def __str__(self) -> str:
        return self.placeholder


class Overload(NamedTuple):
    translate: Callable[..., str | None]
    kind: str | None = None  # if set, the overload applies only if `first_type` of the arguments is of this kind

    def takes(self, count: int) -> bool:
        code = self.translate.__code__
        return count == code.co_argcount or bool(code.co_flags & inspect.CO_VARARGS)


def kind_of(type: str) -> str:
    """A type without its parameters, such as DECIMAL or LIST."""
    return "LIST" if type.endswith("]") else type.partition("(")[0].removesuffix(" WITH TIME ZONE")


def first_type(*arguments: Argument) -> str:
    """The type of the first argument that is not a bare NULL."""
    return next((argument.type for argument in arguments if argument.type != NULL), "VARCHAR")


def _arithmetic(operator: str, x: Argument, y: Argument) -> str | None:
    """Integers wrap around as in Java, decimals get ksqlDB's precision and scale, and division by zero is NULL."""
    kinds = {kind_of(x.type), kind_of(y.type)}
    if not kinds <= {*INTEGERS, "DECIMAL"}:
        return None
    right = f"nullif({y}, 0)" if operator in "/%" else y
    if "DECIMAL" not in kinds:
        type = "bigint" if "BIGINT" in kinds else "integer"
        return f"wrapped_{type}({x}::HUGEINT {operator.replace('/', '//')} {right})"
    (x_digits, x_scale), (y_digits, y_scale) = (INTEGERS.get(it.type) or json_values.digits(it.type) for it in (x, y))
    x_whole, y_whole = x_digits - x_scale, y_digits - y_scale
    whole, scale = {
        "*": (x_whole + y_whole + 1, x_scale + y_scale),
        "/": (x_whole + y_scale, max(6, x_scale + y_digits + 1)),
        "%": (min(x_whole, y_whole), max(x_scale, y_scale)),
    }.get(operator, (max(x_whole, y_whole) + 1, max(x_scale, y_scale)))
    type = f"DECIMAL({min(38, max(1, whole + scale))},{min(scale, 37)})"
    if operator != "/":
        return f"({x}::DECIMAL(38,{x_scale}) {operator} {right})::{type}"
    # ksqlDB does not round a quotient. One that does not fit the scale exactly is NULL.
    over = f"({x}::DECIMAL(38,{x_scale}) * {10**x_scale})::HUGEINT * {10 ** (scale - x_scale + y_scale)}"
    under = f"({right}::DECIMAL(38,{y_scale}) * {10**y_scale})::HUGEINT"
    return f"CASE WHEN {over} % {under} = 0 THEN (({over} // {under})::DECIMAL(38,0) * .{'1'.zfill(scale)})::{type} END"


def _log(base: Argument, x: Argument) -> str:
    undefined = f"{base} <= 0 OR {base} = 1"
    return f"CASE WHEN {x} ISNULL THEN NULL WHEN {undefined} THEN 'nan'::DOUBLE ELSE ln({x}) / ln({base}) END"


def _concat_bytes(name: str, parts: tuple[Argument, ...]) -> str | None:
    has_bytes = any(part.type == "BLOB" for part in parts)
    return f"unhex({name}({', '.join(f'hex({part}::BLOB)' for part in parts)}))" if has_bytes else None


def _length(x: Argument) -> str:
    return f"octet_length({x})" if x.type == "BLOB" else f"len({x})"


def _start(text: Argument, at: Argument) -> str:
    """Where SUBSTRING starts. A negative position counts from the end. The `0 *` propagates a NULL."""
    return f"(if({at} < 0, greatest({_length(text)} + {at}, 0), greatest({at} - 1, 0)) + 1 + 0 * {at})"


def _distinct(array: object, condition: str = "") -> str:
    """Keeps the first occurrence of each element, including NULL, in order."""
    return f"list_filter({array}, lambda _e, _i: list_position({array}, _e) = _i{condition})"


def _regexp_group(pattern: Argument, text: Argument, group: object) -> str:
    return _when(f"regexp_matches({text}, {pattern})", f"regexp_extract({text}, {pattern}, {group})")


def _regexp_replace(text: Argument, pattern: Argument, new: Argument) -> str:
    """Replaces every match, and converts Java's references to groups into RE2's."""
    converted = rf"replace(regexp_replace(replace({new}, '\$', chr(1)), '\$(\d)', '\\\1', 'g'), chr(1), '$')"
    return f"regexp_replace({text}, {pattern}, {converted}, 'g')"


def _unicode_escapes(text: Argument) -> str:
    return rf"""json_extract_string('"' || nullif(regexp_extract({text}, '^(\\u\w{{4}})+$'), '') || '"', '$')"""


def _if_json(text: Argument, type: str, value: str) -> str:
    return _when(f"json_valid({text})", _when(f"json_type({text}) = '{type}'", value))


def _when(condition: str, value: str) -> str:
    return f"CASE WHEN {condition} THEN {value} END"


def _exact(x: Argument) -> str:
    """The decimal that a double prints as."""
    return f"try_cast({x}::VARCHAR AS DECIMAL(38,18))"


_NUDGE = "0.000000000000000001"  # added before rounding, so that a negative half is also rounded up

_TO_STRING: dict[str, Callable[[Argument], str]] = {
    "DOUBLE": lambda x: f"java_double({x})",
    "TIMESTAMP": lambda x: f"strftime({x}::TIMESTAMP, '%Y-%m-%dT%H:%M:%S.%g')",
    "TIME": lambda x: f"regexp_replace(strftime(DATE '1970-01-01' + {x}, '%H:%M:%S.%g'), '(:00)?[.]000$', '')",
    "DECIMAL": lambda x: rf"regexp_replace({x}::VARCHAR, '^(-?)[.]', '\10.')",
}
_FROM_STRING: dict[str, Callable[[Argument], str]] = {
    "BOOLEAN": lambda s: f"lower(trim({s})) IN ('t', 'tr', 'tru', 'true', 'y', 'ye', 'yes')",
    "TIMESTAMP": lambda s: f"(trim({s}) || substr('0000-01-01T00:00:00', len(trim({s})) + 1))::TIMESTAMPTZ::TIMESTAMP",
    "DATE": lambda s: f"(trim({s}) || substr('0000-01-01', len(trim({s})) + 1))::DATE",
    "INTEGER": lambda s: rf"regexp_extract({s}, '^\s*[-+]?\d+\s*$')::INTEGER",
    "BIGINT": lambda s: rf"regexp_extract({s}, '^\s*[-+]?\d+\s*$')::BIGINT",
}


def scalar_cast(x: Argument, type: str) -> str:
    """As in Java, a double that is cast to an integer saturates, and any other number wraps around."""
    source, target = kind_of(x.type), kind_of(type)
    if target == "VARCHAR" and source in _TO_STRING:
        return _TO_STRING[source](x)
    if source == "VARCHAR" and target in _FROM_STRING:
        return _FROM_STRING[target](x)
    if target in ("INTEGER", "BIGINT") and source in ("BIGINT", "DECIMAL"):
        return f"wrapped_{target.lower()}(trunc({x}))"
    if target in ("INTEGER", "BIGINT") and source == "DOUBLE":
        high = 2 ** (31 if target == "INTEGER" else 63) - 1
        limits = f"WHEN {x} >= {high} THEN {high} WHEN {x} < -{high} THEN -{high} - 1"
        return f"(CASE WHEN isnan({x}) THEN 0 {limits} ELSE trunc({x})::{type} END)::{type}"
    return f"{x}::{type}"


FUNCTIONS: dict[str, list[Overload]] = {}
"""The overloads of each name. The first one that applies to a call and returns SQL is used."""


def _add(name: str, translate: Callable[..., str | None], kind: str | None = None) -> None:
    FUNCTIONS.setdefault(name, []).append(Overload(translate, kind))


_add("+", lambda x: None)
_add("-", lambda x: None)
_add("+", lambda x, y: _arithmetic("+", x, y))
_add("-", lambda x, y: _arithmetic("-", x, y))
_add("*", lambda x, y: _arithmetic("*", x, y))
_add("/", lambda x, y: _arithmetic("/", x, y))
_add("%", lambda x, y: _arithmetic("%", x, y))
_add("ceil", lambda x: f"ceil({x})::{first_type(x)}")
_add("floor", lambda x: f"floor({x})::{first_type(x)}")
_add("sign", lambda x: f"sign({x})::INTEGER")
_add("log", lambda x: f"ln({x})")
_add("log", _log)
_add("round", lambda x: f"floor({x} + 0.5)::BIGINT", "DOUBLE")
_add("round", lambda x: f"floor({x} + 0.5)", "DECIMAL")
_add("round", lambda x, n: f"coalesce(round({_exact(x)} + {_NUDGE}, {n})::VARCHAR::DOUBLE, round({x}, {n}))", "DOUBLE")
_add("round", lambda x, n: f"round({x} + {_NUDGE}, {n})::{first_type(x, n)}", "DECIMAL")
_add("trunc", lambda x: f"trunc({x})::BIGINT", "DOUBLE")
_add("trunc", lambda x, n: f"coalesce(trunc({_exact(x)}, {n})::VARCHAR::DOUBLE, trunc({x}, {n}))", "DOUBLE")
_add("trunc", lambda x, n: f"trunc({x}, {n})::{first_type(x, n)}", "DECIMAL")

_add("generate_series", lambda a, b: f"generate_series({a}, {b}, if({b} < {a}, -1, 1))::{first_type(a, b)}[]")
_add("generate_series", lambda a, b, step: f"generate_series({a}, {b}, {step})::{first_type(a, b, step)}[]")
_add("array_concat", lambda a, b: _when(f"{a} NOTNULL OR {b} NOTNULL", f"list_concat({a}, {b})"))
_add("array_contains", lambda a, x: f"coalesce(list_contains({a}, {x}), false)")
_add("array_distinct", lambda a: _distinct(a))
_add("array_intersect", lambda a, b: _when(f"{b} NOTNULL", _distinct(a, f" AND list_position({b}, _e) > 0")))
_add("array_length", lambda a: f"len({a})::INTEGER")
_add("array_sort", lambda a: f"list_sort({a})")
_add("array_sort", lambda a, order: f"list_sort({a}, regexp_replace(upper({order}), 'ENDING$', ''), 'NULLS LAST')")

_add("+", lambda s, t: f"coalesce({s}, 'null') || coalesce({t}, 'null')", "VARCHAR")
_add("||", lambda s, t: f"concat({s}, {t})")
_add("~~", lambda s, pattern: f"coalesce({s} LIKE {pattern}, false)")
_add("!~~", lambda s, pattern: f"coalesce({s} NOT LIKE {pattern}, true)")
_add("concat", lambda *parts: _concat_bytes("concat", parts))
_add("concat_ws", lambda *parts: _concat_bytes("concat_ws", parts))
_add("chr", _unicode_escapes, "VARCHAR")
_add("len", lambda s: f"{_length(s)}::INTEGER")
_add("instr", lambda s, part: f"instr_from({s}, {part}, 1, 1)")
_add("lpad", lambda s, n, pad: _when(f"{n} >= 0 AND {pad} <> ''", f"lpad({s}, {n}, {pad})"), "VARCHAR")
_add("rpad", lambda s, n, pad: _when(f"{n} >= 0 AND {pad} <> ''", f"rpad({s}, {n}, {pad})"), "VARCHAR")
_add("substring", lambda s, at: f"{s}[{_start(s, at)}:]")
_add("substring", lambda s, at, n: f"{s}[{_start(s, at)}:{_start(s, at)} + greatest({n}, 0 * {n}) - 1]")
_add("trim", lambda s: rf"regexp_replace({s}, '^[\x00- ]+|[\x00- ]+$', '', 'g')")
_add("regexp_extract", lambda pattern, s: _regexp_group(pattern, s, 0))
_add("regexp_extract", _regexp_group)
_add("regexp_extract_all", lambda pattern, s: f"regexp_extract_all({s}, {pattern})")
_add("regexp_extract_all", lambda pattern, s, group: f"regexp_extract_all({s}, {pattern}, {group})")
_add("regexp_replace", _regexp_replace)
_add("regexp_split_to_array", lambda s, pattern: _when(f"{pattern} NOTNULL", f"regexp_split_to_array({s}, {pattern})"))
_add("split", lambda s, delimiter: _when(f"{delimiter} NOTNULL", f"split({s}, {delimiter})"))
_add("uuid", lambda: "uuid()::VARCHAR")
_add("uuid", lambda data: f"hex({data})::UUID::VARCHAR")

# ksqlDB looks up both offsets as if the time were in UTC, which matters in the hours around a change of the clocks.
_add("convert_tz", lambda x, source, target: f"java_convert_tz({x}::TIMESTAMP, {source}, {target})")

_add("json_array_length", lambda s: _if_json(s, "ARRAY", f"json_array_length({s})::INTEGER"))
_add("json_keys", lambda s: _if_json(s, "OBJECT", f"json_keys({s})"))
_add("to_json_string", lambda x: f"to_json_string(to_base64({x}))", "BLOB")
_add("to_json_string", lambda x: f"to_json_string({scalar_cast(x, 'VARCHAR')})", "TIMESTAMP")
_add("to_json_string", lambda x: f"to_json_string({scalar_cast(x, 'VARCHAR')})", "TIME")

_add("sum", lambda x: f"wrapped_integer(coalesce(sum({x}), 0))", "INTEGER")
_add("sum", lambda x: f"wrapped_bigint(coalesce(sum({x}), 0))", "BIGINT")
_add("sum", lambda x: f"coalesce(sum({x}), 0)::{first_type(x)}")
_add("avg", lambda x: f"coalesce(avg({x}), 0)")
_add("stddev_samp", lambda x: f"coalesce(var_samp({x}), 0)")  # ksqlDB documents that this returns the variance
_add("stddev_sample", lambda x: f"coalesce(stddev_samp({x}), 0)")
_add("correlation", lambda x, y: f"coalesce(corr({x}, {y}), 'nan')")
_add("collect_set", lambda x: f"list_transform([list({x})], lambda _l: {_distinct('_l')})[1]")
_add("histogram", lambda x: f"coalesce(histogram({x}), MAP {{}})::MAP(VARCHAR, BIGINT)")
