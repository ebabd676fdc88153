"""Renders docs/reference/c.md from the comments and declarations of capi/ottla.h and capi/ottla.hpp."""

import re
import textwrap

from pages import ROOT

INTRODUCTION = """\
# C API

This page has the conventions of `ottla.h`, and the contract of each of its types and functions.
[First cluster in C](../start/c.md) shows a whole program and how to build it. `ottla.hpp`, the Python package and
the examples for other languages are built on this API.
[API stability](stability.md) explains what **Provisional** means.
"""
CPP = """\
## C++

[`ottla.hpp`](../../capi/ottla.hpp) wraps the C API for C++17, in the namespace `ottla`. Each class owns its handle, and
a call that fails throws an `ottla::Error`. The conventions above apply there, too. A class or a method
is provisional if it wraps something provisional.

| Class | Wraps | Methods |
| --- | --- | --- |
"""
SECTION = re.compile(r"^/\* ---- (.*?) -+ \*/$", re.M)
PART = re.compile(
    r"(?:^/\* (?P<comment>(?s:.*?))\s\*/\n)?"
    r"(?:(?P<constants>(?:^#define .*\n)+)|(?P<declaration>^(?:OTTLA_API|typedef) [^;]*;)\n|(?(comment)|(?!)))",
    re.M,
)
TOKEN = re.compile(
    r"""`.*?`|"[^"]*"|'\\0'|docs/[\w/-]+\.md|level=.*?=\d+(?=\.)|\w+\[[^]]*\]"""
    r"|[\w<>]+(?:\.[a-z]+)*(?:(?<=_)\.\.\.|\*|\(\))?"
)
WIDTH = 80


def prose(comment, names, own=None):
    """Markdown for a comment. Names of the API become links, and indented lines become code."""

    def code(found):
        word = found[0]
        if (name := word.removesuffix("()")) in names and name != own:
            return f"[`{word}`](#{name})"
        if word.startswith("docs/"):
            return f"[{word}](../../{word})"
        if (error := word.removeprefix("OTTLA_ERROR_")) in errors:
            return f"[`{word}`](errors.md#{error.lower()})"
        return f"`{word}`" if re.search(r"[_\[=']|NULL|[a-z]\.[a-z]|^Arrow.", word) and word[0] not in '`"' else word

    errors = re.findall(r"OTTLA_ERROR_(\w+) =", (ROOT / "capi/error_codes.h").read_text())
    paragraphs = []
    for text in re.sub(r"^ \* ?", "", comment, flags=re.M).split("\n\n"):
        if text.startswith("  "):
            lines = re.sub(r";   +(.*)", r";\n// \1", textwrap.dedent(text))
            paragraphs.append(f"```c\n{lines}\n```")
            continue
        text = TOKEN.sub(code, " ".join(text.split()))
        paragraphs.append(re.sub(r"convention (\d+)", r"[\g<0>](#conventions)", text))
    return "\n\n".join(paragraphs)


def signature(declaration):
    text = re.sub(r"OTTLA_API |OTTLA_NODISCARD | OTTLA_NOEXCEPT", "", " ".join(declaration.split())).replace("( ", "(")
    if len(text) <= WIDTH:
        return text
    head, _, parameters = text.rpartition("(")
    unbroken = re.sub(r"(?<!,) ", "\0", parameters)
    lines = textwrap.fill(unbroken, WIDTH, initial_indent="    ", subsequent_indent="    ")
    return f"{head}(\n" + lines.replace("\0", " ")


def name_of(declaration):
    return re.search(r"ottla_\w+(?=[(;)])", declaration)[0]


def ordered(parts):
    """Moves the type of each handle to its first function; the header has to declare some of them earlier."""
    for part in [part for part in parts if (part.get("declaration") or "").startswith("typedef struct")]:
        noun = name_of(part["declaration"]) + "_"
        parts.remove(part)
        names = [name_of(other["declaration"]) if other.get("declaration") else "" for other in parts]
        parts.insert(next(at for at, name in enumerate(names) if name.startswith(noun)), part)
    return parts


def cpp_classes():
    header = (ROOT / "capi/ottla.hpp").read_text()
    for name, body in re.findall(r"^class (\w+)[^\n]*\{\n public:\n(.*?)^(?: private:|\};)", header, re.M | re.S):
        methods = re.findall(r"^  (?! |//|return|using)[^(=\n]*?\b([a-z]\w*)\(", body, re.M)
        handle = f"ottla_{name.lower()}"
        yield f"| `{name}` | [`{handle}`](#{handle}) | {', '.join(f'`{call}`' for call in dict.fromkeys(methods))} |\n"


def render():
    header = (ROOT / "capi/ottla.h").read_text()
    head, _, _, *sections = SECTION.split(header.rpartition("#ifdef __cplusplus")[0])  # Arrow documents its own
    parts = []
    for title, text in zip(sections[::2], sections[1::2]):
        assert not PART.sub("", text).strip(), f"ottla.h has a layout that this file cannot read: {PART.sub('', text)}"
        parts += [{"title": title}, *(part.groupdict() for part in PART.finditer(text))]
    names = {name_of(part["declaration"]) for part in parts if part.get("declaration")}

    page = [INTRODUCTION, "## Conventions"]
    for number, title, text in re.findall(r"^ \* (\d+)\. ([A-Z ]+\b)(.*?)\n \*/?$", head, re.M | re.S):
        page.append(
            f"{number}. **{title.strip().capitalize()}**{' ' if title.endswith(' ') else ''}{prose(text, names)}"
        )
    for part in ordered(parts):
        comment = re.sub(r"\s*(?:\* )?\(since ([\d.]+)\)", r" *Since \1.*", part.get("comment") or "")
        comment = re.sub(r"\s*(?:\* )?\(provisional\)", " **Provisional.**", comment)
        if "title" in part:
            page.append(f"## {part['title']}")
        elif part["declaration"]:
            name = name_of(part["declaration"])
            page += [f"### `{name}`", f"```c\n{signature(part['declaration'])}\n```", prose(comment, names, name)]
        elif part["constants"]:
            prefix = re.match(r"#define (OTTLA_[A-Z]+_)", part["constants"])[1]
            page += [f"### `{prefix}...`", f"```c\n{part['constants']}```", prose(comment, names)]
        else:
            page += ["---", prose(comment, names)]  # about the functions that follow
    return "\n\n".join(text.strip() for text in [*page, CPP + "".join(cpp_classes())] if text) + "\n"
