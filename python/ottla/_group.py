"""Queries about consumer groups: their members, committed offsets and lag."""

from __future__ import annotations

import time
from typing import NamedTuple

from ottla._base_connection import BaseConnection
from ottla._display import Displayable, Page
from ottla._error_codes import ErrorCode
from ottla._summaries import group_page
from ottla._sync import blocking, run_blocking
from ottla._validation import check_name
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


class Group(Displayable):
    """A consumer group of any client; `Connection.group` creates it.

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
                [(one["topic"], one["partition"]) for one in member["partitions"]],
            )
            for member in await self._connection._admin("group_members", group=self.name)
        )

    @blocking
    async def offsets(self) -> dict[tuple[str, int], int]:
        """The committed offsets, by topic and partition."""
        return await self._committed()

    @blocking
    async def lag(self, topic: str | None = None) -> int:
        """The distance from the committed to the last stable offsets: in one topic, or in all that have commits."""
        return await self._lag(topic)

    @blocking
    async def wait_until_caught_up(self, topic: str | None = None, timeout: float = 10) -> None:
        """Waits until the group has no lag in the topic; without a topic, in those for which it has committed offsets.

        It has to wait for the members' commits, and most clients commit every five seconds.
        """
        await self._connection._flush()
        deadline = time.monotonic() + timeout
        while True:
            lag = await self._lag(topic) if topic is not None or await self._committed() else None
            if lag == 0:
                return
            if time.monotonic() >= deadline:
                reason = "it has committed nothing" if lag is None else f"it is {lag} offsets behind"
                raise TimedOutError(
                    ErrorCode.TIMED_OUT,
                    f"group {self.name} has not caught up within {timeout} s: {reason}",
                    retriable=True,
                )
            await self._connection._sleep(0.01)

    async def _committed(self) -> dict[tuple[str, int], int]:
        offsets = await self._connection._admin("group_offsets", group=self.name)
        return {(one["topic"], one["partition"]): one["offset"] for one in offsets}

    async def _lag(self, topic: str | None) -> int:
        committed = await self._committed()
        lag = 0
        for name in {name for name, _ in committed} if topic is None else {topic}:
            _, starts, ends = await self._connection._offset_bounds(name)
            lag += sum(
                max(0, end - committed.get((name, partition), starts[partition])) for partition, end in ends.items()
            )
        return lag

    def _page(self) -> Page:
        return run_blocking(group_page(self._connection, self.name, run_blocking(self._committed())))

    def __repr__(self) -> str:
        return f"<ottla.Group {self.name}>"
