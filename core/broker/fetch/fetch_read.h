// One partition of a Fetch: looked up, checked and read, within what is left of the response's size.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "core/broker/auth/request_authorizer.h"
#include "core/broker/fetch/fetch_sessions.h"
#include "core/broker/services.h"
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
  std::string_view rack{};  // the consumer's; empty: it reads from leaders only
  int64_t size_left = 0;
  bool at_least_one = true;  // nothing was found so far: the first batch is returned whatever its size
};

// A consumer needs READ on the topic, and a client that calls itself a follower CLUSTER_ACTION.
TopicLookup find_fetched_topic(const FetchLimits& limits, const FetchPartition& item);

struct FetchRead {
  wire::FetchResponse::Partition response;  // without the records
  FileSlice records;
  LogNumber log{0};   // the log to watch; 0: none
  bool cold = false;  // a cold read runs; the log's notice reports when it has ended
  bool more =
      false;  // there may be records that were not returned: no space, not in memory, or another replica has them
  bool loading = false;  // the log is being recovered
  bool unconfirmed =
      false;             // the offset is out of range if this broker still leads, and a leadership probe is in flight
  bool refused = false;  // an error, or another replica to read from, which is returned at once
};

// Scratch memory for building one Fetch response, in addition to the request's arena. The broker has one, which all
// fetches reuse.
struct FetchScratch {
  std::vector<FileSlice> slices;  // the records of the partitions that returned some, in order
  wire::Arena aborted;            // their lists of aborted transactions

  void clear() {
    slices.clear();
    aborted.reset();
  }
};

// Reads one partition, and subtracts the bytes from `limits`. The list of aborted transactions is stored in the
// FetchScratch.
FetchRead read_for_fetch(Services& services, FetchPartition& item, FetchLimits& limits);

}  // namespace ottla
