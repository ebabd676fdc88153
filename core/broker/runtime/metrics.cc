#include "core/broker/runtime/metrics.h"

#include <algorithm>

#include "core/foundation/model/limits/monitoring.h"
#include "core/metadata/delta.h"
#include "core/protocol/wire/fields.h"

namespace ottla {
namespace {

void add_throughput(const TopicMetrics& counts, TopicMetrics& total) {
  total.bytes_in += counts.bytes_in;
  total.records_in += counts.records_in;
  total.bytes_out += counts.bytes_out;
}

}  // namespace

void Histogram::add(Duration took) {
  // Most durations are short, so a linear search is faster than a binary one.
  const auto bound = std::ranges::find_if(kBoundsUs, [took](int64_t us) { return took.ns() <= us * 1000; });
  ++buckets_[static_cast<size_t>(bound - kBoundsUs.begin())];
  ++count_;
  sum_ns_ += took.ns();
}

uint64_t Histogram::at_most(size_t at) const {
  uint64_t count = 0;
  for (size_t bucket = 0; bucket <= at; ++bucket) count += buckets_.at(bucket);
  return count;
}

size_t Metrics::index_of(int16_t key) {
  const auto number = static_cast<size_t>(key);
  if (key >= wire::kFirstOttlaApi) return number - wire::kFirstOttlaApi + kKafkaApisMax;
  return number < kKafkaApisMax ? number : SIZE_MAX;
}

void Metrics::request(int16_t api_key, size_t size) {
  const size_t key = index_of(api_key);
  if (key >= apis_.size()) return;
  ++apis_[key].requests;
  apis_[key].request_bytes += size;
}

void Metrics::responded(int16_t api_key, Instant received, size_t size) {
  const size_t key = index_of(api_key);
  if (key >= apis_.size()) return;
  apis_[key].response_bytes += size;
  completed_.push_back({api_key, received});
}

void Metrics::turn_ended(Instant now) {
  for (const Completed& request : completed_) apis_[index_of(request.api_key)].time.add(now - request.received);
  completed_.clear();
  for (const Instant since : served_fetches_) fetch_service_.add(now - since);
  served_fetches_.clear();
}

void Metrics::count_partition_changes(const MetadataDelta& delta, BrokerId self, bool is_controller) {
  const auto has_more = [](std::span<const BrokerId> replicas, std::span<const BrokerId> others) {
    return std::ranges::any_of(replicas, [&](BrokerId id) { return std::ranges::count(others, id) == 0; });
  };
  for (const TopicChange& change : delta.topics()) {
    if (change.before == nullptr) continue;
    for (const PartitionIndex index : change.partitions) {
      const PartitionImage* before = change.before->find(index);
      const PartitionImage& after = *change.after->find(index);
      if (before == nullptr) continue;
      if (after.leader == self) {
        partition_changes_.isr_shrinks += has_more(before->isr(), after.isr()) ? 1 : 0;
        partition_changes_.isr_expands += has_more(after.isr(), before->isr()) ? 1 : 0;
      }
      if (!is_controller || after.leader == kNoBroker || after.leader == before->leader) continue;
      ++partition_changes_.elections;
      partition_changes_.unclean_elections += after.recovering ? 1 : 0;
    }
  }
}

TopicMetrics& Metrics::topic(std::string_view name) {
  auto at = topics_.find(name);
  if (at == topics_.end() && topics_.size() >= limits::kTopicsWithMetricsMax) at = topics_.find(name = kOtherTopics);
  return at != topics_.end() ? at->second : topics_.try_emplace(std::string(name)).first->second;
}

void Metrics::forget(std::string_view name) {
  const auto at = topics_.find(name);
  if (at == topics_.end()) return;
  add_throughput(at->second, of_deleted_topics_);
  topics_.erase(at);
}

TopicMetrics Metrics::of_all_topics() const {
  TopicMetrics total = of_deleted_topics_;
  for (const auto& [name, counts] : topics_) add_throughput(counts, total);
  return total;
}

}  // namespace ottla
