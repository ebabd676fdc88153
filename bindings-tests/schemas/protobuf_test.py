"""Protobuf schemas and records: texts, imports, compatibility, evolution and bounds."""

import base64
import itertools
import json
import subprocess
import sys

import pytest
from driver import Refused, schema
from google.protobuf import descriptor_pb2
from protobuf_cases import in_base64, protoc

P2, P3 = 'syntax = "proto2"; ', 'syntax = "proto3"; '


def proto(text, **references):
    """A reference `a` is imported as a.proto."""
    whole = text if text.startswith("syntax") else P3 + text
    return schema("PROTOBUF", whole, {f"{name}.proto": each for name, each in references.items()})


def message(fields):
    """A message M, in proto2 if the fields begin with a 2."""
    return proto(f"{P2}message M {{ {fields[1:]} }}" if fields.startswith("2") else f"message M {{ {fields} }}")


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


# --- Texts


def test_the_canonical_text_has_no_comments_and_one_layout(driver):
    text = """package shop; // ours
        message Order { enum State { NEW = 0; } oneof paid { string card = 3; } int64 id = 1 [deprecated=true];
        /* by name */ map<string,State> states = 2; }"""
    assert driver.parse(proto(text))["canonical"] == (
        'syntax = "proto3";\npackage shop;\n\nmessage Order {\n  int64 id = 1 [deprecated = true];\n'
        "  map<string, State> states = 2;\n\n  oneof paid {\n    string card = 3;\n  }\n\n"
        "  enum State {\n    NEW = 0;\n  }\n}\n"
    )


def test_a_descriptor_is_printed_with_its_maps_and_optional_fields(driver, tmp_path):
    files = protoc(tmp_path, P3 + "message M { map<string, M> all = 1; optional int32 n = 2; }")
    printed = driver.parse(schema("PROTOBUF", in_base64(files[-1])))["canonical"]
    assert printed == 'syntax = "proto3";\n\nmessage M {\n  map<string, .M> all = 1;\n  optional int32 n = 2;\n}\n'


def test_a_map_that_is_written_as_its_entry_means_the_same(driver):
    entry = "message AllEntry { option map_entry = true; string key = 1; int32 value = 2; } repeated AllEntry all = 1;"
    assert driver.parse(message(entry))["meaning"] == driver.parse(message("map<string, int32> all = 1;"))["meaning"]


def test_a_normalized_text_is_canonical(driver):
    fields = '2 optional float a = 1 [json_name = "A", default = 1e10, deprecated = true];'
    normalized = driver.parse(message(fields))["normalized"]
    assert driver.parse(proto(normalized))["canonical"] == normalized


def test_schemas_that_differ_have_different_meanings(driver):
    user = 'import "a.proto"; message M { A a = 1; }'
    schemas = [
        *map(message, ["int32 a = 1;", "int32 b = 1;", "int32 a = 2;", "optional int32 a = 1;", "sint32 a = 1;"]),
        message("int32 a = 1 [deprecated = true];"),
        proto("message A {} message B {}"),
        proto("message B {} message A {}"),
        proto(user, a=proto("message A {}")),
        proto(user, a=proto("message A { int32 n = 1; }")),
    ]
    assert len({driver.parse(each)["meaning"] for each in schemas}) == len(schemas)


@pytest.mark.parametrize(
    "text, reason",
    [
        ("", "empty"),
        (P3 + "message M {\n int32 a = ; }", "line 2, column 12"),
        (P3 + "message M { Other a = 1; }", 'M.a: "Other" is not defined'),
        (P3 + "message M { int32 a = 1; int32 b = 1; }", "M.b: Field number 1"),
        (P3 + 'import "/etc/passwd";', "expects a reference with this name"),
        (P3 + 'import "default";', "imports itself"),
        (P3 + "option (mine) = 1;", r"\(mine\) is unknown: import the file"),
        (P3 + "option java_package = 1;", "expects a value of the type string"),
        ('edition = "2023"; message M {}', "editions are not supported"),
        ("AAAA", "neither a .proto file nor a FileDescriptorProto"),
    ],
)
def test_an_invalid_schema_is_refused_with_the_reason(driver, text, reason):
    with pytest.raises(Refused, match=reason):
        driver.parse(schema("PROTOBUF", text))


@pytest.mark.parametrize(
    "fields",
    [
        "2 optional int32 a_b = 1; optional int32 aB = 2;",
        'int32 a = 1 [json_name = "x"]; int32 b = 2 [json_name = "x"];',
        "2 enum E { E_A = 0; A = 1; }",
        "2 extensions 5; extend M { optional M a = 5 [unverified_lazy = true]; }",
        "message option {} optional option map_entry = 1;",
    ],
)
def test_every_libprotobuf_accepts_what_only_later_ones_refuse(driver, fields):
    parsed = driver.parse(message(fields))
    assert "deprecated_legacy" not in parsed["normalized"]
    assert driver.parse(schema("PROTOBUF", parsed["serialized"]))["meaning"] == parsed["meaning"]


@pytest.mark.parametrize(
    "text, reason",
    [
        (P3 + "message M { int32 a = 19000; }", "reserved for Protobuf"),
        (P3 + "message M { int32 a_b = 1; int32 ab = 2; }", "M.ab conflicts with the field a_b"),
        (P3 + 'message M { int32 a = 1 [json_name = "\\0"]; }', "null character"),
        (P2 + "message M { optional group G = 1 { option map_entry = true; } }", "map"),
        (P3 + "enum E { A = 0; B = 0; }", "allow_alias"),
        (P3 + "option features.field_presence = EXPLICIT;", "has no field features"),
        (P3 + "option (mine) = -inf;", "expects -1e999"),
        (P2 + "message M { optional double a = 1 [default = 99999999999999999999]; }", "out of range"),
        ('package google.protobuf; import "google/type/date.proto"; message FileOptions {}', "without imports"),
        ("message M {\n optional int32 a = ; }", "line 2, column 21"),
    ],
)
def test_every_libprotobuf_refuses_the_same(driver, text, reason):
    with pytest.raises(Refused, match=reason):
        driver.parse(schema("PROTOBUF", text))


def test_a_descriptor_cannot_bring_in_the_features_of_editions(driver):
    parsed = driver.parse(message("int32 a = 1;"))
    file = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(parsed["serialized"]))
    file.edition = descriptor_pb2.EDITION_2023
    file.options.features.field_presence = descriptor_pb2.FeatureSet.LEGACY_REQUIRED
    assert driver.parse(schema("PROTOBUF", in_base64(file)))["meaning"] == parsed["meaning"]


# --- Imports


@pytest.mark.parametrize(
    "name", "any api duration empty field_mask source_context struct timestamp type wrappers".split()
)
def test_a_built_in_file_has_what_protocs_has(driver, tmp_path, name):
    path = f"google/protobuf/{name}.proto"
    file = protoc(tmp_path, f'{P3}import "{path}";')[-2]
    for each in file.message_type:  # later versions have added this field
        for field in [field for field in each.field if field.name == "edition"]:
            each.field.remove(field)
    fields = " ".join(f"google.protobuf.{each.name} f{at} = {at + 1};" for at, each in enumerate(file.message_type))
    text = f'{P3}import "{path}"; message M {{ {fields} }}'
    built_in, given = proto(text), schema("PROTOBUF", text, {path: schema("PROTOBUF", in_base64(file))})
    assert driver.parse(built_in)["meaning"] == driver.parse(given)["meaning"]
    assert driver.check(built_in, given) == driver.check(given, built_in) == []
    payload = b"\0" + b"".join(varint((at + 1) << 3 | 2) + b"\0" for at in range(len(file.message_type)))
    assert driver.decode(built_in, payload) == driver.decode(given, payload)


def test_googles_types_and_confluents_options_need_no_reference(driver):
    text = """package io.confluent.shop; import "google/type/money.proto"; import "confluent/meta.proto";
        import "confluent/type/decimal.proto";
        message M { google.type.Money price = 1 [(.confluent.field_meta) = { tags: ["PII"] doc: "net" }];
        .confluent.type.Decimal rate = 2; }"""
    parsed = driver.parse(proto(text))
    assert driver.parse(schema("PROTOBUF", parsed["serialized"]))["meaning"] == parsed["meaning"]
    assert driver.encode(proto(text), '{"price": {"units": 3}}') == b"\0\x0a\x02\x10\x03"


def test_references_bring_their_own_references(driver):
    base = proto("message Base { int32 n = 1; }")
    left = proto('import "base.proto"; message Left { Base base = 1; }', base=base)
    right = proto('import public "base.proto";', base=base)
    top = proto('import "l.proto"; import "r.proto"; message M { Left left = 1; Base base = 2; }', l=left, r=right)
    value = {"left": {"base": {"n": 1}}, "base": {"n": 2}}
    assert json.loads(driver.decode(top, driver.encode(top, json.dumps(value)))) == value


def test_the_package_shares_no_protobuf_with_its_process():
    script = """if True:
        import ctypes, ottla
        from google.protobuf import timestamp_pb2
        assert timestamp_pb2.Timestamp(seconds=1).SerializeToString() == b"\\x08\\x01"
        assert not hasattr(ctypes.CDLL(None), "_ZN6google8protobuf14DescriptorPool14generated_poolEv")"""
    subprocess.run([sys.executable, "-c", script], check=True)


# --- Compatibility


@pytest.mark.parametrize(
    "writer, reader",
    [
        ("int32 a = 1;", "int32 a = 1; string b = 2;"),
        ("int32 a = 1; string b = 2;", "int32 renamed = 1;"),
        ("int32 a = 1;", "uint64 a = 1;"),
        ("int32 a = 1;", "enum E { X = 0; } E a = 1;"),
        ("sint32 a = 1; fixed32 b = 2; string c = 3;", "sint64 a = 1; sfixed32 b = 2; bytes c = 3;"),
        ("enum E { X = 0; Y = 1; } E a = 1;", "enum E { X = 0; Z = 2; } E a = 1;"),
        ("int32 a = 1;", "optional int32 a = 1;"),
        ("optional string a = 1;", "repeated string a = 1;"),
        ("int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }"),
        ("oneof o { int32 a = 1; }", "oneof o { int32 a = 1; int32 b = 2; }"),
        ("map<string, int32> a = 1;", "map<string, int64> renamed = 1;"),
        ("map<string, int32> a = 1;", ""),
        ("M next = 1;", "M next = 1; message New {}"),
        ("2 required string a = 1;", "2 optional string a = 1;"),
    ],
)
def test_a_compatible_change_passes(driver, writer, reader):
    assert driver.check(message(reader), message(writer)) == []


@pytest.mark.parametrize(
    "writer, reader, words",
    [
        ("int32 a = 1;", "string a = 1;", ["M.a", "string for the reader and int32", "a new number"]),
        ("int32 a = 1;", "sint32 a = 1;", ["M.a", "a new number"]),
        ("float a = 1;", "double a = 1;", ["M.a", "a new number"]),
        ("map<string, int32> a = 1;", "map<string, string> a = 1;", ["M.a", "map<string, string>"]),
        ("message A {} M a = 1;", "message A {} A a = 1;", ["M.a", "M.A for the reader"]),
        ("message A { int32 n = 1; }", "message A { bytes n = 1; }", ["M.A.n"]),
        ("message A {}", "", ["M.A", "declare it"]),
        ("optional int32 a = 1;", "repeated int32 a = 1;", ["M.a", "keep the label"]),
        ("2", "2 required int32 a = 1;", ["M.a", "make a new field optional"]),
        ("2 required int32 a = 1;", "2", ["M.a", "keep required fields"]),
        ("2 optional string a = 1;", "2 required string a = 1;", ["M.a", "keep the label"]),
        ("oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; }", ["M.b", "keep it in that oneof"]),
        ("int32 a = 1; int32 b = 2;", "oneof o { int32 a = 1; int32 b = 2; }", ["M.a and M.b", "only one"]),
        ("oneof o { int32 a = 1; } int32 b = 2;", "oneof o { int32 a = 1; int32 b = 2; }", ["M.b", "a new oneof"]),
    ],
)
def test_an_incompatible_change_names_the_field_and_the_cure(driver, writer, reader, words):
    [reason] = driver.check(message(reader), message(writer))
    assert [word for word in words if word not in reason] == []


def test_another_package_is_incompatible(driver):
    [reason] = driver.check(proto("package a; message M {}"), proto("package b; message M {}"))
    assert "keep the package" in reason


def test_a_change_in_a_reference_counts(driver):
    user = 'import "a.proto"; message M { A a = 1; }'
    old, new = (proto(user, a=proto(f"message A {{ {kind} n = 1; }}")) for kind in ["int32", "string"])
    [reason] = driver.check(new, old)
    assert "A.n" in reason


# --- Records


def test_indexes_name_the_message(driver):
    file = proto("package p; message A {} message B { map<int32, int32> m = 1; message C { int32 n = 1; } }")
    assert driver.encode(file, "{}") == b"\0"
    assert driver.encode(file, '{"n": 1}', "p.B.C") == b"\x04\x02\x02\x08\x01"
    assert driver.validate(file, b"\x02\x00") == "p.A"
    assert driver.validate(file, b"\x04\x02\x00\x08\x01") == "p.B.C"  # counted without the map's entry
    for payload in [b"", b"\x01", b"\x02\x04", b"\x04\x00\x00", b"\xfe\xff\xff\xff\x0f\x02"]:
        with pytest.raises(Refused, match="message indexes"):
            driver.validate(file, payload)
    with pytest.raises(Refused, match="the record is a p.B; expects a p.A"):
        driver.decode(file, b"\x02\x02")
    with pytest.raises(Refused, match="no message B; expects a full name such as p.A"):
        driver.encode(file, "{}", "B")


@pytest.mark.parametrize("order", list(itertools.permutations(range(4))))
def test_printing_keeps_the_index_of_a_message_among_maps_and_groups(driver, order):
    parts = [
        ("message N {}", 1),
        ("map<int32, int32> m = 1;", 1),
        ("oneof o { group A = 2 {} group B = 3 {} }", 2),
        ("extend M { optional group C = 9 {} }", 1),
    ]
    written = message("2 extensions 9; " + " ".join(parts[at][0] for at in order))
    index = sum(parts[at][1] for at in order[: order.index(0)])
    for each in [written, proto(driver.parse(written)["normalized"])]:
        assert driver.encode(each, "{}", "M.N") == bytes([4, 0, 2 * index])


def test_an_old_record_is_read_by_the_numbers_of_its_fields(driver):
    writer = message("int32 a = 1; string gone = 2; string one = 3; int32 state = 4;")
    reader = message("int64 b = 1; repeated string all = 3; enum E { X = 0; } E state = 4; bool new = 5; M next = 6;")
    payload = driver.encode(writer, '{"a": -1, "gone": "x", "one": "y", "state": 9}')
    expected = {"b": -1, "all": ["y"], "state": "9", "new": False, "next": None}
    assert json.loads(driver.decode(reader, payload, writer)) == expected


@pytest.mark.parametrize(
    "writer, value, reader, reason",
    [
        ("int64 a = 1;", 2**40, "int32 a = 1;", "cannot hold"),
        ("int32 a = 1;", -1, "uint64 a = 1;", "cannot hold"),
        ("int32 a = 1;", 2, "bool a = 1;", "cannot hold"),
        ("int32 a = 1;", 2, "sint32 a = 1;", "cannot be read as"),
        ("bytes a = 1;", "/w==", "string a = 1;", "not UTF-8"),
        ("repeated int32 a = 1;", [1, 2], "int32 a = 1;", "several values"),
        ("repeated string a = 1;", ["x", "y"], "string a = 1;", "several values"),
    ],
)
def test_a_value_that_the_reader_cannot_hold_is_an_error(driver, writer, value, reader, reason):
    payload = driver.encode(message(writer), json.dumps({"a": value}))
    with pytest.raises(Refused, match=f"M.a .*{reason}"):
        driver.decode(message(reader), payload, message(writer))


@pytest.mark.parametrize(
    "fields, value, reason",
    [
        ("int32 a = 1;", {"b": 1}, "M has no field b"),
        ("int32 a = 1;", {"a": 2**31}, "M.a is 2147483648; expects an integer in the range of int32"),
        ("int32 a = 1;", {"a": 1.5}, "M.a is 1.5"),
        ("int32 a = 1;", {"a": None}, "M.a is null"),
        ("float a = 1;", {"a": 1e300}, "range of a float"),
        ("double a = 1;", {"a": 2**53 + 1}, "a double holds exactly"),
        ("bytes a = 1;", {"a": "?"}, "base64"),
        ("enum E { X = 0; } E a = 1;", {"a": "Y"}, "a value of M.E, such as X"),
        ("map<int32, int32> a = 1;", {"a": {"01": 1}}, 'M.a is "01"'),
        ("int32 a_b = 1;", {"a_b": 1, "aB": 2}, "given twice"),
        ("oneof o { int32 a = 1; int32 b = 2; }", {"a": 1, "b": 2}, "in one oneof"),
        ("2 required int32 a = 1;", {}, "M.a is required"),
    ],
)
def test_an_encoder_drops_and_rounds_nothing(driver, fields, value, reason):
    with pytest.raises(Refused, match=reason):
        driver.encode(message(fields), json.dumps(value))


@pytest.mark.parametrize(
    "fields, data, reason",
    [
        ("int32 a = 1;", b"\x10\x01", "no field with the number 2"),
        ("int32 a = 1;", b"\x0a\x00", "M.a has a value that is not of the type int32"),
        ("int32 a = 1;", b"\x08\x01\x00", "not a field tag"),
        ("string a = 1;", b"\x0a\x01\xff", "M.a is not UTF-8"),
        ("repeated fixed32 a = 1;", b"\x0a\x03abc", "M.a ends inside a value"),
        ("2 required int32 a = 1;", b"", "M.a is required"),
        ("2 enum E { X = 0; } optional E a = 1;", b"\x08\x01", "expects a value of M.E"),
    ],
)
def test_validation_names_what_is_wrong(driver, fields, data, reason):
    with pytest.raises(Refused, match=reason):
        driver.validate(message(fields), b"\0" + data)


def test_a_record_that_is_cut_inside_a_field_is_refused(driver):
    file = message("M inner = 1; double d = 2; repeated sint64 n = 3; map<string, bool> m = 4;")
    payload = driver.encode(file, '{"inner": {"d": 0.5, "n": [-1, 300], "m": {"k": true}}}')
    assert payload.hex() == "000a1511000000000000e03f1a0301d80422050a016b1001"
    for size in range(2, len(payload)):
        for read in [driver.validate, driver.decode]:
            with pytest.raises(Refused):
                read(file, payload[:size])


TIMED = proto('import "google/protobuf/timestamp.proto"; message M { google.protobuf.Timestamp at = 1; }')


def timed(seconds, nanos=0):
    data = b"\x08" + varint(seconds % 2**64) + (b"\x10" + varint(nanos) if nanos else b"")
    return b"\0\x0a" + varint(len(data)) + data


@pytest.mark.parametrize(
    "text, payload",
    [
        ("0001-01-01T00:00:00Z", timed(-62135596800)),
        ("0001-01-01T00:00:00.000000007Z", timed(-62135596800, 7)),
        ("1969-12-31T23:59:59.000000007Z", timed(-1, 7)),
        ("9999-12-31T23:59:59.999999999Z", timed(253402300799, 999999999)),
    ],
)
def test_a_timestamp_has_the_years_1_to_9999(driver, text, payload):
    assert json.loads(driver.decode(TIMED, payload)) == {"at": text}
    assert driver.encode(TIMED, json.dumps({"at": text})) == payload


def test_a_timestamp_has_no_other_years(driver):
    for seconds in [-62135596801, 253402300800]:
        with pytest.raises(Refused, match="between the years 1 and 9999"):
            driver.decode(TIMED, timed(seconds))
    with pytest.raises(Refused, match="between the years 1 and 9999"):
        driver.encode(TIMED, '{"at": "0000-12-31T23:59:59Z"}')


# --- Bounds


def nested(tag, depth):
    data = b""
    for _ in range(depth):
        data = tag + varint(len(data)) + data
    return data


OPTION = P2 + 'import "google/protobuf/descriptor.proto"; message N { optional N n = 1; }'
OPTION += "extend google.protobuf.FileOptions { optional N n = 5000; }"
EXCESSIVE = {
    "messages": P3 + "message M {" * 20_000 + "}" * 20_000,
    "a few messages": P3 + "message M {" * 31 + "}" * 31,
    "groups": P2 + "message M {" + "optional group G = 1 {" * 20_000 + "}" * 20_001,
    "braces as defaults": P2 + "message M { optional E e = 1 [default = }];" * 10_000,
    "option value": OPTION + "option (n) = {" + "n {" * 100 + "}" * 101 + ";",
    "option name": OPTION + "option (n)" + ".n" * 100 + " = {};",
    "package": P3 + "package a" + ".a" * 100_000 + ";",
    "ranges": P3 + "message M { reserved 1" + "".join(f",{at}" for at in range(2, 50_000)) + "; }",
    "descriptor": base64.b64encode(b"\x22" + nested(b"\x1a", 5000)[1:]).decode(),
    "full names": P3 + f"package {'p' * 400}; message M {{" + "".join(f"M f{n} = {n};" for n in range(1, 2000)) + "}",
}


@pytest.mark.parametrize("name", EXCESSIVE)
def test_an_excessive_schema_is_refused(driver, name):
    with pytest.raises(Refused, match='too deeply|too long|too many|too large|expects "]"'):
        driver.parse(schema("PROTOBUF", EXCESSIVE[name]))


@pytest.mark.parametrize("field, reason", [("optional M a = 1;", "a is declared twice"), ("optional;", "type name")])
def test_many_optional_fields_of_one_name_are_refused_at_once(driver, field, reason):
    """libprotobuf's parser would take minutes."""
    with pytest.raises(Refused, match=reason):
        driver.parse(message(field * 25_000))


def test_a_descriptor_with_a_deep_option_is_refused(driver):
    file = descriptor_pb2.FileDescriptorProto.FromString(
        base64.b64decode(driver.parse(schema("PROTOBUF", OPTION))["serialized"])
    )
    value = nested(b"\x0a", 5000)
    file.options.MergeFromString(varint(5000 << 3 | 2) + varint(len(value)) + value)
    with pytest.raises(Refused, match="too deeply"):
        driver.parse(schema("PROTOBUF", in_base64(file)))


def test_a_long_chain_of_messages_is_no_nesting(driver):
    file = proto("".join(f"message M{at} {{ M{(at + 1) % 5000} next = 1; }}" for at in range(5000)))
    assert driver.check(file, file) == []


def test_a_deep_record_is_refused(driver):
    file = message("M next = 1;")
    assert driver.decode(file, b"\0" + nested(b"\x0a", 199)).count("{") == 200
    for data in [nested(b"\x0a", 200), nested(b"\x0a", 5000), b"\x13" * 100_000]:
        for read in [driver.validate, driver.decode]:
            with pytest.raises(Refused, match="too deeply"):
                read(file, b"\0" + data)


def test_a_small_record_does_not_become_a_huge_value(driver):
    file = message("repeated M all = 1;" + "".join(f"bool f{at} = {at};" for at in range(2, 2000)))
    with pytest.raises(Refused, match="too often"):
        driver.decode(file, b"\0" + b"\x0a\x00" * 10_000)
