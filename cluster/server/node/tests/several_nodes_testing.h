// Several nodes as processes, and the metadata that clients get from each of them.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/server/node/tests/node_process_testing.h"
#include "core/foundation/os/tests/temporary_directory_testing.h"

namespace ottla {

class SeveralNodes : public testing::Test {
 protected:
  static constexpr Duration kTimeout = Duration::from_s(20);

  // The result of DescribeQuorum.
  struct QuorumInfo {
    int32_t leader = -1;
    std::vector<int32_t> voters;
    std::vector<int32_t> observers;
  };

  // Creates a topic with one partition through the node, and returns whether it was acknowledged.
  bool create(size_t node, const std::string& topic, Duration timeout = kTimeout, int16_t replication_factor = 1);
  // The same while nodes fail. A request in flight may be lost, and its topic may exist all the same. So each
  // try has another name.
  bool create_eventually(size_t node, const std::string& name);
  // The topics that the node knows.
  std::vector<std::string> topics(size_t node);
  void expect_all_topics(size_t node);
  // The topic's only partition, as the node knows it.
  struct PartitionInfo {
    int32_t leader = -1;  // -1: none
    size_t isr_size = 0;
  };
  PartitionInfo partition_of(size_t node, const std::string& topic);
  QuorumInfo quorum(size_t node);
  // Polls the node until the quorum is as expected. Returns false if that takes too long.
  bool await_quorum(size_t node, const std::function<bool(const QuorumInfo&)>& is_expected);
  // The node that leads the metadata quorum.
  size_t find_leader();

  TemporaryDirectory directory_;
  std::vector<std::unique_ptr<NodeProcess>> nodes_;
  std::set<std::string> acknowledged_;
};

}  // namespace ottla
