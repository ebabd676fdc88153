// A certificate for an EchoHost, and a blocking client that speaks TLS with it.
#pragma once

#include <fstream>
#include <sstream>

#include "cluster/transport/net/tests/test_client_testing.h"
#include "core/foundation/base/tests/source_path.h"

namespace ottla {

// Holds a private key and a self-signed certificate for localhost and 127.0.0.1.
inline std::string localhost_pem() {
  const std::ifstream file(source_path("cluster/transport/net/tests/testdata/localhost.pem"));
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

inline ListenerSecurity localhost_security() {
  auto server = TlsServer::make({.certificates = localhost_pem(), .key = localhost_pem()});
  EXPECT_TRUE(server.ok()) << server.error();
  return {.tls = *server};
}

// Speaks TLS on the blocking socket of a test client.
class TlsTestClient {
 public:
  explicit TlsTestClient(uint16_t port, const TlsClient::Options& options = {.trusted = localhost_pem()},
                         const std::string& host = "localhost")
      : plain_(port), tls_(TlsClient::make(options).value()), session_(tls_->connect(plain_.socket().number(), host)) {
    handshake_ = session_->continue_handshake();
  }

  [[nodiscard]] bool is_connected() const { return handshake_ == TlsSession::Outcome::done; }
  [[nodiscard]] const std::string& error() const { return session_->error(); }
  void send(std::string_view text) { EXPECT_TRUE(try_send(text)) << session_->error(); }
  // Returns false when the other side is gone or takes nothing in time.
  bool try_send(std::string_view text) {
    while (!text.empty()) {
      const TlsSession::Transfer transfer = session_->write(BytesView::of(text));
      if (transfer.outcome != TlsSession::Outcome::done) return false;
      text.remove_prefix(transfer.size);
    }
    return true;
  }
  // Fewer bytes when the other side closes first.
  std::string receive(size_t size) {
    std::string text(size, '\0');
    size_t at = 0;
    while (at < size) {
      const TlsSession::Transfer transfer = session_->read({reinterpret_cast<uint8_t*>(text.data()) + at, size - at});
      ended_ = transfer.outcome == TlsSession::Outcome::ended;
      if (transfer.outcome != TlsSession::Outcome::done) break;
      at += transfer.size;
    }
    text.resize(at);
    return text;
  }
  [[nodiscard]] bool ended() const { return ended_; }
  [[nodiscard]] int descriptor() const { return plain_.socket().number(); }
  // Closes so that the other side sees a reset.
  void abort() {
    session_.reset();
    plain_.abort();
  }

 private:
  TestClient plain_;
  std::shared_ptr<TlsClient> tls_;
  std::unique_ptr<TlsSession> session_;
  TlsSession::Outcome handshake_;
  bool ended_ = false;
};

}  // namespace ottla
