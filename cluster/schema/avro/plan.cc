#include "cluster/schema/avro/plan.h"

#include <algorithm>

#include "cluster/schema/error_type.h"
#include "core/foundation/model/limits/schema_formats.h"

namespace ottla::avro {

namespace {

using Action = Step::Action;

bool is_promotion(Kind reader, Kind writer) {
  if (writer >= Kind::int32 && reader <= Kind::float64) return writer < reader;
  return (writer == Kind::string && reader == Kind::bytes) || (writer == Kind::bytes && reader == Kind::string);
}

// Works through the pairs of types in the order of their discovery, without recursion.
class Planner {
 public:
  explicit Planner(Plan& plan) : plan_(plan) {}

  bool run(const Type& reader, const Type& writer, SchemaBudget* budget) {
    step_for(reader, writer, nullptr);
    for (size_t at = 0; at < plan_.steps.size() && !is_exhausted(); ++at) {
      const size_t before = work_;
      resolve(plan_.steps[at]);
      if (budget != nullptr && !budget->borrow((work_ - before) * sizeof(Step::Part))) return false;
    }
    return !is_exhausted();
  }

 private:
  static constexpr size_t kWorkPerStep = 16;  // for its memory

  [[nodiscard]] bool is_exhausted() const { return work_ > limits::kAvroStepsMax; }

  const Step* step_for(const Type& reader, const Type& writer, const Step* parent, std::string_view field = {}) {
    const Step*& step = steps_[{&reader, &writer}];
    if (step != nullptr) return step;
    work_ += kWorkPerStep;
    return step =
               &plan_.steps.emplace_back(Step{.reader = &reader, .writer = &writer, .parent = parent, .field = field});
  }

  void report(const Step& step, std::string_view type, const std::string& problem, std::string_view field = {}) {
    work_ += problem.size() / 8;
    if (plan_.incompatibilities.size() == limits::kAvroIncompatibilitiesMax || step.reader == step.writer) return;
    Fault fault;
    fault.set(problem);
    if (!field.empty()) fault.in_field(field);
    for (const Step* at = &step; at->parent != nullptr; at = at->parent, ++work_) {
      if (!at->field.empty()) fault.in_field(at->field);
      if (at->parent->action == Action::collection) fault.in_any_element();
    }
    plan_.incompatibilities.push_back(with_error_type(fault.text(), type));
  }

  void fail(Step& step, std::string_view type, std::string problem) {
    report(step, type, problem);
    step.action = Action::fail;
    step.problem = std::move(problem);
  }

  static std::string difference(const Step& step) {
    return "is written as " + describe(*step.writer) + " and read as " + describe(*step.reader);
  }

  bool is_named_alike(const Type& reader, const Type& writer) {
    work_ += reader.aliases.size();
    return simple_name(reader.name) == simple_name(writer.name) || std::ranges::count(reader.aliases, writer.name) > 0;
  }

  void resolve(Step& step) {
    const Type& reader = *step.reader;
    const Type& writer = *step.writer;
    work_ += writer.indexes.size();
    if (writer.kind == Kind::choice) {
      step.action = Action::writer_branch;
      for (const Type* branch : writer.children) step.parts.push_back({step_for(reader, *branch, &step)});
    } else if (reader.kind == Kind::choice) {
      resolve_branch(step);
    } else if (reader.kind != writer.kind && !is_promotion(reader.kind, writer.kind)) {
      fail(step, "TYPE_MISMATCH",
           difference(step) + "; keep the type, or make the reader's type a union with " +
               std::string(writer.branch_name()));
    } else if (reader.is_named() && !is_named_alike(reader, writer)) {
      fail(step, "NAME_MISMATCH",
           difference(step) + "; keep the name, or give the reader's type the alias " + writer.name);
    } else if (reader.size != writer.size) {
      fail(step, "FIXED_SIZE_MISMATCH",
           "is written with " + std::to_string(writer.size) + " bytes and read with " + std::to_string(reader.size) +
               "; keep the size of the fixed " + reader.name);
    } else if (reader.kind == Kind::record) {
      resolve_fields(step);
    } else if (reader.kind == Kind::enumeration) {
      resolve_symbols(step);
    } else if (!reader.children.empty()) {
      step.action = Action::collection;
      step.parts.push_back({step_for(*reader.children[0], *writer.children[0], &step)});
    } else {
      step.action = scalar_action(reader, writer);
      resolve_logical_types(step);
      work_ += step.problem.size() / 8;
    }
  }

  static Action scalar_action(const Type& reader, const Type& writer) {
    if (reader.data.kind == DataType::Kind::decimal) return Action::decimal;
    if (reader.kind == Kind::string) return Action::text;
    if (reader.data.kind == DataType::Kind::uuid) return Action::fixed_uuid;
    switch (writer.kind) {
      case Kind::null: return Action::null;
      case Kind::boolean: return Action::boolean;
      case Kind::int32: return reader.kind > Kind::int64 ? Action::integer_as_real : Action::int32;
      case Kind::int64: return reader.kind > Kind::int64 ? Action::integer_as_real : Action::int64;
      case Kind::float32: return Action::float32;
      case Kind::float64: return Action::float64;
      default: return Action::bytes;
    }
  }

  // Logical types do not count for compatibility, as in Java. But a value must keep its meaning: the decoder converts
  // another unit or scale where that is exact, and refuses all else.
  static void resolve_logical_types(Step& step) {
    if (step.reader->logical_type.empty() || step.writer->logical_type.empty()) return;
    const DataType& reader = step.reader->data;
    const DataType& writer = step.writer->data;
    if (reader.kind != writer.kind || reader.is_local != writer.is_local) {
      step.action = Action::fail;
      step.problem = difference(step) + ", which changes what it means; read it with the writer's logical type";
    } else if (reader.kind != DataType::Kind::decimal && reader.scale != writer.scale) {
      step.action = Action::time_in_other_unit;
    }
  }

  // A branch of the writer's exact type wins over one that matches by another name or by a promotion, wherever it is in
  // the union.
  void resolve_branch(Step& step) {
    const std::vector<const Type*>& branches = step.reader->children;
    const Type& writer = *step.writer;
    const size_t* same = step.reader->index_of(writer.branch_name());
    size_t index = same != nullptr && branches[*same]->kind == writer.kind ? *same : branches.size();
    for (size_t at = 0; at < branches.size() && index == branches.size() && !is_exhausted(); ++at, ++work_) {
      const Type& branch = *branches[at];
      const bool is_alike = branch.kind == writer.kind && branch.size == writer.size && is_named_alike(branch, writer);
      if (is_alike || is_promotion(branch.kind, writer.kind)) index = at;
    }
    if (index == branches.size()) {
      return fail(
          step, "MISSING_UNION_BRANCH",
          difference(step) + "; add the branch " + std::string(writer.branch_name()) + " to the reader's union");
    }
    step.action = Action::reader_branch;
    step.parts.push_back({step_for(*branches[index], writer, &step), index});
  }

  void resolve_symbols(Step& step) {
    const Type& reader = *step.reader;
    step.action = Action::enumeration;
    const size_t* fallback = reader.default_symbol == nullptr ? nullptr : reader.index_of(*reader.default_symbol);
    for (const std::string_view symbol : step.writer->symbols) {
      const size_t* index = reader.index_of(symbol);
      if (index == nullptr) index = fallback;
      step.parts.push_back(index == nullptr ? Step::Part{} : Step::Part{&step, *index});
      if (index == nullptr) report(step, "MISSING_ENUM_SYMBOLS", missing_symbol_problem(reader, symbol));
    }
  }

  void resolve_fields(Step& step) {
    const Type& reader = *step.reader;
    const Type& writer = *step.writer;
    step.action = Action::record;
    step.parts.resize(writer.fields.size());
    for (size_t index = 0; index < reader.fields.size(); ++index) {
      const Field& field = reader.fields[index];
      work_ += 1 + field.aliases.size();
      const size_t* source = writer.index_of(field.name);
      for (const std::string_view alias : field.aliases) {
        const size_t* other = writer.index_of(alias);
        if (other == nullptr || other == source) continue;
        if (source != nullptr) {
          report(step, "",
                 "matches the writer's fields " + std::string(writer.fields[*source].name) + " and " +
                     std::string(alias) + "; remove the alias " + std::string(alias),
                 field.name);
        } else if (reader.index_of(alias) == nullptr && step.parts[*other].step == nullptr) {
          source = other;
        }
      }
      if (source != nullptr) {
        step.parts[*source] = {step_for(*field.type, *writer.fields[*source].type, &step, field.name), index};
      } else if (field.default_value != nullptr) {
        step.defaults.push_back({step_for(*field.type, *field.type, &step, field.name), index});
      } else {
        report(step, "READER_FIELD_MISSING_DEFAULT_VALUE", std::string(kMissingFieldProblem), field.name);
        step.defaults.push_back({nullptr, index});
      }
    }
  }

  Plan& plan_;
  std::map<std::pair<const Type*, const Type*>, const Step*> steps_;  // only for lookups
  size_t work_ = 0;
};

}  // namespace

std::string missing_symbol_problem(const Type& reader, std::string_view symbol) {
  return "is written with the symbol " + std::string(symbol) + ", which the reader's " + describe(reader) +
         " lacks; add the symbol, or give the enum a default";
}

Result<std::unique_ptr<Plan>, std::string> make_plan(const Type& reader, const Type& writer, SchemaBudget* budget) {
  auto plan = std::make_unique<Plan>();
  if (Planner(*plan).run(reader, writer, budget)) return plan;
  return Failure(std::string("the two schemas take too many steps to compare; expects fewer types, or fewer aliases"));
}

}  // namespace ottla::avro
