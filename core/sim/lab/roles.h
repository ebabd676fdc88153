// Reads the nodes and members that a step names, by number or by the role that they have at this moment. Roles keep a
// script true for every seed and version, while the numbers of the nodes that have them change.
//
//   kill 2      kill 1,3      kill all      kill leader      kill owner topic=orders partition=1 group=billing
//
// Each function reads the next word, and rejects the step if that names nothing. The result is then harmless.
#pragma once

#include <functional>
#include <list>
#include <string>
#include <utility>
#include <vector>

#include "core/sim/lab/group_history.h"
#include "core/sim/lab/lab_world.h"

namespace ottla::sim {

class Roles {
 public:
  // `first_topic` is the one that is meant if the step names none; it is empty if there is none.
  Roles(LabWorld& world, std::string first_topic, const std::list<GroupHistory>& groups, Step& step)
      : world_(world), first_topic_(std::move(first_topic)), groups_(groups), step_(step) {}

  BrokerId node();
  // The word "all" means the nodes for which `applies` holds. `others` are more words that the step accepts there.
  std::vector<BrokerId> nodes(const std::function<bool(BrokerId)>& applies = nullptr,
                              const std::vector<std::string>& others = {});
  using Links = std::vector<std::pair<BrokerId, BrokerId>>;
  // The links between the nodes of this word and those of the next one.
  Links links();
  // The links between the nodes of this word and all other nodes.
  Links links_to_all();
  // The name of the member that has the role "owner".
  std::string owner();

 private:
  // Each returns kNoBroker if it has rejected the step.
  BrokerId find(const std::string& word, const std::vector<std::string>& others);
  BrokerId leader();
  BrokerId follower();
  BrokerId coordinator();

  [[nodiscard]] std::vector<BrokerId> all_nodes() const;
  [[nodiscard]] BrokerId controller() const;  // kNoBroker: there is none
  TopicPartition partition(const std::string& default_topic);
  Links links_between(const std::vector<BrokerId>& first, const std::vector<BrokerId>& second);

  LabWorld& world_;
  const std::string first_topic_;
  const std::list<GroupHistory>& groups_;
  Step& step_;
};

}  // namespace ottla::sim
