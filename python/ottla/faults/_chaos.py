"""Random faults."""

from __future__ import annotations

import contextlib
import sys
from typing import Any

from ottla.errors import Error
from ottla.faults._base import Fault, FaultApi
from ottla.faults._report import fault_table


class Chaos(Fault):
    """Random faults, started by `Cluster.chaos`. If its block raises, it prints the seed and the faults to stderr.

    seed   the number that determines the faults

    >>> with ottla.Cluster() as cluster, cluster.chaos(seed=7) as chaos:
    ...     _ = cluster.topic("orders").send(b"tea").result()
    ...     chaos.seed
    7
    """

    def __init__(self, cluster: FaultApi, state: dict[str, Any]) -> None:
        super().__init__(cluster, state)
        self.seed: int = state["seed"]

    def _report_failure(self) -> None:
        print(how_to_repeat(f"chaos(seed={self.seed})"), file=sys.stderr)
        with contextlib.suppress(Error):  # the block may have closed the cluster
            print(fault_table(self._cluster.fault("history", after=self.id)).text(), file=sys.stderr)


def how_to_repeat(means: str) -> str:
    return (
        f"This failed under chaos. Reproduce it with {means}\nThe seed repeats the faults but not the client's "
        "timing, so it may take several runs."
    )


class ChaosFaults(FaultApi):
    """The methods of a `Cluster` for random faults."""

    def chaos(self, seed: int | None = None) -> Chaos:
        """Injects random faults that a correct Kafka client can survive, until the block ends.

        Requests fail with retriable errors, acknowledgements are lost, and groups rebalance. With two nodes, leaders
        also move. With three, a node may also pause or crash. No record acknowledged with acks=all is lost.

        The seed reproduces the faults but not the client's timing. It is random by default.

        >>> with ottla.Cluster(nodes=3) as cluster:
        ...     numbers = cluster.topic("numbers", value="int")
        ...     with cluster.chaos(seed=7):
        ...         [numbers.send(number).result().offset for number in range(3)]
        [0, 1, 2]
        """
        return Chaos(self, self.fault("chaos", seed=seed))
