// Tiered storage (docs/internals/tiering.md): the two tiers of a topic, the topics in the bucket, attach and take-over.
// Only Ottla has these requests.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/settings.h"
#include "core/foundation/model/remote_log.h"

namespace ottla::admin {

// One partition of a tiered topic.
struct RemoteLogInfo {
  // What only the leader knows.
  struct Local {
    int64_t start = 0;
    int64_t high_watermark = 0;
    int64_t size = 0;
    // These bytes are not in the bucket yet.
    int64_t waiting_size = 0;
    // The partition is attached, and its owner has uploaded nothing yet.
    bool is_source_empty = false;
  };

  TopicPartition partition;
  int32_t leader = -1;
  // The state is empty until a leader has created the remote log. The next five members have no meaning before that.
  std::optional<RemoteLogState> state{};
  std::string folder{};
  int64_t version = 0;
  int64_t log_start = 0;
  int64_t remote_end = 0;
  int64_t remote_size = 0;
  std::string halt_reason{};
  std::optional<Local> local{};
  // Says why uploads fail, which objects are missing, how the source has changed, or why the local part is unknown.
  std::string problem{};

  [[nodiscard]] bool is_halted() const { return !halt_reason.empty(); }
  [[nodiscard]] bool is_read_only() const {
    return state == RemoteLogState::attached || state == RemoteLogState::claiming;
  }
  [[nodiscard]] bool needs_take_over() const { return state && (state != RemoteLogState::owned || is_halted()); }
  // Returns "new", "owned", "halted", "attached", "claiming" or "resuming".
  [[nodiscard]] std::string_view state_text() const;
  [[nodiscard]] Fields fields() const;
};
using RemoteLogs = std::vector<RemoteLogInfo>;

// Describes the named topics, or all if none is named, sorted by topic and index. A topic that is not tiered has no
// entry. It asks one broker, so only the partitions which that broker leads have their local part.
Future<RemoteLogs> fetch_remote_logs(Admin admin, std::vector<std::string> topics);
// Like fetch_remote_logs(), but also asks the leaders. If one does not respond soon, its partitions' `problem` says so.
Future<RemoteLogs> describe_remote_logs(Admin admin, std::vector<std::string> topics);

// A topic that has folders in the bucket, whichever cluster wrote them.
struct RemoteTopicInfo {
  Uuid id;
  // If no root could be read, the name is empty and `problem` says why.
  std::string name{};
  std::string problem{};
  // This is the largest timestamp of one partition, or -1.
  int64_t largest_timestamp = -1;
  std::vector<Uuid> folder_ids{};
  std::map<std::string, std::string> settings{};
  // This cluster has deleted the topic or turned its tiering off, and will empty the folders.
  bool is_deleted = false;
  // These topics of this cluster use the folders.
  std::string owned_as{};
  std::vector<std::string> attached_as{};

  [[nodiscard]] Fields fields() const;
};

struct BucketListing {
  std::string url{};
  // They are sorted by name and id.
  std::vector<RemoteTopicInfo> topics{};

  [[nodiscard]] Fields fields() const { return {{"url", url}, {"topics", topics}}; }
};
Future<BucketListing> list_remote_topics(Admin admin);

struct Attachment {
  // The topic gets this name in this cluster.
  std::string topic;
  // The topic in the bucket must match each of these that is not empty. If both are, it has the name `topic`.
  std::string source{};
  std::string source_id{};
  int16_t replication_factor = -1;
  // These changes apply to the settings of the source.
  std::vector<SettingChange> settings{};
};
// Creates a read-only topic, unless that topic is attached to the same source already. It then waits, for `patience` at
// most, until each partition serves what the bucket has. The topic stays if that fails.
Future<RemoteLogs> attach_topic(Admin admin, Attachment attachment, Duration patience);

struct TakeOver {
  std::string topic;
  // So many partitions were attached or halted.
  int32_t partition_count = 0;

  [[nodiscard]] Fields fields() const { return {{"topic", topic}, {"takenOver", partition_count}}; }
};
// Waits, for `patience` at most, until this cluster owns all partitions. The leaders keep trying if that fails.
Future<TakeOver> take_over_topic(Admin admin, std::string topic, Duration patience);

}  // namespace ottla::admin
