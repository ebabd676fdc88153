"""The playground as a Jupyter widget. Its front end is web/notebook.js. Importing this module requires anywidget."""

from __future__ import annotations

import functools
import posixpath
import re
from collections.abc import Mapping
from typing import Any

import anywidget
import traitlets

from ottla._common.web import read_web_file
from ottla._native import version
from ottla._scripts import simulate
from ottla.errors import Error

_IMPORT = re.compile(r' from "(\.[^"]+)"(?=;$)', re.MULTILINE)


class Playground(anywidget.AnyWidget):
    """Starts with the experiment of a link's query. It holds no simulation, so its steps can change none."""

    _esm = read_web_file("notebook.js")
    page = traitlets.Dict().tag(sync=True)

    def __init__(self, query: str) -> None:
        super().__init__(page=_page() | {"query": query})
        self.on_msg(lambda widget, request, _: widget.send(answer(request)))


@functools.cache
def _page() -> dict[str, Any]:
    modules: dict[str, str] = {}

    def add(name: str) -> str:
        """Adds a module after those that it imports, and returns the text by which another one imports it."""
        if name not in modules:
            folder = posixpath.dirname(name)
            modules[name] = _IMPORT.sub(
                lambda path: add(posixpath.normpath(f"{folder}/{path[1]}")), read_web_file(name)
            )
        return f' from "ottla:{name}"'

    add("playground/playground.js")
    return {
        "modules": list(modules.items()),
        "styles": read_web_file("base.css") + read_web_file("playground/playground.css"),
        "lessons": read_web_file("playground/lessons.json"),
        "version": version(),
    }


def answer(request: Mapping[str, Any]) -> dict[str, Any]:
    """Runs the script of a view."""
    try:
        return {"id": request["id"], "recording": simulate(request["script"])}
    except (Error, ValueError) as error:
        return {"id": request["id"], "error": str(error)}
