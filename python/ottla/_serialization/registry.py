"""A connection's client of the schema registry. Its methods block; `Client.call` runs them for asyncio."""

from __future__ import annotations

import json
from typing import Any, NamedTuple, Protocol

from ottla import _native
from ottla._common.error_codes import ErrorCode
from ottla._serialization.schema import SCHEMA_TYPES, Schema, SchemaReference
from ottla.errors import RegistryError

_CODES = {  # by HTTP status, as the library has them
    401: ErrorCode.SASL_AUTHENTICATION_FAILED,
    403: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    404: ErrorCode.RESOURCE_NOT_FOUND,
    409: ErrorCode.POLICY_VIOLATION,
}


class Imports(NamedTuple):
    """The files that a Protobuf class imports. Each is registered under its path, as Confluent's serializers do."""

    files: tuple[tuple[str, Schema, Any], ...] = ()  # the path, the schema, and its own Imports


def subject_path(subject: str) -> str:
    from urllib.parse import quote  # imported late, because few programs need it

    return f"/subjects/{quote(subject, safe='')}"


def _body(schema: Schema, more: list[SchemaReference]) -> dict[str, Any]:
    references = [reference._asdict() for reference in (*schema.references, *more)]
    return {"schema": schema.text, "schemaType": schema.type, "references": references}


def _schema_in(response: dict[str, Any]) -> Schema:
    references = [
        (reference["name"], reference["subject"], reference["version"])
        for reference in response.get("references") or ()
    ]
    schema = Schema(response["schema"], response.get("schemaType") or "AVRO", references=references)
    schema.id, schema.version = response["id"], response["version"]
    return schema


class Registry:
    def __init__(self, client: _native.Client, wait_ms: int, settings: dict[str, str]) -> None:
        self.native = _native.Registry(client, wait_ms)
        self.wait_ms = wait_ms
        # The library has checked both values.
        self._registers = settings.get("auto.register.schemas", "true").strip().lower() == "true"
        self._uses_latest = settings.get("use.latest.version", "false").strip().lower() == "true"
        # What topics have registered, by subject. Each has the bytes that precede the payload of a Protobuf class.
        self.writers: dict[tuple[str, Schema, Imports], tuple[_native.Codec, bytes]] = {}

    def request(self, method: str, target: str, body: Any = None, *, about: str) -> Any:
        status, text = self.native.request(method, target, "" if body is None else json.dumps(body))
        try:
            response = json.loads(text)
        except ValueError:
            text = text.strip()[:200]
            message = f"{about}: the response (status {status}) is not from a schema registry: {text!r}"
            raise RegistryError(_CODES.get(status, ErrorCode.MALFORMED), message, error_code=status) from None
        if status < 300:
            return response
        refusal = response if isinstance(response, dict) else {}
        number = refusal.get("error_code", status)
        code = _CODES.get(status, ErrorCode.INVALID_ARGUMENT if status < 500 else ErrorCode.UNKNOWN_SERVER_ERROR)
        message = f"{about}: {refusal.get('message', response)} (error code {number})"
        raise RegistryError(code, message, retriable=status >= 500 or status in (408, 429), error_code=number)

    def version(self, subject: str, version: int | None, query: str = "") -> Schema:
        target = f"{subject_path(subject)}/versions/{version or 'latest'}{query}"
        return _schema_in(self.request("GET", target, about=f"subject {subject}"))

    def register(self, subject: str, schema: Schema, imports: Imports) -> Schema:
        """Registers a schema unless a lookup finds it. Only the lookup returns the version in every registry."""
        body = _body(schema, [_reference(path, self.register(path, file, its)) for path, file, its in imports.files])
        try:
            return self._look_up(subject, body)
        except RegistryError as error:
            if error.code != ErrorCode.RESOURCE_NOT_FOUND:
                raise
        self.request("POST", f"{subject_path(subject)}/versions", body, about=f"subject {subject}")
        return self._look_up(subject, body)

    def writer_schema(self, subject: str, schema: Schema, imports: Imports, is_protobuf_class: bool) -> Schema:
        """The version that a typed topic writes with."""
        if self._uses_latest:
            latest = self.version(subject, None)
            if latest.type != schema.type:
                reasons = [f"it is {latest.type}, not {schema.type}"]
            else:  # the version itself checks all other values, because it encodes them
                reasons = self.incompatibilities(subject, schema, imports) if is_protobuf_class else []
            if reasons:
                text = f"subject {subject}: use.latest.version cannot use version {latest.version}: {reasons[0]}"
                raise RegistryError(_CODES[409], text, error_code=409)
            return latest
        if self._registers:
            return self.register(subject, schema, imports)
        try:
            return self._look_up(subject, self._registered_body(schema, imports))
        except RegistryError as error:
            if error.code != ErrorCode.RESOURCE_NOT_FOUND:
                raise
            advice = "auto.register.schemas is false, so register the schema first, or set use.latest.version=true"
            raise RegistryError(error.code, f"{error.message}; {advice}", error_code=error.error_code) from None

    def incompatibilities(self, subject: str, schema: Schema, imports: Imports) -> list[str]:
        target = f"/compatibility{subject_path(subject)}/versions?verbose=true"
        response = self.request("POST", target, self._registered_body(schema, imports), about=f"subject {subject}")
        return [] if response["is_compatible"] else response.get("messages") or ["the registry gave no reason"]

    def parse(self, schema: Schema) -> _native.Codec:
        """Parses a schema, and fetches the schemas that it references."""
        return self.native.parse(SCHEMA_TYPES[schema.type], schema.text, json.dumps(_body(schema, [])["references"]))

    def codec(self, subject: str, registered: Schema) -> _native.Codec:
        assert registered.id is not None
        return self.native.by_id(subject, registered.id)

    def _look_up(self, subject: str, body: dict[str, Any]) -> Schema:
        return _schema_in(self.request("POST", subject_path(subject), body, about=f"subject {subject}"))

    def _registered_body(self, schema: Schema, imports: Imports) -> dict[str, Any]:
        found = [(path, self._look_up(path, self._registered_body(file, its))) for path, file, its in imports.files]
        return _body(schema, [_reference(*reference) for reference in found])


def _reference(path: str, registered: Schema) -> SchemaReference:
    assert registered.version is not None
    return SchemaReference(path, path, registered.version)


class RegistryOwner(Protocol):
    """A client, which opens its registry on first use, and again in a forked child."""

    @property
    def registry(self) -> Registry: ...
