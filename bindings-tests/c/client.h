// A minimal Kafka client for tests. It sends the simplest request: ApiVersions, version 0.
#pragma once

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <string>

inline uint16_t port_of(const std::string& servers) {
  return static_cast<uint16_t>(std::strtol(servers.substr(servers.rfind(':') + 1).c_str(), nullptr, 10));
}

inline sockaddr_in loopback(uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

// Returns a connected socket, or -1.
inline int connect_to(const std::string& servers) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = loopback(port_of(servers));
  if (::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0) return socket;
  ::close(socket);
  return -1;
}

// Sends the request on a connected socket. True if the matching response arrived.
inline bool request_api_versions(int socket) {
  // size, api key 18, version 0, correlation 77, no client id
  const unsigned char request[] = {0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 77, 0xff, 0xff};
  if (::send(socket, request, sizeof(request), MSG_NOSIGNAL) != static_cast<ssize_t>(sizeof(request))) return false;
  unsigned char response[10];
  if (::recv(socket, response, sizeof(response), MSG_WAITALL) != static_cast<ssize_t>(sizeof(response))) return false;
  return response[7] == 77 && response[8] == 0 && response[9] == 0;  // correlation, no error
}

inline bool responds(const std::string& servers) {
  const int socket = connect_to(servers);
  if (socket < 0) return false;
  const bool responded = request_api_versions(socket);
  ::close(socket);
  return responded;
}

// Whether another program could listen on that port now.
inline bool is_free(uint16_t port) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  const sockaddr_in address = loopback(port);
  const bool free =
      ::bind(socket, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 && ::listen(socket, 1) == 0;
  ::close(socket);
  return free;
}
