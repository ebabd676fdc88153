// A broker, and a test that plays the only other node of its cluster. Node 1 is the broker, and has the topics and
// coordinators of TransactionHost. Node 2 is the test: it hears what the broker says to it, and answers or does not.
// Its rack is "there".
//
//   WithOtherNode host;
//   host.create_there("far");                     // on node 2
//   const PeerMessage asked = host.hear();        // the only message since the last call
//   host.say({.question = asked.question, .what = TransactionCheckResult{...}});
#pragma once

#include <string>
#include <vector>

#include "core/broker/tests/coordinators/transactions_testing.h"

namespace ottla {

struct WithOtherNode : TransactionHost {
  explicit WithOtherNode(Settings settings = {});

  static constexpr BrokerId kOther{2};
  void say(PeerMessage message);
  // What the broker has said since the last call, without the messages of the metadata quorum.
  std::vector<PeerMessage> hear_all();
  PeerMessage hear();
  // The link ends, and another one opens.
  void renew_link();

  // A topic with all partitions on node 2.
  void create_there(std::string_view name, int32_t partition_count = 1);
  // A topic whose partitions have copies on these nodes. The first one leads.
  void create_on(std::string_view name, const std::vector<int32_t>& nodes, int32_t partition_count = 1);
  // Node 2 leads the partition, and asks for another in-sync set.
  void set_isr(std::string_view name, const std::vector<int32_t>& nodes);
  // Adds a partition on node 2 to a topic.
  void widen_there(std::string_view name);
  // Fences node 2 and lets it return, so that it leads its partitions in a new epoch.
  void renew_leadership();
  [[nodiscard]] const PartitionImage& partition(std::string_view topic, int32_t index = 0);

 private:
  ControllerResponse ask_controller(ControllerRequest request);
  void beat(bool wants_fence = false);

  Incarnation incarnation_{{2}};
  int64_t epoch_ = -1;
  uint64_t last_question_ = 1000;
};

}  // namespace ottla
