"""Expressions with ksqlDB's meaning, as expressions of DuckDB. Each translated node has its type under "sqltype"."""

from __future__ import annotations

import functools
import re
from collections.abc import Callable, Mapping
from typing import Any

import duckdb

from ottla.sql import syntax
from ottla.sql.database import concrete, literal, quote
from ottla.sql.planning.binder import Binder
from ottla.sql.serialization import json_values
from ottla.sql.syntax import Node

_SIZE_MAX = 20_000  # nodes of one translated expression; a template may repeat its arguments
_NULL = '"NULL"'
_DIGITS = {"INTEGER": (10, 0), "BIGINT": (19, 0), _NULL: (10, 0)}
_TIMES = ("TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_MS", "TIMESTAMP_NS", "DATE", "TIME")
_CONVERT = "FROM_UNIXTIME and UNIX_TIMESTAMP convert between times and milliseconds"
_START = "(if($2 < 0, greatest(@len($1) + $2, 0), greatest($2 - 1, 0)) + 1 + 0 * $2)"
_GROUP = "CASE WHEN regexp_matches($2, $1) THEN regexp_extract($2, $1, {}) END"
_REPLACEMENT = r"replace(regexp_replace(replace($3, '\$', chr(1)), '\$(\d)', '\\\1', 'g'), chr(1), '$')"
_EXACT = "try_cast($1::VARCHAR AS DECIMAL(38,18))"
_HALF = "0.000000000000000001"  # so that a negative half is rounded up, too
_ONCE = "list_filter({0}, lambda _e, _i: list_position({0}, _e) = _i{1})"
_JSON = "CASE WHEN json_valid($1) THEN CASE WHEN json_type($1) = '{}' THEN {} END END"
_TEXTS = {  # of CAST(... AS STRING), by the type
    "DOUBLE": "java_double($1)",
    "TIMESTAMP": "strftime($1::TIMESTAMP, '%Y-%m-%dT%H:%M:%S.%g')",
    "TIME": "regexp_replace(strftime(DATE '1970-01-01' + $1, '%H:%M:%S.%g'), '(:00)?[.]000$', '')",
    "DECIMAL": r"regexp_replace($1::VARCHAR, '^(-?)[.]', '\10.')",
}
_OF_TEXTS = {  # of a CAST of a STRING, by the result's type
    "BOOLEAN": "lower(trim($1)) IN ('t', 'tr', 'tru', 'true', 'y', 'ye', 'yes')",
    "TIMESTAMP": "(trim($1) || substr('0000-01-01T00:00:00', len(trim($1)) + 1))::TIMESTAMPTZ::TIMESTAMP",
    "DATE": "(trim($1) || substr('0000-01-01', len(trim($1)) + 1))::DATE",
    "INTEGER": r"regexp_extract($1, '^\s*[-+]?\d+\s*$')::INTEGER",
    "BIGINT": r"regexp_extract($1, '^\s*[-+]?\d+\s*$')::BIGINT",
}

# The functions that DuckDB has with another meaning, by their name and the number or the first type of their arguments.
# @type is that type, and @len the function for its length.
DIFFERENT: dict[str, str] = {
    "ceil": "ceil($1)::@type",
    "floor": "floor($1)::@type",
    "sign": "sign($1)::INTEGER",
    "log/1": "ln($1)",
    "log/2": "CASE WHEN $2 ISNULL THEN NULL WHEN $1 <= 0 OR $1 = 1 THEN 'nan'::DOUBLE ELSE ln($2) / ln($1) END",
    "round/1 DOUBLE": "floor($1 + 0.5)::BIGINT",
    "round/1 DECIMAL": "floor($1 + 0.5)",
    "round/2 DOUBLE": f"coalesce(round({_EXACT} + {_HALF}, $2)::VARCHAR::DOUBLE, round($1, $2))",
    "round/2 DECIMAL": f"round($1 + {_HALF}, $2)::@type",
    "trunc/1 DOUBLE": "trunc($1)::BIGINT",
    "trunc/2 DOUBLE": f"coalesce(trunc({_EXACT}, $2)::VARCHAR::DOUBLE, trunc($1, $2))",
    "trunc/2 DECIMAL": "trunc($1, $2)::@type",
    "generate_series/2": "generate_series($1, $2, if($2 < $1, -1, 1))::@type[]",
    "generate_series/3": "generate_series($1, $2, $3)::@type[]",
    "array_concat/2": "CASE WHEN $1 NOTNULL OR $2 NOTNULL THEN list_concat($1, $2) END",
    "array_contains/2": "coalesce(list_contains($1, $2), false)",
    "array_distinct/1": _ONCE.format("$1", ""),
    "array_intersect/2": "CASE WHEN $2 NOTNULL THEN " + _ONCE.format("$1", " AND list_position($2, _e) > 0") + " END",
    "array_length/1": "len($1)::INTEGER",
    "array_sort/1": "list_sort($1)",
    "array_sort/2": "list_sort($1, regexp_replace(upper($2), 'ENDING$', ''), 'NULLS LAST')",
    "chr VARCHAR": r"""json_extract_string('"' || nullif(regexp_extract($1, '^(\\u\w{4})+$'), '') || '"', '$')""",
    "len/1": "@len($1)::INTEGER",
    "instr/2": "instr_from($1, $2, 1, 1)",
    "lpad/3 VARCHAR": "CASE WHEN $2 >= 0 AND $3 <> '' THEN lpad($1, $2, $3) END",
    "rpad/3 VARCHAR": "CASE WHEN $2 >= 0 AND $3 <> '' THEN rpad($1, $2, $3) END",
    "substring/2": f"$1[{_START}:]",
    "substring/3": f"$1[{_START}:{_START} + greatest($3, 0 * $3) - 1]",
    "trim/1": r"regexp_replace($1, '^[\x00- ]+|[\x00- ]+$', '', 'g')",
    "regexp_extract/2": _GROUP.format(0),
    "regexp_extract/3": _GROUP.format("$3"),
    "regexp_extract_all/2": "regexp_extract_all($2, $1)",
    "regexp_extract_all/3": "regexp_extract_all($2, $1, $3)",
    "regexp_replace/3": f"regexp_replace($1, $2, {_REPLACEMENT}, 'g')",
    "split/2": "CASE WHEN $2 NOTNULL THEN split($1, $2) END",
    "regexp_split_to_array/2": "CASE WHEN $2 NOTNULL THEN regexp_split_to_array($1, $2) END",
    "uuid/0": "uuid()::VARCHAR",
    "uuid/1": "hex($1)::UUID::VARCHAR",
    "json_array_length/1": _JSON.format("ARRAY", "json_array_length($1)::INTEGER"),
    "json_keys/1": _JSON.format("OBJECT", "json_keys($1)"),
    "to_json_string BLOB": "to_json_string(to_base64($1))",
    "to_json_string TIMESTAMP": f"to_json_string({_TEXTS['TIMESTAMP']})",
    "to_json_string TIME": f"to_json_string({_TEXTS['TIME']})",
    "sum INTEGER": "wrapped_integer(coalesce(sum($1), 0))",
    "sum BIGINT": "wrapped_bigint(coalesce(sum($1), 0))",
    "sum": "coalesce(sum($1), 0)::@type",
    "avg": "coalesce(avg($1), 0)",
    "stddev_samp": "coalesce(var_samp($1), 0)",  # as ksqlDB documents it
    "stddev_sample": "coalesce(stddev_samp($1), 0)",
    "correlation": "coalesce(corr($1, $2), 'nan')",
    "collect_set": "list_transform([list($1)], lambda _l: " + _ONCE.format("_l", "") + ")[1]",
    "histogram": "coalesce(histogram($1), MAP {})::MAP(VARCHAR, BIGINT)",
    "~~": "coalesce($1 LIKE $2, false)",
    "!~~": "coalesce($1 NOT LIKE $2, true)",
    "||": "concat($1, $2)",
    "+ VARCHAR": "coalesce($1, 'null') || coalesce($2, 'null')",
}


def _kind(type: str) -> str:
    return "LIST" if type.endswith("]") else type.partition("(")[0].removesuffix(" WITH TIME ZONE")


def _is_constant(node: Node) -> bool:
    return not any(part["type"] == "COLUMN_REF" for part in syntax.walk(node))


def _digits(type: str) -> tuple[int, int]:
    return _DIGITS.get(type) or json_values.digits(type)


class Expressions:
    """
    column   gives the translated node for a name, or raises
    groups   the expressions of GROUP BY, by the signature that they had before `guarded`
    """

    def __init__(self, binder: Binder, column: Callable[[Node], Node]) -> None:
        self._binder = binder
        self._column = column
        self.groups: dict[Any, Node] = {}

    def make(self, template: str, *arguments: Node) -> Node:
        return self.typed(self._binder.parse(template, *arguments))

    def typed(self, node: Node) -> Node:
        """Asks DuckDB for the type, with a column in the place of each part that has one already."""
        types: dict[str, str] = {}

        def stand_in(part: Node) -> Node | None:
            if "sqltype" not in part or part["sqltype"] == _NULL or _is_constant(part):
                return None
            types[name := f"_{len(types)}"] = part["sqltype"]
            return syntax.column(name)

        if sum(1 for _ in syntax.walk(node)) > _SIZE_MAX:
            raise self._binder.refuse(
                "this expression is nested too deeply; compute a part of it in another stream", node
            )
        try:
            sql = syntax.render(self._binder.db, syntax.rewrite(node, stand_in))
            return {**node, "sqltype": self._binder.describe(f"SELECT {sql} FROM {syntax.typed_nulls(types)}")[0][1]}
        except duckdb.Error as error:
            raise self._binder.refuse(syntax.reason_of(error), node) from None

    def guarded(self, node: Node) -> Node:
        """In ksqlDB a column or an argument that fails is NULL. try() takes no aggregate, unnest or random value."""
        names = {part.get("function_name") for part in syntax.walk(node)}
        is_plain = node["class"] in ("COLUMN_REF", "CONSTANT") or node["type"] == "OPERATOR_TRY"
        if is_plain or names & {"unnest", "random", "uuid"} or self._binder.has_aggregate(node):
            return node
        return {**self._binder.parse("try($1)", node), "sqltype": node["sqltype"]}

    def translate(self, node: Node, variables: Mapping[str, str] | None = None) -> Node:
        """`variables` has the types of the parameters of the lambdas around it."""
        variables = variables or {}
        if node["class"] == "COLUMN_REF":
            first, *fields = node["column_names"]
            found = {**syntax.column(first), "sqltype": variables[first]} if first in variables else None
            done = self.fields(found, fields) if found else self._column(node)
        elif node["class"] == "FUNCTION":
            done = self._call(node, variables)
        elif node["class"] == "CAST":
            type = self.typed({**node, "child": self._binder.parse("NULL")})["sqltype"]
            done = self.cast(self.translate(node["child"], variables), type)
        elif node["class"] in ("CONSTANT", "OPERATOR", "CONJUNCTION", "CASE", "COMPARISON", "BETWEEN"):
            done = {name: syntax.rewrite(part, lambda it: self.translate(it, variables)) for name, part in node.items()}
            if node["type"] in ("OPERATOR_COALESCE", "ARRAY_CONSTRUCTOR"):
                done["children"] = list(map(self.guarded, done["children"]))
            done = self._compared(done) if node["type"].startswith("COMPARE") else self.typed(done)
        else:
            raise self._binder.refuse("ksqlDB has no such expression; SET dialect = 'duckdb' has it", node)
        return self.groups.get(syntax.signature(done), done) if self.groups else done

    def fields(self, node: Node, names: list[str]) -> Node:
        return functools.reduce(lambda value, name: self.make(f"($1).{quote(name)}", value), names, node)

    def _compared(self, node: Node) -> Node:
        """A comparison with NULL is false. A text stands for a time, also beside ROWTIME or a bound of a window."""
        if node["type"] == "COMPARE_IN":
            first, *others = node["children"]
            is_text = first["sqltype"] == "VARCHAR"
            type = "DECIMAL(38,10)" if first["sqltype"] in _DIGITS else first["sqltype"]
            cast = [self.cast(it, type) if is_text or it["sqltype"] == "VARCHAR" else it for it in others]
            node["children"] = [first, *map(self.guarded, cast)]
        sides = [node[name] for name in ("left", "right", "input", "lower", "upper") if name in node]
        has_number = any(side.get("is_time") for side in sides)
        kinds = {_kind(side["sqltype"]) for side in sides}
        for name, side in node.items() if has_number or kinds & {"TIMESTAMP", "DATE"} else ():
            if isinstance(side, dict) and side.get("sqltype") == "VARCHAR":
                time = self.cast(side, "DATE" if "DATE" in kinds else "TIMESTAMP")
                node[name] = self.make("epoch_ms($1)", time) if has_number else time
        return self.make("coalesce($1, false)", self.typed(node))

    def cast(self, node: Node, type: str, depth: int = 0) -> Node:
        given, source, target = node["sqltype"], _kind(node["sqltype"]), _kind(type)
        variable = syntax.column(f"_c{depth}")
        if given == type:
            return node
        if source == target and source in ("LIST", "MAP", "STRUCT"):
            old, new = (json_values.shape(concrete(it)).parts for it in (given, type))
            if source == "LIST":
                item = self.cast({**variable, "sqltype": old[0].type}, new[0].type, depth + 1)
                return self.make(f"list_transform($1, lambda _c{depth}: $2)", node, item)
            if source == "MAP":
                lists = [self.make(f"map_{what}($1)", node) for what in ("keys", "values")]
                return self.make(
                    "map($1, $2)", *(self.cast(it, f"{part.type}[]", depth) for it, part in zip(lists, new))
                )
            values = [self.fields(node, [name]) if name in dict(old) else self.make("NULL") for name, _ in new]
            items = ", ".join(f"{quote(name)} := ${at}" for at, (name, _) in enumerate(new, 2))
            casts = [self.cast(value, part.type, depth) for value, part in zip(values, new)]
            return self.make(f"CASE WHEN $1 NOTNULL THEN struct_pack({items}) END", node, *casts)
        if source != _NULL and {source, target} & {"LIST", "MAP", "STRUCT", "BLOB"}:
            advice = (
                "from_bytes and to_bytes convert BYTES" if "BLOB" in (source, target) else "to_json_string gives a text"
            )
            raise self._binder.refuse(f"in ksqlDB's dialect {given} cannot be cast to {type}; {advice}", node)
        if "VARCHAR" not in (source, target) and source != _NULL and len({it in _TIMES for it in (source, target)}) > 1:
            raise self._binder.refuse(f"{given} is no {type}; {_CONVERT}", node)
        template = _TEXTS.get(source) if target == "VARCHAR" else _OF_TEXTS.get(target) if source == "VARCHAR" else None
        if target in ("INTEGER", "BIGINT") and source in ("BIGINT", "DECIMAL", "DOUBLE"):
            high = 2 ** (31 if target == "INTEGER" else 63) - 1
            clamped = f"CASE WHEN isnan($1) THEN 0 WHEN $1 >= {high} THEN {high} WHEN $1 < -{high} THEN -{high} - 1"
            template = f"wrapped_{target.lower()}(trunc($1))"
            template = f"({clamped} ELSE trunc($1)::{type} END)::{type}" if source == "DOUBLE" else template
        return self.make(template or f"$1::{type}", node)

    def _call(self, node: Node, variables: Mapping[str, str]) -> Node:
        name, given = node["function_name"], syntax.arguments_of(node)
        values = {
            at: self.guarded(self.translate(it, variables)) for at, it in enumerate(given) if it["class"] != "LAMBDA"
        }
        for at, function in enumerate(given):
            if at not in values:  # its parameters are the state of reduce(), and an element
                if not values or not values[0]["sqltype"].endswith("]"):
                    raise self._binder.refuse("this lambda needs an array; one for a map has a key and a value", node)
                types = [*([values[2]["sqltype"]] if 2 in values else []), values[0]["sqltype"].rpartition("[")[0]]
                names = [part["column_names"][0] for part in syntax.walk(function["lhs"]) if "column_names" in part]
                values[at] = {
                    **function,
                    "expr": self.translate(function["expr"], {**variables, **dict(zip(names, types))}),
                }
        arguments = [values[at] for at in range(len(given))]
        call = {**node, "arguments": [{**it, "expression": value} for it, value in zip(node["arguments"], arguments)]}
        call["filter"] = node["filter"] and self.guarded(self.translate(node["filter"], variables))
        types = [argument.get("sqltype", "") for argument in arguments]
        if name in ("+", "-", "*", "/", "%") and len(types) == 2 and (template := _arithmetic(name, *types)):
            return self.make(template, *arguments)
        if name in ("concat", "concat_ws") and "BLOB" in types:
            texts = ", ".join(f"hex(${at + 1}::BLOB)" for at in range(len(types)))
            return self.make(f"unhex({name}({texts}))", *arguments)
        if name == "list_reduce" and len(types) == 3:
            return self.make("CASE WHEN $2 NOTNULL THEN if($1 ISNULL, $2, $3) END", *arguments[::2], self.typed(call))
        first = next((type for type in types if type != _NULL), "VARCHAR")
        if name in ("convert_tz", "unix_timestamp", "unix_date") and first in _DIGITS:
            raise self._binder.refuse(f"{name.upper()} needs a time, and not a number; {_CONVERT}", node)
        keys = [f"{name}{count}{type}" for count in (f"/{len(types)}", "") for type in (f" {_kind(first)}", "")]
        template = next((DIFFERENT[key] for key in keys if key in DIFFERENT), None)
        if template is None or (name == "+" and len(types) != 2):
            if any(key.startswith(f"{name}/") and " " not in key for key in DIFFERENT):
                raise self._binder.refuse(f"in ksqlDB {name.upper()} does not take {len(types)} arguments", node)
            return self.typed(call)
        if max(int(at) for at in ("0", *re.findall(r"\$(\d)", template))) != len(types) or node["distinct"]:
            raise self._binder.refuse(f"in ksqlDB {name.upper()} does not take these arguments", node)
        if name.startswith("regexp"):  # inside try() a wrong pattern would make every value NULL
            self._check_pattern(arguments["extract" not in name])
        length = "octet_length" if first == "BLOB" else "len"
        return self.make(template.replace("@type", first).replace("@len", length), *arguments)

    def _check_pattern(self, pattern: Node) -> None:
        try:
            if pattern["class"] == "CONSTANT":
                self._binder.db.execute(f"SELECT regexp_matches('', {literal(pattern['literal']['text'])})").fetchall()
        except duckdb.Error as error:
            raise self._binder.refuse(f"{syntax.reason_of(error)}; patterns have the syntax of RE2", pattern) from None


def _arithmetic(operator: str, left: str, right: str) -> str | None:
    """Java's integers wrap around, and a decimal has the digits that ksqlDB gives it. Division by zero is NULL."""
    kinds = {_kind(left), _kind(right)}
    if not kinds <= {*_DIGITS, "DECIMAL"}:
        return None
    divisor = "nullif($2, 0)" if operator in "/%" else "$2"
    if "DECIMAL" not in kinds:
        type = "bigint" if "BIGINT" in kinds else "integer"
        return f"wrapped_{type}($1::HUGEINT {operator.replace('/', '//')} {divisor})"
    (first, a), (second, b) = _digits(left), _digits(right)
    scale = {"*": a + b, "/": max(6, a + second + 1)}.get(operator, max(a, b))
    whole = {"*": first - a + second - b + 1, "/": first - a + b, "%": min(first - a, second - b)}
    type = f"DECIMAL({min(38, max(1, whole.get(operator, max(first - a, second - b) + 1) + scale))},{min(scale, 37)})"
    if operator != "/":
        return f"($1::DECIMAL(38,{a}) {operator} {divisor})::{type}"
    # ksqlDB does not round a quotient. It is NULL if its digits do not end.
    over, under = (
        f"($1::DECIMAL(38,{a}) * {10**a})::HUGEINT * {10 ** (scale - a + b)}",
        f"({divisor}::DECIMAL(38,{b}) * {10**b})::HUGEINT",
    )
    return f"CASE WHEN {over} % {under} = 0 THEN (({over} // {under})::DECIMAL(38,0) * .{'1'.zfill(scale)})::{type} END"
