// A complete client of one cluster: connections, metadata, admin calls, and any number of producers, fetchers and
// consumers.
//
//   Client client({.network = {.bootstrap = {{"127.0.0.1", 9092}}}});
//   Producer& producer = client.add_producer({});
//   turn:  tick(now)   connected / received / disconnected   tick(now)   take_effects()
//
// It is single-threaded and has no sockets. A host does what take_effects() asks for. It calls tick() at
// next_deadline() at the latest, and whenever something came in. Time begins with the first tick(): before it the
// client sends nothing.
#pragma once

#include <memory>
#include <vector>

#include "core/client/admin.h"
#include "core/client/consumer/fetcher.h"
#include "core/client/consumer/group_consumer.h"
#include "core/client/network/metadata.h"
#include "core/client/network/network.h"
#include "core/client/producer/producer.h"

namespace ottla {

class ShareConsumer;
struct ShareConsumerOptions;

class Client {
 public:
  struct Options {
    ClientNetwork::Options network{};
    ClientMetadata::Options metadata{};
  };

  explicit Client(Options options);
  ~Client();

  Producer& add_producer(const ProducerOptions& options) {
    return *producers_.emplace_back(std::make_unique<Producer>(network_, metadata_, admin_, options));
  }
  Fetcher& add_fetcher(const FetcherOptions& options) {
    return *fetchers_.emplace_back(std::make_unique<Fetcher>(network_, metadata_, admin_, options));
  }
  GroupConsumer& add_consumer(GroupConsumerOptions options) {
    return *consumers_.emplace_back(std::make_unique<GroupConsumer>(network_, metadata_, admin_, std::move(options)));
  }
  ShareConsumer& add_share_consumer(ShareConsumerOptions options);
  // Closes one of them, which the caller must not use any more. It is destroyed when its last request has a response.
  void remove(Producer& producer);
  void remove(Fetcher& fetcher);
  void remove(GroupConsumer& consumer);
  void remove(ShareConsumer& consumer);
  ClientNetwork& network() { return network_; }
  ClientMetadata& metadata() { return metadata_; }
  ClientAdmin& admin() { return admin_; }

  void tick(Instant now);
  // Only updates the time. After a long pause an application thread may wake before the client's, and must then see
  // that its group session has expired.
  void update_time(Instant now) { network_.update_time(now); }
  [[nodiscard]] Instant next_deadline() const;
  void take_effects(ClientEffects& effects) { network_.take_effects(effects); }

 private:
  ClientNetwork network_;
  ClientMetadata metadata_;
  ClientAdmin admin_;
  std::vector<std::unique_ptr<Producer>> producers_;
  std::vector<std::unique_ptr<Fetcher>> fetchers_;
  std::vector<std::unique_ptr<GroupConsumer>> consumers_;
  std::vector<std::unique_ptr<ShareConsumer>> share_consumers_;
  std::vector<std::unique_ptr<Producer>> ended_producers_;
  std::vector<std::unique_ptr<Fetcher>> ended_fetchers_;
  std::vector<std::unique_ptr<GroupConsumer>> ended_consumers_;
  std::vector<std::unique_ptr<ShareConsumer>> ended_share_consumers_;
};

}  // namespace ottla
