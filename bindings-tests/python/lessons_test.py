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
    for seed in range(1, suite.count(20, 200) + 1):
        summary = ottla.lesson(lesson.id, value, seed=seed).summary()
        assert lesson.outcome(value, summary) is not None, f"seed {seed}: {summary}"


@pytest.mark.thorough
@each_value
def test_the_playground_gets_the_same_figures_and_can_draw_the_run(lesson, value):
    recording = json.loads(simulate(lesson.script(value)))
    assert recording["summary"] == ottla.lesson(lesson.id, value).summary()
    assert "cut" not in recording
    assert [step for step in recording["steps"] if "error" in step] == []
    first = recording["changes"][0][1]
    assert len(first["nodes"]) <= 5
    assert len(first["partitions"]) <= 4
    assert recording["summary"]["stored"] + recording["summary"]["deleted"] <= 16


def figures(**expected):
    return lambda sim: {name: sim.summary()[name] for name in expected} == expected


def first_record_is_early(sim):
    first = next(iter(sim.producers[1].deliveries))
    return first.acknowledged_ms - first.sent_ms < 20 and sim.producers[1].request_count < 6


def node_2_has_the_leaders_log(sim):
    return list(sim.log("orders", node=2)["record"]) == ["order 1", "order 2", "order 6"]


# For each lesson's `next`, a check of its outcome.
PROMISES = {
    "groups": lambda sim: sim.summary()["idle_consumers"] == 0 and "Nobody" not in sim.explain(group="billing"),
    "keys": lambda sim: len(set(sim.producers[1].deliveries["partition"])) == 1,
    "batching": first_record_is_early,
    "retention": figures(processed=3),
    "acks": node_2_has_the_leaders_log,
    "min-isr": figures(acknowledged=2),
    "quorum": figures(acknowledged=2),
    "durability": figures(acknowledged=5, lost=4, stored=1),
    "duplicates": figures(processed=2),
    "reordering": lambda sim: list(sim.consumers[0].handled["record"]) == ["order 2", "order 1"],
    "pull": figures(acknowledged=7, processed=4),
    "sessions": lambda sim: sim.explain("billing-1").startswith("billing-1 is idle"),
    "commits": lambda sim: len(sim.consumers[0].handled) == 2,
}


@pytest.mark.parametrize("fields", FILE["lessons"], ids=list(LESSONS))
def test_the_steps_to_try_next_do_what_they_promise(fields):
    value = fields["next"]["value"]
    sim = ottla.lesson(fields["id"], value)
    for step in fields["next"]["steps"]:
        sim.step(step)
        sim.run(ms=10)
    # The playground continues for so long after a step.
    sim.run(ms=min(3000, max(200, sim.lesson.script(value)["end"])))
    assert PROMISES[fields["id"]](sim), sim.summary()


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
        assert lesson["next"].keys() == {"title", "value", "steps", "outcome"}
        assert lesson.get("labels", {}).keys() <= set(lesson["figures"])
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
