"""What the formats hold, the SQL that turns rows into records, and their schemas. decoding.py reads records."""

from __future__ import annotations

import dataclasses
import functools
import json
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ottla._client.api import client_of
from ottla._common.error_codes import ErrorCode
from ottla._serialization.registry import Registry
from ottla._serialization.schema import Schema
from ottla._serialization.typed import TypedSerde
from ottla.errors import Error, SqlError
from ottla.sql.database import Connection, for_types, literal, quote
from ottla.sql.model import INTERNAL_COLUMNS, REGISTRY_FORMATS, Column, Format, Relation
from ottla.sql.serialization import avro, connect, json_schema, json_values, legacy, protobuf
from ottla.sql.serialization.compatibility import needs_new_group, register_in_new_group
from ottla.sql.serialization.discovery import FORMATS, latest_schema, sampled_key_schema, schema_columns
from ottla.sql.serialization.json_values import Form

if TYPE_CHECKING:
    from ottla._client.topic import Topic

# The format kafka writes NULL as these bytes. A value that begins with them is escaped by repeating them.
NULL = r"'\x00null'::BLOB"
NUMBER_SIZES = {"INTEGER": 4, "BIGINT": 8, "FLOAT": 4, "DOUBLE": 8}
# Fields are read from at most this many of the newest versions of an Avro subject.
_VERSIONS_MAX = 100


def parts_of(relation: Relation, what: str) -> list[Column]:
    """The columns that the format of the "key" or of the "value" reads."""
    types = dict(relation.columns)
    if what == "key":
        return [Column(name, types[name]) for name in relation.key[: None if relation.window is None else -2]]
    others = {*relation.key, *(name for name, *_ in relation.headers)}
    return [column for column in relation.columns if column.name not in others]


def written(relation: Relation, what: str) -> list[Column]:
    """An object also gets the columns of the key, so that its reader needs no declaration. In ksqlDB it does not."""
    own = parts_of(relation, what)
    repeats_key = what == "value" and relation.dialect != "ksqldb" and layout_of(relation, what) == "object"
    return (
        [column for column in relation.columns if column in own or column.name in relation.key] if repeats_key else own
    )


def field_name(relation: Relation, name: str) -> str:
    return name.rpartition("_")[0] if name in relation.renamed else name


def _format(relation: Relation, what: str) -> Format:
    return relation.key_format if what == "key" else relation.value_format


def delimiter_of(relation: Relation, what: str) -> str:
    return relation.key_delimiter if what == "key" else relation.value_delimiter


def is_typed(relation: Relation, what: str) -> bool:
    return _format(relation, what) in REGISTRY_FORMATS and (what == "value" or bool(relation.key))


def is_bare(relation: Relation, what: str) -> bool:
    """Whether it is one column without an object or a record around it."""
    if what == "value":
        return not relation.wraps
    is_wrapped = relation.key_format in (("protobuf",) if relation.dialect == "ksqldb" else REGISTRY_FORMATS)
    return len(parts_of(relation, what)) == 1 and not is_wrapped


def layout_of(relation: Relation, what: str) -> str:
    """One of "object", "json", "kafka" and "delimited". A key of the type JSON is its own text in two formats."""
    format, types = _format(relation, what), [type for _, type in parts_of(relation, what)]
    if format == "delimited":
        return format
    if len(types) == 1 and (format == "kafka" or (what, format, *types) == ("key", "json", "JSON")):
        return "kafka"
    return "json" if is_bare(relation, what) else "object"


def check(relation: Relation, *, writes: bool = True) -> None:
    """Raises SqlError if the formats of the relation cannot hold its columns."""
    name, count, keys = relation.name, len(parts_of(relation, "value")), len(parts_of(relation, "key"))
    if relation.value_format == "kafka" and count != 1:
        raise SqlError(f"the value format kafka holds one column, but {name} has {count}; use 'json'")
    if not relation.wraps and (count != 1 or relation.value_format == "protobuf"):
        raise SqlError(
            f"wrap_single_value = false needs one column besides the key, and a format other than Protobuf; {name} "
            f"has {count}"
        )
    if relation.value_format == "none" or (relation.key_format == "none" and (keys or relation.kind == "table")):
        raise SqlError(
            f"the format none is only for the key of a stream without key columns; choose another format for {name}"
        )
    if relation.dialect == "ksqldb" and relation.key_format == "kafka" and keys > 1:
        raise SqlError(f"the key format kafka holds one column, but {name} has {keys}; add WITH (key_format = 'json')")
    if relation.window is not None and is_typed(relation, "key"):
        raise SqlError(f"the windowed key of {name} needs the key_format 'kafka', 'json' or 'delimited'")
    for column, type in relation.columns:
        if column.lower() in INTERNAL_COLUMNS:
            raise SqlError(f"the name {column} is reserved; rename that column of {name}")
        try:
            json_values.write(type, "x", "json")
        except SqlError as error:
            raise SqlError(f"column {column}: {error.reason}") from None
    # Only a writer needs a valid schema. A union is read as a struct whose field names Avro would not allow.
    for what in ("key", "value") if writes else ():
        if is_typed(relation, what) and _format(relation, what) == "avro":
            _own_schema(relation, what, None)


def _unquoted(type: str, value: str, form: Form, is_ksqldb: bool) -> str:
    """The JSON of a value, without the quotes of a string."""
    if type in ("VARCHAR", "JSON"):
        return f"({value})::VARCHAR"
    text = json_values.write(type, value, form, is_ksqldb=is_ksqldb)
    return f"CASE WHEN starts_with({text}, '\"') THEN json_extract_string({text}, '$') ELSE {text} END"


def _write_kafka(relation: Relation, type: str, value: str, form: Form) -> str:
    is_ksqldb = relation.dialect == "ksqldb"
    if type in NUMBER_SIZES:
        data = f"{json_values.normal(type, value) if form == 'key' else value}::BIT::BLOB"
        data = legacy.escaped(data) if relation.is_legacy else data
        return data if is_ksqldb else f"coalesce({data}, {NULL})"
    data = f"({value})" if type == "BLOB" else f"encode({_unquoted(type, value, form, is_ksqldb)})"
    escaped = f"CASE WHEN {data}[1:5] = {NULL} THEN {NULL} || {data} ELSE coalesce({data}, {NULL}) END"
    return data if is_ksqldb else escaped


def _write(relation: Relation, what: str, values: dict[Column, str]) -> str:
    """The bytes of a key or a value, or the JSON text that its schema encodes."""
    layout, typed = layout_of(relation, what), is_typed(relation, what)
    is_ksqldb = relation.dialect == "ksqldb"
    form: Form = "key" if what == "key" else "typed" if typed else "json"
    if layout == "kafka":
        [(column, value)] = values.items()
        return _write_kafka(relation, column.type, value, form)
    if layout == "delimited":
        delimiter = delimiter_of(relation, what)
        special = literal(f'^$|["\\r\\n\\x{{{ord(delimiter):x}}}]')
        texts = [
            f"""CASE WHEN regexp_matches({text}, {special}) THEN '"' || replace({text}, '"', '""') || '"' """
            f"ELSE coalesce({text}, '') END"
            for text in (_unquoted(type, value, form, is_ksqldb) for (_, type), value in values.items())
        ]
        return f"encode(concat_ws({literal(delimiter)}, {', '.join(texts or [literal('')])}))"
    format = _format(relation, what)
    fields = [
        (field_name(relation, name), json_values.write(type, it, form, is_ksqldb=is_ksqldb, format=format))
        for (name, type), it in values.items()
    ]
    text = json_values.write_object(fields) if layout == "object" else fields[0][1]
    if layout == "json" and not is_ksqldb:
        # A NULL is written as JSON's null, because a record without a value would be a tombstone.
        text = f"coalesce({text}, 'null')"
    return text if typed else f"encode({text})"


def _write_key(relation: Relation, unnamed: Column | None) -> str:
    if unnamed and not relation.key and relation.key_format in ("kafka", "json"):
        relation = dataclasses.replace(relation, columns=(unnamed,), key=(unnamed.name,))
    parts = parts_of(relation, "key")
    if not parts:
        return "encode(to_json(_key)::VARCHAR)"
    key = _write(relation, "key", {it: f"struct_extract_at(_key, {at})::{it.type}" for at, it in enumerate(parts, 1)})
    if relation.dialect == "ksqldb" and len(parts) == 1:
        key = f"CASE WHEN struct_extract_at(_key, 1) NOTNULL THEN {key} END"
    if relation.window is not None:
        # As in Kafka Streams, the key ends with the window's start. For a session, the window's end comes before that.
        bounds = [len(parts) + 1] if relation.window else [len(parts) + 2, len(parts) + 1]
        key += "".join(f" || struct_extract_at(_key, {at})::BIGINT::BIT::BLOB" for at in bounds)
    return key


def encode(relation: Relation, rows: str, *, keyed: bool, unnamed: Column | None = None) -> str:
    """A SELECT with the key, value, timestamp and partition of a record for each row, for `Codec.send`.

    `rows` has the relation's columns, `_key`, `_deleted`, `_timestamp` and `_partition`. With `keyed`, `_key` is a
    struct of the key's parts. `unnamed` is its only part, if that is no column of the relation. Without `keyed`,
    `_key` is the key's bytes. The SELECT raises for a row that it cannot write.
    """
    check(relation)
    value = _write(relation, "value", {column: quote(column.name) for column in written(relation, "value")})
    time, first = "_timestamp::TIMESTAMP", "TIMESTAMP '1970-01-01'"
    # A record's timestamp cannot be negative. That loses nothing if a column has the event time.
    beyond = first if relation.timestamp else f"error('a record cannot have the timestamp ' || {time})"
    return (
        f'SELECT {_write_key(relation, unnamed) if keyed else "_key::BLOB"} AS "key", '
        f'CASE WHEN NOT _deleted THEN {value} END AS "value", '
        f'CASE WHEN {time} < {first} OR isinf({time}) THEN {beyond} ELSE {time} END AS "timestamp", '
        f'_partition::INTEGER AS "partition" FROM {rows}'
    )


def _own_schema(relation: Relation, what: str, latest: Schema | None) -> Schema:
    """The schema that the columns give to the "key" or the "value", as the version that follows `latest`."""
    name, format, dialect = "Key" if what == "key" else "Row", _format(relation, what), relation.dialect
    columns = [Column(field_name(relation, name), type) for name, type in written(relation, what)]
    old = latest.text if latest and FORMATS[latest.type] == format else None
    if format == "protobuf":
        return Schema(protobuf.schema(name, columns, dialect, old), "PROTOBUF")
    if format == "json_sr":
        return Schema(json_schema.schema(name, columns, dialect, old, is_bare=is_bare(relation, what)), "JSON")
    record = avro.schema(name, columns, dialect)
    return Schema(json.dumps(record["fields"][0]["type"] if is_bare(relation, what) else record))


def _is_own(schema: Schema) -> bool:
    return {"AVRO": avro.is_own, "PROTOBUF": protobuf.is_own, "JSON": json_schema.is_own}[schema.type](schema.text)


def _schema_of_record(what: str, versions: list[Schema], column: str | None) -> str:
    """SQL for Connect's schema of a key or a value, by the id before it. `column` holds the whole record."""
    cases = []
    for version in versions:
        schema = connect.for_decoder(connect.from_avro(version))
        schema = {"fields": [{"field": column, **schema}]} if column else schema
        text = json.dumps({"type": "struct", **schema}, separators=(",", ":"))
        cases.append(f"WHEN unhex('{_prefix(version).hex()}') THEN {literal(text)}")
    return f"CASE {quote(what)}[1:5] {' '.join(cases)} ELSE {literal(json.dumps(connect.UNKNOWN))} END"


class _WithSchemas:
    """Records with `decoded_key_schema` or `decoded_value_schema`. As columns, these survive a copy for recovery."""

    def __init__(self, records: Any, schemas: dict[str, str]) -> None:
        self._records = records
        self._items = ", ".join(f"{sql} AS decoded_{what}_schema" for what, sql in schemas.items())
        # Each reader needs its own cursor, because a cursor has only one open result.
        self._cursors: list[Connection] = []

    def __len__(self) -> int:
        return len(self._records)

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        self._cursors.append(cursor := for_types().cursor())
        return cursor.from_arrow(self._records).select(f"*, {self._items}").__arrow_c_stream__()


class _WithOlderValues:
    """Records with `decoded_value_text`, the JSON of each value as the reader of its own version has decoded it.

    older   the same records as other readers have decoded them, each with the first bytes of the values that it is for
    """

    def __init__(self, records: Any, older: list[tuple[set[bytes], Any]]) -> None:
        self._records, self._older = records, older
        # Each reader needs its own cursor, because a cursor has only one open result.
        self._cursors: list[Connection] = []

    def __len__(self) -> int:
        return len(self._records)

    def __arrow_c_stream__(self, requested_schema: Any = None) -> Any:
        self._cursors.append(cursor := for_types().cursor())
        cursor.register("newest", self._records)
        joins = texts = problems = ""
        for at, (prefixes, records) in enumerate(self._older):
            cursor.register(f"older{at}", records)
            listed = ", ".join(f"unhex('{prefix.hex()}')" for prefix in prefixes)
            joins += f" POSITIONAL JOIN older{at}"
            texts += f"WHEN newest.value[1:5] IN ({listed}) THEN to_json(older{at}.decoded_value) "
            problems += f"WHEN newest.value[1:5] IN ({listed}) THEN older{at}.problem "
        return cursor.sql(
            f"""SELECT newest.* REPLACE (CASE {problems} ELSE newest.problem END AS problem),
              (CASE {texts} ELSE to_json(newest.decoded_value) END)::VARCHAR AS decoded_value_text
            FROM newest {joins}"""
        ).__arrow_c_stream__()


def _prefix(version: Schema) -> bytes:
    return bytes.fromhex(f"00{version.id:08x}")


def check_key(connection: Any, relation: Relation) -> None:
    """Raises SqlError if it would take a key's bytes as they are, although they begin with the id of a schema."""
    if is_typed(relation, "key") or not (relation.key or relation.kind == "table"):
        return
    topic = relation.topic
    if is_typed(relation, "value"):
        schema = latest_schema(connection, f"{topic}-key")
    else:
        schema = sampled_key_schema(connection, topic)
    if schema is not None:
        raise SqlError(
            f"the keys of topic {topic} have a schema; declare their fields as the key of {relation.name}, with "
            f"key_format = '{FORMATS[schema.type]}'. If they are plain bytes, set key_format = 'kafka'"
        )


class Codec:
    """What reading and writing a relation need besides SQL: the schemas of the registry's formats."""

    def __init__(self, connection: Any, relation: Relation) -> None:
        self._connection = connection
        self._relation = relation
        self._serdes = {what: "registry" if is_typed(relation, what) else "bytes" for what in ("key", "value")}
        self._read: Topic[Any, Any] | None = None
        self._written: Topic[Any, Any] | None = None
        self._readers: dict[str, Any] = dict(self._serdes)
        # `_read` was created for these schema versions.
        self._latest: dict[str, Schema] = {}
        # For Debezium's Avro, this has the SQL that gives each record's own Connect schema.
        self._connect_schemas: dict[str, str] = {}
        # These topics decode the values that `_read` cannot convert.
        self._older: list[tuple[set[bytes], Topic[Any, Any]]] = []
        self._followed = [what for what in ("key", "value") if is_typed(relation, what)]

    def prepare(self, records: Any) -> Any:
        """The table that a `Decoder` reads."""
        relation = self._relation
        if "registry" not in self._serdes.values():
            return records
        # Look up the latest schemas, because these records may have been written with a newer one.
        for what in list(self._followed):
            latest = latest_schema(self._connection, f"{relation.topic}-{what}")
            if latest is not None and latest != self._latest.get(what):
                self._readers[what] = self._reader(what, latest)
                self._latest[what], self._read = latest, None
        if self._read is None:
            self._read = self._connection.topic(relation.topic, **self._readers)
        decoded = records.decoded(self._read)
        if self._older:
            with for_types().cursor() as db:
                found = {it for (it,) in db.from_arrow(records).select('"value"[1:5]').distinct().fetchall()}
            if older := [(prefixes, records.decoded(topic)) for prefixes, topic in self._older if prefixes & found]:
                return _WithOlderValues(decoded, older)
        return _WithSchemas(decoded, dict(self._connect_schemas)) if self._connect_schemas else decoded

    def _reader(self, what: str, latest: Schema) -> Schema | str:
        relation = self._relation
        fields = [Column(field_name(relation, name), type) for name, type in parts_of(relation, what)]
        if latest.type == "AVRO":
            subject = self._connection.subject(f"{relation.topic}-{what}")
            older = [
                subject.schema(version) for version in subject.versions()[-_VERSIONS_MAX:] if version < latest.version
            ]
            versions = [latest, *(schema for schema in reversed(older) if schema.type == "AVRO")]
            if any(map(connect.is_debezium, versions)):
                is_wrapped = len(fields) == 1 and fields[0].type.startswith("STRUCT") and is_bare(relation, what)
                self._connect_schemas[what] = _schema_of_record(what, versions, fields[0].name if is_wrapped else None)
                # Debezium makes up a default for a column that the database fills, so older records get none.
                return avro.reader([*map(connect.without_logical_types, versions)], fields, -1)
            if what == "key":
                return avro.reader(versions, fields, 0)
            versions, *parts = avro.readable_together(versions)
            self._older = []
            for part in parts:
                serdes = self._readers | {"value": avro.reader(part, fields, relation.version)}
                self._older.append(({*map(_prefix, part)}, self._connection.topic(relation.topic, **serdes)))
            return avro.reader(versions, fields, relation.version)
        found = {name.lower(): type for name, type in schema_columns(self._connection, relation.topic, what)}
        types = [(type, found.get(name.lower())) for name, type in fields]
        if all(has == type for type, has in types):
            # Stop looking for new versions, because none could read these columns better.
            self._followed.remove(what)
        return "registry"

    def check_subjects(self, *, may_widen: bool = False) -> None:
        """Raises SqlError if the registry's subjects would not let `send` write. It changes nothing.

        With `may_widen` it accepts a wider type in the value that Avro's rules do not know.
        """
        relation = self._relation
        for what, format in (("key", relation.key_format), ("value", relation.value_format)):
            if not is_typed(relation, what):
                continue
            subject = self._connection.subject(f"{relation.topic}-{what}")
            try:
                found = subject.schema()
            except Error as error:
                if error.code != ErrorCode.RESOURCE_NOT_FOUND:
                    raise
                _own_schema(relation, what, None)
                continue
            if FORMATS[found.type] != format:
                reasons = [f"its format is {FORMATS[found.type]}, not {format}"]
            elif _is_own(found):
                try:
                    wanted = _own_schema(relation, what, found)
                    is_widened = (
                        may_widen and what == "value" and needs_new_group(self._registry, subject, found, wanted)
                    )
                    reasons = [] if is_widened else subject.check(wanted)
                except SqlError as error:
                    reasons = [error.reason]
            elif format != "json_sr" and not is_bare(relation, what):
                # A JSON schema is not checked here, because it may allow any field.
                described = json.loads(self._registry.codec(subject.name, found).describe(None))[0]
                fields = {child.get("name") for child in described.get("children", ())}
                names = [field_name(relation, name) for name, _ in written(relation, what)]
                if format == "protobuf":
                    # The Protobuf encoder also accepts a field's JSON name, such as myId for my_id.
                    plain = {str(field).replace("_", "").lower() for field in fields}
                    fields.update(name for name in names if name.lower() in plain)
                # The fields of a union cannot be checked, because its branch depends on the row.
                is_union = found.text.lstrip().startswith("[")
                reasons = [f"it has no field {name}" for name in names if name not in fields and not is_union]
            else:
                reasons = []
            if reasons:
                raise SqlError(
                    f"the columns of {relation.name} do not fit the subject {subject.name}: {reasons[0]}. Change the "
                    "columns, or choose another kafka_topic. If no record needs the subject anymore, as after DROP "
                    f"with DELETE TOPIC, delete it in the registry: kafka.subject({subject.name!r}).delete()"
                )

    def send(self, out: Any, table: Any) -> int:
        """Sends what `encode` selected, in the transaction `out` if there is one, and returns the count."""
        if self._written is None:
            serdes = {what: self._writer_serde(what) for what in self._serdes}
            self._written = self._connection.topic(self._relation.topic, **serdes)
        return int(self._written.send_arrow(table) if out is None else out.send_arrow(self._written, table))

    def value_encoder(self) -> Callable[[bytes], bytes]:
        """Registers the schema, and returns the function that turns the JSON of a value into its bytes."""
        if not is_typed(self._relation, "value"):
            return bytes
        serde = TypedSerde(self._relation.topic, "value", self._writer_serde("value"), client_of(self._connection))
        codec, message = serde.table_encoder()
        return functools.partial(codec.encode, message)

    @property
    def _registry(self) -> Registry:
        return client_of(self._connection).registry

    def _writer_serde(self, what: str) -> Schema | str:
        """A subject that someone else created keeps its schema. Any other gets the schema of the columns."""
        if is_typed(self._relation, what):
            subject = self._connection.subject(f"{self._relation.topic}-{what}")
            found = latest_schema(self._connection, subject.name)
            if found is None or _is_own(found):
                wanted = _own_schema(self._relation, what, found)
                if found is not None and what == "value" and needs_new_group(self._registry, subject, found, wanted):
                    # `check_subjects` has allowed these columns.
                    register_in_new_group(self._registry, subject, found, wanted)
                return wanted
        return self._serdes[what]
