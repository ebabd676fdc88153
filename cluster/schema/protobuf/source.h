// Reads the two forms of a schema. What these functions return is within the bounds that make libprotobuf safe.
#pragma once

#include <google/protobuf/io/tokenizer.h>

#include <optional>

#include "cluster/schema/protobuf/library.h"

namespace ottla::protobuf {

// Names are as they are written, and options are not interpreted.
FileProto read_text(std::string_view text);
// Nothing: the text is not base64.
std::optional<FileProto> read_descriptor(std::string_view text);

// Refuses at the first error of a tokenizer or a parser. A parser that goes on can take cubic time.
class SyntaxErrors final : public pb::io::ErrorCollector {
 public:
  [[noreturn]] void AddError(int line, int column, const std::string& message) override;
};

}  // namespace ottla::protobuf
