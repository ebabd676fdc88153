// MirrorAppend (key 1000) is Ottla's own. It appends batches of another cluster to a mirror topic, at their own offsets.
//
// Each partition names the log end that it expects, so a retry or a second copier appends nothing twice. The leader
// responds when the high watermark has reached the log end. docs/internals/mirror.md has the protocol.
//
//   v0  flexible
#pragma once

#include "core/protocol/wire/fields.h"

namespace ottla::wire {

struct MirrorAppendRequest {
  static constexpr Api kApi{kFirstOttlaApi, only(0), always};
  // A copier reports each partition six times as often. With an older report the partition counts as stalled.
  static constexpr int64_t kReportAgeMaxMs = 30'000;

  struct Partition {
    int32_t index = 0;
    int64_t expected_end = 0;  // with another log end the leader changes nothing, and returns OFFSET_OUT_OF_RANGE
    Records records;           // whole batches from there on, perhaps with gaps; there may be none
    int64_t skip_to = -1;      // the source has no further batch below this offset, so the log ends there at least
    int64_t log_start = -1;    // the log start rises to it, as far as the log was committed before this request
    bool aborts_transactions = false;  // the open ones get abort markers at the log end; some may be left
    // The copier's report, which the leader keeps in memory for metrics and queries.
    int64_t source_end = -1;  // the high watermark at the source; -1: unknown
    String problem;           // why the copier makes no progress; empty: it does

    static constexpr auto fields() {
      using M = Partition;
      return wire::fields(field<&M::index>(),
                          field<&M::expected_end>(),
                          field<&M::records>(),
                          field<&M::skip_to>(),
                          field<&M::log_start>(),
                          field<&M::aborts_transactions>(),
                          field<&M::source_end>(),
                          field<&M::problem>());
    }
  };

  struct Topic {
    String name;
    String mirror_source;  // with another value of ottla.mirror.source the leader returns POLICY_VIOLATION
    Array<Partition> partitions;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::name>(), field<&M::mirror_source>(), field<&M::partitions>());
    }
  };

  bool is_query = false;  // only names and indexes count: nothing changes, and the leader responds at once
  int32_t timeout_ms = 0;
  Array<Topic> topics;

  static constexpr auto fields() {
    using M = MirrorAppendRequest;
    return wire::fields(field<&M::is_query>(), field<&M::timeout_ms>(), field<&M::topics>());
  }
};

struct MirrorAppendResponse {
  static constexpr Api kApi{kFirstOttlaApi, only(0), always};

  struct Partition {
    int32_t index = 0;
    int16_t error_code = 0;
    Nullable<String> error_message;
    int64_t log_start = -1;
    int64_t last_stable_offset = -1;  // these two are from before the request's batches were committed
    int64_t high_watermark = -1;
    int64_t log_end = -1;
    // The last report, in the response to a query.
    int64_t report_age_ms = -1;  // -1: this leader has none
    int64_t source_end = -1;
    String problem;

    static constexpr auto fields() {
      using M = Partition;
      return wire::fields(field<&M::index>(),
                          field<&M::error_code>(),
                          field<&M::error_message>().nullable(),
                          field<&M::log_start>(),
                          field<&M::last_stable_offset>(),
                          field<&M::high_watermark>(),
                          field<&M::log_end>(),
                          field<&M::report_age_ms>(),
                          field<&M::source_end>(),
                          field<&M::problem>());
    }
  };

  struct Topic {
    String name;
    String mirror_source;  // as this broker knows it; empty: the topic is no mirror
    Array<Partition> partitions;

    static constexpr auto fields() {
      using M = Topic;
      return wire::fields(field<&M::name>(), field<&M::mirror_source>(), field<&M::partitions>());
    }
  };

  int32_t throttle_time_ms = 0;
  Array<Topic> topics;  // in the order of the request, like their partitions

  static constexpr auto fields() {
    using M = MirrorAppendResponse;
    return wire::fields(field<&M::throttle_time_ms>(), field<&M::topics>());
  }
};

}  // namespace ottla::wire
