// A broker, and a test that plays the only other node of its cluster. Node 1 is the broker, and has the topics and
// coordinators of TransactionHost. Node 2 is the test: it receives the broker's messages, and responds or does not.
// Its rack is "there".
//
//   TwoNodeHost host;
//   host.create_on_peer("far");                     // on node 2
//   const PeerMessage request = host.take_message();        // the only message since the last call
//   host.send_to_broker({.correlation_id = request.correlation_id, .what = TransactionCheckResult{...}});
#pragma once

#include <string>
#include <vector>

#include "core/broker/tests/coordinators/transactions_testing.h"

namespace ottla {

struct TwoNodeHost : TransactionHost {
  explicit TwoNodeHost(Settings settings = {});

  static constexpr BrokerId kOther{2};
  void send_to_broker(PeerMessage message);
  // What the broker has sent since the last call, without the messages of the metadata quorum.
  std::vector<PeerMessage> take_messages();
  PeerMessage take_message();
  // The link ends, and another one opens.
  void renew_link();

  // A topic with all partitions on node 2.
  void create_on_peer(std::string_view name, int32_t partition_count = 1);
  // A topic whose partitions have replicas on these nodes. The first one leads.
  void create_on(std::string_view name, const std::vector<int32_t>& nodes, int32_t partition_count = 1);
  // Only the request for that. Its response waits for a heartbeat, in which node 2 says that it has all metadata.
  void send_creation(std::string_view name, const std::vector<int32_t>& nodes, int32_t partition_count = 1);
  void heartbeat(bool wants_fence = false);
  // Node 2 leads the partition, and asks for another ISR.
  void set_isr(std::string_view name, const std::vector<int32_t>& nodes);
  // Fences node 2 and lets it return, so that it leads its partitions in a new epoch.
  void renew_leadership();
  [[nodiscard]] const PartitionImage& partition(std::string_view topic, int32_t index = 0);

 private:
  ControllerResponse send_to_controller(ControllerRequest request);

  Incarnation incarnation_{{2}};
  int64_t epoch_ = -1;
  uint64_t last_correlation_id_ = 1000;
};

}  // namespace ottla
