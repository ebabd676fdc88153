// Finds out which node this is and to which cluster it belongs, before its broker can start. The host sends the requests.
//
// The node asks its contacts to describe themselves, again and again. What follows depends on its settings:
//
//   no contacts     It bootstraps a cluster alone.
//   initial voters  If one of them belongs to a cluster, this node does too. If all of them report that they have none,
//                   the one with the lowest id names the cluster. So there is no format step, and a node that has lost
//                   its disk makes no second cluster. The id is only a name: core/replication/raft/bootstrap.cc founds the quorum.
//   nodes to join   It never bootstraps. If it has no id, the controller admits it with a free one.
//
// The node that names the cluster also gives it a founding id, which the others learn with the name.
//
// A secure cluster describes itself only to members, so the controller has to admit every new node. A node that has
// metadata already does not wait long for responses, because it knows enough to rejoin.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/broker/broker.h"
#include "core/broker/membership/node_description.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/log_sink.h"
#include "core/replication/controller/channel.h"

namespace ottla {

struct FoundCluster {
  PeerNode self;  // without a cluster if its broker is to name one
  std::vector<BrokerId> voters{};
  std::map<BrokerId, std::string> addresses{};  // of other nodes
  bool joins = false;                           // it never bootstraps
  bool has_existed = false;                     // the cluster was bootstrapped before

  void configure(BrokerOptions& broker) const;
};

// The leader that a node describes. It names none before a record is committed, because a power cut may undo until
// then that the cluster was bootstrapped.
BrokerId described_leader(const Broker& broker);
// Whether the data directory has records of the metadata log. Blocks.
bool has_metadata_records(Disk& disk);

class ClusterSearch {
 public:
  struct Options {
    PeerNode self;  // with its id and its cluster, as far as it has them
    std::vector<VoterAddress> contacts{};
    bool joins = false;                   // otherwise the contacts are the initial voters
    bool has_metadata = false;            // so it knows the voters, and need not wait for its contacts
    std::vector<BrokerId> known_nodes{};  // the others of its cluster, as far as it has their addresses
    bool is_secure = false;               // and this node is new
    std::string new_cluster_id{};         // if this node has to name the cluster; empty: a random one
    std::string directory{};              // for messages
    Entropy* entropy = nullptr;           // this and the sink outlive the search, until it has an outcome
    LogSink* sink = nullptr;
  };
  // Each gets one response, within a timeout of the host.
  struct Request {
    enum class Kind : uint8_t { describe, admit };
    Kind kind;
    size_t contact;
    std::string address;
  };

  explicit ClusterSearch(Options options);

  void tick(Instant now);
  [[nodiscard]] Instant next_deadline() const;
  std::vector<Request> take_requests() { return std::exchange(requests_, {}); }

  void on_description(size_t contact, const Result<NodeDescription, std::string>& response);
  // The contact belongs to a secure cluster, and tells only the address of the controller, if there is one.
  void on_secure_member(size_t contact, const std::string& controller, std::string refusal);
  void on_admission(const Result<BrokerId, std::string>& id);
  void on_registration(const Result<ControllerResponse, std::string>& response);  // the same
  void cancel();

  // What the node tells others meanwhile.
  [[nodiscard]] const PeerNode& self() const { return found_.self; }
  [[nodiscard]] const std::optional<Result<FoundCluster, StartError>>& outcome() const { return outcome_; }

 private:
  struct Contact {
    VoterAddress at;
    bool is_in_flight = false;
    bool has_no_cluster = false;  // by its last response
    bool has_duplicate = false;   // the same: another process has this node's id
    std::string problem{};        // the same
  };

  [[nodiscard]] BrokerId configured_id(size_t contact) const;
  void poll();
  void log_waiting();
  // Returns whether the description can be used.
  bool check(size_t at, const NodeDescription& description);
  void learn(size_t contact, const NodeDescription& description);
  void on_duplicate_id(Contact& contact, const std::string& address);
  void request_admission(const std::string& address);
  void conclude();
  [[nodiscard]] bool is_founder() const;
  void finish();
  void fail(std::string why) { outcome_.emplace(Failure(StartError{std::move(why), ErrorCode::bad_setting})); }

  const Options options_;
  const bool is_member_;  // the node belonged to a cluster when it started
  std::vector<Contact> contacts_;
  size_t next_contact_ = 0;
  std::vector<Request> requests_;
  FoundCluster found_;
  bool has_seen_cluster_ = false;
  bool is_requesting_admission_ = false;
  std::string admission_problem_;
  std::optional<Result<FoundCluster, StartError>> outcome_;
  Instant now_;
  std::optional<Instant> began_;
  Instant poll_at_;
  Instant log_at_;
  Instant admission_at_;
  Instant duplicate_id_deadline_ = Instant::never();
};

}  // namespace ottla
