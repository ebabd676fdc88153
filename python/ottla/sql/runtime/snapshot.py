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
_LATER_VERSION = 3  # of a connector's entry that has only changes, or whose position is in a file
_POSITION = "position.json"  # that file
_PIECE_SIZE = 900_000
_TRANSACTION_PIECES_MAX = 32  # so that a snapshot of any size stays within transaction.timeout.ms
_SETTINGS: dict[str, str | int] = {
    "cleanup.policy": "delete",
    "retention.ms": -1,
    "retention.bytes": -1,
    "segment.bytes": 16 << 20,  # DeleteRecords frees whole segments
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
    offsets: Offsets  # the next ones; of a step, only those that have moved or are new
    totals: dict[str, int] = dataclasses.field(default_factory=dict)  # the counters of the status
    counts: dict[str, int] = dataclasses.field(default_factory=dict)  # of a step: its records, by source
    watermark: int = 0  # of a step: that of the query after it
    marks: list[Any] = dataclasses.field(default_factory=list)  # of a step: source, partition and its watermark
    has_late: bool = False  # of a step: some of its records were late
    skipped: list[Any] = dataclasses.field(default_factory=list)
    copies: dict[str, str] = dataclasses.field(default_factory=dict)  # of a step: the file with a source's records
    topics: dict[str, str] = dataclasses.field(default_factory=dict)  # of a snapshot: the id of each topic
    partition_counts: dict[str, int] = dataclasses.field(default_factory=dict)  # of a snapshot: at CREATE, by source
    definition: str = ""  # of a snapshot: the JSON of the revision that the following steps have run
    state: Any = None  # of a snapshot: what the pipeline has saved besides its files
    files: dict[str, int] = dataclasses.field(default_factory=dict)
    changes: list[Any] = dataclasses.field(default_factory=list)  # of a connector's step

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
    directory: pathlib.Path  # with its files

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
        self._link.describe(self._topic)  # a record would create a missing topic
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
            incoming = directory / str(offset)  # pieces before a claim are those of a snapshot that was not finished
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
                    self.claim()  # a new owner may have cut the first claim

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
        if offset <= 0:  # the broker no longer knows it, and -1 would delete everything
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
            _log.debug("%s", error)  # the followers are not waited for, and the next snapshot deletes the rest


def _sizes(directory: pathlib.Path) -> dict[str, int]:
    return {file.name: file.stat().st_size for file in directory.iterdir()} if directory.exists() else {}


def _pieces(directory: pathlib.Path) -> Iterator[tuple[str, bytes]]:
    for name, size in _sizes(directory).items():
        with (directory / name).open("rb") as file:
            for _ in range(0, max(size, 1), _PIECE_SIZE):
                yield f"file/{name}", file.read(_PIECE_SIZE)
