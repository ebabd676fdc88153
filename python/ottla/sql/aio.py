"""asyncio handles for continuous queries. Their waits run on threads, and do not block the event loop."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import threading
from collections.abc import AsyncIterator, Callable, Mapping
from typing import TYPE_CHECKING, Any

from ottla._client.client import Client
from ottla._client.loop_members import LoopIterator
from ottla._common.validation import Parameters
from ottla.sql import pull, query
from ottla.sql.context import Context
from ottla.sql.query import Row, Rows, Status
from ottla.sql.runtime.catalog import Definition
from ottla.sql.runtime.feed import POLL_SECONDS
from ottla.sql.session import Session

if TYPE_CHECKING:
    from ottla.sql.flink import Job

__all__ = ["Changes", "Query"]


async def cancellable[T](client: Client, context: Context, function: Callable[[], T]) -> T:
    """Calls the function on a separate thread. If the wait is cancelled, its pull queries are interrupted."""
    event = threading.Event()

    def call() -> T:
        pull.cancellation.set(event)
        return function()

    await client.flush()
    try:
        return await client.call(lambda: contextvars.Context().run(call))
    except asyncio.CancelledError:
        context.puller.cancel(event)
        raise


async def execute(
    client: Client,
    session: Session,
    text: str,
    parameters: Parameters | None,
    run: bool,
    variables: Mapping[str, Any],
) -> Any:
    outcome = await cancellable(
        client, session.context, lambda: session.evaluate(text, parameters, run=run, variables=variables)
    )
    if isinstance(outcome, Definition):
        return Query(client, session.context, outcome)
    return Changes(client, outcome) if isinstance(outcome, query.ChangeReader) else session.handle_for(outcome)


class Query:
    """A persistent query, with the methods of the blocking `Query`. `await query[key]` is a row of a table.

    name    its name
    topic   the topic that it writes

    >>> _ = await kafka.sql("CREATE STREAM orders (customer VARCHAR); INSERT INTO orders VALUES ('ann'), ('ann')")
    >>> counts = await kafka.sql("CREATE TABLE counts AS SELECT customer, count(*) AS n FROM orders GROUP BY ALL")
    >>> await counts.wait()
    >>> await counts["ann"]
    Row(customer='ann', n=2)
    """

    def __init__(self, client: Client, context: Context, definition: Definition) -> None:
        self._client = client
        self._context = context
        self._definition = definition
        self._inner = query.Query(context, definition)
        self.name = self._inner.name
        self.topic = self._inner.topic

    async def _call[T](self, method: Callable[..., T], *arguments: Any) -> T:
        return await cancellable(self._client, self._context, functools.partial(method, *arguments))

    async def wait(self, timeout: float | None = 60) -> None:
        """Waits until everything that was sent earlier is reflected in the result."""
        await self._call(self._inner.wait, timeout)

    async def status(self) -> Status:
        """Returns its state, lag, watermark and counters, wherever it runs."""
        return await self._call(self._inner.status)

    async def pause(self) -> None:
        """Pauses the query, keeping its state."""
        await self._call(self._inner.pause)

    async def resume(self) -> None:
        """Resumes the query."""
        await self._call(self._inner.resume)

    async def flink(self, *, topic: str | None = None) -> str:
        """Returns the same query as a script for Apache Flink."""
        return await self._call(functools.partial(self._inner.flink, topic=topic))

    async def submit_to_flink(self, gateway: str, *, topic: str | None = None) -> Job:
        """Starts that script through the SQL Gateway at this URL. The job's methods are blocking."""
        return await self._call(functools.partial(self._inner.submit_to_flink, gateway, topic=topic))

    async def rows(self) -> Rows:
        """Returns all rows committed so far."""
        return await self._call(self._inner.rows)

    async def get(self, key: Any) -> Row | None:
        """Returns the row with this key in a table, or None."""
        return await self._call(self._inner.get, key)

    async def __getitem__(self, key: Any) -> Row:
        return await self._call(self._inner.__getitem__, key)

    # Without this, a `for` loop would call __getitem__ forever.
    __iter__ = None

    async def __aiter__(self) -> AsyncIterator[Row]:
        for row in await self.rows():
            yield row

    async def watch(self, seconds: float | None = None) -> None:
        """Shows its status and its rows, and redraws them. Outside a notebook it returns after `seconds`."""
        watch = await self._call(query.new_watch, self._context, self._definition, seconds)
        watch.show()
        watch.start()
        if not watch.is_in_notebook:
            try:
                while not watch.stopping.is_set():
                    await asyncio.sleep(POLL_SECONDS)
            finally:
                watch.stopping.set()

    def __repr__(self) -> str:
        return repr(self._inner)


class Changes:
    """A push query, like the blocking `Changes`. Cancelling a wait does not lose any rows.

    columns   the names of the columns

    >>> _ = await kafka.sql("CREATE STREAM orders (id BIGINT); INSERT INTO orders VALUES (1), (2)")
    >>> async with await kafka.sql("SELECT * FROM orders EMIT CHANGES LIMIT 2") as changes:
    ...     [change.id async for change in changes]
    [1, 2]
    """

    def __init__(self, client: Client, reader: query.ChangeReader) -> None:
        self._client = client
        self._reader = reader
        self._arrived = arrived = asyncio.Event()
        self.columns = reader.pump.columns
        loop = asyncio.get_running_loop()

        def notify() -> None:
            # The call raises a RuntimeError if the event loop has ended.
            with contextlib.suppress(RuntimeError):
                loop.call_soon_threadsafe(arrived.set)

        reader.pump.notify = notify

    async def _next[T](self, poll: Callable[[float], T | None]) -> T:
        while not self._reader.has_ended:
            self._arrived.clear()
            if (found := poll(0)) is not None:
                return found
            if self._reader.pump.queue.empty() and not self._reader.has_ended:
                await self._arrived.wait()
        raise StopAsyncIteration

    def __aiter__(self) -> Changes:
        return self

    async def __anext__(self) -> Row:
        return await self._next(self._reader.next_row)

    def batches(self) -> AsyncIterator[Rows]:
        """Yields rows in batches as they arrive, without creating a Python object per row."""
        return LoopIterator(self._next_batch)

    async def _next_batch(self) -> Rows:
        return Rows(await self._next(self._reader.poll))

    async def close(self) -> None:
        """Ends the query, and any loop over it."""
        await self._client.call(self._reader.close)

    async def __aenter__(self) -> Changes:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __repr__(self) -> str:
        return repr(query.Changes(self._reader))
