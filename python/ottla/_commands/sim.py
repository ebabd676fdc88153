"""`ottla sim`: a simulated cluster in the terminal, with one line for each event.

Examples:
    ottla sim --seed 7 --nodes 3                            a leader dies while a client writes
    ottla sim "topic orders" "producer orders" "run 60" "explain orders"
    ottla sim --workload groups --nodes 3 --seed 4711       repeats a run of the simulator's own tests
"""

from __future__ import annotations

import argparse
import signal
import sys
from collections.abc import Sequence

from ottla._display.table import Table
from ottla.errors import Error
from ottla.simulation import Simulation

# The commands that return a table.
TABLES = {
    "history",
    "deliveries",
    "handled",
    "log",
    "lost",
    "duplicates",
    "steps",
    "clients",
    "partitions",
}
EXAMPLE = (
    "topic orders",
    "producer orders",
    "run 60",
    "explain orders",
    "kill leader",
    "run 200",
    "explain orders",
    "lost",
)


class _Simulation(Simulation):
    def query(self, line: str) -> Table:
        """Like `step`, for a line whose result is a table."""
        return self._lab.query(line)


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(
        prog="ottla sim",
        description="Runs a simulated cluster and prints a line for each event. With no LINE, it shows what happens "
        "when a leader dies. docs/internals/simulation-commands.md lists all commands.",
    )
    parser.add_argument(
        "lines",
        nargs="*",
        metavar="LINE",
        help=(
            'a step or query, such as "topic orders", "run 60", "kill 1", "explain orders"; - reads lines from '
            "standard input"
        ),
    )
    parser.add_argument("--seed", type=int, default=1, help="the seed for all random choices (default: %(default)s)")
    parser.add_argument("--nodes", type=int, default=3, help="the number of nodes (default: %(default)s)")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting for all nodes")
    parser.add_argument(
        "--workload",
        choices=["records", "groups", "transactions", "cluster", "schemas", "queues"],
        help="repeat a run of the simulator's own tests with this workload",
    )
    parser.add_argument("--replication-factor", type=int, help="the replication factor for --workload")
    parser.add_argument("--all", action="store_true", help="also print every message")
    options = parser.parse_args(arguments)
    for setting in options.set:
        if "=" not in setting:
            parser.error(f"--set: expects NAME=VALUE, not {setting}")
    if options.workload is None and options.replication_factor is not None:
        parser.error('--replication-factor needs --workload; without it, write "topic orders replication_factor=2"')
    if options.workload is not None and options.lines:
        parser.error("--workload cannot be combined with LINE arguments, because the seed determines every step")
    for number in (signal.SIGPIPE, signal.SIGINT):  # `| head` and Ctrl-C end it at once, and there is nothing to save
        signal.signal(number, signal.SIG_DFL)
    try:
        sim = _Simulation(
            seed=options.seed,
            nodes=options.nodes,
            workload=options.workload,
            replication_factor=options.replication_factor,
            settings=dict(setting.split("=", 1) for setting in options.set),
        )
        if options.workload is not None:
            _print_events(sim.events(all=options.all), 0)
            print(sim.explain())
            return 0 if sim.explain().startswith("Every") else 1
        printed = 0
        for line in options.lines or EXAMPLE:
            for step in sys.stdin if line == "-" else [line]:
                if step.strip() and not step.startswith("#"):
                    printed = _execute(sim, step.strip(), printed, options.all)
    except (Error, ValueError) as error:
        print(f"ottla: {error}", file=sys.stderr)
        return 1 if options.workload is None else 2  # 1 would mean a violated invariant
    return 0


def _execute(sim: _Simulation, line: str, printed: int, all: bool) -> int:
    """Executes one line, and prints the events since the last one. Returns the new event count."""
    print(f"> {line}")
    if line.split()[0] in TABLES:
        print(sim.query(line))
        return printed
    result = sim.step(line)
    printed = _print_events(sim.events(all=all), printed)
    if result:
        print(result)
    return printed


def _print_events(events: Table, printed: int) -> int:
    for event in list(events)[printed:]:
        print(f"{event.ms:12.3f}  {event.who:<12} {event.what}")
    return len(events)
