// Runs a node in a process of its own, so that a test can kill it. The process is forked, so the test must have no
// other threads when it starts.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/server/node/run_node.h"

namespace ottla {

// A port below the range for outgoing connections, so that it is still free when a killed node restarts. It is locked
// against other tests, in the same way as by reserved_port() in bindings-tests/harness/node.py.
uint16_t reserved_port();

class NodeProcess {
 public:
  // Uses the same free port at every start, unless the settings ("name=value") name another.
  NodeProcess(std::string directory, std::vector<std::string> settings, OpenDisk open_disk = open_posix_disk);
  ~NodeProcess() { kill(); }
  NodeProcess(const NodeProcess&) = delete;
  NodeProcess& operator=(const NodeProcess&) = delete;

  // Waits until the node is ready; false when it has ended instead.
  bool start() {
    begin();
    return await_ready();
  }
  // The same in two steps, for nodes that need each other.
  void begin();
  bool await_ready();
  [[nodiscard]] uint16_t port() const { return port_; }
  [[nodiscard]] int node_id() const { return node_id_; }
  // Waits until the node ends, and returns its exit code.
  int await_exit() { return wait(); }
  // Sends SIGTERM and returns the exit code; -1 when the process was killed.
  int stop();
  void kill();
  void signal(int number);
  // Whether the process runs.
  [[nodiscard]] bool alive() const;
  // Processor time that the process has used.
  [[nodiscard]] Duration processor_time() const;
  [[nodiscard]] size_t resident_size() const;
  // Fails the test when the process uses more memory. Does nothing under sanitizers, which need memory of their own.
  void expect_resident_below(size_t size) const;

 private:
  int wait();

  std::string directory_;
  std::vector<std::string> settings_;
  OpenDisk open_disk_;
  pid_t id_ = -1;
  int output_ = -1;
  uint16_t port_ = 0;
  int node_id_ = -1;
};

}  // namespace ottla
