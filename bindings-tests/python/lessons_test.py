"""The playground's lessons: each value of a knob has its outcome, and each suggestion does what it promises."""

import json
import re

import ottla
import pytest
import suite
from ottla._common.web import read_web_file
from ottla.simulation import simulate

FILE = json.loads(read_web_file("playground/lessons.json"))
LESSONS = {lesson.id: lesson for lesson in ottla.lessons()}
each_value = pytest.mark.parametrize(
    ("lesson", "value"),
    [pytest.param(lesson, value, id=f"{lesson.id}-{value}") for lesson in ottla.lessons() for value in lesson.values],
)


@pytest.mark.thorough
@each_value
def test_a_value_has_its_outcome(lesson, value):
    for seed in range(1, suite.count(3, 20) + 1):
        summary = lesson.run(value, seed=seed).summary()
        assert lesson.outcome(value, summary) is not None, f"seed {seed}: {summary}"


@pytest.mark.thorough
@each_value
def test_the_playground_gets_the_same_figures_and_can_draw_the_run(lesson, value):
    recording = json.loads(simulate(lesson.script(value)))
    assert recording["summary"] == lesson.run(value).summary()
    assert "cut" not in recording
    assert [step for step in recording["steps"] if "error" in step] == []
    first = recording["changes"][0][1]
    assert len(first["nodes"]) <= 5
    assert len(first["partitions"]) <= 4
    assert recording["summary"]["stored"] + recording["summary"]["deleted"] <= 16


# A lesson's `next`: the value of its knob, replacements in its steps, further steps, and the figures that it promises.
SUGGESTIONS = {
    "groups": ("the same", {}, ["3100@stop owner", "9000@send producer-1 2"], {"idle_consumers": 0, "processed": 6}),
    "keys": ("default", {" keys=ann,bob": ""}, [], {"requests": 1, "processed": 6}),
    "batching": ("25", {"linger.ms": "batch.size=100 linger.ms"}, [], {"requests": 3}),
    "retention": ("earliest", {"retention.ms=3000": "retention.ms=100000"}, [], {"deleted": 0, "processed": 7}),
    "acks": ("1", {}, ["6000@heal 1", "6000@restart 1"], {"lost": 3, "stored": 3}),
    "min-isr": ("3", {}, ["500@restart all"], {"acknowledged": 2}),
    "quorum": ("3", {}, ["7000@restart leader"], {"acknowledged": 2}),
    "durability": ("replicated", {"power-cut": "kill"}, [], {"lost": 0, "stored": 4}),
    "duplicates": ("false", {"linger.ms": "retries=0 linger.ms"}, [], {"failed": 1, "stored": 1}),
    "reordering": ("5", {"idempotence=false": "idempotence=true"}, [], {"reordered": 0, "stored": 2}),
    "pull": ("rack-1", {"record_ms=100": "fetch.min.bytes=1000"}, [], {"processed": 4}),
    "sessions": ("10000", {"kill": "pause"}, ["30000@resume billing-1"], {"idle_consumers": 1}),
    "commits": ("transaction", {}, ["6000@consumer invoices isolation.level=read_uncommitted"], {"processed": 6}),
}


@pytest.mark.thorough
@pytest.mark.parametrize("id", LESSONS)
def test_what_to_try_next_works(id):
    value, replacements, more_steps, expected = SUGGESTIONS[id]
    script = LESSONS[id].script(value)
    for old, new in replacements.items():
        assert any(old in step for step in script["steps"])
        script["steps"] = [step.replace(old, new) for step in script["steps"]]
    recording = json.loads(simulate(script | {"steps": script["steps"] + more_steps, "end": script["end"] + 10_000}))
    assert [step for step in recording["steps"] if "error" in step] == []
    assert {figure: recording["summary"][figure] for figure in expected} == expected


def test_an_outcome_is_withheld_if_the_run_does_not_show_it():
    sim = ottla.lesson("acks", 1)
    assert (sim.lesson.id, sim.knob) == ("acks", "1")
    assert sim.lesson.outcome("all", sim.summary()) is None
    sim.step("send producer-1")
    sim.run(ms=100)
    assert sim.lesson.outcome(1, sim.summary()) is None


def test_each_lesson_is_complete(request):
    assert FILE["figures"].keys() == ottla.Simulation(nodes=1).summary().keys()
    differences = (request.config.rootpath / "docs/reference/differences.md").read_text()
    anchors = {title.lower().replace(" ", "-") for title in re.findall(r"^## (.*)", differences, re.MULTILINE)}
    assert len(LESSONS) == len(FILE["lessons"]) == 13
    for lesson in FILE["lessons"]:
        assert lesson["next"]
        assert set(lesson["layers"]) <= {"batches", "replication", "quorum", "groups", "disk"}
        assert lesson["guess"]["figure"] in lesson["figures"]
        assert set(lesson["figures"]) <= FILE["figures"].keys()
        assert {note["anchor"] for note in lesson["differences"] if "anchor" in note} <= anchors
        answers = [value["conditions"][lesson["guess"]["figure"]] for value in lesson["knob"]["values"]]
        assert any(answer != answers[0] for answer in answers), f"the knob of {lesson['id']} changes nothing"


def test_a_wrong_lesson_or_value_gets_the_right_ones():
    with pytest.raises(ValueError, match="there is no lesson 'ack'; did you mean 'acks'"):
        ottla.lesson("ack")
    with pytest.raises(ValueError, match="the lessons are groups, keys, "):
        ottla.lesson("zookeeper")
    with pytest.raises(ValueError, match="lesson acks: acks is one of '1', '0', 'all', not 2"):
        ottla.lesson("acks", 2)
    assert ottla.lesson("duplicates", True).knob == "true"
