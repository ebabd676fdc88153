// The error that says why a broker cannot start or cannot continue.
#pragma once

#include <string>

#include "core/foundation/io/io_error.h"
#include "core/foundation/model/errors.h"

namespace ottla {

struct StartError {
  // The text tells a person what is wrong, where, and how to fix it.
  std::string text;
  // The code is for the program that embeds the node.
  ErrorCode code = ErrorCode::disk_failed;
};

// Maps a disk's error to the error code for a program that embeds the node.
ErrorCode code_of(const IoError& error);

}  // namespace ottla
