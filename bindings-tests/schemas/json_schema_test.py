"""JSON Schema: texts, references, messages, typed values and bounds."""

import json
import re

import pytest
from driver import Refused, schema

INTEGER, NUMBER, STRING, NULL = ({"type": name} for name in ("integer", "number", "string", "null"))
DRAFT_7 = {"$schema": "http://json-schema.org/draft-07/schema#"}
DRAFT_2020 = {"$schema": "https://json-schema.org/draft/2020-12/schema"}


def of(document, references=None):
    return schema("JSON", document, references)


def closed(**properties):
    return {"type": "object", "properties": properties, "additionalProperties": False}


def ref(name):
    return {"$ref": f"#/$defs/{name}"}


def problem(driver, described, text):
    try:
        driver.validate(described, text.encode())
    except Refused as refused:
        return str(refused)
    return None


def variant(kind, **properties):
    properties = {"kind": {"const": kind, **STRING}, **properties}
    return {"type": "object", "properties": properties, "required": list(properties)}


def union(**variants):
    """A discriminated union, as Pydantic writes it."""
    return {"$defs": variants, "oneOf": [ref(name) for name in variants]}


# As Pydantic writes a model that refers to itself.
ORDER = {
    "$defs": {
        "Size": {"enum": ["S", "L"], "title": "Size", **STRING},
        "Order": {
            "properties": {
                "id": INTEGER,
                "at": {"format": "date-time", **STRING},
                "size": {**ref("Size"), "default": "S"},
                "day": {"anyOf": [{"format": "date", **STRING}, NULL], "default": None},
                "price": {"anyOf": [NUMBER, STRING], "default": 0},
                "weights": {"additionalProperties": NUMBER, "type": "object", "default": {}},
                "pair": {"prefixItems": [INTEGER, STRING], "minItems": 2, "maxItems": 2, "type": "array"},
                "parts": {"items": ref("Order"), "type": "array", "default": []},
            },
            "required": ["id", "at"],
            "title": "Order",
            "type": "object",
        },
    },
    **ref("Order"),
}
AT = '"at":"2026-01-31T23:59:00Z"'


def test_the_canonical_text_keeps_order_and_digits_and_the_normalized_one_is_sorted(driver):
    texts = driver.parse(of('{ "type": "number",\n "enum": [1.50, 1], "title": "\\u00e9" }'))
    assert texts["canonical"] == '{"type":"number","enum":[1.50,1],"title":"é"}'
    assert texts["normalized"] == '{"enum":[1.50,1],"title":"é","type":"number"}'
    assert driver.parse(of(texts["normalized"]))["meaning"] == texts["meaning"]


def test_the_meaning_includes_the_references(driver):
    meanings = {driver.parse(of({"$ref": "a"}, {"a": of(each)}))["meaning"] for each in (INTEGER, STRING)}
    assert len(meanings) == 2


@pytest.mark.parametrize(
    ("document", "message"),
    [
        ("{", "the schema is not valid JSON"),
        ("7", "#: is 7; expects a schema"),
        (closed(a={"type": "int"}), '#/properties/a/type: is "int"; expects "object"'),
        ({"required": True}, "#/required: is true; expects an array"),
        ({"minLength": -1}, "#/minLength: is -1; expects a non-negative integer"),
        ({"multipleOf": 0}, "#/multipleOf: is 0; expects a number above 0"),
        ({**DRAFT_2020, "items": [STRING]}, "has prefixItems for tuples"),
        (ref("a"), 'cannot be resolved; expects "$defs" in #'),
        ({"$ref": "http://127.0.0.1:1/a#/b"}, 'add a reference with the name "http://127.0.0.1:1/a"'),
        ({"$ref": "file:///etc/passwd"}, "nothing is fetched"),
        ({"anyOf": [STRING, {"$ref": "#"}]}, "leads into a loop of $ref"),
        pytest.param('{"not":' * 20_000 + "{}" + "}" * 20_000, "nested too deeply", id="deep"),
        pytest.param('{"allOf":[' + "{}," * 150_000 + "{}]}", "the schema is too large", id="wide"),
    ],
)
def test_an_invalid_schema_is_refused_with_its_place(driver, document, message):
    with pytest.raises(Refused, match=re.escape(message)):
        driver.parse(of(document))


@pytest.mark.parametrize(
    ("name", "address"),
    [
        ("common.json", "common.json#/$defs/id"),
        ("common.json", "https://example.com/s/common.json#id"),
        ("https://example.com/common.json", "../common.json#/%24defs/id"),
    ],
)
def test_a_reference_is_found_by_its_name_or_its_url(driver, name, address):
    common = of({"$defs": {"id": {"$anchor": "id", "allOf": [{"$ref": "n"}]}}}, {"n": of(INTEGER)})
    described = of({"$id": "https://example.com/s/order.json", **closed(id={"$ref": address})}, {name: common})
    assert problem(driver, described, '{"id":1}') is None
    assert problem(driver, described, '{"id":"1"}') == '$.id: is "1"; expects an integer'


def test_a_dynamic_reference_leads_to_the_outermost_anchor(driver):
    tree = of({**DRAFT_2020, "$dynamicAnchor": "node", "properties": {"next": {"$dynamicRef": "#node"}}})
    strict = {**DRAFT_2020, "$dynamicAnchor": "node", "$ref": "tree", "unevaluatedProperties": False}
    assert problem(driver, tree, '{"next":{"a":1}}') is None
    assert problem(driver, of(strict, {"tree": tree}), '{"next":{"a":1}}').startswith("$.next.a: is not allowed")


@pytest.mark.parametrize(
    ("document", "text", "expected"),
    [
        (ORDER, f'{{"id":1,{AT},"parts":[{{"id":2}}]}}', "$.parts[0].at: is missing; the schema requires it"),
        (ORDER, f'{{"id":1,{AT},"size":"M"}}', '$.size: is "M"; expects one of "S", "L"'),
        (ORDER, f'{{"id":1,{AT},"pair":[1,2]}}', "$.pair[1]: is 2; expects a string"),
        ({**DRAFT_7, "prefixItems": [STRING]}, "[1]", None),
        ({"maximum": 2**64}, str(2**64 + 1), f"$: is {2**64 + 1}; expects at most {2**64}"),
        ({"multipleOf": 0.01}, "19.99", None),
        (INTEGER, "1.0e2", None),
        ({"uniqueItems": True}, '[{"a":1,"b":2},{"b":2.0,"a":1}]', "expects unique items"),
        ({"pattern": "^a$"}, '"a\\n"', 'expects a match of the pattern "^a$"'),
        ({"pattern": r"^(?<x>\u00e9)\s[^]\ud83d\ude00$"}, '"é\\u00a0\\n😀"', None),
        ({"pattern": r"^\p{Letter}{1,90}$"}, '"' + "ë" * 90 + '"', None),
        ({"pattern": "^.{1,1000}$"}, '"' + "é" * 1000 + '"', None),
        ({}, "1 2", "expected end of input"),
    ],
)
def test_validation_names_the_place_and_the_rule(driver, document, text, expected):
    found = problem(driver, of(document), text)
    assert found is None if expected is None else found.endswith(expected)


def test_the_record_name_is_the_title(driver):
    assert driver.validate(of(ORDER), f'{{"id":1,{AT}}}'.encode()) == "Order"


def test_a_pattern_that_cannot_be_run_prevents_only_validation(driver):
    described = of(closed(a={"pattern": "^(?!x)", **STRING}))
    why = driver.parse(described)["why_not_validating"]
    assert 'the pattern "^(?!x)" cannot be run' in why
    assert problem(driver, described, "{}") == why
    assert driver.check(of(closed(a={"pattern": "^(?!x)"}, b=STRING)), described) == []
    assert driver.encode(described, '{"a": "b"}') == b'{"a":"b"}'
    with pytest.raises(Refused, match="expects a string"):
        driver.encode(described, '{"a": 1}')


@pytest.mark.parametrize(
    ("narrow", "wide", "message"),
    [
        (closed(a=STRING), closed(a=STRING, b=STRING), "$.b: the writer allows this property, and the reader's closed"),
        ({"properties": {"a": STRING}}, {}, "$.a: the reader declares this property, and the writer's open content"),
        ({**closed(a=STRING), "required": ["a"]}, closed(a=STRING), "$.a: the reader requires this property"),
        (closed(a=INTEGER), closed(a=NUMBER), "$.a: the writer allows a number with a fraction"),
        (closed(a=STRING), closed(a={"anyOf": [STRING, NULL]}), "$.a: the writer allows null"),
        (closed(), {"type": "object"}, "$.*: the writer allows properties that it does not name"),
        ({"enum": ["a"]}, {"enum": ["a", "b"]}, '$: the writer allows "b", and the reader does not'),
        ({"items": {"maxLength": 3}}, {"items": {"maxLength": 4}}, "$[*]: the reader expects at most 3 characters"),
        ({**INTEGER, "exclusiveMinimum": 0.5}, {**INTEGER, "minimum": 0}, "$: the reader expects more than 0.5"),
        ({"multipleOf": 0.1}, {"multipleOf": 0.05}, "$: the reader expects a multiple of 0.1"),
        (closed(a=INTEGER, b={"$ref": "#"}), closed(a=NUMBER, b={"$ref": "#"}), "$.a: the writer allows a number"),
        (
            union(A=variant("a", x=INTEGER), B=variant("b")),
            union(A=variant("a", x=NUMBER), B=variant("b")),
            "$.x: the writer allows a number with a fraction",
        ),
        (
            union(A=variant("a"), B=variant("b")),
            union(A=variant("a"), C=variant("c"), B=variant("b")),
            "$: no branch of the reader's oneOf accepts everything that the writer allows",
        ),
    ],
)
def test_a_reader_may_be_wider_and_is_told_where_it_is_narrower(driver, narrow, wide, message):
    assert driver.check(of(wide), of(narrow)) == []
    messages = driver.check(of(narrow), of(wide))
    assert len(messages) == 1 and messages[0].startswith(message), messages


def test_annotations_and_the_place_of_a_definition_do_not_matter(driver):
    inline = of({"description": "a", **closed(a={"not": {"pattern": "a"}, "default": 1})})
    referring = of(closed(a={"$ref": "a.json"}), {"a.json": of({"title": "b", "not": {"pattern": "a"}})})
    assert driver.check(inline, referring) == driver.check(referring, inline) == []


def test_one_change_in_a_large_schema_is_judged(driver):
    def events(last):
        fields = {f"f{at}": {"anyOf": [STRING, NULL]} for at in range(20)}
        return of(union(**{f"E{at}": variant(str(at), **fields, n=last) for at in range(200)}))

    assert driver.check(events(NUMBER), events(INTEGER)) == []
    assert driver.check(events(INTEGER), events(NUMBER))[0].startswith("$.n: ")


def test_a_value_is_decoded_by_the_readers_type_with_its_defaults(driver):
    payload = b'{"at":"2026-02-01T00:59:00.25+01:00","id":1.0,"old":1,"price":1.10,"weights":{"a":2.5},"pair":[1,"a"]}'
    assert driver.decode(of(ORDER), payload) == (
        '{"id":1,"at":"2026-01-31T23:59:00.250000Z","size":"S","day":null,"price":1.10,"weights":{"a":2.5},'
        '"pair":[1,"a"],"parts":[]}'
    )
    nested = driver.decode(of(ORDER), f'{{"id":1,{AT},"parts":[{{"id":2,{AT},"day":"2026-01-31"}}]}}'.encode())
    assert [(part["size"], part["day"]) for part in json.loads(nested)["parts"]] == [("S", "2026-01-31")]


@pytest.mark.parametrize(
    "document",
    [
        union(A=variant("a", x=INTEGER), B=variant("b")),
        {**closed(kind=STRING), "additionalProperties": INTEGER},
        {**closed(kind=STRING), "patternProperties": {"x": INTEGER}},
        {**closed(kind=STRING), "additionalProperties": True, "anyOf": [closed(kind=STRING, x=INTEGER), closed()]},
        {"type": "object", "allOf": [{"properties": {"kind": STRING}}, {"properties": {"x": INTEGER}}]},
    ],
)
def test_decoding_keeps_every_member_that_the_schema_describes(driver, document):
    assert driver.decode(of(document), b'{"kind":"a","x":1}') == '{"kind":"a","x":1}'


@pytest.mark.parametrize(
    ("members", "message"),
    [
        (AT, "$.id: is missing"),
        (f'{AT},"id":{2**63}', "expects an integer that fits in 64 bits"),
        (f'{AT},"id":1,"weights":{{"a":{2**53 + 1}}}', "$.weights.a: is 9007199254740993; expects a number that"),
        ('"id":1,"at":"2026-01-31T23:59:00"', "expects a timestamp with a time zone"),
        ('"id":1,"at":"2026-01-31T23:59:00.0000001Z"', "would be rounded"),
    ],
)
def test_decoding_never_alters_a_value(driver, members, message):
    with pytest.raises(Refused, match=re.escape(message)):
        driver.decode(of(ORDER), f"{{{members}}}".encode())


def test_encoding_validates_and_keeps_the_value(driver):
    text = f'{{"price":1.10,"id":{2**70},{AT},"more":null}}'
    assert driver.encode(of(ORDER), text) == text.encode()
    with pytest.raises(Refused, match=re.escape("$.at: is missing")):
        driver.encode(of(ORDER), '{"id":1}')


def chain(count, link, last):
    definitions = {str(at): link(ref(at + 1)) for at in range(count)}
    return of({"$defs": {**definitions, str(count): last}, **ref(0)})


def test_references_that_multiply_cannot_take_much_time(driver):
    def doubling(last):
        return chain(60, lambda after: {"anyOf": [after, after]}, last)

    assert "too many steps" in problem(driver, doubling({"minimum": 1}), "0")
    assert driver.check(doubling({"minimum": 1}), doubling({"minimum": 0})) != []
    defaults = chain(60, lambda after: closed(a={**after, "default": {}}, b={**after, "default": {}}), {})
    with pytest.raises(Refused, match="has too many defaults"):
        driver.decode(defaults, b"{}")


def test_long_chains_of_references_cannot_exhaust_the_stack(driver):
    assert problem(driver, chain(10_000, lambda after: after, STRING), '"a"') is None
    assert "nested too deeply" in problem(driver, chain(5000, lambda after: {"not": after}, STRING), "1")
    reader, writer = (chain(3000, lambda after: closed(a=after), last) for last in (NUMBER, INTEGER))
    assert "too complex to compare" in driver.check(reader, writer)[0]
    assert driver.check(reader, reader) == []
    assert driver.decode(reader, b"{}") == '{"a":null}'


def test_a_recursive_schema_takes_the_deepest_value(driver):
    described = of(closed(a={"anyOf": [{"$ref": "#"}, NULL]}))
    text = '{"a":' * 200 + "null" + "}" * 200
    assert problem(driver, described, text) is None
    assert driver.decode(described, text.encode()) == text
    assert "nested too deeply" in problem(driver, described, f'{{"a":{text}}}')


@pytest.mark.parametrize("pattern", ["a.{900}c", "^.*a.{900}c", "^x|a.{900}c", "^.{0,900}a.{900}c"])
def test_a_pattern_that_is_at_many_places_at_once_cannot_take_much_time(driver, pattern):
    assert "too many steps" in problem(driver, of({"pattern": pattern}), '"' + "ab" * 50_000 + '"')


@pytest.mark.parametrize("pattern", ["^.{1,1000}$", r"^\w[\s\S+]{0,999}$"])
def test_a_pattern_that_bounds_a_length_is_cheap(driver, pattern):
    assert problem(driver, of({"items": {"pattern": pattern}}), json.dumps(["a" * 1000] * 100)) is None


def test_patterns_take_linear_time_and_bounded_memory(driver):
    assert "expects a match" in problem(driver, of({"pattern": "^(a+)+$"}), '"' + "a" * 100_000 + '!"')
    for patterns in ([f"a{at}" for at in range(5000)], ["a{0,1000}" * 80]):
        described = of({"allOf": [{"pattern": each} for each in patterns]})
        assert "too many or too large" in driver.parse(described)["why_not_validating"]
