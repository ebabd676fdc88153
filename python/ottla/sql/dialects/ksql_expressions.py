"""Translates ksqlDB expressions into DuckDB expressions that have the same value.

Translation works bottom-up, and every translated node is typed: it holds its DuckDB type under the key "sqltype".
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Mapping
from typing import Any

import duckdb

from ottla.sql import syntax
from ottla.sql.database import concrete, literal, quote
from ottla.sql.dialects.ksql_functions import FUNCTIONS, INTEGERS, NULL, Argument, first_type, kind_of, scalar_cast
from ottla.sql.planning.binder import Binder
from ottla.sql.serialization import json_values
from ottla.sql.syntax import Node

_SIZE_MAX = 20_000  # nodes in one translated expression; a translation may repeat its arguments
_NESTED = ("LIST", "MAP", "STRUCT")
_TIMES = ("TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_MS", "TIMESTAMP_NS", "DATE", "TIME")
_CONVERT = "FROM_UNIXTIME and UNIX_TIMESTAMP convert between times and milliseconds"


def _is_constant(node: Node) -> bool:
    return not any(part["type"] == "COLUMN_REF" for part in syntax.walk(node))


class Expressions:
    """
    column   returns the translated node for a column name, or raises
    groups   the expressions of GROUP BY, by the signature that they had before `guarded`
    """

    def __init__(self, binder: Binder, column: Callable[[Node], Node]) -> None:
        self._binder = binder
        self._column = column
        self.groups: dict[Any, Node] = {}

    def make(self, template: str, *arguments: Node) -> Node:
        return self.typed(self._binder.parse(template, *arguments))

    def typed(self, node: Node) -> Node:
        """Asks DuckDB for a node's type. Parts that are already typed are replaced by placeholder columns."""
        types: dict[str, str] = {}

        def stand_in(part: Node) -> Node | None:
            if "sqltype" not in part or part["sqltype"] == NULL or _is_constant(part):
                return None
            types[name := f"_{len(types)}"] = part["sqltype"]
            return syntax.column(name)

        if sum(1 for _ in syntax.walk(node)) > _SIZE_MAX:
            raise self._binder.refuse(
                "this expression is nested too deeply; compute part of it in another stream", node
            )
        try:
            sql = syntax.render(self._binder.db, syntax.rewrite(node, stand_in))
            return {**node, "sqltype": self._binder.describe(f"SELECT {sql} FROM {syntax.typed_nulls(types)}")[0][1]}
        except duckdb.Error as error:
            raise self._binder.refuse(syntax.reason_of(error), node) from None

    def guarded(self, node: Node) -> Node:
        """Adds try(), because in ksqlDB a failing expression is NULL. try() takes no aggregate, unnest or random."""
        names = {part.get("function_name") for part in syntax.walk(node)}
        is_plain = node["class"] in ("COLUMN_REF", "CONSTANT") or node["type"] == "OPERATOR_TRY"
        if is_plain or names & {"unnest", "random", "uuid"} or self._binder.has_aggregate(node):
            return node
        return {**self._binder.parse("try($1)", node), "sqltype": node["sqltype"]}

    def translate(self, node: Node, variables: Mapping[str, str] | None = None) -> Node:
        """`variables` holds the parameter types of the enclosing lambdas."""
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
            raise self._binder.refuse("ksqlDB has no such expression; to use it, SET dialect = 'duckdb'", node)
        return self.groups.get(syntax.signature(done), done) if self.groups else done

    def fields(self, node: Node, names: list[str]) -> Node:
        return functools.reduce(lambda value, name: self.make(f"($1).{quote(name)}", value), names, node)

    def _compared(self, node: Node) -> Node:
        """A comparison with NULL is false. A string compared with a time, ROWTIME or a window bound is a time."""
        if node["type"] == "COMPARE_IN":
            first, *others = node["children"]
            is_text = first["sqltype"] == "VARCHAR"
            type = "DECIMAL(38,10)" if first["sqltype"] in INTEGERS else first["sqltype"]
            cast = [self.cast(it, type) if is_text or it["sqltype"] == "VARCHAR" else it for it in others]
            node["children"] = [first, *map(self.guarded, cast)]
        sides = [node[name] for name in ("left", "right", "input", "lower", "upper") if name in node]
        has_number = any(side.get("is_time") for side in sides)
        kinds = {kind_of(side["sqltype"]) for side in sides}
        for name, side in node.items() if has_number or kinds & {"TIMESTAMP", "DATE"} else ():
            if isinstance(side, dict) and side.get("sqltype") == "VARCHAR":
                time = self.cast(side, "DATE" if "DATE" in kinds else "TIMESTAMP")
                node[name] = self.make("epoch_ms($1)", time) if has_number else time
        return self.make("coalesce($1, false)", self.typed(node))

    def cast(self, node: Node, type: str, depth: int = 0) -> Node:
        """`depth` counts the enclosing lambdas, so that each gets its own parameter name."""
        given = node["sqltype"]
        source, target = kinds = kind_of(given), kind_of(type)
        if given == type:
            return node
        if source == target and source in _NESTED:
            return self._cast_parts(node, type, depth)
        if source != NULL and {*kinds} & {*_NESTED, "BLOB"}:
            advice = "from_bytes and to_bytes convert BYTES" if "BLOB" in kinds else "to_json_string returns a string"
            raise self._binder.refuse(f"in ksqlDB's dialect {given} cannot be cast to {type}; {advice}", node)
        if source != NULL and "VARCHAR" not in kinds and (source in _TIMES) != (target in _TIMES):
            raise self._binder.refuse(f"{given} cannot be cast to {type}; {_CONVERT}", node)
        return self.make(scalar_cast(Argument("$1", given), type), node)

    def _cast_parts(self, node: Node, type: str, depth: int) -> Node:
        """Casts a list, map or struct part by part. A field that the struct lacks becomes NULL."""
        old, new = (json_values.shape(concrete(it)).parts for it in (node["sqltype"], type))
        if kind_of(type) == "LIST":
            item = self.cast({**syntax.column(f"_c{depth}"), "sqltype": old[0].type}, new[0].type, depth + 1)
            return self.make(f"list_transform($1, lambda _c{depth}: $2)", node, item)
        if kind_of(type) == "MAP":
            lists = [self.make(f"map_{what}($1)", node) for what in ("keys", "values")]
            return self.make("map($1, $2)", *(self.cast(it, f"{part.type}[]", depth) for it, part in zip(lists, new)))
        values = [self.fields(node, [name]) if name in dict(old) else self.make("NULL") for name, _ in new]
        items = ", ".join(f"{quote(name)} := ${at}" for at, (name, _) in enumerate(new, 2))
        casts = [self.cast(value, part.type, depth) for value, part in zip(values, new)]
        return self.make(f"CASE WHEN $1 NOTNULL THEN struct_pack({items}) END", node, *casts)

    def _arguments(self, call: Node, variables: Mapping[str, str]) -> list[Node]:
        """Translates lambdas last, because the other arguments determine the types of their parameters."""
        given = syntax.arguments_of(call)
        values = {
            at: self.guarded(self.translate(it, variables)) for at, it in enumerate(given) if it["class"] != "LAMBDA"
        }
        for at, function in enumerate(given):
            if at not in values:  # its parameters are the state (only in reduce) and an element of the array
                if not values or not values[0]["sqltype"].endswith("]"):
                    raise self._binder.refuse(
                        "this lambda needs an array; a lambda for a map takes a key and a value", call
                    )
                types = [*([values[2]["sqltype"]] if 2 in values else []), values[0]["sqltype"].rpartition("[")[0]]
                names = [part["column_names"][0] for part in syntax.walk(function["lhs"]) if "column_names" in part]
                body = self.translate(function["expr"], {**variables, **dict(zip(names, types))})
                values[at] = {**function, "expr": body}
        return [values[at] for at in range(len(given))]

    def _call(self, node: Node, variables: Mapping[str, str]) -> Node:
        name, values = node["function_name"], self._arguments(node, variables)
        call = {**node, "arguments": [{**it, "expression": value} for it, value in zip(node["arguments"], values)]}
        call["filter"] = node["filter"] and self.guarded(self.translate(node["filter"], variables))
        if name == "list_reduce" and len(values) == 3:
            return self.make("CASE WHEN $2 NOTNULL THEN if($1 ISNULL, $2, $3) END", *values[::2], self.typed(call))
        arguments = [Argument(f"${at}", value.get("sqltype", "")) for at, value in enumerate(values, 1)]
        if name in ("convert_tz", "unix_timestamp", "unix_date") and first_type(*arguments) in INTEGERS:
            raise self._binder.refuse(f"{name.upper()} needs a time, not a number; {_CONVERT}", node)
        if (sql := self._translation(node, arguments)) is None:
            return self.typed(call)
        if node["distinct"]:
            raise self._binder.refuse(f"in ksqlDB {name.upper()} does not take these arguments", node)
        if name.startswith("regexp"):  # inside try(), an invalid pattern would silently make every value NULL
            self._check_pattern(values[0 if "extract" in name else 1])
        return self.make(sql, *values)

    def _translation(self, call: Node, arguments: list[Argument]) -> str | None:
        """The SQL that `FUNCTIONS` has for a call, or None if the call stays as it is."""
        name, kind = call["function_name"], kind_of(first_type(*arguments))
        overloads = FUNCTIONS.get(name, [])
        matching = [it for it in overloads if it.kind in (None, kind) and it.takes(len(arguments))]
        if not matching and any(it.kind is None for it in overloads):
            raise self._binder.refuse(f"in ksqlDB {name.upper()} does not take {len(arguments)} arguments", call)
        return next(filter(None, (it.translate(*arguments) for it in matching)), None)

    def _check_pattern(self, pattern: Node) -> None:
        try:
            if pattern["class"] == "CONSTANT":
                self._binder.db.execute(f"SELECT regexp_matches('', {literal(pattern['literal']['text'])})").fetchall()
        except duckdb.Error as error:
            raise self._binder.refuse(f"{syntax.reason_of(error)}; patterns use RE2 syntax", pattern) from None
