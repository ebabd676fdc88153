"""The `ottla log dump` command as a person uses it. OTTLA_PROGRAM names the program.

The files are what Kafka's classes wrote (the testdata of core/protocol/record and core/storage/log), what is made
by hand here, and the journal of a real node.
"""

import base64
import contextlib
import fcntl
import json
import os
import pathlib
import pty
import signal
import struct
import subprocess
import termios

import pytest
from harness.raw_client import batch

PROGRAM = os.environ.get("OTTLA_PROGRAM", "build/release/bin/ottla")
CORE = pathlib.Path(__file__).parents[3] / "core"
SEGMENT = "00000000000000000000.log"


def golden(path):
    for line in (CORE / path).read_text(encoding="utf-8").splitlines():
        name, hexadecimal, text = line.split("\t")
        yield name, bytes.fromhex(hexadecimal), text


GOLDEN_BATCHES = list(golden("protocol/record/tests/testdata/batches.tsv"))
BATCHES = {name: (data, json.loads(text)) for name, data, text in GOLDEN_BATCHES if not name.startswith("legacy")}
LEGACY = {name: data for name, data, _ in GOLDEN_BATCHES if name.startswith("legacy")}
FILES = {name: (data, json.loads(text)) for name, data, text in golden("storage/log/tests/testdata/files.tsv")}


def batch_at(offset, epoch=0, name="none-three-records"):
    """A batch of three records that starts at `offset`. It patches only fields that the checksum does not cover."""
    data = BATCHES[name][0]
    return struct.pack(">q", offset) + data[8:12] + struct.pack(">i", epoch) + data[16:]


def dump(*arguments, ok=True):
    done = subprocess.run([PROGRAM, "log", "dump", *map(str, arguments)], capture_output=True, text=True, timeout=20)
    assert done.returncode == (0 if ok else 1), (arguments, done.returncode, done.stdout, done.stderr)
    assert ok == (done.stderr == ""), done.stderr
    return done.stdout, done.stderr


def lines(path, *options, ok=True):
    """The printed objects without their member "file", and the text on standard error."""
    printed, errors = dump("--json", *options, path, ok=ok)
    objects = [json.loads(line) for line in printed.splitlines()]
    assert all(o.pop("file") == str(path) for o in objects)
    return objects, errors


@pytest.fixture
def write(tmp_path):
    def write(name, data):
        (tmp_path / name).write_bytes(data)
        return tmp_path / name

    return write


# --- segments


def written_out(value):
    if not isinstance(value, dict):
        return value
    return base64.b64encode(base64.b64decode(value["repeat"]) * value["count"]).decode()


@pytest.mark.parametrize("name", BATCHES)
def test_prints_kafkas_segments_as_kafka_reads_them(name, write):
    data, known = BATCHES[name]
    found, _ = lines(write(SEGMENT, data), "--records")
    batch, records = found[0], found[1:]
    assert (batch["type"], batch["position"], batch["size"], batch["crcValid"]) == ("batch", 0, len(data), True)
    same = [
        "baseOffset",
        "count",
        "partitionLeaderEpoch",
        "producerId",
        "producerEpoch",
        "baseSequence",
        "maxTimestamp",
        "timestampType",
        "compression",
        "transactional",
        "control",
        "crc",
    ]
    if known["deleteHorizonMs"] is None:  # it is stored in the place of the base timestamp
        same.append("baseTimestamp")
    assert {m: batch[m] for m in same} == {m: known[m] for m in same}
    assert batch["lastOffset"] == known["baseOffset"] + known["lastOffsetDelta"]
    assert batch.get("deleteHorizonMs") == known["deleteHorizonMs"]
    assert [{m: r[m] for m in ("offset", "timestamp", "key", "value", "headers")} for r in records] == [
        {**r, "value": written_out(r["value"])} for r in known["records"]
    ]


def test_prints_batches_with_positions_and_records_only_on_request(write):
    file = write(SEGMENT, batch_at(0) + batch_at(3, name="lz4-three-records") + batch_at(10, 4))
    found, _ = lines(file)
    size = len(batch_at(0))
    assert [(b["type"], b["position"], b["baseOffset"], b["lastOffset"], b["partitionLeaderEpoch"]) for b in found] == [
        ("batch", 0, 0, 2, 0),
        ("batch", size, 3, 5, 0),
        ("batch", size + found[1]["size"], 10, 12, 4),
    ]
    found, _ = lines(file, "--records")
    assert [r["offset"] for r in found if r["type"] == "record"] == [0, 1, 2, 3, 4, 5, 10, 11, 12]


def test_an_empty_segment_has_no_batches(write):
    assert lines(write(SEGMENT, b"")) == ([], "")


def test_prints_tables(write):
    file = write(SEGMENT, BATCHES["headers"][0] + batch_at(2) + batch_at(78, 0, "control-commit"))
    printed = dump("--records", file)[0].splitlines()
    assert printed[:5] == [
        str(file),
        "POSITION  FIRST  LAST  TIMESTAMP            PRODUCER  CODEC",
        "       0      0     1  2023-11-14 22:13:20        -1  none",
        "  OFFSET  TIMESTAMP            KEY         VALUE",
        '       0  2023-11-14 22:13:20  "k"         "v"  ["trace"="abc", "null"=null, "empty"="", ""="empty name", '
        '"trace"="twice", "größe-大-🦦"="ü"]',
    ]
    assert printed[8] == '       3  2023-11-14 22:13:20  null        "beta"'
    assert printed[-2:] == [
        "     253     78    78  2023-11-14 22:13:20         9  none  transactional  control",
        "      78  2023-11-14 22:13:20  0x00000001  0x00000000000c  commit",
    ]


def test_lines_fit_the_terminal(write):
    file = write(SEGMENT, BATCHES["headers"][0])
    outer, inner = pty.openpty()
    fcntl.ioctl(inner, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 60, 0, 0))
    assert subprocess.run([PROGRAM, "log", "dump", "--records", file], stdout=inner, timeout=20).returncode == 0
    os.close(inner)
    received = b""
    with contextlib.suppress(OSError):  # a terminal hands its bytes over in pieces, and then fails with EIO
        while piece := os.read(outer, 100_000):
            received += piece
    os.close(outer)
    printed = received.decode().splitlines()
    assert [len(line) for line in printed if line.endswith("...")] == [60, 60]
    assert all(len(line) <= 60 for line in printed[1:])


@pytest.mark.thorough
def test_prints_the_whole_batches_of_a_truncated_segment_and_where_it_ends(write):
    whole = batch_at(0)
    for cut in range(1, len(whole)):
        found, errors = lines(write(SEGMENT, whole + batch_at(3)[:cut]), ok=False)
        assert [o["type"] for o in found] == ["batch", "problem"], cut
        assert found[1]["position"] == len(whole)
        assert f"The last {cut} bytes of the file were not read." in found[1]["problem"]
        assert f"{SEGMENT}: position {len(whole)}: " in errors


@pytest.mark.thorough
def test_finds_a_flipped_bit_anywhere_under_the_checksum(write):
    first, second = batch_at(0), batch_at(3)
    for at in range(17, len(first)):
        damaged = bytearray(first)
        damaged[at] ^= 0x10
        found, _ = lines(write(SEGMENT, bytes(damaged) + second), ok=False)
        assert [o["position"] for o in found if o["type"] == "problem"] == [0], at
        assert found[-1]["type"] == "batch" and found[-1]["crcValid"], "the batch after it is printed all the same"


def test_names_zeros_at_the_end(write):
    found, _ = lines(write(SEGMENT, batch_at(0) + bytes(4096)), ok=False)
    assert found[1]["problem"].startswith("There are zeros where a batch should start")
    assert "4096 bytes" in found[1]["problem"]


def test_reports_offsets_and_epochs_that_go_back(write):
    found, _ = lines(write(SEGMENT, batch_at(3, 5) + batch_at(5, 5) + batch_at(8, 4)), ok=False)
    assert [o["problem"] for o in found if o["type"] == "problem"] == [
        "The batch starts at offset 5, but the batches before it end at 6.",
        "The batch has leader epoch 4, but the one before it has 5.",
    ]
    found, _ = lines(write("00000000000000000100.log", batch_at(99)), ok=False)
    assert found[1]["problem"] == "The batch starts at offset 99, but the batches before it end at 100."


def test_finds_a_wrong_record_count_when_it_prints_records(write):
    data = bytearray(batch_at(0))
    data[57:61] = struct.pack(">i", 4)  # one record more than there are
    data[17:21] = struct.pack(">I", crc32c(data[21:]))
    file = write(SEGMENT, bytes(data))
    assert lines(file)[0][0]["count"] == 4
    found, errors = lines(file, "--records", ok=False)
    assert [o["type"] for o in found] == ["batch", "problem", "record", "record", "record"]
    assert "position 0" in errors


@pytest.mark.parametrize("name", LEGACY)
def test_distinguishes_old_batch_formats_from_damage(name, write):
    found, _ = lines(write(SEGMENT, LEGACY[name]), ok=False)
    assert [o["type"] for o in found] == ["problem"]
    assert "magic 0 or 1" in found[0]["problem"]


# --- indexes and snapshots

INDEXES = {
    "offset-index": ("offsetIndexEntry", 8),
    "offset-index-preallocated": ("offsetIndexEntry", 8),
    "time-index": ("timeIndexEntry", 12),
    "time-index-preallocated": ("timeIndexEntry", 12),
    "aborted-index": ("abortedTransaction", 34),
}


@pytest.mark.parametrize("name", INDEXES)
def test_prints_every_entry_of_kafkas_indexes(name, write):
    data, known = FILES[name]
    found, _ = lines(write(known["file"], data))
    assert found == [{"type": INDEXES[name][0], **entry} for entry in known["entries"]]


@pytest.mark.parametrize("name", ["offset-index", "time-index", "aborted-index"])
def test_prints_an_index_up_to_its_first_wrong_entry(name, write):
    data, known = FILES[name]
    kind, size = INDEXES[name]
    found, errors = lines(write(known["file"], data[: 2 * size] + data[size:]), ok=False)
    assert found[0] == {"type": "problem", "position": 2 * size, "problem": "entries do not ascend"}
    assert found[1:] == [{"type": kind, **entry} for entry in known["entries"][:2]]
    assert f"{known['file']}: position {2 * size}: entries do not ascend" in errors
    found, _ = lines(write(known["file"], data[:-1]), ok=False)
    assert found[0]["position"] == len(data) - size
    assert len(found) == len(known["entries"])


def test_checks_an_offset_index_against_its_segment(write):
    size = len(batch_at(0))
    write(SEGMENT, batch_at(0) + batch_at(3) + batch_at(6))
    index = SEGMENT.replace(".log", ".index")
    assert len(lines(write(index, struct.pack(">4i", 5, size, 8, 2 * size)))[0]) == 2

    def problem(*entries):
        found, _ = lines(write(index, struct.pack(f">{len(entries)}i", *entries)), ok=False)
        (reported,) = [o for o in found if o["type"] == "problem"]
        return reported["position"], reported["problem"]

    assert problem(5, size, 8, 2 * size + 1) == (8, f"No batch starts at position {2 * size + 1} of the segment.")
    assert problem(4, size) == (0, f"The batch at position {size} of the segment ends at offset 5, not 4.")
    assert problem(5, size, 8, 3 * size) == (8, "points beyond the log")


def test_producer_snapshots_are_printed(write):
    data, known = FILES["producer-snapshot"]
    found, _ = lines(write("00000000000000000113.snapshot", data))
    ours = (
        "producerId",
        "producerEpoch",
        "lastSequence",
        "lastOffset",
        "lastTimestamp",
        "coordinatorEpoch",
        "currentTxnFirstOffset",
    )
    theirs = (
        "producerId",
        "epoch",
        "lastSequence",
        "lastOffset",
        "timestamp",
        "coordinatorEpoch",
        "transactionFirstOffset",
    )
    assert [[p[m] for m in ours] for p in found] == sorted([p[m] for m in theirs] for p in known["entries"])
    assert lines(write("00000000000000000000.snapshot", FILES["producer-snapshot-empty"][0]))[0] == []
    for cut in range(0, len(data), 5):
        found, _ = lines(write("00000000000000000113.snapshot", data[:cut]), ok=False)
        assert [o["type"] for o in found] == ["problem"], cut


# --- small files


def test_leader_epochs_are_printed(write):
    for name in ("leader-epochs", "leader-epochs-empty"):
        data, known = FILES[name]
        found, _ = lines(write("leader-epoch-checkpoint", data))
        assert found == [{"type": "leaderEpoch", **entry} for entry in known["entries"]]


@pytest.mark.parametrize(
    "name",
    [
        "recovery-point-offset-checkpoint",
        "log-start-offset-checkpoint",
        "cleaner-offset-checkpoint",
        "replication-offset-checkpoint",
    ],
)
def test_offset_checkpoints_are_printed(name, write):
    data, known = FILES["offset-checkpoint"]
    found, _ = lines(write(name, data))
    assert found == [{"type": "offset", **entry} for entry in known["entries"]]
    assert lines(write(name, data[:-1]), ok=False)[0][0]["type"] == "problem"


def test_partition_metadata_and_the_clean_shutdown_file_are_printed(write):
    data, known = FILES["partition-metadata"]
    for name in ("partition.metadata", "partition.metadata.tmp"):
        assert lines(write(name, data))[0] == [{"type": "partitionMetadata", "topicId": known["topicId"]}]
    data, _ = FILES["clean-shutdown-0"]
    assert lines(write(".kafka_cleanshutdown", data))[0] == [
        {"type": "cleanShutdown", "content": base64.b64encode(data).decode()}
    ]


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def sealed(letters, body, version=1):
    rest = struct.pack(">h", version) + body
    return letters + struct.pack(">I", crc32c(rest)) + rest


TOPIC_ID = bytes(range(16))
TOPIC_ID_TEXT = "AAECAwQFBgcICQoLDA0ODw"


def checksums():
    segment = struct.pack(">6q", 0, 100, 300_000, 1000, 2000, 99) + struct.pack(">6I", 80, 1, 120, 2, 0, 0)
    chunks = struct.pack(">5I", 2, 262_200, 11, 300_000, 12)
    snapshot = struct.pack(">qII", 100, 9, 3) + b"abc"
    return sealed(b"otsm", TOPIC_ID + struct.pack(">IqqI", 7, 5, 120, 1) + segment + chunks + snapshot, version=2)


def test_our_checksums_are_printed_and_their_chunks_on_request(write):
    file = write("ottla.sums", checksums())
    found, _ = lines(file)
    assert found == [
        {
            "type": "checksums",
            "topicId": TOPIC_ID_TEXT,
            "changes": 7,
            "logStart": 5,
            "syncedEnd": 120,
            "segments": 1,
            "snapshotOffset": 100,
            "snapshotCrc": 9,
            "windowsSize": 3,
        },
        {
            "type": "segment",
            "baseOffset": 0,
            "endOffset": 100,
            "size": 300_000,
            "firstTimestamp": 1000,
            "largestTimestamp": 2000,
            "largestTimestampOffset": 99,
        }
        | {
            "indexSize": 80,
            "indexCrc": 1,
            "timeIndexSize": 120,
            "timeIndexCrc": 2,
            "abortedIndexSize": 0,
            "abortedIndexCrc": 0,
            "chunks": 2,
        },
    ]
    assert lines(file, "--records")[0][2:] == [
        {"type": "chunk", "baseOffset": 0, "end": 262_200, "crc": 11},
        {"type": "chunk", "baseOffset": 0, "end": 300_000, "crc": 12},
    ]


@pytest.mark.thorough
def test_any_flip_in_the_side_file_is_found(write):
    data = checksums()
    for at in range(len(data)):
        assert [o["type"] for o in lines(write("ottla.sums", flipped(data, at)), ok=False)[0]] == ["problem"], at


def flipped(data, at):
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]


# --- the journal

BATCH = batch([b"tea", b"milk"])
FRAME_HEADER_SIZE = 98


@pytest.fixture
def journal(node, tmp_path):
    """The journal of a node that was killed after three batches for orders-0, each in a frame of its own."""
    started = node()
    with started.client() as client:
        assert client.create_topic("orders") == 0
        assert [client.produce("orders", BATCH) for _ in range(3)] == [(0, 0), (0, 2), (0, 4)]
    started.stop(signal.SIGKILL)
    (file,) = (tmp_path / "data").glob("ottla.journal.[0-9]*")
    return file


def copies(found):
    return [o for o in found if o.get("kind") == "batches"]


def test_prints_the_records_of_a_journal(journal):
    found, _ = lines(journal)
    assert {o["type"] for o in found} == {"journalRecord"}
    frames = sorted({(o["frame"], o["position"]) for o in found})
    # The founder's first frame only creates the journal, and has no records.
    assert [frame for frame, _ in frames] == list(range(2, len(frames) + 2))
    assert all(position % 4096 == 0 for _, position in frames)
    created = next(o for o in found if o.get("partition") == "orders-0")
    (metadata,), _ = lines(journal.parent / "orders-0/partition.metadata")
    assert (created["kind"], created["topicId"], created["logEnd"]) == ("create", metadata["topicId"], 0)
    assert [(o["log"], o["partition"], o["logStart"], o["logEnd"], o["copiedSize"]) for o in copies(found)] == [
        (created["log"], "orders-0", 0, end, len(BATCH)) for end in (2, 4, 6)
    ]


def test_prints_the_segments_and_epochs_of_a_journal_on_request(journal):
    found, _ = lines(journal, "--records")
    assert [o for o in found if o["type"] == "journalRecord"] == lines(journal)[0]
    stored = (journal.parent / "orders-0" / SEGMENT).read_bytes()[: 3 * len(BATCH)]
    assert found[found.index(copies(found)[-1]) + 1] == {
        "type": "journalSegment",
        "baseOffset": 0,
        "endOffset": 6,
        "size": len(stored),
        "crc": crc32c(stored),
        "snapshotCrc": 0,
    }
    assert found[found.index(copies(found)[0]) + 2] == {"type": "leaderEpoch", "epoch": 0, "startOffset": 0}


def test_prints_a_journal_as_a_table(journal):
    name, head, *rows = dump(journal)[0].splitlines()
    assert (name, head.split()) == (str(journal), "FRAME KIND PARTITION START END HIGH WATERMARK COPIED".split())
    assert [row.split() for row in rows if " batches " in row] == [
        [str(o["frame"]), "batches", "orders-0", "0", str(o["logEnd"]), str(o["highWatermark"]), str(len(BATCH))]
        for o in copies(lines(journal)[0])
    ]


@pytest.mark.parametrize("at", [0, 10, 18, 26, FRAME_HEADER_SIZE], ids=["magic", "salt", "number", "size", "body"])
def test_reports_a_damaged_frame_and_prints_the_frames_after_it(at, journal):
    intact, _ = lines(journal)
    position = copies(intact)[1]["position"]
    journal.write_bytes(flipped(journal.read_bytes(), position + at))
    found, errors = lines(journal, ok=False)
    assert [o["position"] for o in found if o["type"] == "problem"] == [position]
    assert [o for o in found if o["type"] != "problem"] == [o for o in intact if o["position"] != position]
    assert f"{journal.name}: position {position}: A frame has a wrong checksum." in errors


def test_reports_a_missing_frame(journal):
    position, data = copies(lines(journal)[0])[1]["position"], journal.read_bytes()
    journal.write_bytes(data[:position] + bytes(4096) + data[position + 4096 :])
    found, _ = lines(journal, ok=False)
    assert [(o["position"], o["problem"]) for o in found if "problem" in o] == [(position, "Frames are missing.")]
    assert [o["logEnd"] for o in copies(found)] == [2, 6]


def test_a_journal_ends_with_the_shutdown_and_its_spare_file_is_passed_over(journal, node, write):
    assert node().stop() == 0
    printed, _ = dump("--json", *sorted(journal.parent.glob("ottla.journal.*")), write("ottla.journal.spare", b"old"))
    found = [json.loads(line) for line in printed.splitlines()]
    last = [o for o in found if o.get("partition") == "orders-0"][-1]
    assert (last["kind"], last["logEnd"], found[-1]["kind"]) == ("manifest", 6, "shutdown")


# --- files


@pytest.mark.parametrize("state", [".deleted", ".cleaned", ".swap"])
def test_reads_files_that_a_crash_left_or_that_are_being_deleted(state, write):
    assert len(lines(write(SEGMENT + state, batch_at(0)))[0]) == 1


def test_prints_the_other_files_when_one_is_bad(write, tmp_path):
    good = write(SEGMENT, batch_at(0))
    odd = write("notes.txt", b"")
    folder = tmp_path / "00000000000000000007.log"
    folder.mkdir()
    missing = tmp_path / "00000000000000000009.log"
    nowhere = tmp_path / "no" / SEGMENT
    printed, errors = dump("--json", odd, missing, folder, nowhere, good, ok=False)
    assert [json.loads(line)["type"] for line in printed.splitlines()] == ["problem"] * 4 + ["batch"]
    assert "notes.txt: The file name is not that of any log file." in errors
    assert errors.count("no such file or directory") == 2
    assert "a directory where a file was expected" in errors
    assert errors.splitlines()[-1] == "ottla: 4 of 5 files are damaged or unreadable"


def test_reads_files_in_the_current_folder(write):
    folder = write(SEGMENT, batch_at(0)).parent
    done = subprocess.run(
        [pathlib.Path(PROGRAM).resolve(), "log", "dump", SEGMENT],
        cwd=folder,
        capture_output=True,
        text=True,
        timeout=20,
    )
    assert (done.returncode, done.stdout.splitlines()[0]) == (0, SEGMENT)


def test_needs_at_least_one_file():
    done = subprocess.run([PROGRAM, "log", "dump"], capture_output=True, text=True, timeout=20)
    assert done.returncode == 2
