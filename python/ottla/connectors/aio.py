"""The asyncio handle of a connector. Its waits run on threads, and do not block the event loop."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import Any

from ottla._client.client import Client
from ottla.connectors import handle
from ottla.connectors.session import Session
from ottla.sql import aio
from ottla.sql.aio import cancellable
from ottla.sql.context import Context

__all__ = ["Connector"]


async def execute(client: Client, session: Session, *arguments: Any) -> Any:
    """Like `ottla.sql.aio.execute`, for statements that may also return a connector."""
    result = await aio.execute(client, session, *arguments)
    return Connector(client, session.context, result) if isinstance(result, handle.Connector) else result


async def connector(client: Client, session: Session, get: Callable[[Session], handle.Connector]) -> Connector:
    return Connector(client, session.context, await cancellable(client, session.context, lambda: get(session)))


class Connector:
    """A source or a sink, with the methods of the blocking `Connector`.

    name   its name
    """

    def __init__(self, client: Client, context: Context, inner: handle.Connector) -> None:
        self._inner = inner
        self._call = functools.partial(cancellable, client, context)
        self.name = inner.name

    async def wait(self, timeout: float | None = 60) -> None:
        """Waits until it has copied everything that exists now."""
        await self._call(lambda: self._inner.wait(timeout))

    async def status(self) -> handle.Status:
        """Returns its state, lag and counters, wherever it runs."""
        return await self._call(self._inner.status)

    async def pause(self) -> None:
        """Pauses the connector, keeping its position."""
        await self._call(self._inner.pause)

    async def resume(self) -> None:
        """Resumes the connector."""
        await self._call(self._inner.resume)

    async def recopy(self, table: str | None = None, *, delete_topic: bool = False) -> None:
        """Makes a Postgres source copy this table or all tables again."""
        await self._call(lambda: self._inner.recopy(table, delete_topic=delete_topic))

    async def drop(self) -> str:
        """Removes the connector, and returns the message of DROP CONNECTOR."""
        return await self._call(self._inner.drop)

    def __repr__(self) -> str:
        return f"<aio.Connector {self.name}>"
