// The whole client: sends orders to a topic, reads them back, and consumes them as a member of a consumer group.
//
//   c++ -std=c++17 orders.cpp $(pkg-config --cflags --libs ottla) -o orders
//   ./orders 127.0.0.1:9092        without an address it runs a cluster of its own
#include <iostream>
#include <optional>
#include <ottla/ottla.hpp>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

const std::vector<std::string> kOrders = {"tea", "milk", "sugar"};

// Sends all orders, and waits until they are stored. Returns the offset of the first one.
int64_t send_orders(const ottla::Client& client) {
  const ottla::Queue queue(1000);
  const ottla::Producer producer(client, queue);
  for (size_t i = 0; i < kOrders.size(); ++i) {
    producer.send("orders", {"eu", kOrders[i], 0}, i);
  }
  producer.flush();

  // Each record has exactly one event. They come in any order, and several at a time.
  int64_t first = 0;
  for (size_t reported = 0; reported < kOrders.size();) {
    const ottla::Events events = queue.poll(-1);
    for (size_t i = 0; i < events.size(); ++i, ++reported) {
      const std::string& order = kOrders[events.tag(i)];
      if (events.code(i) != OTTLA_ERROR_NONE) {
        throw std::runtime_error(order + (events.may_be_stored(i) ? " may be stored: " : " is not stored: ") +
                                 ottla_code_name(events.code(i)) + ": " + std::string(events.text(i)));
      }
      std::cout << order << " is stored at offset " << events.offset(i) << "\n";
      if (events.tag(i) == 0) first = events.offset(i);
    }
  }
  return first;
}

void read_orders(const ottla::Client& client, int64_t first) {
  ottla::Reader reader(client);
  reader.add("orders", 0, first, first + static_cast<int64_t>(kOrders.size()));
  while (!reader.at_end()) {
    const ottla::Batch batch = reader.poll(-1);
    for (size_t i = 0; i < batch.size(); ++i) std::cout << "read " << batch.value(i).value_or("") << "\n";
  }
}

// Ends when the group has read everything that is there now. With `follow` it would keep waiting.
void consume_orders(const ottla::Client& client) {
  ottla::Consumer consumer(client, "billing", {"orders"}, /*follow=*/false);
  while (!consumer.at_end()) {
    const ottla::Batch batch = consumer.poll(-1);
    for (size_t i = 0; i < batch.size(); ++i) {
      std::cout << "billed " << batch.value(i).value_or("") << "\n";
      // Only stored offsets are committed. After a crash the group gets the rest again.
      consumer.store_offset(std::string(batch.topic()), batch.partition(), batch.offset(i) + 1);
    }
  }
  consumer.close();
}

}  // namespace

int main(int count, char** arguments) {
  try {
    std::optional<ottla::Cluster> cluster;
    const ottla::Client client(
        {{"bootstrap.servers", count > 1 ? arguments[1] : cluster.emplace().bootstrap_servers()}});
    client.connect(30'000);
    const int64_t first = send_orders(client);
    read_orders(client, first);
    consume_orders(client);
  } catch (const std::exception& error) {
    std::cerr << error.what() << "\n";
    return 1;
  }
}
