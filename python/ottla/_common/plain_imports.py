"""Keeps pytest from rewriting the assertions of this package, as it does for each package that has a plugin.

pytest would not use the bytecode that pip has compiled. It would compile every module again, in each session if it
cannot write its cache.
"""

import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder


class _Finder:
    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, target: object = None) -> ModuleSpec | None:
        return PathFinder.find_spec(name, path) if name.startswith("ottla.") else None


if type(__spec__.loader).__module__.startswith("_pytest."):
    sys.meta_path.insert(0, _Finder)
