"""Turns records into rows. The native decoder reads keys and values, and SQL adds the other record fields."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ottla import _native
from ottla.sql.database import Connection, literal, quote
from ottla.sql.model import KEY_BYTES, UNIT_EXPONENTS, WINDOW_BOUNDS, Column, Relation, Unit, is_number
from ottla.sql.serialization import connect, formats, json_values, legacy, patterns
from ottla.sql.serialization.formats import NULL, NUMBER_SIZES, field_name, is_typed, parts_of

# A reason is cut after this many characters. It ends with the wrong value, which may be long.
_REASON_MAX = 300
_TYPE_SHOWN_MAX = 100
# These are the years 0 and 10,000 in seconds since 1970. A number outside them must be in another unit.
_SECONDS = -62_167_219_200, 253_402_300_800
_INFERRED = "; that type is inferred, so declare the topic's columns to change it"
_IS_EMPTY = '("value" IS NULL OR _is_deletion)'
_LOGICAL_TYPES = {name: (logical.meaning, logical.unit_ns) for name, logical in connect.LOGICAL.items()}
_INTEGER_BITS = {"TINYINT": 8, "SMALLINT": 16, "INTEGER": 32, "BIGINT": 64}
_PLACES = {"TIMESTAMP_S": 0, "TIMESTAMP_MS": 3, "TIMESTAMP_NS": 9, "TIME_NS": 9, "TIMESTAMPTZ_NS": 9}
_KINDS = {"BOOLEAN": "boolean", "FLOAT": "float32", "DOUBLE": "float64", "VARCHAR": "text", "JSON": "json"}
_KINDS |= {"BLOB": "bytes", "DATE": "date", "LIST": "list", "MAP": "map", "STRUCT": "structure", "TUPLE": "tuple"}


class Field(NamedTuple):
    """A column or a part of one. python/src/sql_column.h says what the kinds and their two numbers mean."""

    name: str
    kind: str
    low: int = -1
    high: int = 0
    parts: Sequence[Field] = ()
    minds_case: bool = False

    def walk(self) -> Iterator[Field]:
        yield self
        for part in self.parts:
            yield from part.walk()


class Payload(NamedTuple):
    """How the native decoder reads a key or a value. Its columns become `_key0`, `_key1` and so on."""

    # The payload is in this column of the records.
    source: str
    # This is "key" or "value".
    what: str
    # The layout is "object", "json" for one bare value, "kafka", "kafka number" or "delimited".
    layout: str
    row: Field
    # For each column, this is the beginning of the reason for a wrong value.
    expects: list[str]
    # An object must have at least one of these fields, unless none are declared.
    declared: Field
    # The last fields of `declared` belong to the key. This is their number.
    key_field_count: int
    # This is the beginning of the reason for an object that has no declared field.
    no_field: str
    # These are the positions of the columns among all fields.
    places: list[int]
    place_count: int
    delimiter: str
    # This many bytes at the end of the payload encode a window.
    suffix_size: int
    is_ksqldb: bool
    quotes_json: bool
    is_printed: bool
    keeps_digits: bool
    unit_exponent: int
    small_letters: dict[str, str]
    is_table: bool
    # If this is set, a record whose field `__deleted` is true is a tombstone.
    obeys_deleted: bool
    wrapper: connect.Layer
    envelope: connect.Layer
    logical_types: Mapping[str, tuple[str, int]] = _LOGICAL_TYPES


def _field(name: str, type: str, has_bytes: bool) -> Field:
    """`has_bytes`: a schema has decoded each BLOB, and DuckDB has printed it in the JSON."""
    kind, parts, size = json_values.shape(type)
    if bits := _INTEGER_BITS.get(kind.removeprefix("U") if kind != "UBIGINT" else kind):
        low = 0 if kind[0] == "U" else -(2 ** (bits - 1))
        return Field(name, "integer", low, low + 2**bits - 1)
    if json_values.is_integer(kind):
        return Field(name, "digits")
    if kind == "DECIMAL":
        return Field(name, "decimal", *json_values.digits(type))
    if kind.startswith("TIMESTAMP"):
        return Field(name, "timestamp", _PLACES.get(kind, 6), json_values.has_zone(kind))
    if kind in ("TIME", "TIME_NS"):
        return Field(name, "time", _PLACES.get(kind, 6))
    if kind not in _KINDS or (kind == "BLOB" and has_bytes):
        return Field(name, "string", 6 if kind.startswith(("INTERVAL", "TIME")) else -1, kind.startswith("TIME"))
    fields = [_field(part.name or f"_{at}", part.type, has_bytes) for at, part in enumerate(parts)]
    return Field(name, _KINDS[kind], -1 if size is None else size, parts=fields)


def _shortened(text: str) -> str:
    return text if len(text) <= _TYPE_SHOWN_MAX else text[:_TYPE_SHOWN_MAX] + "..."


def _expects(name: str, type: str) -> str:
    return f"{name}: expects {_shortened(type)}, not "


def _lacks_fields(printed: str, names: Sequence[str], keys: Sequence[str], reason: str) -> str:
    """A JSON schema may allow other fields, and its decoder drops them. Only a row of NULLs is parsed a second time."""
    # The JSON text begins after the schema id, whose length depends on the first byte.
    start = r"""CASE "value"[1:1] WHEN '\x00'::BLOB THEN 6 WHEN '\x01'::BLOB THEN 18 ELSE 1 END"""
    text = f'try(decode("value"[{start}:]))'
    found = f"list_transform(try(json_keys({text})), lambda name: lower(name))"
    fields, key_fields = (f"[{', '.join(literal(name.lower()) for name in it)}]::VARCHAR[]" for it in (names, keys))
    is_foreign = f"NOT list_has_any({found}, {fields}) AND NOT list_has_all({key_fields}, {found})"
    problem = f"CASE WHEN {is_foreign} THEN {literal(reason)} || left({text}, 100) END"
    return f"CASE WHEN NOT regexp_matches({printed}, ':[^n]') THEN {problem} END"


class Decoder:
    """Produces a row for each record, and never raises for a bad one.

    Its columns are `_partition`, `_offset`, `_timestamp`, `_deleted`, `_problem` (why the record is bad, or NULL), and
    then `columns`. Those may be pseudocolumns and KEY_BYTES. No other column is checked. `_deleted` marks a record
    without a value, and a delete of Debezium. In a stream of the default dialect, those are rows of NULLs instead.

    A value that has none of the relation's fields is bad, unless the caller has chosen them and sets `is_projection`.
    """

    def __init__(self, relation: Relation, columns: Sequence[str], *, is_projection: bool = False) -> None:
        formats.check(relation, writes=False)
        self._relation = relation
        self._is_projection = is_projection
        self._columns = columns
        self._payloads: list[Payload] = []
        # This has the SQL for what the decoder reads in place of the key or the value, which is mostly JSON.
        self._printed: dict[str, str] = {}
        no_key = """if("key" IS NULL, coalesce(if(_is_from_connect, _reason, NULL), 'the record has no key'), NULL)"""
        # A table needs a key in each record. Debezium's record of a TRUNCATE has none.
        self._problems = [no_key] if relation.kind == "table" else []
        if is_typed(relation, "key") or is_typed(relation, "value"):
            self._problems.append("problem")
        advice = f"if(contains(_reason, ': expects ') AND NOT contains(_reason, 'declare'), {literal(_INFERRED)}, '')"
        self._problems += [f"_reason || {advice}" if _is_sampled(relation, "value") else "_reason"]
        # A record without a timestamp has -1 ms, which becomes NULL.
        time = 'make_timestamp(nullif(epoch_us("timestamp"), -1000))'
        self._values = {"_timestamp": time, **_record_columns(relation, time)}
        sets_time = "rowtime" in columns and relation.event_time == "rowtime"
        timed = [column for column in relation.columns if sets_time and column.name == relation.timestamp]
        for what in ("key", "value"):
            needed = [column for column in parts_of(relation, what) if column.name in columns or column in timed]
            if needed or what == "value":
                self._add(what, needed)
        for name, type in timed:
            value = self._values[name]
            event = _time_of(type, value, relation.timestamp_format, relation.unit)
            hint = "" if relation.unit or relation.timestamp_format else " (a number needs timestamp_unit)"
            self._check(event, value, _expects(name, f"a time{hint}"))
            self._values["rowtime"] = f"CASE WHEN {_IS_EMPTY} THEN coalesce({event}, {time}) ELSE {event} END"

    def _check(self, value: str, given: str, expects: str) -> None:
        self._problems.append(f"CASE WHEN {value} IS NULL THEN {literal(expects)} || {given}::VARCHAR END")

    def _add(self, what: str, columns: list[Column]) -> None:
        relation, every = self._relation, parts_of(self._relation, what)
        source, layout, hint = what, formats.layout_of(relation, what), ""
        if is_printed := is_typed(relation, what):
            source, layout, text = f"_{what}_json", "object", f"to_json(decoded_{what})::VARCHAR"
            if len(every) == 1:
                # With a single column, the schema may be a bare type rather than a record.
                bare = json_values.write_object([(field_name(relation, every[0].name), text)])
                is_record = every[0].type.startswith("STRUCT") and formats.is_bare(relation, what)
                text = bare if is_record else f"if(typeof(decoded_{what}) LIKE 'STRUCT%)', {text}, {bare})"
            self._printed[what] = f"CASE WHEN {quote(what)} IS NOT NULL THEN coalesce({text}, 'null') END"
        elif layout == "kafka" and columns and (size := NUMBER_SIZES.get(columns[0].type)):
            layout, hint = "kafka number", f" as {size} bytes, big-endian"
            if what == "key":
                hint += " (key_format = 'json' reads digits)"
            if relation.is_legacy:
                source = f"_{what}_json"
                self._printed[what] = legacy.unescaped(quote(what), columns[0], is_key=what == "key")
        elif (what, layout) == ("key", "json") and is_number(every[0].type):
            hint = " as digits (key_format = 'kafka' reads a binary number, and 'avro' one with a schema)"
        is_binary = layout == "kafka number" and not relation.is_legacy
        takes_any_bytes = is_binary or (layout == "kafka" and every[0].type == "VARCHAR")
        if (what, relation.dialect) == ("key", "duckdb") and takes_any_bytes:
            advice = literal(f"the key is a JSON object; set key_format = 'json' to read its field {every[0].name}")
            self._problems.append(f"""if(_is_from_connect AND "key"[1:2] = '{{"'::BLOB, {advice}, NULL)""")
        # A column that holds a whole key or value must get any JSON as it is.
        is_any = layout == "json" and every[0].type.startswith(("JSON", "MAP"))
        fields_read = json_values.shape(every[0].type).parts if layout == "json" else every
        has_mark = any(name.lower() == "__deleted" for name, _ in every)
        twins = {field_name(relation, name).lower() for name in relation.renamed}
        # JSON has no bytes of its own, and encodes them in Base64.
        has_bytes = is_printed and getattr(relation, f"{what}_format") != "json_sr"
        fields = [_field(field_name(relation, name), type, has_bytes) for name, type in columns]
        row = Field("", "structure", parts=[it._replace(minds_case=it.name.lower() in twins) for it in fields])
        is_row = layout == "object" or (layout == "json" and every[0].type.startswith("STRUCT"))
        is_checked = what == "value" and is_row and not self._is_projection
        names = [field_name(relation, name) for name, _ in fields_read] if is_checked else []
        keys = [field_name(relation, name) for name in relation.key] if names and layout == "object" else []
        declared = [Field(name, "json", minds_case=name.lower() in twins) for name in (*names, *keys)]
        no_field = (
            f"the value has none of the fields {_shortened(', '.join(names))}; if they are in a wrapper, declare the "
            "field around them as a STRUCT: "
        )
        if names and relation.value_format == "json_sr":
            self._problems.append(_lacks_fields(source, names, keys, no_field))
        letters = {letter for field in (*row.walk(), *declared) for letter in field.name if not letter.isascii()}
        self._payloads.append(
            Payload(
                source,
                what,
                layout,
                row,
                expects=[_expects(name, type + hint) for name, type in columns],
                declared=Field("", "structure", parts=declared),
                key_field_count=len(keys),
                no_field=no_field,
                places=[at for at, column in enumerate(every) if column in columns],
                place_count=len(every),
                delimiter=formats.delimiter_of(relation, what),
                suffix_size=0 if what == "value" or relation.window is None else 8 if relation.window else 16,
                is_ksqldb=relation.dialect == "ksqldb",
                quotes_json=is_printed or what == "key",
                is_printed=is_printed,
                keeps_digits=_is_sampled(relation, what),
                unit_exponent=UNIT_EXPONENTS[relation.unit] if relation.unit else -1,
                small_letters={form: letter.lower() for letter in letters for form in (letter, letter.upper())},
                is_table=relation.kind == "table",
                obeys_deleted=(relation.kind, what) == ("table", "value") and not has_mark,
                wrapper="only" if is_any or is_printed else connect.wrapper_layer(fields_read),
                envelope=connect.envelope_layer(relation.kind, every, relation.key),
            )
        )
        for at, ((name, type), field) in enumerate(zip(columns, fields)):
            given = f"_{what}{at}"
            self._values[name] = f"{given}::{type}"
            if any(part.kind in ("digits", "string", "json") for part in field.walk()):
                # DuckDB converts values of these kinds, so its cast may fail.
                self._values[name] = f"try({given}::{type})"
                self._check(self._values[name], given, _expects(name, type))

    def rows(self, db: Connection, records: Any, table: str) -> str:
        """A SELECT for the rows of what `Codec.prepare` gave. `table` becomes a view with the records' own columns."""
        db.register(table, _Decoded(db, records, self._printed, self._payloads))
        return self.select(table)

    @contextlib.contextmanager
    def once(self, db: Connection, records: Any, table: str) -> Iterator[None]:
        """Makes the view for one statement with `select`. DuckDB would otherwise open the stream three times."""
        decoded = _Decoded(db, records, self._printed, self._payloads)
        db.register(table, decoded.__arrow_c_stream__())
        yield

    def select(self, table: str) -> str:
        has_tombstones = self._relation.kind == "table" or self._relation.dialect == "ksqldb"
        selected = [
            f'"partition" AS _partition, "offset" AS _offset, {self._values["_timestamp"]} AS _timestamp',
            f"{_IS_EMPTY} AS _deleted" if has_tombstones else "false AS _deleted",
            f"left(coalesce({', '.join(self._problems)}), {_REASON_MAX}) AS _problem",
            *(f"{self._values[name]} AS {quote(name)}" for name in self._columns),
        ]
        return f"SELECT {', '.join(selected)} FROM {table}"


def _is_sampled(relation: Relation, what: str) -> bool:
    return what in relation.inferred and not is_typed(relation, what)


def misfits(db: Connection, rows: str, records: str) -> Iterator[bytes]:
    """The values of the records whose rows are bad because of a column's type. It runs only when it is iterated."""
    bad = f"FROM {rows} WHERE contains(_problem, ': expects ')"
    on = 'r.partition = _partition AND r."offset" = _offset'
    for (value,) in db.execute(f"SELECT r.value FROM ({bad}) JOIN {records} AS r ON {on}").fetchall():
        yield value or b""


class _Decoded:
    """Records with the columns of their keys and values. They are decoded while DuckDB reads them."""

    def __init__(self, db: Connection, records: Any, printed: dict[str, str], payloads: list[Payload]) -> None:
        self._db, self._records, self._printed, self._payloads = db, records, printed, payloads
        # Each reader needs its own cursor, because a cursor has only one open result.
        self._cursors: list[Connection] = []

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        records, payloads = self._records, self._payloads
        if self._printed:
            self._cursors.append(cursor := self._db.cursor())
            stream = records.__arrow_c_stream__()
            names = [name for name, *_ in _native.column_types(stream)]
            cursor.register("_records", stream)
            described = [what for what in self._printed if f"decoded_{what}_schema" in names]
            texts = self._printed | {what: _with_schema(what, self._printed[what]) for what in described}
            if "decoded_value_text" in names and "value" in texts:
                texts["value"] = """CASE WHEN "value" IS NOT NULL THEN coalesce(decoded_value_text, 'null') END"""
            items = ", ".join(f"{text} AS _{what}_json" for what, text in texts.items())
            records = cursor.sql(f"SELECT COLUMNS(lambda c: c NOT LIKE 'decoded%'), {items} FROM _records")
            payloads = [it._replace(wrapper="never") if it.what in described else it for it in payloads]
        return _native.decode_rows(records.__arrow_c_stream__(), payloads)


def _with_schema(what: str, text: str) -> str:
    """The form in which Connect's JsonConverter would have written the key or the value."""
    return f"""'{{"schema":' || coalesce(decoded_{what}_schema, 'null') || ',"payload":' || {text} || '}}'"""


def _record_columns(relation: Relation, time: str) -> dict[str, str]:
    """The pseudocolumns, and the columns that come from headers or from the window at the end of a key."""
    key = f'CASE WHEN "key" = {NULL} THEN NULL WHEN "key"[1:10] = {NULL} || {NULL} THEN "key"[6:] ELSE "key" END'
    identity = '"key"'
    if relation.kind == "table" and not relation.key:
        # A row is identified by the payload of a Connect key, so that it stays the same row when the key's schema
        # changes.
        payload = r"""regexp_replace(decode("key"), '^\{"schema":\{"type":.*?\},"payload":(.*)\}$', '\1')"""
        identity = f"""if("key"[1:11] = '{{"schema":{{'::BLOB, coalesce(try(encode({payload})), "key"), "key")"""
    found = {
        KEY_BYTES: identity,
        "rowkey": f'CASE WHEN encode(decode("key", \'replace\')) = "key" THEN decode({key}) ELSE "key"::VARCHAR END',
        "rowtime": time,
        "rowpartition": '"partition"',
        "rowoffset": '"offset"',
        "headers": "list_transform(headers, lambda one: {'key': one.name, 'value': one.value})",
    }
    every, types = found["headers"], dict(relation.columns)
    for name, *header in relation.headers:
        last = header and f"list_filter(headers, lambda one: one.name = {literal(header[0])})[-1].value"
        found[name] = last or f"{every}::{types[name]}"
    if relation.window is not None:
        start, end = (f'try("key"[{place}]::BIT::BIGINT)' for place in ("-8:", "-16:-9"))
        found.update(
            zip(WINDOW_BOUNDS, (start, f"try({start} + {relation.window // 1000})" if relation.window else end))
        )
    return found


def _time_of(type: str, value: str, pattern: str | None, unit: Unit | None) -> str:
    """A number counts the unit since 1970. A text has the pattern, or else is ISO 8601 or such a number."""
    if is_number(type):
        if unit is None:
            return "NULL::TIMESTAMP"
        nanoseconds = 10 ** UNIT_EXPONENTS[unit]
        number = f"{value}::{'BIGINT' if json_values.is_integer(type) else 'DOUBLE'}"
        first, end = (seconds * 10**9 // nanoseconds for seconds in _SECONDS)
        micros = f"{number} // 1000" if unit == "ns" else f"{number} * {nanoseconds // 1000}"
        is_inside = "true" if unit == "ns" else f"{number} >= {first} AND {number} < {end}"
        return f"try(make_timestamp(if({is_inside}, {micros}, NULL)::BIGINT))"
    if type.startswith("TIMESTAMP"):
        return f"{value}::TIMESTAMP"
    text = f"{value}::VARCHAR"
    if pattern is not None:
        return f"try({patterns.parsing(pattern, may_raise=False).format(text, literal('UTC'))})"
    # The text is matched first, because DuckDB's casts accept many other forms, and the cast to TIMESTAMPTZ is slow.
    iso = r"\d{4,}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d*)?)?"
    return f"""CASE WHEN regexp_full_match({text}, '{iso}Z?)?') THEN try_cast({text} AS TIMESTAMP)
        WHEN regexp_full_match({text}, '{iso}[-+]\\d\\d(:?\\d\\d)?)') THEN try({text}::TIMESTAMPTZ::TIMESTAMP)
        WHEN regexp_full_match({text}, '-?\\d+') THEN {_time_of("BIGINT", text, None, unit)} END"""
