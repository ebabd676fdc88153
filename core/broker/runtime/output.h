// What is sent on a connection. Clients use it too, so it is apart from effects.h, which includes all peer messages.
#pragma once

#include <utility>
#include <vector>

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

enum class ReadingChange : uint8_t { stop, resume };

// The part of a turn's effects that concerns client connections.
struct ConnectionEffects {
  std::vector<Output> outputs;
  // The host stops or resumes reading these connections. Bytes that it has read already are still taken.
  std::vector<std::pair<ConnectionId, ReadingChange>> reading;
  // The host closes these once their outputs are sent. The broker has forgotten them, so client_closed() must not
  // follow.
  std::vector<ConnectionId> close;
  // A subset of `close`. Their outputs hold much memory, so the host drops what it cannot send at once.
  std::vector<ConnectionId> discard;
};

}  // namespace ottla
