// A Disk in memory that fails like a real one, but repeatably: the same seed and the same calls give the same bytes,
// errors and damage. core/foundation/io/disk.h says what a crash may take; this disk uses every freedom that it gives.
//
//   SimDisk disk(seed);
//   ...                                    // a broker works on it
//   disk.cut_power_after(17);              // the 17th change from now is the last, half done
//   ...                                    // every operation fails with io
//   disk.crash();                          // loses, keeps, tears and reorders unsynced data
//   ...                                    // a new broker recovers from it
//
// Files that were open during the crash fail with io from then on; they may be destroyed at any time.
// docs/internals/simulator.md says what each fault stands for in reality.
//
// Unlike other disks, it may be used by one thread only: the simulator has no other.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/foundation/io/disk.h"
#include "core/sim/sim_directory.h"
#include "core/sim/sim_faults.h"
#include "core/sim/sim_history.h"

namespace ottla::sim {

class SimDisk final : public Disk {
 public:
  explicit SimDisk(uint64_t seed, SimDiskOptions options = {});
  ~SimDisk() override;

  IoResult<FilePtr> create(std::string_view path) override;
  IoResult<FilePtr> open(std::string_view path, Access access) override;
  IoResult<> rename(std::string_view from, std::string_view to) override;
  IoResult<> unlink(std::string_view path) override;
  IoResult<> make_directory(std::string_view path) override;
  IoResult<> remove_directory(std::string_view path) override;
  IoResult<std::vector<DirectoryEntry>> list(std::string_view path) override;
  IoResult<FileStatus> status(std::string_view path) override;
  IoResult<> sync_directory(std::string_view path) override;
  IoResult<> sync_all() override;
  [[nodiscard]] uint64_t sync_all_failure_count() const override { return sync_all_failures_; }
  IoResult<DiskSpace> space() override;
  IoResult<std::unique_ptr<DirectoryLock>> lock() override;
  [[nodiscard]] bool ignores_case() const override { return options_.ignores_case; }
  [[nodiscard]] std::string_view name() const override { return "sim"; }

  // --- Crashes
  // The power is cut and comes back. Synced data is there, and some of the rest. Nothing is open, locked or cached.
  CrashReport crash();
  // The next `change_count` changes still happen (all operations change something but reads, open, list, status, space
  // and lock). The one after them happens in memory only and fails with io, and so does every later operation until
  // crash().
  void cut_power_after(uint64_t change_count) { changes_left_ = change_count; }
  [[nodiscard]] bool has_power() const { return powered_; }
  // The number of changes so far. A test can run once to learn it, and then again with a power cut after each change.
  [[nodiscard]] uint64_t change_count() const { return change_count_; }

  // --- Faults
  SimFaults& faults() { return faults_; }
  void set_capacity(int64_t capacity) { space_.capacity = capacity; }
  void set_read_only(bool read_only) { read_only_ = read_only; }
  void set_would_block_per_mille(uint32_t chance) { options_.would_block_per_mille = chance; }
  void set_files_open_max(uint32_t count) { options_.files_open_max = count; }
  // A limit that several disks share. If it returns false, the file is not opened: too_many_files.
  std::function<bool()> may_open;
  // The system writes the file's dirty pages in the background, and the device fails for some. The next sync of each
  // File that is open now reports it. Returns false if there is no such file.
  bool fail_write_back(std::string_view path);

  // --- Damage on the medium. It shows once the page is not in the cache. Returns false if the medium has no such byte.
  bool flip_bit(std::string_view path, int64_t position, unsigned bit);
  bool zero_page(std::string_view path, int64_t position);
  // Drops all clean pages from the cache.
  void drop_cache();
  [[nodiscard]] bool is_dirty(std::string_view path);  // whether the file has changes that no sync has covered

  // --- What happened
  // For an observer that must leave no trace: what it reads here is not counted, not hashed and not cached.
  [[nodiscard]] const SimDirectory& root() const { return *root_; }
  [[nodiscard]] const SimCounters& counters() const { return history_.counters(); }
  [[nodiscard]] uint64_t trace_hash() const { return history_.trace_hash(); }
  [[nodiscard]] std::string history() const { return history_.text(); }
  [[nodiscard]] size_t files_open_count() const { return files_open_.size(); }

 private:
  friend class SimOpenFile;
  friend class SimLock;

  // Every operation starts with begin(), which counts it and may refuse it. It ends with fail(), or with end() if it
  // changed something; there a scheduled power cut takes effect.
  IoResult<> begin(IoOperation operation, std::string_view path, int64_t position = 0, int64_t size = 0);
  IoResult<> end(IoOperation operation);
  Failure<IoError> fail(IoError::Code code, IoOperation operation);
  static bool changes(IoOperation operation);
  // Operations that leave traces even when they fail. They check for faults themselves.
  static bool checks_own_faults(IoOperation operation);

  IoResult<std::shared_ptr<SimDirectory>> directory_at(std::string_view path, IoOperation operation);
  IoResult<SimNode> node_at(std::string_view path, IoOperation operation);
  std::shared_ptr<SimFile> find_file(std::string_view path);
  // All files of the disk: those with a name, in order, and then those that are only open.
  [[nodiscard]] std::vector<SimFile*> all_files() const;
  IoResult<FilePtr> open_node(std::shared_ptr<SimFile> file, std::string_view path, Access access,
                              IoOperation operation);

  SimDiskOptions options_;
  Prng prng_;
  SimSpace space_;
  SimFaults faults_;
  SimHistory history_;
  std::shared_ptr<SimDirectory> root_;
  std::optional<uint64_t> changes_left_;
  uint64_t change_count_ = 0;
  uint64_t boot_ = 1;                 // rises with each crash; files that were opened in an earlier boot fail
  uint32_t holders_ = 0;              // Files and locks that refer to this disk, those of earlier boots included
  std::vector<SimFile*> files_open_;  // once for each File since the last crash, in the order of opening
  uint64_t sync_all_errors_unseen_ = 0;
  uint64_t sync_all_failures_ = 0;
  bool powered_ = true;
  bool read_only_ = false;
  bool locked_ = false;
};

}  // namespace ottla::sim
