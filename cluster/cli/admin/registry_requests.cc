#include "cluster/cli/admin/registry_requests.h"

#include <algorithm>

#include "cluster/cli/record_client.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla::cli {

void add_registry_option(CLI::App& command, std::string& url) {
  command
      .add_option(kRegistryOption, url,
                  "The schema registry, as http://[USER:PASSWORD@]HOST:PORT. Defaults to the cluster's own.")
      ->type_name("URL");
}

// A registry waits up to 10 s for its leader, and then says so.
Instant registry_deadline() { return monotonic_now() + Duration::from_s(12); }

std::shared_ptr<RegistryClient> connect_to_registry(const ConnectionOptions& options, const std::string& url) {
  const ClientSettings settings =
      read_client_settings({.bootstrap = options.bootstrap, .config = options.config, .registry = url});
  const auto wanted = expect_ok(settings.registry());
  const auto cluster = wanted.needs_cluster() ? connect_to_cluster(settings) : nullptr;
  auto registry = expect_ok(RegistryClient::open(settings, cluster));
  if (!expect_ok(registry->url(registry_deadline())).empty()) return registry;
  throw CommandError(std::string("the cluster advertises no schema registry; specify one with ") + kRegistryOption);
}

JsonValue call_registry(RegistryClient& registry, std::string_view method, const std::string& target,
                        std::string_view body) {
  return expect_ok(registry.call(method, target, body, registry_deadline()));
}

std::optional<JsonValue> find_in_registry(RegistryClient& registry, const std::string& target,
                                          std::string_view method) {
  auto response = registry.call(method, target, "", registry_deadline());
  if (!response.ok() && response.error().code == ErrorCode::resource_not_found) return std::nullopt;
  return expect_ok(std::move(response));
}

std::set<std::string> fetch_contexts(RegistryClient& registry) {
  std::set<std::string> prefixes;
  // Some registries have no contexts.
  if (expect_ok(registry.request("GET", "/contexts", "", registry_deadline())).status == 404) return prefixes;
  const JsonValue names = call_registry(registry, "GET", "/contexts");
  for (const JsonValue& name : names.elements()) {
    if (name.text() != ".") prefixes.insert((name.text().starts_with('.') ? ":" : ":.") + name.text() + ":");
  }
  return prefixes;
}

std::set<std::string> fetch_subjects(RegistryClient& registry, bool with_deleted) {
  std::set<std::string> prefixes = fetch_contexts(registry);
  prefixes.emplace();
  std::set<std::string> subjects;
  for (const std::string& prefix : prefixes) {
    const std::string target = std::string("/subjects?deleted=") + (with_deleted ? "true" : "false") +
                               (prefix.empty() ? "" : "&subjectPrefix=" + percent_encode(prefix));
    // A registry may cut the list without saying so, and another may ignore the offset.
    std::set<std::string> found;
    for (size_t offset = 0, known = SIZE_MAX; known != found.size();) {
      known = found.size();
      const JsonValue page = call_registry(registry, "GET", target + "&offset=" + std::to_string(offset));
      for (const JsonValue& name : page.elements()) found.insert(name.text());
      offset += page.elements().size();
    }
    subjects.merge(found);
  }
  return subjects;
}

std::vector<int32_t> fetch_versions(RegistryClient& registry, const std::string& subject, bool with_deleted) {
  std::vector<int32_t> versions;
  const auto found =
      find_in_registry(registry, subject_path(subject) + (with_deleted ? "/versions?deleted=true" : "/versions"));
  if (!found) return versions;
  for (const JsonValue& element : found->elements()) {
    const int64_t version = element.integer().value_or(0);
    if (version < 1 || version > INT32_MAX)
      throw CommandError("subject " + subject + " has the version " + element.dump());
    versions.push_back(static_cast<int32_t>(version));
  }
  std::ranges::sort(versions);
  return versions;
}

JsonValue fetch_version(RegistryClient& registry, const std::string& subject, int32_t version) {
  return call_registry(registry, "GET",
                       subject_path(subject) + "/versions/" + std::to_string(version) + "?deleted=true");
}

}  // namespace ottla::cli
