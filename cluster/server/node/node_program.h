// What run_node.cc and node_threads.cc share: the parts of a program that runs nodes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/server/node/config/load_settings.h"
#include "cluster/server/node/node.h"
#include "cluster/server/node/security/security_setup.h"

namespace ottla {

// Changes the heap, the limit on descriptors and the signal mask. Call it before any thread starts.
void set_up_process(size_t loop_count);
// Writes to standard error, as the settings say. Any thread may use it.
std::unique_ptr<LogSink> make_program_sink(const SettingValues& settings);
// Returns `code`.
int print_error(const std::string& text, int code);

// Watches SIGTERM and SIGINT on one loop of the process. A second signal ends the process at once.
class StopSignals {
 public:
  explicit StopSignals(Loop& loop);
  [[nodiscard]] bool has_come() const { return has_come_; }

 private:
  kj::Promise<void> watch(int number);

  Loop& loop_;
  bool has_come_ = false;
  kj::Promise<void> terminated_;
  kj::Promise<void> interrupted_;
};

// The line that the program prints when its nodes are ready.
class ReadyLine {
 public:
  // `secure` is null for a node that is not secure.
  void add(const Node& node, const SecuritySetup* secure, const std::string& console_url);
  void add(const ReadyLine& other);
  // `who` is "node 1 listens" or "3 nodes listen".
  void print(const std::string& who, const SettingValues& settings, Instant begun) const;

 private:
  std::vector<std::string> listeners_;
  std::vector<std::string> metrics_;
  std::string admin_config_;
  std::string registry_url_;
  std::string console_url_;
};

// Stands for the process, towards a node that has a thread in it. The node calls it on that thread.
class NodeSupervisor {
 public:
  // The supervisor wakes this loop when the node is to stop. Null: the loop is about to be destroyed.
  virtual void set_loop(Loop* loop) = 0;
  [[nodiscard]] virtual bool is_stopping() const = 0;
  // Whether the process has all nodes of this cluster.
  [[nodiscard]] virtual bool has_all_nodes(const MetadataImage& image) const = 0;
  // Whether the other nodes of the process have ended. The supervisor wakes the loop when one does.
  [[nodiscard]] virtual bool is_last() const = 0;
  // Not set for the first node, which has the port of the schema registry.
  [[nodiscard]] virtual std::optional<RegistryAddress> registry_elsewhere() const = 0;
  // The node has its id and its ports. `secure` is null for a node that is not secure.
  virtual void on_started(const Node& node, BrokerId id, const SecuritySetup* secure) = 0;
  virtual void on_ready(const Node& node, const SecuritySetup* secure, const std::string& console_url) = 0;
  virtual void on_caught_up() = 0;  // /health/ready responds with 200
  virtual void on_error(const std::string& text) = 0;

 protected:
  ~NodeSupervisor() = default;
};

// Runs one node on the calling thread, with a loop, job threads and links of its own. Returns its exit code.
int run_supervised_node(LoadedSettings& loaded, const SettingsSource& source, size_t nodes_in_process, LogSink& sink,
                        NodeSupervisor& supervisor);

}  // namespace ottla
