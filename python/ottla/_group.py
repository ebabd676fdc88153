"""A consumer group, as one sees it from outside."""

from __future__ import annotations

import base64
import io
import time
from typing import TYPE_CHECKING, NamedTuple, Optional

from ottla.checks import check_name
from ottla.codes import ErrorCode
from ottla.display import Page, Shown
from ottla.errors import Error, TimedOutError
from ottla.pages import group_page
from ottla.waiting import blocking, finish

if TYPE_CHECKING:
    from ottla.connection import Connection


class GroupMember(NamedTuple):
    """A member of a group, with the topics and numbers of the partitions that it reads."""

    id: str
    client_id: str
    host: str
    partitions: list[tuple[str, int]]


def _classic_partitions(assignment: str) -> list[tuple[str, int]]:
    """Reads what the leader of a classic group has given to a member. Any client may have written it, so it may end too early."""
    data = io.BytesIO(base64.b64decode(assignment)[2:])  # behind the version

    def number(size: int) -> int:
        part = data.read(size)
        if len(part) < size:
            raise EOFError
        return int.from_bytes(part, "big")

    found = []
    try:
        for _ in range(number(4)):
            topic = data.read(number(2)).decode(errors="replace")
            found += [(topic, number(4)) for _ in range(number(4))]
    except EOFError:
        return []
    return sorted(found)


class Group(Shown):
    """A consumer group of any client; `Connection.group` makes it."""

    def __init__(self, connection: Connection, name: str) -> None:
        check_name("group", name)
        self._connection = connection
        self.name = name

    @blocking
    async def members(self) -> list[GroupMember]:
        """Who belongs to the group now, and what each reads."""
        connection = self._connection
        try:
            return await connection._insist(self._read_members)
        except Error as error:
            if error.code not in (ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION):
                raise
        return await connection._insist(self._read_classic_members)

    @blocking
    async def offsets(self) -> dict[tuple[str, int], int]:
        """The committed offsets by topic and partition: where the group goes on."""
        return await self._committed()

    @blocking
    async def lag(self, topic: Optional[str] = None) -> int:
        """How many offsets of committed records the group has not committed: in one topic, or in all that it has begun to read."""
        return await self._behind(topic)

    @blocking
    async def wait_until_caught_up(self, topic: Optional[str] = None, timeout: float = 10) -> None:
        """Waits until the group has committed everything that is in the topic now; without a topic, in those of which it has
        committed something. It has to wait for the members' commits, and most clients make one every five seconds."""
        await self._connection._flush()
        end = time.monotonic() + timeout
        while True:
            lag = await self._behind(topic) if topic is not None or await self._committed() else None
            if lag == 0:
                return
            if time.monotonic() >= end:
                said = "it has committed nothing" if lag is None else f"it is {lag} offsets behind"
                raise TimedOutError(ErrorCode.TIMED_OUT, f"group {self.name} has not caught up within {timeout} s: {said}", retriable=True)
            await self._connection._pause(0.01)

    async def _read_members(self) -> list[GroupMember]:
        told = (await self._connection._request("ConsumerGroupDescribe", {"groupIds": [self.name]}, to=f"group {self.name}"))["groups"][0]
        self._connection._check(told["errorCode"], f"group {self.name}")
        members = []
        for one in told["members"]:
            partitions = [(topic["topicName"], index) for topic in one["assignment"]["topicPartitions"] for index in topic["partitions"]]
            members.append(GroupMember(one["memberId"], one["clientId"], one["clientHost"].lstrip("/"), sorted(partitions)))
        return sorted(members)

    async def _read_classic_members(self) -> list[GroupMember]:
        told = (await self._connection._request("DescribeGroups", {"groups": [self.name]}, to=f"group {self.name}"))["groups"][0]
        if told["errorCode"] != ErrorCode.GROUP_ID_NOT_FOUND:
            self._connection._check(told["errorCode"], f"group {self.name}")
        members = []
        for one in told["members"]:
            partitions = _classic_partitions(one["memberAssignment"]) if told["protocolType"] == "consumer" else []
            members.append(GroupMember(one["memberId"], one["clientId"], one["clientHost"].lstrip("/"), partitions))
        return sorted(members)

    async def _committed(self) -> dict[tuple[str, int], int]:
        return await self._connection._insist(self._read_committed)

    async def _read_committed(self) -> dict[tuple[str, int], int]:
        # A transaction that has just committed may still have its offsets under way. The broker says so when it is asked for stable ones.
        body = {"groups": [{"groupId": self.name, "topics": None}], "requireStable": True}
        told = (await self._connection._request("OffsetFetch", body, to=f"group {self.name}"))["groups"][0]
        self._connection._check(told["errorCode"], f"group {self.name}")
        for partition in (partition for topic in told["topics"] for partition in topic["partitions"]):
            self._connection._check(partition["errorCode"], f"group {self.name}")
        names: dict[str, str] = {}
        if any("topicId" in topic for topic in told["topics"]):
            known = await self._connection._request("Metadata", {"topics": None})
            names = {topic["topicId"]: topic["name"] for topic in known["topics"]}
        return {
            (topic.get("name") or names.get(topic["topicId"], "?"), partition["partitionIndex"]): partition["committedOffset"]
            for topic in told["topics"]
            for partition in topic["partitions"]
        }

    async def _behind(self, topic: Optional[str]) -> int:
        committed = await self._committed()
        lag = 0
        for name in {name for name, _ in committed} if topic is None else {topic}:
            _, first, stable = await self._connection._insist(self._connection.topic(name)._bounds)
            lag += sum(max(0, end - committed.get((name, partition), first[partition])) for partition, end in stable.items())
        return lag

    def _page(self) -> Page:
        return finish(group_page(self._connection, self.name, finish(self._committed())))

    def __repr__(self) -> str:
        return f"<ottla.Group {self.name}>"
