// Resolves references in the value of a setting, as Kafka's configuration providers `env` and `file` do:
//
//   ${env:NAME}        an environment variable
//   ${file:PATH}       the text of a file, without the line end after it
//   ${file:PATH:KEY}   a value in a properties file
//   $${env:NAME}       the text ${env:NAME} itself
//
// Anything else stays as it is, and what a reference yields is not resolved again. Only the program's own files,
// arguments and variables may come here. A value from a request or from the C API would read the node's secrets.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "core/foundation/base/result.h"

namespace ottla {

// `variables` gets the names of those that were read. The error names the reference, and never a value.
Result<std::string, std::string> resolve_references(std::string_view value, std::set<std::string>* variables = nullptr);

// Whether this line only tells Kafka to load its own providers `env` and `file`, and so is not needed.
bool declares_built_in_provider(std::string_view name, std::string_view value);

}  // namespace ottla
