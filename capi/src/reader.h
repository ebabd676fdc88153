// The handle of a reader of ranges.
#pragma once

#include <memory>
#include <utility>

#include "capi/src/handle.h"
#include "cluster/clients/records/record_reader.h"

struct ottla_reader : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_reader";

  ottla_reader(std::shared_ptr<ottla::SharedClient> client, const ottla::ClientSettings& settings, bool may_follow)
      : follow(may_follow), reader(std::move(client), settings) {}

  const bool follow;
  ottla::RecordReader reader;
};
