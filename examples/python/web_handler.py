"""A web handler that writes each order it gets to a topic, and responds when the order is stored.

Usage:
    python web_handler.py localhost:9092
    curl --data '{"id": 1}' localhost:8000/eu
"""

import http.server
import json
import sys

import ottla


def handler_for(orders):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            try:
                order = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))))
            except ValueError as error:
                return self.respond(400, {"error": str(error)})
            try:
                stored = orders.send(order, key=self.path.strip("/") or None).result(
                    timeout=5
                )  # many threads may share the topic
            except ottla.Error as error:
                return self.respond(503 if error.retriable else 500, {"error": str(error)})
            return self.respond(201, stored._asdict())

        def respond(self, status, body):
            data = json.dumps(body).encode()
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

    return Handler


def run(servers, port=8000):
    with (
        ottla.connect(servers) as kafka,
        http.server.ThreadingHTTPServer(
            ("127.0.0.1", port), handler_for(kafka.topic("orders", value="json"))
        ) as server,
    ):
        print(f"listens at http://127.0.0.1:{server.server_port}", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    run(sys.argv[1], *(int(port) for port in sys.argv[2:]))
