// The types that describe what is sent on a connection. Clients use them too, so they are kept apart from effects.h,
// which includes all peer messages.
#pragma once

#include <utility>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/strong_id.h"
#include "core/foundation/io/file.h"

namespace ottla {

using ConnectionId = StrongId<struct ConnectionIdTag, uint64_t>;
using HttpCallId = StrongId<struct HttpCallIdTag, uint64_t>;

// An output is either bytes in memory or a slice of a file. For a slice, slice.file is set and `bytes` is empty. The
// data stays valid as long as the output exists.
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
  // The host closes these connections once their outputs are sent. The broker has already forgotten them, so the host
  // must not call client_closed() for them.
  std::vector<ConnectionId> close;
  // These connections are also in `close`. Their outputs hold much memory, so the host drops what it cannot send at
  // once.
  std::vector<ConnectionId> discard;
};

}  // namespace ottla
