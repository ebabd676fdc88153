"""Runs the playground's scripts. The notebook's widget needs this, but no `Simulation`."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from ottla import _native


def simulate(script: Mapping[str, Any] | str) -> str:
    """Runs a script, which may be JSON text, and returns its recording as JSON text.

    The script may come from anybody: a run that is too large is cut, and its recording says so.
    docs/internals/playground.md specifies both formats.

    >>> import json
    >>> script = {"steps": ["topic orders", "producer orders count=2"], "end": 100}
    >>> json.loads(ottla.simulation.simulate(script))["summary"]["acknowledged"]
    2
    """
    text = script if isinstance(script, str) else json.dumps(dict(script))
    if not text.strip() or "\0" in text:
        raise ValueError("a script must be a JSON object")
    return _native.Simulation([], 1, 1).call(f"simulate {text}")
