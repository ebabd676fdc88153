// The error that a failed call returns.
#pragma once

#include <string>

#include "capi/ottla.h"
#include "core/foundation/model/errors.h"

struct ottla_error {
  ottla::ErrorCode code;
  std::string message;
};

namespace ottla::capi {

[[nodiscard]] ottla_error* fail(ErrorCode code, std::string message);
// The error of `function` if the pointer to `what` is NULL.
[[nodiscard]] ottla_error* null_argument_error(const char* function, const char* what);

}  // namespace ottla::capi
