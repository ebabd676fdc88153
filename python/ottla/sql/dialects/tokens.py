"""The tokens of a statement, as DuckDB's tokenizer finds them, nested by their brackets."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Iterator

import duckdb

from ottla.errors import SqlError

DEPTH_MAX = 100  # of brackets within brackets

_CLOSERS = {"(": ")", "[": "]", "{": "}"}
_SPACES = re.compile("[\u00a0\u2000-\u200f\u202f\u205f\u2060\u3000\ufeff]")  # to DuckDB's parser, not to its tokenizer
_INVALID = re.compile("[\0\ud800-\udfff]")


@dataclasses.dataclass(frozen=True)
class Token:
    text: str
    at: int  # its place in the statement, or that of the token that it stands for
    kind: str = "made"  # also word, quoted, string, number, operator, and open for a quote or comment without an end
    gap: str = " "  # the white space and the comments before it
    inner: Tokens = ()  # an opening bracket has the tokens up to its closing bracket, and that bracket
    closer: Token | None = None

    @property
    def word(self) -> str:
        return self.text.upper() if self.kind == "word" else self.text.lower()

    @property
    def name(self) -> str:
        """The identifier without its quotes. It is empty for other tokens."""
        if self.kind == "quoted":
            return self.text[1:-1].replace(self.text[0] * 2, self.text[0])
        return self.text if self.kind == "word" else ""


Tokens = tuple[Token, ...]


def scan(text: str) -> list[Token]:
    """The tokens without comments, and not nested."""
    data = (_INVALID.sub("?", _SPACES.sub(" ", text)) + "\n;").encode()  # only an open quote or comment hides this `;`
    found = duckdb.tokenize(data.decode())
    tokens: list[Token] = []
    at = end = 0
    for (start, type), stop in zip([(0, None), *found], [start for start, _ in found] + [len(data)]):
        piece = data[start:stop].decode()  # the tokenizer counts bytes, and tells only where a token begins
        kind = _kind(type.name if type is not None else "comment", piece)
        size = len(piece.rstrip())
        if stop == len(data):
            kind, size = "open", len(text) - at
        if kind != "comment" and size > 0:
            for length in [1] * size if not piece[:size].strip("<>") else [size]:  # `>>` may close two types
                begin = max(at, end)
                tokens.append(Token(text[begin : begin + length], begin, kind, text[end:begin]))
                end = begin + length
        at += len(piece)
    return tokens


def _kind(type: str, text: str) -> str:
    if type in ("identifier", "keyword"):
        return "quoted" if text.startswith(('"', "`")) else "word"
    return {"string_const": "string", "numeric_const": "number", "comment": "comment"}.get(type, "operator")


def is_quotable(text: str) -> bool:
    """Whether a literal preserves it. After a comment with a quote, DuckDB replaces Unicode spaces even there."""
    return not (_INVALID.search(text) or _SPACES.search(text))


def statements(text: str) -> list[tuple[int, int]]:
    """Where each statement of a script begins and ends."""
    parts = separate(tuple(scan(text)), ";")
    return [(part[0].at, part[-1].at + len(part[-1].text)) for part in parts if part]


def separate(tokens: Tokens, separator: str = ",") -> list[Tokens]:
    cuts = [-1, *(index for index, token in enumerate(tokens) if token.text == separator), len(tokens)]
    return [tokens[start + 1 : end] for start, end in zip(cuts, cuts[1:])]


def find(tokens: Tokens, *phrases: str, start: int = 0) -> int:
    """The index of the first of the phrases outside brackets, or the number of tokens. `t.limit` has no LIMIT."""
    wanted = [phrase.split() for phrase in phrases]
    firsts = {words[0] for words in wanted}
    for index in range(start, len(tokens)):
        if tokens[index].word in firsts and not (index > start and tokens[index - 1].word in (".", "->", "AS")):
            if any([token.word for token in tokens[index : index + len(words)]] == words for words in wanted):
                return index
    return len(tokens)


def flatten(tokens: Tokens) -> Iterator[Token]:
    for token in tokens:
        yield token
        if token.closer:
            yield from flatten(token.inner)
            yield token.closer


def render(tokens: Tokens) -> str:
    return "".join(token.gap + token.text for token in flatten(tokens))[len(tokens[0].gap) :]


def origins(text: str, tokens: Tokens) -> tuple[int, ...]:
    """For each character of `render(tokens)`, its place in `text`."""
    places: list[int] = []
    for token in flatten(tokens):
        step = text.startswith(token.text, token.at)
        places += [token.at] * len(token.gap) + [token.at + index * step for index in range(len(token.text))]
    return tuple(places[len(tokens[0].gap) :])


class Reader:
    """Reads tokens from left to right. A phrase is uppercase words, lowercase strings, or operators."""

    def __init__(self, text: str, tokens: Tokens, end: int) -> None:
        self.text = text
        self.rest = tokens
        self._end = Token("", end)

    @staticmethod
    def of(text: str, *, capitalizes: bool = False) -> Reader:
        if invalid := _INVALID.search(text):
            raise SqlError(f"SQL cannot contain the character {invalid[0]!a}", text, invalid.start())
        levels: list[list[Token]] = [[]]
        for token in scan(text):
            if capitalizes and token.kind == "word":
                token = dataclasses.replace(token, text=token.word)
            if token.kind == "open":
                raise SqlError(f"this {'comment' if token.text[0] == '/' else 'quote'} is not closed", text, token.at)
            if token.text in _CLOSERS.values():
                if len(levels) == 1 or _CLOSERS[levels[-2][-1].text] != token.text:
                    raise SqlError(f"this {token.text} has no matching opening bracket", text, token.at)
                inner = tuple(levels.pop())
                levels[-1][-1] = dataclasses.replace(levels[-1][-1], inner=inner, closer=token)
                continue
            levels[-1].append(token)
            if token.text in _CLOSERS:
                if len(levels) > DEPTH_MAX:
                    raise SqlError(f"brackets can be nested at most {DEPTH_MAX} levels deep", text, token.at)
                levels.append([])
        if len(levels) > 1:
            raise SqlError(f"this {levels[-2][-1].text} is not closed", text, levels[-2][-1].at)
        return Reader(text, tuple(levels[0]), len(text))

    def over(self, tokens: Tokens) -> Reader:
        """A reader of other tokens of the same statement."""
        last = (tokens[-1].closer or tokens[-1]) if tokens else self.next
        return Reader(self.text, tokens, min(last.at + len(last.text), len(self.text)))

    @property
    def next(self) -> Token:
        return self.rest[0] if self.rest else self._end

    def pop(self) -> Token:
        token, self.rest = self.next, self.rest[1:]
        return token

    def error(self, reason: str, token: Token | None = None) -> SqlError:
        return SqlError(reason, self.text, (token or self.next).at)

    def unexpected(self, wanted: str) -> SqlError:
        return self.error(f"expected {wanted}" + (f", but found {self.next.text}" if self.rest else ""))

    def sees(self, *phrases: str) -> bool:
        return any([token.word for token in self.rest[: len(words)]] == words for words in map(str.split, phrases))

    def take(self, phrase: str) -> bool:
        seen = self.sees(phrase)
        if seen:
            self.rest = self.rest[len(phrase.split()) :]
        return seen

    def expect(self, *phrases: str) -> str:
        for phrase in phrases:
            if self.take(phrase):
                return phrase
        raise self.unexpected(" or ".join(filter(None, [", ".join(phrases[:-1]), phrases[-1]])))

    def until(self, *phrases: str, start: int = 0) -> Tokens:
        """Reads everything before the first of the phrases."""
        index = find(self.rest, *phrases, start=start)
        tokens, self.rest = self.rest[:index], self.rest[index:]
        return tokens

    def end(self, wanted: str = "the end of the statement") -> None:
        if self.rest:
            raise self.unexpected(wanted)

    def end_item(self) -> None:
        """The same for a reader of `items`."""
        self.end("a comma or the end of the list")

    def name(self) -> str:
        if not self.next.name:
            raise self.unexpected("a name")
        token = self.pop()
        if self.sees("-", ".") and not self.next.gap:
            raise self.error(f'a name with {self.next.text} needs quotes: "{token.name}{self.next.text}..."', token)
        return token.name

    def integer(self) -> int:
        if not re.fullmatch("[0-9]{1,18}", self.next.text):
            raise self.unexpected("a whole number")
        return int(self.pop().text)

    def group(self) -> Reader:
        """Reads parentheses, and returns a reader of what is in them."""
        closer = self.next.closer
        if not self.sees("(") or closer is None:
            raise self.unexpected("(")
        return Reader(self.text, self.pop().inner, closer.at)

    def items(self) -> Iterator[Reader]:
        """A reader for each item of a list. A comma may end the list, and those within ksqlDB's types do not count."""
        while True:
            depth = size = 0
            for token in self.rest:
                depth += (token.text == "<") - (token.text == ">")
                if token.text == "," and depth <= 0:
                    break
                size += 1
            item, self.rest = self.rest[:size], self.rest[size:]
            yield Reader(self.text, item, self.pop().at)
            if not self.rest:
                return
