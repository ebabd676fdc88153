"""Rewrites ksqlDB's syntax in a SELECT into DuckDB's. A SELECT that uses none of it is left unchanged."""

from __future__ import annotations

import dataclasses
import difflib
import re
from collections.abc import Callable, Iterator
from typing import NamedTuple

from ottla.errors import SqlError
from ottla.sql.database import quote
from ottla.sql.dialects.ksql_functions import FUNCTIONS
from ottla.sql.dialects.options import DURATION_MAX, UNITS, suggest
from ottla.sql.dialects.tokens import DEPTH_MAX, Reader, Token, Tokens, find, flatten, render, separate
from ottla.sql.functions import INTERNAL, MACROS
from ottla.sql.model import Dialect, Relation
from ottla.sql.serialization import patterns

Lookup = Callable[[str], "Relation | None"]

CLAUSES = ("WHERE", "GROUP BY", "HAVING", "WINDOW", "QUALIFY", "ORDER BY", "LIMIT", "UNION", "EXCEPT", "INTERSECT")
_KINDS = ("TUMBLING (", "HOPPING (", "SESSION (")
_WINDOWS = tuple(f"WINDOW {kind}" for kind in _KINDS)
_JOIN_WORDS = ("INNER", "LEFT", "RIGHT", "FULL", "OUTER", "CROSS", "NATURAL", "ASOF", "SEMI", "ANTI", "POSITIONAL")
_BOUNDS = {"windowstart": "window_start", "windowend": "window_end"}
_TAKES_LAMBDA = re.compile("(LIST_|ARRAY_)?(TRANSFORM|FILTER|REDUCE|APPLY)")
_ADDS_TIME = re.compile("(TIMESTAMP|DATE|TIME)(ADD|SUB)")
_FORMATS_TIME = {  # the result, and the time that the pattern prints. @ is that text, or the time that it has parsed
    "FORMAT_TIMESTAMP": ("@", "CAST({0} AS TIMESTAMP)"),
    "TIMESTAMPTOSTRING": ("@", "from_unixtime({0})"),
    "FORMAT_DATE": ("@", "CAST({0} AS TIMESTAMP)"),
    "DATETOSTRING": ("@", "CAST(from_days({0}) AS TIMESTAMP)"),
    "FORMAT_TIME": ("@", "(from_days(0) + ({0}))"),
    "PARSE_TIMESTAMP": ("@", None),
    "STRINGTOTIMESTAMP": ("epoch_ms(@)", None),
    "PARSE_DATE": ("CAST(@ AS DATE)", None),
    "STRINGTODATE": ("unix_date(@)", None),
    "PARSE_TIME": ("CAST(@ AS TIME)", None),
}
_CALLS = {  # by the name, and the number of arguments if that matters. {9} is all of them but the first
    "EXPLODE": "unnest({0})",
    "CUBE_EXPLODE": "unnest(subsets({0}))",
    "ELT": "list_value({9})[greatest({0}, 0)]",
    "FIELD": "coalesce(list_position(list_value({9}), coalesce({0}, chr(0))), 0)",
    "JSON_CONCAT": "json_joined(list_prepend({0}, list_value({9})))",
    "INSTR/3": "instr_from({0}, {1}, {2}, 1)",
    "INSTR/4": "instr_from({0}, {1}, {2}, {3})",
    "ENCODE/3": "if(lower({2}) = 'hex', lower(@), @)".replace("@", "from_bytes(to_bytes({0}, {1}), {2})"),
    "UNIX_TIMESTAMP/0": "epoch_ms(now())",
    "UNIX_DATE/0": "unix_date(now())",
}
_CHOICES: dict[str, tuple[int, tuple[str, ...]]]
_CHOICES = dict.fromkeys(("TO_BYTES", "FROM_BYTES", "ENCODE"), (1, ("hex", "base64", "utf8", "ascii")))
_CHOICES["GEO_DISTANCE"] = 4, ("km", "kilometer", "kilometers", "mi", "mile", "miles")  # from which argument on
REWRITTEN = ("transform", "filter", "reduce", *{name.lower().split("/")[0] for name in (*_FORMATS_TIME, *_CALLS)})
REWRITTEN += tuple(type + verb for type in ("timestamp", "date", "time") for verb in ("add", "sub"))
"""The ksqlDB functions that cannot be implemented as macros."""

TAKES_CONSTANTS = {*_FORMATS_TIME, *_CHOICES, "EARLIEST_BY_OFFSET", "LATEST_BY_OFFSET", "HEADER"}
"""The calls with an argument that is read from its token."""

_KNOWN = {*REWRITTEN, *MACROS.keys() - INTERNAL, *FUNCTIONS} | {
    *"abs acos asin atan atan2 cbrt cos cosh cot degrees exp greatest least ln pi power radians random sin sinh sqrt "
    "tan tanh map map_keys map_values lcase ucase md5 replace coalesce ifnull nullif count min max "
    "struct cast decimal select from where and or not in on by having when then else case between like is as within "
    "tumbling hopping session values distinct escape".split()
}
_RESERVED = ("OFFSET", "DESC", "ASC", "CHECK", "ORDER", "TO", "AT", "ANY", "BOTH", "DEFAULT", "COLUMN", "UNIQUE", "FOR")
_DUCKDB_MEANINGS = {  # the calls that a statement of ksqlDB's most likely means otherwise
    "REGEXP_REPLACE/3": "replaces only the first match",
    "REGEXP_EXTRACT": "takes the text before the pattern",
    "REGEXP_EXTRACT_ALL": "takes the text before the pattern",
    "LOG/1": "uses base 10",
    "ARRAY_DISTINCT": "drops NULLs and does not preserve the order",
    "ARRAY_INTERSECT": "drops NULLs and does not preserve the order",
    "STDDEV_SAMP": "is not the variance",
}


def uppercase_names(text: str, tokens: Tokens) -> Tokens:
    """Prepares a SELECT in ksqlDB's dialect. It rejects unknown functions, and quotes names that DuckDB reserves."""
    done: list[Token] = []
    for token, after in zip(tokens, (*tokens[1:], Token("", 0))):
        if token.kind == "word" and after.text == "(" and token.text.lower() not in _KNOWN:
            advice = (
                suggest(token.text.lower(), _KNOWN) if difflib.get_close_matches(token.text.lower(), _KNOWN) else ""
            )
            raise SqlError(
                f"ksqlDB has no function {token.text}{advice or '; use SET dialect for the functions of DuckDB'}",
                text,
                token.at,
            )
        if token.word in _RESERVED and after.word != "BY":
            token = dataclasses.replace(token, text=quote(token.text), kind="quoted")
        if token.name and after.text == "->" and not (done and done[-1].text in (".", "->")):  # it is no source
            bare = dataclasses.replace(token, gap="")
            token = Token("(", token.at, gap=token.gap, inner=(bare,), closer=Token(")", token.at, gap=""))
        done.append(dataclasses.replace(token, inner=uppercase_names(text, token.inner)))
    return tuple(done)


def dialect_difference(tokens: Tokens) -> str | None:
    """Finds the first construct that means something different in ksqlDB, and describes what it means in DuckDB."""
    for before, token, after in zip((Token("", 0), *tokens), tokens, (*tokens[1:], Token("", 0))):
        if token.text == "/" and not any(it.kind == "number" and not it.text.isdigit() for it in (before, after)):
            return "7 / 2 is 3.5"
        if token.word == "CAST" and after.inner and after.inner[-1].word in ("INT", "INTEGER", "BIGINT"):
            return "CAST(2.7 AS INT) is 3"
        if after.text == "(" and (found := _by_call(_DUCKDB_MEANINGS, token.word, separate(after.inner))):
            return f"{token.word} {found}"
        if found := dialect_difference(token.inner):
            return found
    return None


def _by_call(table: dict[str, str], word: str, arguments: list[Tokens]) -> str | None:
    return table.get(f"{word}/{sum(map(bool, arguments))}") or table.get(word)


def _make(place: Token, template: str, *parts: Tokens | str) -> Tokens:
    """Tokens that stand for `place`. The parts go where the template says {0}, {1} and so on."""
    made: list[Token] = []
    for index, piece in enumerate(re.split(r"\{(\d)\}", template)):
        part = parts[int(piece)] if index % 2 else piece
        tokens = (Token(part, place.at),) if isinstance(part, str) else part
        if part:
            made += [dataclasses.replace(tokens[0], gap="" if made else place.gap or " "), *tokens[1:]]
    return tuple(made)


def _grouped(tokens: Tokens) -> Token:
    """Wraps tokens in a single token with no text of its own, so that the commas inside are not separators outside."""
    first, *rest = tokens
    inner = (dataclasses.replace(first, gap=""), *rest)
    return Token("", first.at, gap=first.gap, inner=inner, closer=Token("", first.at, gap=""))


def _join(parts: list[Tokens]) -> Tokens:
    return tuple(token for part in parts for token in (*(Token(",", t.at, gap="") for t in part[:1]), *part))[1:]


def _renamed(token: Token, text: str) -> Token:
    return dataclasses.replace(token, text=text)


# Types and expressions


def type_name(reader: Reader) -> Tokens:
    """Reads a type. ARRAY<T>, MAP<K, V>, STRUCT<a T> and BYTES get DuckDB's names."""
    first = reader.next
    if reader.sees("ARRAY <", "MAP <", "STRUCT <"):
        if sum(token.text == "<" for token in reader.rest) > DEPTH_MAX:
            raise reader.error(f"a type can nest at most {DEPTH_MAX} arrays, maps and structs")
        if reader.rest[-1].text != ">":
            raise reader.error("this type does not end with >")
        items = list(reader.over(reader.rest[2:-1]).items())
        if first.word == "ARRAY" and len(items) > 1:
            raise items[1].error("ARRAY takes one type")
    elif reader.sees("MAP (", "STRUCT (") and reader.rest[1].inner:
        reader.pop()
        items = list(reader.group().items())
    elif not reader.rest:
        raise reader.unexpected("a type")
    else:
        return (_renamed(first, "BLOB"), *reader.rest[1:]) if first.word == "BYTES" else reader.rest
    suffix = () if reader.next is first else reader.rest
    if first.word == "STRUCT":
        parts = [_make(item.next, "{0} {1}", quote(item.name()), type_name(item)) for item in items]
    else:
        parts = [type_name(item) for item in items]
    return _make(first, "{0}[]" if first.word == "ARRAY" else first.word + "({0})", _join(parts)) + suffix


def expressions(text: str, tokens: Tokens) -> Tokens:
    """Rewrites backticks, `->` before a name, types in CAST, and the calls whose arguments DuckDB cannot parse."""
    reader = Reader(text, (), len(text))
    done: list[Token] = []
    for index, token in enumerate(tokens):
        after = tokens[index + 1 : index + 3]
        if token.name and done and done[-1].word == "WINDOW" and Reader(text, after, 0).sees(*_KINDS):
            continue  # ksqlDB allows a name for a window, and has no use for it
        if token.kind == "quoted" and token.text[0] == "`":
            token = _renamed(token, quote(token.name))
        elif token.text == "->" and after and after[0].name and after[-1].text != "(":
            token = _renamed(token, ".")
        elif token.text == "->*" or (token.text == "*" and done and done[-1].text == "->"):
            start = 1 + max((at for at, it in enumerate(done) if it.word in (",", "SELECT")), default=-1)
            if struct := tuple(done[start : -1 if token.text == "*" else None]):
                done[start:] = _make(struct[0], "unnest({0})", struct)
                continue
        elif token.closer:
            is_call = token.text == "(" and bool(done) and [other.text for other in done[-2:-1]] != ["."]
            name = done[-1].word if is_call else ""
            if name in ("TRANSFORM", "FILTER", "REDUCE") and (call := _of_map(text, done[-1], token.inner)):
                done[-1] = _grouped(call)
                continue
            inner = _lambdas(text, token.inner) if _TAKES_LAMBDA.fullmatch(name) else token.inner
            token = dataclasses.replace(token, inner=expressions(text, inner))
            if is_call and (call := _call(reader, done[-1], token)):
                done[-1] = _grouped(call)
                continue
        done.append(token)
    return tuple(done)


def _lambdas(text: str, arguments: Tokens) -> Tokens:
    """Rewrites ksqlDB's `x => ...`, and `x -> ...`, which would otherwise be read as a field access."""
    first, *others = separate(arguments)
    arrows = [other[1].text if len(other) > 2 else "" for other in others]
    if "=>" not in arrows and arrows[:1] != ["->"]:
        return arguments
    index = arrows.index("=>") if "=>" in arrows else 0
    names, _, *body = others[index]
    others[index] = _make(names, "lambda {0}: {1}", render(expressions(text, names.inner or (names,))), tuple(body))
    return _join([first, *others])


def _of_map(text: str, name: Token, inner: Tokens) -> Tokens:
    """Rewrites a call whose lambdas take a key and a value as a call on the map's entries. Empty for other calls."""
    arguments, size = separate(inner), 3 if name.word == "REDUCE" else 2
    lambdas = [it for it in arguments if len(it) > 2 and it[1].text == "=>" and len(separate(it[0].inner)) == size]
    if not lambdas:
        return ()
    entry, bodies = f"_entry{name.at}", []

    def bound(tokens: Tokens, parts: dict[str, str]) -> Tokens:
        return tuple(
            _renamed(token, f"{entry}.{parts[token.name.lower()]}")
            if token.name.lower() in parts and before.text not in (".", "->") and after.text not in ("(", ":=")
            else dataclasses.replace(token, inner=bound(token.inner, parts))
            for before, token, after in zip((name, *tokens), tokens, (*tokens[1:], name))
        )

    for names, _, *body in lambdas:
        *_, key, value = (render(part or (names,)).lower() for part in separate(names.inner))
        bodies.append(expressions(text, bound(tuple(body), {key: "key", value: "value"})))
    given = [expressions(text, it) for it in arguments if it not in lambdas]
    shapes = {  # by the numbers of other arguments and of lambdas
        ("FILTER", 1, 1): "map_from_entries(list_filter(map_entries({0}), lambda @: {1}))",
        ("TRANSFORM", 1, 2): "map_from_entries(list_transform(map_entries({0}), lambda @: row({1}, {2})))",
        ("REDUCE", 2, 1): f"list_reduce(map_entries({{0}}), lambda {lambdas[0][0].inner[0].text}, @: {{2}}, {{1}})",
    }
    if not all(given) or (template := shapes.get((name.word, len(given), len(bodies)))) is None:
        raise SqlError(
            "on a map, FILTER takes one lambda, TRANSFORM takes two, and REDUCE takes a state and a lambda",
            text,
            name.at,
        )
    return _make(name, template.replace("@", entry), *given, *bodies)


def _call(reader: Reader, name: Token, group: Token) -> Tokens:
    """Returns the replacement for a ksqlDB call, or nothing for other calls."""
    word, arguments = name.word, separate(group.inner)
    first, choices = _CHOICES.get(word, (0, ()))
    for choice in (it[0] for it in arguments[first:] if choices and len(it) == 1 and it[0].kind == "string"):
        if choice.word.strip("'") not in choices:
            raise reader.error(f"{name.text} takes {', '.join(map(repr, choices))} here", choice)
    if (template := _by_call(_CALLS, word, arguments)) and (all(arguments) or word.startswith("UNIX")):
        return _make(name, template, *arguments[:9], *[()] * (9 - len(arguments)), _join(arguments[1:]))
    if not group.inner:
        return ()
    if word == "TOPK" and len(arguments) > 2 and all(arguments):
        others = [_make(name, f"col{at} := {{0}}", it) for at, it in enumerate(arguments[1:-1])]
        rank = "if(({0}) ISNULL, NULL, create_sort_key({0}, 'DESC NULLS LAST'))"  # of equal values the earlier wins
        template = f"coalesce(arg_min(struct_pack(sort_col := {{0}}, {{1}}), {rank}, {{2}}), [])"
        return _make(name, template, arguments[0], _join(others), arguments[-1])
    if word in ("CAST", "TRY_CAST"):
        at = find(group.inner, "AS") + 1
        written = group.inner[at:]
        if any(token.word in ("<", "BYTES") for token in flatten(written)):
            return name, dataclasses.replace(group, inner=group.inner[:at] + type_name(reader.over(written)))
    elif word == "STRUCT" and find(group.inner, ":=") == 1:
        return _renamed(name, "struct_pack"), group
    elif word == "MAP" and all(len(separate(argument, ":=")) == 2 for argument in arguments):
        keys, values = zip(*(separate(argument, ":=") for argument in arguments))
        if all(keys + values):
            return _make(name, "map([{0}], [{1}])", _join(list(keys)), _join(list(values)))
    elif word == "TRANSFORM":
        return _renamed(name, "list_transform"), group
    elif word == "REDUCE" and len(arguments) == 3 and [token.text for token in arguments[2][:1]] == ["lambda "]:
        return _make(name, "list_reduce({0}, {2}, {1})", *arguments)
    elif (adds := _ADDS_TIME.fullmatch(word)) and len(arguments) == 3 and len(arguments[0]) == 1:
        if arguments[0][0].word.lower().removesuffix("s") in UNITS:
            total = f"({{2}}) {'+' if adds[2] == 'ADD' else '-'} INTERVAL ({{1}}) {{0}}"
            return _make(name, f"CAST({total} AS {adds[1]})", *arguments)
    elif word in _FORMATS_TIME:
        result, time = _FORMATS_TIME[word]
        if not all(arguments) or not 2 <= len(arguments) <= 2 + ("TIMESTAMP" in word):
            raise reader.error(f"{name.text} takes a value and a pattern; see strftime and strptime", name)
        if len(arguments[1]) > 1 or arguments[1][0].text[0] != "'":
            raise reader.error("the pattern must be a quoted string", arguments[1][0])
        try:
            pattern = arguments[1][0].text[1:-1].replace("''", "'")
            if time:
                sql = patterns.printing(pattern, has_zone=len(arguments) > 2)
            else:
                is_local = word in ("PARSE_TIME", "STRINGTODATE")
                sql = patterns.parsing(pattern, has_zone=len(arguments) > 2, is_local=is_local)
        except ValueError as error:
            raise reader.error(str(error), arguments[1][0]) from None
        return _make(name, result.replace("@", sql.replace("{0}", time or "{0}")), arguments[0], *arguments[2:])
    elif word in ("EARLIEST_BY_OFFSET", "LATEST_BY_OFFSET") and arguments[1:] and arguments[0]:
        rest = reader.over(group.inner[len(arguments[0]) + 1 :])
        count = rest.integer() if rest.next.kind == "number" else None
        has_flag = count is None or rest.take(",")
        skips = " FILTER (({0}) IS NOT NULL)" if not has_flag or rest.expect("TRUE", "FALSE") == "TRUE" else ""
        rest.end(")")
        single, part = ("first", f"1:{count}") if word == "EARLIEST_BY_OFFSET" else ("last", f"-{count}:-1")
        if count == 0:
            raise reader.error(f"{name.text} must return at least one value", arguments[1][0])
        return _make(
            name, f"coalesce(list({{0}}){skips}, [])[{part}]" if count else f"{single}({{0}}){skips}", *arguments
        )
    return ()


# WINDOW and WITHIN


class _Span(NamedTuple):
    sql: str
    microseconds: int


class _Source(NamedTuple):
    name: Token
    alias: Token
    relation: Relation

    @property
    def time(self) -> str:
        return "rowtime" if self.relation.event_time == "rowtime" else quote(self.relation.event_time)


def _span(reader: Reader, *, least: int = 0) -> _Span:
    first, count = reader.next, reader.integer()
    unit = reader.next.word.lower().removesuffix("s")
    if unit not in UNITS:
        raise reader.unexpected("MILLISECONDS, SECONDS, MINUTES, HOURS or DAYS")
    if not least <= count <= min(DURATION_MAX // UNITS[unit], 2**31 - 1):
        raise reader.error(f"this duration is too {'short' if count < least else 'long'}", first)
    reader.pop()
    return _Span(f"INTERVAL {count} {unit.upper()}", count * UNITS[unit])


def grace_periods(text: str, tokens: Tokens) -> Iterator[tuple[Token, int]]:
    """Each GRACE PERIOD, in microseconds."""
    flat = tuple(flatten(tokens))
    for index, token in enumerate(flat[:-2]):
        if token.word == "GRACE" and flat[index + 1].word == "PERIOD" and flat[index + 2].kind == "number":
            yield token, _span(Reader(text, flat[index + 2 : index + 4], len(text))).microseconds


def clauses(text: str, tokens: Tokens, lookup: Lookup, dialect: Dialect) -> Tokens:
    """Rewrites WINDOW, WITHIN, WINDOWSTART and WINDOWEND. It rejects a `->` that DuckDB would read differently."""
    flat = tuple(flatten(tokens)) if dialect != "ksqldb" else ()
    arrows = [at for at, token in enumerate(flat) if token.text == "." and text.startswith("->", token.at)]
    if arrows or any(token.name.lower() in _BOUNDS for token in flat):
        named = [lookup(b.name) for a, b in zip(flat, flat[1:]) if a.word in ("FROM", "JOIN") and b.name]
        typed = {(name.lower(), type) for relation in named if relation for name, type in relation.columns}
        columns = {name for name, _ in typed}
        for at in arrows:
            is_qualified = [text[token.at] for token in flat[at + 2 : at + 3]] == ["."]
            path = flat[at + 1 : at + 4 if is_qualified else at + 2]
            if (flat[at - 1].name.lower(), "JSON") in typed and path[-1].name.lower() in columns:
                left, right = flat[at - 1].text, render(path)
                reason = f"write {left}.{right} for that field, or {left} -> ({right}) for the path in that column"
                raise SqlError(f"this -> is ambiguous; {reason}", text, flat[at].at)
        if "window_start" in columns or find(flat, *_WINDOWS) < len(flat):
            tokens = _bounds(tokens, columns)
    return _Blocks(text, lookup, dialect).rewrite(tokens)


def _bounds(tokens: Tokens, columns: set[str]) -> Tokens:
    done: list[Token] = []
    for token in tokens:
        name = token.name.lower()
        if name in _BOUNDS and name not in columns and not (done and done[-1].word == "AS"):
            token = Token(_BOUNDS[name], token.at, "word", token.gap)
        done.append(dataclasses.replace(token, inner=_bounds(token.inner, columns)) if token.inner else token)
    return tuple(done)


class _Blocks:
    """Rewrites WINDOW and WITHIN in each SELECT block."""

    def __init__(self, text: str, lookup: Lookup, dialect: Dialect) -> None:
        self._dialect = dialect
        self._reader = Reader(text, (), len(text))
        self._lookup = lookup

    def rewrite(self, tokens: Tokens) -> Tokens:
        tokens = tuple(dataclasses.replace(t, inner=self.rewrite(t.inner)) if t.inner else t for t in tokens)
        starts = [index for index, token in enumerate(tokens) if token.word in ("UNION", "EXCEPT", "INTERSECT")]
        blocks = [tokens[start:end] for start, end in zip([0, *starts], [*starts, len(tokens)])]
        return tuple(token for block in blocks for token in self._block(block, alone=not starts))

    def _block(self, tokens: Tokens, *, alone: bool) -> Tokens:
        withins = [
            index
            for index, (token, after) in enumerate(zip(tokens, tokens[1:]))
            if token.word == "WITHIN" and (after.kind == "number" or after.text == "(")
        ]
        window = find(tokens, *_WINDOWS)
        if not withins and window == len(tokens):
            return tokens
        start = 1 + max(
            (i for i, token in enumerate(tokens) if token.word == "FROM" and tokens[i - 1].word != "DISTINCT"),
            default=-1,
        )
        if not start:
            return tokens
        if not withins:
            return self._window(tokens, start, alone)
        if window < len(tokens):
            reason = "a SELECT cannot have both WITHIN and WINDOW; move the join into a separate stream"
            raise self._reader.error(reason, tokens[window])
        earlier: list[tuple[str, int]] = []
        for rest in [len(tokens) - at for at in withins]:  # a join leaves the tokens after it as they are
            tokens = self._within(tokens, start, len(tokens) - rest, earlier)
        return tokens

    def _source(self, reader: Reader, form: str) -> _Source:
        """Reads the name of a stream, and its alias."""
        name = reader.next
        relation = self._lookup(name.name) if name.name else None
        if relation is None or relation.kind != "stream":
            instead = "tumble(s, ts, size), hop or session" if form == "WINDOW" else "ON ... AND b.ts BETWEEN ..."
            reason = f"{form} needs the name of a stream, but {name.text} is not one; for a subquery write {instead}"
            raise reader.error(f"{form} needs a stream, but {name.name} is a table" if relation else reason)
        reader.pop()
        has_alias = reader.take("AS") or (reader.next.name and not reader.sees("JOIN", *_JOIN_WORDS))
        return _Source(name, reader.pop() if has_alias else name, relation)

    def _within(self, tokens: Tokens, start: int, at: int, earlier: list[tuple[str, int]]) -> Tokens:
        """`earlier` has the time of each stream joined so far, and how far it may follow the first stream's time."""
        join = max((index for index in range(start, at) if tokens[index].word == "JOIN"), default=0)
        if not join:
            raise self._reader.error("WITHIN must follow the stream after JOIN", tokens[at])
        left = self._source(self._reader.over(tokens[start:join]), "WITHIN")
        right = self._source(self._reader.over(tokens[join + 1 : at]), "WITHIN")
        reader = self._reader.over(tokens[at + 1 :])
        spans = reader.group() if reader.sees("(") else reader
        before = after = _span(spans)
        if spans is not reader:
            spans.expect(",")
            after = _span(spans)
            spans.end(")")
        kind = tokens[join - 1 - (tokens[join - 1].word == "OUTER")].word
        if reader.take("GRACE PERIOD"):
            _span(reader)
        elif self._dialect == "ksqldb" and kind in ("LEFT", "RIGHT", "FULL"):
            reason = "without GRACE PERIOD, ksqlDB also writes rows before their matches arrive; add one after WITHIN"
            raise reader.error(reason, tokens[at])
        if earlier and find(tokens[start:at], "RIGHT JOIN", "RIGHT OUTER", "FULL") < at - start:
            raise reader.error(
                "a second WITHIN needs inner or left joins; move the first join into a separate stream", tokens[at]
            )
        reader.expect("ON")
        end = find(reader.rest, "JOIN", ",", *CLAUSES)
        while end and reader.rest[end - 1].word in _JOIN_WORDS:
            end -= 1
        condition = reader.rest[:end]
        if not condition:
            raise reader.unexpected("a condition")
        template = "ON ({0})" if find(condition, "OR") < end else "ON {0}"
        template += " AND {1} BETWEEN {2} - {3} AND {2} + {4}"
        time, first = (f"{source.alias.text}.{source.time}" for source in (right, left))
        reach = after.microseconds + max((later for _, later in earlier), default=0)
        parts = [time, first, before.sql, after.sql]
        if earlier:  # a joined row has the time of its latest record. The planner needs a bound by one column, too
            template += " AND {1} BETWEEN {5} - {3} AND {5} + {6}"
            parts[1] = f"greatest({', '.join([first, *(other for other, _ in earlier)])})"
            parts += [first, f"to_microseconds({reach})"]
        earlier.append((time, reach))
        return tokens[:at] + _make(tokens[at], template, condition, *parts) + reader.rest[end:]

    def _window(self, tokens: Tokens, start: int, alone: bool) -> Tokens:
        reader = self._reader.over(tokens[start:])
        joins = self._reader.over(reader.until(*CLAUSES))
        source = self._source(joins, "WINDOW")
        place = reader.next
        if not reader.take("WINDOW"):
            raise reader.error("WINDOW must come before WHERE and GROUP BY")
        kind = reader.expect("TUMBLING", "HOPPING", "SESSION")
        spans = _window_spans(reader.group(), kind)
        if joins.rest and (
            kind == "SESSION" or find(joins.rest, "RIGHT JOIN", "RIGHT OUTER", "FULL") < len(joins.rest)
        ):
            raise reader.error("this WINDOW cannot follow this join; move the join into a separate stream", place)
        where = reader.until("GROUP BY")
        if not reader.take("GROUP BY") or not (groups := reader.until(*CLAUSES)):
            every = "1" if self._dialect == "ksqldb" else "ALL"
            raise reader.error(f"WINDOW needs GROUP BY; write GROUP BY {every} for one row per window", place)

        head = tokens[: start - 1]
        name: Tokens = (source.name,)
        select = find(head, "SELECT")
        items = [[token.word for token in item] for item in separate(head[select + 1 :])]
        if not items[-1]:
            head = head[:-1]  # a comma may end the list
        for bound in _BOUNDS.values():
            if not any(_selects(item, bound.upper()) for item in items):
                head += (Token(f", {bound}", place.at, gap=""),)
        if kind == "SESSION":
            spans.insert(0, self._session_key(groups, source))
            if where:  # ksqlDB filters first, so a row that is left out does not extend a session
                if select or not alone:
                    raise reader.error("filter the stream in a CTE, and write session(s, ts, key, gap)", where[0])
                used = {token.name.lower() for token in flatten(tokens)} | {source.time}
                extra = "".join(f", {column.name}" for column in source.relation.pseudocolumns if column.name in used)
                template = "WITH _filtered AS (SELECT *{0} FROM {1} AS {2} {3}) {4}"
                head, name, where = _make(place, template, extra, name, (source.alias,), where, head), (), ()
        if [token.word for token in groups] != ["ALL"]:
            grouped = {item[-1].word for item in separate(groups) if len(item) == 1}
            groups += tuple(Token(f", {b}", place.at, gap="") for b in _BOUNDS.values() if b.upper() not in grouped)
        function = {"TUMBLING": "tumble", "HOPPING": "hop", "SESSION": "session"}[kind]
        parts = (name or "_filtered", source.time, _join(spans), (source.alias,))
        call = _make(place, f"FROM {function}({{0}}, {{1}}, {{2}}) AS {{3}}", *parts)
        return head + call + joins.rest + where + _make(place, "GROUP BY {0}", groups) + reader.rest

    def _session_key(self, groups: Tokens, source: _Source) -> Tokens:
        """GROUP BY as one expression over the columns of the stream."""

        def unqualified(tokens: Tokens) -> Tokens:
            words = ["", *(token.name.lower() or token.text for token in tokens), ""]
            alias = [i for i in range(len(tokens)) if words[i + 1 : i + 3] == [source.alias.name.lower(), "."]]
            gone = {i + step for i in alias if words[i] != "." for step in (0, 1)}
            return tuple(
                dataclasses.replace(token, inner=unqualified(token.inner), gap=" " if i - 1 in gone else token.gap)
                for i, token in enumerate(tokens)
                if i not in gone
            )

        keys = [key for key in separate(groups) if key and render(key) not in _BOUNDS.values()]
        if not keys or any(len(key) == 1 and (key[0].kind == "number" or key[0].word == "ALL") for key in keys):
            raise self._reader.error("WINDOW SESSION takes its key from GROUP BY; name the columns there", groups[0])
        return _make(groups[0], "({0})" if keys[1:] else "{0}", unqualified(_join(keys)))


def _selects(item: list[str], column: str) -> bool:
    """Whether an item of the select list is that column, or has its name."""
    item = item[2:] if item[1:2] == ["."] else item
    return item[-1:] == [column] and (len(item) == 1 or item[-2] == "AS") or item[:2] == [column, "AS"]


def _window_spans(reader: Reader, kind: str) -> list[Tokens]:
    """Reads what follows WINDOW and its kind, and returns the intervals that the window's function takes."""
    place = reader.next
    if kind != "SESSION":
        reader.expect("SIZE")
    spans = [_span(reader, least=1)]
    if kind == "HOPPING":
        reader.expect(",")
        reader.expect("ADVANCE BY")
        spans.insert(0, _span(reader, least=1))
    while reader.take(","):
        reader.expect("RETENTION", "GRACE PERIOD")  # the result keeps every window, so it satisfies any RETENTION
        _span(reader)
    reader.end("a comma or )")
    return [(Token(span.sql, place.at),) for span in spans]
