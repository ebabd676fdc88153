"""AlterReplicaLogDirs on a node with two data directories."""

import contextlib

from harness.node import Node
from harness.protocol import ERRORS, Connection


def test_a_replica_stays_in_its_directory(tmp_path):
    with (
        Node(tmp_path, {"log.dirs": f"{tmp_path}/a,{tmp_path}/b"}) as node,
        contextlib.closing(Connection(node.address)) as connection,
    ):
        connection.call("Metadata", 9, topics=[dict(name="t")])
        directories = connection.call("DescribeLogDirs", 4, topics=None)["results"]
        other, home = (
            directory["log_dir"] for directory in sorted(directories, key=lambda directory: len(directory["topics"]))
        )

        def move(path, topic="t"):
            response = connection.call(
                "AlterReplicaLogDirs", 2, dirs=[dict(path=path, topics=[dict(name=topic, partitions=[0])])]
            )
            return ERRORS[response["results"][0]["partitions"][0]["error_code"]]

        assert [move(home), move(other), move("/nowhere")] == ["NONE", "POLICY_VIOLATION", "LOG_DIR_NOT_FOUND"]
        assert move(home, "unknown") == move(home, "__cluster_metadata") == "REPLICA_NOT_AVAILABLE"
