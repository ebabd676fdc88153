// A conversation with one node, for the verbs that tell people about its cluster or change it. ask() needs only the
// node at the given address, so it works where the addresses of the others cannot be reached. send_to() needs these
// addresses.
//
//   ClusterClient client("127.0.0.1:9092");
//   const auto told = client.ask<wire::DescribeClusterResponse>(wire::DescribeClusterRequest());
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

// Reads the addresses that an option has, with commas between them. Throws a Complaint if one is wrong.
std::vector<ClientEndpoint> read_addresses(const std::string& text, const char* option = "--bootstrap");

// What a node answers, for people: "UNKNOWN_MEMBER_ID: ...". `why` is the node's own text, if it has sent one.
std::string refusal_text(int16_t error, const wire::Nullable<wire::String>& why = wire::null);

// The options --bootstrap, --config and --json.
struct ClusterChoice {
  std::string bootstrap = kDefaultBootstrap;
  std::string config;  // a file of client settings: how to encrypt, and who logs in
  bool json = false;
};
void add_cluster_options(CLI::App& verb, ClusterChoice& choice);
// Prints what a verb has done. With --json the text is the member "message" of an object.
void print_message(const ClusterChoice& choice, const std::string& text);
// Only --config, for verbs that have other options.
void add_config_option(CLI::App& verb, std::string& file);

// The file that --config names. Who names neither a file nor an address is the admin of a secure node in ./ottla-data,
// if there is one. Otherwise this is empty.
std::string client_file(const std::string& config, const std::string& bootstrap);
std::vector<Property> read_client_file(const std::string& file);
// Takes the settings of such a file. Its addresses replace the default one, but none that the user has named.
void load_client_file(ClientSettings& settings, const std::string& file, std::string& bootstrap);

[[noreturn]] void complain_of_missing_topic(std::string_view topic);

class ClusterClient {
 public:
  static constexpr Duration kPatience = Duration::from_s(5);

  // Connects to one of these addresses. Throws a Complaint if no node answers there within some seconds.
  explicit ClusterClient(const ClusterChoice& choice);

  // Sends a request, and waits for its answer. Nothing if that takes too long. What the answer points to lives as long
  // as this object. Throws a Complaint if the node does not know the request, or ends the connection.
  template <wire::WireMessage Response, wire::WireMessage Request>
  std::optional<Response> ask(const Request& request, Duration patience = kPatience) {
    const auto version = client_.network().version_for<Request>(node_);
    if (!version.has_value()) complain_of_unknown(Request::kApi.key);
    const auto answer = std::make_shared<std::optional<ClientResponse>>();  // which may come too late
    client_.network().send(node_, request, *version, [answer](const ClientResponse& came) { *answer = came; });
    if (!host_.run_until([&] { return answer->has_value(); }, patience)) return std::nullopt;
    Response response;
    if (!answers_.emplace_back(std::move(**answer)).read(arena_, response)) complain_of(answers_.back().error);
    return response;
  }

  // Asks the node that is responsible: a certain one, the leader of a partition, or the coordinator of a group or of a
  // transactional id. Asks again while the answer's error, which error_of(response) finds, is one that passes. Throws a
  // Complaint if nobody answers in time.
  template <wire::WireMessage Response, wire::WireMessage Request, class ErrorOf>
  Response send_to(const ClientTarget& to, const Request& request, ErrorOf error_of,
                  wire::Version highest = wire::kVersionLast) {
    const auto build = [request](wire::Version, wire::Arena& arena) { return arena.make<Request>(request); };
    while (true) {
      answers_.push_back(call(to, wire::message_of<Request>(), build, highest));
      Response response;
      if (!answers_.back().read(arena_, response)) complain_of(ErrorCode::none);
      if (!should_retry(error_from_wire(error_of(response)))) return response;
    }
  }
  // The offsets of a moment (ListOffsets), as consumers of committed records see them. Partitions that nobody leads are
  // missing.
  std::map<TopicPartition, Offset> find_offsets(const std::vector<TopicPartition>& partitions, Timestamp at);

  // All nodes that clients may use, in the order of their ids.
  std::vector<BrokerId> nodes();

  // Which of these nodes take connections.
  std::set<int32_t> find_reachable(const std::map<int32_t, ClientEndpoint>& nodes);

  // Asks several of the nodes that find_reachable() has found, each its own question. Those that do not answer in time
  // are missing. What the answers point to lives as long as this object.
  template <wire::WireMessage Response, wire::WireMessage Request>
  std::map<int32_t, Response> send_to_each(const std::map<int32_t, Request>& requests) {
    const auto came = std::make_shared<std::map<int32_t, ClientResponse>>();
    size_t asked = 0;
    for (const auto& [id, request] : requests) {
      const auto version = client_.network().version_for<Request>(BrokerId(id));
      if (!version.has_value()) continue;
      const auto keep = [came, id = id](const ClientResponse& answer) { came->emplace(id, answer); };
      if (client_.network().send(BrokerId(id), request, *version, keep)) ++asked;
    }
    host_.run_until([&] { return came->size() == asked; }, kPatience);
    std::map<int32_t, Response> responses;
    for (auto& [id, answer] : *came) {
      Response response;
      if (answers_.emplace_back(std::move(answer)).read(arena_, response)) responses.emplace(id, response);
    }
    return responses;
  }

  // For what requests point to.
  [[nodiscard]] wire::Arena& arena() { return arena_; }

 private:
  [[noreturn]] void complain_of(ErrorCode error) const;
  [[noreturn]] void complain_of_unknown(int16_t api_key) const;
  ClientResponse call(const ClientTarget& to, const wire::Message& request, const ClientAdmin::Composer& build,
                    wire::Version highest);
  // Waits a moment if the error is one that passes. False if it does not, or has not passed for a long time.
  bool should_retry(ErrorCode error);

  std::string bootstrap_;
  BrokerId node_{-2};  // the one that answers; -2 is the first address of a ClientNetwork's bootstrap list
  Instant retry_deadline_ = Instant::never();  // when an error that passes has lasted too long
  Client client_;
  ClientHost host_;
  wire::Arena arena_;
  std::deque<ClientResponse> answers_;
};

}  // namespace ottla::cli
