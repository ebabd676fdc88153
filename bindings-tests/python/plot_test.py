"""What the plots of `ottla.plot` and of a simulation's log draw."""

import datetime

import ottla
import pytest
from ottla._display.plots import COLOURS, GREY, LIGHT_BLUE, RED

pytestmark = pytest.mark.usefixtures("pyplot")

NOON = datetime.datetime(2026, 3, 2, 12, tzinfo=datetime.UTC)
SECOND = datetime.timedelta(seconds=1)


def texts(labels):
    return [label.get_text() for label in labels]


def bars(axes, colour):
    """The row, the start and the end of each horizontal bar of this colour."""
    from matplotlib.colors import same_color

    return [
        (round(bar.get_center()[1]), bar.get_x(), bar.get_x() + bar.get_width())
        for bar in axes.patches
        if same_color(bar.get_facecolor(), colour) and bar.get_width()
    ]


def drawn(axes):
    """Renders the figure, which finds what matplotlib only rejects then."""
    axes.figure.canvas.draw()
    return axes


def test_offsets_has_a_box_for_each_record_and_a_line_for_each_committed_offset(kafka, name):
    name = name[-12:]  # as a label, the whole name is wider than the figure
    kafka.create_topic(name, partitions=2)
    topic = kafka.topic(name, value="int")
    for number in range(3):
        topic.send(number, partition=1)
    with topic.consume(name) as records:
        next(record for record in records if record.offset == 2)
    axes = drawn(ottla.plot.offsets(topic, [name, f"{name}-new"]))
    assert texts(axes.get_yticklabels()) == [f"{name}-0", f"{name}-1"]
    assert bars(axes, GREY) == [(1, 0, 1), (1, 1, 2), (1, 2, 3)]
    old, new = ({round(line[:, 1].mean()): line[0, 0] for line in group.get_segments()} for group in axes.collections)
    assert old[1] == 2 and new == {}
    assert texts(axes.get_legend().get_texts()) == [name, f"{name}-new"]


def test_offsets_has_one_bar_for_a_long_partition(kafka, name):
    name = name[-12:]
    kafka.create_topic(name, partitions=1)
    topic = kafka.topic(name, value="int")
    assert bars(drawn(ottla.plot.offsets(topic)), GREY) == []
    topic.send_many(range(1000))
    assert bars(drawn(ottla.plot.offsets(topic)), GREY) == [(0, 0, 1000)]


def segment_of(directory, records, **producer):
    """The file of a partition with a batch for each record."""
    with ottla.Cluster(directory) as cluster, ottla.connect(cluster.bootstrap_servers, **producer) as kafka:
        kafka.create_topic("orders", settings={"index.interval.bytes": 100})
        for key, value in records:
            kafka.topic("orders").send(value, key=key, headers={"from": b"shop"}).result()
    [path] = directory.glob("orders-0/*.log")
    return path


def test_segment_shows_batches_keys_values_and_index_entries(tmp_path):
    path = segment_of(tmp_path, [("eu", b"$tea^$"), (None, b"\xff"), ("us", None)])
    data = path.read_bytes()
    axes = drawn(ottla.plot.segment(path))
    sizes = [int(end) for _, _, end in bars(axes, "#EFECE4")]
    starts = [0, sizes[0], sizes[0] + sizes[1]]
    assert sum(sizes) == len(data)
    assert texts(axes.get_yticklabels()) == ["byte 0", f"byte {starts[1]}", f"index: offset 2\n→ byte {starts[2]}"]
    assert texts(axes.texts) == ["offsets 0 to 0", "eu", "$tea^$", "offsets 1 to 1", "offsets 2 to 2", "us"]
    for colour, expected in ((COLOURS[4], [b"eu", b"us"]), ("#F0B64A", [b"$tea^$", b"\xff"])):
        assert [data[starts[row] :][int(start) : int(end)] for row, start, end in bars(axes, colour)] == expected
    assert len(ottla.plot.segment(path, batches=2).get_yticks()) == 2


@pytest.mark.parametrize(("codec", "sizes"), [("none", [300]), ("gzip", [])])
def test_segment_has_no_text_for_a_long_value_and_no_values_for_a_compressed_batch(tmp_path, codec, sizes):
    axes = ottla.plot.segment(segment_of(tmp_path, [(None, b"x" * 300)], compression_type=codec))
    assert [end - start for _, start, end in bars(axes, "#F0B64A")] == sizes
    assert texts(axes.texts) == ["offsets 0 to 0"]


def test_segment_ends_before_an_incomplete_batch(tmp_path):
    data = segment_of(tmp_path / "data", [("eu", b"tea")] * 2).read_bytes()
    copy = tmp_path / "copy.log"
    copy.write_bytes(data[:-1])
    assert texts(ottla.plot.segment(copy).get_yticklabels()) == ["byte 0"]
    copy.write_bytes(bytes(100))
    with pytest.raises(ValueError, match="copy.log does not begin with a record batch"):
        ottla.plot.segment(copy)


@pytest.mark.thorough
def test_a_record_is_late_from_the_end_of_its_window(kafka, name):
    kafka.create_topic(name, partitions=1, settings={"retention.ms": -1})
    topic = kafka.topic(name, value="int")
    for event, arrival in ((0, 59), (59, 60), (30, 200), (60, 61)):
        topic.send(event, timestamp=NOON + arrival * SECOND)

    def plot(records, window):
        return ottla.plot.late_records(records, event_time=lambda record: NOON + record.value * SECOND, window=window)

    def seconds(points):
        return [tuple(round(days * 86400 - NOON.timestamp()) for days in point) for point in points]

    above, below = drawn(plot(topic.read(), 60 * SECOND)).figure.axes
    windows, on_time, late = above.collections
    assert [seconds(line) for line in windows.get_segments()] == [[(0, 60), (60, 60)], [(60, 120), (120, 120)]]
    assert (on_time.get_label(), seconds(on_time.get_offsets())) == ("on time", [(0, 59), (60, 61)])
    assert (late.get_label(), seconds(late.get_offsets())) == ("late", [(59, 60), (30, 200)])
    assert [(bar.get_y(), bar.get_height()) for bar in below.patches] == [(0, 1), (0, 1), (1, 2), (1, 0)]
    drawn(plot(topic.read(), 3600 * SECOND))  # none is late
    with pytest.raises(ValueError, match="records: there are none"):
        plot([], SECOND)
    with pytest.raises(ValueError, match="window: expects a positive duration"):
        plot(topic.read(), 0 * SECOND)


@pytest.mark.thorough
def test_group_shows_the_assignment_the_total_lag_and_events():
    sim = ottla.Simulation()
    sim.create_topic("orders", partitions=2)
    sim.producer("orders", every_ms=5, partitioner_class="roundrobin")
    consumer = sim.consumer("orders", group_id="billing")
    sim.run(ms=300)
    consumer.kill()
    sim.run(ms=200)
    history = sim.history(group="billing")
    above, below = drawn(ottla.plot.group(history, events={"crash": 300}, start_ms=100)).figure.axes
    assert max(end for _, _, end in bars(above, COLOURS[0])) == pytest.approx(300)
    assert [(text.get_text(), text.xy[0]) for text in above.texts] == [("crash", 300)]
    assert below.get_xlim() == (100, 500)
    lags = [history.where(partition=partition)["lag"][-1] for partition in (0, 1)]
    assert min(lags) > 0 and below.collections[0].get_paths()[0].vertices[:, 1].max() == sum(lags)
    assert len(ottla.plot.group(history, lag=False).figure.axes) == 1
    with pytest.raises(TypeError, match=r"expects the table of Simulation.history\(group=...\)"):
        ottla.plot.group(sim.history("orders"))


def test_a_partition_has_a_lane_for_each_replica_with_what_only_an_isolated_leader_has():
    from matplotlib.colors import same_color

    sim = ottla.Simulation()
    sim.create_topic("orders", replicas=[1, 2, 3])
    producer = sim.producer("orders", acks=1, count=0, linger_ms=0)
    for step in (f"send {producer} 5", "isolate 1", f"send {producer} 5", "kill 1", "heal all"):
        sim.step(step)
        sim.run(ms=1_000)
    sim.node(1).restart()
    sim.run(ms=1_000)
    axes = drawn(sim.history("orders").plot())

    def colour(ms, offset):
        """In the lane of node 1, which is 0.62 high and has room for ten records. Later fills cover earlier ones."""
        point = ms, 0.4 - 0.062 * (offset + 0.5)
        fills = [fill for fill in axes.collections if len(fill.get_facecolor()) and fill.get_paths()]
        found = [fill.get_facecolor()[0] for fill in fills if fill.get_paths()[0].contains_point(point)]
        return found and next(known for known in (COLOURS[0], LIGHT_BLUE, GREY) if same_color(known, found[-1]))

    assert [[colour(ms, offset) for offset in (4, 5)] for ms in (900, 2_900, 3_900, 5_900)] == [
        [COLOURS[0], []],
        [COLOURS[0], LIGHT_BLUE],
        [GREY, GREY],
        [COLOURS[0], []],
    ]
    assert texts(axes.get_yticklabels()) == ["node 1", "node 2", "node 3"]
    labels = texts(axes.texts)
    assert [labels.count(text) for text in ("truncated: 5", "end 5", "leader")] == [1, 3, 2]
    assert "//" in labels and axes.get_xlim() == (0, 6_000)


def test_runs_has_a_dot_for_each_run():
    axes = drawn(ottla.plot.runs({"acks=1": [0, 3, 3], "acks=all": [0]}, label="lost records"))
    assert [dots.get_offsets().round().tolist() for dots in axes.collections] == [[[0, 0], [3, 0], [3, 0]], [[0, 1]]]
    assert texts(axes.get_yticklabels()) == ["acks=1", "acks=all"] and axes.get_xlabel() == "lost records"
    assert texts(axes.texts) == ["at least one in\n2 of 3 runs", "at least one in\n0 of 1 runs"]


def test_a_log_shows_records_markers_and_the_last_stable_offset():
    sim = ottla.Simulation()
    sim.create_topic("orders")
    sim.create_topic("invoices")
    assert not drawn(sim.log("invoices").plot()).patches
    worker = sim.worker("orders", "invoices", max_poll_records=2)
    sim.run(ms=200)
    sim.producer("orders", every_ms=50, records=2)
    while len(worker.handled) < 4:
        sim.run(ms=1)
    worker.kill(before="commit")
    sim.run(ms=100)
    axes = drawn(sim.log("invoices").plot())
    assert texts(axes.texts) == ["1", "2", "commit", "3", "4"]
    assert [round(start + 0.45) for _, start, _ in bars(axes, COLOURS[1])] == [3, 4]
    assert [(line.get_label(), line.get_xdata()[0]) for line in axes.lines] == [("last stable offset", 2.5)]
    sim.run(ms=1000)
    assert not drawn(sim.log("orders").plot()).texts  # they would overlap


def test_without_matplotlib_the_error_says_what_to_install(script):
    text = "import sys, ottla; sys.modules['matplotlib'] = None; ottla.plot.runs({}, label='')"
    assert script(text).end(code=1)[1].endswith("ModuleNotFoundError: plots need matplotlib: pip install matplotlib\n")


def test_schema_ids_has_a_colour_for_each_id(kafka, name):
    topic = kafka.topic(name[-12:])
    topic.send_many([b"\0\0\0\0\7a", b"text", b"\0\0\0\1\0", b"\0\0\0\0\7b", None], key=lambda _: "k")
    axes = drawn(ottla.plot.schema_ids(topic.read()))
    assert [[start for _, start, _ in bars(axes, colour)] for colour in (GREY, *COLOURS[:2])] == [[1, 4], [0, 3], [2]]
    assert texts(axes.figure.legends[0].get_texts()) == ["no schema id", "schema id 7", "schema id 256"]
    with pytest.raises(ValueError, match="records: there are none"):
        ottla.plot.schema_ids([])


def test_jobs_has_a_row_for_each_worker_and_begins_with_the_first_attempt():
    axes = ottla.plot.jobs([("bob", 7, 12, 15, True), ("ann", 7, 10, 11, False)])
    assert texts(axes.get_yticklabels()) == ["ann", "bob"]
    assert (bars(axes, RED), bars(axes, COLOURS[0])) == ([(0, 0, 1)], [(1, 2, 5)])
