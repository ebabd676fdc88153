"""Faults of disks."""

from __future__ import annotations

from ottla.faults._base import FaultApi


class DiskFaults(FaultApi):
    """The methods of a `Cluster` for faults of disks."""
