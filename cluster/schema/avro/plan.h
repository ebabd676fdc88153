// Schema resolution, as Avro's specification defines it. A plan says how to read the values of a writer's type as those
// of a reader's type. The decoder runs it, and the check of compatibility lists its problems, so the two agree.
#pragma once

#include "cluster/schema/avro/types.h"

namespace ottla::avro {

struct Step {
  enum class Action : uint8_t {
    null,
    boolean,
    int32,
    int64,
    float32,
    float64,
    integer_as_real,
    time_in_other_unit,
    text,
    bytes,
    decimal,
    fixed_uuid,
    enumeration,
    record,
    collection,
    writer_branch,  // the payload says which part comes
    reader_branch,  // the value goes into the branch of the only part
    fail,
  };
  struct Part {
    const Step* step = nullptr;  // null: the reader lacks this field or symbol
    // The index of the reader's field, symbol or branch.
    size_t index = 0;
  };

  Action action = Action::fail;
  const Type* reader = nullptr;
  const Type* writer = nullptr;
  std::vector<Part> parts{};     // one for each field, symbol or branch of the writer; or one for the items
  std::vector<Part> defaults{};  // the fields that the writer lacks; a step reads the default, if there is one
  std::string problem{};         // why it fails
  // The first path that leads here, for messages.
  const Step* parent = nullptr;
  std::string_view field{};
};

struct Plan {
  std::deque<Step> steps;  // the first is the root
  // Why some values cannot be read, logical types aside. The list is cut if it is long.
  std::vector<std::string> incompatibilities;
};

// Problems of the parts that have no step.
inline constexpr std::string_view kMissingFieldProblem =
    "is not in the writer's schema, and has no default in the reader's; give it a default, or an alias with its former "
    "name";
std::string missing_symbol_problem(const Type& reader, std::string_view symbol);

// Both types outlive the plan. An error: it takes more than limits::kAvroStepsMax.
Result<std::unique_ptr<Plan>, std::string> make_plan(const Type& reader, const Type& writer,
                                                     SchemaBudget* budget = nullptr);

}  // namespace ottla::avro
