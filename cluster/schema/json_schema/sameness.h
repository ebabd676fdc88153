// Finds out whether two nodes have the same rules throughout. Annotations, the order of members and the names of
// definitions do not count. So what has not changed is compatible, however little we can prove about it.
#pragma once

#include "cluster/schema/json_schema/graph.h"

namespace ottla::json_schema {

class Sameness {
 public:
  explicit Sameness(Steps& steps) : steps_(steps) {}

  // False also if the steps run out.
  bool holds(const Node& a, const Node& b);

 private:
  using Pair = std::pair<const Node*, const Node*>;

  bool have_same_rules(const Node& a, const Node& b);

  Steps& steps_;
  std::map<Pair, bool> known_;
  // The largest number of visits in any call so far. The memory for that many has already been charged.
  size_t visit_count_max_ = 0;
};

}  // namespace ottla::json_schema
