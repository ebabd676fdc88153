// What the commands need of a schema registry. All functions throw a CommandError that says what is wrong.
#pragma once

#include <CLI/App.hpp>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/clients/records/registry_client.h"

namespace ottla::cli {

inline constexpr const char* kRegistryOption = "--schema-registry";
void add_registry_option(CLI::App& command, std::string& url);

// When a call that begins now gives up.
Instant registry_deadline();

// The registry at `url`, or in the client's file; otherwise the cluster's own.
std::shared_ptr<RegistryClient> connect_to_registry(const ConnectionOptions& options, const std::string& url);

JsonValue call_registry(RegistryClient& registry, std::string_view method, const std::string& target,
                        std::string_view body = {});
// Nothing if the registry has no such subject, version or setting.
std::optional<JsonValue> find_in_registry(RegistryClient& registry, const std::string& target,
                                          std::string_view method = "GET");

// The prefixes of all contexts but the default one: ":.name:".
std::set<std::string> fetch_contexts(RegistryClient& registry);
// Those of all contexts.
std::set<std::string> fetch_subjects(RegistryClient& registry, bool with_deleted);
// In ascending order; none if there is no such subject.
std::vector<int32_t> fetch_versions(RegistryClient& registry, const std::string& subject, bool with_deleted);
// It may be soft-deleted.
JsonValue fetch_version(RegistryClient& registry, const std::string& subject, int32_t version);

}  // namespace ottla::cli
