// The nodes of one process, which share its loop and its job threads. Usually that is one. Several form a cluster of
// their own, and each can be ended and restarted separately.
//
//   start() -> ready() -> stop() -> stopped(), all while the loop runs
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/server/node/local/local_links.h"
#include "cluster/server/node/node.h"

namespace ottla {

// Creates the directories of log.dirs, and checks that they have the data of at most this many nodes, each in a folder.
Result<void, StartError> check_node_directories(const SettingValues& all, const OpenDisk& open, size_t node_count);
// Checks that the process may have enough descriptors for this many nodes.
Result<void, StartError> check_descriptor_limit(size_t node_count, size_t for_each);

class LocalNodes {
 public:
  // Lets the faults of a test cluster take part in the life of each node. It outlives the nodes.
  class Observer {
   public:
    virtual ~Observer() = default;
    // Once for each node, before its first start. The options hold for its restarts, too.
    virtual void configure(size_t /*number*/, NodeOptions&) {}
    // After each start, before the node's first turn.
    virtual void on_started(size_t /*number*/, Node&) {}
    // After the last turn of a node that is killed.
    virtual void on_kill(size_t /*number*/, const Node&) {}
  };

  // The loop and everything in the options must outlive the nodes. Several nodes divide the settings
  // (divide_settings.h), and know each other: their options name no links and no cluster. They have the numbers from 1
  // on. Directories in which a cluster of fewer nodes was kept get new nodes; one of more nodes is refused.
  static Result<std::unique_ptr<LocalNodes>, StartError> start(Loop& loop, const NodeOptions& options, size_t count,
                                                               std::vector<Observer*> observers = {});
  ~LocalNodes();
  LocalNodes(const LocalNodes&) = delete;
  LocalNodes& operator=(const LocalNodes&) = delete;

  // Whether the nodes that run serve clients, and each has all the others in its metadata. Those that are paused do not
  // count.
  [[nodiscard]] bool ready() const;
  // Whether most of the voters run, and are not paused.
  [[nodiscard]] bool has_majority() const;
  // Set when a node has failed.
  [[nodiscard]] std::optional<StartError> failed() const;
  // Stops all nodes, the paused ones included. Each may complete requests in progress for at most `drain`.
  void stop(Duration drain);
  [[nodiscard]] bool stopped() const;

  [[nodiscard]] size_t count() const { return members_.size(); }
  // Those that run, in the order of their numbers.
  [[nodiscard]] std::vector<Node*> nodes() const;

  // --- One of several. `number` counts from 1.
  // Null if it does not run.
  [[nodiscard]] Node* node(size_t number) const;
  // Kills the node, like kill -9. This also removes one that has completed Node::stop().
  void kill(size_t number);
  // Whether a node that is not running had completed Node::stop().
  [[nodiscard]] bool has_stopped_cleanly(size_t number) const;
  // Starts a node that has ended. It takes the same ports and directories as before.
  Result<void, StartError> start(size_t number);
  // Starts a further node with the next number, which joins the others. Most voters must run. A node that was alone
  // has no links, and gets them at its next start.
  Result<void, StartError> add();

  // The URL of the schema registry, whose port this opens if it is not open yet. Empty if it is off.
  Result<std::string, StartError> open_registry();
  // Null if a node on another thread has it.
  [[nodiscard]] RegistryPort* registry() const { return registry_.get(); }

  // The links between the nodes.
  [[nodiscard]] LocalNetwork& network() { return network_; }
  [[nodiscard]] const LocalNetwork& network() const { return network_; }

 private:
  struct Member;
  LocalNodes(Loop& loop, const NodeOptions& options);
  [[nodiscard]] bool is_active(size_t number) const;
  [[nodiscard]] std::vector<BrokerId> voters() const;
  Result<void, StartError> add_members(size_t count);
  void share_process(size_t number);
  Result<void, StartError> find_cluster_id(Entropy& entropy);

  Loop& loop_;
  NodeOptions options_;
  SettingValues settings_;  // as they were given: a single node changes those of the options
  std::vector<Observer*> observers_;
  std::unique_ptr<RegistryPort> registry_;  // null if a node on another thread has it
  // Used only with several nodes:
  SharedCluster cluster_;
  LocalNetwork network_;
  std::vector<std::unique_ptr<Member>> members_;
};

}  // namespace ottla
