"""Random Avro schemas, later versions of them, and their values, for comparisons with other libraries."""

import base64
import copy
import datetime
import decimal
import io
import json
import random
import struct
import uuid

import fastavro
from driver import schema

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
LOGICAL = {
    "date": "int",
    "time-millis": "int",
    "time-micros": "long",
    "timestamp-millis": "long",
    "timestamp-micros": "long",
    "local-timestamp-millis": "long",
    "local-timestamp-micros": "long",
    "uuid": "string",
    "decimal": "bytes",
}
PROMOTED = {"int": "long", "long": "double", "float": "double", "string": "bytes"}
TEXTS = ["", "a", "NaN", "abcd", 'q"\\/\n\t\x1f\x7f', "größe € \U0001f600", "long " * 30]
# Java fails on a property that is null, or an integer of more than 64 bits.
PROPERTIES = [[None], True, 7, -(2**60), 1.5, 100.0, 1e7, 1e-4, -2.5e-30, [1, {"b": 1, "a": 2.0}], *TEXTS]


def avro(text, **references):
    return schema("AVRO", text, references)


def loads(text):
    return json.loads(text, parse_float=decimal.Decimal)


def write(definition, datum):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, definition, datum)
    return out.getvalue()


def read(definition, payload, reader=None):
    return fastavro.schemaless_reader(io.BytesIO(payload), definition, reader)


def kind_of(node):
    return "union" if isinstance(node, list) else node if isinstance(node, str) else node["type"]


def full_name(node, space):
    name, space = (node, space) if isinstance(node, str) else (node["name"], node.get("namespace", space))
    return name if "." in name or not space else f"{space}.{name}"


def looks(node):
    """The kinds of JSON values that a type may have (cluster/schema/data_type.h)."""
    kind, logical = kind_of(node), node.get("logicalType") if isinstance(node, dict) else None
    if logical == "decimal" or (kind in ("int", "long") and not logical):
        return ["number"]
    if kind in ("int", "long", "float", "double"):
        return ["number", "string"]
    return [{"record": "map", "bytes": "string", "fixed": "string", "enum": "string"}.get(kind, kind)]


class Case:
    """A schema in `root`. The seed decides everything."""

    def __init__(self, seed, logical=True):
        self.random, self.logical = random.Random(seed), logical
        self.named = {}  # the complete definitions, by full name
        self.count = 0
        self.root = "bytes"
        while kind_of(self.root) == "bytes":  # its payload has no length, which only Confluent's serializers know
            self.root = self.record("", 0, []) if self.chance(0.8) else self.type("", 0, [])

    def chance(self, probability):
        return self.random.random() < probability

    def fresh(self, prefix):
        self.count += 1
        return f"{prefix}{self.count}"

    def decorated(self, node, doc=True):
        for key in (["doc"] if doc else []) + ["zone", "connect.name", "Alpha"]:
            if self.chance(0.15):
                node[key] = self.random.choice(TEXTS if key == "doc" else PROPERTIES)
        return dict(self.random.sample(list(node.items()), len(node)))

    def definition(self, kind, space):
        node = {"type": kind, "name": self.fresh(self.random.choice(["T", "T", "T", "x.y.T"]))}
        if self.chance(0.4):
            node["namespace"] = self.random.choice(["shop", "x.y", space or "shop"])
        if self.chance(0.15):
            node["aliases"] = [self.fresh("Z"), self.fresh("other.A"), self.fresh("shop.A")]
        return node, full_name(node, space)

    def record(self, space, depth, around):
        node, name = self.definition("record", space)
        count = self.random.randint(0 if depth else 1, 5)
        node["fields"] = [self.field(name.rpartition(".")[0], depth + 1, [*around, name]) for _ in range(count)]
        return self.named.setdefault(name, self.decorated(node))

    def field(self, space, depth, around):
        field = {"name": self.fresh("f"), "type": self.type(space, depth, around)}
        if self.chance(0.4):
            field["default"] = self.default(field["type"], space)
        if self.chance(0.1):
            field["order"] = self.random.choice(["ascending", "descending", "ignore"])
        if self.chance(0.1):
            field["aliases"] = [self.fresh("z"), self.fresh("a")]
        return self.decorated(field)

    def type(self, space, depth, around, in_union=False):
        """`around` names the open records. They recur only where a value can end."""
        kinds = ["primitive"] * 5 + ["enum", "fixed", "name"] + ["logical"] * 2 * self.logical
        if depth < 4:
            kinds += ["record", "array", "map"] + ([] if in_union else ["union", "union", "recursion"])
        kind = self.random.choice(kinds)
        names = [name for name in (around if kind == "recursion" else self.named) if "." in name or not space]
        if kind in ("name", "recursion") and names:
            name = self.random.choice(names)
            if name.rpartition(".")[0] == space and self.chance(0.5):
                name = name.rpartition(".")[2]
            return name if kind == "name" else self.random.choice([["null", name], {"type": "array", "items": name}])
        if kind == "record":
            return self.record(space, depth, around)
        if kind in ("array", "map"):
            member = "items" if kind == "array" else "values"
            return self.decorated({"type": kind, member: self.type(space, depth + 1, around)}, doc=False)
        if kind == "union":
            branches = {"null": "null"} if self.chance(0.5) else {}
            for _ in range(self.random.randint(1, 3)):
                known = dict(self.named)
                branch = self.type(space, depth + 1, around, in_union=True)
                if branches.setdefault(self.branch_name(branch, space), branch) is not branch:
                    self.named = known
            return list(branches.values())
        if kind == "enum":
            node, name = self.definition(kind, space)
            node["symbols"] = self.random.sample(["A", "B", "C", "_d", "e9"], self.random.randint(1, 4))
            if self.chance(0.3):
                node["default"] = self.random.choice(node["symbols"])
            return self.named.setdefault(name, self.decorated(node))
        if kind == "fixed":
            node, name = self.definition(kind, space)
            node["size"] = self.random.randint(1, 9)
            if self.logical and self.chance(0.4):
                node |= {"logicalType": "decimal", "precision": 2 * node["size"], "scale": self.random.randint(0, 2)}
            return self.named.setdefault(name, self.decorated(node))
        if kind == "logical":
            logical = self.random.choice(list(LOGICAL))
            digits = {"precision": self.random.randint(4, 50), "scale": self.random.randint(0, 4)}
            node = {"type": LOGICAL[logical], "logicalType": logical, **(digits if logical == "decimal" else {})}
            return self.decorated(node, doc=False)
        primitive = self.random.choice(PRIMITIVES)
        return primitive if self.chance(0.8) else self.decorated({"type": primitive}, doc=False)

    def branch_name(self, node, space):
        return kind_of(node) if kind_of(node) in [*PRIMITIVES, "array", "map"] else full_name(node, space)

    def resolved(self, node, space):
        """The definition of a type, and the namespace inside it."""
        if isinstance(node, list) or kind_of(node) in [*PRIMITIVES, "array", "map"]:
            return node, space
        name = full_name(node, space)
        return self.named.get(name), name.rpartition(".")[0]

    def default(self, node, space):
        node, space = self.resolved(node, space)
        kind = kind_of(node)
        if kind == "union":
            return self.default(node[0], space)
        if kind == "record":
            return {field["name"]: self.default(field["type"], space) for field in reversed(node["fields"])}
        if kind == "array":
            may_recur = isinstance(node["items"], str) and node["items"] not in PRIMITIVES
            return [] if may_recur else [self.default(node["items"], space) for _ in range(self.random.randint(0, 2))]
        if kind == "map":
            return {key: self.default(node["values"], space) for key in "ka"[: self.random.randint(0, 2)]}
        if kind == "enum":
            return self.random.choice(node["symbols"])
        if kind == "fixed":
            return "\xff" * (node["size"] - 1) + "\xfe"
        choices = {
            "null": [None],
            "boolean": [True, False],
            "int": [0, -5],
            "long": [3, 2**40],
            "bytes": ["", "\0\xe9"],
        }
        return self.random.choice(choices.get(kind, TEXTS if kind == "string" else [0.5, -2.0, 1e10]))

    def value(self, node=None, space="", depth=0):
        """The same value twice: as fastavro takes it, and as `loads` reads it from plain JSON."""
        node, space = self.resolved(self.root if node is None else node, space)
        kind, pick = kind_of(node), self.random
        if kind == "union":
            branch = node[0] if depth > 6 else pick.choice(node)
            name, (datum, plain) = self.branch_name(branch, space), self.value(branch, space, depth)
            kinds = [look for each in node for look in looks(self.resolved(each, space)[0])]
            return (name, datum), {name: plain} if len(set(kinds)) < len(kinds) and name != "null" else plain
        if kind in ("record", "array", "map"):
            if kind == "record":
                types = {field["name"]: field["type"] for field in node["fields"]}
            else:
                keys = pick.sample(TEXTS, pick.randint(0, 3 if depth < 5 else 0))
                types = dict.fromkeys(keys, node.get("items", node.get("values")))
            pairs = {key: self.value(each, space, depth + 1) for key, each in types.items()}
            both = [{key: pair[side] for key, pair in pairs.items()} for side in (0, 1)]
            return [list(side.values()) for side in both] if kind == "array" else both
        if isinstance(node, dict) and "logicalType" in node:
            return self.logical_value(node)
        if kind in ("bytes", "fixed"):
            datum = pick.randbytes(node["size"] if kind == "fixed" else pick.randint(0, 70))
            return datum, base64.b64encode(datum).decode()
        if kind in ("float", "double"):
            if self.chance(0.1):
                return pick.choice([(float("inf"), "Infinity"), (float("-inf"), "-Infinity")])
            # Five digits survive in a float.
            datum = (
                struct.unpack("d", pick.randbytes(7) + b"\x41")[0]
                if kind == "double"
                else pick.randint(-9999, 9999) / 10
            )
            return datum, decimal.Decimal(repr(datum))
        if kind in ("int", "long"):
            bound = 2 ** pick.choice([6, 13, 31, 63 if kind == "long" else 20])
            datum = pick.choice([-bound, bound - 1, pick.randrange(-bound, bound)])
        else:
            datum = pick.choice(
                node["symbols"] if kind == "enum" else {"null": [None], "string": TEXTS}.get(kind, [True, False])
            )
        return datum, datum

    def logical_value(self, node):
        logical, pick = node["logicalType"], self.random
        if logical == "uuid":
            datum = uuid.UUID(int=pick.getrandbits(128))
            return datum, str(datum)
        if logical == "decimal":
            bound = 10 ** pick.randint(1, node["precision"])
            datum = decimal.Decimal(f"{pick.randrange(1 - bound, bound)}e-{node['scale']}")
            return datum, datum
        millis = logical.endswith("millis")
        micros = pick.choice([0, pick.randrange(0, 10**6, 1000 if millis else 1)])
        datum = datetime.datetime(2, 1, 1) + datetime.timedelta(seconds=pick.randrange(3 * 10**11), microseconds=micros)
        text = datum.isoformat(timespec="seconds" if not micros else "milliseconds" if millis else "microseconds")
        if logical == "date":
            return datum.date(), text[:10]
        if logical.startswith("time-"):
            return datum.time(), text[11:]
        if logical.startswith("local-"):
            return datum, text
        return datum.replace(tzinfo=datetime.UTC), text + "Z"

    def evolved(self):
        """The schema after a few edits, which may be incompatible or even invalid."""
        holder = [copy.deepcopy(self.root)]
        for _ in range(self.random.randint(1, 3)):
            parent, key = self.random.choice(list(places(holder, 0)))
            parent[key] = self.edited(parent[key])
            if isinstance(parent, dict) and key == "type" and kind_of(parent[key]) != "record":
                parent.pop("default", None)
        return holder[0]

    def edited(self, node):
        kind, pick = kind_of(node), self.random
        if self.chance(0.1):
            return ["null", node] if kind != "union" else pick.choice(node)
        if isinstance(node, dict) and "name" in node and self.chance(0.25):
            aliases = {"aliases": [node["name"]]} if self.chance(0.6) else {}
            return node | pick.choice([{"name": node["name"] + "x", **aliases}, {"namespace": "moved"}])
        if kind in ("record", "enum", "union"):
            parts = node if kind == "union" else node["fields" if kind == "record" else "symbols"]
            edit = pick.choice(["add", "add", "remove", "shuffle", "rename"])
            if edit == "add" and kind == "record":
                added = pick.choice([*PRIMITIVES, ["null", "long"], {"type": "map", "values": ["int", "null"]}])
                default = {"default": self.default(added, "")} if self.chance(0.8) else {}
                parts.insert(pick.randint(0, len(parts)), {"name": self.fresh("n"), "type": added, **default})
            elif edit == "add":
                parts.insert(0, self.fresh("S") if kind == "enum" else pick.choice(PRIMITIVES))
            elif edit == "remove" and len(parts) > 1:
                parts.remove(pick.choice(parts))
            elif edit == "rename" and kind == "record" and parts:
                field = pick.choice(parts)
                field |= {"name": self.fresh("r"), "aliases": [field["name"]] if self.chance(0.7) else []}
            else:
                pick.shuffle(parts)
            return node
        if kind == "fixed":
            return node | {"size": node["size"] + 1}
        if kind in PRIMITIVES:
            return PROMOTED[kind] if kind in PROMOTED and self.chance(0.7) else pick.choice(PRIMITIVES)
        return node


def places(parent, key):
    """Where the types of a schema are: pairs of a container and a key."""
    yield parent, key
    node = parent[key]
    if isinstance(node, list):
        for index in range(len(node)):
            yield from places(node, index)
    elif isinstance(node, dict):
        for field in node.get("fields", []):
            yield from places(field, "type")
        for member in {"items", "values"} & set(node):
            yield from places(node, member)
