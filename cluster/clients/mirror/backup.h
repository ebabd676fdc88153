// Backs a cluster up into an archive while it runs. The cluster may be Apache Kafka.
#pragma once

#include <optional>

#include "cluster/clients/mirror/archive/archive.h"
#include "cluster/clients/mirror/mirror.h"

namespace ottla::mirror {

struct BackupOptions : CopyOptions {
  std::optional<Duration> keep{};     // nothing: no backup is removed
  std::optional<TopicFilter> anew{};  // the first backup copies these topics from their beginning
  // Only the schemas and the group offsets of these topics are copied, because their records are in a bucket.
  std::optional<TopicFilter> no_records{};
};

// Adds what the source has got since the newest backup, and then removes what is no longer kept. The manifest's problems
// say what could not be copied. It throws, and neither adds a backup nor removes one, unless the source is the cluster
// of the newest backup (ClusterIdentity).
Manifest back_up(Host& host, const Cluster& source, Archive& archive, const BackupOptions& options);

// Makes backups until it is interrupted, so that the newest one is never older than `interval`, if they are quick
// enough for that. It calls `done` with each manifest, or with null after a failure, which it retries. It throws only
// if the archive belongs to another cluster.
[[noreturn]] void follow(Host& host, const Cluster& source, Archive& archive, BackupOptions options, Duration interval,
                         const std::function<void(const Manifest*)>& done);

}  // namespace ottla::mirror
