// The journal of a data directory says what each log is (log_manifest.h). It also holds copies of small batches, so
// that one sync makes the appends to any number of logs durable. docs/internals/journal.md explains the design.
//
// Records gather in memory. The next frame takes all of them, and a job writes and syncs it. A frame that fails is
// written again in the same place, so the frames on the disk never have a gap.
//
// A sync is cheap only if it changes no file size, so frames go into blocks that were written before. A file is
// extended with zeros ahead of the frames, and is reused two checkpoints later. Copies of batches leave some space in
// reserve for the other records, and the spare file has space for a checkpoint. So the journal works on a full disk.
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

// Says how soon a record must be written, if no other record starts a frame earlier.
enum class Urgency : uint8_t {
  // Somebody is waiting for the record.
  now,
  // The record is written within 100 ms.
  soon,
  // The record is written within a second.
  later,
};

// A log that waits for a frame of the journal. Its start and end offsets here are durable once that frame is.
struct JournalWaiter {
  LogNumber log;
  Offset log_start;
  Offset end;
};

struct JournalMetrics {
  // The size is the total of the journal frames that a recovery would read.
  int64_t size = 0;
  uint64_t frame_count = 0;
  uint64_t written_size = 0;
  // Counts the bytes of batches that were copied into the journal.
  uint64_t copied_size = 0;
  uint64_t checkpoint_count = 0;
};

class Journal {
 public:
  // A checkpoint begins when a journal file has `file_size_max` bytes in addition to its manifests.
  Journal(Disk& disk, Jobs& jobs, LogSink& sink, Entropy& entropy, int64_t file_size_max);
  ~Journal();
  // Must be called once, before the first record is appended.
  void open(JournalEnd end);
  void tick(Instant now) { now_ = now; }

  // --- Records
  [[nodiscard]] ManifestId next_id() { return last_id_ = ManifestId(last_id_.value() + 1); }
  // Returns a record to fill and pass to append(). The reference is valid until the next call.
  [[nodiscard]] JournalRecord& begin_record(RecordKind kind, ManifestId id, const LogStatus& status);
  // Appends a record to the journal, and also applies it to the log's manifest.
  void append(const JournalRecord& record, LogManifest& manifest, Urgency urgency);
  void append_manifest(RecordKind kind, const LogManifest& manifest, Urgency urgency);
  // Records the removal of a log. The file names in the data directory are synced before this record is written.
  void append_removal(const LogManifest& manifest);
  // Notes that a log's status has changed, without writing a record yet. take_deferred() returns the log when the next
  // frame is built.
  void defer(LogNumber log, Urgency urgency);
  [[nodiscard]] std::optional<LogNumber> take_deferred();
  // Returns the number of the frame that will hold the records appended so far. completed() returns `waiter` when that
  // frame is durable.
  FrameNumber await(const JournalWaiter& waiter);
  [[nodiscard]] FrameNumber next_frame() const { return last_frame_ + 1; }
  [[nodiscard]] bool is_durable(FrameNumber frame) const { return frame <= durable_frame_; }
  [[nodiscard]] FrameNumber durable_frame() const { return durable_frame_; }
  [[nodiscard]] const std::vector<JournalFile>& files() const { return files_; }

  // --- The journal's position (journal_position.h). It does not advance until the broker has registered, so a restart
  // cannot make an older copy of the data directory look new.
  void begin_serving(int64_t broker_epoch) { broker_epoch_ = broker_epoch; }
  [[nodiscard]] JournalPosition position() const { return position_; }

  // --- Copies of batches. They are appended just before write_frame().
  // Returns how many bytes one log may copy at a time, or 0 while the journal is full or failing.
  [[nodiscard]] int64_t copy_size_max() const;
  // Returns whether the journal's next frame has room for a copy of `copy_size` bytes of batches.
  [[nodiscard]] bool has_room(int64_t copy_size) const;

  // --- Frames
  [[nodiscard]] bool is_writing() const { return job_.has_value(); }
  [[nodiscard]] bool is_idle() const { return !is_writing() && failed_ == nullptr; }
  [[nodiscard]] bool has_records() const { return !records_.empty() || !deferred_.empty(); }
  [[nodiscard]] size_t unwritten_size() const { return records_.size(); }
  // Returns when write_frame() should be called next.
  [[nodiscard]] Instant due() const;
  // Starts the next frame, or the one that has failed. No frame may be in flight.
  void write_frame(JobPriority priority);
  // Makes a failed frame due for another attempt at once.
  void retry_now() { retry_at_ = now_; }
  // Writes a frame like write_frame(), but in the calling thread. It is used at startup.
  IoResult<> write_frame_now();
  struct Completion {
    std::optional<IoError> error;
    // The span of waiting logs is valid until the next call of completed().
    std::span<const JournalWaiter> waiters;
  };
  // Returns nothing if the job is not the journal's.
  std::optional<Completion> completed(JobId id, JobResult& job);
  // Returns why the journal cannot be written, if the disk has failed. A full disk does not count as failed.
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
  // Returns the address at which the records appended so far end.
  [[nodiscard]] JournalAddress address() const;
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

  // New frames go into the last of these journal files.
  std::vector<JournalFile> files_;
  struct OpenFile {
    // The file is null until this process writes its first frame there.
    FilePtr file;
    // The next frame is written at this position.
    int64_t position = 0;
    int64_t size = 0;
    // The manifests of the file's checkpoint take this many bytes.
    int64_t manifests_size = 0;
    int64_t copy_count = 0;
    // The manifests may have grown by this many bytes since the checkpoint.
    int64_t added_size = 0;
    bool is_checkpointed = true;
    bool cannot_grow = false;
  } open_;
  // This many bytes are preallocated for the spare file, which becomes the next journal file.
  int64_t spare_size_ = 0;
  // Counts the bytes of the frames in older journal files, until those files are freed.
  int64_t older_size_ = 0;
  // The checkpoint's manifests refer to copies in these journal files, so the files must not be freed.
  std::set<uint32_t> needed_files_;

  // --- The next frame
  BytesBuffer records_;
  LogFilter logs_;
  std::vector<JournalWaiter> waiters_;
  std::deque<LogNumber> deferred_;
  Instant due_ = Instant::never();
  bool syncs_names_ = false;
  bool frees_files_ = false;
  bool changes_partitions_ = false;

  // --- The last frame
  FrameNumber last_frame_ = 0;
  FrameNumber durable_frame_ = 0;
  std::optional<JobId> job_;
  // A frame whose write has failed waits here to be written again.
  std::unique_ptr<FrameJob> failed_;
  Instant retry_at_;
  // Counts consecutive failed writes.
  uint32_t failure_count_ = 0;
  std::string failure_;
  // The last written frame is kept so that the next frame can reuse its memory.
  std::unique_ptr<FrameJob> written_;
  std::vector<JournalWaiter> notified_;
  JournalRecord record_;
};

}  // namespace ottla
