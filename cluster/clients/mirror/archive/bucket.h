// Where an archive lies: a directory, or a bucket of S3. A key is "folder/name".
//
// The calls block, and several threads make them at a time. They throw an admin::Error that names the key. Its code is
// resource_not_found if there is no such key, and a retriable one if another attempt may succeed.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace ottla::mirror {

class Bucket {
 public:
  virtual ~Bucket() = default;

  // After a success the bytes are durable. After an error they may be there or not, and may still arrive, but never
  // in part.
  virtual void put(const std::string& key, const std::string& bytes) = 0;
  virtual std::string get(const std::string& key) = 0;
  // The next names in the folder that sort after `after`, in order. None: there are no more.
  virtual std::vector<std::string> list(const std::string& folder, const std::string& after) = 0;
  // It is no error if there is no such key.
  virtual void remove(const std::string& key) = 0;
  // Where a user finds the key. It has no secret.
  [[nodiscard]] virtual std::string url(const std::string& key) const = 0;
};

// `location` is a path, "file:PATH" or "s3://BUCKET[/PREFIX]". With `creates`, a missing directory is made. Calls of
// the bucket end soon when `is_cancelled` returns true.
std::shared_ptr<Bucket> open_bucket(const std::string& location, bool creates, std::function<bool()> is_cancelled);

}  // namespace ottla::mirror
