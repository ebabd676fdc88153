// A cluster inside a program. Its nodes run on one loop thread and keep their data in a temporary directory or in a
// permanent one. It changes nothing in the process, and leaves no signal handler, file, thread or port behind.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/server/embedded/callback_sink.h"
#include "core/foundation/base/result.h"
#include "core/foundation/base/time.h"
#include "core/foundation/model/errors.h"
#include "core/foundation/model/settings_values.h"

namespace ottla {

class JsonValue;

struct ClusterOptions {
  // By Kafka's names; the last value for a name applies. A name such as node.2.broker.rack is for that node alone.
  std::vector<std::pair<std::string, std::string>> settings;
  CallbackSink::Callback log;  // empty: no log
  int32_t node_count = 1;
  // For `ottla node --test`. As with `ottla node --dev`, its console needs no token, and `ottla fault` finds it.
  bool has_own_process = false;
};

struct ClusterError {
  ErrorCode code;
  std::string text;  // for a person: what failed, where, and what would be right
};

class EmbeddedCluster {
 public:
  // Returns when every node is ready. After a failure nothing is left behind.
  static Result<std::unique_ptr<EmbeddedCluster>, ClusterError> open(const ClusterOptions& options);
  // Closes the cluster. Errors are logged.
  ~EmbeddedCluster();
  EmbeddedCluster(const EmbeddedCluster&) = delete;
  EmbeddedCluster& operator=(const EmbeddedCluster&) = delete;

  // Both are also valid after the cluster is closed. The servers are one of each node, separated by commas. A node
  // that is added makes a new text, and the earlier ones stay valid.
  [[nodiscard]] const std::string& bootstrap_servers() const;
  [[nodiscard]] const std::string& data_directory() const { return data_directory_; }

  // Opens the port of the schema registry at the first call. The text is valid also after the cluster is closed. Only
  // one thread at a time may call this.
  Result<const char*, ClusterError> schema_registry_url();
  // Like schema_registry_url(), for the web console. The URL contains a token. `simulate` is described in
  // cluster/server/console/options.h, and may be null.
  Result<const char*, ClusterError> console_url(
      const std::function<std::string(const JsonValue&, const std::function<bool()>&)>& simulate);

  // Whether the caller is inside this cluster's log callback. The cluster cannot be closed from there, because close()
  // waits for the callback.
  [[nodiscard]] bool is_logging_here() const { return sink_.is_in_callback(); }

  // Runs an operation of cluster/server/faults/operations.h. The arguments and the result are JSON. Any thread may call
  // this at any time: close() makes it give up.
  Result<std::string, ClusterError> fault(std::string_view operation, std::string_view arguments,
                                          Duration timeout = Duration::from_s(60));

  // Names an under-replicated partition and the reason; empty if all replicas are in the ISR.
  std::string under_replicated_partition();

  // With a permanent directory, completes the requests in progress and syncs all data. With a temporary one, stops at
  // once. The cluster is closed even when this fails. Call it once.
  Result<void, ClusterError> close();

 private:
  struct Components;
  EmbeddedCluster(SettingValues settings, const ClusterOptions& options);
  Result<void, ClusterError> start();
  void add_bootstrap_server(const std::string& address);

  CallbackSink sink_;        // outlives the parts, because they log until they are destroyed
  std::shared_mutex mutex_;  // fault() shares it, and close() takes the components under it
  std::unique_ptr<Components> components_;
  mutable std::mutex servers_mutex_;
  std::deque<std::string> bootstrap_servers_;  // the last is the current one
  std::string data_directory_;
  std::string schema_registry_url_;
  std::string console_url_;
};

}  // namespace ottla
