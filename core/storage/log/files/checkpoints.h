// The names of the files in a data directory, and Kafka's small text files. These are read whole, checked, and written
// by replacing them (core/foundation/io/whole_file.h). docs/internals/log-format.md has their bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/time.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/model/ids.h"
#include "core/storage/log/log_error.h"

namespace ottla {

inline constexpr std::string_view kRecoveryPointFile = "recovery-point-offset-checkpoint";
inline constexpr std::string_view kLogStartFile = "log-start-offset-checkpoint";
// Apache Kafka's brokers write these two files, and always write the first one while they run. Ottla removes both at
// startup.
inline constexpr std::string_view kHighWatermarkFile = "replication-offset-checkpoint";
inline constexpr std::string_view kCleanerFile = "cleaner-offset-checkpoint";
inline constexpr std::string_view kCleanShutdownFile = ".kafka_cleanshutdown";
inline constexpr std::string_view kLeaderEpochFile = "leader-epoch-checkpoint";
inline constexpr std::string_view kPartitionMetadataFile = "partition.metadata";
// Only development builds from before the journal wrote this file. A directory that has it is refused.
inline constexpr std::string_view kOldCheckpointFile = "ottla.checkpoint";
inline constexpr std::string_view kOldFormatError =
    "was written in a format that this version cannot read (it has ottla.checkpoint); use a new data directory";
inline constexpr std::string_view kSideFile = "ottla.sums";

// --- Names

inline constexpr std::string_view kLogSuffix = ".log";
inline constexpr std::string_view kIndexSuffix = ".index";
inline constexpr std::string_view kTimeIndexSuffix = ".timeindex";
inline constexpr std::string_view kAbortedIndexSuffix = ".txnindex";
inline constexpr std::string_view kSnapshotSuffix = ".snapshot";
inline constexpr std::string_view kCleanedSuffix = ".cleaned";
inline constexpr std::string_view kSwapSuffix = ".swap";
inline constexpr std::string_view kDeletedSuffix = ".deleted";
// A compacted segment has this suffix while it is being written.
inline constexpr std::string_view kCleanedLogSuffix = ".log.cleaned";
inline constexpr std::string_view kDeleteDirectorySuffix = "-delete";
inline constexpr std::string_view kStrayDirectorySuffix = "-stray";

// Returns a file name such as "00000000000000000042.log".
std::string offset_file_name(Offset base, std::string_view suffix);

// The parts of a segment file's name: 20 digits, a suffix, and an optional state. For example, ".log.swap" is the
// suffix ".log" with the state ".swap".
struct OffsetFileName {
  Offset base;
  std::string_view suffix;
  // The state is "", ".cleaned", ".swap", ".deleted" or ".tmp".
  std::string_view state;
};
std::optional<OffsetFileName> parse_offset_file_name(std::string_view name);

// Parses a directory name such as "topic-7". Returns nothing for any other name, such as one that ends in "-delete".
std::optional<TopicPartition> parse_partition_directory(std::string_view name);
// Returns a name such as "topic-7.<32 hex digits>-delete". The topic is truncated if the name would be too long for a
// file system.
std::string deleted_directory_name(const TopicPartition& partition, const Uuid& unique);
bool is_deleted_directory(std::string_view name);
// Returns a name such as "topic-7.<32 hex digits>-stray", for the directory of a partition that does not belong to this
// broker.
std::string stray_directory_name(const TopicPartition& partition, const Uuid& unique);
// Returns the `unique` part of a folder name for the log with this number in the journal. The second half of the result
// comes from `random`.
Uuid unique_of_log(uint64_t log, Uuid random);
// A stray directory that keeps truncated batches (tail_copy.h) has its creation time in its name. These functions build
// and parse such a name.
std::string truncated_directory_name(const TopicPartition& partition, Timestamp time);
std::optional<Timestamp> truncation_time(std::string_view name);

// --- Kafka's offset checkpoints: "0\n<count>\n", then "<topic> <partition> <offset>\n" for each partition

struct OffsetCheckpointLine {
  TopicPartition partition;
  Offset offset;

  friend auto operator<=>(const OffsetCheckpointLine&, const OffsetCheckpointLine&) = default;
};
void encode_offset_checkpoint(const std::vector<OffsetCheckpointLine>& lines, BytesBuffer& out);
// Rejects illegal topic names, a partition that comes twice, and a wrong count.
FormatResult<std::vector<OffsetCheckpointLine>> decode_offset_checkpoint(BytesView bytes);

// --- partition.metadata: "version: 0\ntopic_id: <id>"

void encode_partition_metadata(const TopicId& topic_id, BytesBuffer& out);
FormatResult<TopicId> decode_partition_metadata(BytesView bytes);

// --- .kafka_cleanshutdown: {"version":0,"brokerEpoch":-1}. Only its existence matters

void encode_clean_shutdown(int64_t broker_epoch, BytesBuffer& out);

}  // namespace ottla
