"""The state topic of a query. Each task has a partition there, with its last snapshot and the steps since.

The key of a record says what it is:

    claim       a new owner has fenced the former one. It reads the partition up to here
    file/NAME   the next piece of a file. The following step or snapshot names its files and their sizes
    step        what one transaction has read, so that it can be replayed
    snapshot    all that a task needs to start from here. The first one is written at CREATE, and has no state

The snapshot of a connector is its position, and a step has the changes to that.
"""

from __future__ import annotations

import dataclasses
import json
import logging
import pathlib
import re
import shutil
from collections.abc import Iterator
from typing import Any, NamedTuple

from ottla._client.producer import Delivery
from ottla._client.transactions import Transaction
from ottla._common.error_codes import ErrorCode
from ottla.errors import Error, error_with
from ottla.sql.runtime.catalog import TOPIC, Job
from ottla.sql.runtime.feed import Link, Offsets
from ottla.sql.runtime.pipeline import Paused

_VERSION = 2
# A connector's entry has this version if it holds only changes, or if its position is in the file `_POSITION`.
_LATER_VERSION = 3
_POSITION = "position.json"
_PIECE_SIZE = 900_000
# A snapshot is split into transactions, so that each stays within transaction.timeout.ms.
_TRANSACTION_PIECES_MAX = 32
_SETTINGS: dict[str, str | int] = {
    "cleanup.policy": "delete",
    "retention.ms": -1,
    "retention.bytes": -1,
    # Segments are small, because DeleteRecords frees only whole segments.
    "segment.bytes": 16 << 20,
    "max.message.bytes": 2 << 20,
}

_log = logging.getLogger("ottla.sql")


def safe_name(definition: Job) -> str:
    """The query's name, as a part of the name of a topic."""
    return re.sub(r"[^A-Za-z0-9._-]", "_", definition.name)[:200]


def group_of(definition: Job) -> str:
    return f"{TOPIC}_{safe_name(definition)}"


def topic_of(definition: Job) -> str:
    """The name includes the id, because DeleteRecords is not fenced: a zombie must not reach its successor's state."""
    return f"{group_of(definition)}_{definition.id}_state"


def transactional_id(definition: Job, index: int | str) -> str:
    return f"{group_of(definition)}_{definition.id}_{index}"


@dataclasses.dataclass
class Entry:
    """A step, or a snapshot after the step with this number."""

    number: int
    # These are the next offsets to read. A step has only those that have moved or are new.
    offsets: Offsets
    # These are the counters of the task's status.
    totals: dict[str, int] = dataclasses.field(default_factory=dict)
    # A step counts its records by source.
    counts: dict[str, int] = dataclasses.field(default_factory=dict)
    # A step stores the query's watermark after it.
    watermark: int = 0
    # A step stores partition watermarks, each as a source, a partition and a watermark.
    marks: list[Any] = dataclasses.field(default_factory=list)
    # A step notes whether some of its records were late.
    has_late: bool = False
    skipped: list[Any] = dataclasses.field(default_factory=list)
    # If a step has copied a source's records, this has the name of their file.
    copies: dict[str, str] = dataclasses.field(default_factory=dict)
    # A snapshot stores the id of each topic.
    topics: dict[str, str] = dataclasses.field(default_factory=dict)
    # A snapshot stores the number of partitions that each source had at CREATE.
    partition_counts: dict[str, int] = dataclasses.field(default_factory=dict)
    # A snapshot stores the JSON of the revision that runs the following steps.
    definition: str = ""
    # A snapshot stores what `Pipeline.save` has returned.
    state: Any = None
    files: dict[str, int] = dataclasses.field(default_factory=dict)
    # A connector's step may store only the changes to its position.
    changes: list[Any] = dataclasses.field(default_factory=list)

    def to_json(self) -> bytes:
        fields = {name: value for name, value in vars(self).items() if value or name == "state"}
        fields["offsets"] = [[*partition, offset] for partition, offset in self.offsets.items()]
        version = _LATER_VERSION if self.changes or _POSITION in self.files else _VERSION
        return json.dumps({**fields, "number": self.number, "version": version}, separators=(",", ":")).encode()

    @staticmethod
    def from_json(data: bytes) -> Entry:
        fields = json.loads(data)
        if (version := fields.pop("version")) not in (_VERSION, _LATER_VERSION):
            raise Paused(f"the state has version {version}, but this release of Ottla reads version {_LATER_VERSION}")
        fields["offsets"] = {(source, partition): offset for source, partition, offset in fields["offsets"]}
        return Entry(**fields)


class Stored(NamedTuple):
    entry: Entry
    # This directory has the entry's files.
    directory: pathlib.Path

    def position(self) -> Any:
        """What `StateLog.write_position` has stored."""
        return json.loads((self.directory / _POSITION).read_bytes()) if self.entry.files else self.entry.state


def create(link: Link, definition: Job, origins: list[Entry]) -> None:
    """Creates the topic, with the first snapshot of each task. So a partition without a snapshot has lost records."""
    link.create_topic(topic_of(definition), len(origins), settings=_SETTINGS)
    for index, origin in enumerate(origins):
        link.topic(topic_of(definition)).send(origin.to_json(), key="snapshot", partition=index)
    link.flush()


class StateLog:
    """The partition of one task. Opening it fences the former owner, and ends that owner's open transaction."""

    def __init__(self, link: Link, definition: Job, index: int) -> None:
        self._link = link
        self._topic = topic_of(definition)
        self._index = index
        self._noun = definition.noun
        self.producer = link.transactional(transactional_id(definition, index))

    def claim(self) -> int:
        """Commits a record, and returns its offset. This proves that nobody has fenced this owner."""
        # This raises if the topic was deleted. Sending the claim would create it again.
        self._link.describe(self._topic)
        with self.producer.transaction() as out:
            sent = out.send(self._topic, b"", key="claim", partition=self._index)
        if sent.result().offset < 0:
            raise Error(ErrorCode.INVALID_STATE, f"topic {self._topic}: the claim has no offset", retriable=True)
        return sent.result().offset

    def read(self, directory: pathlib.Path) -> tuple[Stored, list[Stored]]:
        """The last whole snapshot, and all committed steps after it."""
        snapshot: Stored | None = None
        steps: list[Stored] = []
        incoming = directory / "first"
        for offset, key, value in self._records(self.claim()):
            if re.fullmatch(r"file/[^/]+", key):
                incoming.mkdir(exist_ok=True)
                with (incoming / key.partition("/")[2]).open("ab") as file:
                    file.write(value)
                continue
            if key == "snapshot":
                for old in (snapshot, *steps):
                    if old is not None and old.entry.files:
                        shutil.rmtree(old.directory, ignore_errors=True)
                snapshot, steps = Stored(Entry.from_json(value), incoming), []
            elif key == "step":
                steps.append(Stored(Entry.from_json(value), incoming))
            # Start a new directory. File pieces that precede a claim belong to a snapshot that was never finished.
            incoming = directory / str(offset)
        if snapshot is None or not all(
            stored.entry.number == snapshot.entry.number + at and stored.entry.files == _sizes(stored.directory)
            for at, stored in enumerate((snapshot, *steps))
        ):
            raise Paused(
                f"records of partition {self._index} of topic {self._topic} were deleted, and with them the state of "
                f"this {self._noun}; drop the {self._noun} and create it again"
            )
        return snapshot, steps

    def _records(self, last: int) -> Iterator[tuple[int, str, bytes]]:
        """Only the claim shows the end: the last stable offset may lag, or come from a deposed leader."""
        with self._link.consumer() as consumer:
            consumer.assign([(self._topic, self._index)])
            consumer.seek((self._topic, self._index), "earliest")
            while True:
                self._link.check()
                records = consumer.poll(0.2)
                for record in records:
                    yield record.offset, (record.key_bytes or b"").decode(errors="replace"), record.value_bytes or b""
                    if record.offset >= last:
                        return
                if not records:
                    # A new owner may have deleted the first claim. In that case, this claim fails.
                    self.claim()

    def write_step(self, out: Transaction, entry: Entry, directory: pathlib.Path) -> None:
        if entry.copies:
            entry.files = _sizes(directory)
            for key, piece in _pieces(directory):
                out.send(self._topic, piece, key=key, partition=self._index)
        out.send(self._topic, entry.to_json(), key="step", partition=self._index)

    def write_position(self, out: Transaction, entry: Entry) -> tuple[Delivery, int]:
        """Writes the snapshot of a connector. Returns the delivery of its first record, and its size."""
        data, pieces = entry.to_json(), []
        if (size := len(data)) > _PIECE_SIZE:
            file = json.dumps(entry.state, separators=(",", ":")).encode()
            pieces = [(f"file/{_POSITION}", file[at : at + _PIECE_SIZE]) for at in range(0, len(file), _PIECE_SIZE)]
            data = dataclasses.replace(entry, state=None, files={_POSITION: len(file)}).to_json()
        records = *pieces, ("snapshot", data)
        sent = [out.send(self._topic, value, key=key, partition=self._index) for key, value in records]
        return sent[0], size

    def write_changes(self, out: Transaction, entry: Entry) -> None:
        """Writes the step of a connector. It must fit one record."""
        out.send(self._topic, entry.to_json(), key="step", partition=self._index)

    def write_snapshot(self, entry: Entry, directory: pathlib.Path) -> None:
        """Writes a snapshot, and then deletes all that is older."""
        entry.files = _sizes(directory)
        pieces = _pieces(directory)
        first = None
        is_whole = False
        while not is_whole:
            with self.producer.transaction() as out:
                for _ in range(_TRANSACTION_PIECES_MAX):
                    key, value = next(pieces, ("snapshot", b""))
                    is_whole = key == "snapshot"
                    sent = out.send(self._topic, entry.to_json() if is_whole else value, key=key, partition=self._index)
                    first = first or sent
                    if is_whole:
                        break
        assert first is not None
        self.cut(first.result().offset)

    def cut(self, offset: int) -> None:
        """Deletes the records before `offset`, where a committed snapshot starts. This is safe even for a zombie."""
        # The offset is -1 if the broker no longer knows it, and DeleteRecords would take that to mean all records.
        if offset <= 0:
            return
        topics = [{"name": self._topic, "partitions": [{"partitionIndex": self._index, "offset": offset}]}]
        to = f"partition {self._index} of {self._topic}"
        try:
            response = self._link.admin.send_request(
                "DeleteRecords", {"topics": topics, "timeoutMs": 0}, to=to, timeout=2
            )
            if code := response["topics"][0]["partitions"][0]["errorCode"]:
                raise error_with(code, f"old records of topic {self._topic} cannot be deleted")
        except Error as error:
            if not error.retriable:
                raise
            # The request does not wait for the followers, so it may time out. The next snapshot deletes the rest.
            _log.debug("%s", error)


def _sizes(directory: pathlib.Path) -> dict[str, int]:
    return {file.name: file.stat().st_size for file in directory.iterdir()} if directory.exists() else {}


def _pieces(directory: pathlib.Path) -> Iterator[tuple[str, bytes]]:
    for name, size in _sizes(directory).items():
        with (directory / name).open("rb") as file:
            for _ in range(0, max(size, 1), _PIECE_SIZE):
                yield f"file/{name}", file.read(_PIECE_SIZE)
