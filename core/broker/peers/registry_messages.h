// The messages between a node and the leader of __schemas. Each request gets one response, or none if its timeout has
// passed. A request with a timeout of zero withdraws the earlier request with the same correlation id.
#pragma once

#include <string>
#include <variant>

#include "core/foundation/base/bytes.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/ids.h"
#include "core/foundation/model/principal.h"

namespace ottla {

// A node asks the leader of __schemas for the committed records from `position` on, to update its copy of the registry.
struct RegistryFetch {
  Offset position{0};
  // The sender repeats this offset from the last response, so that the leader can tell whether compaction has removed
  // tombstones since.
  Offset removed_tombstones_end{0};
};

// This is a client's HTTP request that may change the registry. The sender has authenticated the client, and the leader
// authorizes it.
struct RegistryWrite {
  std::string method{};
  std::string target{};
  std::string body{};
  Principal principal{};
  std::string client_host{};
};

struct RegistryRequest {
  // A leader in a later epoch refuses the request.
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  std::variant<RegistryFetch, RegistryWrite> what{};
};

struct RegistryRecords {
  // The response holds only whole batches. It has none if no committed batch follows the requested position.
  Bytes batches{};
  // This is the high watermark, read after the request had arrived and the leadership was confirmed.
  Offset committed_end{0};
  // Compaction may have removed tombstones below this offset.
  Offset removed_tombstones_end{0};
};

// This is the HTTP response to a RegistryWrite.
struct RegistryWriteResult {
  int32_t status = 0;
  std::string content_type{};
  std::string body{};
};

struct RegistryResponse {
  // After request_timed_out it is unknown whether the write has happened. After offset_out_of_range the sender may have
  // missed a tombstone, and has to read __schemas from the start. After any other error nothing has happened, and the
  // sender may retry.
  ErrorCode error = ErrorCode::none;
  std::variant<RegistryRecords, RegistryWriteResult> what{};
};

}  // namespace ottla
