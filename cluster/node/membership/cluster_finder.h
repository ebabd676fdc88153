// Finds out what a node of several must know before its broker can start: the cluster's id, which its directories need,
// and the ids of the nodes whose addresses the settings name.
//
// The node asks each of them. If one belongs to a cluster, this node does, too. If all say that they belong to none,
// the one with the lowest id makes up a new id, and the others hear of it. So there is no format step, and a node whose
// disk was replaced comes back to its cluster as soon as one of the others has told it who leads there. The id is only
// a name: who founds the cluster, and when, is the quorum's business (core/raft/founding.cc).
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/net/host.h"
#include "cluster/node/config/endpoints.h"
#include "cluster/rpc/links.h"
#include "core/base/entropy.h"

namespace ottla {

// Says to the node that another one, which runs, has its id.
std::string twin_text(const PeerNode& self, const std::string& other);

class ClusterFinder final : private LoopMember {
 public:
  struct Options {
    PeerNode self;                     // with the cluster that its directories name, if they do
    std::vector<VoterAddress> voters;  // as the settings name them
    Entropy* entropy = nullptr;        // this and the next two outlive the finder
    JobThreads* threads = nullptr;
    LogSink* sink = nullptr;
  };
  struct Found {
    std::string cluster_id;
    std::vector<VoterAddress> voters;  // of whom all ids are known. Without this node: it founds nothing, and joins
    bool existed = false;              // the cluster was founded before
  };
  ClusterFinder(Loop& loop, Links& links, Options options);
  ~ClusterFinder() override;

  // Takes calls of the others at this socket.
  void listen(FileDescriptor socket);
  // Gives the sockets back, in their order.
  std::vector<FileDescriptor> stop_listening() { return host_->release_listeners(); }
  [[nodiscard]] const std::optional<Found>& found() const { return found_; }
  // Why it can find none, if that is certain.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }

 private:
  static constexpr Duration kAskEvery = Duration::from_ms(100);
  static constexpr Duration kTellEvery = Duration::from_s(10);
  static constexpr Duration kTwinPatience = Duration::from_s(10);  // as in ClusterJoiner
  // How long a node that belongs to a cluster waits for the ids of the others. It gets to know them later, too.
  static constexpr Duration kMemberPatience = Duration::from_s(2);
  class RejectingHandler;
  struct Voter {
    VoterAddress at;
    bool is_asked = false;  // and has not answered yet
    bool has_answered = false;
    bool is_reported = false;  // the log says that it has a wrong id
  };

  void turn(Instant now) override;
  [[nodiscard]] bool wants_turn() const override { return false; }
  [[nodiscard]] Instant next_deadline() const override { return found_.has_value() ? Instant::never() : ask_at_; }
  void heard(size_t index, const NodeDescription& said);
  // Another process has this node's id, and a link to the node that says so.
  void meet_twin(const std::string& address);
  void conclude();

  Loop& loop_;
  Links& links_;
  Options options_;
  const bool is_member_;     // of a cluster, from the beginning
  bool is_founded_ = false;  // there is a cluster, so it need not wait for all
  std::unique_ptr<RejectingHandler> handler_;
  std::unique_ptr<Host> host_;
  std::vector<Voter> voters_;
  std::optional<Found> found_;
  std::string trouble_;
  Instant twin_until_ = Instant::never();
  Instant ask_at_;
  Instant tell_at_;
  Instant waits_until_;
  Instant now_;
  // The links may call back when the finder is gone. Then they find nothing here.
  std::shared_ptr<ClusterFinder*> place_ = std::make_shared<ClusterFinder*>(this);
};

}  // namespace ottla
