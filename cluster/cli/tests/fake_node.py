"""A node that answers each request with what a test has told it, so that every state of a cluster can be shown."""

import json
import socket
import struct
import subprocess
import threading

from node_program import OTTLA

NOW = 1_700_000_000_000
VERSIONS = {2: ("ListOffsets", 9), 3: ("Metadata", 13), 32: ("DescribeConfigs", 4), 55: ("DescribeQuorum", 2), 60: ("DescribeCluster", 2), 80: ("AddRaftVoter", 1), 81: ("RemoveRaftVoter", 0)}


def encode(api, version, correlation, body):
    """The frame of an answer."""
    frame = json.dumps({"header": {"correlationId": correlation}, "body": body})
    command = [OTTLA, "wire", "encode", "--response", "--header", "--api", api, "--version", str(version), frame]
    return bytes.fromhex(subprocess.run(command, capture_output=True, text=True, check=True, timeout=20).stdout)


def replica(id, end=100, heard=0, caught_up=0):
    return {"replicaId": id, "logEndOffset": end, "lastFetchTimestamp": NOW - heard, "lastCaughtUpTimestamp": NOW - caught_up}


def quorum(voters, observers=()):
    partition = {"partitionIndex": 0, "leaderId": 1, "leaderEpoch": 4, "highWatermark": 100, "currentVoters": list(voters), "observers": list(observers)}
    return {"topics": [{"topicName": "__cluster_metadata", "partitions": [partition]}]}


def told(voters, observers=(), partitions=(), fenced=(), min_in_sync=1):
    """What a node answers. A partition is its leader, its copies and its in-sync set."""
    ids = [each["replicaId"] for each in [*voters, *observers]]
    brokers = [{"brokerId": id, "host": "10.0.0.1", "port": 9000 + id, "isFenced": id in fenced} for id in ids]
    described = [{"partitionIndex": index, "leaderId": leader, "replicaNodes": copies, "isrNodes": in_sync} for index, (leader, copies, in_sync) in enumerate(partitions)]
    return {
        "DescribeCluster": {"clusterId": "one", "brokers": brokers},
        "Metadata": {"topics": [{"name": "t", "partitions": described}]},
        "DescribeConfigs": {"results": [{"resourceType": 2, "resourceName": "t", "configs": [{"name": "min.insync.replicas", "value": str(min_in_sync)}]}]},
        "DescribeQuorum": quorum(voters, observers),
    }


class ToldNode:
    """`answers` has a body for each API's name. The node is silent when it is asked anything else."""

    def __init__(self, answers):
        self.answers = answers
        self.asked = []
        self.socket = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.socket.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            try:
                connection, _ = self.socket.accept()
            except OSError:
                return
            threading.Thread(target=self.serve, args=(connection,), daemon=True).start()

    def serve(self, connection):
        stream = connection.makefile("rb")
        while len(prefix := stream.read(4)) == 4:
            key, version, correlation = struct.unpack(">hhi", stream.read(struct.unpack(">i", prefix)[0])[:8])
            if key == 18:
                keys = [{"apiKey": known, "minVersion": 0, "maxVersion": last} for known, (_, last) in VERSIONS.items()]
                connection.sendall(encode("ApiVersions", version, correlation, {"apiKeys": [*keys, {"apiKey": 18, "minVersion": 0, "maxVersion": 3}]}))
                continue
            api = VERSIONS[key][0]
            self.asked.append(api)
            if api in self.answers:
                connection.sendall(encode(api, version, correlation, self.answers[api]))

    def close(self):
        self.socket.close()
