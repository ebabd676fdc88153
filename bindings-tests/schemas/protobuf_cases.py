"""Random Protobuf files and messages, and what protoc and Python's protobuf make of them."""

import base64
import datetime
import itertools
import math
import struct
import subprocess

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.descriptor import FieldDescriptor as Field

INTEGERS = "int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64".split()
SCALARS = [*INTEGERS, "bool", "string", "bytes", "float", "double"]
WELL_KNOWN = ["Timestamp", "Duration", "Int64Value", "StringValue", "BoolValue", "Struct"]
DEFAULTS = {
    "bool": ["true", "false"],
    "string": ['""', r'"a\"b\n" "é"', r"'\x01\\'"],
    "bytes": [r'"\000\377\""', '"a"'],
    "float": ["1.5", "-inf", "nan", "1e10", "3"],
    "double": ["0.1", "inf", "-1e-300", "-0.0"],
}

# Every generated file imports this one.
SHARED = """
syntax = "proto2";
package shared;
import "google/protobuf/descriptor.proto";
enum Level { LOW = 0; HIGH = 5; }
message Note {
  optional string text = 1; repeated sint32 marks = 2; optional Note next = 3; optional Level level = 4;
  optional double weight = 5; optional bytes raw = 6; map<string, int32> counts = 7;
}
extend google.protobuf.FileOptions { optional Note file_note = 50000; }
extend google.protobuf.MessageOptions { optional Note note = 50000; repeated string tag = 50001; }
extend google.protobuf.FieldOptions { optional Note field_note = 50000; optional float ratio = 50001; }
extend google.protobuf.OneofOptions { optional sint64 rank = 50000; }
extend google.protobuf.EnumValueOptions { optional Level level = 50000; }
extend google.protobuf.MethodOptions { optional fixed64 cost = 50000; }
"""
NOTES = [
    "{}",
    '{ text: "a" "b" marks: [1, -2] marks: 0x10 }',
    r"{ next { level: HIGH next < weight: -1.5e3 > }; raw: '\377' }",
    '{ counts { key: "a" value: 1 }, counts: [{ key: "b" value: 2 }] weight: inf }',
]


class RandomFile:
    """`text` has all that a file can declare, in any order."""

    def __init__(self, random):
        self.random = random
        self.ids = itertools.count()
        self.is_proto3 = random.random() < 0.6
        self.package = random.choice(["", "shop", "com.shared.v1"])
        self.types = [f".google.protobuf.{name}" for name in WELL_KNOWN] + [".shared.Note"]
        self.extendable = []
        self.method_types = [".shared.Note"]
        parts = [f'import "google/protobuf/{name}.proto";' for name in ["timestamp", "duration", "wrappers", "struct"]]
        parts += [f'import {random.choice(["", "public"])} "shared.proto";']
        if self.package:
            parts.append(f"package {self.package};")
        parts += self.some('option java_package = "a.b";', "option optimize_for = CODE_SIZE;")
        parts += self.some(f"option (.shared.file_note) = {random.choice(NOTES)};")
        scope = "." + self.package if self.package else ""
        parts += [self.enum(scope) for _ in range(random.randrange(3))]
        parts += [self.message(scope, 0) for _ in range(random.randint(1, 3))]
        for name in self.extendable:
            parts += [f"extend {name} {{ {self.field(scope, 1000 + next(self.ids), 2, 'extension')} }}"]
        request, response = random.choices(self.method_types, k=2)
        parts += self.some(
            f"service S {{ rpc B (stream {request}) returns ({response}); "
            f"rpc A ({request}) returns (stream {response}) {{ option (.shared.cost) = 7; }} }}"
        )
        self.text = f'// A file.\nsyntax = "proto{2 + self.is_proto3}";\n' + self.shuffled(parts)

    def some(self, *choices):
        return [each for each in choices if self.random.random() < 0.2]

    def shuffled(self, parts):
        return self.random.choice(["\n", " /* and */ "]).join(self.random.sample(parts, len(parts)))

    def enum(self, scope):
        name = f"E{next(self.ids)}"
        self.types.append(f"{scope}.{name}")
        values = [
            f"{name}_V{at} = {number} {''.join(self.some('[(.shared.level) = HIGH]'))};"
            for at, number in enumerate([0, *self.random.sample([1, 2, -1, 2**31 - 1], 2)])
        ]
        values += self.some("reserved 10 to 20, -5;", 'reserved "OLD";', f"option allow_alias = true; {name}_X = 0;")
        return f"enum {name} {{ {' '.join(values)} }}"

    def message(self, scope, depth):
        name = f"M{next(self.ids)}"
        self.types.append(f"{scope}.{name}")
        self.method_types.append(f"{scope}.{name}")
        return f"message {name} {self.body(f'{scope}.{name}', depth)}"

    def body(self, name, depth):
        random = self.random
        numbers = iter(random.sample([*range(1, 20), 300, 2**29 - 1], 21))
        parts = [self.message(name, depth + 1) for _ in range(random.randrange(3 - min(depth, 2)))]
        parts += [self.enum(name) for _ in range(random.randrange(2))]
        parts += [self.field(name, next(numbers), depth, "field") for _ in range(random.randrange(8))]
        for _ in range(random.randrange(3)):
            members = [self.field(name, next(numbers), depth, "oneof") for _ in range(random.randint(1, 3))]
            members += self.some("option (.shared.rank) = -3;")
            parts.append(f"oneof o{next(self.ids)} {{ {self.shuffled(members)} }}")
        parts += self.some("reserved 50 to 60, 40;", 'reserved "b", "a";', "option deprecated = true;")
        parts += self.some('option (.shared.tag) = "z"; option (.shared.tag) = "a";')
        parts += self.some('option (.shared.note).next.text = "x"; option (.shared.note).level = LOW;')
        if not self.is_proto3 and random.random() < 0.3:
            parts.append("extensions 1000 to 9999;")
            self.extendable.append(name)
        return f"{{\n{self.shuffled(parts)}\n}}"

    def field(self, scope, number, depth, place):
        random = self.random
        name = f"the_field{next(self.ids)}"
        kind = random.choice(SCALARS if random.random() < 0.6 else self.types)
        labels = ["optional", "repeated", "" if self.is_proto3 else "optional"]
        if place == "field" and not self.is_proto3 and kind in SCALARS:
            labels.append("required")
        label = "" if place == "oneof" else random.choice(labels)
        options = self.some("deprecated = true", "(.shared.ratio) = 0.1")
        options += self.some(f"(.shared.field_note) = {random.choice(NOTES)}")
        if not self.is_proto3 and depth < 2 and random.random() < 0.1:
            group = f"G{next(self.ids)}"
            body = self.body(f"{scope}.{group}", 2)
            return f"{label.replace('required', 'optional')} group {group} = {number} {body}"
        if scope and kind.startswith(scope + ".") and random.random() < 0.7:
            kind = kind[len(scope) + 1 :]
        if place != "extension":
            options += self.some(f'json_name = "J{name}"')
        if place == "field" and random.random() < 0.2:
            label, kind = "", f"map<{random.choice([*INTEGERS, 'bool', 'string'])}, {kind}>"
        elif label == "repeated" and kind in [*INTEGERS, "bool", "float", "double"]:
            options += self.some(f"packed = {random.choice(['true', 'false'])}")
        elif label != "repeated" and kind in SCALARS and not self.is_proto3:
            options += self.some(f"default = {random.choice(DEFAULTS.get(kind, ['0', '0x7f', '017']))}")
        random.shuffle(options)
        return f"{label} {kind} {name} = {number}" + (f" [{', '.join(options)}];" if options else ";")


def protoc(folder, text, imports=None):
    """The descriptors of the file's imports and, last, its own. None if protoc refuses it."""
    for name, content in {"default": text, **(imports or {})}.items():
        (folder / name).write_text(content, encoding="utf-8")
    command = ["protoc", "-I.", "--include_imports", "--descriptor_set_out=out", "default"]
    if subprocess.run(command, cwd=folder, capture_output=True).returncode != 0:
        return None
    return list(descriptor_pb2.FileDescriptorSet.FromString((folder / "out").read_bytes()).file)


def pool_of(files):
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.Add(file)
    return pool


def in_base64(file):
    return base64.b64encode(file.SerializeToString()).decode()


def messages_of(parent, indexes=()):
    """The messages that a record can name, each with its indexes."""
    for at, each in enumerate(parent.nested_type if indexes else parent.message_type):
        if not each.options.map_entry:
            yield (*indexes, at), each
            yield from messages_of(each, (*indexes, at))


def prefix_of(indexes):
    return b"\0" if indexes == (0,) else bytes(2 * each for each in (len(indexes), *indexes))


def essence(file, pool):
    """A descriptor without the orders that mean nothing. `pool` has its custom options."""
    kind = message_factory.GetMessageClass(pool.FindMessageTypeByName("google.protobuf.FileDescriptorProto"))
    file = kind.FromString(file.SerializeToString())

    def sort(items, key):
        ordered = [type(each).FromString(each.SerializeToString()) for each in sorted(items, key=key)]
        del items[:]
        items.extend(ordered)

    def tidy(parent, is_file):
        fields = [*parent.extension, *([] if is_file else parent.field)]
        for field in fields:
            if not field.json_name.startswith("J"):
                field.ClearField("json_name")
            if field.HasField("oneof_index"):
                field.name += " in " + parent.oneof_decl[field.oneof_index].name
                field.ClearField("oneof_index")
        for enum in parent.enum_type:
            first = enum.value[0].name
            sort(enum.value, lambda value: (value.name != first, value.number))
            sort(enum.reserved_range, lambda each: each.start)
        nested = parent.message_type if is_file else parent.nested_type
        for each in nested:
            tidy(each, False)
        if not is_file:
            sort(parent.reserved_range, lambda each: each.start)
            parent.reserved_name.sort()
        for items in [nested, parent.enum_type, parent.extension]:
            sort(items, lambda each: each.name)
        for items in [] if is_file else [parent.field, parent.oneof_decl]:
            sort(items, lambda each: each.name)

    tidy(file, True)
    for at in file.public_dependency:
        file.dependency[at] += " public"
    file.ClearField("public_dependency")
    file.dependency.sort()
    return file


# --- Messages


def random_scalar(random, field):
    if field.enum_type:
        unnamed = [] if field.enum_type.is_closed else [77]
        return random.choice([value.number for value in field.enum_type.values] + unnamed)
    if field.cpp_type == Field.CPPTYPE_STRING:
        text = random.choice(["", "tea", 'é"\n\0𝄞', "x" * 200])
        return text if field.type == Field.TYPE_STRING else random.choice([text.encode(), random.randbytes(3)])
    if field.cpp_type in (Field.CPPTYPE_FLOAT, Field.CPPTYPE_DOUBLE):
        return random.choice([0.0, -0.0, math.inf, -math.inf, math.nan, 0.1, random.uniform(-1e30, 1e30)])
    if field.cpp_type == Field.CPPTYPE_BOOL:
        return random.random() < 0.5
    bits = 32 if field.cpp_type in (Field.CPPTYPE_INT32, Field.CPPTYPE_UINT32) else 64
    low = -(2 ** (bits - 1)) if field.cpp_type in (Field.CPPTYPE_INT32, Field.CPPTYPE_INT64) else 0
    return random.choice([0, 1, low, low + 2**bits - 1, low + random.getrandbits(bits)])


def fields_of(message):
    """Each field with its name in JSON, and a function that gets its value."""
    for field in message.DESCRIPTOR.fields:
        yield field, field.name, lambda: getattr(message, field.name)
    for field in message.DESCRIPTOR.file.pool.FindAllExtensions(message.DESCRIPTOR):
        yield field, f"[{field.full_name}]", lambda: message.Extensions[field]


def is_map(field):
    return field.message_type is not None and field.message_type.GetOptions().map_entry


def fill(random, message, depth=0):
    message.SetInParent()
    if message.DESCRIPTOR.full_name == "google.protobuf.Timestamp":
        message.seconds, message.nanos = random.randint(-(2**33), 2**33), random.choice([0, 999_999_999, 1000])
        return message
    for field, _, get in fields_of(message):
        if not field.is_required and random.random() > 0.7 - 0.2 * depth:
            continue
        for _ in range(random.randrange(4) if field.is_repeated else 1):
            if is_map(field):
                key, value = field.message_type.fields
                if value.message_type:
                    fill(random, get()[random_scalar(random, key)], depth + 1)
                else:
                    get()[random_scalar(random, key)] = random_scalar(random, value)
            elif field.message_type:
                fill(random, get().add() if field.is_repeated else get(), depth + 1)
            elif field.is_repeated:
                get().append(random_scalar(random, field))
            elif field.is_extension:
                message.Extensions[field] = random_scalar(random, field)
            else:
                setattr(message, field.name, random_scalar(random, field))
    return message


def plain_value(field, value):
    if field.message_type:
        if field.message_type.full_name == "google.protobuf.Timestamp":
            seconds, nanos = divmod(value.seconds * 10**9 + value.nanos, 10**9)
            time = datetime.datetime(1970, 1, 1) + datetime.timedelta(seconds=seconds)
            return time.isoformat() + (f".{nanos:09}Z" if nanos else "Z")
        if field.message_type.file.name == "google/protobuf/wrappers.proto":
            return plain_value(field.message_type.fields[0], value.value)
        return plain(value)
    if field.enum_type:
        return next((each.name for each in field.enum_type.values if each.number == value), str(value))
    if isinstance(value, float) and not math.isfinite(value):
        return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"
    return base64.b64encode(value).decode() if isinstance(value, bytes) else value


def plain(message):
    """The message in plain JSON, as cluster/schema/data_type.h has it."""
    found = {}
    for field, name, get in fields_of(message):
        if is_map(field):
            found[name] = {
                str(key).lower() if isinstance(key, bool) else str(key): plain_value(field.message_type.fields[1], each)
                for key, each in get().items()
            }
        elif field.is_repeated:
            found[name] = [plain_value(field, each) for each in get()]
        elif field.has_presence and not (message.HasExtension(field) if field.is_extension else message.HasField(name)):
            found[name] = None
        else:
            found[name] = plain_value(field, get())
    return found


def is_same(decoded, expected):
    """A float is written with the fewest digits that name it."""
    if isinstance(expected, dict):
        return decoded.keys() == expected.keys() and all(is_same(decoded[key], expected[key]) for key in expected)
    if isinstance(expected, list):
        return len(decoded) == len(expected) and all(map(is_same, decoded, expected))
    if isinstance(expected, float):
        return float(decoded) == expected or struct.unpack("f", struct.pack("f", decoded))[0] == expected
    return type(decoded) is type(expected) and decoded == expected
