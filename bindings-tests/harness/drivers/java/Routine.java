// Routine ADDRESS runs an application with the client's default settings, until its input ends. A producer writes numbers to
// java-in, a transactional processor copies them to java-out, a consumer reads that, and an admin client changes topics. It fails
// at the first error that the client does not document as one to retry or to abort on, and if a record is lost or doubled.

import java.time.Duration;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidPartitionsException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.TransactionAbortableException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Routine {
    static final Duration POLL = Duration.ofMillis(200);
    static final Map<String, Integer> counts = new ConcurrentSkipListMap<>();
    static final AtomicInteger sent = new AtomicInteger(), received = new AtomicInteger();
    static volatile boolean stopsWriting, stopsReading;
    static String address;

    interface Work {
        void run() throws Exception;
    }

    static void fail(Throwable why) {
        why.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    static Thread start(Work work) {
        Thread thread = new Thread(() -> {
            try {
                work.run();
            } catch (Throwable error) {
                fail(error);
            }
        });
        thread.start();
        return thread;
    }

    static void count(String what) {
        counts.merge(what, 1, Integer::sum);
    }

    static KafkaProducer<String, String> producer(Map<String, Object> own) {
        Map<String, Object> settings = Servers.withDefaults(address);
        settings.putAll(own);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> consumer(String topic, boolean commitsItself) {
        Map<String, Object> settings = Servers.withDefaults(address);
        settings.putAll(Map.of("group.id", topic, "auto.offset.reset", "earliest", "isolation.level", "read_committed",
                "enable.auto.commit", commitsItself));
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    static void produce() throws Exception {
        try (var producer = producer(Map.of())) {
            for (; !stopsWriting; Thread.sleep(10)) {
                String number = String.valueOf(sent.getAndIncrement());
                producer.send(new ProducerRecord<>("java-in", number, number), (stored, error) -> {
                    if (error != null) fail(error);
                });
            }
        }
    }

    static void process() {
        try (var consumer = consumer("java-in", false); var producer = producer(Map.of("transactional.id", "java"))) {
            producer.initTransactions();
            while (!stopsReading) {
                var records = consumer.poll(POLL);
                if (records.isEmpty()) continue;
                producer.beginTransaction();
                try {
                    for (var record : records) producer.send(new ProducerRecord<>("java-out", record.key(), record.value()));
                    producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                    producer.commitTransaction();
                    count("transactions");
                } catch (CommitFailedException | TransactionAbortableException error) {
                    producer.abortTransaction();
                    for (TopicPartition each : records.partitions()) consumer.seek(each, records.records(each).get(0).offset());
                    count("aborts");
                }
            }
        }
    }

    // After a rebalance it may read an offset again. But no number may have two offsets.
    static void consume() {
        BitSet seen = new BitSet();
        Map<Integer, Long> ends = new HashMap<>();
        try (var consumer = consumer("java-out", true)) {
            while (!stopsReading) {
                for (var record : consumer.poll(POLL)) {
                    if (record.offset() < ends.getOrDefault(record.partition(), 0L)) continue;
                    ends.put(record.partition(), record.offset() + 1);
                    int number = Integer.parseInt(record.value());
                    if (seen.get(number)) throw new AssertionError(number + " is doubled");
                    seen.set(number);
                    if (received.incrementAndGet() == 1) System.out.println("runs");
                }
            }
        }
    }

    // listGroups() asks each node that was alive a moment ago, and waits for one that stops for good in that moment.
    // The test removes the nodes from 10 on.
    static final Pattern REMOVED_NODE = Pattern.compile("^Error listing groups on \\S+ \\(id: \\d\\d");

    // The client repeats a request whose response is lost. `done` is the error that the change then causes.
    static void call(Callable<KafkaFuture<?>> request, Class<?> done) throws Exception {
        for (int attempt = 0; ; ++attempt, Thread.sleep(100)) {
            try {
                request.call().get();
                count("admin calls");
                return;
            } catch (ExecutionException failure) {
                Throwable error = failure.getCause();
                count(error.getClass().getSimpleName());
                if (error.getClass() == done) return;
                boolean hangs = error instanceof TimeoutException && (attempt > 0 || !REMOVED_NODE.matcher(error.getMessage()).find());
                if (!(error instanceof RetriableException) || hangs || attempt == 100) throw failure;
            }
        }
    }

    static void administer() throws Exception {
        try (Admin admin = Admin.create(Servers.withDefaults(address))) {
            for (int round = 0; !stopsWriting; ++round, Thread.sleep(200)) {
                String name = "java-" + round;
                var topic = new ConfigResource(ConfigResource.Type.TOPIC, name);
                var change = new AlterConfigOp(new ConfigEntry("retention.ms", "60000"), AlterConfigOp.OpType.SET);
                call(() -> admin.createTopics(List.of(new NewTopic(name, 1, (short) 3))).all(), TopicExistsException.class);
                call(() -> admin.createPartitions(Map.of(name, NewPartitions.increaseTo(2))).all(), InvalidPartitionsException.class);
                call(() -> admin.incrementalAlterConfigs(Map.of(topic, List.of(change))).all(), null);
                call(() -> admin.describeTopics(List.of(name)).allTopicNames(), null);
                call(() -> admin.listOffsets(Map.of(new TopicPartition("java-in", 0), OffsetSpec.latest())).all(), null);
                call(() -> admin.listGroups().all(), null);
                call(() -> admin.listConsumerGroupOffsets("java-in").all(), null);
                call(() -> admin.deleteTopics(List.of(name)).all(), UnknownTopicOrPartitionException.class);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        address = arguments[0];
        List<Thread> writers = List.of(start(Routine::produce), start(Routine::administer));
        List<Thread> readers = List.of(start(Routine::process), start(Routine::consume));
        System.in.read();
        stopsWriting = true;
        for (Thread thread : writers) thread.join();
        for (int wait = 0; received.get() < sent.get(); ++wait, Thread.sleep(100)) {
            if (wait == 900) fail(new AssertionError("of " + sent + " records, only " + received + " have arrived"));
        }
        stopsReading = true;
        for (Thread thread : readers) thread.join();
        System.out.println("Java: " + sent + " records, " + counts);
    }
}
