// What a client knows of the cluster: its brokers, and the partitions and leaders of the topics that the client wants.
// It asks again when a new topic is wanted, when its knowledge was found to be wrong (refresh()), and after some time.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/network/network.h"
#include "core/model/ids.h"
#include "core/wire/arena.h"

namespace ottla {

struct ClientPartition {
  BrokerId leader = kNoBroker;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
};

struct ClientTopic {
  TopicId id;
  ErrorCode error = ErrorCode::none;  // with an error there are no partitions
  std::vector<ClientPartition> partitions;
};

class ClientMetadata {
 public:
  struct Options {
    Duration age_max = Duration::from_s(300);
    Duration retry_backoff = Duration::from_ms(50);  // between two requests
    bool create_topics = false;                      // has the broker create wanted topics that do not exist
  };

  ClientMetadata(ClientNetwork& network, Options options) : network_(network), options_(options) {}
  ClientMetadata(const ClientMetadata&) = delete;
  ClientMetadata& operator=(const ClientMetadata&) = delete;

  void tick();
  [[nodiscard]] Instant next_deadline() const;

  void want(std::string_view topic);
  void forget(std::string_view topic);
  // Asks again soon, because some of this was found to be wrong.
  void refresh() { stale_ = true; }

  // Null if the topic is not known yet.
  [[nodiscard]] const ClientTopic* find(std::string_view topic) const;
  [[nodiscard]] const std::string* name_of(const TopicId& id) const;  // null if no wanted topic has this id
  // Null if the partition is not known or does not exist.
  [[nodiscard]] const ClientPartition* find(const TopicPartition& partition) const;
  // The error of a topic that waiting does not end, such as topic_authorization_failed; otherwise `none`. ACLs change,
  // so an old answer does not count: then this asks again, and returns `none`.
  ErrorCode refusal(std::string_view topic);
  [[nodiscard]] const std::map<BrokerId, ClientEndpoint>& brokers() const { return brokers_; }
  [[nodiscard]] BrokerId controller() const { return controller_; }
  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  // The number of errors in answers, partitions without a leader included.
  [[nodiscard]] uint64_t failure_count() const { return failures_; }

 private:
  void send_request(BrokerId broker);
  void on_response(const ClientResponse& raw_response);

  ClientNetwork& network_;
  Options options_;
  std::map<std::string, ClientTopic, std::less<>> topics_;  // the wanted topics that are known
  std::map<TopicId, std::string> names_;
  std::set<std::string, std::less<>> wanted_;
  std::map<BrokerId, ClientEndpoint> brokers_;
  BrokerId controller_ = kNoBroker;
  std::string cluster_id_;
  wire::Arena arena_;
  Instant response_deadline_;  // afterwards, another broker is asked; in the past if nobody was asked
  bool stale_ = true;
  uint64_t failed_seen_ = 0;  // connections that had failed when it last looked
  Instant not_before_;
  uint64_t failures_ = 0;
  Instant last_response_at_;
  Instant expires_ = Instant::never();
};

}  // namespace ottla
