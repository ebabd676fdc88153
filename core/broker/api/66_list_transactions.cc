// ListTransactions, versions 0 to 2: the transactions that this broker coordinates. In version 2 a pattern may select
// transactional ids. The pattern has to match a whole id, and never matches an id with non-ASCII characters
// (core/foundation/base/pattern.h).
#include "core/protocol/wire/messages/66_list_transactions.h"

#include <algorithm>
#include <bitset>

#include "core/broker/api/arena_list.h"
#include "core/broker/api/cluster_view.h"
#include "core/broker/api/handlers.h"
#include "core/broker/api/request_steps.h"
#include "core/broker/api/transaction_requests.h"
#include "core/broker/transactions/transaction_module.h"
#include "core/foundation/base/pattern.h"
#include "core/foundation/model/limits/patterns.h"

namespace ottla::api::list_transactions {
namespace {

using Request = wire::ListTransactionsRequest;
using Response = wire::ListTransactionsResponse;

struct Listing {
  void read_filters() {
    wire::Arena& arena = context->arena();
    ArenaList<wire::String> unknown;
    if (request.state_filters.empty()) states.set();
    for (const wire::String& name : request.state_filters) {
      if (const auto status = transaction_status(name.view())) {
        states[static_cast<size_t>(*status)] = true;
      } else {
        unknown.push_back(name, arena);
      }
    }
    response.unknown_state_filters = distinct(unknown.all(), arena);
    producers = arena.copy_array(request.producer_id_filters);
    std::ranges::sort(producers);
  }
  // The duration filter selects transactions that have been open for longer than the given time.
  [[nodiscard]] bool passes(const Transaction& transaction) const {
    if (!states[static_cast<size_t>(transaction.status)]) return false;
    if (!producers.empty() && !std::ranges::binary_search(producers, transaction.producer.value())) return false;
    if (request.duration_filter < 0) return true;
    return transaction.open() && services.wall - transaction.started_at > Duration::from_ms(request.duration_filter);
  }

  [[nodiscard]] bool done() const { return next == logs.size() || is_too_expensive || !context->open(); }
  int64_t step() {
    constexpr int64_t kStepWork = 500;
    const std::vector<TransactionCoordinators::Access> all = services.transactions->coordinators->all();
    const auto access = std::ranges::find(all, logs[next], &TransactionCoordinators::Access::log);
    const ErrorCode error = access == all.end() ? ErrorCode::coordinator_not_available : access->error;
    const std::string first = std::exchange(from, {});
    int64_t work = 1;
    if (error == ErrorCode::none) {
      access->coordinator->list_from(first, [&](const std::string& id, const Transaction& transaction) {
        if (work >= kStepWork) {
          from = id;
          return false;
        }
        work += 1 + std::ssize(id) / 1024 + add(id, transaction) / Pattern::kStepsPerWork;
        return true;
      });
    } else {
      response.error_code = static_cast<int16_t>(error);
    }
    if (from.empty()) ++next;
    return work;
  }
  // Adds the transaction if it passes the filters. Returns the number of steps that matching the pattern took.
  int64_t add(const std::string& id, const Transaction& transaction) {
    const RequestAuthorizer auth(services, *context);
    if (!passes(transaction) || !auth.is_describe_authorized(ResourceType::transactional_id, id)) return 0;
    int64_t steps_left = limits::kPatternStepsMax;
    if (!wanted || wanted->matches(id, steps_left))
      found.push_back({context->arena().copy(id), transaction.producer.value(), name_of(transaction.status)},
                      context->arena());
    const int64_t steps = limits::kPatternStepsMax - steps_left;
    step_count += steps;
    is_too_expensive |= steps_left < 0 || step_count > limits::kListingPatternStepsMax;
    return steps;
  }
  void finish(bool) {
    if (is_too_expensive) {
      response.error_code = static_cast<int16_t>(ErrorCode::invalid_regular_expression);
    } else {
      response.transaction_states = found.all();
    }
    context->respond(response);
  }

  Services& services;
  RequestContextPtr context;
  const Request& request;
  // Without a pattern, all transactional ids match.
  std::optional<Pattern> wanted;
  std::bitset<static_cast<size_t>(TransactionStatus::prepare_epoch_fence) + 1> states{};
  std::span<int64_t> producers{};
  // These logs of __transaction_state stand for the coordinators whose transactions are listed.
  std::vector<LogNumber> logs{};
  size_t next = 0;
  // The next step continues at this transactional id.
  std::string from{};
  int64_t step_count = 0;
  bool is_too_expensive = false;
  ArenaList<Response::TransactionState> found{};
  Response response{};
};

constexpr Pattern::Bounds kBounds{.text_size_max = limits::kPatternSizeMax,
                                  .program_size_max = limits::kPatternProgramMax,
                                  .depth_max = limits::kPatternDepthMax};

}  // namespace

void handle(Services& services, RequestContextPtr context, const wire::ListTransactionsRequest& request) {
  const std::vector<TransactionCoordinators::Access> coordinators = services.transactions->coordinators->all();
  const bool loading = std::ranges::any_of(coordinators, &TransactionCoordinators::Access::loading);
  if (loading && context->may_retry())
    return wait_until_loaded(services, services.transactions->coordinators->shards(), std::move(context), request,
                             &handle);
  std::optional<Pattern> wanted;
  if (const std::string_view text = request.transactional_id_pattern.or_empty().view(); !text.empty()) {
    auto compiled = Pattern::compile(text, kBounds);
    if (!compiled.ok()) return context->respond_with_error<Response>(ErrorCode::invalid_regular_expression);
    wanted = std::move(compiled).value();
  }
  Listing listing{services, std::move(context), request, std::move(wanted)};
  listing.read_filters();
  for (const auto& access : coordinators) listing.logs.push_back(access.log);
  DelayedSteps<Listing>::run(services, std::move(listing));
}

}  // namespace ottla::api::list_transactions
