// What the metadata log knows about the part of a partition that lies in the bucket (docs/internals/tiering.md). It is
// the only authority: an object counts if this record leads to it, whatever else the bucket has.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "core/foundation/base/time.h"
#include "core/foundation/base/uuid.h"
#include "core/foundation/model/ids.h"

namespace ottla {

// The folder of one remote log. An attached topic has its own topic id, and the folder keeps that of its source.
struct RemoteFolder {
  TopicId topic;
  PartitionIndex index;
  Uuid id;

  [[nodiscard]] std::string path() const {
    return topic.text() + "/" + std::to_string(index.value()) + "-" + id.text();
  }
  friend auto operator<=>(const RemoteFolder&, const RemoteFolder&) = default;
};

// Names one attempt to write a root, with the objects that it adds. Every key contains it, so no key is used twice.
struct UploadId {
  // The remote log ends here if the upload is committed.
  Offset end{0};
  int64_t version = 0;
  Uuid nonce{};

  friend auto operator<=>(const UploadId&, const UploadId&) = default;
};

// Describes consecutive blocks, for retention.
struct RemoteSpan {
  Offset end{0};
  LeaderEpoch last_epoch = kNoLeaderEpoch;
  int64_t size = 0;
  Timestamp largest_timestamp = Timestamp::none();

  friend bool operator==(const RemoteSpan&, const RemoteSpan&) = default;
};

// Names a root, and repeats what a broker must know of it without asking the bucket. Version 0 has no root.
struct RootSummary {
  UploadId upload{};
  uint32_t crc = 0;
  // The checksum of the topic's description in the root shows when that is out of date.
  uint32_t topic_crc = 0;
  // The root leads to no offset below this one.
  Offset start{0};
  LeaderEpoch start_epoch = kNoLeaderEpoch;
  RemoteSpan all{};
  // Retention deletes this span first.
  RemoteSpan oldest{};

  friend bool operator==(const RootSummary&, const RootSummary&) = default;
};

struct RemoteRange {
  Offset start{0};
  Offset end{0};

  friend bool operator==(const RemoteRange&, const RemoteRange&) = default;
};

// The numbers are stored in the metadata log.
enum class RemoteLogState : int8_t {
  // This cluster writes to the folder.
  owned = 0,
  // Another cluster writes to the folder. The partition is read-only, and follows the roots that it finds there.
  attached = 1,
  // An operator has asked to take an attached folder over. The partition is read-only until its leader has done so.
  claiming = 2,
  // An operator has asked to take a halted folder over. The partition keeps taking writes.
  resuming = 3,
  // The topic was deleted, or its tiering was turned off. The folder can still be attached and taken over.
  deleted = 4,
  // A broker is deleting the folder's objects.
  emptying = 5,
};

constexpr std::string_view text(RemoteLogState state) {
  constexpr std::string_view kNames[] = {"owned", "attached", "claiming", "resuming", "deleted", "emptying"};
  return kNames[static_cast<size_t>(state)];
}

struct RemoteLog {
  TopicId topic;
  PartitionIndex index;
  RemoteFolder folder;
  RemoteLogState state = RemoteLogState::owned;
  // The log start offset of the partition. It rises before the root's start does.
  Offset start{0};
  RootSummary root{};
  // Says why the leader uploads and deletes nothing. For a read-only partition it says how the source has changed.
  std::string halt_reason{};
  // A broker sets this time when it first sees the tombstone.
  Timestamp deleted_at = Timestamp::none();
  // A take-over has brought records at these offsets that the replicas may not share. Their epochs prove nothing, because
  // two clusters may have used the same ones.
  RemoteRange foreign{};
  // The latest scrub has missed objects with some of these offsets.
  RemoteRange missing{};

  [[nodiscard]] int64_t version() const { return root.upload.version; }
  [[nodiscard]] Offset end() const { return root.upload.end; }
  // Everything below this offset is in the bucket, or was deleted.
  [[nodiscard]] Offset upload_offset() const { return std::max(start, end()); }
  [[nodiscard]] bool has_records() const { return start < end(); }
  [[nodiscard]] bool is_halted() const { return !halt_reason.empty() && !is_read_only(); }
  [[nodiscard]] bool has_missing_objects() const { return missing.end > start; }
  // No leader has looked at the attached folder yet, so its offsets are not known. An empty folder gets a nonce.
  [[nodiscard]] bool is_unexplored() const { return is_read_only() && root.upload == UploadId(); }
  [[nodiscard]] bool is_tombstone() const { return state >= RemoteLogState::deleted; }
  [[nodiscard]] bool is_read_only() const {
    return state == RemoteLogState::attached || state == RemoteLogState::claiming;
  }

  friend bool operator==(const RemoteLog&, const RemoteLog&) = default;
};
using RemoteLogPtr = std::shared_ptr<const RemoteLog>;

// A broker's request to change a RemoteLog. `log` identifies it, and has the new values that the kind names.
struct RemoteLogChange {
  // The numbers are sent to the controller.
  enum class Kind : int8_t {
    // The leader of the partition sends these.
    create = 0,
    upload = 1,     // root
    adopt = 2,      // root, which another cluster has written, and halt_reason
    take_over = 3,  // root, whose version is far ahead, and foreign
    raise_start = 4,
    set_halt_reason = 5,
    // The broker that empties the folders of tombstones sends these.
    set_deleted_at = 6,
    begin_emptying = 7,
    remove = 8,
    // The leader sends this, too.
    set_missing = 9,
  };

  Kind kind = Kind::create;
  RemoteLog log;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  // The sender has decided on the record of this version.
  int64_t previous_version = 0;

  [[nodiscard]] bool is_for_tombstone() const { return kind >= Kind::set_deleted_at && kind <= Kind::remove; }
};

}  // namespace ottla
