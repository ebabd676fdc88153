// Restores topics from an archive, and checks an archive by reading all that a restore would.
#pragma once

#include <map>
#include <optional>

#include "cluster/clients/mirror/archive/archive.h"
#include "cluster/clients/mirror/mirror.h"

namespace ottla::mirror {

struct RestoreOptions : CopyOptions {
  // The newest backup before this time is restored. Each partition then gets the batches of the next backup, up to the
  // first one with a later timestamp.
  std::optional<Timestamp> until{};
  bool salvages = false;  // it restores what is intact of a backup that is damaged, unfinished or has problems
};

// Offsets that the backup had, and that damage has destroyed.
struct LostOffsets {
  TopicPartition partition;
  Offset first;
  Offset end;

  [[nodiscard]] std::string text() const;  // "the offsets 3 to 7 of partition orders-0"
};

struct Restoration {
  // The time of the backup, or `until` if that was given.
  Timestamp time;
  Timestamp as_of{};  // it has the records up to here: the beginning of the backup, or `until`
  std::vector<std::string> topics{};
  int64_t record_count = 0;  // that this call has read; markers are not counted
  int64_t size = 0;
  int64_t object_count = 0;
  // These are only of a restore.
  bool was_continued = false;
  size_t group_count = 0;
  // The number of aborted transactions in each topic.
  std::map<std::string, int64_t> aborted_counts{};
  std::map<std::string, int64_t> retentions{};  // the topics' retention.ms at the source, where it was not -1
  // These are only of a check or a salvage.
  std::vector<std::string> errors{};  // why an ordinary restore fails
  std::vector<LostOffsets> lost{};
};

// The topics are mirrors until all is done, so no producer can write to them. If it fails, the same call continues it.
// It changes nothing if the target has one of the topics, other than from such an attempt.
Restoration restore(Host& host, Archive& archive, const Cluster& target, const RestoreOptions& options);

// Reads and checks the records, and restores all the rest into `scratch`: an empty cluster that is thrown away.
Restoration check_archive(Host& host, Archive& archive, const RestoreOptions& options,
                          const Cluster* scratch = nullptr);

}  // namespace ottla::mirror
