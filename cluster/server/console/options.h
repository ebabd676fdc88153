// What a host tells its console: where to listen, which cluster to show, and who may use it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/clients/admin/arguments.h"
#include "cluster/server/console/budget.h"
#include "cluster/transport/net/tls.h"
#include "core/client/client_settings.h"
#include "core/foundation/model/limits/console.h"
#include "core/foundation/model/limits/http.h"

namespace ottla::console {

inline constexpr uint16_t kDefaultPort = 9080;
inline constexpr std::string_view kClientId = "ottla-console";

// The faults of a cluster that exists for tests (cluster/server/faults/operations.h). The first two throw an admin::Error.
class Faults {
 public:
  virtual ~Faults() = default;
  // Returns the result as JSON. It blocks, so the loop must not call it.
  virtual std::string run(std::string_view operation, const JsonValue& arguments, Duration timeout) = 0;
  [[nodiscard]] virtual bool changes(std::string_view operation) const = 0;
  // Whether these are the credentials in the admin.properties of a secure cluster. It needs no node.
  [[nodiscard]] virtual bool is_admin(const std::string& user, const std::string& password) const = 0;
  // The advertised addresses of the nodes that were added after the start.
  [[nodiscard]] virtual std::vector<ClientEndpoint> added_nodes() const = 0;
};

// Returns the result of the operation "simulate", or throws an admin::Error. It is called on any thread, and must give up
// when `must_stop` returns true.
using Simulate = std::function<std::string(const JsonValue& arguments, const std::function<bool()>& must_stop)>;

struct Options {
  std::string host = "127.0.0.1";         // empty: all addresses of the machine
  std::optional<uint16_t> port{};         // without one it takes kDefaultPort, or a free one
  std::string advertised_host{};          // for the URL, if it listens at all addresses
  std::vector<std::string> host_names{};  // by which browsers may call it (request_checks.h)
  std::shared_ptr<const TlsServer> tls{};
  size_t connections_max = limits::kConsoleConnectionsMax;
  size_t sessions_max = limits::kConsoleSessionsMax;
  size_t port_memory_size = limits::kHttpBufferedSizeMax;
  Budget budget{};
  Duration failed_login_delay = Duration::from_ms(100);

  // How its clients reach the cluster. Without this it has no cluster, and only simulates.
  std::optional<ClientSettings> cluster{};
  std::string command_options{};  // with which the program `ottla` reaches it: "--bootstrap-server kafka:9092"
  // If there are any, each user logs in with one of these SASL mechanisms, and gets a client with these credentials.
  std::vector<std::string> mechanisms{};

  enum class Link : uint8_t {
    open,      // whoever reaches the port may use it
    one_time,  // the URL has a token, which admits one browser
    // The URL has a token that admits any number of browsers. Pages on loopback or from the console's origin may put
    // the console in a frame.
    framed,
  };
  Link link = Link::open;
  std::function<void(const std::string& url)> on_new_link = nullptr;  // when a one-time link has been used
  bool is_read_only = false;
  std::string files{};  // a folder in place of the built-in pages
  Simulate simulate = nullptr;
};

}  // namespace ottla::console
