// The load generator's socket, with or without TLS. It accepts any certificate.
#pragma once

#include <fcntl.h>
#include <openssl/ssl.h>
#include <poll.h>

#include "cluster/bench/io.h"

namespace ottla::bench {

class LoadSocket {
 public:
  LoadSocket(int port, bool has_tls) : descriptor_(connect_to(port)) {
    if (!has_tls) return;
    static SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
    tls_ = SSL_new(context);
    SSL_set_read_ahead(tls_, 1);
    SSL_set_default_read_buffer_len(tls_, 256 << 10);  // one system call reads many records
    if (SSL_set_fd(tls_, descriptor_) != 1 || SSL_connect(tls_) != 1) fail("the TLS handshake has failed");
    check(fcntl(descriptor_, F_SETFL, O_NONBLOCK), "fcntl");
  }
  ~LoadSocket() { SSL_free(tls_); }
  LoadSocket(const LoadSocket&) = delete;
  LoadSocket& operator=(const LoadSocket&) = delete;

  [[nodiscard]] int descriptor() const { return descriptor_; }

  // Returns how many bytes are sent, without waiting. The caller must offer the rest again.
  size_t send(BytesView bytes) {
    if (tls_ != nullptr) return transferred(SSL_write(tls_, bytes.data(), static_cast<int>(bytes.size())));
    const ssize_t size = ::send(descriptor_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    return size < 0 && errno == EAGAIN ? 0 : check(size, "send");
  }

  // Without TLS, this waits for input. With TLS, it takes all that has arrived, which may be nothing.
  void receive(FrameReader& reader) {
    if (tls_ == nullptr) {
      if (!reader.receive(descriptor_)) fail(kClosed);
      return;
    }
    size_t size = 0;
    std::span<uint8_t> into = reader.space();
    for (; (size = transferred(SSL_read(tls_, into.data(), static_cast<int>(into.size())))) > 0; reader.add(size))
      into = into.subspan(size);
  }

  void await_input() const {
    pollfd event{descriptor_, POLLIN, 0};
    if (tls_ != nullptr) check(poll(&event, 1, -1), "poll");
  }

 private:
  static constexpr const char* kClosed = "the broker has closed the connection";

  [[nodiscard]] size_t transferred(int result) const {
    if (result > 0) return static_cast<size_t>(result);
    const int error = SSL_get_error(tls_, result);
    if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) fail(kClosed);
    return 0;
  }

  const int descriptor_;
  SSL* tls_ = nullptr;
};

}  // namespace ottla::bench
