// Several nodes as processes, and what clients hear from each of them.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/node/tests/node_process_testing.h"
#include "core/os/tests/temporary_directory_testing.h"

namespace ottla {

class SeveralNodes : public testing::Test {
 protected:
  static constexpr Duration kPatience = Duration::from_s(20);

  // What the leader of the metadata quorum says.
  struct QuorumSeen {
    int32_t leader = -1;
    std::vector<int32_t> voters;
    std::vector<int32_t> observers;
  };

  // Creates a topic with one partition through the node, and returns whether it was acknowledged.
  bool create(size_t node, const std::string& topic, Duration patience = kPatience, int16_t copies = 1);
  // The same while nodes fail. A request that was on its way may be lost, and its topic may exist all the same. So each
  // try has another name.
  bool create_in_the_end(size_t node, const std::string& name);
  // The topics that the node knows.
  std::vector<std::string> topics(size_t node);
  void expect_all_topics(size_t node);
  // The topic's only partition, as the node knows it.
  struct PartitionSeen {
    int32_t leader = -1;  // -1: none
    size_t in_sync = 0;
  };
  PartitionSeen partition_of(size_t node, const std::string& topic);
  QuorumSeen quorum(size_t node);
  // Asks the node until the quorum is as expected. Returns false if that takes too long.
  bool await_quorum(size_t node, const std::function<bool(const QuorumSeen&)>& is_expected);
  // The node that leads the metadata quorum.
  size_t find_leader();

  TemporaryDirectory directory_;
  std::vector<std::unique_ptr<NodeProcess>> nodes_;
  std::set<std::string> acknowledged_;
};

}  // namespace ottla
