// Copies the end of a log into a folder of its own, before a truncation takes records that may have been acknowledged.
// The folder has segment files, which `ottla log dump` reads. When they are durable, the job writes a loss report
// (salvage.h) that names the folder.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/foundation/io/disk.h"
#include "core/foundation/io/job.h"
#include "core/storage/log/log.h"
#include "core/storage/log/read/batch_header_iterator.h"

namespace ottla {

inline constexpr std::string_view kTruncationReportPrefix = "ottla.lost.truncated.";

class TailCopy final : public Job {
 public:
  static constexpr std::string_view kName = "copy tail";

  // The log is ready, and has records from `start` on. It must take no appends while the job runs.
  TailCopy(Disk& disk, const Log& log, Offset start, std::string folder);

  Step step() override;
  [[nodiscard]] std::string_view name() const override { return kName; }

  [[nodiscard]] const std::string& folder() const { return folder_; }
  [[nodiscard]] const std::string& report_file() const { return report_file_; }
  [[nodiscard]] const std::optional<IoError>& error() const { return error_; }

 private:
  struct Source {
    std::string path;
    int64_t size = 0;
  };

  // Returns whether the job is done.
  IoResult<bool> advance();
  IoResult<> find_start();
  IoResult<> copy_some();

  Disk& disk_;
  const Offset start_;
  const std::string folder_;
  const std::string report_file_;
  const std::string report_;
  // These segment files are still to be copied, starting from the back of the list.
  std::vector<Source> sources_;
  bool has_folder_ = false;
  FilePtr from_;
  FilePtr to_;
  // The copy continues at this position in from_.
  int64_t position_ = 0;
  int64_t written_size_ = 0;
  std::optional<IoError> error_;
};

}  // namespace ottla
