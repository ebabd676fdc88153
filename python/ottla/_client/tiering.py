"""The results of the admin operations for tiered storage."""

from __future__ import annotations

import datetime
from collections.abc import Mapping
from typing import Any, Literal, NamedTuple

from ottla._display.render import Cell, Displayable, Grid, Page, count, printable


class RemoteLog(NamedTuple):
    """Both tiers of a partition. What only the leader knows is None if it does not respond.

    topic                the topic's name
    partition            the partition's number
    state                "owned", "halted" or "attached". During a take-over it is "claiming" or "resuming", and before
                         the first leader has set the partition up it is "new"
    start_offset         the first offset that consumers can read
    local_start_offset   the first offset on the leader's disk
    remote_end_offset    the offset after the last one in the bucket
    end_offset           the high watermark
    remote_bytes         the size of the records in the bucket
    local_bytes          the size of the records on the leader's disk
    waiting_bytes        about how many of those bytes are not in the bucket yet
    halt_reason          why the partition uploads and deletes nothing, or None
    problem              why its uploads fail, how its source has changed, or why its leader's part is unknown

    >>> import tempfile
    >>> with tempfile.TemporaryDirectory() as bucket:
    ...     with ottla.Cluster(settings={"ottla.remote.url": f"file:{bucket}"}) as cluster:
    ...         clicks = cluster.create_topic("clicks", settings={"remote.storage.enable": True})
    ...         _ = clicks.send_many([b"home", b"cart"]), cluster.advance_time(3600)
    ...         [log] = cluster.admin.describe_remote_logs(clicks)
    >>> log.state, log.start_offset, log.remote_end_offset, log.waiting_bytes
    ('owned', 0, 2, 0)
    """

    topic: str
    partition: int
    state: Literal["new", "owned", "halted", "attached", "claiming", "resuming"]
    start_offset: int | None
    local_start_offset: int | None
    remote_end_offset: int | None
    end_offset: int | None
    remote_bytes: int
    local_bytes: int | None
    waiting_bytes: int | None
    halt_reason: str | None
    problem: str | None


class RemoteTopic(NamedTuple):
    """A topic in the bucket, which any cluster may have written.

    name          its name; None if it cannot be read
    id            its id, which tells topics with the same name apart
    partitions    the number of its partitions
    newest        the largest timestamp in one of its partitions; None if that one has no records
    owned_as      the topic of this cluster that uploads there, or None
    attached_as   the topics of this cluster that are attached to it
    settings      the settings that an attached topic gets
    problem       why it cannot be read, or None
    deleted       whether this cluster has deleted it or turned its tiering off, and will empty its folders

    >>> import tempfile
    >>> with tempfile.TemporaryDirectory() as bucket:
    ...     with ottla.Cluster(settings={"ottla.remote.url": f"file:{bucket}"}) as cluster:
    ...         clicks = cluster.create_topic("clicks", settings={"remote.storage.enable": True})
    ...         _ = clicks.send_many([b"home", b"cart"]), cluster.advance_time(3600)
    ...         [topic] = cluster.admin.list_remote_topics()
    >>> topic.name, topic.partitions, topic.owned_as
    ('clicks', 1, 'clicks')
    """

    name: str | None
    id: str
    partitions: int
    newest: datetime.datetime | None
    owned_as: str | None
    attached_as: list[str]
    settings: dict[str, str]
    problem: str | None
    deleted: bool


class _Rows[T: RemoteLog | RemoteTopic](Displayable, list[T]):
    """A list that `print` and a notebook show as a table. The table leaves out the columns that are empty."""

    def __init__(self, rows: list[T], noun: str, where: str = "") -> None:
        super().__init__(rows)
        self._noun, self._where = noun, where

    def _page(self) -> Page:
        title = count(len(self), self._noun) + self._where
        if not self:
            return Page(title, [])
        names = [name for name in self[0]._fields if name != "settings"]
        names = [name for name in names if name != "deleted" or any(getattr(row, name) for row in self)]
        names = [name for name in names if any(getattr(row, name) not in (None, []) for row in self)]
        rows = [[_cell(getattr(row, name)) for name in names] for row in self]
        return Page(title, [Grid([name.replace("_", " ").removesuffix(" offset") for name in names], rows)])


def _cell(value: Any) -> Cell:
    if isinstance(value, bool):
        return "yes" if value else None
    if value is None or isinstance(value, int):
        return value
    if isinstance(value, datetime.datetime):
        return f"{value:%Y-%m-%d %H:%M} UTC"
    return printable(", ".join(value) if isinstance(value, list) else value)


def remote_logs_of(result: list[Mapping[str, Any]]) -> list[RemoteLog]:
    keys = ("topic", "partition", "state", "logStartOffset", "localStartOffset", "remoteEndOffset", "highWatermark")
    keys_of_health = ("remoteBytes", "localBytes", "waitingBytes", "haltReason", "problem")
    return _Rows([RemoteLog(*(row[key] for key in keys + keys_of_health)) for row in result], "tiered partition")


def _time_of(milliseconds: int | None) -> datetime.datetime | None:
    try:
        return None if milliseconds is None else datetime.datetime.fromtimestamp(milliseconds / 1000, datetime.UTC)
    except ValueError, OverflowError, OSError:  # a producer may choose any timestamp
        return datetime.datetime.max.replace(tzinfo=datetime.UTC)


def remote_topics_of(result: Mapping[str, Any]) -> list[RemoteTopic]:
    topics = [
        RemoteTopic(
            row["topic"],
            row["topicId"],
            row["partitions"],
            _time_of(row["largestTimestamp"]),
            row["ownedAs"],
            row["attachedAs"],
            row["settings"],
            row["problem"],
            row["deleted"],
        )
        for row in result["topics"]
    ]
    return _Rows(topics, "topic", f" in {printable(result['url'])}")
