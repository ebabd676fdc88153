"""Sends any request in any version, thousands a second. The layouts come from core/protocol/wire/messages.

Messages are dictionaries. A version leaves out the members that it does not have. Tagged members are written but not
read.
"""

import base64
import collections
import contextlib
import functools
import hashlib
import hmac
import io
import itertools
import pathlib
import re
import socket
import struct

CORE = pathlib.Path(__file__).parents[2] / "core"
SERVED = {  # without Ottla's own API, whose key has four digits
    name: int(key)
    for key, name in re.findall(r"^OTTLA_SERVED\((..?), (\w+)", (CORE / "broker/api/served.inc").read_text(), re.M)
}
ERRORS = {
    int(code): name.upper()
    for code, name in re.findall(
        r"^OTTLA_ERROR\((-?\d+),\s*(\w+)", (CORE / "foundation/model/errors.inc").read_text(), re.M
    )
}
FORMATS = {
    "bool": "?",
    "int8_t": "b",
    "int16_t": "h",
    "uint16_t": "H",
    "int32_t": "i",
    "int64_t": "q",
    "double": "d",
    "Uuid": "16s",
}
FIXED = {name: struct.Struct(">" + letter) for name, letter in FORMATS.items()}
CONSTANTS = {"true": 1, "false": 0, "INT32_MAX": 2**31 - 1, "INT32_MIN": -(2**31), "INT64_MAX": 2**63 - 1}
DECLARATION = re.compile(
    r"struct (?P<struct>\w+) \{|^ *(?P<end>\};)|Api kApi\{\d+, \w+\([^)]*\), (?P<flexible>.*)\};"
    r"|^ +(?P<type>[\w<>:]+) (?P<member>\w+)(?: =\s+(?P<default>[^;]+)|\{\})?;"
    r"|field<&\w+::(?P<field>\w+)>\((?P<versions>\w+\(.*?\))?\)(?:\s*\.nullable\((?:\w+\(.*?\))?\))?(?:\s*\.tagged\((?P<tag>\w+))?",
    re.M,
)
Field = collections.namedtuple("Field", "name kind is_array is_nullable default versions tag")


def read_versions(text):
    numbers = [int(number) for number in re.findall(r"\d+", text)]
    if not numbers:
        return range(100)  # always
    return range(0 if text.startswith("until") else numbers[0], 100 if text.startswith("since") else numbers[-1] + 1)


def read_field(member, field, structs):
    kind = re.findall(r"\w+", member["type"])[-1]
    is_array, is_nullable = "Array<" in member["type"], "Nullable<" in member["type"]
    if kind in FIXED and not is_array:
        given = (member["default"] or "0").replace("'", "")
        default = bytes(16) if kind == "Uuid" else int(CONSTANTS.get(given, given))
    else:
        default = None if is_nullable and not member["default"] else ""
    return Field(
        member["member"],
        structs.get(kind, kind),
        is_array,
        is_nullable,
        default,
        read_versions(field["versions"] or "always"),
        "1000" if field["tag"] == "kFirstOttlaTag" else field["tag"],
    )


@functools.cache
def layout(api):
    """The fields of the request and of the response, and the flexible versions."""
    (header,) = CORE.glob(f"protocol/wire/messages/{SERVED[api]:02}_*.h")
    structs, unfinished, flexible = {}, [], ()
    for found in DECLARATION.finditer(re.sub(r"//.*", "", header.read_text())):
        if found["struct"]:
            unfinished.append((found["struct"], {}, []))
        elif found["end"]:
            name, _, fields = unfinished.pop()
            structs[name] = fields
        elif found["flexible"]:
            flexible = read_versions(found["flexible"])
        elif found["member"]:
            unfinished[-1][1][found["member"]] = found
        else:
            _, members, fields = unfinished[-1]
            fields.append(read_field(members[found["field"]], found, structs))
    return structs[api + "Request"], structs[api + "Response"], flexible


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def encode(api, version, body):
    fields, _, flexible = layout(api)
    flexible = version in flexible

    def size(value, width):
        count = -1 if value is None else len(value)
        return varint(count + 1) if flexible else count.to_bytes(width, "big", signed=True)

    def member(field, value):
        if field.is_array:
            return size(value, 4) + b"".join(one(field.kind, item) for item in value or ())
        has_marker = field.is_nullable and isinstance(value, dict)
        return (b"\1" if has_marker else b"") + one(field.kind, value)

    def one(kind, value):
        if isinstance(kind, list):
            if value is None:
                return b"\xff"
            assert value.keys() <= {field.name for field in kind}, (api, value)
            there = [field for field in kind if version in field.versions]
            plain = b"".join(member(field, value.get(field.name, field.default)) for field in there if not field.tag)
            tags = [
                (int(field.tag), member(field, value[field.name]))
                for field in there
                if field.tag and field.name in value
            ]
            return (
                plain
                + (varint(len(tags)) if flexible else b"")
                + b"".join(varint(tag) + varint(len(data)) + data for tag, data in tags)
            )
        if kind in FIXED:
            return FIXED[kind].pack(value)
        value = value.encode() if isinstance(value, str) else value
        return size(value, 2 if kind == "String" else 4) + (value or b"")

    frame = (
        struct.pack(">hhih4s", SERVED[api], version, 1, 4, b"test") + (b"\0" if flexible else b"") + one(fields, body)
    )
    return struct.pack(">i", len(frame)) + frame


@functools.lru_cache(256)
def decode(api, version, frame):
    _, fields, flexible = layout(api)
    flexible = version in flexible
    take = io.BytesIO(frame[4 + (flexible and api != "ApiVersions") :]).read

    def number():
        byte = take(1)[0]
        return byte if byte < 128 else byte - 128 + (number() << 7)

    def size(width):
        return number() - 1 if flexible else int.from_bytes(take(width), "big", signed=True)

    def member(field):
        if field.is_array:
            return [one(field.kind) for _ in range(size(4))]
        return None if field.is_nullable and isinstance(field.kind, list) and take(1) == b"\xff" else one(field.kind)

    def one(kind):
        if isinstance(kind, list):
            value = {field.name: member(field) for field in kind if version in field.versions and not field.tag}
            for _ in range(flexible and number()):
                number(), take(number())
            return value
        if kind in FIXED:
            return FIXED[kind].unpack(take(FIXED[kind].size))[0]
        return take(max(size(2), 0)).decode() if kind == "String" else take(max(size(4), 0))

    message = one(fields)
    assert not take(1), (api, version)
    return message


@functools.cache
def salted(password, salt, iterations):
    return hashlib.pbkdf2_hmac("sha256", password.encode(), salt, iterations)


@functools.cache
def batch(producer_id=-1, epoch=-1, transactional=False, sequence=0):
    """One empty record without a time."""
    return batch_of(
        b"\x0c\0\0\0\x01\0\0", 1, 16 * transactional, producer_id, epoch, -1 if producer_id < 0 else sequence
    )


def batch_of(records, count, attributes, producer_id=-1, epoch=-1, sequence=-1):
    checked = struct.pack(">hiqqqhii", attributes, count - 1, -1, -1, producer_id, epoch, sequence, count) + records
    crc = 0xFFFFFFFF
    for byte in checked:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc ^ 0xFFFFFFFF) + checked


class Connection:
    def __init__(self, address, tls=None, source=None):
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)), timeout=60, source_address=source and (source, 0))
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.file = self.socket.makefile("rb")

    def close(self):
        self.file.close()
        self.socket.close()

    def exchange(self, frame):
        """The response's bytes, which are empty if the broker closes the connection."""
        try:
            self.socket.sendall(frame)
            return self.file.read(int.from_bytes(self.file.read(4), "big"))
        except ConnectionError:
            return b""

    def call(self, api, version, **body):
        return decode(api, version, self.exchange(encode(api, version, body)))

    def call_all(self, api, version, frames):
        """Sends encoded requests without waiting for each response. Yields the responses."""
        frames = iter(frames)
        while some := list(itertools.islice(frames, 100)):
            self.socket.sendall(b"".join(some))
            for _ in some:
                yield decode(api, version, self.file.read(int.from_bytes(self.file.read(4), "big")))

    def authenticate(self, user, password):
        """By SCRAM-SHA-256. Returns the error code."""
        self.call("SaslHandshake", 1, mechanism="SCRAM-SHA-256")
        first = f"n={user},r=nonce"
        challenge = self.call("SaslAuthenticate", 2, auth_bytes="n,," + first)["auth_bytes"].decode()
        nonce, salt, iterations = (part[2:] for part in challenge.split(","))
        key = hmac.digest(salted(password, base64.b64decode(salt), int(iterations)), b"Client Key", "sha256")
        signature = hmac.digest(
            hashlib.sha256(key).digest(), f"{first},{challenge},c=biws,r={nonce}".encode(), "sha256"
        )
        proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature))).decode()
        return self.call("SaslAuthenticate", 2, auth_bytes=f"c=biws,r={nonce},p={proof}")["error_code"]


def send_from_new_producers(address, topic, partitions, first_id, count):
    """Each producer sends one record to each partition. Returns how many records have got each error code."""

    def request(id):
        records = batch.__wrapped__(id, 0)
        data = [{"name": topic, "partition_data": [{"index": index, "records": records} for index in partitions]}]
        return encode("Produce", 7, {"acks": 1, "timeout_ms": 30_000, "topic_data": data})

    with contextlib.closing(Connection(address)) as connection:
        responses = connection.call_all("Produce", 7, map(request, range(first_id, first_id + count)))
        return collections.Counter(
            each["error_code"] for response in responses for each in response["responses"][0]["partition_responses"]
        )
