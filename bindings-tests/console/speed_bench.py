"""How fast the console is, and what it costs the brokers: `make bench-console`, on an idle machine."""

import signal
import subprocess
import time

import pytest
from consoles import Api, real_nodes
from harness.cli import OTTLA
from harness.node import get, samples
from harness.waiting import eventually

RECORDS = 10_000_000


def longest_turn_ms(nodes):
    """Since the last call."""
    pages = [get(f"http://127.0.0.1:{node.probe_port}/metrics?reset=turn")[1] for node in nodes]
    return 1000 * max(samples(page)["ottla_turn_longest_seconds"] for page in pages)


def ms_until(tab, text):
    """A locator would look less and less often."""
    began = time.monotonic()
    tab.page.wait_for_function("text => document.body.textContent.includes(text)", arg=text, polling=10)
    return 1000 * (time.monotonic() - began)


@pytest.mark.parametrize(
    ("path", "text"), [("/topics/orders", "Node {} is down. Writes go on"), ("/", "Node {} is down:")]
)
def test_a_killed_leader_shows_within_a_second(tmp_path, open_tab, path, text):
    with real_nodes(tmp_path) as nodes:
        api, times = Api(nodes[1].console), []
        api.create_topic(topic="orders", replicationFactor=3)
        tab = open_tab(f"{nodes[1].console}/#{path}")
        for id in (2, 3) * 3:
            api.reassign(topic="orders", replicas={"0": [id, 5 - id, 1]})
            tab.sees("healthy").page.wait_for_timeout(500 + 130 * len(times))
            nodes[id].process.send_signal(signal.SIGKILL)
            times.append(ms_until(tab, text.format(id)))
            nodes[id].process.wait(), nodes[id].start().await_ready()
    print(f"\n{path} shows a killed leader after, in ms:", *(f"{ms:.0f}" for ms in times))
    assert max(times) < 1000


def test_one_record_is_found_among_ten_million(tmp_path, open_tab):
    with real_nodes(tmp_path) as nodes:
        Api(nodes[1].console).create_topic(topic="orders", partitions=6, replicationFactor=1)
        # The record to find is the oldest, and the search begins with the newest. Each has 100 bytes.
        line = '{"id":%.0f,"customer":"customer","item":"tea","amount":7,"note":"to be left at the back door"}'
        lines = f'echo \'{{"id":-1,"customer":"needle"}}\'; seq -f \'{line}\' 10000001 {10_000_000 + RECORDS - 1}'
        subprocess.run(f"({lines}) | {OTTLA} produce orders --bootstrap-server {nodes.address}", shell=True, check=True)
        subprocess.run("sync")
        began, _ = time.monotonic(), longest_turn_ms(nodes)
        subprocess.run(f"{OTTLA} consume orders --bootstrap-server {nodes.address} > /dev/null", shell=True, check=True)
        floor = 1000 * (time.monotonic() - began), longest_turn_ms(nodes)
        print(f"\nthe floor, `ottla consume`: {floor[0]:.0f} ms; the longest turn took {floor[1]:.1f} ms")
        tab, found = open_tab(nodes[1].console).sees("healthy"), {}
        for search in ("text=needle", "field=customer = needle", "pattern=ne{2}dle"):
            tab.go("/topics").sees("orders"), longest_turn_ms(nodes)
            tab.go(f"/topics/orders/records?{search}")
            found[search] = ms_until(tab, f"1 found in {RECORDS:,} of {RECORDS:,}"), longest_turn_ms(nodes)
            print(f"\n{search}: found after {found[search][0]:.0f} ms; the longest turn took {found[search][1]:.1f} ms")
    assert found["text=needle"][0] < 5000 and found["text=needle"][1] < 10


def test_a_page_shows_within_half_a_second_with_30_000_partitions(tmp_path, open_tab):
    with real_nodes(tmp_path) as nodes:
        api, times = Api(nodes[1].console), {}
        for number, partitions in enumerate([10_000] + [100] * 200):
            api.create_topic(topic=f"topic-{number:03}", partitions=partitions, replicationFactor=1)
        eventually(lambda: api.status("read_records", {"topic": "topic-200"}) == 200)
        subprocess.run("sync")
        tab = open_tab(nodes[1].console + "/#/access").sees("no authorizer")
        for path, text in {
            "/": "30,000",
            "/topics": "topic-049",
            "/topics?sort=size&first=150": "151 to 200 of 201",
            "/topics/topic-000": "Partition 19",
            "/topics/topic-001/records": "no records here",
            "/groups": "no groups",
            "/moves": "Drain",
        }.items():
            tab.go("/access").sees("no authorizer").go(path)
            times[path] = ms_until(tab, text)
    print("\nwith 30,000 partitions, in ms:", *(f"{path} {ms:.0f};" for path, ms in times.items()))
    assert max(times.values()) < 500
