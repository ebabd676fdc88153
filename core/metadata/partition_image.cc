#include "core/metadata/partition_image.h"

#include <algorithm>
#include <new>

#include "core/foundation/base/assert.h"
#include "core/foundation/base/endian.h"

namespace ottla {

namespace {

// The ids of brokers usually have no gaps, and then no search is needed.
template <class Entries>
auto position_of(Entries& entries, BrokerId id) {
  const int64_t guess = entries.empty() ? -1 : int64_t{id.value()} - entries.front().first.value();
  if (guess >= 0 && guess < std::ssize(entries) && entries.begin()[guess].first == id) return entries.begin() + guess;
  return std::partition_point(entries.begin(), entries.end(), [&](const auto& entry) { return entry.first < id; });
}

template <class Entries>
auto position_of(Entries& entries, const Uuid& id) {
  const auto words = [](const Uuid& uuid) {
    return std::pair(load_be<uint64_t>(uuid.bytes.data()), load_be<uint64_t>(uuid.bytes.data() + sizeof(uint64_t)));
  };
  return std::partition_point(entries.begin(), entries.end(),
                              [&, wanted = words(id)](const auto& entry) { return words(entry.first) < wanted; });
}

template <class Key, class Count>
Count count_of(const std::vector<std::pair<Key, Count>>& entries, const Key& key) {
  const auto at = position_of(entries, key);
  return at != entries.end() && at->first == key ? at->second : Count();
}

template <class Key, class Count>
Count& counter_of(std::vector<std::pair<Key, Count>>& entries, const Key& key) {
  const auto at = position_of(entries, key);
  return (at != entries.end() && at->first == key ? at : entries.emplace(at, key, Count()))->second;
}

}  // namespace

SharedReplicaSets::SharedReplicaSets(const ReplicaSets& sets) {
  OTTLA_ASSERT(sets.list_ends.back() == sets.brokers.size(), sets.list_ends.back(), sets.brokers.size());
  const size_t size = sizeof(Header) + sets.brokers.size() * sizeof(BrokerId) + sets.directories.size() * sizeof(Uuid);
  header_ = new (::operator new(size)) Header{{1}, sets.list_ends, static_cast<uint32_t>(sets.directories.size())};
  BrokerId* const end =
      std::uninitialized_copy(sets.brokers.begin(), sets.brokers.end(), reinterpret_cast<BrokerId*>(header_ + 1));
  std::uninitialized_copy(sets.directories.begin(), sets.directories.end(), reinterpret_cast<Uuid*>(end));
}

// Not inlined: g++ 12 would take each of two owners for the last one, and warn of a use after free.
[[gnu::noinline]] void SharedReplicaSets::release() { ::operator delete(header_); }

ReplicaSets SharedReplicaSets::unpack() const {
  return {.brokers = {brokers().begin(), brokers().end()},
          .list_ends = header_->list_ends,
          .directories = {directories().begin(), directories().end()}};
}

bool SharedReplicaSets::equals(const ReplicaSets& sets) const {
  return header_->list_ends == sets.list_ends && std::ranges::equal(brokers(), sets.brokers) &&
         std::ranges::equal(directories(), sets.directories);
}

bool SharedReplicaSets::equals(const SharedReplicaSets& other) const {
  return header_ == other.header_ ||
         (header_->list_ends == other.header_->list_ends && std::ranges::equal(brokers(), other.brokers()) &&
          std::ranges::equal(directories(), other.directories()));
}

bool PartitionImage::has_replica(BrokerId broker) const {
  return std::find(replicas().begin(), replicas().end(), broker) != replicas().end();
}

std::optional<Uuid> PartitionImage::directory_of(BrokerId broker) const {
  const std::span<const BrokerId> all = replicas();
  const auto place = static_cast<size_t>(std::find(all.begin(), all.end(), broker) - all.begin());
  if (place >= directories().size()) return std::nullopt;
  return directories()[place];
}

bool PartitionImage::has_assigned_directory(BrokerId broker) const {
  const auto directory = directory_of(broker);
  return directory.has_value() && *directory != kMigratingDirectory && *directory != kUnassignedDirectory;
}

// The list that this one was copied from still has its chunks. So a chunk with one owner was made here, and no other
// thread has seen it.
PartitionImage& PartitionList::edit(size_t index) {
  OTTLA_ASSERT(index < size(), index, size());
  if (index / kChunkSize == chunks_.size()) return tail_[index % kChunkSize];
  std::shared_ptr<Chunk>& chunk = chunks_[index / kChunkSize];
  if (chunk.use_count() > 1) chunk = std::make_shared<Chunk>(*chunk);
  return (*chunk)[index % kChunkSize];
}

void PartitionList::push_back(PartitionImage partition) {
  tail_.push_back(std::move(partition));
  if (tail_.size() < kChunkSize) return;
  std::move(tail_.begin(), tail_.end(), chunks_.emplace_back(std::make_shared<Chunk>())->begin());
  tail_.clear();
}

// Without exceptions, the library's own shrink_to_fit() does nothing.
void PartitionList::shrink_to_fit() {
  if (chunks_.capacity() > chunks_.size()) chunks_ = decltype(chunks_)(chunks_);
  if (tail_.capacity() > tail_.size()) tail_ = decltype(tail_)(tail_);
}

void PartitionCounts::add(const PartitionImage& partition, int32_t sign) {
  if (partition.leader == kNoBroker) leaderless += sign;
  if (partition.is_reassigning()) reassigning += sign;
  if (!partition.is_settled()) unsettled += sign;
  if (partition.replicas().size() < kUsualReplicaCount) few_replicas += sign;
}

BrokerCounts ClusterCounts::of(BrokerId broker) const { return count_of(brokers_, broker); }

int32_t ClusterCounts::replicas_in(const Uuid& directory) const { return count_of(directories_, directory); }

void ClusterCounts::add_state(const PartitionImage& partition, int32_t sign) {
  partitions_.add(partition, sign);
  if (partition.leader != kNoBroker) counter_of(brokers_, partition.leader).leaders += sign;
  for (const auto members : {partition.isr(), partition.elr(), partition.last_known_elr()}) {
    for (const BrokerId broker : members) counter_of(brokers_, broker).memberships += sign;
  }
}

void ClusterCounts::add_assignment(const PartitionImage& partition, int32_t sign) {
  for (const BrokerId broker : partition.replicas()) counter_of(brokers_, broker).replicas += sign;
  for (const Uuid& directory : partition.directories()) counter_of(directories_, directory) += sign;
}

void ClusterCounts::prune() {
  std::erase_if(brokers_, [](const auto& entry) { return entry.second == BrokerCounts(); });
  std::erase_if(directories_, [](const auto& entry) { return entry.second == 0; });
}

}  // namespace ottla
