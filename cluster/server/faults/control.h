// The faults of a cluster that exists for tests: an embedded one, or `ottla node --dev`. No other node has this object.
//
//   Control -> start_nodes() -> run() on other threads -> close() -> the nodes are destroyed -> ~Control
//
// Everything but console::Faults belongs to the nodes' loop. All calls of run() must have returned before it is destroyed.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/server/console/options.h"
#include "cluster/server/console/session.h"
#include "cluster/server/faults/loop_calls.h"
#include "cluster/server/faults/registry.h"
#include "cluster/server/node/dev_faults.h"
#include "cluster/server/node/local/local_nodes.h"

namespace ottla::faults {

inline constexpr std::string_view kAdminClientId = "ottla-faults";
// The clients of the operations and of the console meet no request faults, and are not in the request log.
inline bool is_exempt_client(std::string_view id) { return id == kAdminClientId || id == console::kClientId; }

// What a subject keeps for one cluster. It is made before the nodes and destroyed after them, both on their loop.
class State : public LocalNodes::Observer {
 public:
  // The nodes are about to stop. Ends this subject's threads, and the faults that would hinder a clean stop.
  virtual void close() {}
};

class Control final : public DevFaults {
 public:
  explicit Control(Loop& loop, std::function<void(const Node&)> on_added = nullptr);

  // As LocalNodes::add(), and returns the node's number. It throws an Error.
  size_t add_node();

  // --- DevFaults
  Result<std::unique_ptr<LocalNodes>, StartError> start_nodes(const NodeOptions& options, size_t count) override;
  void close() override;

  // --- console::Faults
  std::string run(std::string_view operation, const JsonValue& arguments, Duration timeout) override;
  [[nodiscard]] bool changes(std::string_view operation) const override;
  [[nodiscard]] bool is_admin(const std::string& user, const std::string& password) const override;
  [[nodiscard]] std::vector<ClientEndpoint> added_nodes() const override;

 private:
  friend class Context;
  [[nodiscard]] ClientSettings admin_settings() const;
  console::Session& admin_session();

  Loop& loop_;
  const std::function<void(const Node&)> on_added_;
  LoopCalls calls_;
  Registry registry_;
  LocalNodes* nodes_ = nullptr;
  std::atomic<size_t> node_count_ = 0;
  BrokerId first_id_ = BrokerId(1);         // the only node of a cluster may have any id
  std::optional<console::Options> access_;  // how clients reach the nodes
  std::string directory_;
  mutable std::mutex mutex_;  // guards added_nodes_ and session_
  std::vector<ClientEndpoint> added_nodes_;
  std::optional<console::Session> session_;
  std::vector<std::unique_ptr<State>> states_;  // their threads use the members above
};

// For run_node().
std::unique_ptr<DevFaults> make_control(Loop& loop);

}  // namespace ottla::faults
