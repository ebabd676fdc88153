// ottla profile: keeps the addresses and credentials of clusters under names.
//
//   ottla profile create staging -b kafka:9092 --command-config alice.properties
//   ottla topic list --profile staging
//   ottla profile use staging          for all commands that name no cluster
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <cstdio>
#include <filesystem>
#include <memory>

#include "cluster/cli/admin/cluster_client.h"
#include "cluster/cli/profiles.h"
#include "cluster/cli/record_client.h"
#include "cluster/cli/text_table.h"
#include "cluster/server/node/config/load_settings.h"
#include "cluster/server/node/config/references.h"

namespace ottla::cli {
namespace {

struct ProfileOptions : RecordClientOptions {
  std::string name;
};

void use_profile(const ProfileOptions& options) {
  (void)find_profile(options.name);
  set_current_profile(options.name);
  std::printf("Now using profile %s.\n", options.name.c_str());
  if (const char* variable = find_cluster_variable())
    (void)std::fprintf(stderr, "ottla: %s is set, and overrides the profile\n", variable);
}

// The profile must work in any directory.
void make_paths_absolute(Property& property) {
  constexpr std::string_view kFileReference = "${file:";
  std::string& value = property.value;
  if (property.name.ends_with(".location") && !value.empty() && !value.starts_with('$'))
    value = std::filesystem::absolute(value).string();
  for (size_t at = 0; (at = value.find(kFileReference, at)) != value.npos;) {
    const bool is_escaped = at > 0 && value[at - 1] == '$';
    at += kFileReference.size();
    if (is_escaped || value[at] == '/') continue;
    const std::string directory = (std::filesystem::current_path() / "").string();
    value.insert(at, directory);
    at += directory.size();
  }
}

// References such as ${env:NAME} stay as they are, so that their secrets are not copied.
void create_profile(const ProfileOptions& options) {
  std::vector<Property> properties = read_client_properties(options.config);
  const auto put = [&](const std::pair<std::string, std::string>& setting) {
    std::erase_if(properties, [&](const Property& property) { return property.name == setting.first; });
    properties.push_back({setting.first, setting.second, 0});
  };
  if (!options.bootstrap.empty()) put({"bootstrap.servers", options.bootstrap});
  for (const std::string& setting : options.settings) put(expect_ok(split_assignment(setting)));
  ClientSettings settings;
  for (Property& property : properties) {
    make_paths_absolute(property);
    expect_ok(settings.set(property.name, expect_ok(resolve_references(property.value))));
  }
  expect_ok(settings.check());
  add_profile(options.name, properties);
  use_profile(options);
}

void list_profiles(const ProfileOptions&) {
  const std::vector<std::string> names = profile_names();
  if (names.empty()) return void(std::puts("There are no profiles."));
  TextTable table({"PROFILE", "CURRENT", "BOOTSTRAP-SERVERS"});
  for (const std::string& name : names) {
    std::string servers;
    for (const Property& property : read_client_properties(find_profile(name), "profile " + name)) {
      if (property.name == "bootstrap.servers") servers = property.value;
    }
    table.add({name, name == current_profile() ? "yes" : "no", servers});
  }
  table.print();
}

void clear_profile(const ProfileOptions&) {
  set_current_profile("");
  std::puts("No profile is in use now.");
}

void delete_profile(const ProfileOptions& options) {
  remove_profile(options.name);
  std::printf("Deleted profile %s.\n", options.name.c_str());
}

}  // namespace

void add_profile_command(CLI::App& program) {
  CLI::App* command =
      program.add_subcommand("profile", "Saves the addresses and credentials of clusters as named profiles.");
  const auto options = std::make_shared<ProfileOptions>();
  command->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, void (*run)(const ProfileOptions&)) {
    return command->add_subcommand(name, what)->callback([options, run] { run(*options); });
  };
  add("list", "Lists all profiles.", list_profiles);
  CLI::App* create = add("create", "Creates a profile in ~/.config/ottla/profiles, and uses it.", create_profile);
  create->add_option("NAME", options->name, "Its name.")->required();
  create->add_option(kBootstrapOption, options->bootstrap, "Node addresses, as host:port,...");
  create->add_option("--command-config", options->config, "A client configuration file to copy.")->type_name("FILE");
  create->add_option("-X,--set", options->settings, "A client setting, as name=value.")->allow_extra_args(false);
  add("use", "Uses a profile for all commands that do not specify a cluster.", use_profile)
      ->add_option("PROFILE", options->name, "The profile.")
      ->required();
  add("clear", "Stops using the current profile, but keeps it.", clear_profile);
  add("delete", "Deletes a profile.", delete_profile)->add_option("PROFILE", options->name, "The profile.")->required();
}

}  // namespace ottla::cli
