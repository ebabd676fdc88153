"""How foreign tools and clients are fetched: into build/, by one process at a time, and with a reason when they cannot
be had.
"""

import contextlib
import fcntl
import pathlib
import re
import subprocess

BUILD = pathlib.Path(__file__).parents[2] / "build"
CLIENTS = BUILD / "kafka-clients"
UNREACHABLE = re.compile(
    r"Unknown host|Connection refused|[Cc]onnect(ion)? timed out|No route to host|Network is unreachable|"
    r"Temporary failure (in name resolution|resolving)|status: "
    r"5\d\d|EAI_AGAIN|ETIMEDOUT|ECONNREFUSED|no such host|i/o timeout|"
    r"Could ?n[o']t resolve host"
)
LONGEST_SECONDS = 900  # a Rust client is compiled with all its dependencies


class Missing(Exception):
    """Why something cannot be had here."""


def run(what, command, **options):
    no_answer = f"{what} could not be fetched: the package registry does not answer"
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=LONGEST_SECONDS, **options)
    except subprocess.TimeoutExpired:
        raise Missing(no_answer) from None
    if done.returncode != 0:
        output = (done.stdout + done.stderr).strip()
        raise Missing(no_answer if UNREACHABLE.search(output) else f"{what} could not be made: {output[-500:]}")


@contextlib.contextmanager
def alone(name):
    """Keeps out other test programs that fetch the same thing."""
    CLIENTS.mkdir(parents=True, exist_ok=True)
    with open(CLIENTS / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield
