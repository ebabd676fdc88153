"""Inspects and administers groups: their members, offsets, lag and settings."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import Any, NamedTuple

from ottla._client.client import Client
from ottla._client.range import Position, timestamp_of
from ottla._client.settings import SettingValue, changes_of
from ottla._client.summaries import group_page, lag_of
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import blocking, run_blocking
from ottla._common.validation import TopicOrName, check_int, check_name, topic_name
from ottla._display.render import Displayable, Page
from ottla.errors import TimedOutError


class GroupMember(NamedTuple):
    """A member of a group, with its assigned partitions.

    id           the member id
    client_id    the client.id of its client
    host         the address from which it connected
    partitions   its assignment, as pairs of a topic and a partition

    >>> _ = kafka.topic("orders").send(b"tea").result()
    >>> with kafka.topic("orders").consume("billing") as records:
    ...     record = next(iter(records))
    ...     [member.partitions for member in kafka.group("billing").members()]
    [[('orders', 0)]]
    """

    id: str
    client_id: str
    host: str
    partitions: list[tuple[str, int]]


class GroupProgress(NamedTuple):
    """A group's progress in one partition. Unknown numbers are None.

    topic                 the topic's name
    partition             the partition's index
    offset                the committed offset; for a share group, all records below it are finished
    end                   the offset after the last record
    lag                   the number of records that the group has not read or, for a share group, has not finished
    unfinished            how many of those records a share group has delivered at least once
    dead                  how many records a share group has rejected or run out of attempts for, and not revived
    dead_letter_problem   why a share group's dead letters cannot be written, or None

    Apache Kafka does not report the last three fields.

    >>> _ = kafka.topic("orders").send(b"tea").result()
    >>> _ = kafka.group("billing").reset("earliest", "orders")
    >>> [(one.topic, one.offset, one.lag) for one in kafka.group("billing").progress()]
    [('orders', 0, 1)]
    """

    topic: str
    partition: int
    offset: int | None
    end: int | None
    lag: int | None
    unfinished: int | None
    dead: int | None
    dead_letter_problem: str | None


class RevivedJobs(NamedTuple):
    """What `Group.revive` has done with the dead letters that it has read.

    revived    how many jobs are available to the group again
    appended   how many copies it has appended to the jobs' topic
    pending    how many jobs the group was going to get anyway, for example after a reset
    skipped    how many jobs cannot come back

    >>> _ = kafka.topic("jobs").send(b"cat.png")
    >>> with kafka.topic("jobs").queue("workers", follow=False, dead_letters="dlq.jobs") as queue:
    ...     for job in queue:
    ...         job.reject()
    >>> kafka.group("workers").revive()
    RevivedJobs(revived=1, appended=0, pending=0, skipped=0)
    """

    revived: int
    appended: int
    pending: int
    skipped: int


def _offset_spec(to: Position) -> str:
    """Converts a position to the form that the reset_offsets operation takes."""
    if isinstance(to, int) or to in ("earliest", "latest"):
        return str(to)
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(timestamp_of(to, "to") // 1000))


async def _positions(client: Client, group: str) -> dict[tuple[str, int], Any]:
    """The group's position in each partition: an offset and, for a share group, a lag."""
    offsets = await client.admin("group_offsets", group=group)
    return {(position["topic"], position["partition"]): position for position in offsets}


async def committed_offsets(client: Client, group: str) -> dict[tuple[str, int], int]:
    return {partition: position["offset"] for partition, position in (await _positions(client, group)).items()}


class Group(Displayable):
    """A consumer group, share group or streams group, whichever client its members use. See `Connection.group`.

    name   the group id

    >>> orders, billing = kafka.topic("orders"), kafka.group("billing")
    >>> orders.send_many([b"tea", b"milk"])
    2
    >>> billing.lag("orders")
    2
    >>> with orders.consume("billing", follow=False) as records:
    ...     len(list(records))
    2
    >>> billing.wait_until_caught_up("orders")
    >>> billing.offsets(), billing.lag()
    ({('orders', 0): 2}, 0)
    """

    def __init__(self, client: Client, name: str) -> None:
        check_name("group", name)
        self._client = client
        self.name = name

    @blocking
    async def members(self) -> list[GroupMember]:
        """Returns the current members and their assignments."""
        return sorted(
            GroupMember(
                member["memberId"],
                member["clientId"],
                member["clientHost"],
                [(assigned["topic"], assigned["partition"]) for assigned in member["partitions"]],
            )
            for member in await self._client.admin("group_members", group=self.name)
        )

    @blocking
    async def offsets(self) -> dict[tuple[str, int], int]:
        """Returns the committed offsets by topic and partition. For a share group, all earlier records are finished."""
        return await committed_offsets(self._client, self.name)

    @blocking
    async def lag(self, topic: TopicOrName | None = None) -> int:
        """Returns the distance from the committed to the last stable offsets, for one topic or for all with commits.

        The lag of a share group is the number of records that it has not finished.
        """
        return await self._lag(await _positions(self._client, self.name), topic)

    @blocking
    async def progress(self) -> list[GroupProgress]:
        """Returns the offset and lag for each partition of the topics that the group reads. The group must exist."""
        fields = ("topic", "partition", "offset", "logEndOffset", "lag", "unfinished", "dead", "deadLetterProblem")
        rows = await self._client.admin("describe_group", group=self.name)
        return [GroupProgress._make(map(row.get, fields)) for row in rows if row["topic"] is not None]

    @blocking
    async def wait_until_caught_up(self, topic: TopicOrName | None = None, timeout: float = 10) -> None:
        """Waits until the group has no lag in the topic, or by default in any topic for which it has committed offsets.

        This depends on the members' commits, and most clients commit only every five seconds.
        """
        await self._client.flush()
        deadline = monotonic() + timeout
        while True:
            positions = await _positions(self._client, self.name)
            lag = await self._lag(positions, topic) if topic is not None or positions else None
            if lag == 0:
                return
            if monotonic() >= deadline:
                reason = "it has no committed offsets" if lag is None else f"it is {lag} offsets behind"
                raise TimedOutError(
                    ErrorCode.TIMED_OUT,
                    f"group {self.name} did not catch up within {timeout} s: {reason}",
                    retriable=True,
                )
            await self._client.sleep(0.01)

    @blocking
    async def reset(
        self, to: Position, topic: TopicOrName | None = None, *, partition: int | None = None, share: bool = False
    ) -> dict[tuple[str, int], int]:
        """Resets the offsets of a group that has no members, and returns the new offsets.

        to          "earliest", "latest", an offset, or a time as in `Topic.read`, which is rounded down to a second
        topic       reset only this topic. By default, all topics that the group has read are reset
        partition   reset only this partition of the topic
        share       if the group does not exist yet, create it as a share group instead of a consumer group

        A share group receives every record from that position again, including those that it has already finished.

        >>> _ = kafka.topic("orders").send_many([b"tea", b"milk"])
        >>> kafka.group("billing").reset("latest", "orders")
        {('orders', 0): 2}
        """
        topic = None if topic is None else topic_name(topic)
        check_int("partition", partition, 0)
        await self._client.flush()
        resets = await self._client.admin(
            "reset_offsets", group=self.name, topic=topic, partition=partition, to=_offset_spec(to), share=bool(share)
        )
        return {(change["topic"], change["partition"]): change["offset"] for change in resets}

    @blocking
    async def revive(
        self,
        *,
        limit: int | None = None,
        append: bool = False,
        skip: bool = False,
        dead_letters: TopicOrName | None = None,
        timeout: float = 300,
    ) -> RevivedJobs:
        """Makes the dead jobs of a share group available to it again, with all their attempts.

        limit          handle at most this many dead letters
        append         append copies to the jobs' topic instead, where all its readers get them
        skip           pass over a job that cannot come back, instead of raising an Error there
        dead_letters   read this topic instead of the group's dead-letter topic
        timeout        raise an Error if letters are left after so many seconds

        Other groups see nothing, and the topic stays as it is. Each call continues after the letters that earlier
        calls have handled.

        >>> jobs = kafka.topic("jobs", value="str")
        >>> _ = jobs.send("cat.png")
        >>> with jobs.queue("workers", follow=False, dead_letters="dlq.jobs") as queue:
        ...     for job in queue:
        ...         job.reject("the disk is full")
        >>> kafka.group("workers").revive().revived
        1
        >>> with jobs.queue("workers", follow=False) as queue:
        ...     [(job.value, job.attempt) for job in queue]
        [('cat.png', 1)]
        """
        check_int("limit", limit, 1)
        topic = None if dead_letters is None else topic_name(dead_letters, "dead_letters")
        counts = await self._client.admin(
            "revive_jobs",
            timeout,
            group=self.name,
            deadLetters=topic,
            limit=limit,
            append=bool(append),
            skip=bool(skip),
        )
        return RevivedJobs._make(counts[name] for name in RevivedJobs._fields)

    @blocking
    async def delete(self, *, missing_ok: bool = False) -> None:
        """Deletes a group that has no members, along with its offsets. Its settings remain."""
        await self._client.admin("delete_group", group=self.name, missingOk=bool(missing_ok))

    @blocking
    async def settings(self) -> dict[str, str | None]:
        """Returns all settings of the group, including those at their default values."""
        found = await self._client.admin("describe_settings", kind="group", name=self.name)
        return {setting["name"]: setting["value"] for setting in found}

    @blocking
    async def configure(self, settings: Mapping[str, SettingValue]) -> None:
        """Changes settings atomically. A value of None restores the default. The group does not need to exist yet.

        >>> kafka.group("workers").configure({"share.delivery.count.limit": 3})
        >>> kafka.group("workers").settings()["share.delivery.count.limit"]
        '3'
        """
        await self._client.admin("change_settings", kind="group", name=self.name, settings=changes_of(settings))

    async def _lag(self, positions: Mapping[tuple[str, int], Any], topic: TopicOrName | None) -> int:
        lag = 0
        for name in {name for name, _ in positions} if topic is None else {topic_name(topic)}:
            _, starts, ends = await self._client.offset_bounds(name)
            lag += sum(lag_of(positions.get((name, index), {}), starts[index], end) for index, end in ends.items())
        return lag

    def _page(self) -> Page:
        return run_blocking(group_page(self._client, self.name, run_blocking(_positions(self._client, self.name))))

    def __repr__(self) -> str:
        return f"<ottla.Group {self.name}>"
