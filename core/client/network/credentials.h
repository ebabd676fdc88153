// How a client authenticates by SASL.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "core/foundation/base/time.h"

namespace ottla {

// Where a client gets tokens by its client credentials (RFC 6749, section 4.4).
struct TokenEndpoint {
  std::string url;
  std::string client_id;
  std::string client_secret;
  std::string scope{};
  bool encodes_header = false;  // sasl.oauthbearer.header.urlencode
  std::string truststore{};     // a file; empty: the system's
  std::string truststore_password{};
  Duration timeout = Duration::from_s(10);
  Duration backoff_min = Duration::from_ms(100);
  Duration backoff_max = Duration::from_s(10);
};

// Requests to the endpoint need sockets, so the host makes them (cluster/transport/http/token_client.h).
class TokenSource {
 public:
  // With neither a token nor an error, a request is under way.
  struct State {
    std::string token{};  // empty: there is none that is still valid
    // The error of the last token request.
    std::string error{};
  };
  virtual ~TokenSource() = default;
  // Never blocks.
  virtual State current() = 0;
  // A broker has refused the token. The provider may have dropped its key, so another one should come soon.
  virtual void on_refused() = 0;
};

struct ClientCredentials {
  std::string mechanism;
  std::string user;
  std::string password;  // or the token, with OAUTHBEARER
  // In place of that token. The host adds the source.
  std::optional<TokenEndpoint> token_endpoint{};
  std::shared_ptr<TokenSource> tokens{};
};

}  // namespace ottla
