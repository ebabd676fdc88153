"""What a sink keeps in its state topic: a position for each topic that it reads."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import json
from collections.abc import Iterator, Mapping
from typing import Any

from ottla._client.transactions import Transaction
from ottla.connectors.run import Run
from ottla.sql.model import Column, Relation, later
from ottla.sql.runtime import snapshot
from ottla.sql.runtime.catalog import as_json, typed
from ottla.sql.runtime.pipeline import Paused

NO_TOPICS: Any = {"topics": {}}
"""The first position of a sink of many topics. A sink of one topic stores that topic's position by itself."""


@dataclasses.dataclass(frozen=True)
class Position:
    relation: Relation  # what the last step has read
    topic_id: str
    offsets: dict[int, int]  # the records before these are in the target, or are dead letters
    location: str = ""  # of the target
    dropped: tuple[Column, ...] = ()  # columns that the relation no longer has. They stay in the rows, as NULL
    stored: dict[str, int] = dataclasses.field(default_factory=dict)  # the offsets that the target has
    number: int = 0  # of the last step
    ends: dict[int, int] | None = None  # of the last step, while the target may lack it
    refused: tuple[tuple[int, ...], ...] = ()  # the partition and the offset of each row that the target rejects
    bad: int = 0  # that step's dead letters, which include those
    read_at: float = 0  # all records that are not in the target were written after this time
    loss: str = ""  # says which records before `offsets` the cluster has lost
    starts: dict[int, int] | None = later(None)  # where an empty target begins, unless the definition says that
    recopied: int = later(0)  # a RECOPY up to this revision of the sink is done, or came before the topic
    emptied: int = later(0)  # the number of the last step before a RECOPY emptied the target
    missing: int | None = later(None)  # the revision of the sink that has found the topic deleted
    barrier: dict[int, int] | None = later(
        None
    )  # it reads no partition beyond these ends until it has reached them all
    superseded: int = later(0)  # the records before those ends that it skips, because their keys have moved
    moves: str = later("")  # says what may be wrong in the target because keys have moved

    @property
    def key(self) -> tuple[str, ...]:
        return key_of(self.relation)

    @property
    def has_steps(self) -> bool:
        return self.number > self.emptied

    def to_json(self) -> Any:
        rest = as_json(dataclasses.replace(self, relation=None))  # type: ignore[arg-type]
        return json.loads(json.dumps(rest)) | {"relation": _relation_json(self.relation, self.relation.version)}

    def at(self, offsets: dict[int, int]) -> Position:
        """The position without an unfinished step."""
        return dataclasses.replace(self, offsets=offsets, ends=None, refused=(), bad=0, loss="")

    def named(self, offsets: Mapping[int, int]) -> dict[str, int]:
        return {f"{self.relation.topic}/{self.topic_id}/{at}": offset for at, offset in offsets.items()}


def key_of(relation: Relation) -> tuple[str, ...]:
    return relation.key if relation.kind == "table" else ()


@functools.lru_cache(4096)
def _relation_json(relation: Relation, version: int | None) -> Any:
    """A relation is most of a position, and rarely changes. Its equality ignores the version."""
    return as_json(relation)


class Positions(Mapping[str, Position]):
    """The committed positions of a task, by topic.

    is_in_doubt   a commit has failed. Its outcome is unknown, so the run must end
    """

    def __init__(self, run: Run) -> None:
        self._run, self.is_in_doubt = run, False
        sink = run.connector
        self._stored = run.position["topics"] if sink.has_many_topics else {sink.sources[0].topic: run.position}
        self._positions: dict[str, Position] = {topic: typed(Position, it) for topic, it in self._stored.items()}
        for topic, position in self._positions.items():
            if position.relation.topic != topic:  # the definition and the connection permit only that one
                raise Paused(
                    f"its position is for topic {position.relation.topic}; drop the connector and create it again"
                )

    def __getitem__(self, topic: str) -> Position:
        return self._positions[topic]

    def __iter__(self) -> Iterator[str]:
        return iter(self._positions)

    def __len__(self) -> int:
        return len(self._positions)

    @contextlib.contextmanager
    def transaction(self, *changed: Position, removed: str | None = None) -> Iterator[Transaction]:
        """A transaction that also stores these positions."""
        stored = self._stored | {position.relation.topic: position.to_json() for position in changed}
        stored.pop(removed, None)
        self.is_in_doubt = True
        with self._run.commit(
            {"topics": stored} if self._run.connector.has_many_topics else [*stored.values()][0]
        ) as out:
            yield out
        self._stored, self.is_in_doubt = stored, False
        self._positions.update({position.relation.topic: position for position in changed})
        self._positions.pop(removed or "", None)

    def store(self, *changed: Position, removed: str | None = None) -> None:
        with self.transaction(*changed, removed=removed):
            pass

    def advance(self, *changed: Position) -> None:
        """Stores these positions, and moves the group's offsets to them. Those serve only to show the lag."""
        offsets = {(it.relation.topic, at): offset for it in changed for at, offset in it.offsets.items()}
        with self.transaction(*changed) as out:
            out.send_offsets(snapshot.group_of(self._run.connector), offsets)
