#include "core/storage/remote/rules.h"

#include <algorithm>

namespace ottla::remote {
namespace {

using Kind = RemoteLogChange::Kind;

Result<RemoteLog, ErrorCode> change_tombstone(RemoteLog log, const RemoteLogChange& change) {
  if (change.kind == Kind::set_deleted_at && log.deleted_at == Timestamp::none())
    log.deleted_at = change.log.deleted_at;
  if (change.kind == Kind::begin_emptying) log.state = RemoteLogState::emptying;
  if (change.kind == Kind::remove && log.state != RemoteLogState::emptying)
    return Failure(ErrorCode::invalid_update_version);
  return log;
}

bool may_commit_root(RemoteLogState state, Kind kind) {
  switch (state) {
    case RemoteLogState::owned: return kind == Kind::upload;
    case RemoteLogState::attached: return kind == Kind::adopt;
    case RemoteLogState::claiming:
    case RemoteLogState::resuming: return kind == Kind::take_over;
    default: return false;
  }
}

Result<RemoteLog, ErrorCode> commit_root(RemoteLog log, const RemoteLogChange& change) {
  // The sender repeats a request whose response was lost.
  const bool is_repeated = log.root == change.log.root;
  if (is_repeated && change.kind != Kind::adopt) return log;
  if ((!is_repeated && log.version() != change.previous_version) || !may_commit_root(log.state, change.kind))
    return Failure(ErrorCode::invalid_update_version);
  log.root = change.log.root;
  log.start = std::max({log.start, log.root.start, change.kind == Kind::adopt ? change.log.start : Offset(0)});
  log.halt_reason = change.kind == Kind::adopt ? change.log.halt_reason : "";
  if (change.kind != Kind::take_over) return log;
  log.state = RemoteLogState::owned;
  log.foreign = change.log.foreign;
  return log;
}

}  // namespace

Result<RemoteLog, ErrorCode> apply_change(const RemoteLog* current, LeaderEpoch leader_epoch,
                                          const RemoteLogChange& change) {
  if (!change.is_for_tombstone() && change.leader_epoch != leader_epoch) return Failure(ErrorCode::fenced_leader_epoch);
  if (current == nullptr && change.kind == Kind::create) return change.log;
  if (current == nullptr || current->folder != change.log.folder) return Failure(ErrorCode::invalid_update_version);
  RemoteLog log = *current;
  switch (change.kind) {
    case Kind::create: return log;
    case Kind::upload:
    case Kind::adopt:
    case Kind::take_over: return commit_root(std::move(log), change);
    case Kind::raise_start:
      if (log.is_read_only()) return Failure(ErrorCode::invalid_update_version);
      log.start = std::max(log.start, change.log.start);
      return log;
    case Kind::set_halt_reason:
      // A leader whose image is stale sees roots that seem foreign.
      if (log.version() != change.previous_version) return Failure(ErrorCode::invalid_update_version);
      log.halt_reason = change.log.halt_reason;
      return log;
    case Kind::set_missing: log.missing = change.log.missing; return log;
    case Kind::set_deleted_at:
    case Kind::begin_emptying:
    case Kind::remove: return change_tombstone(std::move(log), change);
  }
  OTTLA_UNREACHABLE("a change of another kind");
}

bool needs_new_epoch(const RemoteLog& before, const RemoteLog& after) {
  if (before.state == RemoteLogState::attached)
    return before.upload_offset() != after.upload_offset() || before.end() != after.end();
  return before.state != after.state;
}

Offset local_start_max(const RemoteLog* log, Offset local_start) {
  if (log == nullptr) return local_start;
  // The bucket's word does not count while the partition is halted. What was deleted is gone in any case.
  const bool trusts_bucket = log->state == RemoteLogState::owned && !log->is_halted();
  if (!trusts_bucket) return std::max(local_start, log->start);
  // The local disks may have the last copy of what the bucket has lost.
  const bool has_last_copy = log->has_missing_objects() && log->missing.end > local_start;
  return std::max({local_start, log->start, has_last_copy ? log->missing.start : log->end()});
}

// An upload with a higher version may yet be committed. One with a higher end may have been committed before the
// metadata was rolled back, and may be the only copy of its records.
bool may_sweep(const RemoteLog& log, const UploadId& upload) {
  return upload.version <= log.version() && upload.end <= log.end();
}

bool is_expired(const RemoteLog& log, const UploadId& upload) { return upload.end <= log.root.start; }

std::optional<std::string> find_foreign_change(const RemoteLog& log, std::span<const UploadId> roots,
                                               Offset local_start) {
  const auto number = [](auto value) { return std::to_string(value); };
  for (const UploadId& root : roots) {
    if (root.version - log.version() < 2) continue;
    return "its folder has a root of version " + number(root.version) + ", but this cluster's is " +
           number(log.version()) + ", so another cluster has written there or the metadata was rolled back";
  }
  if (log.version() > 0 && !std::ranges::contains(roots, log.root.upload))
    return "its folder lacks the root of version " + number(log.version()) + ", which this cluster has committed";
  if (local_start <= log.upload_offset()) return std::nullopt;
  // No leader can have missed the tiering of a folder that was taken over, so its gap is not an ordinary deletion.
  if (log.version() >= kTakeOverVersionStep && log.has_records())
    return "the offsets from " + number(log.end().value()) + " to " + number(local_start.value() - 1) +
           " are neither in the bucket nor on the leader's disk";
  // A local start that has risen on the bucket's word lies at or below the end of a root (rule 2).
  for (const UploadId& root : roots) {
    if (root.end < local_start) continue;
    return "the offsets from " + number(log.upload_offset().value()) + " to " + number(local_start.value() - 1) +
           " are not on the leader's disk, and only a root that this cluster has not committed leads to them";
  }
  return std::nullopt;
}

// The adopted root may belong to a failed upload. The owner then sweeps it, and its own may differ only in the nonce.
bool should_adopt(const RemoteLog& log, const UploadId& newest) {
  return newest != log.root.upload && std::pair(newest.end, newest.version) >= std::pair(log.end(), log.version());
}

int64_t take_over_version(const RemoteLog& log, std::span<const UploadId> roots) {
  int64_t highest = log.version();
  for (const UploadId& root : roots) highest = std::max(highest, root.version);
  return highest + kTakeOverVersionStep;
}

LogVerdict judge_leader_log(const RemoteLog& log, const LeaderLog& leader) {
  if (leader.local_start < log.foreign.end)
    return leader.end > std::max(leader.local_start, log.foreign.start) ? LogVerdict::copy_and_restart
                                                                        : LogVerdict::restart;
  const LeaderEpoch last = log.root.all.last_epoch;
  const bool is_short = leader.end < log.upload_offset();
  const bool can_compare = log.has_records() && leader.local_start < std::min(leader.end, log.end()) &&
                           leader.last_common_epoch != kNoLeaderEpoch && last != kNoLeaderEpoch;
  // A log that ends earlier may well end in an earlier epoch.
  if (can_compare && (is_short ? leader.last_common_epoch > last : leader.last_common_epoch != last))
    return LogVerdict::copy_and_restart;
  return is_short ? LogVerdict::restart : LogVerdict::keep;
}

}  // namespace ottla::remote
