// The client's metadata cache: the brokers, and the partitions and leaders of the topics that the client uses. It is
// refreshed when a topic is added, when it was found to be stale (refresh()), and after metadata.max.age.ms.
//
// A topic that does not exist may be created later. The cache asks for it again only while somebody waits for it.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/client/network/network.h"
#include "core/foundation/model/ids.h"
#include "core/protocol/wire/arena.h"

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

  // Tracks the topic until remove_topic(), also while it does not exist. That suits a subscription.
  void add_topic(std::string_view topic);
  void remove_topic(std::string_view topic);
  // Tracks the topic until a response says that it does not exist. A caller that waits for it calls this in each turn.
  void need_topic(std::string_view topic);
  // Like need_topic(). It also asks again while the topic lacks the partition, which may have been added since.
  void need_partition(const TopicPartition& partition);
  // The topic was deleted, so what is cached must not be used for another one of its name.
  void forget_topic(std::string_view topic);
  // Marks the cache as stale, so that it is refreshed soon.
  void refresh() { stale_ = true; }

  // Null if the topic is not known yet.
  [[nodiscard]] const ClientTopic* find(std::string_view topic) const;
  [[nodiscard]] const std::string* name_of(const TopicId& id) const;  // null if no wanted topic has this id
  // Null if the partition is not known or does not exist.
  [[nodiscard]] const ClientPartition* find(const TopicPartition& partition) const;
  // The topic's non-retriable error, such as topic_authorization_failed; otherwise `none`. ACLs change, so an old error
  // does not count: then this requests a refresh, and returns `none`.
  ErrorCode topic_error(std::string_view topic);
  [[nodiscard]] const std::map<BrokerId, ClientEndpoint>& brokers() const { return brokers_; }
  [[nodiscard]] BrokerId controller() const { return controller_; }
  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  // The number of errors in responses, partitions without a leader included.
  [[nodiscard]] uint64_t failure_count() const { return failures_; }
  // How often the cache was refreshed.
  [[nodiscard]] uint64_t refresh_count() const { return refreshes_; }

 private:
  enum class Tracking : uint8_t { while_it_exists, always };

  void track_new_topic(std::string_view topic, Tracking tracking);
  void ask_again_for_missing_topics();
  void send_request(BrokerId broker);
  void on_response(const ClientResponse& raw_response);

  ClientNetwork& network_;
  Options options_;
  std::map<std::string, ClientTopic, std::less<>> topics_;  // the wanted topics that are known
  std::map<TopicId, std::string> names_;
  std::map<std::string, Tracking, std::less<>> tracked_topics_;
  std::map<BrokerId, ClientEndpoint> brokers_;
  BrokerId controller_ = kNoBroker;
  std::string cluster_id_;
  wire::Arena arena_;
  Instant response_deadline_;  // afterwards another broker gets the request; in the past if none is in flight
  bool stale_ = true;
  uint64_t last_failed_count_ = 0;  // connections that had failed when it last looked
  Instant not_before_;
  uint64_t failures_ = 0;
  uint64_t refreshes_ = 0;
  Instant last_response_at_;
  Instant expires_ = Instant::never();
  uint64_t misses_in_a_row_ = 0;  // responses in which a topic did not exist
  Instant ask_again_at_ = Instant::never();
};

}  // namespace ottla
