"""The outside end of a connector: its URL, the module that serves it, and the secrets that must not be shown."""

from __future__ import annotations

import dataclasses
import fnmatch
import importlib
import os
import re
import urllib.parse
from typing import Any, NamedTuple

from ottla._common.extras import install_command
from ottla._common.redaction import SECRET_NAME, redacted, secret_spans
from ottla.sql.runtime.catalog import Connector
from ottla.sql.runtime.pipeline import Paused


class Driver(NamedTuple):
    """The code for one kind of source or target. docs/internals/connectors.md says what its module defines."""

    module: str
    # This extra of the Python package installs the libraries that the module imports.
    extra: str


_FILE_SOURCE, _FILE_TARGET = Driver("files.source", "files"), Driver("files.target", "files")
DRIVERS = {
    "source": {
        "postgresql": Driver("postgres.source", "postgres"),
        **dict.fromkeys(("parquet", "csv", "jsonl"), _FILE_SOURCE),
    },
    "sink": {
        "postgresql": Driver("postgres.target", "postgres"),
        "delta": Driver("delta", "delta"),
        "iceberg": Driver("iceberg", "iceberg"),
        **dict.fromkeys(("parquet", "jsonl"), _FILE_TARGET),
    },
}
_FUNCTION = "function"
_USER = re.compile(r"^[\w+.-]+://([^:/]*)(?::(.*))?@(?=[^@]*$)", re.DOTALL)
_HOST_AND_PATH = re.compile(r"([^@/]*,)?([^@/:]*|[^@/]*(:\d+|\]))/[^@]*")


class Unavailable(Exception):
    """The connector cannot work now, but may later. Its task retries, and its status shows the message."""


@dataclasses.dataclass(frozen=True)
class Endpoint:
    """Where a source reads or a sink writes. It comes from this process, and never from the catalog.

    system     "postgresql", "delta", "parquet" and so on, or "function"
    url        what the system's library opens: a URL without the `delta+`, or an absolute path
    function   the function or the `Target` object, if the program has given one
    topics     the patterns of the topics that its connection permits
    tables     likewise, for the tables as schema.name
    """

    system: str
    url: str = dataclasses.field(default="", repr=False)
    function: Any = None
    secrets: tuple[str, ...] = dataclasses.field(default=(), repr=False)
    topics: tuple[str, ...] = ("*",)
    tables: tuple[str, ...] = ("*",)

    @staticmethod
    def of(kind: str, given: Any) -> Endpoint:
        """Raises ValueError if no source or sink of this `kind` has such a URL."""
        if kind == "sink" and (callable(given) or hasattr(given, "commit")):
            return Endpoint(_FUNCTION, function=given)
        if not isinstance(given, str):
            expected = "a URL or a function" if kind == "sink" else "a URL"
            raise TypeError(f"expects {expected}, not {type(given).__name__}")
        system, plus, url = given.partition("+")
        if re.match("postgres(ql)?://", given):
            system, url = "postgresql", f"postgresql://{given.partition('://')[2]}"
        elif not plus or not url or system == "postgresql" or system not in DRIVERS[kind]:
            *others, last = (f"{name}+" for name in DRIVERS[kind] if name != "postgresql")
            raise ValueError(
                f"the URL of a {kind} begins with postgresql://, or with {', '.join(others)} or {last} before a folder "
                f"or a bucket, as in {last}s3://lake/orders. For other systems, use Kafka Connect"
            )
        elif "://" not in (url := url.removeprefix("file://")):
            path, mark, query = url.partition("?")
            url = os.path.abspath(os.path.expanduser(path)) + mark + query
        endpoint = Endpoint(system, url, secrets=_secrets(url))
        # The location must have no secret, because the catalog and the statuses show it.
        if secret_spans(urllib.parse.unquote(endpoint.location)):
            raise ValueError("the URL has a password in its path; write it as postgresql://user:password@host/database")
        return endpoint

    def permits(self, what: str, name: str) -> bool:
        """Whether its connection permits this "topic" or "table"."""
        return any(fnmatch.fnmatchcase(name, it) for it in (self.topics if what == "topic" else self.tables))

    def below(self, path: str) -> Endpoint:
        """The endpoint of a folder inside this one."""
        if not all(re.fullmatch(r"[\w=-][\w.=-]*", part) for part in path.split("/")):
            raise Paused(
                f"the path {path!r} must stay inside its connection: use letters, digits, - _ = . and /, not .."
            )
        folder, mark, query = self.url.partition("?")
        return dataclasses.replace(self, url=f"{folder.rstrip('/')}/{path}{mark}{query}")

    def for_topic(self, sink: Connector, topic: str) -> Endpoint:
        """Where a sink writes this topic. With many topics, each has a subfolder or a table of the namespace."""
        has_folders = sink.has_many_topics and self.system not in ("postgresql", _FUNCTION)
        return self.below(topic) if has_folders else self

    @property
    def location(self) -> str:
        """The URL without its password and its parameters. Statuses show it, and it identifies the endpoint."""
        if self.function is not None:
            return _FUNCTION
        url, user = self.url, _USER.match(self.url.partition("?")[0])
        if user and user[2] is not None:
            url = url[: user.end(1)] + url[user.end(2) :]
        place, _, query = url.partition("?")
        place = place if place.endswith("://") else place.rstrip("/")
        if self.system != "postgresql":
            return f"{self.system}+{place}"
        named = [part for part in query.split("&") if re.match("(host|hostaddr|port|dbname|service)=", part)]
        return f"{place}?{'&'.join(named)}" if named else place

    def driver(self, kind: str) -> Any:
        """Imports its module. The ImportError for a missing library names the extra."""
        driver = Driver(_FUNCTION, "sql") if self.function is not None else DRIVERS[kind][self.system]
        try:
            return importlib.import_module(f"ottla.connectors.{driver.module}")
        except ImportError as error:
            raise ImportError(
                f"a {self.system} {kind} needs {error.name or error}: {install_command(driver.extra)}",
                name=error.name,
            ) from None

    def scrub(self, text: str) -> str:
        """The text without any secret of this endpoint, of the environment, or of a URL that a library has quoted."""
        ambient = [value for name, value in os.environ.items() if SECRET_NAME.search(name) and len(value) >= 8]
        return redacted(text, [*self.secrets, *ambient])


def explained(error: BaseException, endpoint: Endpoint, driver: Any) -> Paused | Unavailable:
    """Says whether a driver's error can pass by itself, in a message without secrets."""
    is_own = isinstance(error, (Paused, Unavailable))
    text = endpoint.scrub(str(error) if is_own else f"{endpoint.location}: {type(error).__name__}: {error}".strip())
    is_transient = isinstance(error, Unavailable) or (not is_own and driver.is_transient(error))
    return Unavailable(text) if is_transient else Paused(text)


def _secrets(url: str) -> tuple[str, ...]:
    place, _, query = url.partition("?")
    if _USER.match(url) and not _USER.match(place) and not _HOST_AND_PATH.fullmatch(place.partition("://")[2]):
        raise ValueError("the password in the URL has a ?; write it as %3F, or use PGPASSWORD")
    user = _USER.match(place)
    if user and re.search("[/@]", user[2] or ""):
        # Libraries would take a part of such a password for the host, and quote it in their errors.
        raise ValueError("the password in the URL has a / or an @; write them as %2F and %40, or use PGPASSWORD")
    found = [user[2] or ""] if user else []
    found += [value for name, _, value in (it.partition("=") for it in query.split("&")) if SECRET_NAME.search(name)]
    return (*found, *map(urllib.parse.unquote, found))
