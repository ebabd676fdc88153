#include "core/coordinators/registry/analysis.h"

#include <algorithm>
#include <utility>

#include "core/coordinators/registry/subject.h"
#include "core/foundation/base/sha2.h"
#include "core/foundation/model/limits/registry.h"
#include "core/foundation/model/quoted.h"

namespace ottla::registry {
namespace {

ParsePtr failed_parse(const SchemaContentPtr& content, std::string error) {
  return std::make_shared<Parse>(Parse{.content = content, .error = std::move(error)});
}

std::string references_too_deep() {
  return "its references are nested too deeply or form a cycle; expects at most " +
         std::to_string(limits::kSchemaReferenceDepthMax) + " levels";
}

}  // namespace

size_t Finding::run(Workspace& workspace, SchemaBudget& budget) {
  texts.clear();
  const ParsedPtr own = workspace.get(*schema);
  const ParsedPtr other = writer == nullptr ? own : workspace.get(*writer);
  if (budget.exceeded()) return 0;
  if (own->schema == nullptr) return heap_size(schema->error.emplace(own->error));
  if (other->schema == nullptr) return heap_size(writer->error.emplace(other->error));
  const Schema& parsed = *own->schema;
  switch (question) {
    case Question::validity: schema->flaw = parsed.flaw(); break;
    case Question::canonical_text: texts.push_back(parsed.canonical_text()); break;
    case Question::normalized_text: texts.push_back(parsed.normalized_text()); break;
    case Question::serialized_text:
      if (auto text = parsed.serialized_text()) texts.push_back(std::move(*text));
      break;
    case Question::meaning:  // a call may keep thousands
      texts.emplace_back(sha2(Sha2::sha256, BytesView::of(parsed.meaning())).view().text());
      break;
    case Question::incompatibilities:
      texts = parsed.incompatibilities(*other->schema, budget);
      texts.resize(std::min(texts.size(), limits::kRegistryMessagesMax));
  }
  return heap_size(texts);
}

void Analysis::begin(State& state) {
  state_ = &state;
  visited_.clear();
  visits_before_.reset();
  is_cut_short_ = false;
  asked_.clear();
  total_size_ = inline_size_ = 0;
}

ParsePtr Analysis::parse(const Version& version) {
  return resolve(version.content, version.serial, context_of(version.subject), 0);
}

ParsePtr Analysis::parse_new(const SchemaContent& content, std::string_view context) {
  OTTLA_ASSERT(visited_.empty());
  if (new_content_ == nullptr || *new_content_ != content)
    new_content_ = std::make_shared<const SchemaContent>(content);
  ParsePtr parse = resolve(new_content_, 0, context, 0);
  if (visited_.size() <= limits::kSchemaReferencesMax + 1 && total_size_ <= limits::kSchemaWithReferencesSizeMax) {
    ask(Question::validity, parse);
    return parse;
  }
  visited_.clear();
  return failed_parse(new_content_, "its references are too many or too large; expects at most " +
                                        std::to_string(limits::kSchemaReferencesMax) + " schemas with " +
                                        std::to_string(limits::kSchemaWithReferencesSizeMax) + " bytes in all");
}

ParsePtr Analysis::resolve(const SchemaContentPtr& content, uint64_t serial, std::string_view context, size_t depth) {
  if (depth > limits::kSchemaReferenceDepthMax) return failed_parse(content, references_too_deep());
  const auto [visited, is_first] = visited_.try_emplace(serial);
  if (is_first) visited->second = link(content, serial, context, depth);
  return visited->second != nullptr ? visited->second : failed_parse(content, references_too_deep());
}

ParsePtr Analysis::link(const SchemaContentPtr& content, uint64_t serial, std::string_view context, size_t depth) {
  total_size_ += content->size();
  Parse linked{.content = content, .serial = serial, .weight = content->text.size()};
  for (const Reference& reference : content->references) {
    if (!may_visit()) return failed_parse(content, "it has too many references");
    const VersionPtr version = state_->find(qualify(reference.subject, context), reference.version);
    if (version == nullptr || version->content->type != content->type) {
      return failed_parse(content, "the reference " + quoted(reference.name) + " names version " +
                                       std::to_string(reference.version) + " of " + quoted(reference.subject) +
                                       "; expects a registered schema of the type " +
                                       std::string(schema_type_name(content->type)));
    }
    const ParsePtr inner = resolve(version->content, version->serial, context_of(version->subject), depth + 1);
    if (inner->error) return failed_parse(content, *inner->error);
    linked.references.push_back(inner);
    linked.depth = std::max(linked.depth, inner->depth + 1);
    linked.weight = std::min(linked.weight + inner->weight, limits::kSchemaWithReferencesSizeMax);
  }
  if (linked.depth > limits::kSchemaReferenceDepthMax) return failed_parse(content, references_too_deep());

  ParsePtr& kept = parses_[serial];
  if (kept == nullptr || kept->content != content || kept->references != linked.references) {
    kept = std::make_shared<Parse>(std::move(linked));
  }
  kept->cached = state_->environment().cache.find(content);
  return kept;
}

FindingPtr Analysis::ask(Question question, const ParsePtr& schema, const ParsePtr& writer) {
  const auto make = [&](bool is_done) { return std::make_shared<Finding>(Finding{question, schema, writer, is_done}); };
  // Each step makes a failed parse anew, so a finding about it would never be found again.
  if (schema->error || (writer != nullptr && writer->error)) return make(true);
  FindingPtr& finding =
      findings_[{question, schema->serial, writer == nullptr ? std::nullopt : std::optional(writer->serial)}];
  if (finding == nullptr || finding->schema != schema || finding->writer != writer) finding = make(false);
  if (!finding->is_done) asked_.push_back(finding);
  return finding;
}

Analysis::Progress Analysis::finish() {
  if (asked_.empty()) return Progress::done;
  Environment& environment = state_->environment();
  if (budget_ == nullptr) budget_ = std::make_shared<SchemaBudget>(environment.job_size_max);
  if (budget_->exceeded()) return Progress::over_budget;
  size_t weight = 0;
  for (const FindingPtr& finding : asked_) {
    weight += finding->schema->weight + (finding->writer == nullptr ? 0 : finding->writer->weight);
  }
  const size_t inline_size_max = environment.parser.is_quick_for_short_texts() ? limits::kRegistryInlineWorkSizeMax : 0;
  if (inline_size_ + weight > inline_size_max) return Progress::needs_work;
  inline_size_ += weight;
  environment.cache.add(take_work()(nullptr));
  return budget_->exceeded() ? Progress::over_budget : Progress::done;
}

Work Analysis::take_work() {
  return [parser = &state_->environment().parser, budget = budget_,
          findings = std::exchange(asked_, {})](const std::atomic<bool>* is_cancelled) {
    budget->watch(is_cancelled);
    Workspace workspace(*parser, *budget);
    for (const FindingPtr& finding : findings) {
      if (finding->is_done) continue;
      finding->is_done =
          workspace.run(*finding->schema, finding->writer.get(), [&] { return finding->run(workspace, *budget); });
      if (!finding->is_done) return ParsedList();
    }
    return workspace.list();
  };
}

bool Analysis::may_visit() {
  if (!visits_before_) visits_before_ = state_->visit_count();
  is_cut_short_ = static_cast<size_t>(state_->visit_count() - *visits_before_) > limits::kRegistryVisitsMax;
  return !is_cut_short_;
}

size_t Analysis::memory_size() const {
  size_t size = new_content_ == nullptr ? 0 : new_content_->memory_size();
  const auto size_of = [](const Parse& parse) {
    return 2 * kMapEntrySize + sizeof parse + heap_size(parse.references) + (parse.error ? parse.error->size() : 0);
  };
  for (const auto& entry : parses_) size += size_of(*entry.second);
  for (const auto& entry : visited_) size += entry.second->error ? size_of(*entry.second) : 0;
  for (const auto& entry : findings_) size += 2 * kMapEntrySize + sizeof(Finding) + heap_size(entry.second->texts);
  return size;
}

}  // namespace ottla::registry
