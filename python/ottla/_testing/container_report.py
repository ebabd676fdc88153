"""The faults of the clusters of `ottla.testcontainers`, for the report of a test that has failed."""

from __future__ import annotations

import weakref

from ottla.cluster import Cluster
from ottla.errors import Error

_started: weakref.WeakSet[ContainerReport] = weakref.WeakSet()


class ContainerReport:
    """The report of one container. It is listed for as long as the container exists."""

    def __init__(self, name: str, cluster: Cluster) -> None:
        self.title = f"Ottla: {name}"
        self._cluster = cluster
        self._kept = ""
        _started.add(self)

    def keep(self) -> None:
        """Keeps the text for one later call, because the cluster is about to close."""
        self._kept = self.text(0)

    def text(self, since: float) -> str:
        if self._cluster.closed:
            kept, self._kept = self._kept, ""
            return kept
        try:
            return str(self._cluster.fault("report", since=int(since * 1000))["text"])
        except Error as error:  # it must not hide the test's own failure
            return f"the faults cannot be reported: {error}"


def container_sections(since: float) -> list[tuple[str, str]]:
    """Returns a title and a text for each container that has something to report."""
    return [(report.title, text) for report in list(_started) if (text := report.text(since))]
