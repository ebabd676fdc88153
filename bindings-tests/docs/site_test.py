"""The documentation site: its build is strict, its search finds the right page, and its pages fit a phone.

Run it in the environment that `make docs` makes: build/docs-env/bin/python -m pytest.
"""

import functools
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import threading

import pytest

playwright = pytest.importorskip("playwright.sync_api", reason="this test runs in build/docs-env")

ROOT = pathlib.Path(__file__).parents[2]
PHONE = {"width": 390, "height": 844}
QUIET = {"NO_MKDOCS_2_WARNING": "1"}  # the notice of the theme would hide why a build failed


def build(config, site, **variables):
    command = [sys.executable, "-m", "mkdocs", "build", "--config-file", config, "--site-dir", site]
    return subprocess.run(command, env={**os.environ, **QUIET, **variables}, capture_output=True, text=True)


@pytest.fixture
def build_small(tmp_path):
    """Builds a site with the real configuration and hooks, in a repository with one page in docs/."""
    shutil.copytree(ROOT / "docs/tools", tmp_path / "docs/tools")
    for folder in ("notebooks", "python/ottla"):
        (tmp_path / folder).mkdir(parents=True)
    top_level = ("ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md")
    for name in (*top_level, "python/README.md"):
        (tmp_path / name).write_text("# Title\n\n## The `a.b` part\n")
    (tmp_path / "python/chart.svg").write_text("<svg/>")
    nav = ["README.md", *(name.lower() for name in top_level), {"Notebooks": []}]
    config = tmp_path / "docs/tools/small.yml"
    config.write_text(json.dumps({"INHERIT": "mkdocs.yml", "nav": nav}))

    def run(files, **variables):
        for name, text in {"docs/README.md": "# Home\n", **files}.items():
            (tmp_path / name).write_text(text)
        return build(config, tmp_path / "site", **variables)

    return run


@pytest.mark.parametrize(
    "name, text, complaint",
    [
        ("docs/README.md", "[a](missing.md)", "missing.md"),
        ("docs/README.md", "[a](../python/missing.py)", "missing.py"),
        ("docs/README.md", '<img src="missing.svg">', "missing.svg"),
        ("docs/README.md", "[a](../SECURITY.md#missing)", "#missing"),
        ("docs/README.md", "[a](../python/README.md#missing)", "#missing"),
        ("SECURITY.md", "[a](docs/README.md#missing)", "#missing"),
        ("docs/extra.md", "# Not in the navigation", "extra.md"),
    ],
)
def test_a_broken_link_or_a_page_outside_the_navigation_fails_the_build(build_small, name, text, complaint):
    done = build_small({name: text})
    assert done.returncode != 0 and "strict mode" in done.stdout and complaint in done.stderr


def test_links_lead_to_the_site_or_to_the_repository(build_small, tmp_path):
    files = {
        "docs/README.md": "[a](../SECURITY.md#the-ab-part) [b](../python/README.md#the-ab-part) [c](../python)\n"
        '![d](../python/chart.svg) <img alt="e" src="../python/chart.svg">',
        "SECURITY.md": "## The `a.b` part\n\n[home](docs/README.md)",
    }
    done = build_small(files, OTTLA_REPOSITORY_URL="https://forge.example/ottla", OTTLA_REVISION="abc")
    assert done.returncode == 0, done.stderr
    home = (tmp_path / "site/index.html").read_text()
    assert '<a href="security.html#the-ab-part">a</a>' in home
    assert '<a href="https://forge.example/ottla/blob/abc/python/README.md#the-ab-part">b</a>' in home
    assert '<a href="https://forge.example/ottla/tree/abc/python">c</a>' in home
    assert home.count('src="images/python/chart.svg"') == 2 and (tmp_path / "site/images/python/chart.svg").exists()
    assert '<a href="index.html">home</a>' in (tmp_path / "site/security.html").read_text()

    assert build_small(files, OTTLA_REPOSITORY_URL="").returncode == 0
    assert 'title="python in the repository">c</span>' in (tmp_path / "site/index.html").read_text()


def test_comments_for_the_tests_reach_neither_the_page_nor_the_search(build_small, tmp_path):
    text = (
        "<!-- test: secret -->\n```sh\nfirst\n```\n\n"
        "<!-- test: hidden; retry\n```sh\necho 'a --> b'\n\nsecret\n```\n-->\n\nsecond\n\n"
        "```text\n<!-- test: third -->\n```\n"
    )
    assert build_small({"docs/README.md": text}).returncode == 0
    for name in ("index.html", "search/search_index.json"):
        built = (tmp_path / "site" / name).read_text()
        assert "secret" not in built and all(word in built for word in ("first", "second", "third"))


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    done = build(ROOT / "docs/tools/mkdocs.yml", folder)
    assert done.returncode == 0, done.stderr
    return folder


def test_the_python_reference_has_every_member_that_a_public_class_has_at_run_time(site):
    python = ROOT / "build/python-env/bin/python"
    if not python.exists():
        pytest.skip("the Python package is not installed")
    pages = "".join(path.read_text() for path in (ROOT / "docs/reference/python").glob("*.md"))
    program = """import pkgutil, sys
for path in sys.argv[1:]:
    for base in getattr(pkgutil.resolve_name(path), "__mro__", ()):
        if base.__module__.startswith("ottla") and base.__name__ not in ("Error", "ErrorCode"):
            print(*(f"{path}.{name}" for name in vars(base) if name[0] != "_"))
"""
    members = subprocess.check_output([python, "-c", program, *re.findall(r"^::: (\S+)", pages, re.M)], text=True)
    built = "".join(path.read_text() for path in (site / "reference/python").glob("*.html"))
    assert {"ottla.Record.offset", "ottla.Cluster.topic", "ottla.aio.Consumer.poll"} <= set(members.split())
    assert [member for member in members.split() if f'id="{member}"' not in built] == []


def test_without_emscripten_the_playground_says_how_to_build_it(site):
    assert [path.name for path in (site / "playground").iterdir()] == ["index.html"]
    assert "make playground" in re.sub("<.*?>", "", (site / "playground/index.html").read_text())


@pytest.fixture(scope="module")
def browser(site):
    """Chromium, with the site on loopback. No other host resolves, so diagrams stay text."""
    program = shutil.which("chromium") or pytest.skip("chromium is not on the PATH")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=site)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server, playwright.sync_playwright() as driver:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        options = ["--disable-gpu", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
        context = driver.chromium.launch(executable_path=program, args=options).new_context(
            base_url=f"http://127.0.0.1:{server.server_port}", permissions=["clipboard-read", "clipboard-write"]
        )
        context.set_default_timeout(120_000)
        yield context
        server.shutdown()


@pytest.fixture
def tab(browser):
    with browser.new_page() as page:
        yield page


@pytest.fixture(scope="module")
def search(browser):
    """Types into the search field, and returns the page of the best result."""
    page = browser.new_page()
    page.goto("index.html")

    def best(words):
        page.fill(".md-search__input", "")
        page.press(".md-search__input", "End")
        page.wait_for_selector(".md-search-result__item", state="detached")
        page.fill(".md-search__input", words)
        page.press(".md-search__input", "End")  # the field reacts to keys
        return page.locator(".md-search-result__link").first.evaluate("link => link.pathname.slice(1)")

    return best


@pytest.mark.parametrize(
    "words, pages",
    [
        ("ISR", ["internals/replication.html", "operating/durability.html"]),
        ("replication factor", ["operating/clusters.html"]),
        ("SASL", ["operating/security.html"]),
        ("rebalance", ["guides/consumer-groups.html"]),
        ("consumer lag", ["guides/consumer-groups.html"]),
        ("KRaft", ["internals/quorum.html"]),
        ("min.insync.replicas", ["reference/settings.html", "operating/durability.html"]),
        ("log.retention.ms", ["reference/settings.html"]),
        ("NOT_LEADER_OR_FOLLOWER", ["reference/errors.html"]),
        ("ottla topic create", ["reference/cli.html"]),
    ],
)
def test_the_search_finds_the_right_page_first(search, words, pages):
    assert search(words) in pages


@pytest.mark.long
def test_no_page_scrolls_sideways_on_a_phone(site, tab):
    tab.set_viewport_size(PHONE)
    tab.route("**/search_index.json", lambda route: route.abort())  # each page would index the site again
    widths = {}
    for path in sorted(site.rglob("*.html")):
        tab.goto(str(path.relative_to(site)))
        widths[path.relative_to(site)] = tab.evaluate(
            """() => Math.max(...[document.documentElement, document.querySelector(".md-content")]
                .map(element => element.scrollWidth))"""
        )
    assert len(widths) > 40
    assert {name: width for name, width in widths.items() if width > PHONE["width"]} == {}


def test_a_copy_button_takes_commands_without_prompts_and_outputs(tab):
    tab.goto("operating/monitoring.html")
    block = tab.locator(".highlight", has_text="# HELP").first  # output that looks like a root shell's prompt
    shown = block.locator("code").inner_text().replace("\\\n", "").splitlines()
    block.locator("button").click()
    copied = tab.evaluate("navigator.clipboard.readText()").replace("\\\n", "").splitlines()
    assert copied == [line[2:] for line in shown if line.startswith("$ ")]
