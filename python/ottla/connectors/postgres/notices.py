"""The warnings of a source about its tables. There is one for each subject, however many tables it concerns."""

from __future__ import annotations

import collections
from collections.abc import Collection, Iterable, Mapping

from ottla._common.clock import monotonic
from ottla.connectors.postgres import tables
from ottla.connectors.postgres.tables import Table
from ottla.connectors.postgres.topics import Topic, recopy_statement
from ottla.connectors.run import Run

_NAMES_MAX = 5  # in a list
_EVENT_SECONDS = 3600  # for which the status tells of a copy or of skipped changes


def _listed(items: Iterable[str], separator: str = ", ") -> str:
    names = sorted(items)
    more = f" and {len(names) - _NAMES_MAX} more" if len(names) > _NAMES_MAX else ""
    return separator.join(names[:_NAMES_MAX]) + more


def _with_reasons(reasons: Mapping[str, str]) -> str:
    names: dict[str, list[str]] = collections.defaultdict(list)
    for name, reason in reasons.items():
        names[reason].append(name)
    return _listed((f"{_listed(own)} ({reason:.150})" for reason, own in names.items()))


def of_tables(found: Collection[Table]) -> dict[str, str | None]:
    """What follows from the tables' definitions, by a key for `Run.warn`."""
    return {
        "generated": _generated(found),
        "inherited": _inherited(found),
        "same names": _same_names(found),
        "large values": _large_values(found),
    }


def _generated(found: Collection[Table]) -> str | None:
    left_out = [
        f"{table.name}.{it['name']}"
        for table in found
        for it in table.attributes
        if not it["is_sent"] and not it["is_excluded"]
    ]
    if not left_out:
        return None
    return (
        f"it leaves out the generated columns {_listed(left_out)}. PostgreSQL sends only stored ones, from version 18 "
        "on and with publish_generated_columns. Compute them in a query, or name them in exclude"
    )


def _inherited(found: Collection[Table]) -> str | None:
    left_out = [
        f"{table.name}.{it['name']}"
        for table in found
        for it in table.attributes
        if it["is_excluded"] and it["name"] not in table.given.exclude
    ]
    if not left_out:
        return None
    return (
        f"it also excludes {_listed(left_out)}: each was an excluded column, had its name, derives from it, or can "
        "hold whole rows of a table that is partly or wholly excluded"
    )


def _same_names(found: Collection[Table]) -> str | None:
    names = {it["name"] for table in found for it in table.attributes if it["is_excluded"]}
    joined = (table for table in found if table.given.joined)
    copied = [f"{table.name}.{it['name']}" for table in joined for it in table.copied if it["name"] in names]
    if not copied:
        return None
    return (
        f"it copies {_listed(copied)}, although another table has an excluded column of that name. Add each to "
        "exclude, or name its table beside the pattern"
    )


def of_old_records(run: Run, found: Iterable[Table]) -> str | None:
    """A topic's declaration keeps each column that was ever copied, until the topic is deleted."""
    columns, statements = [], []
    for table in found:
        declared = run.catalog.get(table.given.topic)
        former = {name for name, _ in declared.relation.columns} if declared else set()
        former -= {table.column_name(it["name"]) for it in table.copied}
        excluded = {*table.given.exclude, *(it["name"] for it in table.attributes if it["is_excluded"])}
        if own := [f"{table.name}.{name}" for name in excluded if table.column_name(name) in former]:
            columns += own
            statements.append(f"{recopy_statement(run, table.given)} DELETE TOPIC")
    if not columns:
        return None
    return (
        f"older records may still have the excluded {_listed(columns)}, and sinks write those. To delete them, run "
        + _listed(statements, "; ")
    )


def _large_values(found: Collection[Table]) -> str | None:
    risky = [table for table in found if any(part["toast"] and not part["is_full"] for part in table.leaves)]
    if not risky:
        return None
    first = min(risky, key=lambda table: table.name)
    statement, *others = tables.full_identity(first).split("; ")
    return (
        f"an update that leaves a value of over 2 kB unchanged will pause {_listed(it.name for it in risky)}. "
        f"To prevent that, at the cost of more WAL, run {statement.rstrip(';')}"
        + (", and the same for the other tables and partitions" if others or len(risky) > 1 else "")
    )


def of_topics(topics: Collection[Topic], recopy: str) -> dict[str, str | None]:
    """What has happened to the tables. `recopy` is the statement that copies all of them."""

    def recent(kind: str) -> dict[str, str]:
        events = {it.table.name: it.events[kind] for it in topics if kind in it.events}
        return {name: reason for name, (time, reason) in events.items() if monotonic() - time < _EVENT_SECONDS}

    stale = {it.output.topic: it.state.stale for it in topics if it.state.stale}
    warnings: dict[str, str | None] = dict.fromkeys(("stale", "copied", "skipped"))
    if len(stale) == 1:
        [topic] = (it for it in topics if it.state.stale)
        reason = topic.state.stale
        warnings["stale"] = f"{topic.output.topic} may differ from its table, because {reason}; run {topic.recopy}"
    elif stale:
        warnings["stale"] = f"{_with_reasons(stale)} may differ from their tables; run {recopy}, or add a table's name"
    if copied := recent("copied"):
        warnings["copied"] = f"in the last hour, it had to copy {_with_reasons(copied)} again"
    if skipped := recent("skipped"):
        warnings["skipped"] = f"in the last hour, it has skipped changes of {_with_reasons(skipped)} before a copy"
    return warnings
