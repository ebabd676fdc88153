// The HTTP requests that clients have sent to this node. Each is authenticated first. Then a read is answered from the
// view, and a write is forwarded to the leader.
//
// A read never creates the topic __schemas. A write creates it only if the write would add a record to an empty
// registry, so a client without permissions cannot create it.
#pragma once

#include <array>
#include <list>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "core/broker/registry/registry_access.h"
#include "core/broker/registry/registry_view.h"
#include "core/broker/registry/schema_jobs.h"
#include "core/broker/registry/user_shares.h"
#include "core/broker/runtime/broker_state.h"
#include "core/broker/runtime/output.h"
#include "core/broker/security/http_authenticator.h"
#include "core/foundation/http/message.h"

namespace ottla {

class RegistryRequests {
 public:
  struct Counts {
    // The responses are counted by the first digit of their HTTP status.
    std::array<uint64_t, 6> responses{};
    uint64_t stale_responses = 0;
  };

  // All references outlive this object.
  RegistryRequests(const AccessContext& access, HttpAuthenticator& authenticator, RegistryRouter& router,
                   RegistryView& view, SchemaJobs& jobs, size_t size_max, int64_t turn_work_max);
  ~RegistryRequests();

  void add(HttpCallId id, HttpRequest request, ListenerId listener, const ClientAddress& address);
  // Ends a request whose client has disconnected.
  void abandon(HttpCallId id);
  void on_leader_changed() { next_retry_ = broker_.now; }
  void tick() { budget_.renew(); }
  [[nodiscard]] Instant next_deadline() const;
  // Advances the requests, and returns true if anything happened. Requests wait until the broker is ready, because
  // before that it knows neither users nor ACLs.
  bool turn(bool is_ready);
  [[nodiscard]] int64_t turn_work() const { return budget_.spent(); }
  void collect(std::vector<std::pair<HttpCallId, HttpResponse>>& responses);
  // Refuses all waiting and future requests.
  void stop();

  [[nodiscard]] size_t waiting_count() const { return requests_.size(); }
  [[nodiscard]] size_t memory_size() const { return shares_.memory_size(); }
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  struct Request;

  [[nodiscard]] Request* find(uint64_t number) const;
  void authenticate(Request& request);
  void end_authentication(Request& request, HttpAuthenticator::Outcome outcome);
  void accept(Request& request, Principal principal);
  // Charges the request's memory to its user. If there is no room, it refuses the request and returns false.
  bool hold(Request& request);
  void advance(Request& request);
  void wait_for_view(Request& request);
  void forward(Request& request);
  void on_forwarded(Request& request, RegistryResponse response);
  void retry_later(Request& request);
  void give_up(Request& request, std::string_view why);
  void respond(Request& request, HttpResponse response);
  void audit(const Request& request, const HttpResponse* response);
  void remove(const Request& request);
  void send(HttpCallId id, HttpResponse response);

  const BrokerState& broker_;
  const AccessContext access_;
  HttpAuthenticator& authenticator_;
  RegistryRouter& router_;
  RegistryView& view_;
  SchemaJobs& jobs_;
  TurnBudget budget_;
  UserShares shares_;
  uint64_t last_number_ = 0;
  // The requests are keyed by their number, which gives the order of arrival.
  std::map<uint64_t, std::unique_ptr<Request>> requests_;
  // runnable_ and retrying_ may contain the numbers of requests that have already ended.
  std::list<uint64_t> runnable_;
  std::list<uint64_t> retrying_;
  Instant next_retry_;
  std::vector<std::pair<HttpCallId, HttpResponse>> responses_;
  Counts counts_;
  bool is_ready_ = false;
  bool is_stopped_ = false;
};

}  // namespace ottla
