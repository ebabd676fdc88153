// Parses and compares schemas for one call of the REST API. A call runs in steps, with a job between two steps. Each
// step starts from the beginning, and asks the same questions about schemas, such as "are these two compatible?".
// Answers are cached by the identity of their schemas, so only a changed schema needs a new job.
//
//   const ParsePtr parse = analysis.parse(version);
//   const FindingPtr text = analysis.ask(Question::canonical_text, parse);
//   if (analysis.finish() != Progress::done) return ...;   // the step ends with take_work()
//   use(parse->error, text->texts);
#pragma once

#include <functional>
#include <map>
#include <tuple>

#include "core/coordinators/registry/state.h"

namespace ottla::registry {

enum class Question : uint8_t {
  validity,
  canonical_text,
  normalized_text,
  serialized_text,
  meaning,
  incompatibilities
};

struct Finding {
  Question question;
  ParsePtr schema;
  // The writer schema is set only for a compatibility check.
  ParsePtr writer;
  bool is_done = false;
  // The result is one form of the schema's text, or any number of incompatibility messages. It is empty if a schema is
  // invalid, or has no text of the requested form.
  std::vector<std::string> texts{};

  // Computes `texts` for this finding, and returns the memory size of the result.
  size_t run(Workspace& workspace, SchemaBudget& budget);
};
using FindingPtr = std::shared_ptr<Finding>;

class Analysis {
 public:
  // Begins a step of the call. `state` must stay valid until the step ends.
  void begin(State& state);

  // Resolves the references of a stored schema version. The schema's text is parsed only when ask() needs it.
  ParsePtr parse(const Version& version);
  // Like parse(), for a schema that is not stored. It must be the first schema of its step, because all schemas that
  // the step has seen count towards the limits on references.
  ParsePtr parse_new(const SchemaContent& content, std::string_view context);
  FindingPtr ask(Question question, const ParsePtr& schema, const ParsePtr& writer = nullptr);

  enum class Progress : uint8_t { done, needs_work, over_budget };
  // Computes the results that ask() has requested, if that takes little work. Otherwise it returns needs_work.
  Progress finish();
  // Returns a function with which a job computes the results that ask() has requested. The function touches neither the
  // registry's state nor this object.
  Work take_work();
  // All parses and comparisons of a REST call share one budget of time and memory. Neither budget() nor memory_size()
  // may be called while the call's job runs.
  [[nodiscard]] const SchemaBudget& budget() const { return *budget_; }
  [[nodiscard]] size_t memory_size() const;
  // Returns false once this step of the REST call has looked at too many schema versions. The step's results are then
  // meaningless, and is_cut_short() is true.
  bool may_visit();
  [[nodiscard]] bool is_cut_short() const { return is_cut_short_; }
  // Returns the total size of the schema texts that finish() has processed in this step.
  [[nodiscard]] size_t inline_size() const { return inline_size_; }

 private:
  using ParsesBySerial = std::map<uint64_t, ParsePtr>;

  ParsePtr resolve(const SchemaContentPtr& content, uint64_t serial, std::string_view context, size_t depth);
  ParsePtr link(const SchemaContentPtr& content, uint64_t serial, std::string_view context, size_t depth);

  // The budget for parses and comparisons is created when it is first needed.
  std::shared_ptr<SchemaBudget> budget_;
  SchemaContentPtr new_content_;
  // A cached parse may come from another registry state, in which its serial number stands for another schema. So each
  // one is checked before it is used.
  ParsesBySerial parses_;
  std::map<std::tuple<Question, uint64_t, std::optional<uint64_t>>, FindingPtr> findings_;

  // --- The current step
  State* state_ = nullptr;
  // A schema's entry is null while its references are being resolved.
  ParsesBySerial visited_;
  // Holds State::visit_count() as of the first may_visit(). Only later visits count towards the step's limit on
  // versions.
  std::optional<int64_t> visits_before_;
  bool is_cut_short_ = false;
  std::vector<FindingPtr> asked_;
  size_t total_size_ = 0;
  size_t inline_size_ = 0;
};

}  // namespace ottla::registry
