// Reads a journal after a start, and writes its copies of batches into their segments.
//
// If a frame is lost, the logs in its filter lose their manifests. They are imported from their files, unless a later
// record has the whole manifest. If only the last frame is bad, a crash has probably torn it. Its logs then keep their
// manifests, and are only marked as logs that may lack records.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/storage/log/journal/journal_file.h"
#include "core/storage/log/marks.h"

namespace ottla {

struct RecoveredLog {
  LogManifest manifest;
  // A log is in doubt if it may have had records in a lost frame.
  bool is_in_doubt = false;
  // The journal file with this number has the log's last record.
  uint32_t file = 0;
};

struct RecoveredJournal {
  JournalEnd end;
  // The logs are sorted by manifest id.
  std::vector<RecoveredLog> logs;
  bool ends_with_shutdown = false;
};

// Returns the journal's files among the entries of a data directory.
std::vector<JournalFile> find_journal_files(const std::vector<DirectoryEntry>& entries);
// Reads the journal without changing anything. `was_stopped` says that the clean shutdown file exists.
IoResult<RecoveredJournal> read_journal(Disk& disk, Marks& marks, std::vector<JournalFile> files, bool was_stopped);
// Writes and syncs the journal's last frame again. A killed process may have left that frame only in the page cache,
// even after a failed sync.
IoResult<> rewrite_last_frame(Disk& disk, const JournalEnd& end);

// Writes the journal's copies of a log's batches into their segments. It overwrites whatever is there, because after a
// failed write-back the page cache may show bytes that the disk lacks. It does nothing if the partition directory is
// newer than the manifest.
class RedoJob final : public Job {
 public:
  static constexpr std::string_view kName = "redo log";

  // If `syncs` is false, the caller must sync the whole disk afterwards.
  RedoJob(Disk& disk, Marks& marks, std::vector<JournalFile> files, const LogManifest& manifest, bool syncs);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }

 private:
  IoResult<> redo_segment();
  IoResult<bool> read_copy(const JournalCopy& copy, BytesBuffer& out);

  Disk& disk_;
  Marks& marks_;
  const std::vector<JournalFile> files_;
  const std::string directory_;
  const TopicId topic_id_;
  const uint32_t change_count_;
  const std::vector<JournalCopy> copies_;
  const bool is_new_;
  const bool is_import_;
  const bool syncs_;
  // This is the index of the next copy to write.
  size_t next_ = 0;
  FilePtr journal_;
  uint32_t journal_number_ = 0;
  std::optional<IoError> error_;
};

}  // namespace ottla
