"""`ottla sim`: a simulated cluster in the terminal, a line an event.

    ottla sim --seed 7 --nodes 3                            a leader dies while a client writes
    ottla sim "topic orders" "writer orders" "run 60" "explain orders"
    ottla sim --life groups --nodes 3 --seed 4711           a life of the simulator's own tests, once more
"""

from __future__ import annotations

import argparse
import signal
import sys
from collections.abc import Sequence

from ottla.errors import Error
from ottla.simulation import Simulation
from ottla.table import Table

TABLES = {"history", "deliveries", "handled", "log", "lost", "twice", "steps", "clients"}  # what is answered with a table
EXAMPLE = ("topic orders", "writer orders", "run 60", "explain orders", "kill leader=orders", "run 200", "explain orders", "lost")


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(
        prog="ottla sim",
        description="Runs a simulated cluster and tells each event in a line. Without lines it shows what happens when a leader dies. "
        "core/sim/lab/README.md in the sources has all lines.",
    )
    parser.add_argument("lines", nargs="*", metavar="LINE", help='what to do or to answer: "topic orders", "run 60", "kill 1", "explain orders"; - reads lines')
    parser.add_argument("--seed", type=int, default=1, help="decides everything random (%(default)s)")
    parser.add_argument("--nodes", type=int, default=3, help="how many nodes there are (%(default)s)")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of the nodes")
    parser.add_argument("--life", choices=["records", "groups", "transactions", "cluster"], help="live a life of the simulator's own tests again")
    parser.add_argument("--copies", type=int, help="how many copies partitions have in that life")
    parser.add_argument("--all", action="store_true", help="tell every message, too")
    asked = parser.parse_args(arguments)
    for one in asked.set:
        if "=" not in one:
            parser.error(f"--set: expects NAME=VALUE, not {one}")
    for number in (signal.SIGPIPE, signal.SIGINT):  # `| head` and Ctrl-C end it at once, and there is nothing to save
        signal.signal(number, signal.SIG_DFL)
    try:
        sim = Simulation(seed=asked.seed, nodes=asked.nodes, life=asked.life, copies=asked.copies, settings=dict(one.split("=", 1) for one in asked.set))
        if asked.life is not None:
            _tell(sim.events(all=asked.all), 0)
            print(sim.explain())
            return 0 if sim.explain().startswith("Every") else 1
        told = 0
        for line in asked.lines or EXAMPLE:
            for one in sys.stdin if line == "-" else [line]:
                if one.strip() and not one.startswith("#"):
                    told = _do(sim, one.strip(), told, asked.all)
    except (Error, ValueError) as error:
        print(f"ottla: {error}", file=sys.stderr)
        return 1
    return 0


def _do(sim: Simulation, line: str, told: int, all: bool) -> int:
    """Does one line, and tells the events since the last one. Returns how many there are now."""
    print(f"> {line}")
    if line.split()[0] in TABLES:
        print(Table(sim._native.table(line)))
        return told
    answer = sim._native.call(line)
    told = _tell(sim.events(all=all), told)
    if answer:
        print(answer)
    return told


def _tell(events: Table, told: int) -> int:
    for event in list(events)[told:]:
        print(f"{event.ms:12.3f}  {event.who:<12} {event.what}")
    return len(events)
