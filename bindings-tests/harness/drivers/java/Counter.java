// Counter ADDRESS TOPIC PARTITION writes 0, 1, 2 and so on as fast as it can, until its input ends. Nobody else writes there, so each
// number belongs at the offset of the same number. It fails if an acknowledgement or the log says otherwise.

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.LongSerializer;

public class Counter {
    static void fail(String why) {
        System.out.println(why);
        Runtime.getRuntime().halt(1);
    }

    static long write(Map<String, Object> servers, TopicPartition place) {
        Thread input = new Thread(() -> new java.util.Scanner(System.in).hasNext());
        input.start();
        Map<String, Object> settings = new HashMap<>(servers);
        settings.putAll(Map.of("acks", "all", "enable.idempotence", true, "linger.ms", 1, "buffer.memory", 1 << 20, "max.block.ms", 120_000));
        long count = 0;
        try (var producer = new KafkaProducer<>(settings, new LongSerializer(), new LongSerializer())) {
            for (; input.isAlive(); ++count) {
                long number = count;
                producer.send(new ProducerRecord<>(place.topic(), place.partition(), null, number), (stored, error) -> {
                    if (error != null) fail(number + " is not stored: " + error);
                    if (stored.offset() != number) fail(number + " is acknowledged at " + stored.offset());
                    if (number == 0) System.out.println("writes");
                });
            }
        }
        return count;
    }

    static void check(Map<String, Object> servers, TopicPartition place, long count) {
        try (var consumer = new KafkaConsumer<>(servers, new LongDeserializer(), new LongDeserializer())) {
            consumer.assign(List.of(place));
            consumer.seek(place, 0);
            long end = consumer.endOffsets(List.of(place)).get(place);
            if (end != count) fail(count + " records were written, and the log has " + end);
            for (long next = 0; next < count; ) {
                for (ConsumerRecord<Long, Long> record : consumer.poll(Duration.ofSeconds(1))) {
                    if (record.value() != next++) fail(record.value() + " stands at " + record.offset());
                }
            }
        }
    }

    public static void main(String[] arguments) {
        Map<String, Object> servers = Map.of("bootstrap.servers", arguments[0], "reconnect.backoff.max.ms", 200, "request.timeout.ms", 2000);
        TopicPartition place = new TopicPartition(arguments[1], Integer.parseInt(arguments[2]));
        long count = write(servers, place);
        check(servers, place, count);
        System.out.println(count + " records of the Java client");
    }
}
