// The error that a failed call returns.
#pragma once

#include <string>

#include "capi/ottla.h"
#include "core/foundation/base/result.h"
#include "core/foundation/model/errors.h"

struct ottla_error {
  ottla::ErrorCode code;
  std::string message;
};

namespace ottla::capi {

[[nodiscard]] ottla_error* fail(ErrorCode code, std::string message);
// Converts any error that has a code and a text.
template <class Error>
[[nodiscard]] ottla_error* fail(const Error& error) {
  return fail(error.code, error.text);
}
// Returns null if the result has no error.
template <class T, class Error>
[[nodiscard]] ottla_error* error_or_null(const Result<T, Error>& result) {
  return result.ok() ? nullptr : fail(result.error());
}

// The error that `function` returns if the pointer to `what` is NULL.
[[nodiscard]] ottla_error* null_argument_error(const char* function, const char* what);

// Zeroes an output argument, so that it is defined even if the call fails later. Returns an error if it is NULL.
template <class T>
[[nodiscard]] ottla_error* clear_output(T* output, const char* function, const char* what) {
  if (output == nullptr) return null_argument_error(function, (std::string("the output pointer for ") + what).c_str());
  *output = T{};
  return nullptr;
}

}  // namespace ottla::capi
