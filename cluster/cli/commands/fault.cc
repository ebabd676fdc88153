// ottla fault: causes and heals the faults of an `ottla node --dev`. Its commands and their options come from the table
// of cluster/server/faults/operations.h.
//
//   ottla fault inject Produce --error NOT_LEADER_OR_FOLLOWER --times 2
//   ottla fault slow-disk 2 300ms
//   ottla fault heal
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <algorithm>
#include <cctype>
#include <cmath>
#include <cstdio>
#include <memory>

#include "cluster/cli/admin/fault_requests.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/text.h"
#include "cluster/server/faults/operations.h"

namespace ottla::cli {
namespace {

using faults::Parameter;

struct FaultCommandOptions : ConnectionOptions {
  std::string console;
  JsonValue arguments = JsonValue::object();
};

// "clientId" is "client-id", "slow_disk" is "slow-disk", and "delayMs" is "delay".
std::string dashed_name(std::string_view name) {
  if (name.ends_with("Ms")) name.remove_suffix(2);
  std::string dashed;
  for (const char letter : name) {
    if (letter == '_' || std::isupper(static_cast<unsigned char>(letter)) != 0) dashed += '-';
    if (letter != '_') dashed += letter;
  }
  return lower_case(dashed);
}

std::string capital_name(std::string_view name) {
  std::string capitals = dashed_name(name);
  for (char& letter : capitals) letter = static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
  return capitals;
}

// --- Arguments

JsonValue read_fault_duration(const std::string& option, std::string_view word) {
  constexpr std::pair<std::string_view, double> kUnits[] = {
      {"ms", 1}, {"s", 1e3}, {"m", 6e4}, {"h", 36e5}, {"d", 864e5}};
  for (const auto& [unit, unit_ms] : kUnits) {
    if (!word.ends_with(unit)) continue;
    const double ms = parse_double(word.substr(0, word.size() - unit.size())).value_or(-1) * unit_ms;
    if (ms >= 0 && ms < 1e18) return JsonValue::of_integer(std::llround(ms));
  }
  throw CLI::ValidationError(option, "expects a duration such as 300ms, 1.5s, 10m, 2h or 8d, not " + std::string(word));
}

JsonValue read_fault_value(Parameter::Kind kind, const std::string& option, const std::string& word) {
  if (kind == Parameter::text || kind == Parameter::texts) return JsonValue::of_string(word);
  if (kind == Parameter::duration) return read_fault_duration(option, word);
  const auto number = parse_json(word);
  if (!number.ok() || !number->is_number()) throw CLI::ValidationError(option, "expects a number, not " + word);
  return *number;
}

void add_fault_option(CLI::App& command, const Parameter& parameter, JsonValue& arguments) {
  const std::string dashed = dashed_name(parameter.name);
  const auto take = [&arguments, &parameter](JsonValue value) { arguments.add(parameter.name, std::move(value)); };
  if (parameter.kind == Parameter::flag) {
    const auto take_flag = [take](int64_t count) { take(JsonValue::of_boolean(count > 0)); };
    command.add_flag_function("--" + dashed, take_flag, parameter.help);
    return;
  }
  const std::string name = parameter.use == Parameter::option ? "--" + dashed : capital_name(parameter.name);
  const bool is_list = parameter.kind == Parameter::texts || parameter.kind == Parameter::numbers;
  const auto take_words = [=, kind = parameter.kind](const CLI::results_t& words) {
    JsonValue list = JsonValue::array();
    for (const std::string& word : words) list.elements().push_back(read_fault_value(kind, name, word));
    take(is_list ? list : list.elements().front());
    return true;
  };
  CLI::Option* option = command.add_option(name, CLI::callback_t(take_words), parameter.help);
  if (is_list) option->expected(1, -1)->allow_extra_args();
  option->required(parameter.use == Parameter::required);
  if (parameter.use == Parameter::option) option->type_name(capital_name(parameter.name));
  if (parameter.kind == Parameter::duration) option->type_name("DURATION");
}

// --- Results

// Empty for an object, which only --json shows. Clients choose some of the texts, so control characters are replaced.
std::string fault_cell(std::string_view name, const JsonValue* value) {
  if (value == nullptr) return "";
  if (value->is_boolean()) return value->is_true() ? "yes" : "no";
  if (value->is_number() && name == "timeMs") return admin::time_of_day_text(value->integer().value_or(0));
  if (value->is_number() && name.ends_with("Ms")) return value->text() + " ms";
  std::string text = value->text();
  for (const JsonValue& element : value->elements()) text += (text.empty() ? "" : ", ") + fault_cell(name, &element);
  std::ranges::replace_if(text, [](unsigned char letter) { return std::iscntrl(letter) != 0; }, '?');
  return text;
}

// It leaves out the columns that would be empty.
void print_fault_table(const std::vector<JsonValue>& rows) {
  std::vector<std::string> names;
  std::vector<std::string> header;
  for (const JsonValue::Member& column : rows.front().members()) {
    const auto is_empty = [&](const JsonValue& row) { return fault_cell(column.name, row.find(column.name)).empty(); };
    if (!std::ranges::all_of(rows, is_empty)) header.push_back(capital_name(names.emplace_back(column.name)));
  }
  TextTable table(header);
  for (const JsonValue& row : rows) {
    std::vector<std::string> cells;
    for (const std::string& name : names) {
      if (cells.emplace_back(fault_cell(name, row.find(name))).empty()) cells.back() = "-";
    }
    table.add(std::move(cells));
  }
  table.print();
}

void print_changed_fault(const JsonValue& fault, bool has_ended) {
  const auto cell = [&](std::string_view name) { return fault_cell(name, fault.find(name)); };
  std::string state = "Fault " + cell("id");
  if (has_ended) state += " has ended";
  if (has_ended && cell("hits") == "0") state += ", and never matched";
  std::printf("%s: %s\n", has_ended || cell("active") == "yes" ? state.c_str() : "Done", cell("description").c_str());
}

// Returns whether there was anything to print.
bool print_fault_result(const faults::Operation& operation, const JsonValue& result) {
  const std::string_view name = operation.name;
  if (name == "report") return std::printf("%s", result.find("text")->text().c_str()) > 0;
  const std::vector<JsonValue> rows = result.is_array() ? result.elements() : std::vector(1, result);
  if (rows.empty()) return false;
  const bool are_faults = rows.front().find("description") != nullptr;
  if (are_faults && operation.changes) {
    for (const JsonValue& fault : rows) print_changed_fault(fault, name == "heal" || name == "remove");
    return true;
  }
  if (are_faults || result.is_array()) {
    print_fault_table(rows);
    return true;
  }
  bool has_printed = false;
  for (const JsonValue::Member& member : result.members()) {
    const std::string cell = fault_cell(member.name, &member.value);
    if (!cell.empty()) std::printf("%s: %s\n", dashed_name(member.name).c_str(), cell.c_str());
    has_printed |= !cell.empty() || print_fault_result(operation, member.value);
  }
  return has_printed;
}

void run_fault_command(const FaultCommandOptions& options, const faults::Operation& operation) {
  const JsonValue result = request_fault(options, options.console, operation.name, options.arguments);
  if (!options.json) {
    if (!print_fault_result(operation, result)) std::puts(operation.changes ? "Done." : "There are none.");
    return;
  }
  if (!result.is_array()) std::puts(result.dump().c_str());
  for (const JsonValue& element : result.elements()) std::puts(element.dump().c_str());
}

}  // namespace

void add_fault_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand(
      "fault", "Injects and heals faults in an `ottla node --dev` cluster, to test its clients.");
  const auto options = std::make_shared<FaultCommandOptions>();
  add_cluster_options(*command, *options);
  command
      ->add_option("--console", options->console,
                   "The console of a cluster that is embedded, or runs on another machine or as another user.")
      ->type_name("URL");
  command->require_subcommand(1);
  for (const faults::Subject& subject : faults::all_subjects()) {
    for (const faults::Operation& operation : subject.operations) {
      CLI::App* sub = command->add_subcommand(dashed_name(operation.name), operation.help)->fallthrough();
      for (const Parameter& parameter : operation.parameters) add_fault_option(*sub, parameter, options->arguments);
      sub->callback([options, &operation] { run_fault_command(*options, operation); });
    }
  }
}

}  // namespace ottla::cli
