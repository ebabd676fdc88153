// The calls with which batches are read from a cluster and appended to one (partition_requests.h).
#pragma once

#include "cluster/clients/mirror/partition_requests.h"
#include "core/client/offset_and_epoch.h"
#include "core/foundation/base/token_bucket.h"
#include "core/protocol/wire/messages/01_fetch.h"
#include "core/protocol/wire/messages/02_list_offsets.h"
#include "core/protocol/wire/messages/1000_mirror_append.h"

namespace ottla::mirror {

// Fetches whole batches as they are stored: with markers, and with open and aborted transactions. It never waits for
// records, so a partition that is idle delays no other.
struct Read : PartitionCall {
  using Request = wire::FetchRequest;
  using Response = wire::FetchResponse;

  Offset offset{0};
  // The leader epoch of the batch before `offset`.
  LeaderEpoch last_epoch = kNoLeaderEpoch;

  Bytes batches{};
  Offset log_start{-1};  // BatchReader finds it also after OFFSET_OUT_OF_RANGE
  Offset last_stable{-1};
  Offset high_watermark{-1};
  Offset removed_tombstones_end{-1};         // only Ottla names it
  std::optional<OffsetAndEpoch> diverges{};  // the log has `last_epoch` only up to there, or lacks it
  bool is_response_empty = false;            // so no limit has kept batches out of it

  [[nodiscard]] static size_t size() { return 0; }
  static void build(std::span<const Read> calls, size_t size_max, Request& request, wire::Arena& arena);
  static void read(std::span<Read> calls, const Response& response, const Bytes& frame);
};

// The members are those of the request and of the response.
struct Append : PartitionCall {
  using Request = wire::MirrorAppendRequest;
  using Response = wire::MirrorAppendResponse;

  Offset expected_end{0};
  Bytes batches{};
  Offset skip_to{-1};
  Offset new_start{-1};
  bool aborts_transactions = false;
  Offset source_end{-1};
  std::string problem{};

  Offset log_start{-1};
  Offset last_stable{-1};
  Offset log_end{-1};

  // The log had another end than the expected one. The call was not carried out, unless an earlier attempt was.
  [[nodiscard]] bool has_missed() const { return error == ErrorCode::offset_out_of_range; }
  // The leader may not know of a new token yet.
  [[nodiscard]] bool is_worth_retrying() const;
  [[nodiscard]] size_t size() const { return batches.size(); }
  static void build(std::span<const Append> calls, size_t size_max, Request& request, wire::Arena& arena);
  static void read(std::span<Append> calls, const Response& response, const Bytes& frame);
};

class BatchReader {
 public:
  // `rate` is in bytes per second; 0: it is not throttled.
  BatchReader(Host& host, const Cluster& cluster, int64_t rate = 0);

  // As in PartitionRequests.
  void add(Read read, Instant not_before = Instant()) { reads_.add(std::move(read), not_before); }
  std::vector<Read> poll();
  [[nodiscard]] Instant due() const { return std::min(reads_.due(), starts_.due()); }
  // It fetches nothing while the batches have no place to go.
  void set_paused(bool is_paused) { reads_.hold_until(is_paused ? Instant::never() : throttle_.paid_until()); }

 private:
  struct FindStart : Read {
    using Request = wire::ListOffsetsRequest;
    using Response = wire::ListOffsetsResponse;
    static void build(std::span<const FindStart> calls, size_t size_max, Request& request, wire::Arena& arena);
    static void read(std::span<FindStart> calls, const Response& response, const Bytes& frame);
  };

  Host& host_;
  const int64_t rate_;
  TokenBucket throttle_;
  PartitionRequests<Read> reads_;
  PartitionRequests<FindStart> starts_;
};

}  // namespace ottla::mirror
