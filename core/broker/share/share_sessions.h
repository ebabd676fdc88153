// The share sessions of a broker. A session lists the partitions that one member fetches here, and owns its locks. It
// ends with its last request, with the member's next session, or with the connection that has opened it.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "core/broker/runtime/output.h"
#include "core/broker/share/share_partition_leader.h"

namespace ottla {

using ShareTopicPartition = std::pair<TopicId, PartitionIndex>;

struct ShareSession {
  // A partition has no leader until the member was authorized for it and this broker has led it.
  using Partitions = std::map<ShareTopicPartition, SharePartitionLeader*>;

  ShareSessionId id{0};
  std::string group;
  std::string member;
  ConnectionId connection{0};
  int32_t epoch = 0;  // of the next request
  bool has_ended = false;
  ShareSettings settings;
  Partitions fetched;
  Partitions forgotten;             // no longer fetched, but the session may still hold locks in them
  ShareTopicPartition last_served;  // the next fetch begins after it
  ShareWaitSlot waiting;
  DelayedId parked{0};  // the fetch that waits
};
using ShareSessionPtr = std::shared_ptr<ShareSession>;

class ShareSessions {
 public:
  explicit ShareSessions(ShareContext& context) : context_(context) {}

  [[nodiscard]] ShareSessionPtr find(std::string_view group, std::string_view member) const;
  // Ends the member's old session. Returns null if there are too many.
  ShareSessionPtr open(std::string_view group, std::string_view member, ConnectionId connection);
  // Counts the request, and ends the wait of an earlier fetch.
  void begin_request(ShareSession& session);
  // Releases the session's locks.
  void end(ShareSessionPtr session);
  void connection_closed(ConnectionId connection);

  // Returns false if there are too many partitions.
  bool add(ShareSession& session, const ShareTopicPartition& partition);
  void forget(ShareSession& session, const ShareTopicPartition& partition);

  // With the share-partitions that they use.
  [[nodiscard]] size_t memory_size() const;
  [[nodiscard]] size_t count() const { return by_member_.size(); }

 private:
  void leave(const ShareSession& session, SharePartitionLeader* partition);

  ShareContext& context_;
  std::map<std::pair<std::string_view, std::string_view>, ShareSessionPtr> by_member_;  // the keys lie in the sessions
  std::map<std::pair<ConnectionId, ShareSessionId>, ShareSessionPtr> by_connection_;
  uint64_t opened_count_ = 0;
  size_t partition_count_ = 0;
};

}  // namespace ottla
