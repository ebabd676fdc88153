#include "cluster/console/session.h"

#include <algorithm>
#include <utility>

#include "cluster/admin/access.h"
#include "cluster/admin/cluster.h"
#include "core/os/posix_clock.h"

namespace ottla::console {
namespace {

constexpr Duration kCloseCheckInterval = Duration::from_ms(20);
constexpr Duration kConnectWaitMax = Duration::from_s(3);
constexpr Duration kLoginTimeout = Duration::from_s(10);
constexpr Duration kResponseWaitMax = Duration::from_s(1);  // then another broker is asked

}  // namespace

std::shared_ptr<Session::Clients> Session::clients() {
  if (!settings_) throw admin::Error(ErrorCode::invalid_state, "this console shows a simulation, and has no cluster");
  const std::lock_guard lock(mutex_);
  if (clients_ != nullptr) return clients_;
  Client::Options options = settings_->client();
  options.network.backoff_max =
      std::min(options.network.backoff_max, Duration::from_ms(250));  // a page shows a restart soon
  const auto cluster = value_of(SharedClient::start(std::move(options)));
  clients_ = std::make_shared<Clients>(Clients{cluster, value_of(RegistryClient::open(*settings_, cluster))});
  return clients_;
}

void Session::authenticate(const std::atomic<bool>& is_closed, bool is_fault_admin) {
  may_inject_faults_ = is_fault_admin;
  try {
    const Call connected(*this, kLoginTimeout, is_closed);
  } catch (const admin::Error& error) {
    if (!is_fault_admin || !admin::should_retry(error)) throw;
  }
}

void Session::check_fault_permission(const std::atomic<bool>& is_closed) {
  try {
    const admin::Permissions permissions = Call(*this, kResponseWaitMax, is_closed).read([](admin::Admin admin) {
      return admin::fetch_permissions(admin, "", "");
    });
    may_inject_faults_ = (permissions.cluster.value_or(0) >> static_cast<int>(AclOperation::alter) & 1) != 0;
  } catch (const admin::Error& error) {
    if (!admin::should_retry(error)) throw;
  }
}

std::shared_ptr<Session::Clients> Session::disconnect() {
  const std::lock_guard lock(mutex_);
  return std::exchange(clients_, nullptr);
}

void Session::interrupt() {
  const std::lock_guard lock(mutex_);
  if (clients_ != nullptr) clients_->registry->close();
}

Call::Call(Session& session, Duration timeout, const std::atomic<bool>& is_closed)
    : session_(session), is_closed_(is_closed), deadline_(monotonic_now() + timeout), clients_(session.clients()) {
  const Instant until = std::min(deadline_, monotonic_now() + kConnectWaitMax);
  while (true) {
    check_open();
    auto connected = cluster()->connect(std::min(until, monotonic_now() + kCloseCheckInterval));
    if (connected.ok()) return;
    if (connected.error().code != ErrorCode::transport || monotonic_now() >= until) value_of(std::move(connected));
  }
}

void Call::check_open() const {
  if (is_closed_) throw admin::Error(ErrorCode::closed, "the console is closing");
}

void Call::wait(SharedClient::Locked& client) const {
  check_open();
  if (const std::string& why = client->network().authentication_error(); !why.empty())
    throw admin::Error(ErrorCode::sasl_authentication_failed, "cannot authenticate with the broker: " + why);
  (void)client.await_activity(monotonic_now() + kCloseCheckInterval);
}

std::shared_ptr<void> Call::await(const Starter& start) {
  SharedClient::Locked client = cluster()->lock();
  client->update_time(monotonic_now());
  admin::Admin admin{.scheduler = &client.scheduler(), .request_timeout = kResponseWaitMax, .deadline = deadline_};
  const auto finish = [&](const admin::FutureState::Ptr& state) {
    client.wake();
    while (!state->is_ready()) wait(client);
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
      return await([&](admin::Admin admin) { return start(admin.once()); });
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
