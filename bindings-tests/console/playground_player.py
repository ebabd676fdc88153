"""Uses the playground as a learner does, by keyboard alone. It works in every tab that shows the view."""

import json

from consoles import NARROW, ROOT, WIDE

COURSE = json.loads((ROOT / "cluster/server/console/web/playground/lessons.json").read_text())
LESSONS = COURSE["lessons"]

# Returns the texts that cover each other, and those that leave their box or are cut short.
FIND_BAD_TEXTS = """root => {
  const texts = [], problems = [], walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const node = walker.currentNode, parent = node.parentElement, range = new Range();
    if (!node.data.trim() || parent.closest(".unseen")) continue;
    range.selectNode(node);
    const frame = parent.closest(".scrolling table, .cell, .box, .card, .playground").getBoundingClientRect();
    if (getComputedStyle(parent).textOverflow === "ellipsis" && parent.scrollWidth > parent.clientWidth)
      problems.push(`"${node.data}" is cut short`);
    for (const box of range.getClientRects()) {
      if (box.left < frame.left - 1 || box.right > frame.right + 1) problems.push(`"${node.data}" leaves its box`);
      // The controls float over a picture that is taller than the window.
      texts.push({ node, box, floats: parent.closest(".footer") !== null });
    }
  }
  const shared = (a, b, low, high) => Math.min(a[high], b[high]) - Math.max(a[low], b[low]);
  for (const [index, a] of texts.entries())
    for (const b of texts.slice(0, index))
      if (a.node !== b.node && a.floats === b.floats)
        if (shared(a.box, b.box, "left", "right") > 1 && shared(a.box, b.box, "top", "bottom") > 3)
          problems.push(`"${a.node.data}" covers "${b.node.data}"`);
  return problems;
}"""


class Learner:
    def __init__(self, tab):
        self.tab, self.page, self.keyboard = tab, tab.page, tab.page.keyboard
        self.view = tab.page.locator(".playground")
        self.wait()

    def wait(self):
        """Waits until the run has arrived and the time stands still. Returns that time."""
        return float(self.view.locator(".player[aria-busy=false][data-at]").get_attribute("data-at"))

    def reach(self, target):
        """Presses Tab or Shift+Tab until the element has the focus."""
        direction = """target => {
          const focused = target.getRootNode().activeElement;
          if (focused === target) return null;
          const isBefore = focused?.compareDocumentPosition(target) & Node.DOCUMENT_POSITION_PRECEDING;
          return isBefore ? "Shift+Tab" : "Tab";
        }"""
        element = target.element_handle()
        for _ in range(80):
            if (key := element.evaluate(direction)) is None:
                return
            self.keyboard.press(key)
        raise AssertionError(f"the keyboard does not reach {target}")

    def press(self, name, exact=True):
        self.reach(self.view.get_by_role("button", name=name, exact=exact))
        self.keyboard.press("Enter")
        return self

    def type(self, label, text):
        self.reach(self.view.get_by_label(label))
        self.keyboard.press("ControlOrMeta+A")
        self.keyboard.type(text)
        return self

    def sees(self, *texts, within=".playground"):
        self.tab.sees(*texts, within=within)
        return self

    def check_texts(self):
        problems = self.view.evaluate(FIND_BAD_TEXTS)
        assert problems == [], (problems, self.page.url)

    def figures(self):
        """The outcome's table: for each value of the knob that has been tried, the figures by their labels."""
        head, *rows = self.view.locator(".outcome tr").evaluate_all(
            "rows => rows.map(row => [...row.cells].map(cell => cell.textContent))"
        )
        return {
            value: {row[0]: float(row[column].replace(",", "")) for row in rows}
            for column, value in enumerate(head)
            if column > 0 and rows[0][column] != "?"
        }


def play_lesson(tab, lesson, steps_max=12):
    """Plays each value of the knob. It checks the picture at its first `steps_max` steps, and at the end."""
    tab.page.emulate_media(reduced_motion="reduce")
    learner = Learner(tab).press("All lessons").press(lesson["question"], exact=False)
    learner.sees(lesson["question"], within="h2")
    values, labels = lesson["knob"]["values"], COURSE["figures"] | lesson.get("labels", {})
    for index, knob in enumerate(values):
        scheme, size = (("light", WIDE), ("dark", NARROW))[index % 2]
        tab.page.emulate_media(color_scheme=scheme)
        tab.page.set_viewport_size(size)
        if index > 0:
            learner.reach(learner.view.get_by_role("radio", checked=True))
            learner.keyboard.press("ArrowRight")
        start = learner.wait()
        assert learner.view.get_by_role("radio", name=knob["value"], exact=True).is_checked()
        assert knob["outcome"] not in learner.view.text_content(), "the outcome is shown before the run"
        learner.type("Guess first", "77")

        learner.press("Play").press("Pause")
        assert learner.wait() > start
        learner.reach(learner.view.get_by_role("slider"))
        before = None
        for _ in range(steps_max):
            learner.keyboard.press("ArrowRight")
            if (at := learner.wait()) == before:
                break
            learner.check_texts()
            before = at
        learner.keyboard.press("End")

        learner.sees(knob["outcome"], "You guessed 77", within=".outcome").sees(knob["outcome"], within="[role=status]")
        learner.check_texts()
        if index < 2:
            tab.audit()
        figures = learner.figures()
        assert list(figures) == [tried["value"] for tried in values[: index + 1]]
        for figure in set(lesson["figures"]) & set(knob["conditions"]):
            bounds = knob["conditions"][figure]
            lowest, highest = bounds if isinstance(bounds, list) else (bounds, bounds)
            assert lowest <= figures[knob["value"]][labels[figure]] <= highest, (knob["value"], figure)

    suggestion = lesson["next"]
    learner.sees(lesson["takeaway"], within=".outcome").press(f"Try it: {suggestion['title']}")
    learner.view.locator(".slider input:focus").wait_for()
    learner.keyboard.press("End")
    learner.sees(suggestion["outcome"], lesson["takeaway"], within=".outcome").check_texts()
    assert learner.view.get_by_role("radio", name=suggestion["value"], exact=True).is_checked()
    assert learner.figures() == figures and learner.view.locator(".notice.warn").count() == 0
    learner.press("Table").check_texts()
    tab.audit()
