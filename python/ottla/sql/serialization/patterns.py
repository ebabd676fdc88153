"""Java's patterns for times, as SQL. In a result, {0} stands for the value and {1} for the name of a time zone.

Both functions raise ValueError for a pattern that they cannot translate.
"""

from __future__ import annotations

import re

from ottla.sql.database import literal
from ottla.sql.functions import ZONES

_LETTERS = dict(
    pair.split("=")
    for pair in "yyyy=%Y yyy=%Y y=%Y uuuu=%Y yy=%y "
    "MMMM=%B MMM=%b MM=%m M=%-m dd=%d d=%-d DDD=%j EEEE=%A EEE=%a E=%a HH=%H H=%-H "
    "hh=%I h=%-I a=%p mm=%M m=%-M ss=%S s=%-S SSS=%g SSSSSS=%f SSSSSSSSS=%n".split()
)
_ONLY_PARSED = {"z": "%z", "zz": "%z", "zzz": "%z", "S": "%g", "SS": "%g"}
_ABBREVIATION = "|".join(sorted(ZONES, key=len, reverse=True))
# ICU also knows shorter zone names, but gives them other meanings: its BST is Bangladesh.
_REGION = r"[a-z]+/[\w/+-]+|[a-z]\w{4,}"
# All other specifiers match numbers.
_MATCHES = {"%": "%", "z": r"\S+", "p": "[ap]m", **dict.fromkeys("AaBb", "[a-z]+")}
_OFFSETS = ("X", "XX", "XXX", "x", "xx", "xxx", "Z", "ZZ", "ZZZ")


def _pieces(pattern: str) -> list[str]:
    """Parts of a format of strftime, and between them the letters that it cannot print."""
    pieces = [""]
    for found in re.finditer(r"(?s)''|'(?:[^']|'')*'|([A-Za-z])\1*|.", pattern):
        if found[0] in (*_OFFSETS, *_ONLY_PARSED):
            pieces += [found[0], ""]
        elif found[0] in _LETTERS:
            pieces[-1] += _LETTERS[found[0]]
        elif found[1] or found[0] in "[]{}#'":
            advice = "write yyyy" if found[1] == "Y" else "the SQL reference lists the supported letters"
            raise ValueError(f"{found[0]} is not supported in a pattern; {advice}")
        else:
            text = found[0][1:-1].replace("''", "'") or "'" if found[0][0] == "'" else found[0]
            pieces[-1] += text.replace("%", "%%")
    return pieces


def _text(text: str) -> str:
    return re.sub("[{}]", lambda found: f"' || chr({ord(found[0])}) || '", literal(text))


def _start(format: str) -> str:
    """A regular expression for the texts that begin as the format does. Its first group has that part."""

    def part(found: re.Match[str]) -> str:
        if found[1]:
            return _MATCHES.get(found[1], r"\d+")
        return r"\s+" if found[0].isspace() else re.escape(found[0])

    return r"(?i)^(\s*" + re.sub(r"%-?(.)|\s+|.", part, format) + ")"


def parsing(pattern: str, *, has_zone: bool = False, is_local: bool = False, may_raise: bool = True) -> str:
    """A TIMESTAMP in UTC. The zone applies only if the text has none.

    is_local    the result is the time as it is written, whatever its zone
    may_raise   a text may name any region. For an unknown one DuckDB raises an error that try() does not catch
    """
    pieces = _pieces(pattern)
    parts = [_ONLY_PARSED.get(piece, "%z") if at % 2 else piece for at, piece in enumerate(pieces)]
    specifiers = re.findall("%.", format := "".join(parts))
    text, named = "{0}", None
    # Zone names are replaced by +00 before strptime sees them.
    for at in (at for at in range(1, len(parts), 2) if parts[at] == "%z"):
        start, zones = _start("".join(parts[:at])), "Z"
        if pieces[at][0] == "z":
            zones = f"{_REGION}|{_ABBREVIATION}" if may_raise else _ABBREVIATION
            text = rf"regexp_replace({text}, {_text(start + '(?:UTC|GMT)([-+])')}, '\1\2')"
            named = f"{text}, {_text(f'{start}({zones})')}"
        if is_local:
            zones += r"|[-+]\d\d(:?\d\d)?"
        text = rf"regexp_replace({text}, {_text(f'{start}({zones})')}, '\1+00')"
    if not {"%Y", "%y"} & {*specifiers}:
        # A pattern without a year means 1970, but strptime would assume 1900.
        text, format = f"regexp_replace({text}, '^', '1970 ')", f"%Y {format}"
    time = f"strptime({text}, {_text(format)})"
    time = f"make_timestamp(epoch_ns({time}) // 1000)" if "%n" in specifiers else f"{time}::TIMESTAMP"
    if "%y" in specifiers:
        # Java counts two-digit years from 2000.
        time = f"({time} + to_years(100 * (year({time}) < 2000)::INTEGER))"
    if named and not is_local:
        return f"zoned_time({time}, {named})"
    return f"utc_time({time}, {{1}})" if has_zone and "%z" not in specifiers else time


def printing(pattern: str, *, has_zone: bool = False) -> str:
    """The text of a TIMESTAMP in UTC."""
    local = "convert_tz({0}, 'UTC', {1})" if has_zone else "{0}"
    seconds, parts = f"(epoch_ms({local}) - epoch_ms({{0}})) // 1000", []
    for at, piece in enumerate(_pieces(pattern)):
        if at % 2 == 0:
            if piece:
                parts.append(f"strftime({local}, {_text(piece)})")
        elif piece in _OFFSETS:
            layout = "%H:%M" if piece.upper() == "XXX" else "%H%M"
            clock = f"strftime(make_timestamp(abs({seconds}) * 1000000), '{layout}')"
            clock = f"regexp_replace({clock}, '(..)00', '\\1')" if piece.upper() == "X" else clock
            offset = f"if({seconds} < 0, '-', '+') || {clock}"
            parts.append(f"if({seconds} = 0, 'Z', {offset})" if piece[0] == "X" else offset)
        else:
            raise ValueError(f"{piece} is supported only for parsing; XXX prints an offset, and SSS milliseconds")
    return f"({' || '.join(parts or [literal('')])})"
