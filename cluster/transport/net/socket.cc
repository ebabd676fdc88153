#include "cluster/transport/net/socket.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <memory>
#include <vector>

#include "cluster/transport/net/socket_calls.h"
#include "core/foundation/base/assert.h"
#include "core/foundation/os/system.h"

namespace ottla {
namespace {

constexpr int kOn = 1;

// The error code for an address that cannot be used. The setting is at fault, unless the machine lacks something at the
// moment.
ErrorCode code_of(int os_code) {
  switch (os_code) {
    case EADDRINUSE: return ErrorCode::address_in_use;
    case EMFILE:
    case ENFILE:
    case ENOBUFS:
    case ENOMEM: return ErrorCode::out_of_resources;
    default: return ErrorCode::bad_setting;
  }
}

Failure<NetError> failed(const char* what, const std::string& host, uint16_t port) {
  const int code = errno;
  return Failure(NetError{std::string("cannot ") + what + " " + address_text(host, port) + ": " + std::strerror(code),
                          code_of(code)});
}

using AddressList = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

// With the flag AI_PASSIVE, an empty host means every address of the machine.
Result<AddressList, NetError> resolve_host(const std::string& host, uint16_t port, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags | AI_NUMERICSERV;
  const char* name = host.empty() && (flags & AI_PASSIVE) != 0 ? nullptr : host.c_str();
  addrinfo* found = nullptr;
  const int code = ::getaddrinfo(name, std::to_string(port).c_str(), &hints, &found);
  if (code == 0) return AddressList(found, ::freeaddrinfo);
  return Failure(NetError{"cannot resolve " + host + ": " + ::gai_strerror(code), ErrorCode::bad_setting});
}

Result<FileDescriptor, NetError> bind_to(const addrinfo& address, const std::string& host, uint16_t port,
                                         const SocketOptions& options) {
  FileDescriptor socket = os::open_socket(address.ai_family, SOCK_STREAM);
  if (!socket.is_open()) return failed("open a socket for", host, port);
  os::set_socket_option(socket.number(), SOL_SOCKET, SO_REUSEADDR, kOn);
  // Accepted sockets inherit this size. It must be set before the handshake, which fixes the window's scale.
  if (options.receive_buffer >= 0)
    os::set_socket_option(socket.number(), SOL_SOCKET, SO_RCVBUF, options.receive_buffer);
  if (address.ai_family == AF_INET6)
    os::set_socket_option(socket.number(), IPPROTO_IPV6, IPV6_V6ONLY, host.empty() ? 0 : kOn);
  if (::bind(socket.number(), address.ai_addr, address.ai_addrlen) != 0) return failed("bind", host, port);
  if (::listen(socket.number(), options.backlog) != 0) return failed("listen at", host, port);
  return socket;
}

}  // namespace

std::string address_text(const std::string& host, uint16_t port) {
  const bool colons = host.find(':') != std::string::npos;
  return (colons ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

Result<FileDescriptor, NetError> listen_at(const std::string& host, uint16_t port, const SocketOptions& options) {
  // With SO_REUSEADDR, macOS would bind one address beside a program that listens at all of them, and take its clients.
  if (OTTLA_PORTABLE && port != 0 && accepts_connections(host.empty() ? "127.0.0.1" : host, port)) {
    errno = EADDRINUSE;
    return failed("bind", host, port);
  }
  OTTLA_TRY(const AddressList addresses, resolve_host(host, port, AI_PASSIVE));
  // A name is bound at its IPv4 address if it has one, as Java does. An empty host means IPv4 and IPv6, which one IPv6
  // socket serves; on machines without IPv6 it is an IPv4 socket.
  const int first_family = host.empty() ? AF_INET6 : AF_INET;
  std::vector<const addrinfo*> order;
  for (const bool first : {true, false}) {
    for (const addrinfo* at = addresses.get(); at != nullptr; at = at->ai_next) {
      if ((at->ai_family == first_family) == first) order.push_back(at);
    }
  }
  for (const addrinfo* address : order) {
    auto socket = bind_to(*address, host, port, options);
    const bool last = address == order.back();
    if (socket.ok() || last || errno != EAFNOSUPPORT) return socket;
  }
  return Failure(NetError{"cannot resolve " + host + ": it has no address", ErrorCode::bad_setting});
}

uint16_t local_port(const FileDescriptor& socket) {
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  OTTLA_ASSERT(::getsockname(socket.number(), reinterpret_cast<sockaddr*>(&address), &size) == 0, errno);
  if (address.ss_family == AF_INET6) return ntohs(reinterpret_cast<const sockaddr_in6&>(address).sin6_port);
  return ntohs(reinterpret_cast<const sockaddr_in&>(address).sin_port);
}

namespace {

ClientAddress address_of(const sockaddr_storage& from) {
  char text[INET6_ADDRSTRLEN] = "";
  ClientAddress address;
  if (from.ss_family == AF_INET6) {
    const auto& six = reinterpret_cast<const sockaddr_in6&>(from);
    address.port = ntohs(six.sin6_port);
    // A client has the same address over both kinds of sockets, so that the limits for each address count it once.
    if (IN6_IS_ADDR_V4MAPPED(&six.sin6_addr)) {
      ::inet_ntop(AF_INET, six.sin6_addr.s6_addr + 12, text, sizeof(text));
    } else {
      ::inet_ntop(AF_INET6, &six.sin6_addr, text, sizeof(text));
    }
  } else {
    const auto& four = reinterpret_cast<const sockaddr_in&>(from);
    address.port = ntohs(four.sin_port);
    ::inet_ntop(AF_INET, &four.sin_addr, text, sizeof(text));
  }
  address.text = text;
  return address;
}

}  // namespace

Result<AcceptedSocket, AcceptError> accept_from(const FileDescriptor& listening, const SocketOptions& options) {
  sockaddr_storage from{};
  socklen_t size = sizeof(from);
  FileDescriptor socket = os::accept_socket(listening.number(), reinterpret_cast<sockaddr*>(&from), &size);
  const int number = socket.number();
  if (number < 0) {
    if (errno == EAGAIN) return Failure(AcceptError::none_waiting);
    return Failure(code_of(errno) == ErrorCode::out_of_resources ? AcceptError::no_resources : AcceptError::gone);
  }
  AcceptedSocket accepted{std::move(socket), address_of(from)};
  os::set_socket_option(number, IPPROTO_TCP, TCP_NODELAY, kOn);
  os::set_socket_option(number, SOL_SOCKET, SO_KEEPALIVE, kOn);
  if (options.send_buffer >= 0) os::set_socket_option(number, SOL_SOCKET, SO_SNDBUF, options.send_buffer);
  return accepted;
}

bool is_ip_address(const std::string& host) {
  in6_addr address{};
  return ::inet_pton(AF_INET, host.c_str(), &address) == 1 || ::inet_pton(AF_INET6, host.c_str(), &address) == 1;
}

std::string subnet_of(const std::string& address) {
  in6_addr parsed{};
  if (::inet_pton(AF_INET6, address.c_str(), &parsed) != 1 || IN6_IS_ADDR_V4MAPPED(&parsed)) return address;
  std::memset(parsed.s6_addr + 8, 0, 8);
  char text[INET6_ADDRSTRLEN];
  return ::inet_ntop(AF_INET6, &parsed, text, sizeof text);
}

Result<SocketAddress, NetError> look_up(const std::string& host, uint16_t port) {
  OTTLA_TRY(const AddressList addresses, resolve_host(host, port, 0));
  const addrinfo* const found = addresses.get();
  OTTLA_ASSERT(found != nullptr);
  // The IPv4 address if there is one, because listen_at() prefers that too.
  const addrinfo* best = found;
  for (const addrinfo* at = found; at != nullptr && best->ai_family != AF_INET; at = at->ai_next) best = at;
  SocketAddress result;
  std::memcpy(&result.address, best->ai_addr, best->ai_addrlen);
  result.size = best->ai_addrlen;
  return result;
}

Result<FileDescriptor, int> connect_to(const SocketAddress& to, Duration timeout, const SocketOptions& options) {
  FileDescriptor socket = os::open_socket(to.address.ss_family, SOCK_STREAM);
  if (!socket.is_open()) return Failure(errno);
  os::set_socket_option(socket.number(), IPPROTO_TCP, TCP_NODELAY, kOn);
  os::set_tcp_timeout(socket.number(), timeout);
  if (options.send_buffer >= 0) os::set_socket_option(socket.number(), SOL_SOCKET, SO_SNDBUF, options.send_buffer);
  if (options.receive_buffer >= 0)
    os::set_socket_option(socket.number(), SOL_SOCKET, SO_RCVBUF, options.receive_buffer);
  const auto* address = reinterpret_cast<const sockaddr*>(&to.address);
  if (::connect(socket.number(), address, to.size) != 0 && errno != EINPROGRESS) return Failure(errno);
  return socket;
}

bool accepts_connections(const std::string& host, uint16_t port) {
  constexpr Duration kTcpProbeTimeout = Duration::from_s(1);
  const auto address = look_up(host, port);
  if (!address.ok()) return false;
  const auto socket = connect_to(*address, kTcpProbeTimeout);
  if (!socket.ok()) return false;
  pollfd polled{socket->number(), POLLOUT, 0};
  return ::poll(&polled, 1, static_cast<int>(kTcpProbeTimeout.ms())) == 1 && polled.revents == POLLOUT;
}

}  // namespace ottla
