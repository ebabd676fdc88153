"""`ottla config show|set logger`, against fake nodes."""

from fake_node import FakeNode
from harness.cli import ottla, output_of

RESOURCE = b"\x08\x022"  # the type, and the name "2"


def test_the_requests_go_to_the_node_that_has_the_logger():
    level = {"name": "root", "value": "INFO", "configSource": 6}
    metadata = {}
    first = FakeNode({"Metadata": metadata})
    second = FakeNode(
        {
            "Metadata": metadata,
            "DescribeConfigs": {"results": [{"resourceType": 8, "resourceName": "2", "configs": [level]}]},
            "IncrementalAlterConfigs": {"responses": [{"resourceType": 8, "resourceName": "2"}]},
        }
    )
    metadata["brokers"] = [{"nodeId": 2, "host": "127.0.0.1", "port": int(second.address.split(":")[1])}]
    at = ["--bootstrap-server", first.address]
    assert output_of("config", "show", "logger", "2", *at) == "SETTING  SOURCE  VALUE\nroot     logger  INFO\n"
    assert RESOURCE in second.frames["DescribeConfigs"]
    assert output_of("config", "set", "logger", "2", "root=DEBUG", *at) == "The logger root of node 2 is now DEBUG.\n"
    assert RESOURCE + b"\x02\x05root\x00\x06DEBUG" in second.frames["IncrementalAlterConfigs"]
    done = ottla("config", "show", "logger", "all", *at)
    assert done.returncode == 1 and done.stderr.endswith("Use a node id from `ottla cluster`\n")
    first.close()
    second.close()
