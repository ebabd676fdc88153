// Writes a file as text, laid out as Confluent does: without comments; fields, then oneofs, then nested types.
//
// A record names its message by its place among the nested types, where maps and groups count, too. So a message that
// is declared before a map or a group stays before it.
#pragma once

#include "cluster/schema/protobuf/library.h"

namespace ottla::protobuf {

// Of a file from read_text() that has been linked without an error.
std::string print_written(const FileProto& file);
// Of a file with full names and binary options, which are in `pool`. A normalized text has all in order whose order
// means nothing.
std::string print_linked(const FileProto& file, const pb::DescriptorPool& pool, bool normalizes);

}  // namespace ottla::protobuf
