// Prepares a file for libprotobuf's linker, so that all its versions accept the same files, and safely.
#pragma once

#include "cluster/schema/protobuf/library.h"

namespace ottla::protobuf {

// Refuses what only some versions refuse, or refuse slowly. The result has other options, and no custom ones, which
// versions after 3.21 would read with dynamic messages. restore_options() brings the file's own back.
FileProto link_input(FileProto file);

}  // namespace ottla::protobuf
