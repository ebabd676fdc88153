#include "cluster/server/console/session.h"

#include <algorithm>
#include <utility>

#include "cluster/clients/admin/access.h"
#include "cluster/clients/admin/cluster.h"
#include "core/foundation/model/limits/protocol.h"
#include "core/foundation/model/limits/units.h"
#include "core/foundation/os/posix_clock.h"
#include "core/protocol/wire/messages/01_fetch.h"

namespace ottla::console {
namespace {

constexpr Duration kCloseCheckInterval = Duration::from_ms(20);
constexpr Duration kConnectWaitMax = Duration::from_s(3);
constexpr Duration kLoginTimeout = Duration::from_s(10);
constexpr Duration kResponseWaitMax = Duration::from_s(1);  // then another broker is asked

thread_local const std::atomic<bool>* registry_cancellation = nullptr;

void count_response(Session::Clients& clients, BrokerId broker, const ClientResponse& response) {
  if (response.error == ErrorCode::malformed) ++clients.oversized_count;
  const size_t size = response.frame.size();
  if (response.api_key != wire::message_of<wire::FetchRequest>().key) {
    clients.received_size += size;
  } else if (size_t& largest = clients.largest_fetches[broker]; size > largest) {
    clients.buffers_size += size - std::exchange(largest, size);
  }
}

}  // namespace

RegistryCancellation::RegistryCancellation(const std::atomic<bool>& is_cancelled) {
  registry_cancellation = &is_cancelled;
}
RegistryCancellation::~RegistryCancellation() { registry_cancellation = nullptr; }

std::shared_ptr<Session::Clients> Session::clients() {
  if (!settings_) throw admin::Error(ErrorCode::invalid_state, "this console shows a simulation, and has no cluster");
  const std::lock_guard lock(mutex_);
  if (clients_ != nullptr) return clients_;
  Client::Options options = settings_->client();
  for (const ClientEndpoint& node : added_nodes_) options.network.bootstrap.push_back(node);
  options.network.backoff_max =
      std::min(options.network.backoff_max, Duration::from_ms(250));  // a page shows a restart soon
  const auto made = std::make_shared<Clients>();
  options.network.connection.frame_size_max = std::min(budget_.received_size_max, limits::kFrameSizeMax);
  options.network.on_response = std::bind_front(count_response, std::ref(*made));
  made->cluster = value_of(SharedClient::start(std::move(options)));
  made->registry = value_of(RegistryClient::open(
      *settings_, made->cluster,
      {.response_size_max = budget_.received_size_max,
       .json_values_max = budget_.json_values_max,
       .schemas_size_max = budget_.schemas_size_max,
       .parsed_size_max = budget_.parsed_size_max,
       .is_cancelled = [] { return registry_cancellation != nullptr && registry_cancellation->load(); }}));
  return clients_ = made;
}

void Session::authenticate(const std::atomic<bool>& is_cancelled, bool is_fault_admin) {
  may_inject_faults_ = is_fault_admin;
  try {
    const Call connected(*this, kLoginTimeout, is_cancelled);
  } catch (const admin::Error& error) {
    if (!is_fault_admin || !admin::should_retry(error)) throw;
  }
}

void Session::check_fault_permission(const std::atomic<bool>& is_cancelled) {
  try {
    const admin::Permissions permissions = Call(*this, kResponseWaitMax, is_cancelled).read([](admin::Admin admin) {
      return admin::fetch_permissions(admin, "", "");
    });
    may_inject_faults_ = (permissions.cluster.value_or(0) >> static_cast<int>(AclOperation::alter) & 1) != 0;
  } catch (const admin::Error& error) {
    if (!admin::should_retry(error)) throw;
  }
}

void Session::set_added_nodes(std::vector<ClientEndpoint> nodes) {
  std::shared_ptr<Clients> outdated;  // destroyed without the lock
  const std::lock_guard lock(mutex_);
  if (nodes.size() <= added_nodes_.size()) return;
  added_nodes_ = std::move(nodes);
  outdated.swap(clients_);
}

std::shared_ptr<Session::Clients> Session::disconnect() {
  const std::lock_guard lock(mutex_);
  return std::exchange(clients_, nullptr);
}

size_t Session::memory_size() {
  constexpr size_t kClientSize = 512 * limits::kKiB;  // its thread, its read buffer and TLS
  const std::lock_guard lock(mutex_);
  if (clients_ == nullptr) return 0;
  return kClientSize + 2 * (clients_->received_size + clients_->buffers_size) + clients_->registry->cached_size();
}

Call::Call(Session& session, Duration timeout, const std::atomic<bool>& is_cancelled, bool changes)
    : session_(session),
      changes_(changes),
      is_cancelled_(is_cancelled),
      deadline_(monotonic_now() + timeout),
      clients_(session.clients()) {
  const Instant until = std::min(deadline_, monotonic_now() + kConnectWaitMax);
  while (true) {
    check_open();
    auto connected = cluster()->connect(std::min(until, monotonic_now() + kCloseCheckInterval));
    if (connected.ok()) return;
    if (connected.error().code != ErrorCode::transport || monotonic_now() >= until) value_of(std::move(connected));
  }
}

// Steps that nobody waits for would go on until their deadline. They end with their client.
Call::~Call() {
  if (abandons_client_ || clients_->oversized_count != oversized_count_) (void)session_.disconnect();
}

void Call::check_open() const {
  if (is_cancelled_) throw admin::Error(ErrorCode::closed, "the request was cancelled");
  // The response may have been that of another call of the session, so it must not fail a change.
  const size_t count = clients_->oversized_count;
  if (!changes_ && std::exchange(reported_count_, count) != count)
    throw LimitError("the cluster's responses", budget().received_size_max);
}

void Call::wait(SharedClient::Locked& client) const {
  check_open();
  if (const std::string& why = client->network().authentication_error(); !why.empty())
    throw admin::Error(ErrorCode::sasl_authentication_failed, "cannot authenticate with the broker: " + why);
  (void)client.await_activity(monotonic_now() + kCloseCheckInterval);
}

std::shared_ptr<void> Call::await(const Starter& start, bool is_read) {
  // The calls of a session share its client, and so the count. A change may ask the same again for long.
  size_t call_count = 1;
  const auto check_received = [&, before = clients_->received_size.load()] {
    call_count = std::max(call_count, static_cast<size_t>(clients_.use_count() - 1));
    if (is_read && clients_->received_size - before > call_count * budget().received_size_max)
      throw LimitError("the cluster's responses", budget().received_size_max);
  };
  check_open();
  SharedClient::Locked client = cluster()->lock();
  client->update_time(monotonic_now());
  admin::Admin admin{.scheduler = &client.scheduler(),
                     .request_timeout = kResponseWaitMax,
                     .deadline = deadline_,
                     .rows_size_max = budget().received_size_max};
  const auto finish = [&](const admin::FutureState::Ptr& state) {
    client.wake();
    try {
      while (!state->is_ready()) wait(client), check_received();
    } catch (const admin::Error&) {
      abandons_client_ = true;
      throw;
    }
    if (state->error) check_open();
    if (state->error) throw admin::Error(*state->error);
    return state->value;
  };
  admin.node = *static_cast<BrokerId*>(finish(admin::find_freshest_broker(admin).state()).get());
  return finish(start(admin));
}

std::shared_ptr<void> Call::retry(const Starter& start) {
  constexpr Duration kPause = Duration::from_ms(30);
  while (true) {
    try {
      return await([&](admin::Admin admin) { return start(admin.once()); }, true);
    } catch (const admin::Error& error) {
      const Instant resume = monotonic_now() + kPause;
      if (!admin::should_retry(error) || resume + kPause >= deadline_) throw;
      SharedClient::Locked client = cluster()->lock();
      client->admin().refresh_metadata();
      client.wake();
      while (monotonic_now() < resume) wait(client);
    }
  }
}

}  // namespace ottla::console
