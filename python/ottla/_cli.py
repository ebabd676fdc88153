"""Runs the program `ottla` that comes with the package, for `python -m ottla` and the command `ottla`."""

from __future__ import annotations

import os
import pathlib
import sys

PATH = pathlib.Path(__file__).parent / "bin" / "ottla"


def main() -> None:
    """Replaces this process with the program, which keeps its arguments, signals and streams.

    Only `ottla sim` runs in Python, because it needs the library.
    """
    if sys.argv[1:2] == ["sim"]:
        from ottla import _sim_command

        sys.exit(_sim_command.main(sys.argv[2:]))
    os.execv(PATH, ["ottla", *sys.argv[1:]])
