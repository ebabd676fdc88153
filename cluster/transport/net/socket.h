// System calls on sockets, with readable errors. Every socket is non-blocking and closed on exec.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <string>

#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/client_address.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/os/file_descriptor.h"

namespace ottla {

struct NetError {
  std::string text;  // what failed, where, and why
  ErrorCode code;
};

// The address as people and clients write it: "127.0.0.1:9092" or "[::1]:9092".
std::string address_text(const std::string& host, uint16_t port);

struct SocketOptions {
  int backlog = 50;
  int send_buffer = -1;  // -1: the system chooses, and grows it when needed
  int receive_buffer = -1;
};

// A listening socket. An empty host means every address of the machine, and port 0 any free port.
Result<FileDescriptor, NetError> listen_at(const std::string& host, uint16_t port, const SocketOptions& options);

[[nodiscard]] uint16_t local_port(const FileDescriptor& socket);

struct AcceptedSocket {
  FileDescriptor socket;
  ClientAddress address;
};
enum class AcceptError : uint8_t {
  none_waiting,
  gone,          // the client left before it was accepted; try the next
  no_resources,  // there are no descriptors or memory; try later
};
Result<AcceptedSocket, AcceptError> accept_from(const FileDescriptor& listening, const SocketOptions& options);

// --- Connecting to others

struct SocketAddress {
  sockaddr_storage address{};
  socklen_t size = 0;
};
// Whether a host is an IP address and not a name.
bool is_ip_address(const std::string& host);
// What all addresses of one subscriber have in common: the /64 of an IPv6 address, or else the address itself.
std::string subnet_of(const std::string& address);
// Looks up a name, which may take seconds. An address or a name of this machine takes no time.
Result<SocketAddress, NetError> look_up(const std::string& host, uint16_t port);
// Begins to connect. The socket has nothing to read and takes nothing until it is connected, and is broken if that
// fails. It also breaks when the other machine is unresponsive for `timeout`. That is a whole number of seconds.
// Returns errno if it cannot even begin.
Result<FileDescriptor, int> connect_to(const SocketAddress& to, Duration timeout, const SocketOptions& options = {});
// Whether something listens at this address. Blocks for the lookup of the name, and then for at most a second.
bool accepts_connections(const std::string& host, uint16_t port);

}  // namespace ottla
