"""ottla quota, and the program's own client under a quota."""

import json
import time

from harness.waiting import eventually


def test_quotas_are_set_listed_and_removed_on_all_nodes(fleet):
    nodes = fleet().start()
    who = ["--user", "ann", "--default-client-id"]
    said = nodes.run("quota", "set", *who, "producer_byte_rate=1e6", "request_percentage=0.5")
    assert "producer_byte_rate of user ann with the default client-id is now 1000000." in said
    expected = {
        "entity": {"user": "ann", "client-id": None},
        "quotas": {"producer_byte_rate": 10**6, "request_percentage": 0.5},
    }
    nodes[1].stop()
    eventually(lambda: json.loads(nodes.run("quota", "list", "--json") or "0") == expected)
    assert nodes.run("quota", "list", "--default-user") == "There is no quota for the default user.\n"
    nodes.run("quota", "unset", *who, *expected["quotas"])
    eventually(lambda: nodes.run("quota", "list") == "There are no quotas.\n")


def test_a_wrong_quota_is_explained(fleet):
    nodes = fleet(count=1).start()
    for words, explanation in [
        (["producer_byte_rate=1"], "expects --user, --client-id or --ip"),
        (["--user", "", "producer_byte_rate=1"], "name of an entity is empty"),
        (["--user", "ann", "producer_byte_rate=1MB"], "as name=number"),
        (["--user", "ann", "producer_byte_rate=1.5"], "expects a whole number above 0, not 1.5"),
        (["--user", "ann", "rate=1"], "has no quota rate, only producer_byte_rate, consumer_byte_rate"),
        (["--ip", "localhost", "connection_creation_rate=1"], "expects an address such as"),
    ]:
        done = nodes.run("quota", "set", *words, check=False)
        assert done.returncode != 0 and explanation in done.stderr
    assert nodes.run("quota", "list") == "There are no quotas.\n"


def test_a_throttled_producer_and_consumer_get_all_records_through(fleet):
    nodes = fleet({"quota.window.num": 1}, count=1).start()
    nodes.run("quota", "set", "--default-client-id", "producer_byte_rate=200000", "consumer_byte_rate=200000")
    lines = "".join(f"{number:999}\n" for number in range(250))
    start = time.monotonic()
    nodes.run("produce", "orders", "--set", "max.request.size=20000", "--set", "compression.type=none", input=lines)
    assert time.monotonic() - start > 1
    assert nodes.run("consume", "orders") == lines
    assert nodes.total('ottla_quota_throttled_seconds_total{quota="consumer_byte_rate"}') > 1
