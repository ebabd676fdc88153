#include "core/broker/registry/registry_requests.h"

#include <algorithm>
#include <optional>

#include "core/broker/registry/registry_access.h"
#include "core/broker/registry/registry_times.h"
#include "core/broker/security/audit_log.h"
#include "core/broker/security/registry_writes.h"
#include "core/foundation/model/limits/registry.h"

namespace ottla {
namespace {

// Schema registry clients retry after each of these three error codes.
constexpr int32_t kRegistryUnavailable = 503;
constexpr int32_t kRegistryOutcomeUnknown = 50002;
constexpr int32_t kRegistryNoLeader = 50004;

HttpResponse registry_unavailable(std::string_view why) {
  return registry::error_response(kRegistryUnavailable, std::string(why) + ". Try again");
}

}  // namespace

struct RegistryRequests::Request {
  enum class View : uint8_t { unconfirmed, current, stale };

  uint64_t number = 0;
  HttpCallId id{0};
  Instant deadline;
  size_t size = 0;
  ListenerId listener{0};
  ClientAddress address;
  // The HTTP request moves into `call` once the client is authenticated.
  HttpRequest http;
  // This handle is set while the client's credentials are being checked.
  HttpAuthenticator::Pending authentication{};
  Principal principal{};
  std::optional<registry::Call> call{};
  View view = View::unconfirmed;
  bool is_working = false;
  // The id of the forwarded request while the leader is handling it, and 0 otherwise.
  uint64_t forwarded_as = 0;
  bool may_have_written = false;
  // The size that the audit log has charged to the user. If it is 0, the request gets no audit entry.
  size_t audit_size = 0;
  std::string user{};
  UserShares::Place place{};
  JobQueue::Handle job{};
};

RegistryRequests::RegistryRequests(const AccessContext& access, HttpAuthenticator& authenticator,
                                   RegistryRouter& router, RegistryView& view, SchemaJobs& jobs, size_t size_max,
                                   int64_t turn_work_max)
    : broker_(access.broker),
      access_(access),
      authenticator_(authenticator),
      router_(router),
      view_(view),
      jobs_(jobs),
      budget_(turn_work_max),
      shares_(size_max) {}

RegistryRequests::~RegistryRequests() = default;

void RegistryRequests::add(HttpCallId id, HttpRequest request, ListenerId listener, const ClientAddress& address) {
  if (is_stopped_) return send(id, registry_unavailable("The node is stopping"));
  const size_t size = request.target.size() + request.body.size();
  const uint64_t number = ++last_number_;
  std::unique_ptr<Request> added(
      new Request{number, id, broker_.now + kRegistryRequestTimeout, size, listener, address, std::move(request)});
  // The user is not known yet, so the request's memory is charged to the client's address and credentials.
  const std::string client = address.text + ' ' + std::string(added->http.header("authorization").value_or(""));
  const size_t held_size = registry::request_size(added->http) + client.size();
  if (!added->place.take(shares_, client, held_size))
    return send(id, refuse_registry_request(*broker_.sink, address.text, shares_.is_too_large(held_size)));
  requests_.emplace(number, std::move(added));
  runnable_.push_back(number);
}

void RegistryRequests::abandon(HttpCallId id) {
  const auto found = std::ranges::find(requests_, id, [](const auto& entry) { return entry.second->id; });
  if (found == requests_.end()) return;
  router_.withdraw(found->second->forwarded_as);
  const HttpResponse not_begun{.status = 400};
  audit(*found->second, found->second->may_have_written || found->second->forwarded_as != 0 ? nullptr : &not_begun);
  remove(*found->second);
}

bool RegistryRequests::hold(Request& request) {
  const size_t size = request.call->memory_size();
  if (request.place.take(shares_, request.user, size)) return true;
  respond(request, refuse_registry_request(*broker_.sink, request.user, shares_.is_too_large(size)));
  return false;
}

RegistryRequests::Request* RegistryRequests::find(uint64_t number) const {
  const auto found = requests_.find(number);
  return found == requests_.end() ? nullptr : found->second.get();
}

// --- Turns

Instant RegistryRequests::next_deadline() const {
  if (!responses_.empty() || (is_ready_ && !runnable_.empty())) return broker_.now;
  if (requests_.empty()) return Instant::never();
  return std::min(requests_.begin()->second->deadline, retrying_.empty() ? Instant::never() : next_retry_);
}

bool RegistryRequests::turn(bool is_ready) {
  is_ready_ = is_ready;
  while (!requests_.empty() && requests_.begin()->second->deadline <= broker_.now) {
    Request& late = *requests_.begin()->second;
    give_up(late, !is_ready                ? "The node has not joined its cluster yet"
                  : !late.call.has_value() ? "The password check took too long"
                  : late.is_working        ? "The schema check took too long"
                                           : "The schema registry has no leader with enough replicas");
  }
  if (next_retry_ <= broker_.now) runnable_.splice(runnable_.end(), retrying_);
  bool moved = false;
  while (!runnable_.empty() && budget_.has_left()) {
    Request* request = find(runnable_.front());
    if (request != nullptr && !is_ready) break;
    runnable_.pop_front();
    if (request == nullptr) continue;
    budget_.spend(1);
    request->call.has_value() ? advance(*request) : authenticate(*request);
    moved = true;
  }
  return moved;
}

void RegistryRequests::collect(std::vector<std::pair<HttpCallId, HttpResponse>>& responses) {
  std::move(responses_.begin(), responses_.end(), std::back_inserter(responses));
  responses_.clear();
}

void RegistryRequests::stop() {
  is_stopped_ = true;
  while (!requests_.empty()) give_up(*requests_.begin()->second, "The node is stopping");
}

// --- Authentication

void RegistryRequests::authenticate(Request& request) {
  // Verifying a token's signature costs this many units of the turn budget.
  constexpr int64_t kTokenCost = 50;
  if (HttpAuthenticator::has_token(request.http)) budget_.spend(kTokenCost);
  const uint64_t number = request.number;
  auto pending = authenticator_.authenticate(request.http, request.listener, request.address,
                                             [this, number](HttpAuthenticator::Outcome outcome) {
                                               if (Request* found = find(number))
                                                 end_authentication(*found, std::move(outcome));
                                             });
  if (pending == nullptr) return;
  request.authentication = std::move(pending);
  // Anyone can make up passwords, so all requests that wait for a password check are charged to a single user.
  if (!request.place.take(shares_, "", registry::request_size(request.http)))
    respond(request, refuse_registry_request(*broker_.sink, request.address.text, false));
}

void RegistryRequests::end_authentication(Request& request, HttpAuthenticator::Outcome outcome) {
  using What = HttpAuthenticator::Outcome::What;
  constexpr int32_t kUnauthenticated = 40101;
  request.authentication = nullptr;
  if (outcome.what == What::authenticated) return accept(request, std::move(outcome.principal));
  if (outcome.what == What::overloaded)
    return respond(request, registry_unavailable("This node cannot check the credentials now"));
  respond(request, authenticator_.refusal(request.listener, [](const std::string& why) {
    return registry::error_response(kUnauthenticated, why);
  }));
}

void RegistryRequests::accept(Request& request, Principal principal) {
  // Parsing this many bytes costs one unit of the turn budget.
  constexpr size_t kParsedPerUnit = 128;
  budget_.spend(static_cast<int64_t>(std::min(request.size, limits::kRegistryInlineBodySizeMax) / kParsedPerUnit));
  request.principal = std::move(principal);
  request.call.emplace(std::move(request.http), broker_.cluster_id);
  request.user = request.principal.account_name(request.address.text);
  if (request.call->needs() == registry::Call::Needs::leader && access_.audit.records(AuditEvent::change)) {
    if (!access_.audit.is_within_rate(request.principal, request.address.text))
      return respond(request,
                     registry_unavailable("This user is making changes faster than the audit log can record them"));
    request.audit_size =
        access_.audit.admit(request.principal, request.address.text, request.call->request().target.size());
  }
  if (hold(request)) runnable_.push_front(request.number);
}

// --- Reads

void RegistryRequests::advance(Request& request) {
  using Needs = registry::Call::Needs;
  const Needs needs = request.call->needs();
  if (needs == Needs::leader && router_.partition() != nullptr) return forward(request);
  const bool is_unconfirmed = needs != Needs::nothing && request.view == Request::View::unconfirmed;
  const bool is_stale = request.view == Request::View::stale;
  // The schema of an id never changes, so a lookup by id can be answered from a view that is not current.
  const bool may_hit = needs == Needs::known_schema && !view_.is_outdated();
  if (is_unconfirmed && !may_hit) return wait_for_view(request);
  if (is_stale && needs == Needs::leader) return retry_later(request);
  const auto no_leader = [&] {
    respond(request, registry_unavailable("The schema registry has no leader, and this node cannot answer alone"));
  };
  if (is_stale && view_.loaded_state() == nullptr) return no_leader();

  registry::Call::Step step = request.call->advance(
      view_.state(), RegistryPermissions(access_, request.principal, request.address.text, is_unconfirmed));
  budget_.spend(step.cost);
  if (step.limit) report_limit(*broker_.sink, *step.limit, request.user);
  if (step.work) {
    if (!hold(request)) return;
    request.is_working = true;
    request.job = jobs_.start(request.user, std::move(step.work), [this, working = &request] {
      working->is_working = false;
      if (hold(*working)) runnable_.push_back(working->number);
    });
    return;
  }
  if (!step.records.empty()) {
    router_.create_topic();
    return retry_later(request);
  }
  // Only a success is trusted from a view that is not current. An error may be due to something that the view lacks,
  // such as a schema, a reference, or a subject that the client may read.
  const bool is_hit = step.response.status == 200;
  if (is_unconfirmed && !is_hit) return wait_for_view(request);
  if (is_stale && !is_hit) return no_leader();
  if (is_unconfirmed) view_.refresh_if_old();
  if (is_stale) {
    step.response.headers.push_back({"Ottla-Stale", "true"});
    ++counts_.stale_responses;
  }
  respond(request, std::move(step.response));
}

void RegistryRequests::wait_for_view(Request& request) {
  view_.catch_up([this, number = request.number](bool is_current) {
    Request* found = find(number);
    if (found == nullptr) return;
    found->view = is_current ? Request::View::current : Request::View::stale;
    runnable_.push_back(number);
  });
}

// --- Writes

void RegistryRequests::forward(Request& request) {
  // Copying this many bytes costs one unit of the turn budget.
  constexpr size_t kCopiedPerUnit = 2048;
  if (router_.partition()->leader == kNoBroker) return retry_later(request);
  budget_.spend(static_cast<int64_t>(request.size / kCopiedPerUnit));
  const HttpRequest& http = request.call->request();
  request.forwarded_as =
      router_.send(RegistryWrite{http.method, http.target, http.body, request.principal, request.address.text},
                   request.deadline - broker_.now,
                   [this, sent = &request](RegistryResponse response) { on_forwarded(*sent, std::move(response)); });
}

void RegistryRequests::on_forwarded(Request& request, RegistryResponse response) {
  request.forwarded_as = 0;
  if (!request.call->is_repeatable()) view_.mark_outdated();
  auto* result = std::get_if<RegistryWriteResult>(&response.what);
  if (response.error == ErrorCode::none && result != nullptr) {
    return respond(
        request,
        {.status = result->status, .content_type = std::move(result->content_type), .body = std::move(result->body)});
  }
  request.may_have_written |= response.error == ErrorCode::request_timed_out;
  // A deletion that may have succeeded is not retried. The retry would return 404, or delete another version as the
  // latest.
  if (request.may_have_written && !request.call->is_repeatable())
    return give_up(request, "The leader of the schema registry was lost during the request");
  retry_later(request);
}

void RegistryRequests::retry_later(Request& request) {
  request.view = Request::View::unconfirmed;
  if (retrying_.empty()) next_retry_ = broker_.now + kRegistryRetryDelay;
  retrying_.push_back(request.number);
}

// --- Responses

void RegistryRequests::give_up(Request& request, std::string_view why) {
  const bool is_write = request.call.has_value() && request.call->needs() == registry::Call::Needs::leader;
  if (!is_write) return respond(request, registry_unavailable(why));
  const bool is_unknown = request.may_have_written || request.forwarded_as != 0;
  respond(request,
          is_unknown
              ? registry::error_response(kRegistryOutcomeUnknown, std::string(why) + ". The change may have been made")
              : registry::error_response(kRegistryNoLeader, std::string(why) + ". Nothing was changed"));
}

void RegistryRequests::respond(Request& request, HttpResponse response) {
  audit(request, &response);
  send(request.id, std::move(response));
  remove(request);
}

void RegistryRequests::audit(const Request& request, const HttpResponse* response) {
  if (request.audit_size == 0) return;
  audit_registry_write(access_.audit, request.principal, request.address.text, request.call->request(), response,
                       request.audit_size);
}

void RegistryRequests::remove(const Request& request) {
  router_.cancel(request.forwarded_as);
  const uint64_t number = request.number;
  requests_.erase(number);
}

void RegistryRequests::send(HttpCallId id, HttpResponse response) {
  ++counts_.responses[static_cast<size_t>(std::clamp(response.status / 100, 0, 5))];
  responses_.emplace_back(id, std::move(response));
}

}  // namespace ottla
