// Lets a node find the cluster that it is to join, before its broker can start. The node asks at the addresses that its
// settings name, and at those of the nodes that it hears of there. A new node also needs an id: the controller gives it
// a free one, and writes that down, so that no other node gets the same.
//
// A node that belongs to the cluster already does not wait long for an answer. It knows enough to come back.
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

class ClusterJoiner final : private LoopMember {
 public:
  struct Options {
    PeerNode self;                   // with its id and its cluster, as far as it has them
    std::vector<std::string> seeds;  // "host:port"
    RegisterBroker broker;           // as it is registered if it needs an id
    std::string directory;           // for messages
    LogSink* sink = nullptr;
  };
  struct Found {
    std::string cluster_id;
    BrokerId id = kNoBroker;
    std::map<BrokerId, std::string> others;  // with their addresses
  };
  ClusterJoiner(Loop& loop, Links& links, Options options);
  ~ClusterJoiner() override;

  // Set when the search has ended.
  [[nodiscard]] const std::optional<Result<Found, StartError>>& outcome() const { return outcome_; }

 private:
  static constexpr Duration kAskEvery = Duration::from_ms(100);
  static constexpr Duration kTellEvery = Duration::from_s(10);
  static constexpr Duration kMemberPatience = Duration::from_s(2);
  // How long another process may have this node's id. It may be an earlier process of this node, whose end is not known
  // yet where its machine has failed.
  static constexpr Duration kTwinPatience = Duration::from_s(10);
  struct Place {
    std::string address;
    bool is_asked = false;
    std::string trouble;
  };

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return outcome_.has_value() ? Instant::never() : ask_at_; }
  void ask(size_t place);
  void hear(Place& place, const NodeDescription& said);
  void enroll(size_t place);
  void enrolled(Place& place, const ControllerResponse& response);
  void tell_trouble();
  // Another process has this node's id.
  void meet_twin(Place& place, const std::string& address);
  void conclude();
  void fail(std::string why) { outcome_.emplace(Failure(StartError{std::move(why), ErrorCode::bad_setting})); }

  Loop& loop_;
  Links& links_;
  Options options_;
  const bool is_member_;  // of a cluster, from the beginning
  std::vector<Place> places_;
  Found found_;
  bool enrolls_ = false;
  std::optional<Result<Found, StartError>> outcome_;
  Instant now_;
  Instant ask_at_;
  Instant tell_at_;
  Instant waits_until_;
  Instant twin_until_ = Instant::never();
  // The links may call back when this object is gone. Then they find nothing here.
  std::shared_ptr<ClusterJoiner*> here_ = std::make_shared<ClusterJoiner*>(this);
};

}  // namespace ottla
