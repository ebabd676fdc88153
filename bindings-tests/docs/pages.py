"""Reads a Markdown page as a script: its blocks, their options, and the output that they show.

docs/internals/writing-docs.md describes the conventions. runner.py runs the blocks.
"""

import dataclasses
import pathlib
import re
import subprocess
import textwrap

ROOT = pathlib.Path(__file__).parents[2]
FENCE = re.compile(r"^(?P<indent> *)(?P<fence>`{3,})(?P<info>[^`\n]*)\n(?P<text>.*?)^ *(?P=fence) *$", re.M | re.S)
COMMENT = re.compile(r"^ *<!-- test: (?:hidden;?(?P<hidden>[^\n]*)|(?P<options>.*?) *-->)$|^ *(?P<end>-->)$", re.M)
OUTPUT_WORD = re.compile(r"(\s*\.\.\.\s*|\s+|(?<![\w-])[\w-]{22}(?![\w-])|\d+(?:[.,]\d+)*)")
FLAGS = ("numbers vary", "retry", "fails", "slow", "connectors")
PROSE = ("text", "mermaid")
SHELLS = ("console", "sh")


class PageError(AssertionError):
    """A page breaks a convention, or does not do what it shows."""


@dataclasses.dataclass
class Block:
    place: str  # "docs/start/c.md:12"
    language: str
    title: str
    text: str
    options: list

    def value(self, prefix):
        """The rest of the option that begins with `prefix`, or None."""
        return next((option[len(prefix) :] for option in self.options if option.startswith(prefix)), None)

    @property
    def is_output(self):
        return self.language == "text" and self.title == "Output"

    @property
    def is_run(self):
        if self.value("not run, because ") or self.value("from "):
            return False
        return self.language not in PROSE or bool(self.title)

    def commands(self):
        """(command, shown output) of a shell block. The output is None if the block shows none."""
        if self.language == "console":
            first, *parts = re.split(r"^\$ ", self.text, flags=re.M)
            if first:
                raise PageError(f"{self.place}: a console block begins with '$ '")
            return [re.fullmatch(r"((?:.*\\\n)*.*)\n((?s:.*))", part).groups() for part in parts]
        found, command = [], ""
        for line in self.text.splitlines(keepends=True):
            command += line
            if not line.endswith("\\\n") and is_complete(command):
                if re.match(r"\s*[^#\s]", command):
                    found.append((command.strip(), None))
                command = ""
        if command:
            raise PageError(f"{self.place}: this is no complete command: {command}")
        return found


def is_complete(command):
    checked = subprocess.run(["bash", "-n"], input=command, capture_output=True, text=True)
    return checked.returncode == 0 and not checked.stderr  # an open here-document is only a warning


def parse_options(text, place):
    listed, _, reason = text.partition("not run, because ")
    options = [option.strip() for option in listed.split(";") if option.strip()]
    for option in options:
        if option not in FLAGS and not re.fullmatch(r"on (alpha|beta|gamma)|from \S+", option):
            raise PageError(
                f"{place}: '{option}' is no option; there are {', '.join(FLAGS)}, 'on alpha', 'from PATH' and "
                "'not run, because ...'"
            )
    return [*options, f"not run, because {reason}"] if reason else options


class Page:
    def __init__(self, name, text=None):
        self.name = name
        self.text = (ROOT / name).read_text(encoding="utf-8") if text is None else text
        self.is_generated = "<!-- Generated" in self.text[:500]
        self.prose = FENCE.sub("", self.text)
        self.is_slow = "<!-- test: slow -->" in self.prose
        self.needs_connectors = "<!-- test: connectors -->" in self.prose  # ../connectors/guides_test.py runs it

    def blocks(self):
        found, start, hidden = [], 0, []
        for fence in FENCE.finditer(self.text):
            line = self.text.count("\n", 0, fence.start()) + 1
            place, options = f"{self.name}:{line}", []
            for comment in COMMENT.finditer(self.text, start, fence.start()):
                if comment["options"] is not None:
                    options += parse_options(comment["options"], place)
                else:
                    hidden = parse_options(comment["hidden"] or "", place)
            title = re.search(r'title="([^"]+)"', fence["info"])
            text = textwrap.dedent(fence["text"]) if fence["indent"] else fence["text"]
            found.append(
                Block(place, fence["info"].partition(" ")[0], title[1] if title else "", text, hidden + options)
            )
            start = fence.end()
        return found

    def spans(self):
        """The code spans in the running text."""
        return [" ".join(span.split()) for span in re.findall(r"`([^`]+)`", self.prose)]


def all_pages():
    """The pages that people write. Tests of their own keep the generated ones up to date."""
    listing = ["git", "-c", "safe.directory=*", "ls-files", "--cached", "--others", "--exclude-standard", "*.md"]
    names = subprocess.run(listing, cwd=ROOT, capture_output=True, text=True, check=True).stdout.split()
    pages = [Page(name) for name in sorted(names) if (ROOT / name).exists()]
    return [page for page in pages if not page.is_generated]


def matches(shown, printed, numbers_vary=False):
    """Whether a program has printed what a page shows. `...` stands for anything."""
    pattern = ""
    for index, word in enumerate(OUTPUT_WORD.split(shown.strip())):
        if index % 2 == 0:
            pattern += re.escape(word)
        elif "..." in word:
            pattern += ".*?"
        elif word.isspace():
            pattern += r"\s+"
        elif len(word) == 22 and re.search("[a-z]", word) and re.search("[A-Z]", word):  # a cluster id or a topic id
            pattern += r"[\w-]{22}"
        else:
            pattern += r"\d+(?:[.,]\d+)*" if numbers_vary and word[0].isdigit() else re.escape(word)
    return re.fullmatch(pattern, printed.strip(), re.S) is not None


def check_excerpt(block):
    """The block's lines are in the file that it names, in this order. A line of three dots skips some."""
    path = block.value("from ")
    source = " ".join((ROOT / path).read_text(encoding="utf-8").split())
    at = 0
    for part in re.split(r"^\s*(?://|#|/\*)? ?\.\.\. ?(?:\*/)?$", block.text, flags=re.M):
        part = " ".join(part.split())
        at = source.find(part, at)
        if at < 0:
            raise PageError(f"{block.place}: {path} does not have this: {part}")
        at += len(part)
