// Reads a journal after a start, and writes its copies of batches into their segments.
//
// A frame that is lost costs the logs in its filter their manifests: they are imported, unless a later record has the
// whole manifest. If the last frame is bad, a crash has probably torn it. Its logs keep their manifests then, and only
// count as logs that may lack records.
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
  bool is_in_doubt = false;  // it may have had records in a frame that is lost
  uint32_t file = 0;         // that has its last record
};

struct RecoveredJournal {
  JournalEnd end;
  std::vector<RecoveredLog> logs;  // by id
  bool ends_with_shutdown = false;
};

// Returns the journal's files among the entries of a data directory.
std::vector<JournalFile> find_journal_files(const std::vector<DirectoryEntry>& entries);
// Changes nothing. `was_stopped`: the clean shutdown file is there.
IoResult<RecoveredJournal> read_journal(Disk& disk, Marks& marks, std::vector<JournalFile> files, bool was_stopped);
// A killed process may have left its last frame in the page cache alone, even after a failed sync.
IoResult<> rewrite_last_frame(Disk& disk, const JournalEnd& end);

// Writes the copies of a manifest into their segments, over whatever is there: after a failed write-back the page cache
// may show bytes that the disk lacks. Does nothing if the partition directory is newer than the manifest.
class RedoJob final : public Job {
 public:
  static constexpr std::string_view kName = "redo log";

  // Without `syncs` the caller syncs the whole disk afterwards.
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
  size_t next_ = 0;  // of the copies
  FilePtr journal_;
  uint32_t journal_number_ = 0;
  std::optional<IoError> error_;
};

}  // namespace ottla
