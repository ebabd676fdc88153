#include "core/registry/analysis.h"

#include <algorithm>
#include <utility>

#include "core/base/sha2.h"
#include "core/model/quoted.h"
#include "core/registry/subject.h"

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

void Finding::run() {
  is_done = true;
  if (schema->error || (writer != nullptr && writer->error)) return;
  const Schema& parsed = *schema->schema;
  switch (question) {
    case Question::canonical_text: texts.push_back(parsed.canonical_text()); break;
    case Question::normalized_text: texts.push_back(parsed.normalized_text()); break;
    case Question::serialized_text:
      if (auto text = parsed.serialized_text()) texts.push_back(std::move(*text));
      break;
    case Question::meaning:  // a call may keep thousands
      texts.emplace_back(sha2(Sha2::sha256, BytesView::of(parsed.meaning())).view().text());
      break;
    case Question::incompatibilities:
      texts = parsed.incompatibilities(*writer->schema);
      texts.resize(std::min(texts.size(), limits::kRegistryMessagesMax));
  }
}

void Analysis::begin(State& state) {
  state_ = &state;
  visited_.clear();
  linked_.clear();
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
    return parse;
  }
  linked_.clear();
  visited_.clear();
  return failed_parse(new_content_, "it refers to too much; expects at most " +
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

  const auto fits = [&](const ParsePtr& known) {
    return known != nullptr && known->content == content && known->references == linked.references;
  };
  ParsePtr& kept = parses_[serial];
  if (!fits(kept)) kept = state_->parsed_schemas().find(serial);
  if (!fits(kept)) kept = std::make_shared<Parse>(std::move(linked));
  linked_.push_back(kept);
  return kept;
}

FindingPtr Analysis::ask(Question question, const ParsePtr& schema, const ParsePtr& writer) {
  const auto make = [&](bool is_done) { return std::make_shared<Finding>(Finding{question, schema, writer, is_done}); };
  // Each step makes a failed parse anew, so a finding about it would never be found again.
  if (schema->error || (writer != nullptr && writer->error)) return make(true);
  total_size_ += schema->content->text.size() + (writer == nullptr ? 0 : writer->content->text.size());
  FindingPtr& finding =
      findings_[{question, schema->serial, writer == nullptr ? std::nullopt : std::optional(writer->serial)}];
  if (finding == nullptr || finding->schema != schema || finding->writer != writer) finding = make(false);
  if (!finding->is_done) asked_.push_back(finding);
  return finding;
}

Analysis::Progress Analysis::finish() {
  if (total_size_ > limits::kRegistryWorkSizeMax) return Progress::too_large;
  size_t weight = 0;
  for (const ParsePtr& parse : linked_) weight += parse->is_done() ? 0 : parse->weight;
  for (const FindingPtr& finding : asked_) {
    weight += finding->schema->weight + (finding->writer == nullptr ? 0 : finding->writer->weight);
  }
  const size_t inline_size_max = state_->parser().is_quick_for_short_texts() ? limits::kRegistryInlineWorkSizeMax : 0;
  if (inline_size_ + weight > inline_size_max) return Progress::needs_work;
  inline_size_ += weight;
  const std::vector<ParsePtr> linked = linked_;
  take_work()();
  for (const ParsePtr& parse : linked) {
    if (parse->schema != nullptr && parse->content != new_content_) state_->parsed_schemas().add(parse);
  }
  return Progress::done;
}

std::function<void()> Analysis::take_work() {
  return [parser = &state_->parser(), parses = std::exchange(linked_, {}), findings = std::exchange(asked_, {})] {
    for (const ParsePtr& parse : parses) {
      if (!parse->is_done()) parse->run(*parser);
    }
    for (const FindingPtr& finding : findings) {
      if (!finding->is_done) finding->run();
    }
  };
}

std::function<std::vector<Result<SchemaPtr, std::string>>()> prepare_parsing(State& state, const Versions& versions) {
  Analysis analysis;
  analysis.begin(state);
  std::vector<ParsePtr> parses;
  for (const VersionPtr& version : versions) parses.push_back(analysis.parse(*version));
  return [work = analysis.take_work(), parses] {
    work();
    std::vector<Result<SchemaPtr, std::string>> results;
    for (const ParsePtr& parse : parses) {
      parse->error ? results.emplace_back(Failure(*parse->error)) : results.emplace_back(parse->schema);
    }
    return results;
  };
}

}  // namespace ottla::registry
