"""Groups as seen from outside: their members, offsets, lag and settings."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import Any, NamedTuple

from ottla._client.base_connection import BaseConnection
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
    """How far a group has come in one partition. A number that is not known is None.

    topic                 the topic's name
    partition             the partition's index
    offset                the committed offset; a share group has finished all records below it
    end                   the offset behind the last record
    lag                   how many records the group has not read, or a share group has not finished
    unfinished            how many of those a share group has delivered at least once
    dead                  how many records of a share group were rejected or ran out of attempts, since its last reset
    dead_letter_problem   why a share group's dead letters cannot be written, or None

    Apache Kafka does not report the last three.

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


def _offset_spec(to: Position) -> str:
    """A position as the operation reset_offsets takes it."""
    if isinstance(to, int) or to in ("earliest", "latest"):
        return str(to)
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(timestamp_of(to, "to") // 1000))


class Group(Displayable):
    """A consumer group, share group or streams group of any client; `Connection.group` creates it.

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

    def __init__(self, connection: BaseConnection, name: str) -> None:
        check_name("group", name)
        self._connection = connection
        self.name = name

    @blocking
    async def members(self) -> list[GroupMember]:
        """The current members, and their assignments."""
        return sorted(
            GroupMember(
                member["memberId"],
                member["clientId"],
                member["clientHost"],
                [(assigned["topic"], assigned["partition"]) for assigned in member["partitions"]],
            )
            for member in await self._connection._admin("group_members", group=self.name)
        )

    @blocking
    async def offsets(self) -> dict[tuple[str, int], int]:
        """The committed offsets, by topic and partition. A share group has finished all records below its offsets."""
        return await self._committed()

    @blocking
    async def lag(self, topic: TopicOrName | None = None) -> int:
        """The distance from the committed to the last stable offsets: in one topic, or in all that have commits.

        The lag of a share group is the number of records that it has not finished.
        """
        return await self._lag(await self._positions(), topic)

    @blocking
    async def progress(self) -> list[GroupProgress]:
        """The offset and the lag in each partition of the topics that the group reads. The group must exist."""
        fields = ("topic", "partition", "offset", "logEndOffset", "lag", "unfinished", "dead", "deadLetterProblem")
        rows = await self._connection._admin("describe_group", group=self.name)
        return [GroupProgress._make(map(row.get, fields)) for row in rows if row["topic"] is not None]

    @blocking
    async def wait_until_caught_up(self, topic: TopicOrName | None = None, timeout: float = 10) -> None:
        """Waits until the group has no lag in the topic; without a topic, in those for which it has committed offsets.

        It has to wait for the members' commits, and most clients commit every five seconds.
        """
        await self._connection._flush()
        deadline = monotonic() + timeout
        while True:
            positions = await self._positions()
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
            await self._connection._sleep(0.01)

    @blocking
    async def reset(
        self, to: Position, topic: TopicOrName | None = None, *, partition: int | None = None, share: bool = False
    ) -> dict[tuple[str, int], int]:
        """Moves the offsets of a group without members, and returns the new ones.

        to          "earliest", "latest", an offset, or a time as in `Topic.read`, which is rounded down to a second
        topic       only this topic; otherwise all that the group has read
        partition   only this partition of the topic
        share       a group that does not exist yet becomes a share group, not a consumer group

        A share group gets every record from there on again, also those that it has finished.

        >>> _ = kafka.topic("orders").send_many([b"tea", b"milk"])
        >>> kafka.group("billing").reset("latest", "orders")
        {('orders', 0): 2}
        """
        topic = None if topic is None else topic_name(topic)
        check_int("partition", partition, 0)
        await self._connection._flush()
        resets = await self._connection._admin(
            "reset_offsets", group=self.name, topic=topic, partition=partition, to=_offset_spec(to), share=bool(share)
        )
        return {(change["topic"], change["partition"]): change["offset"] for change in resets}

    @blocking
    async def delete(self, *, missing_ok: bool = False) -> None:
        """Deletes a group without members, and its offsets. Its settings stay."""
        await self._connection._admin("delete_group", group=self.name, missingOk=bool(missing_ok))

    @blocking
    async def settings(self) -> dict[str, str | None]:
        """All settings of the group, also those that have their defaults."""
        found = await self._connection._admin("describe_settings", kind="group", name=self.name)
        return {setting["name"]: setting["value"] for setting in found}

    @blocking
    async def configure(self, settings: Mapping[str, SettingValue]) -> None:
        """Changes all of these settings, or none. None restores a default. The group need not exist yet.

        >>> kafka.group("workers").configure({"share.delivery.count.limit": 3})
        >>> kafka.group("workers").settings()["share.delivery.count.limit"]
        '3'
        """
        await self._connection._admin("change_settings", kind="group", name=self.name, settings=changes_of(settings))

    async def _positions(self) -> dict[tuple[str, int], Any]:
        """Each has an offset, and for a share group a lag."""
        offsets = await self._connection._admin("group_offsets", group=self.name)
        return {(position["topic"], position["partition"]): position for position in offsets}

    async def _committed(self) -> dict[tuple[str, int], int]:
        return {partition: position["offset"] for partition, position in (await self._positions()).items()}

    async def _lag(self, positions: Mapping[tuple[str, int], Any], topic: TopicOrName | None) -> int:
        lag = 0
        for name in {name for name, _ in positions} if topic is None else {topic_name(topic)}:
            _, starts, ends = await self._connection._offset_bounds(name)
            lag += sum(lag_of(positions.get((name, index), {}), starts[index], end) for index, end in ends.items())
        return lag

    def _page(self) -> Page:
        return run_blocking(group_page(self._connection, self.name, run_blocking(self._positions())))

    def __repr__(self) -> str:
        return f"<ottla.Group {self.name}>"
