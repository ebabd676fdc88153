// Runs several nodes in one process, so that they use the cores of a large machine. Each is a whole node as run_node.h
// has it, on a thread named ottla-node-ID, with its own loop, job threads, links and directory. They share only the log
// and the name of their machine.
//
// The first node bootstraps or joins a cluster, as the settings say. The others join the first one. In a secure cluster
// it invites them. Only the first node serves the schema registry.
//
// The nodes end together. A signal stops all of them. If one fails, the others stop cleanly, and the process exits with
// that node's error.
#pragma once

#include "cluster/server/node/config/load_settings.h"

namespace ottla {

// Returns an exit code of run_node.h.
int run_node_threads(const SettingsSource& source, size_t node_count);

}  // namespace ottla
