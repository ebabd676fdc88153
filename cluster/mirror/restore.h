// Restores topics from an archive, and checks an archive by reading all that a restore would.
#pragma once

#include <map>
#include <optional>

#include "cluster/mirror/archive/archive.h"
#include "cluster/mirror/mirror.h"

namespace ottla::mirror {

struct RestoreOptions : CopyOptions {
  // The newest backup before this time is restored. Each partition then gets the batches of the next backup, up to the
  // first one with a later timestamp.
  std::optional<Timestamp> until{};
};

struct Restoration {
  Timestamp time;  // of the backup, or `until`
  std::vector<std::string> topics{};
  int64_t record_count = 0;  // that this call has read; markers are not counted
  int64_t size = 0;
  int64_t object_count = 0;
  // These are only of a restore.
  bool was_continued = false;
  size_t group_count = 0;
  std::map<std::string, int64_t> aborted_counts{};  // of transactions, by topic
  std::map<std::string, int64_t> retentions{};      // the topics' retention.ms at the source, where it was not -1
  // This is only of a check: the files that are damaged or missing.
  std::vector<std::string> errors{};
};

// The topics are mirrors until all is done, so no producer can write to them. If it fails, the same call continues it.
// It changes nothing if the target has one of the topics, other than from such an attempt.
Restoration restore(Host& host, Archive& archive, const Cluster& target, const RestoreOptions& options);

Restoration check_archive(Host& host, Archive& archive, const RestoreOptions& options);

}  // namespace ottla::mirror
