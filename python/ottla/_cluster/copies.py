"""Mirrors and backups. These calls run the bundled program, so copying uses neither the GIL nor this process's heap."""

from __future__ import annotations

import contextlib
import datetime
import json
import logging
import math
import os
import subprocess
import tempfile
import threading
from collections.abc import Iterable, Mapping
from typing import Any

from ottla._client.api import ClientApi, client_of
from ottla._client.range import timestamp_of
from ottla._common.c_library import PROGRAM
from ottla._common.error_codes import ErrorCode
from ottla._common.validation import NamedTopic, check_int
from ottla.errors import Error, TimedOutError, error_with

_log = logging.getLogger("ottla")

_Cluster = ClientApi | str
_Topics = str | NamedTopic | Iterable[str | NamedTopic]
_Span = float | str | datetime.timedelta
_Moment = str | datetime.datetime | datetime.timedelta

_USAGE_ERROR = 2
_VERIFY_FAILED = 3
_WARNINGS_MAX = 1000


def _properties(cluster: _Cluster, what: str) -> bytes:
    if not isinstance(cluster, (str, ClientApi)):
        raise TypeError(f'{what}: expects a Cluster, a Connection or "host:port", not {type(cluster).__name__}')
    settings = {"bootstrap.servers": cluster} if isinstance(cluster, str) else dict(client_of(cluster).settings)
    if not isinstance(cluster, str):
        client_of(cluster).flush_blocking()  # a copy has the records that were sent before it

    def escaped(value: str) -> str:
        value = value.replace("${env:", "$${env:").replace("${file:", "$${file:")
        return "".join(f"\\u{ord(each):04x}" if each <= " " or each == "\\" else each for each in value)

    return "".join(f"{name}={escaped(value)}\n" for name, value in settings.items()).encode()


def _patterns(option: str, topics: _Topics) -> list[str]:
    if not isinstance(topics, (str, NamedTopic, Iterable)):
        raise TypeError(f"{option}: expects regular expressions or topics, not {type(topics).__name__}")
    words = []
    for each in [topics] if isinstance(topics, (str, NamedTopic)) else topics:
        if not isinstance(each, (str, NamedTopic)):
            raise TypeError(f"{option}: expects regular expressions or topics, not {each!r}")
        words.append(f"--{option}=" + (each if isinstance(each, str) else each.name.replace(".", r"\.")))
    return words


def _span(option: str, span: _Span | None) -> list[str]:
    if span is None or isinstance(span, str):
        return [] if span is None else [f"--{option}={span}"]
    if not isinstance(span, (int, float, datetime.timedelta)):
        raise TypeError(f'{option}: expects seconds, a timedelta or a string such as "30d", not {type(span).__name__}')
    seconds = span.total_seconds() if isinstance(span, datetime.timedelta) else span
    if not 0 < seconds < math.inf:
        raise ValueError(f"{option}: expects a finite time above zero, not {span!r}")
    return [f"--{option}={math.ceil(seconds * 1000)}ms"]


def _until(moment: _Moment | None) -> list[str]:
    if moment is None or isinstance(moment, str):
        return [] if moment is None else [f"--until={moment}"]
    if not isinstance(moment, (datetime.datetime, datetime.timedelta)):
        raise TypeError(f"until: expects a datetime, a timedelta or a string, not {type(moment).__name__}")
    time = datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=timestamp_of(moment, "until"))
    return [f"--until={time.isoformat(timespec='milliseconds')}Z"]


def _selection(
    topics: _Topics | None, exclude: _Topics, schemas: bool, acls: bool, quotas: bool, throttle: int | None
) -> list[str]:
    check_int("throttle", throttle, 1)
    words = [] if topics is None else _patterns("topics", topics)
    if topics is not None and not words:
        raise ValueError("topics: expects at least one; None means all")
    flags = {"--no-schemas": not schemas, "--acls": acls, "--quotas": quotas, f"--throttle={throttle}": throttle}
    return words + _patterns("exclude", exclude) + [flag for flag, is_set in flags.items() if is_set]


def _factor(replication_factor: int | None) -> list[str]:
    check_int("replication_factor", replication_factor, 1)
    return [] if replication_factor is None else [f"--replication-factor={replication_factor}"]


class _Process:
    """One run of the program. A thread reads its results and logs its warnings."""

    def __init__(self, words: list[str], clusters: Mapping[str, bytes], *, keeps_results: bool = False) -> None:
        self.results: list[Any] = []
        self._warnings: list[str] = []
        self._code = int(ErrorCode.INVALID_STATE)
        self._has_started = False
        self._has_started_or_ended = threading.Event()
        # The settings may have passwords, which the process list must not show. The files have no names.
        with contextlib.ExitStack() as files:
            descriptors = []
            for option, properties in clusters.items():
                file = files.enter_context(tempfile.TemporaryFile())
                file.write(properties)
                file.seek(0)
                descriptors.append(file.fileno())
                words = [*words, f"--{option}=/dev/fd/{file.fileno()}"]
            self._child = subprocess.Popen(
                [PROGRAM, *words, "--json", "--as-child"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                pass_fds=descriptors,
                start_new_session=True,  # Ctrl-C in a notebook is for the cell that runs
            )
        self.pid = self._child.pid
        self._reader = threading.Thread(target=self._read, args=(keeps_results,), name="ottla-copier", daemon=True)
        self._reader.start()

    def _read(self, keeps_results: bool) -> None:
        assert self._child.stdin and self._child.stdout
        has_failed = False
        with self._child.stdin, self._child.stdout:
            for line in (raw.decode(errors="replace").rstrip("\n") for raw in self._child.stdout):
                result = json.loads(line) if line.startswith("{") else None
                if result is None:
                    is_warning = line.startswith("ottla: ")
                    self._warnings = [*self._warnings[-_WARNINGS_MAX:], line.removeprefix("ottla: ")]
                    if not has_failed:
                        _log.log(logging.WARNING if is_warning else logging.INFO, "%s", self._warnings[-1])
                elif "errorCode" in result:
                    self._code, has_failed = result["errorCode"], True
                elif "started" in result:
                    self._has_started = True
                    self._has_started_or_ended.set()
                elif keeps_results:
                    self.results.append(result)
            self._child.wait()
        self._has_started_or_ended.set()

    def is_running(self) -> bool:
        return self._reader.is_alive()

    def wait_for_start(self) -> None:
        try:
            self._has_started_or_ended.wait()
            if not self._has_started:
                self.wait()
        except BaseException:
            self.stop()
            raise

    def wait(self, timeout: float | None = None) -> None:
        self._reader.join(timeout)
        if self.is_running():
            raise TimedOutError(ErrorCode.TIMED_OUT, f"the copier is still running after {timeout:.3g} s")
        status = self._child.returncode
        if status == _USAGE_ERROR:
            raise error_with(ErrorCode.INVALID_ARGUMENT, self._warnings[0])
        if status < 0:
            raise Error(ErrorCode.INVALID_STATE, f"the copier was killed by signal {-status}")
        if status not in (0, _VERIFY_FAILED):
            raise error_with(self._code, self._warnings[-1])

    def stop(self) -> None:
        assert self._child.stdin
        with contextlib.suppress(OSError, ValueError):  # it has ended
            os.write(self._child.stdin.fileno(), b"\n")  # a forked child may keep the pipe open
        self._reader.join()


class Copier:
    """A process that runs a mirror or continuous backups, returned by `Mirror.start` and `Archive.follow`.

    It stops on `close()`, at the end of its `with` block, or when this process exits. Its warnings go to the "ottla"
    logger.

    >>> import tempfile
    >>> with tempfile.TemporaryDirectory() as folder, ottla.Archive(folder).follow(kafka) as copier:
    ...     copier.running
    True
    """

    def __init__(self, process: _Process) -> None:
        self._process = process

    @property
    def running(self) -> bool:
        """Whether the process is still running. A mirror exits on its own when its topics are promoted."""
        return self._process.is_running()

    def wait(self, timeout: float | None = None) -> None:
        """Waits for the process to exit. Raises an Error if it failed, or a TimedOutError if it is still running."""
        self._process.wait(timeout)

    def close(self) -> None:
        """Stops the process without losing any data. Raises an Error if it had failed."""
        self._process.stop()
        self.wait()

    def __enter__(self) -> Copier:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<ottla.Copier {'running' if self.running else 'ended'}, process {self._process.pid}>"


def _run(words: list[str], clusters: Mapping[str, bytes]) -> list[dict[str, Any]]:
    process = _Process(words, clusters, keeps_results=True)
    try:
        process.wait()
    finally:
        process.stop()
    return process.results


def _start(words: list[str], clusters: Mapping[str, bytes]) -> Copier:
    process = _Process(words, clusters)
    process.wait_for_start()
    return Copier(process)


class Mirror:
    """Copies topics, groups and schemas from Apache Kafka or Ottla into Ottla, preserving offsets.

    Provisional: this API may change in a minor release.

    The methods correspond to the subcommands of `ottla mirror`, and return their JSON. All state is kept in the target,
    so you can recreate this object at any time.

    source, target       each a `Cluster`, a `Connection` with its TLS, SASL and registry settings, or "host:port"
    topics, exclude      regular expressions that match whole names, or topic objects. By default, all topics are copied
    schemas              if False, the schema registry is not copied
    acls, quotas         if True, these are also copied. A backup always includes them if it is allowed to read them
    throttle             the maximum number of bytes per second
    replication_factor   defaults to the target's setting

    >>> orders = kafka.topic("orders")
    >>> _ = orders.send(b"tea"), orders.send(b"milk")
    >>> with ottla.Cluster() as target:
    ...     mirror = ottla.Mirror(kafka, target, topics="orders")
    ...     with mirror.start():
    ...         mirror.promote()["topics"]
    ...     [(record.offset, record.value) for record in target.topic("orders").read()]
    ['orders']
    [(0, b'tea'), (1, b'milk')]
    """

    def __init__(
        self,
        source: _Cluster,
        target: _Cluster,
        *,
        topics: _Topics | None = None,
        exclude: _Topics = (),
        schemas: bool = True,
        acls: bool = False,
        quotas: bool = False,
        throttle: int | None = None,
        replication_factor: int | None = None,
    ) -> None:
        self._source, self._target = source, target
        self._options = _selection(topics, exclude, schemas, acls, quotas, throttle) + _factor(replication_factor)

    def _clusters(self, *, with_source: bool) -> dict[str, bytes]:
        target = {"command-config": _properties(self._target, "target")}
        return {**target, "from-config": _properties(self._source, "source")} if with_source else target

    def start(self) -> Copier:
        """Starts copying in the background, and returns once the topics exist in the target.

        Raises a TopicExistsError if one of them already exists in the target and the target does not mirror this
        source.
        """
        return _start(["mirror", *self._options], self._clusters(with_source=True))

    def status(self) -> list[dict[str, Any]]:
        """Returns the mirror topics with their "state", "lag" and "problem". The source need not be reachable."""
        return _run(["mirror", "status", *self._options], self._clusters(with_source=False))

    def verify(self) -> dict[str, Any]:
        """Compares all records and schemas, even after a promotion. The "differences" list is empty if they match.

        "uncompared" counts the records of compacted topics that only one side still has.
        """
        return _run(["mirror", "verify", *self._options], self._clusters(with_source=True))[0]

    def promote(self, *, quiet: _Span | None = None, timeout: _Span | None = None) -> dict[str, Any]:
        """Waits until the source is idle, copies the remaining records, and makes the target writable. Nothing is lost.

        quiet     how long the source must receive no records; half a second by default
        timeout   how long to wait before raising a TimedOutError, in which case the topics remain mirrors; five minutes
                  by default
        """
        words = ["mirror", "promote", *_span("quiet", quiet), *_span("timeout", timeout), *self._options]
        return _run(words, self._clusters(with_source=True))[0]

    def failover(self) -> dict[str, Any]:
        """Makes the target writable immediately, without contacting the source. Records not yet copied are lost.

        The result contains the "abortedTransactions" by topic, and the "mirrors" with their last known lag.
        """
        return _run(["mirror", "failover", *self._options], self._clusters(with_source=False))[0]


class Archive:
    """The backups of one cluster, which may be Apache Kafka, in a directory or in "s3://BUCKET/PREFIX".

    Provisional: this API may change in a minor release.

    The methods correspond to `ottla backup` and `ottla restore`, and return their JSON. For S3, the endpoint and
    credentials come from the AWS_* environment variables. `cluster` and the other arguments are the same as for a
    `Mirror`.

    >>> import tempfile
    >>> _ = kafka.topic("orders").send(b"tea")
    >>> with tempfile.TemporaryDirectory() as folder:
    ...     ottla.Archive(folder).backup(kafka)["offsets"]
    ...     with ottla.Cluster(restore=folder) as restored:
    ...         [record.value for record in restored.topic("orders").read()]
    1
    [b'tea']
    """

    def __init__(
        self,
        location: str | os.PathLike[str],
        *,
        topics: _Topics | None = None,
        exclude: _Topics = (),
        schemas: bool = True,
        acls: bool = False,
        quotas: bool = False,
        throttle: int | None = None,
    ) -> None:
        if not isinstance(location, (str, os.PathLike)):
            raise TypeError(f'an archive must be a path or "s3://BUCKET/PREFIX", not {type(location).__name__}')
        location = os.fspath(location)
        # An absolute path is taken neither for an option nor for a subcommand.
        self._location = location if "://" in location or location[:5] in ("file:", "") else os.path.abspath(location)
        self._options = _selection(topics, exclude, schemas, acls, quotas, throttle)

    def backup(
        self, cluster: _Cluster, *, keep: _Span | None = None, anew: _Topics = (), no_records: _Topics = ()
    ) -> dict[str, Any]:
        """Backs up everything that is new since the last backup. Raises an Error if anything could not be copied.

        It also raises one, and changes nothing, if the archive belongs to another cluster, even one with the same id.

        keep         a period such as "30d". Backups that are not needed to restore any moment in it are removed
        anew         topics to copy again from the beginning, because they were truncated or are damaged in the archive
        no_records   tiered topics to back up without their records. Attach them before a restore
        """
        words = ["backup", self._location, *_span("keep", keep), *_patterns("anew", anew), *self._options]
        words += _patterns("no-records", no_records)
        return _run(words, {"command-config": _properties(cluster, "cluster")})[0]

    def follow(
        self, cluster: _Cluster, *, interval: _Span | None = None, keep: _Span | None = None, no_records: _Topics = ()
    ) -> Copier:
        """Takes backups in the background, so that the newest is at most `interval` old (one minute by default)."""
        words = ["backup", self._location, "--follow", *_span("interval", interval), *_span("keep", keep)]
        words += _patterns("no-records", no_records)
        return _start(words + self._options, {"command-config": _properties(cluster, "cluster")})

    def backups(self) -> list[dict[str, Any]]:
        """Returns the backups, oldest first, each with its "time" in milliseconds and its "problems"."""
        return _run(["backup", "list", self._location], {})

    def verify(self, *, until: _Moment | None = None) -> dict[str, Any]:
        """Checks that the backup can be restored. In the result, "errors" says why not and "lost" lists offsets."""
        return _run(["backup", "verify", self._location, *_until(until), *self._options], {})[0]

    def restore(
        self,
        cluster: _Cluster,
        *,
        until: _Moment | None = None,
        replication_factor: int | None = None,
        salvage: bool = False,
    ) -> dict[str, Any]:
        """Creates the topics in an Ottla cluster, with their offsets, groups and schemas.

        until     the point in time to restore; by default the newest backup. A timedelta counts back from now
        salvage   if True, restores the intact parts of a backup that is damaged or has problems. "lost" in the result
                  lists the missing offsets

        The restored topics get retention.ms=-1, and "retentionMs" in the result holds their original values. "warnings"
        lists anything else that was skipped or changed. If any of the topics exists, this raises a TopicExistsError and
        changes nothing.
        """
        words = ["restore", self._location, *_until(until), *_factor(replication_factor), *self._options]
        if salvage:
            words.append("--salvage")
        return _run(words, {"command-config": _properties(cluster, "cluster")})[0]

    def __repr__(self) -> str:
        return f"<ottla.Archive {self._location}>"
