"""Translates a confluent-kafka (librdkafka) configuration into the settings of Kafka's Java clients.

Names that are not in these tables are passed through. The library then applies, warns about or rejects them like any
other setting.
"""

from __future__ import annotations

import logging
import math
import pathlib
from collections.abc import Callable, Mapping
from typing import Any

from ottla._common.error_codes import ErrorCode
from ottla.errors import SettingError

_log = logging.getLogger("ottla")

# The defaults of librdkafka that decide where a record goes, and which records a new group gets.
DEFAULTS = {"partitioner.class": "consistent_random", "auto.offset.reset": "latest"}

_NAMES = {
    "auto.commit.enable": "enable.auto.commit",
    "compression.codec": "compression.type",
    "fetch.message.max.bytes": "max.partition.fetch.bytes",
    "fetch.wait.max.ms": "fetch.max.wait.ms",
    "max.in.flight": "max.in.flight.requests.per.connection",
    "message.max.bytes": "max.request.size",
    "message.send.max.retries": "retries",
    "message.timeout.ms": "delivery.timeout.ms",
    "metadata.broker.list": "bootstrap.servers",
    "partitioner": "partitioner.class",
    "queue.buffering.max.kbytes": "buffer.memory",
    "queue.buffering.max.ms": "linger.ms",
    "request.required.acks": "acks",
    "sasl.mechanisms": "sasl.mechanism",
    "sasl.oauthbearer.client.id": "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.secret": "sasl.oauthbearer.client.credentials.client.secret",
    "socket.timeout.ms": "request.timeout.ms",
    "ssl.ca.location": "ssl.truststore.location",
    "ssl.ca.pem": "ssl.truststore.certificates",
    "ssl.certificate.location": "ssl.keystore.certificate.chain",
    "ssl.certificate.pem": "ssl.keystore.certificate.chain",
    "ssl.key.location": "ssl.keystore.key",
    "ssl.key.pem": "ssl.keystore.key",
    "topic.metadata.refresh.interval.ms": "metadata.max.age.ms",
}
# librdkafka also has the names that these become, as other settings. If both are given, Kafka's name wins.
_NO_ALIASES = ("socket.timeout.ms", "topic.metadata.refresh.interval.ms")
# They need the classic group protocol, which is librdkafka's default.
_OF_CLASSIC_GROUPS = {"heartbeat.interval.ms", "partition.assignment.strategy", "session.timeout.ms"}

# The beginnings of names that only tune librdkafka, or make it log.
_WITHOUT_EFFECT = (
    *("api.version.", "batch.num.messages", "broker.address.ttl", "broker.version.fallback", "compression.level"),
    *("coordinator.query.interval.ms", "debug", "delivery.report.only.error", "error_cb", "fetch.error.backoff.ms"),
    *("fetch.queue.backoff.ms", "log.connection.close", "log.queue", "log.thread.name", "log_level", "logger"),
    *("message.copy.max.bytes", "queue.buffering.backpressure.threshold", "queue.buffering.max.messages", "queued."),
    *("receive.message.max.bytes", "socket.keepalive.enable", "socket.max.fails", "socket.nagle.disable"),
    *("socket.receive.buffer.bytes", "socket.send.buffer.bytes", "statistics.interval.ms", "stats_cb", "throttle_cb"),
    *("sticky.partitioning.linger.ms", "topic.metadata.propagation.", "topic.metadata.refresh.fast."),
    "topic.metadata.refresh.sparse",
)

_TRUE, _FALSE = ("true", "t", "1"), ("false", "f", "0")
# The values that describe what this client does anyway, and the advice for all others.
_FIXED: dict[str, tuple[tuple[str, ...], str]] = {
    "broker.address.family": (("any",), "the client uses both IPv4 and IPv6"),
    "enable.auto.offset.store": (_TRUE, "consume(auto_ack=False) commits only what you acknowledge"),
    "enable.gapless.guarantee": (_FALSE, "a transaction stores all of its records or none"),
    "enable.partition.eof": (_FALSE, "consume(follow=False) stops at the end"),
    "enable.ssl.certificate.verification": (_TRUE, "certificates are always verified; set ssl.ca.location"),
    "oauth_cb": ((), "the client gets its tokens from sasl.oauthbearer.token.endpoint.url"),
    "on_commit": ((), "commit() raises an exception if it fails"),
    "on_delivery": ((), "pass it to send(...).add_done_callback()"),
    "sasl.oauthbearer.grant.type": (
        ("client_credentials",),
        "the client gets its tokens with a client id and a secret",
    ),
    "sasl.oauthbearer.method": (("oidc",), "the client gets its tokens from sasl.oauthbearer.token.endpoint.url"),
    **{
        f"{part}.{role}": ((), f"topic(name, {part}=...) takes a serializer")
        for part in ("key", "value")
        for role in ("serializer", "deserializer")
    },
}


def _words(meanings: Mapping[str, Any]) -> Callable[[Any], Any]:
    return lambda value: meanings.get(str(value).lower(), value)


def _file_text(path: Any) -> str:
    return pathlib.Path(path).read_text(encoding="utf-8")


def _addresses(servers: Any) -> Any:
    """librdkafka's default port is 9092."""
    if not isinstance(servers, str):
        return servers
    return [
        address if ":" in address.rpartition("]")[2] else f"{address}:9092"
        for address in servers.replace(",", " ").split()
    ]


_boolean = _words({**dict.fromkeys(_TRUE, True), **dict.fromkeys(_FALSE, False)})
# By librdkafka's name, or else by Kafka's. None means the default.
_VALUES: dict[str, Callable[[Any], Any]] = {
    "auto.offset.reset": _words(
        {"smallest": "earliest", "beginning": "earliest", "largest": "latest", "end": "latest", "error": "none"}
    ),
    "bootstrap.servers": _addresses,
    "check.crcs": _boolean,
    "delivery.timeout.ms": _words({"0": 2**31 - 1}),  # for ever
    "enable.auto.commit": _boolean,
    "enable.idempotence": _boolean,
    "linger.ms": lambda ms: math.ceil(float(ms)),
    "queue.buffering.max.kbytes": lambda size: int(size) * 1024,
    "ssl.ca.location": _words({"probe": None}),
    "ssl.certificate.location": _file_text,
    "ssl.endpoint.identification.algorithm": _words({"none": ""}),
    "ssl.key.location": _file_text,
}


def _take_credentials(given: dict[str, Any]) -> dict[str, Any]:
    parts = {name: str(given.pop(f"sasl.{name}")) for name in ("username", "password") if f"sasl.{name}" in given}
    if len(parts) == 1:
        raise SettingError(ErrorCode.BAD_SETTING, "sasl.username and sasl.password must be set together")
    if (trusted := given.pop("https.ca.location", "probe")) != "probe":
        parts["ssl.truststore.location"] = str(trusted)  # of the token endpoint
    escapes = str.maketrans({"\\": "\\\\", '"': '\\"'})
    text = " ".join(f'{name}="{value.translate(escapes)}"' for name, value in parts.items())
    return {"sasl.jaas.config": f"{text};"} if parts else {}


def _add(settings: dict[str, Any], name: str, value: Any) -> None:
    kafkas = _NAMES.get(name, name)
    if convert := _VALUES.get(name, _VALUES.get(kafkas)):
        try:
            value = convert(value)
        except (OSError, OverflowError, TypeError, ValueError) as error:
            raise SettingError(ErrorCode.BAD_SETTING, f"{name}: {error}") from None
    if str(settings.setdefault(kafkas, value)) != str(value):
        raise SettingError(
            ErrorCode.BAD_SETTING,
            f"{name}: another setting already gives {kafkas} a different value; remove one of them",
        )


def translate(configuration: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the settings under Kafka's names. Logs those that have no effect, and rejects unsupported ones."""
    given = {**(configuration.get("default.topic.config") or {}), **configuration, "default.topic.config": None}
    given = {str(name): value for name, value in given.items() if value is not None}
    settings = _take_credentials(given)
    for name, value in given.items():
        if name in _FIXED:
            values, advice = _FIXED[name]
            if str(value).lower() not in values:
                raise SettingError(ErrorCode.UNSUPPORTED_SETTING, f"{name}: {value!r:.50} is not supported: {advice}")
        elif name in _NO_ALIASES and _NAMES[name] in given:
            _log.warning("%s has no effect: %s is used instead", name, _NAMES[name])
        elif name.startswith(_WITHOUT_EFFECT):
            _log.warning("%s has no effect: it is specific to librdkafka", name)
        else:
            _add(settings, name, value)
    if _OF_CLASSIC_GROUPS & settings.keys():
        settings.setdefault("group.protocol", "classic")
    return settings
