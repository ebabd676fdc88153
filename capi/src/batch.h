// The handle of records that were read.
#pragma once

#include <utility>

#include "capi/src/client.h"
#include "cluster/clients/records/polling.h"
#include "cluster/clients/records/record_columns.h"

struct ottla_batch : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_batch";

  explicit ottla_batch(ottla::RecordSlice slice) : records(std::move(slice)) {}

  const ottla::RecordSlice records;
};

namespace ottla::capi {

// Sets the output arguments of a function that polls.
inline ottla_error* report_poll(const Result<PollOutcome, ClientError>& outcome, RecordSlice records,
                                ottla_batch** batch, bool* at_end) {
  if (!outcome.ok()) return fail(outcome.error());
  *at_end = *outcome == PollOutcome::end;
  if (*outcome == PollOutcome::records) *batch = new ottla_batch(std::move(records));
  return nullptr;
}

}  // namespace ottla::capi
