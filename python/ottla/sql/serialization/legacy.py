"""The binary numbers of a definition that `is_legacy`. Its topic keeps the bytes and the meaning that it had.

Such a definition may have the format kafka only by default. So digits are a bad record, a key may be Connect's object,
and a number whose bytes look like either gets a zero byte before it.
"""

from __future__ import annotations

from ottla.sql.database import literal
from ottla.sql.model import Column
from ottla.sql.serialization.json_values import is_integer


def _is_numeral(data: str) -> str:
    return f"regexp_full_match(({data})::VARCHAR, '[-+]?[0-9]+([.][0-9]+)?')"


def _is_object(data: str) -> str:
    return f"""CASE WHEN ({data})[1:2] = '{{"'::BLOB THEN json_valid(try(decode({data}))) END"""


def escaped(data: str) -> str:
    return f"if({_is_numeral(data)} OR {_is_object(data)}, '\\x00'::BLOB || {data}, {data})"


def unescaped(data: str, column: Column, *, is_key: bool) -> str:
    """The bytes of the number. Those of a bad record get a size that no number has."""
    name, type = column
    bad, rest = f"{data} || ' (as text)'::BLOB", f"{data}[2:]"
    row = f"coalesce(decode({data})::JSON -> 'payload', decode({data})::JSON)"
    is_named = f"list_transform(json_keys({row}), lambda one: lower(one)) = [lower({literal(name)})]"
    text = f"(CASE WHEN {is_named} THEN json_extract({row}, '$.*')[1] ELSE {row} END)::VARCHAR"
    is_exact = f"regexp_full_match({text}, '-?[0-9]+')" if is_integer(type) else "true"
    member = f"try(if({is_exact}, {text}::{type}::BIT::BLOB, NULL))" if is_key else "NULL"
    return f"""CASE WHEN {_is_object(data)} THEN coalesce({member}, {bad}) WHEN {_is_numeral(data)} THEN {bad}
        WHEN {data}[1:1] = '\\x00'::BLOB AND octet_length({data}) % 4 = 1
            AND ({_is_numeral(rest)} OR {_is_object(rest)}) THEN {rest} ELSE {data} END"""
