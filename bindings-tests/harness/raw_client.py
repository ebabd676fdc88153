"""A Kafka client that knows a few requests as bytes, for tests that need to control exactly what they send."""

import functools
import socket
import struct

from harness.waiting import eventually


def crc_entry(n):
    for _ in range(8):
        n = (n >> 1) ^ 0x82F63B78 if n & 1 else n >> 1
    return n


CRC_TABLE = [crc_entry(n) for n in range(256)]


@functools.lru_cache(maxsize=16)  # tests send the same batch again and again
def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = (crc >> 8) ^ CRC_TABLE[(crc ^ byte) & 0xFF]
    return crc ^ 0xFFFFFFFF


def varint(number):
    number = (number << 1) ^ (number >> 63)
    out = bytearray()
    while number > 0x7F:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes(out + bytes([number]))


def batch(values):
    """A record batch v2 of these values, without keys, with offsets from 0."""
    records = b""
    for offset, value in enumerate(values):
        record = b"\0" + varint(0) + varint(offset) + varint(-1) + varint(len(value)) + value + varint(0)
        records += varint(len(record)) + record
    body = struct.pack(">hiqqqhii", 0, len(values) - 1, 1, 1, -1, -1, -1, len(values)) + records
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


class Closed(Exception):
    pass


class RawClient:
    def __init__(self, port, timeout=20, receive_buffer=None):
        self.socket = socket.socket()
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.settimeout(timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.connect(("127.0.0.1", port))
        self.correlation = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def frame(self, api, version, body):
        self.correlation += 1
        request = struct.pack(">hhi", api, version, self.correlation) + string("raw") + body
        return struct.pack(">i", len(request)) + request

    def receive(self, size):
        parts = []
        while size:
            part = self.socket.recv(min(size, 1 << 20))
            if not part:
                raise Closed
            parts.append(part)
            size -= len(part)
        return b"".join(parts)

    def read_response(self):
        """The body of the next response, without its correlation id."""
        return self.receive(struct.unpack(">i", self.receive(4))[0])[4:]

    def request(self, api, version, body):
        try:
            self.socket.sendall(self.frame(api, version, body))
            return self.read_response()
        except (ConnectionError, BrokenPipeError) as problem:
            raise Closed from problem

    # --- Requests, in old versions because their layouts are short

    def api_versions(self):
        return self.request(18, 0, b"")

    def create_topic(self, name, partitions=1, settings=(), replication_factor=1):
        body = (
            struct.pack(">i", 1)
            + string(name)
            + struct.pack(">ihi", partitions, replication_factor, 0)
            + struct.pack(">i", len(settings))
        )
        for key, value in settings:
            body += string(key) + string(value)
        response = self.request(19, 2, body + struct.pack(">ib", 20_000, 0))
        return struct.unpack_from(">h", response, 8 + 2 + len(name))[0]  # its error

    def delete_topic(self, name):
        response = self.request(20, 1, struct.pack(">i", 1) + string(name) + struct.pack(">i", 20_000))
        return struct.unpack_from(">h", response, 8 + 2 + len(name))[0]

    def produce(self, topic, records, acks=-1, partition=0, transactional_id=None):
        """(error, base offset); nothing with acks=0."""
        id = struct.pack(">h", -1) if transactional_id is None else string(transactional_id)
        body = (
            id
            + struct.pack(">hii", acks, 20_000, 1)
            + string(topic)
            + struct.pack(">iii", 1, partition, len(records))
            + records
        )
        if acks == 0:
            return self.socket.sendall(self.frame(0, 7, body))
        response = self.request(0, 7, body)
        return struct.unpack_from(">hq", response, 4 + 2 + len(topic) + 4 + 4)

    def begin_transaction(self, id, topic, partition):
        """Opens a transaction of this id that has a partition, and no records yet.

        The coordinator's responses come from the only node.
        """

        def init_producer():
            response = self.request(22, 1, string(id) + struct.pack(">i", 60_000))
            error, *producer_and_epoch = struct.unpack_from(">hqh", response, 4)
            if error == 0:
                return producer_and_epoch
            self.request(10, 1, string(id) + b"\1")  # FindCoordinator creates the coordinator's topic

        producer, epoch = eventually(init_producer, "there is no coordinator", 20)
        response = self.request(
            24,
            1,
            string(id) + struct.pack(">qhi", producer, epoch, 1) + string(topic) + struct.pack(">ii", 1, partition),
        )
        assert struct.unpack_from(">h", response, len(response) - 2)[0] == 0

    def list_offset(self, topic, timestamp, partition=0):
        """-1 if there is an error. Only the flexible versions know the special timestamps of tiered storage."""
        name = bytes([len(topic) + 1]) + topic.encode()
        body = struct.pack(">xibB", -1, 0, 2) + name + struct.pack(">Biiqxxx", 2, partition, -1, timestamp)
        return struct.unpack_from(">q", self.request(2, 9, body), 6 + len(name) + 15)[0]

    def fetch_body(self, topic, offset, wait_ms=500, size=1 << 20, partition=0):
        return (
            struct.pack(">iiiibi", -1, wait_ms, 1, size, 0, 1)
            + string(topic)
            + struct.pack(">iiqi", 1, partition, offset, size)
        )

    def fetch(self, topic, offset, **options):
        """(error, high watermark, bytes)."""
        response = self.request(1, 4, self.fetch_body(topic, offset, **options))
        at = 4 + 4 + 2 + len(topic) + 4 + 4
        error, high_watermark, _, aborted = struct.unpack_from(">hqqi", response, at)
        at += 22 + max(aborted, 0) * 16
        (size,) = struct.unpack_from(">i", response, at)
        return error, high_watermark, response[at + 4 : at + 4 + max(size, 0)]

    def read_all(self, topic):
        """(base offset, count) of every batch from offset 0.

        Checks that batches are whole, in order and without gaps, and each CRC.
        """
        offset, batches = 0, []
        while True:
            error, end, data = self.fetch(topic, offset)
            assert error == 0, error
            at = 0
            while len(data) - at >= 61:
                base, size = struct.unpack_from(">qi", data, at)
                if at + 12 + size > len(data):
                    break
                (crc,) = struct.unpack_from(">I", data, at + 17)
                assert crc32c(data[at + 21 : at + 12 + size]) == crc, f"batch at {base}"
                count = struct.unpack_from(">i", data, at + 23)[0] + 1
                assert base == offset, f"batch at {base} where {offset} was due"
                batches.append((base, count))
                offset = base + count
                at += 12 + size
            if offset >= end:
                return batches
            assert at, "nothing came"
