// Opens the data directories of a node: locks each one, checks that it belongs to this cluster and this node, and
// starts its logs. Kafka's file `meta.properties`, version 1, names the owner of a directory:
//
//   cluster.id=oB5Jn0GIQ6C3JYtFDsb9Ag
//   directory.id=9rBc2V5SQPe7rH2Fq1tWug
//   node.id=1
//   version=1
//
// A node that has joined a running cluster has the line `ottla.joined=true`, too. After a forced recovery of the
// metadata quorum, `ottla.recovery` is the id of that recovery (core/broker/control/quorum_recovery.h).
// `ottla.founding.id` tells two clusters with one cluster id apart.
//
// A node that has lost its metadata log has forgotten its votes, and is a different voter from then on. It votes under
// `ottla.voter.id` instead of the directory id.
//
// An empty directory without that file is formatted. If there is anything else in it, it belongs to another program,
// and the start is refused. The directories of a new node get a new cluster's id, unless one is given; a directory that
// is added later gets the id of the others. No directory is changed until all of them have passed the checks.
//
// The metadata log lies in the first directory. If it is found in another one, the start is refused: with a new, empty
// metadata log every partition would look like a stray. For the same reason, a node whose first directory is empty while
// another one is formatted never bootstraps a cluster. It rejoins its cluster, or refuses to start if it knows of none.
//
// A partition's folder may be moved to another data directory while the node is stopped. If the move has left a folder
// in both, the node sets aside the less complete one, or refuses to start (folder_copies.h).
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/foundation/base/entropy.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/base/result.h"
#include "core/foundation/io/io_error.h"
#include "core/storage/log/log_directory.h"

namespace ottla {

inline constexpr std::string_view kMetaPropertiesFile = "meta.properties";

struct MetaProperties {
  std::string cluster_id;
  BrokerId node = kNoBroker;
  Uuid directory;
  // True if the node joined a running cluster. Such a node never bootstraps one.
  bool joined = false;
  // The id of the last forced quorum recovery, or 0 if there was none.
  Offset recovery{0};
  // The voter id is zero if the node votes under the id of the directory.
  Uuid voter{};
  // The random id that tells two clusters with the same cluster id apart (Broker::founding()).
  Uuid founding{};

  friend bool operator==(const MetaProperties&, const MetaProperties&) = default;
};
void encode_meta_properties(const MetaProperties& properties, BytesBuffer& out);
// Fails with a readable message. Unknown properties are ignored, because later releases may add some.
Result<MetaProperties, std::string> decode_meta_properties(BytesView bytes);

struct OpenDirectory {
  std::unique_ptr<LogDirectory> logs;
  Uuid id;
};
struct OpenDirectories {
  std::string cluster_id;
  // True if the directories were just formatted, because they held no cluster before.
  bool formatted = false;
  // `recovery`, `voter` and `founding` mean the same as in MetaProperties.
  Offset recovery{0};
  Uuid voter{};
  Uuid founding{};
  std::vector<OpenDirectory> directories;
};

struct DataDirectoryOptions {
  // The disks are in the order of log.dirs, and must outlive the directories.
  std::vector<Disk*> disks;
  BrokerId node = kNoBroker;
  // If a cluster id is given, all directories must have it.
  std::optional<std::string> cluster_id;
  // The value of `ottla.joined` for directories that are formatted now.
  bool joined = false;
  // `recovery` and `founding` are written to meta.properties only if all data directories are new.
  Offset recovery{0};
  Uuid founding{};
  // True if there is no other node from which this one could get the metadata log.
  bool is_alone = false;
  // The options for every log directory. Their first_number is replaced for each directory.
  LogDirectoryOptions logs;
};
struct DirectoryError {
  // The message tells the operator which directory is affected, what is wrong, and what was expected.
  std::string text;
  // The I/O error is unset if the directory is readable but fails a check, such as that of its cluster id.
  std::optional<IoError> cause;
};
// Returns the meta.properties of the first formatted directory. The call blocks, and changes nothing.
Result<std::optional<MetaProperties>, DirectoryError> find_meta_properties(std::span<Disk* const> disks);
// Returns the message that explains why a node does not bootstrap a cluster when only its first directory is empty.
std::string lost_first_directory_text(std::span<Disk* const> disks);
// The call blocks on disk I/O.
Result<OpenDirectories, DirectoryError> open_data_directories(const DataDirectoryOptions& options, Jobs& jobs,
                                                              LogSink& sink, Marks& marks, Entropy& entropy,
                                                              Instant now);

// Each directory numbers its logs in a range of its own, so a log's number is unique in the node and names its
// directory.
inline constexpr int kLogNumberBits = 40;
constexpr LogNumber first_log_number(size_t directory) {
  return LogNumber((static_cast<uint64_t>(directory) << kLogNumberBits) + 1);
}
constexpr size_t directory_of(LogNumber number) { return static_cast<size_t>(number.value() >> kLogNumberBits); }

}  // namespace ottla
