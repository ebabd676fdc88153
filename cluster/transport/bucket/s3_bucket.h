// A Bucket in S3, or in a store with its API. It uses PutObject, GetObject, ListObjectsV2 and DeleteObject.
#pragma once

#include <memory>
#include <string>

#include "core/foundation/io/bucket.h"

namespace ottla {

// As open_bucket(). The prefix is empty, or ends in '/'.
Result<std::unique_ptr<Bucket>, std::string> open_s3_bucket(std::string bucket, std::string prefix, size_t calls_max);

}  // namespace ottla
