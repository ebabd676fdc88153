"""Finds the keys of a table that have moved to another partition, as they do when partitions are added.

Offsets order only the records of one partition. A sink could read a key's delete from its new partition, and then bring
its row back from the old one. So it first reads all keys, and later skips the records that a key has left behind.
"""

from __future__ import annotations

import dataclasses
import os
import time
import zlib
from collections.abc import Callable, Mapping

from ottla.connectors.output import reading
from ottla.connectors.partitions import key_hash
from ottla.sql import database
from ottla.sql.database import literal
from ottla.sql.runtime.feed import Link

# Keys beyond this limit spill to disk.
_MEMORY_LIMIT = 256 << 20
_POLL_SECONDS, _POLL_RECORDS_MAX = 0.1, 100_000
# The sample has this many of the oldest keys of each partition.
_SAMPLE_MAX = 100


@dataclasses.dataclass(frozen=True)
class Moves:
    """What the records of a topic tell about its moved keys.

    superseded   how many records have a key with a later record in another partition
    tied         how many keys have records with the same, latest timestamp in two partitions
    is_old       keys were placed for fewer partitions, so long ago that compaction may have removed their deletes
    """

    superseded: int
    tied: int
    is_old: bool


def find_moves(link: Link, topic: str, ends: dict[int, int], tombstone_seconds: float, file: str) -> Moves:
    """Reads the topic up to `ends`, and writes the partition and the offset of each superseded record to a file."""
    with database.connect(directory=os.path.dirname(file), memory_limit=_MEMORY_LIMIT, sql="") as db:
        db.execute("CREATE TABLE keys (key BLOB, part INTEGER, place BIGINT, time TIMESTAMP)")
        for consumer, limits in reading(link, topic, ends):
            for records in consumer.poll_arrow(_POLL_SECONDS, _POLL_RECORDS_MAX, ends=limits).topics.values():
                db.register("records", records)
                db.execute('INSERT INTO keys SELECT key, partition, "offset", timestamp FROM records WHERE key NOTNULL')
        db.execute(
            """CREATE TABLE moved AS
            SELECT key, max((time, part))[2] AS part, max((time, part))[2] <> -max((time, -part))[2] AS tied
            FROM (SELECT key, part, arg_max(time, place) AS time FROM keys
                  SEMI JOIN (SELECT key FROM keys GROUP BY key HAVING min(part) < max(part)) USING (key) GROUP BY ALL)
            GROUP BY key"""
        )
        behind = "SELECT keys.part, place FROM keys JOIN moved USING (key) WHERE keys.part <> moved.part ORDER BY ALL"
        [(superseded,)] = db.execute(f"COPY ({behind}) TO {literal(file)} (FORMAT parquet)").fetchall()
        [(tied,)] = db.execute("SELECT count(*) FROM moved WHERE tied").fetchall()
        oldest = db.execute(
            f"SELECT part, arg_min(key, place, {_SAMPLE_MAX}), epoch(min(time)) FROM keys GROUP BY part"
        )
        found = oldest.fetchall()
    is_old = any(time.time() - seconds > tombstone_seconds for _, _, seconds in found)
    sample = {at: keys for at, keys, _ in found}
    has_moved = bool(superseded) or any(_was_repartitioned(sample, ends, hash) for hash in (key_hash, zlib.crc32))
    return Moves(superseded, tied, is_old and has_moved)


def _was_repartitioned(
    sample: Mapping[int, list[bytes]], ends: Mapping[int, int], hash: Callable[[bytes], int]
) -> bool:
    """Whether this hash has placed all keys, but not with one number of partitions that includes all used ones."""
    counts = range(1, len(ends) + 1)
    fitting = [{it for it in counts if code % it == at} for at, keys in sample.items() for code in set(map(hash, keys))]
    used = max((at for at, end in ends.items() if end), default=0) + 1
    return all(fitting) and not set(counts[used - 1 :]).intersection(*fitting)
