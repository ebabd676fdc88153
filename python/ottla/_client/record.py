"""A record that was fetched, and the serdes that decode it."""

from __future__ import annotations

import datetime
import functools
from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Any

from ottla import _native
from ottla._common.error_codes import ErrorCode
from ottla._common.validation import check_name
from ottla._serialization.registry import RegistryOwner
from ottla._serialization.serdes import Serde, SerdeSpec, is_typed, serde_of
from ottla.errors import DecodeError

if TYPE_CHECKING:
    from ottla._serialization.typed import TypedSerde


_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)


def _serdes_of(topic: str, what: str, spec: SerdeSpec, client: RegistryOwner | None) -> tuple[Serde, TypedSerde | None]:
    if not is_typed(spec):
        return serde_of(spec, what), None
    from ottla._serialization.typed import TypedSerde  # imported late, because few programs need it

    assert client is not None
    typed = TypedSerde(topic, what, spec, client)
    return typed.serde, typed


def _replay(value: Any, failure: str | None, _: bytes) -> Any:
    if failure is not None:
        raise ValueError(failure)
    return value


class TopicSerdes:
    """The name of a topic, with the serdes of its keys and values. All records of the topic share one."""

    def __init__(self, name: str, key: SerdeSpec, value: SerdeSpec, client: RegistryOwner | None = None) -> None:
        check_name("topic", name)
        self.name = name
        self.key, self.typed_key = _serdes_of(name, "key", key, client)
        self.value, self.typed_value = _serdes_of(name, "value", value, client)
        self.typed = [typed for typed in (self.typed_key, self.typed_value) if typed is not None]
        self.specs = (key, value)

    def schema_loaders(self, records: Collection[Record[Any, Any]]) -> list[Callable[[], None]]:
        """Returns functions that fetch any unknown schemas that these records refer to."""
        loaders = []
        for typed in self.typed:
            part = "key_bytes" if typed is self.typed_key else "value_bytes"
            found = ((getattr(record, part), record.headers) for record in records)
            loaders.append(
                typed.loader((data, typed.header_in(headers)) for data, headers in found if data is not None)
            )
        return [loader for loader in loaders if loader is not None]

    def has_schemas(self, record: Record[Any, Any]) -> bool:
        """A quick check for one record. If it fails, `schema_loaders` may still have nothing to do."""
        headers, key, value = record.headers, self.typed_key, self.typed_value
        return (key is None or key.is_loaded(record.key_bytes, headers)) and (
            value is None or value.is_loaded(record.value_bytes, headers)
        )

    def __reduce__(self) -> tuple[Any, ...]:
        return TopicSerdes, (self.name, *self.specs)


class Record[K, V](_native.Record):
    """A record of a topic.

    topic          the name of its topic
    partition      its partition
    offset         its offset in that partition
    key            the key, decoded on access by the topic's serde; None if it is null. A DecodeError identifies the
                   record
    value          the value, decoded like the key
    key_bytes      the serialized key
    value_bytes    the serialized value
    timestamp      its create time or log append time, in UTC
    timestamp_ms   the same in milliseconds since 1970
    headers        pairs of a name and a value, which is bytes or None

    >>> orders = kafka.topic("orders", value="json")
    >>> _ = orders.send({"id": 1}, key="eu", headers={"source": b"shop"})
    >>> [record] = orders.read()
    >>> record.key, record.value, record.value_bytes
    ('eu', {'id': 1}, b'{"id":1}')
    >>> record.partition, record.offset, record.headers
    (0, 0, [('source', b'shop')])
    """

    __slots__ = ()
    _topic: TopicSerdes

    @property
    def topic(self) -> str:
        return self._topic.name

    @property
    def timestamp(self) -> datetime.datetime:
        return _EPOCH + datetime.timedelta(milliseconds=self.timestamp_ms)

    @property
    def key(self) -> K | None:
        return None if self.key_bytes is None else self._decode_key(self.key_bytes)

    @property
    def value(self) -> V | None:
        if self.value_bytes is None:
            return None
        try:
            if (typed := self._topic.typed_value) is not None:
                return typed.decode(self.value_bytes, typed.header_in(self.headers))  # type: ignore[no-any-return]
            return self._topic.value.decode(self.value_bytes)  # type: ignore[no-any-return]
        except self._topic.value.failures as error:
            raise self._decode_error("value", error) from error

    def _decode_key(self, data: bytes) -> Any:
        try:
            if (typed := self._topic.typed_key) is not None:
                return typed.decode(data, typed.header_in(self.headers))
            return self._topic.key.decode(data)
        except self._topic.key.failures as error:
            raise self._decode_error("key", error) from error

    def _decode_error(self, what: str, error: Exception) -> DecodeError:
        position = f"topic {self.topic}, partition {self.partition}, offset {self.offset}"
        return DecodeError(ErrorCode.MALFORMED, f"{position}: cannot decode the {what}: {error}")

    def _decoded_now(self, what: str) -> SerdeSpec:
        """Returns a serde that holds the decoded result, because another process has no connection to the registry."""
        try:
            return bytes, functools.partial(_replay, getattr(self, what), None)
        except DecodeError as error:
            return bytes, functools.partial(_replay, None, str(error.__cause__))

    def __reduce__(self) -> tuple[Any, ...]:
        topic = self._topic
        if topic.typed:
            key = topic.specs[0] if topic.typed_key is None else self._decoded_now("key")
            value = topic.specs[1] if topic.typed_value is None else self._decoded_now("value")
            topic = TopicSerdes(topic.name, key, value)
        position = (topic, self.partition, self.offset, self.timestamp_ms)
        return _native.make_record, (type(self), *position, self.key_bytes, self.value_bytes, self.headers)

    def __repr__(self) -> str:
        position = f"{self.topic}/{self.partition}@{self.offset}"
        return f"<ottla.Record {position} key={self.key_bytes!r} value={self.value_bytes!r}>"
