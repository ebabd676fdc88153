// Adds to an archive: gathers batches into objects, uploads them, and commits them with a manifest.
//
// Nothing counts before its manifest is written, and no key is written twice. So a crash leaves only files that no
// manifest names, and each manifest is whole whatever other writers do.
#pragma once

#include <deque>
#include <map>

#include "cluster/clients/mirror/archive/archive.h"

namespace ottla::mirror {

class ArchiveWriter {
 public:
  // It continues the manifest `parent`, which is the newest one; without a name, the archive is empty.
  ArchiveWriter(Host& host, Archive& archive, Manifest parent)
      : host_(host), archive_(archive), manifest_(std::move(parent)) {}

  [[nodiscard]] const Manifest& manifest() const { return manifest_; }

  // The extents of a partition come in their order. It waits while too many bytes are on their way.
  void add(const std::string& topic, int64_t generation, Extent extent, BytesView batches);
  // Begins to upload what it has gathered for the topic.
  void flush(const std::string& topic);
  // Whether a commit is due, so that uploads neither grow too old nor too many for one index.
  [[nodiscard]] bool should_commit() const;

  // Waits for the uploads, and writes the next manifest. `state` must describe all that was added. The caller has set
  // the members of `next` that describe the backup. Throws an Error with the code `concurrent_transactions` if another
  // writer has committed meanwhile, or the uploads are too old; the backup must begin again then.
  void commit(Manifest next, const ArchivedState& state);

 private:
  struct OpenObject {
    ArchivedObject entry;
    std::string bytes;
  };

  void await_upload();
  IndexPart store_index(const Index& index);
  // Replaces some indexes by one, without the objects that the state no longer needs.
  void rewrite(Manifest& next, size_t first, size_t count, const ArchivedState& state);
  void tidy(Manifest& next, const ArchivedState& state);

  Host& host_;
  Archive& archive_;
  Manifest manifest_;
  std::map<std::string, OpenObject> open_;
  size_t open_size_ = 0;
  std::deque<std::pair<Future<Done>, size_t>> uploads_;  // with their sizes
  size_t uploads_size_ = 0;
  Index added_;  // since the last commit
  size_t added_extent_count_ = 0;
  Timestamp committed_at_ = host_.wall();  // or when it began. Unlike the monotonic clock, it goes on in a suspend
};

}  // namespace ottla::mirror
