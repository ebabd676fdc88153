"""What `ottla sql`, `ottla source` and `ottla sink` share: the connection and its options, signals and exit codes."""

from __future__ import annotations

import argparse
import collections
import contextlib
import itertools
import logging
import os
import pathlib
import re
import signal
import sys
import threading
import warnings
from collections.abc import Callable, Sequence
from typing import Any, NoReturn

from ottla import _sql
from ottla._client.settings import read_properties
from ottla._common.redaction import redacted, secrets_of
from ottla._display.render import printable
from ottla._sql import sessions_of
from ottla.connection import Connection, connect
from ottla.errors import Error, NotConnectedError

_BOOTSTRAP = "127.0.0.1:9092"
_ADMIN_FILES = ("ottla-data/node-1/ottla.secure/admin.properties", "ottla-data/ottla.secure/admin.properties")
_BUILT_IN_PROVIDERS = re.compile(
    r"config\.providers(=(\s*(env|file)\s*(,|$))*"
    r"|\.env\.class=org\.apache\.kafka\.common\.config\.provider\.EnvVarConfigProvider"
    r"|\.file\.class=org\.apache\.kafka\.common\.config\.provider\.FileConfigProvider)"
)


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        super().error(_without_secrets(message))


def _without_secrets(text: str) -> str:
    """A message may quote any argument, or a part of one, also if it was given in the wrong place."""
    secrets = [secret for argument in sys.argv[1:] for secret in secrets_of(argument)]
    secrets += [value for name, value in itertools.pairwise(sys.argv) if re.fullmatch("-W|--?pass(word)?", name)]
    return redacted(text, secrets)


def parse(parser: Parser, arguments: Sequence[str]) -> argparse.Namespace:
    """Adds the options of the connection, and parses the arguments."""
    add = parser.add_argument
    add("--metrics", metavar="HOST:PORT", type=_address, help="serve metrics of all queries and connectors there")
    add("--schema-registry", metavar="URL", help="the URL of the schema registry (default: the cluster's own)")
    add(
        "-X",
        "--set",
        action="append",
        default=[],
        metavar="NAME=VALUE",
        help="a Kafka producer or consumer setting",
    )
    add(
        "-b",
        "--bootstrap-server",
        "--bootstrap",
        metavar="TEXT",
        help=f"the addresses of one or more nodes (default: OTTLA_BOOTSTRAP, or {_BOOTSTRAP})",
    )
    config = parser.add_mutually_exclusive_group()
    config.add_argument(
        "--command-config",
        metavar="FILE",
        help="a client configuration file with TLS and SASL settings (default: OTTLA_COMMAND_CONFIG, or the admin's "
        "file in ./ottla-data)",
    )
    config.add_argument("--profile", help="a named configuration from `ottla profile`")
    options = parser.parse_intermixed_args(arguments) if parser.prog != "ottla sql" else parser.parse_args(arguments)
    if "" in (options.bootstrap_server, options.command_config):
        parser.error("--bootstrap-server and --command-config must not be empty")
    for setting in options.set:
        if "=" not in setting:
            parser.error(f"--set: expects NAME=VALUE, not {setting}")
    return options


def _address(text: str) -> tuple[str, int]:
    host, _, port = text.rpartition(":")
    if not port.isdecimal() or not 0 < int(port) < 65536:
        raise argparse.ArgumentTypeError(f"expects a port, or an address such as 0.0.0.0:9405, not {text}")
    return host.strip("[]") or "127.0.0.1", int(port)


def _profile_file(name: str | None) -> str | None:
    """The file of this profile, or of the default one. cluster/cli/profiles.h has the layout."""
    folder = pathlib.Path(os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config"), "ottla", "profiles")
    if name is None:
        name = os.environ.get("OTTLA_PROFILE")
        other = next(filter(os.environ.get, ("OTTLA_BOOTSTRAP", "OTTLA_COMMAND_CONFIG")), None)
        if name and other:
            raise ValueError(f"OTTLA_PROFILE and {other} are both set; unset one, or use --profile")
        if not name and not other and os.path.exists(folder / "current"):
            name = (folder / "current").read_text(encoding="utf-8").strip()
        if not name:
            return None
    file = folder / f"{name}.properties"
    if "/" in name or not file.exists():
        raise ValueError(f'there is no profile "{name}"; `ottla profile list` lists them all')
    return str(file)


def _read_config(file: str | None) -> dict[str, str]:
    """Reads a client configuration file, and resolves the references of cluster/server/node/config/references.h."""

    def resolve(reference: re.Match[str]) -> str:
        kind, target, brace = reference.groups()
        if kind is None:
            return "${"
        if not brace:
            raise ValueError(f"{file}: ${{{kind}: has no closing }}")
        path, colon, key = target.partition(":")
        if kind == "file" and not colon:
            return pathlib.Path(path).read_bytes().decode().rstrip("\r\n")
        value = os.environ.get(target) if kind == "env" else read_properties(path).get(key)
        if value is None:
            what = "environment variable" if kind == "env" else "key"
            raise ValueError(f"{file}: {reference[0]}: there is no such {what}")
        return value

    return {
        name: re.sub(r"\$\$\{(?=env:|file:)|\$\{(env|file):([^}]*)(\}?)", resolve, value)
        for name, value in (read_properties(file) if file else {}).items()
        if not _BUILT_IN_PROVIDERS.fullmatch(f"{name}={value}")
    }


def _connect(options: argparse.Namespace, *, read_only: bool) -> Connection:
    """Connects by the same rules as the program's other commands."""
    from ottla.sql.runtime.feed import refuse_overridden

    settings = dict(setting.split("=", 1) for setting in options.set)
    refuse_overridden(settings)
    servers, config = settings.pop("bootstrap.servers", options.bootstrap_server), options.command_config
    if options.profile is not None or not (servers or config):
        config = _profile_file(options.profile)
    file = config or os.environ.get("OTTLA_COMMAND_CONFIG")
    overrides_file = config or (servers and file)
    properties = _read_config(file)
    if servers is None and not (config and "bootstrap.servers" in properties):
        servers = os.environ.get("OTTLA_BOOTSTRAP") or None
    if servers is None or (servers == _BOOTSTRAP and not overrides_file):
        if not file:
            properties = _read_config(next(filter(os.path.exists, _ADMIN_FILES), None))
        servers = properties.get("bootstrap.servers", _BOOTSTRAP)
    properties.pop("bootstrap.servers", None)
    if options.schema_registry is not None:
        settings["schema.registry.url"] = options.schema_registry
    try:
        return connect(servers, sql_read_only=read_only, settings=properties | settings)
    except NotConnectedError as error:
        hint = "Start a node with `ottla node`, or specify its address with --bootstrap-server"
        raise NotConnectedError(error.code, f"{error.message.rstrip('.')}. {hint}") from None


def complain(problem: object) -> None:
    """Writes to standard error. Control characters are escaped, because the text may quote a record."""
    text = _without_secrets(problem.message if isinstance(problem, Error) else str(problem))
    print("ottla:", "\n".join(map(printable, text.split("\n"))), file=sys.stderr, flush=True)


class _Log(logging.Handler):
    def __init__(self) -> None:
        super().__init__()
        self._shown: collections.deque[str] = collections.deque(maxlen=20)

    def show_warning(self, message: Any, *_: Any, **__: Any) -> None:
        self._shown.append(str(message))
        complain(f"warning: {message}")

    def emit(self, record: logging.LogRecord) -> None:
        if record.getMessage() in self._shown:  # a connector's task logs the warnings of its statement again
            self._shown.remove(record.getMessage())
        else:
            complain(self.format(record))


def _repeat_interrupt(unraisable: Any) -> None:
    """Python drops an exception that a signal handler raises inside a finalizer. So the signal is sent again."""
    error = unraisable.exc_value
    if isinstance(error, KeyboardInterrupt):
        number = int(signal.SIGINT)
    elif isinstance(error, SystemExit) and error.code in (128 + signal.SIGTERM, 128 + signal.SIGHUP):
        number = int(error.code) - 128
    else:
        sys.__unraisablehook__(unraisable)
        return
    threading.Timer(0.01, os.kill, (os.getpid(), number)).start()


def run(
    options: argparse.Namespace, work: Callable[[Connection], int], *, is_service: bool, read_only: bool = False
) -> int:
    """Connects and does the work. Returns the exit status. A service logs what it does, with the time."""
    for number in (signal.SIGTERM, signal.SIGHUP):  # the tasks of this process stop in order
        if signal.getsignal(number) == signal.SIG_DFL:  # nohup ignores SIGHUP
            signal.signal(number, lambda number, _: sys.exit(128 + number))
    sys.unraisablehook = _repeat_interrupt
    warnings.simplefilter("always", RuntimeWarning)
    warnings.showwarning = (log := _Log()).show_warning
    layout = "%(asctime)s %(message)s" if is_service else "%(message)s"
    logging.basicConfig(format=layout, level=logging.WARNING, handlers=[log])
    logging.getLogger("ottla").setLevel(logging.INFO if is_service else logging.WARNING)
    try:
        _sql.require_duckdb()
        from ottla.sql import metrics

        with _connect(options, read_only=read_only) as connection, contextlib.ExitStack() as stack:
            if options.metrics is not None:
                stack.enter_context(metrics.serving(sessions_of(connection).get().context, options.metrics))
            return work(connection)
    except BrokenPipeError:  # as after `| head`
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 128 + signal.SIGPIPE
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
    except (Error, ImportError, OSError, ValueError) as error:
        complain(error)
        return 1
