"""Imports optional libraries, and says how to install an extra.

No index has Ottla yet, so its bare name could find an unrelated package.
"""

from __future__ import annotations

import importlib
import json
import os
import re
from collections.abc import Iterator, Sequence
from typing import Any


def library(name: str, method: str) -> Any:
    """Imports an optional library that this method needs."""
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as error:
        raise ModuleNotFoundError(f"{method}() needs {name}: pip install {name}", name=name) from error


def install_command(extra: str) -> str:
    """Names the wheel or the checkout that Ottla was installed from. If that is gone, it names the libraries."""
    # These are slow to import, and only an error needs them.
    import importlib.metadata
    import shlex
    import urllib.parse

    try:
        distribution = importlib.metadata.distribution("ottla")
    except importlib.metadata.PackageNotFoundError:
        return f"pip install '.[{extra}]' in Ottla's checkout"
    url = urllib.parse.urlsplit(json.loads(distribution.read_text("direct_url.json") or "{}").get("url", ""))
    if url.scheme == "file" and os.path.exists(path := urllib.parse.unquote(url.path)):
        return shlex.join(["pip", "install", f"{path}[{extra}]"])
    return shlex.join(["pip", "install", *sorted({*_libraries(distribution.requires or [], extra)})])


def _libraries(requirements: Sequence[str], extra: str) -> Iterator[str]:
    for requirement, _, marker in (line.partition(";") for line in requirements):
        if re.search(rf"extra == .{extra}\b", marker):
            name, _, others = requirement.strip().partition("[")
            if name != "ottla":
                yield requirement.strip()
                continue
            for other in re.findall(r"\w+", others):
                yield from _libraries(requirements, other)
