// Confluent's registry gives each kind of incompatibility a name, its errorType, and other people's tests look for it.
#pragma once

#include <string>
#include <string_view>

namespace ottla {

// "the field a is not in the writer's schema ... (READER_FIELD_MISSING_DEFAULT_VALUE)". The type is empty where
// Confluent has none.
inline std::string with_error_type(std::string message, std::string_view type) {
  if (!type.empty()) message.append(" (").append(type).append(")");
  return message;
}

}  // namespace ottla
