#include "core/coordinators/registry/schema_budget.h"

namespace ottla {
namespace {

constexpr size_t kFilledBytesPerStep = 16;

}  // namespace

std::string SchemaBudget::excess() const {
  if (exceeded_ == Limit::job_work) return "more work than a job may do";
  return "more than the " + std::to_string(size_max_) + " bytes that ottla.memory.budget.bytes allows a job";
}

bool SchemaBudget::keep(size_t size) {
  kept_size_ += size;
  return has_room(0) && spend(size / kFilledBytesPerStep);
}

bool SchemaBudget::borrow(size_t size) {
  borrowed_size_ += size;
  return has_room(0) && spend(size / kFilledBytesPerStep);
}

bool SchemaBudget::has_room(size_t size) {
  return kept_size_ + borrowed_size_ + size <= size_max_ ? !exceeded_ : exceed(Limit::job_memory);
}

void SchemaBudget::reset_memory(size_t kept_size) {
  kept_size_ = kept_size;
  borrowed_size_ = 0;
}

Result<JsonValue, std::string> SchemaBudget::read_json(std::string_view text, JsonOptions options) {
  constexpr size_t kValueSize = 2 * sizeof(JsonValue::Member) + kAllocationOverhead;  // a vector may be half empty
  const size_t texts_size = 4 * text.size();  // the tokenizer has two buffers for a string
  if (!has_room(texts_size) || !spend_at_once(text.size() / 4) || !spend(8 + text.size() / 2)) return Failure(excess());
  const size_t fitting = (size_max_ - kept_size_ - borrowed_size_ - texts_size) / kValueSize;
  if (fitting >= options.value_count_max) return parse_json(text, options);
  options.value_count_max = fitting;
  auto json = parse_json(text, options);
  if (!json.ok() && json.error().starts_with("has too many values")) exceed(Limit::job_memory);
  return json;
}

size_t heap_size(const std::string& text) { return owned_size(text); }

size_t heap_size(const JsonValue& json) {
  size_t size = heap_size(json.text()) + heap_size(json.elements()) + heap_size(json.members());
  for (const JsonValue::Member& member : json.members()) size += heap_size(member.name) + heap_size(member.value);
  return size;
}

}  // namespace ottla
