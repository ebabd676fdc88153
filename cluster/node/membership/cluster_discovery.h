// Finds out what a node of a multi-node cluster must know before its broker can start: the cluster's id, which its
// directories need, and the ids of the nodes whose addresses the settings name.
//
// The node queries each of them. If one belongs to a cluster, this node does, too. If none does, the one with the
// lowest id generates a cluster id, and the others adopt it. So there is no format step, and a node whose disk was
// replaced rejoins its cluster as soon as another node reports the leader. The id is only a name: the quorum decides
// who bootstraps the cluster, and when (core/raft/bootstrap.cc).
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/net/host.h"
#include "cluster/node/config/endpoints.h"
#include "cluster/node/membership/rejecting_handler.h"
#include "cluster/rpc/links.h"
#include "core/base/entropy.h"

namespace ottla {

// The error for a node whose id another running node has.
std::string duplicate_id_text(const PeerNode& self, const std::string& other);

class ClusterDiscovery final : private EventHandler {
 public:
  struct Options {
    PeerNode self;                     // with the cluster that its directories name, if they do
    std::vector<VoterAddress> voters;  // as the settings name them
    std::string new_cluster_id{};      // if this node has to name the cluster; empty: a random one
    Entropy* entropy = nullptr;        // this and the next two outlive the finder
    JobThreads* threads = nullptr;
    LogSink* sink = nullptr;
  };
  struct DiscoveredCluster {
    std::string cluster_id;
    std::vector<VoterAddress> voters;  // all with known ids. If this node is missing, it joins and does not bootstrap
    bool existed = false;              // the cluster was bootstrapped before
    Offset recovery{0};                // of the cluster, if this node is new
  };
  ClusterDiscovery(Loop& loop, Links& links, Options options);
  ~ClusterDiscovery() override;

  // Accepts connections from other nodes on this socket.
  void listen(FileDescriptor socket);
  // Gives the sockets back, in their order.
  std::vector<FileDescriptor> stop_listening() { return host_->release_listeners(); }
  [[nodiscard]] const std::optional<DiscoveredCluster>& found() const { return found_; }
  // Set when the search has failed for good.
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  static constexpr Duration kPollInterval = Duration::from_ms(100);
  static constexpr Duration kLogInterval = Duration::from_s(10);
  static constexpr Duration kDuplicateIdTimeout = Duration::from_s(10);  // as in ClusterJoiner
  // How long a node that belongs to a cluster waits for the ids of the others. It can also learn them later.
  static constexpr Duration kMemberTimeout = Duration::from_s(2);
  struct Voter {
    VoterAddress at;
    bool is_in_flight = false;  // a request to it awaits its response
    bool has_responded = false;
    bool is_reported = false;  // its wrong id has been logged
  };

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return found_.has_value() ? Instant::never() : poll_at_; }
  void on_description(size_t index, const NodeDescription& description);
  // Another process has this node's id, and a link to the node that reports it.
  void on_duplicate_id(const std::string& address);
  void finish_discovery();

  Loop& loop_;
  Links& links_;
  Options options_;
  const bool is_member_;          // the node belonged to a cluster when it started
  bool is_bootstrapped_ = false;  // there is a cluster, so it need not wait for all
  RejectingHandler handler_;
  std::unique_ptr<Host> host_;
  std::vector<Voter> voters_;
  std::optional<DiscoveredCluster> found_;
  std::string error_;
  Instant duplicate_id_deadline_ = Instant::never();
  Instant poll_at_;
  Instant log_at_;
  Instant member_deadline_;
  Instant now_;
  // The links may call back after the finder is destroyed. This is null then.
  std::shared_ptr<ClusterDiscovery*> self_ = std::make_shared<ClusterDiscovery*>(this);
};

}  // namespace ottla
