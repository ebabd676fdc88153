// The parsing and comparing of schemas for one call. The call decides from the beginning in each step, and asks for the
// same things again. An answer is found by the identity of its inputs, so a changed state leads to new work.
//
//   const ParsePtr parse = analysis.parse(version);
//   const FindingPtr text = analysis.ask(Question::canonical_text, parse);
//   if (analysis.finish() != Progress::done) return ...;   // the step ends with take_work()
//   use(parse->error, text->texts);
#pragma once

#include <functional>
#include <tuple>

#include "core/registry/state.h"

namespace ottla::registry {

enum class Question : uint8_t { canonical_text, normalized_text, serialized_text, meaning, incompatibilities };

struct Finding {
  Question question;
  ParsePtr schema;
  ParsePtr writer;  // only for incompatibilities
  bool is_done = false;
  // One text, or any number of messages. Empty if a schema is invalid, or has no such text.
  std::vector<std::string> texts{};

  void run();
};
using FindingPtr = std::shared_ptr<Finding>;

class Analysis {
 public:
  // Begins a step. The state is used until the step ends.
  void begin(State& state);

  ParsePtr parse(const Version& version);
  // For a schema that is not stored. It must be the first of its step, because what the step has seen until then counts
  // towards the limits on references.
  ParsePtr parse_new(const SchemaContent& content, std::string_view context);
  FindingPtr ask(Question question, const ParsePtr& schema, const ParsePtr& writer = nullptr);

  enum class Progress : uint8_t { done, needs_work, too_large };
  // Does what was asked for, if it is little.
  Progress finish();
  // It touches neither the state nor this object.
  std::function<void()> take_work();
  // The size of the texts that finish() has worked on in this step.
  [[nodiscard]] size_t inline_size() const { return inline_size_; }

 private:
  ParsePtr resolve(const SchemaContentPtr& content, uint64_t serial, std::string_view context, size_t depth);
  ParsePtr link(const SchemaContentPtr& content, uint64_t serial, std::string_view context, size_t depth);

  SchemaContentPtr new_content_;
  // An entry may come from another state, whose serials mean other contents. So each is checked before it is used.
  ParsesBySerial parses_;
  std::map<std::tuple<Question, uint64_t, std::optional<uint64_t>>, FindingPtr> findings_;

  // --- Of this step
  State* state_ = nullptr;
  ParsesBySerial visited_;        // null while its references are resolved
  std::vector<ParsePtr> linked_;  // each is after its references. The cache gets them when they are done
  std::vector<FindingPtr> asked_;
  size_t total_size_ = 0;
  size_t inline_size_ = 0;
};

// Returns a function that parses these versions with their references. It needs the state no more, and may run once on
// any thread. Its results are in the order of the versions.
std::function<std::vector<Result<SchemaPtr, std::string>>()> prepare_parsing(State& state, const Versions& versions);

}  // namespace ottla::registry
