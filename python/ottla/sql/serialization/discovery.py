"""The columns of a topic that nobody has declared: from the schema registry, or from a sample of its records."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import decimal
import itertools
import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

import duckdb

from ottla._client.topic_client import topic_client_of
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla._serialization.schema import Schema
from ottla.errors import Error, SqlError
from ottla.sql.database import concrete, quote
from ottla.sql.model import INTERNAL_COLUMNS, Column, Format, Kind, Relation
from ottla.sql.serialization import connect
from ottla.sql.serialization.json_values import shape
from ottla.sql.serialization.widening import follows, widens

# These three limits apply to the sample from the beginning of a topic, and again to the one from its end.
_SAMPLE_MAX = 500
_SAMPLE_SIZE_MAX = 4 << 20
_TOMBSTONES_MAX = 100_000
# The typed keys and values of this many records are compared.
_PAIRS_MAX = 100
# A value with more fields than this becomes one column of JSON.
_COLUMNS_MAX = 1000
# A nested object becomes JSON if it has more fields than this, or is nested deeper than `DEPTH_MAX`.
_FIELDS_MAX = 50
DEPTH_MAX = 4
# With more decimal places than this, the sums that a query already has might not fit into 38 digits.
_WIDENED_SCALE_MAX = 18

FORMATS: dict[str, Format] = {"AVRO": "avro", "PROTOBUF": "protobuf", "JSON": "json_sr"}
_TIME = re.compile(r"\d{4}-\d\d-\d\d([T ]\d\d:\d\d:\d\d(?:\.(\d{1,9}))?(?:Z|[-+]\d\d(?::?\d\d)?)?)?", re.ASCII)


# A sample has values, each with its record.
_Sample = list[tuple[bytes, Any]]


def discover(
    connection: Any,
    topic: str,
    value_format: Format | None = None,
    wanted: Kind | None = None,
    warn: Callable[[str], None] = lambda text: None,
) -> Relation:
    """The topic as a stream, or as a table if it is compacted or has Debezium's changes.

    A declaration without columns names the kind, and may name the format.
    Raises UnknownTopicError if there is no such topic, and SqlError if its columns cannot be inferred.
    """
    sample = _sample(connection, topic)
    values = [value for value, _ in sample]
    kind: Kind = wanted or ("table" if "compact" in _cleanup_policy(connection, topic) else "stream")
    # Topics of plain JSON do not depend on a registry that answers.
    may_be_typed = not sample or 2 * sum(_is_framed(record) for _, record in sample) >= len(sample)
    if value_format in FORMATS.values() or (value_format is None and may_be_typed):
        if (relation := _from_registry(connection, topic, kind, wanted, sample)) is not None:
            return relation
        if value_format is not None:
            raise SqlError(f"the schema registry has no subject {topic}-value; register it, or declare the columns")
    declare = f"declare them, as in CREATE {kind.upper()} {quote(topic)} (id BIGINT, name VARCHAR)"
    if not values:
        raise SqlError(f"topic {topic} has no values and no schema to infer its columns from; {declare}")

    objects = [document for document in map(_parsed, values) if isinstance(document, dict)]
    if value_format == "delimited":
        raise SqlError(f"the delimited format does not name the columns of topic {topic}; {declare}")
    if value_format != "kafka" and 2 * len(objects) >= len(values):
        if (relation := _from_connect(topic, kind, wanted, sample, warn)) is not None:
            return relation
        fields = _fields([payload for _, payload in map(connect.unwrapped, objects) if isinstance(payload, dict)])
        if 0 < len(fields) <= _COLUMNS_MAX:
            columns = [Column(name, type_of(found, 1)) for name, found in fields.items()]
            if kind == "table" and (key := _key_schema(connection, topic, sample)) is not None:
                keys, pairs = _key_columns(connection, topic, key), _pairs(connection, topic, "json", sample)
                return _sampled(_keyed(topic, kind, keys, columns, pairs, FORMATS[key.type], "json"))
            return _sampled(_relation(topic, kind, columns, "json"))
        type = "JSON"
    else:
        type = "VARCHAR" if all(map(_is_text, values)) else "BLOB"
    if value_format == "json":
        raise SqlError(f"the values of topic {topic} are not JSON objects that columns can be inferred from; {declare}")
    return _relation(topic, kind, [Column("value", type)], "kafka")


def _sampled(relation: Relation) -> Relation:
    return dataclasses.replace(relation, inferred=("value",))


def ksqldb_key(connection: Any, topic: str, format: Format) -> tuple[Column, ...]:
    """The key columns that ksqlDB infers from the registry: the fields of a Protobuf message, or else ROWKEY."""
    if (schema := latest_schema(connection, f"{topic}-key")) is None:
        raise SqlError(
            f"the schema registry has no subject {topic}-key; register it, declare the key's columns, or set "
            "key_format = 'kafka'"
        )
    if FORMATS[schema.type] != format:
        raise SqlError(f"the subject {topic}-key is not {format}; set key_format = '{FORMATS[schema.type]}'")
    if format == "protobuf":
        return tuple(schema_columns(connection, topic, "key"))
    return (Column("ROWKEY", schema_columns(connection, topic, "key", is_bare=True)[0].type),)


def widened(relation: Relation, values: Iterable[bytes], reader: Any = None) -> Relation:
    """A relation that was inferred from JSON, with wider numbers if these values need them.

    A running query has kept or written numbers that nobody can check anymore, so it only gets types that hold any of
    them. `reader` is the connection of a query that will read all records again, and so may change from or to DOUBLE.
    """

    def holding(values: list[bytes]) -> Relation:
        documents = [*map(_parsed, values)]
        columns = _holding_fields(relation.columns, documents, rereads=reader is not None)
        for schema, _ in itertools.groupby(connect.unwrapped(document)[0] for document in documents):
            given = dict(connect.columns_of(schema)) | dict(connect.columns_of(connect.row_of(schema)))
            wider = {name: given[name] for name, old in columns if name in given and widens(old, given[name])}
            columns = tuple(Column(name, wider.get(name, old)) for name, old in columns)
        return dataclasses.replace(relation, columns=columns)

    values = list(values)
    if (found := holding(values)) == relation or reader is None:
        return found
    # The types are widened for a new sample, too, because each restart of the read is costly.
    return holding(values + [value for value, _ in _sample(reader, relation.topic)])


def _holding_fields(columns: Sequence[Column], values: list[Any], *, rereads: bool) -> tuple[Column, ...]:
    objects = [{name.lower(): member for name, member in it.items()} for it in values if isinstance(it, dict)]
    return tuple(
        Column(name, _holding(type, [it.get(name.lower()) for it in objects], rereads=rereads))
        for name, type in columns
    )


def _holding(old: str, values: list[Any], *, rereads: bool) -> str:
    kind, parts, _ = shape(old)
    if kind == "LIST":
        items = [item for value in values if isinstance(value, list) for item in value]
        return _holding(parts[0].type, items, rereads=rereads) + "[]"
    if kind == "STRUCT":
        return _struct(_holding_fields(parts, values, rereads=rereads))
    numbers = [value for value in values if type(value) in (int, decimal.Decimal)]
    if rereads and old == "BIGINT" and type_of(numbers, 0) == "DOUBLE":
        return "DOUBLE"
    if rereads and old == "DOUBLE" and not all(map(is_double, numbers)):
        # The 0.5 keeps the type fractional, because the column has had a fraction.
        new = _exact_type([*numbers, decimal.Decimal("0.5")])
        return old if new == "JSON" else new
    numbers = [number for number in numbers if rereads or _places(number) <= _WIDENED_SCALE_MAX]
    return new if numbers and follows(old, new := _exact_type(numbers)) else old


def _struct(fields: Iterable[tuple[str, str]]) -> str:
    return str(duckdb.sqltype(f"STRUCT({', '.join(f'{quote(name)} {type}' for name, type in fields)})"))


def latest_schema(connection: Any, subject: str) -> Schema | None:
    """Returns None if there is no such subject, or no registry."""
    try:
        return connection.subject(subject).schema()  # type: ignore[no-any-return]
    except Error as error:
        if error.code not in (ErrorCode.RESOURCE_NOT_FOUND, ErrorCode.INVALID_STATE):
            raise
    return None


def _cleanup_policy(connection: Any, topic: str) -> str:
    [policy] = connection.admin.run(
        "describe_settings", {"kind": "topic", "name": topic, "settings": ["cleanup.policy"]}
    )
    return str(policy["value"])


def _sample(connection: Any, topic: str) -> _Sample:
    records = run_blocking(topic_client_of(connection.topic(topic, key="bytes")).read())
    starts, ends = records.starts, records.ends

    def some(starts: dict[int, int]) -> Iterator[tuple[bytes, Any]]:
        count = size = 0
        for record in itertools.islice(itertools.chain.from_iterable(records.read(starts)), _TOMBSTONES_MAX):
            if (value := record.value) is not None:
                yield value, record
                count, size = count + 1, size + len(value)
                if count == _SAMPLE_MAX or size >= _SAMPLE_SIZE_MAX:
                    return

    def last(count: int) -> _Sample:
        return [*some({partition: max(start, ends[partition] - count) for partition, start in starts.items()})]

    ending = last(max(1, _SAMPLE_MAX // len(starts)))
    is_cut = sum(len(value) for value, _ in ending) >= _SAMPLE_SIZE_MAX
    # The last three offsets are read, because a tombstone and a marker may follow the newest value.
    return [*some(starts), *ending, *(last(3) if is_cut else ())]


def _is_framed(record: Any) -> bool:
    """Whether its value may name a schema."""
    return record.value[:1] in (b"\0", b"\1") or any(name == "__value_schema_id" for name, _ in record.headers)


def schema_columns(connection: Any, topic: str, what: str, *, is_bare: bool = False) -> list[Column]:
    """The fields in the latest schema of the "key" or the "value". It is one column if it `is_bare` or no record."""
    empty = connection.topic(topic, **{what: "registry"}).read(end="earliest")
    with duckdb.connect() as db:
        type = db.from_arrow(empty).select(quote(what)).types[0]
        is_record = type.id == "struct" and not is_bare
        children: Any = type.children if is_record else [("rowkey" if what == "key" else what, type)]
        return [Column(name, concrete(str(type))) for name, type in children]


def _key_schema(connection: Any, topic: str, sample: _Sample) -> Schema | None:
    """Asks the registry only if all keys begin with a schema's id. A BIGINT may begin with five zeros instead."""
    keys = [record.key for _, record in sample if record.key is not None]
    have_ids = keys and all(len(key) > 5 and key[0] == 0 and any(key[1:5]) for key in keys)
    return latest_schema(connection, f"{topic}-key") if have_ids else None


def sampled_key_schema(connection: Any, topic: str) -> Schema | None:
    """The schema that the keys refer to. Returns None if the topic is missing, or if the user may not read it."""
    try:
        return _key_schema(connection, topic, _sample(connection, topic))
    except Error as error:
        if error.code not in (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.TOPIC_AUTHORIZATION_FAILED):
            raise
    return None


def _key_columns(connection: Any, topic: str, schema: Schema) -> list[Column]:
    described = connect.from_avro(schema) if connect.is_debezium(schema) else None
    return connect.columns_of(described) or schema_columns(connection, topic, "key")


def _pairs(connection: Any, topic: str, value_format: Format, sample: _Sample) -> Iterator[tuple[Any, Any]]:
    """The decoded keys and values of some records whose keys have a schema."""
    serdes = topic_client_of(connection.topic(topic, key="registry", value="registry")).serdes

    def decode(serde: Any, data: bytes, record: Any) -> Any:
        return serde.decode(data, serde.header_in(record.headers))

    for value, record in sample[:_PAIRS_MAX]:
        # A record that cannot be decoded is skipped here. A query will report it as bad.
        with contextlib.suppress(ValueError):
            key = decode(serdes.typed_key, record.key or b"", record)
            yield key, _parsed(value) if value_format == "json" else decode(serdes.typed_value, value, record)


def _from_registry(connection: Any, topic: str, kind: Kind, wanted: Kind | None, sample: _Sample) -> Relation | None:
    value, key = latest_schema(connection, f"{topic}-value"), latest_schema(connection, f"{topic}-key")
    if value is None:
        return None
    keys, values, row = _key_columns(connection, topic, key) if key is not None else [], [], None
    if connect.is_debezium(value):
        schema = connect.from_avro(value)
        row = connect.row_of(schema)
        has_keys = key is not None or any(record.key is not None for _, record in sample)
        key_schema = connect.from_avro(key) if key is not None and connect.is_debezium(key) else None
        if has_keys and (row or connect.is_unwrapped_row(key_schema, schema)):
            kind = wanted or "table"
        values = connect.columns_of(row if row and kind == "table" else schema)
    values = values or schema_columns(connection, topic, "value")
    pairs = _pairs(connection, topic, FORMATS[value.type], [] if row else sample)
    return _keyed(topic, kind, keys, values, pairs, FORMATS[(key or value).type], FORMATS[value.type])


def _from_connect(
    topic: str, kind: Kind, wanted: Kind | None, sample: _Sample, warn: Callable[[str], None]
) -> Relation | None:
    """Returns None unless the newest record has a schema of Connect, or an envelope of Debezium."""
    newest = max((record for _, record in sample), key=lambda record: (record.timestamp_ms, record.offset))
    schema, payload = connect.unwrapped(_parsed(newest.value))
    if schema is None and not connect.is_envelope(payload):
        return None
    documents = [connect.unwrapped(_parsed(value)) for value, _ in sample]
    key_documents = [connect.unwrapped(_parsed(record.key or b"")) for _, record in sample]
    key_schema = connect.unwrapped(_parsed(newest.key or b""))[0] or next((it for it, _ in key_documents if it), None)
    is_change = connect.is_envelope(payload)
    has_keys = any(record.key is not None for _, record in sample)
    if has_keys and (is_change or connect.is_unwrapped_row(key_schema, schema)):
        kind = wanted or "table"

    opens = is_change and kind == "table"
    if schema is None:
        warn(
            f"the records of topic {topic} have no schema, so times are numbers and decimals may be Base64; declare "
            "the columns to accept that, or set schemas.enable=true for Connect's converters"
        )
        changes = [payload for _, payload in documents if connect.is_envelope(payload)]
        values = _inferred([change.get("after") or change.get("before") for change in changes] if opens else changes)
    elif connect.fields_of(schema):
        schemas = [connect.row_of(it) if opens else it for it in (schema, *(it for it, _ in documents))]
        values = connect.columns_of(schemas[0])
        if added := connect.added_with_default(schemas[0], schemas[1:]):
            warn(
                f"the older records of topic {topic} lack the column {added}, so it is NULL there, although the "
                "database may have filled in its default; a new snapshot sends those values"
            )
    else:
        return _relation(topic, kind, [Column("value", connect.type_of(schema))], "json", wraps=False)
    if not 0 < len(values) <= _COLUMNS_MAX:
        return None
    keys = connect.columns_of(key_schema) or _inferred([key for _, key in key_documents])
    pairs = [(key, value) for (_, key), (_, value) in zip(key_documents, documents) if not is_change]
    relation = _keyed(topic, kind, keys[:_COLUMNS_MAX], values, pairs, "json", "json")
    return _sampled(relation) if schema is None else relation


def _inferred(documents: Sequence[Any]) -> list[Column]:
    fields = _fields([document for document in documents if isinstance(document, dict)])
    return [Column(name, type_of(found, 1)) for name, found in fields.items()]


def _keyed(
    topic: str,
    kind: Kind,
    keys: list[Column],
    values: list[Column],
    pairs: Iterable[tuple[Any, Any]],
    key_format: Format,
    value_format: Format,
) -> Relation:
    """A table always gets its key columns, since equal keys differ in their bytes when their schemas do.

    A field that the key and the value both have is one column, unless they differ in one of the `pairs`.
    """
    taken = {*INTERNAL_COLUMNS, "rowtime", *(name.lower() for name, _ in values)}
    if kind == "table":
        values = [column for column in values if column.name != "__deleted"]
    if not keys or (kind == "stream" and any(name.lower() in taken for name, _ in keys)):
        return _relation(topic, kind, values, value_format)
    shared = {key.name: key for key in keys if key.name in dict(values)}
    for key, value in pairs if shared else ():
        if isinstance(key, dict) and isinstance(value, dict):
            shared = {name: column for name, column in shared.items() if key.get(name) == value.get(name)}
    first = [key for key in keys if key.name.lower() not in taken]
    # These key columns have the name of a different value column, so their names get a number.
    last = [key for key in keys if key not in first and key.name not in shared]
    fields = [*first, *(shared.get(column.name, column) for column in values), *last]
    relation = _relation(topic, kind, fields, value_format, key_format=key_format)
    names = tuple(column.name for column, field in zip(relation.columns, fields) if any(field is key for key in keys))
    return dataclasses.replace(relation, key=names)


def _relation(topic: str, kind: Kind, fields: Sequence[Column], format: Format, **more: Any) -> Relation:
    """A field gets a number after its name if DuckDB or a query could not distinguish it from another column."""
    columns, renamed, taken = [], [], {"", *INTERNAL_COLUMNS}
    for name, type in fields:
        if name.lower() in taken or (name.lower() == "rowtime" and type != "TIMESTAMP"):
            used = taken | {field.name.lower() for field in fields}
            name = next(f"{name}_{n}" for n in itertools.count(1) if f"{name}_{n}".lower() not in used)
            renamed.append(name)
        taken.add(name.lower())
        columns.append(Column(name, type))
    return Relation(topic, kind, topic, tuple(columns), value_format=format, renamed=tuple(renamed), **more)


def _parsed(value: bytes) -> Any:
    try:
        return json.loads(value.decode(), parse_float=decimal.Decimal)
    except ValueError, ArithmeticError, RecursionError:
        return None


def _is_text(value: bytes) -> bool:
    return b"\0" not in value and value.decode(errors="ignore").encode() == value


def _fields(objects: Sequence[dict[str, Any]]) -> dict[str, list[Any]]:
    """The values of each field. Names that differ in case are one field, unless an object has both."""
    apart = {name.lower() for document in objects for name in _twins(document)}
    spellings: dict[str, str] = {}
    fields: dict[str, list[Any]] = {}
    for name, value in itertools.chain.from_iterable(document.items() for document in objects):
        # SQL cannot name a field that contains a NUL or a lone surrogate.
        if not re.search("[\0\ud800-\udfff]", name):
            fields.setdefault(name if name.lower() in apart else spellings.setdefault(name.lower(), name), []).append(
                value
            )
    return fields


def _twins(names: dict[str, Any]) -> list[str]:
    first: dict[str, str] = {}
    return [name for name in names if first.setdefault(name.lower(), name) != name]


def type_of(found: Sequence[Any], depth: int) -> str:
    """The type that holds all these values as they are. JSON holds any."""
    values = [value for value in found if value is not None]
    kinds = {type(value) for value in values}
    if kinds == {bool}:
        return "BOOLEAN"
    if kinds & {float, decimal.Decimal} and all(map(is_double, values)):
        return "DOUBLE"
    if kinds and kinds <= {int, decimal.Decimal}:
        return _exact_type(values)
    if kinds == {str}:
        times = {_time_type(value) for value in values}
        if "VARCHAR" in times or ("DATE" in times and len(times) > 1):
            return "VARCHAR"
        # The maximum is TIMESTAMP_NS if any value needs nanoseconds.
        return max(times)
    if kinds == {list} and depth < DEPTH_MAX:
        return type_of([item for value in values for item in value], depth + 1) + "[]"
    if kinds == {dict} and depth < DEPTH_MAX:
        fields = _fields(values)
        if 0 < len(fields) <= _FIELDS_MAX and "" not in fields and not _twins(fields):
            return _struct((name, type_of(found, depth + 1)) for name, found in fields.items())
    return "JSON"


def _exact_type(numbers: Sequence[int | decimal.Decimal]) -> str:
    integers = [number for number in numbers if isinstance(number, int)]
    if len(integers) == len(numbers):
        bits = max((number if number >= 0 else ~number).bit_length() for number in integers)
        return "BIGINT" if bits < 64 else "HUGEINT" if bits < 128 else "JSON"
    places = max(map(_places, numbers))
    whole = max(0, *(decimal.Decimal(number).adjusted() + 1 for number in numbers))
    return f"DECIMAL(38,{places})" if whole + places <= 38 else "JSON"


def _places(number: int | decimal.Decimal) -> int:
    return max(0, -int(decimal.Decimal(number).as_tuple().exponent))


def is_double(value: Any) -> bool:
    if type(value) is int:
        return value.bit_length() < 1024 and float(value) == value
    if type(value) is decimal.Decimal:
        # A decimal counts if it could be a printed DOUBLE, in its shortest form or with 17 digits.
        number = float(str(value))
        return value in (decimal.Decimal(repr(number)), decimal.Decimal(f"{number:.17g}"))
    return type(value) is float or value in ("NaN", "Infinity", "-Infinity")


def _time_type(text: str) -> str:
    if not (found := _TIME.fullmatch(text)):
        return "VARCHAR"
    try:
        year = datetime.datetime.fromisoformat(text).year
    except ValueError:
        return "VARCHAR"
    if len((found[2] or "").rstrip("0")) > 6:
        return "TIMESTAMP_NS" if 1678 <= year <= 2261 else "VARCHAR"
    return "TIMESTAMP" if found[1] else "DATE"
