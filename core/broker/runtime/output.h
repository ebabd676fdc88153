// What is sent on a connection. Clients use it too, so it is apart from effects.h, which includes all peer messages.
#pragma once

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/strong_id.h"
#include "core/foundation/io/file.h"

namespace ottla {

using ConnectionId = StrongId<struct ConnectionIdTag, uint64_t>;

// Bytes from memory or a slice of a file: in that case slice.file is set and `bytes` is empty. Either stays valid while
// the output is kept.
struct Output {
  ConnectionId connection;
  Bytes bytes;
  FileSlice slice;
  [[nodiscard]] size_t size() const { return slice.file != nullptr ? static_cast<size_t>(slice.size) : bytes.size(); }
};

}  // namespace ottla
