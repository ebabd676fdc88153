"""A topic as a work queue: the worker of a share group, and its jobs."""

from __future__ import annotations

import collections
import contextlib
import enum
import functools
import logging
import math
import os
import weakref
from collections.abc import Iterator
from typing import Any, NamedTuple, Self

from ottla import _native
from ottla._client.client import Client, Flushable
from ottla._client.member import BaseConsumer, Member
from ottla._client.record import Record, TopicSerdes
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla._common.hints import AttributeHints
from ottla._common.sync import blocking, run_blocking
from ottla._common.validation import TopicOrName, check_int, check_name, milliseconds, topic_name
from ottla.errors import ClosedError, DeliveryError, Error

_log = logging.getLogger("ottla")


_FLUSH_INTERVAL_S = 0.1  # so long, the jobs of one fetch share a flush of what they have sent


class Outcome(enum.IntEnum):
    """The OTTLA_JOB_... constants of ottla.h."""

    DONE = 1
    RETRIED = 2
    REJECTED = 3
    UNSTARTED = 5


class QueueOptions(NamedTuple):
    """The arguments of `Topic.queue`."""

    group: str
    follow: bool
    auto_ack: bool
    prefetch: int
    attempts: int | None
    backoff: float | None
    dead_letters: TopicOrName | None

    def check(self, topic: str) -> None:
        check_name("group", self.group)
        if self.prefetch is None:
            raise TypeError("prefetch: expects a whole number of 1 or more, not None")
        check_int("prefetch", self.prefetch, 1)
        check_int("attempts", self.attempts, 2)
        if self.backoff is not None and not (isinstance(self.backoff, (int, float)) and 0 <= self.backoff < math.inf):
            raise ValueError(f"backoff: expects 0 or more seconds, not {self.backoff!r}")
        if (
            self.dead_letters is not None
            and self.dead_letters != ""
            and topic_name(self.dead_letters, "dead_letters") == topic
        ):
            raise ValueError(
                f"dead_letters: expects a topic other than {topic}; otherwise a failed job would be redelivered forever"
            )

    async def apply(self, client: Client, topic: str) -> None:
        await client.admin("find_or_create_topic", topic=topic)
        await client.admin(
            "configure_queue",
            group=self.group,
            attempts=self.attempts,
            backoffMs=None if self.backoff is None else milliseconds(self.backoff),
            deadLetters=self.dead_letters,
        )
        if not self.follow:
            await client.flush_topic(topic)  # so the loop includes what this connection has sent


def _reason_text(reason: str | BaseException) -> str:
    """Returns what a dead letter says about a failure."""
    if not isinstance(reason, (str, BaseException)):
        raise TypeError(f"reason: expects a str or an exception, not {type(reason).__name__}")
    try:
        text = reason if isinstance(reason, str) else f"{type(reason).__name__}: {reason}".removesuffix(": ")
    except Exception:  # a broken __str__ must not hide the exception that the job has raised
        text = type(reason).__name__
    # The library takes UTF-8, and would take a null character for the end.
    return text.replace("\0", "\\x00").encode(errors="backslashreplace").decode()


class Attempt:
    """The state of one delivery of a job. The job and its worker share it."""

    __slots__ = ("__weakref__", "earlier_failures", "offset", "outcome", "partition", "worker")

    def __init__(self, job: BaseJob[Any, Any], worker: QueueWorker, earlier_failures: tuple[Error | None, ...]) -> None:
        self.partition = job.partition
        self.offset = job.offset
        self.outcome: Outcome | None = None
        # The reference is weak, so that a queue that nobody uses releases its jobs.
        self.worker = weakref.ref(worker)
        # These are the last failed flushes of the connection and of the loop, when the job was delivered.
        self.earlier_failures = earlier_failures
        job._attempt = self  # noqa: SLF001


def _position(topic: str, partition: int, offset: int) -> str:
    return f"the job {topic}/{partition}@{offset}"


class BaseJob[K, V](Record[K, V], AttributeHints):
    """What the jobs of the blocking client and of `ottla.aio` share."""

    __slots__ = ("__weakref__", "_attempt", "attempt")
    _own_hints = {
        **dict.fromkeys(("ack", "nack", "accept", "release"), "finish a job with done(), retry() or reject()"),
        "get": "the job's content is in `value`",
    }
    attempt: int
    _attempt: Attempt | None  # None in a pickled copy

    async def _finish(self, outcome: Outcome, reason: str | BaseException = "") -> None:
        text = _reason_text(reason)
        if (attempt := self._attempt) is None:
            raise Error(
                ErrorCode.INVALID_STATE, f"{self._position()} is a copy; finish the job that the queue gave you"
            )
        if attempt.outcome is outcome:
            return
        if attempt.outcome is not None:
            raise Error(ErrorCode.INVALID_STATE, f"{self._position()} is already {attempt.outcome.name.lower()}")
        worker = attempt.worker()
        if worker is None or worker.is_closed:
            raise ClosedError(
                ErrorCode.CLOSED, f"{self._position()} will be redelivered: its queue was closed", fatal=True
            )
        await worker.finish([attempt], outcome, worker.sends_of_caller(), text)

    async def _end_block(self, error: BaseException | None) -> None:
        outcome = None if self._attempt is None else self._attempt.outcome
        if outcome is None and error is None:
            await self._finish(Outcome.DONE)
        elif outcome is None and error is not None:
            with contextlib.suppress(ClosedError):  # it must not hide the error that ends the block
                await self._finish(Outcome.RETRIED, error)
        elif outcome is Outcome.DONE and error is not None:  # a pool of threads would hide an exception
            hint = "without auto_ack=False, the loop accepts a job when it asks for the next"
            _log.warning("%s failed with %r, but is already done; %s", self._position(), error, hint)

    def _position(self) -> str:
        return _position(self.topic, self.partition, self.offset)

    def __reduce__(self) -> tuple[Any, ...]:
        return *super().__reduce__(), (None, {"attempt": self.attempt, "_attempt": None})

    def __repr__(self) -> str:
        return f"{super().__repr__().replace('Record', 'Job', 1)[:-1]} attempt={self.attempt}>"


class Job[K, V](BaseJob[K, V]):
    """A `Record` held by a `Queue` worker. Any thread may finish it.

    attempt   how many times the group has delivered it, starting at 1

    `with job:` calls `done()` at the end of the block, or `retry(error)` after an exception.

    >>> jobs = kafka.topic("jobs", value="str")
    >>> _ = jobs.send("cat.png")
    >>> with jobs.queue("workers", follow=False, backoff=0) as queue:
    ...     for job in queue:
    ...         print(job.value, job.attempt)
    ...         if job.attempt == 1:
    ...             job.retry()
    cat.png 1
    cat.png 2
    """

    __slots__ = ()

    @blocking
    async def done(self) -> None:
        """Accepts the job, once everything that the connection has sent is stored."""
        await self._finish(Outcome.DONE)

    @blocking
    async def retry(self, reason: str | BaseException = "") -> None:
        """Releases the job. Unless this was its last attempt, it is redelivered to any worker after the back-off.

        reason   what its dead letter says if this was the last attempt, truncated to 1000 bytes
        """
        await self._finish(Outcome.RETRIED, reason)

    @blocking
    async def reject(self, reason: str | BaseException = "") -> None:
        """Rejects the job. It goes to the dead-letter topic if there is one, or a warning is logged. Waits like
        `done()`.

        reason   the value of the dead letter's `__dlq.errors.message` header, truncated to 1000 bytes
        """
        await self._finish(Outcome.REJECTED, reason)

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        run_blocking(self._end_block(error))


class QueueWorker(Member):
    """The member behind a `Queue`. It acquires jobs, and decides when one is done."""

    _factory = "queue()"
    native: _native.Worker

    def __init__(
        self,
        client: Client,
        topic: TopicSerdes,
        options: QueueOptions,
        job_type: type[BaseJob[Any, Any]],
        sends: Flushable | None = None,
    ) -> None:
        super().__init__(client, options.group, sends)
        self._topic = topic
        self._options = options
        self._job_type = job_type
        self._pid = os.getpid()
        self._buffered: collections.deque[Any] = collections.deque()  # acquired, and not yet delivered
        self._delivered: list[Attempt] = []  # the loop's current job or batch, with auto_ack
        self._processed: list[Attempt] = []  # they are done after the next flush
        self._flush_by = 0.0
        # Without auto_ack, a job may come again while an attempt that has lost its lock is still running.
        self._newest: weakref.WeakValueDictionary[tuple[int, int], Attempt] = weakref.WeakValueDictionary()
        self._loop_count = 0
        self._is_waiting = False
        self._lacks_schemas = False  # the buffered jobs may name schemas that are not fetched yet
        self._open(_native.Worker(client.native, options.group, topic.name, bool(options.follow)))

    async def commit(self, timeout: float) -> None:
        seconds = milliseconds(timeout) / 1000
        self.check_usable()
        await self._accept_processed()
        await self.client.result(self.native.commit, timeout=seconds)

    def end_block(self, error: BaseException | None) -> None:
        """The exception that ends the `with` block is why the loop's current jobs have failed."""
        if error is not None and not self.is_closed:
            with contextlib.suppress(Error):  # it must not hide that exception
                self._report(self._delivered, Outcome.RETRIED, _reason_text(error))

    def restart_loop(self) -> int:
        """Returns the number of the new loop. The jobs that the previous loop stopped at count as failed."""
        self._check_loop(self._loop_count)
        self._report(self._delivered, Outcome.RETRIED, "its worker left the loop without finishing it")
        self._delivered = []
        self._loop_count += 1
        return self._loop_count

    def _check_loop(self, loop: int) -> None:
        """Rejects a second loop, which would accept a job that the first one is still working on."""
        self.check_usable()
        if self._is_waiting or loop != self._loop_count:
            text = "another loop is taking these jobs; each loop needs its own queue()"
            raise Error(ErrorCode.INVALID_STATE, f"{self.name}: {text}")

    async def next_batch(self, loop: int, size: int, timeout: float) -> list[Any]:
        """Returns the next jobs, or none at the end and after stop(). The loop must have processed its current jobs."""
        self._check_loop(loop)
        self._processed += self._delivered
        self._delivered = []
        jobs: list[Any] = []
        try:
            self._is_waiting = True
            if self.is_stopped or monotonic() >= self._flush_by or not self.sends.is_sending():
                await self._accept_processed()
            while not jobs and await self._fill_buffer(size, timeout):
                jobs = self._deliver(size)
        finally:
            self._is_waiting = False
        return jobs

    def _deliver(self, size: int) -> list[Any]:
        if size > 1 and self._buffered[-1].attempt > self._buffered[0].attempt:  # a last attempt goes first
            self._buffered = collections.deque(sorted(self._buffered, key=lambda job: -job.attempt))
        jobs: list[Any] = []
        attempts: list[Attempt] = []
        number = self._buffered[0].attempt
        while self._buffered and len(jobs) < size and self._buffered[0].attempt == number:
            job = self._buffered.popleft()
            # Otherwise another worker may have it by now.
            if self.native.holds(self._topic.name, job.partition, job.offset):
                attempts.append(Attempt(job, self, (self.client.flush_failure(), self.sends.flush_failure())))
                jobs.append(job)
        if self._options.auto_ack:
            self._delivered = attempts
        else:
            self._newest.update({(attempt.partition, attempt.offset): attempt for attempt in attempts})
        return jobs

    async def _fill_buffer(self, size: int, timeout: float) -> bool:
        """Returns whether there are jobs to deliver."""
        if len(self._buffered) < size:
            await self._accept_processed()
            self._lacks_schemas = bool(self._topic.typed)
            await self._acquire(size, timeout)
        if self._lacks_schemas:
            await self.client.load_schemas(self._topic, self._buffered)  # if this raises, the next call tries again
            self._lacks_schemas = False
        return bool(self._buffered) and not self.is_stopped

    async def _acquire(self, size: int, timeout: float) -> None:
        """Waits for `size` jobs, but only `timeout` seconds after the first."""
        take = functools.partial(self.native.take, self._job_type, self._topic)
        take_more = functools.partial(take, max(size, self._options.prefetch), self._buffered)
        deadline, count = math.inf, None
        try:
            while len(self._buffered) < size:
                if self._buffered:
                    deadline = min(deadline, monotonic() + timeout)
                    if monotonic() >= deadline or any(job.attempt > 1 for job in self._buffered):
                        break
                count = len(self._buffered)
                if not await self.poll_until(take_more, deadline):
                    break
        finally:
            if count == len(self._buffered) and not self.is_closed:  # the library is still asking for jobs
                take(0, self._buffered, 0)

    async def _accept_processed(self) -> None:
        if self._processed:
            await self.finish(self._processed[:], Outcome.DONE, self.sends)
            self._processed = [attempt for attempt in self._processed if attempt.outcome is None]
            self._flush_by = monotonic() + _FLUSH_INTERVAL_S

    def sends_of_caller(self) -> Flushable:
        """The sends to wait for. They include everything that the caller has sent for its job."""
        return self.sends

    async def finish(self, attempts: list[Attempt], outcome: Outcome, sends: Flushable, reason: str = "") -> None:
        try:
            if outcome is not Outcome.RETRIED:
                await sends.flush()
                self._check_stored(attempts, sends.flush_failure())
        except Error as error:
            self._report(attempts, Outcome.RETRIED, _reason_text(error))
            raise
        self._report(attempts, outcome, reason)

    def _check_stored(self, attempts: list[Attempt], failure: Error | None) -> None:
        """A record that was not stored may belong to any job that was running at the time."""
        for attempt in attempts:
            if attempt.outcome is None and self.client.is_closed:
                text = f"{self._position(attempt)} will be redelivered: its connection was closed"
                raise ClosedError(ErrorCode.CLOSED, text, fatal=True)
            if attempt.outcome is None and failure is not None and failure not in attempt.earlier_failures:
                text = f"{self._position(attempt)} will be redelivered: {failure}"
                raise DeliveryError(failure.code, text, may_be_stored=failure.may_be_stored)

    def _position(self, attempt: Attempt) -> str:
        return _position(self._topic.name, attempt.partition, attempt.offset)

    def _report(self, attempts: list[Attempt], outcome: Outcome, reason: str = "") -> None:
        for attempt in attempts:
            if attempt.outcome is None:
                if self._options.auto_ack or self._newest.get((attempt.partition, attempt.offset)) is attempt:
                    if reason:
                        finish = self.native.reject if outcome is Outcome.REJECTED else self.native.retry
                        finish(self._topic.name, attempt.partition, attempt.offset, reason)
                    else:
                        self.native.finish(self._topic.name, attempt.partition, attempt.offset, outcome)
                attempt.outcome = outcome

    def _release_unstarted(self) -> None:
        while self._buffered:
            job = self._buffered.popleft()
            self.native.finish(self._topic.name, job.partition, job.offset, Outcome.UNSTARTED)

    def __del__(self) -> None:
        # An object without _buffered never joined. In a forked child, the jobs are the parent's.
        if hasattr(self, "_buffered") and not self.is_closed and self._pid == os.getpid():
            self._release_unstarted()

    def abandon(self) -> None:
        self._release_unstarted()
        super().abandon()

    async def _prepare_close(self) -> None:
        self._release_unstarted()
        await self._accept_processed()

    def __repr__(self) -> str:
        return f"<ottla.Queue of {self._topic.name} for group {self.group}{', closed' if self.is_closed else ''}>"


class Queue[K, V](BaseConsumer):
    """An iterable over the jobs of one worker in a share group, created by `Topic.queue`.

    Provisional: this API may change in a minor release.

    A job is done once the loop asks for the next one and everything that this connection has sent so far is stored. If
    the loop exits early, including through an exception, the current job is redelivered. An exception that ends the
    `with` block is the reason of that failure. With `auto_ack=False`, only the methods of `Job` finish a job, and the
    loop waits while the worker holds `prefetch` jobs.

    Job locks are renewed for up to max.poll.interval.ms. If a lock or an outcome is lost, for example in a failover, a
    warning is logged and the job is redelivered.

    Use it only from the thread that iterates, and in one loop at a time. Other threads and signal handlers may call
    `stop()`.

    >>> jobs = kafka.topic("jobs", value="str")
    >>> jobs.send_many(["cat.png", "notes.txt"])
    2
    >>> with jobs.queue("workers", follow=False, dead_letters="dlq.jobs") as queue:
    ...     for job in queue:
    ...         if not job.value.endswith(".png"):
    ...             job.reject()
    >>> [letter.value for letter in kafka.topic("dlq.jobs", value="str").read()]
    ['notes.txt']
    """

    _member: QueueWorker

    def __init__(self, worker: QueueWorker) -> None:
        self._member = worker

    def stop(self) -> None:
        """Ends the loop before its next job."""
        self._member.is_stopped = True

    @blocking
    async def commit(self, timeout: float = 30) -> None:
        """Waits until the cluster has confirmed all outcomes, so that no finished job can be redelivered.

        Raises an Error if a job was lost since the last commit. The current job has no outcome until you call its
        `done()`.
        """
        await self._member.commit(timeout)

    @blocking
    async def close(self) -> None:
        """Sends the outcomes, releases unfinished jobs, and leaves the group."""
        await self._member.close()

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        self._member.end_block(error)
        super().__exit__(kind, error, trace)

    def __iter__(self) -> Iterator[Job[K, V]]:
        loop = self._member.restart_loop()
        while jobs := run_blocking(self._member.next_batch(loop, 1, 0)):
            yield jobs[0]

    def batches(self, size: int, timeout: float = 1) -> Iterator[list[Job[K, V]]]:
        """Yields up to `size` jobs at a time, waiting up to `timeout` seconds to fill a batch.

        The worker holds up to `size` jobs, even if `prefetch` is lower. All jobs in a batch are on the same attempt,
        and a batch of retried jobs is not topped up. This keeps a job on its last attempt from failing because of
        another job.

        >>> numbers = kafka.topic("numbers", value="int")
        >>> numbers.send_many(range(4))
        4
        >>> with numbers.queue("workers", follow=False) as queue:
        ...     [[job.value for job in batch] for batch in queue.batches(2, timeout=30)]
        [[0, 1], [2, 3]]
        """
        check_int("size", size, 1)
        loop = self._member.restart_loop()
        while jobs := run_blocking(self._member.next_batch(loop, size, timeout)):
            yield jobs

    def __repr__(self) -> str:
        return repr(self._member)
