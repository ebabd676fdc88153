#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include "capi/src/client.h"
#include "capi/src/handle.h"
#include "capi/src/options.h"
#include "capi/src/registry.h"
#include "capi/src/simulation_view.h"
#include "cluster/server/embedded/embedded_cluster.h"
#include "core/foundation/base/ascii.h"
#include "core/foundation/json/json.h"

using ottla::EmbeddedCluster;

struct ottla_cluster : ottla::capi::Handle {
  static constexpr const char* kTypeName = "ottla_cluster";

  explicit ottla_cluster(std::unique_ptr<EmbeddedCluster> opened) : cluster(std::move(opened)) {}

  const std::unique_ptr<EmbeddedCluster> cluster;
  std::mutex lifecycle_mutex;  // held during a whole close or the opening of a port, so that other callers wait
  std::atomic<bool> closed = false;
  std::set<std::string> listener_servers;  // all texts that were returned; lifecycle_mutex guards them
};

namespace {

// Returns a text about an open cluster, which lives as long as the handle.
ottla_error* get_text(const ottla_cluster* handle, const char* function, const char** text,
                      const std::string& (EmbeddedCluster::*get)() const) {
  if (ottla_error* error = clear_output(text, function, "the result")) return error;
  if (ottla_error* error = check(handle, function)) return error;
  if (handle->closed) return fail(ErrorCode::closed, std::string(function) + ": the cluster was closed");
  *text = (*handle->cluster.*get)().c_str();
  return nullptr;
}

ottla_error* reject_in_log_callback(const char* function, const char* what) {
  return fail(ErrorCode::invalid_state,
              std::string(function) + ": the cluster's log callback cannot " + what + "; do that in another thread");
}

// Does something with the nodes of an open cluster. Only one caller at a time does.
template <class Action>
ottla_error* with_nodes(ottla_cluster* handle, const char* function, Action&& action) {
  if (ottla_error* error = check(handle, function)) return error;
  if (handle->cluster->is_logging_here()) return reject_in_log_callback(function, "change or query its nodes");
  const std::lock_guard lock(handle->lifecycle_mutex);
  if (handle->closed) return fail(ErrorCode::closed, std::string(function) + ": the cluster was closed");
  return error_or_null(action(*handle->cluster));
}

// It takes no lock, because an operation may wait for long, and must not hold up another one or the close.
ottla_error* run_fault(ottla_cluster* handle, const char* function, const char* operation, const std::string& arguments,
                       int64_t wait_ms = -1, std::string* result = nullptr) {
  if (ottla_error* error = check(handle, function)) return error;
  if (handle->cluster->is_logging_here()) return reject_in_log_callback(function, "change or query its nodes");
  if (handle->closed) return fail(ErrorCode::closed, std::string(function) + ": the cluster was closed");
  auto done = handle->cluster->fault(operation, arguments, ottla::capi::wait_duration(wait_ms));
  if (!done.ok()) return fail(done.error());
  if (result != nullptr) *result = std::move(*done);
  return nullptr;
}

// Runs an operation whose result names a node.
ottla_error* run_for_node(ottla_cluster* handle, const char* function, const char* operation, int64_t wait_ms,
                          int32_t* number) {
  if (ottla_error* error = clear_output(number, function, "the number")) return error;
  std::string result;
  if (ottla_error* error = run_fault(handle, function, operation, "{}", wait_ms, &result)) return error;
  *number = static_cast<int32_t>(ottla::parse_json(result).value().find("node")->integer().value_or(0));
  return nullptr;
}

std::string node_arguments(int32_t number) { return R"({"node":)" + std::to_string(number) + "}"; }

std::string link_arguments(int32_t node, int32_t other) {
  return R"({"node":)" + std::to_string(node) + R"(,"others":[)" + std::to_string(other) + "]}";
}

}  // namespace

ottla_error* ottla_cluster_open(const ottla_options* options, ottla_cluster** cluster) noexcept {
  if (ottla_error* error = clear_output(cluster, __func__, "the cluster")) return error;
  if (options != nullptr) {
    if (ottla_error* error = check(options, __func__)) return error;
  }
  auto opened = EmbeddedCluster::open(options == nullptr ? ottla::ClusterOptions() : options->values);
  if (!opened.ok()) return fail(opened.error());
  *cluster = new ottla_cluster(std::move(opened).value());
  return nullptr;
}

ottla_error* ottla_cluster_bootstrap_servers(const ottla_cluster* cluster, const char** servers) noexcept {
  return get_text(cluster, __func__, servers, &EmbeddedCluster::bootstrap_servers);
}

ottla_error* ottla_cluster_listener_servers(ottla_cluster* cluster, const char* listener,
                                            const char** servers) noexcept {
  if (ottla_error* error = clear_output(servers, __func__, "the result")) return error;
  if (listener == nullptr) return null_argument_error(__func__, "the listener's name");
  std::string result;
  if (ottla_error* error = run_fault(cluster, __func__, "listeners", "{}", -1, &result)) return error;
  const ottla::JsonValue listeners = ottla::parse_json(result).value();
  std::string names;
  for (const ottla::JsonValue& each : listeners.elements()) {
    const std::string& name = each.find("name")->text();
    names += (names.empty() ? "" : ", ") + name;
    if (!ottla::equals_ignore_case(name, listener)) continue;
    const std::lock_guard lock(cluster->lifecycle_mutex);
    *servers = cluster->listener_servers.insert(each.find("bootstrapServers")->text()).first->c_str();
    return nullptr;
  }
  return fail(ErrorCode::resource_not_found,
              std::string(__func__) + ": there is no client listener " + listener + ", only " + names);
}

ottla_error* ottla_cluster_data_directory(const ottla_cluster* cluster, const char** directory) noexcept {
  return get_text(cluster, __func__, directory, &EmbeddedCluster::data_directory);
}

ottla_error* ottla_cluster_schema_registry_url(ottla_cluster* cluster, const char** url) noexcept {
  if (ottla_error* error = clear_output(url, __func__, "the URL")) return error;
  return with_nodes(cluster, __func__, [&](EmbeddedCluster& nodes) {
    auto opened = nodes.schema_registry_url();
    if (opened.ok()) *url = *opened;
    return opened;
  });
}

ottla_error* ottla_cluster_console_url(ottla_cluster* cluster, const char** url) noexcept {
  if (ottla_error* error = clear_output(url, __func__, "the URL")) return error;
  return with_nodes(cluster, __func__, [&](EmbeddedCluster& nodes) {
    auto opened = nodes.console_url(ottla::capi::simulate);
    if (opened.ok()) *url = *opened;
    return opened;
  });
}

ottla_error* ottla_cluster_fault(ottla_cluster* cluster, const char* operation, const char* arguments, int64_t wait_ms,
                                 ottla_buffer** result) noexcept {
  if (result != nullptr) *result = nullptr;
  if (operation == nullptr) return null_argument_error(__func__, "the operation's name");
  std::string text;
  ottla_error* error = run_fault(cluster, __func__, operation, arguments == nullptr ? "{}" : arguments, wait_ms, &text);
  if (error == nullptr && result != nullptr) *result = new ottla_buffer(std::move(text));
  return error;
}

ottla_error* ottla_cluster_kill_node(ottla_cluster* cluster, int32_t number) noexcept {
  return run_fault(cluster, __func__, "kill", node_arguments(number));
}

ottla_error* ottla_cluster_start_node(ottla_cluster* cluster, int32_t number) noexcept {
  return run_fault(cluster, __func__, "restart", node_arguments(number));
}

ottla_error* ottla_cluster_stop_node(ottla_cluster* cluster, int32_t number) noexcept {
  return run_fault(cluster, __func__, "stop", node_arguments(number));
}

ottla_error* ottla_cluster_rolling_restart(ottla_cluster* cluster, int64_t wait_ms) noexcept {
  return run_fault(cluster, __func__, "rolling_restart", "{}", wait_ms);
}

ottla_error* ottla_cluster_add_node(ottla_cluster* cluster, int64_t wait_ms, int32_t* number) noexcept {
  return run_for_node(cluster, __func__, "add_node", wait_ms, number);
}

ottla_error* ottla_cluster_controller(ottla_cluster* cluster, int64_t wait_ms, int32_t* number) noexcept {
  return run_for_node(cluster, __func__, "controller", wait_ms, number);
}

ottla_error* ottla_cluster_pause_node(ottla_cluster* cluster, int32_t number) noexcept {
  return run_fault(cluster, __func__, "pause", node_arguments(number));
}

ottla_error* ottla_cluster_resume_node(ottla_cluster* cluster, int32_t number) noexcept {
  return run_fault(cluster, __func__, "resume", node_arguments(number));
}

ottla_error* ottla_cluster_node_state(ottla_cluster* cluster, int32_t number, int32_t* state) noexcept {
  if (ottla_error* error = clear_output(state, __func__, "the state")) return error;
  std::string nodes;
  if (ottla_error* error = run_fault(cluster, __func__, "nodes", node_arguments(number), -1, &nodes)) return error;
  const std::string name = ottla::parse_json(nodes).value().elements().at(0).find("state")->text();
  *state = name == "killed"    ? OTTLA_NODE_KILLED
           : name == "stopped" ? OTTLA_NODE_STOPPED
           : name == "paused"  ? OTTLA_NODE_PAUSED
                               : OTTLA_NODE_RUNNING;
  return nullptr;
}

ottla_error* ottla_cluster_cut_link(ottla_cluster* cluster, int32_t one, int32_t other) noexcept {
  return run_fault(cluster, __func__, "cut", link_arguments(one, other));
}

ottla_error* ottla_cluster_heal_link(ottla_cluster* cluster, int32_t one, int32_t other) noexcept {
  return run_fault(cluster, __func__, "reconnect", link_arguments(one, other));
}

// Polls, so that others may kill nodes or close the cluster meanwhile.
ottla_error* ottla_cluster_wait(ottla_cluster* cluster, int64_t wait_ms) noexcept {
  constexpr std::chrono::milliseconds kPause{5};
  const auto began = std::chrono::steady_clock::now();
  while (true) {
    std::string problem;
    ottla_error* error = with_nodes(cluster, __func__, [&](EmbeddedCluster& nodes) {
      problem = nodes.under_replicated_partition();
      return ottla::Result<void, ottla::ClusterError>();
    });
    if (error != nullptr || problem.empty()) return error;
    if (wait_ms >= 0 && std::chrono::steady_clock::now() - began >= std::chrono::milliseconds(wait_ms)) {
      return fail(ErrorCode::timed_out,
                  "the replicas are not in sync after " + std::to_string(wait_ms) + " ms; " + problem);
    }
    std::this_thread::sleep_for(kPause);
  }
}

ottla_error* ottla_cluster_close(ottla_cluster* cluster) noexcept {
  if (ottla_error* error = check(cluster, __func__)) return error;
  if (cluster->cluster->is_logging_here()) {
    return reject_in_log_callback(__func__, "close it");
  }
  const std::lock_guard lock(cluster->lifecycle_mutex);
  if (cluster->closed.exchange(true)) return nullptr;
  return error_or_null(cluster->cluster->close());
}

void ottla_cluster_destroy(ottla_cluster* cluster) noexcept {
  if (cluster != nullptr && cluster->is_alive() && cluster->is_in_this_process() &&
      cluster->cluster->is_logging_here()) {
    ottla::capi::abort_on_misuse(__func__, "the cluster's log callback cannot destroy it");
  }
  ottla::capi::destroy(cluster, __func__);
}
