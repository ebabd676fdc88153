// The parsing and comparing of schemas for one call. The call decides from the beginning in each step, and asks for the
// same things again. An answer is found by the identity of its inputs, so a changed state leads to new work.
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
  ParsePtr writer;  // only for incompatibilities
  bool is_done = false;
  // One text, or any number of messages. Empty if a schema is invalid, or has no such text.
  std::vector<std::string> texts{};

  // Returns the size of what it has found.
  size_t run(Workspace& workspace, SchemaBudget& budget);
};
using FindingPtr = std::shared_ptr<Finding>;

class Analysis {
 public:
  // Begins a step. The state is used until the step ends.
  void begin(State& state);

  // The version is parsed only for a question about it.
  ParsePtr parse(const Version& version);
  // For a schema that is not stored. It must be the first of its step, because what the step has seen until then counts
  // towards the limits on references.
  ParsePtr parse_new(const SchemaContent& content, std::string_view context);
  FindingPtr ask(Question question, const ParsePtr& schema, const ParsePtr& writer = nullptr);

  enum class Progress : uint8_t { done, needs_work, over_budget };
  // Does what was asked for, if it is little.
  Progress finish();
  // It touches neither the state nor this object.
  Work take_work();
  // All work of the call shares it. Neither this nor memory_size() may be called while work runs.
  [[nodiscard]] const SchemaBudget& budget() const { return *budget_; }
  [[nodiscard]] size_t memory_size() const;
  // False once the step has visited too many versions. Its results mean nothing then, and is_cut_short() is true.
  bool may_visit();
  [[nodiscard]] bool is_cut_short() const { return is_cut_short_; }
  // The size of the texts that finish() has worked on in this step.
  [[nodiscard]] size_t inline_size() const { return inline_size_; }

 private:
  using ParsesBySerial = std::map<uint64_t, ParsePtr>;

  ParsePtr resolve(const SchemaContentPtr& content, uint64_t serial, std::string_view context, size_t depth);
  ParsePtr link(const SchemaContentPtr& content, uint64_t serial, std::string_view context, size_t depth);

  std::shared_ptr<SchemaBudget> budget_;  // null before the first work
  SchemaContentPtr new_content_;
  // An entry may come from another state, whose serials mean other contents. So each is checked before it is used.
  ParsesBySerial parses_;
  std::map<std::tuple<Question, uint64_t, std::optional<uint64_t>>, FindingPtr> findings_;

  // --- Of this step
  State* state_ = nullptr;
  ParsesBySerial visited_;                // null while its references are resolved
  std::optional<int64_t> visits_before_;  // from the first reference on
  bool is_cut_short_ = false;
  std::vector<FindingPtr> asked_;
  size_t total_size_ = 0;
  size_t inline_size_ = 0;
};

}  // namespace ottla::registry
