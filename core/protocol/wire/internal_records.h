// Records that brokers write for themselves: in the topics of coordinators, the metadata log, control batches and small
// files. Also what the consumers of a group exchange. They are declared like the messages of APIs, and found by
// name or by their bytes.
//
// The bytes before a record's fields depend on its family:
//
//   *_key      int16 type; the fields are version 0. A key's type also says which record its value is
//   *_value    int16 version
//   metadata   three unsigned varints: frame version 1, type, version
//   versioned  int16 version
//   plain      nothing: the reader must know the version
#pragma once

#include <span>
#include <string_view>

#include "core/protocol/wire/codec.h"

namespace ottla::wire {

using MessageTable = const Message& (*)();

std::span<const MessageTable> internal_records();
const Message* find_record(std::string_view name);              // "OffsetCommitValue"
const Message* find_record(RecordFamily family, int16_t type);  // only for families that have types

// A record whose prefix was read: its message and version, and the body to decode.
struct RecordEnvelope {
  const Message* message;
  Version version;
  BytesView body;
};

// For families whose bytes name the record: keys and metadata.
Result<RecordEnvelope, Error> parse_record_envelope(RecordFamily family, BytesView bytes);
// For a record that is expected, of any family but plain. Fails if the bytes belong to another record.
Result<RecordEnvelope, Error> parse_record_envelope(const Message& message, BytesView bytes);

// Appends the prefix that stands before the fields.
void write_record_prefix(const Message& message, Version version, BytesBuffer& out);

}  // namespace ottla::wire
