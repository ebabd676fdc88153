// The operations that list faults and end them.
#include <algorithm>

#include "cluster/server/faults/node_faults.h"
#include "cluster/server/node/local/under_replicated.h"
#include "core/foundation/base/printable.h"

namespace ottla::faults {
namespace {

FaultId after_of(const Arguments& given) { return given.number<FaultId>("after").value_or(0); }

std::string run_list(Context& context, const Arguments&) { return to_json(context.registry().active()); }

std::string run_history(Context& context, const Arguments& given) {
  return to_json(context.registry().history(after_of(given)));
}

std::string run_describe(Context& context, const Arguments& given) {
  const FaultId id = *given.number<FaultId>("id");
  if (const auto fault = context.registry().find(id)) return to_json(*fault);
  throw Error(ErrorCode::resource_not_found, "there is no fault " + std::to_string(id) + ", or it ended long ago");
}

std::string run_remove(Context& context, const Arguments& given) {
  const auto fault = context.registry().take(*given.number<FaultId>("id"));
  if (!fault) return run_describe(context, given);
  if (fault->undo) {
    fault->undo(context);
  } else {
    context.on_loop([&](LocalNodes& nodes) { restore_nodes(context, nodes); });
    await_ready(context);
  }
  return to_json(*fault);
}

// The oldest ends first, so chaos ends before the faults that it has made. It may add another until then.
std::vector<Fault> undo_all(Context& context, FaultId after) {
  std::vector<Fault> ended;
  for (auto left = context.registry().active(after); !left.empty(); left = context.registry().active(after)) {
    for (const Fault& listed : left) {
      const auto fault = context.registry().take(listed.id);
      if (fault && fault->undo) fault->undo(context);
      if (fault) ended.push_back(*fault);
    }
  }
  return ended;
}

// A node that starts contacts the others at once. One that was fenced returns only after its heartbeats and back-offs.
void kill_fenced_nodes(const Context& context, LocalNodes& nodes) {
  const ImagePtr newest = newest_image(nodes);
  for (size_t number = 1; number <= nodes.count(); ++number) {
    const BrokerImage* broker = newest->find_broker(context.id_of(number));
    if (broker != nullptr && broker->fenced) nodes.kill(number);
  }
}

std::string run_heal(Context& context, const Arguments& given) {
  const bool restarts_fenced = given.flag("restartFenced");
  const std::vector<Fault> ended = undo_all(context, after_of(given));
  const bool can_be_whole = context.on_loop([&](LocalNodes& nodes) {
    const bool are_unharmed = std::ranges::all_of(context.registry().active(), &Fault::affects_only_clients);
    if (are_unharmed && restarts_fenced) kill_fenced_nodes(context, nodes);
    restore_nodes(context, nodes);
    return are_unharmed;
  });
  await_ready(context);
  if (can_be_whole) context.wait(find_unhealed);
  return to_json(ended);
}

// For the kits of cluster/testkits, which print it when a test has failed.
std::string run_report(Context& context, const Arguments& given) {
  const int64_t since_ms = given.number<int64_t>("since").value_or(0);
  const auto line = [](int64_t ms, const std::string& what) {
    return "  " + admin::time_of_day_text(ms) + "  " + printable(what) + "\n";
  };
  std::string faults;
  for (const Fault& fault : context.registry().history()) {
    const std::string hits = fault.hits == nullptr ? "" : " (" + admin::count_text(fault.hits->load(), "hit") + ")";
    if (fault.is_active || fault.time.ms() >= since_ms) faults += line(fault.time.ms(), fault.description + hits);
  }
  std::string errors;
  const JsonValue recorded = context.call("client_errors");
  for (const JsonValue& error : recorded.find("errors")->elements()) {
    const auto of = [&](const char* name) { return error.find(name)->text(); };
    const int64_t ms = error.find("timeMs")->integer().value_or(0);
    if (ms < since_ms) continue;
    errors += line(ms, of("clientId") + " got " + of("error") + " for " + of("api") + " from node " + of("node") +
                           (of("count") == "1" ? "" : " (" + of("count") + " times)"));
  }
  const std::string text = (faults.empty() ? "" : "Ottla: faults\n" + faults) +
                           (errors.empty() ? "" : "Ottla: last errors given to clients\n" + errors);
  return to_json(Fields{{"text", text}, {"lastId", context.registry().last_id()}});
}

// The table itself, from which the kits' types are generated.
std::string run_operations(Context&, const Arguments&) {
  const auto parameter_fields = [](const Parameter& parameter) {
    constexpr const char* kKindNames[] = {"text", "texts", "number", "numbers", "real", "flag", "duration"};
    return Fields{{"name", parameter.name},
                  {"kind", kKindNames[parameter.kind]},
                  {"required", parameter.use == Parameter::required},
                  {"help", parameter.help}};
  };
  JsonArray operations;
  for (const Subject& subject : all_subjects()) {
    for (const Operation& operation : subject.operations) {
      operations.add(Fields{{"name", operation.name},
                            {"help", operation.help},
                            {"parameters", JsonArray(operation.parameters, parameter_fields)}});
    }
  }
  return to_json(operations);
}

}  // namespace

Subject healing() {
  const Parameter since{"since", Parameter::number,
                        "Only what is active, or happened after this time, in milliseconds since 1970."};
  const Parameter id{"id", Parameter::number, "The id of the fault.", Parameter::required};
  const Parameter after{"after", Parameter::number, "Only the faults with higher ids."};
  const Parameter restart{
      "restartFenced", Parameter::flag,
      "Restarts the nodes that the controller has fenced, which is faster than waiting for them to return."};
  return {{
      {"list", "Lists the faults that are active.", run_list, {}, false},
      {"history", "Lists the latest faults, including those that have ended.", run_history, {after}, false},
      {"describe", "Shows one fault with its hits.", run_describe, {id}, false},
      {"report", "Shows the faults, and the last errors that clients were given.", run_report, {since}, false},
      {"operations", "Lists these operations with their arguments.", run_operations, {}, false},
      {"remove", "Ends one fault.", run_remove, {id}},
      {"heal",
       "Ends all faults, and waits until all nodes are running and all replicas are in sync.",
       run_heal,
       {after, restart}},
  }};
}

}  // namespace ottla::faults
