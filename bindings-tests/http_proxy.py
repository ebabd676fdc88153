"""A proxy for HTTP, behind which every name is this machine."""

import contextlib
import re
import select
import socket
import socketserver
import threading

_FIRST_LINE = re.compile(rb"(\w+) (?:http://)?([^:/]+):(\d+)")


class _Tunnel(socketserver.BaseRequestHandler):
    def handle(self):
        head = self.request.recv(1 << 16)
        method, host, port = _FIRST_LINE.match(head).groups()
        self.server.seen.add((method.decode(), host.decode(), b"Proxy-Authorization: Basic bWU6cHc=" in head))
        with socket.create_connection(("127.0.0.1", int(port))) as server, contextlib.suppress(OSError):
            if method == b"CONNECT":
                self.request.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
            else:
                server.sendall(_as_for_the_server(head))
            while data := (ready := select.select([self.request, server], [], [])[0][0]).recv(1 << 16):
                self.request.sendall(data) if ready is server else server.sendall(_as_for_the_server(data))


def _as_for_the_server(data):
    return re.sub(rb"^([A-Z]+) http://[^/]+", rb"\1 ", data)


@contextlib.contextmanager
def running():
    """Its `url` has a user. `seen` lists each connection's first method, its host, and whether it named the user."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), _Tunnel) as proxy:
        proxy.daemon_threads, proxy.seen = True, set()
        proxy.url = f"http://me:pw@127.0.0.1:{proxy.server_address[1]}"
        threading.Thread(target=proxy.serve_forever, args=(0.01,), daemon=True).start()
        yield proxy
        proxy.shutdown()
