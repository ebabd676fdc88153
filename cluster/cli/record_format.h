// The format string of `ottla consume`. It has the placeholders of kcat and rpk, except where they contradict each other.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/clients/records/record_columns.h"

namespace ottla::cli {

inline constexpr const char* kFormatHelp =
    "%t topic, %p partition, %o offset, %d timestamp, %k key, %s or %v value, %h headers, %K and %S or %V the sizes of "
    "key and value, %% a percent sign";

// Replaces \n, \r, \t, \xNN and a double backslash. Any other backslash throws a CommandError that names the option.
std::string unescape(const std::string& option, std::string_view text);

class RecordFormat {
 public:
  // Throws a CommandError if the format is wrong.
  explicit RecordFormat(std::string_view format);

  [[nodiscard]] bool has_key() const;
  // `key` and `value` may be decoded. The sizes are those of the stored bytes.
  [[nodiscard]] std::string text_of(const RecordColumns& records, size_t index, std::string_view key,
                                    std::string_view value) const;

 private:
  std::string placeholders_;           // their letters
  std::vector<std::string> literals_;  // the text before each, and after the last
};

}  // namespace ottla::cli
