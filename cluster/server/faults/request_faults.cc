#include "cluster/server/faults/request_faults.h"

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/server/faults/requests/interceptor.h"
#include "cluster/server/faults/requests/layouts.h"
#include "cluster/server/node/registry_port.h"
#include "core/broker/api/served.h"
#include "core/coordinators/registry/registry.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/base/parse_integer.h"
#include "core/foundation/model/edit_distance.h"
#include "core/foundation/model/quoted.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::faults {
namespace {

using intercept::LoggedRequest;

// How long a connection is silent after a drop, unless the fault has a delay. Clients would wait for 30 s or more.
constexpr Duration kSilenceAfterDrop = Duration::from_s(1);

// The name that `inject` takes for the HTTP requests of the schema registry.
constexpr std::string_view kRegistryApi = "SchemaRegistry";

struct RegistryRule {
  intercept::RulePtr frequency;
  int32_t error;  // an HTTP status, or a code of the registry, which begins with its status
};

struct RequestState final : State {
  RequestState() { shared->is_exempt = is_exempt_client; }
  void configure(size_t, NodeOptions& options) override {
    options.make_interceptor = intercept::interceptor_factory(shared);
  }

  const std::shared_ptr<intercept::Interception> shared = std::make_shared<intercept::Interception>();
  std::vector<RegistryRule> registry_rules;  // the oldest first
};

intercept::Interception& interception(const Context& context) { return *context.state<RequestState>().shared; }

// --- Arguments

[[noreturn]] void refuse_arguments(const std::string& why) { throw Error(ErrorCode::invalid_argument, why); }

// Suggests the nearest name. One that contains the given text is preferred to one that needs more than two edits.
[[noreturn]] void refuse_name(const std::string& kind, const std::string& name,
                              const std::vector<std::string_view>& known) {
  const std::string given = lower_case(name);
  const auto rank = [&](std::string_view candidate) {
    const std::string lower = lower_case(candidate);
    const size_t edits = edit_distance(given, lower, 64);
    return std::pair(edits > 2 && lower.find(given) == lower.npos, edits);
  };
  refuse_arguments("there is no " + kind + " " + ottla::quoted(name) + "; did you mean " +
                   std::string(std::ranges::min(known, {}, rank)) + "?");
}

const wire::ApiInfo* read_api(const Arguments& given) {
  if (given.find("api") == nullptr) return nullptr;
  const std::string name = given.text("api");
  if (name == kRegistryApi) refuse_arguments("the request log does not record schema registry requests");
  std::vector<std::string_view> known{kRegistryApi};
  for (const SupportedApi& served : supported_apis()) {
    if (known.emplace_back(served.api().name) == name) return &served.api();
  }
  refuse_name("API", name, known);
}

ErrorCode read_error_code(const Arguments& given) {
  const JsonValue* value = given.find("error");
  if (value == nullptr) return ErrorCode::none;
  const ErrorInfo* named = value->is_number() ? nullptr : find_error(given.text("error"));
  std::vector<std::string_view> known;
  for (const ErrorInfo& info : errors()) {
    if (is_local(info.code) || info.code == ErrorCode::none) continue;
    if (&info == named || value->integer() == static_cast<int64_t>(info.code)) return info.code;
    known.push_back(info.name);
  }
  if (value->is_number() || named != nullptr)
    Arguments::refuse("error", "an error that a broker can send, not " + value->text());
  refuse_name("error", value->text(), known);
}

intercept::Filter read_request_filter(const Context& context, const Arguments& given) {
  using intercept::Entity;
  const auto text = [&](const char* name) {
    return given.find(name) != nullptr ? std::optional(given.text(name)) : std::nullopt;
  };
  intercept::Filter filter;
  if (const size_t node = context.node(given); node != 0) filter.node = context.id_of(node);
  filter.client_id = text("clientId");
  filter.group = text("group");
  filter.topic = text("topic");
  filter.partition = given.number<int32_t>("partition");
  if (filter.group == "" || filter.topic == "") refuse_arguments("the name of a topic or a group cannot be empty");
  const wire::ApiInfo* api = read_api(given);
  if (api == nullptr) return filter;
  filter.api_keys.push_back(api->key);
  for (const auto& [name, entity] :
       {std::pair("group", Entity::group), {"topic", Entity::topic}, {"partition", Entity::partition}}) {
    if (given.find(name) != nullptr && !intercept::can_name(*api, entity))
      refuse_arguments(std::string(api->name) + " requests cannot be matched by " + name +
                       "; match them by client id or node");
  }
  return filter;
}

// --- Faults

// A drop is a disconnect after a silence: responses have an order, so a connection cannot go on without one of them.
void read_rule_action(const Arguments& given, intercept::Rule& rule) {
  rule.error = read_error_code(given);
  rule.delay = Duration::from_ms(given.number<int32_t>("delayMs").value_or(0));
  rule.throttle = Duration::from_ms(given.number<int32_t>("throttleMs").value_or(0));
  rule.disconnects = given.flag("disconnect");
  rule.is_applied = given.flag("applied");
  if (given.find("drop") == nullptr) return;
  const std::string drop = given.text("drop");
  if (drop != "request" && drop != "response")
    Arguments::refuse("drop", R"("request" or "response", not )" + ottla::quoted(drop));
  if (rule.disconnects) refuse_arguments("a drop already ends with a disconnect; specify only one of the two");
  if (rule.is_applied && drop == "request")
    refuse_arguments("a dropped request cannot be applied; drop the response instead");
  rule.disconnects = true;
  rule.is_applied = drop == "response";
  if (given.find("delayMs") == nullptr) rule.delay = kSilenceAfterDrop;
}

void check_rule_action(const intercept::Rule& rule, const wire::ApiInfo* api) {
  const bool has_error = rule.error != ErrorCode::none;
  const bool has_throttle = rule.throttle > Duration();
  if (!has_error && !has_throttle && !rule.disconnects && rule.delay == Duration())
    refuse_arguments("expects an error, a delay, a throttle, a drop or a disconnect");
  if (rule.disconnects && (has_error || has_throttle))
    refuse_arguments("a drop or a disconnect leaves no response for an error or a throttle; inject two faults");
  if (has_error && api == nullptr) refuse_arguments("an error needs an API, such as Produce");
  if (has_throttle && api != nullptr && api->response().schema->find("throttleTimeMs") == nullptr)
    refuse_arguments(std::string(api->name) + " responses have no throttle time; use a delay");
}

// Returns the words for the description.
std::string read_rule_frequency(const Arguments& given, intercept::Rule& rule) {
  std::string words;
  if (given.find("times") != nullptr) {
    rule.hits_max = given.count("times", 1, 1, INT32_MAX);
    words = ", " + admin::count_text(rule.hits_max, "time");
  }
  rule.passes_left = given.count("after", 0, 0, INT32_MAX);
  if (rule.passes_left > 0) words += ", after " + admin::count_text(rule.passes_left, "request");
  const JsonValue* probability = given.find("probability");
  if (probability == nullptr && given.find("seed") != nullptr) refuse_arguments("a seed needs a probability");
  if (probability == nullptr) return words;
  rule.probability = probability->real().value_or(0);
  if (rule.probability <= 0 || rule.probability > 1)
    Arguments::refuse("probability", "a number above 0 and up to 1, not " + probability->dump());
  const int64_t seed = given.number<int64_t>("seed").value_or(monotonic_now().ns() % 1'000'000);
  rule.random = Prng(static_cast<uint64_t>(seed));
  return words + ", with probability " + probability->text() + " and seed " + std::to_string(seed);
}

std::string describe_rule_action(const intercept::Rule& rule) {
  const std::string delay = std::to_string(rule.delay.ms()) + " ms";
  std::string words;
  const auto add = [&](std::string_view word) { words.append(words.empty() ? "" : " and ").append(word); };
  if (rule.disconnects && rule.delay > Duration()) return rule.is_applied ? "dropped response" : "dropped request";
  if (rule.disconnects) add("disconnect");
  if (rule.error != ErrorCode::none) add(error_name(rule.error));
  if (rule.delay > Duration()) add("delay of " + delay);
  if (rule.throttle > Duration()) add("throttle of " + std::to_string(rule.throttle.ms()) + " ms");
  return rule.is_applied ? words + " (applied)" : words;
}

std::string describe_request_filter(const intercept::Filter& filter) {
  std::string words = filter.api_keys.empty() ? "all requests" : wire::find_api(filter.api_keys[0])->name;
  if (filter.node) words += ", node " + std::to_string(filter.node->value());
  if (filter.topic) words += ", topic " + ottla::quoted(*filter.topic);
  if (filter.partition) words += ", partition " + std::to_string(*filter.partition);
  if (filter.group) words += ", group " + ottla::quoted(*filter.group);
  if (filter.client_id) words += ", client " + ottla::quoted(*filter.client_id);
  return words;
}

int32_t read_registry_error(const Arguments& given) {
  for (const char* name :
       {"node", "topic", "partition", "group", "clientId", "delayMs", "throttleMs", "drop", "disconnect", "applied"}) {
    const JsonValue* value = given.find(name);
    if (value != nullptr && (!value->is_boolean() || value->is_true()))
      refuse_arguments(std::string(kRegistryApi) + " takes an error with times, after and probability, but not " +
                       name + "; stop_registry and pause_registry make it unreachable");
  }
  const std::string text = given.find("error") == nullptr ? "" : given.find("error")->text();
  const int32_t error = parse_integer<int32_t>(text).value_or(0);
  const int32_t status = error < 1000 ? error : error / 100;
  if (status < 400 || status > 599)
    Arguments::refuse("error", "an HTTP status from 400 to 599, or a registry error code such as 40401 or 50001");
  return error;
}

std::string inject_registry_error(Context& context, const Arguments& given) {
  const RegistryRule rule{std::make_shared<intercept::Rule>(), read_registry_error(given)};
  const std::string frequency = read_rule_frequency(given, *rule.frequency);
  std::vector<RegistryRule>* rules = &context.state<RequestState>().registry_rules;
  const auto undo = [rules, rule](Context& later) {
    later.on_loop([&](LocalNodes&) {
      std::erase_if(*rules, [&](const RegistryRule& other) { return other.frequency == rule.frequency; });
    });
  };
  const auto respond = [rules]() -> std::optional<HttpResponse> {
    for (const RegistryRule& each : *rules) {
      if (each.frequency->draw()) return registry::error_response(each.error, "This error was injected by a test.");
    }
    return std::nullopt;
  };
  return context.on_loop([&](LocalNodes& nodes) {
    const Fault fault = context.registry().add(
        {.description = "error " + std::to_string(rule.error) + " for " + std::string(kRegistryApi) + frequency,
         .undo = undo,
         .hits = Hits(rule.frequency, &rule.frequency->hits),
         .affects_only_clients = true});
    rules->push_back(rule);
    nodes.registry()->set_interceptor(respond);
    return to_json(fault);
  });
}

std::string run_inject(Context& context, const Arguments& given) {
  if (given.text("api", "") == kRegistryApi) return inject_registry_error(context, given);
  const auto rule = std::make_shared<intercept::Rule>();
  rule->filter = read_request_filter(context, given);
  read_rule_action(given, *rule);
  check_rule_action(*rule, read_api(given));
  const std::string frequency = read_rule_frequency(given, *rule);
  rule->description = describe_rule_action(*rule);
  const auto undo = [rule](Context& later) { later.on_loop([&](LocalNodes&) { request_rules(later).remove(rule); }); };
  return context.on_loop([&](LocalNodes&) {
    const Fault fault = context.registry().add(
        {.description = rule->description + " for " + describe_request_filter(rule->filter) + frequency,
         .undo = undo,
         .hits = Hits(rule, &rule->hits),
         .affects_only_clients = true});
    request_rules(context).add(rule);
    interception(context).log.set_enabled(true);
    return to_json(fault);
  });
}

// --- The log

std::string run_record_requests(Context& context, const Arguments& given) {
  const bool is_enabled = given.flag("enabled", true);
  context.on_loop([&](LocalNodes&) {
    interception(context).log.clear();
    interception(context).log.set_enabled(is_enabled);
  });
  return "{}";
}

template <class Entry>
Fields origin_fields(const Entry& entry) {
  return {{"timeMs", entry.time.ms()},
          {"node", entry.node},
          {"clientId", entry.client_id},
          {"api", wire::find_api(entry.api_key)->name}};
}

// Leaves out names that are empty or repeated.
template <class List, class NameOf>
JsonArray distinct_names(const List& list, NameOf name_of) {
  std::set<std::string_view> seen{""};
  return JsonArray(list, [&](const auto& element) {
    const std::string_view name = std::invoke(name_of, element);
    return admin::omit_if(!seen.insert(name).second, name);
  });
}

Fields request_fields(const LoggedRequest& entry) {
  constexpr const char* kOutcomes[] = {"pending", "answered", "unacknowledged", "request lost", "response lost"};
  const double duration_ms = static_cast<double>(entry.duration.us()) / 1000;
  return origin_fields(entry) +
         Fields{{"version", entry.version},
                {"groups", distinct_names(entry.targets, &LoggedRequest::Target::group)},
                {"topics", distinct_names(entry.targets, &LoggedRequest::Target::topic)},
                {"durationMs", admin::null_if(entry.outcome == intercept::Outcome::pending, duration_ms)},
                {"outcome", kOutcomes[static_cast<size_t>(entry.outcome)]},
                {"errors", distinct_names(entry.errors, error_name)},
                {"faults", distinct_names(entry.faults, std::identity())},
                {"request", entry.request.empty() ? Json() : Json::verbatim(entry.request)},
                {"response", entry.response.empty() ? Json() : Json::verbatim(entry.response)}};
}

std::string run_requests(Context& context, const Arguments& given) {
  const intercept::Filter filter = read_request_filter(context, given);
  const ErrorCode error = read_error_code(given);
  const bool takes_failed = given.flag("failed", true);
  const bool takes_others = !given.flag("failed", false);
  const size_t count_max = given.count("last", INT32_MAX, 1, INT32_MAX);
  const auto matches = [&](const LoggedRequest& entry) {
    return filter.matches_header(entry.api_key, entry.node, entry.client_id) &&
           (entry.has_failed() ? takes_failed : takes_others) &&
           (error == ErrorCode::none || std::ranges::count(entry.errors, error) > 0) &&
           std::ranges::any_of(entry.targets, [&](const auto& target) { return filter.matches_target(target); });
  };
  std::vector<LoggedRequest> found;  // the newest first
  const uint64_t dropped_count = context.on_loop([&](LocalNodes&) {
    const intercept::RequestLog& log = interception(context).log;
    if (!log.is_enabled())
      throw Error(ErrorCode::invalid_state,
                  "the request log is off; turn it on with record_requests or inject before the clients send");
    for (auto at = log.entries().rbegin(); at != log.entries().rend() && found.size() < count_max; ++at) {
      if (matches(*at)) found.push_back(*at);
    }
    return log.dropped_count();
  });
  JsonArray requests;
  for (; !found.empty(); found.pop_back()) requests.add(request_fields(found.back()));
  return to_json(Fields{{"requests", std::move(requests)}, {"dropped", dropped_count}});
}

std::string run_client_errors(Context& context, const Arguments& given) {
  const bool clears = given.flag("clear");
  JsonArray errors;
  context.on_loop([&](LocalNodes&) {
    intercept::ClientErrors& kept = interception(context).errors;
    for (const auto& entry : kept.entries())
      errors.add(origin_fields(entry) + Fields{{"error", error_name(entry.error)}, {"count", entry.count}});
    if (clears || !kept.is_enabled()) kept.restart();
  });
  return to_json(Fields{{"errors", errors}});
}

std::vector<Parameter> with_request_filter(std::vector<Parameter> parameters) {
  parameters.insert(parameters.end(),
                    {
                        {"api", Parameter::text, "Only this API, such as Produce.", Parameter::positional},
                        {"node", Parameter::number, "Only requests to this node."},
                        {"topic", Parameter::text, "Only requests for this topic."},
                        {"partition", Parameter::number, "Only requests for this partition."},
                        {"group", Parameter::text, "Only requests for this group."},
                        {"clientId", Parameter::text, "Only requests with this client id."},
                    });
  return parameters;
}

}  // namespace

intercept::Rules& request_rules(const Context& context) { return interception(context).rules; }

Subject request_faults() {
  const std::vector<Parameter> of_inject = with_request_filter({
      {"error", Parameter::text,
       "Responds with this error, such as NOT_LEADER_OR_FOLLOWER, or 503 for the SchemaRegistry API."},
      {"delayMs", Parameter::duration, "Holds each request for this long."},
      {"throttleMs", Parameter::duration, "Throttles the client for this long, as a quota does."},
      {"drop", Parameter::text, "Drops the request or the response. The connection closes after the delay, or 1 s."},
      {"disconnect", Parameter::flag, "Closes the connection."},
      {"applied", Parameter::flag, "The request takes effect, and the fault hits only its response."},
      {"times", Parameter::number, "Hits at most this many requests in the whole cluster."},
      {"after", Parameter::number, "Lets this many matching requests pass first."},
      {"probability", Parameter::real, "Hits each request with this probability."},
      {"seed", Parameter::number, "Seeds the probability."},
  });
  const std::vector<Parameter> of_requests = with_request_filter({
      {"error", Parameter::text, "Only requests whose response has this error."},
      {"failed", Parameter::flag, "Only requests that got an error or were lost; if false, only the others."},
      {"last", Parameter::number, "Only this many of the newest."},
  });
  const Parameter enabled{"enabled", Parameter::flag, "If false, turns the log off."};
  const Parameter clear{"clear", Parameter::flag, "Clears them afterwards."};
  return {{
              {"inject", "Makes requests fail, wait or get lost, and turns the request log on.", run_inject, of_inject},
              {"record_requests", "Clears the request log, and turns it on.", run_record_requests, {enabled}},
              {"requests", "Shows the request log.", run_requests, of_requests, false},
              {"client_errors",
               "Shows the last errors that clients were given since this was first called.",
               run_client_errors,
               {clear},
               false},
          },
          make_state<RequestState>};
}

}  // namespace ottla::faults
