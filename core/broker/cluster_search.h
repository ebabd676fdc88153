// Determines a node's id and its cluster before its broker can start. The host sends the requests of the search.
//
// The node repeatedly asks its contacts to describe themselves. What happens next depends on its settings:
//
//   no contacts     The node bootstraps a cluster alone.
//   initial voters  If one of the voters belongs to a cluster, this node joins it. If all report that they have none,
//                   the one with the lowest id chooses the cluster id. So there is no format step, and a node that has
//                   lost its disk creates no second cluster. The id is only a name; the quorum itself is founded in
//                   core/replication/raft/bootstrap.cc.
//   nodes to join   The node never bootstraps. If it has no node id, the controller admits it with a free one.
//
// The node that chooses the cluster id also chooses the founding id, and the other nodes learn both together.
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
#include "core/broker/node_description.h"
#include "core/foundation/base/entropy.h"
#include "core/foundation/base/log_sink.h"
#include "core/replication/controller/channel.h"

namespace ottla {

struct FoundCluster {
  // `self` has no cluster id if this node's broker is to choose one.
  PeerNode self;
  std::vector<BrokerId> voters{};
  // The addresses of the other nodes.
  std::map<BrokerId, std::string> addresses{};
  // A node that joins a cluster never bootstraps one.
  bool joins = false;
  // `has_existed` is set if the cluster has already been bootstrapped.
  bool has_existed = false;

  void configure(BrokerOptions& broker) const;
};

// Returns the quorum leader that a node reports to others. A node reports none until a record is committed, because
// until then a power cut may undo the bootstrap.
BrokerId described_leader(const Broker& broker);
// Whether the data directory has any records in its metadata log. The call blocks.
bool has_metadata_records(Disk& disk);

class ClusterSearch {
 public:
  struct Options {
    // `self` includes the node id and the cluster id if they are known already.
    PeerNode self;
    std::vector<VoterAddress> contacts{};
    // If `joins` is false, the contact addresses are those of the initial voters.
    bool joins = false;
    // A node that already has a metadata log knows the voters, so it need not wait for other nodes to respond.
    bool has_metadata = false;
    // The other nodes of this node's cluster whose addresses it knows.
    std::vector<BrokerId> known_nodes{};
    // `is_secure` is set only if this node is new and its cluster is secure.
    bool is_secure = false;
    // The cluster id to use if this node has to choose one. If it is empty, the node draws a random id.
    std::string new_cluster_id{};
    // The data directory's name, which is used only in messages.
    std::string directory{};
    // The entropy source and the sink must stay alive until the search has an outcome.
    Entropy* entropy = nullptr;
    LogSink* sink = nullptr;
  };
  // The host must deliver exactly one response for each request, which is an error if the request times out.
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
  // Reports that the contact belongs to a secure cluster, and so reveals only the controller's address, if there is a
  // controller.
  void on_secure_member(size_t contact, const std::string& controller, std::string refusal);
  void on_admission(const Result<BrokerId, std::string>& id);
  // Like on_admission(), but takes the controller's response to a registration.
  void on_registration(const Result<ControllerResponse, std::string>& response);
  void cancel();

  // Returns how this node describes itself to others during the search.
  [[nodiscard]] const PeerNode& self() const { return found_.self; }
  [[nodiscard]] const std::optional<Result<FoundCluster, StartError>>& outcome() const { return outcome_; }

 private:
  struct Contact {
    VoterAddress at;
    bool is_in_flight = false;
    // The next three members describe the contact's last response. `has_duplicate` means that another process has this
    // node's id.
    bool has_no_cluster = false;
    bool has_duplicate = false;
    std::string problem{};
  };

  [[nodiscard]] BrokerId configured_id(size_t contact) const;
  void poll();
  void log_waiting();
  // Checks a contact's description for a foreign cluster or a conflicting node id, and returns whether it can be used.
  bool check(size_t at, const NodeDescription& description);
  void learn(size_t contact, const NodeDescription& description);
  void on_duplicate_id(Contact& contact, const std::string& address);
  void request_admission(const std::string& address);
  void conclude();
  [[nodiscard]] bool is_founder() const;
  void finish();
  void fail(std::string why) { outcome_.emplace(Failure(StartError{std::move(why), ErrorCode::bad_setting})); }

  const Options options_;
  // The node is a member if it already belonged to a cluster when it started.
  const bool is_member_;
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
