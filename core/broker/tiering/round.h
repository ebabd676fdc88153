// One round of a leader with its folder in the bucket. It lists the roots, and then commits at most one change:
//
//   owned                it checks that nobody else has written there, puts the objects and a new root, and commits it
//   attached             it adopts the newest root, and reports a source that has other partitions or folders now
//   claiming, resuming   it writes the newest root again, with a version that makes the former owner halt
//
// A round deletes nothing. It may be dropped at any moment, and a later sweep removes what it has left.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/broker/tiering/tiering_context.h"
#include "core/storage/log/log_types.h"
#include "core/storage/remote/upload_jobs.h"

namespace ottla {

class RemoteRound {
 public:
  struct Outcome {
    // The text is empty unless the round has failed.
    std::string error{};
    // The folder belongs to this cluster, and had these roots. A sweep may follow.
    std::optional<std::vector<UploadId>> own_roots{};
    // The record has changed under the round, so it has to be repeated.
    bool is_outdated = false;
    // The partition is attached, and its folder has no complete root yet.
    bool is_source_empty = false;
  };

  // The round uploads the leader's records up to `end`. It calls `on_ended` when it has an outcome, and must not be
  // destroyed from there.
  RemoteRound(TieringContext& context, const Replica& leader, Offset end, remote::TopicDescription topic,
              std::function<void()> on_ended);
  ~RemoteRound() { context_.rounds.erase(log_); }

  // Continues a round that has waited for the disk, for memory or for the rate limit.
  void continue_upload();

  [[nodiscard]] std::optional<Outcome>& outcome() { return outcome_; }
  // Returns how long the round has waited for a job without any progress.
  [[nodiscard]] Duration stall_time() const { return job_count_ > 0 ? context_.broker.now - progress_at_ : Duration(); }

 private:
  template <class J>
  void run(std::unique_ptr<J> job, void (RemoteRound::*then)(J&), size_t memory_size = 0);
  void end(Outcome outcome);
  // Returns null, and ends the round, unless the leader and its committed root are still those of the beginning.
  Replica* leader();

  void on_inspected(remote::InspectFolder& job);
  void inspect_owned(const Replica& replica, const remote::RootPtr& committed);
  void on_folders_compared(remote::CompareFolders& job);
  void follow_source(std::string change);
  void adopt(std::string source_change);
  void confirm_leadership();
  void compare_logs(const Replica& replica);
  void on_block_loaded(remote::LoadBlocks& job);
  void compare_last_batch();
  void take_over(const Replica& replica);
  void encode(remote::EncodeObject::Input input);
  void begin_root(const remote::RootPtr& base, Offset from, Offset end, int64_t version);

  // Returns nothing if the round has to wait, or has ended.
  std::optional<remote::EncodeObject::Input> read_next(Log& log);
  std::nullopt_t await_cold_read(Log& log, const ReadRequest& request);
  void on_encoded(remote::EncodeObject& job);
  void on_put(remote::PutObject& job);
  void on_root_written(remote::WriteRoot& job);

  void set_halt_reason(std::string reason);
  void commit(RemoteLogChange::Kind kind, RemoteLog changed, remote::RootPtr root = nullptr);

  TieringContext& context_;
  const LogNumber log_;
  const LeaderEpoch epoch_;
  RemoteLogPtr record_;
  const Offset planned_end_;
  remote::TopicDescription topic_;
  const std::function<void()> on_ended_;
  std::optional<TaskLifetime> lifetime_{std::in_place};
  std::optional<Outcome> outcome_;
  std::vector<UploadId> roots_;
  // An adoption or a take-over continues from this root and this log start.
  remote::RootPtr newest_;
  Offset newest_start_{0};
  RemoteRange foreign_;
  // The round waits until it can compare this batch of the bucket with the local one.
  std::optional<BatchHeader> common_batch_;

  // The root that is being built, from the inspection until the last object is put.
  std::optional<remote::Root> root_;
  // The records from this offset on have yet to be encoded.
  Offset next_;
  bool is_encoding_ = false;
  // The round waits for a cold read at this offset.
  std::optional<Offset> cold_offset_;
  int cold_read_count_ = 0;
  size_t job_count_ = 0;
  Instant progress_at_;
};

}  // namespace ottla
