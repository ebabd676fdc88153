// Faults that come exactly while a step of a protocol is under way. Such a step lasts a few milliseconds, so faults at
// random times hardly ever hit it.
//
// A message between two nodes triggers the fault. The plan has the aims of a run. The seed chooses for each fault the message,
// the victim, the kind of fault, and its moment: before the message is delivered, just after that, or when the
// message or its response is lost.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "core/protocol/record/decompression_scratch.h"
#include "core/sim/world/faults/fault_plan.h"
#include "core/sim/world/world.h"

namespace ottla::sim {

class AimedFaults {
 public:
  // Ends the node's process, if possible in this way, and starts it again later.
  using Crash = std::function<void(BrokerId node, Fault how)>;

  // It must live as long as the world's clock runs.
  AimedFaults(const FaultPlan& plan, World& world, FaultCounts& counts, Prng prng, Crash crash);

  // Called when a message arrives. Returns whether its delivery has to wait for a fault.
  bool on_arrival(BrokerId from, BrokerId to, const PeerMessage& message);
  // Lets the next leader of the partition fall behind, and kills its leader. The next one is cut off before the others
  // have reached it. So the third leader has records of the first epoch where the second one has its own.
  void fail_over_twice(const PartitionImage& partition);
  // Kills the partition's leader while a follower gets no metadata. It may lead again before that follower knows.
  void fail_over_unseen(const PartitionImage& partition);
  void stop() { is_stopped_ = true; }

 private:
  enum class Kind : uint8_t { kill, power_cut, pause, delay_outgoing, delay_incoming, cut_one_way, isolate, drop };
  enum class Moment : uint8_t { before_delivery, after_delivery, message_lost, response_lost };
  struct Hit {
    Kind kind;
    BrokerId victim;
    BrokerId peer;  // at the other end of the link, if the fault hits only one
  };

  std::optional<Fault> aim_of(BrokerId from, BrokerId to, const PeerMessage& message);
  bool begins_leader_epoch(const ReplicationRequest& request);
  bool changes_voters(const AppendEntriesRequest& request);
  Hit draw_fault(BrokerId from, BrokerId to, const PeerMessage& message);
  bool schedule(Fault aim, Moment moment, const Hit& fault, BrokerId from, BrokerId to);
  void inject(const Hit& fault);
  void cut(BrokerId from, BrokerId to, Duration duration);
  BrokerId other_than(BrokerId node);

  World& world_;
  FaultCounts& counts_;
  Prng prng_;
  Crash crash_;
  FaultCounts left_;              // faults that may still come, by aim
  BrokerId lagging_ = kNoBroker;  // the follower of fail_over_twice(), until the next election
  std::map<std::pair<TopicId, PartitionIndex>, LeaderEpoch> leader_epochs_;  // the newest that a follower has named
  std::map<BrokerId, uint64_t> isr_requests_;  // the correlation id of each leader's last ISR change
  DecompressionScratch scratch_;
  bool is_stopped_ = false;
};

}  // namespace ottla::sim
