package shim;

import static org.apache.kafka.test.TestUtils.waitForCondition;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.requests.ListOffsetsRequest;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorageEvent.EventType;

/**
 * What the tests of tiered storage ask Kafka's LocalTieredStorage about one partition. The answers come from the files
 * of the bucket, so they do not depend on how a node reads those. core/storage/remote/format.cc has their bytes.
 */
public final class RemoteLog {
    /** A span stands for one of Kafka's remote segments. */
    private record Span(long start, long end) {}

    private record Block(Path object, int position) {}

    private record Root(long start, List<Span> spans, List<Block> blocks) {}

    private static final int FRAME_HEADER_SIZE = 10;
    private static final int UPLOAD_ID_SIZE = 32;
    private static final int KEY_NUMBER_WIDTH = 20;
    private static final int POLL_MS = 50;
    /** Kafka's actions wait this long for an epoch, and for an empty store. */
    private static final int ACTION_WAIT_MS = 2000;
    private static final Map<String, RemoteLog> ALL = new HashMap<>();

    private final TopicPartition id;
    private final Path topicFolder;
    /** The ends of the spans that the bucket has had, until a test has seen their deletion. */
    private final Set<Long> spanEnds = new HashSet<>();

    private RemoteLog(TopicPartition id, Path topicFolder) {
        this.id = id;
        this.topicFolder = topicFolder;
    }

    /** The first call needs the topic to exist. */
    public static RemoteLog of(TopicPartition id) throws IOException {
        Node broker = Node.brokers().getFirst();
        String key = broker.clusterId + "/" + id;
        if (!ALL.containsKey(key)) {
            Uuid topic = new Requests(broker).topicIds().get(id.topic());
            ALL.put(key, new RemoteLog(id, broker.bucket().resolve(topic.toString())));
        }
        return ALL.get(key);
    }

    /** All records of the blocks that the newest root leads to. */
    public List<Record> records() throws IOException {
        List<Record> records = new ArrayList<>();
        for (Block block : root().blocks()) {
            var bytes = ByteBuffer.wrap(Files.readAllBytes(block.object())).position(block.position() + FRAME_HEADER_SIZE);
            int size = bytes.getInt();
            MemoryRecords.readableRecords(bytes.slice().limit(size)).records().forEach(records::add);
        }
        return records;
    }

    /** A copy has the base offset of its segment, and a deletion has the number of segments. */
    public boolean awaitEvent(EventType type, int broker, Integer base, long count, long timeoutMs) throws Exception {
        for (long deadline = System.currentTimeMillis() + timeoutMs;; Thread.sleep(POLL_MS)) {
            var partition = requests(broker).partition(id);
            boolean isLeader = partition.isEmpty() || partition.get().leaderId() == broker;
            if (isLeader && (type == EventType.COPY_SEGMENT ? hasCopied(broker, base) : hasDeleted(count))) return true;
            if (System.currentTimeMillis() > deadline) return false;
        }
    }

    public void awaitEmpty() throws InterruptedException {
        waitForCondition(() -> files("roots").isEmpty() && files("data").isEmpty(), ACTION_WAIT_MS,
                         "Remote storage is not empty for " + id);
    }

    public void awaitLogStart(int broker, int epoch, long offset) throws InterruptedException {
        waitForCondition(() -> {
            var start = requests(broker).listOffset(id, ListOffsetsRequest.EARLIEST_TIMESTAMP);
            return start.offset() == offset && start.leaderEpoch() == epoch;
        }, ACTION_WAIT_MS, id + " does not start at offset " + offset + " in epoch " + epoch);
    }

    private static Requests requests(int broker) {
        return new Requests(Node.brokers().stream().filter(node -> node.id == broker).findFirst().orElseThrow());
    }

    /** ListOffsets tells whether the root was committed. */
    private boolean hasCopied(int broker, long base) throws Exception {
        long last = requests(broker).listOffset(id, ListOffsetsRequest.LATEST_TIERED_TIMESTAMP).offset();
        return root().spans().stream().anyMatch(span -> span.start() == base && span.end() - 1 <= last);
    }

    /** The objects of an upload are deleted together, once the log start has passed its end. */
    private boolean hasDeleted(long count) throws IOException {
        Root root = root();
        Set<Long> gone = new HashSet<>(spanEnds);
        root.spans().forEach(span -> gone.remove(span.end()));
        boolean isSwept = files("roots").size() <= 1 && files("data").stream().allMatch(
            object -> Long.parseLong(object.getName().substring(0, KEY_NUMBER_WIDTH)) > root.start());
        return gone.size() >= count && isSwept && spanEnds.removeAll(gone);
    }

    /** In the order of the uploads, and without the temporary files of unfinished PUTs. */
    private List<File> files(String kind) {
        return list(topicFolder.toFile()).filter(folder -> folder.getName().startsWith(id.partition() + "-"))
            .flatMap(folder -> list(new File(folder, kind)))
            .filter(file -> file.getName().matches("\\d+-\\d+-[\\w-]{22}(\\.\\d+)?")).sorted().toList();
    }

    private static Stream<File> list(File folder) {
        return Stream.ofNullable(folder.listFiles()).flatMap(Arrays::stream);
    }

    private Root root() throws IOException {
        List<File> roots = files("roots");
        if (roots.isEmpty()) return new Root(Long.MAX_VALUE, List.of(), List.of());
        try {
            Root root = readRoot(roots.getLast().toPath());
            root.spans().forEach(span -> spanEnds.add(span.end()));
            return root;
        } catch (NoSuchFileException swept) {
            return root();
        }
    }

    /** No test has enough blocks for an index page. */
    private static Root readRoot(Path file) throws IOException {
        var bytes = ByteBuffer.wrap(Files.readAllBytes(file)).position(FRAME_HEADER_SIZE);
        skip(bytes, bytes.getInt() + UPLOAD_ID_SIZE + Integer.BYTES);  // the folder, the upload, its number of objects
        var root = new Root(bytes.getLong(), new ArrayList<>(), new ArrayList<>());
        skip(bytes, bytes.getInt() + Integer.BYTES);  // the topic's name and number of partitions
        for (int left = 2 * bytes.getInt(); left > 0; left--) skip(bytes, bytes.getInt());  // its settings
        long spanStart = -1;
        for (int left = bytes.getInt(); left > 0; left--) {
            long start = bytes.getLong();
            long end = bytes.getLong();
            skip(bytes, Integer.BYTES + 2 * Long.BYTES + 1);  // the epoch, the timestamp, the size and the level
            if (spanStart < 0) spanStart = start;
            if (bytes.get() != 0) {
                root.spans().add(new Span(spanStart, end));
                spanStart = -1;
            }
            String object = "%020d-%020d-%s.%010d".formatted(
                bytes.getLong(), bytes.getLong(), new Uuid(bytes.getLong(), bytes.getLong()), bytes.getInt());
            root.blocks().add(new Block(file.getParent().resolveSibling("data").resolve(object), (int) bytes.getLong()));
            skip(bytes, Long.BYTES + Integer.BYTES);  // the length and the checksum
        }
        return root;
    }

    private static void skip(ByteBuffer bytes, int size) {
        bytes.position(bytes.position() + size);
    }
}
