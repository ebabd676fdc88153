"""Registers a wider type that Avro cannot promote the old one to, such as a decimal for an integer.

The registry compares only the versions of one compatibility group, so such a version begins a new group. The subject's
level never changes, and a crash between the two requests leaves all checks as they were.
"""

from __future__ import annotations

from typing import Any

from ottla._serialization.registry import Registry, subject_path
from ottla._serialization.schema import Schema
from ottla.errors import RegistryError
from ottla.sql.serialization import avro

_GROUP = "ottla.widened"  # the property in a version's metadata that names its group
_NO_CONFIG = 40401, 40408


def needs_new_group(registry: Registry, subject: Any, latest: Schema, wanted: Schema) -> bool:
    """Only the registry's default level gives way to a wider type. A subject's own config holds."""
    if not (latest.type == wanted.type == "AVRO" and avro.is_widened(latest, wanted) and subject.check(wanted)):
        return False
    try:
        if _request(registry, subject, "GET", _config(subject)).get("compatibilityGroup") != _GROUP:
            return False
    except RegistryError as error:
        if error.error_code not in _NO_CONFIG:
            raise
    config = _request(registry, subject, "GET", f"{_config(subject)}?defaultToGlobal=true")
    return config["compatibilityLevel"] == "BACKWARD" and config.get("compatibilityGroup") in (None, "", _GROUP)


def register_in_new_group(registry: Registry, subject: Any, latest: Schema, wanted: Schema) -> None:
    """Later versions inherit the metadata, and so join that group."""
    versions = f"{subject_path(subject.name)}/versions"
    metadata = _request(registry, subject, "GET", f"{versions}/{latest.version}").get("metadata") or {}
    metadata["properties"] = {**metadata.get("properties", {}), _GROUP: f"after version {latest.version}"}
    _request(registry, subject, "PUT", _config(subject), {"compatibilityGroup": _GROUP})
    _request(registry, subject, "POST", versions, {"schema": wanted.text, "metadata": metadata})


def _config(subject: Any) -> str:
    return subject_path(subject.name).replace("/subjects", "/config", 1)


def _request(registry: Registry, subject: Any, method: str, target: str, body: Any = None) -> Any:
    return registry.request(method, target, body, about=f"subject {subject.name}")
