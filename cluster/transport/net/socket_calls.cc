#include "cluster/transport/net/socket_calls.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <signal.h>

#include <cerrno>

#include "core/foundation/os/os_error.h"
#include "core/foundation/os/system.h"

#if !OTTLA_PORTABLE
#include <sys/sendfile.h>
#endif

namespace ottla::os {

#if OTTLA_PORTABLE

namespace {

FileDescriptor prepared_socket(int number) {
  if (number < 0) return {};
  (void)::fcntl(number, F_SETFD, FD_CLOEXEC);
  (void)::fcntl(number, F_SETFL, O_NONBLOCK);
#ifdef __APPLE__
  (void)::fcntl(number, F_SETNOSIGPIPE, 1);  // the signal would go to any thread of the process
#endif
  return FileDescriptor(number);
}

// macOS says ENOTCONN while the socket connects, and EPIPE if that has failed. Its callers get what Linux says.
template <class Send>
int64_t send_with_flags(int socket, bool, Send send) {
  const int64_t sent = retry_interrupted([&] { return send(MSG_NOSIGNAL); });
  if (sent < 0 && errno == ENOTCONN) errno = EAGAIN;
  if (sent >= 0 || errno != EPIPE) return sent;
  int cause = 0;
  socklen_t size = sizeof(cause);
  errno = ::getsockopt(socket, SOL_SOCKET, SO_ERROR, &cause, &size) == 0 && cause != 0 ? cause : EPIPE;
  return sent;
}

}  // namespace

FileDescriptor open_socket(int family, int type) { return prepared_socket(::socket(family, type, 0)); }

FileDescriptor accept_socket(int listening, sockaddr* from, socklen_t* size) {
  return prepared_socket(retry_interrupted([&] { return ::accept(listening, from, size); }));
}

int64_t send_file(int, int, int64_t, size_t) {
  errno = ENOSYS;
  return -1;
}

void discard_pending_sigpipe() {}

#else

namespace {

template <class Send>
int64_t send_with_flags(int, bool more_follows, Send send) {
  return retry_interrupted([&] { return send(MSG_NOSIGNAL | (more_follows ? MSG_MORE : 0)); });
}

}  // namespace

FileDescriptor open_socket(int family, int type) {
  return FileDescriptor(::socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
}

FileDescriptor accept_socket(int listening, sockaddr* from, socklen_t* size) {
  return FileDescriptor(
      retry_interrupted([&] { return ::accept4(listening, from, size, SOCK_NONBLOCK | SOCK_CLOEXEC); }));
}

int64_t send_file(int socket, int file, int64_t position, size_t size) {
  off_t at = position;
  return retry_interrupted([&] { return ::sendfile(socket, file, &at, size); });
}

void discard_pending_sigpipe() {
  sigset_t pipe;
  sigemptyset(&pipe);
  sigaddset(&pipe, SIGPIPE);
  const timespec at_once{};
  while (::sigtimedwait(&pipe, nullptr, &at_once) == SIGPIPE) {
  }
}

#endif

int64_t send_bytes(int socket, const void* bytes, size_t size, bool more_follows) {
  return send_with_flags(socket, more_follows, [&](int flags) { return ::send(socket, bytes, size, flags); });
}

int64_t send_parts(int socket, std::span<iovec> parts, bool more_follows) {
  msghdr message{};
  message.msg_iov = parts.data();
  message.msg_iovlen = static_cast<decltype(message.msg_iovlen)>(parts.size());
  return send_with_flags(socket, more_follows, [&](int flags) { return ::sendmsg(socket, &message, flags); });
}

// The first option covers a connection with unacknowledged data, and the others an idle one.
void set_tcp_timeout(int socket, Duration timeout) {
#ifdef __APPLE__
  set_socket_option(socket, IPPROTO_TCP, TCP_RXT_CONNDROPTIME, static_cast<int>(timeout.s()));
  set_socket_option(socket, IPPROTO_TCP, TCP_KEEPALIVE, 1);
#else
  set_socket_option(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(timeout.ms()));
  set_socket_option(socket, IPPROTO_TCP, TCP_KEEPIDLE, 1);
#endif
  set_socket_option(socket, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_socket_option(socket, IPPROTO_TCP, TCP_KEEPINTVL, 1);
  set_socket_option(socket, IPPROTO_TCP, TCP_KEEPCNT, static_cast<int>(timeout.s()) - 1);
}

void set_socket_option(int socket, int level, int name, int value) {
  (void)::setsockopt(socket, level, name, &value, sizeof(value));
}

}  // namespace ottla::os
