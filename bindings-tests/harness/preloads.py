"""Libraries that are preloaded into a node to give it a wrong clock or a faulty disk."""

import glob
import os
import pathlib
import subprocess


def shifted_clock(offset):
    """The environment of a process whose wall clock is wrong by so much, such as "+8d"."""
    folders = [os.environ.get("CONDA_PREFIX", "/usr") + "/lib", "/usr/lib/*"]
    library, *_ = (path for folder in folders for path in glob.glob(f"{folder}/faketime/libfaketimeMT.so.1"))
    return {"LD_PRELOAD": library, "FAKETIME": offset, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


def preloading(name, library):
    """The environment of a process that loads NAME.c of this folder, which is compiled into the file `library`."""
    source = pathlib.Path(__file__).with_name(f"{name}.c")
    subprocess.run([os.environ.get("CC", "cc"), "-shared", "-fPIC", "-o", library, source], check=True)
    return {"LD_PRELOAD": str(library)}


def hanging_syncs(flag, folder="/", each_ms=10**9):
    """The environment of a process whose syncs in `folder` hang while that file exists, each for at most so long."""
    limits = {"HANG_SYNCS_IN": os.path.realpath(folder), "HANG_SYNCS_MS": str(each_ms)}
    return {**preloading("hang_syncs", flag.with_suffix(".so")), "HANG_SYNCS": str(flag), **limits}


def with_environment(variables):
    """What a command begins with to have them."""
    return ["env", *(f"{name}={value}" for name, value in variables.items())]
