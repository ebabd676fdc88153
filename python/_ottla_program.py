"""Runs the bundled `ottla` program, for `python -m ottla` and the `ottla` command.

It lies outside the package, because importing that takes several times as long as a node's start.
"""

import os
import sys


def main() -> None:
    """Replaces this process with the program, which keeps its arguments, signals and streams.

    Only `ottla sim`, `ottla sql`, `ottla source`, `ottla sink` and `ottla verify` run in Python, because they need
    the library.
    """
    if sys.argv[1:2] == ["sim"]:
        from ottla._commands import sim

        sys.exit(sim.main(sys.argv[2:]))
    if sys.argv[1:2] == ["sql"]:
        from ottla._commands import sql

        sys.exit(sql.main(sys.argv[2:]))
    if sys.argv[1:2] in (["source"], ["sink"]):
        from ottla._commands import connectors

        sys.exit(connectors.main(sys.argv[1], sys.argv[2:]))
    if sys.argv[1:2] == ["verify"]:
        from ottla._commands import verify

        sys.exit(verify.main(sys.argv[2:]))
    os.execv(os.path.join(os.path.dirname(__file__), "ottla/bin/ottla"), ["ottla", *sys.argv[1:]])
