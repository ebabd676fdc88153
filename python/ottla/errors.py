"""The package's exceptions: one base class, and subclasses for errors that programs often handle separately."""

from __future__ import annotations

import re
from typing import Any

from ottla import _native
from ottla._common.error_codes import ErrorCode
from ottla._common.redaction import redacted, secret_spans

__all__ = [
    "ClosedError",
    "DecodeError",
    "DeliveryError",
    "Error",
    "ErrorCode",
    "FencedError",
    "InUseError",
    "NotConnectedError",
    "RegistryError",
    "SettingError",
    "SqlError",
    "TimedOutError",
    "TopicExistsError",
    "UnknownTopicError",
]


class Error(Exception):
    """The error raised by a failed call.

    code       an `ottla.ErrorCode`: Kafka's number and name, or Ottla's own below -1
    message    a human-readable description of what went wrong, where, and how to fix it
    retriable  the same call may succeed later
    fatal      the object that raised it can no longer be used; open a new one
    abortable  the open transaction must be aborted; the producer can be used again after that
    may_be_stored
               for a failed write: sending it again could store a record twice. If False, it has not reached a log

    >>> try:
    ...     kafka.topic("missing").read()
    ... except ottla.Error as error:
    ...     print(error.code == ottla.ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, error.message)
    True there is no topic missing
    """

    may_be_stored = False
    """Whether the failed write can have reached a log."""

    def __init__(
        self, code: ErrorCode, message: str, retriable: bool = False, fatal: bool = False, abortable: bool = False
    ) -> None:
        message = redacted(message)
        super().__init__(code, message, retriable, fatal, abortable)  # all arguments, so that it can be pickled
        self.code = code
        self.message = message
        self.retriable = retriable
        self.fatal = fatal
        self.abortable = abortable

    @property
    def name(self) -> str:
        """The code in Kafka's spelling: "OFFSET_OUT_OF_RANGE"."""
        return self.code.name

    def __str__(self) -> str:
        return f"{self.name}: {self.message}"

    def __repr__(self) -> str:
        flags = [word for word in ("retriable", "fatal", "abortable") if getattr(self, word)]
        return (
            f"<ottla.{type(self).__name__} {self.name} ({int(self.code)}){', ' if flags else ''}{', '.join(flags)}: "
            f"{self.message}>"
        )


class SettingError(Error, ValueError):
    """A setting does not exist, does not accept the value, or is not supported by Ottla.

    >>> ottla.Cluster(num_partitions="many")
    Traceback (most recent call last):
    ottla.errors.SettingError: BAD_SETTING: ...
    """


class InUseError(Error):
    """The directory or the address is in use.

    >>> with ottla.Cluster() as cluster:
    ...     ottla.Cluster(listeners=f"PLAINTEXT://{cluster.bootstrap_servers}")
    Traceback (most recent call last):
    ottla.errors.InUseError: ADDRESS_IN_USE: ...
    """


class ClosedError(Error):
    """The object is closed.

    >>> kafka.close()
    >>> kafka.topics()
    Traceback (most recent call last):
    ottla.errors.ClosedError: CLOSED: the connection was closed
    """


class TimedOutError(Error, TimeoutError):
    """The caller's timeout, or a timeout from the settings, has expired.

    >>> kafka.group("billing").wait_until_caught_up(timeout=0)
    Traceback (most recent call last):
    ottla.errors.TimedOutError: TIMED_OUT: group billing did not catch up ...
    """


class NotConnectedError(Error, ConnectionError):
    """The cluster cannot be reached.

    >>> ottla.connect("127.0.0.1:1", timeout=0.05)
    Traceback (most recent call last):
    ottla.errors.NotConnectedError: ...
    """


class UnknownTopicError(Error, LookupError):
    """There is no such topic or partition.

    >>> kafka.topic("missing").read()
    Traceback (most recent call last):
    ottla.errors.UnknownTopicError: UNKNOWN_TOPIC_OR_PARTITION: there is no topic missing
    """


class TopicExistsError(Error):
    """A topic with this name already exists.

    >>> _ = kafka.create_topic("orders")
    >>> _ = kafka.create_topic("orders")
    Traceback (most recent call last):
    ottla.errors.TopicExistsError: TOPIC_ALREADY_EXISTS: ...
    """


class DeliveryError(Error):
    """One or more records have failed.

    stored          for send_many(): the number of records before the first one that failed
    may_be_stored   whether any of them may be stored nevertheless; for send_many(), any record from that one on

    >>> _ = kafka.create_topic("small", settings={"max.message.bytes": 1000})
    >>> kafka.topic("small").send_many([bytes(2000)])
    Traceback (most recent call last):
    ottla.errors.DeliveryError: MESSAGE_TOO_LARGE: topic small: record 0 of send_many was not stored: ...
    """

    def __init__(
        self,
        code: ErrorCode,
        message: str,
        retriable: bool = False,
        fatal: bool = False,
        abortable: bool = False,
        stored: int = 0,
        may_be_stored: bool = False,
    ) -> None:
        super().__init__(code, message, retriable, fatal, abortable)
        self.args = (*self.args, stored)
        self.stored = stored
        self.may_be_stored = may_be_stored


class DecodeError(Error, ValueError):
    """A key or value cannot be decoded. The loop that reads the records can continue.

    >>> _ = kafka.topic("orders").send(b"not JSON")
    >>> [record.value for record in kafka.topic("orders", value="json").read()]
    Traceback (most recent call last):
    ottla.errors.DecodeError: MALFORMED: topic orders, partition 0, offset 0: cannot decode the value: ...
    """


class RegistryError(Error):
    """The schema registry rejected a request.

    error_code   the registry's own code, as Confluent defines it: 40401 for an unknown subject, 40901 or 409 for an
                 incompatible schema, 42201 for an invalid one

    >>> try:
    ...     kafka.subject("missing").versions()
    ... except ottla.RegistryError as error:
    ...     print(error.name, error.error_code)
    RESOURCE_NOT_FOUND 40401
    """

    def __init__(
        self,
        code: ErrorCode,
        message: str,
        retriable: bool = False,
        fatal: bool = False,
        abortable: bool = False,
        error_code: int = 0,
    ) -> None:
        super().__init__(code, message, retriable, fatal, abortable)
        self.args = (*self.args, error_code)
        self.error_code = error_code


class FencedError(Error):
    """A newer producer with the same transactional id, or a newer member of the group, has fenced this one.

    >>> with kafka.transactional("billing-1") as old, kafka.transactional("billing-1"), old.transaction() as out:
    ...     _ = out.send("invoices", b"invoice 1")
    Traceback (most recent call last):
    ottla.errors.FencedError: ...
    """


class SqlError(Error, ValueError):
    """A SQL statement is invalid or cannot run continuously. The message points to the position in the SQL text.

    reason     the message without the SQL excerpt
    position   the index of the error in the SQL text, or None

    >>> print(ottla.SqlError("there is no stream or table order", "SELECT * FROM order", 14).message)
    there is no stream or table order
    line 1: SELECT * FROM order
                          ^
    """

    def __init__(self, reason: str, text: str = "", position: int | None = None) -> None:
        spans, at = secret_spans(text), position or 0
        # A parser that has stopped inside a password quotes a part of it.
        parts = [part for start, end in spans if start <= at < end for part in re.findall(r"\w+", text[start:end])]
        message = reason = redacted(reason, parts)
        if position is not None:
            at = next((start for start, end in spans if start < at < end), at)
            at += sum(len("***") - (end - start) for start, end in spans if end <= at)
            shown = redacted(text)
            before, after = shown[:at].split("\n"), shown[at:].split("\n")[0]
            start = f"line {len(before)}: {'...' if len(before[-1]) > 60 else ''}{before[-1][-60:]}".expandtabs()
            message += f"\n{start}{after[:40]}{'...' if len(after) > 40 else ''}\n{' ' * len(start)}^"
        super().__init__(ErrorCode.INVALID_ARGUMENT, message)
        self.args = (reason, text, position)
        self.reason = reason
        self.position = position


_CLASSES: dict[ErrorCode, type[Error]] = {
    ErrorCode.UNKNOWN_SETTING: SettingError,
    ErrorCode.BAD_SETTING: SettingError,
    ErrorCode.UNSUPPORTED_SETTING: SettingError,
    ErrorCode.INVALID_CONFIG: SettingError,
    ErrorCode.DIRECTORY_IN_USE: InUseError,
    ErrorCode.ADDRESS_IN_USE: InUseError,
    ErrorCode.CLOSED: ClosedError,
    ErrorCode.TIMED_OUT: TimedOutError,
    ErrorCode.REQUEST_TIMED_OUT: TimedOutError,
    ErrorCode.TRANSPORT: NotConnectedError,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: UnknownTopicError,
    ErrorCode.UNKNOWN_TOPIC_ID: UnknownTopicError,
    ErrorCode.TOPIC_ALREADY_EXISTS: TopicExistsError,
    ErrorCode.PRODUCER_FENCED: FencedError,
    ErrorCode.INVALID_PRODUCER_EPOCH: FencedError,
    ErrorCode.FENCED_INSTANCE_ID: FencedError,
}


def error_of(code: int, message: str, *predicates: Any) -> Error:
    """Returns the exception for a code, of the matching class."""
    known = ErrorCode(code)
    return _CLASSES.get(known, Error)(known, message, *predicates)


def error_with(code: int, message: str) -> Error:
    """The same for a code that came back with a result."""
    predicates = {row[0]: row[3:] for row in _native.codes()}
    return error_of(code, message, *predicates.get(code, (False, False, False)))
