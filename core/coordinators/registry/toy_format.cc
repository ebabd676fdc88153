#include "core/coordinators/registry/toy_format.h"

#include <algorithm>
#include <map>

#include "core/foundation/model/limits/schema_budget.h"
#include "core/foundation/model/quoted.h"

namespace ottla {
namespace {

using ToyFields = std::map<std::string, bool>;  // whether each is required

std::vector<std::string> split_toy_list(std::string_view text) {
  std::vector<std::string> items(1);
  for (const char c : text) {
    if (c == ',') {
      items.emplace_back();
    } else if (c != ' ') {
      items.back() += c;
    }
  }
  return items;
}

std::string join_toy_list(const std::vector<std::string>& items) {
  std::string text;
  for (const std::string& item : items) text += (text.empty() ? "" : ",") + item;
  return text;
}

class ToySchema final : public Schema {
 public:
  ToySchema(SchemaType type, std::vector<std::string> items, ToyFields fields)
      : type_(type), items_(std::move(items)), fields_(std::move(fields)) {}

  [[nodiscard]] SchemaType type() const override { return type_; }
  [[nodiscard]] std::string canonical_text() const override { return join_toy_list(items_); }
  [[nodiscard]] std::string normalized_text() const override {
    std::vector<std::string> sorted = items_;
    std::ranges::sort(sorted);
    return join_toy_list(sorted);
  }
  [[nodiscard]] std::string meaning() const override {
    std::string text;
    for (const auto& [name, is_required] : fields_) text += name + (is_required ? "," : "?,");
    return text;
  }
  [[nodiscard]] std::optional<std::string> serialized_text() const override {
    return type_ == SchemaType::protobuf ? std::optional(" " + canonical_text()) : std::nullopt;
  }
  [[nodiscard]] std::string flaw() const override { return fields_.contains("flaw") ? "it has a flaw" : ""; }
  [[nodiscard]] std::vector<std::string> incompatibilities(const Schema& writer, SchemaBudget& budget) const override {
    budget.spend(step_count());
    std::vector<std::string> messages;
    for (const auto& [name, is_required] : fields_) {
      if (!is_required || static_cast<const ToySchema&>(writer).fields_.contains(name)) continue;
      messages.push_back("the writer lacks the field " + quoted(name) + "; give it a '?'");
    }
    return messages;
  }
  [[nodiscard]] std::string_view record_name(BytesView) const override {
    return std::string_view(items_[0]).substr(0, items_[0].find('?'));
  }
  [[nodiscard]] Result<void, std::string> validate(BytesView payload, SchemaBudget& budget) const override {
    if (!budget.spend(step_count())) return Failure(budget.excess());
    std::vector<std::string> names = split_toy_list(payload.text());
    std::ranges::sort(names);
    for (const std::string& name : names) {
      if (!fields_.contains(name)) return Failure("the field " + quoted(name) + " is unknown");
    }
    for (const auto& [name, is_required] : fields_) {
      if (is_required && !std::ranges::binary_search(names, name)) return Failure(quoted(name) + " is missing");
    }
    return {};
  }
  [[nodiscard]] const ToyFields& fields() const { return fields_; }

 private:
  [[nodiscard]] size_t step_count() const { return fields_.contains("slow") ? limits::kSchemaStepsMax / 10 : 1; }

  SchemaType type_;
  std::vector<std::string> items_;
  ToyFields fields_;
};

class ToyParser final : public SchemaParser {
 public:
  [[nodiscard]] bool is_quick_for_short_texts() const override { return true; }
  constexpr ~ToyParser() override {}  // NOLINT(modernize-use-equals-default): GCC 12 cannot evaluate a defaulted one
  [[nodiscard]] Result<SchemaPtr, std::string> parse(SchemaType type, std::string_view text,
                                                     std::span<const ResolvedReference> references,
                                                     SchemaBudget& budget) const override {
    const auto is_name_character = [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
    };
    std::vector<std::string> items = split_toy_list(text);
    ToyFields fields;
    for (const std::string& item : items) {
      const bool is_required = !item.ends_with('?');
      const std::string name = item.substr(0, item.size() - (is_required ? 0 : 1));
      if (name.empty() || !std::ranges::all_of(name, is_name_character) || !fields.emplace(name, is_required).second) {
        return Failure(quoted(item) + " is no new field; expects a list such as a,b,c?");
      }
    }
    for (const ResolvedReference& reference : references) {
      const ToyFields& more = static_cast<const ToySchema&>(*reference.schema).fields();
      fields.insert(more.begin(), more.end());
    }
    budget.keep(sizeof(ToySchema) + heap_size(items));
    for (const auto& field : fields) budget.keep(kMapEntrySize + heap_size(field.first));
    return SchemaPtr(std::make_shared<ToySchema>(type, std::move(items), std::move(fields)));
  }
};

}  // namespace

const SchemaParser& toy_parser() {
  static constexpr ToyParser kParser;
  return kParser;
}

}  // namespace ottla
