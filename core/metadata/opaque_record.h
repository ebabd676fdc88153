// Reads the records that the metadata image stores without interpreting them (MetadataImage::for_each_opaque_record()).
#pragma once

#include "core/foundation/base/assert.h"
#include "core/foundation/base/bytes.h"
#include "core/protocol/wire/codec.h"
#include "core/protocol/wire/internal_records.h"

namespace ottla {

// The image has taken only records that can be read.
template <class Record>
Record read_opaque_record(BytesView bytes, wire::Arena& arena) {
  const auto open = wire::parse_record_envelope(wire::RecordFamily::metadata, bytes);
  Record record;
  const bool is_read = open.ok() && wire::decode(open->body, open->version, arena, record).ok();
  OTTLA_ASSERT(is_read);
  return record;
}

}  // namespace ottla
