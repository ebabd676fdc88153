"""The playground in a notebook's cell. The long tests start a real JupyterLab, with the options of `make notebooks`."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import ottla
import pytest
from consoles import ROOT
from harness.node import reserved_port
from harness.waiting import eventually
from playground_player import LESSONS, Learner

JUPYTER = ROOT / "build/jupyter-env/bin/jupyter-lab"
SCREENSHOTS = ROOT / "build/screenshots"
PLAYED = ("acks", "groups", "commits")
CELLS = [
    "import ottla",
    *(f"ottla.lesson({id!r})" for id in PLAYED),
    """sim = ottla.Simulation(seed=3, min_insync_replicas=2)
sim.create_topic("orders", replicas=[1, 2, 3])
sim.producer("orders", count=4, every_ms=10)
sim.run(ms=100)
sim""",
    "print('steps:', len(sim.steps), sim.node(1).state)",
]


# This stands in for anywidget, which also loads the front end from a blob.
RENDER_TWICE = """async ([text, page]) => {
  const listeners = new Set();
  const model = {
    get: () => page,
    on: (_, listener) => listeners.add(listener),
    off: (_, listener) => listeners.delete(listener),
    send: async (request) => {
      const response = await answer(request);
      for (const listener of [...listeners]) listener(response);
    },
  };
  const widget = await import(URL.createObjectURL(new Blob([text], { type: "text/javascript" })));
  for (const el of document.querySelectorAll("div")) await widget.default.render({ model, el });
}"""


@pytest.mark.slow
def test_the_widget_loads_the_view_and_runs_its_scripts_in_python(browser):
    pytest.importorskip("anywidget")
    from ottla._common.web import read_web_file
    from ottla._display.widget import Playground, answer

    with browser.new_page() as page:
        page.route("**/cell", lambda route: route.fulfill(body="<div></div><div></div>", content_type="text/html"))
        page.goto("http://127.0.0.1/cell")
        page.expose_function("answer", answer)
        page.evaluate(RENDER_TWICE, [read_web_file("notebook.js"), Playground("lesson=acks&knob=1&at=99999").page])
        one, other = page.locator(".playground").all()
        one.get_by_role("radio", name="all", exact=True).check()
        one.locator(".player[aria-busy=false]").get_by_role("slider").press("End")
        for view, acks in ((one, "all"), (other, 1)):
            sim = ottla.lesson("acks", acks)
            view.locator(".outcome", has_text=sim.lesson.outcome(acks, sim.summary())).wait_for()


@pytest.fixture(scope="module")
def jupyter(tmp_path_factory):
    """Its address. It serves a copy, because it saves notebooks. Its kernel and widgets are those of this Python."""
    if not JUPYTER.exists():
        pytest.skip("JupyterLab is not installed; .ci/setup jupyter does that")
    nbformat = pytest.importorskip("nbformat")
    checkout, home = tmp_path_factory.mktemp("checkout"), tmp_path_factory.mktemp("jupyter")
    for folder in ("docs", "notebooks"):
        shutil.copytree(ROOT / folder, checkout / folder)
    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(source) for source in CELLS])
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "Python"}
    nbformat.write(notebook, checkout / "notebooks/test.ipynb")

    kernel = {"argv": [sys.executable, "-m", "ipykernel", "-f", "{connection_file}"], "display_name": "Python"}
    (home / "kernels/python3").mkdir(parents=True)
    (home / "kernels/python3/kernel.json").write_text(json.dumps(kernel | {"language": "python"}))
    news = home / "lab/user-settings/@jupyterlab/apputils-extension/notification.jupyterlab-settings"
    news.parent.mkdir(parents=True)
    news.write_text('{"fetchNews": "false"}')
    paths = f"{home}:{pathlib.Path(sys.prefix, 'share/jupyter')}"
    environment = os.environ | {"JUPYTER_PATH": paths, "JUPYTER_CONFIG_DIR": home, "JUPYTER_DATA_DIR": home}
    port = reserved_port()
    options = [
        *re.findall(r"--(?:Server|Lab)App\.\S+", (ROOT / "Makefile").read_text()),
        *("--no-browser", "--allow-root", "--ip=127.0.0.1", f"--port={port}", "--IdentityProvider.token=secret"),
        "--expose-app-in-browser",
    ]
    log = home / "log"
    with (
        log.open("w") as output,
        subprocess.Popen([JUPYTER, *options], cwd=checkout, env=environment, stdout=output, stderr=output) as server,
    ):
        try:
            eventually(lambda: "is running at" in log.read_text(), log.read_text)
            yield f"http://127.0.0.1:{port}"
        finally:
            server.terminate()


@contextlib.contextmanager
def lab_page(browser, url):
    """JupyterLab has warnings of its own, so only errors of our modules count."""
    with browser.new_context(viewport={"width": 1360, "height": 1100}) as context:
        context.set_default_timeout(60_000)
        page, errors = context.new_page(), []
        page.on("pageerror", lambda error: errors.append(error.stack))
        page.goto(f"{url}?token=secret&reset")
        yield page
        assert [stack for stack in errors if "blob:" in stack] == []


def command(page, name, **arguments):
    page.evaluate("([name, given]) => jupyterapp.commands.execute(name, given).then(() => {})", [name, arguments])


class CellLearner(Learner):
    """Uses the view of one cell."""

    def __init__(self, page, index):
        self.page, self.keyboard = page, page.keyboard
        self.view = page.locator(f".jp-Cell[data-windowed-list-index='{index}'] .playground")

    def enter(self):
        """Jupyter draws only the cells near the window."""
        self.view.get_by_role("button", name="Picture").click()
        self.wait()
        return self

    def sees(self, text):
        self.view.filter(has_text=text).wait_for()
        return self


def run_all(page):
    page.wait_for_function("window.jupyterapp?.shell.currentWidget?.sessionContext?.session?.kernel?.status === 'idle'")
    command(page, "notebook:run-all-cells")


def go_to_cell(page, index):
    page.evaluate(
        """async index => {
          const notebook = jupyterapp.shell.currentWidget.content;
          notebook.activeCellIndex = index;
          await notebook.scrollToItem(index, "start");
        }""",
        index,
    )


def sources(page):
    return page.evaluate("[...jupyterapp.shell.currentWidget.model.cells].map(it => [it.type, it.sharedModel.source])")


def photograph(learner, name):
    page = learner.page
    for theme, scheme in (("JupyterLab Dark", "dark"), ("JupyterLab Light", "light")):
        command(page, "apputils:change-theme", theme=theme)
        view = learner.view.element_handle()
        page.wait_for_function("([view, it]) => getComputedStyle(view).colorScheme === it", arg=[view, scheme])
        page.locator("#jupyterlab-splash").wait_for(state="detached")
        view.scroll_into_view_if_needed()
        page.screenshot(path=SCREENSHOTS / f"jupyter-{name}-{scheme}.png")


@pytest.mark.long
def test_lessons_and_a_simulation_are_played_in_their_cells(browser, jupyter):
    with lab_page(browser, f"{jupyter}/lab/tree/notebooks/test.ipynb") as page:
        run_all(page)
        for index, id in enumerate(PLAYED, 1):
            [lesson] = [lesson for lesson in LESSONS if lesson["id"] == id]
            go_to_cell(page, index)
            learner = CellLearner(page, index).enter().sees(lesson["question"])
            start = learner.wait()
            assert start < lesson["script"]["end"], "playing another view has moved this one"
            for place, knob in enumerate(lesson["knob"]["values"]):
                if place > 0:
                    learner.reach(learner.view.get_by_role("radio", checked=True))
                    learner.keyboard.press("ArrowDown")  # Jupyter's key for the next cell
                before = learner.wait()
                learner.press("Play")
                eventually(lambda: learner.view.get_by_role("slider").input_value() != "0", lambda: "time stands still")
                assert learner.press("Pause").wait() > before
                learner.reach(learner.view.get_by_role("slider"))
                for key in ["ArrowRight"] * 6:
                    learner.keyboard.press(key)
                    learner.wait()
                if place == 0:
                    photograph(learner, id)
                    learner.check_texts()
                    learner.view.get_by_role("slider").focus()
                learner.keyboard.press("End")
                learner.sees(knob["outcome"])
            for key in "ddabmx":  # in a cell, these delete it, add others, change its type and cut it
                learner.keyboard.press(key)
        assert sources(page) == [["code", source] for source in CELLS]

        go_to_cell(page, 4)
        learner = CellLearner(page, 4).enter()
        assert learner.wait() == 100
        learner.press("Steps").view.locator("[name=step]").fill("kil 1")
        learner.keyboard.press("Enter")
        learner.view.get_by_role("alert").filter(has_text="kill").wait_for()
        learner.view.locator("[name=step]").fill("kill 1")
        learner.keyboard.press("Enter")
        code = learner.view.locator(".command code", has_text='sim.step("kill 1")').inner_text()
        photograph(learner, "steps")
        exec(code, names := {"ottla": ottla})
        assert (names["sim"].seed, names["sim"].node(1).state, len(names["sim"].log("orders"))) == (3, "killed", 4)

        go_to_cell(page, 5)
        printed = page.locator(".jp-OutputArea-output", has_text="steps:")
        before = printed.inner_text()
        command(page, "notebook:run-cell")
        page.locator(".jp-InputPrompt", has_text=f"[{len(CELLS) + 1}]").wait_for()
        assert printed.inner_text() == before and "running" in before


@pytest.mark.long
def test_a_saved_notebook_shows_its_pictures_and_its_links_open(browser, jupyter):
    with lab_page(browser, f"{jupyter}/") as page:
        page.locator(".jp-DirListing-item", has_text="03-what-producers-lose").dblclick()
        page.locator(".jp-OutputArea-output img").first.wait_for()
        page.screenshot(path=SCREENSHOTS / "jupyter-saved.png")
        page.get_by_role("link", name="simulation", exact=True).first.click()
        page.locator(".jp-MarkdownViewer h1", has_text="Simulation").wait_for()
        page.locator(".lm-TabBar-tab", has_text="03-what-producers-lose").click()
        page.get_by_role("link", name="lesson", exact=True).first.click()
        page.locator(".jp-MarkdownViewer h1", has_text="The playground").wait_for()
