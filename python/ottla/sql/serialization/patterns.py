"""Java's patterns for times, as SQL. In a result, {0} stands for the value and {1} for the name of a time zone.

Both functions raise ValueError for a pattern that they cannot translate.
"""

from __future__ import annotations

import re

from ottla.sql.database import literal

_LETTERS = dict(
    pair.split("=")
    for pair in "yyyy=%Y yyy=%Y y=%Y uuuu=%Y yy=%y "
    "MMMM=%B MMM=%b MM=%m M=%-m dd=%d d=%-d DDD=%j EEEE=%A EEE=%a E=%a HH=%H H=%-H "
    "hh=%I h=%-I a=%p mm=%M m=%-M ss=%S s=%-S SSS=%g SSSSSS=%f SSSSSSSSS=%n".split()
)
_ONLY_PARSED = {"z": "%z", "zz": "%z", "zzz": "%z", "S": "%g", "SS": "%g"}
_ZONES = {"+00": "UTC|GMT", "+01": "CET", "+02": "CEST", "+09": "JST", "-04": "EDT", "-05": "EST|CDT"}
_ZONES |= {"-06": "CST|MDT", "-07": "MST|PDT", "-08": "PST"}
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


def parsing(pattern: str, *, has_zone: bool = False, may_raise: bool = True) -> str:
    """A TIMESTAMP in UTC. The zone applies only if the text has none.

    may_raise   a text may name any zone. For an unknown one DuckDB raises an error that try() does not catch
    """
    pieces = _pieces(pattern)
    text, has_name = "{0}", any(letters[0] == "z" for letters in pieces[1::2])
    for offset, names in _ZONES.items() if has_name else ():
        text = f"regexp_replace({text}, '({names})( |$)', '{offset}\\2')"
    pieces[1::2] = [_ONLY_PARSED.get(letters, "%z") for letters in pieces[1::2]]
    specifiers = re.findall("%.", format := "".join(pieces))
    text = rf"regexp_replace({text}, '(\d ?)[Zz]', '\1+00')" if "%z" in specifiers else text
    formats = [format, *[format.replace("%z", "%Z")] * (has_name and may_raise)]
    time = f"strptime({text}, [{', '.join(map(_text, formats))}])"
    time = f"make_timestamp(epoch_ns({time}) // 1000)" if "%n" in specifiers else f"{time}::TIMESTAMP"
    if "%y" in specifiers:  # Java counts from 2000
        time = f"({time} + to_years(100 * (year({time}) < 2000)::INTEGER))"
    return f"convert_tz({time}, {{1}}, 'UTC')" if has_zone and "%z" not in specifiers else time


def printing(pattern: str, *, has_zone: bool = False) -> str:
    """The text of a TIMESTAMP in UTC."""
    local = "convert_tz({0}, 'UTC', {1})" if has_zone else "{0}"
    seconds, parts = f"(epoch_ms({local}) - epoch_ms({{0}})) // 1000", []
    for at, piece in enumerate(_pieces(pattern)):
        if at % 2 == 0:
            parts += [f"strftime({local}, {_text(piece)})"] * bool(piece)
        elif piece in _OFFSETS:
            clock = f"strftime(make_timestamp(abs({seconds}) * 1000000), '%H{':' * (piece.upper() == 'XXX')}%M')"
            clock = f"regexp_replace({clock}, '(..)00', '\\1')" if piece.upper() == "X" else clock
            offset = f"if({seconds} < 0, '-', '+') || {clock}"
            parts.append(f"if({seconds} = 0, 'Z', {offset})" if piece[0] == "X" else offset)
        else:
            raise ValueError(f"{piece} is supported only for parsing; XXX prints an offset, and SSS milliseconds")
    return f"({' || '.join(parts or [literal('')])})"
