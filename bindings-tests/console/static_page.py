"""The playground's page in build/site, in Chromium. It needs Emscripten, so only `make test-playground` runs this."""

import functools
import gzip
import http.server
import json
import pathlib
import threading
import urllib.parse

import ottla.simulation
import pytest
import suite
from consoles import ROOT
from playground_player import LESSONS, Learner, play_lesson

SITE = ROOT / "build/site"
MARKUP = "<img/src=x/onerror=alert(1)>"
each_lesson = pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson["id"])

# Returns the script that the page makes of a link, and its recording.
SIMULATE = """async link => {
  const { readLink, scriptOf } = await import("./playground/experiment.js");
  const { lessons } = await (await fetch("playground/lessons.json")).json();
  window.lab ??= new (await import("./runner.js")).Lab();
  const script = scriptOf(readLink(link, lessons, "").experiment);
  return JSON.stringify([script, await lab.simulate(script)]);
}"""
# Turns the knob, and returns the seconds until the new run is drawn.
TURN_KNOB = """async radio => {
  const player = radio.getRootNode().querySelector(".player"), start = performance.now();
  radio.click();
  if (player.ariaBusy !== "true") throw new Error("the knob has started no run");
  do await new Promise(requestAnimationFrame);
  while (player.ariaBusy === "true");
  return (performance.now() - start) / 1000;
}"""


class Site(http.server.ThreadingHTTPServer):
    """Notes the paths that it serves, and serves the texts of `replaced` in place of files."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), functools.partial(Handler, directory=SITE))
        self.page = f"http://127.0.0.1:{self.server_port}/playground/index.html"
        self.served, self.replaced = [], {}


class Handler(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        self.server.served.append(self.path)
        text = self.server.replaced.get(pathlib.PurePath(self.path).name)
        if text is None:
            return super().do_GET()
        self.send_response(200)
        self.send_header("Content-Type", self.guess_type(self.path))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


@pytest.fixture
def site():
    assert (SITE / "playground/lab.wasm").exists(), "run `make docs-playground` first"
    with Site() as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def link(**state):
    return urllib.parse.urlencode(state, doseq=True)


def follow(tab, **state):
    """Changes the link without a reload."""
    tab.page.evaluate("link => location.hash = link", link(**state))
    return tab


def test_the_download_is_at_most_2_mb_compressed(site, open_tab):
    Learner(open_tab(site.page))
    sizes = {path: len(gzip.compress((SITE / path[1:]).read_bytes(), 6)) for path in site.served}
    print(f"\n{len(sizes)} files, {sum(sizes.values()):,} bytes with gzip")
    assert "/playground/lab.wasm" in sizes and sum(sizes.values()) <= 2_000_000


@each_lesson
def test_webassembly_records_the_same_run_as_the_native_build(site, open_tab, lesson):
    page = open_tab(site.page).page
    seeds = [{}, *({"seed": seed} for seed in range(100, 100 + suite.count(2, 20)))]
    for knob in lesson["knob"]["values"]:
        for seed in seeds:
            state = link(lesson=lesson["id"], knob=knob["value"], **seed)
            script, recording = json.loads(page.evaluate(SIMULATE, state))
            native = json.loads(ottla.simulation.simulate(script))
            assert recording["trace_hash"] == native["trace_hash"], state
            assert recording == native, state


@each_lesson
def test_a_knob_shows_its_new_run_within_a_second(site, open_tab, lesson):
    learner = Learner(open_tab(f"{site.page}#{link(lesson=lesson['id'])}"))
    first, *others = learner.view.get_by_role("radio").all()
    seconds = [radio.evaluate(TURN_KNOB) for radio in [*others, first]]
    print(f"\n{lesson['id']}: {', '.join(f'{one:.2f} s' for one in seconds)}")
    assert max(seconds) <= suite.stress(5, 1)


@each_lesson
def test_every_lesson_is_played_by_keyboard(site, open_tab, lesson):
    play_lesson(open_tab(site.page), lesson)


def test_the_site_and_the_page_lead_to_each_other(site, browser):
    with browser.new_page() as page:
        page.goto(urllib.parse.urljoin(site.page, "../index.html"))
        page.get_by_role("link", name="the playground", exact=True).click()
        page.get_by_role("heading", name=LESSONS[0]["question"]).wait_for()
        page.evaluate("location.hash = 'lesson=acks'")
        difference = page.locator(".playground a[href*=differences]").first.get_attribute("href")
        assert page.request.get(difference).ok
        page.get_by_role("link", name="Documentation").click()
        page.locator(".md-tabs").get_by_role("link", name="Playground").click()
        page.wait_for_url(f"{site.page}*")


def test_a_copied_link_shows_the_same_moment_and_the_browser_goes_back(site, open_tab):
    tab = open_tab(site.page, reduced_motion="reduce", permissions=["clipboard-read", "clipboard-write"])
    learner = Learner(tab).press("Step forwards").press("Kill node 1")
    at = learner.sees("killed", within=".node").wait()
    learner.press("Copy link").sees("Copied")
    copy = Learner(open_tab(tab.page.evaluate("navigator.clipboard.readText()")))
    assert copy.sees("killed", within=".node").wait() == at > 0
    assert copy.view.locator(".notice").count() == 0

    tab.page.go_back()
    tab.lacks("killed", within=".node")


def test_a_link_of_another_version_gets_a_warning(site, open_tab):
    Learner(open_tab(f"{site.page}#lesson=acks&version=0.0.1")).sees("0.0.1", within=".notice.warn")


def test_a_link_of_a_stranger_stays_text_and_the_policy_stops_scripts(site, open_tab):
    tab = open_tab(f"{site.page}#{link(seed=1, step=f'5@{MARKUP}', version=MARKUP)}")
    Learner(tab).sees(MARKUP, within=".notice").press("Steps").sees(MARKUP, within=".refused")
    assert tab.problems == []

    with tab.page.expect_console_message(lambda message: "Content Security Policy" in message.text):
        tab.page.evaluate("document.body.insertAdjacentHTML('beforeend', '<svg onload=window.ran=true>')")
    assert tab.page.evaluate("window.ran") is None
    tab.problems.clear()


@pytest.mark.parametrize(
    "state, complaint",
    [
        ({"step": "topik orders"}, "topik"),
        ({"step": ["topic a", "producer a compression.type=gzip"], "end": 100}, "cannot compress"),
    ],
    ids=["a wrong step", "a codec"],
)
def test_a_run_that_fails_says_why_and_the_next_one_works(site, open_tab, state, complaint):
    tab = open_tab(f"{site.page}#{link(seed=1, **state)}").sees(complaint, within="[role=alert]")
    Learner(follow(tab, lesson=LESSONS[0]["id"]).sees(LESSONS[0]["question"])).sees("orders-0", within=".stage")


def test_a_run_without_memory_is_stopped_and_the_next_one_works(site, open_tab):
    refusal = "WebAssembly.Memory.prototype.grow = () => { throw new RangeError(); };"
    site.replaced["lab.js"] = refusal + (SITE / "playground/lab.js").read_text()
    state = link(seed=1, step=["topic a", "producer a value_bytes=900000"], end=100)
    tab = open_tab(f"{site.page}#{state}").sees("more memory", within="[role=alert]")
    site.replaced.clear()
    Learner(follow(tab, lesson="acks").sees("orders-0", within=".stage"))


def test_a_run_that_never_ends_is_stopped_and_the_next_one_works(site, open_tab):
    site.replaced["lab.js"] = "export default async () => ({ ccall() { for (;;); } });"
    tab = open_tab(site.page).click("All lessons").sees(LESSONS[-1]["question"])
    tab.sees("stopped after 10 seconds", within="[role=alert]")
    site.replaced.clear()
    Learner(follow(tab, lesson=LESSONS[1]["id"]).sees("orders-0", within=".stage"))
    if len(tab.page.workers) > 1:  # Chromium gives a busy worker two seconds before it ends it.
        tab.page.workers[0].wait_for_event("close")
    assert len(tab.page.workers) == 1


@pytest.mark.parametrize("name", ["lab.js", "lab.wasm"])
def test_a_damaged_download_is_reported(site, open_tab, name):
    site.replaced[name] = "not what it should be"
    tab = open_tab(site.page).sees("The broker could not be loaded", within="[role=alert]")
    tab.problems.clear()
