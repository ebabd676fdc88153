#include "cluster/client/shared_client.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <system_error>
#include <utility>

#include "cluster/net/thread_without_signals.h"
#include "cluster/net/socket.h"
#include "core/os/posix_clock.h"
#include "core/wire/messages/03_metadata.h"

namespace ottla {
namespace {

constexpr Duration kForEver = Duration::from_s(int64_t{10} * 365 * 24 * 3600);

ClientError no_resources(const char* what, const std::string& why) {
  return {ErrorCode::out_of_resources, std::string("cannot start a client: ") + what + ": " + why};
}

std::string text_of(const ClientEndpoint& endpoint) { return address_text(endpoint.host, endpoint.port); }

}  // namespace

Result<std::shared_ptr<SharedClient>, ClientError> SharedClient::start(Client::Options options) {
  FileDescriptor bell(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  if (!bell.is_open()) return Failure(no_resources("no descriptor is left", std::strerror(errno)));
  std::shared_ptr<SharedClient> made(new SharedClient(std::move(options), std::move(bell)));
  try {
    made->thread_ = start_thread_without_signals([self = made.get()] { self->run(); });
  } catch (const std::system_error& error) {
    return Failure(no_resources("no thread is left", error.what()));
  }
  return made;
}

SharedClient::SharedClient(Client::Options options, FileDescriptor bell)
    : bootstrap_(options.network.bootstrap), bell_(std::move(bell)) {
  client_.emplace(ClientHost::with_entropy(std::move(options)));
  host_.emplace(*client_, static_cast<ClientHost::Sharing*>(this));
}

SharedClient::~SharedClient() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    OTTLA_ASSERT(members_.empty());
    stopping_ = true;
    wake();
  }
  thread_.join();
  for (const auto& [queue, tag] : waiters_) queue->add(tag, ErrorCode::closed, {});
}

void SharedClient::run() {
  const std::lock_guard lock(mutex_);  // which sleep() opens
  host_->run_until(
      [this] {
        for (Member* member : members_) member->turned();
        if (!waiters_.empty()) tell_of_connection();
        ++turns_;
        if (waiting_ > 0) turned_.notify_all();
        return stopping_;
      },
      kForEver);
}

int SharedClient::sleep(std::vector<pollfd>& sockets, int ms) {
  sockets.push_back({bell_.number(), POLLIN, 0});
  if (std::exchange(called_, false)) ms = 0;
  asleep_ = true;
  const auto calls = std::exchange(calls_, {});
  mutex_.unlock();
  for (const auto& call : calls) call();
  const int found = ::poll(sockets.data(), sockets.size(), ms);
  mutex_.lock();
  asleep_ = false;
  if (std::exchange(called_, false)) {
    uint64_t rings = 0;
    (void)!::read(bell_.number(), &rings, sizeof(rings));
  }
  sockets.pop_back();
  return found;
}

void SharedClient::wake() {
  if (std::exchange(called_, true) || !asleep_) return;
  const uint64_t ring = 1;
  (void)!::write(bell_.number(), &ring, sizeof(ring));
}

bool SharedClient::Locked::await_turn(Instant deadline) {
  shared_.wake();
  const std::chrono::steady_clock::time_point until{std::chrono::nanoseconds(deadline.ns())};
  const uint64_t seen = shared_.turns_;
  ++shared_.waiting_;
  const bool turned = shared_.turned_.wait_until(lock_, until, [&] { return shared_.turns_ != seen; });
  --shared_.waiting_;
  return turned;
}

// --- Connecting

Result<void, ClientError> SharedClient::connect(Instant deadline) {
  Locked client = lock();
  do {
    if (is_connected()) return {};
  } while (client_->network().refusal().empty() && client.await_turn(deadline));
  return Failure(ClientError{ErrorCode::transport, why_not_connected()});
}

bool SharedClient::is_connected() {
  return std::ranges::any_of(client_->metadata().brokers(),
                             [this](const auto& one) { return client_->network().ready(one.first); });
}

void SharedClient::announce(Waiter waiter) {
  const Locked client = lock();
  waiters_.push_back(std::move(waiter));
  tell_of_connection();
}

void SharedClient::tell_of_connection() {
  if (!is_connected()) return;
  for (const auto& [queue, tag] : std::exchange(waiters_, {})) queue->add(tag, ErrorCode::none, {});
}

std::string SharedClient::why_not_connected() {
  const auto trouble = [&](const ClientEndpoint& endpoint) -> std::string {
    const auto found = host_->troubles().find(endpoint);
    return found == host_->troubles().end() ? std::string("does not answer") : found->second;
  };
  if (const std::string& refusal = client_->network().refusal(); !refusal.empty())
    return "the broker refuses the login: " + refusal;
  std::string text;
  const auto& brokers = client_->metadata().brokers();
  if (brokers.empty()) {
    text = "cannot reach the cluster";
    int32_t place = -1;  // as ClientNetwork numbers the addresses
    for (const ClientEndpoint& endpoint : bootstrap_) {
      const BrokerId node(--place);
      const bool is_controller =
          client_->network().ready(node) && !client_->network().version_for<wire::MetadataRequest>(node);
      text += "; " + text_of(endpoint) + ": " +
              (is_controller ? "is a port for nodes and administrators; the node's log names the one for clients"
                             : trouble(endpoint));
    }
    if (client_->network().malformed_count() > 0) text += "; what answers there does not speak Kafka's protocol";
    if (host_->troubles().empty() && !client_->network().encryption())
      text += "; a secure cluster answers only with TLS and a login (security.protocol)";
    return text;
  }
  text = text_of(bootstrap_.front()) + " answers, but the cluster's own addresses cannot be reached";
  for (const auto& [broker, endpoint] : brokers) {
    text += "; broker " + std::to_string(broker.value()) + " calls itself " + text_of(endpoint) + " (" +
            trouble(endpoint) + ")";
  }
  return text + "; the brokers' setting advertised.listeners must name addresses that work here";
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
  return Failure(ClientError{
      error, "cannot look up an offset of " + partition.text() + ": " + std::string(error_info(error).meaning)});
}

}  // namespace ottla
