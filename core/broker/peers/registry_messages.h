// What a node asks of the leader of __schemas. Each request has one response, or none if its timeout has passed.
// A request with a timeout of zero withdraws the earlier one with its correlation id.
#pragma once

#include <string>
#include <variant>

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/principal.h"

namespace ottla {

// A view asks for the committed records from `position` on.
struct RegistryFetch {
  Offset position{0};
  Offset removed_tombstones_end{0};  // as the last response had it
};

// A client's request that may write. The sender has authenticated the client, and the leader authorizes it.
struct RegistryWrite {
  std::string method{};
  std::string target{};
  std::string body{};
  Principal principal{};
  std::string client_host{};
};

struct RegistryRequest {
  LeaderEpoch leader_epoch = kNoLeaderEpoch;  // a leader in a later epoch refuses
  std::variant<RegistryFetch, RegistryWrite> what{};
};

struct RegistryRecords {
  Bytes batches{};                   // whole ones; empty if there is none between the position and the end
  Offset committed_end{0};           // after the request had arrived and the leadership was confirmed
  Offset removed_tombstones_end{0};  // compaction may have removed tombstones below this offset
};

// The HTTP response to a write.
struct RegistryWriteResult {
  int32_t status = 0;
  std::string content_type{};
  std::string body{};
};

struct RegistryResponse {
  // request_timed_out: nobody knows whether the write has happened. offset_out_of_range: the view may have missed a
  // tombstone, and has to begin again. After any other error nothing has happened, and the sender may try again.
  ErrorCode error = ErrorCode::none;
  std::variant<RegistryRecords, RegistryWriteResult> what{};
};

}  // namespace ottla
