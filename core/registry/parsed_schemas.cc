#include "core/registry/parsed_schemas.h"

#include <utility>

namespace ottla::registry {

void Parse::run(const SchemaParser& parser) {
  std::vector<ResolvedReference> resolved;
  for (const ParsePtr& reference : references) {
    const std::string& name = content->references[resolved.size()].name;
    if (reference->error) {
      error = "a referenced schema is invalid: " + *reference->error;
      return;
    }
    resolved.push_back({name, reference->schema});
  }
  auto parsed = parser.parse(content->type, content->text, resolved);
  if (parsed.ok()) {
    schema = *parsed;
  } else {
    error = parsed.error();
  }
}

ParsePtr ParsedSchemas::find(uint64_t serial) const {
  for (const ParsesBySerial* generation : {&young_, &old_}) {
    if (const auto found = generation->find(serial); found != generation->end()) return found->second;
  }
  return nullptr;
}

void ParsedSchemas::add(const ParsePtr& parse) {
  constexpr size_t kEntrySize = 256;  // so that tiny schemas are bounded, too
  if (!young_.insert_or_assign(parse->serial, parse).second) return;
  young_size_ += kEntrySize + parse->content->size();
  if (young_size_ < limits::kParsedSchemasSizeMax / 2) return;
  old_ = std::exchange(young_, {});
  young_size_ = 0;
}

}  // namespace ottla::registry
