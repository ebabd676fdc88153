// Looks up, checks and reads one partition of a Fetch request, within the space that is left in the response.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "core/broker/api/request_authorizer.h"
#include "core/broker/api/services.h"
#include "core/broker/partitions/fetch_sessions.h"
#include "core/foundation/io/file.h"
#include "core/protocol/wire/arena.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/replication/replica/replica.h"

namespace ottla {

inline constexpr wire::Version kFetchTopicIdsMinVersion = 13;

struct FetchLimits {
  RequestAuthorizer auth;
  Isolation isolation = Isolation::uncommitted;
  wire::Version version = 0;
  bool from_follower = false;
  bool includes_compaction = false;
  // The consumer's rack. A consumer without a rack is never redirected to a follower.
  std::string_view rack{};
  int64_t size_left = 0;
  // Until the response has any records, the first batch is returned whatever its size.
  bool at_least_one = true;
};

// A consumer needs READ on the topic. A client that claims to be a follower needs CLUSTER_ACTION on the cluster.
TopicLookup find_fetched_topic(const FetchLimits& limits, const FetchPartition& item);

struct FetchRead {
  // The response does not include the records, which are in `records`.
  wire::FetchResponse::Partition response;
  FileSlice records;
  // The log that the fetch has to watch, or 0 if there is none.
  LogNumber log{0};
  // `cold` is set while a job reads the records from disk. The log wakes the fetch when that read ends.
  bool cold = false;
  // `remote` is set if the records are in the bucket.
  bool remote = false;
  // `more` is set if records may have been left out, because they did not fit, were not in memory, or should be read
  // from another replica.
  bool more = false;
  // `loading` is set while the log is being recovered.
  bool loading = false;
  // `unconfirmed` is set if the offset is out of range, but the followers have yet to confirm that this broker still
  // leads.
  bool unconfirmed = false;
  // `refused` is set if the response has an error or a redirect, which the client must get without delay.
  bool refused = false;
};

// Reads one partition, and subtracts the bytes from `limits`. The list of aborted transactions is stored in the
// FetchScratch.
FetchRead read_for_fetch(Services& services, FetchPartition& item, FetchLimits& limits);

}  // namespace ottla
