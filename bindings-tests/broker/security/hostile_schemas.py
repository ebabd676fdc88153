"""Small inputs that are expensive for a schema registry, and for the validation of records.

A request is (method, path, JSON body). Send those of a list in their order. A node may refuse any of them. All subjects
begin with `name`, and the user needs WRITE, DESCRIBE and ALTER_CONFIGS on the topics with that prefix.
"""

import json
import struct

VALIDATING_TOPIC = {"ottla.schema.validation.payload": "true"}


def _body(schema, base=None):
    kind, text = (
        ("PROTOBUF", schema) if isinstance(schema, str) else ("JSON", json.dumps(schema, separators=(",", ":")))
    )
    references = [{"name": "base", "subject": base, "version": 1}] if base else []
    return {"schemaType": kind, "schema": text, "references": references}


def _register(subject, schema, base=None):
    return "POST", f"/subjects/{subject}/versions", _body(schema, base)


def _level(subject, level):
    return "PUT", f"/config/{subject}", {"compatibility": level}


def _versions(name, schemas, absent, base=None):
    first = [_register(f"{name}-base", base)] if base else []
    versions = [_register(name, each, base and f"{name}-base") for each in schemas]
    return [*first, _level(name, "NONE"), *versions], ("POST", f"/subjects/{name}", _body(absent))


# The next four return (requests that prepare, a request to repeat). Their default sizes just fit a job of a node with a
# memory budget of 256 MiB, which refuses larger ones at once.


def json_references(name, versions=100, properties=10_000):
    """Tiny versions that refer to a large schema, and a lookup that parses them all. 20,000 properties are 500 KB."""
    base = {"properties": {f"{at:x}": {"type": "string"} for at in range(properties)}}
    return _versions(name, [{"$ref": "base", "title": str(at)} for at in range(versions)], {"title": "absent"}, base)


def protobuf_imports(name, versions=100, fields=3000):
    """The same with Protobuf's imports."""
    base = "message B {" + "".join(f"optional B f{at} = {at};" for at in range(1, fields + 1)) + "}"
    schemas = [f'import "base"; message M{at} {{ optional B b = 1; }}' for at in range(versions)]
    return _versions(name, schemas, "message Absent {}", base)


def json_patterns(name, versions=100, patterns=5):
    """The same with short patterns that compile to large programs."""
    rules = [{"pattern": rf"\p{{L}}{{60}}{at}"} for at in range(patterns)]
    return _versions(name, [{"allOf": rules, "title": str(at)} for at in range(versions)], {"title": "absent"})


def _doubling(keyword, levels, last):
    """A value is checked against `last` 2 ** levels times."""
    links = {str(at): {keyword: [{"$ref": f"#/$defs/{at + 1}"}] * 2} for at in range(levels)}
    return {"$defs": {**links, str(levels): last}, "$ref": "#/$defs/0"}


def slow_compatibility(name, versions=500):
    """A check that takes all the steps of a comparison, for each version."""
    writers = [_register(name, {"const": -at}) for at in range(versions)]
    check = "POST", f"/compatibility/subjects/{name}/versions", _body(_doubling("anyOf", 40, {"minimum": 1}))
    return [_level(name, "NONE"), *writers, _level(name, "BACKWARD_TRANSITIVE")], check


def slow_validation(topic):
    """Registers the schema of a topic with the settings VALIDATING_TOPIC. The response has the "id"."""
    return _register(f"{topic}-value", _doubling("allOf", 15, {"minimum": 0, "multipleOf": 7}))


def slow_values(schema_id, count=20_000):
    """Valid values for one batch, which should be compressed. Each has 2 KB, and takes milliseconds."""
    return [struct.pack(">bi", 0, schema_id) + b"7e60".ljust(2000)] * count
