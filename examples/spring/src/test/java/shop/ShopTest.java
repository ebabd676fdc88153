package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.ottla.spring.EmbeddedOttla;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.utils.KafkaTestUtils;

@SpringBootTest
@EmbeddedOttla(partitions = 1, topics = {"orders", "invoices", "shipments-dlt"})
class ShopTest {
  @Autowired EmbeddedKafkaBroker broker;
  @Autowired KafkaTemplate<String, Order> kafka;
  @Autowired ConsumerFactory<String, Order> consumers;

  private List<Order> read(String topic, int count) {
    try (var consumer = consumers.createConsumer("reader-of-" + topic, null)) {
      broker.consumeFromAnEmbeddedTopic(consumer, topic);
      List<Order> orders = new ArrayList<>();
      KafkaTestUtils.getRecords(consumer, Duration.ofSeconds(60), count).forEach(record -> orders.add(record.value()));
      return orders;
    }
  }

  @Test
  void anOrderHasOneInvoiceEvenIfItsFirstTransactionIsAborted() {
    List<Order> orders = List.of(new Order("cake", 1), new Order("tea", 2));
    kafka.executeInTransaction(sender -> orders.stream().map(order -> sender.send("orders", order)).toList());
    assertEquals(orders, read("invoices", 2));
  }

  @Test
  void anOrderThatCannotBeShippedBecomesADeadLetter() {
    kafka.executeInTransaction(sender -> sender.send("shipments", new Order("tea", 1000)));
    assertEquals(List.of(new Order("tea", 1000)), read("shipments-dlt", 1));
  }
}
