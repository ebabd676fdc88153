"""Keeps one test's faults from affecting the next test, for the pytest plugin."""

from __future__ import annotations

import warnings
import weakref
from typing import Any

from ottla.cluster import Cluster
from ottla.errors import Error
from ottla.faults._base import connected_client, is_recording
from ottla.faults._report import error_table, fault_table

_FLUSH_SECONDS = 5

_known_fault_ids: weakref.WeakKeyDictionary[Cluster, int] = weakref.WeakKeyDictionary()


def _last_fault_id(cluster: Cluster) -> int:
    for fault in cluster.fault("history", after=_known_fault_ids.setdefault(cluster, 0)):
        _known_fault_ids[cluster] = fault["id"]
    return _known_fault_ids[cluster]


class Checkpoint:
    """A point in the history of a cluster's faults."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._after = _last_fault_id(cluster)

    def heal(self) -> None:
        """Heals the faults created after this checkpoint. Earlier ones belong to fixtures that are still active."""
        if not self.cluster.closed and _last_fault_id(self.cluster) != self._after:
            self.cluster.fault("heal", after=self._after, restart_fenced=True)
        self._flush()

    def _flush(self) -> None:
        """Tests share the cluster's client. A record that it is still retrying would hold up the next test's flush."""
        if (client := connected_client(self.cluster)) is not None:
            try:
                client.flush_blocking(_FLUSH_SECONDS)
            except Error as error:
                warnings.warn(f"the cluster's client did not send all of this test's records: {error}", stacklevel=1)

    def faults(self) -> list[dict[str, Any]]:
        """The later faults, and the earlier ones that are active."""
        return [fault for fault in self.cluster.fault("history") if fault["active"] or fault["id"] > self._after]


class Isolation(Checkpoint):
    """One test's use of a cluster, from before its first fixture until after its last."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        cluster.fault("client_errors", clear=True)
        self._was_recording = is_recording(cluster)

    def end(self) -> None:
        if not self.cluster.closed:
            self.cluster.fault("record_requests", enabled=self._was_recording)  # this empties the log
        self.heal()

    def report(self) -> list[tuple[str, str]]:
        """The sections for the report of a failure, each as a title and a text."""
        if self.cluster.closed:
            return []
        tables = {
            "Ottla: faults": fault_table(self.faults()),
            "Ottla: last errors given to clients": error_table(self.cluster.fault("client_errors")["errors"]),
        }
        return [(title, table.text()) for title, table in tables.items() if table.rows]
