"""Simulates the passing of time."""

from __future__ import annotations

import datetime

from ottla.faults._base import FaultApi, Seconds, await_sends, duration_ms


class TimeFaults(FaultApi):
    """The methods of a `Cluster` for the passing of time."""

    def advance_time(
        self,
        by: Seconds = 0,
        *,
        days: float = 0,
        hours: float = 0,
        minutes: float = 0,
        seconds: float = 0,
        timeout: Seconds = 30,
    ) -> None:
        """Ages the cluster's data, and waits until retention, compaction and expiration have caught up.

        This ages the records of all topics, committed offsets, open transactions and producer ids. Anything written
        afterwards is new. No clock or timestamp changes. It first waits for the records that the cluster's own client
        has sent, so that they also age.

        by    seconds or a timedelta. It is added to the other amounts

        >>> with ottla.Cluster() as cluster:
        ...     orders = cluster.topic("orders")
        ...     _ = orders.send(b"old")
        ...     cluster.advance_time(days=8)
        ...     _ = orders.send(b"new")
        ...     [record.value for record in orders.read()]
        [b'new']
        """
        try:
            amount = datetime.timedelta(
                days=days, hours=hours, minutes=minutes, seconds=seconds, milliseconds=duration_ms("by", by) or 0
            )
        except OverflowError:
            raise ValueError("advance_time: expects at most 200 years") from None
        if amount <= datetime.timedelta():
            raise ValueError(
                f"advance_time: expects an amount above 0, such as days=8, not {amount.total_seconds():g} s"
            )
        await_sends(self, (duration_ms("timeout", timeout) or 0) / 1000)
        self.fault("advance_time", by_ms=duration_ms("by", amount), timeout=timeout)
