"""Translates DuckDB expressions into Flink SQL. Anything not listed here is rejected.

DuckDB determines the type of each expression and computes the constants. Flink's result is cast to that type.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

import duckdb

from ottla.sql.database import Connection, literal
from ottla.sql.syntax import Node

# This maps each DuckDB type to its kind and its Flink type.
_TYPES = {
    **{name: ("integer", name) for name in ("TINYINT", "SMALLINT", "INTEGER", "BIGINT")},
    **{name: ("float", name) for name in ("FLOAT", "DOUBLE")},
    **{name: ("time", "TIMESTAMP(6)") for name in ("TIMESTAMP", "TIMESTAMP WITH TIME ZONE")},
    # DuckDB gives this type to a sum of integers.
    "HUGEINT": ("integer", "DECIMAL(38,0)"),
    "BOOLEAN": ("boolean", "BOOLEAN"),
    "VARCHAR": ("text", "STRING"),
    "DATE": ("date", "DATE"),
}
# Each sort of function parameter has the kinds of values that it accepts, and the type that they are cast to.
_PARAMETERS = {
    "any": ("integer decimal float time date boolean text", None),
    "exact": ("integer decimal", None),
    "bigint": ("integer", "BIGINT"),
    "double": ("integer decimal float", "DOUBLE"),
    "text": ("text", None),
    "shown": ("integer decimal time date boolean text null", "VARCHAR"),
    "time": ("time date", "TIMESTAMP"),
    "boolean": ("boolean", None),
    "interval": ("interval", None),
    "same": ("integer decimal float time date boolean text null", "the result's"),
    "whole": ("integer", "the result's"),
    "number": ("integer decimal float", "the result's"),
}
# These sorts of parameters accept only constants that match the pattern.
_CONSTANTS = {"places": r"\d", "positive": r"[1-9]\d{0,8}", "word": "(?s).+"}
_UNITS = ("year", "quarter", "month", "day", "hour", "minute", "second")
# Times are floored first, because Flink's EXTRACT, CAST and month arithmetic round up before 1970.
_FLOOR = "FLOOR(CAST({} AS TIMESTAMP(3)) TO {})"

# Java changes the case of three letters in its own way. Flink's TRIM only knows one kind of space. Its ROUND of a
# DOUBLE goes by the decimal digits. Its / keeps the type of integers, and so do its SUM and AVG.
FUNCTIONS = {
    **{f"{sign}(exact, exact)": f"({{0}} {sign} {{1}})" for sign in "+-*"},
    **{f"{sign}(number, number)": f"({{0}} {sign} {{1}})" for sign in "+-*"},
    **{f"{sign}(time, interval)": f"({{0}} {sign} {{1}})" for sign in "+-"},
    "-(number)": "(- {0})",
    "/(number, number)": "({0} / {1})",
    "//(whole, whole)": "(({0} - MOD({0}, {1})) / {1})",
    "%(whole, whole)": "MOD({0}, {1})",
    "abs(number)": "ABS({0})",
    "floor(exact)": "FLOOR({0})",
    "floor(double)": "FLOOR({0})",
    "ceil(exact)": "CEIL({0})",
    "ceil(double)": "CEIL({0})",
    "round(exact)": "ROUND({0}, 0)",
    "round(exact, places)": "ROUND({0}, {1})",
    "round(double)": "ROUND({0}, 0)",
    "round(double, places)": "(ROUND({0} * 1E{1}, 0) / 1E{1})",
    **{f"{name}(double)": f"{name.upper()}({{0}})" for name in ("sqrt", "exp", "ln", "log10")},
    "pow(double, double)": "POWER({0}, {1})",
    "greatest(same, same)": "CASE WHEN {0} < {1} OR {0} IS NULL THEN {1} ELSE {0} END",
    "least(same, same)": "CASE WHEN {0} > {1} OR {0} IS NULL THEN {1} ELSE {0} END",
    "if(boolean, same, same)": "CASE WHEN {0} THEN {1} ELSE {2} END",
    "||(shown, shown)": "({0} || {1})",
    "length(text)": "CHAR_LENGTH({0})",
    "lower(text)": "LOWER(REPLACE(REPLACE({0}, 'Σ', 'σ'), 'İ', 'i'))",
    "upper(text)": "UPPER(REPLACE({0}, 'ß', 'ẞ'))",
    "trim(text)": r"REGEXP_REPLACE({0}, '\A\p{{Zs}}+|\p{{Zs}}+\z', '')",
    "substring(text, positive)": "SUBSTRING({0}, {1})",
    "substring(text, positive, positive)": "SUBSTRING({0}, {1}, {2})",
    "left(text, positive)": "SUBSTRING({0}, 1, {1})",
    "replace(text, word, text)": "REPLACE({0}, {1}, {2})",
    "contains(text, word)": "(POSITION({1} IN {0}) > 0)",
    "starts_with(text, word)": "(POSITION({1} IN {0}) = 1)",
    "split_part(text, word, positive)": (
        "CASE WHEN {0} IS NOT NULL THEN COALESCE(SPLIT_INDEX({0}, {1}, {2} - 1), '') END"
    ),
    "md5(text)": "MD5({0})",
    **{f"{unit}(time)": f"EXTRACT({unit.upper()} FROM {_FLOOR.format('{0}', 'DAY')})" for unit in _UNITS[:4]},
    **{
        f"{unit}(time)": f"MOD(EXTRACT({unit.upper()} FROM {_FLOOR.format('{0}', unit.upper())}) + {count}, {count})"
        for unit, count in zip(_UNITS[4:], (24, 60, 60))
    },
    "epoch_ms(bigint)": "CAST(TO_TIMESTAMP_LTZ({0}, 3) AS TIMESTAMP(6))",
}
AGGREGATES = {
    "count_star()": "COUNT(*)",
    "count(any)": "COUNT({0})",
    "sum(number)": "SUM({0})",
    "avg(double)": "AVG({0})",
    "min(any)": "MIN({0})",
    "max(any)": "MAX({0})",
    "bool_and(boolean)": "MIN({0})",
    "bool_or(boolean)": "MAX({0})",
}
_SYNONYMS = dict(
    pair.split("=")
    for pair in "ceiling=ceil power=pow **=pow ^=pow mod=% len=length lcase=lower ucase=upper substr=substring "
    "mean=avg datepart=date_part datetrunc=date_trunc ifnull=coalesce".split()
)
_COMPARISONS = {
    "COMPARE_EQUAL": "=",
    "COMPARE_NOTEQUAL": "<>",
    "COMPARE_LESSTHAN": "<",
    "COMPARE_GREATERTHAN": ">",
    "COMPARE_LESSTHANOREQUALTO": "<=",
    "COMPARE_GREATERTHANOREQUALTO": ">=",
    "COMPARE_DISTINCT_FROM": "IS DISTINCT FROM",
    "COMPARE_NOT_DISTINCT_FROM": "IS NOT DISTINCT FROM",
}
_OPERATORS = {
    "OPERATOR_NOT": "(NOT {})",
    "OPERATOR_IS_NULL": "({} IS NULL)",
    "OPERATOR_IS_NOT_NULL": "({} IS NOT NULL)",
}
_INTERVALS = re.compile("trunc|to_(milliseconds|microseconds|seconds|minutes|hours|days|weeks|months|years)")
_CALL = ("function_name", "arguments", "is_operator")
_WHOLE = r"(?s)\A{}\z"
_PATTERNS = {"%Y": "yyyy", "%m": "MM", "%d": "dd", "%H": "HH", "%M": "mm", "%S": "ss", "%g": "SSS"}


class Refusal(Exception):
    """Raised for a construct that has no translation. `node` gives its position."""

    def __init__(self, what: str, node: Node | None = None, instead: str = "") -> None:
        super().__init__(f"{what} cannot be translated for Flink" + (instead and f"; {instead}"))
        self.node = node


class Term(NamedTuple):
    """An expression in Flink SQL."""

    sql: str
    # The type is the one that DuckDB gives the expression.
    type: str
    # For a constant, these two have its SQL in DuckDB's dialect, and its value as a string.
    constant: str | None = None
    value: str | None = None
    # For an event time, this is Flink's time attribute, which has whole milliseconds.
    time: str | None = None
    # For a window bound, Flink must group by these expressions instead.
    window: tuple[str, ...] = ()


def name(text: str) -> str:
    return "`" + text.replace("`", "``") + "`"


def kind(type: str) -> str:
    if type in _TYPES:
        return _TYPES[type][0]
    return "decimal" if re.fullmatch(r"DECIMAL\(\d+,\d+\)", type) else type.strip('"').lower()


def flink_type(type: str, *, nested: bool = False) -> str:
    if kind(type) == "decimal" or (type in _TYPES and not (nested and kind(type) in ("time", "date"))):
        return _TYPES[type][1] if type in _TYPES else type
    if type.endswith("[]"):
        return f"ARRAY<{flink_type(type[:-2], nested=True)}>"
    if fields := _fields(type):
        return f"ROW<{', '.join(f'{name(field)} {flink_type(of, nested=True)}' for field, of in fields)}>"
    raise Refusal(f"the type {type} in a list or a struct" if nested else f"the type {type}")


def _fields(type: str) -> list[tuple[str, str]]:
    is_struct = type.startswith("STRUCT(") and type.endswith(")")
    return [(field, str(of)) for field, of in duckdb.sqltype(type).children] if is_struct else []


def field(term: Term, wanted: str) -> Term:
    for found, type in _fields(term.type):
        if found.lower() == wanted.lower():
            return Term(f"{term.sql}.{name(found)}", type)
    raise Refusal(f"the field {wanted} of a {term.type}")


def interval(microseconds: int) -> str:
    seconds, rest = divmod(abs(microseconds), 1_000_000)
    if rest % 1000 or seconds >= 1000 * 86400:
        raise Refusal("an interval of 1,000 days or more, or with a fraction of a millisecond,")
    text = f"{seconds // 86400} {seconds // 3600 % 24:02}:{seconds // 60 % 60:02}:{seconds % 60:02}.{rest // 1000:03}"
    return f"INTERVAL '{'-' if microseconds < 0 else ''}{text}' DAY(3) TO SECOND"


def shown(term: Term) -> str:
    """The text that DuckDB makes of a value."""
    text = f"CAST({term.sql} AS STRING)"
    if term.type == "TIMESTAMP":
        return rf"REGEXP_REPLACE(CAST(CAST({term.sql} AS TIMESTAMP(6)) AS STRING), '\.?0+\z', '')"
    # Decimals without integer digits are excluded, because DuckDB writes them as .25.
    if kind(term.type) == "decimal" and not re.fullmatch(r"DECIMAL\((\d+),\1\)", term.type):
        return text
    texts = {"text": term.sql, "integer": text, "date": text, "boolean": f"LOWER({text})"}
    if kind(term.type) not in texts:
        raise Refusal(f"a {term.type} as a string or a key")
    return texts[kind(term.type)]


def only(node: Node, what: str, *known: str) -> None:
    """Rejects a node with attributes that the translation does not handle."""
    for key, value in node.items():
        if (
            value
            and key not in (*known, "class", "type", "alias", "qualified_name", "written")
            and "query_location" not in key
        ):
            raise Refusal(f"{what} with {key.replace('_', ' ')}", node)


class Expressions:
    """Translates the expressions of one SELECT block. `column` finds a column or an alias by the parts of its name."""

    def __init__(self, db: Connection, column: Callable[[list[str]], Term], over: Callable[[Node], Term]) -> None:
        self._db, self._column, self._over = db, column, over
        self.aggregates: list[str] = []
        self.is_in_aggregate = False

    def term(self, node: Node) -> Term:
        try:
            return self._term(node)
        except Refusal as refusal:
            refusal.node = refusal.node or node
            raise

    def _term(self, node: Node) -> Term:
        form, type = node["class"], node["type"]
        if form == "COLUMN_REF":
            found = self._column(node["column_names"])
            if found.constant is None:
                flink_type(found.type)
            return found
        if form == "CONSTANT" and re.match("STRING|NULL|INTEGER|NUMERIC|BOOLEAN", node["literal"]["kind"]):
            text = node["literal"].get("text") or ""
            return self.constant(literal(text) if node["literal"]["kind"] == "STRING" else text or "NULL")
        if form == "CAST":
            only(node, "a cast", "child", "type_expr")
            sizes = ", ".join(size.get("literal", {}).get("text", "") for size in node["type_expr"]["children"])
            if not re.fullmatch(r"(\d+(, \d+)?)?", sizes) or node["type_expr"]["type_name"].lower() == "list":
                raise Refusal(f"a cast to a {node['type_expr']['type_name']}")
            target = node["type_expr"]["type_name"] + (sizes and f"({sizes})")
            return self.cast(self.term(node["child"]), self._type(f"CAST(NULL AS {target})", []))
        if form == "FUNCTION":
            return self._function(node)
        if form == "WINDOW":
            return self._over(node)
        if type in _COMPARISONS:
            return self.compare(self.term(node["left"]), _COMPARISONS[type], self.term(node["right"]))
        if form == "BETWEEN":
            value, lower, upper = (self.term(node[part]) for part in ("input", "lower", "upper"))
            return Term(
                f"({self.compare(value, '>=', lower).sql} AND {self.compare(value, '<=', upper).sql})", "BOOLEAN"
            )
        if form == "CASE":
            checks = node["case_checks"]
            *values, other = self.common(
                [self.term(check["then_expr"]) for check in checks] + [self.term(node["else_expr"])]
            )
            whens = (
                f"WHEN {self.condition(check['when_expr'])} THEN {then.sql}" for check, then in zip(checks, values)
            )
            return Term(f"CASE {' '.join(whens)} ELSE {other.sql} END", other.type)
        if form == "CONJUNCTION":
            return Term(f"({f' {type[12:]} '.join(map(self.condition, node['children']))})", "BOOLEAN")
        if type in _OPERATORS:
            (child,) = node["children"]
            operand = self.condition(child) if type == "OPERATOR_NOT" else self.common([self.term(child)])[0].sql
            return Term(_OPERATORS[type].format(operand), "BOOLEAN")
        if type in ("COMPARE_IN", "COMPARE_NOT_IN"):
            # IN is written as comparisons, because Flink can turn it into a join.
            value, *others = self.common(list(map(self.term, node["children"])))
            found_in = " OR ".join(self.compare(value, "=", other).sql for other in others)
            return Term(f"({found_in})" if type == "COMPARE_IN" else f"(NOT ({found_in}))", "BOOLEAN")
        if type == "OPERATOR_COALESCE":
            return self._call("coalesce", list(map(self.term, node["children"])))
        raise Refusal("a subquery in an expression" if form == "SUBQUERY" else type.lower().replace("_", " "))

    def condition(self, node: Node) -> str:
        return self.cast(self.term(node), "BOOLEAN").sql

    def compare(self, left: Term, sign: str, right: Term) -> Term:
        a, b = self.common([left, right])
        if kind(a.type) not in _PARAMETERS["any"][0].split():
            raise Refusal(f"a comparison of the type {a.type}")
        sql = f"({a.sql} {sign} {b.sql})"
        if a.time and b.time and sign in ("<", "<=", ">", ">="):
            # The comparison in milliseconds follows from the exact one, and it bounds the state of a join.
            sql = f"({a.time} {sign[0]}= {b.time} AND {sql})"
        return Term(sql, "BOOLEAN")

    def constant(self, text: str) -> Term:
        found = self._db.execute(f"SELECT typeof({text}), CAST({text} AS VARCHAR)").fetchall()
        type, value = found[0]
        if value is None:
            sql = "NULL" if kind(type) == "null" else f"CAST(NULL AS {flink_type(type)})"
        elif type == "INTERVAL":
            if re.search("year|month", value):
                raise Refusal("an interval of months or years")
            value = str(self._db.execute(f"SELECT epoch_us({text})").fetchall()[0][0])
            sql = interval(int(value))
        elif type in ("INTEGER", "BOOLEAN", "VARCHAR"):
            sql = literal(value) if type == "VARCHAR" else f"({value})" if value[0] == "-" else value
        elif kind(type) in ("time", "date"):
            sql = f"{'DATE' if type == 'DATE' else 'TIMESTAMP'} {literal(value.removesuffix('+00'))}"
        elif kind(type) in ("integer", "decimal", "float") and value[-1].isdigit():
            sql = f"CAST({literal(value) if kind(type) == 'float' else value} AS {flink_type(type)})"
        else:
            raise Refusal(f"the constant {value}")
        return Term(sql, type, text, value)

    def _type(self, template: str, terms: Sequence[Term]) -> str:
        """The type that DuckDB gives an expression over these terms."""
        columns = "".join(f", NULL::{term.type} AS _{at}" for at, term in enumerate(terms) if term.constant is None)
        parts = ", ".join(term.constant or f"_{at}" for at, term in enumerate(terms))
        query = f"SELECT typeof({template.replace('...', parts)}) FROM (SELECT 1{columns})"
        return str(self._db.execute(query).fetchall()[0][0])

    def common(self, terms: Sequence[Term]) -> list[Term]:
        type = self._type("coalesce(...)", terms)
        return [self.cast(term, "INTEGER" if kind(type) == "null" else type) for term in terms]

    def cast(self, term: Term, type: str) -> Term:
        source, target, sql = kind(term.type), kind(type), term.sql
        if term.type == type or (source, target) == ("time", "time") and term.constant is None:
            return term._replace(type=type)
        if term.constant is not None:
            return self.constant(f"CAST({term.constant} AS {type})")
        if target == "text":
            return Term(shown(term), type)
        if (source, target) == ("decimal", "integer"):
            # The value is rounded first, because Flink's cast truncates.
            sql = f"ROUND({sql}, 0)"
        elif (source, target) == ("float", "integer"):
            # DuckDB rounds a half to the even number.
            sql = f"CASE WHEN {sql} - FLOOR({sql}) = 0.5E0 THEN 2 * ROUND({sql} / 2, 0) ELSE ROUND({sql}, 0) END"
        elif (source, target) == ("time", "date"):
            sql = _FLOOR.format(sql, "DAY")
        elif not (
            (source in ("integer", "decimal") and target in ("integer", "decimal", "float"))
            or (source, target) in (("date", "time"), ("float", "float"), ("boolean", "integer"))
        ):
            raise Refusal(f"a cast from {term.type} to {type}")
        return Term(f"CAST({sql} AS {flink_type(type)})", type)

    def _function(self, node: Node) -> Term:
        function = _SYNONYMS.get(node["function_name"].lower(), node["function_name"].lower())
        is_aggregate = any(signature.startswith(function + "(") for signature in AGGREGATES)
        allowed = (*_CALL, "distinct", "filter") if is_aggregate else _CALL
        only({**node, "order_bys": node["order_bys"]["orders"]}, function, *allowed)
        for argument in node["arguments"]:
            only(argument, f"an argument of {function}", "expression")
        was_in_aggregate, self.is_in_aggregate = self.is_in_aggregate, self.is_in_aggregate or is_aggregate
        terms = [self.term(argument["expression"]) for argument in node["arguments"]]
        condition = f" FILTER (WHERE {self.condition(node['filter'])})" if node.get("filter") else ""
        self.is_in_aggregate = was_in_aggregate
        if not is_aggregate:
            return self._call(function, terms)
        sql, type = self._listed(AGGREGATES, function, terms)
        self.aggregates.append(sql.replace("(", "(DISTINCT ", bool(node["distinct"])) + condition)
        return Term(self.aggregates[-1], type)

    def _call(self, function: str, terms: list[Term]) -> Term:
        constants = [term.constant for term in terms if term.constant is not None]
        is_listed = any(signature.startswith(function + "(") for signature in FUNCTIONS)
        if terms and len(constants) == len(terms) and (is_listed or _INTERVALS.fullmatch(function)):
            return self.constant(f'"{function}"({", ".join(constants)})')
        first, last = ((term.value or "") for term in (terms[0], terms[-1])) if terms else ("", "")
        if function == "coalesce":
            terms = self.common(terms)
            return Term(f"COALESCE({', '.join(term.sql for term in terms)})", terms[0].type)
        if function == "nullif":
            equal, type = self.compare(terms[0], "=", terms[1]).sql, terms[0].type
            return Term(f"CASE WHEN {equal} THEN CAST(NULL AS {flink_type(type)}) ELSE {terms[0].sql} END", type)
        if function == "concat":
            # DuckDB's concat skips NULLs, but Flink's returns NULL if any part is NULL.
            texts = (f"COALESCE({self.cast(term, 'VARCHAR').sql}, '')" for term in terms)
            return Term(f"({' || '.join(texts)})", "VARCHAR")
        if function in ("~~", "!~~") and terms[1].value is not None:
            # LIKE becomes a regular expression, because Flink's LIKE treats a backslash as an escape.
            pattern = "".join({"%": ".*", "_": "."}.get(character) or re.escape(character) for character in last)
            sql = f"REGEXP({terms[0].sql}, {literal(_WHOLE.format(pattern))})"
            return Term(sql if function == "~~" else f"(NOT {sql})", "BOOLEAN")
        if function == "date_part" and first.lower() in _UNITS:
            return self._call(first.lower(), terms[1:])
        if function == "date_trunc" and first.lower() in _UNITS and kind(terms[1].type) == "time":
            sql = (self.cast(terms[1], "DATE") if first.lower() in _UNITS[:3] else terms[1]).sql
            return Term(f"CAST({_FLOOR.format(sql, first.upper())} AS TIMESTAMP(6))", terms[1].type)
        if function == "strftime" and re.fullmatch(f"(?:(?:{'|'.join(_PATTERNS)})(?:[-:./ ]+|$))+", last):
            pattern = re.sub("%.", lambda found: _PATTERNS[found[0]], last)
            return Term(f"DATE_FORMAT({self.cast(terms[0], 'TIMESTAMP').sql}, {literal(pattern)})", "VARCHAR")
        sql, type = self._listed(FUNCTIONS, function, terms)
        if re.fullmatch(r"DECIMAL\(38,([7-9]|\d\d)\)", type):
            # Flink would drop digits after the decimal point.
            raise Refusal(f"{function} with a result of the type {type}", instead="cast to DOUBLE first")
        if kind(type) in ("integer", "decimal", "float"):
            return Term(f"CAST({sql} AS {flink_type(type)})", type)
        moved = terms[0].time and terms[-1].type == "INTERVAL"
        return Term(sql, type, time=f"({terms[0].time} {function} {terms[1].sql})" if moved else None)

    def _listed(self, table: dict[str, str], function: str, terms: list[Term]) -> tuple[str, str]:
        """The call in Flink SQL, and DuckDB's type for it."""

        def fits(parameter: str, term: Term) -> bool:
            if parameter in _CONSTANTS:
                return term.value is not None and bool(re.fullmatch(_CONSTANTS[parameter], term.value))
            return kind(term.type) in _PARAMETERS[parameter][0].split()

        signatures = [signature for signature in table if signature.startswith(function + "(")]
        for signature in signatures:
            parameters = re.findall(r"\w+", signature[len(function) :])
            if len(parameters) == len(terms) and all(map(fits, parameters, terms)):
                type = self._type(f'"{function}"(...)', terms)
                targets = [_PARAMETERS.get(parameter, ("", None))[1] for parameter in parameters]
                targets = [type if target == "the result's" else target for target in targets]
                arguments = [self.cast(term, target or term.type).sql for term, target in zip(terms, targets)]
                return table[signature].format(*arguments), type
        shown_name = {"~~": "LIKE", "!~~": "NOT LIKE", "~~*": "ILIKE"}.get(function, function)
        what = f"{shown_name}({', '.join(term.constant or term.type for term in terms)})"
        raise Refusal(what, instead=f"{function} can be translated with other arguments" if signatures else "")
