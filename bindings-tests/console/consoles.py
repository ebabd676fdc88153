"""A console as its API's clients and as a browser see it, and clusters that have one."""

import contextlib
import http.client
import json
import pathlib
import re
import shutil
import ssl
import subprocess
import sys
import urllib.parse

import pytest
from harness import fetched
from harness.cli import OTTLA
from harness.fleet import Fleet
from harness.node import reserved_port

ROOT = pathlib.Path(__file__).parents[2]

WIDE, NARROW = {"width": 1360, "height": 860}, {"width": 400, "height": 800}
# Any other name does not resolve. A page at rebound.example is what an attacker's DNS would make of it.
BROWSER_OPTIONS = ["--disable-gpu", "--host-resolver-rules=MAP *.example 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]


class Refused(Exception):
    def __init__(self, status, body):
        super().__init__(f"{status} {body}")
        self.status, self.code, self.text = status, body["code"], body["error"]


class Api:
    """`api.create_topic(topic="a")` returns the result, or raises Refused. A link's token logs in at once."""

    def __init__(self, url, logs_in=True):
        self.url, self.token = urllib.parse.urlsplit(url), None
        self.origin = f"{self.url.scheme}://{self.url.netloc}"
        self.link = next(iter(re.findall(r"link=(\w+)", url)), None)
        if self.link and logs_in:
            self.log_in()

    def log_in(self, **credentials):
        self.token = self.login(link=self.link, **credentials)["session"]
        return self

    def request(self, method, path, body=None, **headers):
        """The status, the headers and the body. Underscores in the names of headers are dashes."""
        options = {"context": ssl._create_unverified_context()} if self.url.scheme == "https" else {}
        kind = http.client.HTTPSConnection if options else http.client.HTTPConnection
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        if self.token:
            headers.setdefault("Authorization", f"Bearer {self.token}")
        with contextlib.closing(kind(self.url.hostname, self.url.port, timeout=60, **options)) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return response.status, response.headers, response.read()

    def call(self, name, given):
        status, _, body = self.request("POST", f"/api/v1/{name}", json.dumps(given), Content_Type="application/json")
        if status != 200:
            raise Refused(status, json.loads(body))
        return json.loads(body)

    def __getattr__(self, name):
        return lambda **given: self.call(name, given)

    def status(self, name, given):
        try:
            self.call(name, given)
        except Refused as refusal:
            return refusal.status
        return 200

    def records(self, **given):
        """All that a search finds."""
        found, cursor = [], None
        while True:
            result = self.read_records(**given, cursor=cursor)
            found += result["records"]
            if (cursor := result["cursor"]) is None:
                return found


@contextlib.contextmanager
def running(*words, folder):
    """Runs the program, and yields its process, whose `url` is that of its console."""
    with (
        open(folder / "log", "a") as log,
        subprocess.Popen([OTTLA, *map(str, words)], stdout=subprocess.PIPE, stderr=log, text=True) as process,
    ):
        try:
            line = next((line for line in process.stdout if line.startswith("console")), "")
            assert line, (folder / "log").read_text()
            process.url = line.split()[-1]
            yield process
        finally:
            process.terminate()


@contextlib.contextmanager
def real_nodes(folder, settings=None, count=3):
    """Nodes in processes of their own. Each has a `console`, and the first has the schema registry."""
    with contextlib.closing(Fleet(folder, settings, count=count)) as nodes:
        for node in nodes:
            node.settings["ottla.console.listener"] = f"127.0.0.1:{reserved_port()}"
            node.settings["ottla.schema.registry.listener"] = "127.0.0.1:0"
            scheme = "https" if "SASL_SSL" in node.settings["listeners"] else "http"
            node.console = f"{scheme}://{node.settings['ottla.console.listener']}"
        nodes.start()
        yield nodes


def tools():
    """The folder with Playwright, axe-core, TypeScript and Prettier."""
    try:
        return fetched.get("console", again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))


@contextlib.contextmanager
def chromium():
    sys.path.append(str(tools() / "python"))
    from playwright.sync_api import expect, sync_playwright

    program = shutil.which("chromium") or pytest.skip("chromium is not on the PATH")
    expect.set_options(timeout=60_000)
    with sync_playwright() as driver:
        yield driver.chromium.launch(executable_path=program, args=BROWSER_OPTIONS)


class Tab:
    """A browser's tab. It notes every script error, policy violation and request to another host in `problems`."""

    def __init__(self, browser, url, **options):
        self.origin = Api(url, logs_in=False).origin
        self.context = browser.new_context(**{"viewport": WIDE, "ignore_https_errors": True, **options})
        self.context.set_default_timeout(60_000)
        self.page = self.context.new_page()
        self.problems = []
        self.page.on("pageerror", lambda error: self.problems.append(f"script error: {error.stack}"))
        self.page.on("dialog", lambda dialog: self.problems.append(f"dialog: {dialog.message}"))
        self.page.on("console", self._note_message)
        self.page.on("request", self._note_request)
        self.page.goto(url)

    def _note_message(self, message):
        # The browser reports each refusal of the API, and each request to a console that has stopped.
        is_expected = message.text.startswith("Failed to load resource") and "/api/v1/" in message.location["url"]
        if message.type in ("error", "warning") and not is_expected:
            self.problems.append(f"{message.type}: {message.text}")

    def _note_request(self, request):
        if not request.url.removeprefix("blob:").startswith(self.origin + "/"):
            self.problems.append(f"request to {request.url}")

    def go(self, path):
        self.page.wait_for_selector("nav")
        self.page.evaluate("path => location.hash = path", path)
        return self

    def sees(self, *texts, within="body"):
        for text in texts:
            self.page.locator(within).filter(has_text=text).first.wait_for()
        return self

    def lacks(self, text, within="body"):
        self.page.locator(within).filter(has_text=text).first.wait_for(state="detached")

    def click(self, name, within="body"):
        self.page.locator(within).get_by_role("button", name=name, exact=True).first.click()
        return self

    def fill(self, within="dialog", **values):
        for name, value in values.items():
            control = self.page.locator(f"{within} [name={name}]")
            if control.evaluate("one => one.tagName") == "SELECT":
                control.select_option(value)
            elif isinstance(value, bool):
                control.set_checked(value)
            else:
                control.fill(str(value))
        return self

    def submit(self, command, outcome):
        """Completes the open dialog, which must show this command and be accessible."""
        self.sees(command, within="dialog .command").page.locator("dialog footer button:last-child:enabled").wait_for()
        self.audit()
        self.page.locator("dialog footer button:last-child").click()
        return self.sees(outcome, within="#toasts, dialog")

    def log_in(self, user, password):
        self.fill("form", user=user, password=password).click("Log in")
        return self

    def audit(self):
        """Expects that axe-core finds nothing, and that the page is no wider than the window."""
        if not self.page.evaluate("'axe' in window"):
            self.page.evaluate((tools() / "node_modules/axe-core/axe.min.js").read_text())
        # Its preloading would fetch the style sheet by a way that the policy forbids.
        violations = self.page.evaluate("axe.run({preload: false}).then(result => result.violations)")
        found = [
            (violation["id"], node["html"], node["failureSummary"])
            for violation in violations
            for node in violation["nodes"][:3]
        ]
        assert found == [], self.page.url
        assert self.page.evaluate("document.documentElement.scrollWidth <= innerWidth"), self.page.url
        return self
