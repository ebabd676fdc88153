// Carries out a truncation or replacement that a log's manifest has announced (its intent). Apart from retention, it is
// the only code that removes bytes from a log. The intent is durable before the job begins, so after a crash at any
// point the next start can run the same job again.
//
//   truncate   All segments that the manifest does not list are deleted. The last one is cut to its size. If it is
//              empty, it becomes a new file, and readers keep the old one.
//   replace    Compaction's file takes the name of the first of its originals, and the others are deleted.
//
// Finally the side file notes the change, so that an older copy of the journal cannot repeat it on later records.
#pragma once

#include <optional>
#include <vector>

#include "core/foundation/io/job.h"
#include "core/storage/log/journal/log_manifest.h"
#include "core/storage/log/load/partition_directory.h"

namespace ottla {

class ChangeJob final : public Job {
 public:
  static constexpr std::string_view kName = "change log";

  // `is_repeated` says that an earlier process announced the change.
  ChangeJob(Disk& disk, Marks& marks, LogManifest manifest, bool is_repeated);
  // Makes the job for a replacement in a running log, which has already renamed the compacted file. `originals` are the
  // segments to delete. `overwritten` is the original whose name the compacted file took, or null. The job closes that
  // file.
  ChangeJob(Disk& disk, Marks& marks, LogManifest manifest, std::vector<Offset> originals, FilePtr overwritten);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }

 private:
  enum class Phase : uint8_t { list, sync_name, unlink, cut, sync, note, over };
  IoResult<Phase> advance();
  IoResult<Phase> list();
  IoResult<> cut_last_segment();
  IoResult<> note_change();

  const LogManifest manifest_;
  const PartitionDirectory directory_;
  const bool is_repeated_;
  Phase phase_ = Phase::list;
  std::vector<Offset> to_unlink_;
  FilePtr overwritten_;
  std::optional<IoError> error_;
};

}  // namespace ottla
