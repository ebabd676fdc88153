"""The types of a table's columns. Formats are those of Arrow's C interface, and the constants are patterns of them."""

from __future__ import annotations

import re
from typing import Any

from ottla import _native

TEXT_FORMATS = "u|U|vu"
INTEGER_FORMATS = "[cCsSiIlL]"
LIST_FORMATS = r"\+[lL]|\+w:\d+"


class Column:
    """A column, or a part of one. Metadata may give its values another meaning."""

    def __init__(self, name: str, format: str, parts: list[Column], has_metadata: bool) -> None:
        self.name, self.format, self.parts, self.has_metadata = name, format, parts, has_metadata


def columns_of(stream: Any) -> list[Column]:
    def parse(described: list[Any]) -> list[Column]:
        return [Column(name, format, parse(parts), has_metadata) for name, format, parts, has_metadata in described]

    return parse(_native.column_types(stream))


def names_of(columns: list[Column], formats: str) -> list[str]:
    return [column.name for column in columns if re.fullmatch(formats, column.format)]
