// The share sessions of a broker. A session lists the partitions that one member fetches from this broker, and owns the
// member's record locks. It ends with its final request, when the member opens another session, or when the connection
// that opened it closes.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "core/broker/runtime/output.h"
#include "core/broker/shares/share_partition_leader.h"

namespace ottla {

using ShareTopicPartition = std::pair<TopicId, PartitionIndex>;

struct ShareSession {
  // A partition's pointer is null until the member has been authorized for it while this broker leads it.
  using Partitions = std::map<ShareTopicPartition, SharePartitionLeader*>;

  ShareSessionId id{0};
  std::string group;
  std::string member;
  ConnectionId connection{0};
  // The epoch that the session's next request must have.
  int32_t epoch = 0;
  bool has_ended = false;
  ShareSettings settings;
  Partitions fetched;
  // The member no longer fetches the forgotten partitions, but the session may still hold locks in them.
  Partitions forgotten;
  // The next fetch begins after the partition that was served last.
  ShareTopicPartition last_served;
  ShareWaitSlot waiting;
  // The fetch that is waiting in this session, or 0 if there is none.
  DelayedId parked{0};
};
using ShareSessionPtr = std::shared_ptr<ShareSession>;

class ShareSessions {
 public:
  explicit ShareSessions(ShareContext& context) : context_(context) {}

  [[nodiscard]] ShareSessionPtr find(std::string_view group, std::string_view member) const;
  // Ends the member's old session, and opens a new one. Returns null if there are too many sessions.
  ShareSessionPtr open(std::string_view group, std::string_view member, ConnectionId connection);
  // Advances the session's epoch, and ends the wait of an earlier fetch.
  void begin_request(ShareSession& session);
  // Ends the session, and releases its record locks.
  void end(ShareSessionPtr session);
  void connection_closed(ConnectionId connection);

  // Adds a partition to the session. Returns false if the session then has too many partitions.
  bool add(ShareSession& session, const ShareTopicPartition& partition);
  void forget(ShareSession& session, const ShareTopicPartition& partition);

  // Returns the memory of the sessions and of the share-partitions that they use.
  [[nodiscard]] size_t memory_size() const;
  [[nodiscard]] size_t count() const { return by_member_.size(); }

 private:
  void leave(const ShareSession& session, SharePartitionLeader* partition);

  ShareContext& context_;
  // The keys point to strings that the sessions own.
  std::map<std::pair<std::string_view, std::string_view>, ShareSessionPtr> by_member_;
  std::map<std::pair<ConnectionId, ShareSessionId>, ShareSessionPtr> by_connection_;
  uint64_t opened_count_ = 0;
  size_t partition_count_ = 0;
};

}  // namespace ottla
