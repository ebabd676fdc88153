"""The statuses of all queries and connectors, for Prometheus. docs/reference/connectors.md lists the metrics."""

from __future__ import annotations

import contextlib
import http.server
import socket
import threading
from collections.abc import Iterator
from typing import Any

from ottla.errors import Error
from ottla.sql.context import Context
from ottla.sql.runtime.task import STATES, TABLE_STATES

_METRICS = {  # by the field of the status
    "lag": ("lag", "gauge", "What it has not processed: offsets, or a source's bytes of WAL or files."),
    "records_in": ("records_in_total", "counter", "The records or rows that it has read."),
    "records_out": ("records_out_total", "counter", "The records or rows that it has written."),
    "bad": ("bad_records_total", "counter", "The bad records that it has sent to its dead letter topic."),
    "failures": ("failures_total", "counter", "The errors that have made it recover or pause."),
    "wal_size": ("slot_wal_bytes", "gauge", "The WAL that a source's replication slot held at its last report."),
}
_REQUEST_SECONDS = 5  # one request is served at a time, so a silent client must not stay


def page(context: Context) -> str:
    context.catalog.refresh(age_max=1)
    lines = []
    for noun in ("query", "connector"):
        statuses = {_label(job.name): context.status(job) for job in context.catalog.jobs() if job.noun == noun}
        samples = [
            (f'{name},state="{it}"', int(it == status.state)) for name, status in statuses.items() for it in STATES
        ]
        lines += _family(f"ottla_{noun}_state", "gauge", "1 for its present state, and 0 for the others.", samples)
        for field, (metric, type, meaning) in _METRICS.items():
            samples = [(name, getattr(status, field)) for name, status in statuses.items()]
            lines += _family(f"ottla_{noun}_{metric}", type, meaning, samples)
        if noun == "connector":
            samples = [(name, status.warning_count) for name, status in statuses.items()]
            lines += _family("ottla_connector_warnings", "gauge", "The warnings in its status.", samples)
            samples = [
                (f'{name},state="{it}"', status.table_counts[it])
                for name, status in statuses.items()
                for it in TABLE_STATES
            ]
            lines += _family("ottla_connector_tables", "gauge", "Its tables that are not simply running.", samples)
    return "".join(lines)


def _label(name: str) -> str:
    return 'name="' + name.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def _family(metric: str, type: str, meaning: str, samples: list[tuple[str, int]]) -> list[str]:
    lines = [f"{metric}{{{labels}}} {value}\n" for labels, value in samples if value is not None]
    return lines and [f"# HELP {metric} {meaning}\n", f"# TYPE {metric} {type}\n", *lines]


@contextlib.contextmanager
def serving(context: Context, address: tuple[str, int]) -> Iterator[None]:
    class Handler(http.server.BaseHTTPRequestHandler):
        timeout = _REQUEST_SECONDS

        def do_GET(self) -> None:
            try:
                code, text = (200, page(context)) if self.path == "/metrics" else (404, "the page is /metrics\n")
            except Error as error:
                code, text = 503, f"{error.message}\n"
            self.send_response(code)
            self.send_header("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
            self.end_headers()
            self.wfile.write(text.encode())

        def log_message(self, format: str, *arguments: Any) -> None:
            pass

    class Server(http.server.HTTPServer):
        address_family = socket.AF_INET6 if ":" in address[0] else socket.AF_INET

    try:
        server = Server(address, Handler)
    except OSError as error:
        raise OSError(f"cannot serve the metrics at {address[0]}:{address[1]}: {error.strerror}") from None
    with server:
        threading.Thread(target=server.serve_forever, name="ottla-metrics", daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()
