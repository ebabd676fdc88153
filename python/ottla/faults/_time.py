"""The passing of time."""

from __future__ import annotations

from ottla.faults._base import FaultApi


class TimeFaults(FaultApi):
    """The methods of a `Cluster` for the passing of time."""
