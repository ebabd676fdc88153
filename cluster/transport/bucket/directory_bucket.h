// A Bucket in a directory, which several processes may share, also over NFS. Each object is a file.
//
// The directory itself is never created, and is looked up again for each call. While it is missing, as when its file
// system is not mounted, all calls are `refused`. Writes follow no symbolic links below it. A call that waits for the
// file system cannot be cancelled.
#pragma once

#include <memory>
#include <string>

#include "core/foundation/io/bucket.h"

namespace ottla {

// A relative path starts at the present working directory.
std::unique_ptr<Bucket> open_directory_bucket(std::string path);

}  // namespace ottla
