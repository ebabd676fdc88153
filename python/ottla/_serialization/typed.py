"""The serde of a typed topic: keys or values in Confluent's wire format, with their schemas in the registry.

Only `prepare_writes`, `load`, the decoders of tables, and encoding before `can_write` wait for the registry. A
connection calls `load` before it returns records, so that they can be decoded in an event loop, and after its close.
"""

from __future__ import annotations

import copy
import functools
import os
import weakref
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from ottla import _native
from ottla._common.error_codes import ErrorCode
from ottla._serialization.columns import Column
from ottla._serialization.definitions import Definition, definition_of, message_indexes, parse_offline
from ottla._serialization.plain_json import Converter
from ottla._serialization.registry import RegistryOwner
from ottla._serialization.schema import Schema
from ottla._serialization.serdes import Serde
from ottla.errors import Error

_FAILED_MAX = 10_000  # garbage may look like any number of ids
_ANY_JSON = b'[{"kind":"json"}]'  # JSON Schema validates values as they are, and may allow any member
_Payload = tuple[bytes, "bytes | None"]  # a key or a value, and the header that names its schema

_all: weakref.WeakSet[TypedSerde] = weakref.WeakSet()


def _prefix(data: bytes, header: bytes | None) -> bytes:
    """The magic byte with the id or the GUID."""
    source = data if header is None else header
    return source[: 17 if source[:1] == b"\1" else 5]


def _varint_at(data: bytes, at: int) -> tuple[int, int]:
    """An index of a Protobuf message, and where it ends."""
    number = shift = 0
    for end, byte in enumerate(data[at : at + 5], at + 1):
        number |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            return number >> 1, end
    raise ValueError("its message indexes are truncated")


def _indexes_end(data: bytes, at: int) -> int:
    count, at = _varint_at(data, at)
    for _ in range(count):
        _, at = _varint_at(data, at)
    return at


class _Dumped(NamedTuple):
    """What Pydantic has made of a value."""

    parts: Any


class TypedSerde:
    def __init__(self, topic: str, what: str, spec: Any, client: RegistryOwner) -> None:
        self.what = what
        self._subject = f"{topic}-{what}"
        self.client = client
        self.header = f"__{what}_schema_id"
        try:
            self._definition: Definition | None = None if spec == "registry" else definition_of(spec)
        except TypeError as error:
            raise TypeError(f"{what}: {error}") from None
        self._message = None if self._definition is None else self._definition.schema.message
        self._class: Any = None if self._definition is None else self._definition.message_class
        self._shapes = None if self._definition is None else self._definition.shapes
        self._converters: dict[bytes, Converter] = {}  # by the description of a type
        self.forget_handles()
        if self._definition is None:
            name = "registry"
        else:
            name = f"{spec.__name__ if isinstance(spec, type) else 'schema'} ({self._definition.schema.type})"
        self.serde = Serde(name, self.encode, self.decode, (ValueError, TypeError, ArithmeticError, RecursionError))
        # It converts a value before the schema is registered. An invalid text raises here, and not at the first record.
        self._own: Converter | None = None
        if self._definition is not None and not self._definition.schema.references:
            self._own = self._writing_converter(self._reader(), self._definition.schema)
        _all.add(self)

    def forget_handles(self) -> None:
        self._writer: tuple[_native.Codec, Converter, bytes] | None = None  # with what precedes a Protobuf payload
        self._decoder: _native.Decoder | None = None
        self._batch_decoder: _native.Decoder | None = None
        self._loaded: set[bytes] = set()  # prefixes
        self._failed: dict[bytes, str] = {}  # prefixes whose last record was bad, perhaps because of its schema
        self._of_class: set[bytes] = set()  # prefixes with message indexes that name the Protobuf class

    def _converter(self, description: bytes) -> Converter:
        if (found := self._converters.get(description)) is None:
            bindings = {} if self._definition is None else self._definition.bindings
            found = self._converters[description] = Converter(description, bindings)
        return found

    def _writing_converter(self, codec: _native.Codec, schema: Schema) -> Converter:
        return self._converter(_ANY_JSON if schema.type == "JSON" else codec.describe(self._message))

    def _reader(self) -> _native.Codec:
        assert self._definition is not None
        schema = self._definition.schema
        return (
            self.client.registry.parse(schema) if schema.references else parse_offline(schema, self._definition.imports)
        )

    # --- Writing

    def can_write(self) -> bool:
        """Whether `encode` needs no request."""
        if self._writer is None and self._definition is not None:
            found = self.client.registry.writers.get((self._subject, self._definition.schema, self._definition.imports))
            if found is not None and (found[1] or self._class is None):
                self._write_with(self._definition.schema, *found)
        return self._writer is not None

    def prepare_writes(self) -> None:
        """Registers the schema or looks it up, or fetches the subject's latest version."""
        if self.can_write():
            return
        registry = self.client.registry
        if self._definition is None:
            latest = registry.version(self._subject, None)
            self._write_with(latest, registry.codec(self._subject, latest), b"")
            return
        key = self._subject, self._definition.schema, self._definition.imports
        registered = registry.writer_schema(*key, is_protobuf_class=self._class is not None)
        codec, prefix = registry.codec(self._subject, registered), b""
        if self._class is not None:
            file = registry.version(self._subject, registered.version, "?format=serialized")
            prefix = b"\0" + codec.id().to_bytes(4, "big") + message_indexes(file, self._class.DESCRIPTOR.full_name)
        registry.writers[key] = codec, prefix
        self._write_with(self._definition.schema, codec, prefix)

    def _write_with(self, schema: Schema, codec: _native.Codec, prefix: bytes) -> None:
        self._writer = codec, self._writing_converter(codec, schema), prefix

    def table_encoder(self) -> tuple[_native.Codec, str | None]:
        """The schema and the Protobuf message that encode a column of JSON texts."""
        while self._writer is None:
            self.prepare_writes()
        return self._writer[0], self._message

    def takes(self, columns: list[Column]) -> bool | None:
        """Whether `table_encoder` can encode the rows of such a table; None until `prepare_writes` has the schema."""
        if self._shapes is not None:
            return False  # Pydantic validates each row
        converter = self._writer[1] if self._writer is not None else self._own
        return None if converter is None else converter.takes(columns)

    def snapshot(self, value: Any) -> Any:
        """A copy to encode later. It is checked as far as possible without the registry."""
        value = self.dumped(value)
        if self._own is not None and not (self._class is not None and isinstance(value, self._class)):
            self._to_json(self._own, value)
        return value if isinstance(value, _Dumped) else copy.deepcopy(value)

    def dumped(self, value: Any) -> Any:
        """Passes a value to Pydantic only once, because validation may consume an iterator or modify a dict."""
        if self._shapes is None or isinstance(value, _Dumped):
            return value
        try:
            return _Dumped(self._shapes.serialize(value))
        except (TypeError, ValueError) as error:
            raise self._refusal(error) from None

    def _refusal(self, error: Exception) -> Exception:
        return (TypeError if isinstance(error, TypeError) else ValueError)(f"{self.what}: {error}")

    def _to_json(self, converter: Converter, value: Any) -> bytes:
        try:
            return converter.to_json(value.parts if isinstance(value, _Dumped) else value)
        except (TypeError, ValueError) as error:
            if self._class is not None and not isinstance(value, dict):
                raise TypeError(f"{self.what}: expects a {self._message}, not {value!r:.50}") from None
            raise self._refusal(error) from None

    def encode(self, value: Any) -> bytes:
        value = self.dumped(value)
        while self._writer is None:
            self.snapshot(value)  # a wrong value registers nothing
            self.prepare_writes()
        codec, converter, prefix = self._writer
        if self._class is not None and isinstance(value, self._class):
            return prefix + value.SerializeToString()  # type: ignore[no-any-return]
        try:
            return codec.encode(self._message, self._to_json(converter, value))
        except Error as error:
            if error.code != ErrorCode.INVALID_RECORD:
                raise
            raise ValueError(f"{self.what}: {error.message}") from None

    # --- Reading

    def header_in(self, headers: list[tuple[str, bytes | None]]) -> bytes | None:
        return next((value for name, value in reversed(headers) if name == self.header), None) if headers else None

    def is_loaded(self, data: bytes | None, headers: list[tuple[str, bytes | None]]) -> bool:
        return data is None or _prefix(data, self.header_in(headers)) in self._loaded

    def loader(self, payloads: Iterable[_Payload]) -> Callable[[], None] | None:
        """A function that fetches the schemas which these payloads name; None if they are all there."""
        samples = {_prefix(*payload): payload for payload in payloads}
        missing = [
            payload for prefix, payload in samples.items() if prefix not in self._loaded and prefix[:1] in b"\0\1"
        ]
        return functools.partial(self._load, missing) if missing or (samples and self._decoder is None) else None

    def _load(self, payloads: list[_Payload]) -> None:
        self._open_decoder()
        for payload in payloads:
            try:
                self._fetch_and_decode(*payload)
            except ValueError:
                continue  # the record raises it when it is decoded

    def _open_decoder(self) -> _native.Decoder:
        if self._decoder is None:
            reader = None if self._definition is None else self._reader()
            self._decoder = _native.Decoder(self.client.registry.native, self._subject, reader, self._message)
        return self._decoder

    def _fetch_and_decode(self, data: bytes, header: bytes | None) -> tuple[str, bytes]:
        prefix = _prefix(data, header)
        try:
            decoded = self._open_decoder().decode(data, header, self.client.registry.wait_ms)
        except Error as error:
            if error.code != ErrorCode.INVALID_RECORD:
                raise
            if len(self._failed) >= _FAILED_MAX:
                self._failed.clear()
            self._failed[prefix] = error.message
            raise ValueError(error.message) from None
        self._loaded.add(prefix)
        self._failed.pop(prefix, None)
        return decoded

    def _decode_to_json(self, data: bytes, header: bytes | None) -> tuple[str, bytes]:
        try:
            return self._open_decoder().decode(data, header, 0)
        except Error as error:
            if error.code == ErrorCode.INVALID_RECORD:
                raise ValueError(error.message) from None
            if error.code not in (ErrorCode.TIMED_OUT, ErrorCode.CLOSED):
                raise
        if (why := self._failed.get(_prefix(data, header))) is not None:
            raise ValueError(why)
        return self._fetch_and_decode(data, header)  # in a forked child

    def decode(self, data: bytes, header: bytes | None = None) -> Any:
        if self._class is not None:
            return self._decode_message(data, header)
        try:
            text, description = self._decode_to_json(data, header)
        except ValueError as error:
            if header is None and data.startswith((b"{", b"[")):
                raise ValueError(f'{error}. For plain JSON, use {self.what}="json" or ottla.Json(YourClass)') from None
            raise
        value = self._converter(description).from_json(text)
        return value if self._shapes is None else self._shapes.validate(value)

    def _decode_message(self, data: bytes, header: bytes | None) -> Any:
        """The class parses the payload, so it keeps the fields of a newer version."""
        framed = (header or b"") + data
        prefix = framed[: _indexes_end(framed, len(_prefix(data, header)))]
        if prefix not in self._of_class:
            self._decode_to_json(data, header)  # raises for another format or another message
            self._of_class.add(prefix)
        try:
            return self._class.FromString(framed[len(prefix) :])
        except Exception as error:
            raise ValueError(str(error)) from error

    def table_decoder(self) -> _native.Decoder:
        """Returns a decoder whose reader schema determines the column's type."""
        if self._definition is not None:
            return self._open_decoder()
        registry = self.client.registry
        latest = registry.codec(self._subject, registry.version(self._subject, None))
        return _native.Decoder(registry.native, self._subject, latest, None)

    def batch_decoder(self) -> _native.Decoder:
        """Returns the same decoder on every call, so that all polled batches have the same columns."""
        if self._batch_decoder is None:
            self._batch_decoder = self.table_decoder()
        return self._batch_decoder


def forget_schemas(client: RegistryOwner) -> None:
    """Makes the connection's topics register their schemas again, because the registry has lost them."""
    for serde in list(_all):
        if serde.client is client:
            serde.forget_handles()


def _after_fork() -> None:
    for serde in _all:
        serde.forget_handles()


os.register_at_fork(after_in_child=_after_fork)
