"""A store for the suite `tiering`: it keeps objects in memory, speaks a little of S3, and delays each request.

`python slow_store.py PORT SECONDS` runs it. It checks no signature and no checksum, so that the machine's cores are
left to the broker. `Store` starts it, and is also the floor: a plain client that repeats a broker's requests.
"""

import collections
import concurrent.futures
import contextlib
import http.client
import http.server
import json
import socket
import subprocess
import sys
import threading
import time
import urllib.parse

BUCKET = "bench"
PAGE_KEYS = 1000
REQUESTS_PER_PARTITION = 4

Request = collections.namedtuple("Request", "method path range size began ended")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    objects, requests, delay = {}, collections.deque(), 0

    def log_message(self, *_):
        pass

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def respond(self, status, body=b"", content_range=None):
        self.send_response_only(status)
        self.send_header("content-length", str(len(body)))
        if content_range:
            self.send_header("content-range", content_range)
        self.end_headers()
        self.wfile.write(body)

    def serve(self):
        began, url = time.monotonic(), urllib.parse.urlsplit(self.path)
        key = urllib.parse.unquote(url.path).removeprefix(f"/{BUCKET}").removeprefix("/")
        time.sleep(self.delay)
        size = 0
        if self.command == "PUT":
            size = self.put(key)
        elif self.command == "DELETE":
            self.objects.pop(key, None)
            self.respond(204)
        elif key:
            size = self.get(key)
        else:
            self.list(dict(urllib.parse.parse_qsl(url.query)))
        self.requests.append(Request(self.command, self.path, self.headers["range"], size, began, time.monotonic()))

    do_GET = do_PUT = do_DELETE = serve

    def do_POST(self):
        """The benchmark's own requests are not delayed."""
        if self.path == "/clear":
            self.objects.clear()
        self.respond(200, json.dumps([self.requests.popleft() for _ in range(len(self.requests))]).encode())

    def put(self, key):
        self.objects[key] = body = self.rfile.read(int(self.headers["content-length"]))
        self.respond(200)
        return len(body)

    def get(self, key):
        if key not in self.objects:
            self.respond(404, b"<Error><Code>NoSuchKey</Code></Error>")
            return 0
        body = memoryview(self.objects[key])
        if wanted := self.headers["range"]:
            start, last = map(int, wanted.removeprefix("bytes=").split("-"))
            whole, body = len(body), body[start : last + 1]
            self.respond(206, body, f"bytes {start}-{start + len(body) - 1}/{whole}")
        else:
            self.respond(200, body)
        return len(body)

    def list(self, query):
        prefix, after = query.get("prefix", ""), query.get("continuation-token", query.get("start-after", ""))
        keys = {key for key in self.objects.copy() if key.startswith(prefix) and key > after}
        if "delimiter" in query:
            keys = {prefix + "".join(key.removeprefix(prefix).partition("/")[:2]) for key in keys} - {after}
        page = sorted(keys)[:PAGE_KEYS]
        parts = [
            f"<CommonPrefixes><Prefix>{key}</Prefix></CommonPrefixes>"
            if key.endswith("/")
            else f"<Contents><Key>{key}</Key></Contents>"
            for key in page
        ]
        parts.append(f"<IsTruncated>{str(len(keys) > len(page)).lower()}</IsTruncated>")
        if len(keys) > len(page):
            parts.append(f"<NextContinuationToken>{page[-1]}</NextContinuationToken>")
        self.respond(200, f"<ListBucketResult>{''.join(parts)}</ListBucketResult>".encode())


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 512


class Store(contextlib.AbstractContextManager):
    """The server as a process. `before` is a command that runs its command line."""

    url = f"s3://{BUCKET}/history"

    def __init__(self, port, delay_seconds, before=()):
        command = [*before, sys.executable, __file__, str(port), str(delay_seconds)]
        self.port, self.process = port, subprocess.Popen(command, stdout=subprocess.PIPE)
        self.process.stdout.readline()
        self.variables = [
            f"AWS_ENDPOINT_URL=http://127.0.0.1:{port}",
            "AWS_ACCESS_KEY_ID=bench",
            "AWS_SECRET_ACCESS_KEY=bench",
            "no_proxy=127.0.0.1",
        ]

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def post(self, path):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port)) as connection:
            connection.request("POST", path)
            return json.load(connection.getresponse())

    def clear(self):
        self.post("/clear")

    def take_requests(self):
        """Returns those that have ended since the last call, in the order in which they began."""
        return sorted((Request(*fields) for fields in self.post("/requests")), key=lambda request: request.began)

    def repeat(self, requests, at_a_time=REQUESTS_PER_PARTITION):
        """Sends these GETs again, so many at a time for each partition. Returns the seconds that they take."""
        queues = collections.defaultdict(collections.deque)
        for request in requests:
            queues[request.path.rsplit("/", 2)[0]].append(request)
        lanes = [queue for queue in queues.values() for _ in range(at_a_time)]
        size_max, times = max(request.size for request in requests), []
        # The time runs only while all connections and buffers exist.
        barrier = threading.Barrier(len(lanes), lambda: times.append(time.perf_counter()), timeout=120)

        def send(queue):
            buffer = memoryview(bytearray(b"\1") * size_max)
            with socket.create_connection(("127.0.0.1", self.port)) as client, client.makefile("rb") as reader:
                barrier.wait()
                for request in iter(queue.popleft, None):
                    wanted = f"range: {request.range}\r\n" if request.range else ""
                    client.sendall(f"GET {request.path} HTTP/1.1\r\n{wanted}\r\n".encode())
                    head = list(iter(reader.readline, b"\r\n"))
                    assert head[0].split()[1] in (b"200", b"206"), head
                    reader.readinto(buffer[: request.size])
                barrier.wait()

        for queue in lanes:
            queue.append(None)
        with concurrent.futures.ThreadPoolExecutor(len(lanes)) as pool:
            list(pool.map(send, lanes))
        return times[1] - times[0]


if __name__ == "__main__":
    Handler.delay = float(sys.argv[2])
    with Server(("127.0.0.1", int(sys.argv[1])), Handler) as server:
        print("ready", flush=True)
        server.serve_forever()
