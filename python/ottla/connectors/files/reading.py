"""Reads Parquet, CSV and JSON lines in batches, and chooses types that hold their values exactly."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import csv
import decimal
import functools
import io
import json
import re
from collections.abc import Callable, Generator, Iterator, Mapping
from itertools import islice, repeat
from typing import Any, NamedTuple

import pyarrow
import pyarrow.compute
import pyarrow.parquet

from ottla.connectors.files.columns import leaves
from ottla.connectors.output import ORIGINAL
from ottla.sql import database
from ottla.sql.database import literal, quote
from ottla.sql.model import Column, Relation
from ottla.sql.runtime.pipeline import Paused
from ottla.sql.serialization import discovery, json_values
from ottla.sql.serialization.decoding import Decoder
from ottla.sql.serialization.widening import scale, widens

# These limits apply to one batch. No line may be larger than `SIZE_MAX`.
ROWS_MAX, SIZE_MAX = 20_000, 8 << 20
# Parquet is read in pieces of this many rows, with a buffer of this size for each column.
_PIECE_ROWS_MAX, _BUFFER_SIZE = 500, 64 << 10
# Only a canonical number matches, so 007 and +7 stay strings.
_NUMBER = re.compile(r"(?!-0$)-?(?:0|[1-9][0-9]{0,99})(\.[0-9]+)?([eE][-+]?[0-9]{1,3})?")
_FIELD = re.compile(r',("(?:[^"]|"")*"|[^,\r\n]*)')
_BOOLEANS = {"true": True, "false": False}


class Want(NamedTuple):
    """What becomes of a column of a file."""

    name: str
    # This is the column's declared type, if it has one yet.
    type: str | None
    # The type is fixed if the option `types` has set it.
    is_fixed: bool


class Batch(NamedTuple):
    """Its SELECT has the columns, `_row` (from 0), `_problem` and ORIGINAL. It is valid until the next batch."""

    rows: int
    size: int
    columns: list[Column]
    select: str


Wanted = Callable[[list[str]], Mapping[str, Want]]
"""Chooses among the names of a file's columns."""


def batches(
    db: database.Connection, system: Any, path: str, format: str, start: int, wanted: Wanted
) -> Generator[Batch]:
    """The rows from number `start` on."""
    if format == "parquet":
        with system.open_input_file(path) as file:
            yield from _parquet(db, file, start, wanted)
        return
    # pyarrow detects the compression from the file's name.
    with system.open_input_stream(path) as file:
        lines = _lines(io.TextIOWrapper(file, "utf-8-sig", "surrogateescape", newline="" if format == "csv" else "\n"))
        rows = islice(_csv(lines) if format == "csv" else _json(lines), start, None)
        for chunk in _chunks((row, 1, len(row[0])) for row in rows):
            yield _decoded(db, chunk, format == "csv", wanted)


def _chunks(items: Iterator[tuple[Any, int, int]]) -> Iterator[list[Any]]:
    """Gathers items, each with its rows and its size, until they fill a batch."""
    chunk, total_rows, total_size = [], 0, 0
    for item, rows, size in items:
        chunk.append(item)
        total_rows, total_size = total_rows + rows, total_size + size
        if total_rows >= ROWS_MAX or total_size >= SIZE_MAX:
            yield chunk
            chunk, total_rows, total_size = [], 0, 0
    if chunk:
        yield chunk


# --- Parquet


def _open(file: Any, **options: str) -> Any:
    """With its defaults, Arrow would load the whole file."""
    return pyarrow.parquet.ParquetFile(file, buffer_size=_BUFFER_SIZE, pre_buffer=False, **options)


def _pieces(file: Any, names: list[str], start: int) -> Iterator[Any]:
    """They are small, because the sizes in the file's metadata count a repeated value only once."""
    reader = _open(file, coerce_int96_timestamp_unit="us")
    metadata = reader.metadata
    size = sum(metadata.row_group(at).total_byte_size for at in range(metadata.num_row_groups))
    count = max(1, min(_PIECE_ROWS_MAX, ROWS_MAX, SIZE_MAX * metadata.num_rows // max(1, size)))
    options = {"batch_size": count, "columns": names, "use_threads": False}
    has_int96 = any(column.physical_type == "INT96" for column in reader.schema)
    twins = _open(file).iter_batches(**options) if has_int96 else repeat(None)
    for data, twin in zip(reader.iter_batches(**options), twins):
        data, start = data.slice(min(start, len(data))), max(0, start - len(data))
        if not len(data):
            continue
        for name in names:
            if _loses_nanoseconds(data[name], twin and twin[name][-len(data) :]):
                raise Paused(f"column {name} has nanoseconds in a duration or an INT96, which would be lost")
        yield data


def _parquet(db: database.Connection, file: Any, start: int, wanted: Wanted) -> Iterator[Batch]:
    wants = wanted(_open(file).schema_arrow.names)
    for chunk in _chunks((it, len(it), it.nbytes) for it in _pieces(file, list(wants), start)):
        data = pyarrow.Table.from_batches(chunk)
        numbered = [data[name] for name in wants] + [pyarrow.array(range(len(data)), "int64")]
        db.register("_batch", pyarrow.table(numbered, [*(f"c{at}" for at in range(len(wants))), "_row"]))
        columns, items, problems, texts = [], ["_row"], ["NULL::VARCHAR"], []
        for at, (want, found) in enumerate(zip(wants.values(), map(str, db.table("_batch").types))):
            if found == '"NULL"' and not want.is_fixed:
                # The column has only NULLs here. A later file may show its type.
                continue
            value, found = f"c{at}", database.concrete(found)
            texts.append((want.name, json_values.write(found, value, "json")))
            type = want.type if want.is_fixed and want.type else found
            if not widens(found, type):
                # A cast may round, so a value is accepted only if casting it back gives the original.
                reason = f"{literal(f'{want.name}: expects {type}, not ')} || {value}::VARCHAR"
                problems.append(f"CASE WHEN try({value}::{type}::{found}) IS DISTINCT FROM {value} THEN {reason} END")
            columns.append(Column(want.name, type))
            items.append(f"try({value}::{type}) AS {quote(want.name)}")
        items += [f"coalesce({', '.join(problems)}) AS _problem"]
        items += [f"CASE WHEN _problem NOTNULL THEN {json_values.write_object(texts)} END AS {ORIGINAL}"]
        yield Batch(len(data), data.nbytes, columns, f"SELECT {', '.join(items)} FROM _batch")


def _loses_nanoseconds(array: Any, twin: Any) -> bool:
    """An INT96 has both nanoseconds and far years. `twin` has it in nanoseconds, where those years wrap around."""
    for leaf, other in zip(leaves(array), leaves(array if twin is None else twin)):
        if leaf.type == pyarrow.duration("ns"):
            leaf = leaf.cast(pyarrow.duration("us"), safe=False)
        if leaf.type != other.type and not pyarrow.compute.multiply(leaf.cast("int64"), 1000).equals(
            other.cast("int64")
        ):
            return True
    return False


# --- CSV and JSON lines

# A row has its text, its field names and its values. If it has no values, the decoder reports what is wrong with it.
_Row = tuple[str, list[str], list[Any]]


def _lines(file: io.TextIOWrapper) -> Iterator[str]:
    for line in iter(functools.partial(file.readline, SIZE_MAX), ""):
        if len(line) == SIZE_MAX:
            raise Paused(f"it has a line of more than {SIZE_MAX >> 20} MB")
        yield line


def _json(lines: Iterator[str]) -> Iterator[_Row]:
    parse = json.JSONDecoder(parse_float=decimal.Decimal).decode
    for line in filter(None, map(str.strip, lines)):
        try:
            found = parse(line)
        except ValueError, ArithmeticError, RecursionError:
            found = None
        yield (line, list(found), list(found.values())) if isinstance(found, dict) else (line, [], [])


def _csv(lines: Iterator[str]) -> Iterator[_Row]:
    def noted(line: str) -> str:
        taken.append(line)
        return line

    taken: list[str] = []
    csv.field_size_limit(max(csv.field_size_limit(), SIZE_MAX))
    reader = csv.reader(map(noted, lines), strict=True)
    try:
        names = next(filter(None, reader), [])
        taken.clear()
        for fields in reader:
            # With only one column, an empty line is a row with a NULL.
            if fields or len(names) == 1:
                yield "".join(taken), names, fields if len(fields) == len(names) else []
            taken.clear()
    except csv.Error as error:
        # After a misplaced quote, it is impossible to tell where the next row begins.
        raise Paused(f"line {reader.line_num} is not valid CSV: {error}") from None


def _csv_value(text: str) -> Any:
    if found := _NUMBER.fullmatch(text):
        return decimal.Decimal(text) if found.lastindex else int(text)
    return _BOOLEANS.get(text.lower(), text or None)


def _decoded(db: database.Connection, rows: list[_Row], is_csv: bool, wanted: Wanted) -> Batch:
    """Python's parsers find the types and the values that a type would alter. The decoder of SQL then converts all."""
    fields: dict[str, dict[int, Any]] = {name: {} for name in rows[0][1]}
    for at, (_, names, values) in enumerate(rows):
        for name, value in zip(names, map(_csv_value, values) if is_csv else values):
            if value is not None:
                fields.setdefault(name, {})[at] = value
    wants = wanted(rows[0][1] if is_csv else list(fields))
    types: dict[str, str] = {}
    problems: list[str | None] = [None] * len(rows)
    for name, want in wants.items():
        if want.is_fixed and want.type:
            types[name] = want.type
        elif want.type or fields[name]:
            # A column that has had no value yet is left out until a later row shows its type.
            types[name] = type = _type(want.type, list(fields[name].values()), is_csv)
            for at, value in fields[name].items() if type != "JSON" and (type, is_csv) != ("VARCHAR", True) else ():
                if not _is_of(type, value):
                    problems[at] = f"{want.name}: expects {type}, not {str(value)!a:.100}"

    # With a number after it, any name is allowed, its case matters, and DuckDB can tell id from ID.
    numbered = {name: f"{name}_{at}" for at, name in enumerate(fields)}
    read = [Column(numbered[name], types.get(name, "VARCHAR")) for name in (fields if is_csv else types)]
    relation = Relation(
        "", "stream", "", tuple(read), value_format="delimited" if is_csv else "json", renamed=tuple(dict(read))
    )
    originals = [text.encode(errors="surrogateescape") for text, _, _ in rows]
    texts = originals
    if is_csv:
        # Some programs quote all fields, even an empty number.
        texts = [_without_quotes(row[0], read) if '""' in row[0] and row[2] else it for row, it in zip(rows, originals)]
    records = {
        "key": pyarrow.nulls(len(rows), "binary"),
        "value": pyarrow.array(texts, "binary"),
        "partition": pyarrow.nulls(len(rows), "int32"),
        "offset": pyarrow.array(range(len(rows)), "int64"),
        "timestamp": pyarrow.nulls(len(rows), pyarrow.timestamp("ms")),
    }
    decoder = Decoder(relation, [numbered[name] for name in types], is_projection=True)
    select = decoder.rows(db, pyarrow.table(records), "_decoded")
    shown = [text.decode(errors="backslashreplace").rstrip("\r\n") for text in originals]
    db.register(
        "_batch",
        pyarrow.table({"_row": records["offset"], "_found": pyarrow.array(problems, "string"), "_text": shown}),
    )
    items = [f"{quote(numbered[name])} AS {quote(wants[name].name)}" for name in types]
    items += ["_row", "coalesce(_problem, _found) AS _problem", f"_text AS {ORIGINAL}"]
    select = f"SELECT {', '.join(items)} FROM ({select}) JOIN _batch ON _row = _offset"
    return Batch(len(rows), sum(map(len, texts)), [Column(wants[it].name, type) for it, type in types.items()], select)


def _without_quotes(text: str, columns: list[Column]) -> bytes:
    fields = zip(_FIELD.findall(f",{text}"), columns)
    return ",".join("" if it == '""' and type != "VARCHAR" else it for it, (_, type) in fields).encode(
        errors="surrogateescape"
    )


def _type(old: str | None, values: list[Any], is_csv: bool) -> str:
    """A new column holds all these values. An exact number gets more digits, and any other type stays."""
    if old is None:
        # Nested objects become JSON, because a struct would drop the additional fields of later rows.
        found = discovery.type_of(values, discovery.DEPTH_MAX)
        return "VARCHAR" if is_csv and found == "JSON" else found
    if (places := scale(old)) is None:
        return old
    whole = json_values.digits(old)[0] - places if old.startswith("DECIMAL") else 19
    new = old
    for value in values:
        if type(value) is decimal.Decimal or (type(value) is int and not -(2**63) <= value < 2**63):
            number = decimal.Decimal(value)
            needs = max(whole, number.adjusted() + 1), max(places, -int(number.as_tuple().exponent))
            if sum(needs) <= 38:
                (whole, places), new = needs, f"DECIMAL({sum(needs)},{needs[1]})"
    return new if widens(old, new) else old


def _is_of(column: str, value: Any) -> bool:
    """The decoder checks ranges and formats. But it takes "007" as a number, and rounds to the nearest DOUBLE."""
    if column in ("DOUBLE", "FLOAT"):
        return discovery.is_double(value)
    if column == "BOOLEAN":
        return type(value) is bool
    if column.endswith(("INT", "INTEGER")) or (column.startswith("DECIMAL") and column.endswith(")")):
        return type(value) in (int, decimal.Decimal)
    return column != "VARCHAR" or type(value) is str
