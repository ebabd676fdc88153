#include "core/broker/time_catch_up.h"

#include <algorithm>

#include "core/broker/groups/group_coordinators.h"
#include "core/broker/partitions/rejected_batches.h"
#include "core/broker/tiering/tiering_module.h"
#include "core/broker/transactions/transaction_coordinators.h"

namespace ottla {

void TimeCatchUp::apply(const MetadataDelta& delta) {
  if (round_ == 0) return;
  for (const TopicChange& change : delta.topics()) {
    for (const PartitionIndex index : change.partitions) {
      if (advances_.find({change.after->id, index}) != nullptr) enqueue({change.after->id, index});
    }
    // The coordinators are checked again after any change of a topic, because one may have moved to this broker.
    next_step_ = progress_at_ = broker_.now;
  }
}

void TimeCatchUp::enqueue(const TimeAdvances::Partition& partition) { pending_.emplace(partition, "retention"); }

void TimeCatchUp::begin_round() {
  round_ = advances_.round();
  rejected_batches_.on_time_advanced();
  tiering_.on_time_advanced();
  for (const auto& [partition, ages] : advances_.partitions()) enqueue(partition);
  next_step_ = progress_at_ = broker_.now;
}

void TimeCatchUp::tick() {
  if (round_ != advances_.round()) begin_round();
  if (broker_.now < next_step_) return;
  visit_partitions();
  pending_coordinator_ = transactions_.shards().catch_up(round_);
  if (pending_coordinator_.empty()) pending_coordinator_ = groups_.shards().catch_up(round_);
  // The longer the catch-up has made no progress, the longer it pauses before it checks again.
  const Duration pause = std::clamp((broker_.now - progress_at_) / 8, Duration::from_ms(1), Duration::from_s(1));
  const bool is_done = pending_.empty() && pending_coordinator_.empty() && tiering_.collector().has_caught_up();
  next_step_ = is_done ? Instant::never() : broker_.now + pause;
}

Instant TimeCatchUp::next_deadline() const { return round_ == advances_.round() ? next_step_ : broker_.now; }

// A step ends early after several partitions in a row have made no progress, since thousands may be queued for one
// compactor.
void TimeCatchUp::visit_partitions() {
  constexpr size_t kVisitsPerStepMax = 256;
  constexpr size_t kUnchangedMax = 8;
  size_t unchanged = 0;
  for (size_t left = std::min(pending_.size(), kVisitsPerStepMax); left > 0 && unchanged < kUnchangedMax; --left) {
    auto next = pending_.upper_bound(last_visited_);
    if (next == pending_.end()) next = pending_.begin();
    last_visited_ = next->first;
    const TopicImage* topic = broker_.image->find_topic(last_visited_.first);
    std::string_view awaited = topic == nullptr ? "" : replicas_.catch_up(*topic, last_visited_.second);
    if (topic != nullptr && awaited.empty() && !tiering_.catch_up(*topic, last_visited_.second)) awaited = "the upload";
    unchanged = awaited == next->second ? unchanged + 1 : 0;
    if (unchanged == 0) progress_at_ = broker_.now;
    next->second = awaited;
    if (awaited.empty()) pending_.erase(next);
  }
}

std::string TimeCatchUp::waits_for() const {
  if (next_deadline() == Instant::never()) return {};
  if (!pending_coordinator_.empty()) return "the coordinator of " + pending_coordinator_;
  for (const auto& [partition, awaited] : pending_) {
    const TopicImage* topic = broker_.image->find_topic(partition.first);
    if (topic != nullptr) return std::string(awaited) + " of " + TopicPartition{topic->name, partition.second}.text();
  }
  return tiering_.collector().has_caught_up() ? "its next turn" : "the deletion of objects in the bucket";
}

std::optional<TimeCatchUp::LogRange> TimeCatchUp::log_range(const TopicImage& topic, PartitionIndex index) const {
  const Log* log = replicas_.logs().find(topic, index);
  if (log == nullptr || !log->ends_known()) return std::nullopt;
  return LogRange{log->log_start(), log->log_end()};
}

}  // namespace ottla
