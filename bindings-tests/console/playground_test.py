"""The playground in the console, in Chromium."""

import subprocess
import sys
import urllib.parse

import ottla
import pytest
from playground_player import LESSONS, Learner, play_lesson

pytestmark = pytest.mark.slow

MARKUP = "<img/src=x/onerror=alert(1)>"


@pytest.fixture(scope="module")
def console():
    with ottla.Cluster() as cluster:
        yield cluster.console()


@pytest.fixture
def open_link(console, open_tab):
    def open_one(**state):
        tab = open_tab(console.url, reduced_motion="reduce", permissions=["clipboard-read", "clipboard-write"])
        return tab.go(f"/simulation?{urllib.parse.urlencode(state, doseq=True)}")

    return open_one


def test_the_lesson_on_acks_is_played_by_keyboard(open_link):
    play_lesson(open_link(), next(lesson for lesson in LESSONS if lesson["id"] == "acks"), steps_max=4)


@pytest.mark.long
@pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson["id"])
def test_every_lesson_is_played_by_keyboard(open_link, lesson):
    play_lesson(open_link(), lesson, steps_max=100)


def test_a_simulation_goes_back_in_time_and_takes_other_steps(open_tab):
    sim = ottla.Simulation(seed=7)
    sim.create_topic("orders", replication_factor=3)
    sim.producer("orders", every_ms=20)
    sim.run(ms=60)
    first = sim.leader("orders")
    first.kill()
    sim.run(ms=140)
    tab = open_tab(sim.console().url, permissions=["clipboard-read", "clipboard-write"])
    learner = Learner(tab).sees(sim.explain("orders"), within=".caption").sees("killed", within=".node.away")
    assert "link=" not in tab.page.url and learner.wait() == 200

    learner.reach(learner.view.get_by_role("slider"))
    learner.keyboard.press("Home")
    assert learner.wait() == 0 and learner.view.locator(".node.away, .node .cell").count() == 0
    while learner.view.locator(".token.records").count() == 0:
        before = learner.wait()
        assert learner.press("Step forwards").wait() > before
    learner.sees(f"sends record 1 to node {first.number}", within="[role=status]")
    learner.press("Show fields").sees("acks", within=".inspector").press("Hide fields")
    assert learner.press("Step back").wait() == before

    follower = first.number % 3 + 1
    learner.press("Skip to the end").wait()
    learner.press(f"Actions for node {follower}").press("Isolate").sees("cut off", within=".node")
    learner.press("Steps").sees(f"isolate {follower}", f"kill {first.number}", within=".steps")
    learner.type("Take a step", "melt\n").sees('no command "melt"', within="[role=alert]")
    learner.press(f"Remove kill {first.number}").wait()
    assert learner.press("Skip to the end").wait() == 400
    tab.audit()

    python, shell = learner.view.locator(".command code").all_inner_texts()
    run = {"capture_output": True, "text": True, "check": True}
    explained = subprocess.run(f"{sys.executable} -m {shell}", shell=True, **run).stdout.strip().splitlines()[-1]
    assert "cut off" in explained
    assert (
        subprocess.run([sys.executable, "-c", f"{python}\nprint(sim.explain('orders'))"], **run).stdout.strip()
        == explained
    )

    learner.press("Copy link").sees("Copied")
    link = tab.page.evaluate("navigator.clipboard.readText()")
    tab.page.goto("about:blank")
    tab.page.goto(link)
    Learner(tab).sees(explained, within=".caption").sees("cut off", within=".node")


def test_the_run_in_python_allows_for_steps_that_take_time(open_link):
    learner = Learner(open_link(step=["topic orders", "0@refuse 3", "20@consumer orders", "900@kill 2"], end=1000))
    learner.wait()
    python = learner.press("Steps").view.locator(".command code").first.inner_text()
    exec(python, names := {})
    assert names["sim"].script["steps"] == ["topic orders", "0@refuse 3", "20@consumer orders", "900@kill 2"]


def test_a_lesson_does_not_claim_its_outcome_for_another_run(open_link):
    learner = Learner(open_link(lesson="acks", knob="1", step="25@heal all")).press("Skip to the end")
    learner.sees("With your changes", "another result", within=".outcome")
    assert learner.figures() == {"Your run": {"Sent": 6, "Counted as delivered": 6, "Of those, lost": 0}}
    learner.press("Now try 1 without your changes").wait()
    learner.press("Skip to the end").sees("With acks: 1", within=".outcome")
    assert learner.figures()["1"]["Of those, lost"] == 3


def test_a_lesson_shows_what_a_link_has_added(open_link):
    tab = open_link(
        lesson="duplicates", step=["600@consumer orders", "5@melt"], set="num.partitions=1", end=1500, at=1500
    )
    tab.sees("consumers-1", within=".member:has(.cell.duplicate)")
    tab.sees("num.partitions=1", '"5@melt" was refused', within=".notice")


def test_captions_name_every_record_and_the_picture_marks_what_is_out_of_order(open_link):
    tab = open_link(lesson="keys", knob="RoundRobinPartitioner")
    learner = Learner(tab)
    while learner.view.locator(".token.records").count() == 0:
        before = learner.wait()
        assert learner.press("Step forwards").wait() > before
    learner.sees("records 1 and 4 to node", "records 2 and 5 to node", "records 3 and 6 to node", within=".headline")
    learner.press("Skip to the end").sees("after a later record of its key", within=".legend")
    late = learner.figures()["RoundRobinPartitioner"]["Processed after a later record of their key"]
    assert learner.view.locator(".member .cell.late").count() == late > 0
    tab.go("/simulation?lesson=acks&knob=0").sees("Counted as delivered", within=".producer")


def test_a_link_of_a_stranger_stays_text(open_link):
    steps = ["topic __proto__", f"producer __proto__ count=2 keys={MARKUP}", "consumer __proto__ group.id=__proto__"]
    tab = open_link(step=[*steps, f"5@{MARKUP}"], end=500, version=MARKUP, at="NaN", layers="groups,constructor")
    learner = Learner(tab).sees(MARKUP, within=".notice").sees("Group __proto__", "__proto__-0", within=".stage")
    learner.press("Table").press("Steps").sees(MARKUP, within=".refused")
    assert tab.page.evaluate("Object.keys(Object.prototype)") == []
    tab.sees(f'"5@{MARKUP}" was refused', within=".notice")

    tab.go(f"/simulation?lesson={MARKUP}").sees("There is no lesson", LESSONS[0]["question"])
    tab.go("/simulation?seed=1&step=topik+orders").sees("topik", within="[role=alert]")
    learner.press("Remove topik orders").press("Picture").wait()
    tab.go("/simulation?seed=1&step=topic+wide+partitions%3D9").sees("has room for 4 partitions", "wide-8 on node")
    assert learner.view.locator("img").count() == 0
