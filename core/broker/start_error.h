// Why a broker cannot start, or cannot go on.
#pragma once

#include <string>

#include "core/foundation/io/io_error.h"
#include "core/foundation/model/errors.h"

namespace ottla {

struct StartError {
  std::string text;                         // for people: what is wrong, where, and what would be right
  ErrorCode code = ErrorCode::disk_failed;  // for the program that embeds it
};

// Maps a disk's error to the error code for a program that embeds the node.
ErrorCode code_of(const IoError& error);

}  // namespace ottla
