// Why an admin operation has failed.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

#include "core/foundation/model/errors.h"
#include "core/protocol/wire/types.h"

namespace ottla::admin {

// The steps of an operation throw it, and its Future has it then. what() says what is wrong, and where.
struct Error : std::runtime_error {
  Error(ErrorCode error, const std::string& text) : std::runtime_error(text), code(error), named_text(text) {}

  ErrorCode code;
  std::string named_text;  // what(), with the code's name if a node has returned it: "topic t: POLICY_VIOLATION: ..."
  std::string unknown_topic;  // the topic that does not exist, if that is the reason
  std::string caveat;         // a sentence that follows the text, if a change may have been made nevertheless
  bool is_final = false;      // another attempt could do harm

  [[nodiscard]] std::string with_caveat(const std::string& text) const {
    return caveat.empty() ? text : text + (text.ends_with('.') ? " " : ". ") + caveat;
  }
};

// The error of a response. `about` is "topic orders", or empty. `why` is the response's message, if it has one.
Error response_error(ErrorCode code, const std::string& about, const wire::Nullable<wire::String>& why = wire::null);
// Throws that error, unless the code is 0.
void check_code(int16_t code, const std::string& about, const wire::Nullable<wire::String>& why = wire::null);
// Like check_code(), for a result that is about a topic.
void check_topic_code(int16_t code, const std::string& topic, const wire::Nullable<wire::String>& why = wire::null);

// The result of a request that was about one thing. Throws an Error if there is not exactly one.
template <class T>
const T& only_result(const wire::Array<T>& results, std::string_view about) {
  if (results.size() != 1) throw Error(ErrorCode::malformed, "the response has no result for " + std::string(about));
  return results[0];
}

}  // namespace ottla::admin
