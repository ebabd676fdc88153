"""Generated Protobuf schemas and records, against protoc and Python's protobuf. --count makes more."""

import base64
import json
import re
from random import Random

import pytest
from driver import Refused, case_factor, schema
from google.protobuf import descriptor_pb2, message_factory
from protobuf_cases import (
    SHARED,
    RandomFile,
    essence,
    fill,
    in_base64,
    is_same,
    messages_of,
    plain,
    pool_of,
    prefix_of,
    protoc,
)

pytestmark = pytest.mark.thorough

IMPORTS = {"shared.proto": SHARED}


def described(text):
    return schema("PROTOBUF", text, {"shared.proto": schema("PROTOBUF", SHARED)})


def places(file):
    """The indexes of the messages that are not groups, nor in one."""
    names = {indexes: each.name for indexes, each in messages_of(file)}
    return {
        indexes: name
        for indexes, name in names.items()
        if all(names[indexes[: at + 1]].startswith("M") for at in range(len(indexes)))
    }


@pytest.mark.parametrize("seed", range(15 * case_factor()))
def test_all_forms_of_a_schema_compile_and_mean_the_same(driver, tmp_path, seed):
    text = RandomFile(Random(seed)).text
    files = protoc(tmp_path, text, IMPORTS)
    pool = pool_of(files)
    expected = essence(files[-1], pool)
    written = driver.parse(described(text))
    generated = driver.parse(described(in_base64(files[-1])))
    for printed in [written["canonical"], written["normalized"], generated["canonical"]]:
        compiled = protoc(tmp_path, printed, IMPORTS)[-1]
        assert essence(compiled, pool) == expected
        assert places(compiled) == places(files[-1])
        again = driver.parse(described(printed))
        assert (again["canonical"], again["meaning"]) == (printed, written["meaning"])
    assert (generated["normalized"], generated["meaning"]) == (written["normalized"], written["meaning"])
    serialized = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(written["serialized"]))
    assert essence(serialized, pool) == expected
    assert places(serialized) == places(files[-1])


@pytest.mark.parametrize("seed", range(5 * case_factor()))
def test_a_damaged_schema_is_refused_exactly_if_protoc_refuses_it(driver, tmp_path, seed):
    random = Random(seed)
    tokens = re.findall(r"""//.*\n|/\*.*?\*/|"(?:\\.|[^"])*"|'[^']*'|[\w.+-]+|\S""", RandomFile(random).text)
    for _ in range(10):
        damaged = list(tokens)
        at = random.randrange(len(tokens))
        alike = [each for each in tokens if each[0].isalpha() == tokens[at][0].isalpha()]
        damaged[at] = random.choice(["", random.choice(alike), random.choice(alike)])
        text = " ".join(damaged)
        if protoc(tmp_path, text, IMPORTS) is None:
            with pytest.raises(Refused):
                driver.parse(described(text))
        else:
            assert protoc(tmp_path, driver.parse(described(text))["canonical"], IMPORTS) is not None


@pytest.mark.parametrize("seed", range(15 * case_factor()))
def test_records_agree_with_pythons_protobuf(driver, tmp_path, seed):
    random = Random(seed)
    text = RandomFile(random).text
    files = protoc(tmp_path, text, IMPORTS)
    pool, ours = pool_of(files), described(text)
    declared = dict(messages_of(files[-1]))
    for indexes in random.choices(list(places(files[-1])), k=4):
        name = ".".join(declared[indexes[: at + 1]].name for at in range(len(indexes)))
        name = f"{files[-1].package}.{name}".lstrip(".")
        kind = message_factory.GetMessageClass(pool.FindMessageTypeByName(name))
        prefix = prefix_of(indexes)
        message = fill(random, kind())

        encoded = driver.encode(ours, json.dumps(plain(message)), name)
        assert encoded.startswith(prefix)
        assert plain(kind.FromString(encoded[len(prefix) :])) == plain(message)
        assert len(encoded) == len(prefix) + message.ByteSize()

        # Two messages in a row are merged.
        data = message.SerializeToString()
        for payload in [data, data + fill(random, kind()).SerializeToString()]:
            assert driver.validate(ours, prefix + payload) == name
            decoded = json.loads(driver.decode(ours, prefix + payload, message=name))
            assert is_same(decoded, plain(kind.FromString(payload)))

        # Damaged bytes that pass are a message for Python, too, and the same one.
        for _ in range(3 if data else 0):
            at = random.randrange(len(data))
            damaged = data[:at] + random.choice([b"", bytes([data[at] ^ 1 << random.randrange(8)]) + data[at + 1 :]])
            try:
                driver.validate(ours, prefix + damaged)
            except Refused:
                continue
            expected = kind.FromString(damaged)
            assert expected.IsInitialized()
            try:
                assert is_same(json.loads(driver.decode(ours, prefix + damaged, message=name)), plain(expected))
            except Refused as refused:
                assert "expects a timestamp between" in str(refused)
