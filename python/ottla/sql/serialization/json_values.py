"""Takes types apart, and makes the SQL that writes a value of any type as JSON. DuckDB's `to_json` would write NaN."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Literal, NamedTuple

from ottla.errors import SqlError
from ottla.sql.database import literal
from ottla.sql.model import Column, Format

Form = Literal["json", "key", "typed"]
"""Where a text belongs. In a key, 0 and -0 have the same text, as they are one group. A typed text is on its way to a
schema. In both, a value of the type JSON is a string."""

_STRING = r'"(?:[^"\\]|\\.)*"'
# In these formats, timestamps need a zone, and integers have at most 64 bits.
_STRICT = ("protobuf", "json_sr")
# These types, and those whose names begin like them, are written as strings.
_TEXTS = ("VARCHAR", "UUID", "ENUM", "BIT", "INTERVAL", "DATE", "TIME")


class Shape(NamedTuple):
    """A type, taken apart. `kind` is its name without parameters, or LIST."""

    kind: str
    parts: tuple[Column, ...] = ()
    # The size is the length of an array, or the scale of a decimal.
    size: int | None = None


def shape(type: str) -> Shape:
    if found := re.fullmatch(r"(?s)(.*)\[(\d*)\]", type):
        return Shape("LIST", (Column("", found[1]),), int(found[2]) if found[2] else None)
    kind, _, inner = type.partition("(")
    items, depth = [""], 0
    for token in re.findall(r"""(?s)"[^"]*"|'[^']*'|.""", inner[:-1]):
        depth += (token == "(") - (token == ")")
        if token == "," and not depth:
            items.append("")
        else:
            items[-1] += token
    if kind == "STRUCT":
        named = (re.findall(r'(?s)\s*(?:"((?:[^"]|"")*)"|(\S+)) (.*)', item)[0] for item in items if item)
        return Shape(kind, tuple(Column(plain or quoted.replace('""', '"'), type) for quoted, plain, type in named))
    if kind in ("MAP", "TUPLE"):
        return Shape(kind, tuple(Column("", item.strip()) for item in items))
    if is_integer(kind) or kind in ("BOOLEAN", "FLOAT", "DOUBLE", "DECIMAL", "BLOB", "JSON") or kind.startswith(_TEXTS):
        return Shape(kind, size=int(items[1]) if kind == "DECIMAL" else None)
    raise SqlError(f"a record cannot hold the type {type}; cast it, for example to VARCHAR or JSON")


def is_integer(type: str) -> bool:
    return bool(re.fullmatch("U?(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)|BIGNUM", type))


def has_zone(type: str) -> bool:
    return type.endswith("WITH TIME ZONE") or "TZ" in type


def digits(type: str) -> tuple[int, int]:
    """The precision and the scale of a DECIMAL."""
    precision, scale = map(int, re.findall(r"\d+", type))
    return precision, scale


def escaped_name(name: str) -> str:
    """The name of a member, as it stands between its quotes."""
    return re.sub(r'["\\\x00-\x1f]', lambda found: f"\\u{ord(found[0]):04x}", name)


def write_object(fields: Sequence[tuple[str, str]]) -> str:
    """A JSON object with these names and JSON texts."""
    pieces = []
    for index, (name, text) in enumerate(fields):
        pieces += [literal(("," if index else "") + f'"{escaped_name(name)}":'), f"coalesce({text}, 'null')"]
    return "concat('{', " + "".join(piece + ", " for piece in pieces) + "'}')"


def write(
    type: str, value: str, form: Form, depth: int = 0, *, is_ksqldb: bool = False, format: Format = "json"
) -> str:
    """`value` as a VARCHAR with JSON, or NULL. It raises for a value that the format cannot hold.

    ksqlDB has its times as numbers, and Avro the infinite ones.
    """
    kind, parts, size = shape(type)
    variable = f"_one{depth}"

    def part(index: int, value: str) -> str:
        return write(parts[index].type, value, form, depth + 1, is_ksqldb=is_ksqldb, format=format)

    def item(value: str) -> str:
        wrong = "error('Protobuf cannot hold a NULL in a list or a map; filter it out')"
        return f"coalesce({part(-1, value)}, {wrong if format == 'protobuf' else literal('null')})"

    def joined(start: str, items: str, text: str, end: str) -> str:
        # array_to_string() is a macro that repeats its argument, so its cost would double with each level.
        texts = f"[''] || list_transform({items}, lambda {variable}: {text})"
        listed = f"'{start}' || substr(list_aggregate({texts}, 'string_agg', ','), 2) || '{end}'"
        null = "NULL"
        if format == "protobuf":
            wrong = "error('Protobuf cannot hold a list or a map that is NULL; use coalesce to make it empty')"
            null = literal(start + end) if is_ksqldb else wrong
        return f"CASE WHEN {items} IS NOT NULL THEN {listed} ELSE {null} END"

    if kind == "LIST":
        return joined("[", value, item(variable), "]")
    if kind == "MAP":
        key = write(re.sub("^JSON$", "VARCHAR", parts[0].type), f"struct_extract({variable}, 'key')", form, depth + 1)
        name = f"CASE WHEN starts_with({key}, '\"') THEN {key} ELSE to_json({key})::VARCHAR END"
        text = item(f"struct_extract({variable}, 'value')")
        return joined("{", f"map_entries({value})", f"{name} || ':' || {text}", "}")
    if kind in ("STRUCT", "TUPLE"):
        fields = [(name, part(at, f"struct_extract_at({value}, {at + 1})")) for at, (name, _) in enumerate(parts)]
        items = " || ',' || ".join(f"coalesce({text}, 'null')" for _, text in fields)
        text = write_object(fields) if kind == "STRUCT" else f"'[' || {items} || ']'"
        return f"CASE WHEN {value} IS NOT NULL THEN {text} END"
    if format == "protobuf" and kind.startswith("TIMESTAMP"):
        # A timestamp stays a string, because the Protobuf encoder would take a number as nanoseconds.
        value = f"date_trunc('millisecond', {value})" if is_ksqldb else value
    elif is_ksqldb and (kind in ("DATE", "TIME") or kind.startswith("TIMESTAMP")):
        is_wrong = f"{value} = TIME '24:00'" if kind == "TIME" else f"isinf({value})"
        number = f"epoch_ms(date_trunc('millisecond', {value}))" if kind != "TIME" else f"epoch_us({value}) // 1000"
        number = f"{value} - DATE '1970-01-01'" if kind == "DATE" else number
        return f"CASE WHEN {is_wrong} THEN error('ksqlDB has no time ' || {value}) ELSE ({number})::VARCHAR END"
    if format == "avro" and kind.startswith(("DATE", "TIMESTAMP")):
        # DuckDB reads these numbers as infinity.
        most = 2**31 - 1 if kind == "DATE" else 2**63 - 1
        finite = write(type, value, form, depth)
        return f"CASE {value} WHEN 'infinity' THEN '{most}' WHEN '-infinity' THEN '{-most}' ELSE {finite} END"
    if form == "key":
        value = normal(type, value)
    if form in ("key", "typed") and kind == "JSON":
        kind = "VARCHAR"
    value = _checked(kind, value, format) if form == "typed" or format in _STRICT else value
    text = f"{value}::VARCHAR"
    if is_integer(kind) or kind == "BOOLEAN":
        return text
    if kind == "DECIMAL":
        # DuckDB prints a DECIMAL(2,2) as .25, which is not valid JSON.
        return f"replace(replace({text}, '.', '0.'), '00.', '0.')" if type == f"DECIMAL({size},{size})" else text
    if kind in ("FLOAT", "DOUBLE"):
        return (
            f"CASE WHEN isfinite({value}) THEN {text} WHEN isnan({value}) THEN '\"NaN\"' "
            f"WHEN {value} > 0 THEN '\"Infinity\"' WHEN {value} < 0 THEN '\"-Infinity\"' END"
        )
    if kind == "JSON":
        # DuckDB's JSON type also allows NaN and trailing commas, which are not valid JSON.
        wrong = r"'(?i)nan|inf|,\s*[\]}]'"
        return (
            f"CASE WHEN NOT regexp_matches({text}, {wrong}) THEN {text} "
            f"WHEN regexp_matches(regexp_replace({text}, '{_STRING}', '0', 'g'), {wrong}) "
            f"THEN error('this is not valid JSON: ' || left({text}, 100)) ELSE {text} END"
        )
    if kind == "BLOB":
        return f"'\"' || to_base64({value}) || '\"'"
    if kind.startswith("TIMESTAMP"):
        iso = f"replace({text}, ' ', 'T')"
        iso = f"replace({iso}, '+00', 'Z')" if has_zone(kind) else iso
        if format in _STRICT and not has_zone(kind):
            iso += " || 'Z'"
        is_old = "false" if kind.endswith("_NS") else f"{value} < '0001-01-01'"
        return f"""CASE WHEN {is_old} THEN '"' || replace({iso}, 'T(BC)T', ' (BC) ') || '"'
            WHEN {value} NOTNULL THEN concat('"', {iso}, '"') END"""
    return f"to_json({text})::VARCHAR"


def _checked(kind: str, value: str, format: Format) -> str:
    """The same value. It raises where the schema's encoder would, so that only its row fails."""
    if kind.startswith(("DATE", "TIMESTAMP")):
        # Only times within these years can be read back.
        years = "1678 AND 2261" if format == "protobuf" and kind != "DATE" else "1 AND 9999"
        wrong = f"error('a schema cannot hold the time ' || {value})"
        # DuckDB has few functions for TIMESTAMPTZ_NS.
        time = f"{value}::TIMESTAMPTZ" if kind == "TIMESTAMPTZ_NS" else value
        return f"(CASE WHEN NOT isfinite({time}) OR year({time}) NOT BETWEEN {years} THEN {wrong} ELSE {value} END)"
    if kind in ("HUGEINT", "UHUGEINT", "BIGNUM"):
        return f"{value}::VARCHAR::{'BIGINT' if format in _STRICT else 'DECIMAL(38,0)'}"
    if format == "json_sr" and kind in ("FLOAT", "DOUBLE"):
        wrong = f"error('JSON Schema cannot hold the number ' || {value})"
        return f"(CASE WHEN NOT isfinite({value}) THEN {wrong} ELSE {value} END)"
    return value


def normal(type: str, value: str) -> str:
    """Normalizes zero and NaN, which have several bit patterns, to a single one."""
    if type in ("FLOAT", "DOUBLE"):
        return f"(CASE WHEN {value} = 0 THEN 0::{type} WHEN isnan({value}) THEN 'nan'::{type} ELSE {value} END)"
    return value
