// Decides what a restore consists of, and reads the records of that from the archive.
#pragma once

#include <map>
#include <memory>

#include "cluster/clients/mirror/restore.h"

namespace ottla::mirror {

// All of the last finished backup before `time`, if there is one, and then a part of the next ones.
struct RestorePlan {
  struct Backup {
    Manifest manifest;
    ArchivedState state;
    bool is_cut = false;  // it only adds batches up to the moment
  };
  struct Partition {
    Offset start;
    Offset end;          // as far as it is known
    Offset position{0};  // up to where the archive has been read, or the target has it
    bool is_cut = false;
  };
  struct Topic : TopicHandle {
    const ArchivedTopic* archived = nullptr;
    std::vector<Partition> partitions{};
  };

  Timestamp time;
  std::vector<Backup> backups{};  // the oldest first
  std::map<std::string, std::shared_ptr<Topic>> topics{};
  // The backup has only the group offsets of these topics, so a restore does not create them.
  std::map<std::string, const ArchivedTopic*> topics_without_records{};
  std::vector<std::string> defects{};  // why only a salvage may restore it
  std::vector<std::string> warnings{};

  [[nodiscard]] bool has_topics() const { return !topics.empty() || !topics_without_records.empty(); }
  // Its groups, settings and ACLs are restored. Unless it is cut, they are a safe cut with its records.
  [[nodiscard]] const Backup& base() const { return backups.front(); }
  [[nodiscard]] const Backup& newest() const { return backups.back(); }
  // Positions are those of the base, as the offsets of groups are.
  [[nodiscard]] bool takes(const Backup& backup, const std::string& topic) const {
    return !backup.is_cut || base().is_cut || !holds_positions(topic);
  }
};

// It passes over damaged manifests and states, and names them in the defects. Throws an Error if no backup is left.
RestorePlan plan_restore(Host& host, Archive& archive, const TopicFilter& filter, std::optional<Timestamp> until);

// Gets the batches of a plan, each partition's in their order.
class BatchSink {
 public:
  virtual ~BatchSink() = default;
  // The batches up to the partition's new position.
  virtual void take(const std::shared_ptr<RestorePlan::Topic>& topic, int32_t index, Bytes batches) = 0;
  // The offsets after the batches so far are lost. Returns the least offset at which it can take more.
  virtual Offset skip(const std::shared_ptr<RestorePlan::Topic>& topic, int32_t index) = 0;
};

// Advances the positions, and counts in `result`. It throws an Error for damage, unless it `salvages`.
void read_plan(Host& host, Archive& archive, RestorePlan& plan, bool salvages, BatchSink& sink, Restoration& result);

}  // namespace ottla::mirror
