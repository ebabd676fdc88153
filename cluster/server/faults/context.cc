#include "cluster/server/faults/context.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "core/foundation/os/posix_clock.h"

namespace ottla::faults {
namespace {

constexpr Duration kPollPauseMin = Duration::from_ns(200'000);
constexpr Duration kPollPauseMax = Duration::from_ms(10);

}  // namespace

Context::Context(Control& control, Duration timeout, const std::atomic<bool>& is_cancelled)
    : control_(control), timeout_(timeout), deadline_(monotonic_now() + timeout), is_cancelled_(is_cancelled) {}

size_t Context::node(const Arguments& given, const char* name) const {
  const JsonValue* value = given.find(name);
  if (value == nullptr) return 0;
  if (!value->integer()) Arguments::refuse(name, "a node number, not " + value->dump());
  return number_of(*value->integer());
}

size_t Context::number_of(int64_t node) const {
  if (node == control_.first_id_.value()) return 1;
  if (node >= 1 && static_cast<size_t>(node) <= node_count()) return static_cast<size_t>(node);
  throw Error(ErrorCode::invalid_argument,
              "there is no node " + std::to_string(node) + "; the cluster has " +
                  (node_count() == 1 ? "only node 1" : "nodes 1 to " + std::to_string(node_count())));
}

BrokerId Context::id_of(size_t number) const {
  return number == 1 ? control_.first_id_ : BrokerId(static_cast<int32_t>(number));
}

void Context::wait(const std::function<std::string(LocalNodes&)>& find_missing) const {
  const Instant began = monotonic_now();
  while (true) {
    const std::string missing = on_loop(std::cref(find_missing));
    if (missing.empty()) return;
    const Instant now = monotonic_now();
    if (now >= deadline_)
      throw Error(ErrorCode::timed_out, "gave up after " + std::to_string(timeout_.ms()) + " ms: " + missing);
    sleep(std::clamp(Duration::from_ns((now - began).ns() / 16), kPollPauseMin, kPollPauseMax));
  }
}

void Context::sleep(Duration duration) const {
  const Instant end = monotonic_now() + duration;
  while (!is_cancelled_ && !control_.calls_.is_closed()) {
    const Duration left = end - monotonic_now();
    if (left <= Duration()) return;
    std::this_thread::sleep_for(std::chrono::nanoseconds(std::min(left, kPollPauseMax).ns()));
  }
  throw Error(ErrorCode::closed, "the cluster was closed");
}

console::Call Context::connect() const {
  return {control_.admin_session(), deadline_ - monotonic_now(), is_cancelled_};
}

std::string Context::run(std::string_view name, const JsonValue& arguments) {
  const Operation& operation = find_operation(name);
  std::vector<std::string_view> names;
  for (const Parameter& parameter : operation.parameters) names.emplace_back(parameter.name);
  try {
    const Arguments given(arguments, names);
    for (const Parameter& parameter : operation.parameters) {
      if (parameter.use == Parameter::required && given.find(parameter.name) == nullptr)
        throw Error(ErrorCode::invalid_argument, std::string("needs the argument ") + parameter.name);
    }
    return operation.run(*this, given);
  } catch (const Error& error) {
    if (error.code == ErrorCode::closed) throw Error(error.code, "the cluster was closed");
    if (error.code != ErrorCode::invalid_argument && error.code != ErrorCode::timed_out) throw;
    throw Error(error.code, std::string(name) + ": " + error.what());
  }
}

JsonValue Context::call(std::string_view operation, std::string_view arguments) {
  return parse_json(run(operation, parse_json(arguments).value())).value();
}

}  // namespace ottla::faults
