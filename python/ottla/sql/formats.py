"""The SQL that turns records into rows, and rows into records."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from ottla._error_codes import ErrorCode
from ottla._schema import Schema
from ottla.errors import Error, SqlError
from ottla.sql import avro, json_values
from ottla.sql.database import literal, quote
from ottla.sql.discovery import FORMATS, discover, latest_schema, schema_columns
from ottla.sql.json_values import Form
from ottla.sql.model import INTERNAL_COLUMNS, KEY_BYTES, Column, Relation

if TYPE_CHECKING:
    from ottla._topic import Topic

__all__ = ["Codec", "check", "decode", "discover", "encode"]

_NULL = r"'\x00null'::BLOB"  # NULL in the format kafka. A value that begins with these bytes gets them once more.
_NUMBER_SIZES = {"INTEGER": 4, "BIGINT": 8, "FLOAT": 4, "DOUBLE": 8}
_REASON_MAX = 300  # characters; a reason ends with the wrong value
_TYPE_SHOWN_MAX = 100
_VERSIONS_MAX = 100  # the newest versions of an Avro subject, whose fields are read


def _parts(relation: Relation, what: str) -> list[Column]:
    """The columns that are read from the "key" or from the "value" of a record."""
    types = dict(relation.columns)
    if what == "key":
        return [Column(name, types[name]) for name in relation.key]
    return [column for column in relation.columns if column.name not in relation.key]


def _field(relation: Relation, name: str) -> str:
    return name.rpartition("_")[0] if name in relation.renamed else name


def _is_typed(relation: Relation, what: str) -> bool:
    if what == "key":
        return bool(relation.key) and relation.key_format not in ("json", "kafka")
    return relation.value_format not in ("json", "kafka")


def _has_bare_key(relation: Relation) -> bool:
    """Whether the key is in the format kafka. A column of the type JSON is its own text in both formats."""
    types = [type for _, type in _parts(relation, "key")]
    return len(types) == 1 and (relation.key_format == "kafka" or (relation.key_format, *types) == ("json", "JSON"))


def check(relation: Relation, *, writes: bool = True) -> None:
    """Raises SqlError if the formats of the relation cannot hold its columns."""
    count = len(_parts(relation, "value"))
    if relation.value_format == "kafka" and count != 1:
        raise SqlError(f"the value format kafka holds one column, but {relation.name} has {count}; use 'json'")
    for name, type in relation.columns:
        if name.lower() in INTERNAL_COLUMNS:
            raise SqlError(f"the name {name} is reserved; give that column of {relation.name} another")
        try:
            json_values.write(type, "x", "json")
        except SqlError as error:
            raise SqlError(f"column {name}: {error.reason}") from None
    if writes:  # the struct of a union is read with names that no field may have
        _avro_schemas(relation)


class _Decoding:
    """A SELECT in layers, so that each expression is computed once, and the reasons why a record is bad."""

    def __init__(self, relation: Relation) -> None:
        self.relation = relation
        self.layers: list[list[str]] = []
        self.problems: list[tuple[str, str]] = []  # a condition and its reason; the first that holds counts
        self.values: dict[str, str] = {}  # by the name of the column

    def let(self, layer: int, expression: str) -> str:
        self.layers += [[] for _ in range(len(self.layers), layer + 1)]
        name = f"_{layer}_{len(self.layers[layer])}"
        self.layers[layer].append(f"{expression} AS {name}")
        return name

    def add(self, what: str, columns: Sequence[Column]) -> None:
        """Reads these columns from the "key" or from the "value"."""
        relation, data, every = self.relation, quote(what), _parts(self.relation, what)
        form: Form = "key" if what == "key" else "json"
        if _is_typed(relation, what):
            text = f"to_json(decoded_{what})::VARCHAR"
            if len(every) == 1:  # its schema may be no record
                bare = json_values.write_object([(_field(relation, every[0].name), text)])
                is_bare = f"typeof(decoded_{what}) NOT LIKE 'STRUCT%)' AND {data} IS NOT NULL"
                text = f"CASE WHEN {is_bare} THEN {bare} ELSE {text} END"
            self.object(
                what, self.let(0, f"CASE WHEN {data} IS NOT NULL THEN coalesce({text}, 'null') END"), columns, "typed"
            )
        elif _has_bare_key(relation) if what == "key" else relation.value_format == "kafka":
            for column in columns:
                self.kafka(what, column, form)
        elif what == "key" and len(every) == 1:
            text = self.let(1, json_values.whole(self.let(0, f"try(decode({data}))"), every[0].type))
            self.problems.append((f"{text} IS NULL AND {data} IS NOT NULL", "'the key is not JSON'"))
            self.field(every[0], text, form)
        else:
            self.object(what, self.let(0, f"try(decode({data}))"), columns, form)

    def field(self, column: Column, text: str, form: Form) -> None:
        reading = json_values.read(column.type, text, form)
        value = self.values[column.name] = self.let(5, reading.value)
        self.problems.append((reading.is_wrong(text, value), _reason(column, text)))

    def object(self, what: str, text: str, columns: Sequence[Column], form: Form) -> None:
        fields = [Column(_field(self.relation, name), type) for name, type in columns]
        found = self.let(1, f"try({json_values.members(text, fields)})")
        self.problems += [
            (
                f"{found} IS NULL AND {quote(what)} IS NOT NULL",
                f"CASE WHEN {text} IS NULL THEN 'the {what} is not UTF-8' ELSE 'the {what} is not JSON' END",
            ),
            (f"CASE WHEN {text} NOT LIKE '{{%' THEN json_type({text}) <> 'OBJECT' END", f"'the {what} is no object'"),
        ]
        exact = {_field(self.relation, name).lower() for name in self.relation.renamed}
        texts = json_values.any_case(
            text, found, fields, lambda layer, expression: self.let(2 + layer, expression), exact
        )
        for column, field_text in zip(columns, texts):
            if what == "key":  # or keys that differ would become the same
                self.problems.append(
                    (f'{field_text} IS NULL AND "key" IS NOT NULL', literal(f"the key lacks {column.name}"))
                )
            self.field(column, field_text, form)

    def kafka(self, what: str, column: Column, form: Form) -> None:
        data, type, hint = self.let(0, _unescaped(quote(what))), column.type, ""
        if type == "BLOB":
            value = data
        elif type in _NUMBER_SIZES:
            # Nobody can tell the text "12345678" from a number of eight bytes. `_write_kafka` puts a zero before those.
            forms = [
                f"WHEN octet_length({data}) = {size} AND NOT {_is_numeral(data)} "
                f"THEN try_cast({data}::BIT::{sent} AS {type}) "
                f"WHEN octet_length({data}) = {size + 1} AND {data}[1:1] = '\\x00'::BLOB "
                f"AND {_is_numeral(f'{data}[2:]')} THEN try_cast({data}[2:]::BIT::{sent} AS {type})"
                for sent, size in _NUMBER_SIZES.items()
                if sent == type or (type, sent) == ("INTEGER", "BIGINT")
            ]
            value, hint = f"CASE {' '.join(forms)} END", f" as {_NUMBER_SIZES[type]} bytes, big-endian"
            hint += " (key_format = 'json' reads digits)" if what == "key" else ""
        else:
            text = self.let(1, f"try(decode({data}))")
            is_text = type in ("VARCHAR", "JSON")
            value = f"try_cast({text} AS {type})" if is_text else json_values.read_unquoted(type, text, form)
        value = self.values[column.name] = self.let(5, value)
        reason = _reason(Column(column.name, type + hint), f"{data}::VARCHAR")
        self.problems.append((f"{value} IS NULL AND {data} IS NOT NULL", reason))


def _reason(column: Column, text: str) -> str:
    type = column.type if len(column.type) <= _TYPE_SHOWN_MAX else column.type[:_TYPE_SHOWN_MAX] + "..."
    return f"{literal(f'{column.name}: expects {type}, not ')} || {text}"


def _is_numeral(data: str) -> str:
    return f"regexp_full_match({data}::VARCHAR, '[-+]?[0-9]+([.][0-9]+)?')"


def _unescaped(data: str) -> str:
    return (
        f"CASE WHEN {data} = {_NULL} THEN NULL WHEN {data}[1:10] = {_NULL} || {_NULL} THEN {data}[6:] ELSE {data} END"
    )


def decode(relation: Relation, columns: Sequence[str], raw: str) -> str:
    """A SELECT with a row for each record in `raw`, which `Codec.prepare` gave. It raises for no record.

    Its columns are `_partition`, `_offset`, `_timestamp`, `_deleted` (a table's tombstone), `_problem` (why the record
    is bad, or NULL), and then `columns`. Those may be pseudocolumns and KEY_BYTES. No other column is checked.
    """
    check(relation, writes=False)
    decoding, is_table = _Decoding(relation), relation.kind == "table"
    sets_time = "rowtime" in columns and relation.event_time == "rowtime"
    timed = [column for column in relation.columns if sets_time and column.name == relation.timestamp]
    required = "key" if is_table else "value"
    decoding.problems.append((f'"{required}" IS NULL', f"'the record has no {required}'"))
    if _is_typed(relation, "key") or _is_typed(relation, "value"):
        decoding.problems.append(("problem IS NOT NULL", "problem"))
    for what in ("key", "value"):
        needed = [column for column in _parts(relation, what) if column.name in columns or column in timed]
        if needed or what == "value":
            decoding.add(what, needed)

    time = 'make_timestamp(nullif(epoch_us("timestamp"), -1000))'  # a record without a timestamp has -1 ms
    key = _unescaped('"key"')
    found = {
        KEY_BYTES: '"key"',
        "rowkey": f'CASE WHEN encode(decode("key", \'replace\')) = "key" THEN decode({key}) ELSE "key"::VARCHAR END',
        "rowtime": time,
        "rowpartition": '"partition"',
        "rowoffset": '"offset"',
        "headers": "list_transform(headers, lambda one: {'key': one.name, 'value': one.value})",
    }
    for name, type in timed:
        value = decoding.values[name]
        event_time = decoding.let(6, _time_of(type, value))
        reason = _reason(Column(name, "a time"), f"{value}::VARCHAR")
        decoding.problems.append((f"{event_time} IS NULL AND {value} IS NOT NULL", reason))
        found["rowtime"] = f'CASE WHEN "value" IS NULL THEN coalesce({event_time}, {time}) ELSE {event_time} END'
    found.update(decoding.values)

    for layer in filter(None, decoding.layers):
        raw = f"(SELECT *, {', '.join(layer)} FROM {raw})"
    problem = " ".join(f"WHEN {condition} THEN {reason}" for condition, reason in decoding.problems)
    selected = [
        f'"partition" AS _partition, "offset" AS _offset, {time} AS _timestamp',
        '"value" IS NULL AS _deleted' if is_table else "false AS _deleted",
        f"left(CASE {problem} END, {_REASON_MAX}) AS _problem",
        *(f"{found[name]} AS {quote(name)}" for name in columns),
    ]
    return f"SELECT {', '.join(selected)} FROM {raw}"


def _time_of(type: str, value: str) -> str:
    """A number is milliseconds since 1970."""
    if json_values.is_integer(type):
        return f"try(epoch_ms({value}::BIGINT))"
    if type.startswith(("DOUBLE", "FLOAT", "DECIMAL")):
        return f"try(make_timestamp(({value}::DOUBLE * 1000)::BIGINT))"
    return json_values.read_unquoted("TIMESTAMP", f"{value}::VARCHAR", "json")


def _write_kafka(type: str, value: str, form: Form) -> str:
    if type in _NUMBER_SIZES:
        data = f"{json_values.normal(type, value) if form == 'key' else value}::BIT::BLOB"
        return f"coalesce(CASE WHEN {_is_numeral(data)} THEN '\\x00'::BLOB || {data} ELSE {data} END, {_NULL})"
    if type not in ("BLOB", "VARCHAR", "JSON"):
        text = json_values.write(type, value, form)
        value = f"CASE WHEN starts_with({text}, '\"') THEN json_extract_string({text}, '$') ELSE {text} END"
    data = f"({value})" if type == "BLOB" else f"encode(({value})::VARCHAR)"
    return f"CASE WHEN {data}[1:5] = {_NULL} THEN {_NULL} || {data} ELSE coalesce({data}, {_NULL}) END"


def _write_key(relation: Relation) -> str:
    parts = [
        (*column, f"struct_extract_at(_key, {at})::{column.type}")
        for at, column in enumerate(_parts(relation, "key"), 1)
    ]
    if not parts:
        return "encode(to_json(_key)::VARCHAR)"
    if _has_bare_key(relation):
        return _write_kafka(*parts[0][1:], "key")
    texts = [(name, json_values.write(type, value, "key")) for name, type, value in parts]
    if _is_typed(relation, "key"):
        return json_values.write_object(texts)
    return (
        f"encode({json_values.write_object(texts)})" if len(parts) > 1 else f"encode(coalesce({texts[0][1]}, 'null'))"
    )


def encode(relation: Relation, rows: str, *, keyed: bool) -> str:
    """A SELECT with the key, value, timestamp and partition of a record for each row, for `Codec.send`.

    `rows` has the relation's columns, `_key`, `_deleted`, `_timestamp` and `_partition`. With `keyed`, `_key` is a
    struct of the key's parts. Otherwise it is the key's bytes. The SELECT raises for a row that it cannot write.
    """
    check(relation)
    if relation.value_format == "kafka":
        name, type = _parts(relation, "value")[0]
        value = _write_kafka(type, quote(name), "json")
    else:  # with the key's columns, so that a reader needs no declaration
        form: Form = "typed" if _is_typed(relation, "value") else "json"
        value = json_values.write_object(
            [(_field(relation, name), json_values.write(type, quote(name), form)) for name, type in relation.columns]
        )
        value = value if form == "typed" else f"encode({value})"  # a schema encodes a text
    time, first = "_timestamp::TIMESTAMP", "TIMESTAMP '1970-01-01'"
    # A record's timestamp cannot be negative. That loses nothing if a column has the event time.
    beyond = first if relation.timestamp else f"error('a record cannot have the timestamp ' || {time})"
    return (
        f'SELECT {_write_key(relation) if keyed else "_key::BLOB"} AS "key", '
        f'CASE WHEN NOT _deleted THEN {value} END AS "value", '
        f'CASE WHEN {time} < {first} OR isinf({time}) THEN {beyond} ELSE {time} END AS "timestamp", '
        f'_partition::INTEGER AS "partition" FROM {rows}'
    )


def _avro_schemas(relation: Relation) -> dict[str, Any]:
    """The schemas that the columns give to the "key" and the "value", if their format is Avro."""
    schemas = {}
    if relation.key and relation.key_format == "avro":
        schemas["key"] = avro.schema("Key", _parts(relation, "key"))
    if relation.value_format == "avro":
        schemas["value"] = avro.schema("Row", [Column(_field(relation, name), type) for name, type in relation.columns])
    return schemas


def _is_own(schema: Schema) -> bool:
    return json.dumps(avro.NAMESPACE) in schema.text


class Codec:
    """What reading and writing a relation need besides SQL: the schemas of the registry's formats."""

    def __init__(self, connection: Any, relation: Relation) -> None:
        self._connection = connection
        self._relation = relation
        self._serdes = {what: "registry" if _is_typed(relation, what) else "bytes" for what in ("key", "value")}
        self._read: Topic[Any, Any] | None = None
        self._written: Topic[Any, Any] | None = None
        self._readers: dict[str, Any] = dict(self._serdes)
        self._latest: dict[str, Schema] = {}  # the versions that `_read` was made for
        self._followed = [what for what in ("key", "value") if _is_typed(relation, what)]

    def prepare(self, records: Any) -> Any:
        """The table that `decode` reads."""
        relation = self._relation
        if "registry" not in self._serdes.values():
            return records
        for what in list(self._followed):  # these records may have a newer schema
            latest = latest_schema(self._connection, f"{relation.topic}-{what}")
            if latest is not None and latest != self._latest.get(what):
                self._readers[what] = self._reader(what, latest)
                self._latest[what], self._read = latest, None
        if self._read is None:
            self._read = self._connection.topic(relation.topic, **self._readers)
        return records.decoded(self._read)

    def _reader(self, what: str, latest: Schema) -> Schema | str:
        relation = self._relation
        fields = [Column(_field(relation, name), type) for name, type in _parts(relation, what)]
        if latest.type == "AVRO":
            subject = self._connection.subject(f"{relation.topic}-{what}")
            older = [
                subject.schema(version) for version in subject.versions()[-_VERSIONS_MAX:] if version < latest.version
            ]
            return avro.reader([latest, *(schema for schema in reversed(older) if schema.type == "AVRO")], fields)
        found = {name.lower(): type for name, type in schema_columns(self._connection, relation.topic, what)}
        types = [(type, found.get(name.lower())) for name, type in fields]
        if not any(has is None or ("STRUCT" in type and has != type) for type, has in types):
            self._followed.remove(what)  # a later version may only lack columns
        return "registry"

    def check_subjects(self) -> None:
        """Raises SqlError if the registry's subjects would not let `send` write. It changes nothing."""
        relation, own = self._relation, _avro_schemas(self._relation)
        for what, format in (("key", relation.key_format), ("value", relation.value_format)):
            if not _is_typed(relation, what):
                continue
            subject = self._connection.subject(f"{relation.topic}-{what}")
            try:
                found = subject.schema()
            except Error as error:
                if error.code != ErrorCode.RESOURCE_NOT_FOUND:
                    raise
                if what in own:
                    continue
                raise SqlError(
                    f"the format {format} needs a schema in the subject {subject.name}; register one, or use 'avro'"
                ) from None
            if FORMATS[found.type] != format:
                reasons = [f"its format is {FORMATS[found.type]}, not {format}"]
            elif what in own and _is_own(found):
                reasons = subject.check(Schema(own[what]))
            elif format != "json_sr":  # which may allow any field
                described = json.loads(self._connection._registry.codec(subject.name, found).describe(None))[0]
                fields = {child.get("name") for child in described.get("children", ())}
                names = relation.key if what == "key" else [_field(relation, name) for name, _ in relation.columns]
                if format == "protobuf":  # it also takes the JSON name myId for my_id
                    plain = {str(field).replace("_", "").lower() for field in fields}
                    fields.update(name for name in names if name.lower() in plain)
                is_union = found.text.lstrip().startswith("[")  # its branch depends on the row
                reasons = [f"it has no field {name}" for name in names if name not in fields and not is_union]
            else:
                reasons = []
            if reasons:
                raise SqlError(
                    f"the columns of {relation.name} do not fit the subject {subject.name}: {reasons[0]}. Change the "
                    "columns, or choose another kafka_topic. If no record needs the subject any more, as after DROP "
                    f"with DELETE TOPIC, delete it in the registry: kafka.subject({subject.name!r}).delete()"
                )

    def send(self, out: Any, table: Any) -> int:
        """Sends what `encode` selected, in the transaction `out` if there is one, and returns the count.

        A subject that somebody else has made keeps its schema. Otherwise Avro gets the schema of the columns.
        """
        if self._written is None:
            serdes: dict[str, Any] = dict(self._serdes)
            for what, schema in _avro_schemas(self._relation).items():
                found = latest_schema(self._connection, f"{self._relation.topic}-{what}")
                if found is None or _is_own(found):
                    serdes[what] = Schema(schema)
            self._written = self._connection.topic(self._relation.topic, **serdes)
        return int(self._written.send_arrow(table) if out is None else out.send_arrow(self._written, table))
