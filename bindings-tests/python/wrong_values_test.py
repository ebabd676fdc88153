"""Wrong values get an error that names the argument, and says what would be right."""

import pickle

import ottla
import pytest


@pytest.fixture(scope="module")
def things(kafka):
    """What the calls below use."""
    kafka.create_topic("wrong-values", partitions=2, exist_ok=True)
    plain = kafka.topic("wrong-values")
    return {
        "ottla": ottla,
        "kafka": kafka,
        "plain": plain,
        "numbers": kafka.topic("wrong-values", value="int"),
        "pickle": pickle,
    }


@pytest.mark.parametrize(
    "call, kind, text",
    [
        ('ottla.connect("")', ValueError, 'bootstrap_servers: expects the address of a broker, as in "broker:9092"'),
        ('ottla.connect("localhost")', ValueError, "expects addresses as host:port, separated by commas"),
        ('ottla.connect("localhost:1", timeout="x")', TypeError, "timeout: expects a number of seconds, not str"),
        (
            'ottla.connect("localhost:1", settings={"queue.buffering.max.ms": 3})',
            ValueError,
            "Kafka's name for queue.buffering.max.ms is linger.ms",
        ),
        ("kafka.topic(5)", TypeError, "topic: expects a name, not 5"),
        (
            'kafka.topic("t", key="utf8")',
            ValueError,
            "key: expects bytes, str, json, int, float or a pair of functions (encode, decode), not 'utf8'",
        ),
        ('kafka.create_topic("x", partitions=0)', ValueError, "partitions: expects a whole number of 1 or more, not 0"),
        (
            'kafka.create_topic("x", partitions="3")',
            TypeError,
            "partitions: expects a whole number of 1 or more, not '3'",
        ),
        ('kafka.create_topic("x", settings=[5])', TypeError, "settings must be a dictionary, not list"),
        ('kafka.group("")', ValueError, "group: expects a name, not ''"),
        ('plain.send(b"x").result("soon")', TypeError, "timeout: expects a number of seconds, not str"),
        ('plain.send("x")', TypeError, "value: expects bytes, not 'x'; topic(..., value=\"str\") takes other values"),
        ('plain.send(b"x", key=5)', TypeError, "key: expects a str, not 5"),
        ('numbers.send("5")', TypeError, "value: expects an int of at most 8 bytes, not '5'"),
        ("numbers.send(1 << 70)", TypeError, "value: expects an int of at most 8 bytes, not 1180591620717411303424"),
        (
            'plain.send(b"x", headers=["a"])',
            TypeError,
            'headers: expects a dictionary or pairs of a name and bytes or a str, as in {"source": "shop"}, not \'a\'',
        ),
        (
            'plain.send(b"x", headers={"a": 5})',
            TypeError,
            "headers: expects a dictionary or pairs of a name and bytes",
        ),
        ('plain.send(b"x", headers=5)', TypeError, "headers: expects a dictionary or pairs of a name and bytes"),
        ('plain.send(b"x", partition="0")', TypeError, "partition: expects a whole number of 0 or more, not '0'"),
        (
            'plain.send(b"x", partition=7)',
            LookupError,
            "topic wrong-values has no partition 7; it has 2, numbered from 0",
        ),
        ('plain.send(b"x", timestamp="soon")', ValueError, "timestamp: expects milliseconds, a datetime"),
        (
            'plain.send(b"x").add_done_callback(5)',
            TypeError,
            "callback: expects a function that takes a delivery, not 5",
        ),
        (
            'plain.send_many(b"abc")',
            TypeError,
            "send_many expects several values, not a single bytes; use send() for one value",
        ),
        (
            'plain.send_many([b"a"], key=5)',
            TypeError,
            "key: expects a function that takes a value, or the name of a field, not 5",
        ),
        ('plain.read(last="3")', TypeError, "last: expects a whole number of 1 or more, not '3'"),
        ("plain.read(partition=7)", LookupError, "topic wrong-values has no partition 7; it has 2, numbered from 0"),
        (
            "plain.read(start=1.5)",
            TypeError,
            "start: expects an offset as an int, a datetime, a timedelta or a string, not float",
        ),
        ("plain.read(start=-1)", ValueError, 'you can also use "earliest", "latest" or last=10'),
        ("plain.read(start=1_800_000_000_000)", ValueError, "looks like a timestamp; pass it as a datetime"),
        ('plain.send(b"x", key=b"k")', TypeError, 'topic(..., key="bytes") takes other values'),
        ('plain.send(b"x", timestamp=1.5)', TypeError, "timestamp: expects milliseconds"),
        ('plain.send(b"x").get()', AttributeError, "result() waits for a delivery"),
        ("kafka.producer()", AttributeError, "kafka.topic(name).send(value)"),
        (
            'kafka.create_topic("x", num_partitions=3)',
            TypeError,
            "has no argument num_partitions; it is called partitions",
        ),
        (
            'plain.consume("g", auto_offset_reset="latest")',
            TypeError,
            "it takes group, follow, auto_ack. Pass client settings to ottla.connect()",
        ),
        ('kafka.consumer("g").subscribe(["^a.*"])', ValueError, "for a pattern, pass re.compile('a.*')"),
        ('kafka.consumer("g").commit(5)', TypeError, "{(record.topic, record.partition): record.offset + 1}"),
        ("plain.consume(None)", TypeError, "group: expects a name, not None"),
        (
            "pickle.dumps(kafka)",
            TypeError,
            "a connection belongs to its process and cannot be pickled; open a new one in the other process",
        ),
        (
            'pickle.dumps(plain.send(b"x"))',
            TypeError,
            "a delivery belongs to its process and cannot be pickled; pickle its result() instead",
        ),
        (
            'pickle.loads(pickle.dumps(plain)).send(b"x")',
            ottla.Error,
            "an unpickled object has no connection; open one and get the topic from it",
        ),
        (
            "list(pickle.loads(pickle.dumps(plain.read())))",
            ottla.Error,
            "an unpickled object has no connection; open one and get the topic from it",
        ),
    ],
)
def test_the_error_helps(things, call, kind, text):
    with pytest.raises(kind) as caught:
        eval(call, things)
    assert text in str(caught.value)


def test_the_commit_of_one_record_gets_a_hint(kafka, name):
    topic = kafka.topic(name)
    topic.send(b"tea").result()
    with topic.consume(name) as records, pytest.raises(TypeError, match=r"ack\(record\) acknowledges one"):
        records.commit(next(iter(records)))


def test_a_handle_explains_why_it_cannot_be_pickled(kafka):
    for handle in (kafka.admin, kafka.group("any"), kafka.subject("any")):
        with pytest.raises(TypeError, match="a connection belongs to its process and cannot be pickled"):
            pickle.dumps(handle)
    with pytest.raises(TypeError, match="a simulation cannot be pickled"):
        pickle.dumps(ottla.Simulation().nodes[0])


def test_a_member_of_a_group_cannot_be_pickled_and_its_batches_have_a_size(things):
    with things["plain"].consume("wrong-values") as records:
        with pytest.raises(
            TypeError, match="a group member belongs to its process and cannot be pickled; pickle its records instead"
        ):
            pickle.dumps(records)
        with pytest.raises(ValueError, match="size: expects a whole number of 1 or more, not 0"):
            next(records.batches(0))
