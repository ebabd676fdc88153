// The C functions with owners, for tests. A call that fails returns the text of its error.
#pragma once

#include <ottla/ottla.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

struct Deleter {
  void operator()(ottla_error* error) const { ottla_error_destroy(error); }
  void operator()(ottla_options* options) const { ottla_options_destroy(options); }
  void operator()(ottla_cluster* cluster) const { ottla_cluster_destroy(cluster); }
};
using ErrorPtr = std::unique_ptr<ottla_error, Deleter>;
using OptionsPtr = std::unique_ptr<ottla_options, Deleter>;
using ClusterPtr = std::unique_ptr<ottla_cluster, Deleter>;
using Settings = std::vector<std::pair<std::string, std::string>>;

inline OptionsPtr options_of(const Settings& settings) {
  OptionsPtr options(ottla_options_create());
  for (const auto& [name, value] : settings) {
    const ErrorPtr error(ottla_options_set(options.get(), name.c_str(), value.c_str()));
    if (error) std::abort();
  }
  return options;
}

struct Opened {
  ClusterPtr cluster;
  ErrorPtr error;
};

inline Opened open_cluster(const Settings& settings = {}, int32_t node_count = 1) {
  ottla_cluster* cluster = nullptr;
  const OptionsPtr options = options_of(settings);
  ErrorPtr error(ottla_options_set_node_count(options.get(), node_count));
  if (!error) error.reset(ottla_cluster_open(options.get(), &cluster));
  return {ClusterPtr(cluster), std::move(error)};
}

// Empty if the call fails.
inline std::string servers_of(const ClusterPtr& cluster) {
  const char* servers = nullptr;
  const ErrorPtr error(ottla_cluster_bootstrap_servers(cluster.get(), &servers));
  return servers == nullptr ? "" : servers;
}
inline std::string directory_of(const ClusterPtr& cluster) {
  const char* directory = nullptr;
  const ErrorPtr error(ottla_cluster_data_directory(cluster.get(), &directory));
  return directory == nullptr ? "" : directory;
}
inline ErrorPtr close_cluster(const ClusterPtr& cluster) { return ErrorPtr(ottla_cluster_close(cluster.get())); }
inline std::string message_of(const ErrorPtr& error) { return ottla_error_message(error.get()); }
