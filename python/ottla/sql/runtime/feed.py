"""Reads the sources of a continuous query, and runs its pipeline on the records that arrive."""

from __future__ import annotations

import contextlib
import datetime
import pathlib
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from ottla import _native
from ottla._client.api import BaseConnection, ClientApi, client_of
from ottla._client.client import Client
from ottla._client.topic_client import topic_client_of
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla.errors import ClosedError, Error, SettingError, UnknownTopicError
from ottla.sql.dialects.options import duration
from ottla.sql.model import Relation
from ottla.sql.planning.plan import Plan
from ottla.sql.runtime.catalog import Catalog
from ottla.sql.runtime.pipeline import Paused, Pipeline, Step
from ottla.sql.runtime.watermarks import NEVER
from ottla.sql.serialization import formats

Offsets = dict[tuple[str, int], int]
"""A number for each source's name and partition."""

_PREFETCH_SECONDS = 2
RECORD_SIZE_MAX = 16 << 20
# A topic needs this setting if its records take their timestamps from other records.
ANY_TIMESTAMP = {"message.timestamp.after.max.ms": str(2**63 - 1)}
# A poll waits at most this long, because a partition can become idle without any record arriving.
POLL_SECONDS = 0.2
_START_OVER = "To start from the remaining records, drop the query and create it again"
_STEP_RECORDS_MAX = 50_000
# A feed looks for new partitions and for deleted topics at this interval.
_CHECK_SECONDS = 2
# A broker's metadata may lack an existing topic for this long.
MISSING_SECONDS = 2
# An admin operation checks at this interval whether the query is being stopped.
_STOP_CHECK_MS = 500
# A partition counts as idle only if its end offset was fetched within this time.
_ENDS_SECONDS = 0.25
# The cached catalog may be this old for a step with records, and for a step without records.
_CATALOG_SECONDS = 0.1, 0.25

_DEFAULTS = {
    # This is the shortest session timeout that Kafka allows by default.
    "session.timeout.ms": 6000,
    "heartbeat.interval.ms": 500,
    "transaction.timeout.ms": 30_000,
    "max.request.size": RECORD_SIZE_MAX,
}
_FIXED = {
    "isolation.level": "read_committed",
    "auto.offset.reset": "none",
    "enable.auto.commit": "false",
    # In the newer protocol, the broker sets the session timeout, to 45 s by default.
    "group.protocol": "classic",
    "partition.assignment.strategy": "cooperative-sticky",
    # A consumer cannot fetch a new partition until its metadata list it.
    "metadata.max.age.ms": 1000 * _CHECK_SECONDS,
    # After a seek or a new assignment, a partition waits for the pending fetch of the others.
    "fetch.max.wait.ms": 200,
    "request.timeout.ms": 10_000,
    "delivery.timeout.ms": 20_000,
    "max.block.ms": 20_000,
}
_LEFT_OUT = (
    *("acks", "enable.idempotence", "max.in.flight.requests.per.connection", "retries", "linger.ms", "batch.size"),
    *("buffer.memory", "fetch.min.bytes"),
)


def _is_left_out(name: str) -> bool:
    return name in _LEFT_OUT or name.startswith(("partitioner.", "group."))


def refuse_overridden(settings: Mapping[str, str]) -> None:
    """For settings that are given to SQL alone. A connection or a file may have others, for its other uses."""
    for name, value in settings.items():
        is_replaced = value != str(_FIXED[name]) if name in _FIXED else _is_left_out(name)
        # The partitioner is allowed, because INSERT uses it.
        if is_replaced and name != "partitioner.class":
            raise SettingError(
                ErrorCode.UNSUPPORTED_SETTING,
                f"{name}: SQL and connectors choose this themselves, to write each result once. Remove the setting",
            )


class TopicInfo(NamedTuple):
    id: str
    partition_count: int


class Bounds(NamedTuple):
    """The first and the end offsets of a topic's partitions, at or after `time`."""

    topic: TopicInfo
    starts: dict[int, int]
    ends: dict[int, int]
    time: float


class LinkClient(Client):
    """A client whose waits and retries end with `stopping`."""

    def __init__(self, settings: list[tuple[str, str]], stopping: threading.Event) -> None:
        super().__init__(settings)
        self.keep_open_at_exit()
        self.stopping = stopping

    def check(self) -> None:
        if self.stopping.is_set():
            raise ClosedError(ErrorCode.CLOSED, "the query is being stopped")

    async def sleep(self, seconds: float) -> None:
        self.stopping.wait(seconds)
        self.check()

    async def run_admin(self, operation: str, arguments: str, timeout_ms: int) -> tuple[int, str]:
        queue = _native.Queue(1)
        self.native.admin(operation, arguments, timeout_ms, queue, 0)
        while not (done := queue.poll(_STOP_CHECK_MS)):
            self.check()
        return done[0][1:]

    async def admin(self, operation: str, timeout: float = 30, /, **arguments: Any) -> Any:
        """A broker may not know yet of a topic that another one has just created."""
        return await super().admin(operation, timeout, confirmUnknownTopics=True, **arguments)


class Link(BaseConnection):
    """Another connection to the same cluster, with the settings that queries need. Its retries end with `stopping`."""

    def __init__(
        self, connection: ClientApi | Client, stopping: threading.Event | None = None, **settings: str | int
    ) -> None:
        client = connection if isinstance(connection, Client) else client_of(connection)
        given = {name: value for name, value in client.settings if not _is_left_out(name)}
        own = {name.replace("_", "."): value for name, value in settings.items()}
        pairs = [(name, str(value)) for name, value in {**_DEFAULTS, **given, **_FIXED, **own}.items()]
        self.client = LinkClient(pairs, stopping or threading.Event())
        super().__init__(self.client)

    def __enter__(self) -> Link:
        return self

    def close(self, timeout: float | None = None) -> None:
        """Closes without flushing, because every record that matters has already been waited for."""
        self.client.release()

    def stop(self) -> None:
        self.client.stopping.set()

    def check(self) -> None:
        self.client.check()

    def describe(self, topic: str) -> TopicInfo:
        """Raises Paused if the topic does not exist."""
        deadline = monotonic() + MISSING_SECONDS
        while True:
            try:
                found = run_blocking(self.client.describe_topic(topic))
                return TopicInfo(found["topicId"], len(found["partitions"]))
            except UnknownTopicError:
                if monotonic() >= deadline:
                    raise Paused(f"topic {topic} was deleted; drop what uses it, and create that again") from None
            run_blocking(self.client.sleep(0.1))

    def has_topic(self, topic: str) -> bool:
        """Unlike `describe`, it does not wait for a topic to appear."""
        try:
            run_blocking(self.client.describe_topic(topic))
        except UnknownTopicError:
            return False
        return True

    def missing(self, topics: Iterable[str]) -> set[str]:
        """Those that do not exist. They share one wait for the broker's metadata."""
        left, deadline = set(topics), monotonic() + MISSING_SECONDS
        while left and (left := left - self.describe_all(left).keys()) and monotonic() < deadline:
            run_blocking(self.client.sleep(0.1))
        return left

    def describe_all(self, topics: Iterable[str] = ()) -> dict[str, TopicInfo]:
        """Takes one request for these topics, or by default for all. It omits those that the broker does not know."""
        try:
            found = run_blocking(self.client.admin("metadata", topics=list(topics)))["topics"]
        except UnknownTopicError:
            found = run_blocking(self.client.admin("metadata"))["topics"]
        return {it["topic"]: TopicInfo(it["topicId"], len(it["partitions"])) for it in found}

    def bounds(self, topics: list[str], *, is_stable: bool = False) -> dict[str, Bounds]:
        """Asks each leader once for all these topics. It leaves out one that is missing, or has a partition offline.

        is_stable   the ends are the last stable offsets, and not the high watermarks
        """
        if not topics:
            return {}
        now, found = time.time(), {}
        asked = {"timestamps": ["earliest", "latest"], "readCommitted": is_stable, "required": "none"}
        for topic in run_blocking(self.client.admin("list_offsets", topics=topics, **asked))["topics"]:
            offsets = {it["partition"]: it.get("offsets") or [None] for it in topic["partitions"]}
            if offsets and not any(None in pair for pair in offsets.values()):
                starts, ends = ({at: pair[side] for at, pair in offsets.items()} for side in (0, 1))
                found[topic["topic"]] = Bounds(TopicInfo(topic["topicId"], len(offsets)), starts, ends, now)
        return found

    def ends(self, topic: str) -> dict[int, int]:
        """The last stable offsets."""
        return run_blocking(self.client.offsets_at(topic, "latest", requestTimeoutMs=1000 * _CHECK_SECONDS))


def topic_settings(link: BaseConnection, topic: str) -> dict[str, str]:
    """Returns the topic's settings, or nothing if the user may not see them or the broker does not know the topic."""
    try:
        return {
            setting["name"]: setting["value"]
            for setting in link.admin.run("describe_settings", {"kind": "topic", "name": topic})
        }
    except Error as error:
        if error.code not in (ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION):
            raise
        return {}


def identity_of(connection: BaseConnection, topic: str, topic_id: str) -> str:
    """An identity that a topic shares with its mirrors and restored copies, whose offsets have the same meaning."""
    return topic_settings(connection, topic).get("ottla.origin.id") or topic_id


def first_offsets(
    connection: BaseConnection, sources: Iterable[Relation], starts: Mapping[str, Mapping[int, int]]
) -> Offsets:
    """Where a new query starts: at `starts`, and in other partitions at the first record."""
    return {
        (source.name, partition): starts.get(source.name, {}).get(partition, start)
        for source in sources
        for partition, start in run_blocking(client_of(connection).offset_bounds(source.topic)).starts.items()
    }


def start_offsets(link: Link, topic: str, start: str) -> dict[int, int]:
    """The offsets that the option `start` stands for now."""
    position: Any = start
    if start.startswith("-"):
        position = datetime.timedelta(microseconds=duration(start[1:]))
    elif start not in ("earliest", "latest"):
        position = datetime.datetime.fromisoformat(start)
        position = position.replace(tzinfo=position.tzinfo or datetime.UTC)

    async def offsets() -> dict[int, int]:
        return await topic_client_of(link.topic(topic)).offsets(
            position, await link.client.offset_bounds(topic), "start"
        )

    return run_blocking(offsets())


class Feed:
    """Turns the records of a plan's sources into steps. It belongs to one thread, and must be closed.

        with Feed(connection, catalog, plan, first_offsets(connection, relations, starts)) as feed:
            while True:
                for step in feed.steps():
                    ...

    offsets     the next offsets after the last step
    batches     the records of the last step by source, and those of the other steps of a batch that was halved
    topic_ids   the topics that must not be deleted or created again, each with its id or that of its origin
    owns        whether it reads a partition that is added to a source
    is_current  whether the plan's types are still those of its sources. It is asked after records were fetched
    """

    def __init__(
        self,
        connection: BaseConnection,
        catalog: Catalog,
        plan: Plan,
        offsets: Offsets,
        encode: Callable[[str], str] | None = None,
        *,
        directory: pathlib.Path | None = None,
        topic_ids: Mapping[str, str] | None = None,
        owns: Callable[[str, int], bool] = lambda source, partition: True,
        is_current: Callable[[], bool] = lambda: True,
    ) -> None:
        self.offsets = dict(offsets)
        self.batches: dict[str, Any] = {}
        # A new query runs one step without records, because count(*) of no records is still a row.
        self.is_new = True
        self._owns, self._is_current = owns, is_current
        self._catalog = catalog
        self._identities = dict(topic_ids or {})
        # These are the topics' ids in this cluster, whereas `_identities` may have the ids of their origins.
        self._topic_ids: dict[str, str] = {}
        self.topics = {source.relation.name: source.relation.topic for source in plan.sources}
        self._lookups = {source.relation.name for source in plan.sources if source.lookup}
        self._ends: Offsets = {}
        # The other sources are paused until the lookup tables are read up to these offsets.
        self._lookup_ends: Offsets | None = None
        self._checked = self._ends_checked = float("-inf")
        with contextlib.ExitStack() as stack:
            self._link = connection if isinstance(connection, Link) else stack.enter_context(Link(connection))
            directory = directory or pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="ottla-sql-")))
            partitions = {name: sorted(at for source, at in offsets if source == name) for name in self.topics}
            self.pipeline = Pipeline(plan, partitions, str(directory), encode)
            stack.callback(self.pipeline.close)
            self._codecs = {source.relation.name: formats.Codec(self._link, source.relation) for source in plan.sources}
            # Each consumer has its sources by topic. Two sources of one topic need two positions, so two consumers.
            self._consumers: list[tuple[Any, dict[str, str]]] = []
            # A consumer whose close has failed keeps its client's sockets open until it is released.
            stack.callback(self._consumers.clear)
            for name, topic in self.topics.items():
                if all(topic in names for _, names in self._consumers):
                    self._consumers.append((stack.enter_context(self._link.consumer(auto_ack=False)), {}))
                next(names for _, names in self._consumers if topic not in names)[topic] = name
            # These are the consumers' positions.
            self.positions: Offsets = {}
            self._stack = stack.pop_all()

    def close(self) -> None:
        self._stack.close()

    def __enter__(self) -> Feed:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def lag(self) -> int:
        return sum(max(0, end - self.offsets[partition]) for partition, end in self._ends.items())

    @property
    def at_end(self) -> set[tuple[str, int]]:
        """The partitions that are read to their end."""
        return {partition for partition, end in self._ends.items() if self.offsets[partition] >= end}

    @property
    def is_settled(self) -> bool:
        """Whether everything has been read, and no further step will run without a new record."""
        pipeline, watermarks = self.pipeline, self.pipeline.watermarks
        is_read = not self.is_new and len(self.at_end) == len(self.offsets)
        return (
            is_read
            and watermarks.settled(time.time(), pipeline.wall_clock_sources)
            and pipeline.next_watermark() == watermarks.current
        )

    def steps(self, timeout: float = POLL_SECONDS) -> Iterator[Step]:
        """Waits for records, and yields their steps: none if there is nothing to do. Raises Paused.

        The loop must take all steps, or close the feed.
        """
        moved: Offsets = {}
        watermark = NEVER
        self.batches = {}
        if not self.is_new and not self._add_partitions():
            self.seek(self.offsets)
            plan = self.pipeline.plan
            count_max = min(plan.options.batch_max, _STEP_RECORDS_MAX) if plan.result.is_table else _STEP_RECORDS_MAX
            self.batches, moved = self.poll(timeout, dict.fromkeys(self._paused_partitions(), 0), count_max)
            if self.batches and not self._is_current():
                return
            self._read_upstream_watermarks(has_records=bool(moved))
            watermark = self._advance_idle_partitions(moved)
            if not moved and max(watermark, self.pipeline.next_watermark()) <= self.pipeline.watermarks.current:
                return
        for step in self.pipeline.run(self.batches, watermark):
            self.offsets.update(moved if step.is_last else step.offsets)
            self.is_new = False
            if monotonic() - self._checked > _CHECK_SECONDS + 1:
                # DROP may have given up waiting for this task, and writing a record would create the deleted topic
                # again.
                self.check_topics()
            yield step

    def poll(self, timeout: float, ends: Offsets, count_max: int = _STEP_RECORDS_MAX) -> tuple[dict[str, Any], Offsets]:
        """The next records before `ends` by source, and the offsets that have moved."""
        batches: dict[str, Any] = {}
        moved: Offsets = {}
        for consumer, names in self._consumers:
            own = {(self.topics[name], at): end for (name, at), end in ends.items() if name in names.values()}
            wait = 0 if moved else timeout if len(self._consumers) == 1 else min(timeout, 0.02)
            try:
                batch = consumer.poll_arrow(wait, count_max, ends=own)
            except Error as error:
                if error.code == ErrorCode.OFFSET_OUT_OF_RANGE:
                    self._check_positions()
                    # A retry would skip the records that have replaced the lost ones.
                    if "log was truncated" in error.message:
                        raise Paused(f"{error.message}. {_START_OVER}") from error
                raise
            for topic, records in batch.topics.items():
                batches[names[topic]] = self._codecs[names[topic]].prepare(records)
            moved.update({(names[topic], at): offset for (topic, at), offset in batch.offsets.items()})
            for (topic, at), end in batch.end_offsets.items():
                self._ends[names[topic], at] = max(end, self._ends.get((names[topic], at), 0))
        self.positions.update(moved)
        return batches, moved

    def seek(self, offsets: Offsets) -> None:
        """Makes `poll` read these partitions from these offsets, and no others."""
        if offsets == self.positions:
            return
        for consumer, names in self._consumers:
            own = {(name, at): (self.topics[name], at) for name, at in offsets if name in names.values()}
            consumer.assign(own.values())
            for key, partition in own.items():
                if self.positions.get(key) != offsets[key]:
                    consumer.seek(partition, offsets[key])
        self.positions = dict(offsets)

    def add_partition(self, source: str, partition: int) -> None:
        self.pipeline.add_partition(source, partition)
        self.offsets[source, partition] = 0

    def _paused_partitions(self) -> set[tuple[str, int]]:
        if self._lookup_ends is None:
            self._fetch_ends()
            self._lookup_ends = {}
            if self.pipeline.plan.mixes_times:
                self._prefetch()
        if not self._lookup_ends:
            self._lookup_ends = {
                key: end for key, end in self._ends.items() if key[0] in self._lookups and end > self.offsets[key]
            }
        if any(self.offsets[key] < end for key, end in self._lookup_ends.items()):
            return {key for key in self.offsets if key[0] not in self._lookups}
        # The streams now get a step, however busy the lookup tables are.
        self._lookup_ends = {}
        return self.pipeline.watermarks.too_far_ahead(self.at_end) if self.pipeline.plan.is_timed else set()

    def _prefetch(self) -> None:
        """Waits until each partition with records has answered, so that the first step merges them by time."""
        deadline = monotonic() + _PREFETCH_SECONDS
        for consumer, names in self._consumers:
            own = {(self.topics[name], at): (name, at) for name, at in self.offsets if name in names.values()}
            missing = {partition for partition, key in own.items() if key not in self.at_end}
            while missing and monotonic() < deadline:
                missing -= consumer.poll_arrow(0.005, ends=dict.fromkeys(own, 0)).end_offsets.keys()

    def _read_upstream_watermarks(self, *, has_records: bool) -> None:
        """Takes the watermarks of the queries that write its sources, as far as their records were in earlier steps.

        A new writer takes longer to start than the catalog can be stale, so its records do not move a watermark.
        """
        watermarks = self.pipeline.watermarks
        sources = [it for it in self.pipeline.plan.sources if it.watermark_spec.is_tracked]
        if sources and (has_records or watermarks.upstream):
            self._catalog.refresh(age_max=_CATALOG_SECONDS[not has_records])
        upstream = {}
        for source in sources:
            name = source.relation.name
            read = {at: offset for (own, at), offset in self.offsets.items() if own == name}
            if (watermark := self._catalog.watermark(source.relation, read)) is not None:
                upstream[name] = max(NEVER, watermark - source.grace if source.has_grace else watermark)
        watermarks.upstream = upstream

    def _advance_idle_partitions(self, moved: Offsets) -> int:
        """Advances the watermarks of idle partitions. Returns the query watermark that `max_delay` requires.

        Advancing a watermark can make records late. So the end offsets are fetched first, to tell an idle partition
        from one whose fetches fail.
        """
        pipeline = self.pipeline

        def advances() -> tuple[Offsets, int]:
            now, is_read = time.time(), all(self.positions[key] >= end for key, end in self._ends.items())
            idle = pipeline.watermarks.idle_advances(now, self.at_end - moved.keys(), pipeline.wall_clock_sources)
            return idle, pipeline.wall_clock_watermark(now) if is_read else NEVER

        advanced, watermark = advances()
        if (advanced or watermark > NEVER) and monotonic() - self._ends_checked > _ENDS_SECONDS:
            self._fetch_ends()
            advanced, watermark = advances()
        pipeline.watermarks.by_partition.update(advanced)
        return watermark

    def _fetch_ends(self) -> None:
        for name, topic in self.topics.items():
            self._ends.update(
                {(name, at): end for at, end in self._link.ends(topic).items() if (name, at) in self.offsets}
            )
        self._ends_checked = monotonic()

    def check_topics(self) -> dict[str, int]:
        """Raises Paused if a topic was replaced. Returns the partition counts."""
        counts = {}
        for topic in sorted({*self.topics.values(), *self._identities}):
            found, counts[topic] = self._link.describe(topic)
            if topic not in self._topic_ids:
                expected = self._identities.get(topic, found)
                is_same = expected == found or expected == identity_of(self._link, topic, found)
                self._topic_ids[topic] = found if is_same else expected
            if self._topic_ids[topic] != found:
                raise Paused(f"topic {topic} was deleted and created again; drop the query and create it again")
        return counts

    def _add_partitions(self) -> bool:
        if monotonic() - self._checked < _CHECK_SECONDS:
            return False
        counts = self.check_topics()
        self._checked = monotonic()
        known = len(self.offsets)
        for name, topic in self.topics.items():
            for partition in range(counts[topic]):
                if (name, partition) not in self.offsets and self._owns(name, partition):
                    self.add_partition(name, partition)
        return len(self.offsets) > known

    def _check_positions(self) -> None:
        self.check_topics()
        for name, topic in self.topics.items():
            _, starts, ends = run_blocking(self._link.client.offset_bounds(topic))
            for (source, at), position in self.positions.items():
                if source == name and not starts[at] <= position <= ends[at]:
                    raise Paused(
                        f"the query needs offset {position} of partition {at} of topic {topic}, which has only the "
                        f"offsets from {starts[at]} to {ends[at]}: records were deleted, by retention or otherwise. "
                        f"{_START_OVER}"
                    )
