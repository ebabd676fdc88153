// The scenario of old_releases_test.py for Kafka's Java client.

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Scenario {
    static String servers;
    static String name;

    static KafkaProducer<String, String> producer(String setting, String value) {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", servers, "acks", "all", setting, value));
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> member() {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", servers, "group.id", name,
            "auto.offset.reset", "earliest", "enable.auto.commit", false, "isolation.level", "read_committed"));
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        return consumer;
    }

    static List<String> read(KafkaConsumer<String, String> consumer, int count) {
        List<String> values = new ArrayList<>();
        while (values.size() < count) consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
        return values;
    }

    public static void main(String[] arguments) throws Exception {
        servers = arguments[0];
        name = arguments[1];
        long started = Long.parseLong(arguments[2]);
        TopicPartition place = new TopicPartition(name, 0);
        try (Admin admin = Admin.create(new HashMap<String, Object>(Map.of("bootstrap.servers", servers)))) {
            admin.createTopics(List.of(new NewTopic(name, 2, (short) 1))).all().get();
        }
        long time = started;
        for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) {
            try (var producer = producer("compression.type", codec)) {
                System.out.println("sent " + producer.send(new ProducerRecord<>(name, 0, time++, null, codec)).get().offset());
            }
        }

        try (var consumer = member()) {
            read(consumer, 5).forEach(value -> System.out.println("read " + value));
            consumer.commitSync();
            System.out.println("earliest " + consumer.beginningOffsets(List.of(place)).get(place));
            System.out.println("at a time " + consumer.offsetsForTimes(Map.of(place, started + 2)).get(place).offset());
            System.out.println("latest " + consumer.endOffsets(List.of(place)).get(place));
        }

        try (var producer = producer("transactional.id", name); var consumer = member()) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(name, 0, null, "aborted")).get();
            producer.abortTransaction();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(name, 0, null, "last")).get();
            producer.commitTransaction();
            read(consumer, 1).forEach(value -> System.out.println("resumed with " + value));
        }
    }
}
