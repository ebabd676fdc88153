// A member of a share group, which polls and acknowledges when its driver is told to.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

class ShareMember {
    static final Duration POLL = Duration.ofMillis(100);

    final KafkaShareConsumer<byte[], byte[]> consumer;
    final List<ConsumerRecord<byte[], byte[]>> held = new ArrayList<>();

    ShareMember(Map<String, Object> servers, JsonNode fields) {
        Map<String, Object> settings = new HashMap<>(servers);
        settings.putAll(Map.of("group.id", fields.get("group").asText(), "share.acknowledgement.mode", "explicit", "fetch.max.wait.ms", 50));
        if (fields.has("count")) {
            settings.putAll(Map.of("share.acquire.mode", "record_limit", "max.poll.records", fields.get("count").asInt()));
        }
        consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(fields.get("topic").asText()));
    }

    void poll(ArrayNode records) {
        held.clear();
        consumer.poll(POLL).forEach(held::add);
        for (var record : held) {
            KafkaClients.add(records, record).put("partition", record.partition()).put("attempt", record.deliveryCount().get());
        }
    }

    void acknowledge(JsonNode types) {
        int renewed = 0;
        for (int i = 0; i < held.size(); i++) {
            AcknowledgeType type = AcknowledgeType.forId((byte) types.get(i).asInt());
            consumer.acknowledge(held.get(i), type);
            renewed += type == AcknowledgeType.RENEW ? 1 : 0;
        }
        for (var problem : consumer.commitSync().values()) {
            if (problem.isPresent()) throw problem.get();
        }
        // This client returns a renewed record from poll() again, and only then takes its next acknowledgement.
        held.clear();
        while (held.size() < renewed) consumer.poll(POLL).forEach(held::add);
    }
}
