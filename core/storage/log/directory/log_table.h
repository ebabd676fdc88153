// The logs of a data directory, by partition and by number, and the jobs that run for them.
//
// Jobs know a log's files by their paths. So the name of a removed log is not used again while its jobs run. The same
// topic must also not reuse the name before the journal has the removal, because recovery would take the new directory
// for the old one. If the disk ignores case, both rules also apply to other spellings of the name, because recovery
// could not create the old directory again.
#pragma once

#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "core/foundation/base/ascii.h"
#include "core/foundation/base/hash_map.h"
#include "core/storage/log/log.h"

namespace ottla {

class LogTable {
 public:
  void ignore_case(bool ignores) { ignores_case_ = ignores; }

  [[nodiscard]] Log* find(const TopicPartition& partition) const {
    const auto found = logs_.find(partition);
    return found == logs_.end() ? nullptr : found->second.get();
  }
  [[nodiscard]] Log* find(LogNumber number) const {
    Log* const* found = by_number_.find(number);
    return found == nullptr ? nullptr : *found;
  }
  // Returns the next log in the order of partitions, or null. Pass TopicPartition{} to get the first log.
  [[nodiscard]] Log* next_after(const TopicPartition& partition) const {
    const auto next = logs_.upper_bound(partition);
    return next == logs_.end() ? nullptr : next->second.get();
  }
  [[nodiscard]] size_t size() const { return logs_.size(); }
  // Calls `visit(log)` for the logs after `position` in order, until it returns false, and moves `position` along.
  // `visit` must not add or remove a log. Returns true when no log is left.
  template <class Visit>
  bool visit_from(TopicPartition& position, Visit&& visit) const {
    for (auto at = logs_.upper_bound(position); at != logs_.end(); ++at) {
      if (visit(*at->second)) continue;
      position = at->first;
      return std::next(at) == logs_.end();
    }
    return true;
  }
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (const auto& [partition, log] : logs_) visit(*log);
  }

  Log& add(std::unique_ptr<Log> log) {
    Log& added = *log;
    const bool is_new = logs_.emplace(added.partition(), std::move(log)).second;
    OTTLA_ASSERT(is_new, added.partition().topic, added.partition().partition);
    return *(by_number_[added.number()] = &added);
  }
  // Removes a log. `frame` is the frame of the journal that records the removal.
  void erase(const Log& log, FrameNumber frame) {
    removed_.insert_or_assign(
        name_on_disk(log.partition()),
        Removed{.log = log.number(), .topic = log.partition().topic, .topic_id = log.topic_id(), .frame = frame});
    by_number_.erase(log.number());
    logs_.erase(logs_.find(log.partition()));
  }
  [[nodiscard]] bool is_name_in_use(const TopicPartition& partition, const TopicId& topic_id,
                                    const Journal& journal) const {
    const auto found = removed_.find(name_on_disk(partition));
    if (found == removed_.end()) return false;
    const Removed& removed = found->second;
    return removed.topic_id == topic_id || removed.topic != partition.topic ? is_in_use(removed, journal)
                                                                            : has_jobs(removed.log);
  }
  void forget_removed(const Journal& journal) {
    std::erase_if(removed_, [&](const auto& entry) { return !is_in_use(entry.second, journal); });
  }

  void job_started(LogNumber log) { ++job_counts_[log]; }
  void job_ended(LogNumber log) {
    if (--*job_counts_.find(log) == 0) job_counts_.erase(log);
  }
  [[nodiscard]] bool has_jobs(LogNumber log) const { return job_counts_.find(log) != nullptr; }

 private:
  struct Removed {
    LogNumber log;
    std::string topic;
    TopicId topic_id;
    FrameNumber frame;
  };
  [[nodiscard]] TopicPartition name_on_disk(const TopicPartition& partition) const {
    return {ignores_case_ ? lower_case(partition.topic) : partition.topic, partition.partition};
  }
  [[nodiscard]] bool is_in_use(const Removed& removed, const Journal& journal) const {
    return has_jobs(removed.log) || !journal.is_durable(removed.frame);
  }

  std::map<TopicPartition, std::unique_ptr<Log>> logs_;
  CounterMap<LogNumber, Log*> by_number_;
  CounterMap<LogNumber, size_t> job_counts_;
  // The key is the result of name_on_disk().
  std::map<TopicPartition, Removed> removed_;
  bool ignores_case_ = false;
};

// Iterates over all logs, a few of them in each turn of the event loop.
class LogWalk {
 public:
  void begin() {
    if (!is_running()) position_.emplace();
  }
  void cancel() { position_.reset(); }
  [[nodiscard]] bool is_running() const { return position_.has_value(); }
  // Visits at most `count_max` logs, or fewer if `visit(log)` returns false. Returns the work done, in the units of
  // turn_budget.h.
  template <class Visit>
  int64_t advance(const LogTable& logs, size_t count_max, Visit&& visit) {
    size_t count = 0;
    if (is_running() && logs.visit_from(*position_, [&](Log& log) { return visit(log) && ++count < count_max; }))
      position_.reset();
    return static_cast<int64_t>(count / 2);
  }

 private:
  std::optional<TopicPartition> position_;
};

}  // namespace ottla
