// A small write-ahead log, and eight ways to get it wrong. It is not Ottla's log. It tests the simulated disk: the
// correct log must lose nothing on it, and each bug must be noticed. A bug is one step left out or one too many.
//
// Records go to the files "wal/<n>". Now and then the log begins a new file, replaces "manifest" (the list of files) by
// one with the new file and without the oldest, and then unlinks the oldest. A record is a size, a checksum, its number
// and its body.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/io/disk.h"

namespace ottla::sim {

enum class ToyBug : uint8_t {
  none,
  acknowledge_before_sync,
  create_without_directory_sync,  // the name of a new file is not durable
  rename_without_directory_sync,  // the new manifest's name is not durable when the oldest file is unlinked
  rename_without_file_sync,       // the new manifest's bytes are not durable when it gets its name
  no_checksum_on_the_tail,        // recovery trusts the size of the last record
  torn_tail_kept,                 // recovery appends behind a torn record
  truncate_without_sync,          // a truncated tail may come back behind newer records
  trust_the_cache_after_failure,  // after a failed sync the log syncs again, and trusts that
};

class ToyLog {
 public:
  struct Recovered {
    uint64_t first_number = 0;
    std::vector<std::string> bodies;  // of records first_number, first_number + 1, ...
  };

  ToyLog(Disk& disk, ToyBug bug) : disk_(disk), bug_(bug) {}

  // Returns all whole records, and makes the log ready for appends. Starts an empty log on an empty disk.
  IoResult<Recovered> recover();
  IoResult<> append(std::string_view body);
  // Makes all appended records durable.
  IoResult<> acknowledge();
  IoResult<> roll();

 private:
  static constexpr size_t kFilesMax = 3;
  struct WalFile {
    uint64_t number = 0;
    uint64_t first_number = 0;
  };
  static std::string path_of(const WalFile& file) { return "wal/" + std::to_string(file.number); }
  IoResult<> sync_tail();
  IoResult<> begin_file(uint64_t number);
  IoResult<> write_manifest();
  IoResult<> read_manifest();
  IoResult<> recover_file(const WalFile& file, Recovered& found);

  Disk& disk_;
  ToyBug bug_;
  std::vector<WalFile> files_;
  FilePtr tail_;
  int64_t end_ = 0;
  uint64_t next_number_ = 0;
};

}  // namespace ottla::sim
