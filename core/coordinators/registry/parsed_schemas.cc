#include "core/coordinators/registry/parsed_schemas.h"

#include <utility>

#include "core/foundation/model/limits/registry.h"

namespace ottla::registry {

ParsedPtr ParsedSchemas::find(const SchemaContentPtr& content) const {
  const ParsedPtr* found = by_content_.find(content.get());
  return found != nullptr && (*found)->content.lock() == content ? *found : nullptr;
}

std::vector<ParsedPtr> ParsedSchemas::add(const ParsedList& used) {
  for (size_t at = used.size(); at > 0; --at) {
    const ParsedPtr& parsed = used[at - 1];
    const auto [place, is_new] = places_.try_emplace(parsed.get());
    if (is_new) {
      size_ += parsed->size;
    } else {
      entries_.erase(*place);
    }
    *place = entries_.insert(entries_.end(), parsed);
    if (!parsed->content.expired()) by_content_[parsed->key] = parsed;
  }
  std::vector<ParsedPtr> dropped;
  for (; size_ > size_max_; entries_.pop_front()) {
    const ParsedPtr& oldest = dropped.emplace_back(entries_.front());
    size_ -= oldest->size;
    places_.erase(oldest.get());
    const ParsedPtr* found = by_content_.find(oldest->key);
    if (found != nullptr && *found == oldest) by_content_.erase(oldest->key);
  }
  return dropped;
}

ParsedPtr Workspace::get(const Parse& parse) {
  if (!budget_.spend(1)) return nullptr;
  ParsedPtr& held = entries_[&parse].parsed;
  if (held != nullptr) return held;
  Parsed made{.content = parse.content, .key = parse.content.get(), .error = parse.error.value_or("")};
  std::vector<ResolvedReference> resolved;
  for (const ParsePtr& reference : parse.references) {
    const ParsedPtr& inner = made.references.emplace_back(get(*reference));
    if (inner == nullptr) return nullptr;
    if (inner->schema == nullptr && made.error.empty()) made.error = "a referenced schema is invalid: " + inner->error;
    resolved.push_back({parse.content->references[resolved.size()].name, inner->schema});
  }
  ParsedPtr parsed = parse.cached.lock();
  if (parsed == nullptr || parsed->references != made.references) {
    if (parse.error) made.content.reset();  // the error may be one of this state, so the cache must not find it
    budget_.reset_memory(size_ + results_size_);
    if (made.error.empty()) {
      const auto result = parser_.parse(parse.content->type, parse.content->text, resolved, budget_);
      if (result.ok()) {
        made.schema = *result;
        made.size = budget_.kept_size() - size_ - results_size_;
      } else {
        made.error = result.error();
      }
    }
    made.size +=
        sizeof made + sizeof(SchemaContent) + 3 * kMapEntrySize + heap_size(made.references) + heap_size(made.error);
    parsed = std::make_shared<const Parsed>(std::move(made));
  }
  budget_.reset_memory(size_ + results_size_ + parsed->size);
  if (!budget_.has_room(0)) return nullptr;
  size_ += parsed->size;
  order_.push_back(&parse);
  return held = parsed;
}

bool Workspace::run(const Parse& parse, const Parse* other, const std::function<size_t()>& task) {
  constexpr size_t kVisitedBytesPerStep = 128;
  ++task_;
  const size_t needed_size = mark_needed(&parse) + mark_needed(other);
  if (size_ - needed_size > limits::kSpareSchemasSizeMax) drop_spare();
  const bool has_spare = size_ > needed_size;
  const auto attempt = [&] {
    budget_.reset_memory(size_ + results_size_);
    const size_t result_size = task();
    if (budget_.has_room(result_size)) results_size_ += result_size;
  };
  attempt();
  if (has_spare && budget_.exceeded() == Limit::job_memory) {
    drop_spare();
    budget_.retry();
    attempt();
  }
  if (parse.content->type == SchemaType::json) return !budget_.exceeded();
  // The other formats pass over their references without counting, to print or to compare them.
  ++task_;
  return budget_.spend((mark_needed(&parse) + mark_needed(other)) / kVisitedBytesPerStep);
}

size_t Workspace::mark_needed(const Parse* parse) {
  if (parse == nullptr) return 0;
  Entry& entry = entries_[parse];
  if (std::exchange(entry.task, task_) == task_) return 0;
  budget_.spend(parse->references.size());
  size_t size = entry.parsed == nullptr ? 0 : entry.parsed->size;
  for (const ParsePtr& reference : parse->references) size += mark_needed(reference.get());
  return size;
}

void Workspace::drop_spare() {
  std::erase_if(order_, [&](const Parse* parse) {
    Entry& entry = entries_[parse];
    if (entry.task == task_) return false;
    size_ -= std::exchange(entry.parsed, nullptr)->size;
    return true;
  });
}

ParsedList Workspace::list() const {
  ParsedList all;
  for (const Parse* parse : order_) {
    // No other call could find a schema that is not stored.
    if (parse->serial != 0) all.push_back(entries_.find(parse)->parsed);
  }
  return all;
}

}  // namespace ottla::registry
