// A parsed Avro schema: a graph of types, which is immutable after parsing.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/schema/data_type.h"
#include "core/coordinators/registry/schema_budget.h"
#include "core/foundation/json/json.h"

namespace ottla::avro {

// The primitive types come first.
enum class Kind : uint8_t {
  null,
  boolean,
  int32,
  int64,
  float32,
  float64,
  bytes,
  string,
  record,
  enumeration,
  fixed,
  array,
  map,
  choice,  // a union
};
inline constexpr std::array<std::string_view, 14> kKindNames = {"null",   "boolean", "int",    "long",   "float",
                                                                "double", "bytes",   "string", "record", "enum",
                                                                "fixed",  "array",   "map",    "union"};

constexpr std::string_view kind_name(Kind kind) { return kKindNames[static_cast<size_t>(kind)]; }

struct Type;

struct Field {
  std::string_view name;
  const Type* type = nullptr;
  const JsonValue* json = nullptr;
  const JsonValue* default_value = nullptr;  // it may not fit the type
  std::string_view order{};                  // empty if ascending
  std::vector<std::string_view> aliases{};
};

struct Type {
  Kind kind = Kind::null;
  // Only a fixed has a size, and only a record has fields.
  uint32_t size = 0;
  std::vector<Field> fields;
  std::vector<const Type*> children;  // an array's items, a map's values, or a union's branches
  std::vector<std::string_view> symbols;
  const std::string* default_symbol = nullptr;
  // Maps the name of each field, symbol or branch to its index.
  std::map<std::string_view, size_t> indexes;
  std::string name;                  // the full name, if it is a named type
  std::vector<std::string> aliases;  // full names
  const JsonValue* json = nullptr;   // its definition, for the doc and the properties
  std::string_view logical_type;     // empty unless it is known and valid
  DataType data;

  [[nodiscard]] bool is_named() const { return !name.empty(); }
  // What a union calls this type.
  [[nodiscard]] std::string_view branch_name() const { return is_named() ? std::string_view(name) : kind_name(kind); }
  [[nodiscard]] const size_t* index_of(std::string_view key) const {
    const auto found = indexes.find(key);
    return found == indexes.end() ? nullptr : &found->second;
  }
};

// All that one text defines. Its types point into its JSON, and into the documents that it refers to.
struct Document {
  JsonValue json;
  std::deque<JsonValue> numbers;  // defaults that the text gives in quotes
  std::deque<Type> types;
  const Type* root = nullptr;
  std::vector<const Type*> named_types;  // that no reference defines
  std::vector<std::shared_ptr<const Document>> references;
  std::set<std::string_view> referenced_names;  // the roots of the references, and of their references
  std::string flaw;                             // see Schema
};

constexpr std::string_view simple_name(std::string_view full_name) {
  return full_name.substr(full_name.rfind('.') + 1);
}
constexpr std::string_view namespace_of(std::string_view full_name) {
  const size_t dot = full_name.rfind('.');
  return full_name.substr(0, dot == std::string_view::npos ? 0 : dot);
}

// For messages: "long (timestamp-millis)", "record shop.Order".
std::string describe(const Type& type);
// For messages: in quotes, and cut if it is long.
std::string excerpt(std::string_view text);

// What is wrong with a value, and where. A function that fails sets the problem, and its callers add the path. All
// of these return false, which the caller passes on.
class Fault {
 public:
  [[gnu::cold]] bool set(std::string_view problem);
  [[gnu::cold]] bool in_field(std::string_view name);
  [[gnu::cold]] bool in_element(uint64_t index);
  [[gnu::cold]] bool in_any_element();
  [[gnu::cold]] bool in_entry(std::string_view key);

  [[nodiscard]] size_t depth() const { return path_.size(); }
  // "the field items[2].price is cut off"
  [[nodiscard]] std::string text() const;

 private:
  std::string problem_;
  std::vector<std::string> path_;  // from the inside out
};

}  // namespace ottla::avro
