"""Translates a confluent-kafka (librdkafka) configuration into the settings of Kafka's Java clients.

Names that are not in these tables are passed through. The library then applies or refuses them like any other
setting.
"""

from __future__ import annotations

import math
import pathlib
from collections.abc import Callable, Mapping
from typing import Any

from ottla._common.error_codes import ErrorCode
from ottla.errors import SettingError

_IDEMPOTENT_IN_FLIGHT_MAX = 5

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
    "socket.receive.buffer.bytes": "receive.buffer.bytes",
    "socket.send.buffer.bytes": "send.buffer.bytes",
    "socket.timeout.ms": "request.timeout.ms",
    "ssl.ca.location": "ssl.truststore.location",
    "ssl.ca.pem": "ssl.truststore.certificates",
    "ssl.certificate.location": "ssl.keystore.certificate.chain",
    "ssl.certificate.pem": "ssl.keystore.certificate.chain",
    "ssl.key.location": "ssl.keystore.key",
    "ssl.key.pem": "ssl.keystore.key",
    "topic.metadata.refresh.interval.ms": "metadata.max.age.ms",
}

_TRUE, _FALSE = ("true", "t", "1"), ("false", "f", "0")


def _defaults(advice: str, values: Mapping[str, object]) -> dict[str, tuple[tuple[str, ...], str]]:
    return {name: (() if value is None else (str(value),), advice) for name, value in values.items()}


# The values that are librdkafka's default or describe what this client does anyway, and the advice for all others.
_FIXED: dict[str, tuple[tuple[str, ...], str]] = {
    **_defaults(
        "the client asks each broker for its versions",
        {"api.version.fallback.ms": 0, "api.version.request.timeout.ms": 10000, "broker.version.fallback": "0.10.0"},
    ),
    **_defaults(
        "batch.size, linger.ms and buffer.memory limit a producer's records",
        {
            "batch.num.messages": 10000,
            "message.copy.max.bytes": 65535,
            "queue.buffering.backpressure.threshold": 1,
            "queue.buffering.max.messages": 100000,
            "sticky.partitioning.linger.ms": 10,
        },
    ),
    **_defaults(
        "fetch.max.bytes and max.partition.fetch.bytes limit a consumer's records",
        {
            "fetch.queue.backoff.ms": 1000,
            "queued.max.messages.kbytes": 65536,
            "queued.min.messages": 100000,
            "receive.message.max.bytes": 100000000,
        },
    ),
    **_defaults(
        "after a failure the client looks brokers up again, and waits for retry.backoff.ms",
        {
            "broker.address.ttl": 1000,
            "coordinator.query.interval.ms": 600000,
            "fetch.error.backoff.ms": 500,
            "socket.max.fails": 1,
            "topic.metadata.propagation.max.ms": 30000,
            "topic.metadata.refresh.fast.interval.ms": 100,
        },
    ),
    **_defaults(
        "the client logs only warnings, to logging.getLogger('ottla')",
        {"debug": "", "log.connection.close": "false", "log.queue": "false", "log.thread.name": "false"}
        | {"log_level": 4, "logger": None},
    ),
    **_defaults(
        "the client reports no statistics", {"statistics.interval.ms": 0, "stats_cb": None, "throttle_cb": None}
    ),
    "api.version.request": (_TRUE, "the client asks each broker for its versions"),
    "broker.address.family": (("any",), "the client uses both IPv4 and IPv6"),
    "delivery.report.only.error": (_FALSE, "every send() returns a delivery"),
    "enable.auto.offset.store": (_TRUE, "consume(auto_ack=False) commits only what you acknowledge"),
    "enable.gapless.guarantee": (_FALSE, "a transaction stores all of its records or none"),
    "enable.partition.eof": (_FALSE, "consume(follow=False) stops at the end"),
    "enable.ssl.certificate.verification": (_TRUE, "certificates are always verified; set ssl.ca.location"),
    "error_cb": ((), "the call that fails raises an exception"),
    "oauth_cb": ((), "the client gets its tokens from sasl.oauthbearer.token.endpoint.url"),
    "on_commit": ((), "commit() raises an exception if it fails"),
    "on_delivery": ((), "pass it to send(...).add_done_callback()"),
    "sasl.oauthbearer.grant.type": (
        ("client_credentials",),
        "the client gets its tokens with a client id and a secret",
    ),
    "sasl.oauthbearer.method": (("oidc",), "the client gets its tokens from sasl.oauthbearer.token.endpoint.url"),
    "socket.keepalive.enable": (_TRUE, "the client always uses TCP keepalive"),
    "socket.nagle.disable": (_TRUE, "the client never uses Nagle's algorithm; linger.ms collects records"),
    "topic.metadata.refresh.sparse": (_TRUE, "the client asks only for the topics that it uses"),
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
    "connections.max.idle.ms": _words({"0": -1}),
    "delivery.timeout.ms": _words({"0": 2**31 - 1}),  # for ever
    "enable.auto.commit": _boolean,
    "enable.idempotence": _boolean,
    "linger.ms": lambda ms: math.ceil(float(ms)),
    "queue.buffering.max.kbytes": lambda size: int(size) * 1024,
    "socket.receive.buffer.bytes": _words({"0": -1}),
    "socket.send.buffer.bytes": _words({"0": -1}),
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


def _name_compression_level(settings: dict[str, Any]) -> None:
    """librdkafka has one setting for the levels of all codecs."""
    if str(level := settings.pop("compression.level", -1)) == "-1":
        return
    codec = settings.get("compression.type")
    if codec not in ("gzip", "lz4", "zstd"):
        raise SettingError(ErrorCode.BAD_SETTING, "compression.level needs compression.type=gzip, lz4 or zstd")
    _add(settings, f"compression.{codec}.level", level)


def translate(configuration: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the settings under Kafka's names. Refuses, in one error, all that could not take effect."""
    given = {**(configuration.get("default.topic.config") or {}), **configuration, "default.topic.config": None}
    given = {str(name): value for name, value in given.items() if value is not None}
    settings = _take_credentials(given)
    refusals = []
    for name, value in given.items():
        if name not in _FIXED:
            _add(settings, name, value)
        elif str(value).lower() not in _FIXED[name][0]:
            refusals.append(f"{name}: {value!r:.50} is not supported: {_FIXED[name][1]}. Remove the setting")
    if refusals:
        raise SettingError(ErrorCode.UNSUPPORTED_SETTING, ". ".join(refusals))
    _name_compression_level(settings)
    in_flight = str(settings.get("max.in.flight.requests.per.connection"))
    if in_flight.isdecimal() and int(in_flight) > _IDEMPOTENT_IN_FLIGHT_MAX:
        settings.setdefault("enable.idempotence", False)  # librdkafka's default
    return settings
