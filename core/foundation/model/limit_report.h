// Reports that a running cluster has reached one of the bounds in limits/, and behaves differently because of that.
//
//   report_limit(sink, Limit::producers, partition.text());
//
// A report is a log line, so every module that has a sink can make one. The broker's sink counts the reports for the
// metrics, and passes only a few of them on (core/broker/runtime/limit_monitor.h). Jobs must not report: the counts belong to
// the loop. docs/operating/limits.md explains each name.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

#include "core/foundation/base/log_sink.h"

namespace ottla {

enum class Limit : uint8_t {
  producers,
  open_transactions,
  leader_epochs,
  rejected_batches,
  fetch_sessions,
  share_sessions,
  transactional_ids,
  transaction_size,
  quota_buckets,
  request_size,
  request_elements,
  pending_authentications,
  controller_requests,
  described_configs,
  request_memory,
  connection_memory,
  response_size,
  job_memory,
  job_work,
  schema_memory,
  coordinator_memory,
  http_memory,
  audit_rate,
};

inline constexpr std::string_view kLimitNames[] = {
    "producers",           "open_transactions", "leader_epochs",     "rejected_batches",
    "fetch_sessions",      "share_sessions",    "transactional_ids", "transaction_size",
    "quota_buckets",       "request_size",      "request_elements",  "pending_authentications",
    "controller_requests", "described_configs", "request_memory",    "connection_memory",
    "response_size",       "job_memory",        "job_work",          "schema_memory",
    "coordinator_memory",  "http_memory",       "audit_rate"};
inline constexpr size_t kLimitCount = std::size(kLimitNames);
static_assert(kLimitCount == static_cast<size_t>(Limit::audit_rate) + 1);

inline constexpr std::string_view kLimitReached = "reached a limit";

// `where` names the partition, the client or the id that met the limit, if there is one.
inline void report_limit(LogSink& sink, Limit limit, std::string_view where = {}) {
  sink.warn(kLimitReached, {{"limit", kLimitNames[static_cast<size_t>(limit)]}, {"where", where}});
}

// For a bound that follows from a setting.
inline void report_limit(LogSink& sink, Limit limit, std::string_view where, size_t size_max) {
  sink.warn(kLimitReached,
            {{"limit", kLimitNames[static_cast<size_t>(limit)]}, {"where", where}, {"max_bytes", size_max}});
}

}  // namespace ottla
