"""Faults on requests, and the request log."""

from __future__ import annotations

import dataclasses
import datetime
import functools
import re
import warnings
from collections.abc import Iterable
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Literal

from ottla._common.extras import library
from ottla._display.render import Displayable, Grid, Page, count, printable
from ottla.faults._base import Fault, FaultApi, Node, Seconds, duration_ms, wait_for_earlier_sends

if TYPE_CHECKING:
    from ottla._client.group import Group
    from ottla._common.validation import TopicOrName


@functools.cache
def _snake_case(name: str) -> str:
    return re.sub("([A-Z])", r"_\1", name).lower()


def _with_attributes(value: Any) -> Any:
    if isinstance(value, dict):
        return SimpleNamespace(**{_snake_case(name): _with_attributes(member) for name, member in value.items()})
    return [_with_attributes(element) for element in value] if isinstance(value, list) else value


@dataclasses.dataclass(frozen=True)
class LoggedRequest:
    """A request sent by a client. Fields of `request`, such as `acks`, are also available as attributes.

    time        when it arrived
    node        the id of the node that received it
    client_id   the client's `client.id`
    api         such as "Produce"
    version     the API version
    groups      the names of its groups
    topics      the names of its topics, even if the request contains only their ids
    duration    in seconds; None while it is pending
    outcome     "answered", "pending", "unacknowledged" (acks=0), "request lost" or "response lost"
    errors      the names of the errors in its response
    faults      what faults did to it
    request     its fields, with Kafka's names in snake_case; None if it is too large for the log
    response    the response's fields, even if the response was lost; None if there is none

    >>> with ottla.Cluster() as cluster:
    ...     cluster.record_requests()
    ...     _ = cluster.create_topic("orders", partitions=3)
    ...     [created] = cluster.requests("CreateTopics")
    >>> created.topics, created.validate_only, created.request.topics[0].num_partitions
    (['orders'], False, 3)
    """

    time: datetime.datetime = dataclasses.field(repr=False)
    node: int
    client_id: str
    api: str
    version: int
    groups: list[str]
    topics: list[str]
    duration: float | None
    outcome: str
    errors: list[str]
    faults: list[str]
    request: Any = dataclasses.field(repr=False)
    response: Any = dataclasses.field(repr=False)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        if self.request is None:
            raise AttributeError(f"this {self.api} request is too large for the log, so its fields were not recorded")
        fields = vars(self.request)
        if name not in fields:
            raise AttributeError(f"{self.api} version {self.version} has no field {name!r}, only {', '.join(fields)}")
        return fields[name]


def _logged_request(entry: dict[str, Any]) -> LoggedRequest:
    time = datetime.datetime.fromtimestamp(entry.pop("timeMs") / 1000, datetime.UTC)
    took_ms = entry.pop("durationMs")
    return LoggedRequest(time, duration=took_ms and took_ms / 1000, **vars(_with_attributes(entry)))


class RequestLog(Displayable, list[LoggedRequest]):
    """A list of requests in order of arrival. `print()` and a notebook show it as a table.

    dropped   how many old requests were dropped because the log was full, whether or not they match

    >>> with ottla.Cluster() as cluster:
    ...     cluster.record_requests()
    ...     _ = cluster.create_topic("orders", partitions=3)
    ...     log = cluster.requests("CreateTopics")
    >>> len(log), log.dropped
    (1, 0)
    """

    def __init__(self, requests: Iterable[LoggedRequest] = (), dropped: int = 0) -> None:
        super().__init__(requests)
        self.dropped = dropped

    def to_pandas(self) -> Any:
        """Returns a DataFrame with a column for each attribute of `LoggedRequest`. Requires pandas."""
        columns = [field.name for field in dataclasses.fields(LoggedRequest)]
        return library("pandas", "to_pandas").DataFrame(map(vars, self), columns=columns)

    def _page(self) -> Page:
        rows = [
            (
                request.time.astimezone().time().isoformat("milliseconds"),
                request.node,
                printable(request.client_id, 30),
                f"{request.api} v{request.version}",
                printable(", ".join(request.groups + request.topics), 40),
                request.duration and round(request.duration * 1000, 1),
                ", ".join(request.errors) if request.errors and request.outcome == "answered" else request.outcome,
                ", ".join(request.faults),
            )
            for request in self
        ]
        title = count(len(self), "request") + (
            f"; the log has dropped {self.dropped} older requests" if self.dropped else ""
        )
        return Page(title, [Grid(["time", "node", "client", "api", "for", "ms", "result", "fault"], rows, rows_max=60)])


class RequestFaults(FaultApi):
    """The methods of a `Cluster` for faults on requests, and the request log."""

    def inject(
        self,
        api: str | None = None,
        *,
        error: str | int | None = None,
        delay: Seconds | None = None,
        throttle: Seconds | None = None,
        drop: Literal["request", "response"] | None = None,
        disconnect: bool = False,
        applied: bool = False,
        node: Node | int | None = None,
        topic: TopicOrName | None = None,
        partition: int | None = None,
        group: Group | str | None = None,
        client_id: str | None = None,
        times: int | None = None,
        after: int | None = None,
        probability: float | None = None,
        seed: int | None = None,
    ) -> Fault:
        """Makes subsequent requests fail, wait or get lost. It also turns on the request log.

        A request must match every filter that is given: `api`, `node`, `topic`, `partition`, `group` and `client_id`.
        The call first waits for the records that the cluster's own client has sent, but for only a second if another
        fault is active.

        The API "SchemaRegistry" stands for all requests to the schema registry. Its `error` is an HTTP status such as
        503, or a registry error code such as 40401. It accepts no filters and no other actions. `stop_registry` and
        `pause_registry` make the registry unreachable.

        error         responds with this error, given as a name or an `ErrorCode`. Requires `api`
        delay         holds each request for this long
        throttle      responds with this throttle time, and serves nothing else on the connection during that time
        drop          loses the request or its response. The connection is silent for `delay` or 1 s, and then closes
        disconnect    closes the connection
        applied       the request takes effect, and the error, the delay or the disconnect hits only its response
        times         affects at most this many requests in the whole cluster
        after         lets this many matching requests pass first
        probability   affects each request with this probability
        seed          makes the random choices reproducible

        >>> with ottla.Cluster() as cluster:
        ...     with cluster.inject("Produce", error="NOT_ENOUGH_REPLICAS", times=1) as fault:
        ...         cluster.topic("orders").send(b"tea").result().offset
        ...     fault.hits
        0
        1
        """
        wait_for_earlier_sends(self)
        state = self.fault(
            "inject",
            api=api,
            error=error,
            delay_ms=duration_ms("delay", delay),
            throttle_ms=duration_ms("throttle", throttle),
            drop=drop,
            disconnect=disconnect,
            applied=applied,
            node=node,
            topic=topic,
            partition=partition,
            group=group,
            client_id=client_id,
            times=times,
            after=after,
            probability=probability,
            seed=seed,
        )
        return Fault(self, state)

    def stop_registry(self) -> Fault:
        """Closes the schema registry's connections, and refuses new ones until the fault ends. Brokers go on.

        >>> import urllib.request
        >>> with ottla.Cluster() as cluster, cluster.stop_registry():
        ...     urllib.request.urlopen(cluster.schema_registry_url)
        Traceback (most recent call last):
        urllib.error.URLError: <urlopen error ... Connection refused>
        """
        return Fault(self, self.fault("stop_registry"))

    def pause_registry(self) -> Fault:
        """Makes the schema registry accept connections, but answer nothing until the fault ends. Brokers go on."""
        return Fault(self, self.fault("pause_registry"))

    def record_requests(self, enabled: bool = True) -> None:
        """Clears the request log, and turns it on or off."""
        wait_for_earlier_sends(self)
        self.fault("record_requests", enabled=enabled)

    def requests(
        self,
        api: str | None = None,
        *,
        node: Node | int | None = None,
        topic: TopicOrName | None = None,
        partition: int | None = None,
        group: Group | str | None = None,
        client_id: str | None = None,
        error: str | int | None = None,
        failed: bool | None = None,
        last: int | None = None,
    ) -> RequestLog:
        """Returns the logged requests that match all the arguments. Each retry counts as a separate request.

        error    only those whose response has this error
        failed   only those that got an error or were lost; if False, only the others
        last     only this many of the newest

        Raises an Error if the log is off. Warns if the result may be missing requests that were dropped because the log
        was full.

        >>> with ottla.Cluster() as cluster:
        ...     cluster.record_requests()
        ...     _ = cluster.topic("orders").send(b"tea").result()
        ...     [(one.topics, one.acks) for one in cluster.requests("Produce", failed=False)]
        [(['orders'], -1)]
        """
        found = self.fault(
            "requests",
            api=api,
            node=node,
            topic=topic,
            partition=partition,
            group=group,
            client_id=client_id,
            error=error,
            failed=failed,
            last=last,
        )
        log = RequestLog(map(_logged_request, found["requests"]), found["dropped"])
        if log.dropped and len(log) != last:
            warnings.warn(f"the request log is full, and has dropped its {log.dropped} oldest requests", stacklevel=2)
        return log
