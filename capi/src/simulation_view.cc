#include "capi/src/simulation_view.h"

#include "cluster/clients/admin/fields.h"
#include "core/foundation/http/message.h"
#include "core/sim/lab/recording/script.h"
#include "core/sim/lab/recording/simulate.h"

namespace ottla::capi {

std::string simulate(const JsonValue& arguments, const std::function<bool()>& must_stop) {
  auto recording = sim::simulate(arguments.dump(), must_stop);
  if (!recording.ok()) throw admin::Error(recording.error().code, recording.error().text);
  return std::move(recording).value();
}

std::string simulation_page(const sim::Lab& lab) {
  const sim::Script script = sim::Script::of(lab);
  std::string page =
      "/simulation?seed=" + std::to_string(script.options.seed) + "&nodes=" + std::to_string(script.options.node_count);
  for (const auto& [name, value] : script.options.settings) page += "&set=" + percent_encode(name + "=" + value);
  for (const sim::Script::TimedStep& step : script.steps) page += "&step=" + percent_encode(step.text());
  return page + "&end=" + sim::Step::text_of(script.end);
}

}  // namespace ottla::capi
