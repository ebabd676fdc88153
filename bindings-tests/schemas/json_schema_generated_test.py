"""Generated JSON Schemas and values, with Python's jsonschema as the oracle.

Names, numbers and strings come from small sets, so that values often fit, and rules often overlap.
"""

import collections
import copy
import json
import random

import jsonschema
import pytest
from driver import Refused, case_factor, schema

pytestmark = pytest.mark.thorough

DRAFTS = {
    4: "http://json-schema.org/draft-04/schema#",
    6: "http://json-schema.org/draft-06/schema#",
    7: "http://json-schema.org/draft-07/schema#",
    2019: "https://json-schema.org/draft/2019-09/schema",
    2020: "https://json-schema.org/draft/2020-12/schema",
}
TYPES = ["object", "array", "string", "number", "integer", "boolean", "null"]
NAMES = ["a", "b", "ab", "x1"]
NUMBERS = [-1, 0, 1, 2, 3, 4, 6, 0.5, 1.5, -0.25]
STRINGS = ["", "a", "b", "ab", "x1", "é😀", "abc"]
PATTERNS = ["^a", "b$", "^x[0-9]", "^.$", "a|1", "^b+"]
COMBINATIONS = ["allOf", "anyOf", "oneOf", "not", "if", "$ref"]
KEYWORDS = {
    "object": [
        *["properties"] * 3,
        *["required", "additionalProperties"] * 2,
        *["patternProperties", "minProperties", "maxProperties", "propertyNames", "dependencies"],
        *["unevaluatedProperties", "union"],
    ],
    "array": ["items", "items", "tuple", "minItems", "maxItems", "uniqueItems", "contains", "unevaluatedItems"],
    "string": ["minLength", "maxLength", "pattern", "enum"],
    "number": ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "const"],
}
KEYWORDS["integer"] = KEYWORDS["number"]
# Draft 2019-09 has the last two as well, but the oracle does not follow it in them.
SINCE = {
    "const": 6,
    "contains": 6,
    "propertyNames": 6,
    "if": 7,
    "unevaluatedItems": 2020,
    "unevaluatedProperties": 2020,
}


class Generator(random.Random):
    def begin(self, draft):
        self.draft = draft
        self.kinds = self.choices(["object", "object", "array", "string", "number", "integer"], k=4)

    def value(self, depth=0):
        kind = self.kinds[depth] if self.random() < 0.7 else self.choice(TYPES)
        if kind == "object":
            return {name: self.value(depth + 1) for name in self.sample(NAMES, self.randrange(4 - depth))}
        if kind == "array":
            return [self.value(depth + 1) for _ in range(self.randrange(4 - depth))]
        return self.choice({"string": STRINGS, "boolean": [True, False], "null": [None]}.get(kind, NUMBERS))

    def document(self):
        """`depth` is that of the value. A $ref leads only from a part of the value to a whole, so none is a loop."""
        self.parts = []
        return {"$schema": DRAFTS[self.draft], **self.rules(0, 3), "definitions": {"d": self.rules(1, 2, False)}}

    def schema(self, depth, size, may_refer=True):
        if self.draft > 4 and self.random() < 0.15:
            return self.random() < 0.5
        return self.rules(depth, size, may_refer)

    def rules(self, depth, size, may_refer=True):
        made = {}
        self.parts.append((made, depth, may_refer))
        for _ in range(self.randint(1, size + 1)):
            self.add_rule(made, depth, size, may_refer)
        return made

    def add_rule(self, made, depth, size, may_refer):
        kind = self.kinds[min(depth, 3)]
        keyword = self.choice(
            self.choice([["type"], COMBINATIONS, *[KEYWORDS[kind]] * 3]) if size else ["type", "enum"]
        )
        if self.draft < SINCE.get(keyword, 4):
            return

        def same():
            return self.schema(depth, size - 1, may_refer)

        def part():
            return self.schema(depth + 1, size - 1)

        def names():
            return self.sample(NAMES, self.randint(1, 2))

        if keyword == "type":
            made[keyword] = kind if self.random() < 0.6 else self.sample(TYPES, self.randint(1, 4))
        elif keyword == "$ref":
            if depth > 0 and may_refer:
                made[keyword] = self.choice(["#", "#/definitions/d"])
        elif keyword in ("allOf", "anyOf", "oneOf"):
            made[keyword] = [same() for _ in range(self.randint(1, 3))]
        elif keyword == "union":
            branches = made[self.choice(["anyOf", "oneOf"])] = []
            for _ in range(self.randint(2, 3)):
                branch = self.rules(depth, size - 1, may_refer)
                tag = {"enum": [self.value(min(depth + 1, 3)) for _ in range(self.randint(1, 3))]}
                branch.update(required=["a"], properties={**branch.get("properties", {}), "a": tag})
                branches.append(branch)
        elif keyword == "not":
            made[keyword] = same()
        elif keyword == "if":
            made.update({name: same() for name in ["if", *self.sample(["then", "else"], self.randint(1, 2))]})
        elif keyword == "const":
            made[keyword] = self.value(min(depth, 3))
        elif keyword == "enum":
            made[keyword] = [self.value(min(depth, 3)) for _ in range(self.randint(1, 4))]
        elif keyword == "properties":
            made.setdefault(keyword, {}).update({name: part() for name in names()})
        elif keyword == "patternProperties":
            made.setdefault(keyword, {})[self.choice(PATTERNS)] = part()
        elif keyword == "required":
            made[keyword] = names()
        elif keyword == "dependencies":
            name, needed = self.choice([("dependentRequired", names()), ("dependentSchemas", same())])
            made[keyword if self.draft < 2019 else name] = {self.choice(NAMES): needed}
        elif keyword == "propertyNames":
            made[keyword] = self.choice([{"maxLength": 1}, {"pattern": self.choice(PATTERNS)}, {"enum": names()}])
        elif keyword in ("additionalProperties", "unevaluatedProperties", "unevaluatedItems"):
            made[keyword] = False if self.random() < 0.5 else part()
        elif keyword == "items":
            made[keyword] = self.rules(depth + 1, size - 1)
        elif keyword == "tuple":
            prefix, rest = ("prefixItems", "items") if self.draft == 2020 else ("items", "additionalItems")
            made[prefix] = [part() for _ in range(self.randint(1, 2))]
            if self.random() < 0.5:
                made[rest] = part()
        elif keyword == "contains":
            made[keyword] = part()
            made.update({name: self.randrange(3) for name in ("minContains", "maxContains") if self.random() < 0.3})
        elif keyword == "uniqueItems":
            made[keyword] = self.random() < 0.8
        elif keyword == "pattern":
            made[keyword] = self.choice(PATTERNS)
        elif keyword == "multipleOf":
            made[keyword] = self.choice([0.25, 0.5, 1, 2, 3, 6])
        elif keyword.startswith("exclusive") and self.draft == 4:
            made.update({keyword: True, keyword[len("exclusive") :].lower(): self.choice(NUMBERS)})
        else:
            made[keyword] = self.choice(NUMBERS) if keyword.endswith("imum") else self.randrange(4)

    def change(self):
        """Changes the last document in place."""
        made, depth, may_refer = self.choice(self.parts[: self.choice([1, len(self.parts), len(self.parts)])])
        if made and self.random() < 0.5:
            del made[self.choice(list(made))]
        else:
            self.add_rule(made, depth, 2, may_refer)

    def pair(self):
        document = self.document()
        self.parts[0] = (document, 0, True)
        kept = {name: document[name] for name in ("$schema", "definitions")}
        before = copy.deepcopy(document)
        while {**document, **kept} == before:
            for _ in range(self.randint(1, 3)):
                self.change()
        return before, {**document, **kept}


def oracle(document):
    return jsonschema.validators.validator_for(document)(document).is_valid


def generators(draft, count):
    for seed in range(count * case_factor()):
        generator = Generator(f"{draft} {seed}")
        generator.begin(draft)
        yield generator


@pytest.mark.parametrize("draft", DRAFTS)
def test_validation_agrees_with_the_oracle(driver, draft):
    counts = collections.Counter()
    for generator in generators(draft, 80):
        document = generator.document()
        described, is_valid = schema("JSON", document), oracle(document)
        for _ in range(10):
            value = generator.value()
            problem = None
            try:
                driver.validate(described, json.dumps(value).encode())
            except Refused as refused:
                problem = str(refused)
                assert problem.startswith("$"), json.dumps(document)
            assert (problem is None) == is_valid(value), json.dumps([document, value, problem])
            counts[problem is None] += 1
    print(f"{counts[True]} valid, {counts[False]} invalid")
    assert min(counts[True], counts[False]) > sum(counts.values()) / 5


@pytest.mark.parametrize("draft", DRAFTS)
def test_a_compatible_reader_accepts_all_that_the_writer_accepts(driver, draft):
    counts = collections.Counter()
    for generator in generators(draft, 60):
        pair = generator.pair()
        values = [generator.value() for _ in range(40)]
        accepted = [{at for at, is_valid in enumerate(map(oracle(each), values)) if is_valid} for each in pair]
        for reader, writer in [(0, 1), (1, 0)]:
            messages = driver.check(schema("JSON", pair[reader]), schema("JSON", pair[writer]))
            lost = [values[at] for at in accepted[writer] - accepted[reader]]
            assert messages or not lost, json.dumps({"reader": pair[reader], "writer": pair[writer], "value": lost[0]})
            assert all(message.startswith("$") and "; " in message for message in messages), messages
            counts["compatible" if not messages else "refuted" if lost else "neither"] += 1
        assert driver.check(schema("JSON", pair[0]), schema("JSON", pair[0])) == []
    print(dict(counts))
    assert counts["compatible"] > sum(counts.values()) / 3 and counts["refuted"] > sum(counts.values()) / 20
