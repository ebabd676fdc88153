"""Faults of leaders, coordinators, groups and producers."""

from __future__ import annotations

from ottla.faults._base import FaultApi


class ClusterFaults(FaultApi):
    """The methods of a `Cluster` for faults of leaders, coordinators, groups and producers."""
