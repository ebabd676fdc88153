"""SQL that reads a value of any type from JSON, with checks, and writes it as JSON.

DuckDB's `from_json` makes NULL of a wrong type, rounds, and minds the case of names. Its `to_json` writes NaN. So
DuckDB only splits JSON into texts here, and each text is converted by the rule of its type.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Sequence
from typing import Literal, NamedTuple

from ottla.errors import SqlError
from ottla.sql.database import literal
from ottla.sql.model import Column

Form = Literal["json", "key", "typed"]
"""Where a text belongs. In a key, 0 and -0 have the same text, as they are one group. A typed text is on its way to or
from a schema. In both, a value of the type JSON is a string."""

_DATE = r"-?infinity|\d{4,}-\d\d-\d\d( \(BC\))?"
_STRING = r'"(?:[^"\\]|\\.)*"'
_LONG_NUMBER = r"\s*-?(\d[\d.]{15}|[\d.]+[eE]-0*\d{3})"  # a DOUBLE keeps 15 digits
_FRACTION_DIGITS = {"TIMESTAMP_S": 0, "TIMESTAMP_MS": 3, "TIMESTAMP_NS": 9, "TIME_NS": 9, "TIMESTAMPTZ_NS": 9}
_TEXTS = ("VARCHAR", "UUID", "ENUM", "BIT", "INTERVAL", "DATE", "TIME")  # and the types whose names begin so


class Shape(NamedTuple):
    """A type, taken apart. `kind` is its name without parameters, or LIST."""

    kind: str
    parts: tuple[Column, ...] = ()
    size: int | None = None  # the length of an array, or the scale of a decimal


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
    raise SqlError(f"a record cannot hold the type {type}; cast it, such as to VARCHAR or JSON")


def is_integer(type: str) -> bool:
    return bool(re.fullmatch("U?(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)|BIGNUM", type))


def has_zone(type: str) -> bool:
    return type.endswith("WITH TIME ZONE") or "TZ" in type


def _let(value: str, name: str, body: str) -> str:
    """Computes `value` once."""
    return f"list_transform([{value}], lambda {name}: {body})[1]"


def _matches(text: str, pattern: str) -> str:
    return f"regexp_full_match({text}, {literal(pattern)})"


def _has_decimal(type: str) -> bool:
    kind, parts, _ = shape(type)
    return kind == "DECIMAL" or any(_has_decimal(part.type) for part in parts)


def _split(text: str, split: Callable[[str], str], parts: Sequence[Column]) -> str:
    """A list of JSON texts: `split(text)`, but with all digits of the numbers if a part has a decimal.

    DuckDB prints a number through a DOUBLE. So the numbers of a text that has a long one are hidden in strings first.
    """
    exact = [part for part in parts if _has_decimal(part.type)]
    if not exact:
        return f"{split(text)}::VARCHAR[]"
    long = r"[:,\[]" + _LONG_NUMBER
    if all(
        part.type.endswith(")") and part.type.startswith("DECIMAL") and re.fullmatch(r"\w+", part.name, re.A)
        for part in exact
    ):
        long = rf'(?i)"({"|".join(part.name for part in exact)})"\s*:{_LONG_NUMBER}|\\u00[3-7]'
    # The number at the end keeps the search from going on inside a string.
    number, box, end = rf'((?:[^"0-9]|{_STRING})*?)(-?[0-9][-+.0-9eE]*)', r'\1{"\\u0000":"\2"}', r' {"\u0000":"0"}'
    hidden = f"left(regexp_replace({text} || ' 0', '{number}', '{box}', 'g'), -{len(end)})"
    shown = r"""regexp_replace(_n::VARCHAR, '\{"\\u0000":"([-+.0-9eE]+)"\}', '\1', 'g')"""
    return (
        f"CASE WHEN regexp_matches({text}, '{long}') AND json_valid({text}) "
        f"THEN list_transform({split(hidden)}, lambda _n: {shown}) ELSE {split(text)}::VARCHAR[] END"
    )


def _pointers(names: Sequence[str]) -> str:
    return "[" + ", ".join(literal("/" + name.replace("~", "~0").replace("/", "~1")) for name in names) + "]"


def members(text: str, fields: Sequence[Column]) -> str:
    """The JSON texts of these fields in an object, NULL for a missing one. It raises if `text` is not JSON."""
    return _split(
        text, lambda document: f"json_extract({document}, {_pointers([name for name, _ in fields] or [''])})", fields
    )


def whole(text: str, type: str) -> str:
    """`text` as `read` expects it. It is NULL if `text` is not JSON."""
    listed = _split(f"('[' || {text} || ']')", lambda document: f"json_extract({document}, ['/0'])", [Column("", type)])
    return f"CASE WHEN json_valid({text}) THEN ({listed})[1] END"


def any_case(
    text: str, found: str, fields: Sequence[Column], let: Callable[[int, str], str], exact: Collection[str] = ()
) -> list[str]:
    """The JSON text of each field: from `found`, which `members` gave, or else that of its name in another case.

    `let(layer, expression)` gives a name to an expression that uses the layers before. The names in `exact` are in
    lower case, and match in no other case than that of their field.
    """
    lower = {at: literal(name.lower()) for at, (name, _) in enumerate(fields, 1) if name.lower() not in exact}
    texts = [f"{found}[{at}]" for at in range(1, len(fields) + 1)]
    if lower:
        unescaped = rf"CASE WHEN contains({text}, '\u') THEN json_extract({text}, '$')::VARCHAR ELSE {text} END"
        names = let(0, f"CASE WHEN list_position({found}, NULL) > 0 THEN json_keys(lower({unescaped})) END")
        differs = " OR ".join(
            f"{found}[{at}] IS NULL AND list_contains({names}, {lower_name})" for at, lower_name in lower.items()
        )
        values = _split(
            text, lambda document: f"json_extract({document}, '$.*')", [Column("", type) for _, type in fields]
        )
        values = let(1, f"CASE WHEN {names} IS NULL THEN NULL WHEN {differs} THEN {values} END")
        for at, lower_name in lower.items():
            texts[at - 1] = f"coalesce({found}[{at}], {values}[list_position({names}, {lower_name})])"
    return [let(2, text) for text in texts]


class Reading(NamedTuple):
    """How a JSON text becomes a value. Neither expression raises."""

    value: str  # NULL for null
    check: Callable[[str], str] | None = None  # given that value: true if it is what the text says, else false or NULL

    def is_wrong(self, text: str, value: str) -> str:
        failed = f"{value} IS NULL" if self.check is None else f"({self.check(value)}) IS NOT TRUE"
        return f"{failed} AND {text} <> 'null'"

    def checked(self) -> str:
        """The value, or NULL if the text is wrong."""
        return self.value if self.check is None else f"CASE WHEN {self.check(self.value)} THEN {self.value} END"


def read(type: str, text: str, form: Form, depth: int = 0) -> Reading:
    """Reads `text`, a VARCHAR with valid JSON as DuckDB prints it."""
    kind, parts, size = shape(type)
    is_string, inner = f"starts_with({text}, '\"')", f"substr({text}, 2, length({text}) - 2)"
    string = f"CASE WHEN {is_string} THEN json_extract_string({text}, '$') END"
    if kind in ("LIST", "STRUCT", "MAP", "TUPLE"):
        return Reading(_read_nested(type, text, form, depth + 1))
    if kind == "VARCHAR":
        return Reading(string)
    if kind == "JSON":
        value = f"nullif({text}, 'null')::JSON"
        return Reading(value if form == "json" else f"coalesce(try_cast({string} AS JSON), {value})")
    if kind == "BOOLEAN":
        return Reading(f"CASE {text} WHEN 'true' THEN true WHEN 'false' THEN false END")
    if is_integer(kind):
        return Reading(f"try_cast({text} AS {type})", lambda value: f"{value}::VARCHAR = {text}")
    if kind in ("FLOAT", "DOUBLE"):
        names = """('"NaN"', '"Infinity"', '"-Infinity"')"""
        return Reading(
            f"try_cast(CASE WHEN {text} IN {names} THEN {inner} ELSE {text} END AS {type})",
            lambda value: (
                f"CASE WHEN NOT isfinite({value}) THEN NOT regexp_matches({text}, '[0-9]') ELSE {value} IS NOT NULL END"
            ),
        )
    if kind == "DECIMAL":
        short, any = rf'"?-?\d+(\.\d{{0,{size}}})?"?', r'"?-?\d+(\.\d+)?([eE][-+]?\d{1,4})?"?'
        digits = r"trim(regexp_replace({}::VARCHAR, '[eE].*|\D', '', 'g'), '0')".format
        return Reading(
            f"try_cast(CASE WHEN {is_string} THEN {inner} ELSE {text} END AS {type})",
            lambda value: (
                f"CASE WHEN {_matches(text, short)} THEN {value} IS NOT NULL "
                f"ELSE {_matches(text, any)} AND {digits(text)} = {digits(value)} END"
            ),
        )
    if kind == "BLOB":  # DuckDB has printed a typed one
        return Reading(f"try_cast({string} AS BLOB)" if form == "typed" else f"try(from_base64({string}))")

    # DuckDB's casts of times ignore much of a text, so a pattern comes first.
    places = _FRACTION_DIGITS.get(kind, 6)
    time, zone = rf"\d\d:\d\d(:\d\d(\.\d{{0,{places}}}0*)?)?", r"(Z|[-+]\d\d(:?\d\d)?)"
    is_number = _matches(text, "0|-?[0-9]+000" if kind == "TIMESTAMP_S" else "-?[0-9]+")

    def cast_if(pattern: str, to: str = type) -> str:
        return "WHEN " + _matches(text, f'"({pattern})"') + f""" THEN try_cast(replace({text}, '"', '') AS {to})"""

    if kind.startswith("TIMESTAMP"):  # a cast to TIMESTAMP ignores the zone, and one to TIMESTAMPTZ is slow
        in_utc = cast_if(rf"({_DATE})([T ]{time}(Z|\+00(:?00)?)?)?")
        zoned = cast_if(f"({_DATE})[T ]{time}{zone}", "TIMESTAMPTZ_NS" if places == 9 else "TIMESTAMPTZ")
        zoned += "" if has_zone(kind) else "::TIMESTAMP_NS" if places == 9 else "::TIMESTAMP"
        number = f"WHEN {is_number} THEN epoch_ms({text}::BIGINT)::{type}"
        return Reading(f"CASE {in_utc} ELSE try(CASE {zoned}::{type} {number} END) END")
    if kind == "DATE":
        return Reading(f"CASE {cast_if(_DATE)} WHEN {is_number} THEN try(DATE '1970-01-01' + {text}::INTEGER) END")
    if kind.startswith("TIME"):
        in_day = f"{_matches(text, '[0-9]+')} AND try_cast({text} AS INTEGER) < 86400000"
        number = f"WHEN {in_day} THEN epoch_ms({text}::BIGINT)::TIME::{type}"
        return Reading(f"CASE {cast_if(time + f'{zone}?' * has_zone(kind))} {number} END")
    if kind == "INTERVAL":
        string = rf"CASE WHEN NOT regexp_matches({text}, '\.\d{{6}}\d*[1-9]') THEN {string} END"
    return Reading(f"try(({string})::{type})")


def read_unquoted(type: str, text: str, form: Form, depth: int = 0) -> str:
    """Reads a text that is JSON, or the contents of a JSON string. The value is NULL if the text is wrong."""
    variable = f"_bare{depth}"
    value = read(type, variable, form, depth).checked()
    return f"coalesce({_let(f'to_json({text})::VARCHAR', variable, value)}, {_let(whole(text, type), variable, value)})"


def _read_nested(type: str, text: str, form: Form, depth: int) -> str:
    """The value is NULL if any of its parts is wrong."""
    kind, parts, size = shape(type)
    variable = f"_one{depth}"
    lets: list[tuple[str, str]] = []

    def let(_layer: int, expression: str) -> str:
        lets.append((expression, f"_let{depth}_{len(lets)}"))
        return lets[-1][1]

    def part(index: int, text: str) -> str:
        return read(parts[index].type, text, form, depth).checked()

    def every(text: str) -> str:
        return f"json_extract({text}, '{'$.*' if kind == 'MAP' else '$[*]'}')"

    found = let(0, members(text, parts) if kind == "STRUCT" else _split(text, every, parts))
    size = len(parts) if kind == "TUPLE" else size
    wrong = [] if size is None else [f"len({found}) <> {size}"]
    if kind in ("STRUCT", "TUPLE"):
        texts = [f"{found}[{at + 1}]" for at in range(len(parts))]
        if kind == "STRUCT":  # a lambda for each field would be slow to bind
            texts = any_case(text, found, parts, lambda layer, sql: let(layer, sql) if layer < 2 else sql)
        value = let(0, f"row({', '.join(part(at, part_text) for at, part_text in enumerate(texts))})")
        wrong += [
            f"struct_extract({value}, {at}) IS NULL AND {part_text} <> 'null'" for at, part_text in enumerate(texts, 1)
        ]
    else:
        value = let(0, f"list_transform({found}, lambda {variable}: {part(-1, variable)})")
        wrong.append(f"len(list_filter({found}, lambda {variable}: {variable} <> 'null')) > list_count({value})")
    if kind == "MAP":  # a name is a string, or the JSON of a key that is no string
        is_text = parts[0].type in ("VARCHAR", "JSON")
        key = f"{variable}::{parts[0].type}" if is_text else read_unquoted(parts[0].type, variable, form, depth)
        value = f"try(map(list_transform(json_keys({text}), lambda {variable}: {key}), {value}))"
    body = f"CASE WHEN {' OR '.join(wrong or ['false'])} THEN NULL ELSE {value} END"
    for expression, name in reversed(lets):
        body = _let(expression, name, body)
    return f"(CASE WHEN starts_with({text}, '{'{' if kind in ('STRUCT', 'MAP') else '['}') THEN {body} END)::{type}"


def write_object(fields: Sequence[tuple[str, str]]) -> str:
    """A JSON object with these names and JSON texts."""
    pieces = []
    for index, (name, text) in enumerate(fields):
        escaped = re.sub(r'["\\\x00-\x1f]', lambda found: f"\\u{ord(found[0]):04x}", name)
        pieces += [literal(("," if index else "") + f'"{escaped}":'), f"coalesce({text}, 'null')"]
    return "concat('{', " + "".join(piece + ", " for piece in pieces) + "'}')"


def write(type: str, value: str, form: Form, depth: int = 0) -> str:
    """`value` as a VARCHAR with JSON, or NULL."""
    kind, parts, size = shape(type)
    variable = f"_one{depth}"

    def part(index: int, value: str) -> str:
        return write(parts[index].type, value, form, depth + 1)

    def joined(start: str, items: str, text: str, end: str) -> str:
        return f"'{start}' || array_to_string(list_transform({items}, lambda {variable}: {text}), ',') || '{end}'"

    if kind == "LIST":
        return joined("[", value, f"coalesce({part(0, variable)}, 'null')", "]")
    if kind == "MAP":
        key = write(re.sub("^JSON$", "VARCHAR", parts[0].type), f"struct_extract({variable}, 'key')", form, depth + 1)
        name = f"CASE WHEN starts_with({key}, '\"') THEN {key} ELSE to_json({key})::VARCHAR END"
        text = part(1, f"struct_extract({variable}, 'value')")
        return joined("{", f"map_entries({value})", f"{name} || ':' || coalesce({text}, 'null')", "}")
    if kind in ("STRUCT", "TUPLE"):
        fields = [(name, part(at, f"struct_extract_at({value}, {at + 1})")) for at, (name, _) in enumerate(parts)]
        items = " || ',' || ".join(f"coalesce({text}, 'null')" for _, text in fields)
        text = write_object(fields) if kind == "STRUCT" else f"'[' || {items} || ']'"
        return f"CASE WHEN {value} IS NOT NULL THEN {text} END"
    if form == "key":
        value = normal(type, value)
    if form != "json" and kind == "JSON":
        kind = "VARCHAR"
    if form == "typed" and kind.startswith(("DATE", "TIMESTAMP")):
        wrong = f"error('a schema cannot hold the time ' || {value})"
        value = (
            f"(CASE WHEN NOT isfinite({value}) OR year({value}) NOT BETWEEN 1 AND 9999 THEN {wrong} ELSE {value} END)"
        )
    if form == "typed" and kind in ("HUGEINT", "UHUGEINT", "BIGNUM"):
        value = f"{value}::VARCHAR::DECIMAL(38,0)"
    text = f"{value}::VARCHAR"
    if is_integer(kind) or kind == "BOOLEAN":
        return text
    if kind == "DECIMAL":  # DuckDB prints DECIMAL(2,2) as .25
        return f"replace(replace({text}, '.', '0.'), '00.', '0.')" if type == f"DECIMAL({size},{size})" else text
    if kind in ("FLOAT", "DOUBLE"):
        return (
            f"CASE WHEN isfinite({value}) THEN {text} WHEN isnan({value}) THEN '\"NaN\"' "
            f"WHEN {value} > 0 THEN '\"Infinity\"' WHEN {value} < 0 THEN '\"-Infinity\"' END"
        )
    if kind == "JSON":  # DuckDB's type also allows NaN and a comma at the end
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
        return f"'\"' || replace({iso}, 'T(BC)T', ' (BC) ') || '\"'"
    return f"to_json({text})::VARCHAR"


def normal(type: str, value: str) -> str:
    """Zero and NaN have several bit patterns. This is always the same one."""
    if type in ("FLOAT", "DOUBLE"):
        return f"(CASE WHEN {value} = 0 THEN 0::{type} WHEN isnan({value}) THEN 'nan'::{type} ELSE {value} END)"
    return value
