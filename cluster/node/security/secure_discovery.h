// How a new node with the bootstrap secret (bootstrap_secret.h) comes to its secure cluster, without a person.
//
// It asks the nodes that its settings name for certificates, again and again, and responds to the same requests
// meanwhile. If one of them has a cluster, the controller admits it as if it had an invitation. It bootstraps a cluster
// only if it has the lowest id of the initial voters, and all of them have responded that they have none. So a first
// node that has lost its disk makes no second cluster, even while the others are down.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cluster/net/job_threads.h"
#include "cluster/net/loop.h"
#include "cluster/node/security/security_setup.h"

namespace ottla {

struct SecureDiscoveryOptions {
  const SettingValues& node;
  const SecuritySetup& files;
  Incarnation incarnation;
  std::vector<std::string> contacts;  // "host:port"; this node may be among them
  bool may_bootstrap = false;         // they are the initial voters
  std::function<bool()> is_cancelled;
};

// Runs the loop, and has the node's first port and its monitoring port meanwhile. An admitted node has its secrets
// directory afterwards. Otherwise this node is to bootstrap the cluster.
Result<void, StartError> discover_secure_cluster(Loop& loop, JobThreads& threads, LogSink& sink,
                                                 const SecureDiscoveryOptions& options);

}  // namespace ottla
