package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.ottla.junit.Injection;
import io.github.ottla.junit.OttlaCluster;
import io.github.ottla.spring.EmbeddedOttla;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@EmbeddedOttla(partitions = 1, topics = "ledger")
class LedgerTest {
  /** The first row shows the bug, and the second its fix. */
  @ParameterizedTest
  @CsvSource({"1, 2", "all, 1"})
  void aLostAcknowledgementDoublesAnOrderWithoutIdempotence(String acks, int copies, OttlaCluster cluster) {
    long before = recordCount(cluster);
    var lost = cluster.inject(new Injection().api("Produce").topic("ledger").drop("response").times(1));
    try (Ledger ledger = new Ledger(cluster.bootstrapServers(), acks)) {
      ledger.record(new Order("tea", 1));
    }
    assertEquals(1, lost.hits());
    assertEquals(copies, recordCount(cluster) - before);
  }

  private static long recordCount(OttlaCluster cluster) {
    TopicPartition ledger = new TopicPartition("ledger", 0);
    try (var consumer = new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", cluster.bootstrapServers()), new OrderSerde(), new OrderSerde())) {
      return consumer.endOffsets(List.of(ledger)).get(ledger);
    }
  }
}
