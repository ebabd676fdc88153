// The safety rules of tiered storage, as pure functions. docs/internals/tiering.md explains them by their numbers, and
// tests/model_check_test.cc explores them with stale leaders, late requests and a metadata log that is rolled back.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "core/foundation/base/result.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/remote_log.h"

namespace ottla::remote {

// A take-over raises the version by this much, so that no former owner mistakes its root for a failed upload.
inline constexpr int64_t kTakeOverVersionStep = 1'000'000;

// Rules 1 and 3. Returns the record as it is after the change, which may be as it was. `current` is null if there is
// none. `leader_epoch` is the partition's, and does not matter for a tombstone. The kind `remove` returns the record
// that is to be removed.
Result<RemoteLog, ErrorCode> apply_change(const RemoteLog* current, LeaderEpoch leader_epoch,
                                          const RemoteLogChange& change);

// Whether the change has to begin a leader epoch, so that rule 6 is applied to the new root.
bool needs_new_epoch(const RemoteLog& before, const RemoteLog& after);

// Rule 2. The leader of a tiered partition may raise its local start up to this offset. `log` is null until the first
// record is committed.
Offset local_start_max(const RemoteLog* log, Offset local_start);

// Rule 4, for a root, or for the objects of an upload that the committed root does not lead to.
bool may_sweep(const RemoteLog& log, const UploadId& upload);
// Whether the committed root leads to no object of the upload, because they all lie below its start.
bool is_expired(const RemoteLog& log, const UploadId& upload);

// Rule 5. Says who or what else has changed the folder, if that has happened. `roots` are all roots in it.
std::optional<std::string> find_foreign_change(const RemoteLog& log, std::span<const UploadId> roots,
                                               Offset local_start);

// Whether an attached partition replaces its root by `newest`, the highest complete one in the folder.
bool should_adopt(const RemoteLog& log, const UploadId& newest);

// The version of the root with which a cluster takes a folder over.
int64_t take_over_version(const RemoteLog& log, std::span<const UploadId> roots);

// A new leader's log, as far as rule 6 looks at it.
struct LeaderLog {
  Offset local_start;
  Offset end;
  // The epoch of the last offset below both the log's end and the remote end, or kNoLeaderEpoch.
  LeaderEpoch last_common_epoch = kNoLeaderEpoch;
};

enum class LogVerdict : uint8_t {
  keep,
  // The log restarts at the upload offset.
  restart,
  // The log has records that the bucket contradicts. They are copied to a folder before it restarts.
  copy_and_restart,
};

// Rule 6.
LogVerdict judge_leader_log(const RemoteLog& log, const LeaderLog& leader);

}  // namespace ottla::remote
