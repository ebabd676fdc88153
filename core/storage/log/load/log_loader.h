// Loads and truncates a Log. It runs the jobs that change the log's files one at a time, in the order that load_steps.h
// defines. The host is notified when the log is ready again.
#pragma once

#include <memory>
#include <optional>

#include "core/storage/log/log_types.h"
#include "core/storage/log/sync/pending_seal.h"

namespace ottla {

class ChangeJob;
class LoadJob;
class RedoJob;
struct LoadedLog;

class LogLoader {
 public:
  LogLoader(Log& log, LogHost& host, const LogManifest& manifest);
  ~LogLoader();

  // Sets the topic id that a dormant log is expected to have. If the load finds another id in the partition directory,
  // that counts as damage. If the manifest describes another topic, the log discards it.
  void expect_topic(const TopicId& topic_id);
  // Begins to load a dormant log. The host runs a few loads at a time, `request` before `background`. A load that is
  // still waiting takes the higher of its priorities. In any other state this does nothing.
  void load(JobPriority priority = JobPriority::request);
  // The host calls this when it has room for a load that it did not admit before.
  void resume_load();
  // Removes everything at and above `end`. A batch that contains `end` is removed entirely, and the log then ends at
  // its base. The log is loading until the truncation is done, and is then durable up to its end.
  LogResult<> truncate_to(Offset end);
  // Drops everything and starts empty at `start`, for a follower whose log ends below its leader's log start.
  // `producers` are those of the batches below `start`. When the log is ready again it has all of them durably. It has
  // none of them after a crash, or if the disk had no space for them.
  LogResult<> restart_at(Offset start, const ProducerState& producers = ProducerState());
  // Returns whether the journal's copies of batches must still be written into the segments. Even a failed log does
  // that, so that a repair finds the batches there.
  [[nodiscard]] bool needs_redo() const { return plan_.needs_redo; }

  // --- For the other parts of the log

  // Takes the next step of a load or replacement. A part of the log calls this whenever something ends that a step may
  // be waiting for.
  void advance();
  bool completed(JobId id, Job& job);
  // Recovers from a failed sync. It truncates the log to its manifest, and appends the unsynced batches to a new file.
  void begin_rewrite();
  void on_failed();
  void cancel_redo() { plan_.needs_redo = false; }
  void on_unloading();
  [[nodiscard]] bool has_job() const { return job_.has_value(); }
  [[nodiscard]] bool is_rewriting() const { return plan_.rewrites; }
  [[nodiscard]] bool will_restart() const { return plan_.restart_at.has_value(); }
  [[nodiscard]] bool is_exact() const { return is_exact_; }

 private:
  // The work that remains before the log is ready.
  struct Plan {
    // The journal's copies of batches must be written into the segments.
    bool needs_redo = false;
    // An earlier process announced the change that is pending in the manifest.
    bool repeats_intent = false;
    // A LoadJob must run.
    bool reads = false;
    // The load recovers from a failed sync (begin_rewrite()).
    bool rewrites = false;
    std::optional<Offset> restart_at;
    // A log that restarts at `restart_at` begins with these producers.
    std::unique_ptr<PendingSeal::Snapshot> earlier_producers;
    std::optional<Offset> truncate_to;
    // Another truncation to this offset follows the current load.
    std::optional<Offset> then_truncate_to;
    // The result of the LoadJob waits here until the log's files and the journal agree with it.
    std::unique_ptr<LoadedLog> result;
  };

  void begin_load(std::optional<Offset> truncate_to);
  [[nodiscard]] bool admit_job();
  void start_job(std::unique_ptr<Job> job);
  void start_load_job();
  void announce_truncation(LogManifest manifest);
  void announce_restart();
  void on_redone(const RedoJob& job);
  void on_changed(const ChangeJob& job);
  void on_read(LoadJob& job);
  void report_load(const LoadedLog& loaded);
  void load_failed(IoError error);
  void finish_load();

  Log& log_;
  LogHost& host_;
  Plan plan_;
  std::optional<JobId> job_;
  JobPriority priority_ = JobPriority::request;
  // The flag is set while the log's next job waits because too many loads are running.
  bool is_queued_ = false;
  // The flag is set until the log's first LoadJob starts.
  bool is_first_ = true;
  // The flag is set if the files of a dormant log are known to end where its manifest does.
  bool is_exact_;
  // If the log was served before an unload, readers may still hold slices of its files.
  bool was_served_ = false;
};

}  // namespace ottla
