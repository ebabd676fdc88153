"""The files of the web console, which the wheel carries for the playground and its lessons."""

import pathlib

_FOLDER = pathlib.Path(__file__).parents[1] / "web"


def read_web_file(name: str) -> str:
    """The text of a file of cluster/server/console/web, such as "playground/lessons.json"."""
    return (_FOLDER / name).read_text(encoding="utf-8")
