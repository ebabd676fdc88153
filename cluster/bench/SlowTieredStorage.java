// Apache Kafka's LocalTieredStorage for the suite `tiering`. It delays each call by rsm.config.delay.ms, and appends a
// byte to the file rsm.config.reads.file for each read.

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.server.log.remote.storage.LocalTieredStorage;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata.CustomMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteStorageException;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;

public class SlowTieredStorage implements RemoteStorageManager {
    final LocalTieredStorage storage = new LocalTieredStorage();
    long delayMs;
    Path reads;

    @Override
    public void configure(Map<String, ?> settings) {
        delayMs = Long.parseLong(settings.get("delay.ms").toString());
        reads = Path.of(settings.get("reads.file").toString());
        storage.configure(settings);
    }

    LocalTieredStorage delayed(boolean isRead) throws RemoteStorageException {
        try {
            if (isRead) Files.write(reads, new byte[1], StandardOpenOption.APPEND);
            Thread.sleep(delayMs);
            return storage;
        } catch (IOException | InterruptedException problem) {
            throw new RemoteStorageException(problem);
        }
    }

    @Override
    public Optional<CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata segment, LogSegmentData data) throws RemoteStorageException {
        return delayed(false).copyLogSegmentData(segment, data);
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) throws RemoteStorageException {
        return delayed(true).fetchLogSegment(segment, start);
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int last) throws RemoteStorageException {
        return delayed(true).fetchLogSegment(segment, start, last);
    }

    @Override
    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) throws RemoteStorageException {
        return delayed(true).fetchIndex(segment, type);
    }

    @Override
    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) throws RemoteStorageException {
        delayed(false).deleteLogSegmentData(segment);
    }

    @Override
    public void close() {
        storage.close();
    }
}
