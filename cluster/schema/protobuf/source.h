// Reads the two forms of a schema. What these functions return is within the bounds that make libprotobuf safe.
#pragma once

#include <optional>

#include "cluster/schema/protobuf/library.h"

namespace ottla::protobuf {

// Names are as they are written, and options are not interpreted.
FileProto read_text(std::string_view text, SchemaBudget& budget);
// Nothing: the text is not base64.
std::optional<FileProto> read_descriptor(std::string_view text, SchemaBudget& budget);

// Refuses at the first error of a tokenizer or a parser. A parser that goes on can take cubic time.
class SyntaxErrors final : public pb::io::ErrorCollector {
 public:
  explicit SyntaxErrors(int added_line_count = 0) : added_line_count_(added_line_count) {}
  [[noreturn]] void OTTLA_PROTOBUF_ON_ERROR(int line, int column, ErrorText message) override;

 private:
  const int added_line_count_;  // before the user's text
};

}  // namespace ottla::protobuf
