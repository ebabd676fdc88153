// A Bucket in S3, or in a store with its API. It uses PutObject, GetObject, ListObjectsV2 and DeleteObject.
#pragma once

#include "cluster/clients/mirror/archive/bucket.h"

namespace ottla::mirror {

// As open_bucket(). It sends nothing yet.
std::shared_ptr<Bucket> open_s3_bucket(const std::string& location, std::function<bool()> is_cancelled);

}  // namespace ottla::mirror
