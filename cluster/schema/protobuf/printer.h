// Writes a file as text, laid out as Confluent does: without comments; fields, then oneofs, then nested types.
//
// A record names its message by its place among the nested types, where maps and groups count, too. So a message that
// is declared before a map or a group stays before it.
#pragma once

#include "cluster/schema/protobuf/library.h"

namespace ottla::protobuf {

// Prints a file that came from read_text(), and that has been linked without an error.
std::string print_written(const FileProto& file);
// Prints a file with full names and binary options, which are defined in `pool`. With `normalizes`, everything whose
// order has no meaning is sorted.
std::string print_linked(const FileProto& file, const pb::DescriptorPool& pool, bool normalizes);

}  // namespace ottla::protobuf
