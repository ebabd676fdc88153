// Sends certificate requests to nodes from a process that is not a node. A request blocks, and runs a loop of its own.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/server/node/security/secrets_directory.h"
#include "cluster/transport/rpc/peer_authenticator.h"
#include "core/foundation/base/log_sink.h"

namespace ottla {

class NodeClient final : PeerAuthenticator, LogSink {
 public:
  // Presents the certificate of the node with this directory, and trusts what that node trusts.
  static Result<std::shared_ptr<TlsClient>, std::string> tls_of(const SecretsDirectory& secrets);

  // A request is sent only to a node with the id and the epoch of `wanted`, and with its certificate if it names one.
  NodeClient(std::shared_ptr<TlsClient> tls, std::optional<NodeIdentity> wanted)
      : tls_(std::move(tls)), wanted_(std::move(wanted)) {}

  Result<CertificateResponse, std::string> send(const std::string& address, const CertificateRequest& request);
  // The node that has sent the last response.
  [[nodiscard]] const NodeIdentity& callee() const { return callee_; }

 private:
  std::unique_ptr<TlsSession> begin_tls(int socket, TlsSession::Side) override { return tls_->connect(socket, ""); }
  [[nodiscard]] std::optional<NodeIdentity> find_member(const std::string& subject) const override;
  bool accepts(const NodeIdentity& node) override;
  void write(LogLevel, std::string_view, std::span<const LogField>) override {}  // errors are returned, not logged
  [[nodiscard]] bool is_enabled(LogLevel) const override { return false; }

  std::shared_ptr<TlsClient> tls_;
  std::optional<NodeIdentity> wanted_;
  NodeIdentity callee_;
};

}  // namespace ottla
