"""A folder on a disk or in a bucket. The file source and the targets for files, Delta and Iceberg share it."""

# mypy: disable-error-code="import-not-found,import-untyped"

from __future__ import annotations

import contextlib
import os
import re
import secrets
from collections.abc import Iterator
from typing import Any

import pyarrow.fs

from ottla.connectors.endpoint import Endpoint
from ottla.connectors.target import Destination
from ottla.sql.runtime.pipeline import Paused

_SCHEMES = ("s3", "gs", "abfs", "abfss")
_TRANSIENT = re.compile(
    r"(?i)NETWORK_CONNECTION|REQUEST_TIMEOUT|INTERNAL_FAILURE|SERVICE_UNAVAILABLE|SLOW_?DOWN|THROTTLING|\bUNAVAILABLE\b"
    r"|error sending request|timed out|connection (refused|reset|closed)|body error|Retry policy exhausted"
    r"|\b(status|code)\W+(408|429|5\d\d)\b"
)


def is_transient(error: Exception) -> bool:
    """Arrow and deltalake have one class for all errors of a store, so only the text tells them apart."""
    return isinstance(error, (ConnectionError, TimeoutError)) or bool(_TRANSIENT.search(str(error)))


def s3_settings() -> dict[str, str]:
    """The endpoint and the region in the standard variables. Each library reads only some of those by itself."""
    endpoint = os.environ.get("AWS_ENDPOINT_URL_S3") or os.environ.get("AWS_ENDPOINT_URL")
    region = os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION") or (endpoint and "us-east-1")
    return {name: value for name, value in (("endpoint", endpoint), ("region", region)) if value}


class Folder:
    """It need not exist yet, but its bucket must."""

    def __init__(self, endpoint: Endpoint) -> None:
        self.name, self.url = endpoint.location, endpoint.url.rstrip("/")
        scheme, _, self.path = self.url.rpartition("://")
        self.is_local = not scheme
        if scheme and scheme not in _SCHEMES:
            raise Paused(f"{self.name} must be a folder, or a bucket that begins with s3://, gs:// or abfss://")
        if "?" in self.url or (scheme == "s3" and "@" in self.path.partition("/")[0]):
            raise Paused(
                f"the URL of {self.name} cannot have parameters or credentials; set variables such as "
                "AWS_ENDPOINT_URL, AWS_REGION, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            )
        if self.is_local:
            self.system = pyarrow.fs.LocalFileSystem()
            return
        if scheme == "s3" and "region" in (s3 := s3_settings()):
            self.system = pyarrow.fs.S3FileSystem(endpoint_override=s3.get("endpoint"), region=s3["region"])
        else:
            self.system, self.path = pyarrow.fs.FileSystem.from_uri(self.url)
        bucket = self.path.partition("/")[0]
        if self.system.get_file_info(bucket).type == pyarrow.fs.FileType.NotFound:
            raise Paused(f"there is no bucket {bucket}; create it first")

    def files(self) -> dict[str, Any]:
        """The FileInfo by relative path, sorted. As in Spark, a name that begins with . or _ is hidden."""
        found = self.system.get_file_info(pyarrow.fs.FileSelector(self.path, allow_not_found=True, recursive=True))
        files = {info.path[len(self.path) + 1 :]: info for info in found if info.is_file}
        return {name: files[name] for name in sorted(files) if not re.search("(^|/)[._]", name)}

    def require_empty(self, advice: str, *, but: str | None = None) -> None:
        """Raises if it has a file whose name does not begin with `but`."""
        for name in self.files():
            if but is None or not name.startswith(but):
                raise Paused(f"{self.name} already has files, such as {name}. {advice}")


def require_one_task(destination: Destination) -> None:
    if destination.connector.splits_topics:
        raise Paused(f"a {destination.endpoint.system} sink has one task, because commits to one table would conflict")


def sync(path: str) -> None:
    """Writes a local file or a folder's entries to the disk."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def make_folder(path: str) -> None:
    if not os.path.isdir(path):
        make_folder(os.path.dirname(path))
        os.makedirs(path, exist_ok=True)
        sync(os.path.dirname(path))


@contextlib.contextmanager
def whole_file(path: str, *, replaces: bool = True) -> Iterator[Any]:
    """A local file that appears whole or not at all, also after a crash of the machine."""
    folder, name = os.path.split(path)
    make_folder(folder)
    hidden = f"{folder}/.{name}.{secrets.token_hex(8)}.tmp"
    try:
        with open(hidden, "xb") as file:
            yield file
        sync(hidden)
        (os.replace if replaces else os.link)(hidden, path)
        sync(folder)
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.remove(hidden)
