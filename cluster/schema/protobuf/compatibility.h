// Whether one file can read what another writes, by Confluent's rules.
#pragma once

#include <vector>

#include "cluster/schema/protobuf/library.h"

namespace ottla::protobuf {

// As Schema::incompatibilities(). Imported messages count where a field uses them.
std::vector<std::string> find_incompatibilities(const pb::FileDescriptor& reader, const pb::FileDescriptor& writer);

}  // namespace ottla::protobuf
