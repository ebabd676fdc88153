"""Finds and hides passwords. Every `Error`, every message of a command and every status of a connector passes here."""

from __future__ import annotations

import re
from collections.abc import Iterable

SECRET_NAME = re.compile("pass|secret|token|credential|key|sig|sas", re.IGNORECASE)  # of a parameter or a variable

# The patterns are compiled at their first use, which most programs never reach.
_IN_TEXT = rf"""(?ix)
      ://[^\s/:\[]{{0,200}}: (?!\s|\d+(?:[,?\s]|/(?![^\s?]{{0,1000}}@)))  # a port is no password, nor is a sentence
        (\S{{1,2000}}(?=@) | (?!\d+\W)[^\n@]{{1,200}}(?=@))
    | [?&][\w.-]{{0,50}}(?:{SECRET_NAME.pattern})[\w.-]{{0,50}}= ([^\s&'"]+)
    | (?<![\w.])(?:ssl|pg)?password\s*=\s* (?!"\.\.\.")  # as libpq takes it, also inside a string of SQL
        (''.+?'' | '(?:\\.|[^'\\])*' | [^\s&]+)"""
_COMPARISON = r"(?i)password\s+=\s+[^'\s]"  # in SQL, unless the text is a connection string
_CONNECTION_STRING = r"(?i)://|\b(?:host|hostaddr|dbname|service)\s*="
_IN_ARGUMENT = r"(?s)[^:\s]*:(?:/+[^:/]*:)?(?!//)(.+)@[^@]*"  # also without a valid scheme


def secret_spans(text: str) -> list[tuple[int, int]]:
    """Where the text has the password or a secret parameter of a URL, or the password of a connection string."""
    if "=" not in text and "://" not in text:
        return []
    secrets = list(re.finditer(_IN_TEXT, text))
    if secrets and not re.search(_CONNECTION_STRING, text):
        secrets = [found for found in secrets if not re.match(_COMPARISON, found[0])]
    return [found.span(found.lastindex or 0) for found in secrets]


def secrets_of(argument: str) -> list[str]:
    """The secrets in one argument or option, which need not be a valid URL."""
    found = [argument[start:end] for start, end in secret_spans(argument)]
    return found + [whole[1] for whole in [re.fullmatch(_IN_ARGUMENT, argument)] if whole]


def redacted(text: str, secrets: Iterable[str] = ()) -> str:
    """The text with *** for each secret that it shows by its form, and for these."""
    for start, end in reversed(secret_spans(text)):
        text = f"{text[:start]}***{text[end:]}"
    for secret in sorted(set(secrets) - {""}, key=len, reverse=True):
        is_short = len(secret) < 8  # it may be a part of any word
        text = re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)" if is_short else re.escape(secret), "***", text)
    return text
