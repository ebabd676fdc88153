#include "cluster/clients/admin/admin.h"

#include <algorithm>

#include "core/client/network/denial.h"
#include "core/foundation/base/backoff.h"

namespace ottla::admin {
namespace {

constexpr Duration kBackoffMin = Duration::from_ms(10);
constexpr Duration kBackoffMax = Duration::from_ms(80);
constexpr Duration kProbeTimeout = Duration::from_s(1);

std::string target_text(const ClientTarget& to) {
  if (const auto* broker = std::get_if<BrokerId>(&to)) return "node " + std::to_string(broker->value());
  if (const auto* partition = std::get_if<TopicPartition>(&to)) return "the leader of partition " + partition->text();
  if (const auto* key = std::get_if<CoordinatorKey>(&to)) {
    const bool is_group = *key == CoordinatorKey::of_group(key->name);
    return std::string("the coordinator of ") + (is_group ? "group " : "transactional id ") + key->name;
  }
  return "the cluster";
}

Error with_unknown_outcome(Error error, const Route& route) {
  if (route.is_change) error.caveat = "The request may still take effect";
  error.is_final = !route.is_idempotent;
  return error;
}

Error with_denied_user(const Error& error, const ClientNetwork& network) {
  Error explained = error;
  static_cast<std::runtime_error&>(explained) = std::runtime_error(explain_denial(network, error.code, error.what()));
  explained.named_text = explain_denial(network, error.code, error.named_text);
  return explained;
}

// The error of a request that has no usable response.
Error send_error(ErrorCode code, const wire::Message& message, const Route& route) {
  const std::string target = target_text(route.to);
  if (code == ErrorCode::unsupported_version) {
    return {code, target + " does not support the request " + wire::find_api(message.key)->name};
  }
  if (!is_local(code)) return response_error(code, "cannot send a request to " + target);
  Error error(code, target + (code == ErrorCode::timed_out   ? " does not respond"
                              : code == ErrorCode::malformed ? " sent a response that cannot be decoded"
                                                             : " closed the connection"));
  return with_unknown_outcome(std::move(error), route);
}

// The attempts of one call of Admin::retry().
struct Attempts : std::enable_shared_from_this<Attempts> {
  Admin admin{};
  Instant deadline;
  std::function<FutureState::Ptr(Admin)> attempt;
  std::function<bool(const void*)> is_final;
  FutureState::Ptr result = std::make_shared<FutureState>();
  FutureState last;
  Backoff backoff;
  bool may_have_changed = false;

  void start(const Future<Done>& when) {
    const auto self = shared_from_this();
    when.then([self](Done) { return Future<Done>(self->attempt(self->admin)); })
        .state()
        ->on_ready([self](FutureState& outcome) { self->judge(outcome); });
  }

  void judge(FutureState& outcome) {
    const Instant now = admin.scheduler->now();
    const bool is_wanted_again = outcome.error ? should_retry(*outcome.error) : !is_final(outcome.value.get());
    may_have_changed |= outcome.error && !outcome.error->caveat.empty();
    const bool was_cut_short = is_wanted_again && now >= admin.deadline;
    if (!was_cut_short || !last.is_ready()) last = std::move(outcome);
    const Duration pause = backoff.next(kBackoffMin, kBackoffMax);
    if (is_wanted_again && now + pause < deadline) {
      if (last.error) admin.scheduler->client().admin().refresh_metadata();
      return start(admin.scheduler->wait(now + pause, nullptr));
    }
    if (may_have_changed && last.error && last.error->caveat.empty()) {
      last.error->caveat = "Another attempt got no response, and may have taken effect";
    }
    result->complete(last);
  }
};

}  // namespace

Scheduler::~Scheduler() {
  // A step that tolerates the error may begin another wait.
  for (; !waits_.empty(); waits_.pop_front()) {
    FutureState closed{.error = Error(ErrorCode::closed, "the client was closed")};
    waits_.front().state->complete(closed);
  }
}

void Scheduler::tick() {
  is_woken_ = false;
  for (auto at = waits_.begin(); at != waits_.end();) {
    if (!(at->holds && at->holds()) && at->deadline > now()) {
      ++at;
      continue;
    }
    at->state->complete(*Future<Done>(Done()).state());  // the waits that its steps add are checked in this tick
    at = waits_.erase(at);
  }
}

Instant Scheduler::next_deadline() const {
  Instant next = is_woken_ ? now() : Instant::never();
  for (const Wait& wait : waits_) next = std::min(next, wait.deadline);
  return next;
}

Future<Done> Scheduler::wait(Instant deadline, std::function<bool()> holds) {
  wake();  // the condition may hold already
  waits_.push_back({deadline, std::move(holds), std::make_shared<FutureState>()});
  return Future<Done>(waits_.back().state);
}

bool should_retry(const Error& error) {
  return !error.is_final && is_retriable(error.code) && error.code != ErrorCode::unknown_topic_or_partition;
}

Admin Admin::within(Duration limit) const {
  Admin copy = *this;
  copy.deadline = std::min(deadline, scheduler->now() + limit);
  return copy;
}

Admin Admin::once() const {
  Admin copy = *this;
  copy.retries = false;
  return copy;
}

FutureState::Ptr Admin::retry_untyped(std::function<FutureState::Ptr(Admin)> attempt,
                                      std::function<bool(const void*)> is_final) const {
  if (!retries) return attempt(*this);
  const auto attempts = std::make_shared<Attempts>();
  attempts->admin = once();
  attempts->deadline = deadline == Instant::never() ? scheduler->now() + kRetryTimeout : deadline;
  attempts->attempt = std::move(attempt);
  attempts->is_final = std::move(is_final);
  attempts->start(Done());
  return attempts->result;
}

FutureState::Ptr Admin::send_untyped(const wire::Message& message, Route route, SendSteps steps) const {
  const auto attempt = [&message, route = std::move(route), steps = std::move(steps)](Admin admin) {
    const auto build = [steps](wire::Version, wire::Arena& arena) {
      return steps.call_build(steps.build.get(), arena);
    };
    Scheduler* const host = admin.scheduler;
    const Instant send_by = admin.within(admin.request_timeout).deadline;
    Instant respond_by = std::min(admin.deadline, send_by + route.extra_timeout);
    // A change that is only slow must not be sent again.
    if (route.is_change) respond_by = admin.deadline == Instant::never() ? respond_by + kRetryTimeout : admin.deadline;
    const auto reply = std::make_shared<std::optional<ClientResponse>>();  // which may come too late
    const auto keep = [reply, host](ErrorCode error, const ClientResponse& received) {
      reply->emplace(received).error = error;
      host->wake();
    };
    const bool is_for_node = std::holds_alternative<std::monostate>(route.to) && admin.node != kNoBroker;
    host->client().admin().call(message, send_by - host->now(), build, keep, route.highest,
                                is_for_node ? ClientTarget(admin.node) : route.to);
    return host->wait(respond_by, [reply] { return reply->has_value(); })
        .then([&message, route, steps, reply](Done) {
          const ErrorCode error = reply->has_value() ? (*reply)->error : ErrorCode::timed_out;
          if (error != ErrorCode::none) throw send_error(error, message, route);
          FutureState::Ptr value = steps.call_read(steps.read.get(), **reply);
          if (value == nullptr) throw send_error(ErrorCode::malformed, message, route);
          return Future<Done>(std::move(value));
        })
        .recover([route, host](const Error& error) -> Done {
          if (is_denial(error.code)) throw with_denied_user(error, host->client().network());
          // The node has stopped waiting for the controller or for replicas. That is no refusal.
          throw error.code == ErrorCode::request_timed_out ? with_unknown_outcome(error, route) : error;
        })
        .state();
  };
  return retry_untyped(attempt, [](const void*) { return true; });
}

Future<std::set<int32_t>> Admin::find_reachable(std::map<int32_t, ClientEndpoint> nodes) const {
  ClientNetwork* const network = &scheduler->client().network();
  for (const auto& [id, endpoint] : nodes) network->add_broker(BrokerId(id), endpoint);
  const size_t count = nodes.size();
  const auto find_ready = [network, nodes] {
    std::set<int32_t> ready;
    for (const auto& [id, endpoint] : nodes) {
      if (network->is_reachable(BrokerId(id))) ready.insert(id);
    }
    return ready;
  };
  // A connection with TLS and SASL takes six round trips, so a node that keeps responding gets more time.
  const auto has_settled = [network, nodes = std::move(nodes)] {
    return std::ranges::none_of(nodes, [network](const auto& node) {
      const BrokerId id(node.first);
      return !network->is_reachable(id) && network->in_flight_count(id) > 0 && !network->is_unresponsive(id);
    });
  };
  return scheduler->wait(within(kProbeTimeout).deadline, [=] { return find_ready().size() == count; })
      .then([admin = *this, has_settled](Done) {
        return admin.scheduler->wait(admin.within(admin.request_timeout).deadline, has_settled);
      })
      .then([=](Done) { return find_ready(); });
}

wire::Array<wire::String> views_of(const std::vector<std::string>& texts, wire::Arena& arena) {
  const auto views = arena.array<wire::String>(texts.size());
  for (size_t i = 0; i < views.size(); ++i) views[i] = std::string_view(texts[i]);
  return views;
}

}  // namespace ottla::admin
