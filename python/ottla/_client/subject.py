"""A subject of the schema registry."""

from __future__ import annotations

from typing import Any

from ottla._client.client import Client
from ottla._common.sync import blocking
from ottla._common.validation import check_int, check_name
from ottla._serialization.registry import Imports, subject_path
from ottla._serialization.schema import Schema
from ottla.errors import RegistryError

SchemaSpec = Schema | str | type
"""A `Schema`, its text, or a class that `ottla.Connection.topic` accepts."""

_SUBJECT_IS_SOFT_DELETED, _VERSION_IS_SOFT_DELETED = 40404, 40406


def _schema_of(spec: SchemaSpec) -> tuple[Schema, Imports]:
    from ottla._serialization.definitions import definition_of  # imported late, because few programs need it

    definition = definition_of(spec)
    return definition.schema, definition.imports


class Subject:
    """The versions of a schema in the registry. Get one from `Connection.subject`.

    Provisional: this API may change in a minor release.

    The values of a topic named orders use the subject orders-value, and its keys use orders-key. If the registry
    rejects a request, a RegistryError is raised.

    name   its name

    >>> subject = kafka.subject("orders-value")
    >>> subject.register('"int"')
    <ottla.Schema AVRO, id 1, version 1>
    >>> subject.check('"long"')
    []
    >>> subject.register('"long"').version
    2
    >>> subject.versions(), subject.schema().text
    ([1, 2], '"long"')
    """

    def __init__(self, client: Client, name: str) -> None:
        check_name("subject", name)
        self._client = client
        self.name = name
        self._path = subject_path(name)
        self._config = self._path.replace("/subjects", "/config", 1)

    async def _request(self, method: str, target: str, body: Any = None) -> Any:
        registry = self._client.registry
        return await self._client.call(lambda: registry.request(method, target, body, about=f"subject {self.name}"))

    @blocking
    async def versions(self) -> list[int]:
        """Returns the version numbers, excluding deleted versions."""
        return sorted(await self._request("GET", f"{self._path}/versions"))

    @blocking
    async def schema(self, version: int | None = None) -> Schema:
        """Returns one version, by default the latest. Pass it as a topic's `value` to read and write that version."""
        check_int("version", version, 1)
        registry = self._client.registry
        return await self._client.call(lambda: registry.version(self.name, version))

    @blocking
    async def register(self, schema: SchemaSpec) -> Schema:
        """Adds a version, unless the subject already has this schema. Returns the schema with its id and version."""
        registry, parts = self._client.registry, _schema_of(schema)
        registered = await self._client.call(lambda: registry.register(self.name, *parts))
        registered.message = parts[0].message
        return registered

    @blocking
    async def check(self, schema: SchemaSpec) -> list[str]:
        """Returns the reasons why the schema is incompatible with this subject, or none if it could be registered.

        It does not register anything, so any files that a Protobuf class imports must already be registered.
        """
        registry, parts = self._client.registry, _schema_of(schema)
        return await self._client.call(lambda: registry.incompatibilities(self.name, *parts))

    @blocking
    async def compatibility(self) -> str:
        """Returns the subject's compatibility level, or the registry's if the subject has none."""
        return str((await self._request("GET", f"{self._config}?defaultToGlobal=true"))["compatibilityLevel"])

    @blocking
    async def set_compatibility(self, level: str) -> None:
        """Sets the level: "NONE", "BACKWARD", "FORWARD" or "FULL"; the last three may end in "_TRANSITIVE"."""
        await self._request("PUT", self._config, {"compatibility": level})

    @blocking
    async def delete(self, version: int | None = None, *, permanent: bool = False) -> list[int]:
        """Deletes one version, or all versions, and returns their numbers.

        permanent   also deletes the schemas. Records written with them can no longer be decoded
        """
        check_int("version", version, 1)
        target = self._path if version is None else f"{self._path}/versions/{version}"
        try:
            deleted = await self._request("DELETE", target)
        except RegistryError as error:
            if not permanent or error.error_code not in (_SUBJECT_IS_SOFT_DELETED, _VERSION_IS_SOFT_DELETED):
                raise
        self._client.registry.writers.clear()
        if permanent:
            deleted = await self._request("DELETE", f"{target}?permanent=true")
        return sorted(deleted) if version is None else [deleted]

    def __repr__(self) -> str:
        return f"<ottla.Subject {self.name}>"
