// The side of share groups that belongs to the leaders of partitions. It owns a broker's share sessions and
// share-partitions, and polls those partitions that have something to do. docs/internals/share-groups.md explains it.
#pragma once

#include <map>
#include <string>

#include "core/broker/share/share_sessions.h"

namespace ottla {

class MetadataDelta;

class ShareManager {
 public:
  ShareManager(const ShareDependencies& dependencies, int64_t turn_work_max)
      : context_(dependencies, turn_work_max), sessions_(context_) {}

  [[nodiscard]] ShareContext& context() { return context_; }
  [[nodiscard]] ShareSessions& sessions() { return sessions_; }
  // Creates the share-partition if there is none. The caller pins it.
  SharePartitionLeader& partition(const std::string& group, const ShareTopicPartition& id);

  void apply(const MetadataDelta& delta);
  void on_log_advanced(LogNumber log);
  void tick();
  // Returns whether it did anything.
  bool turn();
  [[nodiscard]] Instant next_deadline() const;
  // No log is used from here on, because they are about to close.
  void stop() { context_.has_stopped = true; }

  [[nodiscard]] int64_t turn_work() const { return context_.budget.spent(); }
  void write_metrics(std::string& text) const;

 private:
  ShareContext context_;
  std::map<SharePartitionKey, SharePartitionLeader> partitions_;
  ShareSessions sessions_;
};

}  // namespace ottla
