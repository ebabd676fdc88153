"""The connection of the fixture `ottla_aio`."""

from __future__ import annotations

import asyncio

from ottla._client.event_loop import LoopConnection
from ottla.aio import Connection


class LazyConnection(Connection):
    """Opens in the event loop that first uses it, and connects in the background."""

    def __init__(self, settings: list[tuple[str, str]]) -> None:
        async def open() -> LoopConnection:
            return self._inner

        super().__init__(open)
        self._settings = settings

    @property
    def _inner(self) -> LoopConnection:
        if self._opened is None:
            asyncio.get_running_loop()  # raises before anything is opened
            self._opened = LoopConnection(self._settings)
        return self._opened

    def close_blocking(self) -> None:
        """Closes it after the test's event loop has ended."""
        if self._opened is not None:
            self._opened.close()
