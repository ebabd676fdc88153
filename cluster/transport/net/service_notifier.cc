#include "cluster/transport/net/service_notifier.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>

#include "cluster/transport/net/socket_calls.h"
#include "core/foundation/model/settings.h"

namespace ottla {
namespace {

std::string_view variable_or_empty(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

}  // namespace

ServiceNotifier::ServiceNotifier(Loop& loop) : loop_(loop), address_(variable_or_empty("NOTIFY_SOCKET")) {
  loop_.add_handler(*this);
  if (address_.empty() || address_.size() > sizeof(sockaddr_un::sun_path)) return;
  if (address_.front() == '@') address_.front() = '\0';  // an abstract name
  socket_ = os::open_socket(AF_UNIX, SOCK_DGRAM);
  const int64_t timeout_us = read_integer(variable_or_empty("WATCHDOG_USEC")).value_or(0);
  const bool is_watched = read_integer(variable_or_empty("WATCHDOG_PID")).value_or(::getpid()) == ::getpid();
  if (timeout_us <= 0 || timeout_us > INT64_MAX / 1000 || !is_watched) return;
  feed_interval_ = Duration::from_us(timeout_us / 4);
  feed_at_ = Instant();
}

ServiceNotifier::~ServiceNotifier() { loop_.remove_handler(*this); }

// A message that is lost shows in systemd, as a timeout.
void ServiceNotifier::send(std::string_view message) const {
  if (!socket_.is_open()) return;
  sockaddr_un to{};
  to.sun_family = AF_UNIX;
  address_.copy(to.sun_path, address_.size());
  (void)::sendto(socket_.number(), message.data(), message.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&to),
                 static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + address_.size()));
}

void ServiceNotifier::turn(Instant now) {
  send("WATCHDOG=1");
  feed_at_ = now + feed_interval_;
}

}  // namespace ottla
