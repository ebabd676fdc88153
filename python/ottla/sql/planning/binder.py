"""Turns the names in a query's expressions into the ids of columns, and asks DuckDB about types and functions."""

from __future__ import annotations

import collections
import contextlib
import functools
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

import duckdb

from ottla.errors import SqlError
from ottla.sql import database, syntax
from ottla.sql.database import Connection
from ottla.sql.functions import AGGREGATES
from ottla.sql.model import Select
from ottla.sql.rules.stage import Expression
from ottla.sql.syntax import Node

_CLOCKS = {"current_date", "current_time", "current_timestamp", "localtime", "localtimestamp"}  # need no parentheses


class Name(NamedTuple):
    """A column that a query block can name."""

    table: str
    name: str
    value: Node  # in terms of ids
    is_starred: bool = True  # `*` has it; a pseudocolumn is left out
    needs_table: bool = False  # USING has merged it with another, which the bare name means


Scope = list[Name]


class _Functions(NamedTuple):
    db: Connection
    aggregates: set[str]
    unstable: set[str]
    macros: dict[tuple[str, int], tuple[list[str], str]]  # by name and number of parameters


@functools.cache
def _functions(process: int) -> _Functions:
    """All plans of a process share a database without access to files, in which each has its own temporary schema."""
    db = database.connect(directory=os.devnull)
    rows = db.execute(
        """SELECT lower(function_name), function_type, stability, parameters, macro_definition FROM duckdb_functions()
        WHERE function_type IN ('aggregate', 'macro') OR function_type = 'scalar' AND stability <> 'CONSISTENT'"""
    ).fetchall()
    # A function such as `year` has an overload that depends on the time zone, which is fixed here.
    stable = db.execute("SELECT list(DISTINCT function_name) FROM duckdb_functions() WHERE stability = 'CONSISTENT'")
    return _Functions(
        db,
        {row[0] for row in rows if row[1] == "aggregate"},
        {row[0] for row in rows if row[1] == "scalar"} - {"error", *stable.fetchall()[0][0]},
        {(row[0], len(row[3])): row[3:] for row in rows if row[1] == "macro" and "SELECT" not in row[4]},
    )


class Binder:
    """
    types      the type of each id
    labels     what the user calls an id; an internal one has none
    unstable   the first expression that would give a different value after a restart
    """

    def __init__(self, select: Select) -> None:
        self._functions = _functions(os.getpid())
        self.db = self._functions.db.cursor()
        self.select = select
        self.types: dict[str, str] = {}
        self.labels: dict[str, str] = {}
        self.unstable: Node | None = None
        self._counts: collections.Counter[str] = collections.Counter()

    def refuse(self, reason: str, node: Node | None = None) -> SqlError:
        return syntax.refusal(reason, self.select, node)

    def unsupported(self, what: str, node: Node | None, advice: str = "it works in a pull query") -> SqlError:
        return self.refuse(f"{what} is not supported in a continuous query; {advice}", node)

    # --- Ids and types

    def new_id(self, hint: str, type: str = "", *, label: str | None = None) -> str:
        """Ids depend little on the rest of the query, so a changed query still finds its columns in the state."""
        stem = "_".join(re.findall("[a-z0-9]+", hint.lower())).lstrip("0123456789_")[:40] or "c"
        self._counts[stem] += 1
        id = f"{stem}__{self._counts[stem]}"
        self.types[id] = type
        if label:
            self.labels[id] = label
        return id

    def ids_in(self, node: object) -> frozenset[str]:
        names = (part["column_names"][0] for part in syntax.walk(node) if part["type"] == "COLUMN_REF")
        return frozenset(name for name in names if name in self.types)

    def id_of(self, node: Node) -> str | None:
        name = syntax.name_of(node)
        return name if name in self.types else None

    def expression(self, node: Node) -> Expression:
        return Expression(self.id_of(node) or syntax.render(self.db, node), self.ids_in(node))

    def parse(self, sql: str, *arguments: Node) -> Node:
        return syntax.expression(self.db, sql, *arguments)

    def text(self, node: Node) -> str:
        """Renders an expression for display, with the user's names."""
        return syntax.render(self.db, syntax.rewrite(node, self._labelled)).replace("count_star()", "count(*)")

    def _labelled(self, node: Node) -> Node | None:
        id = self.id_of(node)
        return syntax.column(self.label(id)) if id else None

    def label(self, id: str) -> str:
        return self.labels.get(id, id.rpartition("__")[0])

    def nulls(self, ids: Iterable[str]) -> str:
        return syntax.typed_nulls({id: self.types[id] for id in sorted(ids)})

    def describe(self, query: str) -> list[tuple[str, str]]:
        return [(row[0], row[1]) for row in self.db.execute(f"DESCRIBE {query}").fetchall()]

    def type_of(self, expression: Expression) -> str:
        if expression.sql in self.types:
            return self.types[expression.sql]
        return self.describe(f"SELECT {expression.sql} FROM {self.nulls(expression.uses)}")[0][1]

    def duration(self, node: Node) -> int:
        """The microseconds of a constant interval."""
        interval = f"({syntax.render(self.db, node)})::INTERVAL"
        query = f"SELECT epoch_us({interval}), year({interval}) <> 0 OR month({interval}) <> 0"
        ((microseconds, has_months),) = self.db.execute(query).fetchall()
        if has_months or microseconds is None:
            raise self.refuse("a time bound needs a fixed length, and months vary; use days or a smaller unit", node)
        return int(microseconds)

    # --- Functions

    def is_aggregate(self, node: Node) -> bool:
        return node["type"] == "FUNCTION" and node["function_name"] in self._functions.aggregates

    def has_aggregate(self, node: object) -> bool:
        """Whether it contains an aggregate, including a ksqlDB one whose macro is not inlined yet."""
        return any(self.is_aggregate(part) or part.get("function_name") in AGGREGATES for part in syntax.walk(node))

    def note_unstable(self, node: Node) -> None:
        for part in syntax.walk(node):
            name = part.get("function_name") or "".join(part.get("column_names", ())).lower()
            is_call = part["type"] == "FUNCTION"
            is_age_today = is_call and name == "age" and len(part["arguments"]) == 1
            if name in (self._functions.unstable if is_call else _CLOCKS) or is_age_today:
                self.unstable = self.unstable or part

    def _call(self, call: Node, scope: Scope, aliases: dict[str, Node], bound: frozenset[str]) -> Node:
        call = {**call, "arguments": list(call["arguments"])}
        *path, name = call["qualified_name"]["path"]
        if path and self._column(path, scope, aliases):  # as in name.lower()
            call["arguments"].insert(0, {"name": "", "expression": {**syntax.column(""), "column_names": path}})
            call.update(catalog="", schema="", qualified_name={"path": [name]})
        if call["function_name"] in ("struct_pack", "struct_insert", "struct_update"):  # a column names its field
            for at, argument in list(enumerate(call["arguments"]))[call["function_name"] != "struct_pack" :]:
                own = argument["expression"].get("column_names", [""])[-1]
                call["arguments"][at] = {**argument, "name": argument["name"] or own}
        call = {name: self.resolve(part, scope, aliases, bound) for name, part in call.items()}
        self.note_unstable({**call, "arguments": [None] * len(call["arguments"])})
        if call["function_name"] in self._functions.unstable:  # two calls of uuid() are not the same expression
            call["mention"] = call.get("query_location")

        # A macro may hide what the plan must see: `geomean` an aggregate, and `generate_subscripts` an unnest.
        macro = self._functions.macros.get((call["function_name"], len(call["arguments"])))
        if macro:
            parameters = [
                Name("", given["name"] or name, given["expression"]) for name, given in zip(macro[0], call["arguments"])
            ]
            body = self.parse(macro[1])
            for part in syntax.walk(body):
                part["query_location"] = call.get("query_location", 0)
            body = self.resolve(body, parameters)
            hides_aggregate = self.has_aggregate(body) and not any(
                self.has_aggregate(parameter.value) for parameter in parameters
            )
            if hides_aggregate or "unnest(" in macro[1]:
                return body
        return call

    # --- Names

    def resolve(
        self, node: Node, scope: Scope, aliases: dict[str, Node] | None = None, bound: frozenset[str] = frozenset()
    ) -> Node:
        """The expression in terms of ids. DuckDB has bound the query before, so each name means exactly one thing.

        aliases   the items of the select list, which count where no column has the name
        bound     the parameters of the lambdas around it
        """
        known = aliases or {}

        def replace(part: Node) -> Node | None:
            kind = part["class"]
            if kind == "SUBQUERY":
                raise self.unsupported("this subquery", part, "write it as a JOIN, or as IN or EXISTS in WHERE")
            if kind in ("STAR", "POSITIONAL_REFERENCE"):
                raise self.unsupported("a pattern or position of columns", part, "name the columns")
            if kind == "COLLATE":
                raise self.unsupported("COLLATE", part, "compare lower(...) or strip_accents(...)")
            if kind == "FUNCTION":
                return self._call(part, scope, known, bound)
            if kind == "LAMBDA" and part["syntax_type"] == "LAMBDA_KEYWORD":
                names = {
                    child["column_names"][0].lower() for child in syntax.walk(part["lhs"]) if "column_names" in child
                }
                return {**part, "expr": self.resolve(part["expr"], scope, known, bound | names)}
            if kind != "COLUMN_REF" or part["column_names"][0].lower() in bound:
                return None
            if found := self._column(part["column_names"], scope, known):
                place = {"query_location": part["query_location"]} if "query_location" in part else {}
                return {**found, **place, "alias": part["alias"]}
            if part["column_names"][0].lower() not in _CLOCKS:
                raise self.unsupported(f"the reference to {'.'.join(part['column_names'])}", part)
            self.note_unstable(part)
            return part

        return syntax.rewrite(node, replace)

    def _column(self, path: Sequence[str], scope: Scope, aliases: dict[str, Node]) -> Node | None:
        first, second = path[0].lower(), path[1].lower() if len(path) > 1 else None
        qualified = [
            column.value for column in scope if column.table.lower() == first and column.name.lower() == second
        ]
        bare = [column.value for column in scope if column.name.lower() == first and not column.needs_table]
        row = [column for column in scope if column.table.lower() == first and column.is_starred]
        if qualified:
            value, fields = qualified[0], path[2:]
        elif bare:
            value, fields = bare[0] if second else {**bare[0], "written": first}, path[1:]  # HAVING needs the name
        elif row and not second:
            items = ", ".join(f"{database.quote(column.name)} := ${at + 1}" for at, column in enumerate(row))
            value, fields = self.parse(f"struct_pack({items})", *(column.value for column in row)), []
        elif first in aliases:
            value, fields = aliases[first], path[1:]
        else:
            return None
        for field in fields:
            value = self.parse(f"($1).{database.quote(field)}", value)
        return value

    def fields(self, arguments: list[Node], scope: Scope) -> list[tuple[str, Node]]:
        """The names and values that unnest() makes of a struct. There are none for other arguments."""
        values = [self.resolve(argument, scope) for argument in arguments]
        type = self.db.sqltype(self.type_of(self.expression(values[0]))) if len(values) == 1 else None
        names = [name for name, _ in type.children] if type is not None and type.id == "struct" else []
        return [(name, self.parse(f"($1).{database.quote(name)}", values[0])) for name in names]

    def expand(self, star: Node, scope: Scope, aliases: dict[str, Node]) -> list[tuple[str, Node]]:
        """The names and values that a `*` stands for."""
        table = star["relation_name"].lower()
        names = [
            column
            for column in scope
            if column.is_starred and (column.table.lower() == table if table else not column.needs_table)
        ]
        is_plain = not any(star[key] for key in ("columns", "exclude_list", "replace_list", "rename_list"))
        if table and not names and is_plain:
            return self.fields([{**syntax.column(table), "query_location": star["query_location"]}], scope)
        if star["columns"] or not names:
            raise self.unsupported("a pattern of columns or fields", star, "name them")
        excluded = {("", name.lower()) for name in star["exclude_list"]}
        excluded |= {(entry["table"].lower(), entry["column"].lower()) for entry in star["qualified_exclude_list"]}
        replaced = {entry["key"].lower(): entry["value"] for entry in star["replace_list"]}
        renamed = {
            (entry["key"].get("table", "").lower(), entry["key"]["column"].lower()): entry["value"]
            for entry in star["rename_list"]
        }
        items = []
        for column in names:
            spellings = [(column.table.lower(), column.name.lower()), ("", column.name.lower())]
            if excluded.isdisjoint(spellings):
                value = replaced.get(column.name.lower())
                name = next((renamed[key] for key in spellings if key in renamed), column.name)
                items.append((name, self.resolve(value, scope, aliases) if value else column.value))
        return items


@contextlib.contextmanager
def binding(select: Select) -> Iterator[Binder]:
    """Yields a binder for this SELECT, and closes its database afterwards. DuckDB's errors become SqlErrors."""
    binder = Binder(select)
    with binder.db:
        try:
            yield binder
        except duckdb.Error as error:
            raise syntax.sql_error(error, select) from None
        except RecursionError:
            raise binder.refuse("the query is nested too deeply; split it into several") from None
