"""What all faults share: the call into the library's table of operations, and the handles of faults and nodes."""

from __future__ import annotations

import datetime
import json
import math
import operator
import re
import warnings
from typing import Any

from ottla import _native
from ottla._client.client import Client
from ottla._client.group import Group
from ottla._common.error_codes import ErrorCode
from ottla._common.sync import run_blocking
from ottla._common.validation import NamedTopic
from ottla.errors import Error, TimedOutError

Seconds = float | datetime.timedelta

_SEND_SECONDS = 30
_FAULTY_SEND_SECONDS = 1


def duration_ms(what: str, duration: Seconds | None) -> int | None:
    """Rounds up, so that a short duration does not vanish."""
    if duration is None:
        return None
    seconds = duration.total_seconds() if isinstance(duration, datetime.timedelta) else duration
    if not isinstance(seconds, (int, float)) or isinstance(seconds, bool):
        raise TypeError(f"{what}: expects a number of seconds or a timedelta, not {duration!r}")
    if not 0 <= seconds < math.inf:
        raise ValueError(f"{what}: expects a duration of 0 or more, not {duration!r}")
    return math.ceil(round(seconds * 1000, 3))


class UnmatchedFaultWarning(UserWarning):
    """A fault's block ended without the fault ever being triggered, so the test did not exercise what it should.

    To make such a test fail, run pytest with `-W error::ottla.UnmatchedFaultWarning`.

    >>> import warnings
    >>> with ottla.Cluster() as cluster, warnings.catch_warnings(record=True) as caught:
    ...     warnings.simplefilter("always")
    ...     with cluster.inject("Produce", topic="ordres", disconnect=True):
    ...         pass
    >>> print(caught[-1].message)
    this fault never matched: ...
    """


class Fault:
    """A fault that is active from its creation until its `with` block ends or it is healed.

    Provisional: this API may change in a minor release.

    id            its number within the cluster
    description   what it does, in one line

    >>> with ottla.Cluster(nodes=3) as cluster:
    ...     cluster.nodes[1].pause()
    ...     [fault] = cluster.faults()
    ...     fault.heal()
    ...     fault.description, fault.active
    ('node 2 is paused', False)
    """

    def __init__(self, cluster: FaultApi, state: dict[str, Any]) -> None:
        self._cluster = cluster
        self._state = state
        self.id: int = state["id"]
        self.description: str = state["description"]

    def _update(self, operation: str = "describe") -> dict[str, Any]:
        if self._state["active"]:
            try:
                self._state = self._cluster.fault(operation, id=self.id)
            except Error as error:
                if error.code not in (ErrorCode.CLOSED, ErrorCode.RESOURCE_NOT_FOUND):
                    raise
                self._state = {"active": False, "hits": None, "error": error}
        return self._state

    @property
    def hits(self) -> int:
        """How many times it has taken effect. It is 0 for a fault with nothing to count, such as a killed node.

        After the cluster has closed, this is available only if the fault was ended by its block or by `heal`.
        """
        if "error" in self._update():
            raise self._state["error"]
        return self._state["hits"] or 0

    @property
    def active(self) -> bool:
        """Whether it has not been healed yet."""
        return bool(self._update()["active"])

    def heal(self) -> None:
        """Ends the fault. A second call does nothing."""
        self._update("remove")

    def __enter__[F: Fault](self: F) -> F:
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if error is not None:
            self._report_failure()
        self.heal()
        if error is None and self._state["hits"] == 0:
            warnings.warn(f"this fault never matched: {self.description}", UnmatchedFaultWarning, stacklevel=2)

    def _report_failure(self) -> None:
        """Called when the block raises an exception."""

    def __repr__(self) -> str:
        return f"<ottla.Fault {self.id}: {self.description}>"


class Node:
    """One node of a cluster in this process.

    number   its number, starting at 1

    >>> with ottla.Cluster(nodes=3) as cluster:
    ...     node = cluster.nodes[2]
    ...     node.kill()
    ...     print(node.state)
    ...     node.restart()
    ...     print(node.state)
    killed
    running
    """

    def __init__(self, cluster: FaultApi, number: int) -> None:
        self._cluster = cluster
        self.number = number

    def kill(self) -> None:
        """Kills the node, like `kill -9`."""
        self._cluster.fault("kill", node=self.number)

    def stop(self) -> None:
        """Shuts the node down cleanly, as SIGTERM does.

        It hands its partitions over to other leaders, finishes the requests in progress, and syncs its files.
        """
        wait_for_earlier_sends(self._cluster)
        self._cluster.fault("stop", node=self.number)

    def restart(self) -> None:
        """Restarts a stopped or killed node, with the same data and port."""
        self._cluster.fault("restart", node=self.number, timeout=None)

    def pause(self) -> None:
        """Pauses the node, like SIGSTOP. It keeps its connections open but does nothing."""
        self._cluster.fault("pause", node=self.number)

    def resume(self) -> None:
        """Resumes a paused node. It does not notice the pause, but the other nodes may have fenced it by then."""
        self._cluster.fault("resume", node=self.number)

    @property
    def state(self) -> str:
        """One of "running", "paused", "stopped" and "killed"."""
        return str(self._cluster.fault("nodes", node=self.number)[0]["state"])

    @property
    def alive(self) -> bool:
        """Whether it is running or paused."""
        return self.state in ("running", "paused")

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Node) and (self._cluster, self.number) == (other._cluster, other.number)

    def __hash__(self) -> int:
        return hash((self._cluster, self.number))

    def __repr__(self) -> str:
        return f"<ottla.Node {self.number}>"


class FaultApi:
    """The methods of a `Cluster` that run, list and end faults."""

    _native: _native.Cluster

    @property
    def _node_count(self) -> int:
        return self._native.bootstrap_servers().count(",") + 1  # the console can add nodes, too

    def _node_of(self, node_id: int) -> Node:
        return Node(self, node_id if self._node_count > 1 else 1)  # the only node of a cluster may have any id

    def fault(self, operation: str, /, **arguments: Any) -> Any:
        """Runs any operation from docs/reference/faults.md by name. That page spells `client_id` as clientId.

        >>> with ottla.Cluster() as cluster:
        ...     cluster.fault("pause", node=1)["description"]
        'node 1 is paused'
        """
        wait_ms = duration_ms("timeout", arguments.pop("timeout", 60))
        named = {re.sub("_(.)", lambda found: found[1].upper(), name): value for name, value in arguments.items()}
        text = json.dumps(named, default=self._plain_argument)
        return json.loads(self._native.fault(operation, text, -1 if wait_ms is None else wait_ms))

    def _connected_client(self) -> Client | None:
        raise NotImplementedError

    def _plain_argument(self, value: Any) -> Any:
        if isinstance(value, Node):
            if value != Node(self, value.number):
                raise ValueError(f"{value!r} belongs to another cluster")
            return value.number
        if isinstance(value, (NamedTopic, Group)):
            return value.name
        if hasattr(value, "__index__"):
            return operator.index(value)
        raise TypeError(f"a fault expects names, numbers and nodes as its arguments, not {value!r}")

    def faults(self) -> list[Fault]:
        """Returns the active faults, oldest first. These include stopped, killed and paused nodes, and cut links."""
        return [Fault(self, state) for state in self.fault("list")]

    def heal(self, timeout: Seconds = 60) -> None:
        """Ends all faults, and waits until all nodes serve clients and all replicas are in sync.

        It does not bring back records that were lost or expired because of a fault.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     cluster.nodes[0].kill()
        ...     cluster.nodes[1].pause()
        ...     cluster.heal()
        ...     [node.state for node in cluster.nodes]
        ['running', 'running', 'running']
        """
        self.fault("heal", timeout=timeout)


def connected_client(cluster: FaultApi) -> Client | None:
    """Returns the cluster's own client, or None if nothing has used it yet."""
    return cluster._connected_client()  # noqa: SLF001


def _drains_within(cluster: FaultApi, seconds: float) -> bool:
    client = connected_client(cluster)
    return client is None or run_blocking(client.drains_within(seconds))


def await_sends(cluster: FaultApi, seconds: float = _SEND_SECONDS) -> None:
    if not _drains_within(cluster, seconds):
        text = f"previously sent records were not acknowledged within {seconds:g} s, so nothing was done"
        raise TimedOutError(ErrorCode.TIMED_OUT, text, retriable=True)


def wait_for_earlier_sends(cluster: FaultApi) -> None:
    """Waits so that a new fault does not hit earlier records. An older fault may hold them back on purpose."""
    if not _drains_within(cluster, _FAULTY_SEND_SECONDS) and not cluster.fault("list"):
        await_sends(cluster)


def is_recording(cluster: FaultApi) -> bool:
    try:
        cluster.fault("requests", last=1)
    except Error:
        return False
    return True
