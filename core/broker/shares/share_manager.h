// The partition leader's side of share groups. The manager owns a broker's share sessions and share-partitions, and
// polls the share-partitions that have work to do. docs/internals/share-groups.md explains the design.
#pragma once

#include <map>
#include <string>

#include "core/broker/shares/share_sessions.h"

namespace ottla {

class MetadataDelta;

class ShareManager {
 public:
  ShareManager(const ShareDependencies& dependencies, int64_t turn_work_max)
      : context_(dependencies, turn_work_max), sessions_(context_) {}

  [[nodiscard]] ShareContext& context() { return context_; }
  [[nodiscard]] ShareSessions& sessions() { return sessions_; }
  // Returns the share-partition, and creates it if necessary. The caller must pin it.
  SharePartitionLeader& partition(const std::string& group, const ShareTopicPartition& id);

  void apply(const MetadataDelta& delta);
  void on_log_advanced(LogNumber log);
  void tick();
  // Polls the share-partitions that are due, and returns whether there were any.
  bool turn();
  [[nodiscard]] Instant next_deadline() const;
  // Stops all use of the logs, because they are about to close.
  void stop() { context_.has_stopped = true; }

  [[nodiscard]] int64_t turn_work() const { return context_.budget.spent(); }
  void write_metrics(std::string& text) const;

 private:
  ShareContext context_;
  std::map<SharePartitionKey, SharePartitionLeader> partitions_;
  ShareSessions sessions_;
};

}  // namespace ottla
