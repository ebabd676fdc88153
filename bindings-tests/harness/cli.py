"""Runs a command of the program under test."""

import subprocess

from harness.node import PROGRAM

OTTLA = str(PROGRAM)


def ottla(*arguments):
    return subprocess.run([OTTLA, *arguments], capture_output=True, text=True, timeout=60)


def output_of(*arguments):
    done = ottla(*arguments)
    assert done.returncode == 0 and done.stderr == "", done.stderr
    assert all(len(line) <= 80 for line in done.stdout.splitlines()) or "--json" in arguments, done.stdout
    return done.stdout
