"""A hostile user of a node's web console. The user needs WRITE and READ on a topic that exists.

token = log_in(url, "mallory", password)
store(url, token, "noise")
status, result = search(url, token, "noise")
"""

import contextlib
import http.client
import json
import random
import ssl
import urllib.parse

# Neither matches, and both have too many states for a DFA. So a byte of a record takes a step for each instruction.
EXPENSIVE_PATTERN = "a" + "[ab]{1000}" * 3 + "c"  # the console refuses it for records()
ALLOWED_PATTERN = "a[ab]{48}c"  # about the slowest that it runs on them
_UNVERIFIED = ssl._create_unverified_context()


def connect(url, timeout=60):
    url = urllib.parse.urlsplit(url)
    if url.scheme == "https":
        return http.client.HTTPSConnection(url.netloc, timeout=timeout, context=_UNVERIFIED)
    return http.client.HTTPConnection(url.netloc, timeout=timeout)


def begin(url, token, operation, arguments, timeout=60):
    """Sends a request, and returns its connection."""
    headers = {"Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})}
    connection = connect(url, timeout)
    connection.request("POST", f"/api/v1/{operation}", json.dumps(arguments), headers)
    return connection


def call(url, token, operation, arguments, timeout=60):
    """The status and the result. The status is 0 if no response has come."""
    try:
        with contextlib.closing(begin(url, token, operation, arguments, timeout)) as connection:
            response = connection.getresponse()
            return response.status, json.load(response)
    except (OSError, http.client.HTTPException) as error:
        return 0, {"error": repr(error)}


def log_in(url, user, password):
    """The token of a new session."""
    status, result = call(url, None, "login", {"user": user, "password": password})
    assert status == 200, result
    return result["session"]


def records(count=4, size=900_000):
    return ["".join(random.Random(0).choices("ab", k=size))] * count


def store(url, token, topic, values=None):
    for value in values or records():
        status, result = call(url, token, "produce", {"topic": topic, "value": value})
        assert status == 200, result


def search(url, token, topic, pattern=EXPENSIVE_PATTERN, timeout=60):
    return call(url, token, "read_records", {"topic": topic, "pattern": pattern}, timeout)
