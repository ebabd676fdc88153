// What the benchmark's programs share: sockets on loopback, and frames of Kafka's protocol. Any error ends the program,
// because a measurement with errors is worthless.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/protocol/wire/frame.h"

namespace ottla::bench {

inline constexpr wire::Version kProduceVersion = 9;  // the newest versions that name topics, and that all peers serve
inline constexpr wire::Version kFetchVersion = 12;

[[noreturn]] inline void fail(const std::string& reason) {
  std::fprintf(stderr, "%s\n", reason.c_str());
  std::_Exit(1);
}

template <class T>
T check(T result, const char* call) {
  if (result < 0) fail(std::string(call) + ": " + std::strerror(errno));
  return result;
}

inline sockaddr_in loopback(int port) {
  return {.sin_family = AF_INET,
          .sin_port = htons(static_cast<uint16_t>(port)),
          .sin_addr = {htonl(INADDR_LOOPBACK)},
          .sin_zero = {}};
}

inline int without_delay(int socket) {
  const int on = 1;
  check(setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "setsockopt");
  return socket;
}

inline int connect_to(int port) {
  const int socket = check(::socket(AF_INET, SOCK_STREAM, 0), "socket");
  const sockaddr_in address = loopback(port);
  check(connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address), "connect");
  return without_delay(socket);
}

// Splits what a socket receives into frames.
class FrameReader {
 public:
  // Where the next bytes go. The frames of earlier calls are invalid afterwards.
  std::span<uint8_t> space() {
    if (begin_ == end_ || begin_ > buffer_.size() / 2) {
      std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
      end_ -= std::exchange(begin_, 0);
    }
    return std::span(buffer_).subspan(end_);
  }
  void add(size_t size) { end_ += size; }

  // Reads once into space(). Returns false at the end of the stream.
  bool receive(int socket) {
    const std::span<uint8_t> into = space();
    const ssize_t size = recv(socket, into.data(), into.size(), 0);
    if (size == 0 || (size < 0 && errno == ECONNRESET)) return false;
    add(check(size, "recv"));
    return true;
  }

  // What is received and not yet returned by next().
  [[nodiscard]] BytesView rest() const { return {buffer_.data() + begin_, end_ - begin_}; }

  std::optional<BytesView> next() {
    const BytesView rest = this->rest();
    const auto size = wire::frame_size(rest, buffer_.size() / 2 - wire::kFramePrefixSize);
    if (!size) fail("a frame is too large: " + size.error().text());
    if (!*size || rest.size() < wire::kFramePrefixSize + **size) return std::nullopt;
    begin_ += wire::kFramePrefixSize + **size;
    return rest.slice(wire::kFramePrefixSize, **size);
  }

 private:
  std::vector<uint8_t> buffer_ = std::vector<uint8_t>(4 << 20);
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace ottla::bench
