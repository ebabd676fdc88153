"""A fake node that serves canned responses, so that every state of a cluster can be shown."""

import contextlib
import functools
import json
import socket
import struct
import subprocess
import threading

from harness.cli import OTTLA

NOW = 1_700_000_000_000
OWN_PORT = 0  # a broker with this port is the fake node itself
VERSIONS = {
    2: ("ListOffsets", 9),
    3: ("Metadata", 13),
    32: ("DescribeConfigs", 4),
    35: ("DescribeLogDirs", 4),
    44: ("IncrementalAlterConfigs", 1),
    55: ("DescribeQuorum", 2),
    57: ("UpdateFeatures", 2),
    60: ("DescribeCluster", 2),
    80: ("AddRaftVoter", 1),
    81: ("RemoveRaftVoter", 0),
    1001: ("DescribeConditions", 0),
}


def encode(api, version, correlation, body):
    """The frame of a response. The body is JSON, or the bytes of a flexible version."""
    if isinstance(body, bytes):
        return struct.pack(">iib", len(body) + 5, correlation, 0) + body
    frame = encode_json(api, version, json.dumps({"header": {"correlationId": 0}, "body": body}))
    return frame[:4] + struct.pack(">i", correlation) + frame[8:]


@functools.cache  # a process for each of a hundred equal responses would exceed a command's timeout
def encode_json(api, version, frame):
    command = [OTTLA, "wire", "encode", "--response", "--header", "--api", api, "--version", str(version), frame]
    return bytes.fromhex(subprocess.run(command, capture_output=True, text=True, check=True, timeout=20).stdout)


def replica(id, end=100, last_fetch=0, caught_up=0):
    return {
        "replicaId": id,
        "logEndOffset": end,
        "lastFetchTimestamp": NOW - last_fetch,
        "lastCaughtUpTimestamp": NOW - caught_up,
    }


def quorum(voters, observers=()):
    partition = {
        "partitionIndex": 0,
        "leaderId": 1,
        "leaderEpoch": 4,
        "highWatermark": 100,
        "currentVoters": list(voters),
        "observers": list(observers),
    }
    return {"topics": [{"topicName": "__cluster_metadata", "partitions": [partition]}]}


def cluster_state(voters, observers=(), partitions=(), fenced=(), min_isr=1):
    """The responses of a node. A partition is its leader, its replicas and its ISR."""
    ids = [each["replicaId"] for each in [*voters, *observers]]
    brokers = [{"brokerId": id, "host": "127.0.0.1", "port": OWN_PORT, "isFenced": id in fenced} for id in ids]
    described = [
        {"partitionIndex": index, "leaderId": leader, "replicaNodes": replicas, "isrNodes": isr}
        for index, (leader, replicas, isr) in enumerate(partitions)
    ]
    return {
        "DescribeCluster": {"clusterId": "one", "brokers": brokers},
        "Metadata": {"topics": [{"name": "t", "partitions": described}]},
        "DescribeConfigs": {
            "results": [
                {
                    "resourceType": 2,
                    "resourceName": "t",
                    "configs": [{"name": "min.insync.replicas", "value": str(min_isr)}],
                }
            ]
        },
        "DescribeQuorum": quorum(voters, observers),
        "DescribeLogDirs": {},
        "DescribeConditions": {},
    }


class FakeNode:
    """`responses` has a body for each API's name. The node does not respond to other requests.

    The body of ApiVersions is optional, and has only the features.
    """

    def __init__(self, responses):
        self.responses = responses
        self.requests = []  # without the client's refreshes of its list of brokers, whose number depends on timing
        self.frames = {}  # of the last request of each API
        self.socket = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.socket.getsockname()[1]}"
        self.acceptor = threading.Thread(target=self.accept, daemon=True)
        self.acceptor.start()

    def accept(self):
        while True:
            try:
                connection, _ = self.socket.accept()
            except OSError:
                return
            threading.Thread(target=self.serve, args=(connection,), daemon=True).start()

    def serve(self, connection):
        with connection, contextlib.suppress(ConnectionError):  # a command may end before its last response
            self.respond(connection)

    def respond(self, connection):
        stream = connection.makefile("rb")
        while len(prefix := stream.read(4)) == 4:
            frame = stream.read(struct.unpack(">i", prefix)[0])
            key, version, correlation = struct.unpack(">hhi", frame[:8])
            if key == 18:
                keys = [{"apiKey": known, "minVersion": 0, "maxVersion": last} for known, (_, last) in VERSIONS.items()]
                keys.append({"apiKey": 18, "minVersion": 0, "maxVersion": 4})
                body = {"apiKeys": keys, **self.responses.get("ApiVersions", {})}
                connection.sendall(encode("ApiVersions", version, correlation, body))
                continue
            api = VERSIONS[key][0]
            is_refresh = api == "Metadata" and frame[10 + frame[9] :].startswith(b"\0\1")  # it names no topic
            if not is_refresh:
                self.requests.append(api)
            self.frames[api] = frame
            if api in self.responses:
                connection.sendall(encode(api, version, correlation, self.body_of(api, is_refresh)))

    def body_of(self, api, is_refresh):
        body = self.responses[api]
        if is_refresh and isinstance(body, bytes):  # a million partitions would delay the responses behind them
            return {}
        if api != "DescribeCluster" or "brokers" not in body:
            return body
        own = {"port": int(self.address.rpartition(":")[2])}
        return body | {"brokers": [each | own if each["port"] == OWN_PORT else each for each in body["brokers"]]}

    def close(self):
        # A close alone does not end accept(). If the system restarted that call, it would take a client of the next
        # socket with this descriptor.
        self.socket.shutdown(socket.SHUT_RDWR)
        self.acceptor.join()
        self.socket.close()
