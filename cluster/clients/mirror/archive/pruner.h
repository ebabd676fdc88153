// Removes the backups that are no longer kept, and then the files that no other one names.
//
// It needs no lock. A writer names only files that the newest manifest names, and files that it has written within the
// last kUploadAgeMax. The pruner keeps each manifest that has been the newest one within that time, and each file that
// is younger than a day. So the clocks of two writers may differ by almost a day.
#pragma once

#include <deque>
#include <set>

#include "cluster/clients/mirror/archive/archive.h"

namespace ottla::mirror {

inline constexpr Duration kUploadAgeMax = Duration::from_s(3600);

class Pruner {
 public:
  // The archive can still be restored to each moment of the last `keep`. The last good backup before that stays.
  Pruner(Host& host, Archive& archive, Duration keep);

  // Does a small part of the work, and waits for it. Returns false when all is done. After an Error nothing more may
  // be called: a manifest that cannot be read may name any file.
  bool step();
  [[nodiscard]] size_t removed_count() const { return removed_count_; }

 private:
  void name(const Part& part);
  void sort_names();
  void list_next_page();

  Host& host_;
  Archive& archive_;
  Timestamp now_;
  std::deque<std::string> removals_;  // keys
  std::deque<std::string> unread_manifests_;
  std::deque<IndexPart> unread_indexes_;
  std::set<std::string> seen_indexes_;
  std::vector<size_t> named_;  // hashes of keys; a collision keeps a file
  // The number of leading entries of named_ that are sorted.
  size_t sorted_count_ = 0;
  std::deque<std::string> unlisted_folders_{kObjectsFolder, kMetadataFolder};
  std::string listed_;  // the last name in the first of these
  size_t removed_count_ = 0;
};

}  // namespace ottla::mirror
