// The files of an archive, and their JSON. docs/internals/archive-format.md is the specification.
//
// A manifest is one backup. It names a state, the schemas and some indexes, and the indexes name the objects that have
// the batches. Each name comes with a size and a checksum. Successive manifests share most of their indexes, so a
// manifest stays small however many objects there are.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/mirror/cursor.h"

namespace ottla::mirror {

inline constexpr const char* kManifestsFolder = "manifests";
inline constexpr const char* kMetadataFolder = "metadata";  // states, indexes and schemas
inline constexpr const char* kObjectsFolder = "objects";
inline constexpr const char* kObjectSuffix = ".batches";

// "20261224T180000.000Z", with which the name of each file begins. These texts sort as their times do.
std::string compact_time_text(Timestamp time);
// "2026-12-24T18:00:00.000Z"
std::string time_text(Timestamp time);
// Nothing if the name is not one of ours.
std::optional<Timestamp> time_of_name(std::string_view name);
inline bool is_archive_name(std::string_view name) { return time_of_name(name).has_value(); }

// A file that another one names.
struct Part {
  std::string key{};
  int64_t size = 0;
  uint32_t crc = 0;
};

// Whole batches of one partition in an object. They are all that the source had from `first` to `end`.
struct Extent {
  int32_t partition = 0;
  Offset first;
  Offset end;
  int64_t size = 0;
};

struct ArchivedObject : Part {
  std::string topic{};
  int64_t generation = 0;
  std::vector<Extent> extents{};  // they fill the object, in this order
};
using Index = std::vector<ArchivedObject>;  // in the order in which they were filled

struct ArchivedPartition {
  Offset start{0};
  Offset end{0};
  std::optional<BatchDigest> last{};
  Timestamp complete_at = kNeverComplete;  // as in SourceCursor
  std::string stop_reason{};               // why it is not continued; empty: it is
};

struct ArchivedTopic {
  Uuid id{};
  // Its objects are those with this number. A topic that is copied anew gets a higher one.
  int64_t generation = 0;
  // The generation in which it was first copied, or last with --anew. Generations with another origin are another log.
  int64_t origin = 0;
  int64_t renewed_at = 0;  // the last generation that was begun, also if that has failed
  // The total size of the batches in this generation.
  int64_t size = 0;
  int64_t first_size = 0;  // when it was first complete
  bool may_lack_tombstones = false;
  std::optional<Timestamp> missing_since{};  // at the source
  Settings settings{};
  std::vector<ArchivedPartition> partitions{};
  int32_t replica_count = 0;
  std::optional<Part> schemas{};  // if it is missing: those of its last backup, because its subjects may be gone, too
  // The backup has only the offsets of its groups. All its partitions are empty.
  bool omits_records = false;
};

struct ArchivedState {
  std::map<std::string, ArchivedTopic> topics{};
  Groups groups{};
  AccessRules rules{};
  int32_t schema_id_floor = 0;
};

struct IndexPart : Part {
  int64_t extent_count = 0;

  // One index names the objects of many backups, so it is stored twice.
  [[nodiscard]] Part copy() const { return {key + ".copy", size, crc}; }
};

struct Manifest {
  // The name of the manifest's file, which begins with the time when it was written.
  std::string name{};
  std::string cluster_id{};
  Uuid founding{};  // zero: the source has never named it
  // Some topics that are not copied. They identify the source even if all those that are copied are created again.
  std::vector<Uuid> other_topic_ids{};
  Timestamp begun{};        // it has the records that the source had then
  bool is_complete = true;  // false: it was written during a long backup, so that a crash does not lose the progress
  int64_t topic_count = 0;
  int64_t offset_count = 0;
  int64_t group_count = 0;
  // The size of the batches that were added since the previous manifest.
  int64_t added_size = 0;
  std::vector<std::string> problems{};  // why a restore may lack something, or make applications skip work
  std::vector<std::string> warnings{};  // what it leaves out on purpose, or for lack of permission
  Part state{};
  std::optional<Part> schemas{};
  std::vector<Part> earlier_schemas{};  // that the state's topics name
  std::vector<IndexPart> indexes{};     // the oldest first

  [[nodiscard]] Timestamp time() const { return *time_of_name(name); }
  [[nodiscard]] bool is_good() const { return is_complete && problems.empty(); }
};

// The cluster that a backup was made of.
ClusterIdentity source_of(const Manifest& manifest, const ArchivedState& state);

std::string encode(const Manifest& manifest);
std::string encode(const ArchivedState& state);
std::string encode(const Index& index);
// They throw an Error that says what is wrong. The values are within the bounds that the code relies on.
void decode(std::string_view text, Manifest& manifest);
void decode(std::string_view text, ArchivedState& state);
void decode(std::string_view text, Index& index);

}  // namespace ottla::mirror
