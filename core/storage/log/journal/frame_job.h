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
  // Only loads and the start of a node wait for a frame without copies.
  [[nodiscard]] bool syncs_records() const override { return has_copies && Job::syncs_records(); }

  JournalFile file_name;
  FilePtr file;           // null: the job opens it, and takes the spare file if it does not exist
  bool is_first = false;  // of its file, whose name is not durable yet
  int64_t position = 0;
  FrameHeader header;  // the job adds the checksum
  BytesBuffer body;
  uint64_t copied_size = 0;  // of this frame and all earlier ones
  bool has_copies = false;
  bool syncs_names = false;  // of the data directory, before the frame is written
  int64_t size_min = 0;      // a shorter file grows to size_wanted, if the disk has space
  int64_t size_wanted = 0;
  bool ends_checkpoint = false;
  std::vector<JournalFile> to_free;  // once the frame is durable
  int64_t spare_size = 0;            // to reserve for the spare file; 0: nothing
  std::vector<JournalWaiter> waiters;

  // The results. The job also leaves in `to_free` only what it has freed, and clears `spare_size` if that has failed.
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
