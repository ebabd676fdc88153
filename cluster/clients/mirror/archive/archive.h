// Reads and writes the files of an archive. It retries what may pass, and checks each file against the size and the
// checksum with which it is named. Its errors name the file.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "cluster/clients/mirror/archive/format.h"
#include "core/foundation/io/bucket.h"

namespace ottla::mirror {

// Whether a file is damaged or missing, and not only out of reach.
inline bool is_damage(const Error& error) {
  return error.code == ErrorCode::malformed || error.code == ErrorCode::resource_not_found;
}

// `location` is a path, "file:PATH" or "s3://BUCKET[/PREFIX]". With `creates`, a missing directory is made.
std::shared_ptr<Bucket> open_archive_bucket(const std::string& location, bool creates);

class Archive {
 public:
  Archive(Host& host, std::shared_ptr<Bucket> bucket);

  [[nodiscard]] std::string url(const std::string& key = "") const { return bucket_->url(key); }

  // A name that no writer has used. It begins with the time, and ends with `ending`.
  std::string new_name(Timestamp time, const std::string& ending);
  // Fills in the size and the checksum of `part`, whose key is new.
  Future<Done> put(Part& part, std::string bytes);
  // Writes a file into the folder of metadata, and waits for that.
  Part store(const std::string& kind, std::string bytes);

  Future<std::string> get(const Part& part);
  // Without the check, to salvage what is intact. Empty if the file is missing.
  Future<std::string> get_damaged(const Part& part);
  template <class T>
  Future<T> read(const Part& part) {
    return get(part).then([url = url(part.key)](const std::string& text) { return decode_file(text, url, T()); });
  }
  // Reads the copy if the index is damaged.
  Future<Index> read_index(const IndexPart& part);
  Future<Manifest> read_manifest(const std::string& name);

  // The last of these manifests that is good and has its state. It waits for them.
  std::optional<Manifest> find_last_good(std::span<const std::string> names);

  // Returns the next names in the folder that sort after `after`, without foreign ones. At the end there are none.
  Future<std::vector<std::string>> list(const std::string& folder, const std::string& after);
  // The names of all manifests after this one, the oldest first. It waits for them.
  std::vector<std::string> list_manifests(std::string after = "");
  Future<Done> remove(const std::string& key);

 private:
  template <class T>
  static T decode_file(const std::string& text, const std::string& url, T value) {
    try {
      decode(text, value);
    } catch (const Error& error) {
      throw Error(ErrorCode::malformed, url + " cannot be read: " + error.what());
    }
    return value;
  }

  Host& host_;
  const std::shared_ptr<Bucket> bucket_;
  std::string writer_;  // random
  int64_t name_count_ = 0;
};

}  // namespace ottla::mirror
