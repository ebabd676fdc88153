#include "core/broker/groups/group_lag.h"

#include <algorithm>

#include "core/broker/groups/group_coordinators.h"
#include "core/broker/partitions/log_bounds_router.h"
#include "core/broker/runtime/metrics.h"
#include "core/broker/runtime/prometheus_page.h"
#include "core/foundation/model/handles/node.h"
#include "core/foundation/model/limits/monitoring.h"
#include "core/foundation/model/limits/peers.h"

namespace ottla {
namespace {

constexpr int64_t kWorkPerCommit = 2;

std::string group_labels(std::string_view group, std::string_view topic) {
  return PrometheusPage::label("group", group) + "," + PrometheusPage::label("topic", topic);
}

}  // namespace

// --- The history of one partition

void EndOffsetHistory::add(Offset end, Instant now) {
  if (!samples_.empty() && samples_.back().end == end) return;
  // The end offset can decrease after an unclean election.
  while (!samples_.empty() && samples_.back().end >= end) {
    now = samples_.back().seen_at;
    samples_.pop_back();
  }
  samples_.push_back({end, now});
  if (samples_.size() <= kSamplesMax) return;
  // Dropping a sample makes the records before it look as young as the next sample. This estimates that error relative
  // to the records' age.
  const auto error_without = [&](size_t at) {
    return static_cast<double>((samples_[at + 1].seen_at - samples_[at - 1].seen_at).ns()) /
           static_cast<double>((now - samples_[at - 1].seen_at).ns() + 1);
  };
  size_t victim = 1;
  for (size_t at = 2; at + 1 < samples_.size(); ++at) {
    if (error_without(at) < error_without(victim)) victim = at;
  }
  samples_.erase(samples_.begin() + static_cast<std::ptrdiff_t>(victim));
}

Duration EndOffsetHistory::age_of(Offset offset, Instant now) const {
  const auto first = std::ranges::upper_bound(samples_, offset, {}, &Sample::end);
  return first == samples_.end() ? Duration() : now - first->seen_at;
}

void EndOffsetHistory::forget_below(Offset offset) {
  if (samples_.empty()) return;
  samples_.erase(samples_.begin(),
                 std::ranges::upper_bound(samples_.begin(), samples_.end() - 1, offset, {}, &Sample::end));
}

// --- Rounds

GroupLagMonitor::GroupLagMonitor(const BrokerState& broker, GroupCoordinators& groups, LogBoundsRouter& log_bounds,
                                 bool is_enabled, int64_t turn_work_max)
    : broker_(broker),
      groups_(groups),
      log_bounds_(log_bounds),
      batch_count_max_(static_cast<size_t>(
          std::clamp<int64_t>(turn_work_max / kWorkPerCommit, 1, limits::kEndOffsetsPartitionsMax))),
      due_(is_enabled ? broker.now : Instant::never()) {}

// Each turn does one step, which handles either one batch of offsets or a part of the pruning.
void GroupLagMonitor::tick() {
  if (broker_.now < due_) return;
  if (!round_.has_value()) {
    round_.emplace(Round());
    // If the cluster's feature level does not allow asking other leaders for end offsets, no lag is reported, because a
    // partial lag would be misleading.
    round_->has_walked = !log_bounds_.may_ask_others() && broker_.image->brokers().size() > 1;
    ++round_number_;
  }
  Round& round = *round_;
  add_batch(round);
  if (!round.has_walked) {
    read_batch(round);
    request_ends(round);
  } else if (prune(round)) {
    result_ = std::move(round.result);
    round_.reset();
    due_ = broker_.now + Duration::from_ms(broker_.settings->get(settings::kMetricsLagIntervalMs));
  }
}

void GroupLagMonitor::read_batch(Round& round) {
  size_t left = batch_count_max_;
  for (const GroupCoordinators::Access& access : groups_.all()) {
    if (access.coordinator == nullptr || access.partition < round.coordinator) continue;
    if (access.partition != std::exchange(round.coordinator, access.partition)) {
      round.from = first_key_of({});
      round.shares_from.emplace();
    }
    if (round.from) read_offsets(round, access.coordinator->hard_state(), left);
    if (round.shares_from) read_shares(round, access.coordinator->hard_state().shares, left);
    if (round.from || round.shares_from) return;
  }
  round.has_walked = true;
}

void GroupLagMonitor::read_offsets(Round& round, const GroupState& state, size_t& left) const {
  state.offsets.for_each_committed_from(*std::exchange(round.from, std::nullopt),
                                        [&](const OffsetKey& key, const CommittedOffset& committed) {
                                          if (left == 0) {
                                            round.from = key;
                                            return false;
                                          }
                                          --left;
                                          const TopicImage* topic = broker_.image->find_topic(key.topic);
                                          if (topic != nullptr && committed.offset >= Offset(0))
                                            round.batch.push_back({key, {topic->id, key.partition}, committed.offset});
                                          return true;
                                        });
}

void GroupLagMonitor::read_shares(Round& round, const ShareState& state, size_t& left) const {
  // Decoding this many bytes of a share snapshot takes about as long as reading one committed offset.
  constexpr size_t kSizePerCommit = 256;
  state.partitions.for_each_committed_from(
      *std::exchange(round.shares_from, std::nullopt),
      [&](const SharePartitionKey& key, const StoredShareState& stored) {
        if (left == 0) {
          round.shares_from = key;
          return false;
        }
        left -= std::min(left, 1 + stored.snapshot.size() / kSizePerCommit);
        const TopicImage* topic = broker_.image->find_topic(key.topic);
        std::optional<ShareSnapshot> snapshot = decode_share_snapshot(stored.snapshot);
        if (topic == nullptr || !snapshot || snapshot->next == ShareSnapshot::kUnsettled) return true;
        round.batch.push_back({{key.group, topic->name, key.partition},
                               {key.topic, key.partition},
                               snapshot->start(),
                               std::move(snapshot)});
        return true;
      });
}

void GroupLagMonitor::request_ends(Round& round) {
  std::map<BrokerId, std::vector<Partition>> by_leader;
  for (const Commit& commit : round.batch) {
    const auto [at, is_new] = watched_.try_emplace(commit.partition);
    Watched& watched = at->second;
    const bool is_first = std::exchange(watched.round, round_number_) != round_number_;
    watched.least_committed = is_first ? commit.offset : std::min(watched.least_committed, commit.offset);
    const PartitionImage* image = broker_.image->find_partition(commit.partition.topic, commit.partition.index);
    if (image != nullptr && !round.unresponsive.contains(image->leader))
      by_leader[image->leader].push_back(commit.partition);
  }
  round.awaited_count = by_leader.size();
  due_ = by_leader.empty() ? broker_.now : Instant::never();
  for (const auto& asked : by_leader) {
    log_bounds_.request(asked.first, {asked.second}, [this, asked](const EndOffsetsResponse& bounds) {
      on_bounds(asked.first, asked.second, bounds);
    });
  }
}

void GroupLagMonitor::on_bounds(BrokerId leader, const std::vector<Partition>& partitions,
                                const EndOffsetsResponse& bounds) {
  if (bounds.ends.empty()) round_->unresponsive.insert(leader);
  for (size_t at = 0; at < bounds.ends.size(); ++at) {
    if (bounds.ends[at] < Offset(0)) continue;
    Watched& watched = watched_.at(partitions[at]);
    watched.history.add(bounds.ends[at], broker_.now);
    watched.log_start = bounds.starts[at];
  }
  if (--round_->awaited_count == 0) due_ = broker_.now;
}

void GroupLagMonitor::add_batch(Round& round) {
  const auto partitions_max = static_cast<size_t>(broker_.settings->get(settings::kMetricsPartitionsMax));
  std::vector<Lag>& topics = round.result.topics;
  for (const Commit& commit : round.batch) {
    const Watched& watched = watched_.at(commit.partition);
    const EndOffsetHistory& history = watched.history;
    if (!history.end().has_value()) continue;
    const OffsetKey& key = commit.key;
    const int64_t records = commit.share ? backlog_of(*commit.share, watched.log_start, *history.end()).lag()
                                         : std::max<int64_t>(*history.end() - commit.offset, 0);
    const Duration time = records == 0 ? Duration() : history.age_of(commit.offset, broker_.now);
    const bool is_next =
        topics.empty() || round.last_summed.first != key.group || round.last_summed.second != key.topic;
    if (is_next && topics.size() <= limits::kGroupTopicsWithMetricsMax) {
      round.last_summed = {key.group, key.topic};
      const bool is_rest = topics.size() == limits::kGroupTopicsWithMetricsMax;
      topics.push_back({is_rest ? group_labels(Metrics::kOtherTopics, Metrics::kOtherTopics)
                                : group_labels(std::string_view(key.group), key.topic)});
    }
    topics.back().records += records;
    topics.back().time = std::max(topics.back().time, time);
    if (round.result.partitions.size() == partitions_max) continue;
    round.result.partitions.push_back({group_labels(key.group, key.topic) + "," +
                                           PrometheusPage::label("partition", std::to_string(key.partition.value())),
                                       records, time});
  }
  round.batch.clear();
}

// Drops the end offset history that no group needs any more. Returns true once it has visited all partitions.
bool GroupLagMonitor::prune(Round& round) {
  auto at = round.pruned_to.has_value() ? watched_.lower_bound(*round.pruned_to) : watched_.begin();
  for (size_t left = batch_count_max_; left > 0 && at != watched_.end(); --left) {
    at->second.history.forget_below(at->second.least_committed);
    at = at->second.round == round_number_ ? std::next(at) : watched_.erase(at);
  }
  if (at != watched_.end()) round.pruned_to = at->first;
  return at == watched_.end();
}

}  // namespace ottla
