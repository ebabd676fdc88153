#include "cluster/clients/records/shared_client.h"

#include <algorithm>
#include <cstring>
#include <system_error>
#include <utility>

#include "cluster/clients/admin/admin.h"
#include "cluster/transport/http/token_client.h"
#include "cluster/transport/net/socket.h"
#include "core/foundation/os/posix_clock.h"
#include "core/protocol/wire/messages/03_metadata.h"

namespace ottla {
namespace {

constexpr Duration kForEver = Duration::from_s(int64_t{10} * 365 * 24 * 3600);

ClientError no_resources(const char* what, const std::string& why) {
  return {ErrorCode::out_of_resources, std::string("cannot start a client: ") + what + ": " + why};
}

std::string text_of(const ClientEndpoint& endpoint) { return address_text(endpoint.host, endpoint.port); }

}  // namespace

Result<std::shared_ptr<SharedClient>, ClientError> SharedClient::start(Client::Options options) {
  std::optional<os::Wakeup> wakeup = os::Wakeup::open();
  if (!wakeup) return Failure(no_resources("out of file descriptors", std::strerror(errno)));
  std::shared_ptr<SharedClient> made(new SharedClient(std::move(options), std::move(*wakeup)));
  try {
    made->thread_ = Thread([self = made.get()] { self->run(); });
  } catch (const std::system_error& error) {
    return Failure(no_resources("out of threads", error.what()));
  }
  return made;
}

SharedClient::SharedClient(Client::Options options, os::Wakeup wakeup)
    : bootstrap_(options.network.bootstrap), wakeup_(std::move(wakeup)) {
  client_.emplace(with_sasl_support(std::move(options)));
  host_.emplace(*client_, static_cast<ClientHost::LockHooks*>(this));
  scheduler_ = std::make_unique<admin::Scheduler>(*client_);
}

SharedClient::~SharedClient() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    OTTLA_ASSERT(observers_.empty());
    stopping_ = true;
    wake();
  }
  thread_.join();
  for (const auto& [queue, tag] : waiters_) queue->add(tag, ErrorCode::closed, {});
}

void SharedClient::run() {
  const std::lock_guard lock(mutex_);  // sleep() releases it
  host_->run_until(
      [this] {
        scheduler_->tick();
        for (Observer* observer : observers_) observer->on_turn();
        if (!waiters_.empty()) notify_waiters_if_connected();
        ++turns_;
        if (waiting_ > 0) turned_.notify_all();
        return stopping_;
      },
      kForEver);
}

int SharedClient::sleep(std::vector<pollfd>& sockets, int ms) {
  sockets.push_back({wakeup_.descriptor(), POLLIN, 0});
  if (const Instant next = scheduler_->next_deadline(); next != Instant::never()) {
    ms = static_cast<int>(std::clamp<int64_t>((next - monotonic_now() + Duration::from_ns(999'999)).ms(), 0, ms));
  }
  if (std::exchange(turn_requested_, false)) ms = 0;
  asleep_ = true;
  const auto calls = std::exchange(calls_, {});
  mutex_.unlock();
  for (const auto& call : calls) call();
  const int found = ::poll(sockets.data(), static_cast<nfds_t>(sockets.size()), ms);
  mutex_.lock();
  asleep_ = false;
  if (std::exchange(turn_requested_, false)) wakeup_.clear();
  sockets.pop_back();
  return found;
}

void SharedClient::wake() {
  if (std::exchange(turn_requested_, true) || !asleep_) return;
  wakeup_.set();
}

bool SharedClient::Locked::await_turn(Instant deadline) {
  shared_.wake();
  return await_activity(deadline);
}

bool SharedClient::Locked::await_activity(Instant deadline) {
  const uint64_t seen = shared_.turns_;
  ++shared_.waiting_;
  const bool turned = shared_.turned_.wait_for(lock_, time_until(deadline), [&] { return shared_.turns_ != seen; });
  --shared_.waiting_;
  return turned;
}

// --- Connecting

Result<void, ClientError> SharedClient::connect(Instant deadline) {
  Locked client = lock();
  do {
    if (is_connected()) return {};
  } while (client_->network().authentication_error().empty() && client.await_turn(deadline));
  const bool is_refused = !client_->network().authentication_error().empty();
  return Failure(
      ClientError{is_refused ? ErrorCode::sasl_authentication_failed : ErrorCode::transport, connect_error_text()});
}

bool SharedClient::is_connected() {
  return std::ranges::any_of(client_->metadata().brokers(),
                             [this](const auto& broker) { return client_->network().is_reachable(broker.first); });
}

void SharedClient::notify_connected(Waiter waiter) {
  const Locked client = lock();
  waiters_.push_back(std::move(waiter));
  notify_waiters_if_connected();
  client.wake();  // that check may have asked for a connection
}

void SharedClient::notify_waiters_if_connected() {
  const bool connected = is_connected();
  if (!connected && client_->network().authentication_error().empty()) return;
  const ErrorCode error = connected ? ErrorCode::none : ErrorCode::sasl_authentication_failed;
  const std::string text = connected ? "" : connect_error_text();
  for (const auto& [queue, tag] : std::exchange(waiters_, {})) queue->add(tag, error, text);
}

std::string SharedClient::connect_error_text() {
  const auto last_error = [&](const ClientEndpoint& endpoint) -> std::string {
    const auto found = host_->connect_errors().find(endpoint);
    return found == host_->connect_errors().end() ? std::string("does not respond") : found->second;
  };
  if (const std::string& authentication_error = client_->network().authentication_error();
      !authentication_error.empty())
    return "cannot authenticate with the broker: " + authentication_error;
  if (host_->connect_errors().empty() && client_->network().awaits_token())
    return "the provider at sasl.oauthbearer.token.endpoint.url does not respond";
  std::string text;
  const auto& brokers = client_->metadata().brokers();
  const auto has_failed = [this](const ClientEndpoint& endpoint) { return host_->connect_errors().contains(endpoint); };
  if (brokers.empty() || std::ranges::all_of(bootstrap_, has_failed)) {
    text = "cannot reach the cluster";
    int32_t place = -1;  // as ClientNetwork numbers the addresses
    for (const ClientEndpoint& endpoint : bootstrap_) {
      const BrokerId node(--place);
      const bool is_controller =
          client_->network().ready(node) && !client_->network().version_for<wire::MetadataRequest>(node);
      text += "; " + text_of(endpoint) + ": " +
              (is_controller ? "is a port for nodes and administrators; the node's log shows the client port"
                             : last_error(endpoint));
    }
    if (client_->network().malformed_count() > 0) text += "; the server there does not speak Kafka's protocol";
    if (host_->connect_errors().empty() && !client_->network().encryption())
      text += "; a secure cluster requires TLS and SASL authentication (security.protocol)";
    return text;
  }
  text = text_of(bootstrap_.front()) + " responds, but the advertised addresses cannot be reached";
  for (const auto& [broker, endpoint] : brokers) {
    text += "; broker " + std::to_string(broker.value()) + " advertises " + text_of(endpoint) + " (" +
            last_error(endpoint) + ")";
  }
  return text + "; the brokers' advertised.listeners must be reachable from here";
}

Result<Offset, ClientError> find_offset(SharedClient& client, const TopicPartition& partition, Timestamp at,
                                        Instant deadline) {
  const auto found = std::make_shared<std::optional<OffsetOutcome>>();
  SharedClient::Locked locked = client.lock();
  locked->admin().list_offset(
      partition, at, deadline - monotonic_now(), [found](const OffsetOutcome& outcome) { *found = outcome; }, true);
  while (!*found && locked.await_turn(deadline)) {
  }
  const ErrorCode error = *found ? (*found)->error : ErrorCode::timed_out;
  if (error == ErrorCode::none) return (*found)->offset;
  return Failure(locked.explain(
      {error, "cannot look up an offset of " + partition.text() + ": " + std::string(error_info(error).description)},
      {"describe", partition.topic}));
}

}  // namespace ottla
