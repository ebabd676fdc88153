// The journal of a data directory says what each log is (log_manifest.h). It also holds copies of small batches, so that
// one sync makes the appends to any number of logs durable. docs/internals/journal.md explains the design.
//
// Records gather in memory. The next frame takes all of them, and a job writes and syncs it. A frame that fails is
// written again in the same place, so the frames on the disk never have a gap.
//
// Space. A sync is cheap only if it changes no file size, so frames go into blocks that were written before. A file
// grows by zeros ahead of the frames, and is used again after the next checkpoint but one. Copies leave a reserve to the
// other records, and the spare file has space for a checkpoint. So the journal works on a full disk.
//
// Checkpoints. When a file is full, the next one begins. It gets a whole manifest of every log (checkpointer.h). Then
// the older files are freed, except those with copies that a failed log still needs. While the journal is full it takes
// no copies, and logs sync their own files.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "core/foundation/base/entropy.h"
#include "core/foundation/base/log_sink.h"
#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/storage/log/journal/journal_file.h"
#include "core/storage/log/log_number.h"

namespace ottla {

class FrameJob;

// How soon a record has to be written, if no other one starts a frame.
enum class Urgency : uint8_t {
  now,    // somebody waits for it
  soon,   // within 100 ms
  later,  // within a second
};

// A log that waits for a frame, and what is durable once that frame is.
struct JournalWaiter {
  LogNumber log;
  Offset log_start;
  Offset end;
};

struct JournalMetrics {
  int64_t size = 0;  // of the frames that a recovery would read
  uint64_t frame_count = 0;
  uint64_t written_size = 0;
  uint64_t copied_size = 0;  // of batches
  uint64_t checkpoint_count = 0;
};

class Journal {
 public:
  // A checkpoint begins when a file has `file_size_max` bytes beside its manifests.
  Journal(Disk& disk, Jobs& jobs, LogSink& sink, Entropy& entropy, int64_t file_size_max);
  ~Journal();
  // To be called once, before the first record.
  void open(JournalEnd end);
  void tick(Instant now) { now_ = now; }

  // --- Records
  [[nodiscard]] ManifestId next_id() { return last_id_ = ManifestId(last_id_.value() + 1); }
  // Returns a record for append(), which is valid until the next call.
  [[nodiscard]] JournalRecord& begin_record(RecordKind kind, ManifestId id, const LogStatus& status);
  // Also applies the record to the manifest.
  void append(const JournalRecord& record, LogManifest& manifest, Urgency urgency);
  void append_manifest(RecordKind kind, const LogManifest& manifest, Urgency urgency);
  // The names in the data directory are synced before this record is written.
  void append_removal(const LogManifest& manifest);
  // The status of this log has changed. take_deferred() returns the log when the next frame is made.
  void defer(LogNumber log, Urgency urgency);
  [[nodiscard]] std::optional<LogNumber> take_deferred();
  // Returns the frame that takes the records so far. completed() returns the waiter when that frame is durable.
  FrameNumber await(const JournalWaiter& waiter);
  [[nodiscard]] FrameNumber next_frame() const { return last_frame_ + 1; }
  [[nodiscard]] bool is_durable(FrameNumber frame) const { return frame <= durable_frame_; }
  [[nodiscard]] FrameNumber durable_frame() const { return durable_frame_; }
  [[nodiscard]] const std::vector<JournalFile>& files() const { return files_; }

  // --- The position. It stands still until the broker has registered, so no start can make an older copy look new.
  void begin_serving(int64_t broker_epoch) { broker_epoch_ = broker_epoch; }
  [[nodiscard]] JournalPosition position() const { return position_; }

  // --- Copies. They are appended just before write_frame().
  // The most that one log may copy at a time; 0 while the journal is full or failing.
  [[nodiscard]] int64_t copy_size_max() const;
  [[nodiscard]] bool has_room(int64_t copy_size) const;  // in the next frame

  // --- Frames
  [[nodiscard]] bool is_writing() const { return job_.has_value(); }
  [[nodiscard]] bool is_idle() const { return !is_writing() && failed_ == nullptr; }
  [[nodiscard]] bool has_records() const { return !records_.empty() || !deferred_.empty(); }
  [[nodiscard]] size_t unwritten_size() const { return records_.size(); }
  // When write_frame() should be called next.
  [[nodiscard]] Instant due() const;
  // Starts the next frame, or the one that has failed. No frame may be in flight.
  void write_frame(JobPriority priority);
  void retry_now() { retry_at_ = now_; }  // a frame that has failed
  // As write_frame(), but in the calling thread, for a start.
  IoResult<> write_frame_now();
  struct Completion {
    std::optional<IoError> error;
    std::span<const JournalWaiter> waiters;  // valid until the next call
  };
  // Returns nothing if the job is not the journal's.
  std::optional<Completion> completed(JobId id, JobResult& job);
  // Says why the journal cannot be written, if the disk has failed. A full disk has not.
  [[nodiscard]] const std::string& failure() const { return failure_; }

  // --- Checkpoints
  [[nodiscard]] bool needs_checkpoint() const;
  // Begins the next file, unless a checkpoint is under way in the present one. The journal must be idle.
  void begin_checkpoint();
  void append_to_checkpoint(const LogManifest& manifest);
  void end_checkpoint(bool is_shutdown);

  [[nodiscard]] JournalMetrics metrics() const;

 private:
  void add_file();
  [[nodiscard]] JournalAddress address() const;  // of the end of the records
  void note_record(ManifestId id, Urgency urgency);
  void note_change(const LogManifest& manifest);
  [[nodiscard]] int64_t used_size() const;
  [[nodiscard]] int64_t growth_step() const;
  [[nodiscard]] int64_t reserve_size() const;
  std::unique_ptr<FrameJob> make_frame();
  void on_written(FrameJob& frame);
  void on_failed(std::unique_ptr<FrameJob> frame);

  Disk& disk_;
  Jobs& jobs_;
  LogSink& sink_;
  Entropy& entropy_;
  const int64_t file_size_max_;
  Instant now_;
  ManifestId last_id_;
  JournalMetrics metrics_;
  int64_t broker_epoch_ = -1;
  JournalPosition position_;

  std::vector<JournalFile> files_;  // frames go into the last one
  struct OpenFile {
    FilePtr file;          // null before its first frame in this process
    int64_t position = 0;  // of the next frame
    int64_t size = 0;
    int64_t manifests_size = 0;  // of its checkpoint
    int64_t copy_count = 0;
    int64_t added_size = 0;  // by which the manifests may have grown since
    bool is_checkpointed = true;
    bool cannot_grow = false;
  } open_;
  int64_t spare_size_ = 0;           // that is reserved for the spare file
  int64_t older_size_ = 0;           // of the frames in the file before the open one, until that is freed
  std::set<uint32_t> needed_files_;  // by the manifests of the checkpoint

  // The next frame
  BytesBuffer records_;
  LogFilter logs_;
  std::vector<JournalWaiter> waiters_;
  std::deque<LogNumber> deferred_;
  Instant due_ = Instant::never();
  bool syncs_names_ = false;
  bool frees_files_ = false;
  bool changes_partitions_ = false;

  // The last frame
  FrameNumber last_frame_ = 0;
  FrameNumber durable_frame_ = 0;
  std::optional<JobId> job_;
  std::unique_ptr<FrameJob> failed_;  // waits to be written again
  Instant retry_at_;
  uint32_t failure_count_ = 0;  // in a row
  std::string failure_;
  std::unique_ptr<FrameJob> written_;  // its memory serves the next frame
  std::vector<JournalWaiter> notified_;
  JournalRecord record_;
};

}  // namespace ottla
