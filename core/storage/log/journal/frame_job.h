// Writes one frame of the journal and syncs it. After a failure the same job is started again, and repeats everything.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/storage/log/journal/journal.h"

namespace ottla {

class FrameJob final : public Job {
 public:
  static constexpr std::string_view kName = "write journal";

  explicit FrameJob(Disk& disk) : disk_(disk) {}

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  // Only a journal frame with copies of batches counts as a sync that producers wait for. Other frames delay only the
  // loading of logs and the node's startup.
  [[nodiscard]] bool syncs_records() const override { return has_copies && Job::syncs_records(); }

  JournalFile file_name;
  // If `file` is null, the job opens the journal file. If that does not exist, the job renames the spare file to it.
  FilePtr file;
  // The flag marks the first frame of a journal file. The job then also makes the file's name durable.
  bool is_first = false;
  int64_t position = 0;
  // The job fills in the checksum of the frame's body.
  FrameHeader header;
  BytesBuffer body;
  // Counts the bytes of copied batches in this frame and all earlier frames.
  uint64_t copied_size = 0;
  bool has_copies = false;
  // If the flag is set, the job syncs the data directory's file names before it writes the frame.
  bool syncs_names = false;
  // A journal file that is shorter than `size_min` is extended with zeros to `size_wanted`, if the disk has space.
  int64_t size_min = 0;
  int64_t size_wanted = 0;
  bool ends_checkpoint = false;
  // These journal files are freed once the frame is durable.
  std::vector<JournalFile> to_free;
  // Unless this is 0, the job preallocates this many bytes for the spare file, which becomes the next journal file.
  int64_t spare_size = 0;
  std::vector<JournalWaiter> waiters;

  // These two fields are the job's results. The job also leaves in `to_free` only the files that it has freed, and
  // clears `spare_size` if the reservation has failed.
  int64_t file_size = 0;
  std::optional<IoError> error;

 private:
  enum class Phase : uint8_t { sync_names, write, sync, sync_own_name, tidy };
  IoResult<bool> advance();
  IoResult<> open();
  IoResult<> write();
  IoResult<> grow(int64_t size);
  IoResult<> reserve_spare();

  Disk& disk_;
  Phase phase_ = Phase::sync_names;
  BytesBuffer encoded_header_;
};

}  // namespace ottla
