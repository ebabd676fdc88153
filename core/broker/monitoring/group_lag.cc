#include "core/broker/monitoring/group_lag.h"

#include <algorithm>

#include "core/broker/coordinators/group_coordinators.h"
#include "core/broker/metrics.h"
#include "core/broker/monitoring/prometheus_page.h"
#include "core/metadata/features.h"
#include "core/model/limits.h"
#include "core/model/settings_handles.h"

namespace ottla {
namespace {

constexpr Duration kEndOffsetsTimeout = Duration::from_s(1);
constexpr int64_t kWorkPerCommit = 2;

std::string group_labels(std::string_view group, std::string_view topic) {
  return PrometheusPage::label("group", group) + "," + PrometheusPage::label("topic", topic);
}

}  // namespace

// --- The history of one partition

void EndOffsetHistory::add(Offset end, Instant now) {
  if (!samples_.empty() && samples_.back().end == end) return;
  // The end falls after an unclean election.
  while (!samples_.empty() && samples_.back().end >= end) {
    now = samples_.back().seen_at;
    samples_.pop_back();
  }
  samples_.push_back({end, now});
  if (samples_.size() <= kSamplesMax) return;
  // Without a sample, the records before it get the age of the next one. The error is relative to the age.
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

GroupLagMonitor::GroupLagMonitor(Services& services, bool is_enabled, int64_t turn_work_max)
    : services_(services),
      batch_count_max_(static_cast<size_t>(
          std::clamp<int64_t>(turn_work_max / kWorkPerCommit, 1, limits::kEndOffsetsPartitionsMax))),
      due_(is_enabled ? services.now : Instant::never()) {}

Instant GroupLagMonitor::next_deadline() const { return outgoing_.empty() ? due_ : services_.now; }

// A turn does one step: a batch, or a part of the pruning.
void GroupLagMonitor::tick() {
  if (services_.now < due_) return;
  if (!round_.has_value()) {
    round_.emplace(Round());
    round_->has_walked = !may_ask_others() && services_.image->brokers().size() > 1;  // a part of the lag would mislead
    ++round_number_;
  }
  Round& round = *round_;
  for (const auto& [leader, partitions] : std::exchange(round.awaited, {})) round.unresponsive.insert(leader);
  add_batch(round);
  if (!round.has_walked) {
    read_batch(round);
    request_ends(round);
    due_ = round.awaited.empty() ? services_.now : services_.now + kEndOffsetsTimeout;
  } else if (prune(round)) {
    result_ = std::move(round.result);
    round_.reset();
    due_ = services_.now + Duration::from_ms(services_.settings->get(settings::kMetricsLagIntervalMs));
  }
}

bool GroupLagMonitor::may_ask_others() const {
  return services_.image->feature(kOttlaVersion) >= ottla_version::kEndOffsets;
}

void GroupLagMonitor::read_batch(Round& round) {
  size_t left = batch_count_max_;
  for (const GroupCoordinators::Access& access : services_.groups->all()) {
    if (access.coordinator == nullptr || access.partition < round.coordinator) continue;
    if (access.partition != std::exchange(round.coordinator, access.partition)) round.from = first_key_of({});
    std::optional<OffsetKey> next;
    access.coordinator->hard_state().offsets.for_each_committed_from(
        round.from, [&](const OffsetKey& key, const CommittedOffset& committed) {
          if (left == 0) return next = key, false;
          --left;
          const TopicImage* topic = services_.image->find_topic(key.topic);
          if (topic != nullptr && committed.offset >= Offset(0))
            round.batch.push_back({key, {topic->id, key.partition}, committed.offset});
          return true;
        });
    if (next.has_value()) return void(round.from = std::move(*next));
  }
  round.has_walked = true;
}

void GroupLagMonitor::request_ends(Round& round) {
  for (const Commit& commit : round.batch) {
    const auto [at, is_new] = watched_.try_emplace(commit.partition);
    Watched& watched = at->second;
    const bool is_first = std::exchange(watched.round, round_number_) != round_number_;
    watched.least_committed = is_first ? commit.offset : std::min(watched.least_committed, commit.offset);
    const PartitionImage* image = services_.image->find_topic(commit.partition.topic)->find(commit.partition.index);
    if (image == nullptr || image->leader == kNoBroker || round.unresponsive.contains(image->leader)) continue;
    if (image->leader != services_.self) {
      if (may_ask_others()) round.awaited[image->leader].push_back(commit.partition);
    } else if (const Offset end = local_end(commit.partition); end >= Offset(0)) {
      watched.history.add(end, services_.now);
    }
  }
  ++correlation_id_;
  for (const auto& [leader, partitions] : round.awaited) {
    outgoing_.push_back(
        {.to = leader,
         .message = {
             .correlation_id = correlation_id_, .timeout = kEndOffsetsTimeout, .what = EndOffsetsRequest{partitions}}});
  }
}

void GroupLagMonitor::add_batch(Round& round) {
  const auto partitions_max = static_cast<size_t>(services_.settings->get(settings::kMetricsPartitionsMax));
  std::vector<Lag>& topics = round.result.topics;
  for (const Commit& commit : round.batch) {
    const EndOffsetHistory& history = watched_.at(commit.partition).history;
    if (!history.end().has_value()) continue;
    const OffsetKey& key = commit.key;
    const int64_t records = std::max<int64_t>(*history.end() - commit.offset, 0);
    const Duration time = history.age_of(commit.offset, services_.now);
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

// Forgets what no group needs. Returns true when it has seen all partitions.
bool GroupLagMonitor::prune(Round& round) {
  auto at = round.pruned_to.has_value() ? watched_.lower_bound(*round.pruned_to) : watched_.begin();
  for (size_t left = batch_count_max_; left > 0 && at != watched_.end(); --left) {
    at->second.history.forget_below(at->second.least_committed);
    at = at->second.round == round_number_ ? std::next(at) : watched_.erase(at);
  }
  if (at != watched_.end()) round.pruned_to = at->first;
  return at == watched_.end();
}

// --- Other nodes

// A log without other replicas may be dormant. Then its end is its high watermark. After a crash that
// end is unknown, so the log is loaded for the next round.
Offset GroupLagMonitor::local_end(const Partition& partition) {
  constexpr Offset kUnknown(-1);
  const TopicImage* topic = services_.image->find_topic(partition.topic);
  const PartitionImage* image = topic == nullptr ? nullptr : topic->find(partition.index);
  if (image == nullptr || image->leader != services_.self) return kUnknown;
  if (const Replica* replica = services_.replicas->peek(partition.topic, partition.index)) {
    const bool knows = replica->state() == ReplicaState::leading && replica->is_high_watermark_current();
    return knows ? replica->high_watermark() : kUnknown;
  }
  const Log* log = services_.replicas->find_log(*topic, partition.index);
  if (log == nullptr || image->replicas().size() > 1) return kUnknown;
  if (log->ends_known()) return log->log_end();
  (void)services_.replicas->find(*topic, partition.index);
  return kUnknown;
}

void GroupLagMonitor::receive(BrokerId from, const PeerMessage& message) {
  if (const auto* request = std::get_if<EndOffsetsRequest>(&message.what)) {
    EndOffsetsResponse response;
    for (const Partition& partition : request->partitions) response.ends.push_back(local_end(partition));
    outgoing_.push_back(
        {.to = from, .message = {.correlation_id = message.correlation_id, .what = std::move(response)}});
    return;
  }
  if (!round_.has_value() || message.correlation_id != correlation_id_) return;
  const auto requested = round_->awaited.extract(from);
  if (requested.empty()) return;
  const std::vector<Offset>& ends = std::get<EndOffsetsResponse>(message.what).ends;
  for (size_t at = 0; at < std::min(ends.size(), requested.mapped().size()); ++at) {
    if (ends[at] >= Offset(0)) watched_.at(requested.mapped()[at]).history.add(ends[at], services_.now);
  }
  if (round_->awaited.empty()) due_ = services_.now;
}

// A response must not reach the next process of that node, which numbers its requests anew.
void GroupLagMonitor::peer_closed(BrokerId peer) {
  std::erase_if(outgoing_, [&](const PeerEnvelope& envelope) { return envelope.to == peer; });
  if (!round_.has_value() || round_->awaited.erase(peer) == 0) return;
  round_->unresponsive.insert(peer);
  if (round_->awaited.empty()) due_ = services_.now;
}

void GroupLagMonitor::collect(std::vector<PeerEnvelope>& messages) {
  std::move(outgoing_.begin(), outgoing_.end(), std::back_inserter(messages));
  outgoing_.clear();
}

}  // namespace ottla
