"""Polling and sending records as Arrow tables."""

import asyncio
import contextlib
import ctypes
import resource
import signal

import duckdb
import ottla
import polars
import pytest

SECONDS = 30
KEPT = {"retention.ms": -1}  # some records have old timestamps


def read(consumer, count, **options):
    """Polls until it has `count` records. Returns their rows by topic, and the positions."""
    rows, offsets = {}, {}
    while sum(map(len, rows.values())) < count:
        batch = consumer.poll_arrow(SECONDS, **options)
        assert batch.offsets, "the poll has timed out"
        assert len(batch) <= options.get("max_records", 50_000)
        offsets.update(batch.offsets)
        for topic, records in batch.topics.items():
            frame = polars.DataFrame(records)
            assert len(frame) == len(records)
            rows.setdefault(topic, []).extend(frame.iter_rows(named=True))
    return rows, offsets


def column(rows, name):
    return [row[name] for row in rows]


def numbers(count, partition=0, size=0):
    value = f"lpad(i::text, {size}, '0')" if size else "i::text"
    return duckdb.sql(f"select {partition} as partition, {value} as value from range({count}) t(i)")


def stored(topic):
    return [(record.key_bytes, record.value_bytes) for record in topic.read()]


@pytest.fixture
def topic(kafka, name):
    kafka.create_topic(name, partitions=2, settings=KEPT)
    return kafka.topic(name)


@pytest.fixture
def consumer(kafka, topic):
    with kafka.consumer() as consumer:
        consumer.assign([(topic.name, 0), (topic.name, 1)])
        yield consumer


# --- Sending


def test_all_parts_of_a_record_arrive_and_can_be_sent_again(kafka, topic, consumer, name):
    table = duckdb.sql("""
        from (values
          ('k'::blob, '\\x00\\xff'::blob, timestamp '2020-01-01 00:00:00.001999',
           [{'n': 'a', 'v': 'x'::blob}, {'n': 'a', 'v': null}], 1),
          (''::blob, null, timestamp '2020-01-01', null, 1),
          (null, ''::blob, timestamp '2020-01-02', [], 1)
        ) rows(key, value, timestamp, headers, partition)
    """)
    assert topic.send_arrow(table) == 3
    expected = [
        (1, b"k", b"\x00\xff", 1577836800001, [("a", b"x"), ("a", None)]),
        (1, b"", None, 1577836800000, []),
        (1, None, b"", 1577923200000, []),
    ]
    kafka.create_topic(f"{name}-copy", partitions=2, settings=KEPT)
    copy = kafka.topic(f"{name}-copy")
    copied = 0
    while copied < 3:
        copied += copy.send_arrow(consumer.poll_arrow(SECONDS).topics[name])
    for source in (topic, copy):
        assert [(r.partition, r.key_bytes, r.value_bytes, r.timestamp_ms, r.headers) for r in source.read()] == expected


def test_a_null_partition_is_chosen_as_for_a_single_record(topic):
    keys = [f"key {number}" for number in range(20)]
    chosen = {key: topic.send(b"", key=key).result().partition for key in keys}
    partitions = [None if number % 2 else 1 - chosen[key] for number, key in enumerate(keys)]
    topic.send_arrow(polars.DataFrame({"key": keys, "value": "row", "partition": partitions}))
    assert {record.key: record.partition for record in topic.read() if record.value} == {
        key: chosen[key] if partition is None else partition for key, partition in zip(keys, partitions)
    }


TEXTS = ["", None, "twelve bytes", "longer than a view holds", None, "é"] * 400


def from_duckdb(*settings):
    db = duckdb.connect()
    for setting in settings:
        db.execute(f"set {setting}")
    return db.sql("select v as key, encode(v) as value from unnest(?::text[]) t(v)", params=[TEXTS[3:]])


LAYOUTS = {
    "small": from_duckdb,
    "large": lambda: from_duckdb("arrow_large_buffer_size = true"),
    "sliced views": lambda: polars.DataFrame({"key": TEXTS}).with_columns(value=polars.col("key").cast(polars.Binary))[
        3:
    ],
    "dictionary": lambda: polars.DataFrame({"key": TEXTS, "value": TEXTS}).cast(polars.Categorical)[3:],
    "chunks": lambda: polars.concat(
        [polars.DataFrame({"key": part, "value": part}) for part in (TEXTS[3:9], TEXTS[9:])], rechunk=False
    ),
}


@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_layout_of_bytes_and_text_is_sent(kafka, name, layout):
    kafka.create_topic(name)
    assert kafka.topic(name).send_arrow(LAYOUTS[layout]()) == len(TEXTS) - 3
    assert stored(kafka.topic(name)) == [(None, None) if text is None else (text.encode(),) * 2 for text in TEXTS[3:]]


def test_headers_may_be_sliced_lists_or_maps(topic):
    lists = [[{"name": str(number), "value": b"x"}] * number for number in range(4)]
    topic.send_arrow(polars.DataFrame({"headers": lists, "value": None, "partition": 0, "timestamp": 2**40})[2:])
    topic.send_arrow(
        duckdb.sql("select map {'a': 'b'} as headers, '' as value, 0 as partition, 1::bigint << 40 as timestamp")
    )
    assert [record.headers for record in topic.read()] == [[("2", b"x")] * 2, [("3", b"x")] * 3, [("a", b"b")]]
    assert {record.timestamp_ms for record in topic.read()} == {2**40}


@pytest.mark.parametrize(
    "columns, error",
    [
        ("'a' as key", "column value is missing"),
        ("1 as value", "column value has the wrong type .* expects bytes or text"),
        ("'a' as value, 'b' as keys", "column keys is not part of a record"),
        ("'a' as value, date '2020-01-01' as timestamp", "column timestamp has the wrong type"),
        ("'a' as value, 1.5 as partition", "column partition has the wrong type"),
        ("'a' as value, ['h'] as headers", "column headers has the wrong type"),
        ("'a' as value, [{'name': null::text, 'value': 'x'}] as headers", "row 0: .* a header without a name"),
        ("'a' as value, -1 as partition", "row 0: column partition has -1"),
        ("'a' as value, 1::bigint << 32 as partition", "row 0: column partition has 4294967296"),
        ("'a' as value, 2 as partition", "has no partition 2"),
    ],
)
def test_a_wrong_table_is_refused(topic, columns, error):
    with pytest.raises(ottla.Error, match=error):
        topic.send_arrow(duckdb.sql(f"select {columns}"))
    assert stored(topic) == []


def test_a_bad_row_is_named_and_only_the_rows_before_it_are_sent(topic):
    table = duckdb.sql("select 'a' as value, if(i = 1500, -1, 1::bigint << 40) as timestamp from range(3000) t(i)")
    with pytest.raises(ottla.Error, match="row 1500: column timestamp has a time before 1970"):
        topic.send_arrow(table)
    assert len(stored(topic)) == 1500
    with pytest.raises(TypeError, match="expects a data frame"):
        topic.send_arrow([b"a"])


def word(start, index):
    return ctypes.c_int64.from_address(start + 8 * index)


class Damaged:
    """A table in which `damage` gets the address of a buffer, by the places that Arrow's C interface defines."""

    def __init__(self, table, children, buffer, damage):
        self.stream = table.__arrow_c_stream__()
        address_of = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_char_p)
        address = address_of(("PyCapsule_GetPointer", ctypes.pythonapi))(self.stream, b"arrow_array_stream")
        GetNext = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p)
        original = GetNext(word(address, 1).value)

        def get_next(stream, array):
            code = original(stream, array)
            if word(array, 8).value:  # release
                for child in children:
                    array = word(word(array, 6).value, child).value
                damage(word(word(array, 5).value, buffer).value)
            return code

        self.get_next = GetNext(get_next)
        word(address, 1).value = ctypes.cast(self.get_next, ctypes.c_void_p).value

    def __arrow_c_stream__(self):
        return self.stream


def test_offsets_that_decrease_are_refused(topic):
    table = Damaged(ottla.Table([("value", "U", ["a", "b"])]), [0], 1, lambda at: setattr(word(at, 1), "value", 3))
    with pytest.raises(ottla.Error, match="column value is not valid Arrow: its offsets are negative or decrease"):
        topic.send_arrow(table)


def test_a_table_may_be_larger_than_the_buffer(servers, topic, consumer):
    with ottla.connect(servers, buffer_memory=50_000) as small:
        assert small.topic(topic.name).send_arrow(numbers(20_000)) == 20_000
    rows, _ = read(consumer, 20_000)
    assert column(rows[topic.name], "value") == [b"%d" % number for number in range(20_000)]


def test_a_record_that_is_not_stored_fails_the_call_or_the_commit(kafka, name):
    kafka.create_topic(name, settings={"max.message.bytes": 1000})
    table = polars.DataFrame({"value": [b"a", bytes(2000)]})
    with pytest.raises(ottla.DeliveryError, match="record 1 of send_arrow was not stored: MESSAGE_TOO_LARGE"):
        kafka.topic(name).send_arrow(table)
    with kafka.transactional(name) as producer:
        with pytest.raises(ottla.Error, match="MESSAGE_TOO_LARGE"), producer.transaction() as out:
            out.send_arrow(name, table)
            out.send_offsets(name, {(name, 0): 1})
        with pytest.raises(ottla.Error, match="MESSAGE_TOO_LARGE: an earlier record"), producer.transaction() as out:
            assert out.send(name, bytes(2000)).exception() is not None
            out.send_arrow(name, table[:1])
    assert stored(kafka.topic(name)) == [(None, b"a")]
    assert kafka.group(name).offsets() == {}


# --- Polling


@pytest.mark.parametrize("max_records", [7, 50_000])
def test_polls_return_each_record_once_and_in_order(kafka, topic, consumer, name, max_records):
    kafka.create_topic(f"{name}-2")
    counts = {(name, 0): 1500, (name, 1): 30, (f"{name}-2", 0): 5}
    for (topic_name, partition), count in counts.items():
        kafka.topic(topic_name).send_arrow(numbers(count, partition))
    consumer.assign(counts)
    rows, offsets = read(consumer, 1535, max_records=max_records)
    assert offsets == counts
    for (topic_name, partition), count in counts.items():
        found = [(row["offset"], row["value"]) for row in rows[topic_name] if row["partition"] == partition]
        assert found == [(number, b"%d" % number) for number in range(count)]
    last = consumer.poll_arrow(0)
    assert (len(last), last.topics, last.offsets, last.end_offsets) == (0, {}, {}, counts)


def test_records_are_a_table_any_number_of_times_and_outlive_the_consumer(topic, consumer):
    topic.send_arrow(numbers(3))
    records = consumer.poll_arrow(SECONDS).topics[topic.name]
    consumer.close()
    assert polars.DataFrame(records).equals(polars.DataFrame(topic.read()).cast({"key": polars.Binary}))
    assert duckdb.sql("select count(*) from records a join records b using (value)").fetchall() == [(3,)]


def test_no_header_name_and_no_timestamp_makes_a_table_unreadable(kafka, name):
    kafka.create_topic(name, settings={"message.timestamp.after.max.ms": 2**63 - 1})
    topic = kafka.topic(name)
    topic.send(b"a", headers={"ab": b"", "ü": b""}).result()
    with kafka.consumer() as consumer:
        consumer.assign([(name, 0)])
        records = consumer.poll_arrow(SECONDS).topics[name]
        topic.send_arrow(Damaged(records, [5, 0, 0], 2, lambda names: ctypes.memset(names, 0xFF, 1)))
        records = consumer.poll_arrow(SECONDS).topics[name]
        names = duckdb.from_arrow(records).select("[encode(one.name) for one in headers]").fetchall()
        assert names == [(["\ufffdb".encode(), "ü".encode()],)]
        topic.send_arrow(duckdb.sql("select 'a' as value, 1::bigint << 62 as timestamp"))
        records = consumer.poll_arrow(SECONDS).topics[name]
        assert duckdb.from_arrow(records).select("epoch_ms(timestamp)").fetchall() == [(-1,)]


def test_positions_pass_markers_and_aborted_records_and_stop_at_an_open_transaction(kafka, topic, consumer, name):
    with kafka.transactional(name) as producer:
        with pytest.raises(KeyError), producer.transaction() as out:
            out.send(name, b"aborted", partition=0).result()
            raise KeyError
        with producer.transaction() as out:
            out.send(name, b"open", partition=0).result()
            offsets = {}
            while offsets != {(name, 0): 2}:
                batch = consumer.poll_arrow(SECONDS)
                assert batch.offsets and len(batch) == 0
                offsets.update(batch.offsets)
            assert batch.end_offsets[name, 0] == 2
    rows, _ = read(consumer, 1)
    assert column(rows[name], "value") == [b"open"]


def test_ends_hold_a_partition_without_losing_its_records(topic, consumer, name):
    topic.send_arrow(numbers(10, 0))
    topic.send_arrow(numbers(10, 1))
    ends = {(name, 0): 4, (name, 1): 0}
    rows, offsets = read(consumer, 4, ends=ends)
    assert (column(rows[name], "offset"), offsets) == ([0, 1, 2, 3], {(name, 0): 4})
    assert consumer.poll_arrow(10**6, ends=ends).offsets == {}, "all are at their ends, so it does not wait"
    assert consumer.position((name, 0)) == 4
    rows, offsets = read(consumer, 10, ends={(name, 0): 4})
    assert offsets == {(name, 1): 10}
    assert [record.offset for record in consumer.poll(SECONDS, max_records=2)] == [4, 5]
    rows, _ = read(consumer, 4)
    assert column(rows[name], "offset") == [6, 7, 8, 9], "poll() had fetched these"


@pytest.mark.thorough
def test_a_held_partition_that_fills_the_buffer_does_not_block_the_others(topic, consumer, name):
    """The fetch buffer has 64 MiB."""
    topic.send_arrow(numbers(140, 0, size=500_000))
    for offset in range(80):  # each takes a fetch, which also brings 1 MB of the held partition
        topic.send(b"small", partition=1).result()
        assert read(consumer, 1, ends={(name, 0): 0})[1] == {(name, 1): offset + 1}
    assert column(read(consumer, 140)[0][name], "offset") == list(range(140))


def test_assign_keeps_the_records_that_a_waiting_poll_was_about_to_take(topic, consumer, name):
    topic.send_arrow(numbers(3))
    assert column(read(consumer, 1, max_records=1)[0][name], "offset") == [0]
    consumer._member.native.notify_readable(ottla._native.Queue(1), 0)  # as a poll of ottla.aio does
    consumer.assign([(name, 0)])
    topic.send_arrow(numbers(1))
    assert column(read(consumer, 1, max_records=1)[0][name], "offset") == [1]


def test_seek_pause_and_resume_apply(topic, consumer, name):
    topic.send_arrow(numbers(5, 0))
    topic.send_arrow(numbers(5, 1))
    consumer.pause((name, 1))
    assert read(consumer, 5)[1] == {(name, 0): 5}
    consumer.seek((name, 0), 3)
    consumer.resume((name, 1))
    rows, _ = read(consumer, 7)
    assert sorted(column(rows[name], "offset")) == [0, 1, 2, 3, 3, 4, 4]


@pytest.mark.parametrize("has_group", [False, True])
def test_an_offset_out_of_range_can_be_an_error(servers, topic, name, has_group):
    topic.send_arrow(numbers(5))
    with (
        ottla.connect(servers, auto_offset_reset="none") as strict,
        strict.consumer(name if has_group else None) as consumer,
    ):
        consumer.assign([(name, 0), (name, 1)])
        consumer.seek((name, 0), 2)
        consumer.seek((name, 1), 0)
        assert read(consumer, 3)[1] == {(name, 0): 5}
        consumer.seek((name, 0), 100)
        for _ in range(2):
            with pytest.raises(ottla.Error, match=f"partition 0 of topic {name}, offset 100") as raised:
                consumer.poll_arrow(SECONDS)
            assert raised.value.code == ottla.ErrorCode.OFFSET_OUT_OF_RANGE


def test_a_member_commits_a_batch_only_after_it_has_come_back(kafka, topic, name):
    topic.send_arrow(numbers(6))
    assigned = []
    with kafka.consumer(name) as consumer:
        consumer.subscribe(name, on_assigned=assigned.extend)
        assert read(consumer, 4, max_records=2)[1] == {(name, 0): 4}
    assert sorted(assigned) == [(name, 0), (name, 1)]
    assert kafka.group(name).offsets()[name, 0] == 2


@pytest.mark.linux("it counts the context switches of one thread")
def test_a_waiting_poll_sleeps_and_can_be_interrupted(consumer):
    before = resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw
    assert len(consumer.poll_arrow(0.3)) == 0
    assert resource.getrusage(resource.RUSAGE_THREAD).ru_nvcsw - before < 200, "a busy loop has thousands of switches"
    handler = signal.signal(signal.SIGALRM, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, 0.05)
            consumer.poll_arrow(10**6)
    finally:
        signal.signal(signal.SIGALRM, handler)


# --- Transactions


def test_a_transaction_has_the_records_and_offsets_of_several_topics(kafka, topic, name):
    kafka.create_topic(f"{name}-2", settings=KEPT)
    other = kafka.topic(f"{name}-2", value="json")
    with kafka.transactional(name) as producer:
        for offset in (1, 2, 3):
            with pytest.raises(KeyError) if offset == 2 else contextlib.nullcontext(), producer.transaction() as out:
                assert out.send_arrow(topic, numbers(2)) == 2
                assert out.send_many(other, duckdb.sql("select timestamp '2020-01-01' as t"), timestamp="t") == 1
                out.send_offsets(name, {(name, offset % 2): offset, (other.name, 0): offset})
                if offset == 2:
                    raise KeyError
        with pytest.raises(ottla.Error, match="only in a transaction"):
            out.send_offsets(name, {(name, 0): 9})
        with (
            pytest.raises(ottla.Error, match="can include only one group"),
            producer.transaction() as out,
        ):
            out.send_offsets(name, {(name, 0): 9})
            out.send_offsets("other", {(name, 0): 9})
    with kafka.transactional(name):  # it waits for the markers
        assert kafka.group(name).offsets() == {(name, 1): 3, (other.name, 0): 3}
    assert len(stored(topic)) == 4
    assert [record.timestamp_ms for record in other.read()] == [1577836800000] * 2


def test_a_fenced_producer_says_so(kafka, topic, name):
    with kafka.transactional(name) as old, kafka.transactional(name):
        with pytest.raises(ottla.FencedError), old.transaction() as out:
            assert out.send(topic, b"a").exception() is not None
            out.send_arrow(topic, numbers(1))
            pytest.fail("the table was accepted")


# --- asyncio


def test_asyncio_polls_and_sends(servers, topic, name):
    async def copy():
        async with ottla.aio.connect(servers, buffer_memory=50_000) as kafka, kafka.consumer() as consumer:
            await kafka.create_topic(f"{name}-copy", partitions=2)
            consumer.assign([(name, 0)])
            assert len(await consumer.poll_arrow(0.01)) == 0
            waiting = asyncio.ensure_future(consumer.poll_arrow(SECONDS, ends={(name, 0): 1}))
            assert await kafka.topic(name).send_arrow(numbers(10_000)) == 10_000
            batch = await waiting
            assert batch.offsets == {(name, 0): 1}
            async with kafka.transactional(name) as producer, producer.transaction() as out:
                while batch.offsets:
                    await out.send_arrow(f"{name}-copy", batch.topics[name])
                    out.send_offsets(name, batch.offsets)
                    batch = await consumer.poll_arrow(10**6, ends={(name, 0): 10_000})
            async with kafka.transactional(name):  # it waits for the markers
                assert await kafka.group(name).offsets() == {(name, 0): 10_000}
            return [record.value async for record in kafka.topic(f"{name}-copy").read()]

    assert asyncio.run(asyncio.wait_for(copy(), SECONDS)) == [b"%d" % number for number in range(10_000)]


# --- Typed topics

ORDER = {
    "type": "record",
    "name": "Order",
    "fields": [{"name": "id", "type": "long"}, {"name": "tags", "type": {"type": "array", "items": "string"}}],
}
SCHEMAS = {
    "avro": ottla.Schema(ORDER),
    "protobuf": ottla.Schema(
        'syntax = "proto3"; message A {} message Order { int64 id = 1; repeated string tags = 2; }', message="Order"
    ),
}


@pytest.fixture(scope="module")
def cluster():
    """Apache Kafka has no registry."""
    with ottla.Cluster() as cluster:
        yield cluster


@pytest.mark.parametrize("schema", SCHEMAS)
def test_json_is_encoded_by_the_schema_and_bad_records_have_a_problem(cluster, name, schema):
    orders = cluster.topic(name, key=ottla.Schema('"long"'), value=SCHEMAS[schema])
    good = polars.DataFrame(
        {"key": ["1", None, "3"], "value": ['{"id": 1, "tags": ["a"]}', '{"id": 2, "tags": []}', None]}
    )
    assert orders.send_arrow(good) == 3
    expected = [(1, {"id": 1, "tags": ["a"]}), (None, {"id": 2, "tags": []}), (3, None)]
    assert [(record.key, record.value) for record in orders.read()] == expected
    orders.send_arrow(polars.DataFrame({"key": ["4"], "value": [b"\xffgarbage"]}))  # bytes are not encoded
    orders.send_arrow(polars.DataFrame({"key": [b"\0"], "value": ['{"id": 5, "tags": []}']}))
    with pytest.raises(ottla.Error, match="row 0: value: .*id"):
        orders.send_arrow(polars.DataFrame({"value": ['{"id": "x", "tags": []}']}))

    rows = []
    with cluster.consumer() as consumer:
        consumer.assign([(name, 0)])
        while len(rows) < 5:
            records = consumer.poll_arrow(SECONDS).topics[name]
            decoded = records.decoded(orders)
            assert duckdb.sql("select count(*) from decoded").fetchall() == [(len(records),)]
            rows += polars.DataFrame(decoded).to_dicts()
    assert [(row["decoded_key"], row["decoded_value"]) for row in rows] == [
        *expected,
        (4, None),
        (None, {"id": 5, "tags": []}),
    ]
    assert [row["problem"] and row["problem"].partition(":")[0] for row in rows] == [
        None,
        None,
        None,
        "the value cannot be decoded",
        "the key cannot be decoded",
    ]
    assert rows[3]["value"] == b"\xffgarbage"
    with pytest.raises(TypeError, match="expects a typed topic"):
        records.decoded(cluster.topic(name))
