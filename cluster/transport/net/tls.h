// TLS for the sockets of clients and nodes, on both sides. A session reads and writes the socket itself, and reports
// when it has to wait.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "core/foundation/base/bytes.h"
#include "core/foundation/base/result.h"
#include "core/foundation/model/limits/certificates.h"

struct ssl_ctx_st;
struct ssl_st;

namespace ottla {

class TlsSession {
 public:
  enum class Outcome : uint8_t { done, wants_read, wants_write, ended, failed };
  // Whether the call must be repeated when the socket is ready.
  static bool is_blocked(Outcome outcome) { return outcome == Outcome::wants_read || outcome == Outcome::wants_write; }
  struct Transfer {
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
  // Reads many records with one system call. It takes no more from the socket than fits `into`, so only the end of a
  // record or a flood of tiny ones stays in the session.
  Transfer read(std::span<uint8_t> into);
  // Whether the last read has delivered all that had arrived. Then the next one can wait for the socket.
  [[nodiscard]] bool is_drained() const { return is_drained_; }
  // Whether the other side has only stopped sending, with or without close_notify. It may still read.
  [[nodiscard]] bool is_half_closed() const { return end_ == Outcome::ended || (wire_.is_at_end && !is_rejected_); }
  // What the last read has cost, in bytes. It includes padding, messages without data, and a minimum for each record.
  [[nodiscard]] size_t last_read_cost() const { return wire_.read_cost; }
  // Writes up to kWriteSizeMax with one system call. After wants_write, the caller must offer the same bytes again, or
  // more. The system holds the end back to fill its packets if bytes are left, or if `more_follows` is set.
  Transfer write(BytesView bytes, bool more_follows = false);
  static constexpr size_t kWriteSizeMax = size_t{64} * 1024;
  // From now on OpenSSL keeps its two buffers of 16 KiB. By default it allocates one for each record.
  void keep_buffers();
  // The subject of the other side's certificate, which a trusted CA has signed; empty if it has presented none.
  [[nodiscard]] std::string peer_name() const;
  // The fingerprints of that certificate and of its chain. The last one is that of the trusted CA.
  [[nodiscard]] std::vector<std::string> peer_fingerprints() const;
  // The issuer of the certificate that this side presents; empty if it has none.
  [[nodiscard]] std::string own_issuer() const;
  // The channel binding tls-exporter of RFC 9266. Both ends of a session have the same bytes, and no other session has.
  [[nodiscard]] std::string channel_binding() const;
  // Why it failed; empty if the other side only went away.
  [[nodiscard]] const std::string& error() const { return error_; }
  // Whether one side has rejected the other. Otherwise a failure is only a lost connection.
  [[nodiscard]] bool is_rejected() const { return is_rejected_; }

 private:
  friend class TlsClient;
  Outcome classify(int result);
  Outcome send_records(BytesView records, bool more_follows);

  // What OpenSSL reads at once is limited. It keeps reading after messages that carry no data, and an unauthenticated
  // client could send those endlessly.
  static constexpr size_t kReadCostMax = size_t{64} * 1024;
  static constexpr size_t kReceiveCostMin = 512;  // each time OpenSSL asks for bytes; a record takes two
  static constexpr size_t kReadAheadMax = size_t{128} * 1024;
  struct Wire {
    int socket;
    size_t read_cost = 0;
    size_t read_cost_max = 0;
    size_t read_ahead_size = 0;      // 0 in the handshake
    bool may_receive = true;         // false: there is something to deliver already
    bool is_socket_empty = false;    // it had less than was asked for
    bool is_at_end = false;          // the other side has shut down its half of the socket
    BytesView ahead{};               // received, and not taken by OpenSSL
    std::vector<uint8_t> kept{};     // has the bytes of `ahead` between reads
    BytesBuffer* records = nullptr;  // collects what OpenSSL writes; null: that goes to the socket
    std::vector<uint8_t> unsent{};   // the end of the last write, which the socket has not taken
  };
  friend struct SocketBio;

  Wire wire_;
  // The plaintext size of the last write, whose end may still be in Wire::unsent.
  size_t unsent_plain_size_ = 0;
  bool is_drained_ = false;
  std::optional<Outcome> end_;  // a read has seen it behind the bytes that it delivered
  ssl_st* ssl_;
  std::string error_;
  bool is_rejected_ = false;
};

// The certificate and the private key of a server.
class TlsServer {
 public:
  struct Options {
    std::string certificates;  // PEM: the server's own one first, then its chain
    std::string key;           // PEM
    std::optional<std::string> key_password{};
    bool enable_tls_1_2 = true;  // beside TLS 1.3
    bool enable_tls_1_3 = true;
    std::optional<std::string> trusted{};  // PEM: clients are asked for a certificate that one of these CAs has signed
    // If this is set, every client must present a certificate.
    bool require_client_certificate = false;
    // By their IANA names; empty: OpenSSL's. A version of TLS for which there is none is not used.
    std::vector<std::string> cipher_suites{};
    size_t client_chain_size_max = limits::kClientChainSizeMax;
  };
  // The error names what is wrong with the certificate or the key.
  static Result<std::shared_ptr<TlsServer>, std::string> make(const Options& options);
  // Presents this certificate from now on; connections that are open keep theirs. Returns what is wrong with it,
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
    std::string trusted{};        // PEM; empty: those that the system trusts
    bool verify_hostname = true;  // a server must have a certificate for the host name that the client used
    std::string own{};            // PEM: the key and the certificates for servers that request them
    std::optional<std::string> key_password{};
    // In place of `trusted`: the fingerprint of the only trusted CA. The server has to include that CA in its chain.
    std::string pinned{};
    bool enable_tls_1_2 = true;  // these three as for a server
    bool enable_tls_1_3 = true;
    std::vector<std::string> cipher_suites{};
    // Any server is accepted. The caller must authenticate it in another way, with the session's channel binding.
    bool skips_verification = false;
  };
  static Result<std::shared_ptr<TlsClient>, std::string> make(const Options& options);
  ~TlsClient();
  TlsClient(const TlsClient&) = delete;
  TlsClient& operator=(const TlsClient&) = delete;

  [[nodiscard]] std::unique_ptr<TlsSession> connect(int socket, const std::string& host) const;

 private:
  TlsClient(ssl_ctx_st* context, bool verify_hostname) : context_(context), verify_hostname_(verify_hostname) {}
  ssl_ctx_st* context_;
  bool verify_hostname_;
  std::string pinned_;
};

}  // namespace ottla
