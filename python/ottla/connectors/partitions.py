"""Keeps each key of a source in one partition, even after partitions were added to its topic.

Readers order records only within a partition. If a key moved, its old row could come after its tombstone.
"""

from __future__ import annotations

import functools
import struct
from collections.abc import Callable

from ottla.connectors import output
from ottla.sql.runtime.feed import Link

_FACTOR, _SEED, _MASK = 0x5BD1E995, 0x9747B28C, 0xFFFFFFFF


@functools.lru_cache(256)
def _words(count: int) -> Callable[[bytes], tuple[int, ...]]:
    return struct.Struct(f"<{count}I").unpack_from


def key_hash(key: bytes) -> int:
    """The murmur2 of Kafka's partitioner. The producer's own would use the number of partitions that it sees now."""
    size = len(key)
    hash = _SEED ^ size
    for word in _words(size >> 2)(key):
        word = word * _FACTOR & _MASK
        hash = (hash * _FACTOR ^ (word ^ word >> 24) * _FACTOR) & _MASK
    if size & 3:
        hash = (hash ^ int.from_bytes(key[size & ~3 :], "little")) * _FACTOR & _MASK
    hash = (hash ^ hash >> 13) * _FACTOR & _MASK
    return (hash ^ hash >> 15) & 0x7FFFFFFF


def count_in_use(link: Link, topic: str, ends: dict[int, int]) -> int | None:
    """The highest number of partitions that explains where the topic's keys are. None if some keys have moved."""
    counts = list(range(1, len(ends) + 1))
    if len(counts) == 1:
        return 1
    for consumer, _ in output.reading(link, topic, ends):
        for record in consumer.poll(0.1):
            hash, partition = key_hash(record.key_bytes or b""), record.partition
            if record.key_bytes is not None and not (counts := [it for it in counts if hash % it == partition]):
                return None
    return counts[-1]
