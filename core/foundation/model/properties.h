// Reads Java's properties syntax, in which Kafka's settings files are written.
//
//   # a comment, as is one that starts with !
//   log.dirs = /data/a, \                      a backslash at the end of a line continues the value
//              /data/b
//   greeting: Gr\u00fc\u00dfe                   '=', ':' or a blank ends a name; \t \n \r \f \uXXXX are characters
//
// Java accepts some things that can only be mistakes. They are errors here: a name that occurs twice, a line without a
// name, \u without four hex digits or with half a surrogate pair, and a zero byte. The text is UTF-8.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/foundation/base/result.h"

namespace ottla {

struct Property {
  std::string name;
  std::string value;
  int line;  // the line where it begins, from 1
};

struct PropertiesError {
  int line;  // 0 when the error is about the whole text
  std::string text;
};

// All properties, in their order. Fails at the first mistake. The text of the error never contains a value.
Result<std::vector<Property>, PropertiesError> parse_properties(std::string_view text);

}  // namespace ottla
