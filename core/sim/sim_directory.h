// Directories of the simulated file system. Each has its names twice: as processes see them, and as they are on disk.
// The changes in between are kept as a list, because a crash may keep some and lose others.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/prng.h"
#include "core/sim/sim_pages.h"

namespace ottla::sim {

class SimDirectory;

// The space of the disk, which all its files share.
struct SimSpace {
  int64_t capacity = 0;
  int64_t used = 0;
  [[nodiscard]] int64_t available() const { return capacity > used ? capacity - used : 0; }
};

// A file without its name.
class SimFile {
 public:
  explicit SimFile(SimSpace& space) : space_(space) {}
  SimFile(const SimFile&) = delete;
  SimFile& operator=(const SimFile&) = delete;
  ~SimFile() { space_.used -= accounted_; }

  SimPages pages;
  bool is_linked = false;
  uint32_t open_count = 0;
  int64_t reserved = 0;       // preallocated: up to this size it grows without taking more space
  uint32_t write_errors = 0;  // writes that did not reach the medium; each open file reports a new one at its next sync

  // The additional space that the file needs to have `size` bytes.
  [[nodiscard]] int64_t extra_space_for(int64_t size) const { return size > accounted_ ? size - accounted_ : 0; }
  // Updates the space in use. Called after every change of the size, the reservation, the name or the open count. A
  // file that has no name and is not open takes no space, although a crash may bring it back.
  void update_used_space() {
    const int64_t extent = reserved > pages.size() ? reserved : pages.size();
    const int64_t now = is_linked || open_count > 0 ? extent : 0;
    space_.used += now - accounted_;
    accounted_ = now;
  }

 private:
  SimSpace& space_;
  int64_t accounted_ = 0;
};

// The file or directory behind a name. Nodes can be compared for identity, but have no order: addresses differ from run
// to run.
struct SimNode {
  std::shared_ptr<SimFile> file;
  std::shared_ptr<SimDirectory> directory;

  [[nodiscard]] bool is_directory() const { return directory != nullptr; }
  friend bool operator==(const SimNode&, const SimNode&) = default;
};

class SimDirectory {
 public:
  using Names = std::map<std::string, SimNode, std::less<>>;

  [[nodiscard]] const Names& names() const { return names_; }
  [[nodiscard]] const SimNode* find(std::string_view name) const {
    const auto found = names_.find(name);
    return found == names_.end() ? nullptr : &found->second;
  }

  void add(std::string_view name, SimNode node);
  void remove(std::string_view name);
  void rename(std::string_view from, std::string_view to);  // replaces `to`

  // Makes all names durable.
  void sync();
  // Does the same for this directory and all below it.
  void sync_tree();

  // A power cut. Each change of names is kept or lost. If one is lost, later ones of the same name or file are lost
  // too; file systems keep no other order. Then the bytes of the remaining files, and the remaining directories, get
  // the same treatment.
  void crash(const CrashProfile& profile, Prng& prng, CrashReport& report);

  // Calls `visit(SimFile&)` for every named file, here and below, in the order of names.
  template <class Visit>
  void for_each_file(Visit&& visit) const {
    for (const auto& [name, node] : names_) {
      if (node.is_directory()) {
        node.directory->for_each_file(visit);
      } else {
        visit(*node.file);
      }
    }
  }

 private:
  // An unsynced change: the node moves from the name `from` to the name `to`. An empty `from` creates a name, an empty
  // `to` removes one.
  struct Change {
    std::string from;
    std::string to;
    SimNode node;
  };
  static void set_linked(const SimNode& node, bool is_linked);
  static void apply(Names& names, const Change& change);
  void crash_entries(CrashProbabilities probabilities, Prng& prng, CrashReport& report);

  Names names_;
  Names durable_;
  std::vector<Change> changes_;
};

}  // namespace ottla::sim
