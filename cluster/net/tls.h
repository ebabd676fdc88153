// TLS for the sockets of clients and nodes, on both sides. A session reads and writes the socket itself, and says when
// it has to wait.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"

struct ssl_ctx_st;
struct ssl_st;

namespace ottla {

class TlsSession {
 public:
  enum class Outcome : uint8_t { done, wants_read, wants_write, ended, failed };
  struct Moved {
    Outcome outcome;
    size_t size = 0;  // with `done`
  };

  enum class Side : uint8_t { client, server };
  TlsSession(ssl_ctx_st* context, int socket, Side side);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // The handshake must be done before anything else is called.
  Outcome continue_handshake();
  Moved read(std::span<uint8_t> into);
  // Writes one record at most. After wants_write, the caller must offer the same bytes again, or more. The system holds
  // the record back to fill its packets if bytes are left, or if the caller promises that more follow.
  Moved write(BytesView bytes, bool more_follows = false);
  // The subject of the other side's certificate, for which somebody trusted vouches; empty if it has shown none.
  [[nodiscard]] std::string peer_name() const;
  // Why it failed; empty if the other side only went away.
  [[nodiscard]] const std::string& error() const { return error_; }
  // Whether one side has refused the other. Otherwise a failure is only a lost connection.
  [[nodiscard]] bool is_refused() const { return is_refused_; }

 private:
  friend class TlsClient;
  Outcome judge(int result);

  // What OpenSSL reads at once is limited. It goes on by itself after messages that carry no data, and a stranger could
  // send those without an end.
  struct Wire {
    int socket;
    size_t may_receive = 0;
    bool more_follows = false;
  };
  friend struct SocketBio;

  Wire wire_;
  ssl_st* ssl_;
  std::string error_;
  bool is_refused_ = false;
};

// The certificate and the private key of a server.
class TlsServer {
 public:
  struct Options {
    std::string certificates;  // PEM: the server's own one first, then those that vouch for it
    std::string key;           // PEM
    std::optional<std::string> key_password{};
    bool knows_1_2 = true;  // beside TLS 1.3
    bool knows_1_3 = true;
    std::optional<std::string> trusted{};  // PEM: clients are asked for a certificate for which one of these vouches
    bool needs_certificate = false;        // of every client
    // By their IANA names; empty: OpenSSL's. A version of TLS for which there is none is not used.
    std::vector<std::string> cipher_suites{};
  };
  // The error names what is wrong with the certificate or the key.
  static Result<std::shared_ptr<TlsServer>, std::string> make(const Options& options);
  // Answers with this certificate from now on; connections that are open keep theirs. Returns what is wrong with it,
  // and nothing has changed then.
  std::string renew(const Options& options);
  ~TlsServer();
  TlsServer(const TlsServer&) = delete;
  TlsServer& operator=(const TlsServer&) = delete;

  [[nodiscard]] std::unique_ptr<TlsSession> accept(int socket) const {
    return std::make_unique<TlsSession>(context_, socket, TlsSession::Side::server);
  }

 private:
  explicit TlsServer(ssl_ctx_st* context) : context_(context) {}
  ssl_ctx_st* context_;
};

// The certificates that a client trusts.
class TlsClient {
 public:
  struct Options {
    std::string trusted{};    // PEM; empty: those that the system trusts
    bool checks_name = true;  // a server must have a certificate for the name by which it was called
    std::string own{};        // PEM: the key and the certificates for servers that ask
    std::optional<std::string> key_password{};
    // In place of `trusted`: the fingerprint of the only authority that counts. The server has to send that authority
    // along.
    std::string pinned{};
    bool knows_1_2 = true;  // these three as for a server
    bool knows_1_3 = true;
    std::vector<std::string> cipher_suites{};
  };
  static Result<std::shared_ptr<TlsClient>, std::string> make(const Options& options);
  ~TlsClient();
  TlsClient(const TlsClient&) = delete;
  TlsClient& operator=(const TlsClient&) = delete;

  [[nodiscard]] std::unique_ptr<TlsSession> connect(int socket, const std::string& host) const;

 private:
  TlsClient(ssl_ctx_st* context, bool checks_name) : context_(context), checks_name_(checks_name) {}
  ssl_ctx_st* context_;
  bool checks_name_;
  std::string pinned_;
};

}  // namespace ottla
