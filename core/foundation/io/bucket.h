// An object store, such as a bucket of S3 or a directory. A key is a path of names that '/' separates.
//
// The calls block, so only jobs make them (Job::uses_bucket()). Several threads may call at a time. Every call ends
// within a bounded time, and soon after its `cancelled` flag is set. A read or a listing shows every put() and remove()
// that has succeeded before it began.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/result.h"

namespace ottla {

struct BucketError {
  enum Kind : uint8_t {
    // The store says that it has no such key. A missing bucket or a wrong endpoint is `refused` instead.
    missing,
    // Another attempt may succeed.
    unavailable,
    // Another attempt fails too, until somebody corrects the URL, the credentials or the permissions.
    refused,
    // The bytes are not those that were stored.
    damaged,
  };

  Kind kind = unavailable;
  // The text names the key and the reason. It never contains a credential.
  std::string text;
};

template <class T = void>
using BucketResult = Result<T, BucketError>;

class Bucket {
 public:
  using Cancelled = std::atomic<bool>;

  struct Range {
    int64_t position = 0;
    int64_t size = 0;
  };
  enum class Listed : uint8_t { objects, folders };
  struct Listing {
    // The names are sorted by their bytes, and do not include the folder.
    std::vector<std::string> names;
    // If this is set, there is at least one name, and the listing continues after the last one.
    bool has_more = false;
  };

  virtual ~Bucket() = default;

  // After a success the bytes are durable. After an error they may be there or not, and may still arrive, but never in
  // part.
  virtual BucketResult<> put(const std::string& key, BytesView bytes, const Cancelled& cancelled) = 0;
  // Reads a range, which is not empty, or the whole object. An object that ends within the range is `damaged`.
  virtual BucketResult<Bytes> get(const std::string& key, std::optional<Range> range, const Cancelled& cancelled) = 0;
  // Lists the objects or the folders that lie directly in `folder`, and whose names sort after `after`. The folder ""
  // is the top. A folder that does not exist is empty.
  virtual BucketResult<Listing> list(const std::string& folder, Listed what, const std::string& after,
                                     const Cancelled& cancelled) = 0;
  // It is no error if there is no such key.
  virtual BucketResult<> remove(const std::string& key, const Cancelled& cancelled) = 0;

  // Returns where a user finds the key, or the bucket itself for "". The text has no secret.
  [[nodiscard]] virtual std::string url(const std::string& key) const = 0;
};

}  // namespace ottla
