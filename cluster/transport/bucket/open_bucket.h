// The buckets of a real process (core/foundation/io/bucket.h). Opening one makes no request and does not look at the
// disk, so a store that is out of reach or credentials that are missing only make its calls fail.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "core/foundation/io/bucket.h"

namespace ottla {

struct BucketUrl {
  // These two are set for S3. The prefix is empty, or ends in '/'.
  std::string bucket{};
  std::string prefix{};
  // This is set for a directory.
  std::string directory{};

  // Takes s3://BUCKET[/PREFIX], file:PATH, or file:///PATH with percent escapes. The error does not repeat the text,
  // which may have a password.
  static Result<BucketUrl, std::string> parse(std::string_view text);
};

// A bucket needs at most this many descriptors for each thread that uses it.
inline constexpr size_t kDescriptorsPerBucketCall = 3;

// `calls_max` is the number of threads that use the bucket. It fails only if a variable AWS_* has an invalid endpoint.
Result<std::unique_ptr<Bucket>, std::string> open_bucket(const BucketUrl& url, size_t calls_max);

}  // namespace ottla
