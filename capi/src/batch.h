// The handle of records that were read.
#pragma once

#include "capi/src/handle.h"
#include "cluster/client/record_columns.h"

struct ottla_batch : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_batch";

  ottla::RecordColumns columns;
};
