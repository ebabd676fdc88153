// JSON Schema, drafts 4 to 2020-12, as a Codec. A payload is JSON text.
#include <mutex>

#include "cluster/schema/formats.h"
#include "cluster/schema/json_schema/compatibility.h"
#include "cluster/schema/json_schema/typed.h"
#include "cluster/schema/json_schema/validator.h"
#include "core/foundation/base/sha2.h"

namespace ottla::json_schema {

namespace {

class JsonCodec final : public Codec {
 public:
  JsonCodec(std::unique_ptr<const Graph> graph, std::string meaning)
      : graph_(std::move(graph)), meaning_(std::move(meaning)) {
    for (const auto& [text, regex] : graph_->regexes) {
      if (why_not_validating_.empty()) why_not_validating_ = regex.why_not_running();
    }
  }

  [[nodiscard]] const std::shared_ptr<const Document>& document() const { return graph_->document; }

  [[nodiscard]] SchemaType type() const override { return SchemaType::json; }
  [[nodiscard]] std::string canonical_text() const override { return document()->json.dump(); }
  [[nodiscard]] std::string normalized_text() const override {
    JsonValue json = document()->json;
    sort_members(json);
    return json.dump();
  }
  [[nodiscard]] std::string meaning() const override { return meaning_; }
  [[nodiscard]] std::vector<std::string> incompatibilities(const Schema& writer, SchemaBudget& budget) const override {
    OTTLA_ASSERT(writer.type() == SchemaType::json);
    return compare(root(), static_cast<const JsonCodec&>(writer).root(), budget);
  }
  [[nodiscard]] std::string_view record_name(BytesView) const override {
    return root().title.empty() ? root().target->title : root().title;
  }
  [[nodiscard]] Result<void, std::string> validate(BytesView payload, SchemaBudget& budget) const override {
    if (!why_not_validating_.empty()) return Failure(why_not_validating_);
    return check(payload, &budget);
  }
  [[nodiscard]] std::string why_not_validating() const override { return why_not_validating_; }

  [[nodiscard]] Result<const DataType*, std::string> data_type(std::string_view) const override {
    // A broker never asks.
    const std::lock_guard lock(types_mutex_);
    if (types_ == nullptr) {
      OTTLA_TRY(types_, make_types(*graph_));
    }
    return types_->root;
  }
  [[nodiscard]] Result<std::unique_ptr<Decoder>, std::string> decoder(const Codec&,
                                                                      std::string_view message) const override {
    OTTLA_TRY(const DataType* type, data_type(message));
    return make_decoder(static_cast<const Type&>(*type));
  }
  // The value is the payload. So dates are strings, and a choice is never {"NAME": value}. Patterns that cannot be
  // run are skipped: some versions of Pydantic give one to every Decimal.
  Result<void, std::string> encode(const JsonValue& value, std::string_view, BytesBuffer& out) const override {
    const std::string text = value.dump();
    OTTLA_TRY_DONE(check(BytesView::of(text)));
    out.append(BytesView::of(text));
    return {};
  }

 private:
  [[nodiscard]] const Node& root() const { return graph_->nodes.front(); }
  [[nodiscard]] Result<void, std::string> check(BytesView payload, SchemaBudget* budget = nullptr) const {
    OTTLA_TRY(const JsonValue value, parse_payload(payload, budget));
    Steps steps = Steps::for_payload(payload.size(), budget);
    Validator validator(steps);
    validator.skip_patterns_that_cannot_run();
    if (validator.judge(root(), value) == Validator::Verdict::valid) return {};
    if (budget != nullptr && steps.are_used_up()) budget->note_costly_payload();
    return Failure(validator.problem());
  }

  std::unique_ptr<const Graph> graph_;
  std::string meaning_;
  std::string why_not_validating_;
  mutable std::mutex types_mutex_;
  mutable std::unique_ptr<const Types> types_;
};

}  // namespace

Result<CodecPtr, std::string> parse(std::string_view text, std::span<const ResolvedReference> references,
                                    SchemaBudget& budget) {
  auto json = budget.read_json(text);
  if (!json.ok()) return Failure("the schema is not valid JSON: " + json.error());
  auto document = std::make_shared<Document>();
  document->json = std::move(*json);
  budget.keep(heap_size(document->json));
  std::map<std::string_view, std::string> meanings;
  for (const ResolvedReference& reference : references) {
    document->references.emplace_back(reference.name, static_cast<const JsonCodec&>(*reference.schema).document());
    budget.keep(2 * sizeof(document->references[0]) + heap_size(reference.name));
    meanings.emplace(reference.name, reference.schema->meaning());
  }
  // A digest keeps the meaning short, however often references repeat each other.
  std::string meaning = value_key(document->json);
  for (const auto& [name, its_meaning] : meanings) meaning += value_key(JsonValue::of_string(name)) + its_meaning;
  OTTLA_TRY(auto graph, compile(std::move(document), budget));
  const Digest digest = sha2(Sha2::sha256, BytesView::of(meaning));
  return CodecPtr(std::make_shared<JsonCodec>(std::move(graph), std::string(digest.view().text())));
}

}  // namespace ottla::json_schema
