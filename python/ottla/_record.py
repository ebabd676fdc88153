"""A record that was read."""

from __future__ import annotations

import datetime
from typing import TYPE_CHECKING, Any, Generic, Optional, TypeVar

from ottla import _native
from ottla.codes import ErrorCode
from ottla.errors import DecodeError

if TYPE_CHECKING:
    from ottla.topic import Topic

K = TypeVar("K")
V = TypeVar("V")

_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


class Record(_native.Record, Generic[K, V]):
    """A record of a topic.

    key, value               decoded when they are looked at, as the topic says; None is a null. A DecodeError names the record
    key_bytes, value_bytes   what lies in the topic
    partition, offset        where it lies
    timestamp_ms, timestamp  when it was written, as its producer or the broker says
    headers                  pairs of a name and bytes or None
    """

    __slots__ = ()

    _topic: Topic[K, V]

    @property
    def topic(self) -> str:
        return self._topic.name

    @property
    def timestamp(self) -> datetime.datetime:
        return _EPOCH + datetime.timedelta(milliseconds=self.timestamp_ms)

    @property
    def key(self) -> Optional[K]:
        return None if self.key_bytes is None else self._decode_key(self.key_bytes)

    @property
    def value(self) -> Optional[V]:
        if self.value_bytes is None:
            return None
        try:
            return self._topic._value.decode(self.value_bytes)  # type: ignore[no-any-return]
        except self._topic._value.failures as error:
            raise self._undecodable("value", error) from error

    def _decode_key(self, data: bytes) -> Any:
        try:
            return self._topic._key.decode(data)
        except self._topic._key.failures as error:
            raise self._undecodable("key", error) from error

    def _undecodable(self, what: str, error: Exception) -> DecodeError:
        text = f"topic {self.topic}, partition {self.partition}, offset {self.offset}: cannot decode the {what}: {error}"
        return DecodeError(ErrorCode.MALFORMED, text)

    def __reduce__(self) -> tuple[Any, ...]:
        return _native.make_record, (type(self), self._topic, self.partition, self.offset, self.timestamp_ms, self.key_bytes, self.value_bytes, self.headers)

    def __repr__(self) -> str:
        return f"<ottla.Record {self.topic}/{self.partition}@{self.offset} key={self.key_bytes!r} value={self.value_bytes!r}>"
