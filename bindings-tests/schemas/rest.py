"""The registry's REST API over plain HTTP, without retries."""

import base64
import contextlib
import dataclasses
import http.client
import json
import ssl
import urllib.parse

TIMEOUT_SECONDS = 30


def record(name, *fields):
    """An Avro schema as the registry stores it."""
    schema = {"type": "record", "name": name, "fields": [{"name": field, "type": "int"} for field in fields]}
    return json.dumps(schema, separators=(",", ":"))


@dataclasses.dataclass
class Response:
    status: int
    body: object
    headers: http.client.HTTPMessage

    @property
    def value(self):
        assert self.status == 200, self.body
        return self.body


@dataclasses.dataclass(frozen=True)
class Rest:
    url: str
    tls: ssl.SSLContext = None
    authorization: str = None

    def basic(self, user, password):
        return self.authorized("Basic " + base64.b64encode(f"{user}:{password}".encode()).decode())

    def authorized(self, header):
        return dataclasses.replace(self, authorization=header)

    def call(self, method, path, body=None):
        address = urllib.parse.urlsplit(self.url).netloc
        if self.tls:
            connection = http.client.HTTPSConnection(address, context=self.tls, timeout=TIMEOUT_SECONDS)
        else:
            connection = http.client.HTTPConnection(address, timeout=TIMEOUT_SECONDS)
        headers = {"Content-Type": "application/json"}
        if self.authorization:
            headers["Authorization"] = self.authorization
        with contextlib.closing(connection):
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            return Response(response.status, json.loads(response.read()), response.headers)

    def get(self, path):
        return self.call("GET", path)

    def register(self, subject, schema, **more):
        return self.call("POST", f"/subjects/{subject}/versions", {"schema": schema, **more})
