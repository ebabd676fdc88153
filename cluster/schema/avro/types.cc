#include "cluster/schema/avro/types.h"

namespace ottla::avro {

std::string describe(const Type& type) {
  constexpr size_t kBranchesShown = 8;
  std::string text(kind_name(type.kind));
  if (type.is_named()) text += " " + type.name;
  if (type.data.kind == DataType::Kind::decimal) {
    text += " (decimal with precision " + std::to_string(type.data.precision) + " and scale " +
            std::to_string(type.data.scale) + ")";
  } else if (!type.logical_type.empty()) {
    text.append(" (").append(type.logical_type).append(")");
  }
  if (type.kind != Kind::choice) return text;
  text += " [";
  for (size_t at = 0; at < type.children.size() && at <= kBranchesShown; ++at) {
    text.append(at == 0 ? "" : ", ").append(at == kBranchesShown ? "..." : type.children[at]->branch_name());
  }
  return text + "]";
}

std::string excerpt(std::string_view text) {
  constexpr size_t kSizeShown = 80;
  size_t size = std::min(text.size(), kSizeShown);
  while (size > 0 && size < text.size() && (text[size] & 0xc0) == 0x80) --size;  // within a character
  return JsonValue::of_string(text.substr(0, size)).dump() + (size < text.size() ? "..." : "");
}

bool Fault::set(std::string_view problem) {
  problem_ = problem;
  path_.clear();
  return false;
}

bool Fault::in_field(std::string_view name) {
  path_.emplace_back(".").append(name);
  return false;
}

bool Fault::in_element(uint64_t index) {
  path_.emplace_back("[").append(std::to_string(index)).append("]");
  return false;
}

bool Fault::in_any_element() {
  path_.emplace_back("[]");
  return false;
}

bool Fault::in_entry(std::string_view key) {
  path_.emplace_back("[").append(excerpt(key)).append("]");
  return false;
}

std::string Fault::text() const {
  constexpr size_t kPartsShown = 20;
  std::string path;
  for (size_t at = 0; at < path_.size() && at <= kPartsShown; ++at) {
    path += at == kPartsShown ? "..." : path_[path_.size() - 1 - at];
  }
  if (path.starts_with('.')) return "the field " + path.substr(1) + " " + problem_;
  return "the value" + path + " " + problem_;
}

}  // namespace ottla::avro
