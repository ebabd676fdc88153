"""Finds and hides passwords. Every `Error`, every message of a command and every status of a connector passes here."""

from __future__ import annotations

import re
from collections.abc import Iterable

SECRET_NAME = re.compile("pass|secret|token|credential|key|sig|sas", re.IGNORECASE)  # of a parameter or a variable

_IN_TEXT = re.compile(
    rf"""://[^\s/:\[]{{0,200}}: (?!\d+(?:[,?\s]|/(?![^\s?]{{0,1000}}@)))  # a port is no password
        (\S{{1,2000}}(?=@) | (?!\d+\W)[^\n@]{{1,200}}(?=@))
    | [?&][\w.-]{{0,50}}(?:{SECRET_NAME.pattern})[\w.-]{{0,50}}= ([^\s&'"]+)
    | (?<![\w.])(?:ssl|pg)?password\s*=\s* (?!"\.\.\.")  # as libpq takes it, also inside a string of SQL
        (''.+?'' | '(?:\\.|[^'\\])*' | [^\s&]+)""",
    re.IGNORECASE | re.VERBOSE,
)
_IN_ARGUMENT = re.compile(r"[^:\s]*:(?:/+[^:/]*:)?(?!//)(.+)@[^@]*", re.DOTALL)  # also without a valid scheme


def secret_spans(text: str) -> list[tuple[int, int]]:
    """Where the text has the password or a secret parameter of a URL, or the password of a connection string."""
    return [found.span(found.lastindex or 0) for found in _IN_TEXT.finditer(text)]


def secrets_of(argument: str) -> list[str]:
    """The secrets in one argument or option, which need not be a valid URL."""
    found = [argument[start:end] for start, end in secret_spans(argument)]
    return found + [whole[1] for whole in [_IN_ARGUMENT.fullmatch(argument)] if whole]


def redacted(text: str, secrets: Iterable[str] = ()) -> str:
    """The text with *** for each secret that it shows by its form, and for these."""
    for start, end in reversed(secret_spans(text)):
        text = f"{text[:start]}***{text[end:]}"
    for secret in sorted(set(secrets) - {""}, key=len, reverse=True):
        is_short = len(secret) < 8  # it may be a part of any word
        text = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)" if is_short else re.escape(secret), "***", text)
    return text
