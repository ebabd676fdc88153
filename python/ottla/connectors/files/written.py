"""Finds out which rows a topic has, after it was mirrored or restored.

Such a copy may have only a part of a transaction. So each of its partitions may be behind the position, or ahead of it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ottla._common.sync import run_blocking
from ottla.connectors import output
from ottla.connectors.run import Run
from ottla.sql import database
from ottla.sql.runtime.task import dead_letter_topic


class File(NamedTuple):
    name: str
    stamp: str  # tells it from an earlier file of that name


class Place(NamedTuple):
    file: int  # its index
    row: int  # the number of its rows before this place


def _header(name: str) -> str:
    return f"try(decode(list_filter(headers, lambda it: it.name = 'ottla.{name}')[1].value))"


class Written:
    """The rows of these files that the topic or the dead letters have. The files are in the order of their copying."""

    def __init__(self, run: Run, db: database.Connection, topic: str, files: Sequence[File]) -> None:
        self._run, self._db, self._topic = run, db, topic
        self._indexes = {file: at for at, file in enumerate(files)}
        db.execute(
            "CREATE TABLE _files AS SELECT unnest(?::VARCHAR[]) AS name, unnest(?::VARCHAR[]) AS stamp, "
            f"unnest(range({len(files)})) AS file",
            [[it.name for it in files], [it.stamp for it in files]],
        )
        db.execute('CREATE TABLE _written (file INTEGER, row BIGINT, partition INTEGER, "offset" BIGINT)')
        self._read(topic, "partition")
        if (letters := dead_letter_topic(run.connector)) in run.link.topics():
            self._read(letters, "NULL")

    def _read(self, topic: str, partition: str) -> None:
        link = self._run.link
        ends = run_blocking(link.client.offsets_at(topic, "latest", readCommitted=False))
        for consumer, left in output.reading(link, topic, ends):
            for records in consumer.poll_arrow(0.1, ends=left).topics.values():
                self._db.register("_found", records)
                self._db.execute(  # a record of an earlier release has no stamp
                    f"""INSERT INTO _written SELECT file, {_header("row")}::BIGINT, {partition}, "offset"
                    FROM _found JOIN _files ON name = {_header("file")}
                    WHERE coalesce({_header("stamp")} = stamp, true)"""
                )
        self._db.execute("DROP VIEW IF EXISTS _found")

    def bounds(self) -> tuple[Place, Place]:
        """The earliest place at which a partition ends, and the one before which retention may have deleted some."""
        _, starts, _ = run_blocking(self._run.link.client.offset_bounds(self._topic))
        found = self._db.execute(
            """SELECT partition, arg_min([file, row], "offset"), arg_max([file, row], "offset") FROM _written
            WHERE partition NOTNULL GROUP BY ALL"""
        ).fetchall()
        firsts, lasts = ({row[0]: Place(*row[side]) for row in found} for side in (1, 2))
        beginning, end = Place(0, 0), Place(len(self._indexes), 0)
        kept = (firsts.get(partition, end) for partition, start in starts.items() if start)
        return min(lasts.get(partition, beginning) for partition in starts), max(kept, default=beginning)

    def lacks(self, file: File, number: str, first: int, last: int) -> str:
        """The SQL for whether a row of this file is still to be written. Its number is between these two."""
        if file not in self._indexes:
            return "true"
        own = f"file = {self._indexes[file]} AND row BETWEEN {first} AND {last}"
        return f"{number} NOT IN (SELECT row FROM _written WHERE {own})"

    def close(self) -> None:
        self._db.execute("DROP TABLE _written; DROP TABLE _files")
