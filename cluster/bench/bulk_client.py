"""A client that sends prebuilt batches to many partitions in each request, so that the nodes are what is measured.

As a program it is the probe: `bulk_client.py PORT TOPIC...` writes to each partition of the topics until its standard
input ends, and prints the longest wait of each topic.
"""

import collections
import concurrent.futures
import contextlib
import ctypes
import functools
import itertools
import json
import socket
import struct
import sys
import threading
import time
from struct import pack

from peers import PATIENCE_SECONDS, BenchError, wait_for

WIDTH = 500  # partitions in a request
READ_WIDTH = 40_000  # partitions that are read back in one step
IN_FLIGHT = 8  # requests on a connection
PROBE_PAUSE_SECONDS = 0.02
# The errors of a change of leaders. Any other error refuses the batch, though the client tries again.
FAILOVER_ERRORS = {3, 5, 6, 7, 9, 19, 20, 74, 75, 78}
AGAIN = -1000  # in place of an error code: the partition is not done yet

Partition = collections.namedtuple("Partition", "leader replicas isr_count")


def text(string):
    return pack(">h", len(string)) + string.encode()


def array(items):
    return pack(">i", len(items)) + b"".join(items)


def blob(data):
    return pack(">i", len(data)) + data


def request(key, version, body):
    return blob(pack(">hhi", key, version, 0) + text("bench") + body)


def by_topic(keys, encode):
    """The topics of a request. A key is (topic, index), and `encode(key)` is what follows the index."""
    groups = itertools.groupby(keys, lambda key: key[0])
    return array([text(name) + array([pack(">i", key[1]) + encode(key) for key in group]) for name, group in groups])


def varint(number):
    number, out = number << 1 ^ number >> 63, bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    return bytes([*out, number])


CRC_TABLE = [functools.reduce(lambda n, _: n >> 1 ^ 0x82F63B78 * (n & 1), range(8), byte) for byte in range(256)]


def batch(values, zstd=False, producer_id=-1):
    records = [b"\0\0" + varint(i) + varint(-1) + varint(len(value)) + value + b"\0" for i, value in enumerate(values)]
    body = b"".join(varint(len(record)) + record for record in records)
    if zstd:
        room, size = ctypes.create_string_buffer(len(body) + 1000), ctypes.c_size_t
        used = ctypes.CDLL("libzstd.so.1").ZSTD_compress(room, size(len(room)), body, size(len(body)), 3)
        body = room.raw[:used]
    now, first = int(time.time() * 1000), min(producer_id, 0)  # the epoch and the sequence
    checked = pack(">hiqqqhii", 4 * zstd, len(values) - 1, now, now, producer_id, first, first, len(values)) + body
    crc = 0xFFFFFFFF
    for byte in checked:
        crc = CRC_TABLE[(crc ^ byte) & 255] ^ crc >> 8
    return pack(">qiibI", 0, len(checked) + 9, -1, 2, crc ^ 0xFFFFFFFF) + checked


def produce_request(keys, records):
    records = blob(records)
    return request(0, 7, pack(">hhi", -1, -1, 30_000) + by_topic(keys, lambda _: records))


def metadata_request(topics=None):
    return request(3, 4, (pack(">i", -1) if topics is None else array([text(name) for name in topics])) + b"\0")


class Response:
    def __init__(self, data):
        self.data, self.at = data, 4

    def take(self, form):
        values = struct.unpack_from(">" + form, self.data, self.at)
        self.at += struct.calcsize(">" + form)
        return values if len(values) > 1 else values[0]

    def bytes(self, size_form):
        size = max(self.take(size_form), 0)
        self.at += size
        return self.data[self.at - size : self.at]

    def text(self):
        return self.bytes("h").decode()

    def each(self):
        return range(self.take("i"))

    def produced(self):
        """(key, error code, base offset) of each partition."""
        for _ in self.each():
            topic, size = self.text(), 30 * self.take("i")
            self.at += size
            for index, error, offset in struct.iter_unpack(">ihq16x", self.data[self.at - size : self.at]):
                yield (topic, index), error, offset


@functools.lru_cache(maxsize=1)  # a poll mostly gets the same response again
def decode_metadata(data):
    response, ports, partitions = Response(data), {}, {}
    response.take("i")
    for _ in response.each():
        id, _, ports[id], _ = response.take("i"), response.text(), response.take("i"), response.text()
    response.text(), response.take("i")
    for _ in response.each():
        _, topic, _, count = response.take("h"), response.text(), response.take("b"), response.take("i")
        at = response.at
        for _ in range(count):
            index, leader, replica_count = struct.unpack_from(">iii", data, at + 2)
            ids = struct.unpack_from(f">{replica_count + 1}i", data, at + 14)
            at += 18 + 4 * (replica_count + ids[-1])
            partitions[topic, index] = Partition(leader, ids[:-1], ids[-1])
        response.at = at
    return ports, partitions


class Connection(contextlib.AbstractContextManager):
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.reader = self.socket.makefile("rb")

    def __exit__(self, *_):
        self.reader.close()
        self.socket.close()

    def read(self, size):
        if len(data := self.reader.read(size)) < size:
            raise ConnectionError("the node has closed the connection")
        return data

    def response(self):
        return Response(self.read(int.from_bytes(self.read(4), "big")))

    def ask(self, request):
        self.socket.sendall(request)
        return self.response()

    def ask_all(self, requests, in_flight=IN_FLIGHT):
        waiting = 0
        for frame in requests:
            self.socket.sendall(frame)
            if (waiting := waiting + 1) == in_flight:
                waiting -= 1
                yield self.response()
        for _ in range(waiting):
            yield self.response()


def chunks(keys, width=WIDTH):
    return (keys[at : at + width] for at in range(0, len(keys), width))


class Client:
    """It follows Metadata, and remembers every batch that was acknowledged and every one that was refused."""

    def __init__(self, ports, check=lambda: None):
        """`ports`: of the nodes to ask for metadata. `check()` raises if waiting has become pointless."""
        self.ports, self.check = list(ports), check
        self.acknowledged = collections.defaultdict(list)  # key -> [(offset, batch)]
        self.refusals = collections.Counter()  # by error code
        self.numbers = itertools.count()

    def ask(self, request):
        """The response of the first node that gives one."""

        def attempt():
            self.check()
            for port in list(self.ports):
                with contextlib.suppress(ConnectionError), Connection(port) as connection:
                    return connection.ask(request)
                self.ports.append(self.ports.pop(0))

        return wait_for("a response of any node", attempt)

    def metadata(self, topics=None):
        """Broker id -> port, and key -> Partition."""
        return decode_metadata(self.ask(metadata_request(topics)).data)

    def quorum(self):
        """The controller's id and those of the voters, from DescribeQuorum."""

        def attempt():
            response = self.ask(request(55, 0, b"\0\x02\x13__cluster_metadata\x02" + bytes(7)))
            if response.take("xh") != 0:
                return None
            error, leader, count = response.take("25xhi12xB")
            return error == 0 and (leader, [response.take("i9x") for _ in range(count - 1)])

        return wait_for("the election of a controller", attempt)

    def create(self, topic, count, replication_factor=3, durability=None, replicas=None):
        """Returns the keys of the new topic. `replicas` are those of every partition."""
        placed = [pack(f">ii{len(replicas)}i", i, len(replicas), *replicas) for i in range(count)] if replicas else []
        body = text(topic) + (pack(">ih", -1, -1) if replicas else pack(">ih", count, replication_factor))
        body += array(placed) + array([text("ottla.durability") + text(durability)] if durability else [])
        response = self.ask(request(19, 2, array([body]) + pack(">ib", PATIENCE_SECONDS * 1000, 0)))
        _, _, error, message = response.take("ii"), response.text(), response.take("h"), response.text()
        if error != 0:
            raise BenchError(f"the creation of {topic} has failed with error {error}: {message}")
        return [(topic, index) for index in range(count)]

    def delete(self, topic):
        response = self.ask(request(20, 1, array([text(topic)]) + pack(">i", PATIENCE_SECONDS * 1000)))
        _, _, error = response.take("ii"), response.text(), response.take("h")
        if error != 0:
            raise BenchError(f"the deletion of {topic} has failed with error {error}")
        for key in [key for key in self.acknowledged if key[0] == topic]:
            del self.acknowledged[key]

    def at_leaders(self, what, keys, exchange):
        """Repeats `exchange(connection, keys)`, which yields (key, error code), until every key has had the code 0.

        Each leader has a thread, and what one has turned down goes to the next without waiting for the others.
        """

        def visit(port, keys):
            errors = dict.fromkeys(keys, AGAIN)
            with contextlib.suppress(ConnectionError), Connection(port) as connection:
                errors.update(exchange(connection, keys))
            return {key: error for key, error in errors.items() if error != 0}

        left, visits, seen, end = list(keys), set(), set(), time.monotonic() + PATIENCE_SECONDS
        with concurrent.futures.ThreadPoolExecutor(128) as pool:
            while left or visits:
                if time.monotonic() > end:
                    errors = sorted(seen - {AGAIN})
                    raise BenchError(f"{what} takes more than {PATIENCE_SECONDS} s; the error codes: {errors}")
                if left:
                    ports, partitions = self.metadata(sorted({topic for topic, _ in left}))
                    led = collections.defaultdict(list)
                    for key in sorted(left):
                        led[ports.get(partitions[key].leader) if key in partitions else None].append(key)
                    left = led.pop(None, [])
                    visits |= {pool.submit(visit, port, keys) for port, keys in led.items()}
                done, visits = concurrent.futures.wait(visits, 0.02)
                for errors in (future.result() for future in done):
                    left += errors
                    seen.update(errors.values())
                    self.refusals.update(
                        code for code in errors.values() if code != AGAIN and code not in FAILOVER_ERRORS
                    )
                if left:
                    time.sleep(0.02)

    def write(self, keys, records=None, width=WIDTH, in_flight=IN_FLIGHT):
        """Writes a batch to each partition, by default a new record of 100 bytes. Returns the seconds that it took."""
        began = time.monotonic()
        records = records or batch([b"%100d" % next(self.numbers)])

        def exchange(connection, keys):
            requests = (produce_request(some, records) for some in chunks(keys, width))
            for response in connection.ask_all(requests, in_flight):
                for key, error, offset in response.produced():
                    if error == 0:
                        self.acknowledged[key].append((offset, records))
                    yield key, error

        self.at_leaders("a write to all partitions", keys, exchange)
        return time.monotonic() - began

    def count_lost(self):
        """Reads every partition, and counts the acknowledged batches that are not at their offsets."""
        positions, intact = dict.fromkeys(self.acknowledged, 0), collections.Counter()

        def fetch_request(keys):
            topics = by_topic(keys, lambda key: pack(">qi", positions[key], 1 << 20))
            return request(1, 4, pack(">iiiib", -1, 500, 1, 16 << 20, 0) + topics)

        def compare(key, data):
            """Whether the partition is read up to its last acknowledged batch."""
            found, at = {}, 0
            while at + 27 <= len(data):
                offset, size, last_delta = struct.unpack_from(">qi11xi", data, at)
                if (end := at + 12 + size) <= len(data):
                    found[offset], positions[key] = data[at + 16 : end], offset + last_delta + 1
                at = end
            intact[key] += sum(found.get(offset) == sent[16:] for offset, sent in self.acknowledged[key])
            return positions[key] > max(self.acknowledged[key])[0]

        def exchange(connection, keys):
            for response in connection.ask_all(map(fetch_request, chunks(keys)), 2):
                response.take("i")
                for _ in response.each():
                    topic = response.text()
                    for _ in response.each():
                        index, error, aborted_count = response.take("ih16xi")
                        response.at += 16 * max(aborted_count, 0)
                        data = response.bytes("i")
                        yield (topic, index), error or (0 if compare((topic, index), data) else AGAIN)

        for keys in chunks(sorted(positions), READ_WIDTH):
            self.at_leaders("reading up to the last acknowledged record", keys, exchange)
        return sum(map(len, self.acknowledged.values())) - sum(intact.values())


def probe(port, topics):
    """A wait lasts from a record's first attempt until it is acknowledged, by whichever leader."""
    stop, records = threading.Event(), batch([bytes(100)])

    def write_to(key):
        client, waits, began = Client([port]), [], None
        while began or not waits or not stop.is_set():
            ports, partitions = client.metadata([key[0]])
            with contextlib.suppress(ConnectionError, KeyError), Connection(ports[partitions[key].leader]) as leader:
                while began or not waits or not stop.is_set():
                    began = began or time.monotonic()
                    ((_, error, _),) = leader.ask(produce_request([key], records)).produced()
                    if error != 0:
                        client.refusals[error] += error not in FAILOVER_ERRORS
                        break
                    waits.append(time.monotonic() - began)
                    began = None
                    time.sleep(PROBE_PAUSE_SECONDS)
            if not stop.is_set() or began:
                began = began or time.monotonic()
                time.sleep(0.005)
        return {"topic": key[0], "longest_ms": max(waits) * 1e3, "refusals": +client.refusals}

    keys = list(Client([port]).metadata(topics)[1])
    with concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
        results = pool.map(write_to, keys)
        print("ready", flush=True)
        sys.stdin.read()
        stop.set()
        print(json.dumps(list(results)))


if __name__ == "__main__":
    probe(int(sys.argv[1]), sys.argv[2:])
