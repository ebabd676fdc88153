"""Imports a script of this folder for its tests."""

import importlib.machinery
import importlib.util
import pathlib
import sys


def load(name):
    loader = importlib.machinery.SourceFileLoader(f"ci_{name}", str(pathlib.Path(__file__).with_name(name)))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(loader.name, loader))
    sys.modules[loader.name] = module  # dataclasses looks the module up there
    loader.exec_module(module)
    return module
