"""The connectors' annotations, against those of their libraries."""

import subprocess
import sys

import suite


def test_mypy_accepts_the_connectors():
    cache = f"--cache-dir={suite.ROOT}/build/.mypy_cache_connectors"
    command = [sys.executable, "-m", "mypy", "--strict", "-p", "ottla.connectors", cache]
    done = subprocess.run(command, capture_output=True, text=True, cwd="/")
    assert done.returncode == 0, done.stdout + done.stderr
