// Stored schemas as they are parsed, and a bounded cache of them.
#pragma once

#include <map>

#include "core/registry/entities.h"

namespace ottla::registry {

// A content together with the schemas that its references named at one time. It never changes once it is done. Until
// then it belongs to one Analysis.
struct Parse {
  SchemaContentPtr content;
  uint64_t serial = 0;  // that of Version, or 0 if the content is not stored
  std::vector<std::shared_ptr<Parse>> references{};
  size_t depth = 0;   // of references
  size_t weight = 0;  // about the size of the texts of all that
  SchemaPtr schema{};
  std::optional<std::string> error{};

  [[nodiscard]] bool is_done() const { return schema != nullptr || error.has_value(); }
  // The references must be done.
  void run(const SchemaParser& parser);
};
using ParsePtr = std::shared_ptr<Parse>;

using ParsesBySerial = std::map<uint64_t, ParsePtr>;

// It keeps what was added recently, in two generations.
class ParsedSchemas {
 public:
  [[nodiscard]] ParsePtr find(uint64_t serial) const;
  void add(const ParsePtr& parse);

 private:
  ParsesBySerial young_;
  ParsesBySerial old_;
  size_t young_size_ = 0;
};

}  // namespace ottla::registry
