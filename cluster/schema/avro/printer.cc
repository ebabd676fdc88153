#include "cluster/schema/avro/printer.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "core/foundation/model/limits/json.h"
#include "core/foundation/model/limits/registry.h"

namespace ottla::avro {

namespace {

// Members that are no properties.
constexpr std::string_view kTypeMembers[] = {"type",  "name",   "namespace", "doc",     "fields",
                                             "items", "values", "size",      "symbols", "aliases"};
constexpr std::string_view kFieldMembers[] = {"name", "type", "doc", "default", "order", "aliases"};

class Printer {
 public:
  enum class Style : uint8_t { canonical, normalized, flat, shape };  // flat and shape never nest named types

  explicit Printer(Style style, std::set<std::string_view> known = {}) : style_(style), known_(std::move(known)) {}

  std::string out;
  bool is_too_deep = false;
  std::vector<const Type*> left_out;  // named types whose definition a flat style has not written

  void type(const Type& type, std::string_view space) {
    if (style_ == Style::canonical && out.size() > limits::kSchemaSizeMax) return;
    if (!type.is_named()) return definition(type, space);
    const bool is_new = known_.insert(type.name).second;
    if (style_ < Style::flat && is_new) return definition(type, space);
    // Java leaves the dot out, and the name then stands for the other type.
    const bool is_hidden =
        !space.empty() && namespace_of(type.name).empty() && known_.contains(std::string(space) + "." + type.name);
    if (style_ < Style::flat) return is_hidden ? string("." + type.name) : name(type.name, space);
    if (is_new) left_out.push_back(&type);
    string(type.name);
  }

  void definition(const Type& type, std::string_view space) {
    if (type.kind == Kind::choice) {
      if (!open('[')) return;
      for (const Type* branch : type.children) this->type(*branch, space);
      return close(']');
    }
    std::vector<const JsonValue::Member*> members = properties(*type.json, kTypeMembers);
    if (type.kind <= Kind::string && members.empty()) return string(kind_name(type.kind));
    if (!open('{')) return;
    const bool is_error = style_ == Style::canonical && type.json->find("type")->text() == "error";
    key("type").string(is_error ? "error" : kind_name(type.kind));
    if (type.is_named()) named_members(type, space);
    if (!type.children.empty()) key(type.kind == Kind::array ? "items" : "values").type(*type.children[0], space);
    if (type.kind == Kind::enumeration)
      std::erase_if(members, [](const auto* each) { return each->name == "default"; });
    if (style_ != Style::canonical && !type.logical_type.empty()) put_logical_type_first(type, members);
    for (const JsonValue::Member* member : members) key(member->name).value(member->value);
    aliases({type.aliases.begin(), type.aliases.end()}, namespace_of(type.name));
    close('}');
  }

 private:
  void separate() {
    if (!out.empty() && out.back() != '[' && out.back() != '{' && out.back() != ':') out += ',';
  }
  bool open(char bracket) {
    is_too_deep |= depth_ == limits::kJsonDepthMax;
    if (depth_ == limits::kJsonDepthMax) return false;
    ++depth_;
    separate();
    out += bracket;
    return true;
  }
  void close(char bracket) {
    --depth_;
    out += bracket;
  }
  void literal(std::string_view text) {
    separate();
    out += text;
  }
  // Unlike JsonWriter, Java has capitals in its escapes.
  void string(std::string_view text) {
    constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
    literal("\"");
    for (const char c : text) {
      if (static_cast<uint8_t>(c) >= ' ' && c != '"' && c != '\\') {
        out += c;
      } else if (const size_t at = kEscaped.find(c); at != std::string_view::npos) {
        out.append("\\").push_back("\"\\bfnrt"[at]);
      } else {
        out.append(c < 16 ? "\\u000" : "\\u001").push_back("0123456789ABCDEF"[c & 15]);
      }
    }
    out += '"';
  }
  Printer& key(std::string_view name) {
    string(name);
    out += ':';
    return *this;
  }
  void name(std::string_view full_name, std::string_view space) {
    const bool is_keyword = std::ranges::count(kKindNames, simple_name(full_name)) > 0;
    string(namespace_of(full_name) == space && !is_keyword ? simple_name(full_name) : full_name);
  }

  [[nodiscard]] std::vector<const JsonValue::Member*> properties(const JsonValue& object,
                                                                 std::span<const std::string_view> except) const {
    std::vector<const JsonValue::Member*> members;
    for (const JsonValue::Member& member : object.members()) {
      if (std::ranges::count(except, member.name) == 0) members.push_back(&member);
    }
    if (style_ != Style::canonical) std::ranges::sort(members, {}, &JsonValue::Member::name);
    return members;
  }

  static void put_logical_type_first(const Type& type, std::vector<const JsonValue::Member*>& members) {
    const bool is_decimal = type.data.kind == DataType::Kind::decimal;
    std::stable_partition(members.begin(), members.end(), [&](const JsonValue::Member* member) {
      return member->name == "logicalType" || (is_decimal && member->name == "precision") ||
             (is_decimal && member->name == "scale" && type.data.scale != 0);
    });
  }

  // With the type of a default, 1 and 1.0 become the same double.
  void value(const JsonValue& json, const Type* type = nullptr) {
    if (type != nullptr && type->kind == Kind::choice) type = type->children.empty() ? nullptr : type->children[0];
    const Type* inner = type != nullptr && !type->children.empty() ? type->children[0] : nullptr;
    if (json.is_array()) {
      if (!open('[')) return;
      for (const JsonValue& element : json.elements()) value(element, inner);
      close(']');
    } else if (json.is_object()) {
      if (!open('{')) return;
      for (const JsonValue::Member* member : properties(json, {})) {
        const size_t* index = type != nullptr && type->kind == Kind::record ? type->index_of(member->name) : nullptr;
        key(member->name).value(member->value, index == nullptr ? inner : type->fields[*index].type);
      }
      close('}');
    } else if (json.is_string()) {
      string(json.text());
    } else if (json.is_number()) {
      const bool is_real = type != nullptr && (type->kind == Kind::float32 || type->kind == Kind::float64);
      const bool is_integer = json.text().find_first_of(".eE") == std::string::npos;
      const bool is_small = std::abs(*json.real()) < 0x1p53;  // a larger integer may be for a later branch
      literal(is_integer && !(is_real && is_small) ? json.text() : double_text(*json.real()));
    } else {
      literal(json.is_null() ? std::string_view("null") : json.text());
    }
  }

  void doc(const JsonValue& object, bool keeps_empty) {
    const JsonValue* text = object.find("doc");
    if (text == nullptr || !text->is_string() || style_ == Style::shape) return;
    if (keeps_empty || !text->text().empty()) key("doc").string(text->text());
  }

  // Without a namespace, they are written as they are.
  void aliases(std::vector<std::string_view> names, std::string_view space) {
    if (names.empty() || style_ == Style::shape) return;
    if (style_ != Style::canonical) std::ranges::sort(names);
    if (!key("aliases").open('[')) return;
    std::set<std::string_view> written;
    for (const std::string_view alias : names) {
      // Java drops the dot of ".Old", so that it may look like another alias.
      const bool is_near = namespace_of(alias) == space || namespace_of(alias).empty();
      if (space.empty() || style_ >= Style::flat) {
        string(alias);
      } else if (!is_near || written.insert(simple_name(alias)).second) {
        name(alias, space);
      }
    }
    close(']');
  }

  void named_members(const Type& type, std::string_view space) {
    key("name").string(simple_name(type.name));
    if (namespace_of(type.name) != space) key("namespace").string(namespace_of(type.name));
    doc(*type.json, style_ == Style::canonical);
    if (type.kind == Kind::fixed) return key("size").literal(std::to_string(type.size));
    if (!key(type.kind == Kind::record ? "fields" : "symbols").open('[')) return;
    for (const Field& each : type.fields) field(each, namespace_of(type.name));
    for (const std::string_view symbol : type.symbols) string(symbol);
    close(']');
    if (type.default_symbol != nullptr) key("default").string(*type.default_symbol);
  }

  void field(const Field& field, std::string_view space) {
    if (!open('{')) return;
    key("name").string(field.name);
    key("type").type(*field.type, space);
    doc(*field.json, true);
    if (field.default_value != nullptr) {
      key("default").value(*field.default_value, style_ == Style::canonical ? nullptr : field.type);
    }
    if (!field.order.empty()) key("order").string(field.order);
    aliases(field.aliases, "");
    for (const JsonValue::Member* member : properties(*field.json, kFieldMembers))
      key(member->name).value(member->value);
    close('}');
  }

  Style style_;
  std::set<std::string_view> known_;
  size_t depth_ = 0;
};

}  // namespace

Result<std::string, std::string> print_canonical(const Document& document) {
  Printer printer(Printer::Style::canonical, document.referenced_names);
  printer.type(*document.root, "");
  if (!printer.is_too_deep && printer.out.size() <= limits::kSchemaSizeMax) return std::move(printer.out);
  return Failure("the schema is too large when each type is defined at its first use; expects at most " +
                 std::to_string(limits::kSchemaSizeMax) + " bytes and " + std::to_string(limits::kJsonDepthMax) +
                 " levels");
}

std::string print_normalized(const Document& document) {
  Printer printer(Printer::Style::normalized, document.referenced_names);
  printer.type(*document.root, "");
  return std::move(printer.out);
}

std::string print_meaning(const Document& document) {
  Printer printer(Printer::Style::flat);
  printer.type(*document.root, "");
  for (size_t at = 0; at < printer.left_out.size(); ++at) printer.definition(*printer.left_out[at], "");
  return std::move(printer.out);
}

std::string shape_text(const Type& type) {
  Printer printer(Printer::Style::shape);
  printer.definition(type, "");
  return std::move(printer.out);
}

std::string double_text(double value) {
  char buffer[40];
  const auto print = [&](auto... format) {
    return std::string(buffer, std::to_chars(buffer, std::end(buffer), value, format...).ptr);
  };
  const bool is_plain = value == 0 || (std::abs(value) >= 1e-3 && std::abs(value) < 1e7);
  const std::chars_format format = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
  std::string text = print(format);
  if (text.find('.') == std::string::npos) text = print(format, 1);
  if (is_plain) return text;
  const size_t e = text.find('e');
  return text.substr(0, e) + (text[e + 1] == '-' ? "E-" : "E") + text.substr(text.find_first_not_of('0', e + 2));
}

}  // namespace ottla::avro
