"""An incompatibility has the name that Confluent's registry gives it."""

import json

import ottla
import pytest


def record(name="R", **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in fields.items()]}


def enum(*symbols):
    return {"type": "enum", "name": "E", "symbols": symbols}


def fixed(size):
    return {"type": "fixed", "name": "F", "size": size}


def open_model(required=(), **properties):
    return {"type": "object", "properties": properties, "required": required}


def closed(required=(), **properties):
    return {**open_model(required, **properties), "additionalProperties": False}


def of(kind, **rules):
    return {"type": kind, **rules}


def proto(body, syntax=3, package="p"):
    return f'syntax = "proto{syntax}"; package {package}; message M {{ {body} }}'


TEXT = of("string")
# The old schema, the new one, and the names.
AVRO = [
    (record(), record(a="int"), "READER_FIELD_MISSING_DEFAULT_VALUE"),
    (record(a="long"), record(a="int"), "TYPE_MISMATCH"),
    (record("Old"), record("New"), "NAME_MISMATCH"),
    (fixed(1), fixed(2), "FIXED_SIZE_MISMATCH"),
    (enum("A", "B"), enum("A"), "MISSING_ENUM_SYMBOLS"),
    (["null", "int", "string"], ["null", "int"], "MISSING_UNION_BRANCH"),
]
JSON = [
    (TEXT, of("integer"), "TYPE_CHANGED"),
    (of("number"), of("integer"), "TYPE_NARROWED"),
    (of(["string", "boolean", "null"]), of(["string", "null"]), "SUM_TYPE_NARROWED"),
    (open_model(), open_model(a=TEXT), "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"),
    (open_model(), open_model(["a"], a=TEXT), "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"),
    (closed(), closed(["a"], a=TEXT), "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"),
    (closed(a=TEXT), closed(["a"], a=TEXT), "REQUIRED_ATTRIBUTE_ADDED"),
    (closed(a=TEXT), closed(), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"),
    (open_model(), closed(), "ADDITIONAL_PROPERTIES_REMOVED"),
    (open_model(), of("object", additionalProperties=TEXT), "ADDITIONAL_PROPERTIES_NARROWED"),
    ({"enum": ["a", "b"]}, {"enum": ["a"]}, "ENUM_ARRAY_NARROWED"),
    ({"enum": ["a", "b"]}, {"enum": ["a", "c"]}, "ENUM_ARRAY_CHANGED"),
    (TEXT, of("string", maxLength=3), "MAX_LENGTH_ADDED"),
    (of("string", maxLength=4), of("string", maxLength=3), "MAX_LENGTH_DECREASED"),
    (of("string", pattern="a"), of("string", pattern="b"), "PATTERN_CHANGED"),
    (of("number", minimum=1), of("number", minimum=2), "MINIMUM_INCREASED"),
    (of("number", maximum=1), of("number", exclusiveMaximum=1), "EXCLUSIVE_MAXIMUM_ADDED"),
    (of("integer", multipleOf=2), of("integer", multipleOf=4), "MULTIPLE_OF_EXPANDED"),
    (of("array"), of("array", uniqueItems=True), "UNIQUE_ITEMS_ADDED"),
    (of("array"), of("array", items=[TEXT]), "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"),
    (of("array", items=[TEXT]), of("array", items=[TEXT], additionalItems=False), "ADDITIONAL_ITEMS_REMOVED"),
]
PROTOBUF = [
    (proto(""), proto("", package="q"), "PACKAGE_CHANGED"),
    (proto("message A {}"), proto(""), "MESSAGE_REMOVED"),
    (proto("int32 a = 1;"), proto("string a = 1;"), "FIELD_SCALAR_KIND_CHANGED"),
    (proto("map<string, int32> a = 1;"), proto("map<string, string> a = 1;"), "FIELD_SCALAR_KIND_CHANGED"),
    (proto("int32 a = 1;"), proto("M a = 1;"), "FIELD_KIND_CHANGED"),
    (proto("message A {} M a = 1;"), proto("message A {} A a = 1;"), "FIELD_NAMED_TYPE_CHANGED"),
    (proto("optional int32 a = 1;"), proto("repeated int32 a = 1;"), "FIELD_NUMERIC_LABEL_CHANGED"),
    (proto("", 2), proto("required int32 a = 1;", 2), "REQUIRED_FIELD_ADDED"),
    (proto("required int32 a = 1;", 2), proto("", 2), "REQUIRED_FIELD_REMOVED"),
    (proto("oneof o { int32 a = 1; int32 b = 2; }"), proto("oneof o { int32 a = 1; }"), "ONEOF_FIELD_REMOVED"),
    (
        proto("int32 a = 1; int32 b = 2;"),
        proto("oneof o { int32 a = 1; int32 b = 2; }"),
        "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
    ),
    (
        proto("oneof o { int32 a = 1; } int32 b = 2;"),
        proto("oneof o { int32 a = 1; int32 b = 2; }"),
        "FIELD_MOVED_TO_EXISTING_ONEOF",
    ),
]
CASES = [
    pytest.param(*(ottla.Schema(write(each), kind) for each in (old, new)), name, id=f"{kind}-{name}")
    for kind, write, cases in [("AVRO", json.dumps, AVRO), ("JSON", json.dumps, JSON), ("PROTOBUF", str, PROTOBUF)]
    for old, new, name in cases
] + [(ottla.Schema('"string"'), ottla.Schema(json.dumps(TEXT), "JSON"), "DIFFERENT_SCHEMA_TYPE")]


@pytest.fixture(scope="module")
def cluster():
    with ottla.Cluster() as cluster:
        yield cluster


@pytest.mark.parametrize(("old", "new", "error_type"), CASES)
def test_a_check_and_a_refusal_name_the_incompatibility(cluster, old, new, error_type):
    subject = cluster.subject(f"subject-{len(cluster.subjects())}")
    subject.register(old)
    assert {message.rpartition(" ")[2] for message in subject.check(new)} == {f"({error_type})"}
    with pytest.raises(ottla.RegistryError, match=rf"\({error_type}\)"):
        subject.register(new)
