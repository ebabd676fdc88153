// Tracks the folders of a data directory that are no longer partitions, because they are being deleted or were set
// aside. Only a few folders are deleted at a time.
//
// A folder is deleted only when the journal has forgotten its log. So a start can tell a removal that a crash has
// interrupted from a folder that somebody else has deleted.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/foundation/base/entropy.h"
#include "core/storage/log/log_host.h"

namespace ottla {

class DetachedFolders {
 public:
  DetachedFolders(LogHost& host, Jobs& jobs, Entropy& entropy) : host_(host), jobs_(jobs), entropy_(entropy) {}

  // Takes over a folder that is already renamed to end in "-delete" or "-stray". Folders with other names are ignored.
  void add(std::string folder);
  // Must be called after add(), and after each frame of the journal.
  void start_deletion();
  bool completed(JobId id, const Job& job);

  // Returns the name of the folder that LogDirectory::set_aside_damaged() has made, if there is one.
  [[nodiscard]] std::optional<std::string> find_damaged(const TopicPartition& partition, const TopicId& topic_id) const;
  // Renames the folder of a damaged log so that only an operator deletes it. The new name includes the leader epoch,
  // which keeps it apart from the partition's other damaged folders.
  std::optional<std::string> keep_damaged(const TopicPartition& partition, const TopicId& topic_id, LeaderEpoch epoch);
  // Keeps the folder of a damaged log under a name that list_damaged() does not list, so that no repair takes records
  // from it.
  std::optional<std::string> keep_rejected(const TopicPartition& partition, const TopicId& topic_id);
  // Lists the folders that set_aside_damaged() and keep_damaged() have made for a partition, the newest first. An
  // operator may have deleted some of them.
  [[nodiscard]] std::vector<std::string> list_damaged(const TopicPartition& partition, const TopicId& topic_id) const;
  void delete_damaged(const TopicPartition& partition, const TopicId& topic_id);
  // Deletes the folders with truncated batches that are older than kTruncatedRetention.
  void delete_expired(Timestamp wall);
  void delete_stray(const std::string& folder);
  // Lists a few of the stray folders that have records. Folders with truncated batches are left out, because loss
  // reports (salvage.h) already name them. The call reads the disk and blocks, because an operator may have deleted
  // some folders.
  std::vector<std::string> list_with_records();

  static constexpr Duration kTruncatedRetention = Duration::from_s(int64_t{7} * 24 * 3600);

 private:
  std::optional<std::string> rename_damaged(const TopicPartition& partition, const TopicId& topic_id,
                                            const Uuid& unique);
  LogHost& host_;
  Jobs& jobs_;
  Entropy& entropy_;
  std::set<std::string> strays_;
  // These stray folders are known to have no records.
  std::set<std::string> empty_strays_;
  // Each folder is deleted once the given frame of the journal is durable.
  std::deque<std::pair<FrameNumber, std::string>> to_delete_;
  std::optional<JobId> deletion_job_;
};

}  // namespace ottla
