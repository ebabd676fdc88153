// A blocking admin client for the commands that describe or change a cluster. send() needs only the bootstrap node, so
// it works where the advertised addresses cannot be reached. send_to() needs these addresses.
//
//   ClusterClient client("127.0.0.1:9092");
//   const auto response = client.send<wire::DescribeClusterResponse>(wire::DescribeClusterRequest());
#pragma once

#include <CLI/App.hpp>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/net/client_host.h"
#include "core/client/client.h"
#include "core/client/client_settings.h"
#include "core/model/properties.h"

namespace ottla::cli {

// Where `ottla node` listens by default.
inline constexpr const char* kDefaultBootstrap = "127.0.0.1:9092";
inline constexpr const char* kDefaultData = "ottla-data";
inline constexpr const char* kBootstrapOption = "--bootstrap-server,--bootstrap";

// Reads the addresses that an option has, with commas between them. Throws a CommandError if one is wrong.
std::vector<ClientEndpoint> read_addresses(const std::string& text, const char* option = "--bootstrap-server");

// An error of a response, for messages: "UNKNOWN_MEMBER_ID: ...". `why` is the response's error message, if it has one.
std::string error_text(int16_t error, const wire::Nullable<wire::String>& why = wire::null);

// The options --bootstrap-server, --command-config and --json.
struct ConnectionOptions {
  std::string bootstrap = kDefaultBootstrap;
  std::string config;  // a client configuration file, with TLS and SASL settings
  bool json = false;
  bool all = false;  // only with add_all_option()
};
void add_cluster_options(CLI::App& command, ConnectionOptions& connection_options);
// --all, for commands that cut long tables (ShownRows).
void add_all_option(CLI::App& command, ConnectionOptions& connection_options);
// Prints what a command has done. With --json the text is the member "message" of an object.
void print_message(const ConnectionOptions& connection_options, const std::string& text);
// Only --command-config, for commands that have other options.
void add_config_option(CLI::App& command, std::string& file);

// The file that --command-config names. Without a file and an address, it is the admin's file of a secure node in
// ./ottla-data, if there is one. Otherwise this is empty.
std::string client_file(const std::string& config, const std::string& bootstrap);
std::vector<Property> read_client_file(const std::string& file);
// Loads the settings of such a file. Its addresses replace the default one, but none that the user has named.
void load_client_file(ClientSettings& settings, const std::string& file, std::string& bootstrap);

[[noreturn]] void throw_unknown_topic(std::string_view topic);

class ClusterClient {
 public:
  static constexpr Duration kTimeout = Duration::from_s(5);

  // Connects to one of these addresses. Throws a CommandError if no node responds there within some seconds.
  explicit ClusterClient(const ConnectionOptions& connection_options);

  // Sends a request, and waits for its response. Returns nothing on a timeout. What the response points to lives as
  // long as this object. Throws a CommandError if the node does not support the request, or closes the connection.
  template <wire::WireMessage Response, wire::WireMessage Request>
  std::optional<Response> send(const Request& request, Duration timeout = kTimeout) {
    const auto version = client_.network().version_for<Request>(node_);
    if (!version.has_value()) throw_unsupported_api(Request::kApi.key);
    const auto reply = std::make_shared<std::optional<ClientResponse>>();  // which may come too late
    client_.network().send(node_, request, *version, [reply](const ClientResponse& received) { *reply = received; });
    if (!host_.run_until([&] { return reply->has_value(); }, timeout)) return std::nullopt;
    Response response;
    if (!responses_.emplace_back(std::move(**reply)).read(arena_, response))
      throw_request_failed(responses_.back().error);
    return response;
  }

  // Sends a request to the responsible node: a given one, the leader of a partition, or the coordinator of a group or
  // of a transactional id. Retries while error_of(response) is retriable. Throws a CommandError on a timeout.
  template <wire::WireMessage Response, wire::WireMessage Request, class ErrorOf>
  Response send_to(const ClientTarget& to, const Request& request, ErrorOf error_of,
                   wire::Version highest = wire::kVersionLast) {
    const auto build = [request](wire::Version, wire::Arena& arena) { return arena.make<Request>(request); };
    while (true) {
      responses_.push_back(call(to, wire::message_of<Request>(), build, highest));
      Response response;
      if (!responses_.back().read(arena_, response)) throw_request_failed(ErrorCode::none);
      if (!should_retry(error_from_wire(error_of(response)))) return response;
    }
  }
  // The offsets for a timestamp (ListOffsets), with isolation level read_committed. Partitions without a leader are
  // missing. It sends and retries a request for each partition; fetch_offsets() is for many.
  std::map<TopicPartition, Offset> find_offsets(const std::vector<TopicPartition>& partitions, Timestamp at);

  // All nodes that clients may use, in the order of their ids.
  std::vector<BrokerId> nodes();

  // Which of these nodes accept connections.
  std::set<int32_t> find_reachable(const std::map<int32_t, ClientEndpoint>& nodes);

  // Sends a request to each of several nodes that find_reachable() has found. Those that do not respond in time are
  // missing. What the responses point to lives as long as this object.
  template <wire::WireMessage Response, wire::WireMessage Request>
  std::map<int32_t, Response> send_to_each(const std::map<int32_t, Request>& requests) {
    const auto received = std::make_shared<std::map<int32_t, ClientResponse>>();
    size_t sent = 0;
    for (const auto& [id, request] : requests) {
      const auto version = client_.network().version_for<Request>(BrokerId(id));
      if (!version.has_value()) continue;
      const auto keep = [received, id = id](const ClientResponse& reply) { received->emplace(id, reply); };
      if (client_.network().send(BrokerId(id), request, *version, keep)) ++sent;
    }
    host_.run_until([&] { return received->size() == sent; }, kTimeout);
    std::map<int32_t, Response> responses;
    for (auto& [id, reply] : *received) {
      Response response;
      if (responses_.emplace_back(std::move(reply)).read(arena_, response)) responses.emplace(id, response);
    }
    return responses;
  }

  // For what requests point to.
  [[nodiscard]] wire::Arena& arena() { return arena_; }

 private:
  [[noreturn]] void throw_request_failed(ErrorCode error) const;
  [[noreturn]] void throw_unsupported_api(int16_t api_key) const;
  ClientResponse call(const ClientTarget& to, const wire::Message& request, const ClientAdmin::RequestBuilder& build,
                      wire::Version highest);
  // Backs off and returns true if the error is retriable and the retry deadline has not passed.
  bool should_retry(ErrorCode error);

  std::string bootstrap_;
  BrokerId node_{-2};  // the connected node; -2 is the first address of a ClientNetwork's bootstrap list
  Instant retry_deadline_ = Instant::never();  // retries end at this time
  Client client_;
  ClientHost host_;
  wire::Arena arena_;
  std::deque<ClientResponse> responses_;
};

}  // namespace ottla::cli
