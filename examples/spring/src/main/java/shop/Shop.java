package shop;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.stereotype.Component;

@SpringBootApplication
public class Shop {
  public static void main(String[] arguments) {
    SpringApplication.run(Shop.class, arguments);
  }

  /** Retry topics need one. */
  @Bean
  TaskScheduler scheduler() {
    return new SimpleAsyncTaskScheduler();
  }

  /** Writes one invoice for each order, in the transaction that commits the order's offset. */
  @Component
  static class Billing {
    private final KafkaTemplate<String, Order> kafka;
    private final Set<Order> tried = ConcurrentHashMap.newKeySet();

    Billing(KafkaTemplate<String, Order> kafka) {
      this.kafka = kafka;
    }

    @KafkaListener(id = "billing", topics = "orders")
    void bill(Order order) {
      kafka.send("invoices", order).join();
      if (order.item().equals("cake") && tried.add(order)) throw new IllegalStateException("the ledger is busy");
    }
  }

  /** An order that cannot be shipped goes through a retry topic, and ends in shipments-dlt. */
  @Component
  static class Shipping {
    @RetryableTopic(attempts = "2")
    @KafkaListener(id = "shipping", topics = "shipments")
    void ship(Order order) {
      if (order.quantity() > 100) throw new IllegalStateException("out of stock");
    }
  }
}
