#include "cluster/server/faults/requests/rules.h"

#include <algorithm>

#include "cluster/server/faults/requests/injected_errors.h"
#include "core/protocol/wire/throttle_time.h"

namespace ottla::intercept {
namespace {

enum class Action : uint8_t { delay, throttle, error, disconnect };

Action action_of(const Rule& rule) {
  if (rule.disconnects) return Action::disconnect;
  if (rule.error != ErrorCode::none) return Action::error;
  return rule.throttle > Duration() ? Action::throttle : Action::delay;
}

bool exclude_each_other(const Rule& left, const Rule& right) {
  if (left.is_cumulative || right.is_cumulative) return false;
  if (action_of(left) == action_of(right)) return action_of(left) != Action::error;
  return action_of(left) >= Action::error && action_of(right) >= Action::error;
}

bool can_hit(const Rule& rule, const Request& request, BrokerId node) {
  const RequestContext& context = *request.context;
  if (!rule.filter.matches_header(request.api_key(), node, context.client_id())) return false;
  if (rule.is_applied && !request.expects_response()) return false;
  return rule.throttle == Duration() ||
         wire::throttle_time_field(context.api().response(), context.version()) != nullptr;
}

// Whether an older error leaves nothing of the response.
bool has_failed_whole(const Request& request) {
  return std::ranges::any_of(request.targets, &Target::fails_whole_request);
}

bool try_to_hit(Rule& rule, Request& request) {
  const bool is_error = rule.error != ErrorCode::none;
  const auto matches = [&](const Target& target) {
    if (!rule.filter.matches_target(target)) return false;
    return !is_error || (!target.has_failed() && find_error_depth(request, target, rule.error).has_value());
  };
  if (is_error && has_failed_whole(request)) return false;
  if (std::ranges::none_of(request.targets, matches) || !rule.draw()) return false;
  for (Target& target : request.targets) {
    if (!is_error || !matches(target)) continue;
    target.error = rule.error;
    target.error_depth = find_error_depth(request, target, rule.error).value_or(0);
    target.is_applied = rule.is_applied;
  }
  return true;
}

}  // namespace

bool Filter::matches_header(int16_t api_key, BrokerId receiver, std::string_view sender) const {
  return (api_keys.empty() || std::ranges::count(api_keys, api_key) > 0) && (!node || *node == receiver) &&
         (!client_id || *client_id == sender);
}

bool Rule::draw() {
  if (passes_left > 0) {
    --passes_left;
    return false;
  }
  if (hits >= hits_max || random.fraction() >= probability) return false;
  ++hits;
  return true;
}

void Rules::remove(const RulePtr& rule) {
  rule->is_removed = true;
  std::erase(rules_, rule);
}

std::vector<RulePtr> Rules::apply(Request& request, BrokerId node) {
  std::vector<RulePtr> hit;
  for (const RulePtr& rule : rules_) {
    if (std::ranges::any_of(hit, [&](const RulePtr& older) { return exclude_each_other(*older, *rule); })) continue;
    if (can_hit(*rule, request, node) && try_to_hit(*rule, request)) hit.push_back(rule);
  }
  std::erase_if(rules_, [](const RulePtr& rule) { return rule->hits >= rule->hits_max; });
  return hit;
}

}  // namespace ottla::intercept
