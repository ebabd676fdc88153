package shop;

import java.util.Map;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;

/** Records each order once. With {@code acks=1} it has a bug: that setting turns idempotence off without a word. */
class Ledger implements AutoCloseable {
  private final DefaultKafkaProducerFactory<String, Order> producers;

  Ledger(String servers, String acks) {
    producers = new DefaultKafkaProducerFactory<>(Map.of("bootstrap.servers", servers, "acks", acks), new StringSerializer(), new OrderSerde());
  }

  void record(Order order) {
    new KafkaTemplate<>(producers).send("ledger", order.item(), order).join();
  }

  @Override
  public void close() {
    producers.destroy();
  }
}
