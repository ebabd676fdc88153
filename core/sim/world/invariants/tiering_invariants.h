// Checks the bucket against the newest metadata, after each turn of a node and before each request that changes it.
//
//   * No replica has deleted a record above the committed upload offset. With ReplicaInvariants, every offset from the
//     log start to the high watermark is therefore in a committed block or in every log of the ISR.
//   * Committed blocks have the records that were acknowledged and read, without gaps. They hide exactly the aborted
//     ones, and every replica has the same batches. The log start never falls.
//   * An object that the committed root leads to is never deleted, nor one of an upload that may still count.
//   * A partition halts once another cluster has taken its folder over, and then changes nothing there.
//   * In the end all records are uploaded, no partition is halted, and the bucket has no garbage.
//
// It reads the objects without requests, so faults do not concern it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/sim/world/invariants/cluster_monitor.h"
#include "core/storage/remote/format.h"

namespace ottla::sim {

class TieringInvariants {
 public:
  // What the committed roots of one folder have led to.
  struct History {
    TopicPartition name;
    // The record stays as it was last seen when its tombstone is removed.
    RemoteLogPtr log{};
    remote::RootPtr root{};
    // These have the checksum of each batch by its base offset, and the timestamp of each record.
    std::map<Offset, uint32_t> batches{};
    std::map<Offset, Timestamp> timestamps{};
    // Each object has been checked up to this offset.
    std::map<remote::ObjectId, Offset> objects{};
    Offset checked_end{0};
    // The batches of each producer since its last marker, and whether their blocks hide them.
    std::map<ProducerId, std::map<Offset, bool>> undecided{};
    // Another cluster has taken the folder over when the record had this version, and this one has not resumed since.
    std::optional<int64_t> taken_over_at{};
    // A replica has had this local start above the upload offset, from before the topic was tiered.
    Offset gap_end{0};
    std::map<BrokerId, Instant> halted_since{};
    std::map<BrokerId, Offset> synced_ends{};
    Instant last_put{};
    Instant emptying_since = Instant::never();
  };

  TieringInvariants(World& world, const ClusterMonitor& monitor, Invariants& invariants);
  ~TieringInvariants() { world_.bucket().observe(nullptr); }

  // Called after a turn of the node, when the monitor has observed it.
  void observe(size_t node);
  // The topic may be tiered while a leader that does not know it yet deletes records.
  void allow_gaps(const std::string& topic) { switched_.insert(topic); }
  // Writes the committed root again, as another cluster does that takes the folder over. Returns whether it has.
  bool take_over_elsewhere(const TopicPartition& partition, Prng& prng);

  // Returns null unless the partition has a remote log that this cluster owns.
  [[nodiscard]] const History* find(const TopicPartition& partition) const;
  // Says what is left to upload or to delete. The text is empty if nothing is.
  [[nodiscard]] std::string unfinished_work();
  // Compares the batches on all disks with those in the bucket.
  void check_replicas();
  [[nodiscard]] std::map<std::string, uint64_t>& counts() { return counts_; }

 private:
  void take_newest_image();
  void take_record(History& history, const RemoteLogPtr& log);
  void check_pending_markers(const History& history);
  void check_entries(History& history, const remote::IndexPage& entries);
  void check_block(History& history, const remote::IndexEntry& entry, const remote::Block& block);
  void check_replica(size_t node, History& history);
  void check_request(BucketOperation operation, const std::string& key);
  [[nodiscard]] bool leads_to(const History& history, const remote::ObjectId& object);
  [[nodiscard]] std::string find_garbage(const History& history);
  // These report a violation, and return no bytes or no entries, if the object is missing or malformed.
  BytesView read(const History& history, const std::string& key, int64_t position = 0, int64_t length = -1);
  remote::IndexPage read_page(const History& history, const remote::IndexEntry& entry);
  void report(const History& history, const std::string& what);

  World& world_;
  const ClusterMonitor& monitor_;
  Invariants& invariants_;
  ImagePtr image_;
  // The key is the folder's path.
  std::map<std::string, History, std::less<>> histories_;
  std::map<TopicPartition, History*> live_;
  std::set<std::string> switched_;
  std::vector<Instant> last_turns_;
  std::map<std::string, uint64_t> counts_;
  DecompressionScratch scratch_;
};

}  // namespace ottla::sim
