"""Converts Python values into settings in Kafka's string format."""

from __future__ import annotations

import os
import pathlib
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Set
from typing import TypeGuard, Union

from ottla import _native
from ottla._client.librdkafka import DEFAULTS, translate
from ottla._common.error_codes import ErrorCode
from ottla.errors import SettingError

SettingValue = Union[str, int, float, "os.PathLike[str]", Iterable[Union[str, float, "os.PathLike[str]", None]], None]
"""The value of a setting. None means the default."""


def name_of(keyword: str) -> str:
    """Turns log_retention_ms into log.retention.ms. No node setting of Kafka has an underscore in its name."""
    return keyword.replace("_", ".")


def _is_list(value: object) -> TypeGuard[Iterable[object]]:
    return isinstance(value, Iterable) and not isinstance(value, (str, bytes, bytearray, Mapping, os.PathLike))


def text_of(name: str, value: object) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, (str, int, float)):
        return str(value)
    if isinstance(value, os.PathLike):
        path = os.fspath(value)
        if isinstance(path, str):
            return path
    elif _is_list(value):
        return ",".join(text_of(name, part) for part in value)
    raise TypeError(
        f"{name}: the value must be a str, a number, a bool, a path or a list of these, not {type(value).__name__}"
    )


def changes_of(settings: Mapping[str, SettingValue]) -> dict[str, str | None]:
    """Converts changed settings to strings. None restores the default."""
    if not isinstance(settings, Mapping):
        raise TypeError(f"settings must be a dictionary, not {type(settings).__name__}")
    return {name: None if value is None else text_of(name, value) for name, value in settings.items()}


def values_of_nodes(node_count: int, name: str, values: Iterable[object]) -> list[tuple[str, object]]:
    """Gives each node its item of a list, under a name such as node.2.broker.rack."""
    if isinstance(values, Set):
        raise TypeError(f"{name}: the values of the nodes need an order; pass a list, not a set")
    items = list(values)
    if len(items) != node_count:
        raise SettingError(
            ErrorCode.BAD_SETTING,
            f"{name}: the list has length {len(items)}, but nodes={node_count}; expects a single value, or a list "
            "with a value for each node",
        )
    return [(f"node.{number}.{name}", item) for number, item in enumerate(items, 1)]


def _is_per_node(value: object, name: str) -> TypeGuard[Iterable[object]]:
    is_of_nodes = _native.setting_exists("node", name) or name.startswith("listener.name.")
    return _is_list(value) and is_of_nodes and not _native.setting_is_list("node", name)


def _takes_one_value(name: str) -> bool:
    """Whether a client's setting is no list. The registry's URL is a text, but it may name several."""
    scopes = [scope for scope in ("producer", "consumer") if _native.setting_exists(scope, name)]
    return name != "schema.registry.url" and any(not _native.setting_is_list(scope, name) for scope in scopes)


def pairs_of(
    path: str | os.PathLike[str] | None,
    settings: Mapping[str, SettingValue] | None,
    keywords: Mapping[str, SettingValue],
    divide: Callable[[str, Iterable[object]], list[tuple[str, object]]] | None = None,
) -> Iterator[tuple[str, str]]:
    """Yields all settings by Kafka's names.

    None means the default and is left out. A setting that is given twice is an error. `divide` gets each list for a
    node setting that takes a single value, and returns the settings that replace it.
    """
    if path is not None and not isinstance(path, (str, os.PathLike)):
        raise TypeError(f"path must be a str or a path, not {type(path).__name__}")
    if settings is not None and not isinstance(settings, Mapping):
        raise TypeError(f"settings must be a dictionary, not {type(settings).__name__}")
    if path is not None and "," in text_of("path", path):
        raise ValueError(f"path: {path} has a comma, which would split it into several directories")
    if path is not None and text_of("path", path) != text_of("path", path).strip():
        raise ValueError(
            f"path: {text_of('path', path)!r} begins or ends with whitespace, which a setting cannot preserve"
        )
    given: list[tuple[str, SettingValue]] = [("log.dirs", path), *(settings or {}).items()]
    given += [(name_of(keyword), value) for keyword, value in keywords.items()]
    seen = set()
    for name, value in given:
        if not isinstance(name, str):
            raise TypeError(f"the name of a setting must be a str, not {type(name).__name__}")
        if value is None:
            continue
        if name == "log.dir" and path is not None:
            raise TypeError("log.dir is given twice, because path sets it too")
        parts = divide(name, value) if divide is not None and _is_per_node(value, name) else [(name, value)]
        for own_name, own_value in parts:
            if own_value is None:
                continue
            if own_name in seen:
                raise TypeError(f"{own_name} is given twice")
            if _is_list(own_value) and _takes_one_value(own_name):
                raise TypeError(f"{own_name}: expects a single value, not a {type(own_value).__name__}")
            seen.add(own_name)
            yield own_name, text_of(name, own_value)


def is_only_for_clients(name: str) -> bool:
    of_clients = _native.setting_exists("producer", name) or _native.setting_exists("consumer", name)
    return of_clients and not _native.setting_exists("node", name)


def read_properties(file: str | os.PathLike[str]) -> dict[str, str]:
    """Reads a Java properties file: name=value per line. A trailing backslash continues a line."""

    def unescaped(escape: re.Match[str]) -> str:
        return (
            chr(int(escape[1][1:], 16))
            if len(escape[1]) > 1
            else {"n": "\n", "t": "\t", "r": "\r"}.get(escape[1], escape[1])
        )

    found = {}
    lines = enumerate(map(str.strip, pathlib.Path(file).read_text(encoding="utf-8").splitlines()), 1)
    for number, line in lines:
        if not line or line[0] in "#!":
            continue
        while (len(line) - len(line.rstrip("\\"))) % 2:
            line = line[:-1] + next(lines, (0, ""))[1]
        name, equals, value = line.partition("=")
        if not equals:
            raise ValueError(f"config: {file}: line {number}: expects name=value")
        found[name.strip()] = re.sub(r"\\(u[0-9a-fA-F]{4}|.)", unescaped, value.strip())
    return found


def client_settings(
    servers: object,
    config: str | os.PathLike[str] | None,
    schema_registry: SettingValue,
    settings: Mapping[str, SettingValue] | None,
    keywords: Mapping[str, SettingValue],
) -> list[tuple[str, str]]:
    """Merges the arguments of `connect`. Later pairs override earlier ones."""
    base = {} if config is None else read_properties(config)
    if isinstance(servers, Mapping):
        base = {**DEFAULTS, **base, **dict(pairs_of(None, translate(servers), {}))}
    elif servers is not None:
        base["bootstrap.servers"] = text_of("bootstrap_servers", servers)
    if not base.get("bootstrap.servers"):
        raise ValueError('bootstrap_servers: expects the address of a broker, as in "broker:9092"')
    if schema_registry is not None:
        keywords = {**keywords, "schema.registry.url": schema_registry}
    return [*base.items(), *pairs_of(None, settings, keywords)]
