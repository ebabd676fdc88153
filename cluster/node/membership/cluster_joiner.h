// Lets a node find the cluster that it is to join, before its broker can start. The node queries the addresses in its
// settings, and those of the nodes that it discovers there. A new node also needs an id: the controller assigns a free
// one and records it, so that no other node gets the same. A node that is a member already does not wait long for a
// response, because it knows enough to rejoin.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/net/loop.h"
#include "cluster/rpc/links.h"
#include "core/base/log_sink.h"
#include "core/broker/start_error.h"

namespace ottla {

class ClusterJoiner final : private EventHandler {
 public:
  struct Options {
    PeerNode self;                   // with its id and its cluster, as far as it has them
    std::vector<std::string> seeds;  // "host:port"
    RegisterBroker broker;           // as it is registered if it needs an id
    std::string directory;           // for messages
    LogSink* sink = nullptr;
  };
  struct DiscoveredCluster {
    std::string cluster_id;
    BrokerId id = kNoBroker;
    std::map<BrokerId, std::string> others;  // with their addresses
    Offset recovery{0};                      // of the cluster, if this node is new
  };
  ClusterJoiner(Loop& loop, Links& links, Options options);
  ~ClusterJoiner() override;

  // Set when the search has ended.
  [[nodiscard]] const std::optional<Result<DiscoveredCluster, StartError>>& outcome() const { return outcome_; }

 private:
  static constexpr Duration kPollInterval = Duration::from_ms(100);
  static constexpr Duration kLogInterval = Duration::from_s(10);
  static constexpr Duration kMemberTimeout = Duration::from_s(2);
  // How long another process may have this node's id. It may be an earlier incarnation of this node whose machine has
  // failed, which the cluster has not detected yet.
  static constexpr Duration kDuplicateIdTimeout = Duration::from_s(10);
  struct Contact {
    std::string address;
    bool is_in_flight = false;
    std::string error;
  };

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return outcome_.has_value() ? Instant::never() : poll_at_; }
  void query(size_t contact);
  void on_description(Contact& contact, const NodeDescription& description);
  void allocate_id(size_t contact);
  void on_registered(Contact& contact, const ControllerResponse& response);
  void log_waiting();
  // Another process has this node's id.
  void on_duplicate_id(Contact& contact, const std::string& address);
  void finish_discovery();
  void fail(std::string why) { outcome_.emplace(Failure(StartError{std::move(why), ErrorCode::bad_setting})); }

  Loop& loop_;
  Links& links_;
  Options options_;
  const bool is_member_;  // the node belonged to a cluster when it started
  std::vector<Contact> contacts_;
  DiscoveredCluster found_;
  bool is_requesting_id_ = false;
  std::optional<Result<DiscoveredCluster, StartError>> outcome_;
  Instant now_;
  size_t next_contact_ = 0;
  Instant poll_at_;
  Instant log_at_;
  Instant member_deadline_;
  Instant duplicate_id_deadline_ = Instant::never();
  // The links may call back after this object is destroyed. This is null then.
  std::shared_ptr<ClusterJoiner*> self_ = std::make_shared<ClusterJoiner*>(this);
};

}  // namespace ottla
