// The partitions of a metadata image (image.h). Every node has all partitions of the cluster, so they are small, and
// the next image shares all but the changed ones. The reference counts are atomic, so any thread may hold an image.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <iterator>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "core/foundation/model/ids.h"

namespace ottla {

// Kafka's reserved ids, which a replica has in place of a directory's id.
inline constexpr Uuid kMigratingDirectory{};
inline constexpr Uuid kUnassignedDirectory{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};
inline constexpr Uuid kLostDirectory{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2}};

// The brokers of a partition, while they are being put together.
struct ReplicaSets {
  enum List : uint8_t { replicas, isr, adding, removing, elr, last_known_elr };
  static constexpr size_t kListCount = 6;

  std::vector<BrokerId> brokers;                 // all lists, one after another
  std::array<uint16_t, kListCount> list_ends{};  // where each list ends in `brokers`
  std::vector<Uuid> directories;                 // one for each replica, in the same order; may be empty

  [[nodiscard]] std::span<const BrokerId> list(List which) const {
    const size_t start = which == 0 ? 0 : list_ends[which - size_t{1}];
    return std::span(brokers).subspan(start, list_ends[which] - start);
  }
};

// Holds ReplicaSets in one immutable allocation, which partitions with equal sets may share. It may be null.
class SharedReplicaSets {
 public:
  SharedReplicaSets() = default;
  explicit SharedReplicaSets(const ReplicaSets& sets);
  SharedReplicaSets(const SharedReplicaSets& other) : header_(other.header_) {
    if (header_ != nullptr) header_->references.fetch_add(1, std::memory_order_relaxed);
  }
  SharedReplicaSets(SharedReplicaSets&& other) noexcept : header_(std::exchange(other.header_, nullptr)) {}
  SharedReplicaSets& operator=(SharedReplicaSets other) noexcept {
    std::swap(header_, other.header_);
    return *this;
  }
  ~SharedReplicaSets() {
    if (header_ != nullptr && header_->references.fetch_sub(1, std::memory_order_acq_rel) == 1) release();
  }

  [[nodiscard]] bool is_null() const { return header_ == nullptr; }
  [[nodiscard]] std::span<const BrokerId> list(ReplicaSets::List which) const {
    const size_t start = which == 0 ? 0 : header_->list_ends[which - size_t{1}];
    return brokers().subspan(start, header_->list_ends[which] - start);
  }
  [[nodiscard]] std::span<const Uuid> directories() const {
    return {reinterpret_cast<const Uuid*>(brokers().data() + brokers().size()), header_->directory_count};
  }
  [[nodiscard]] ReplicaSets unpack() const;

  [[nodiscard]] bool equals(const ReplicaSets& sets) const;
  [[nodiscard]] bool equals(const SharedReplicaSets& other) const;

 private:
  // The brokers follow it, and then the directories.
  struct Header {
    std::atomic<uint32_t> references;
    std::array<uint16_t, ReplicaSets::kListCount> list_ends;
    uint32_t directory_count;
  };
  static_assert(alignof(BrokerId) <= alignof(Header) && alignof(Uuid) <= alignof(BrokerId));

  [[nodiscard]] std::span<const BrokerId> brokers() const {
    return {reinterpret_cast<const BrokerId*>(header_ + 1), header_->list_ends.back()};
  }
  void release();

  Header* header_ = nullptr;
};

// A partition. Its replicas are in the order of preference: the first is the preferred leader.
class PartitionImage {
 public:
  [[nodiscard]] std::span<const BrokerId> replicas() const { return sets.list(ReplicaSets::replicas); }
  [[nodiscard]] std::span<const BrokerId> isr() const { return sets.list(ReplicaSets::isr); }
  // The directories of the replicas, in the same order; may be empty.
  [[nodiscard]] std::span<const Uuid> directories() const { return sets.directories(); }
  // Usually empty: the changes of a running reassignment, and the ELR (eligible leader replicas).
  [[nodiscard]] std::span<const BrokerId> adding() const { return sets.list(ReplicaSets::adding); }
  [[nodiscard]] std::span<const BrokerId> removing() const { return sets.list(ReplicaSets::removing); }
  [[nodiscard]] std::span<const BrokerId> elr() const { return sets.list(ReplicaSets::elr); }
  [[nodiscard]] std::span<const BrokerId> last_known_elr() const { return sets.list(ReplicaSets::last_known_elr); }

  [[nodiscard]] bool has_replica(BrokerId broker) const;
  // The directory in which the broker keeps the partition; nothing when the broker has no replica or no directory is
  // recorded.
  [[nodiscard]] std::optional<Uuid> directory_of(BrokerId broker) const;
  // Whether that is a specific directory, and not one of the ids for "any".
  [[nodiscard]] bool has_assigned_directory(BrokerId broker) const;

  [[nodiscard]] bool is_reassigning() const { return !adding().empty() || !removing().empty(); }
  // Whether the preferred replica leads, all replicas are in sync, and no reassignment runs.
  [[nodiscard]] bool is_settled() const {
    return !replicas().empty() && leader == replicas().front() && isr().size() == replicas().size() &&
           !is_reassigning();
  }

  SharedReplicaSets sets;  // never null in an image
  BrokerId leader = kNoBroker;
  LeaderEpoch leader_epoch{0};
  int32_t partition_epoch = 0;
  // The last epoch whose leader was allowed to lack committed records.
  LeaderEpoch last_unclean_epoch = kNoLeaderEpoch;
  bool recovering = false;      // after an unclean election, until the replicas have truncated their logs
  bool on_disk = false;         // the ISR and the ELR have all acknowledged records on their disks
  bool is_pinned = false;       // somebody has chosen its replicas by hand, so no automatic move changes them
  bool has_own_factor = false;  // it does not grow to its topic's default replication factor
};

// The partitions of a topic, by index. A copy of the list shares its full chunks, and edit() copies only one of them.
class PartitionList {
 public:
  class Iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = PartitionImage;
    using difference_type = std::ptrdiff_t;
    using pointer = const PartitionImage*;
    using reference = const PartitionImage&;

    Iterator() = default;
    Iterator(const PartitionList* list, size_t index) : list_(list), index_(index) {}
    reference operator*() const { return (*list_)[index_]; }
    pointer operator->() const { return &**this; }
    Iterator& operator++() {
      ++index_;
      return *this;
    }
    Iterator operator++(int) { return {list_, index_++}; }
    friend bool operator==(const Iterator&, const Iterator&) = default;

   private:
    const PartitionList* list_ = nullptr;
    size_t index_ = 0;
  };

  [[nodiscard]] size_t size() const { return chunks_.size() * kChunkSize + tail_.size(); }
  [[nodiscard]] bool empty() const { return size() == 0; }
  const PartitionImage& operator[](size_t index) const {
    const size_t chunk = index / kChunkSize;
    return chunk < chunks_.size() ? (*chunks_[chunk])[index % kChunkSize] : tail_[index % kChunkSize];
  }
  [[nodiscard]] const PartitionImage& front() const { return (*this)[0]; }
  [[nodiscard]] const PartitionImage& back() const { return (*this)[size() - 1]; }
  [[nodiscard]] Iterator begin() const { return {this, 0}; }
  [[nodiscard]] Iterator end() const { return {this, size()}; }

  // For the maker of the next image. The list that this one was copied from must live as long as this one is edited.
  PartitionImage& edit(size_t index);
  void push_back(PartitionImage partition);
  void shrink_to_fit();

 private:
  static constexpr size_t kChunkSize = 32;
  using Chunk = std::array<PartitionImage, kChunkSize>;

  std::vector<std::shared_ptr<Chunk>> chunks_;
  std::vector<PartitionImage> tail_;  // less than a chunk, so that a small topic needs none
};

// How many partitions of a topic, or of the cluster, are in a state. A search for them skips the topics that have none.
struct PartitionCounts {
  static constexpr size_t kUsualReplicaCount = 3;

  int32_t leaderless = 0;
  int32_t reassigning = 0;
  int32_t unsettled = 0;     // see PartitionImage::is_settled(); those above are among them
  int32_t few_replicas = 0;  // fewer than kUsualReplicaCount

  // `sign` is 1 for a partition that comes, and -1 for one that goes.
  void add(const PartitionImage& partition, int32_t sign);
  friend bool operator==(const PartitionCounts&, const PartitionCounts&) = default;
};

// How often the partitions of the cluster name a broker.
struct BrokerCounts {
  int32_t replicas = 0;
  int32_t leaders = 0;
  int32_t memberships = 0;  // in ISRs, ELRs and last known ELRs

  friend bool operator==(const BrokerCounts&, const BrokerCounts&) = default;
};

// The counts of a whole cluster. Each delta keeps them up to date, so a new controller has nothing to build.
class ClusterCounts {
 public:
  [[nodiscard]] const PartitionCounts& partitions() const { return partitions_; }
  [[nodiscard]] BrokerCounts of(BrokerId broker) const;
  [[nodiscard]] int32_t replicas_in(const Uuid& directory) const;

  // The leader, the ISR and the ELR of a partition; and its replicas with their directories, which change less often.
  void add_state(const PartitionImage& partition, int32_t sign);
  void add_assignment(const PartitionImage& partition, int32_t sign);
  // Forgets the brokers and directories that no partition names any more.
  void prune();

 private:
  PartitionCounts partitions_;
  std::vector<std::pair<BrokerId, BrokerCounts>> brokers_;  // sorted
  std::vector<std::pair<Uuid, int32_t>> directories_;       // sorted
};

}  // namespace ottla
